# Run by the build: ARCHIVE from DIR/sqlite3.c by COMPILE, or from KEPT, where the object stays for other build folders.
# TRAINING: a program's source. What it did with a first object tells the compiler which ways through the source are used.
# LINK: what that program needs beside; EMULATOR: what runs it where it is for another machine.
cmake_minimum_required(VERSION 4.4)
file(LOCK ${KEPT}.lock TIMEOUT 3600) # two builds at once: the second waits instead of compiling too

function(run)
  execute_process(COMMAND ${ARGN} WORKING_DIRECTORY ${DIR} COMMAND_ERROR_IS_FATAL ANY)
endfunction()

if(NOT EXISTS ${KEPT})
  if(TRAINING)
    file(REMOVE_RECURSE ${DIR}/training)
    file(MAKE_DIRECTORY ${DIR}/training)
    file(REMOVE ${DIR}/sqlite3.gcda)
    run(${COMPILE} -g0 -fprofile-generate -c sqlite3.c -o sqlite3.o)
    run(${COMPILE} -I. ${TRAINING} sqlite3.o ${LINK} -fprofile-generate -o training/run)
    run(${EMULATOR} ${DIR}/training/run training)
    file(REMOVE_RECURSE ${DIR}/training)
    # What the program didn't reach is compiled as without it, and not for the least size.
    list(APPEND COMPILE -fprofile-use -fprofile-partial-training -Werror=coverage-mismatch)
    # A function whose profile doesn't fit is compiled without it, and -w would hide that. Any flag for optimization
    # that only one of the two runs has can cause it.
    list(REMOVE_ITEM COMPILE -w)
  endif()
  run(${COMPILE} -c sqlite3.c -o sqlite3.o)
  file(COPY_FILE ${DIR}/sqlite3.o ${KEPT}.new)
  file(RENAME ${KEPT}.new ${KEPT})
endif()
file(COPY_FILE ${KEPT} ${DIR}/sqlite3.o)
file(REMOVE ${ARCHIVE})
run(${AR} qcsD ${ARCHIVE} sqlite3.o)
file(REMOVE ${KEPT}.lock)
