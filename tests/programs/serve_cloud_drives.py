"""Google Drive and OneDrive, as far as rclone's back ends use them to list and download.

It is an HTTPS proxy that answers each request itself, and forwards none.
Usage: serve_cloud_drives.py PORT CERTIFICATE KEY
"""

import hashlib
import json
import re
import ssl
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, NamedTuple
from urllib.parse import parse_qs, unquote, urlsplit

GOOGLE = "application/vnd.google-apps."
WORD = "application/vnd.openxmlformats-officedocument.wordprocessingml.document"
TIME = "2020-01-01T00:00:00Z"
Json = dict[str, Any]


class Item(NamedTuple):
    """A file's content is its id. Only a shortcut has a target."""

    parent: str
    name: str
    kind: str
    target: str = ""


COMMON = {
    "team": Item("root", "team", "folder"),
    "plans": Item("team", "plans", "folder"),
    "menu": Item("plans", "menu.txt", "file"),
    "closed": Item("root", "closed", "folder"),
    "pay": Item("closed", "pay.txt", "file"),
}
DRIVE = COMMON | {
    "minutes": Item("team", "Minutes", "document"),
    "poll": Item("plans", "Poll", "form"),
    "to-file": Item("plans", "Pay", "shortcut", "pay"),
    "to-folder": Item("team", "Salaries", "shortcut", "closed"),
    "to-above": Item("plans", "Loop", "shortcut", "team"),
    "to-nothing": Item("team", "Broken", "shortcut", "gone"),
}
ONEDRIVE = COMMON | {"notes": Item("plans", "Notebook", "notebook")}


def drive_type(key: str) -> str:
    kind = DRIVE[key].kind if key in DRIVE else "file"
    return "text/plain" if kind == "file" else GOOGLE + kind


def drive_item(key: str) -> Json:
    item = DRIVE[key]
    fields: Json = {"id": key, "name": item.name, "mimeType": drive_type(key)}
    fields |= {"parents": [item.parent], "modifiedTime": TIME, "createdTime": TIME}
    if item.kind == "file":
        fields |= {"size": str(len(key)), "md5Checksum": hashlib.md5(key.encode()).hexdigest()}
    elif item.kind == "document":
        address = f"https://www.googleapis.com/drive/v3/files/{key}?alt=media"
        fields["exportLinks"] = {WORD: address}
    elif item.kind == "shortcut":
        target = {"targetId": item.target, "targetMimeType": drive_type(item.target)}
        fields["shortcutDetails"] = target
    return fields


def drive(path: str, query: dict[str, list[str]]) -> Json | str | None:
    key = path.rsplit("/", 1)[-1]
    if key == "about":
        return {"exportFormats": {GOOGLE + "document": [WORD]}, "importFormats": {}}
    if key == "root":
        return {"id": "root"}
    if key == "files":
        parents = re.findall(r"'([^']+)' in parents", query["q"][0])
        names = re.findall(r"name='([^']+)'", query["q"][0])
        found = [key for key, item in DRIVE.items() if item.parent in parents]
        return {"files": [drive_item(it) for it in found if not names or DRIVE[it].name in names]}
    if key not in DRIVE:
        return None
    return key if query.get("alt") == ["media"] else drive_item(key)


def onedrive_item(key: str) -> Json:
    item = ONEDRIVE.get(key, Item("", "root", "folder"))
    facets: dict[str, Json] = {
        "folder": {"folder": {"childCount": 1}},
        "file": {"file": {"mimeType": "text/plain", "hashes": {}}},
        "notebook": {"package": {"type": "oneNote"}},
    }
    times = {"lastModifiedDateTime": TIME, "createdDateTime": TIME}
    fields = {"id": key, "name": item.name, "size": len(key), "parentReference": {"driveId": "d"}}
    return fields | times | facets[item.kind]


def onedrive(path: str) -> Json | str | None:
    parts = re.fullmatch(r"/v1.0/drives/d/(?:root|items/([^/:]+))(?::/([^:]*):?)?(/\w+)?", path)
    if parts is None:
        return None
    key = parts[1] or "root"
    for name in filter(None, (parts[2] or "").split("/")):
        key = next((it for it, item in ONEDRIVE.items() if item[:2] == (key, name)), "")
    if parts[3] == "/children":
        return {"value": [onedrive_item(it) for it, item in ONEDRIVE.items() if item.parent == key]}
    if not key:
        return None
    return key if parts[3] == "/content" else onedrive_item(key)


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_CONNECT(self) -> None:
        self.send_response(200)
        self.end_headers()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(sys.argv[2], sys.argv[3])
        self.request = context.wrap_socket(self.request, server_side=True)
        self.setup()
        self.close_connection = False

    def do_GET(self) -> None:
        url = urlsplit(self.path)
        path = unquote(url.path)
        found = drive(path, parse_qs(url.query)) if path.startswith("/drive/") else onedrive(path)
        missing = {"error": {"code": 404 if path.startswith("/drive/") else "itemNotFound"}}
        body = (found if isinstance(found, str) else json.dumps(found or missing)).encode()
        self.send_response(404 if found is None else 200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
