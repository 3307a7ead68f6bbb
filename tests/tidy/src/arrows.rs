//! Dependencies between workspace packages match the package table in `packages.md`.

use std::collections::BTreeMap;

use crate::finding::{Finding, assert_none, assert_places};
use crate::markdown::{self, quoted};
use crate::metadata::{self, Kind, Member};
use crate::tree::{self, TextFile};

const TABLE: &str = "package (folder)";
/// Packages that any package may use in its tests.
const FOR_ALL_TESTS: [&str; 2] = ["simulator-world", "raft-apply"];
/// Packages that are not named after their folder.
const NAMED_OTHERWISE: [(&str, &str); 2] =
    [("tests/xtask", "xtask"), ("api/server/protocols/router", "api")];
/// Folders that only group packages, and are no part of their names.
const GROUPS: [&str; 4] = ["server", "protocols", "services", "common"];

struct PackageRow {
    place: String,
    name: String,
    folder: String,
    sentence: String,
    allowed: Vec<String>,
}

fn check(document: &TextFile, members: &[Member]) -> Vec<Finding> {
    let mut findings = Vec::new();
    let packages = parse_rows(document, TABLE, &mut findings);
    let by_name: BTreeMap<&str, &PackageRow> =
        packages.iter().map(|package| (package.name.as_str(), package)).collect();
    for package in &packages {
        for name in &package.allowed {
            let known = packages.iter().any(|other| other.name == *name);
            if !known {
                findings.push(Finding::new(
                    &package.place,
                    format!("`{}` may depend on `{name}`, which has no row", package.name),
                    "give it a row, or take it out",
                ));
            }
        }
    }
    for package in &packages {
        if !members.iter().any(|member| member.name == package.name) {
            findings.push(Finding::new(
                &package.place,
                format!("`{}` is no member of the workspace", package.name),
                "delete its row",
            ));
        }
    }
    for member in members {
        match by_name.get(member.name.as_str()) {
            Some(package) => check_member(member, package, members, &mut findings),
            None => findings.push(Finding::new(
                format!("{}/Cargo.toml", member.folder),
                format!("`{}` has no row in tests/tidy/packages.md", member.name),
                "decide what it may depend on, and write it into the table",
            )),
        }
    }
    findings
}

fn check_member(
    member: &Member,
    package: &PackageRow,
    members: &[Member],
    findings: &mut Vec<Finding>,
) {
    let manifest = format!("{}/Cargo.toml", member.folder);
    for (name, kind) in &member.depends {
        let ours = members.iter().any(|other| other.name == *name);
        let allowed = package.allowed.contains(name)
            || (*kind == Kind::Tests && FOR_ALL_TESTS.contains(&name.as_str()));
        if ours && !allowed {
            findings.push(Finding::new(
                &manifest,
                format!("`{}` must not depend on `{name}`", member.name),
                "move the code to a package that may; changing the table is a design decision",
            ));
        }
    }
    if package.folder != member.folder {
        findings.push(Finding::new(
            &package.place,
            format!("`{}` is in {}, not in {}", member.name, member.folder, package.folder),
            "correct the folder",
        ));
    }
    if package.sentence != member.description {
        findings.push(Finding::new(
            &package.place,
            format!("`{}` calls itself \"{}\"", member.name, member.description),
            "use the same sentence here and as `description` in its Cargo.toml",
        ));
    }
    let named = NAMED_OTHERWISE.contains(&(member.folder.as_str(), member.name.as_str()));
    let parts: Vec<_> = member.folder.split('/').filter(|part| !GROUPS.contains(part)).collect();
    let expected = parts.join("-");
    if !named && expected != member.name {
        findings.push(Finding::new(
            manifest,
            format!("`{}` is not its folder's path with dashes", member.name),
            format!("name it {expected}"),
        ));
    }
}

fn parse_rows(document: &TextFile, head: &str, findings: &mut Vec<Finding>) -> Vec<PackageRow> {
    let Some(rows) = markdown::table(&document.text, head) else {
        findings.push(Finding::new(
            &document.path,
            format!("there is no table that begins \"{head}\""),
            "keep the table: dependencies are checked against it",
        ));
        return Vec::new();
    };
    let mut packages = Vec::new();
    for row in rows {
        let place = format!("{}:{}", document.path, row.line);
        let name = row.cells.first().map(|cell| quoted(cell)).unwrap_or_default();
        let folder = row.cells.first().and_then(|cell| Some(cell.split_once('(')?.1));
        let folder = folder.and_then(|rest| rest.strip_suffix(')'));
        match (name.as_slice(), folder, row.cells.as_slice()) {
            ([name], Some(folder), [_, sentence, allowed, _]) => packages.push(PackageRow {
                place,
                name: name.clone(),
                folder: folder.to_owned(),
                sentence: sentence.clone(),
                allowed: quoted(allowed),
            }),
            _ => findings.push(Finding::new(
                place,
                "this row cannot be read",
                "| `name` (folder) | sentence | `a`, `b` | prose |",
            )),
        }
    }
    packages
}

#[test]
fn dependencies_match_the_package_table() {
    assert_none(check(&tree::file("tests/tidy/packages.md"), &metadata::workspace().members));
}

fn document(rows: &str) -> TextFile {
    let head = |first: &str| format!("| {first} | s | m | n |\n|---|---|---|---|\n");
    TextFile::planted("A.md", &format!("{}{rows}", head(TABLE)))
}

#[test]
fn a_forbidden_dependency_is_found_but_tests_may_use_the_simulator() {
    let text = document(
        "| `a` (a) | What a is. | – | – |\n| `b` (b) | What b is. | `a` | – |\n\
         | `simulator-world` (simulator/world) | What simulator-world is. | – | – |\n",
    );
    let world = metadata::planted("simulator-world", "simulator/world", &[]);
    let good = [
        metadata::planted("a", "a", &[("tokio", Kind::Product), (FOR_ALL_TESTS[0], Kind::Tests)]),
        metadata::planted("b", "b", &[("a", Kind::Product)]),
        world.clone(),
    ];
    assert_none(check(&text, &good));
    let bad = [
        metadata::planted("a", "a", &[("b", Kind::Product), (FOR_ALL_TESTS[0], Kind::Product)]),
        metadata::planted("b", "b", &[]),
        world,
    ];
    assert_places(&check(&text, &bad), &["a/Cargo.toml", "a/Cargo.toml"]);
}

#[test]
fn the_table_lists_exactly_the_workspace_members() {
    let text = document(
        "| `a` (x/a) | Another sentence. | `absent` | – |\n| `gone` (gone) | s | – | – |\n| a |\n",
    );
    let members = [
        metadata::planted("a", "a", &[]),
        metadata::planted("b", "b", &[]),
        metadata::planted("new", "raft/new", &[]),
    ];
    let mut findings = check(&text, &members);
    findings.sort();
    let rows = ["A.md:3", "A.md:3", "A.md:3", "A.md:4", "A.md:5"];
    let places = [&rows[..], &["b/Cargo.toml", "raft/new/Cargo.toml"]].concat();
    assert_places(&findings, &places);
}

#[test]
fn a_package_is_named_after_its_folder() {
    let text = document("| `b` (a/b) | What b is. | – | – |\n");
    assert_places(&check(&text, &[metadata::planted("b", "a/b", &[])]), &["a/b/Cargo.toml"]);
    let text = document("| `a-b` (a/common/b) | What a-b is. | – | – |\n");
    assert_none(check(&text, &[metadata::planted("a-b", "a/common/b", &[])]));
}
