# Finds and installs missing programs before anything is compiled. deploy/start and tests/run source
# this file, name what they lack with `need`, and then call `install_needed` once.

needed=()

has() { command -v "$1" >/dev/null 2>&1; }

# Succeeds if a file matches the pattern.
has_file() { compgen -G "$1" >/dev/null; }

# Adds Debian packages to the list of those to install.
need() {
  local package
  for package in "$@"; do
    [[ " ${needed[*]} " == *" $package "* ]] || needed+=("$package")
  done
}

# Adds the missing libraries that a Debian package depends on, if the package lists know it.
need_libraries_of() {
  local library
  has apt-cache || return 0
  for library in $(apt-cache depends "$1" 2>/dev/null | awk '$2 ~ /^lib/ { print $2 }'); do
    dpkg -s "$library" >/dev/null 2>&1 || need "$library"
  done
}

fail() {
  printf '%s\n' "$@" >&2
  exit 1
}

# Installs as root or with sudo. If neither works, prints the command and exits.
install_packages() {
  local line="apt-get update && apt-get install -y --no-install-recommends $*"
  local as_root=()
  has apt-get ||
    fail "Install your system's equivalents of these Debian packages, then try again:" "  $line"
  if [ "$(id -u)" != 0 ]; then
    has sudo || fail "Packages are missing. Run this as root, then try again:" "  $line"
    as_root=(sudo)
  fi
  echo "Installing $*" >&2
  "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive sh -c "$line -qq" >&2 ||
    fail "The installation failed. Run this as root, then try again:" "  $line"
}

# Succeeds if Node.js has a version that Vite supports: 20.19, or 22.12 and later.
has_current_node() {
  [[ "$(node --version 2>/dev/null)" =~ ^v([0-9]+)\.([0-9]+) ]] || return 1
  local version=$((BASH_REMATCH[1] * 100 + BASH_REMATCH[2]))
  ((version >= 2212 || (version >= 2019 && version < 2100)))
}

# Installs Node.js in target/node. It gets its own npm, because Debian's runs only on Debian's.
install_node() {
  echo "The system's Node.js is too old for the web app. Installing version 22 in target/node." >&2
  if has micromamba; then
    micromamba create -qy -p "$PWD/target/node" -c conda-forge nodejs=22
  else
    npm install --global --prefix "$PWD/target/node" --ignore-scripts --no-audit --no-fund \
      "node-linux-$(node -p process.arch)@22.23.3" npm@10
  fi >&2 && hash -r && has_current_node ||
    fail "That failed. Install Node.js 22 or later from https://nodejs.org, then try again."
}

# Installs the needed packages, and whatever the build itself lacks.
install_needed() {
  has cargo || export PATH="${CARGO_HOME:-$HOME/.cargo}/bin:$PATH"
  has cargo || has curl || need curl ca-certificates
  # zstd-sys, blake3 and ring compile some C.
  has cc || need gcc libc6-dev
  has_current_node || export PATH="$PWD/target/node/bin:$PATH"
  has npm || need nodejs npm
  [ "${#needed[@]}" = 0 ] || install_packages "${needed[@]}"

  has_current_node || install_node
  if ! has cargo; then
    curl --proto '=https' --tlsv1.2 -sSf https://sh.rustup.rs |
      sh -s -- -y --profile minimal --component rustfmt --component clippy >&2
  fi
}

# These would override the flags in .cargo/config.toml, which the simulator needs.
unset RUSTFLAGS CARGO_ENCODED_RUSTFLAGS
