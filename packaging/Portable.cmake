# The programs of the packages run on every Linux with glibc 2.34 and OpenSSL 3 (packaging/systems): what is named or made
# differently from one to the next is part of them. glibc, OpenSSL, zlib, libcurl, libcrypt and libsystemd stay the
# system's, which repairs them. The one file (OneFile.cmake) starts from here. Read when PkgConfig's targets are there.
option(RQ_PORTABLE "Link libraries in that differ between distributions, as packages do" OFF)
if(NOT RQ_PORTABLE AND NOT RQ_ONE_FILE)
  return()
endif()
set(CMAKE_SKIP_BUILD_RPATH ON)

function(link_in target library)
  find_library(RQ_ARCHIVE_${target} lib${library}.a REQUIRED)
  set_target_properties(PkgConfig::${target} PROPERTIES INTERFACE_LINK_LIBRARIES "${RQ_ARCHIVE_${target}};${ARGN}")
endfunction()

add_library(rq_arc4random STATIC packaging/portable/arc4random.c)
link_in(LIBEVENT event_core rq_arc4random)
link_in(PROTOBUF_C protobuf-c)
link_in(JANSSON jansson)
link_in(ZSTD zstd)
link_in(SODIUM sodium)
find_library(RQ_ARCHIVE_TINFO libtinfo.a REQUIRED)
find_library(RQ_ARCHIVE_BSD libbsd.a REQUIRED)
find_library(RQ_ARCHIVE_MD libmd.a REQUIRED) # libbsd's own
link_in(EDIT edit ${RQ_ARCHIVE_TINFO} ${RQ_ARCHIVE_BSD} ${RQ_ARCHIVE_MD})

# RHEL has no libzmq, and an older libstdc++ than Debian's libzmq needs. libgcc_s stays the system's, because its archive
# needs glibc 2.35.
# It is Debian's libstdc++, against which libzmq was built, whichever compiler builds rq.
file(GLOB debian_gcc ${CMAKE_SYSROOT}/usr/lib/gcc/${CMAKE_LIBRARY_ARCHITECTURE}/*)
find_library(RQ_ARCHIVE_STDCXX libstdc++.a PATHS ${debian_gcc} NO_DEFAULT_PATH REQUIRED)
add_library(rq_zmq_transports STATIC packaging/portable/zmq_transports.c)
link_in(ZMQ zmq rq_zmq_transports ${RQ_ARCHIVE_SODIUM} ${RQ_ARCHIVE_STDCXX} rq_arc4random)
if(RQ_ONE_FILE)
  include(${CMAKE_CURRENT_LIST_DIR}/OneFile.cmake)
  return()
endif()
set_property(TARGET PkgConfig::ZMQ APPEND PROPERTY INTERFACE_LINK_LIBRARIES -shared-libgcc)

# Debian's libcurl gives its functions a version that others' don't know. A program that was linked with one without
# versions takes any.
add_library(rq_curl SHARED packaging/portable/curl.c)
set_target_properties(rq_curl PROPERTIES OUTPUT_NAME curl SOVERSION 4)
set_target_properties(PkgConfig::CURL PROPERTIES INTERFACE_LINK_LIBRARIES rq_curl)
