//! Off-boarding: Ann leaves, Cleo takes over, and Bob is a colleague.

use std::fs;
use std::process::Command;

use serde_json::{Value, json};
use tempfile::TempDir;
use tests::{Client, Ran, Server, Start, wait};

use super::editor::FakeEditor;
use super::{Team, call, send, text};
use crate::identity::second_factor::enroll;
use crate::identity::sign_in_for_tokens;

const ANN: &str = "ann@example.com";
const CLEO: &str = "cleo@example.com";
const OFFBOARD: [&str; 5] = ["offboard", ANN, "--to", CLEO, "--yes"];

struct Scene {
    server: Server,
    editor: FakeEditor,
    team: Team,
    admin: Client,
    cleo: Client,
    ann_id: String,
    cleo_id: String,
    _home: TempDir,
}

/// Uploads a file whose content is its place, and returns its id.
fn put(user: &Client, place: &str) -> String {
    fs::write(user.path("upload"), place).expect("written");
    user.run(&["put", "upload", place]);
    id_of(user, place)
}

fn id_of(user: &Client, place: &str) -> String {
    text(&user.json(&["stat", place])["id"])
}

impl Scene {
    /// Adds Bob's share `Other`, which Ann administers.
    fn new() -> Self {
        let (home, editor) = (tempfile::tempdir().expect("a folder"), FakeEditor::start(false));
        let mut start = Start::at(home.path());
        start.environment.push(editor.setting());
        let server = start.ready();
        let team = Team::create(&server);
        team.bob.run(&["share", "create", "Other"]);
        team.bob.run(&["share", "add", "Other", ANN, "--role", "admin"]);
        let [admin, cleo] = ["admin@scaidrive.local", CLEO].map(|at| Client::new(&server, at));
        let me = format!("{}/api/v1/users/me", server.url);
        let [ann_id, cleo_id] =
            [&team.ann, &cleo].map(|user| text(&call(user, "GET", &me, "").json()["id"]));
        Self { server, editor, team, admin, cleo, ann_id, cleo_id, _home: home }
    }

    fn url(&self, path: &str) -> String {
        // An id can contain these letters too.
        let ann = format!("users/{}", self.ann_id);
        format!("{}/api/v1/{}", self.server.url, path.replace("users/ANN", &ann))
    }

    /// Sends `METHOD path`, in which `ANN` stands for Ann's id, and checks the status.
    #[track_caller]
    fn api(&self, user: &Client, request: &str, body: &Value, status: u16) -> Value {
        let (method, path) = request.split_once(' ').expect("a method and a path");
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let reply = call(user, method, &self.url(path), &body).expect(status);
        serde_json::from_str(&reply.body).unwrap_or(Value::String(reply.body))
    }

    #[track_caller]
    fn get(&self, user: &Client, path: &str) -> Value {
        self.api(user, &format!("GET {path}"), &Value::Null, 200)
    }

    /// Creates a folder that only its creator can read, and returns the id of a file in it.
    fn put_private(&self, user: &Client, folder: &str) -> String {
        user.run(&["mkdir", folder]);
        let request = format!("PUT permissions/acl/folder/{}/inheritance", id_of(user, folder));
        let cut = json!({"inherit_from_parent": false, "copy_inherited": false});
        self.api(user, &request, &cut, 200);
        put(user, &format!("{folder}/secret.txt"))
    }

    /// Creates a link of Ann's in `Team`, and returns its download URL.
    fn link(&self, kind: &str, id: &str) -> String {
        let new = json!({"share_id": self.team.share, "resource_type": kind, "resource_id": id,
            "link_type": "DOWNLOAD"});
        let link = self.api(&self.team.ann, "POST external/links", &new, 201);
        self.url(&format!("external/{}/content", text(&link["token"])))
    }

    fn used_bytes(&self, user: &str) -> u64 {
        let usage = self.get(&self.admin, &format!("quotas/usage/users/{user}"));
        usage["used_bytes"].as_u64().expect("a number")
    }

    fn set_active_by_scim(&self, is_active: bool) -> Value {
        let patch = json!({"schemas": ["urn:ietf:params:scim:api:messages:2.0:PatchOp"],
            "Operations": [{"op": "replace", "path": "active", "value": is_active}]});
        let url = format!("{}/scim/v2/Users/{}", self.server.url, self.ann_id);
        call(&self.admin, "PATCH", &url, &patch.to_string()).expect(200).json()
    }

    /// Signs in with the address as the password, and returns the cookies of the session.
    fn sign_in(&self) -> Option<String> {
        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/oidc/browser.js");
        let start = self.url("auth/session/start?return_to=/api/v1/users/me");
        let ran = Ran::of(Command::new("node").args([script, &start, ANN]));
        let page = serde_json::from_str::<Value>(&ran.output).ok()?;
        text(&page["text"]).contains(&self.ann_id).then(|| text(&page["cookie"]))
    }

    /// Checks that holds and audit queries find Ann, and that a new hold covers her former file.
    fn check_compliance(&self, file: &str) {
        let events = self.admin.run(&["audit", "list", "--user", ANN]).output;
        assert!(events.contains("file.created"), "{events}");
        self.admin.run(&["hold", "add", "Dispute", ANN]);
        let url = self.url(&format!("files/{file}?permanent=true"));
        let refused = call(&self.cleo, "DELETE", &url, "");
        assert!(refused.body.contains("LEGAL_HOLD"), "{refused:?}");
    }

    /// Recounts everything (P4).
    fn check_counters(self) {
        let start = self.server.kill();
        assert_eq!(start.ready().stop(), Some(0));
        let checked = start.form(&["check", "--deep"]);
        assert_eq!(checked.code, Some(0), "{checked:?}");
    }
}

/// Gives Ann every kind of credential, and returns a function that tries each.
fn create_credentials(scene: &Scene) -> impl Fn() -> [u16; 6] {
    let (ann, node) = (&scene.team.ann, &scene.server.url);
    let cookie = scene.sign_in().expect("the password works");
    let app = scene.api(ann, "POST users/me/app-passwords", &json!({"name": "Phone"}), 201);
    let app = format!("Bearer {}", text(&app["secret"]));
    let device = json!({"device_id": "laptop", "device_name": "Laptop"});
    scene.api(ann, "POST sync/devices", &device, 201);
    let document = scene.editor.open(ann, node, &scene.team.file);
    document.operate("LOCK", "session").expect(200);
    enroll(&scene.server, ann.token(), ANN);
    move || {
        let (me, app) = (scene.url("users/me"), [("authorization", &*app), ("depth", "0")]);
        let browser = [("cookie", cookie.as_str()), ("x-requested-with", "ScaiDrive")];
        let replies = [
            call(ann, "GET", &me, ""),
            send("GET", &me, &app, ""),
            send("PROPFIND", &format!("{node}/dav/"), &app, ""),
            send("GET", &me, &browser, ""),
            send("POST", &scene.url("auth/session/refresh"), &browser, ""),
            document.request("GET", "", &[], ""),
        ];
        replies.map(|reply| reply.status)
    }
}

/// Gives Ann files in all kinds of places. The last one is in the trash.
fn create_files(scene: &Scene) -> [String; 5] {
    let ann = &scene.team.ann;
    let shares = scene.get(ann, "users/me/shares");
    let mut shares = shares["shares"].as_array().expect("a list").iter();
    let personal = shares.find(|share| share["type"] == "personal").expect("a personal share");
    let files = [
        put(ann, "Other:/report.txt"),
        put(ann, &format!("{}:/notes.txt", text(&personal["id"]))),
        scene.put_private(ann, "Team:/private"),
        scene.put_private(ann, "Other:/private"),
        put(ann, "Team:/old.txt"),
    ];
    ann.run(&["rm", "Team:/old.txt"]);
    let base = text(&scene.get(ann, &format!("files/{}", files[0]))["version_id"]);
    let write = scene.url(&format!("files/{}/content?base_version_id={base}", files[0]));
    call(ann, "PUT", &write, "The second version of report.txt").expect(200);
    call(ann, "PUT", &write, "A conflicting edit").expect(409);
    scene.api(ann, &format!("POST files/{}/locks", files[0]), &json!({}), 201);
    files
}

#[test]
fn nothing_of_a_leaver_signs_in_and_the_successor_reads_everything() {
    let mut scene = Scene::new();
    scene.api(&scene.admin, "POST admin/users/ANN/password", &json!({"password": ANN}), 200);
    scene.team.ann.follow(&scene.server, ANN);
    let Scene { admin, cleo, team, cleo_id, .. } = &scene;
    let (files, bobs) = (create_files(&scene), put(&team.bob, "Other:/bob.txt"));
    let (link, used) = (scene.link("file", &files[2]), scene.used_bytes("ANN"));
    let try_credentials = create_credentials(&scene);
    scene.api(admin, &format!("PATCH admin/users/{cleo_id}"), &json!({"quota_bytes": 1}), 200);
    scene.api(admin, "PATCH admin/users/ANN", &json!({"admin_role": "tenant_admin"}), 200);

    let mut preview = admin.json(&["offboard", ANN, "--to", CLEO, "--dry-run"]);
    assert_eq!(preview["shares"].take()[1]["name"], "Team");
    assert_eq!(preview["other_shares"].take()[0]["name"], "Other");
    assert_eq!(preview["belongings"].take().as_array().map(Vec::len), Some(3));
    let expected = json!({"sessions": 1, "devices": 1, "app_passwords": 1, "locks": 2, "links": 1,
        "files": 6, "folders": 3, "used_bytes": used, "excess_bytes": used - 1, "shares": null,
        "other_shares": null, "belongings": null, "is_complete": true});
    assert_eq!(preview, expected);
    assert_eq!(try_credentials(), [200, 200, 207, 200, 204, 200]);

    scene.api(admin, "POST admin/users/ANN/offboarding", &json!({"successor_id": cleo_id}), 202);
    assert_eq!(try_credentials(), [401; 6]);
    let result = || scene.get(admin, "admin/users/ANN/offboarding");
    wait("the handover ends", || result()["is_complete"] == true);
    let expected = json!({"locks": 2, "shares": 2, "folders": 3, "files": 6, "conflicts": 1,
        "links": 1, "disabled_links": 0, "revoked_links": 0, "skipped": 0});
    assert_eq!(result()["counts"], expected);
    assert_eq!((scene.used_bytes("ANN"), scene.used_bytes(cleo_id)), (0, used));
    scene.api(admin, &format!("PATCH admin/users/{cleo_id}"), &json!({"quota_bytes": null}), 200);
    scene.api(cleo, &format!("POST trash/file/{}/restore", files[4]), &json!({}), 200);
    for file in &files {
        assert!(text(&scene.get(cleo, &format!("files/{file}/content"))).contains(".txt"));
    }
    scene.api(cleo, &format!("GET files/{bobs}"), &Value::Null, 404);
    scene.api(&team.bob, &format!("GET files/{}", files[2]), &Value::Null, 404);
    for file in [&team.file, &files[0]] {
        scene.api(&team.bob, &format!("PUT files/{file}/content"), &json!("unlocked"), 200);
    }
    assert_eq!(send("GET", &link, &[], "").expect(200).body, "Team:/private/secret.txt");
    scene.check_compliance(&files[0]);

    assert_eq!(scene.set_active_by_scim(true)["active"], false);
    let user = scene.api(admin, "POST admin/users/ANN/activate", &Value::Null, 200);
    assert_eq!((&user["status"], &user["admin_role"]), (&json!("active"), &Value::Null));
    assert_eq!((try_credentials(), scene.sign_in()), ([401; 6], None));
    assert_eq!(scene.get(admin, "admin/users/ANN/second-factor")["enabled_at"], Value::Null);
    let returned = Client::new(&scene.server, ANN);
    assert_eq!(scene.get(&returned, "sync/devices")["devices"], json!([]));
    assert_eq!(scene.get(&returned, "users/me/shares")["shares"][0]["type"], "personal");
    for file in &files {
        scene.api(&returned, &format!("GET files/{file}"), &Value::Null, 404);
    }
    drop(try_credentials);
    scene.check_counters();
}

#[test]
fn a_deleted_user_is_found_and_handed_over_as_far_as_permissions_are_known() {
    let scene = Scene::new();
    let Scene { admin, cleo, team, .. } = &scene;
    let private = ["Team:/private", "Other:/private"].map(|at| scene.put_private(&team.ann, at));
    let unknown = put(&team.ann, "Other:/report.txt");
    let acl = format!("permissions/acl/folder/{}", id_of(&team.ann, "Other:/private"));
    scene.api(admin, "DELETE admin/users/ANN", &Value::Null, 204);
    wait("the user's entries are gone", || scene.get(admin, &acl)["entries"] == json!([]));

    let ran = admin.try_run(&OFFBOARD);
    let line = format!("skipped {unknown}: no_access at Other:/report.txt; give the successor");
    assert!(ran.output.contains(&line), "{ran:?}");
    assert_eq!(ran.code, Some(1));
    for file in private.iter().chain([&team.file]) {
        scene.get(cleo, &format!("files/{file}/content"));
    }
    team.bob.run(&["share", "add", "Other", CLEO]);
    assert_eq!(admin.json(&OFFBOARD)["counts"]["files"], 1);
    assert_eq!(scene.used_bytes("ANN"), 0);
    scene.check_compliance(&unknown);
    scene.api(admin, "POST admin/users", &json!({"email": ANN}), 201);
    let ambiguous = admin.try_run(&OFFBOARD);
    assert!(ambiguous.errors.contains(&format!("[deleted] ({})", scene.ann_id)), "{ambiguous:?}");
    scene.check_counters();
}

#[test]
fn bad_requests_change_nothing_and_links_never_show_more_than_before() {
    let scene = Scene::new();
    let Scene { admin, cleo, team, ann_id, cleo_id, .. } = &scene;
    let (own, unknown) = (text(&scene.get(admin, "users/me")["id"]), node_base::UserId::from(7));
    let unknown = unknown.to_string();
    for (caller, user, successor, status) in [
        (cleo, ann_id, cleo_id, 403),
        (admin, ann_id, ann_id, 422),
        (admin, ann_id, &unknown, 422),
        (admin, ann_id, &team.share, 422),
        (admin, &own, cleo_id, 422),
        (admin, &unknown, cleo_id, 404),
    ] {
        let path = format!("admin/users/{user}/offboarding");
        scene.api(caller, &format!("POST {path}"), &json!({"successor_id": successor}), status);
        let preview = format!("GET {path}/preview?successor_id={successor}");
        scene.api(caller, &preview, &Value::Null, status);
    }
    let narrow = json!({"name": "Script", "scopes": ["tenant:admin"]});
    let narrow = scene.api(admin, "POST users/me/app-passwords", &narrow, 201);
    let bearer = format!("Bearer {}", text(&narrow["secret"]));
    let headers = [("authorization", bearer.as_str()), ("content-type", "application/json")];
    let body = json!({"successor_id": cleo_id}).to_string();
    send("POST", &scene.url("admin/users/ANN/offboarding"), &headers, &body).expect(403);
    assert_eq!(admin.try_run(&OFFBOARD[..4]).code, Some(2));
    scene.api(admin, "GET admin/users/ANN/offboarding", &Value::Null, 404);

    team.ann.run(&["share", "add", "Team", CLEO]);
    scene.put_private(cleo, "Team:/docs/cleo");
    let (folder, file) = (scene.link("folder", &team.folder), scene.link("file", &team.file));
    scene.set_active_by_scim(false);
    assert_eq!(admin.json(&OFFBOARD)["counts"]["disabled_links"], 1);
    assert!(send("GET", &folder, &[], "").body.contains("disabled"));
    send("GET", &file, &[], "").expect(200);
    admin.run(&["offboard", CLEO, "--to", "bob@example.com", "--revoke-links", "--yes"]);
    assert!(send("GET", &file, &[], "").body.contains("revoked"));
    scene.check_counters();
}

/// Makes Ann an administrator, and returns keys that she creates.
fn create_keys(scene: &Scene) -> [Value; 2] {
    scene.api(&scene.admin, "PATCH admin/users/ANN", &json!({"admin_role": "tenant_admin"}), 200);
    let ann = Client::new(&scene.server, ANN);
    let account = json!({"name": "Robot", "scopes": ["files:write"]});
    let account = scene.api(&ann, "POST admin/service-accounts", &account, 201);
    let create = format!("POST admin/service-accounts/{}/keys", text(&account["id"]));
    ["first", "second"].map(|name| scene.api(&ann, &create, &json!({"name": name}), 201))
}

/// Promise P12.
#[test]
fn paused_belongings_are_a_problem_until_an_administrator_decides() {
    let scene = Scene::new();
    let (admin, keys) = (&scene.admin, create_keys(&scene));
    let [first, second] =
        [0, 1].map(|at| Client::new(&scene.server, CLEO).with_token(text(&keys[at]["secret"])));
    let share = scene.api(&first, "POST shares", &json!({"name": "Reports"}), 201);
    let link = json!({"share_id": share["id"], "resource_type": "file",
        "resource_id": put(&first, "Reports:/a.txt"), "link_type": "DOWNLOAD"});
    let link = scene.api(&first, "POST external/links", &link, 201);
    let link = format!("external/links/{}", text(&link["id"]));

    scene.set_active_by_scim(false);
    let refused = scene.api(&first, "GET users/me", &Value::Null, 403);
    assert_eq!(refused["error"]["reason"], "source_inactive");
    assert_eq!(refused["error"]["code"], "AUTHZ_USER_SUSPENDED");
    assert!(text(&scene.get(admin, &link)["status_reason"]).contains("adopt"));
    let health = scene.get(admin, "cluster/health");
    assert_eq!(health["verdict"], "degraded");
    assert!(health.to_string().contains("api_key 2, link 1"), "{health}");
    let name = format!("api_key:{}", text(&keys[0]["id"]));
    let listed = admin.run(&["belongings"]).output;
    assert!(listed.contains(&format!("paused\t{ANN}\t{name}")), "{listed}");

    assert_eq!(admin.json(&["belongings", "adopt", &name, "link", "connector"])["count"], 2);
    assert_ne!(admin.try_run(&["belongings", "adopt", &name]).code, Some(0));
    assert_eq!(admin.try_run(&["belongings", "end", "api_key"]).code, Some(2));
    assert_eq!(admin.json(&["belongings", "end", "api_key", "--yes"])["count"], 1);
    assert_eq!(scene.get(&first, &link)["status"], "active");
    scene.api(&second, "GET users/me", &Value::Null, 401);
    let health = scene.get(admin, "cluster/health");
    assert_eq!(health["verdict"], "healthy");
    assert!(health.to_string().contains("offboarding_pending"), "{health}");
    assert_eq!(admin.json(&["belongings"])["awaiting_offboarding"][0]["email"], ANN);
}

#[test]
fn offboarding_warns_of_passwords_keeps_by_kind_and_wipes() {
    let scene = Scene::new();
    let (admin, keys) = (&scene.admin, create_keys(&scene));
    let ann = Client::new(&scene.server, ANN);
    let device = json!({"device_id": "laptop", "device_name": "Laptop"});
    scene.api(&scene.team.ann, "POST sync/devices", &device, 201);
    admin.run(&["devices", "revoke", "Laptop", "--user", ANN]);
    scene.api(&ann, "POST users/me/app-passwords", &json!({"name": "Phone"}), 201);
    let cleo = format!("admin/users/{}", scene.cleo_id);
    scene.api(admin, &format!("PATCH {cleo}"), &json!({"admin_role": "tenant_admin"}), 200);
    scene.api(&ann, &format!("POST {cleo}/password"), &json!({"password": CLEO}), 200);
    let token = text(&sign_in_for_tokens(&scene.server, CLEO, CLEO)["access_token"]);
    let cleo = Client::new(&scene.server, CLEO).with_token(token);

    let dry_run = ["offboard", ANN, "--to", CLEO, "--wipe", "--dry-run"];
    let refused = cleo.try_run(&dry_run);
    assert!(format!("{refused:?}").contains("you would be locked out"), "{refused:?}");
    let preview = admin.run(&dry_run).output;
    for line in ["until it is reset: 1", "to wipe: Laptop", "not wiped: Phone", "a wipe misses"] {
        assert!(preview.contains(line), "{preview}");
    }
    let status = |name| admin.json(&["devices", "show", name, "--user", ANN])["status"].take();
    assert_eq!(status("Laptop"), "revoked");

    admin.run(&[OFFBOARD, ["--wipe", "--keep", "api_key", "--keep", "password"]].concat());
    assert_eq!([status("Laptop"), status("Phone")], ["wipe_pending", "revoked"]);
    for key in keys {
        scene.get(&Client::new(&scene.server, CLEO).with_token(text(&key["secret"])), "users/me");
    }
    let expected =
        json!({"items": [], "awaiting_offboarding": [], "offboarded_user_ids": [scene.ann_id]});
    assert_eq!(cleo.json(&["belongings"]), expected);
}

#[test]
fn a_password_of_a_higher_role_does_not_block_adopting_the_others() {
    let scene = Scene::new();
    let bob = text(&scene.get(&scene.team.bob, "users/me")["id"]);
    let dan = scene.api(&scene.admin, "POST admin/users", &json!({"email": "d@example.com"}), 201);
    for (user, role) in
        [(ANN, "super_admin"), ("bob@example.com", "super_admin"), (CLEO, "tenant_admin")]
    {
        scene.server.command(&["user", "role", user, role]);
    }
    let [ann, cleo] = [ANN, CLEO].map(|user| Client::new(&scene.server, user));
    for user in [bob, text(&dan["id"])] {
        scene.api(&ann, &format!("POST admin/users/{user}/password"), &json!({}), 200);
    }
    scene.api(&scene.admin, "POST admin/users/ANN/suspend", &Value::Null, 200);
    for admin in [&cleo, &scene.admin] {
        assert_eq!(admin.json(&["belongings", "adopt", "password"])["count"], 1);
    }
}
