# Links in the libraries that the packages take from the system, except glibc: extensions and name lookup need its loader.
# Continues Portable.cmake. docs/internals/building.md#the-one-file has the reasons.
if(RQ_LIBSYSTEMD)
  message(FATAL_ERROR "The one file cannot use libsystemd. Build it with packaging/one-file.")
endif()
find_library(RQ_ARCHIVE_CRYPTO libcrypto.a REQUIRED)
link_in(OPENSSL ssl ${RQ_ARCHIVE_CRYPTO})
link_in(ZLIB z)
link_in(CRYPT crypt)
# glibc comes first, or libbsd would replace functions such as getentropy() in all services.
link_in(EDIT edit ${RQ_ARCHIVE_TINFO} -Wl,-lc ${RQ_ARCHIVE_BSD} ${RQ_ARCHIVE_MD})
# These replace functions of a newer glibc, so they must not be in an archive that comes after it.
set(one_file_sources ${CMAKE_CURRENT_LIST_DIR}/portable/arc4random.c ${CMAKE_CURRENT_LIST_DIR}/portable/find_object.c)

# Debian's libcurl.a needs nine more libraries, for protocols that rq doesn't use.
source_prepare(curl curl)
set(curl_options -DCMAKE_BUILD_TYPE=Release "-DCMAKE_C_FLAGS_RELEASE=-O2 -DNDEBUG -fstack-protector-strong $<$<BOOL:${fortify}>:-D${fortify}>"
    -DCMAKE_C_COMPILER=${CMAKE_C_COMPILER} -DCMAKE_C_FLAGS=${CMAKE_C_FLAGS} -DCMAKE_TOOLCHAIN_FILE=${CMAKE_TOOLCHAIN_FILE}
    -DHTTP_ONLY=ON -DBUILD_STATIC_LIBS=ON -DCURL_USE_OPENSSL=ON -DCURL_ZLIB=ON -DCURL_DROP_UNUSED=ON -DCMAKE_DISABLE_FIND_PACKAGE_Perl=ON
    -DCURL_CA_BUNDLE=none -DCURL_CA_PATH=/etc/ssl/certs) # common/tls/system_ca.c finds the bundle
foreach(option BUILD_SHARED_LIBS BUILD_CURL_EXE BUILD_TESTING BUILD_EXAMPLES BUILD_LIBCURL_DOCS BUILD_MISC_DOCS ENABLE_CURL_MANUAL PICKY_COMPILER
        CURL_BROTLI CURL_ZSTD CURL_USE_LIBPSL CURL_USE_LIBSSH2 USE_LIBIDN2 USE_NGHTTP2)
  list(APPEND curl_options -D${option}=OFF)
endforeach()
foreach(feature INSTALL ALTSVC AWS COOKIES DOH HSTS MIME NETRC WEBSOCKETS)
  list(APPEND curl_options -DCURL_DISABLE_${feature}=ON)
endforeach()
set(curl_build ${CMAKE_BINARY_DIR}/curl)
include(ExternalProject)
ExternalProject_Add(rq_curl SOURCE_DIR ${curl} BINARY_DIR ${curl_build} CMAKE_ARGS ${curl_options} --fresh
                    INSTALL_COMMAND "" BUILD_BYPRODUCTS ${curl_build}/lib/libcurl.a)
set_target_properties(PkgConfig::CURL PROPERTIES INTERFACE_INCLUDE_DIRECTORIES ${curl}/include
                      INTERFACE_LINK_LIBRARIES "${curl_build}/lib/libcurl.a;PkgConfig::OPENSSL;PkgConfig::ZLIB")
