//! A token that is limited to a folder, on every route. The table is `narrowed.txt`.
//!
//! Aimed at items outside its folder, the token reads nothing, changes nothing and learns no name
//! or id. Aimed inside, it can do all that the table does not close.

mod clients;
mod streams;

use serde_json::Value;

use super::is_success;
use super::outsiders::{has_word, start_tenant, wait_for_index};
use super::probes::{Probe, probes};
use super::scene::{Reply, Scene, Stage};
use super::table::{Row, Table};

/// The caller that sends the narrowed token.
pub(super) const HOLDER: &str = "holder";
/// Part of the message with which a route refuses every narrowed token.
const REFUSAL: &str = "A narrowed token cannot make this request";
/// What lies above and beside the folder.
const SURROUNDINGS: &str = "okapi narwhal quokka {ancestor} {sibling}";
/// The folder and what it holds.
const CONTENTS: &str = "payroll zebra {folder} {file} {other} {image}";

struct Trial<'a> {
    stage: &'a Stage,
    table: &'a Table,
    scenes: usize,
    failures: Vec<String>,
}

/// Returns the node, the table, and a request for each route of `exempt.txt`.
pub(super) fn start() -> (Stage, Table, Vec<Probe>) {
    let (mut stage, outsiders) = start_tenant();
    let table = stage.add_table("narrowed.txt");
    let probes = probes(&stage, &outsiders);
    (stage, table, probes)
}

pub(super) fn request(
    caller: &str,
    (method, url): (&str, &str),
    attributes: &[(&str, &str)],
) -> Row {
    let attributes = attributes.iter().map(|&(key, text)| (key.to_owned(), text.to_owned()));
    Row::new(("narrowed.rs", 0), (method, url), attributes.collect()).sent_by(caller)
}

/// Sends a request that must succeed.
#[track_caller]
pub(super) fn call(scene: &mut Scene<'_>, caller: &str, target: (&str, &str), body: &str) -> Value {
    let reply = scene.send(&request(caller, target, &[("body", body)]), "setup");
    assert!(reply.status < 300, "{target:?}: {reply}");
    reply.json()
}

/// Returns whether a row is sent with a user's token, and not with a credential in its URL.
fn takes_token(row: &Row) -> bool {
    !["visitor", "editor"].contains(&row.one("as").as_str()) && !row.sends("{direct}")
}

fn is_refusal(reply: &Reply) -> bool {
    reply.status == 403 && reply.text().contains(REFUSAL)
}

/// Returns a row for a WebDAV root that is the folder itself.
pub(super) fn rooted(row: &Row) -> Row {
    row.rewritten(|text| {
        let text = text.replace("/{name}/payroll/", "/").replace("/dav/{name}", "/dav");
        text.replace("/files/me/{name}", "/files/me")
    })
}

/// Exchanges a credential for the holder's token. `limit` holds further fields of the form.
pub(super) fn narrow(stage: &Stage, scene: &mut Scene<'_>, source: &str, limit: &str) -> String {
    let form = format!(
        "grant_type=urn:ietf:params:oauth:grant-type:token-exchange&subject_token={source}\
         &subject_token_type=urn:ietf:params:oauth:token-type:access_token&{limit}"
    );
    let header = ("header", "content-type: application/x-www-form-urlencoded");
    let row = request("visitor", ("POST", "auth/token"), &[header, ("body", &form)]);
    let token = scene.send(&row, "setup").take("/access_token");
    stage.set_token(HOLDER, &token);
    token
}

impl<'a> Trial<'a> {
    fn new(stage: &'a Stage, table: &'a Table) -> Self {
        Self { stage, table, scenes: 0, failures: Vec::new() }
    }

    /// Returns a new share. Bob sets the variables in `first` before the folder is moved down.
    fn scene(&mut self, first: &str) -> Scene<'a> {
        let mut scene = self.stage.scene(0);
        self.scenes += 1;
        scene.set("name", &format!("{}-Okapi", self.scenes));
        // The routes that use these are closed, and their requests would block later rows.
        scene.set("trashed_share", "");
        scene.set("export", "none");
        scene.expand(&format!("{{scene}} {first} {{nested}} {{sibling}}"));
        scene
    }

    fn narrow_to(&self, scene: &mut Scene<'_>, user: &str, resource: &str) -> String {
        let limit = format!("resource=urn:scaidrive:{resource}");
        narrow(self.stage, scene, self.stage.token(user), &limit)
    }

    fn rows(&self, kind: &'a str) -> impl Iterator<Item = &'a Row> + use<'a> {
        self.table.cases.iter().filter(move |row| row.kind == kind)
    }

    /// Returns the line of this kind that covers a request.
    fn decision(&self, kind: &'a str, row: &Row) -> Option<&'a Row> {
        let path = row.url.split('?').next().unwrap_or_default();
        self.rows(kind).find(|line| {
            let is_url = match line.url.strip_suffix('*') {
                Some(prefix) => row.url.starts_with(prefix),
                None => line.url == row.url || line.url == path,
            };
            is_url && line.method.split(',').any(|it| it == "*" || it == row.method)
        })
    }

    fn is_closed(&self, row: &Row) -> bool {
        self.decision("closed", row).or(self.decision("overview", row)).is_some()
    }

    fn fail(&mut self, row: &Row, what: &str, reply: &Reply) {
        self.failures.push(format!("{row} {what}: {reply}"));
    }

    /// Sends a request, and checks the response for the secrets that the request does not name.
    fn send(&mut self, scene: &mut Scene<'_>, row: &Row, secrets: &str) -> Reply {
        let reply = scene.send(&row.sent_by(HOLDER), "narrowed");
        let sent = row.url.clone() + &["body", "header", "field"].map(|key| row.one(key)).concat();
        let (sent, text) = (scene.expand(&sent).to_lowercase(), reply.text().to_lowercase());
        for secret in scene.expand(secrets).to_lowercase().split_whitespace() {
            if has_word(&text, secret) && !sent.contains(secret) {
                self.fail(row, &format!("reveals {secret}"), &reply);
            }
        }
        if matches!(reply.status, 500 | 502..=504) {
            self.fail(row, "fails", &reply);
        }
        reply
    }

    fn call_other_routes(&mut self, scene: &mut Scene<'_>, probes: &[Probe], secrets: &str) {
        for Probe { row, .. } in probes {
            let reply = self.send(scene, row, secrets);
            if self.decision("open", row).is_some() {
                if is_refusal(&reply) {
                    self.fail(row, "is open in narrowed.txt, but is refused", &reply);
                }
            } else if !is_refusal(&reply)
                && scene.send(&row.sent_by("visitor"), "narrowed").status != reply.status
            {
                self.fail(row, "accepts the token, but is not open in narrowed.txt", &reply);
            }
        }
    }

    /// Aims every row at the scene's folder, with a token that must not reach it.
    fn aim_outside(&mut self, scene: &mut Scene<'_>, secrets: &str, is_admin: bool) {
        let rows = self.stage.table.cases.iter().chain(self.rows("outside"));
        // These name no folder, and so address the token's own.
        let is_own = |row: &Row| {
            row.sends("auto-mkcol")
                || row.sends("folders/root/children")
                || row.one("field").contains("payroll/new.txt")
        };
        let is_for_admin = |row: &Row| row.sends("{vault}") || row.sends("ibis");
        for row in rows.filter(|row| takes_token(row) && !is_own(row)) {
            if is_for_admin(row) && !is_admin {
                continue;
            }
            let reply = self.send(scene, row, secrets);
            if is_success(row, &reply) {
                self.fail(row, "succeeds outside the folder", &reply);
            }
        }
    }

    /// Sends a row with a token for the scene's folder.
    fn aim_inside(&mut self, scene: &mut Scene<'_>, row: &Row) {
        let reply = self.send(scene, &rooted(row), SURROUNDINGS);
        let differs = self.decision("differs", row).filter(|_| row.kind != "inside");
        let (is_right, expected) = match differs {
            _ if row.kind == "leaves" => (reply.status >= 400, "leaves the folder"),
            _ if self.is_closed(row) => (is_refusal(&reply), "is closed, but is not refused"),
            Some(line) => (reply.text().contains(&line.one("shows")), "lacks its other result"),
            None => (is_success(row, &reply), "must work, or have a line in narrowed.txt"),
        };
        if !is_right {
            self.fail(row, expected, &reply);
        }
    }

    fn expect_state(&mut self, scene: &mut Scene<'_>, before: &[Value]) {
        for (old, new) in before.iter().zip(state(scene)).filter(|(old, new)| *old != new) {
            self.failures.push(format!("a request has changed {old} to {new}"));
        }
    }

    #[track_caller]
    fn finish(self) {
        assert!(self.failures.is_empty(), "{}", self.failures.join("\n"));
    }
}

/// Returns what Bob sees of all that a request could change.
fn state(scene: &mut Scene<'_>) -> Vec<Value> {
    let urls = [
        "sync/changes?share_id={share}&cursor={latest}",
        "sync/conflicts?share_id={share}",
        "shares/{share}/locks",
        "trash?share_id={share}",
        "files/{file}/comments",
        "files/{file}/versions",
        "uploads/{upload}",
        "uploads/{undeclared_upload}",
        "external/links?share_id={share}",
        "permissions/acl/file/{file}",
    ];
    let mut state = Vec::from(urls.map(|url| call(scene, "bob", ("GET", url), "")));
    state[0] = state[0]["changes"].take();
    state
}

#[test]
fn a_folder_token_reads_changes_and_names_nothing_outside_its_folder() {
    let (stage, table, probes) = start();
    let mut trial = Trial::new(&stage, &table);
    let mut scene = trial.scene("{restore} {file_number} {image_number} {link_number}");
    for row in stage.table.cases.iter().filter(|row| takes_token(row)) {
        scene.prepare(row);
    }
    scene.expand("{root_member} {sandbox} {link_id} {editor}");
    wait_for_index(&stage);
    let secrets = format!("{SURROUNDINGS} {CONTENTS}");
    let before = state(&mut scene);
    trial.narrow_to(&mut scene, "bob", "{sandbox}");
    let list = r#"{"jsonrpc": "2.0", "id": 1, "method": "tools/list"}"#;
    let tools = call(&mut scene, HOLDER, ("POST", "/mcp"), list);
    for tool in tools["result"]["tools"].as_array().expect("a list") {
        let name = tool["name"].to_string();
        let mut rows = stage.table.cases.iter().chain(trial.rows("outside"));
        assert!(rows.any(|row| row.sends(&name)), "the tool {name} needs a row in narrowed.txt");
    }
    trial.aim_outside(&mut scene, &secrets, false);
    trial.call_other_routes(&mut scene, &probes, &secrets);
    trial.expect_state(&mut scene, &before);

    // Only an administrator's override could read this file in the token's folder.
    scene.expand("{closed_vault}");
    wait_for_index(&stage);
    let (secrets, before) = (format!("{secrets} ibis"), state(&mut scene));
    trial.narrow_to(&mut scene, "root", "{sandbox}");
    trial.aim_outside(&mut scene, &secrets, true);
    trial.call_other_routes(&mut scene, &probes, &secrets);
    trial.expect_state(&mut scene, &before);
    trial.finish();
}

#[test]
fn a_folder_token_works_inside_its_folder() {
    let (stage, table, probes) = start();
    let mut trial = Trial::new(&stage, &table);
    let rows = stage.table.cases.iter().chain(trial.rows("inside")).chain(trial.rows("leaves"));
    let (writes, others): (Vec<&Row>, Vec<&Row>) =
        rows.filter(|row| takes_token(row)).partition(|row| row.writes() && !trial.is_closed(row));

    let mut scene = trial.scene("{file_number} {image_number} {link_number} {favorite} {editor}");
    scene.expand("{link_id}");
    trial.narrow_to(&mut scene, "bob", "{folder}");
    (scene.caller, scene.is_lenient) = (HOLDER, true);
    wait_for_index(&stage);
    trial.call_other_routes(&mut scene, &probes, SURROUNDINGS);
    for row in others {
        trial.aim_inside(&mut scene, row);
    }
    for row in writes {
        let mut scene = trial.scene("");
        trial.narrow_to(&mut scene, "bob", "{folder}");
        scene.caller = HOLDER;
        trial.aim_inside(&mut scene, row);
    }
    trial.finish();
}

#[test]
fn a_token_without_a_folder_lists_shares_but_cannot_use_the_account() {
    let (stage, table, probes) = start();
    let mut trial = Trial::new(&stage, &table);
    let mut scene = trial.scene("{link_number} {root_member} {editor}");
    narrow(&stage, &mut scene, stage.token("root"), "permissions=READ");
    (scene.caller, scene.is_lenient) = (HOLDER, true);
    trial.call_other_routes(&mut scene, &probes, "");
    for row in stage.table.cases.iter().filter(|row| takes_token(row)) {
        if trial.is_closed(row) {
            let reply = trial.send(&mut scene, row, "");
            if is_refusal(&reply) != trial.decision("closed", row).is_some() {
                trial.fail(row, "does not match its line in narrowed.txt", &reply);
            }
        }
    }
    // An administrator's own list would also have the shares of others.
    let shares = call(&mut scene, HOLDER, ("GET", "shares"), "");
    let names = shares["shares"].as_array().expect("a list").iter().map(|share| &share["name"]);
    assert_eq!(names.collect::<Vec<_>>(), ["root@example.org", "1-Okapi"]);
    let write = request(HOLDER, ("PUT", "files/{file}/content"), &[("body", "abc")]);
    assert_eq!(scene.send(&write, "narrowed").status, 403);
    trial.finish();
}
