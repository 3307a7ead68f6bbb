//! Promise P10 on every surface: a share's owner can undo what others removed. The table is
//! `recovery.txt`.

use std::collections::BTreeMap;

use serde_json::Value;

use super::is_success;
use super::narrowed::{HOLDER, call, narrow, request, rooted, start};
use super::outsiders::{GUEST, displaces, grant_folder};
use super::probes::Probe;
use super::scene::{Reply, Scene, Stage};
use super::table::{Row, Rule};

/// Bob, with a token that is renewed when a request signs him out.
const MEMBER: (&str, &str) = ("member", "bob@example.org");

/// The content of each version, by its id.
pub(super) type Versions = BTreeMap<String, String>;

pub(super) fn get(scene: &mut Scene<'_>, caller: &str, url: &str) -> Reply {
    scene.send(&request(caller, ("GET", url), &[]), "check")
}

fn field<'a>(value: &'a Value, name: &str) -> &'a str {
    value[name].as_str().unwrap_or_else(|| panic!("no {name} in {value}"))
}

/// Downloads every version that the caller finds in the scene's share.
pub(super) fn download_versions(scene: &mut Scene<'_>, caller: &str) -> Versions {
    let snapshot = get(scene, caller, "sync/snapshot?share_id={share}");
    let (text, mut versions) = (snapshot.text(), Versions::new());
    let items = text.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
    for file in items.filter(|item| item["type"] == "file") {
        let path = format!("files/{}", field(&file, "id"));
        let list = call(scene, caller, ("GET", &format!("{path}/versions")), "");
        for version in list["versions"].as_array().expect("a list") {
            let url = format!("{path}/content?version={}", version["version_number"]);
            versions.insert(field(version, "id").to_owned(), get(scene, caller, &url).text());
        }
    }
    versions
}

/// Restores all that Ann's trash lists, items before versions. Returns whether it listed anything.
pub(super) fn restore_trash(scene: &mut Scene<'_>) -> Result<bool, String> {
    let trash = call(scene, "ann", ("GET", "trash?share_id={share}"), "");
    let mut entries = trash["items"].as_array().expect("a list").clone();
    entries.sort_by_key(|entry| entry["retained"]["cause"] == "version");
    for entry in &entries {
        let url = format!("trash/{}/{}/restore", field(entry, "type"), field(entry, "id"));
        let reply = scene.send(&request("ann", ("POST", &url), &[]), "check");
        if reply.status != 200 {
            return Err(format!("{} cannot be restored: {reply}", entry["name"]));
        }
    }
    if !entries.is_empty() {
        // A restored folder can bring deleted items back into the trash.
        restore_trash(scene)?;
    }
    Ok(!entries.is_empty())
}

struct Trial<'a> {
    stage: &'a Stage,
    scenes: usize,
    failures: Vec<String>,
}

impl<'a> Trial<'a> {
    /// Returns a new share that the caller can write to, and the versions in it.
    fn scene(&mut self, caller: &'static str) -> (Scene<'a>, Versions) {
        self.scenes += 1;
        let mut scene = self.stage.scene(self.scenes);
        scene.caller = "ann";
        scene.set("trashed_share", "");
        // Its legal hold would keep every version.
        scene.set("export", "none");
        scene.expand("{scene} {other}");
        let held = download_versions(&mut scene, "ann");
        assert_eq!(held.len(), 3);
        if caller == GUEST.0 {
            grant_folder(&mut scene, GUEST);
        } else if caller == HOLDER {
            let limit = "resource=urn:scaidrive:{folder}";
            narrow(self.stage, &mut scene, self.stage.token("ann"), limit);
        }
        (scene.caller, scene.is_lenient) = (caller, true);
        (scene, held)
    }

    fn send(&mut self, scene: &mut Scene<'_>, row: &Row) -> Reply {
        let row = if is_privileged(row) { row.sent_by(scene.caller) } else { row.clone() };
        let row = if scene.caller == HOLDER { rooted(&row) } else { row };
        let reply = scene.send(&row, "recovery");
        if matches!(reply.status, 500 | 502..=504) {
            self.failures.push(format!("{}: {row} fails: {reply}", scene.caller));
        }
        reply
    }

    /// Checks that Ann gets every version back. Returns whether any had been removed.
    fn recover(&mut self, mut scene: Scene<'_>, held: &Versions, action: &str) -> bool {
        let (caller, restored) = (scene.caller, restore_trash(&mut scene));
        let found = download_versions(&mut scene, "ann");
        let lost: Vec<_> = held.iter().filter(|&(id, text)| found.get(id) != Some(text)).collect();
        if !lost.is_empty() || restored.is_err() {
            self.failures.push(format!("{caller}: {action} loses {lost:?}: {restored:?}"));
        }
        // The guest's next folder needs the same name over WebDAV.
        if caller == GUEST.0 {
            scene.expand("{closed}");
        }
        !lost.is_empty() || restored != Ok(false)
    }

    /// Sends a row to a share of its own. Returns whether it removed a version.
    fn check_row(&mut self, caller: &'static str, row: &Row) -> bool {
        let (mut scene, held) = self.scene(caller);
        let reply = self.send(&mut scene, row);
        if row.sends("/inheritance") {
            scene.expand("{reopened}");
        }
        let has_removed = self.recover(scene, &held, &row.to_string());
        let must_remove = matches!(row.kind.as_str(), "destroys" | "removes");
        // Only an item's owner can transfer it.
        let must_work = caller == MEMBER.0 && !row.sends("ownership") || row.url == "/mcp";
        if must_work && (!is_success(row, &reply) || must_remove && !has_removed) {
            self.failures.push(format!("{caller}: {row} has no effect: {reply}"));
        }
        has_removed
    }

    /// Sends requests that are not expected to remove anything to one share.
    fn check_together(&mut self, caller: &'static str, rows: &[&Row], probes: &[Probe]) {
        let (mut scene, held) = self.scene(caller);
        for row in rows {
            self.send(&mut scene, row);
        }
        aim_probes_inside(&mut scene);
        let user = [GUEST, MEMBER].into_iter().find(|user| user.0 == caller);
        for Probe { row, .. } in probes {
            let reply = self.send(&mut scene, row);
            if let Some((name, email)) = user.filter(|_| reply.status < 400) {
                self.stage.renew_token(name, email);
            }
        }
        self.recover(scene, &held, "one of the other requests");
    }
}

/// Returns whether the table lets the share's owner or an administrator send a row.
pub(super) fn is_privileged(row: &Row) -> bool {
    matches!(row.one("as").as_str(), "ann" | "root")
}

/// Makes the requests for `exempt.txt` name the scene's own folder and file.
pub(super) fn aim_probes_inside(scene: &mut Scene<'_>) {
    for (name, value) in [("ancestor", "{folder}"), ("sibling", "{file}")] {
        let value = scene.expand(value);
        scene.set(name, &value);
    }
}

pub(super) fn register_device(stage: &Stage, caller: &'static str) {
    let mut scene = stage.scene(0);
    scene.caller = caller;
    scene.expand("{own_device}");
}

#[test]
fn the_owner_gets_every_version_back_after_any_request_of_others() {
    let (mut stage, narrowed, probes) = start();
    let table = stage.add_table("recovery.txt");
    for (name, email) in [GUEST, MEMBER] {
        stage.renew_token(name, email);
    }
    register_device(&stage, GUEST.0);
    register_device(&stage, "ann");
    let mut trial = Trial { stage: &stage, scenes: 0, failures: Vec::new() };

    // The control: the check notices the owner's own purge, which destroys.
    trial.check_row("ann", &request("ann", ("DELETE", "files/{file}/versions/1"), &[]));
    assert!(trial.failures.pop().is_some_and(|failure| failure.contains("first salary")));

    let is_write = |row: &Row| (row.writes() || row.kind == "removes") && !is_privileged(row);
    let rows = stage.table.cases.iter().chain(&table.cases);
    let (removals, mut others): (Vec<&Row>, Vec<&Row>) = rows
        .filter(|row| row.is_subject_to(Rule::Recovery))
        .partition(|row| is_write(row) && trial.check_row(MEMBER.0, row));
    for row in narrowed.cases.iter().filter(|row| row.kind == "inside" && row.url == "/mcp") {
        trial.check_row(HOLDER, row);
    }
    others.sort_by_key(|row| displaces(row));
    for caller in [GUEST.0, HOLDER] {
        let count = removals.iter().filter(|row| trial.check_row(caller, row)).count();
        assert!(count > removals.len() / 3, "{caller} is refused all but {count} removals");
        trial.check_together(caller, &others, &probes);
    }
    others.retain(|row| !is_write(row));
    trial.check_together(MEMBER.0, &others, &probes);
    assert!(trial.failures.is_empty(), "{}", trial.failures.join("\n"));
}
