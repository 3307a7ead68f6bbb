"""Runs the manual's guide as written, with the test node's address.

Its `sh` blocks share a shell, which then runs its `python` blocks as one script. Blocks fenced as
`python extras` are included if `SCAIDRIVE_TEST_EXTRAS` is set.
"""

import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).parents[3]


def test_the_guide_prints_what_it_says(url: str, tmp_path: Path) -> None:
    guide = (ROOT / "deploy/manual/user/python.md").read_text()
    guide = guide.replace("http://127.0.0.1:8000", url)
    blocks = re.findall(r"^```([\w ]+)\n(.*?)^```$", guide, re.MULTILINE | re.DOTALL)
    languages = ["python", "python extras"] if "SCAIDRIVE_TEST_EXTRAS" in os.environ else ["python"]
    script = "".join(code for language, code in blocks if language in languages)
    (tmp_path / "guide.py").write_text(script)
    shell = "".join(code for language, code in blocks if language == "sh")
    environment = os.environ | {
        "PATH": os.environ["SCAIDRIVE_TEST_BINARIES"] + os.pathsep + os.environ["PATH"],
        "SCAIDRIVE_DATA_DIR": os.environ["SCAIDRIVE_TEST_DATA_DIR"],
    }
    command = ["bash", "-ec", f"{shell}{shlex.quote(sys.executable)} -B guide.py"]
    ran = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True)
    assert ran.returncode == 0, ran.stderr
    expected = re.findall(r"^ *# Prints: (.*)$", script, re.MULTILINE)
    assert expected and ran.stdout.splitlines()[-len(expected) :] == expected


def test_the_package_has_the_version_of_the_workspace() -> None:
    def version(path: str) -> str:
        return re.findall(r'^version = "(.*)"$', (ROOT / path).read_text(), re.MULTILINE)[0]

    assert version("api/python/pyproject.toml") == version("Cargo.toml").replace("-dev", ".dev0")
