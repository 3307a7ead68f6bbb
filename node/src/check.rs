//! `scaidrived check`: verifies the Raft log, metadata store and shards of a stopped node, and
//! prints the result as text or JSON.
//!
//! It reports success only if it has read every drive. The JSON field names are released.

use std::path::PathBuf;

use clap::Args;
use node_assembly::check::{self, CheckReport};
use node_assembly::recover::RecoverError;
use node_assembly::{CheckError, FolderError, Settings};
use node_base::LEVELS;
use node_os::RealWorld;
use node_world::World;
use serde_json::{Value, json};

use crate::cluster::{first_data_dir, runtime};
use crate::failure::{Exit, Failure, with_causes};
use crate::output::{count, print_json, print_line, size};
use crate::progress::Progress;
use crate::recover::try_inspect;
use crate::runtime::block_on;
use crate::serve::start_log;

#[derive(Debug, Args)]
pub(crate) struct CheckArgs {
    /// Also read and verify every shard, and recount usage figures
    #[arg(long)]
    deep: bool,
    /// Check the drives that are present even if others are missing
    #[arg(long)]
    without_drives: bool,
}

pub(crate) fn run(settings: &Settings, args: &CheckArgs, as_json: bool) -> Result<(), Failure> {
    start_log(&settings.log)?;
    let runtime = runtime()?;
    let (report, gaps) = block_on(&runtime, async {
        // The check contacts no peer, so it needs no node id.
        let world = RealWorld::client(runtime.handle());
        let (settings, absent_drives) =
            select_drives(&world, settings, args.without_drives).await?;
        let mut progress: Option<Progress> = None;
        let show = |done, all| {
            progress.get_or_insert_with(|| Progress::counting(&world, "shards", all)).show(done);
        };
        let report = check::check(&world, &settings, LEVELS, args.deep, Box::new(show)).await;
        if let Some(mut progress) = progress {
            progress.end();
        }
        let report = report.map_err(|error| check_failure(&error))?;
        let gaps = list_gaps(&report, &settings, absent_drives);
        Ok::<_, Failure>((report, gaps))
    })?;
    let problems = list_problems(&report);
    if as_json {
        print_json(&to_json(&report, &problems, &gaps))?;
    } else {
        summary_lines(&report).iter().try_for_each(|line| print_line(line))?;
        problems.iter().try_for_each(|line| print_line(&format!("Problem     {line}")))?;
        gaps.iter().try_for_each(|line| print_line(&format!("Unchecked   {line}")))?;
    }
    if report.is_intact() && !gaps.is_empty() {
        let hint = match report.drives {
            Some(_) => "make all drives available, and check again",
            None => "start and stop the node, and check again",
        };
        let message = format!("the check is incomplete: it left out {}", gaps.join(" and "));
        return Err(Failure::new(Exit::Incomplete, message).hint(hint));
    }
    if report.is_intact() {
        return if as_json { Ok(()) } else { print_line("No problems found.") };
    }
    Err(Failure::new(Exit::Failed, "the check found problems in the data directory").hint(
        "for corrupt or missing shards, start the node and run `scaidrived scrub`, then \
         `scaidrived lost-files`; for other problems, see the runbooks",
    ))
}

/// Describes the parts of the node that the check has not read.
fn list_gaps(report: &CheckReport, settings: &Settings, absent_drives: usize) -> Vec<String> {
    let mut gaps = Vec::new();
    if absent_drives > 0 {
        gaps.push(count(absent_drives as u64, "missing drive"));
    }
    match &report.drives {
        Some(Ok(checked)) => {
            for folder in &settings.data_dirs {
                if !checked.drives.iter().any(|drive| drive.folder == folder.join("chunks")) {
                    gaps.push(format!("the drive {}, which cannot be opened", folder.display()));
                }
            }
        }
        None if report.is_behind() => {
            gaps.push("all drives, because the metadata is behind the Raft log".to_owned());
        }
        _ => gaps.push("all drives".to_owned()),
    }
    gaps
}

/// Returns the settings for the check, and how many of the node's drives they lack. A drive that
/// was not named must not look like lost content, and an empty directory must not become a drive.
async fn select_drives(
    world: &World,
    settings: &Settings,
    without_drives: bool,
) -> Result<(Settings, usize), Failure> {
    let mut settings = settings.clone();
    // If the state cannot be read, the check itself will report why.
    let Some(state) = try_inspect(world, &settings).await else { return Ok((settings, 0)) };
    let is_drive = |folder: &PathBuf| folder.join("chunks/drive").exists();
    let failure = if without_drives {
        let first = first_data_dir(&settings);
        settings.data_dirs.retain(|folder| *folder == first || is_drive(folder));
        return Ok((settings, state.missing.len()));
    } else if !state.missing.is_empty() {
        let missing = RecoverError::Drives { missing: state.missing };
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

fn check_failure(error: &CheckError) -> Failure {
    let failure = Failure::because("nothing was checked", error);
    match error {
        CheckError::Folder(FolderError::InUse { .. }) => {
            failure.exit(Exit::Unavailable).hint("stop the node first")
        }
        CheckError::NoNodeData { .. } => failure.exit(Exit::NotFound),
        _ => failure,
    }
}

/// Returns one message per problem.
fn list_problems(report: &CheckReport) -> Vec<String> {
    let mut problems = Vec::new();
    let raft = &report.raft;
    if let Err(error) = &raft.log {
        problems.push(with_causes(error));
    }
    match &raft.tables {
        Err(error) => problems.push(with_causes(error)),
        Ok(tables) => {
            if !tables.is_intact {
                problems.push("pages of the metadata store fail their checksums".to_owned());
            }
            problems.extend(tables.examples.iter().cloned());
        }
    }
    problems.extend(raft.gap());
    for (tenant, drift) in report.drifts.iter().flatten() {
        let (stored, counted) = (drift.stored, drift.counted);
        let counter = &drift.subject;
        problems
            .push(format!("tenant {tenant}: a counter is {stored}, not {counted}: {counter:?}"));
    }
    for ((tenant, table), rows) in report.stray_rows.iter().flatten() {
        problems.push(format!("tenant {tenant} does not exist, but has {rows} rows in {table}"));
    }
    match &report.drives {
        None if report.is_behind() => {}
        None => problems
            .push("cannot check the drives: the metadata store has no cluster id".to_owned()),
        Some(Err(error)) => problems.push(with_causes(error)),
        Some(Ok(drives)) => {
            for drive in &drives.drives {
                let counts = [
                    (drive.corrupt_shards, "shards are corrupt"),
                    (drive.misindexed_shards, "shards differ between the index and the pack files"),
                    (drive.unreadable_packs, "pack files are unreadable"),
                    (drive.truncated_packs, "pack files are truncated"),
                    (drive.missing_packs, "pack files are missing"),
                ];
                let folder = drive.folder.display();
                let nonzero = counts.iter().filter(|(count, _)| *count > 0);
                problems.extend(nonzero.map(|(count, what)| format!("{folder}: {count} {what}")));
            }
            if drives.corrupt_chunks > 0 {
                let names = drives.examples.iter().map(|key| key.hash.to_string());
                let names = names.collect::<Vec<_>>().join(", ");
                problems
                    .push(format!("{}: {names}", count(drives.corrupt_chunks, "corrupt chunk")));
            }
        }
    }
    if let Some(chunks) = report.chunks.as_ref().filter(|chunks| chunks.missing > 0) {
        let names = chunks.examples.iter().map(|(tenant, hash)| format!("{hash} of {tenant}"));
        let names = names.collect::<Vec<_>>().join(", ");
        let (missing, known) = (chunks.missing, chunks.known);
        problems.push(format!("{missing} of {known} chunks are missing from the drives: {names}"));
        problems.extend(chunks.files.lines().iter().map(|file| format!("lost file: {file}")));
    }
    problems
}

fn summary_lines(report: &CheckReport) -> Vec<String> {
    let mut lines = Vec::new();
    if let Ok(log) = &report.raft.log {
        lines.push(format!("Raft log    {} entries, {}", log.entries, size(log.bytes)));
    }
    if let Ok(tables) = &report.raft.tables {
        let rows: u64 = tables.rows.values().sum();
        let (kinds, commands) = (tables.rows.len(), tables.commands);
        lines.push(format!(
            "Metadata    {rows} rows in {kinds} tables, {commands} commands applied"
        ));
    }
    if report.is_behind() {
        let note = "Note        the next start applies the end of the Raft log to the metadata";
        lines.push(note.to_owned());
    }
    if let Some(Ok(drives)) = &report.drives {
        for drive in &drives.drives {
            lines.push(format!(
                "Drive       {}: {} shards, {}, in {} pack files",
                drive.folder.display(),
                drive.shards,
                size(drive.bytes),
                drive.packs,
            ));
        }
        if drives.decoded_chunks > 0 {
            lines.push(format!("Verified    {} chunks", drives.decoded_chunks));
        }
        if drives.discounted_shards > 0 {
            let shards = count(drives.discounted_shards, "corrupt shard");
            lines.push(format!("Note        ignored {shards} of replaced or deleted chunks"));
        }
        if report.chunks.is_none() {
            let note = "Note        only `scaidrived scrub` finds missing chunks in a cluster";
            lines.push(note.to_owned());
        }
    }
    if let Some(chunks) = &report.chunks {
        let (known, missing) = (chunks.known, chunks.missing);
        lines.push(format!("Referenced  {known} chunks, {missing} missing"));
    }
    for (tenant, shards) in report.stray_shards.iter().flatten() {
        lines.push(format!("Note        tenant {tenant} does not exist, but has {shards} shards"));
    }
    lines
}

fn to_json(report: &CheckReport, problems: &[String], gaps: &[String]) -> Value {
    let raft = &report.raft;
    let log = raft.log.as_ref().ok().map(|log| {
        json!({
            "entries": log.entries,
            "bytes": log.bytes,
            "first": log.first,
            "last": log.last,
            "purged": log.purged,
        })
    });
    let tables = raft.tables.as_ref().ok().map(|tables| {
        json!({
            "rows": tables.rows,
            "wrong_rows": tables.invalid_rows,
            "is_whole": tables.is_intact,
            "commands": tables.commands,
            "applied_entry": tables.applied,
        })
    });
    let drives = report.drives.as_ref().and_then(|drives| drives.as_ref().ok());
    let drive_lines = drives.map(|drives| {
        let line = |drive: &check::DriveCheck| {
            json!({
                "folder": drive.folder.display().to_string(),
                "shards": drive.shards,
                "bytes": drive.bytes,
                "packs": drive.packs,
                "rotten_shards": drive.corrupt_shards,
                "misindexed_shards": drive.misindexed_shards,
                "unread_packs": drive.unreadable_packs,
            })
        };
        drives.drives.iter().map(line).collect::<Vec<_>>()
    });
    json!({
        "is_sound": report.is_intact(),
        "node": report.node.0,
        "is_behind": report.is_behind(),
        "log": log,
        "tables": tables,
        "drifts": report.drifts.as_ref().map(Vec::len),
        "stray_rows": report.stray_rows.as_ref().map(|rows| rows.values().sum::<u64>()),
        "stray_shards": report.stray_shards.as_ref().map(|shards| shards.values().sum::<u64>()),
        "drives": drive_lines,
        "whole_chunks": drives.map(|drives| drives.decoded_chunks),
        "wrong_chunks": drives.map(|drives| drives.corrupt_chunks),
        "known_chunks": report.chunks.as_ref().map(|chunks| chunks.known),
        "missing_chunks": report.chunks.as_ref().map(|chunks| chunks.missing),
        "wrong": problems,
        "is_incomplete": !gaps.is_empty(),
        "unchecked": gaps,
    })
}
