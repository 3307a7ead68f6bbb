//! Runs the web app's own benchmarks, which verify their results, and reads the rows they print.

use crate::failure::Failure;
use crate::npm;
use crate::project::describe;

use super::cost::Cost;
use super::{FILES, Trial};

/// A browser is slow with more.
const WEB_FILES: u64 = FILES / 10;

pub(super) fn uploads(trial: &mut Trial<'_>) -> Result<(), Failure> {
    let count = trial.files(WEB_FILES);
    let printed = run(trial, "BENCH_UPLOAD_FILES", count, "a tree of")?;
    let baseline = find(&printed, &format!("put -r, {count}"))?;
    for (suffix, row) in [("-app", "web app"), ("-drop-zone", "drop zone")] {
        trial.record(suffix, find(&printed, &format!("{row}, {count}"))?, baseline, "put -r");
    }
    Ok(())
}

pub(super) fn selections(trial: &mut Trial<'_>) -> Result<(), Failure> {
    let count = trial.files(WEB_FILES);
    let printed = run(trial, "BENCH_SELECTION", count, "a selection of")?;
    for (suffix, row) in [
        ("-download", "download"),
        ("-move", "move"),
        ("-delete", "delete"),
        ("-restore", "restore"),
        ("-empty-trash", "empty the trash of"),
    ] {
        let [web, api] = ["web", "API"].map(|way| find(&printed, &format!("{row} {count}, {way}")));
        trial.record(suffix, web?, api?, "the server's time through the API");
    }
    Ok(())
}

/// Runs the test whose title starts with `title`, and returns its output.
fn run(trial: &Trial<'_>, variable: &str, count: u64, title: &str) -> Result<String, Failure> {
    let mut command = npm::npm(trial.setup.project, &["run", "bench", "--", "--grep", title]);
    command.arg("--output").arg(trial.path("playwright"));
    command.current_dir(trial.setup.project.root.join("api/web"));
    command.env("SCAIDRIVE_BIN_DIR", trial.setup.binaries).env(variable, count.to_string());
    // Playwright prints why a test failed to its standard output.
    let exit = command.output().map_err(Failure::io(describe(&command)))?;
    let printed = String::from_utf8_lossy(&[exit.stdout, exit.stderr].concat()).into_owned();
    if exit.status.success() {
        return Ok(printed);
    }
    Err(Failure::Exit { command: describe(&command), status: exit.status, printed })
}

/// Reads a row such as `| web app, 200 | wall 2.00 s | cpu 3.00 s (4.0 x) | server 1.00 s |`.
fn find(printed: &str, name: &str) -> Result<Cost, Failure> {
    let row = printed.lines().find_map(|line| line.strip_prefix(&format!("| {name} | ")));
    let seconds = |key: &str| {
        let cell = row?.split(" | ").find_map(|cell| cell.strip_prefix(key))?;
        cell.split_whitespace().next()?.parse::<f64>().ok()
    };
    match seconds("cpu ").zip(seconds("server ")) {
        Some((total, server)) => Ok(Cost { server, client: total - server }),
        None => {
            let from = "npm run bench".to_owned();
            Err(Failure::Output { from, wanted: "every row", got: format!("no {name}: {printed}") })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_is_found_by_its_whole_name() {
        let printed = "| web app, 2000 | wall 9.00 s | cpu 8.00 s | server 7.00 s |\n\
                       | web app, 200 | wall 2.00 s (1.0 x) | cpu 3.00 s (4.0 x) | server 1.00 s |";
        assert_eq!(find(printed, "web app, 200").unwrap(), Cost { server: 1.0, client: 2.0 });
        assert!(find(printed, "web app, 20").is_err());
    }
}
