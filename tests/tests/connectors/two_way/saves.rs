//! Programs save documents at the source, and runs fall between their steps.

use std::collections::BTreeMap;
use std::fs;
use std::time::{Duration, SystemTime};

use serde_json::{Value, json};
use tests_remote::{Graph, Samba};

use crate::connectors::{
    Admin, Connector, SMB, assert_run, checksum, local_tree, node, put, route_of, text,
};

const OLD: &str = "old";
const NEW: &str = "new";

/// The steps start with `d/pay.txt`. Names are relative to `d`, or to its parent if they start with
/// `/`. Those that start with `@` are outside the connector's folder.
#[derive(Clone, Copy)]
struct Case {
    name: &'static str,
    steps: &'static str,
    /// What the document's link serves in the end.
    served: Option<&'static str>,
}

const fn case(name: &'static str, served: Option<&'static str>, steps: &'static str) -> Case {
    Case { name, steps, served }
}

const SAVES: [Case; 15] = [
    case(
        "word",
        Some(NEW),
        "put ~WRD0.tmp new; mv pay.txt ~WRL1.tmp; mv ~WRD0.tmp pay.txt; rm ~WRL1.tmp",
    ),
    case(
        "excel",
        Some(NEW),
        "put 4F2A1000 new; mv pay.txt 9C3B.tmp; mv 4F2A1000 pay.txt; rm 9C3B.tmp",
    ),
    case(
        "libreoffice",
        Some(NEW),
        "put .~lock.pay.txt# x; put lu12.tmp new; over lu12.tmp pay.txt; rm .~lock.pay.txt#",
    ),
    case("vim", Some(NEW), "mv pay.txt pay.txt~; put pay.txt new; rm pay.txt~"),
    case("late-write", Some(NEW), "mv pay.txt pay.txt~; rm pay.txt~; put pay.txt new"),
    case("hidden-backup", Some(NEW), "mv pay.txt .pay.txt~; put pay.txt new; rm .pay.txt~"),
    case("sed", Some(NEW), "put sedXk2p9Q new; over sedXk2p9Q pay.txt"),
    case("sed-bak", Some(NEW), "put sedXk2p9Q new; mv pay.txt pay.txt.bak; mv sedXk2p9Q pay.txt"),
    case("delete-first", Some(NEW), "put a.tmp new; rm pay.txt; mv a.tmp pay.txt"),
    case("abandoned", Some(OLD), "mv pay.txt ~WRL1.tmp; mv ~WRL1.tmp pay.txt"),
    case("recreated", Some(OLD), "rm pay.txt; put pay.txt old"),
    case("file-returns", Some(NEW), "mv pay.txt @f; put @f new; mv @f pay.txt"),
    case("folder-returns", Some(OLD), "mv /d @d; mv @d /d"),
    case("returns-renamed", Some(OLD), "mv /d @d; mv @d /e; mv /e /d"),
    case("returns-alone", Some(OLD), "mv /d @d; mkdir /d; mv @d/pay.txt pay.txt"),
];

const UNRELATED: [Case; 6] = [
    case("same-name", None, "rm pay.txt; put pay.txt new"),
    case("stale-drafts", None, "put a.tmp x; put .b.txt.swp x; rm pay.txt; put pay.txt new"),
    case("later-draft", None, "rm pay.txt; put a.tmp new; mv a.tmp pay.txt"),
    case("other-document", None, "put b.txt new; put a.tmp x; rm pay.txt; mv b.txt pay.txt"),
    case("other-folder", None, "mv /d @d; mkdir /d; put pay.txt new"),
    case("swapped-away", None, "mv /d @d; rm @d/pay.txt; put @d/pay.txt new; mv @d /d"),
];

/// Executes a verb with a path, and a second path or a content.
type Program<'a> = &'a dyn Fn(&str, &str, &str);

struct Document {
    case: Case,
    folder: String,
    /// The steps between each two runs.
    stages: Vec<Vec<&'static str>>,
}

/// Returns a document for each way to place runs among the steps of each save. Without a run, an
/// unrelated file cannot be distinguished from an edit, so those cases get all runs.
fn documents(is_exhaustive: bool) -> Vec<Document> {
    let mut documents = Vec::new();
    for case in SAVES.into_iter().chain(UNRELATED) {
        let steps: Vec<&str> = case.steps.split("; ").collect();
        let ways = if is_exhaustive && case.served.is_some() { 1 << (steps.len() - 1) } else { 1 };
        for skipped in 0..ways {
            let (mut stages, mut stage) = (Vec::new(), Vec::new());
            for (position, step) in steps.iter().enumerate() {
                stage.push(*step);
                if skipped & (1 << position) == 0 {
                    stages.push(std::mem::take(&mut stage));
                }
            }
            // A run that never sees the backup sees only a deletion, as in `same-name`.
            let served = case.served.filter(|_| (case.name, skipped) != ("late-write", 1));
            let case = Case { served, ..case };
            documents.push(Document { case, folder: format!("{}{skipped}", case.name), stages });
        }
    }
    documents
}

impl Document {
    fn path(&self) -> String {
        format!("{}/d/pay.txt", self.folder)
    }

    /// Contents differ between documents, so that none looks like a moved copy of another.
    fn content(&self, word: &str) -> String {
        format!("{word} {}", self.folder)
    }

    fn execute(&self, program: Program<'_>, step: &str) {
        let path = |name: &str| match name.split_at(1) {
            ("@", rest) => format!("out/{}{rest}", self.folder),
            ("/", _) => format!("in/{}{name}", self.folder).trim_end_matches('/').to_owned(),
            _ => format!("in/{}/d/{name}", self.folder),
        };
        match step.split(' ').collect::<Vec<_>>()[..] {
            ["put", name, word] => program("put", &path(name), &self.content(word)),
            [verb, from, to] => program(verb, &path(from), &path(to)),
            [verb, name] => program(verb, &path(name), ""),
            _ => panic!("{step}"),
        }
    }
}

fn create_link(admin: &Admin, connector: &Connector, file: &Value) -> String {
    let link = json!({
        "resource_type": "file", "resource_id": file["id"], "share_id": connector.share,
        "link_type": "DOWNLOAD",
    });
    let link = admin.call(201, "POST", "/external/links", link);
    format!("/external/{}/content", text(&link["token"]))
}

#[track_caller]
fn sync(admin: &Admin, connector: &Connector) {
    let run = admin.sync(connector);
    assert!(run["status"] == "succeeded" && run["pushed"] == 0 && run["conflicts"] == 0, "{run:#}");
}

/// All documents advance together, so that they share their runs.
fn check(admin: &Admin, connector: &Connector, program: Program<'_>, documents: &[Document]) {
    program("mkdir", "in", "");
    program("mkdir", "out", "");
    for document in documents {
        for step in ["mkdir /", "mkdir /d", "put pay.txt old", "put /stays.txt stays"] {
            document.execute(program, step);
        }
    }
    sync(admin, connector);
    let before = admin.items(connector);
    let link = |document: &Document| create_link(admin, connector, &before[&document.path()]);
    let links: Vec<String> = documents.iter().map(link).collect();
    for stage in 0..documents.iter().map(|it| it.stages.len()).max().unwrap_or(0) {
        for document in documents {
            let steps = document.stages.get(stage).into_iter().flatten();
            steps.for_each(|step| document.execute(program, step));
        }
        sync(admin, connector);
    }
    assert_run(&admin.sync(connector), "succeeded", &[]);
    let (after, mut wrong) = (admin.items(connector), BTreeMap::new());
    for (document, link) in documents.iter().zip(links) {
        let (path, served) = (document.path(), document.case.served);
        let words: &[&str] = match served {
            Some(NEW) => &[NEW, OLD],
            Some(_) => &[OLD],
            None => &[NEW],
        };
        let versions = words.iter().map(|word| checksum(document.content(word).as_bytes()));
        let response = admin.send("GET", &link, "text/plain", Vec::new()).expect("a response");
        assert!(matches!(response.0, 200 | 403 | 404 | 410), "{response:?}");
        let found = (
            after[&path]["id"] == before[&path]["id"],
            admin.versions(&route_of(&after[&path])).into_iter().eq(versions),
            (response.0 == 200).then_some(response.1),
        );
        if found != (served.is_some(), true, served.map(|word| document.content(word))) {
            wrong.insert(path, found);
        }
    }
    assert!(wrong.is_empty(), "same id, right versions, served: {wrong:?}");
    for (folder, is_same) in [("folder-returns0/d", true), ("other-folder0/d", false)] {
        assert_eq!(after[folder]["id"] == before[folder]["id"], is_same, "{folder}");
    }
    eprintln!("{} documents", documents.len());
}

fn check_smb(mut settings: Value, documents: &[Document]) {
    let (home, samba) = (tempfile::tempdir().expect("a directory"), Samba::start());
    let server = node(home.path());
    let (admin, user) = (Admin::new(&server), samba.user(Samba::ADMIN));
    let program = |verb: &str, path: &str, other: &str| {
        let result = match verb {
            "put" => user.write(path, other.as_bytes()),
            "mv" => user.rename(path, other),
            "over" => user.replace(path, other),
            "rm" => user.delete(path),
            _ => user.create_folder(path),
        };
        assert_eq!(result, Ok(()), "{verb} {path} {other}");
    };
    let has_patterns = settings.get("exclude_patterns").is_some();
    let is_excluded = |path: &str| path.contains("/.") || has_patterns && path.contains(".tmp");
    settings["base_path"] = json!("in");
    let connector = admin.connect(SMB, samba.connector(), settings);
    check(&admin, &connector, &program, documents);
    let mut theirs = local_tree(&samba.path().join("in"));
    theirs.retain(|path, _| !is_excluded(path));
    assert_eq!(admin.tree(&connector), theirs);
}

#[test]
fn saves_over_smb_keep_the_document_wherever_runs_fall() {
    check_smb(json!({}), &documents(true));
}

#[test]
fn saves_keep_the_document_with_imported_permissions_and_excluded_drafts() {
    let settings = json!({
        "sync_permissions": true, "sync_direction": "smb_to_scaidrive",
        "exclude_patterns": { "patterns": ["*.tmp", "*~"] },
    });
    check_smb(settings, &documents(false));
}

#[test]
fn saves_in_sharepoint_keep_the_document() {
    let (home, graph) = (tempfile::tempdir().unwrap(), Graph::start());
    let server = node(home.path());
    let admin = Admin::new(&server);
    let program = |verb: &str, path: &str, other: &str| match verb {
        "put" => graph.write(path, other.as_bytes()),
        "mv" => graph.rename(path, other),
        "over" => {
            graph.delete(other);
            graph.rename(path, other);
        }
        "rm" => graph.delete(path),
        _ => graph.create_folder(path),
    };
    let settings = json!({ "base_path": "in" });
    let connector = admin.connect("/sharepoint-connectors", graph.connector(), settings);
    check(&admin, &connector, &program, &documents(false));
}

#[test]
fn backups_of_a_restricted_document_are_restricted_and_a_reused_name_is_not() {
    let (home, samba) = (tempfile::tempdir().unwrap(), Samba::start());
    let server = node(home.path());
    let (admin, user) = (Admin::new(&server), samba.user(Samba::ADMIN));
    let (connector, bob) =
        (admin.connect(SMB, samba.connector(), json!({})), admin.add_user("bob"));
    let member = json!({ "principal_type": "user", "principal_id": bob, "role": "reader" });
    admin.call(201, "POST", &format!("/shares/{}/members", connector.share), member);
    let id = |path: &str| text(&admin.items(&connector)[path]["id"]).to_owned();
    let can_read = |path: &str| {
        let query = format!("resource_type=file&resource_id={}&principal_id={bob}", id(path));
        admin.get(&format!("/permissions/effective?{query}"))["can_read"] == true
    };
    let write = |path: &str, content: &str| {
        user.write(path, content.as_bytes()).unwrap();
        sync(&admin, &connector);
    };
    write("pay.txt", "first");
    let deny = json!({
        "principal_type": "user", "principal_id": bob, "ace_type": "deny", "permissions": ["READ"],
    });
    admin.call(201, "POST", &format!("/permissions/acl/file/{}", id("pay.txt")), deny);
    user.rename("pay.txt", "~WRL1.tmp").unwrap();
    write("pay.txt", "second");
    write("pay.txt.bak", "a copy");
    user.delete("pay.txt").unwrap();
    write("open.txt", "open");
    write("pay.txt", "unrelated");
    let readable = ["~WRL1.tmp", "pay.txt.bak", "pay.txt", "open.txt"].map(can_read);
    assert_eq!(readable, [false, false, true, true]);
}

#[test]
fn a_folder_returns_from_a_backup_unless_it_was_purged() {
    let (home, samba) = (tempfile::tempdir().unwrap(), Samba::start());
    let server = node(home.path());
    let (admin, root) = (Admin::new(&server), samba.path());
    let restore = || {
        for path in ["in/kept/sub/a", "in/kept/b", "in/purged/c"] {
            put(&root, path, path);
            let time = SystemTime::UNIX_EPOCH + Duration::from_secs(1 << 30);
            fs::File::open(root.join(path)).unwrap().set_modified(time).unwrap();
        }
    };
    restore();
    put(&root, "in/stays", "stays");
    let connector = admin.connect(SMB, samba.connector(), json!({ "base_path": "in" }));
    sync(&admin, &connector);
    let before = admin.items(&connector);
    // The originals stay on the disk, so that the copies get other inodes.
    for name in ["kept", "purged"] {
        fs::rename(root.join("in").join(name), root.join(name)).unwrap();
    }
    assert_run(&admin.sync(&connector), "succeeded", &[("deleted", 3)]);
    let purge = format!("{}?permanent=true", route_of(&before["purged"]));
    admin.call(204, "DELETE", &purge, Value::Null);
    restore();
    assert_run(&admin.sync(&connector), "succeeded", &[("moved", 4), ("pulled", 1)]);
    let after = admin.items(&connector);
    for (path, item) in before {
        assert_eq!(after[&path]["id"] == item["id"], !path.starts_with("purged"), "{path}");
    }
}
