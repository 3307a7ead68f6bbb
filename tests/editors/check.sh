#!/usr/bin/env bash
# Real programs save a restricted, linked file twice, in a synced folder and in WebDAV mounts.
#
# Usage: tests/editors/check.sh BIN_DIR [PLACE...]
# Needs root, /dev/fuse, and the Debian packages curl, jq, unzip, vim, libreoffice-writer,
# python3-uno, rclone, fuse3 and davfs2. PROGRAMS selects some of the programs.
set -euo pipefail
PATH="$(realpath "$1"):$PATH"
places=${*:2}
work=$(mktemp -d)
chmod 711 "$work"
cd "$work"
export HOME=$work LC_ALL=C.UTF-8
unset XDG_CONFIG_HOME XDG_STATE_HOME XDG_DATA_HOME
failures=0

finish() {
  for folder in "$work"/place-*; do mountpoint -q "$folder" && umount -il "$folder"; done
  jobs -p | xargs -r kill
  wait
  rm -rf --one-file-system "$work"
}
trap 'set +e; finish' EXIT

eventually() {
  for _ in $(seq 200); do
    "$@" >/dev/null 2>&1 && return
    sleep 0.3
  done
  return 1
}

connect() {
  local folder=$work/place-$1
  mkdir "$folder"
  case $1 in
    sync)
      scaidrive sync "$folder" sync --once
      scaidrive sync "$folder" sync &
      return
      ;;
    rclone) rclone mount "drive:$1" "$folder" --vfs-cache-mode writes & ;;
    rclone-uncached) rclone mount "drive:$1" "$folder" & ;;
    davfs2*)
      install -d -m 770 -g davfs2 "cache-$1"
      echo "cache_dir $work/cache-$1" >"$1.conf"
      [ "$1" = davfs2 ] || echo "delay_upload 0" >>"$1.conf"
      mount.davfs "$dav_url/$1/" "$folder" \
        -o "conf=$work/$1.conf,username=ann@example.com" <<<"$password"
      ;;
  esac
  eventually mountpoint -q "$folder"
}

libreoffice_save() {
  /usr/bin/python3 - "$work" "$@" <<'PYTHON'
import os, sys, uno
work, path, text = sys.argv[1:]
local = uno.getComponentContext()
resolver = local.ServiceManager.createInstance("com.sun.star.bridge.UnoUrlResolver")
context = resolver.resolve(f"uno:pipe,name={os.path.basename(work)};urp;StarOffice.ComponentContext")
desktop = context.ServiceManager.createInstanceWithContext("com.sun.star.frame.Desktop", context)
url, exists = uno.systemPathToFileUrl(path), os.path.exists(path)
document = desktop.loadComponentFromURL(url if exists else "private:factory/swriter", "_blank", 0, ())
document.Text.String = text
document.store() if exists else document.storeAsURL(url, ())
document.close(True)
os._exit(0)  # The bridge can crash while the interpreter shuts down.
PYTHON
}

# Vim makes no backups in temporary folders unless backupskip is cleared.
save() {
  local vim=(vim -es -N -u NONE -i NONE -c "set backupskip= updatecount=200")
  case $1 in
    vim) "${vim[@]}" -c "s/.*/$3/" -c wq "$2" ;;
    vim-backup) "${vim[@]}" -c "set backup backupcopy=no" -c "s/.*/$3/" -c wq "$2" ;;
    sed) sed -i "s/.*/$3/" "$2" ;;
    sed-backup) sed -i.bak "s/.*/$3/" "$2" ;;
    libreoffice) libreoffice_save "$2" "$3" ;;
  esac
}

link_serves() {
  curl -sf -o served "$SCAIDRIVE_URL/api/v1/external/$1/content"
  grep -q "$2" served || unzip -p served content.xml | grep "$2"
}

# Prints the files with content that Bob can read in a share, its trash included.
readable_files() {
  local folder=root
  curl -sf -H "authorization: Bearer $bob" \
    "$SCAIDRIVE_URL/api/v1/folders/$folder/children?share_id=$1&include_deleted=true" |
    jq -r '[.items[] | select(.size > 0) | .name] | join(" ")'
}

name_of() { [ "$1" = libreoffice ] && echo "$1.odt" || echo "$1.txt"; }

check() {
  local place=$1 share program name number found seen problems
  local -A ids links
  share=$(scaidrive share create "$place" --json | jq -r .id)
  scaidrive share add "$place" bob@example.com >/dev/null
  for program in $programs; do
    name=$(name_of "$program")
    scaidrive put "first.${name##*.}" "$place:/$name" >/dev/null
    scaidrive acl set "$place:/$name" bob@example.com read --deny >/dev/null
    ids[$name]=$(scaidrive stat "$place:/$name" --json | jq -r .id)
    links[$name]=$(scaidrive link create "$place:/$name" --json | jq -r '.url | split("/")[-1]')
  done
  connect "$place" >"$place.log" 2>&1
  for program in $programs; do
    name=$(name_of "$program") problems=
    # Without a cache, rclone cannot seek in a file, which Vim and LibreOffice need.
    [[ $place != rclone-uncached || $program = sed* ]] || continue
    for number in 2 3; do
      save "$program" "$work/place-$place/$name" "pay $number" || problems+=" the save failed;"
      eventually link_serves "${links[$name]}" "pay $number" || problems+=" the link is stale;"
      found=$(scaidrive stat "$place:/$name" --json | jq -r '"\(.id) \(.version)"') || true
      [ "$found" = "${ids[$name]} $number" ] || problems+=" expected version $number, found $found;"
    done
    seen=$(readable_files "$share")
    [ -z "$seen" ] || problems+=" Bob reads $seen"
    echo "$place, $program:${problems:- ok}"
    [ -z "$problems" ] || failures=$((failures + 1))
  done
}

scaidrived --json --listen 127.0.0.1:0 --cluster-listen 127.0.0.1:0 --metrics-listen 127.0.0.1:0 \
  >node.out 2>node.log &
soffice --headless --norestore "--accept=pipe,name=${work##*/};urp;" >/dev/null 2>&1 &
eventually grep http:// node.out
SCAIDRIVE_URL=$(grep -om1 'http://127.0.0.1:[0-9]*' node.out | head -n 1)
SCAIDRIVE_TOKEN=$(scaidrived token --user ann@example.com --create)
export SCAIDRIVE_URL SCAIDRIVE_TOKEN
dav_url=$SCAIDRIVE_URL/dav
bob=$(scaidrived token --user bob@example.com --create)
password=$(scaidrive app-password create editors --json 2>/dev/null | jq -r .secret)
rclone config create drive webdav "url=$dav_url/" vendor=other user=ann@example.com \
  "pass=$password" --obscure >/dev/null 2>&1
echo "pay 1" >first.txt
eventually libreoffice_save "$work/first.odt" "pay 1"

programs=${PROGRAMS:-vim vim-backup sed sed-backup libreoffice}
for place in ${places:-sync rclone rclone-uncached davfs2 davfs2-undelayed}; do check "$place"; done
[ "$failures" = 0 ]
