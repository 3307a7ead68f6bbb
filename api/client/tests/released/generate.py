"""Prints `items.in`, a program that uses every public item of `api-types` and `api-client`.

Usage: generate.py CHECKOUT_OF_THE_RELEASE

It relies on the layout that rustfmt gives the sources, and stops at a public item that it does not
understand. `main.rs` has the macros and functions that the program calls.
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

# The types of `node-base` that appear in public fields, by their modules.
BASE_TYPES = {"hash": ["Sha256", "TryFromHexError"], "time": ["Timestamp", "TimestampError"]}
DERIVED_TRAITS = {
    "Deserialize": "DeserializeOwned",
    "Error": "std::error::Error",
    "Hash": "std::hash::Hash",
}
GENERICS = r"(?:<((?:[^<>]|<[^<>]*>)*)>)?"
PARAMETERS = r"\(((?:[^()]|\([^()]*\))*)\)"
FUNCTION = rf"(?:pub )?(const |async )?fn (\w+){GENERICS}{PARAMETERS}(?: -> (.*?))?( where .*)?"


def split(text: str) -> list[str]:
    """Splits at the commas that are outside brackets."""
    parts, depth = [""], 0
    for token in re.findall(r"->|.", " ".join(text.split())):
        depth += (token in "<([{") - (token in ">)]}")
        if token == "," and depth == 0:
            parts.append("")
        else:
            parts[-1] += token
    return [part.strip() for part in parts if part.strip()]


def items(text: str) -> Iterator[tuple[str, str, str | None]]:
    """Yields each item's attributes, its head, and its body if that is in braces."""
    start = body = depth = 0
    for found in re.finditer(r"[(\[{}\]);]", text):
        token = found[0]
        if token == "{" and depth == 0:
            body = found.end()
        depth += (token in "([{") - (token in ")]}")
        if depth == 0 and token in "};":
            head = " ".join(text[start : body - 1 if token == "}" else found.start()].split())
            attributes = "".join(re.findall(r"#\[.*?\]", head))
            if "cfg(test)" not in attributes:
                head = re.sub(r"#\[.*?\] ?", "", head)
                yield attributes, head, text[body : found.start()] if token == "}" else None
            start = found.end()


def read_code(file: Path) -> str:
    """Returns a file without comments, text literals and irrelevant attributes."""
    noise = r'''//[^\n]*|r#".*?"#|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])\''''
    text = re.sub(noise, "", file.read_text(), flags=re.S)
    text = re.sub(r"#\[(serde|schema|param|error)\(.*?\)\]\n", "", text, flags=re.S)
    return expand_macros(re.sub(r"#\[(default|source)\]", "", text))


def expand_macros(text: str) -> str:
    """Appends the expansions of the macros that add fields to structs, and of `defaults!`."""
    templates = {}
    for _, head, body in list(items(text)):
        if head.startswith("macro_rules!") and body and "pub struct" in body:
            template = next(items(body.split("=>", 1)[1]))[2] or ""
            templates[head.split()[1] + "!"] = re.sub(r"\$\(#\[.*\]\)\*", "", template)
        elif head == "defaults!" and body:
            text += re.sub(r"(\S+) => \w+,", r"impl Default for \1 {}", body)
        elif head in templates and body and "pub struct" in body:
            _, struct, fields = next(items(body))
            named = templates[head].replace("$name", struct.split()[-1])
            text += named.replace("$($fields)*", fields or "")
        elif head in templates and body:
            fields = "".join(f"pub {it.replace(': ', ': Patch<')}>," for it in split(body))
            text += re.sub(r"\$\(\s+pub \$field.*?\)\*", fields, templates[head], flags=re.S)
    return text


def imports(text: str, keyword: str) -> dict[str, str]:
    """Returns the paths of the names in a file's `use` or `pub use` declarations."""
    paths = {}
    for prefix, names in re.findall(rf"^{keyword} ([\w:]+)::\{{?([^;}}]*)\}}?;", text, re.M):
        for name in split(names):
            path = f"{prefix}::{name}".removesuffix("::self")
            paths[re.split("::| ", path)[-1]] = path.split()[0]
    return paths


class Module:
    """A source file, whose public items are at `path`. `exported` limits their names."""

    def __init__(self, file: Path, path: str, exported: list[str] | None = None):
        self.code, self.path, self.exported = read_code(file), path, exported
        self.imports = imports(self.code, "use")

    def is_public(self, name: str) -> bool:
        if self.exported is not None:
            return name in self.exported
        return not re.search(rf"^(pub\(\w+\) )?(struct|enum|trait) {name}\b", self.code, re.M)

    def absolute(self, text: str) -> str:
        """Replaces relative paths with the ones that another package uses."""
        package = self.path.split("::")[0]
        if self.exported is not None:
            return re.sub(r"\b(crate|super)::([a-z_]+::)*", f"{package}::", text)
        for name, path in ("crate", package), ("super", "api_types::v1"), ("self", self.path):
            text = re.sub(rf"\b{name}::", f"{path}::", text)
        return text

    def print(self) -> None:
        lines = [line for item in items(self.code) for line in self.use_item(*item)]
        words = set(re.findall(r"(?<!:)\b\w+\b(?!: )", "\n".join(lines)))
        words.update(re.findall(r"implements!\((\w+)", "\n".join(lines)))
        paths = [path for name, path in self.imports.items() if name in words]
        paths = [it for it in paths if not it.startswith("utoipa") and not it.endswith("ialize")]
        if lines:
            lines.insert(0, f"use {{{', '.join([f'{self.path}::*', *paths])}}};")
            print("const _: () = {", *map(self.absolute, lines), sep="\n    ", end="\n};\n")

    def use_item(self, attributes: str, head: str, body: str | None) -> Iterator[str]:
        if found := re.fullmatch(rf"impl{GENERICS} (?:(.*) for )?(.*)", head):
            yield from self.use_impl(found[1], found[2], found[3], body or "")
        elif found := re.fullmatch(FUNCTION, head):
            if head.startswith("pub ") and self.is_public(found[2]):
                yield use_function(head, None, None)
        elif found := re.fullmatch(rf"pub (\w+) (\w+){GENERICS}(.*)", head):
            kind, name, generics, rest = found.groups()
            if kind == "use" and self.exported is None and body is None:
                yield f"use {self.path}::{head.split('::')[-1]} as _;"
            elif kind in ("mod", "use") or not self.is_public(name):
                return
            elif kind in ("struct", "enum"):
                if generics and "=" not in generics:
                    name += "<'static>" if generics.startswith("'") else "<u8>"
                members = re.sub(r"\bT\b", "u8", rest[1:-1] if body is None else body)
                yield from use_type(attributes, kind, name, split(members))
            elif kind == "trait":
                yield from use_trait(name, body or "")
            elif kind == "const":
                yield f"const _{rest.split(' =')[0]} = {name};"
            elif kind == "type":
                lifetime = f"<{generics}>" if generics else ""
                yield f"fn alias_{name}{lifetime}(it: {name}{lifetime}) -> {rest[3:]} {{ it }}"
            else:
                sys.exit(f"{self.path}: cannot use `{head}`")

    def use_impl(
        self, generics: str | None, trait: str | None, owner: str, body: str
    ) -> Iterator[str]:
        if not self.is_public(owner.split("<")[0]):
            return
        if trait:
            trait = trait.replace("Deserialize<'de>", "DeserializeOwned")
            if types := [head[5:] for _, head, _ in items(body) if head.startswith("type ")]:
                opened = trait[:-1] + ", " if trait.endswith(">") else trait + "<"
                trait = f"{opened}{', '.join(types)}>".replace("Self", owner)
            yield re.sub(r"\bT\b", "u8", f"implements!({owner}: {trait});")
            return
        for _, head, _ in items(body):
            if found := re.match(r"pub const (\w+): (.*?) =", head):
                yield f"const _: {found[2].replace('Self', owner)} = {owner}::{found[1]};"
            elif head.startswith("pub "):
                yield use_function(head, owner, generics)


def use_type(attributes: str, kind: str, name: str, members: list[str]) -> Iterator[str]:
    derived = split(",".join(re.findall(r"derive\((.*?)\)", attributes)))
    traits = [DERIVED_TRAITS.get(it.split("::")[-1], it) for it in derived]
    bounds = " + ".join([*traits, "Send", "Sync"] if traits else ["Send"])
    bounds = bounds.replace("Serialize + DeserializeOwned + ToSchema", "Json")
    is_open = "non_exhaustive" in attributes
    if kind == "enum":
        sources = re.findall(r"#\[from\] (?:\w+: )?([\w:]+)", " ".join(members))
        bounds += "".join(f" + From<{it}>" for it in sources)
        public = [it.replace("#[from] ", "").replace(", }", " }") for it in members]
    else:
        fields = [(at, it[4:]) for at, it in enumerate(members) if it.startswith("pub ")]
        public = [it if ": " in it else f"{at}: {it}" for at, it in fields]
        is_open |= len(public) < len(members)
    yield f"{'open' if is_open else 'exhaustive'}!({kind} {name} {{ {', '.join(public)} }});"
    yield f"implements!({name}: {bounds});"


def use_trait(name: str, body: str) -> Iterator[str]:
    """Implements a trait with only the required methods, and with all of them."""
    for implementor, has_all in (f"Minimal{name}", False), (f"Full{name}", True):
        heads = [head for _, head, default in items(body) if has_all or default is None]
        methods = " ".join(f"{head} {{ any() }}" for head in heads)
        yield f"struct {implementor}(Box<dyn {name}>); impl {name} for {implementor} {{{methods}}}"


def use_function(head: str, owner: str | None, outer_generics: str | None) -> str:
    """Returns a function with the same parameters, which calls this one."""
    found = re.fullmatch(FUNCTION, re.sub(r"\bSelf\b", owner or "", head))
    if not found:
        sys.exit(f"cannot use `{head}`")
    mode, name, generics, parameters, result, where = found.groups("")
    types = [
        it.split(": ", 1)[1] if ": " in it else it.removeprefix("mut ").replace("self", owner or "")
        for it in split(parameters)
    ]
    names = "abcdefghijkl"[: len(types)]
    parameters = ", ".join(f"{it}: {kind}" for it, kind in zip(names, types, strict=True))
    generics = ", ".join(filter(None, [outer_generics, generics]))
    call = f"{f'<{owner}>::' if owner else ''}{name}({', '.join(names)})"
    caller = f"{(owner or 'call').split('<')[0]}_{name}{f'<{generics}>' if generics else ''}"
    caller = f"{mode.replace('async ', '')}fn {caller}({parameters})"
    if "impl " in result:
        return f"{caller} -> {result}{where} {{ {call} }}"
    check = "returns"
    if mode == "async ":
        # Whether a generic future is `Send` depends on its arguments.
        check = "awaits" if generics or "impl " in parameters else "spawns"
    return f"{caller}{where} {{ {check}::<{result or '()'}>({call}) }}"


def modules(root: Path) -> Iterator[Module]:
    for name, exported in BASE_TYPES.items():
        yield Module(root / f"node/base/src/{name}.rs", f"node_base::{name}", exported)
    yield from type_modules(root / "api/types/src/lib.rs", "api_types")
    client = root / "api/client/src"
    code = read_code(client / "lib.rs")
    exported = [*imports(code, "pub use"), *re.findall(r"^pub (?:struct|trait) (\w+)", code, re.M)]
    for file in sorted(client.rglob("*.rs")):
        if file.stem not in ("fake", "tests"):
            yield Module(file, "api_client", exported)


def type_modules(file: Path, path: str) -> Iterator[Module]:
    module = Module(file, path)
    yield module
    folder = file.parent if file.stem in ("lib", "mod") else file.with_suffix("")
    for _, head, _ in items(module.code):
        if found := re.fullmatch(r"(pub )?mod (\w+)", head):
            child = folder / found[2] / "mod.rs"
            child = child if child.exists() else folder / f"{found[2]}.rs"
            if found[1]:
                yield from type_modules(child, f"{path}::{found[2]}")
            else:
                # The parent exports the public items of a private module.
                private = Module(child, path)
                private.imports = imports(private.code.replace("use super::", "use self::"), "use")
                yield private


if __name__ == "__main__":
    print("// Written by generate.py from the last release. Do not edit.")
    for source in modules(Path(sys.argv[1])):
        source.print()
