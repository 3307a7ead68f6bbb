//! Work on many stored items: archives, copies, bulk actions, the trash and off-boarding.

use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::bench::client::USER;
use crate::bench::data;
use crate::bench::files::{self, text};
use crate::bench::http::{Connection, curl};
use crate::failure::Failure;
use crate::project::output;

use super::cost::{self, Cost};
use super::inputs::Input;
use super::{FILES, Site, Trial, verify};

const BATCH_FILES: u64 = 1_000;
const POLL_PAUSE: Duration = Duration::from_millis(200);
const JOB_TIMEOUT: Duration = Duration::from_secs(300);
const CREATION: &str = "creating those files in batches";

pub(super) fn zip(trial: &mut Trial<'_>) -> Result<(), Failure> {
    let tree = trial.inputs.folder(Input::Tree(trial.files(FILES)))?;
    let mut zip = Command::new("zip");
    zip.args(["-0", "-q", "-r"]).arg(trial.path("baseline.zip")).arg(".").current_dir(&tree);
    let (_, baseline) = cost::of_program(&mut zip)?;
    let site = Site::without_search(&trial.setup)?;
    site.put(&tree)?;
    let url = format!("{}/api/v1/folders/{}/content", site.node.url(), site.id("/tree")?);
    let (archive, back) = (trial.path("ours.zip"), trial.path("back"));
    let download = || output(curl(&site.node.token).arg("--output").arg(&archive).arg(url));
    let (_, ours) = site.measure(download)?;
    output(Command::new("unzip").arg("-q").arg(&archive).arg("-d").arg(&back))?;
    data::compare_folders(&tree, &back)?;
    trial.record("", ours, baseline, "zip -0");
    Ok(())
}

pub(super) fn copy(trial: &mut Trial<'_>) -> Result<(), Failure> {
    let tree = trial.inputs.folder(Input::Tree(trial.files(FILES)))?;
    let (_, baseline) =
        cost::of_program(Command::new("cp").arg("-r").arg(&tree).arg(trial.path("baseline")))?;
    let site = Site::without_search(&trial.setup)?;
    site.put(&tree)?;
    let (_, ours) = site.measure(|| site.client.ask(&["cp", "Team:/tree", "Team:/copy"]))?;
    let back = trial.path("copy");
    site.client.ask(&["get", "-r", "Team:/copy", &back.to_string_lossy()])?;
    data::compare_folders(&tree, &back)?;
    trial.record("", ours, baseline, "cp -r");
    Ok(())
}

pub(super) fn bulk(trial: &mut Trial<'_>) -> Result<(), Failure> {
    let folder = Folder::fill(trial)?;
    let (site, count) = (&folder.site, folder.count);
    let items = folder.items()?;
    site.client.ask(&["mkdir", "Team:/to"])?;
    let [from, to] = [site.id("/from")?, site.id("/to")?];
    for (action, target, expected) in [
        ("move", Some(&to), [0, count]),
        ("delete", None, [0, 0]),
        ("restore", None, [0, count]),
        ("copy", Some(&from), [count, count]),
    ] {
        let request = json!({ "action": action, "items": items, "to": target });
        let ours = folder.measure(|| run_bulk(site, &request))?;
        let counts = [children(site, &from)?.len() as u64, children(site, &to)?.len() as u64];
        verify("the files in both folders", counts, expected)?;
        trial.record(&format!("-{action}"), ours, folder.creation, CREATION);
    }
    Ok(())
}

pub(super) fn trash(trial: &mut Trial<'_>) -> Result<(), Failure> {
    let folder = Folder::fill(trial)?;
    let site = &folder.site;
    let list = |arguments: &[&str], expected: u64| {
        let (printed, cost) = site.measure(|| output(&mut site.client.command(arguments)?))?;
        verify(&arguments.join(" "), printed.lines().count() as u64, expected).map(|()| cost)
    };
    let listing = list(&["ls", "Team:/from"], folder.count)?;
    folder.measure(|| run_bulk(site, &json!({ "action": "delete", "items": folder.items()? })))?;
    let ours = list(&["trash", "Team"], folder.count)?;
    trial.record("-list", ours, listing, "ls of those files");

    let ours = folder.measure(|| site.client.ask(&["restore", "Team:/from/0.txt"]))?;
    let (_, lookup) = site.measure(|| site.client.ask(&["stat", "Team:/from/0.txt"]))?;
    trial.record("-restore-one", ours, lookup, "stat of that file");

    let ours =
        folder.measure(|| output(&mut site.client.command(&["trash", "Team", "--empty"])?))?;
    list(&["trash", "Team"], 0)?;
    trial.record("-empty", ours, folder.creation, CREATION);
    Ok(())
}

pub(super) fn offboard(trial: &mut Trial<'_>) -> Result<(), Failure> {
    let folder = Folder::fill(trial)?;
    let (site, successor) = (&folder.site, "successor@example.org");
    let (token, (administrator, _)) = (site.token(successor)?, site.administrator()?);
    let usage = |token: &str| {
        let quota = Connection::open(site.node.url(), token)?.get("/api/v1/users/me/quota")?;
        Ok::<_, Failure>(quota["used_bytes"].as_u64())
    };
    let handed_over = usage(&site.node.token)?.unwrap_or_default();
    let ((), ours) = site.measure(|| {
        administrator.ask(&["offboard", USER, "--to", successor, "--yes"])?;
        files::wait_until_indexed(site.node.url(), &token, 0)
    })?;
    verify("the successor's usage", usage(&token)?, Some(handed_over))?;
    trial.record("", ours, folder.creation, CREATION);
    Ok(())
}

/// Creates tiny files named `0.txt` and so on. `folder` returns the folder of each number.
pub(super) fn create_tiny_files(
    site: &Site,
    count: u64,
    folder: fn(u64) -> String,
) -> Result<(), Failure> {
    let mut connection = site.connect()?;
    (0..count).step_by(BATCH_FILES as usize).try_for_each(|first| {
        let file = |number| (format!("{}/{number}.txt", folder(number)), format!("file {number}"));
        let batch: Vec<_> = (first..count.min(first + BATCH_FILES)).map(file).collect();
        files::create(&mut connection, &site.share, &batch)
    })
}

/// The folder `from` with tiny files, on a node that indexes them.
struct Folder {
    site: Site,
    count: u64,
    creation: Cost,
}

impl Folder {
    fn fill(trial: &Trial<'_>) -> Result<Self, Failure> {
        let (site, count) = (Site::start(&trial.setup)?, trial.files(FILES));
        let mut folder = Self { site, count, creation: Cost::UNKNOWN };
        folder.creation =
            folder.measure(|| create_tiny_files(&folder.site, count, |_| "from".to_owned()))?;
        Ok(folder)
    }

    /// Returns the cost of a change until the search index has it.
    fn measure<T>(&self, change: impl FnOnce() -> Result<T, Failure>) -> Result<Cost, Failure> {
        let node = &self.site.node;
        let work = || change().and_then(|_| files::wait_until_indexed(node.url(), &node.token, 0));
        self.site.measure(work).map(|((), cost)| cost)
    }

    /// Returns all files as the items of a bulk request.
    fn items(&self) -> Result<Value, Failure> {
        let ids = children(&self.site, &self.site.id("/from")?)?;
        Ok(ids.into_iter().map(|id| json!({ "id": id })).collect())
    }
}

/// Returns the ids of a folder's items.
fn children(site: &Site, folder: &str) -> Result<Vec<Value>, Failure> {
    let (mut connection, mut ids, mut cursor) = (site.connect()?, Vec::new(), String::new());
    loop {
        let path = format!("/api/v1/folders/{folder}/children?limit=1000{cursor}");
        let page = connection.get(&path)?;
        ids.extend(page["items"].as_array().into_iter().flatten().map(|it| it["id"].clone()));
        let Some(next) = page["next_cursor"].as_str() else { return Ok(ids) };
        cursor = format!("&cursor={next}");
    }
}

/// Sends a bulk request, and waits for its job if it has one.
fn run_bulk(site: &Site, request: &Value) -> Result<(), Failure> {
    let (mut connection, start) = (site.connect()?, Instant::now());
    let mut job = connection.post("/api/v1/bulk", request)?["job"].take();
    while !job.is_null() && job["finished_at"].is_null() {
        let path = format!("/api/v1/jobs/{}", text(&job, "/id")?);
        if start.elapsed() > JOB_TIMEOUT {
            return Err(Failure::Output { from: path, wanted: "an end", got: job.to_string() });
        }
        std::thread::sleep(POLL_PAUSE);
        job = connection.get(&path)?;
    }
    Ok(())
}
