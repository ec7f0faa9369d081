cmake_minimum_required(VERSION 4.4)
# Writes OUTPUT, a C source with all FILES of the folder SOURCE (console_files.h). The page names the others with their
# version, which @VERSION@ stands for in it.
set(type_html "text/html; charset=utf-8")
set(type_css "text/css; charset=utf-8")
set(type_js "text/javascript; charset=utf-8")
set(type_svg "image/svg+xml")

set(sums "")
foreach(name ${FILES})
  file(SHA256 ${SOURCE}/${name} sum)
  string(APPEND sums "${name} ${sum}\n")
endforeach()
string(SHA256 version "${sums}")
string(SUBSTRING "${version}" 0 12 version)

set(data "")
set(table "")
set(number 0)
foreach(name ${FILES})
  string(REGEX REPLACE ".*\\." "" suffix "${name}")
  if(NOT DEFINED type_${suffix})
    message(FATAL_ERROR "${name}: embed.cmake doesn't know the type of *.${suffix}")
  endif()
  if(suffix STREQUAL "html")
    file(READ ${SOURCE}/${name} text)
    string(REPLACE "@VERSION@" "${version}" text "${text}")
    string(HEX "${text}" bytes)
  else()
    file(READ ${SOURCE}/${name} bytes HEX)
  endif()
  string(REGEX REPLACE "(..)" "0x\\1," bytes "${bytes}")
  string(APPEND data "static const uint8_t file_${number}[] = {${bytes}};\n")
  string(APPEND table "        { \"${name}\", \"${type_${suffix}}\", file_${number}, sizeof file_${number} },\n")
  math(EXPR number "${number} + 1")
endforeach()

file(WRITE ${OUTPUT} "/* Made by embed.cmake. */
#include \"api/console_files.h\"

${data}
const console_file console_files[] = {
${table}        { NULL, NULL, NULL, 0 },
};
const char console_version[] = \"${version}\";
")
