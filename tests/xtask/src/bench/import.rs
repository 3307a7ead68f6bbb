//! `scaidrive import`: real files against `put -r`, a repeated pass, and ten times as many items.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use serde_json::{Value, json};

use crate::failure::Failure;
use crate::project::output;

use super::client::{Client, Node, user_token};
use super::data::{self, Sizes};
use super::http::Connection;
use super::row::{Figure, Row};
use super::{process, rounds, source_tree};

const FILES_VARIABLE: &str = "SCAIDRIVE_TEST_IMPORT_FILES";
const OPERATOR: &str = "operator@example.org";
const MEMORY_MAX: Figure = Figure::Bytes(300_000_000);
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
/// The files of a generated folder, and the different contents of generated files.
const PER_FOLDER: u64 = 100;

pub(super) fn rows(binaries: &Path, scratch: &Path, sizes: Sizes) -> Result<Vec<Row>, Failure> {
    let count = data::number_from_env(FILES_VARIABLE, sizes.many_files / 10)?;
    let tree = scratch.join("tree");
    let manifest = scratch.join("tree.jsonl");
    write_manifest(&manifest, &tree, copy_files(&tree, count)?.into_iter())?;
    let mut rows =
        rounds::medians(scratch, |scratch| compare(binaries, scratch, &tree, &manifest))?;

    let pool = scratch.join("pool");
    data::flat_files(&pool, PER_FOLDER, 1024, 114)?;
    let grow = |count: u64| {
        let file = |index: u64| {
            let path = format!("{}/{}/{index}", index / PER_FOLDER.pow(2), index / PER_FOLDER);
            (path, format!("file-{:05}.bin", index % PER_FOLDER), 1024)
        };
        write_manifest(&manifest, &pool, (0..count).map(file))?;
        data::in_empty_folder(&scratch.join("growth"), |scratch| {
            let (_node, client) = start(binaries, scratch)?;
            client.time_and_memory(&["import", "run", &manifest.to_string_lossy()])
        })
    };
    let ((few, _), (many, memory)) = (grow(count)?, grow(10 * count)?);
    rows.push(Row::at_most("import-growth", many, few, "a tenth of the items", 12.0));
    rows.push(Row::at_most("import-memory", memory, MEMORY_MAX, "the budget", 1.0));
    Ok(rows)
}

/// Starts a node, and signs in as its operator.
fn start(binaries: &Path, scratch: &Path) -> Result<(Node, Client), Failure> {
    let (node, data) = (Node::start(binaries, scratch)?, scratch.join("node"));
    let mut add = Command::new(binaries.join("scaidrived"));
    output(add.args(["user", "add", OPERATOR, "--role", "super_admin", "--data-dir"]).arg(&data))?;
    let token = user_token(binaries, &data, OPERATOR)?;
    let client = Client::new(binaries, scratch.join("home"), node.url(), &token);
    process::wait_until_idle(&[node.pid()], IDLE_TIMEOUT)?;
    Ok((node, client))
}

fn compare(
    binaries: &Path,
    scratch: &Path,
    tree: &Path,
    manifest: &Path,
) -> Result<Vec<Row>, Failure> {
    data::warm_folder(tree)?;
    let put = data::in_empty_folder(&scratch.join("put"), |scratch| {
        let (node, _) = start(binaries, scratch)?;
        // The default name policy would reject files such as `aux.c`, which an import renames.
        let request = json!({ "name": "Tree", "settings": { "name_policy": "any" } });
        Connection::open(node.url(), &node.token)?.post("/api/v1/shares", &request)?;
        node.client(scratch.join("user")).transfer(&[
            "put",
            "-r",
            &tree.to_string_lossy(),
            "Tree:/",
        ])
    })?;
    let (_node, client) = start(binaries, scratch)?;
    let arguments = ["import", "run", &manifest.to_string_lossy()];
    let (first, _) = client.time_and_memory(&arguments)?;
    let again = client.ask(&arguments)?;
    let count = |value: &Value| value.as_u64().unwrap_or(u64::MAX);
    let (files, unchanged) = (&again["transfer"]["files"], &again["counts"]["unchanged"]);
    let seconds = Figure::Seconds(again["transfer"]["seconds"].as_f64().unwrap_or(f64::NAN));
    Ok(vec![
        Row::at_most("import", first, put.took, "put -r", 1.5),
        Row::errors("import-again-sent", count(files), count(unchanged)),
        Row::reported("import-again", seconds, "a pass without changes"),
    ])
}

/// A file's path in the share, the path of its content, and its size.
type Listed = (String, String, u64);

/// Copies `count` files of the source tree. It starts over if that has too few.
fn copy_files(target: &Path, count: u64) -> Result<Vec<Listed>, Failure> {
    let (source, mut files) = (source_tree::source(), Vec::new());
    for round in 0..count {
        data::visit_files(&source, &mut |path| {
            let below = path.strip_prefix(&source).expect("it was found below the source").to_str();
            let below =
                below.filter(|it| (files.len() as u64) < count && !it.contains(".scaidrive"));
            let Some(below) = below.map(|below| format!("{round}/{below}")) else { return Ok(()) };
            let copy: PathBuf = target.join(&below);
            let folder = copy.parent().expect("it is below the target");
            fs::create_dir_all(folder).map_err(Failure::file(folder))?;
            files.push((below.clone(), below, fs::copy(path, &copy).map_err(Failure::file(path))?));
            Ok(())
        })?;
        if files.is_empty() || files.len() as u64 == count {
            break;
        }
    }
    let bytes = Figure::Bytes(files.iter().map(|file| file.2).sum());
    println!("{} files, {bytes}, from {}", files.len(), source.display());
    Ok(files)
}

/// Writes the manifest of one team share. An item's id is its path.
fn write_manifest(
    path: &Path,
    root: &Path,
    files: impl Iterator<Item = Listed>,
) -> Result<(), Failure> {
    let mut output = BufWriter::new(File::create(path).map_err(Failure::file(path))?);
    let (mut records, mut folders) = (0, BTreeSet::new());
    let mut write = |mut record: Value| {
        if record["type"] == "end" {
            record["records"] = records.into();
        }
        records += 1;
        writeln!(output, "{record}").map_err(Failure::file(path))
    };
    let time = "2026-01-01T00:00:00Z";
    // The files have the time of the manifest, as at a real source.
    set_times(root, time)?;
    write(json!({
        "type": "manifest", "version": 1, "source": "bench", "name": "Bench", "created_at": time,
        "content": { "kind": "directory", "root": root },
    }))?;
    write(json!({ "type": "user", "id": "ann", "name": "Ann", "email": "ann@example.org" }))?;
    write(json!({ "type": "share", "id": "/", "kind": "team", "name": "Tree", "owner": "ann" }))?;
    let item = |kind: &str, id: &str| {
        let (parent, name) = id.rsplit_once('/').unwrap_or(("/", id));
        json!({ "type": kind, "id": id, "parent": parent, "name": name })
    };
    for (id, content, size) in files {
        for (end, _) in id.match_indices('/') {
            if folders.insert(id[..end].to_owned()) {
                write(item("folder", &id[..end]))?;
            }
        }
        let mut file = item("file", &id);
        (file["size"], file["modified_at"]) = (size.into(), time.into());
        file["content"] = content.into();
        write(file)?;
    }
    write(json!({ "type": "end" }))?;
    output.flush().map_err(Failure::file(path))
}

fn set_times(root: &Path, time: &str) -> Result<(), Failure> {
    let touch = ["-type", "f", "-exec", "touch", "-d", time, "{}", "+"];
    output(Command::new("find").arg(root).args(touch)).map(drop)
}
