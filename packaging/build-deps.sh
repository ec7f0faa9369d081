# Sourced by ./quickstart and ./check: the packages, by what needs them, and the
# builds. Nothing here is needed to run an installed package.

rq_packaging=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# What the build needs besides the toolchain: a program, header or pkg-config module; its package on Debian and Ubuntu; and on Fedora.
BUILD_NEEDS=(
  "program:ninja        ninja-build           ninja-build"
  "program:cc           gcc                   gcc" # of any version: SQLite's configure script ignores CC for its own tools
  "program:make         make                  make"
  "program:patch        patch                 patch"
  "program:gzip         gzip                  gzip"
  "program:pkg-config   pkg-config            pkgconf-pkg-config"
  "program:protoc-c     protobuf-c-compiler   protobuf-c-compiler"
  "header:stdio.h       libc6-dev             glibc-devel"
  "module:libevent_core libevent-dev          libevent-devel"
  "module:libprotobuf-c libprotobuf-c-dev     protobuf-c-devel"
  "module:jansson       libjansson-dev        jansson-devel"
  "module:libcrypt      libcrypt-dev          libxcrypt-devel"
  "module:zlib          zlib1g-dev            zlib-devel"
  "module:libcurl       libcurl4-openssl-dev  libcurl-devel"
  "module:libssl        libssl-dev            openssl-devel"
  "module:libedit       libedit-dev           libedit-devel"
  "module:ncurses       libncurses-dev        ncurses-devel"
  "module:libzstd       libzstd-dev           libzstd-devel"
  "module:libsodium     libsodium-dev         libsodium-devel"
  "module:libsystemd    libsystemd-dev        systemd-devel"
  "module:libzmq        libzmq3-dev           zeromq-devel"
)
BUILD_PACKAGES=()
for need in "${BUILD_NEEDS[@]}"; do
  read -r _ need _ <<<"$need"
  BUILD_PACKAGES+=("$need")
done
# For ./check.
TEST_PACKAGES=(curl openssl libcmocka-dev libsqlite3-dev mold sqlite3 zstd xz-utils bzip2 procps iproute2 strace)
LINT_PACKAGES=(shellcheck clang-tidy-22)
# For ./check --full.
FULL_TEST_PACKAGES=(g++ valgrind php-cli mandoc zsh fish wrk clang-22 libclang-rt-22-dev llvm-22 dnsmasq-base)
# For machines of their own under a real systemd, and the packages that are tried there.
FULL_TEST_PACKAGES+=(mmdebstrap systemd-container dpkg-dev lintian rpm rpmlint)
# For version 0.1, from which upgrades are tried.
FULL_TEST_PACKAGES+=(libhttp-parser-dev libyajl-dev)
# For disks that lose power.
FULL_TEST_PACKAGES+=(libfuse3-dev e2fsprogs)
# For a mirror with a wrong clock.
FULL_TEST_PACKAGES+=(libfaketime)
# For the web console.
FULL_TEST_PACKAGES+=(chromium chromium-driver)
# For the container image, and the chart on a real Kubernetes.
KUBERNETES_PACKAGES=(containerd runc containernetworking-plugins conntrack iptables openssl busybox-static)
FULL_TEST_PACKAGES+=(skopeo umoci "${KUBERNETES_PACKAGES[@]}")
# Installing these would start them, so unpack_servers only extracts their programs.
SERVER_PACKAGES=(etcd-server prometheus haproxy nginx)
CROSS_PACKAGES=(clang-22 llvm-22 gcc-aarch64-linux-gnu libc6-dev-arm64-cross qemu-user-static mmdebstrap)
RELEASE_PACKAGES=(git g++ dpkg-dev rpm mmdebstrap apt-utils createrepo-c gpg gpg-agent flit)
# Only for ./check --long: SQLite's own tests, and the tests of a release.
LONG_TEST_PACKAGES=(tcl-dev "${RELEASE_PACKAGES[@]}" "${CROSS_PACKAGES[@]}" podman podman-compose netavark aardvark-dns qemu-system-arm cpio)

# For mmdebstrap --variant=extract, which keeps no package database: writes names and versions to .packages in the tree.
LIST_PACKAGES_HOOK='for deb in "$1"/var/cache/apt/archives/*.deb; do dpkg-deb -W --showformat "\${Package} \${Version}\n" "$deb"; done >"$1/.packages"'

# Prints the apt sources of this machine's Debian release, including its security updates, for mmdebstrap.
debian_sources() {
  local sources
  update_package_lists >&2 || return 1
  sources=$(apt-get indextargets --format 'deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $(REPO_URI) $(RELEASE) main' \
    'Origin: Debian' 'Component: main' 'Identifier: Packages' | sort -u)
  [ -n "$sources" ] || { echo "$0: apt has no Debian mirror. Add one to /etc/apt/sources.list." >&2; return 1; }
  echo "$sources"
}

# Prints the path of the Python that .python-version names.
find_python() {
  local version
  version=$(<"$rq_packaging/../.python-version")
  "python$version" -c 'import os, sys; print(os.path.realpath(sys.executable))' 2>/dev/null && return
  echo "$0: needs Python $version, as python$version on the PATH. See docs/internals/building.md#toolchain." >&2
  return 1
}

# require_version NAME OLDEST PROGRAM VERSION: VERSION is that of PROGRAM, or empty if it doesn't run.
require_version() {
  [ -n "$4" ] && printf '%s\n' "$2" "$4" | sort -CV && return
  local found="is version $4"
  [ -n "$4" ] || found="was not found, or does not run"
  echo "rq needs $1 $2 or later, but $3 $found." >&2
  return 1
}

# Checks the compiler and CMake. Neither is installed for the user: most distributions' defaults are too old.
require_toolchain() {
  local cc=${CC:-cc} clang gcc status=0
  read -r clang gcc < <($cc -E -P -x c - <<<'__clang_major__ __GNUC__' 2>/dev/null | grep .) || true
  if [[ $clang == [0-9]* ]]; then
    require_version Clang 22 "$cc" "$clang"
  else
    require_version GCC 16 "$cc" "${gcc//[^0-9]/}"
  fi || { status=1; echo "  Set CC to GCC 16 or Clang 22. On Debian: sudo apt install clang-22 && export CC=clang-22" >&2; }
  require_version CMake 4.4 cmake "$(cmake --version 2>/dev/null | sed -n 's/^cmake version //p')" ||
    { status=1; echo "  Put a newer CMake on the PATH. conda-forge has it." >&2; }
  [ $status -eq 0 ] || echo "See docs/internals/building.md#toolchain for the commands." >&2
  return $status
}

# For the JDBC driver and Checkstyle. Maven prefers the JDK in JAVA_HOME to the one on the PATH, so both are checked.
require_java() {
  local javac status=0
  for javac in javac ${JAVA_HOME:+"$JAVA_HOME/bin/javac"}; do
    require_version JDK 25 "$javac" "$("$javac" -version 2>&1 | sed -n 's/^javac //p')" || status=1
  done
  require_version Maven 3.10 mvn "$(mvn --batch-mode --version 2>/dev/null | sed -n 's/.*Apache Maven \([0-9.]*\).*/\1/p')" || status=1
  [ $status -eq 0 ] || echo "See docs/internals/building.md#toolchain for how to install them." >&2
  return $status
}

as_root() {
  if [ "$(id -u)" -eq 0 ]; then "$@"; else sudo "$@"; fi
}

may_install() {
  [ "$(id -u)" -eq 0 ] || command -v sudo >/dev/null
}

# Installs what is missing; asks nothing of the network when all is there.
install_packages() {
  local missing=() name
  for name in "$@"; do
    [ "$(dpkg-query -W -f='${db:Status-Status}' "$name" 2>/dev/null)" = installed ] || missing+=("$name")
  done
  [ ${#missing[@]} -eq 0 ] && return 0
  if ! may_install; then
    echo "These packages are missing, and installing them takes root or sudo: ${missing[*]}" >&2
    return 1
  fi
  echo "Installing: ${missing[*]}"
  update_package_lists && apt_without_services install "${missing[@]}"
}

update_package_lists() {
  [ -n "${lists_are_new:-}" ] || as_root apt-get update -qq || return 1
  export lists_are_new=yes
}

# Some tools depend on packages with timers or services. A temporary preset keeps those disabled, so Debian doesn't start them.
apt_without_services() (
  preset=/run/systemd/system-preset/00-rq-build-$BASHPID.preset
  trap 'as_root rm -f "$preset"' EXIT
  as_root mkdir -p "${preset%/*}" && echo 'disable *' | as_root tee "$preset" >/dev/null &&
    as_root env DEBIAN_FRONTEND=noninteractive apt-get -y -qq --no-install-recommends -o DPkg::Lock::Timeout=600 "$@" >/dev/null
)

# Extracts the programs of SERVER_PACKAGES into build-check/tools, which ./check puts on the PATH, and installs their shared libraries.
unpack_servers() (
  tools=$rq_packaging/../build-check/tools
  [ "$(cat "$tools/.servers" 2>/dev/null)" = "${SERVER_PACKAGES[*]}" ] && return 0
  work=$(mktemp -d) && cd "$work" && mkdir -p "$tools" || return 1
  trap 'rm -rf "$work"' EXIT
  download=(apt-get -qq -o APT::Sandbox::User= download "${SERVER_PACKAGES[@]}")
  "${download[@]}" || { update_package_lists && "${download[@]}"; } || return 1
  for deb in *.deb; do
    mapfile -t libraries < <(dpkg-deb -f "$deb" Depends | tr , '\n' | awk '$1 ~ /^z?lib/ && $1 !~ /^libjs-/ { print $1 }')
    install_packages "${libraries[@]}" && dpkg-deb -x "$deb" tree || return 1
  done
  find tree/usr/{bin,sbin} -type f -exec mv -t "$tools" {} \; && echo "${SERVER_PACKAGES[*]}" >"$tools/.servers"
)

# Prints the rows of BUILD_NEEDS that this machine lacks.
missing_build_needs() {
  local row need name cc=${CC:-cc}
  for row in "${BUILD_NEEDS[@]}"; do
    read -r need _ <<<"$row"
    name=${need#*:}
    case $need in
    program:*) command -v "$name" ;;
    header:*) $cc -E -include "$name" -x c /dev/null ;;
    module:*) pkg-config --exists "$name" ;;
    esac >/dev/null 2>&1 || echo "$row"
  done
}

install_with_dnf() {
  local missing=() name
  while read -r _ _ name; do missing+=("$name"); done < <(missing_build_needs)
  [ ${#missing[@]} -eq 0 ] && return 0
  if ! may_install; then
    echo "These packages are missing, and installing them takes root or sudo: ${missing[*]}" >&2
    return 1
  fi
  echo "Installing: ${missing[*]}"
  as_root dnf install -y -q "${missing[@]}"
}

list_missing_build_needs() {
  local missing need debian fedora
  missing=$(missing_build_needs)
  [ -z "$missing" ] && return 0
  {
    echo "The build needs the following, and this system has neither apt nor dnf. Install them and try again:"
    while read -r need debian fedora; do
      need=${need/module:/pkg-config module:}
      echo "  ${need/:/ } (Debian: $debian, Fedora: $fedora)"
    done <<<"$missing"
  } >&2
  return 1
}

# Installs what the build needs with apt or dnf, and elsewhere lists what is missing.
install_build_packages() {
  local what
  require_toolchain || return 1
  if ! command -v apt-get >/dev/null || ! command -v dpkg-query >/dev/null; then
    if command -v dnf >/dev/null; then install_with_dnf; else list_missing_build_needs; fi
    return
  fi
  install_packages gcc libc6-dev make || return 1
  for what in sqlite musl llhttp pcre2; do # third-party source is fetched while the other packages are installed
    cmake -DWHAT=$what -P "$rq_packaging/FetchSources.cmake" >/dev/null 2>&1 & # the build tries again, and reports a failure
  done
  install_packages "${BUILD_PACKAGES[@]}" || return 1
  wait
}

project_version() {
  sed -n 's/^set(RQ_VERSION \([0-9.]*\).*/\1/p' "$rq_packaging/../CMakeLists.txt"
}

require_clean_checkout() {
  local changes
  [ -e "$rq_packaging/../.git" ] || { echo "$0: this is not a git checkout. A release is made from a commit." >&2; return 1; }
  changes=$(git -C "$rq_packaging/.." status --porcelain --untracked-files=no) || return 1
  [ -z "$changes" ] || { printf '%s: the checkout has uncommitted changes. Commit or revert them:\n%s\n' "$0" "$changes" >&2; return 1; }
}

# All times in artifacts are SOURCE_DATE_EPOCH. It defaults to the time of the commit, which a source archive has in the file COMMIT.
reproducible_environment() {
  if [ -z "${SOURCE_DATE_EPOCH:-}" ] && [ -e "$rq_packaging/../COMMIT" ]; then read -r _ SOURCE_DATE_EPOCH <"$rq_packaging/../COMMIT"; fi
  : "${SOURCE_DATE_EPOCH:=$(git -C "$rq_packaging" log -1 --format=%ct 2>/dev/null || echo 1767225600)}"
  export SOURCE_DATE_EPOCH LC_ALL=C.UTF-8 TZ=UTC
  umask 022
}

# Writes a tar archive to stdout that depends only on the files' names, content and execute bits.
reproducible_tar() {
  tar --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner --mode=u+w,go-w,a+rX -cf - "$@"
}

# Installs the cross compilers and the arm64 libraries. Sets the array toolchain to CMake's options for them.
prepare_arm64() {
  export RQ_SYSROOT=${XDG_CACHE_HOME:-${HOME:-}/.cache}/rq/arm64-sysroot
  install_packages "${CROSS_PACKAGES[@]}" && "$rq_packaging/arm64-sysroot" "$RQ_SYSROOT" || return 1
  toolchain=("-DCMAKE_TOOLCHAIN_FILE=$rq_packaging/arm64.cmake")
}

# Configures and builds programs for distribution in the directory $1, with the other arguments as options of CMake.
build_for_distribution() {
  local root build maps
  reproducible_environment
  root=$(cd "$rq_packaging/.." && pwd)
  build=$1
  shift
  # No paths of this machine in the programs. The last match counts, and the build directory may be inside the source.
  maps=("-ffile-prefix-map=${XDG_CACHE_HOME:-${HOME:-}/.cache}/rq=cache" "-ffile-prefix-map=$root=." "-ffile-prefix-map=$build=build")
  cmake -G Ninja -S "$root" -B "$build" -DRQ_WERROR=ON -DCMAKE_C_FLAGS="${CFLAGS:+$CFLAGS }$(printf '%q ' "${maps[@]}")" "$@" >/dev/null || return 1
  cmake --build "$build" >"$build/ninja.log" || { tail -n 40 "$build/ninja.log" >&2; return 1; }
  if readelf -d "$build/bin/rqd" | grep -E 'R(UN)?PATH' >&2; then
    echo "$0: the programs would load libraries from this directory on users' machines. Remove -rpath from LDFLAGS or the" \
      "compiler's specs (docs/internals/building.md#gcc-from-conda-forge), and delete $build." >&2
    return 1
  fi
}

# Configures and builds a preset of CMakePresets.json. Further options of CMake may follow, and targets after "--".
# The output of configuring is shown only if it fails.
build_preset() {
  local preset=$1 options=() log
  shift
  while [ $# -gt 0 ] && [ "$1" != -- ]; do options+=("$1"); shift; done
  shift || true
  log=$(mktemp)
  # -U: a directory from before a version change would keep the old version.
  cmake --preset "$preset" -URQ_VERSION -URQ_READERS_SINCE ${CFLAGS+"-DCMAKE_C_FLAGS=$CFLAGS"} "${options[@]}" >"$log" 2>&1 || { cat "$log" >&2; rm -f "$log"; return 1; }
  rm -f "$log"
  cmake --build --preset "$preset" ${1:+--target "$@"}
}

# Afterwards, even after a failure or Ctrl-C, the directory is configured for a fully optimized SQLite: a build by hand must not inherit -O1.
build_programs() (
  trap 'cmake -S . -B build -DRQ_SQLITE_HASTY=OFF >/dev/null 2>&1 || true' EXIT
  build_preset "$1" -DRQ_SQLITE_HASTY=ON
)

build_release() { build_programs default; }

# For ./quickstart. An optimized build is kept, because changing the type would recompile everything.
build_quickly() {
  if grep -qs '^CMAKE_BUILD_TYPE:.*=Release$' build/CMakeCache.txt; then
    build_release
  else
    build_programs quickstart && echo "This build is only lightly optimized. For benchmarks and production, use the packages (docs/install.md)." >&2
  fi
}

build_checked() { build_preset check ${RQ_DEBUG_FLAGS:+"-DCMAKE_C_FLAGS_DEBUG=$RQ_DEBUG_FLAGS"}; }

# Some tests run programs as another user.
reset_coverage() { rm -rf build-coverage/counters && mkdir -m 777 build-coverage/counters; }

# Installs a requirements file into a virtual environment (default: .venv). It pins every dependency, so pip needs no network if all are there.
prepare_venv() {
  local venv=${2:-.venv}
  [ -x "$venv/bin/pip" ] || "$(find_python)" -m venv "$venv" || return 1
  "$venv/bin/python" -m pip install -q --disable-pip-version-check --no-compile --no-deps -r "$1"
}
