"""Compares the OpenAPI document and the Python package with those of each release."""

import importlib
import importlib.util
import json
import sys
import tarfile
import tomllib
from pathlib import Path
from types import ModuleType
from unittest.mock import Mock

import openapi_breaks
import pytest
import python_breaks

ROOT = Path(__file__).parents[2]
DOCUMENT = "deploy/openapi.json"
PACKAGE = "api/python/src/scaidrive"
RELEASES = sorted(page.stem for page in ROOT.glob("deploy/changes/[0-9]*.md"))
RELEASES_WITHOUT_PACKAGE = ["0.1.0", "0.2.0", "0.3.0"]
# The retrievers import these extras, which their own signatures do not depend on.
EXTRAS = [
    "langchain_core.documents",
    "langchain_core.retrievers",
    "llama_index.core.retrievers",
    "llama_index.core.schema",
]


def unpack(release: str, folder: Path) -> None:
    with tarfile.open(ROOT / f"tests/fixtures/api-{release}.tar.xz") as archive:
        archive.extractall(folder)


def import_package(name: str, root: Path) -> ModuleType:
    """Imports a tree's package under another name, so that several versions can be loaded."""
    if name not in sys.modules:
        spec = importlib.util.spec_from_file_location(name, root / PACKAGE / "__init__.py")
        assert spec and spec.loader
        sys.modules[name] = importlib.util.module_from_spec(spec)
        spec.loader.exec_module(sys.modules[name])
    return sys.modules[name]


def check_breaks(found: set[str], release: str, table: str) -> None:
    groups = tomllib.loads(Path(__file__).with_name("known-breaks.toml").read_text())[table]
    known = {line for group in groups if release in group["releases"] for line in group["breaks"]}
    problems = sorted(found - known) + [f"listed, but not found: {it}" for it in known - found]
    assert not problems, "\n".join(problems)


def test_the_releases_are_found() -> None:
    assert set(RELEASES) > set(RELEASES_WITHOUT_PACKAGE)


@pytest.mark.parametrize("release", RELEASES)
def test_the_document_has_only_the_known_breaks(release: str, tmp_path: Path) -> None:
    unpack(release, tmp_path)
    old, new = (json.loads((root / DOCUMENT).read_bytes()) for root in (tmp_path, ROOT))
    check_breaks(openapi_breaks.find_breaks(old, new), release, "group")


@pytest.mark.parametrize("release", [it for it in RELEASES if it not in RELEASES_WITHOUT_PACKAGE])
def test_the_package_keeps_its_signatures(
    release: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    unpack(release, tmp_path)
    for name in EXTRAS:
        monkeypatch.setitem(sys.modules, name, Mock(BaseRetriever=type("BaseRetriever", (), {})))
    old = import_package(f"scaidrive_{release.replace('.', '_')}", tmp_path)
    new = import_package("scaidrive_current", ROOT)
    breaks = python_breaks.find_breaks(old, new)
    for path in (tmp_path / PACKAGE).glob("[!_]*.py"):
        modules = (importlib.import_module(f"{it.__name__}.{path.stem}") for it in (old, new))
        breaks |= {f"{path.stem}.{line}" for line in python_breaks.find_breaks(*modules)}
    check_breaks(breaks, release, "python")
