# Sourced by ./quickstart and ./check: the packages, by what needs them, and the
# two builds. Nothing here is needed to run an installed package.

rq_packaging=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
BUILD_PACKAGES=(
  cmake ninja-build gcc libc6-dev make patch pkg-config
  libevent-dev libsqlite3-dev libprotobuf-c-dev protobuf-c-compiler libjansson-dev
  libcrypt-dev zlib1g-dev
  libcurl4-openssl-dev libssl-dev libedit-dev libncurses-dev
  libzstd-dev libsodium-dev libsystemd-dev libzmq3-dev
)
TEST_PACKAGES=(openssl strace valgrind php-cli libcmocka-dev python3 python3-venv sqlite3 zstd procps mandoc shellcheck zsh fish wrk clang libclang-rt-14-dev)
# For machines of their own under a real systemd, and the packages that are tried there.
TEST_PACKAGES+=(mmdebstrap systemd-container iproute2 dpkg-dev lintian rpm rpmlint)
# Directories that nodes find each other in.
TEST_PACKAGES+=(etcd-server dnsmasq-base)
# Reads our metrics, and checks the rules and queries that come with them.
TEST_PACKAGES+=(prometheus)
# For version 0.1, from which upgrades are tried.
TEST_PACKAGES+=(libhttp-parser-dev libyajl-dev)
# For disks that lose power.
TEST_PACKAGES+=(libfuse3-dev e2fsprogs)
# For the web console.
TEST_PACKAGES+=(chromium chromium-driver)
# For the shipped configurations of load balancers.
TEST_PACKAGES+=(haproxy nginx-light)
# For the linters of new code.
TEST_PACKAGES+=(clang-tidy-14)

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
  if [ -z "${lists_are_new:-}" ]; then
    as_root apt-get update -qq || return 1
    export lists_are_new=yes
  fi
  as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
}

# What the build needs. Source that isn't ours comes beside the other packages.
install_build_packages() {
  local what
  install_packages cmake gcc libc6-dev make || return 1
  for what in sqlite musl llhttp; do
    cmake -DWHAT=$what -P "$rq_packaging/FetchSources.cmake" >/dev/null 2>&1 & # what goes wrong here, the build says when it tries again
  done
  install_packages "${BUILD_PACKAGES[@]}" || return 1
  wait
}

# Configures a build, whose output is shown only if it fails, and builds the targets behind "--", with ninja's own progress.
build_in() {
  local folder=$1 options=() log
  shift
  while [ $# -gt 0 ] && [ "$1" != -- ]; do options+=("$1"); shift; done
  shift || true
  log=$(mktemp)
  cmake -G Ninja -S . -B "$folder" -DRQ_SQLITE_HASTY=ON "${options[@]}" >"$log" 2>&1 || { cat "$log" >&2; rm -f "$log"; return 1; }
  rm -f "$log"
  cmake --build "$folder" ${1:+--target "$@"}
}

build_release() {
  build_in build -DCMAKE_BUILD_TYPE=Release -DRQ_SQLITE_TRAINED=OFF -DRQ_LIBSYSTEMD=ON "$@" || return 1
  if [ -e build/notice ]; then cat build/notice; fi
}

# With tests, assertions of the sanitizers, and debug information.
build_checked() {
  build_in build-check -DCMAKE_BUILD_TYPE=Debug -DRQ_TESTS=ON -DRQ_SANITIZE=address,undefined
}

# The simulator alone, optimised: it is to try as many seeds as it can.
build_simulator() {
  build_in build-sim -DCMAKE_BUILD_TYPE=RelWithDebInfo -DRQ_TESTS=ON -- rq-sim
}

# Published libraries that tests talk to us with, a server of S3 that checks signatures, and what drives a browser.
prepare_venv() {
  [ -x .venv/bin/python ] && .venv/bin/python -c 'import pyrqlite, zmq, google.protobuf, moto, flask_cors, selenium, ruff, mypy, django_stubs_ext' 2>/dev/null && return 0
  python3 -m venv .venv && .venv/bin/pip install -q pyrqlite==2.2.3 pyzmq==27.3.0 protobuf==7.37.1 \
    'moto[s3]==5.2.1' flask==3.1.3 flask-cors==6.0.5 selenium==4.51.0 ruff==0.17.8 \
    mypy==2.5.0 mypy_extensions==1.2.0 ast_serialize==0.13.1 librt==0.17.0 pathspec==1.1.1 \
    Django==5.2.20 django-stubs==5.2.9 django-stubs-ext==5.2.9
}
