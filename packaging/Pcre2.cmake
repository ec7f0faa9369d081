# The target rq_pcre2: the engine of REGEXP, as a static library without the JIT compiler (docs/internals/determinism.md#functions).
source_prepare(pcre2 pcre2)
set(pcre2_dir ${CMAKE_BINARY_DIR}/pcre2)
configure_file(${pcre2}/src/pcre2.h.generic ${pcre2_dir}/include/pcre2.h COPYONLY)
configure_file(${pcre2}/src/config.h.generic ${pcre2_dir}/config.h COPYONLY)
configure_file(${pcre2}/src/pcre2_chartables.c.dist ${pcre2_dir}/pcre2_chartables.c COPYONLY)

# PCRE2 10.46 compiles a large character class into lists, and has two bugs there. Old log entries need their results,
# so each correction first asks common/database/regexp.c (docs/internals/determinism.md#functions).
file(READ ${pcre2}/src/pcre2_compile_class.c pcre2_class)
string(PREPEND pcre2_class "int rq_pcre2_corrects_class(void *memory_data);\n")
function(pcre2_patch old new)
  string(FIND "${pcre2_class}" "${old}" at)
  if(at EQUAL -1)
    message(FATAL_ERROR "The patch for character classes does not fit this PCRE2: ${old}")
  endif()
  string(REPLACE "${old}" "${new}" patched "${pcre2_class}")
  set(pcre2_class "${patched}" PARENT_SCOPE)
endfunction()
function(pcre2_write name)
  file(WRITE ${pcre2_dir}/${name}.new "${pcre2_class}")
  configure_file(${pcre2_dir}/${name}.new ${pcre2_dir}/${name} COPYONLY) # only if it changed
endfunction()
# The lists are written from the highest down. A range that begins below U+0100 may reach into one that is still to come.
pcre2_patch("if (range_start < XCL_CHAR_LIST_LOW_16_START) break;"
  "if (range_start < XCL_CHAR_LIST_LOW_16_START &&
      (range_end < XCL_CHAR_LIST_LOW_16_START || char_list_start == XCL_CHAR_LIST_LOW_16_START ||
       !rq_pcre2_corrects_class(cb->cx->memctl.memory_data))) break;")
# Without a bitmap, all characters below U+0100 would match a range that begins there.
pcre2_patch("xclass_props |= XCLASS_REQUIRED | XCLASS_HAS_CHAR_LISTS;"
  "xclass_props |= XCLASS_REQUIRED | XCLASS_HAS_CHAR_LISTS;
    if ((xclass_props & XCLASS_HAS_8BIT_CHARS) == 0 && (cranges->char_lists_types & XCL_BEGIN_WITH_RANGE) != 0 &&
        rq_pcre2_corrects_class(cb->cx->memctl.memory_data)) xclass_props |= XCLASS_HAS_8BIT_CHARS;")
pcre2_write(pcre2_compile_class.c)

# One item can match a whole text against a class with a thousand properties, without a callout (common/database/sql_watch.h).
file(READ ${pcre2}/src/pcre2_xclass.c pcre2_class)
string(PREPEND pcre2_class "int rq_sqlite_stops(unsigned work);\n")
pcre2_patch("const ucd_record *prop = GET_UCD(c);" "const ucd_record *prop = GET_UCD(c);
  if (rq_sqlite_stops(64)) return FALSE;")
pcre2_write(pcre2_xclass.c)

set(pcre2_sources auto_possess chkdint compile context error extuni find_bracket match match_data newline
    ord2utf pattern_info script_run string_utils study tables ucd valid_utf)
list(TRANSFORM pcre2_sources REPLACE ".+" "${pcre2}/src/pcre2_\\0.c")
add_library(rq_pcre2 STATIC ${pcre2_sources} ${pcre2_dir}/pcre2_chartables.c ${pcre2_dir}/pcre2_compile_class.c ${pcre2_dir}/pcre2_xclass.c)
# As for SQLite, warnings and sanitizers are upstream's business.
target_compile_options(rq_pcre2 PRIVATE -w -O1 -g1 -fno-sanitize=all -fno-lto)
target_compile_definitions(rq_pcre2 PRIVATE HAVE_CONFIG_H HAVE_MEMMOVE SUPPORT_UNICODE PUBLIC PCRE2_CODE_UNIT_WIDTH=8 PCRE2_STATIC)
target_include_directories(rq_pcre2 PRIVATE ${pcre2_dir} ${pcre2}/src)
target_include_directories(rq_pcre2 SYSTEM PUBLIC ${pcre2_dir}/include)
