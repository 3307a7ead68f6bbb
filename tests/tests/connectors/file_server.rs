//! `scaidrive import file-server`, with a real Samba and OpenLDAP, against what `smbclient` may do.
//!
//! `SCAIDRIVE_TEST_FILE_SERVER_FILES` names a directory of real files. Its subfolders are spread
//! over 30 folders with their own ACLs, and the test then prints times and memory.

#![expect(clippy::print_stdout, reason = "the figures of a run with real files")]
#![expect(clippy::unwrap_used, reason = "a failed set-up fails the test at its line")]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

use serde_json::{Value, json};
use tests::{Client, Ran, Server, wait};
use tests_remote::{Ace, Samba};

use super::directory::Slapd;
use super::permissions::rights;
use super::{ADMIN, Admin, Connector, SMB, list, local_tree, node, put_unix, text, unix_server};

const UNKNOWN: &str = "S-1-5-21-9-9-9-1001";
const ACCOUNTS: &str = "--accounts=accounts.csv";
/// Bob may read it, but not the folder above it.
const NARROWED: &str = "closed/open";

struct Site {
    admin: Admin,
    client: Client,
    server: Server,
    samba: Samba,
    slapd: Slapd,
}

/// Returns the ACL of the folder with this number, and whether it has no other entries.
fn acl(number: usize) -> (bool, Vec<Ace>) {
    let allow = |who, mask| Ace::allow(who, mask, Ace::BOTH);
    let deny = |who, mask| Ace::deny(who, mask, Ace::BOTH);
    match number % 6 {
        0 => (true, vec![allow("fin", Ace::MODIFY)]),
        1 => (false, vec![deny("carol", Ace::FULL)]),
        2 => (false, vec![deny("eng", Ace::WRITE), allow("bob", Ace::MODIFY)]),
        3 => (true, vec![deny("fin", Ace::WRITE), allow("everyone", Ace::MODIFY)]),
        4 => (true, vec![allow("alice", Ace::FULL), allow("fin", Ace::READ)]),
        _ => (false, vec![deny(UNKNOWN, Ace::FULL), allow("fin", Ace::READ)]),
    }
}

/// Runs commands as a user, and returns all output.
fn smbclient(samba: &Samba, user: &str, folder: &Path, commands: &str) -> String {
    let script = folder.join("commands");
    fs::write(&script, commands).unwrap();
    let mut command = Command::new("smbclient");
    command.args([&format!("//127.0.0.1/{}", Samba::SHARE), "-p", &samba.port().to_string()]);
    command
        .args(["-s/dev/null", "-d1", "-U", &format!("{user}%{}", Samba::PASSWORD)])
        .current_dir(folder);
    let output = command.stdin(fs::File::open(&script).unwrap()).output().unwrap();
    fs::remove_file(script).unwrap();
    String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).replace('\\', "/")
}

fn fill(samba: &Samba, scratch: &Path, real: Option<&Path>) {
    let (owner, allow) = (samba.user(Samba::ADMIN), |who, mask| Ace::allow(who, mask, Ace::BOTH));
    let top = [Ace::allow("everyone", Ace::READ, 0), allow("eng", Ace::MODIFY)];
    owner.set_acl("", true, &top).unwrap();
    let count = if real.is_some() { 30 } else { 6 };
    let mut folders = Vec::from_iter((0..count).map(|number| (format!("d{number}"), acl(number))));
    folders.extend(
        [
            ("Incoming", (false, vec![])),
            ("closed", (true, vec![allow("alice", Ace::READ)])),
            (NARROWED, (true, vec![allow("bob", Ace::READ)])),
            (".recycle", (false, vec![])),
            ("$RECYCLE.BIN", (false, vec![])),
            ("homes", (true, vec![Ace::allow("everyone", Ace::READ, 0)])),
            ("homes/Alice", (true, vec![allow("alice", Ace::FULL), allow("carol", Ace::READ)])),
            ("homes/bob", (true, vec![allow("bob", Ace::FULL)])),
            ("homes/bob/review", (true, vec![allow("admin", Ace::FULL)])),
            ("homes/carol", (true, vec![Ace::allow("carol", Ace::FULL, 0)])),
            ("homes/leaver", (true, vec![allow("carol", Ace::FULL)])),
        ]
        .map(|(path, acl)| (path.to_owned(), acl)),
    );
    for (path, (protected, entries)) in folders {
        owner.create_folder(&path).unwrap();
        if !entries.is_empty() {
            owner.set_acl(&path, protected, &entries).unwrap();
        }
        owner.write(&format!("{path}/a.txt"), path.as_bytes()).unwrap();
    }
    owner.set_acl("homes/carol/a.txt", true, &[Ace::allow("carol", Ace::FULL, 0)]).unwrap();
    owner.write("top.txt", b"top").unwrap();
    let mut commands = "prompt\nrecurse\n".to_owned();
    for (number, entry) in real.into_iter().flat_map(|it| fs::read_dir(it).unwrap()).enumerate() {
        let (parent, name) = (real.unwrap().display(), entry.unwrap().file_name());
        commands +=
            &format!("lcd {parent}\ncd /d{}\nmput \"{}\"\n", number % count, name.display());
    }
    smbclient(samba, Samba::ADMIN, scratch, &commands);
}

impl Site {
    fn start(samba: Samba) -> Self {
        let slapd = Slapd::start();
        let server = node(&samba.path().with_file_name("node"));
        let admin = Admin::new(&server);
        let mut entries = "dn: ou=smb,dc=test\nobjectClass: organizationalUnit\n\n".to_owned();
        for user in Samba::USERS {
            entries += &format!(
                "dn: cn={user},ou=smb,dc=test\nobjectClass: inetOrgPerson\n\
                 objectClass: extensibleObject\nsn: a\nmail: {user}@example.org\nsambaSID: {}\n\n",
                Samba::sid(user)
            );
        }
        let mut accounts = format!("Quelle;Ziel\n{UNKNOWN};nobody\n");
        for (group, members) in Samba::GROUPS {
            let members =
                members.map(|user| format!("member: cn={user},ou=smb,dc=test\n")).concat();
            entries +=
                &format!("dn: cn={group},ou=smb,dc=test\nobjectClass: groupOfNames\n{members}\n");
            accounts += &format!("{};{group}\n", Samba::sid(group));
        }
        accounts += &format!("{};Root <{ADMIN}>\n", Samba::sid(Samba::ADMIN));
        slapd.modify(&entries);
        let settings = json!({
            "type": "ldap", "url": slapd.urls[0], "base_dn": "ou=smb,dc=test", "password": "secret",
            "bind_dn": "cn=sync,dc=test", "ca_certificate": slapd.read("cert.pem"),
        });
        admin.call(200, "PUT", "/admin/directory", settings);
        wait("the sync ends", || admin.get("/admin/directory")["status"] != "syncing");
        let client = Client::new(&server, ADMIN);
        fs::write(client.path("accounts.csv"), accounts).unwrap();
        Self { admin, client, server, samba, slapd }
    }

    /// Runs a pass that must end with this exit code, and returns its output and its report.
    #[track_caller]
    fn pass(&self, client: &Client, password: Option<&str>, flags: &[&str], code: i32) -> String {
        let address = format!("//127.0.0.1:{}/{}", self.samba.port(), Samba::SHARE);
        let mut command = client.command(&["import", "file-server", &address, "--user=admin"]);
        // Later passes remember it.
        command.args(password.map(|_| "--homes=homes/*")).arg("--report=out").args(flags);
        command.args(password.map(|_| "--password-stdin")).stdin(Stdio::piped());
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        drop(child.stdin.take().unwrap().write_all(password.unwrap_or_default().as_bytes()));
        let output = child.wait_with_output().unwrap();
        let report = fs::read(client.path("out/report.csv")).unwrap_or_default();
        let all = String::from_utf8([output.stdout, output.stderr, report].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{all}");
        all
    }

    fn share(&self, name: &str) -> Option<Connector> {
        let shares = self.admin.get("/shares?limit=100");
        let share = list(&shares["shares"]).iter().find(|share| share["name"] == name)?;
        Some(Connector { path: String::new(), share: text(&share["id"]).to_owned() })
    }

    /// Returns the files in ScaiDrive, by their paths at the source.
    fn files(&self, share: &str, (here, there): (&str, &str)) -> BTreeMap<String, Value> {
        let items = self.admin.items(&self.share(share).expect("the share")).into_iter();
        let files = items.filter(|(_, item)| item.get("version_id").is_some());
        files.map(|(path, item)| (format!("{there}{}", &path[here.len()..]), item)).collect()
    }

    /// Returns where a user's access differs from that of `smbclient`, which must be wider. With
    /// `writes`, it empties the files that the user may write.
    fn narrowings(&self, files: &BTreeMap<String, Value>, writes: bool) -> Vec<String> {
        let mut narrowed = Vec::new();
        fs::write(self.client.path("empty"), "").unwrap();
        for user in Samba::USERS {
            let id =
                self.admin.get(&format!("/admin/users?search={user}@"))["users"][0]["id"].clone();
            let done = |command: &dyn Fn(&String) -> String, [start, end]: [&str; 2]| {
                let commands = String::from_iter(files.keys().map(command));
                let output = smbclient(&self.samba, user, self.client.home(), &commands);
                let path =
                    |line: &str| Some(line.split_once(start)?.1.rsplit_once(end)?.0.to_owned());
                BTreeSet::from_iter(output.lines().filter_map(path))
            };
            let read =
                done(&|path| format!("get \"{path}\" /dev/null\n"), ["getting file /", " of size"]);
            let put = |path: &String| format!("put empty \"{path}\"\n");
            let written = writes.then(|| done(&put, ["putting file empty as /", " ("]));
            assert!(!read.is_empty() && written.as_ref().is_none_or(|it| !it.is_empty()), "{user}");
            for (path, file) in files {
                let ours = rights(&self.admin, file, text(&id));
                // Samba lets no user overwrite a hidden file in this way.
                let is_hidden = path.rsplit('/').next().is_some_and(|name| name.starts_with('.'));
                let written = written.as_ref().filter(|_| !is_hidden);
                let was_written = |all: &BTreeSet<String>| {
                    all.range(path.clone()..)
                        .next()
                        .is_some_and(|it| it == path || it.starts_with(&format!("{path} (")))
                };
                let theirs = (read.contains(path), written.map_or(ours.1, was_written));
                assert!(
                    ours.0 <= theirs.0 && ours.1 <= theirs.1,
                    "{user} gains {ours:?} at {path}"
                );
                narrowed.extend((ours != theirs).then(|| format!("{user} {path}")));
            }
        }
        narrowed
    }

    fn print_speed(&self, ours: f64) {
        let status = fs::read_to_string(format!("/proc/{}/status", self.server.pid())).unwrap();
        let memory = status.lines().find(|line| line.starts_with("VmHWM")).unwrap().to_owned();
        // Another node, so that it does not have the content yet.
        let other = node(&self.client.path("other node"));
        let client = Client::new(&other, "peer@example.org");
        client.run(&["share", "create", "Copy"]);
        fs::create_dir(client.path("copy")).unwrap();
        let start = Instant::now();
        smbclient(&self.samba, Samba::ADMIN, &client.path("copy"), "prompt\nrecurse\nmget *\n");
        let copied = start.elapsed().as_secs_f64();
        let put = Ran::of(&mut client.command(&["put", "-r", "copy", "Copy:/"]));
        let both = start.elapsed().as_secs_f64();
        assert_eq!(put.code, Some(0), "{put:?}");
        println!(
            "import: {ours:.1} s; smbclient: {copied:.1} s, with put -r {both:.1} s; {memory}"
        );
    }
}

#[track_caller]
fn assert_reported(report: &str, lines: &[&str]) {
    for line in lines {
        assert!(report.contains(line), "no '{line}' in {report}");
    }
}

#[test]
fn a_file_server_moves_in_with_its_permissions_and_homes() {
    let real = std::env::var_os("SCAIDRIVE_TEST_FILE_SERVER_FILES");
    let site = Site::start(Samba::start());
    fill(&site.samba, site.client.home(), real.as_ref().map(Path::new));
    let (client, password) = (&site.client, Some(Samba::PASSWORD));
    site.pass(client, None, &[], 2);
    site.pass(client, Some("wrong"), &[], 1);
    let report = site.pass(client, password, &["--dry-run"], 1);
    assert_reported(&report, &["left_behind,.recycle,", "left_behind,$RECYCLE.BIN,"]);
    assert!(report.lines().any(|it| it.starts_with("failed,d") && it.contains(UNKNOWN)));
    assert!(fs::read_to_string(client.path("out/unmapped.csv")).unwrap().contains(UNKNOWN));
    assert!(site.share("data").is_none() && site.admin.get(SMB)["total"] == 0);

    let start = Instant::now();
    let report = site.pass(client, password, &[ACCOUNTS], 0);
    real.iter().for_each(|_| site.print_speed(start.elapsed().as_secs_f64()));
    let lines =
        [&format!("access_lost,{NARROWED},"), "changed,homes/bob,", "changed,homes/leaver,"];
    assert_reported(&report, &lines);
    assert_reported(&report, &["access_lost,homes/Alice,", "personal share of alice@"]);
    let narrowed = format!("bob {NARROWED}/a.txt");
    assert_eq!(site.narrowings(&site.files("data", ("Incoming/", "")), false), [&*narrowed]);

    // Another computer continues. The connection does not end while a file cannot be imported.
    let (other, owner) = (Client::new(&site.server, ADMIN), site.samba.user(Samba::ADMIN));
    owner.rename("d0/a.txt", "d0/b.txt").unwrap();
    owner.set_acl("d0/b.txt", true, &[Ace::allow("carol", Ace::READ, 0)]).unwrap();
    std::os::unix::fs::symlink("d1", site.samba.path().join("link")).unwrap();
    assert_reported(&site.pass(&other, None, &["--last"], 1), &["failed,link,", "has not ended"]);
    let report = site.pass(&other, None, &["--last", "--exclude=/link"], 0);
    assert_reported(&report, &["left_behind,link,", "The connection has ended."]);
    assert_eq!(site.admin.get(SMB)["total"], 0);
    site.pass(client, password, &[], 5);

    let mut files = site.files("data", ("", ""));
    files.extend(site.files("alice", ("", "homes/Alice/")));
    files.extend(site.files("carol", ("", "homes/carol/")));
    let mut expected = local_tree(&site.samba.path());
    let is_left =
        |path: &str| [".recycle/", "$RECYCLE.BIN/", "link/"].iter().any(|it| path.starts_with(it));
    expected.retain(|path, sum| !sum.is_empty() && !is_left(path));
    let sums =
        files.iter().map(|(path, file)| (path.clone(), text(&file["checksum_sha256"]).to_owned()));
    assert_eq!(BTreeMap::from_iter(sums), expected);
    assert_eq!(site.narrowings(&files, true), [&narrowed, "carol homes/Alice/a.txt"]);
    println!("{} files were compared for each user", files.len());

    // The top of the share has the permissions of the top of the source.
    let [alice, bob] =
        ["alice", "bob"].map(|it| Client::new(&site.server, &format!("{it}@example.org")));
    assert_eq!(files["homes/Alice/a.txt"]["owner_id"], alice.json(&["whoami"])["id"]);
    assert!(bob.run(&["shares"]).output.contains("data"));
    assert_eq!(bob.run(&["cat", "data:/d2/a.txt"]).output, "d2");
    assert_ne!(bob.try_run(&["mkdir", "data:/new"]).code, Some(0));
    alice.run(&["mkdir", "data:/new"]);
    client.run(&["acl", "set", "data:/new", "bob@example.org", "read"]);
}

#[test]
fn a_unix_folder_guards_its_contents_after_the_move_needs_root() {
    let site = Site::start(unix_server());
    put_unix(&site.samba, "", "admin", 0o755);
    for (path, owner, mode) in [
        ("eng", "admin", 0o2770),
        ("eng/team.txt", "carol", 0o664),
        ("eng/own.txt", "carol", 0o644),
        ("eng/private.txt", "alice", 0o600),
        ("eng/sub", "carol", 0o2775),
        ("eng/sub/deep.txt", "carol", 0o664),
        ("eng/boss", "alice", 0o700),
        ("fin", "admin", 0o750),
        ("fin/both", "admin", 0o750),
        ("fin/both/a.txt", "admin", 0o644),
        ("open", "admin", 0o777),
        ("open/draft.txt", "alice", 0o666),
        ("homes", "admin", 0o755),
        ("homes/bob", "bob", 0o700),
        ("homes/bob/a.txt", "bob", 0o600),
    ] {
        put_unix(&site.samba, path, owner, mode);
    }
    let root = site.samba.path();
    std::os::unix::fs::chown(root.join("fin"), None, Some(Samba::unix_id("fin"))).unwrap();
    std::os::unix::fs::symlink("open/draft.txt", root.join("link.txt")).unwrap();
    let flags = [ACCOUNTS, "--exclude=/link.txt", "--last"];
    let report = site.pass(&site.client, Some(Samba::PASSWORD), &flags, 0);
    assert_reported(&report, &["left_behind,link.txt,", "changed,fin/both,", "share of bob@"]);
    let mut files = site.files("data", ("", ""));
    files.extend(site.files("bob", ("", "homes/bob/")));
    assert_eq!((files.len(), site.narrowings(&files, true)), (7, vec![]));

    let [alice, bob, carol] =
        Samba::USERS.map(|it| Client::new(&site.server, &format!("{it}@example.org")));
    let reads =
        |who: &Client, path: &str| who.try_run(&["cat", &format!("data:/{path}")]).code == Some(0);
    fs::write(alice.path("new.txt"), "new").unwrap();
    alice.run(&["put", "new.txt", "data:/eng/new.txt"]);
    alice.run(&["mv", "data:/open/draft.txt", "data:/eng/boss/draft.txt"]);
    assert!(reads(&carol, "eng/new.txt") && !reads(&carol, "eng/boss/draft.txt"));
    let contents = ["eng/team.txt", "eng/own.txt", "eng/sub/deep.txt", "eng/private.txt"];
    site.client.run(&["acl", "set", "data:/eng", "bob@example.org", "read"]);
    assert_eq!(contents.map(|path| reads(&bob, path)), [true, true, true, false]);

    assert!(reads(&carol, "fin/both/a.txt"));
    site.slapd.modify(
        "dn: cn=eng,ou=smb,dc=test\nchangetype: modify\ndelete: member\n\
         member: cn=carol,ou=smb,dc=test\n",
    );
    site.client.run(&["directory", "sync"]);
    assert_eq!(contents.map(|path| reads(&carol, path)), [false; 4]);
    assert!(!reads(&carol, "fin/both/a.txt"));
    let own = format!("/files/{}", text(&files["eng/own.txt"]["id"]));
    fs::write(carol.path("late.txt"), "late").unwrap();
    assert_ne!(carol.try_run(&["put", "late.txt", "data:/eng/own.txt"]).code, Some(0));
    assert_eq!(site.admin.get(&own)["version_id"], files["eng/own.txt"]["version_id"]);
}

#[test]
fn work_between_passes_stays_open_and_a_dry_run_changes_no_option() {
    let site = Site::start(Samba::start());
    let (owner, password) = (site.samba.user(Samba::ADMIN), Some(Samba::PASSWORD));
    owner.set_acl("", true, &[Ace::allow("everyone", Ace::MODIFY, Ace::BOTH)]).unwrap();
    for folder in ["homes", "gone", "old", "archive", "secret"] {
        owner.create_folder(folder).unwrap();
        owner.write(&format!("{folder}/a.txt"), folder.as_bytes()).unwrap();
    }
    owner.set_acl("secret", true, &[Ace::allow(UNKNOWN, Ace::READ, Ace::BOTH)]).unwrap();
    site.pass(&site.client, password, &[ACCOUNTS], 0);
    let bob = Client::new(&site.server, "bob@example.org");
    let share = site.share("data").unwrap().share;
    let at = |path: &str| format!("{share}:/Incoming/{path}");
    fs::write(bob.path("work"), "work").unwrap();
    bob.run(&["mv", &at("old"), &at("renamed")]);
    bob.run(&["put", "work", &at("renamed/a.txt")]);
    bob.run(&["put", "work", &at("gone/new.txt")]);
    fs::remove_dir_all(site.samba.path().join("gone")).unwrap();

    fs::write(site.client.path("wide.csv"), format!("source,target\n{UNKNOWN},everyone")).unwrap();
    site.pass(&site.client, password, &["--dry-run", "--accounts=wide.csv"], 0);
    site.pass(&site.client, None, &["--exclude=/archive", "--exclude=/old"], 0);
    let report = site.pass(&site.client, None, &["--last", "--include=/old"], 0);
    assert_reported(&report, &["access_lost,archive,", "changed,renamed,"]);
    let read = |path: &str| bob.try_run(&["cat", &format!("data:/{path}")]).output;
    let paths = ["renamed/a.txt", "gone/new.txt", "old/a.txt", "archive/a.txt", "secret/a.txt"];
    assert_eq!(paths.map(read), ["work", "work", "old", "", ""]);
    site.client.run(&["acl", "remove", "data:/archive", "everyone", "--deny"]);
    assert_eq!(read("archive/a.txt"), "archive");
}
