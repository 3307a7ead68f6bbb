//! Promise P11 on every surface: guests and visitors get nothing from before their access. The
//! table is `history.txt`.

use std::collections::BTreeSet;

use super::is_success;
use super::narrowed::start;
use super::outsiders::{GUEST, displaces, grant_folder, wait_for_index};
use super::probes::Probe;
use super::recovery::{aim_probes_inside, download_versions, is_privileged, register_device};
use super::scene::{Reply, Scene, Stage};
use super::table::{Row, Rule, Table};

const HISTORY_PARAMETERS: &str = "version=1&include_deleted=true&include_resolved=true";

#[derive(Debug, Clone, Copy)]
enum Grant {
    Folder,
    Share,
}

struct Trial<'a> {
    stage: &'a Stage,
    table: &'a Table,
    scenes: usize,
    failures: Vec<String>,
}

/// Returns a read, and its forms that ask for history or name items in the trash.
fn variants(row: &Row) -> Vec<Row> {
    let mut rows = vec![row.clone()];
    if row.method == "GET" {
        let mut asking = row.clone();
        asking.url.push(if row.url.contains('?') { '&' } else { '?' });
        asking.url.push_str(HISTORY_PARAMETERS);
        rows.push(asking);
    }
    let trashed =
        [("{file}", "{other}"), ("{folder}", "{old_folder}"), ("payroll.txt", "memo.txt")];
    for (live, deleted) in trashed.into_iter().filter(|(live, _)| row.sends(live)) {
        rows.push(row.rewritten(|text| text.replace(live, deleted)));
    }
    rows
}

impl<'a> Trial<'a> {
    fn rows(&self, kind: &'a str) -> impl Iterator<Item = &'a Row> + use<'a> {
        self.table.cases.iter().filter(move |row| row.kind == kind)
    }

    fn surfaces(&self) -> impl Iterator<Item = &'a Row> + use<'a> {
        self.stage.table.cases.iter().filter(|row| row.is_subject_to(Rule::History))
    }

    /// Returns a new share with a past, to which the guest has just been given access.
    fn scene(&mut self, grant: Grant) -> Scene<'a> {
        self.scenes += 1;
        let mut scene = self.stage.scene(self.scenes);
        scene.set("deny", "");
        scene.set("trashed_share", "");
        scene.set("export", "none");
        scene.expand("{past}");
        let granted = match grant {
            Grant::Folder => {
                grant_folder(&mut scene, GUEST);
                scene.expand("folder/{folder}")
            }
            Grant::Share => scene.expand("{share_grant}share/{share}"),
        };
        scene.set("granted", &granted);
        (scene.caller, scene.is_lenient) = (GUEST.0, true);
        scene
    }

    fn find_markers(&self, scene: &mut Scene<'_>, text: &str) -> BTreeSet<&'a str> {
        let markers = self.rows("marker").map(|row| row.url.as_str());
        markers.filter(|marker| text.contains(&scene.expand(marker))).collect()
    }

    /// Returns the response, and the markers in it that the request does not name.
    fn send(&mut self, scene: &mut Scene<'_>, row: &Row) -> (Reply, BTreeSet<&'a str>) {
        // A guest cannot create links.
        if row.one("as") == "visitor" || row.sends("link") {
            scene.caller = "bob";
            scene.expand("{link} {file_link} {drop_zone}");
            scene.caller = GUEST.0;
        }
        let row = if is_privileged(row) { row.sent_by(GUEST.0) } else { row.clone() };
        let reply = scene.send(&row, "history");
        if matches!(reply.status, 500 | 502..=504) {
            self.failures.push(format!("{row} fails: {reply}"));
        }
        let mut markers = self.find_markers(scene, &reply.text());
        markers.retain(|marker| !row.sends(marker));
        (reply, markers)
    }

    fn expect_no_marker(&mut self, scene: &mut Scene<'_>, row: &Row) -> Reply {
        let (reply, markers) = self.send(scene, row);
        if !markers.is_empty() {
            self.failures.push(format!("{row} reveals {markers:?}: {reply}"));
        }
        reply
    }

    fn find_markers_in_files(&self, scene: &mut Scene<'_>) -> BTreeSet<&'a str> {
        let versions = download_versions(scene, GUEST.0);
        self.find_markers(scene, &format!("{versions:?}"))
    }

    /// Returns the markers that the control saw.
    fn check_reads(&mut self, grant: Grant, probes: &[Probe]) -> BTreeSet<&'a str> {
        let mut scene = self.scene(grant);
        scene.expand("{image}");
        aim_probes_inside(&mut scene);
        wait_for_index(self.stage);
        let reads: Vec<&Row> = self.surfaces().filter(|row| !row.writes()).collect();
        let tries = self.rows("tries").filter(|row| row.method == "GET");
        let mut rows: Vec<Row> = reads.iter().copied().flat_map(variants).collect();
        rows.extend(self.rows("reveals").chain(tries).cloned());
        let mut successes = 0;
        for row in &rows {
            successes += usize::from(is_success(row, &self.expect_no_marker(&mut scene, row)));
        }
        assert!(successes > reads.len(), "only {successes} requests work in a {grant:?}");
        for Probe { row, .. } in probes {
            if self.expect_no_marker(&mut scene, row).status < 400 {
                self.stage.renew_token(GUEST.0, GUEST.1);
            }
        }

        scene.expand("{with_history}");
        for row in rows.iter().filter(|row| row.one("as") == "visitor") {
            self.expect_no_marker(&mut scene, row);
        }
        let mut seen = BTreeSet::new();
        for row in self.rows("reveals") {
            let (reply, markers) = self.send(&mut scene, row);
            if markers.is_empty() {
                self.failures.push(format!("{row} omits the history of a {grant:?}: {reply}"));
            }
            seen.extend(markers);
        }
        scene.expand("{without_history}");
        for row in self.rows("reveals") {
            self.expect_no_marker(&mut scene, row);
        }
        scene.expand("{closed}");
        seen
    }

    /// Returns the markers that the control saw.
    fn check_revivals(&mut self) -> BTreeSet<&'a str> {
        let mut control = self.scene(Grant::Folder);
        let mut hidden = control.clone();
        for row in self.rows("revives") {
            let reply = self.expect_no_marker(&mut hidden, row);
            if is_success(row, &reply) {
                self.failures.push(format!("{row} reaches the past: {reply}"));
            }
        }
        control.expand("{with_history}");
        for row in self.rows("revives") {
            let (reply, _) = self.send(&mut control, row);
            if !is_success(row, &reply) {
                self.failures.push(format!("{row} fails with the history: {reply}"));
            }
        }
        let seen = self.find_markers_in_files(&mut control);
        control.expand("{closed}");
        seen
    }

    fn check_writes(&mut self) {
        let tries = self.rows("tries").filter(|row| row.method != "GET");
        let mut scene = self.scene(Grant::Folder);
        for row in self.surfaces().filter(|row| row.writes()).chain(tries) {
            if self.expect_no_marker(&mut scene, row).status >= 300 {
                continue;
            }
            let markers = self.find_markers_in_files(&mut scene);
            if !markers.is_empty() {
                self.failures.push(format!("{row} makes {markers:?} readable"));
            }
            let is_locked = row.one("audit") == "lock.acquired";
            if displaces(row) || is_locked || !markers.is_empty() {
                scene.expand("{closed}");
                scene = self.scene(Grant::Folder);
            }
        }
        scene.expand("{closed}");
    }
}

#[test]
fn guests_and_visitors_get_nothing_from_before_their_access() {
    let (mut stage, _, probes) = start();
    let table = stage.add_table("history.txt");
    stage.renew_token(GUEST.0, GUEST.1);
    register_device(&stage, GUEST.0);
    let mut trial = Trial { stage: &stage, table: &table, scenes: 0, failures: Vec::new() };
    let mut seen = trial.check_reads(Grant::Folder, &probes);
    seen.extend(trial.check_reads(Grant::Share, &probes));
    trial.check_writes();
    seen.extend(trial.check_revivals());
    for row in trial.rows("marker").filter(|row| !seen.contains(row.url.as_str())) {
        trial.failures.push(format!("{row} is not seen in the control"));
    }
    assert!(trial.failures.is_empty(), "{}", trial.failures.join("\n"));
}
