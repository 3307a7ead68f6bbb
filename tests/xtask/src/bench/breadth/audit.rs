//! Exports and filters the audit log, against SQLite with the same events in one table.

use std::fs::File;
use std::process::Command;

use crate::bench::http::curl;
use crate::failure::Failure;
use crate::project::{output, run};

use super::items::create_tiny_files;
use super::{Site, Trial, cost, verify};

const EVENTS: u64 = 200_000;
/// One filter is too quick beside the start of a program.
const FILTERS: usize = 10;
/// Only the oldest events have it, so a filter that has no index reads the whole log.
const RARE_ACTION: &str = "share.created";

pub(super) fn export_and_filter(trial: &mut Trial<'_>) -> Result<(), Failure> {
    let (site, count) = (Site::without_search(&trial.setup)?, trial.amount(EVENTS));
    create_tiny_files(&site, count, |number| (number / 1_000).to_string())?;
    let (administrator, token) = site.administrator()?;
    let table = trial.path("events.csv");
    let mut export = administrator.command_without_json(&["audit", "export", "--csv"])?;
    run(export.stdout(File::create(&table).map_err(Failure::file(&table))?))?;
    let sqlite = |arguments: &[&str]| {
        let mut command = Command::new("sqlite3");
        cost::of_program(command.arg("events.db").args(arguments).current_dir(&site.scratch))
    };
    sqlite(&[".import --csv events.csv events"])?;

    let (_, baseline) = sqlite(&["-json", "SELECT * FROM events"])?;
    let mut export = administrator.command_without_json(&["audit", "export"])?;
    let (exported, ours) = site.measure(|| output(&mut export))?;
    let created = exported.lines().filter(|line| line.contains(r#""file.created""#));
    verify("exported uploads", created.count() as u64, count)?;
    trial.record("-export", ours, baseline, "SQLite's JSON output");

    let query = format!("SELECT * FROM events WHERE action = '{RARE_ACTION}'");
    let (expected, baseline) = sqlite(&[query.as_str(); FILTERS])?;
    let url = format!("{}/api/v1/enterprise/audit/events?action={RARE_ACTION}", site.node.url());
    let (pages, ours) = site.measure(|| output(curl(&token).args([&url; FILTERS])))?;
    let found = pages.matches(&format!(r#""action":"{RARE_ACTION}""#)).count();
    verify("filtered events", found, expected.lines().count().max(FILTERS))?;
    trial.record("-filter", ours, baseline, "a scan by SQLite");
    Ok(())
}
