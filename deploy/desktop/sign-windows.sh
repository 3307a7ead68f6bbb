#!/bin/sh
# Adds an Authenticode signature to a program, in place. `cargo xtask dist` sets the variables.
# It is a script because makensis also runs it, for the uninstaller that it embeds.
set -eu
file=$1
if [ -n "${SIGN_COMMAND:-}" ]; then
  before=$(cksum <"$file")
  "$SIGN_COMMAND" "$file" </dev/null
  after=$(cksum <"$file")
  if [ "$after" = "$before" ]; then
    echo "$SIGN_COMMAND did not change $file: it must sign the file in place" >&2
    exit 1
  fi
  exit 0
fi
set -- -pkcs12 "$SIGN_CERTIFICATE" -readpass "$SIGN_PASSWORD_FILE" -h sha256 -n ScaiDrive
if [ -n "$SIGN_TIMESTAMP_URL" ]; then
  set -- "$@" -ts "$SIGN_TIMESTAMP_URL"
fi
rm -f "$file.signed"
osslsigncode sign "$@" -in "$file" -out "$file.signed" </dev/null
mv "$file.signed" "$file"
