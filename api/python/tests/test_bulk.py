"""Selections that are large enough to become jobs."""

from scaidrive import Client, Folder, Upload


def test_a_large_selection_has_a_result_for_each_item(client: Client, folder: Folder) -> None:
    files = client.upload_many([Upload(b"x", str(number)) for number in range(250)], folder)
    target = client.create_folder("Target", folder)
    client.upload(b"taken", "249", target)
    results = client.move_many(files.values(), target)
    failed = [(result.id, result.error["code"]) for result in results if result.error]
    assert (len(results), failed) == (250, [(files["249"].id, "NAME_CONFLICT")])
    client.delete_many(files.values())
    restored = client.restore_many(client.trash(folder.share_id))
    assert [result.status for result in restored] == ["done"] * 250
