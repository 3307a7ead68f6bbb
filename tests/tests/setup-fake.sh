#!/bin/sh
# Stands in for the program whose name it is linked to, in setup.rs. Only user 1000 may use sudo.
case "${0##*/} ${1:-}" in
id*) echo "$FAKE_UID" ;;
"node --version") grep -qs target/node "$HOME/calls" && echo v22.23.3 || echo "$FAKE_NODE" ;;
node* | rustc*) echo "$HOME" ;;
sudo*) [ "$FAKE_UID" = 1000 ] && echo sudo >>"$HOME/calls" && exec "$@" ;;
scaidrived*) echo "${0#"$HOME"/} $*" >>"$HOME/calls" ;;
*) echo "${0##*/} $*" >>"$HOME/calls" ;;
esac
