//! `scaidrived check`: what people are told of a data directory.

use std::path::PathBuf;

use clap::Args;
use node_assembly::check::{self, Found};
use node_assembly::recover::RecoverError;
use node_assembly::{CheckError, FolderError, Settings};
use node_base::LEVELS;
use node_os::RealWorld;
use node_world::World;
use serde_json::{Value, json};

use crate::cluster::{home, runtime};
use crate::outcome::{Exit, Failure};
use crate::output::{count, print_json, print_line, size};
use crate::progress::Progress;
use crate::recover::seen;
use crate::runtime::block_on;
use crate::serve::start_log;

#[derive(Debug, Args)]
pub(crate) struct How {
    /// Also read and verify every shard, and recount usage figures
    #[arg(long)]
    deep: bool,
    /// Check the drives that are present even if others are missing
    #[arg(long)]
    without_drives: bool,
}

/// Checks the data directories of a node that does not run.
pub(crate) fn run(settings: &Settings, how: &How, as_json: bool) -> Result<(), Failure> {
    start_log(&settings.log)?;
    let runtime = runtime()?;
    let (found, gaps) = block_on(&runtime, async {
        // Nobody is spoken to: the number does not matter.
        let world = RealWorld::client(runtime.handle());
        let (settings, absent_drives) = of_drives(&world, settings, how.without_drives).await?;
        let mut progress: Option<Progress> = None;
        let show = |done, all| {
            progress.get_or_insert_with(|| Progress::counting(&world, "shards", all)).show(done);
        };
        let found = check::check(&world, &settings, LEVELS, how.deep, Box::new(show)).await;
        if let Some(mut progress) = progress {
            progress.end();
        }
        let found = found.map_err(|error| refusal(&error))?;
        let gaps = list_gaps(&found, &settings, absent_drives);
        Ok::<_, Failure>((found, gaps))
    })?;
    let wrong = complaints(&found);
    if as_json {
        print_json(&document(&found, &wrong, &gaps))?;
    } else {
        lines(&found).iter().try_for_each(|line| print_line(line))?;
        wrong.iter().try_for_each(|line| print_line(&format!("Problem     {line}")))?;
        gaps.iter().try_for_each(|line| print_line(&format!("Unchecked   {line}")))?;
    }
    if found.is_sound() && !gaps.is_empty() {
        let hint = match found.drives {
            Some(_) => "make all drives available, and check again",
            None => "start and stop the node, and check again",
        };
        let message = format!("the check is incomplete: it left out {}", gaps.join(" and "));
        return Err(Failure::new(Exit::Incomplete, message).hint(hint));
    }
    if found.is_sound() {
        return if as_json { Ok(()) } else { print_line("No problems found.") };
    }
    Err(Failure::new(Exit::Failed, "the check found problems in the data directory").hint(
        "for corrupt or missing shards, start the node and run `scaidrived scrub`, then \
         `scaidrived lost-files`; for other problems, see the runbooks",
    ))
}

/// Describes the parts of the node that the check has not read.
fn list_gaps(found: &Found, settings: &Settings, absent_drives: usize) -> Vec<String> {
    let mut gaps = Vec::new();
    if absent_drives > 0 {
        gaps.push(count(absent_drives as u64, "missing drive"));
    }
    match &found.drives {
        Some(Ok(checked)) => {
            for folder in &settings.data_dirs {
                if !checked.drives.iter().any(|drive| drive.folder == folder.join("chunks")) {
                    gaps.push(format!("the drive {}, which cannot be opened", folder.display()));
                }
            }
        }
        None if found.is_behind() => {
            gaps.push("all drives, because the metadata is behind the Raft log".to_owned());
        }
        _ => gaps.push("all drives".to_owned()),
    }
    gaps
}

/// Returns the settings for the check, and how many of the node's drives they lack. A drive that
/// was not named must not look like lost content, and an empty directory must not become a drive.
async fn of_drives(
    world: &World,
    settings: &Settings,
    without_drives: bool,
) -> Result<(Settings, usize), Failure> {
    let mut settings = settings.clone();
    // What cannot be looked at so is what the check is to tell of.
    let Some(survey) = seen(world, &settings).await else { return Ok((settings, 0)) };
    let is_drive = |folder: &PathBuf| folder.join("chunks/drive").exists();
    let failure = if without_drives {
        let home = home(&settings);
        settings.data_dirs.retain(|folder| *folder == home || is_drive(folder));
        return Ok((settings, survey.missing.len()));
    } else if !survey.missing.is_empty() {
        let missing = RecoverError::Drives { missing: survey.missing };
        Failure::because("nothing was checked", &missing)
    } else if let Some(folder) = settings.data_dirs.iter().find(|folder| !is_drive(folder)) {
        let message =
            format!("nothing was checked: {} is not a drive of this node", folder.display());
        Failure::new(Exit::NotFound, message)
    } else {
        return Ok((settings, 0));
    };
    Err(failure.exit(Exit::NotFound).hint(
        "give exactly the node's data directories with --data-dir, or use --without-drives \
               to check those that are present",
    ))
}

fn refusal(error: &CheckError) -> Failure {
    let failure = Failure::because("nothing was checked", error);
    match error {
        CheckError::Folder(FolderError::InUse { .. }) => {
            failure.exit(Exit::Unavailable).hint("stop the node first")
        }
        CheckError::Nobody { .. } => failure.exit(Exit::NotFound),
        _ => failure,
    }
}

fn with_causes(error: &(dyn std::error::Error + 'static)) -> String {
    let mut text = error.to_string();
    let mut source = error.source();
    while let Some(cause) = source {
        text.push_str(&format!(": {cause}"));
        source = cause.source();
    }
    text
}

/// What is wrong, a sentence each.
fn complaints(found: &Found) -> Vec<String> {
    let mut wrong = Vec::new();
    let agreement = &found.agreement;
    if let Err(error) = &agreement.log {
        wrong.push(with_causes(error));
    }
    match &agreement.tables {
        Err(error) => wrong.push(with_causes(error)),
        Ok(tables) => {
            if !tables.is_whole {
                wrong.push("pages of the metadata store fail their checksums".to_owned());
            }
            wrong.extend(tables.named.iter().cloned());
        }
    }
    wrong.extend(agreement.gap());
    for (tenant, drift) in found.drifts.iter().flatten() {
        let (stored, counted) = (drift.stored, drift.counted);
        let counter = &drift.subject;
        wrong.push(format!("tenant {tenant}: a counter is {stored}, not {counted}: {counter:?}"));
    }
    for ((tenant, table), rows) in found.stray_rows.iter().flatten() {
        wrong.push(format!("tenant {tenant} does not exist, but has {rows} rows in {table}"));
    }
    match &found.drives {
        None if found.is_behind() => {}
        None => {
            wrong.push("cannot check the drives: the metadata store has no cluster id".to_owned())
        }
        Some(Err(error)) => wrong.push(with_causes(error)),
        Some(Ok(drives)) => {
            for drive in &drives.drives {
                let counts = [
                    (drive.rotten_shards, "shards are corrupt"),
                    (drive.misindexed_shards, "shards differ between the index and the pack files"),
                    (drive.unread_packs, "pack files are unreadable"),
                ];
                let folder = drive.folder.display();
                let some = counts.iter().filter(|(count, _)| *count > 0);
                wrong.extend(some.map(|(count, what)| format!("{folder}: {count} {what}")));
            }
            if drives.wrong_chunks > 0 {
                let names = drives.named.iter().map(|key| key.hash.to_string());
                let names = names.collect::<Vec<_>>().join(", ");
                wrong.push(format!("{}: {names}", count(drives.wrong_chunks, "corrupt chunk")));
            }
        }
    }
    if let Some(chunks) = found.chunks.as_ref().filter(|chunks| chunks.missing > 0) {
        let names = chunks.named.iter().map(|(tenant, hash)| format!("{hash} of {tenant}"));
        let names = names.collect::<Vec<_>>().join(", ");
        let (missing, known) = (chunks.missing, chunks.known);
        wrong.push(format!("{missing} of {known} chunks are missing from the drives: {names}"));
        wrong.extend(chunks.files.lines().iter().map(|file| format!("lost file: {file}")));
    }
    wrong
}

/// What was looked at.
fn lines(found: &Found) -> Vec<String> {
    let mut lines = Vec::new();
    if let Ok(log) = &found.agreement.log {
        lines.push(format!("Raft log    {} entries, {}", log.entries, size(log.bytes)));
    }
    if let Ok(tables) = &found.agreement.tables {
        let rows: u64 = tables.rows.values().sum();
        let (kinds, commands) = (tables.rows.len(), tables.commands);
        lines.push(format!(
            "Metadata    {rows} rows in {kinds} tables, {commands} commands applied"
        ));
    }
    if found.is_behind() {
        let told = "Note        the next start applies the end of the Raft log to the metadata";
        lines.push(told.to_owned());
    }
    if let Some(Ok(drives)) = &found.drives {
        for drive in &drives.drives {
            lines.push(format!(
                "Drive       {}: {} shards, {}, in {} pack files",
                drive.folder.display(),
                drive.shards,
                size(drive.bytes),
                drive.packs,
            ));
        }
        if drives.whole_chunks > 0 {
            lines.push(format!("Verified    {} chunks", drives.whole_chunks));
        }
        if drives.discounted_shards > 0 {
            let shards = count(drives.discounted_shards, "corrupt shard");
            lines.push(format!("Note        ignored {shards} of replaced or deleted chunks"));
        }
        if found.chunks.is_none() {
            let note = "Note        only `scaidrived scrub` finds missing chunks in a cluster";
            lines.push(note.to_owned());
        }
    }
    if let Some(chunks) = &found.chunks {
        let (known, missing) = (chunks.known, chunks.missing);
        lines.push(format!("Referenced  {known} chunks, {missing} missing"));
    }
    for (tenant, shards) in found.stray_shards.iter().flatten() {
        lines.push(format!("Note        tenant {tenant} does not exist, but has {shards} shards"));
    }
    lines
}

fn document(found: &Found, wrong: &[String], gaps: &[String]) -> Value {
    let agreement = &found.agreement;
    let log = agreement.log.as_ref().ok().map(|log| {
        json!({
            "entries": log.entries,
            "bytes": log.bytes,
            "first": log.first,
            "last": log.last,
            "purged": log.purged,
        })
    });
    let tables = agreement.tables.as_ref().ok().map(|tables| {
        json!({
            "rows": tables.rows,
            "wrong_rows": tables.wrong_rows,
            "is_whole": tables.is_whole,
            "commands": tables.commands,
            "applied_entry": tables.applied,
        })
    });
    let drives = found.drives.as_ref().and_then(|drives| drives.as_ref().ok());
    let drive_lines = drives.map(|drives| {
        let line = |drive: &check::DriveCheck| {
            json!({
                "folder": drive.folder.display().to_string(),
                "shards": drive.shards,
                "bytes": drive.bytes,
                "packs": drive.packs,
                "rotten_shards": drive.rotten_shards,
                "misindexed_shards": drive.misindexed_shards,
                "unread_packs": drive.unread_packs,
            })
        };
        drives.drives.iter().map(line).collect::<Vec<_>>()
    });
    json!({
        "is_sound": found.is_sound(),
        "node": found.node.0,
        "is_behind": found.is_behind(),
        "log": log,
        "tables": tables,
        "drifts": found.drifts.as_ref().map(Vec::len),
        "stray_rows": found.stray_rows.as_ref().map(|rows| rows.values().sum::<u64>()),
        "stray_shards": found.stray_shards.as_ref().map(|shards| shards.values().sum::<u64>()),
        "drives": drive_lines,
        "whole_chunks": drives.map(|drives| drives.whole_chunks),
        "wrong_chunks": drives.map(|drives| drives.wrong_chunks),
        "known_chunks": found.chunks.as_ref().map(|chunks| chunks.known),
        "missing_chunks": found.chunks.as_ref().map(|chunks| chunks.missing),
        "wrong": wrong,
        "is_incomplete": !gaps.is_empty(),
        "unchecked": gaps,
    })
}
