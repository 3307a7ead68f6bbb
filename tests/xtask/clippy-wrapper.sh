#!/usr/bin/env bash
# Lints a workspace crate while compiling it. A separate `cargo clippy` would check every dependency
# a second time. `cargo xtask ci` sets this script as RUSTC_WORKSPACE_WRAPPER.
# It needs bash: dash drops variables with a hyphen, such as CARGO_BIN_EXE_extract-text.

# Unit tests run for less time than it takes to optimise their package a second time. Examples and
# this build of xtask are only linted.
for argument in "$@"; do
  case "$argument" in
  --test | */examples/*.rs | tests/xtask/src/main.rs) set -- "$@" -C opt-level=0 ;;
  esac
done
exec clippy-driver "$@" -D warnings
