# The target rq_sqlite: SQLite as a static library, with the options that rq promises its users.
include(${CMAKE_SOURCE_DIR}/packaging/SqlitePatches.cmake)
source_prepare(sqlite sqlite_from)
set(sqlite_dir ${CMAKE_BINARY_DIR}/sqlite)
file(MAKE_DIRECTORY ${sqlite_dir})

# A copy in the build folder: the build goes on when the cache is emptied.
foreach(name sqlite3.h sqlite3ext.h)
  file(COPY_FILE ${sqlite_from}/${name} ${sqlite_dir}/${name} ONLY_IF_DIFFERENT)
endforeach()
sqlite_patch(${sqlite_from}/sqlite3.c ${sqlite_dir}/sqlite3.c)
foreach(name functions.h names.h) # the first patch includes them
  configure_file(${CMAKE_SOURCE_DIR}/common/math/${name} ${sqlite_dir}/math/${name} COPYONLY)
endforeach()
sqlite_patch_set(sqlite_patch_set)
file(CONFIGURE OUTPUT ${sqlite_dir}/sqlite_patch_set.h CONTENT "#define RQ_SQLITE_PATCH_SET \"${sqlite_patch_set}\"\n")
message(STATUS "SQLite: ${sqlite_version}, patch set ${sqlite_patch_set}")

set(sqlite_options
  # What Debian 12's library has: nothing that works with it may stop.
  SQLITE_SECURE_DELETE SQLITE_ENABLE_COLUMN_METADATA
  SQLITE_ENABLE_FTS3 SQLITE_ENABLE_FTS3_PARENTHESIS SQLITE_ENABLE_FTS3_TOKENIZER SQLITE_ENABLE_FTS4 SQLITE_ENABLE_FTS5
  SQLITE_ENABLE_RTREE SQLITE_SOUNDEX SQLITE_ENABLE_UNLOCK_NOTIFY SQLITE_ENABLE_DBSTAT_VTAB
  SQLITE_ENABLE_UPDATE_DELETE_LIMIT SQLITE_ENABLE_LOAD_EXTENSION SQLITE_LIKE_DOESNT_MATCH_BLOBS SQLITE_THREADSAFE=1
  SQLITE_USE_URI SQLITE_MAX_SCHEMA_RETRY=25 SQLITE_ENABLE_PREUPDATE_HOOK SQLITE_ENABLE_SESSION SQLITE_ENABLE_STMTVTAB
  SQLITE_MAX_VARIABLE_NUMBER=250000 SQLITE_ALLOW_ROWID_IN_VIEW SQLITE_MAX_DEFAULT_PAGE_SIZE=32768 SQLITE_ENABLE_MATH_FUNCTIONS
  # What is ours.
  SQLITE_ENABLE_GEOPOLY SQLITE_ENABLE_DBPAGE_VTAB
  # What this system has.
  HAVE_ISNAN=1 HAVE_USLEEP=1 HAVE_FDATASYNC=1 HAVE_LOCALTIME_R=1 HAVE_GMTIME_R=1 HAVE_PREAD=1 HAVE_PWRITE=1 HAVE_STRCHRNUL=1)
list(TRANSFORM sqlite_options PREPEND -D)

# Its own warnings are its authors' business, and the sanitizers look at our code: all builds share one object, which takes
# a minute or more to compile and is kept beside the source. Its name has all that it depends on.
set(RQ_SQLITE_COMPILER ${CMAKE_C_COMPILER} CACHE STRING "Compiler of SQLite, if it differs from rq's")
execute_process(COMMAND ${RQ_SQLITE_COMPILER} -dumpfullversion -dumpversion OUTPUT_VARIABLE sqlite_compiler_version
                OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
execute_process(COMMAND ${RQ_SQLITE_COMPILER} -dM -E -x c /dev/null OUTPUT_VARIABLE sqlite_compiler_macros COMMAND_ERROR_IS_FATAL ANY)
option(RQ_SQLITE_TRAINED "Compile SQLite a second time by what a run of SqliteTraining.c tells, as packages do: queries take a fifth less time" OFF)
option(RQ_SQLITE_HASTY "Compile SQLite in half the time, to slower code, as ./quickstart and sanitized builds do. Training overrides it" OFF)
if(RQ_SQLITE_TRAINED)
  set(sqlite_effort -O2 -g)
elseif(RQ_SQLITE_HASTY)
  set(sqlite_effort -O1 -g1) # -g1: lines of code only, which compiles faster
else()
  set(sqlite_effort -O2 -g1)
endif()
# CFLAGS apply, too. Warnings and path maps would only defeat the cache: SQLite is compiled with -w and with its own maps.
set(sqlite_user_flags ${user_flags})
list(FILTER sqlite_user_flags EXCLUDE REGEX "^-W[^,]*$|^-f(file|debug|macro)-prefix-map=")
list(TRANSFORM fortify PREPEND -D OUTPUT_VARIABLE sqlite_fortify)
set(sqlite_compile ${RQ_SQLITE_COMPILER} ${sqlite_effort} ${sqlite_user_flags} -w -ffp-contract=off -fno-strict-aliasing -fstack-protector-strong
    ${sqlite_fortify} -DNDEBUG ${sqlite_options} -ffile-prefix-map=${sqlite_dir}=sqlite -fdebug-prefix-map=${CMAKE_BINARY_DIR}=.)
set(sqlite_hash "")
foreach(name sqlite3.c math/functions.h math/names.h)
  file(SHA256 ${sqlite_dir}/${name} hash)
  string(APPEND sqlite_hash ${hash})
endforeach()
set(sqlite_training "")
if(RQ_SQLITE_TRAINED AND NOT sqlite_compiler_macros MATCHES "__clang__" AND (CMAKE_CROSSCOMPILING_EMULATOR OR NOT CMAKE_CROSSCOMPILING))
  set(sqlite_training ${CMAKE_SOURCE_DIR}/packaging/SqliteTraining.c)
  foreach(path ${sqlite_training} ${CMAKE_SOURCE_DIR}/packaging/SqliteObject.cmake)
    file(SHA256 ${path} hash)
    string(APPEND sqlite_hash ${hash})
  endforeach()
endif()
string(REPLACE ${CMAKE_BINARY_DIR} "" sqlite_key "${sqlite_compile};${sqlite_compiler_version};${CMAKE_SYSTEM_PROCESSOR};${sqlite_hash}")
string(SHA256 sqlite_key "${sqlite_key}")
string(SUBSTRING ${sqlite_key} 0 16 sqlite_key)
source_cache(sqlite_kept)
set(sqlite_archive ${sqlite_dir}/librq_sqlite.a)
add_custom_command(OUTPUT ${sqlite_archive}
                   COMMAND ${CMAKE_COMMAND} -DKEPT=${sqlite_kept}/sqlite3-${sqlite_key}.o -DDIR=${sqlite_dir} "-DCOMPILE=${sqlite_compile}"
                           -DTRAINING=${sqlite_training} "-DLINK=$<TARGET_FILE:rq_math>;-lm;-lpthread;-ldl" "-DEMULATOR=${CMAKE_CROSSCOMPILING_EMULATOR}"
                           -DAR=${CMAKE_AR} -DARCHIVE=${sqlite_archive} -P ${CMAKE_SOURCE_DIR}/packaging/SqliteObject.cmake
                   DEPENDS ${sqlite_dir}/sqlite3.c ${sqlite_dir}/sqlite3.h ${sqlite_training} rq_math COMMENT "Building SQLite ${sqlite_version}" VERBATIM)
add_custom_target(rq_sqlite_archive DEPENDS ${sqlite_archive})
# Programs name the archive as a file. With a library as a target, the compiler would wait for SQLite before each source that uses it.
add_library(rq_sqlite INTERFACE)
set_target_properties(rq_sqlite PROPERTIES INTERFACE_LINK_DEPENDS ${sqlite_archive})
target_include_directories(rq_sqlite SYSTEM INTERFACE ${sqlite_dir})
target_compile_definitions(rq_sqlite INTERFACE RQ_SQLITE_ORIGIN="pinned release") # a field of /status
target_link_libraries(rq_sqlite INTERFACE ${sqlite_archive} rq_math Threads::Threads m ${CMAKE_DL_LIBS})
# An extension that was linked with a library of SQLite gets this one: two in a process would share no locks.
target_link_options(rq_sqlite INTERFACE "LINKER:--export-dynamic-symbol=sqlite3_*")
