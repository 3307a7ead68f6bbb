"""Sends each kind of body at its limit and at ten times that, with and without Content-Length.

The limits come from the manual. The node is killed if its resident memory exceeds 1.5 GB. The
maximum file size is set to `SCAIDRIVE_TEST_FILE_MIB` (16). Further arguments select cases by name.
"""

import hashlib
import hmac
import http.client
import http.server
import itertools
import json
import os
import random
import re
import struct
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import closing, suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

from harness import HOST, Node, Site

MIB = 1 << 20
MEMORY_BYTES_MAX = 1_500_000_000
FILE_BYTES = int(os.environ.get("SCAIDRIVE_TEST_FILE_MIB", "16")) * MIB
MANUAL = Path(__file__).parents[2] / "deploy/manual/reference/limits.md"
NOISE = random.Random(1).randbytes(MIB)
SECRET = "a webhook secret for this check only"
API, JSON, BINARY = "/api/v1", "application/json", "application/octet-stream"
FORM, URL_ENCODED = "multipart/form-data; boundary=boundary", "application/x-www-form-urlencoded"
END = [b"--boundary--\r\n"]
NAMES = (f"item{number}" for number in itertools.count())

# The pieces of a body. They repeat, so a large one takes little memory.
Body = list[bytes]


@dataclass
class Request:
    line: str
    body: Body
    media_type: str = JSON
    headers: dict[str, str] = field(default_factory=dict)


# The limit's row in the manual, the route's name, and the request for a size.
Case = tuple[str, str, Callable[[int], Request]]


def read_limits() -> dict[str, int]:
    section = MANUAL.read_text().split("## Request bodies")[1].split("\n## ")[0]
    units = {"files": 1, "KiB": 1 << 10, "MiB": MIB, "GiB": 1 << 30}
    rows = re.findall(r"^\| (.+?) \| ([\d,]+) (\w+) \|", section, re.MULTILINE)
    limits = {name: int(count.replace(",", "")) * units[unit] for name, count, unit in rows}
    return limits | {"File content": FILE_BYTES}


def fill(size: int, block: bytes = NOISE) -> Body:
    return [block] * (size // MIB) + [block[: size % MIB]]


def pad(value: object, size: int, filler: bytes = b" ") -> Body:
    text = (value if isinstance(value, str) else json.dumps(value)).encode()
    return [text, *fill(size - len(text), filler * MIB)]


def part(name: str, content: Body, file_name: str = "") -> Body:
    head = f'--boundary\r\nContent-Disposition: form-data; name="{name}"'
    head += f'; filename="{file_name}"' if file_name else ""
    return [f"{head}\r\n\r\n".encode(), *content, b"\r\n"]


def send(node: Node, request: Request, has_length: bool = True) -> tuple[int, str]:
    headers = {
        "Authorization": f"Bearer {node.token}",
        "Accept": "application/json, text/event-stream",
        "Content-Type": request.media_type,
    }
    if has_length:
        headers["Content-Length"] = str(sum(map(len, request.body)))
    method, path = request.line.split()
    with closing(http.client.HTTPConnection(node.url.split("/")[2], timeout=600)) as connection:
        connection.request(method, path, iter(request.body), headers | request.headers)
        response = connection.getresponse()
        return response.status, response.read().decode()


class Discovery(http.server.BaseHTTPRequestHandler):
    """The discovery document of an office editor."""

    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(
            "<wopi-discovery><net-zone name='external-http'><app name='writer'>"
            f"<action name='edit' ext='odt' urlsrc='http://{self.headers['Host']}/edit?'/>"
            "</app></net-zone></wopi-discovery>".encode()
        )

    def log_message(self, format: str, *arguments: object) -> None:
        pass


class Requests:
    """Builds valid requests of any size, and creates what they refer to."""

    def __init__(self, node: Node, stub_port: int) -> None:
        self.node, self.stub_port = node, stub_port
        node.cli("share create Team")
        shares = node.api("GET", "/shares")["shares"]
        self.share = next(share["id"] for share in shares if share["name"] == "Team")

    def new_file(self, size: int = 0, fields: Body | None = None) -> Request:
        body = part("share_id", [self.share.encode()]) + (fields or [])
        body += part("file", fill(size), f"{next(NAMES)}.odt")
        return Request(f"POST {API}/files", body + END, FORM)

    def file(self) -> dict[str, str]:
        return dict(json.loads(send(self.node, self.new_file())[1]))

    def replace(self, size: int) -> Request:
        return Request(f"PUT {API}/files/{self.file()['id']}/content", fill(size), BINARY)

    def replace_with_form(self, size: int) -> Request:
        line = f"{self.replace(0).line}?multipart=true"
        return Request(line, part("file", fill(size), "a") + END, FORM)

    def new_upload(self, size: int = 1) -> dict[str, object]:
        return {"share_id": self.share, "file_name": next(NAMES), "file_size": size}

    def session(self, size: int, **fields: object) -> str:
        session = self.node.api("POST", "/uploads", self.new_upload(size) | fields)
        return f"{API}/uploads/{session['session_id']}"

    def chunk(self, size: int) -> Request:
        session = self.session(8 * MIB, chunk_size=8 * MIB)
        return Request(f"PUT {session}/chunks/0", fill(size), BINARY)

    def chunk_batch(self, size: int) -> Request:
        body = [struct.pack("<II", 0, MIB), NOISE] * (size // MIB)
        return Request(f"POST {self.session(MIB, chunk_size=MIB)}/chunks/batch", body, BINARY)

    def delta(self, size: int) -> Request:
        base, length = self.file(), MIB - 24
        chunks = [{"size": length, "sha256": hashlib.sha256(NOISE[:length]).hexdigest()}] * 16
        session = self.session(
            16 * length,
            chunks=chunks,
            replace_file_id=base["id"],
            base_version_id=base["version_id"],
        )
        heads = (struct.pack("<IIIIQ", at, length, length, 0, 0) for at in range(size // MIB))
        return Request(f"POST {session}/delta", [head + NOISE[:length] for head in heads], BINARY)

    def compressed(self, size: int, expands: bool) -> Request:
        """One zstd frame (RFC 8878): JSON in a raw block, then spaces in raw or RLE blocks."""
        text, length = json.dumps(self.new_upload()).encode(), 1 << 16
        count = (size - 1_000) // (length + 3)
        body = [b"\x28\xb5\x2f\xfd\x80\x38", struct.pack("<I", len(text) + count * length)]
        body += [(len(text) << 3).to_bytes(3, "little"), text]
        head = (length << 3 | expands << 1).to_bytes(3, "little")
        body += [head + b" " * (1 if expands else length)] * count + [b"\x01\0\0"]
        return Request(f"POST {API}/uploads", body, JSON, {"Content-Encoding": "zstd"})

    def batch(self, size: int) -> Request:
        names = itertools.islice(NAMES, size // MIB)
        items = json.dumps([{"client_ref": name, "path": name} for name in names]).encode()
        body = part("items", [items]) + part("content", [NOISE]) * (size // MIB)
        return Request(f"POST {API}/files/batch?share_id={self.share}", body + END, FORM)

    def link(self, **fields: str) -> str:
        link = {"share_id": self.share, "resource_type": "share", "resource_id": self.share}
        link |= {"link_type": "UPLOAD"} | fields
        return str(self.node.api("POST", "/external/links", link)["token"])

    def drop(self, root: str, count: int, size: int = 1) -> Request:
        body = part("sender_name", [b"Ann"])
        for name in itertools.islice(NAMES, count):
            body += part("file", fill(size), name)
        return Request(f"POST {root}/{self.link()}/upload", body + END, FORM)

    def bulk(self, count: int) -> Request:
        body = []
        for name in itertools.islice(NAMES, count):
            head = f"--boundary\r\nX-File-Path: /Team/{name}\r\nX-File-Mtime: 1500000000\r\n\r\n"
            body += [head.encode(), NOISE[:4_096], b"\r\n"]
        return Request(
            "POST /remote.php/dav/bulk", body + END, FORM.replace("form-data", "related")
        )

    def nextcloud_part(self, size: int) -> Request:
        upload = f"/remote.php/dav/uploads/me/{next(NAMES)}"
        send(self.node, Request(f"MKCOL {upload}", []))
        return Request(f"PUT {upload}/1", fill(size), BINARY)

    def wopi(self, suffix: str, operation: str, size: int) -> Request:
        file = self.file()["id"]
        token = self.node.api("POST", f"/files/{file}/editor")["access_token"]
        line = f"POST /wopi/files/{file}{suffix}?access_token={token}"
        headers = {"X-WOPI-Override": operation, "X-WOPI-SuggestedTarget": f"{next(NAMES)}.odt"}
        return Request(line, fill(size), BINARY, headers)

    def mcp_write(self, size: int) -> Request:
        folder = self.node.api("POST", "/folders", {"share_id": self.share, "name": next(NAMES)})
        new = {"name": next(NAMES), "resource_id": folder["id"]}
        new["permissions"] = ["READ", "WRITE", "CREATE"]
        secret = self.node.api("POST", "/users/me/app-passwords", new)["secret"]
        arguments = {"name": "a.txt", "content": "é" * (MIB // 2)}
        call = {"jsonrpc": "2.0", "id": 1, "method": "tools/call"}
        call["params"] = {"name": "create_file", "arguments": arguments}
        return Request("POST /mcp", pad(call, size), JSON, {"Authorization": f"Bearer {secret}"})

    def mappings(self, size: int) -> Request:
        name = next(NAMES)
        new = {"name": name, "target_share_id": self.share, "target_path": f"/{name}"}
        new |= {"server_host": HOST, "server_port": self.stub_port, "share_name": name}
        connector = self.node.api(
            "POST", "/smb-connectors", new | {"username": "a", "password": "b"}
        )
        line = f"PUT {API}/smb-connectors/{connector['id']}/identity-mappings"
        return Request(line, table("source,target,note", "S-1-5-21-{},nobody,", size), "text/csv")


def table(header: str, row: str, size: int) -> Body:
    """Rows of 1 KiB, whose last cell is padded."""
    rows = (row.format(number).ljust(1_023, "x") for number in range(size // 1_024 - 1))
    return ["\n".join([header, *rows]).encode()]


def user_import(body: Body) -> Request:
    return Request(f"POST {API}/admin/user-imports?dry_run=true", body, "text/csv")


def scaikey_event(size: int) -> Request:
    body, now = pad({"event_type": "ping"}, size), int(time.time())
    digest = hmac.new(SECRET.encode(), b"".join([f"{now}.".encode(), *body]), "sha256").hexdigest()
    headers = {"X-ScaiKey-Signature": f"t={now},v1={digest}"}
    return Request(f"POST {API}/webhooks/scaikey", body, JSON, headers)


def padded(limit: str, line: str, value: Callable[[], object], media_type: str = JSON) -> Case:
    filler = b"&" if media_type == URL_ENCODED else b" "
    name = re.sub(r"[\w-]{20,}", "TOKEN", line)
    return limit, name, lambda size: Request(line, pad(value(), size, filler), media_type)


def cases(make: Requests) -> Iterator[Case]:
    link, sign_in, content = make.link(password="tulip"), "Sign-in request", "File content"
    yield padded("JSON", f"POST {API}/admin/groups", lambda: {"name": next(NAMES)})
    yield padded("JSON", "POST /scim/v2/Groups", lambda: {"displayName": next(NAMES)})
    yield padded("List of chunks or changes", f"POST {API}/uploads", make.new_upload)
    yield padded(
        "CORS or sign-in settings", f"PUT {API}/admin/tenant/cors", lambda: {"origins": []}
    )
    yield padded(sign_in, "POST /oidc/register", lambda: {"redirect_uris": [make.node.url + "/"]})
    yield padded(sign_in, "POST /oidc/revoke", lambda: "token=a", URL_ENCODED)
    yield padded(sign_in, f"POST {API}/external/{link}/auth", lambda: {"password": "tulip"})
    yield padded(sign_in, f"POST /s/{link}", lambda: "password=tulip", URL_ENCODED)
    propfind = '<propfind xmlns="DAV:"><allprop/></propfind>'
    yield padded("WebDAV XML", f"PROPFIND /dav/Team/{make.file()['name']}", lambda: propfind)
    line = "POST /ocs/v2.php/apps/files_sharing/api/v1/shares"
    yield padded("Nextcloud API request", line, lambda: {"path": "/Team", "shareType": 3})
    tools = {"jsonrpc": "2.0", "id": 1, "method": "tools/list"}
    yield padded("MCP without write access", "POST /mcp", lambda: tools)
    yield "MCP with write access", "create_file", make.mcp_write
    yield "ScaiKey event", "webhook", scaikey_event
    yield "Identity mappings", "CSV", make.mappings
    users = partial(table, "email,note", "user{}@example.com,")
    yield "User import", "CSV", lambda size: user_import(users(size))
    attributes = partial(part, "attributes")
    yield "Text field of a form", "REST", lambda size: make.new_file(0, attributes(pad({}, size)))
    yield "Chunk", "REST", make.chunk
    yield "Delta", "REST", make.delta
    yield "Compressed body", "as sent", partial(make.compressed, expands=False)
    yield "Compressed body", "decoded", partial(make.compressed, expands=True)
    yield "Batch", "files", make.batch
    yield "Batch", "chunks", make.chunk_batch
    yield content, "new file", make.new_file
    yield content, "new version", make.replace
    yield content, "new version as a form", make.replace_with_form
    yield (
        content,
        "WebDAV",
        lambda size: Request(f"PUT /dav/Team/{next(NAMES)}", fill(size), BINARY),
    )
    yield content, "Nextcloud part", make.nextcloud_part
    yield content, "WOPI save", partial(make.wopi, "/contents", "PUT")
    yield content, "WOPI save as", partial(make.wopi, "", "PUT_RELATIVE")
    yield content, "drop zone", partial(make.drop, f"{API}/external", 1)
    yield content, "link page", partial(make.drop, "/s", 1)
    yield "Drop zone upload", "REST", partial(make.drop, f"{API}/external")
    yield "Nextcloud bulk upload", "4 KiB each", make.bulk


def dense_requests(make: Requests) -> Iterator[tuple[str, Request]]:
    """Bodies within their limit that would take many times their size once parsed."""
    yield "CSV header", user_import(pad("email", 15_000_000, b","))
    yield "CSV row", user_import(pad("email\na@example.com", 15_000_000, b","))
    objects = [b'{"members":[', b'{"a":0},' * 500_000, b"{}]}"]
    yield "SCIM", Request("POST /scim/v2/Groups", objects)
    yield "MCP", Request("POST /mcp", objects, JSON, make.mcp_write(4 * MIB).headers)
    items = [b'[{"client_ref":"a","path":"a","attributes":{"a":[', b'"a",' * 4_000_000, b'""]}}]']
    yield "attributes", Request(make.batch(0).line, part("items", items) + END, FORM)


def peak_bytes(node: Node) -> int:
    found = re.search(r"VmHWM:\s+(\d+)", Path(f"/proc/{node.process.pid}/status").read_text())
    assert found, "the node has exited"
    return int(found[1]) << 10


def cap_memory(node: Node) -> None:
    """An rlimit would count address space that is only reserved, and a cgroup needs root."""
    with suppress(AssertionError, OSError):
        while peak_bytes(node) <= MEMORY_BYTES_MAX:
            time.sleep(0.05)
        print("FAILED: the node exceeded its memory")
        node.process.kill()


def check_case(node: Node, build: Callable[[int], Request], limit: int) -> Iterator[str]:
    for has_length in (True, False):
        how = "with a length" if has_length else "chunked"
        status, text = send(node, build(limit), has_length)
        if status >= 400 or re.search(r'"rejected"|"(isError|error)":(true|\{)', text):
            yield f"at the limit, {how}: {status} {text[-300:]}"
        status, text = send(node, build(10 * limit), has_length)
        if status != 413 or not re.search(rf"\b{limit} (bytes|files)", text):
            yield f"above the limit, {how}: {status} {text[-300:]}"


def check_dense(node: Node, request: Request) -> Iterator[str]:
    before = peak_bytes(node)
    status, text = send(node, request)
    growth = peak_bytes(node) - before
    if status not in (413, 422) or growth > 150_000_000:
        yield f"{status}, and {growth // 10**6} MB more memory: {text[:200]}"


def start(site: Site) -> Requests:
    stub = site.enter_context(http.server.ThreadingHTTPServer((HOST, 0), Discovery))
    threading.Thread(target=stub.serve_forever, daemon=True).start()
    site.callback(stub.shutdown)
    url = f"http://{HOST}:{stub.server_port}"
    (site.home / "node.toml").write_text(
        f"[wopi]\ndiscovery_url = '{url}'\n[identity]\nbuilt_in = true\n[[identity.issuers]]\n"
        f"issuer = '{url}'\nallow_plain_http = true\naudience = 'drive'\n"
        f"tenant_claim = 'tenant_id'\nwebhook_secret = '{SECRET}'\n"
    )
    node = site.start_node(options="--config node.toml")
    threading.Thread(target=cap_memory, args=[node], daemon=True).start()
    node.api("PATCH", "/admin/tenant", {"settings": {"max_file_size_bytes": FILE_BYTES}})
    return Requests(node, stub.server_port)


def main(site: Site) -> None:
    make, limits = start(site), read_limits()
    node, listed = make.node, list(cases(make))
    assert {case[0] for case in listed} == set(limits), "each limit of the manual needs a case"
    checks = {f"Dense, {name}": check_dense(node, it) for name, it in dense_requests(make)}
    checks |= {f"{row}, {name}": check_case(node, it, limits[row]) for row, name, it in listed}
    selected = [name for name in checks if any(word in name for word in sys.argv[2:] or [""])]
    failed, peak = 0, 0
    for name in selected:
        # Resets the peak to the current size.
        Path(f"/proc/{node.process.pid}/clear_refs").write_text("5")
        problems = list(checks[name])
        node.api("GET", "/users/me")
        failed, peak = failed + bool(problems), max(peak, peak_bytes(node))
        result = "FAILED" if problems else "ok"
        print(f"{result:6} {peak_bytes(node) // 10**6:4} MB  {name}", *problems, sep="\n    ")
    print(f"{len(selected) - failed} passed, {failed} failed; peak memory {peak // 10**6} MB")
    sys.exit(failed > 0 or not selected or peak > MEMORY_BYTES_MAX)


with Site() as running:
    main(running)
