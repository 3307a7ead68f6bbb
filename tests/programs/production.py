"""Runs nodes as the installation guide sets them up, and takes their commands from the manual.

Each node has a settings file, a certificate from a private authority, and its own loopback address
with the usual ports. Only timers are shortened, and search is off.
"""

import filecmp
import json
import random
import re
import shutil
import subprocess
from pathlib import Path

from harness import Site, retry

DEPLOY = Path(__file__).resolve().parents[2] / "deploy"
SETTINGS_PATH = "/etc/scaidrive/scaidrive.toml"
SHORT_TIMERS = """
[chunks]
care_seconds = 1
[raft]
out_after_ms = 20000
[upkeep]
expire_seconds = 1
trash_seconds = 2
"""


def commands(page):
    """Returns the lines of a page's code blocks, and its inline code."""
    parts = (DEPLOY / page).read_text().replace("\\\n", "").split("```")
    found = [line for block in parts[1::2] for line in block.splitlines()[1:]]
    found += [code for prose in parts[::2] for code in re.findall("`([^`]+)`", prose)]
    return {" ".join(command.split()) for command in found}


class Cluster(Site):
    """Nodes are known by the number of their machine, whose first drive is `NUMBERa`."""

    def __init__(self):
        super().__init__(command_seconds=300)
        self.network = f"127.{random.randrange(100, 250)}.{random.randrange(256)}."
        self.processes, self.drives, self.followed = {}, {}, set()
        key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2"
        names = ",".join(f"IP:{self.host(node)}" for node in range(1, 10))
        self.run(f"openssl req -x509 {key} -subj /CN=authority -keyout ca.key -out ca.crt")
        self.run(
            f"openssl req -x509 {key} -subj /CN=files -keyout tls.key -out tls.crt -CA ca.crt "
            f"-CAkey ca.key -addext subjectAltName={names} -addext basicConstraints=CA:FALSE"
        )
        self.environment["SCAIDRIVE_CA_CERT"] = str(self.home / "ca.crt")

    def __exit__(self, kind, *details):
        if kind and (self.home / "log").exists():
            print((self.home / "log").read_text()[-6_000:])
        return super().__exit__(kind, *details)

    def host(self, node):
        return f"{self.network}1{node}"

    def configure(self, node, letters="a", more=""):
        guide = (DEPLOY / "manual/admin/install.md").read_text()
        settings = guide.split("```toml\n")[1].split("```")[0].replace("0.0.0.0", self.host(node))
        settings = settings.replace("files.example.com", self.host(1))
        self.drives[node] = [str(self.home / f"{node}{letter}") for letter in letters]
        (self.home / f"{node}.toml").write_text(
            f"data_dirs = {json.dumps(self.drives[node])}\n{more}\n"
            f'cluster_listen = "{self.host(node)}:8001"\n'
            f'metrics_listen = "{self.host(node)}:8002"\n'
            + settings.replace("/etc/scaidrive", str(self.home))
            + SHORT_TIMERS
        )

    def expand(self, page, command, node, values):
        """Fills in a command of a page, and adds `--data-dir` as the runbooks' index says."""
        assert command in commands(page), f"{page} lacks `{command}`"
        self.followed.add(command)
        words = command.split()
        if words[0] == "scaidrived" and "DATA" not in words and "--list" not in words:
            command += "" if words[1:3] == ["encryption", "new-key"] else " --data-dir DATA"
        takes_all = words[1] in ("serve", "join", "restore", "recover", "check")
        data = " --data-dir ".join(self.drives[node][: None if takes_all else 1])
        values = {SETTINGS_PATH: f"{node}.toml", "DATA": data, "127.0.0.": self.network} | values
        return re.sub("|".join(map(re.escape, values)), lambda it: str(values[it[0]]), command)

    def follow(self, page, command, node=1, values=None, options=""):
        return self.run(f"{self.expand(page, command, node, values or {})} {options}")

    def admin(self, line, node=1):
        return self.run(f"scaidrived {line} --data-dir {self.drives[node][0]}")

    def status(self, node=1):
        """Returns the status whatever the verdict. Fails if the node does not respond."""
        line = f"sh -c 'scaidrived status --json --data-dir {self.drives[node][0]} || true'"
        output = self.run(line)
        assert '"health"' in output, output
        return json.loads(output)

    def launch(self, node, line=None):
        line = line or f"scaidrived serve --config {node}.toml"
        self.processes[node] = self.start(f"{line} --json", subprocess.PIPE)

    def await_ready(self, node):
        ready = self.processes[node].stdout.readline()
        assert ready, f"node {node} has exited"
        return json.loads(ready)["url"]

    def serve(self, node, line=None):
        self.launch(node, line)
        return self.await_ready(node)

    def stop(self, node):
        process = self.processes.pop(node)
        process.terminate()
        process.wait()

    def kill(self, node):
        process = self.processes.pop(node)
        process.kill()
        process.wait()

    def form(self, nodes, letters="a"):
        """Creates a cluster with the administrator a@example.com and the share Team."""
        self.configure(1, letters)
        self.run("scaidrived init --config 1.toml")
        self.serve(1)
        for node in range(2, nodes + 1):
            self.configure(node, letters)
            via, token = f"{self.host(1)}:8001", self.admin("join-token").strip()
            self.run(f"scaidrived join --config {node}.toml --via {via} --token {token}")
            self.serve(node)
        self.admin("user add a@example.com --role super_admin")
        self.sign_in(1)
        self.run("scaidrive share create Team")
        self.admin("status --wait")

    def sign_in(self, node, url=None):
        token = retry(lambda: self.admin("token --user a@example.com", node)).strip()
        url = url or f"https://{self.host(node)}:8443"
        self.environment |= {"SCAIDRIVE_URL": url, "SCAIDRIVE_TOKEN": token}

    def upload_tree(self, folder, count):
        """Uploads up to `count` of this machine's files below `folder`."""
        files = (it for it in sorted(Path(folder).rglob("*")) if not it.is_symlink())
        files = [it for it in files if it.is_file() and it.stat().st_size < 4 << 20]
        (self.home / "tree").mkdir(exist_ok=True)
        for number, path in enumerate(files[:: max(1, len(files) // count)][:count]):
            shutil.copyfile(path, self.home / "tree" / f"{Path(folder).name}-{number}")
        self.run("scaidrive put -r tree Team:/")

    def verify_tree(self, node, url=None):
        """Downloads every file through a node. Returns their number and their bytes."""
        self.sign_in(node, url)
        self.run("scaidrive get -r Team:/tree copy")
        paths = list((self.home / "tree").iterdir())
        for path in paths:
            assert filecmp.cmp(path, self.home / "copy" / path.name, shallow=False), path
        shutil.rmtree(self.home / "copy")
        return len(paths), sum(path.stat().st_size for path in paths)
