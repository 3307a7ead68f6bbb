"""Finds the product's audit actions, and makes events for those that a check cannot cause.

Such actions need a fault, another server, or the passing of days. A sample has the payload keys
that the source code names beside the action, with values that real events have for those keys.
"""

import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
ACTION = r"[a-z_]+\.[a-z_]+"
PAYLOAD_KEY = re.compile(r'(?:[\[ ]\(|push\(\(|with\(|Some\(\()"([a-z_]+)",')
# Values for keys that no real event has. Every value of a payload is a string.
FALLBACKS = {
    r"(^|_)(at|until|from|to)$": "2026-12-29T08:15:00.000Z",
    r"reason|error": "cannot read 'Reports/Zoë 報告.pdf': the server responded with 503",
    r"issuer": "https://login.example.com/realms/office",
    r"": "12",
}


def recording_sources():
    """Yields the code, without its tests, of each file that can name an action."""
    for path in [*ROOT.glob("raft/*/src/**/*.rs"), *ROOT.glob("api/server/*/*/src/**/*.rs"),
                 *ROOT.glob("api/server/ops/src/**/*.rs"), *ROOT.glob("node/**/src/**/*.rs")]:
        name = path.relative_to(ROOT).as_posix()
        code = re.split(r"#\[cfg\(test\)\]\nmod \w+ \{", path.read_text())[0]
        is_recording = name.startswith("raft/apply/src/rules/") or "Category::" in code
        if is_recording and not re.search(r"tests?\b", name):
            yield code


def product_actions():
    """Returns the payload keys of every action that the code or the console's titles name."""
    actions = {}
    for code in recording_sources():
        for function in re.split(r"\bfn ", code):
            for action in re.findall(f'"({ACTION})"', function):
                actions.setdefault(action, set()).update(PAYLOAD_KEY.findall(function))
    for name in ("auditEvents.ts", "admin.ts"):
        titles = (ROOT / "api/web/src/messages/en" / name).read_text()
        for action in re.findall(f"^ +'({ACTION})':", titles, re.MULTILINE):
            actions.setdefault(action, set())
    return actions


def sample_events(actions, events):
    """Yields an event for each of `actions`, modelled on a real one about the same subject."""
    values = {key: value for event in events for key, value in event["payload"].items()}
    by_subject = {event["action"].split(".")[0]: event for event in reversed(events)}
    for action in sorted(actions):
        model = by_subject.get(action.split(".")[0], events[0])
        payload = model["payload"] | {key: values.get(key) or guess(key) for key in actions[action]}
        yield model | {"event_id": f"sample-{action}", "action": action, "payload": payload}


def guess(key):
    return next(value for pattern, value in FALLBACKS.items() if re.search(pattern, key))
