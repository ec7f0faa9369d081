# Read by cpack for each generator: that of rpm splits no symbols off.
if(CPACK_GENERATOR STREQUAL "RPM")
  set(CPACK_STRIP_FILES ON)
endif()
if(RQ_PACKAGE STREQUAL "proxy")
  include(${CMAKE_CURRENT_LIST_DIR}/proxy/Pack.cmake)
endif()
