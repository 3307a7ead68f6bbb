//! `scaidrived backup find`: searches all backups for a name or path, either directly or through
//! the running node.

use std::collections::BTreeMap;

use api_types::v1::backup_restores::{
    BackupMatch, BackupMatchList, BackupMatchesQuery, SkippedBackup,
};
use clap::Args;
use node_assembly::FIRST_NODE;
use node_assembly::backup::partial;
use node_base::limits;
use node_os::RealWorld;
use serde_json::json;

use super::{SourceArgs, node_failure, source_failure};
use crate::cluster::runtime;
use crate::failure::{Exit, Failure, warn};
use crate::output::{count, print_json, print_rows, printable, size, time};
use crate::runtime::block_on;
use crate::socket::{AdminClient, query_string};

const MATCHES_MAX: usize = 100_000;

#[derive(Debug, Args)]
pub(crate) struct FindArgs {
    /// Part of a name, or the end of a path; case is ignored, and * matches any text in a name
    pattern: String,
    /// Name or id of a tenant [default: all]
    #[arg(long)]
    tenant: Option<String>,
    #[command(flatten)]
    source: SourceArgs,
    #[command(flatten)]
    admin: AdminClient,
}

pub(super) fn run(args: &FindArgs) -> Result<(), Failure> {
    let mut matches = Vec::new();
    let skipped = search(args, &mut |page| {
        matches.extend(page);
        matches.len() < MATCHES_MAX
    })?;
    if args.admin.json {
        print_json(&json!({ "matches": matches, "skipped": skipped }))?;
    } else if !matches.is_empty() {
        print_matches(&matches)?;
    }
    for SkippedBackup { backup, reason } in &skipped {
        warn(&printable(&format!("backup {backup}: {reason}")));
    }
    if matches.len() >= MATCHES_MAX {
        let message = format!("the search stopped after {MATCHES_MAX} matches");
        Err(Failure::new(Exit::Incomplete, message).hint("give more of the name or path"))
    } else if !skipped.is_empty() {
        let message = format!("{} could not be searched", count(skipped.len() as u64, "backup"));
        Err(Failure::new(Exit::Incomplete, message))
    } else if matches.is_empty() {
        let message = format!("nothing in the backups matches \"{}\"", args.pattern);
        Err(Failure::new(Exit::NotFound, message).hint("try a shorter part of the name"))
    } else {
        Ok(())
    }
}

fn search(
    args: &FindArgs,
    take: &mut dyn FnMut(Vec<BackupMatch>) -> bool,
) -> Result<Vec<SkippedBackup>, Failure> {
    let (pattern, tenant) = (args.pattern.clone(), args.tenant.clone());
    if let Some(source) = args.source.source()? {
        let runtime = runtime()?;
        return block_on(&runtime, async {
            let world = RealWorld::offline(runtime.handle(), FIRST_NODE);
            partial::find(&world, &source, (&pattern, tenant), take).await.map_err(source_failure)
        });
    }
    let (limit, mut skipped) = (Some(limits::PAGE_MAX), Vec::new());
    let mut query = BackupMatchesQuery { pattern, tenant, cursor: None, limit };
    loop {
        let route = format!("/cluster/backups/matches?{}", query_string(&query)?);
        let page: BackupMatchList = args.admin.get(&route).map_err(node_failure)?;
        skipped.extend(page.skipped);
        query.cursor = page.next_cursor;
        if !take(page.matches) || query.cursor.is_none() {
            return Ok(skipped);
        }
    }
}

/// Prints one line for all backups in which an item is the same.
fn print_matches(matches: &[BackupMatch]) -> Result<(), Failure> {
    let mut groups = BTreeMap::<_, Vec<&BackupMatch>>::new();
    for it in matches {
        let state = (&it.entry.id, it.version, it.entry.trashed_at);
        groups.entry((&it.tenant_name, &it.share_name, &it.path, state)).or_default().push(it);
    }
    let row = |group: &Vec<&BackupMatch>| {
        let (first, entry, dash) = (group[0], &group[0].entry, || "-".to_owned());
        vec![
            ranges(&group.iter().rev().map(|it| it.backup).collect::<Vec<_>>()),
            first.tenant_name.clone(),
            first.share_name.clone(),
            first.path.clone(),
            entry.size.map_or_else(dash, size),
            entry.modified_at.map_or_else(dash, |at| time(at.0.millis() / 1_000)),
            entry.trashed_at.map_or_else(dash, |_| entry.id.clone()),
        ]
    };
    let headings = ["BACKUPS", "TENANT", "SHARE", "PATH", "SIZE", "MODIFIED", "IN TRASH AS"];
    print_rows(&headings, &groups.values().map(row).collect::<Vec<_>>())
}

/// Formats ascending numbers like `1-3,7`.
fn ranges(numbers: &[u32]) -> String {
    let runs = numbers.chunk_by(|a, b| a.checked_add(1) == Some(*b)).map(|run| match run {
        [first, .., last] => format!("{first}-{last}"),
        _ => run[0].to_string(),
    });
    runs.collect::<Vec<_>>().join(",")
}
