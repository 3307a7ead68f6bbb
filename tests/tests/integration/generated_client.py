"""Generates a client from a server's OpenAPI document, in the working directory, and uses it.

Arguments: the server's URL and a token.
"""

import json
import subprocess
import sys
from io import BytesIO
from pathlib import Path
from random import Random
from urllib.request import urlopen

from jsonschema import Draft202012Validator

CHUNK_SIZE = 65536


def check_examples(document: dict) -> None:
    for name, schema in document["components"]["schemas"].items():
        root = {"$ref": f"#/components/schemas/{name}", "components": document["components"]}
        for example in schema.get("examples", []):
            Draft202012Validator(root).validate(example)


def generate(document: dict) -> None:
    Path("openapi.json").write_text(json.dumps(document))
    # The default hooks only format the code.
    Path("config.json").write_text('{"post_hooks": []}')
    command = [sys.executable, "-m", "openapi_python_client", "generate", "--fail-on-warning"]
    options = ["--path", "openapi.json", "--config", "config.json", "--meta", "none"]
    subprocess.run([*command, *options, "--output-path", "drive"], check=True)
    operations = sum(len(item) for item in document["paths"].values())
    assert len(list(Path("drive/api").glob("*/[!_]*.py"))) == operations
    sys.path.insert(0, str(Path.cwd()))


def use(url: str, token: str) -> None:
    from drive import AuthenticatedClient, models
    from drive.api.files import create_file, delete_file, get_content, put_content
    from drive.api.folders import create_folder, list_children
    from drive.api.shares import create_share
    from drive.api.sync import list_changes
    from drive.api.trash import list_trash
    from drive.api.uploads import complete_upload, create_files, create_upload, put_chunk
    from drive.types import File

    client = AuthenticatedClient(base_url=url, token=token)
    share = create_share.sync(client=client, body=models.CreateShare(name="Generated")).id
    cursor = list_changes.sync(client=client, share_id=share, cursor="latest").cursor
    create_folder.sync(client=client, body=models.CreateFolder(share_id=share, name="docs"))

    def upload_small():
        form = models.CreateFile(share_id=share, file=File(BytesIO(b"one"), "Über.txt"))
        return create_file.sync(client=client, body=form, idempotency_key="small")

    small = upload_small()
    assert upload_small().id == small.id, "a retry returns the first response"
    replaced = put_content.sync(small.id, client=client, body=File(BytesIO(b"two")))
    assert replaced.version == 2, replaced
    assert get_content.sync(small.id, client=client).payload.read() == b"two"

    content = Random(1).randbytes(2 * CHUNK_SIZE + 5)
    body = models.CreateUpload(
        share_id=share, file_name="large.bin", file_size=len(content), chunk_size=CHUNK_SIZE
    )
    session = create_upload.sync(client=client, body=body)
    for index in session.missing:
        chunk = File(BytesIO(content[index * CHUNK_SIZE :][:CHUNK_SIZE]))
        put_chunk.sync(session.session_id, index, client=client, body=chunk)
    large = complete_upload.sync(session.session_id, client=client, body=models.CompleteUpload())
    assert get_content.sync(large.id, client=client).payload.read() == content

    batch = models.BatchForm(
        items=[models.BatchItem(client_ref=name, path=f"docs/{name}") for name in "ab"],
        content=[File(BytesIO(data), "part") for data in (b"a", b"bb")],
    )
    results = create_files.sync(client=client, share_id=share, body=batch).results
    assert [(result.file.name, result.file.size) for result in results] == [("a", 1), ("b", 2)]

    items = list_children.sync("root", client=client, share_id=share).items
    kinds = {item.name: type(item).__name__ for item in items}
    assert kinds == {"docs": "FolderItem", "large.bin": "FileItem", "Über.txt": "FileItem"}, kinds

    changes = list_changes.sync(client=client, share_id=share, cursor=cursor, wait=30).changes
    assert {small.id, large.id} <= {change.resource_id for change in changes}, changes

    delete_file.sync_detailed(small.id, client=client)
    assert [item.id for item in list_trash.sync(client=client, share_id=share).items] == [small.id]
    error = get_content.sync("fil_missing", client=client)
    assert error.error.code == models.ErrorCode.NOT_FOUND, error
    use_without_read(url, token, share)


def use_without_read(url: str, token: str, share: str) -> None:
    from drive import AuthenticatedClient, models
    from drive.api.files import create_file
    from drive.api.folders import create_folder
    from drive.api.sign_in import create_app_password
    from drive.api.uploads import complete_upload, create_upload
    from drive.types import File

    limit = {"name": "Scanner", "resource_id": share, "permissions": ["CREATE"]}
    owner = AuthenticatedClient(base_url=url, token=token)
    password = create_app_password.sync(client=owner, body=models.CreateCredential.from_dict(limit))
    client = AuthenticatedClient(base_url=url, token=password.secret)

    form = models.CreateFile(share_id=share, file=File(BytesIO(b"scan"), "scan.pdf"))
    empty = models.CreateUpload(share_id=share, file_name="empty.pdf", file_size=0)
    session = create_upload.sync(client=client, body=empty)
    for result in (
        create_file.sync(client=client, body=form),
        create_folder.sync(client=client, body=models.CreateFolder(share_id=share, name="scans")),
        complete_upload.sync(session.session_id, client=client, body=models.CompleteUpload()),
    ):
        assert isinstance(result, models.ItemId), result


if __name__ == "__main__":
    server, bearer = sys.argv[1:]
    with urlopen(f"{server}/api/v1/openapi.json") as response:
        served = json.load(response)
    check_examples(served)
    generate(served)
    use(server, bearer)
