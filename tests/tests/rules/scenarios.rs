//! Promises P10 and P11, and the sharing settings, in the steps that users take.

use serde_json::json;
use tests::{Client, wait};

use super::narrowed::{HOLDER, call, narrow, request};
use super::outsiders::{GUEST, grant_folder, start_tenant};
use super::recovery::{download_versions, get, restore_trash};
use super::scene::{Scene, Stage};

fn start() -> Stage {
    let (mut stage, _) = start_tenant();
    stage.add_table("history.txt");
    stage.renew_token(GUEST.0, GUEST.1);
    stage
}

/// Returns Ann's share Team, with her two versions of `/payroll/payroll.txt`. Bob contributes.
fn team(stage: &Stage) -> Scene<'_> {
    let mut scene = stage.scene(0);
    scene.caller = "ann";
    for (name, value) in [("name", "Team"), ("manager", ""), ("deny", "")] {
        scene.set(name, value);
    }
    scene.expand("{scene} {all_versions}");
    scene
}

/// Sends a request, written as `METHOD URL [BODY]`, and checks its status.
#[track_caller]
fn expect(scene: &mut Scene<'_>, caller: &str, status: u16, line: &str) {
    let (method, rest) = line.split_once(' ').expect("a method");
    let (url, body) = rest.split_once(' ').unwrap_or((rest, ""));
    let reply = scene.send(&request(caller, (method, url), &[("body", body)]), "scenario");
    assert_eq!(reply.status, status, "{line}: {reply}");
}

/// Returns the id of Bob's "My files".
fn personal_share(scene: &mut Scene<'_>) -> String {
    let list = call(scene, "bob", ("GET", "shares"), "");
    let mut shares = list["shares"].as_array().expect("a list").iter();
    let share = shares.find(|share| share["share_type"] == "personal").expect("a personal share");
    share["id"].as_str().expect("an id").to_owned()
}

/// Returns a time after all earlier changes and before all later ones.
fn moment(stage: &Stage) -> String {
    let mut count = 0;
    let mut now = || {
        count += 1;
        let group = stage.admin("POST", "admin/groups", json!({"name": format!("Clock {count}")}));
        group["created_at"].as_str().expect("a time").to_owned()
    };
    let at = now();
    wait("the server's clock advances", || now() > at);
    at
}

#[test]
fn a_guest_cannot_destroy_a_shared_folder_or_its_content() {
    let stage = start();
    let scene = &mut team(&stage);
    scene.expand("{other}");
    let mut held = download_versions(scene, "ann");
    grant_folder(scene, GUEST);
    expect(scene, "gus", 403, "DELETE folders/{folder}");
    expect(scene, "gus", 403, "DELETE folders/{folder}?permanent=true");
    expect(scene, "gus", 204, "DELETE files/{other}");
    expect(scene, "gus", 204, "DELETE trash/file/{other}");
    moment(&stage);
    expect(scene, "gus", 200, "PUT files/{file}/content Nothing.");
    expect(scene, "gus", 204, "DELETE files/{file}/versions/2");
    held.insert(scene.expand("{version}"), "Nothing.".to_owned());

    for caller in ["gus", "bob"] {
        assert_eq!(get(scene, caller, "trash?share_id={share}").json()["total"], 0);
        expect(scene, caller, 404, "DELETE trash/file/{other}");
        expect(scene, caller, 404, "POST trash/file/{other}/restore");
    }
    assert_eq!(restore_trash(scene), Ok(true));
    assert_eq!(download_versions(scene, "ann"), held);
}

#[test]
fn a_guest_sees_what_happens_after_the_grant_and_nothing_earlier() {
    let stage = start();
    let scene = &mut team(&stage);
    scene.expand("{comment} {trashed} {image}");
    grant_folder(scene, GUEST);
    let totals = |scene: &mut Scene<'_>, caller| {
        ["files/{file}/versions", "files/{file}/comments", "trash?share_id={share}"]
            .map(|url| get(scene, caller, url).json()["total"].clone())
    };
    assert_eq!(totals(scene, "gus"), [1, 0, 0]);
    assert_eq!(get(scene, "gus", "users/me/shared-items/trash").json()["total"], 0);

    moment(&stage);
    expect(scene, "ann", 200, "PUT files/{file}/content The third salary.");
    expect(scene, "ann", 201, r#"POST files/{file}/comments {"text": "Welcome."}"#);
    expect(scene, "ann", 204, "DELETE files/{image}");
    assert_eq!(totals(scene, "gus"), [2, 1, 1]);
    assert_eq!(totals(scene, "bob"), [3, 2, 2]);
    expect(scene, "gus", 404, "GET files/{file}/content?version=1");
    expect(scene, "gus", 200, "GET files/{file}/content?version=2");
    expect(scene, "gus", 404, "POST trash/file/{other}/restore");
    expect(scene, "gus", 200, "POST trash/file/{image}/restore");
}

#[test]
fn owning_a_folder_does_not_let_a_contributor_share_it() {
    let stage = start();
    let scene = &mut team(&stage);
    let setting = |is_on: bool| {
        format!(
            "PUT shares/{{share}}/sharing-settings {}",
            json!({"contributors_can_share": is_on})
        )
    };
    expect(scene, "ann", 200, &setting(false));
    let (personal, body) = (personal_share(scene), r#"{"share_id": "{place}", "name": "{place}"}"#);
    let create = |scene: &mut Scene<'_>, share: &str| {
        let folder = call(scene, "bob", ("POST", "folders"), &body.replace("{place}", share));
        scene.set("own", folder["id"].as_str().expect("an id"));
    };
    let recipients = json!({"recipients": [{"email": GUEST.1}], "role": "reader"});
    let grant = format!("POST sharing/folder/{{own}}/grants {recipients}");
    let fill = r#"POST files/{file}/move {"target_folder_id": "{own}"}"#;
    create(scene, "{share}");
    expect(scene, "bob", 422, &grant);
    expect(scene, "bob", 422, &grant.replace("gus@", "new@"));
    expect(scene, "bob", 200, fill);
    expect(scene, "gus", 404, "GET files/{file}/content");

    // Nor can he bring a folder that he shared elsewhere.
    create(scene, &personal);
    expect(scene, "bob", 200, &grant);
    expect(scene, "bob", 200, r#"POST folders/{own}/move {"target_share_id": "{share}"}"#);
    expect(scene, "bob", 200, fill);
    expect(scene, "gus", 404, "GET files/{file}/content");

    expect(scene, "ann", 200, &setting(true));
    expect(scene, "bob", 200, &grant);
    expect(scene, "gus", 200, "GET files/{file}/content");
}

#[test]
fn a_temporary_member_cannot_keep_a_file_by_moving_it() {
    let stage = start();
    let scene = &mut team(&stage);
    let grant = r#"{"recipients": [{"principal_id": "{bob}"}], "role": "contributor"}"#;
    call(scene, "ann", ("POST", "sharing/folder/{ancestor}/grants"), grant);
    let end = r#"PATCH shares/{share}/members/{bob} {"expires_at": "2099-01-01T00:00:00Z"}"#;
    expect(scene, "ann", 200, end);
    for (target, status) in [
        (json!({"target_folder_id": "{ancestor}"}), 422),
        (json!({"target_share_id": personal_share(scene)}), 422),
        (json!({"target_share_id": "{share}"}), 200),
    ] {
        expect(scene, "bob", status, &format!("POST files/{{file}}/move {target}"));
    }
}

#[test]
fn undoing_an_assistants_edit_keeps_the_original() {
    let stage = start();
    let scene = &mut team(&stage);
    expect(scene, "ann", 200, r#"PATCH shares/{share} {"settings": {"max_versions": 3}}"#);
    narrow(&stage, scene, stage.token("ann"), "resource=urn:scaidrive:{folder}");
    for edit in ["One.", "Two.", "Three."] {
        let base = get(scene, "ann", "files/{other}").take("/version_id");
        let arguments = json!({"file_id": "{other}", "base_version_id": base, "content": edit});
        let params = json!({"name": "update_file", "arguments": arguments});
        let body = json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params});
        let result = call(scene, HOLDER, ("POST", "/mcp"), &body.to_string());
        assert_eq!(result["result"]["isError"], false, "{result}");
    }
    let ann = Client::new(&stage.server, "ann@example.org");
    let path = "Team:/payroll/payroll-2.txt";
    ann.run(&["restore", path, "--version", "3"]);
    assert_eq!(ann.run(&["cat", path]).output, "Two.");
    expect(scene, "ann", 200, "PUT files/{other}/content Four.");
    assert_eq!(ann.run(&["cat", path, "--version", "1"]).output, "The draft about the zebra.");
}

#[test]
fn the_owner_restores_or_rewinds_a_folder_that_a_member_moved_away() {
    let stage = start();
    let scene = &mut team(&stage);
    let [ann, bob] =
        ["ann@example.org", "bob@example.org"].map(|it| Client::new(&stage.server, it));
    let (held, personal) = (download_versions(scene, "ann"), personal_share(scene));
    let at = moment(&stage);
    for undo in [&["rewind", "Team:", "--to", &at][..], &["restore", "Team:/payroll"]] {
        let taken = format!("{personal}:/{}", undo[0]);
        bob.run(&["mv", "Team:/payroll", &taken]);
        assert!(download_versions(scene, "ann").is_empty());
        ann.run(undo);
        assert_eq!(download_versions(scene, "ann"), held, "{undo:?}");
        assert!(ann.run(&["cat", "Team:/payroll/payroll.txt"]).output.contains("oats"));
        assert!(bob.run(&["cat", &format!("{taken}/payroll.txt")]).output.contains("oats"));
    }
}

#[test]
fn a_folder_that_is_moved_into_a_share_leaves_its_trash_behind() {
    let stage = start();
    let personal = personal_share(&mut team(&stage));
    let [ann, bob] =
        ["ann@example.org", "bob@example.org"].map(|it| Client::new(&stage.server, it));
    let own = |path: &str| format!("{personal}:/{path}");
    std::fs::create_dir(bob.path("Project")).expect("a folder");
    for name in ["plan", "salary"] {
        std::fs::write(bob.path(&format!("Project/{name}.txt")), name).expect("a file");
    }
    bob.run(&["put", "-r", "Project", &own("")]);
    bob.run(&["rm", &own("Project/salary.txt")]);
    bob.run(&["mv", &own("Project"), "Team:/"]);

    assert_eq!(ann.run(&["cat", "Team:/Project/plan.txt"]).output, "plan");
    assert_eq!(ann.run(&["trash", "Team"]).output, "");
    assert_ne!(ann.try_run(&["restore", "Team:/Project/salary.txt"]).code, Some(0));
    bob.run(&["restore", &own("salary.txt")]);
    assert_eq!(bob.run(&["cat", &own("salary.txt")]).output, "salary");
}
