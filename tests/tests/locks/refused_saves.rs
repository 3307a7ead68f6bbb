//! An editor's work is kept whatever happens to the file, and stays as restricted as the file.

use std::fmt::Write;
use std::fs;

use serde_json::{Value, json};
use tempfile::TempDir;
use tests::{Client, Server, Start, wait};

use super::editor::FakeEditor;
use super::products::{LOCK, Product, Reaction, Session};
use super::{Reply, Team, call, text};
use crate::clock::start_with_clock_file;

/// Bob edits documents of Ann's. Cleo is a member who is denied all of them.
struct Office {
    server: Server,
    editor: FakeEditor,
    team: Team,
    cleo: Client,
    _home: TempDir,
}

/// What happens while a document is open.
#[derive(Debug, Clone, Copy)]
enum Event {
    ChangedByLockHolder,
    ChangedAfterLockEnded,
    LockedByOtherSession,
    LockedByOtherUser,
    Trashed,
    Purged,
    MadeReadOnly,
    ShareFull,
}

impl Office {
    fn start() -> Self {
        Self::start_with(|start| start.ready())
    }

    fn start_with(ready: impl FnOnce(Start) -> Server) -> Self {
        let (home, editor) = (tempfile::tempdir().expect("a folder"), FakeEditor::start(false));
        let server = ready(Start { environment: vec![editor.setting()], ..Start::at(home.path()) });
        let (team, cleo) = (Team::create(&server), Client::new(&server, "cleo@example.com"));
        team.ann.run(&["share", "add", "Team", "cleo@example.com"]);
        Self { server, editor, team, cleo, _home: home }
    }

    fn api(&self, user: &Client, method: &str, path: &str, body: &str) -> Reply {
        call(user, method, &format!("{}/api/v1{path}", self.server.url), body)
    }

    /// Creates a document, and returns its id and Bob's session.
    fn open(&self, product: Product, name: &str) -> (String, Session<'_>) {
        let (ann, path) = (&self.team.ann, format!("Team:/{name}"));
        put(ann, name, "first");
        ann.run(&["acl", "set", &path, "cleo@example.com", "read", "--deny"]);
        let id = text(&ann.json(&["stat", &path])["id"]);
        let document = self.editor.open(&self.team.bob, &self.server.url, &id);
        (id, Session::load(product, document))
    }

    fn cause(&self, event: Event, (id, name): (&str, &str), session: &Session<'_>) {
        let (ann, path) = (&self.team.ann, format!("Team:/{name}"));
        if !matches!(event, Event::ChangedByLockHolder | Event::MadeReadOnly | Event::ShareFull) {
            session.document.operate("UNLOCK", LOCK).expect(200);
        }
        match event {
            Event::ChangedByLockHolder => put(&self.team.bob, name, "outside"),
            Event::ChangedAfterLockEnded => put(ann, name, "outside"),
            Event::LockedByOtherSession => drop(session.document.operate("LOCK", "b").expect(200)),
            Event::LockedByOtherUser => drop(ann.run(&["lock", &path])),
            Event::Trashed => drop(ann.run(&["rm", &path])),
            Event::Purged => {
                ann.run(&["rm", &path]);
                self.api(ann, "DELETE", &format!("/trash/file/{id}"), "").expect(204);
            }
            Event::MadeReadOnly => {
                drop(ann.run(&["acl", "set", &path, "bob@example.com", "write", "--deny"]))
            }
            Event::ShareFull => {
                drop(self.server.command(&["quota", "set", "share", &self.team.share, "1"]))
            }
        }
    }

    fn conflicts(&self, user: &Client) -> Vec<Value> {
        let list = self.api(user, "GET", "/sync/conflicts", "").expect(200).json();
        list["conflicts"].as_array().expect("a list").clone()
    }

    /// Checks that Bob finds the content under its name in his newest conflict, and Cleo does not.
    fn check_kept(&self, name: &str, content: &str) -> String {
        let bob = &self.team.bob;
        let conflict = self.conflicts(bob).into_iter().next().expect("a conflict");
        let (item, path) =
            (text(&conflict["resource_id"]), format!("/sync/conflicts/{}", text(&conflict["id"])));
        let names = self.api(bob, "POST", "/names", &json!({"ids": [item]}).to_string()).json();
        assert_eq!(names["names"][&item], name);
        let download = |user| self.api(user, "GET", &format!("{path}/content"), "");
        assert!(download(bob).expect(200).body == content, "{name}");
        download(&self.cleo).expect(404);
        path
    }

    fn check_counters(self) {
        let start = self.server.kill();
        assert_eq!(start.ready().stop(), Some(0));
        let checked = start.form(&["check"]);
        assert_eq!(checked.code, Some(0), "{checked:?}");
    }
}

fn put(user: &Client, name: &str, content: &str) {
    fs::write(user.path(name), content).expect("written");
    user.run(&["put", name, "Team:/"]);
}

#[test]
fn a_save_that_cannot_become_a_version_becomes_one_conflict() {
    let office = Office::start();
    let cases = [
        (Event::ChangedByLockHolder, Reaction::AsksUser),
        (Event::ChangedAfterLockEnded, Reaction::AsksUser),
        (Event::LockedByOtherSession, Reaction::ShowsError),
        (Event::LockedByOtherUser, Reaction::ShowsError),
        (Event::Trashed, Reaction::ShowsError),
        (Event::Purged, Reaction::ShowsError),
        (Event::MadeReadOnly, Reaction::ShowsError),
        (Event::ShareFull, Reaction::ShowsError),
    ];
    let mut last = String::new();
    for (event, reaction) in cases {
        let name = format!("{event:?}.odt");
        let (id, mut collabora) = office.open(Product::Collabora, &name);
        let mut onlyoffice = Session::load(Product::OnlyOffice, collabora.document.clone());
        office.cause(event, (&id, &name), &collabora);
        let current = || office.team.ann.try_run(&["cat", &format!("Team:/{name}")]).output;
        let before = current();
        assert_eq!(onlyoffice.save("one", true), Reaction::Done, "{event:?}");
        office.check_kept(&name, "one");
        for is_exit in [false, true] {
            assert_eq!(collabora.save("two", is_exit), reaction, "{event:?}");
        }
        last = office.check_kept(&name, "two");
        assert_eq!(current(), before, "{event:?}");
    }
    let bob = &office.team.bob;
    assert_eq!(office.conflicts(bob).len(), 2 * cases.len());
    office.api(bob, "POST", &format!("{last}/resolve?resolution=CLIENT_WINS"), "").expect(200);
    let recent = office.api(bob, "GET", "/users/me/recent", "").body;
    assert!(recent.contains("ShareFull (conflict of"), "{recent}");
    office.check_counters();
}

#[test]
fn content_with_a_paged_manifest_is_saved_and_kept() {
    let office = Office::start();
    let (id, mut session) = office.open(Product::OnlyOffice, "large.odt");
    // More than 128 chunks, of which few differ.
    let mut block = String::new();
    for number in 0..150_000 {
        write!(block, "{number} ").expect("memory can be written");
    }
    let content = block.repeat(48);
    assert_eq!(session.save(&content, false), Reaction::Done);
    let manifest = office.api(&office.team.bob, "GET", &format!("/files/{id}/manifest"), "").json();
    assert!(manifest["chunks"].as_array().expect("chunks").len() > 128);
    office.cause(Event::ShareFull, (&id, "large.odt"), &session);
    assert_eq!(session.save(&content[1..], true), Reaction::Done);
    office.check_kept("large.odt", &content[1..]);
    office.check_counters();
}

#[test]
fn a_save_needs_no_lock_if_it_overwrites_nothing_unseen() {
    let office = Office::start();
    let (_, mut session) = office.open(Product::Collabora, "a.odt");
    session.document.operate("UNLOCK", LOCK).expect(200);
    for content in ["second", "third"] {
        assert_eq!(session.save(content, false), Reaction::Done);
        assert_eq!(office.team.content("a.odt"), content);
    }
    put(&office.team.ann, "a.odt", "outside");
    assert_eq!(session.save("fourth", false), Reaction::AsksUser);
    assert_eq!(session.overwrite("fourth"), Reaction::Done);
    assert_eq!(office.team.content("a.odt"), "fourth");
}

#[test]
fn collabora_asks_before_it_overwrites_after_an_export_or_a_timeout() {
    let office = Office::start();
    let (_, mut session) = office.open(Product::Collabora, "a.odt");
    for steps in [
        "change export asks asks overwrite",
        "export saves export change asks overwrite",
        "timeout saves timeout change asks change asks overwrite",
    ] {
        for (index, step) in steps.split(' ').enumerate() {
            let content = &format!("step {index} of {steps}");
            match step {
                "change" => put(&office.team.bob, "a.odt", content),
                "export" => session.export(),
                "timeout" => session.time_out(),
                "asks" => assert_eq!(session.save(content, false), Reaction::AsksUser, "{content}"),
                "saves" => assert_eq!(session.save(content, false), Reaction::Done, "{content}"),
                _ => assert_eq!(session.overwrite(content), Reaction::Done, "{content}"),
            }
        }
    }
}

#[test]
fn a_save_without_a_timestamp_overwrites_no_outside_change() {
    let office = Office::start();
    let (id, mut collabora) = office.open(Product::Collabora, "a.odt");
    let document = collabora.document.clone();
    for content in ["second", "third"] {
        document.put(LOCK, content, &[]).expect(200);
    }
    put(&office.team.bob, "a.odt", "outside");
    for content in ["fourth", "fifth"] {
        document.put(LOCK, content, &[]).expect(409);
        office.check_kept("a.odt", content);
        // A viewer, or another server, loads the new version.
        document.request("GET", "/contents", &[], "").expect(200);
    }
    collabora.time_out();
    assert_eq!(collabora.save("sixth", false), Reaction::AsksUser);
    assert_eq!(office.team.content("a.odt"), "outside");

    document.operate("UNLOCK", LOCK).expect(200);
    let document = office.editor.open(&office.team.bob, &office.server.url, &id);
    document.operate("LOCK", LOCK).expect(200);
    document.request("GET", "/contents", &[], "").expect(200);
    document.put(LOCK, "reopened", &[]).expect(200);
}

#[test]
fn a_viewer_hides_no_outside_change_from_a_session_whose_lock_has_ended() {
    let office = Office::start();
    for (how, is_changed) in
        ["plain", "timeout", "export"].into_iter().flat_map(|it| [(it, true), (it, false)])
    {
        let name = format!("{how}-{is_changed}.odt");
        let (id, mut session) = office.open(Product::Collabora, &name);
        assert_eq!(session.save("own", false), Reaction::Done);
        session.document.operate("UNLOCK", LOCK).expect(200);
        if is_changed {
            put(&office.team.ann, &name, "outside");
        }
        let viewer = office.editor.open(&office.team.ann, &office.server.url, &id);
        viewer.request("GET", "/contents", &[], "").expect(200);
        session.document.operate("LOCK", LOCK).expect(200);
        let is_saved = if how == "plain" {
            session.document.put(LOCK, "later", &[]).status == 200
        } else {
            if how == "export" {
                session.export()
            } else {
                session.time_out()
            }
            session.save("later", false) == Reaction::Done
        };
        assert_eq!(is_saved, !is_changed, "{name}");
        assert_eq!(office.team.content(&name), if is_changed { "outside" } else { "later" });
        if is_changed {
            office.check_kept(&name, "later");
        }
    }
}

#[test]
fn an_expired_token_finishes_its_session_and_reads_nothing() {
    let clock = tempfile::NamedTempFile::new().expect("a file");
    let set_clock = |time: &str| fs::write(clock.path(), time).expect("written");
    set_clock("+0");
    let mut office = Office::start_with(|start| start_with_clock_file(start, clock.path()));
    let (_, mut locked) = office.open(Product::Collabora, "locked.odt");
    let (_, mut unlocked) = office.open(Product::OnlyOffice, "unlocked.odt");
    let document = locked.document.clone();
    set_clock("+590m");
    wait("the lock ends", || document.operate("REFRESH_LOCK", LOCK).status == 409);
    document.operate("LOCK", LOCK).expect(200);
    set_clock("+605m");
    wait("the token expires", || document.request("GET", "", &[], "").status == 401);

    document.request("GET", "/contents", &[], "").expect(401);
    document.operate("GET_LOCK", LOCK).expect(401);
    document.save_as(&[("x-wopi-suggestedtarget", ".pdf")], "pdf").expect(401);
    document.operate("REFRESH_LOCK", LOCK).expect(200);
    assert_eq!(locked.save("late", false), Reaction::Done);
    document.put("guessed", "forged", &[]).expect(409);
    document.operate("UNLOCK", LOCK).expect(200);
    document.operate("LOCK", LOCK).expect(409);
    assert_eq!(unlocked.save("last", true), Reaction::Done);
    set_clock("+8d");
    wait("the grace ends", || document.operate("UNLOCK", LOCK).status == 401);
    document.put(LOCK, "too late", &[]).expect(401);

    // The users' own tokens have expired too.
    [office.team.ann, office.team.bob, office.cleo] = ["ann", "bob", "cleo"]
        .map(|name| Client::new(&office.server, &format!("{name}@example.com")));
    assert_eq!(office.team.content("locked.odt"), "late");
    assert_eq!(office.team.content("unlocked.odt"), "first");
    office.check_kept("unlocked.odt", "last");
}

#[test]
fn an_editor_exceeds_a_quota_once_and_stores_nothing_without_access() {
    let office = Office::start();
    let (id, session) = office.open(Product::Collabora, "a.odt");
    office.team.ann.run(&["acl", "set", "Team:/a.odt", "bob@example.com", "read", "--deny"]);
    session.document.put(LOCK, "by a co-editor", &[]).expect(404);
    let (_, session) = office.open(Product::Collabora, "b.odt");
    office.cause(Event::ShareFull, (&id, "b.odt"), &session);
    office.server.command(&["quota", "set", "user", "bob@example.com", "1"]);
    session.document.put(LOCK, "too much", &[]).expect(413);
    session.document.put(LOCK, "even more", &[]).expect(413);
    office.check_kept("b.odt", "too much");
    assert_eq!([&office.team.ann, &office.team.bob].map(|it| office.conflicts(it).len()), [0, 1]);
    office.server.command(&["user", "passwd", "bob@example.com"]);
    session.document.request("GET", "/contents", &[], "").expect(401);
    session.document.put(LOCK, "", &[]).expect(401);
    office.check_counters();
}

#[test]
fn a_copy_of_a_restricted_document_is_restricted() {
    let office = Office::start();
    let (bob, suggested) = (&office.team.bob, "x-wopi-suggestedtarget");
    let (_, mut session) = office.open(Product::Collabora, "pay.odt");
    put(bob, "old.odt", "public");
    let overwrite =
        [("x-wopi-relativetarget", "old.odt"), ("x-wopi-overwriterelativetarget", "true")];
    let mut names = Vec::new();
    for target in [&[(suggested, "other.odt")][..], &[(suggested, ".pdf")], &overwrite] {
        names.push(text(&session.document.save_as(target, "secret").expect(200).json()["Name"]));
    }
    put(bob, "pay.odt", "outside");
    assert_eq!(session.save("secret", false), Reaction::AsksUser);
    let resolve =
        format!("{}/resolve?resolution=KEEP_BOTH", office.check_kept("pay.odt", "secret"));
    office.api(bob, "POST", &resolve, "").expect(200);
    for name in names {
        assert_eq!(office.team.content(&name), "secret");
        assert_ne!(office.cleo.try_run(&["cat", &format!("Team:/{name}")]).code, Some(0), "{name}");
    }
    let lists_copy = |user: &Client| user.run(&["ls", "Team:/"]).output.contains("(conflict");
    assert!(lists_copy(bob) && !lists_copy(&office.cleo));

    let open = office.editor.open(bob, &office.server.url, &office.team.file);
    open.save_as(&[(suggested, ".pdf")], "public").expect(200);
    assert_eq!(office.cleo.run(&["cat", "Team:/docs/plan.pdf"]).output, "public");
}
