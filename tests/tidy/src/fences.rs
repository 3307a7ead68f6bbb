//! Some external crates are restricted to certain packages, and pure packages must not depend on
//! I/O crates even indirectly. `packages.md` has both lists.

use crate::finding::{Finding, assert_none, assert_places};
use crate::markdown::{self, quoted};
use crate::metadata::{self, Kind, Member};
use crate::tree::{self, TextFile};

const TABLE: &str = "outside crate";
const PURE: &str = "Pure packages:";

fn check(document: &TextFile, members: &[Member]) -> Vec<Finding> {
    let mut findings = Vec::new();
    let rows = markdown::table(&document.text, TABLE).unwrap_or_default();
    if rows.is_empty() {
        findings.push(Finding::new(
            &document.path,
            format!("there is no table that begins \"{TABLE}\""),
            "keep the table: dependencies are checked against it",
        ));
    }
    for row in rows {
        let [crates, packages, ..] = row.cells.as_slice() else { continue };
        let place = format!("{}:{}", document.path, row.line);
        check_row(&place, &quoted(crates), &quoted(packages), members, &mut findings);
    }
    check_pure(document, members, &mut findings);
    findings
}

fn check_row(
    place: &str,
    crates: &[String],
    packages: &[String],
    members: &[Member],
    findings: &mut Vec<Finding>,
) {
    for package in packages {
        if !members.iter().any(|member| member.name == *package) {
            findings.push(Finding::new(
                place,
                format!("`{package}` is no member of the workspace"),
                "take it out of the row",
            ));
        }
    }
    for member in members.iter().filter(|member| !packages.contains(&member.name)) {
        for name in crates {
            if member.depends.contains(&(name.clone(), Kind::Product)) {
                findings.push(Finding::new(
                    format!("{}/Cargo.toml", member.folder),
                    format!("`{}` must not depend on `{name}` ({place})", member.name),
                    format!("use it through one of {}", packages.join(", ")),
                ));
            }
        }
    }
}

/// The paragraph that begins with [`PURE`]: its first sentence names packages, its second crates.
fn check_pure(document: &TextFile, members: &[Member], findings: &mut Vec<Finding>) {
    let paragraph = document.text.split("\n\n").find(|paragraph| paragraph.starts_with(PURE));
    let sentences = paragraph.and_then(|paragraph| paragraph.split_once('.'));
    let Some((packages, crates)) = sentences else {
        findings.push(Finding::new(
            &document.path,
            format!("there is no paragraph that begins \"{PURE}\""),
            "keep it: purity is checked against it",
        ));
        return;
    };
    for package in quoted(packages) {
        let Some(member) = members.iter().find(|member| member.name == package) else {
            findings.push(Finding::new(
                document.place_of(PURE),
                format!("`{package}` is no member of the workspace"),
                "take it out of the list",
            ));
            continue;
        };
        for name in quoted(crates).iter().filter(|name| member.reaches.contains(*name)) {
            findings.push(Finding::new(
                format!("{}/Cargo.toml", member.folder),
                format!("`{package}` reaches `{name}`, at some depth"),
                format!("see `cargo tree -p {package} -i {name} -e normal`, and remove the edge"),
            ));
        }
    }
}

#[test]
fn restricted_crates_stay_in_their_packages() {
    assert_none(check(&tree::file("tests/tidy/packages.md"), &metadata::workspace().members));
}

fn document(row: &str, pure: &str) -> TextFile {
    let text = format!("| {TABLE} | only in | because |\n|---|---|---|\n{row}\n\n{pure}\n");
    TextFile::planted("A.md", &text)
}

#[test]
fn a_restricted_crate_in_another_package_is_found() {
    let text = document("| `axum` | `api` | one door |", "Pure packages: `base`. Never `tokio`.");
    let members = [
        metadata::planted("api", "api/server/protocols/router", &[("axum", Kind::Product)]),
        metadata::planted("api-ops", "api/server/ops", &[("axum", Kind::Product)]),
        metadata::planted("raft", "raft", &[("axum", Kind::Tests)]),
        metadata::planted("base", "base", &[]),
    ];
    assert_places(&check(&text, &members), &["api/server/ops/Cargo.toml"]);
}

#[test]
fn an_impure_package_is_found() {
    let text = document("| `x` | `base` | y |", "Pure packages: `base`, `absent`. Never `tokio`.");
    let mut base = metadata::planted("base", "base", &[("innocent", Kind::Product)]);
    base.reaches.insert("tokio".to_owned());
    assert_places(&check(&text, &[base]), &["base/Cargo.toml", "A.md:5"]);
}

#[test]
fn missing_lists_are_found() {
    assert_places(&check(&TextFile::planted("A.md", "nothing"), &[]), &["A.md", "A.md"]);
}
