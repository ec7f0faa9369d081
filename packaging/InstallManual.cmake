# Run by "cmake --install": copies docs/ to manual_destination. A link that leaves docs/ would be broken there, so it is
# replaced by the file's path in the source.
cmake_policy(VERSION 3.25)
cmake_path(GET CMAKE_CURRENT_LIST_DIR PARENT_PATH source)
cmake_path(ABSOLUTE_PATH manual_destination BASE_DIRECTORY "${CMAKE_INSTALL_PREFIX}")
file(INSTALL "${source}/docs/" DESTINATION "${manual_destination}" MESSAGE_NEVER)
file(GLOB_RECURSE pages RELATIVE "${source}/docs" "${source}/docs/*.md")
foreach(page IN LISTS pages)
  string(REGEX REPLACE "[^/]+" "[.][.]" up "${page}")
  file(READ "${source}/docs/${page}" text)
  string(REGEX REPLACE "\\[([^][]*)\\]\\(${up}/([^)#]*)[^)]*\\)" "\\1 (`\\2` in rq's source)" text "${text}")
  file(WRITE "$ENV{DESTDIR}${manual_destination}/${page}" "${text}")
endforeach()
