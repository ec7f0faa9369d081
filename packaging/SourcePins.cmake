# The third-party source that is compiled into rq: each version, its hash, and where to get it (docs/decisions/0190).
# The hashes cover files, not archives, so every location is checked in the same way however it packs them.
#
#   NAME_locations  tried in order: URLs of archives, and debian:SUITE for the package NAME_debian from this machine's mirror
#   NAME_marker     a file that identifies the top of the tree inside an archive
#   NAME_vendored   optional: the tree's directory in the archive of another project that includes it
#
# Each dependency needs URLs of two independent operators. A Debian suite doesn't count: it moves on to other releases.

set(sqlite_version 3.53.4)
set(sqlite_manifest_sha3 bf7c7f30031888f4e796e429ab3978879485813aaca6f641c7b33e4e09459bcc) # the manifest has the hash of each file
set(sqlite_branch branch-3.53) # the first line of manifest.tags
set(sqlite_marker src/sqliteInt.h)
set(sqlite_debian source sqlite3)
set(sqlite_locations
  debian:forky
  https://sqlite.org/2026/sqlite-src-3530400.zip
  https://github.com/sqlite/sqlite/archive/refs/tags/version-${sqlite_version}.tar.gz)

# NAME_sha256 is that of the output of sha256sum for NAME_files, sorted by name. No other file of the tree is used.
set(musl_version 1.2.3)
set(musl_files COPYRIGHT arch/generic/*.h src/internal/*.h src/math/*.c src/math/*.h)
set(musl_sha256 47c272cb491bebb8a3ca7c870c6f6fcade7e0885e5d21862674a5d54f8d2963c)
set(musl_marker src/math/exp.c)
set(musl_debian source musl)
set(musl_locations
  debian:bookworm
  https://musl.libc.org/releases/musl-${musl_version}.tar.gz
  https://sources.buildroot.net/musl/musl-${musl_version}.tar.gz)

set(llhttp_version 9.4.3)
set(llhttp_files include/llhttp.h src/api.c src/http.c src/llhttp.c)
set(llhttp_sha256 822dafc1c45c2f4c03a46d8934f18344478f009ffc5b57de1e372196dc18358b)
set(llhttp_marker src/llhttp.c)
set(llhttp_vendored deps/llhttp)
set(llhttp_debian binary libllhttp-source)
set(llhttp_locations
  debian:forky
  https://github.com/nodejs/llhttp/archive/refs/tags/release/v${llhttp_version}.tar.gz
  https://nodejs.org/dist/v24.18.1/node-v24.18.1.tar.xz) # must include llhttp_version

# Another release can change matches and step counts, so it needs a new feature level (docs/internals/determinism.md#functions).
set(pcre2_version 10.46)
set(pcre2_files LICENCE.* src/*.generic src/pcre2_*)
set(pcre2_sha256 bba2cfd11136b722f7b0dc513224d15711ca0688f8ab3355f35ff9fa1efaa915)
set(pcre2_marker src/pcre2_match.c)
set(pcre2_debian source pcre2)
set(pcre2_locations
  debian:trixie
  https://github.com/PCRE2Project/pcre2/releases/download/pcre2-${pcre2_version}/pcre2-${pcre2_version}.tar.gz
  https://sources.buildroot.net/pcre2/pcre2-${pcre2_version}.tar.bz2)

# Only for the one file (OneFile.cmake). All other builds use the system's libcurl.
set(curl_version 8.22.0)
set(curl_files COPYING CMakeLists.txt CMake/* include/curl/*.h lib/*.c lib/*.h lib/*.in lib/*/*.c lib/*/*.h lib/CMakeLists.txt lib/Makefile.inc
    lib/Makefile.soname scripts/CMakeLists.txt)
set(curl_sha256 65d00c879f4c627e98e430782dd06643c3b658e8b37e18edd3424af49a28a595)
set(curl_marker lib/easy.c)
set(curl_debian source curl)
set(curl_locations
  debian:forky
  https://curl.se/download/curl-${curl_version}.tar.xz
  https://github.com/curl/curl/releases/download/curl-8_22_0/curl-${curl_version}.tar.gz)
