//! The directory sync against a real OpenLDAP server, with `tests/directory/entries.ldif`.

use std::fs;
use std::net::{TcpListener, TcpStream};
use std::ops::Range;
use std::process::{Child, Command};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use tempfile::TempDir;
use tests::{Api, Client, Server, Start, TIMEOUT, free_port, wait};
use tests_remote::{Ace, Samba};

use super::{ALLOW_LOOPBACK, Admin, SMB, list, merged, node, text};
use crate::identity::call;

const DIRECTORY: &str = "/admin/directory";
const CONFIRM: &str = "/admin/directory/confirm";
const SYNC: &str = "/admin/directory/sync";
const PERSON: &str = "objectClass: inetOrgPerson\nsn: a";
const LOCKED: Option<&str> = Some("000001010000Z");

pub(crate) struct Slapd {
    child: Child,
    home: TempDir,
    /// With TLS from the start, and with StartTLS.
    pub(crate) urls: [String; 2],
}

impl Slapd {
    pub(crate) fn start() -> Self {
        (0..5).find_map(|_| Self::try_start()).expect("free ports")
    }

    fn add_users(&self, numbers: Range<u32>) {
        let entry = |n| format!("dn: cn=u{n},dc=test\n{PERSON}\nmail: u{n}@example.org\n\n");
        self.modify(&numbers.map(entry).collect::<String>());
    }

    fn delete_users(&self, numbers: Range<u32>) {
        let entry = |n| format!("dn: cn=u{n},dc=test\nchangetype: delete\n\n");
        self.modify(&numbers.map(entry).collect::<String>());
    }

    /// Returns `None` if another process has taken a port.
    pub(crate) fn try_start() -> Option<Self> {
        let home = tempfile::tempdir().expect("a folder");
        let urls = ["ldaps", "ldap"]
            .map(|scheme| format!("{scheme}://127.0.0.1:{}", free_port("127.0.0.1")));
        let log = fs::File::create(home.path().join("log")).expect("a file");
        let mut command = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/directory/slapd"));
        let child = command.arg(urls.join(" ")).current_dir(&home).stderr(log).spawn();
        let mut slapd = Self { child: child.expect("the script starts"), home, urls };
        // slapd logs its start before it listens, and listens on its URLs in order.
        let address = slapd.urls[1].replace("ldap://", "");
        wait("slapd starts or ends", || {
            (slapd.read("log").contains("slapd starting") && TcpStream::connect(&address).is_ok())
                || slapd.child.try_wait().is_ok_and(|status| status.is_some())
        });
        let log = slapd.read("log");
        assert!(log.contains("slapd starting") || log.contains("already in use"), "{log}");
        log.contains("slapd starting").then_some(slapd)
    }

    /// A frozen server accepts connections, and does not respond.
    pub(crate) fn set_frozen(&self, is_frozen: bool) {
        let signal = if is_frozen { Signal::STOP } else { Signal::CONT };
        kill_process(Pid::from_child(&self.child), signal).expect("slapd runs");
    }

    pub(crate) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.home.path().join(name)).expect("a file")
    }

    pub(crate) fn modify(&self, ldif: &str) {
        fs::write(self.home.path().join("change"), ldif).expect("a file");
        let mut command = Command::new("ldapmodify");
        command.args(["-axM", "-Dcn=admin,dc=test", "-wsecret", "-fchange", "-H", &self.urls[1]]);
        let output = command.current_dir(&self.home).output().expect("install ldap-utils");
        assert!(output.status.success(), "{output:?}");
    }

    pub(crate) fn replace(&self, name: &str, attribute: &str, value: Option<&str>) {
        let value = value.map(|value| format!("{attribute}: {value}\n")).unwrap_or_default();
        let head = format!("dn: cn={name},dc=test\nchangetype: modify");
        self.modify(&format!("{head}\nreplace: {attribute}\n{value}"));
    }
}

impl Drop for Slapd {
    fn drop(&mut self) {
        let _ = (self.child.kill(), self.child.wait());
    }
}

struct Site {
    admin: Admin,
    server: Server,
    slapd: Slapd,
}

impl Site {
    fn start() -> Self {
        let slapd = Slapd::start();
        let server = node(slapd.home.path());
        server.command(&["user", "add", "operator@example.org", "--role", "super_admin"]);
        Self { admin: Admin::new(&server), server, slapd }
    }

    fn settings(&self, changes: &Value) -> Value {
        let settings = json!({
            "type": "ldap", "url": self.slapd.urls[0], "base_dn": "dc=test",
            "bind_dn": "cn=sync,dc=test", "password": "secret",
            "ca_certificate": self.slapd.read("cert.pem"),
        });
        merged(settings, changes)
    }

    /// Returns the sync that the schedule starts.
    fn configure(&self, changes: Value) -> Value {
        self.admin.call(200, "PUT", DIRECTORY, self.settings(&changes));
        self.last_run()
    }

    fn sync(&self, mode: &str) -> Value {
        self.admin.call(202, "POST", SYNC, json!({ "mode": mode }));
        self.last_run()
    }

    fn last_run(&self) -> Value {
        wait("the sync ends", || self.admin.get(DIRECTORY)["status"] != "syncing");
        self.admin.get(DIRECTORY)["last_run"].clone()
    }

    fn user(&self, name: &str) -> Value {
        self.admin.get(&format!("/admin/users?search={name}@example.org"))["users"][0].clone()
    }

    fn user_path(&self, name: &str) -> String {
        format!("/admin/users/{}", text(&self.user(name)["id"]))
    }

    fn suspended(&self) -> Value {
        self.admin.get("/admin/users?status=suspended")["total"].clone()
    }

    fn changes(&self, list: &str) -> Value {
        self.admin.get(&format!("{DIRECTORY}/changes?list={list}"))
    }

    fn confirm(&self, list: &Value) -> Value {
        self.admin.call(202, "POST", CONFIRM, json!({ "list_id": list["list_id"] }));
        self.last_run()
    }

    fn statuses(&self) -> [Value; 3] {
        ["ann", "bob", "zoe"].map(|name| self.user(name)["status"].clone())
    }

    fn groups(&self) -> String {
        let describe = |group: &Value| {
            let page = self.admin.get(&format!("/admin/groups/{}/members", text(&group["id"])));
            let members = names(&page["members"], "email").replace("@example.org", "");
            json!({ "line": format!("{}=[{members}]", text(&group["name"])) })
        };
        let groups = self.admin.get("/admin/groups");
        names(&list(&groups["groups"]).iter().map(describe).collect(), "line")
    }
}

fn names(rows: &Value, field: &str) -> String {
    let mut names: Vec<&str> = list(rows).iter().map(|row| text(&row[field])).collect();
    names.sort_unstable();
    names.join(" ")
}

#[test]
fn users_and_flattened_groups_follow_the_directory() {
    let site = Site::start();
    let Site { admin, slapd, .. } = &site;
    let (ann, operator) = (admin.add_user("ann"), site.user("operator"));
    admin.call(201, "POST", "/admin/groups", json!({ "name": "unix" }));
    let run = site.configure(json!({}));
    assert_eq!(names(&run["problems"], "name"), "Printer operator@example.org unix", "{run}");
    assert_eq!(site.groups(), "R&D (*)=[zoe] Staff=[ann zoe] unix=[]");
    assert_eq!(site.user("zoe")["display_name"], r"Zoë, *)(uid=* \");
    assert_eq!(site.user("operator"), operator);
    assert_eq!(site.sync("normal")["changes"], 0);
    assert!(!admin.get(DIRECTORY).to_string().contains("secret"));

    let filter = r"(!(cn=R&D \28\2a\29))";
    site.configure(
        json!({ "url": slapd.urls[1], "link_existing_groups": true, "group_filter": filter }),
    );
    assert_eq!(site.groups(), "R&D (*)=[] Staff=[ann zoe] unix=[ann bob]");

    // An address that is taken does not hold up a suspension, and a local suspension stays.
    let bob = format!("/admin/users/{}", text(&site.user("bob")["id"]));
    admin.call(200, "POST", &format!("{bob}/suspend"), Value::Null);
    slapd.replace("Ann", "mail", Some("zoe@example.org"));
    for (lock, expected) in [(Some("000001010000Z"), "suspended"), (None, "active")] {
        slapd.replace("Ann", "pwdAccountLockedTime", lock);
        slapd.replace("Bob", "pwdAccountLockedTime", lock);
        site.sync("normal");
        assert_eq!(site.statuses(), [expected, "suspended", "active"]);
    }

    // A new entry with a leaver's address is not the leaver.
    admin.call(200, "POST", &format!("{bob}/activate"), Value::Null);
    slapd.modify("dn: cn=Bob,dc=test\nchangetype: delete\n");
    slapd.modify("dn: cn=Bob,dc=test\nobjectClass: inetOrgPerson\nsn: b\nmail: bob@example.org\n");
    slapd.replace("Ann", "mail", Some("lee@example.org"));
    assert!(names(&site.sync("normal")["problems"], "name").contains("bob@"));
    assert_eq!(site.user("lee")["id"], ann);
    assert_eq!(site.user("bob")["status"], "suspended");
    admin.call(204, "DELETE", DIRECTORY, Value::Null);
    assert_eq!(site.groups(), "R&D (*)=[] Staff=[lee zoe] unix=[lee]");
}

#[test]
fn an_entry_without_an_id_is_named_and_does_not_delay_an_expiry() {
    let site = Site::start();
    site.configure(json!({}));
    let groups = site.groups();
    site.slapd.replace("Ann", "description", Some("hidden"));
    site.slapd.replace("Staff", "description", Some("hidden"));
    site.slapd.replace("Bob", "pwdEndTime", Some("20200101000000Z"));
    let run = site.sync("normal");
    assert!(names(&run["problems"], "name").contains("cn=Ann,dc=test cn=Staff,dc=test"), "{run}");
    assert_eq!(site.statuses(), ["active", "suspended", "active"]);
    assert_eq!(site.groups(), groups);
    wait("status names the entry", || site.server.status().to_string().contains("cn=Ann,dc=test"));

    site.slapd.replace("Ann", "description", None);
    site.slapd.replace("Staff", "description", None);
    site.slapd.replace("Bob", "pwdEndTime", Some("29990101000000Z"));
    assert_eq!(site.sync("normal")["held_removals"], 0);
    assert_eq!(site.statuses(), ["active"; 3]);
}

#[test]
fn a_deleted_user_returns_unless_off_boarded() {
    let site = Site::start();
    site.configure(json!({}));
    let paths = ["ann", "bob"].map(|name| format!("/admin/users/{}", text(&site.user(name)["id"])));
    let offboarding = format!("{}/offboarding", paths[0]);
    site.admin.call(202, "POST", &offboarding, json!({ "successor_id": site.admin.id }));
    wait("the handover ends", || site.admin.get(&offboarding)["is_complete"] == true);
    assert_eq!(site.sync("normal")["changes"], 0);
    for path in &paths {
        site.admin.call(204, "DELETE", path, Value::Null);
    }
    site.sync("normal");
    assert_eq!(site.groups(), "R&D (*)=[zoe] Staff=[zoe] unix=[bob]");
    site.admin.add_user("ann");
    site.sync("normal");
    assert_eq!(site.groups(), "R&D (*)=[zoe] Staff=[ann zoe] unix=[ann bob]");
}

#[test]
fn a_failed_or_partial_read_removes_no_one() {
    let mut site = Site::start();
    site.configure(json!({}));
    let before = (site.statuses(), site.groups());
    for (change, cause) in [
        (json!({ "bind_dn": "cn=limited,dc=test" }), "size or time limit"),
        (json!({ "user_filter": "(uid=unknown)" }), "no users"),
        (json!({ "user_filter": "(uid=ann)", "group_base_dn": "ou=gone,dc=test" }), "result 32"),
        (json!({ "ca_certificate": null }), "TLS failed"),
        (json!({ "password": "wrong" }), "rejected"),
    ] {
        let run = site.configure(change);
        assert!(text(&run["error"]).contains(cause), "{run}");
        assert_eq!((site.statuses(), site.groups()), before);
    }
    site.admin.call(422, "POST", SYNC, json!({}));
    site.configure(json!({ "password": null }));
    assert_eq!(site.admin.get(DIRECTORY)["status"], "password_rejected");

    let referral = "dn: ou=moved,dc=test\nobjectClass: referral\nobjectClass: extensibleObject";
    site.slapd.modify(&format!("{referral}\nref: {}\n", site.slapd.urls[1]));
    assert_eq!(site.configure(json!({ "user_filter": "(!(uid=bob))" }))["held_removals"], 2);
    assert_eq!((site.statuses(), site.groups()), before);
    assert_eq!(site.slapd.read("log").matches("err=49").count(), 1);
    site.sync("confirm_removals");
    site.slapd.child.kill().expect("slapd runs");
    site.slapd.child.wait().expect("slapd ends");
    assert!(text(&site.sync("normal")["error"]).contains("cannot be reached"));
    assert_eq!(site.statuses(), ["active", "suspended", "active"]);
}

#[test]
fn invalid_settings_are_rejected_and_a_dry_run_reads_every_page() {
    let site = Site::start();
    site.admin.call(422, "POST", SYNC, json!({}));
    site.configure(json!({ "sync_interval_minutes": 0 }));
    let forbidden = TcpListener::bind("127.0.0.2:0").expect("a free port");
    let forbidden = format!("ldaps://{}", forbidden.local_addr().expect("an address"));
    for (change, cause) in [
        (json!({ "url": forbidden }), "egress.allow"),
        (json!({ "url": "ldaps://" }), "ldaps://HOST"),
        (json!({ "url": site.slapd.urls[1], "password": null }), "new server"),
        (json!({ "password": "" }), "password"),
        (json!({ "bind_dn": "" }), "bind_dn"),
        (json!({ "user_filter": "(cn=a))(|(cn=*)" }), "user_filter"),
        (json!({ "group_filter": "(!".repeat(9_000) }), "group_filter"),
        (json!({ "email_attribute": "*" }), "email_attribute"),
        (json!({ "ca_certificate": "text" }), "PEM"),
        (json!({ "sync_interval_minutes": 99_999 }), "sync_interval_minutes"),
    ] {
        let error = site.admin.call(422, "PUT", DIRECTORY, site.settings(&change));
        assert!(error.to_string().contains(cause), "{error}");
    }
    // The directory decides who signs in as whom, so a key without access to files cannot set it.
    let accounts = "/admin/service-accounts";
    let account = json!({ "name": "Narrow", "scopes": ["tenant:admin"] });
    let account = site.admin.call(201, "POST", accounts, account);
    let keys = format!("{accounts}/{}/keys", text(&account["id"]));
    let key = site.admin.call(201, "POST", &keys, json!({ "name": "Key" }));
    let narrow = Api::new(&site.server.url, text(&key["secret"]), TIMEOUT);
    for (method, body, status) in
        [("GET", None, 200), ("PUT", Some(site.settings(&json!({}))), 403)]
    {
        let sent = site.admin.runtime.block_on(narrow.send(method, DIRECTORY, "", body));
        assert_eq!(sent.expect("a response").0, status);
    }
    let entry = |number| format!("dn: cn={number},dc=test\nobjectClass: inetOrgPerson\nsn: a\n\n");
    site.slapd.modify(&(0..500).map(entry).collect::<String>());
    let run = site.sync("dry_run");
    assert_eq!([&run["users"], &run["groups"], &run["problem_count"]], [505, 3, 502], "{run}");
    assert_eq!((site.user("ann"), site.groups()), (Value::Null, String::new()));
}

#[test]
fn an_import_maps_synced_sids_without_a_table() {
    let (site, samba) = (Site::start(), Samba::start());
    site.configure(json!({}));
    let owner = samba.user(Samba::ADMIN);
    for (file, sid) in [("bob", "S-1-5-21-7-7-7-1001"), ("staff", "S-1-5-21-7-7-7-2001")] {
        owner.write(file, b"text").expect("a new file");
        owner.set_acl(file, true, &[Ace::allow(sid, Ace::READ, 0)]).expect("a file");
    }
    let connector = site.admin.connect(SMB, samba.connector(), json!({ "sync_permissions": true }));
    site.admin.sync(&connector);
    let items = site.admin.items(&connector);
    for (name, expected) in [("bob", [true, false]), ("zoe", [false, true])] {
        let user = site.user(name)["id"].clone();
        let member = json!({ "principal_type": "user", "principal_id": user, "role": "reader" });
        site.admin.call(201, "POST", &format!("/shares/{}/members", connector.share), member);
        let reads = |file| super::permissions::rights(&site.admin, &items[file], text(&user)).0;
        assert_eq!(["bob", "staff"].map(reads), expected, "{name}");
    }
}

#[test]
fn a_restore_pauses_the_sync() {
    let mut site = Site::start();
    let home = site.slapd.home.path().to_owned();
    let backups = home.join("backups").display().to_string();
    site.configure(json!({ "sync_interval_minutes": 0 }));
    site.server.back_up(&backups);
    let environment = vec![(ALLOW_LOOPBACK.0.to_owned(), ALLOW_LOOPBACK.1.to_owned())];
    let start = Start { environment, ..crate::cluster::node(&home, 2) };
    crate::cluster::succeeded(&start.restore(&backups));
    site.server = start.ready();
    site.admin.token = site.server.token(super::ADMIN);
    site.admin.turn_to(&site.server);
    site.configure(json!({ "password": null }));
    assert!(site.admin.call(422, "POST", SYNC, json!({})).to_string().contains("resume directory"));
    super::restore::wait_for_rounds(&site.server);
    // The only connection is the one that waited for slapd to start.
    assert_eq!(site.slapd.read("log").matches("ACCEPT").count(), 1);
    site.server.command(&["resume", "directory"]);
    assert_eq!(site.last_run()["users"], 5);
}

#[test]
fn after_a_reload_users_keep_their_files_and_locks_hold() {
    let mut site = Site::start();
    site.slapd.add_users(0..12);
    site.configure(json!({}));
    let (admin, ann) = (Client::new(&site.server, super::ADMIN), site.user("ann"));
    let share = json!({ "name": "Plans", "share_type": "project", "owner_id": ann["id"] });
    let share = site.admin.call(201, "POST", "/shares", share);
    assert!(site.admin.try_write(text(&share["id"]), "plan.txt", None, "plan"));
    let ann = Client::new(&site.server, "ann@example.org");
    let bob = Client::new(&site.server, "bob@example.org");
    site.admin.call(200, "POST", &format!("{}/suspend", site.user_path("u0")), Value::Null);
    admin.run(&["offboard", "u1@example.org", "--to", super::ADMIN, "--yes"]);
    site.admin.call(204, "DELETE", &site.user_path("u1"), Value::Null);

    // The first server's folder also holds the node's data.
    let _first = std::mem::replace(&mut site.slapd, Slapd::start());
    site.slapd.add_users(0..12);
    site.slapd.replace("Bob", "pwdAccountLockedTime", LOCKED);
    site.slapd.replace("Ann", "mail", Some("lee@example.org\nmail: ann@example.org"));
    site.slapd.replace("unix", "memberUid", Some("zoe"));
    assert_eq!(site.configure(json!({}))["held_removals"], 0);
    site.sync("confirm_removals");
    assert_eq!(site.statuses(), ["active", "suspended", "active"]);
    assert_ne!(bob.try_run(&["shares"]).code, Some(0));
    assert_eq!(site.groups(), "R&D (*)=[zoe] Staff=[ann zoe] unix=[ann]");
    wait("status asks to relink", || site.server.status().to_string().contains("ids to relink"));

    let relinks = site.changes("relinks");
    let id = text(&relinks["list_id"]);
    assert_eq!(relinks["total"], 15 + 3);
    assert!(admin.run(&["directory", "status"]).output.contains(&format!("confirm {id}")));
    site.admin.call(422, "POST", CONFIRM, json!({ "list_id": id, "except": ["u2@example"] }));
    // An entry that is replaced after the review is not the one that was confirmed.
    site.slapd.delete_users(3..4);
    site.slapd.add_users(3..4);
    let left = admin.json(&["directory", "confirm", id, "--except", "U2@example.org"]);
    assert_eq!(names(&left["relinks"]["changes"], "name"), "u3@example.org");
    assert_eq!(ann.run(&["cat", "Plans:/plan.txt"]).output, "plan");
    assert_eq!(site.statuses(), ["active", "suspended", "active"]);
    assert_eq!(site.groups(), "R&D (*)=[zoe] Staff=[ann zoe] unix=[ann zoe]");
    assert_eq!((site.suspended(), site.user("u1")), (json!(4), Value::Null));

    site.slapd.replace("Bob", "pwdAccountLockedTime", None);
    site.confirm(&left["relinks"]);
    assert_eq!([&site.suspended(), &site.changes("relinks")["total"]], [2, 0]);
    assert_eq!([&site.user("u0")["status"], &site.user("u2")["status"]], ["suspended"; 2]);

    site.admin.call(204, "DELETE", DIRECTORY, Value::Null);
    site.configure(json!({}));
    assert_eq!(names(&site.changes("relinks")["changes"], "name"), "u2@example.org");
}

#[test]
fn changes_during_a_disconnect_arrive_unless_the_directory_is_forgotten() {
    let site = Site::start();
    let lock = |value| {
        for name in ["Ann", "Bob"] {
            site.slapd.replace(name, "pwdAccountLockedTime", value);
        }
    };
    site.slapd.add_users(0..2);
    lock(LOCKED);
    site.configure(json!({}));
    site.admin.call(204, "DELETE", DIRECTORY, Value::Null);
    for action in ["activate", "suspend"] {
        site.admin.call(200, "POST", &format!("{}/{action}", site.user_path("bob")), Value::Null);
    }
    lock(None);
    site.slapd.delete_users(0..1);
    site.slapd.replace("Staff", "member", Some("cn=Ann,dc=test"));
    site.configure(json!({}));
    assert_eq!(site.statuses(), ["active", "suspended", "active"]);
    assert_eq!(site.user("u0")["status"], "suspended");
    assert_eq!(site.groups(), "R&D (*)=[zoe] Staff=[ann] unix=[ann bob]");

    Client::new(&site.server, super::ADMIN).run(&["directory", "disconnect", "--forget"]);
    site.slapd.delete_users(1..2);
    site.configure(json!({}));
    assert_eq!(site.user("u1")["status"], "active");
}

#[test]
fn a_confirmation_covers_only_the_listed_removals() {
    let site = Site::start();
    site.slapd.add_users(0..40);
    site.configure(json!({}));
    site.slapd.delete_users(0..11);
    assert_eq!(site.sync("confirm_removals")["held_removals"], 11);
    let reviewed = site.changes("removals");
    assert_eq!(reviewed["changes"][0]["name"], "u0@example.org");
    site.sync("normal");

    site.configure(json!({ "sync_interval_minutes": 0, "user_filter": "(!(cn=u39))" }));
    site.slapd.delete_users(11..22);
    assert_eq!([&site.confirm(&reviewed)["held_removals"], &site.suspended()], [12, 11]);
    for id in [&reviewed["list_id"], &json!("nonsense")] {
        site.admin.call(422, "POST", CONFIRM, json!({ "list_id": id }));
    }
    // The number stays the same, but one user is another.
    site.configure(json!({ "sync_interval_minutes": 0, "user_filter": "(!(cn=u38))" }));
    assert_eq!([&site.sync("confirm_removals")["held_removals"], &site.suspended()], [1, 22]);
    assert_eq!(names(&site.changes("removals")["changes"], "name"), "u38@example.org");
}

#[test]
fn a_dry_run_lists_what_the_next_sync_changes() {
    let site = Site::start();
    let client = Client::new(&site.server, super::ADMIN);
    let check = |expected: &[&str]| {
        let before = (site.statuses(), site.groups());
        let output = client.run(&["directory", "sync", "--dry-run"]).output;
        let output = output.replace("@example.org", "").replace('\t', "|");
        assert!(expected.iter().all(|line| output.contains(line)), "{output}");
        assert_eq!((site.statuses(), site.groups()), before);
        let (dry, real) = (site.last_run(), site.sync("normal"));
        assert_eq!([&dry["changes"], &dry["problems"]], [&real["changes"], &real["problems"]]);
        assert_eq!(real["changes"], output.lines().filter(|line| line.contains('|')).count());
        assert_eq!(site.changes("planned")["total"], 0);
    };
    site.admin.add_user("ann");
    site.admin.call(201, "POST", "/admin/groups", json!({ "name": "unix" }));
    site.slapd.add_users(0..100);
    site.slapd.replace("Bob", "mail", Some("not an address\nmail: bob@example.org"));
    site.configure(json!({ "sync_interval_minutes": 0, "link_existing_groups": true }));
    check(&["link_user|ann", "create_user|bob", "link_group|unix", "add_member|zoe|Staff"]);

    site.slapd.delete_users(0..1);
    site.slapd.replace("Bob", "mail", Some("robert@example.org\nmail: bob@example.org"));
    site.slapd.replace("u1", "mail", Some("one@example.org"));
    site.slapd.replace("u2", "mail", Some("zoe@example.org"));
    site.slapd.replace("unix", "memberUid", None);
    check(&["suspend_user|u0", "update_user|u1|u1 <one>", "remove_member|bob|unix"]);
    assert_eq!(site.user("robert"), Value::Null);
}

#[test]
fn a_guest_or_a_leaver_with_a_wanted_address_is_reported_with_a_remedy_that_works() {
    let site = Site::start();
    let Site { admin, slapd, server } = &site;
    site.configure(json!({}));
    let share = admin.call(201, "POST", "/shares", json!({ "name": "Plans" }));
    let grant = json!({"recipients": [{"email": "lee@example.org"}], "role": "reader"});
    admin.call(200, "POST", &format!("/sharing/share/{}/grants", text(&share["id"])), grant);
    let problem = |mode: &str, name: &str| {
        let run = site.sync(mode);
        let found = list(&run["problems"]).iter().find(|problem| problem["name"] == name);
        found.map(|problem| text(&problem["message"]).to_owned()).unwrap_or_default()
    };
    let ann = site.user("ann")["id"].clone();
    slapd.replace("Ann", "mail", Some("lee@example.org"));
    for mode in ["dry_run", "normal"] {
        let message = problem(mode, "lee@example.org");
        assert!(message.contains("a guest has this one"), "{message}");
    }
    server.command(&["guest", "remove", "lee@example.org"]);
    assert_eq!(problem("normal", "lee@example.org"), "");
    assert_eq!(site.user("lee")["id"], ann);

    let (leaver, path) = (site.user("bob")["id"].clone(), site.user_path("bob"));
    let offboard = ["offboard", "bob@example.org", "--to", "lee@example.org", "--yes"];
    assert_eq!(Client::new(server, super::ADMIN).run(&offboard).code, Some(0));
    slapd.modify("dn: cn=Bob,dc=test\nchangetype: delete\n");
    slapd.modify(&format!("dn: cn=Newcomer,dc=test\n{PERSON}\nmail: bob@example.org\n"));
    let message = problem("normal", "bob@example.org");
    assert!(message.contains("delete that user") && !message.contains("guest"), "{message}");
    admin.call(204, "DELETE", &path, Value::Null);
    assert_eq!(problem("normal", "bob@example.org"), "");
    let newcomer = site.user("bob");
    assert!(newcomer["status"] == "active" && newcomer["id"] != leaver, "{newcomer}");
}

#[test]
fn a_sync_and_a_demotion_list_what_they_pause_and_how_to_resume_it() {
    let site = Site::start();
    let Site { admin, slapd, server } = &site;
    for (email, name) in [("ann@example.org", "Nightly"), ("bob@example.org", "Weekly")] {
        server.command(&["user", "add", email, "--role", "tenant_admin"]);
        let token = server.token(email);
        let new = json!({"name": name, "scopes": ["files:read"]});
        let account = call(server, &token, "POST /admin/service-accounts", &new, 201);
        let keys = format!("POST /admin/service-accounts/{}/keys", text(&account["id"]));
        call(server, &token, &keys, &json!({"name": name}), 201);
    }
    site.configure(json!({}));
    let client = Client::new(server, super::ADMIN);
    let run = |arguments: &[&str]| {
        let ran = client.run(arguments);
        assert_eq!(ran.code, Some(0), "{}", ran.errors);
        ran.output + &ran.errors
    };
    let check = |report: &str, paused: &str, running: &str| {
        assert!(report.contains(paused) && report.contains("belongings adopt"), "{report}");
        assert!(!report.contains(running), "{report}");
    };
    assert!(!run(&["directory", "sync", "--dry-run"]).contains("adopt"));
    slapd.replace("Ann", "pwdAccountLockedTime", LOCKED);
    check(&run(&["directory", "sync", "--dry-run"]), "Nightly", "Weekly");
    assert!(text(&site.changes("planned")["changes"][0]["detail"]).contains("Nightly"));
    let planned = admin.get(DIRECTORY)["last_run"].clone();
    check(&run(&["directory", "sync"]), "Nightly", "Weekly");
    assert_eq!(planned["problems"], site.last_run()["problems"]);
    assert!(!run(&["directory", "sync"]).contains("adopt"));

    let set_role = |role: &[&str]| {
        server.try_command(&[&["user", "role", "bob@example.org"], role].concat()).errors
    };
    assert!(!set_role(&["tenant_admin"]).contains("adopt"));
    check(&set_role(&[]), "Weekly", "Nightly");
    assert!(run(&["belongings"]).contains("Weekly"));
    run(&["belongings", "adopt", "api_key"]);
    let left = run(&["belongings"]);
    assert!(!left.contains("Nightly") && !left.contains("Weekly"), "{left}");
}
