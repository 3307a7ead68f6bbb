//! A guest and a user who is no member, on every route. The table is `outsiders.txt`.
//!
//! Each sends the requests of `surfaces.txt` to a share in which they have nothing, and to one in
//! which they have a folder. They also call every route of `exempt.txt`. No response may hold a
//! name from outside the grant, and no count may change when something is added there.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use tests::wait;

use super::is_success;
use super::probes::{Probe, probes};
use super::scene::{Reply, Scene, Stage};
use super::table::{Row, Rule, Table};

pub(super) const GUEST: (&str, &str) = ("gus", "gus@example.net");
const NON_MEMBER: (&str, &str) = ("nina", "nina@example.com");

struct Outsider<'a> {
    stage: &'a Stage,
    table: &'a Table,
    name: &'static str,
    email: &'static str,
    failures: Vec<String>,
}

impl<'a> Outsider<'a> {
    fn is_guest(&self) -> bool {
        self.name == GUEST.0
    }

    fn words(&self, kind: &'a str) -> impl Iterator<Item = &'a str> + use<'a> {
        let rows = self.table.cases.iter().filter(move |row| row.kind == kind);
        rows.flat_map(|row| [row.method.as_str(), row.url.as_str()]).flat_map(str::split_whitespace)
    }

    /// Returns a new share, in which the outsider has nothing.
    fn closed_scene(&self) -> Scene<'a> {
        let mut scene = self.stage.scene(0);
        scene.set("name", "Okapi");
        // Its request would end the scene for all later rows.
        scene.set("trashed_share", "");
        scene.expand("{surroundings}");
        scene.is_lenient = true;
        scene
    }

    /// Returns a new share, in which the outsider contributes to one folder.
    fn granted_scene(&self) -> Scene<'a> {
        let mut scene = self.closed_scene();
        scene.is_lenient = false;
        // Its legal hold would keep the outsider from deleting anything.
        scene.set("export", "none");
        grant_folder(&mut scene, (self.name, self.email));
        scene
    }

    /// Sends a request, and checks the response for all that the request does not name itself.
    fn send(&mut self, scene: &mut Scene<'_>, row: &Row, kinds: &[&'a str]) -> Reply {
        let row = row.sent_by(self.name);
        let reply = scene.send(&row, "outsider");
        let sent = [row.url.clone(), row.one("body"), row.one("header"), row.one("file")].concat();
        let (sent, text) = (scene.expand(&sent).to_lowercase(), reply.text().to_lowercase());
        let words: Vec<&str> = kinds.iter().flat_map(|kind| self.words(kind)).collect();
        for secret in words.into_iter().map(|word| scene.expand(word).to_lowercase()) {
            if has_word(&text, &secret) && !sent.contains(&secret) {
                self.fail(&row, &format!("reveals {secret}"), &reply);
            }
        }
        if matches!(reply.status, 500 | 502..=504) {
            self.fail(&row, "fails", &reply);
        }
        reply
    }

    fn fail(&mut self, row: &Row, what: &str, reply: &Reply) {
        self.failures.push(format!("{}: {row} {what}: {reply}", self.name));
    }

    /// The kinds of secret that a response to this outsider must not hold.
    fn secrets(&self, shows_directory: bool) -> Vec<&'a str> {
        match (self.is_guest(), shows_directory) {
            (true, _) => vec!["names", "people", "addresses"],
            (false, false) => vec!["names", "people"],
            (false, true) => vec!["names"],
        }
    }

    fn try_closed_share(&mut self) {
        let (mut scene, stage) = (self.closed_scene(), self.stage);
        wait_for_index(stage);
        let secrets = [self.secrets(false), vec!["contents"]].concat();
        // The URL of the other rows is a credential of Bob's.
        let is_signed_in =
            |row: &&Row| is_users(row) && row.one("as") != "editor" && !row.sends("{direct}");
        // The root of a Nextcloud client is the personal share, where this creates its own folders.
        let is_in_share = |row: &&Row| !row.sends("auto-mkcol");
        for row in stage.table.cases.iter().filter(is_signed_in).filter(is_in_share) {
            let reply = self.send(&mut scene, row, &secrets);
            if is_success(row, &reply) && row.is_subject_to(Rule::Hidden) {
                self.fail(row, "succeeds without a grant", &reply);
            }
        }
    }

    /// Returns the requests that read something, so that they can be repeated.
    fn call_other_routes(&mut self, scene: &mut Scene<'_>, probes: &[Probe]) -> Vec<Row> {
        let mut reads = Vec::new();
        for probe in probes {
            let secrets = self.secrets(probe.kind == "directory");
            let reply = self.send(scene, &probe.row, &secrets);
            let may_succeed = probe.is_inside
                || probe.kind == "open"
                || !self.is_guest() && matches!(probe.kind.as_str(), "users" | "directory");
            match reply.status {
                ..300 if !may_succeed => {
                    self.fail(&probe.row, "succeeds, but is not open in outsiders.txt", &reply);
                }
                400 | 415 | 422 if probe.needs_valid_input => {
                    self.fail(&probe.row, "needs a valid request in outsiders.txt", &reply);
                }
                ..300 if probe.row.method == "GET" && probe.kind != "directory" => {
                    reads.push(probe.row.clone());
                }
                ..300 => self.stage.renew_token(self.name, self.email),
                _ => {}
            }
        }
        reads
    }

    fn must_work(&self, row: &Row) -> bool {
        self.table.cases.iter().any(|wanted| wanted.kind == "works" && is_same(wanted, row))
    }

    fn work_in_folder(&mut self, probes: &[Probe]) {
        let (mut scene, stage, secrets) = (self.granted_scene(), self.stage, self.secrets(false));
        wait_for_index(stage);
        let rows = stage.table.cases.iter().filter(|row| is_users(row));
        let (mut writes, reads): (Vec<&Row>, Vec<&Row>) = rows.partition(|row| row.writes());
        writes.sort_by_key(|row| displaces(row));
        let (mut repeated, mut working) = (self.call_other_routes(&mut scene, probes), Vec::new());
        for row in reads {
            let reply = self.send(&mut scene, row, &secrets);
            repeated.extend((reply.status < 300 && row.kind == "lists").then(|| row.clone()));
            working.extend(is_success(row, &reply).then_some(row));
        }
        self.compare_counts(&mut scene, &repeated);
        if self.is_guest() {
            self.check_content_rules(&mut scene);
            self.check_sharing_off(&scene);
        }
        for row in writes {
            // A scene is slow to build, so the non-member displaces only what must work.
            if displaces(row) && !self.is_guest() && !self.must_work(row) {
                continue;
            }
            let reply = self.send(&mut scene, row, &secrets);
            let is_done = is_success(row, &reply);
            working.extend(is_done.then_some(row));
            if is_done && displaces(row) {
                scene.expand("{closed}");
                scene = self.granted_scene();
            }
        }
        scene.expand("{closed}");
        for wanted in self.table.cases.iter().filter(|row| row.kind == "works") {
            if !working.iter().any(|row| is_same(wanted, row)) {
                self.failures.push(format!("{}: {wanted} does not work in the folder", self.name));
            }
        }
    }

    /// A rule that blocks every file of the folder leaves the guest no text and no picture.
    fn check_content_rules(&mut self, scene: &mut Scene<'_>) {
        let stage = self.stage;
        let rule = scene.expand("{content_rule}");
        for row in stage.table.cases.iter().filter(|row| !row.writes() && is_users(row)) {
            let reply = self.send(scene, row, &["blocked"]);
            if is_success(row, &reply) && row.kind != "lists" {
                self.fail(row, "delivers a blocked file", &reply);
            }
        }
        let grant = &stage.table.variables["blocked_grant"];
        let reply = scene.send(grant, "outsider");
        if reply.status != 403 || !reply.text().contains("content rule") {
            self.fail(grant, "shares a blocked file", &reply);
        }
        stage.admin("DELETE", &format!("enterprise/dlp/rules/{rule}"), Value::Null);
    }

    /// Without external sharing nothing works, not even a URL that the guest got before.
    fn check_sharing_off(&mut self, scene: &Scene<'_>) {
        let stage = self.stage;
        let settings = |is_on: bool| json!({"settings": {"external_sharing": is_on}});
        // A variable that is set now must not stay empty for the later rows.
        let mut scene = scene.clone();
        stage.admin("PATCH", "admin/tenant", settings(false));
        for row in stage.table.cases.iter().filter(|row| is_users(row)) {
            let reply = self.send(&mut scene, row, &["contents"]);
            if reply.status < 300 {
                self.fail(row, "works without external sharing", &reply);
            }
        }
        stage.admin("PATCH", "admin/tenant", settings(true));
    }

    fn compare_counts(&mut self, scene: &mut Scene<'_>, rows: &[Row]) {
        let varying: Vec<&str> = self.words("varies").collect();
        let mut measure = |scene: &mut Scene<'_>| -> Vec<_> {
            wait_for_index(self.stage);
            let secrets = self.secrets(false);
            rows.iter().map(|row| counts(&self.send(scene, row, &secrets), &varying)).collect()
        };
        let before = measure(scene);
        scene.expand("{growth}");
        let after = measure(scene);
        for ((row, before), after) in rows.iter().zip(before).zip(after) {
            if before != after {
                let name = self.name;
                self.failures
                    .push(format!("{name}: {row} counts more: {before:?}, then {after:?}"));
            }
        }
    }
}

/// Shares the scene's folder with an outsider, who becomes the caller.
pub(super) fn grant_folder(scene: &mut Scene<'_>, (name, email): (&'static str, &str)) {
    scene.set("outsider", email);
    scene.expand("{folder_grant}");
    scene.set("name", "Shared%20with%20me");
    (scene.caller, scene.is_lenient) = (name, true);
    scene.suffix = scene.expand("{suffix}").replace(' ', "%20");
}

fn is_same(one: &Row, other: &Row) -> bool {
    one.method == other.method && one.url == other.url
}

pub(super) fn has_word(text: &str, word: &str) -> bool {
    text.split(word).skip(1).any(|rest| !rest.starts_with(char::is_alphanumeric))
}

/// Returns whether a request leaves an item where later ones do not find it.
pub(super) fn displaces(row: &Row) -> bool {
    ["DELETE", "MOVE", "PATCH"].contains(&row.method.as_str())
        || row.sends("/move")
        || row.sends("renamed")
}

fn is_users(row: &Row) -> bool {
    row.one("as") != "visitor"
}

pub(super) fn wait_for_index(stage: &Stage) {
    wait("the files are indexed", || {
        let health = stage.admin("GET", "search/health", Value::Null);
        health["keyword_pending"] == 0 && health["vector_pending"] == 0
    });
}

/// Returns the integers and the lengths of lists in JSON, or the sizes and entries in XML.
fn counts(reply: &Reply, varying: &[&str]) -> BTreeMap<String, u64> {
    let (mut found, mut open) = (BTreeMap::new(), vec![(String::new(), reply.json())]);
    while let Some((path, value)) = open.pop() {
        match value {
            Value::Number(number) => found.extend(number.as_u64().map(|number| (path, number))),
            Value::Array(items) => {
                found.insert(path.clone(), items.len() as u64);
                let items = items.into_iter().enumerate();
                open.extend(items.map(|(at, item)| (format!("{path}/{at}"), item)));
            }
            Value::Object(fields) => {
                let fields = fields.into_iter().filter(|(key, _)| !varying.contains(&key.as_str()));
                open.extend(fields.map(|(key, field)| (format!("{path}/{key}"), field)));
            }
            Value::Null | Value::Bool(_) | Value::String(_) => {}
        }
    }
    let text = reply.text();
    found.insert("responses".to_owned(), text.matches(":response>").count() as u64);
    for tag in ["-bytes>", ":size>", "-count>"] {
        let values = text.split(tag).filter_map(|rest| rest.split('<').next()?.parse::<u64>().ok());
        found.extend(values.enumerate().map(|(at, value)| (format!("{tag}{at}"), value)));
    }
    found
}

/// Returns a node with the people and the variables of `outsiders.txt`, and that table's rows.
pub(super) fn start_tenant() -> (Stage, Table) {
    let mut stage = Stage::start();
    let table = stage.add_table("outsiders.txt");
    stage.add_constants("{tenant_setup}");
    (stage, table)
}

#[test]
fn a_guest_and_a_non_member_learn_nothing_outside_their_grant() {
    let (stage, table) = start_tenant();
    let probes = probes(&stage, &table);
    let mut failures = Vec::new();
    for (name, email) in [GUEST, NON_MEMBER] {
        stage.renew_token(name, email);
        let mut scene = stage.scene(0);
        scene.caller = name;
        scene.expand("{own_device}");
        let (stage, table) = (&stage, &table);
        let mut outsider = Outsider { stage, table, name, email, failures: Vec::new() };
        outsider.try_closed_share();
        outsider.work_in_folder(&probes);
        failures.append(&mut outsider.failures);
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
