"""What differs between the two clients. The guide's test runs the common logic with both."""

import asyncio
import inspect
from collections.abc import AsyncIterator, Iterator
from inspect import signature
from typing import Any

import anyio
import httpx
import pytest

from scaidrive import AsyncClient, Client, Folder


def test_both_clients_have_the_same_arguments_and_refuse_others(client: Client) -> None:
    def methods(kind: type) -> dict[str, Any]:
        return {
            name: [(it.name, it.kind, it.default) for it in signature(f).parameters.values()]
            for name, f in inspect.getmembers(kind)
            if not name.startswith("_")
        }

    assert methods(Client) == methods(AsyncClient)
    for name in methods(Client).keys() - {"request"}:
        assert not inspect.iscoroutinefunction(inspect.unwrap(getattr(Client, name)))
        with pytest.raises(TypeError, match="unexpected keyword argument 'filter'"):
            getattr(client, name)(filter=1)


def test_the_blocking_client_ignores_an_event_loop(client: Client, folder: Folder) -> None:
    async def start() -> Iterator[Any]:
        client.create_folder("inner", folder)
        items = client.walk(folder.share_id)
        next(items)
        return items

    assert [item.name for item in asyncio.run(start())] == ["inner"]


def test_tasks_share_a_client(client: Client, folder: Folder, url: str, token: str) -> None:
    async def fetch_token() -> str:
        await asyncio.sleep(0)
        return token

    async def parts() -> AsyncIterator[bytes]:
        for part in (b"one", b"two"):
            await asyncio.sleep(0)
            yield part

    async def main() -> None:
        async with AsyncClient(url, fetch_token) as owner:
            user = await owner.narrow(folder)
            feed = await user.changes(cursor="latest", follow=True)
            uploads = (user.upload(parts(), name) for name in "abc")
            change, *files = await asyncio.gather(anext(feed), *uploads)
            assert await user.read(change.resource_id) == b"onetwo"
            assert {item.id async for item in user.walk()} == {file.id for file in files}
            assert (await user.upload(user.stream(files[0]), "copy")).size == 6

    asyncio.run(main())
    with pytest.raises(TypeError, match="AsyncClient"):
        client.upload(parts(), "d", folder)


@pytest.mark.parametrize("by", ["task", "scope"])
@pytest.mark.parametrize("after", ["/uploads", "/chunks/batch"])
def test_a_cancelled_upload_ends_its_session(
    client: Client, folder: Folder, url: str, token: str, by: str, after: str
) -> None:
    def count_sessions() -> int:
        return sum(upload.share_id == folder.share_id for upload in client.open_uploads())

    async def main() -> None:
        scope, task = anyio.CancelScope(), asyncio.current_task()

        async def cancel(response: httpx.Response) -> None:
            if response.request.url.path.endswith(after):
                assert count_sessions() == 1
                (scope if by == "scope" else task).cancel()
                await asyncio.sleep(0)

        async with httpx.AsyncClient(event_hooks={"response": [cancel]}, timeout=120) as http:
            with scope:
                await AsyncClient(url, token, http=http).upload(b"cancelled", "a", folder)
        if scope.cancelled_caught:
            raise asyncio.CancelledError

    with pytest.raises(asyncio.CancelledError):
        asyncio.run(main())
    assert count_sessions() == 0 and list(client.children(folder)) == []
