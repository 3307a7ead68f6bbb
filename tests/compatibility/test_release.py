"""Compares the OpenAPI document and the Python package with those of the latest release."""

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
RELEASES = [page.stem for page in ROOT.glob("deploy/changes/[0-9]*.md")]
LATEST = max(RELEASES, key=lambda version: [int(part) for part in version.split(".")])
# The retrievers import these extras, which their own signatures do not depend on.
EXTRAS = [
    "langchain_core.documents",
    "langchain_core.retrievers",
    "llama_index.core.retrievers",
    "llama_index.core.schema",
]


@pytest.fixture
def release(tmp_path: Path) -> Path:
    with tarfile.open(ROOT / f"tests/fixtures/api-{LATEST}.tar.xz") as archive:
        archive.extractall(tmp_path)
    return tmp_path


def import_package(name: str, root: Path) -> ModuleType:
    """Imports a tree's package under another name, so that several versions can be loaded."""
    if name not in sys.modules:
        spec = importlib.util.spec_from_file_location(name, root / PACKAGE / "__init__.py")
        assert spec and spec.loader
        sys.modules[name] = importlib.util.module_from_spec(spec)
        spec.loader.exec_module(sys.modules[name])
    return sys.modules[name]


def check_breaks(found: set[str], key: str) -> None:
    known = set(tomllib.loads(Path(__file__).with_name("known-breaks.toml").read_text())[key])
    problems = sorted(found - known) + [f"listed, but not found: {it}" for it in known - found]
    assert not problems, "\n".join(problems)


def test_the_document_has_only_the_known_breaks(release: Path) -> None:
    old, new = (json.loads((root / DOCUMENT).read_bytes()) for root in (release, ROOT))
    check_breaks(openapi_breaks.find_breaks(old, new), "openapi")


def test_the_package_keeps_its_signatures(release: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in EXTRAS:
        monkeypatch.setitem(sys.modules, name, Mock(BaseRetriever=type("BaseRetriever", (), {})))
    old = import_package("scaidrive_released", release)
    new = import_package("scaidrive_current", ROOT)
    breaks = python_breaks.find_breaks(old, new)
    for path in (release / PACKAGE).glob("[!_]*.py"):
        modules = (importlib.import_module(f"{it.__name__}.{path.stem}") for it in (old, new))
        breaks |= {f"{path.stem}.{line}" for line in python_breaks.find_breaks(*modules)}
    check_breaks(breaks, "python")
