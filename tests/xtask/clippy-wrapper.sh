#!/usr/bin/env bash
# Lints a workspace crate while compiling it. A separate `cargo clippy` would check every dependency
# a second time. `cargo xtask ci` sets this script as RUSTC_WORKSPACE_WRAPPER.
# It needs bash: dash drops variables with a hyphen, such as CARGO_BIN_EXE_extract-text.

case " $* " in
# Unit tests run for less time than it takes to optimise their package a second time. Examples and
# this build of xtask are only linted.
*" --test "* | */examples/*".rs "* | *" tests/xtask/src/main.rs "*)
  set -- "$@" -C opt-level=0
  ;;
# The simulator spends its time in these. The profile leaves them at level 0 for quick edits.
*" --crate-name raft_schema "* | *" --crate-name raft_meta "* | *" --crate-name raft_apply "*)
  set -- "$@" -C opt-level=1 -C debug-assertions=on
  ;;
esac
# `cargo xtask ci` fails on any warning. As an error, a lint would hide those of dependent packages.
exec clippy-driver "$@" --cap-lints warn
