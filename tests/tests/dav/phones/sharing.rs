//! Links through the OCS sharing API.

use serde_json::{Value, json};

use super::{Reply, Scene, User, at};
use crate::dav::{send, text};

const SHARES: &str = "apps/files_sharing/api/v1/shares";
const NEW: &str = "path=/Team/open/a.txt&shareType=3";

/// The Android app asks for no format, and parses XML (ShareXMLParser.java).
fn android(user: &User, method: &str, rest: &str, body: &str) -> Reply {
    user.call(method, &format!("/ocs/v2.php/{SHARES}{rest}"), &[("ocs-apirequest", "true")], body)
}

fn newest_link(user: &User) -> Value {
    user.get("/external/links")["links"][0].take()
}

#[test]
fn the_apps_manage_links_under_the_tenants_rules() {
    let scene = Scene::start(true);
    let Scene { ann, bob, .. } = &scene;
    ann.put(&at("Team/open/a.txt"), "A zebra.").expect(201);
    // Android offers sharing with the letter R (OCFile.java). iOS needs bit 16 (NCShare.swift) of a
    // property that it finds only under the prefix x1 (NKDataFileXML.swift).
    let names =
        "<oc:permissions/><share-permissions xmlns='http://open-collaboration-services.org/ns'/>";
    for (user, expected) in [(ann, (true, "17")), (bob, (false, "1"))] {
        let found = user.properties("Team/open", "0", names);
        let bits = found.element("x1:share-permissions");
        assert_eq!((found.element("oc:permissions").contains('R'), bits.as_str()), expected);
    }
    android(bob, "POST", "", NEW).expect(403);
    check_android(ann, bob);
    check_ios(ann);
    check_rules(ann, &User::admin(&scene.server));
}

/// Follows CreateShareRemoteOperation.java and the other operations in its folder.
fn check_android(ann: &User, bob: &User) {
    let created = android(ann, "POST", "", &format!("{NEW}&shareWith=")).expect(200);
    let id = format!("/{}", created.element("id").parse::<i32>().expect("an Integer"));
    let position = |tag: &str| created.body.find(tag).expect(tag);
    assert!(position("<id>") < position("<token>").min(position("<url>")));
    assert_eq!(newest_link(ann)["url"], created.element("url"));
    let content = format!("{}/api/v1/external/{}/content", ann.url, created.element("token"));
    send("GET", &content, &[], "").expect(200).containing("zebra");
    let badges = |user: &User| user.properties("Team/open", "1", "<oc:share-types/><nc:sharees/>");
    badges(ann).containing("<oc:share-type>3<").containing("<nc:type>3<");
    assert!(!badges(bob).body.contains(">3<"));
    for (query, count) in [
        (id.as_str(), 1),
        ("?include_tags=true", 1),
        ("?path=/Team/open/a.txt&reshares=true&subfiles=false", 1),
        ("?path=/Team/open/&reshares=true&subfiles=true", 1),
        ("?path=/Team/&subfiles=true", 0),
        ("?shared_with_me=true", 0),
    ] {
        let listed = android(ann, "GET", query, "").expect(200).body;
        assert_eq!(listed.matches("<element>").count(), count, "{query}");
    }
    let change = json!({"expireDate": "2999-01-02", "hideDownload": "true", "note": "<Hi>"});
    android(ann, "PUT", &id, &change.to_string()).expect(200).containing("<note>&lt;Hi&gt;<");
    let link = newest_link(ann);
    assert_eq!(link["expires_at"], "2999-01-02T23:59:59.000Z");
    assert_eq!(link["link_type"], "VIEW");
    android(ann, "PUT", &id, "permissions=1").expect(200).containing("<hide_download>1<");
    android(ann, "PUT", &id, "hideDownload=false").expect(200).containing("<hide_download>0<");
    assert_eq!(newest_link(ann)["link_type"], "DOWNLOAD");
    for change in ["permissions=3", "permissions=4", "expireDate=é", "expireDate=2001-01-01"] {
        android(ann, "PUT", &id, change).expect(400).containing("<statuscode>400<");
    }
    for new in ["path=/Team&shareType=0", "path=/&shareType=3", &format!("{NEW}&permissions=15")] {
        android(ann, "POST", "", new).expect(403).containing("<statuscode>403<");
    }
    for method in ["GET", "PUT", "DELETE"] {
        android(bob, method, &id, "").expect(404);
    }
    android(ann, "DELETE", &id, "").expect(200);
    android(ann, "GET", &id, "").expect(404);
    send("GET", &content, &[], "").expect(404);
    assert!(!badges(ann).body.contains(">3<"));
    android(ann, "POST", "", "path=/Team/open/&shareType=3&permissions=4").expect(200);
    assert_eq!(newest_link(ann)["link_type"], "UPLOAD");
    let people = ann.ocs("GET", "apps/files_sharing/api/v1/sharees?search=bob", "").data();
    assert!(people["users"] == json!([]) && people["exact"]["emails"] == json!([]));
}

/// updateShare in NCShareNetworking.swift sends back every setting as the app received it.
fn check_ios(ann: &User) {
    let created = ann.ocs("POST", SHARES, &format!("{NEW}&permissions=1&password=tulip")).data();
    // parseLinkShare in the desktop's sharemanager.cpp.
    assert!(created["share_with"].is_string() && created["hide_download"] == 0, "{created}");
    let (path, end) = (format!("{SHARES}/{}", text(&created["id"])), "2999-01-02T08:00:00.000Z");
    let in_web_app = format!("/external/links/{}", text(&newest_link(ann)["id"]));
    ann.rest("PATCH", &in_web_app, &json!({"expires_at": end})).expect(200);
    let shown = ann.ocs("GET", &path, "").data()[0].take();
    let [password, date] = ["password", "expiration"].map(|name| text(&shown[name]));
    let form = format!("permissions=1&password={password}&expireDate={date}&note=&label=Offer");
    assert_eq!(ann.ocs("PUT", &path, &form).data()["label"], "Offer");
    assert_eq!(ann.get(&in_web_app)["expires_at"], end);
    let sign_in = format!("{}/api/v1/external/{}/auth", ann.url, text(&created["token"]));
    let is_json = [("content-type", "application/json")];
    send("POST", &sign_in, &is_json, r#"{"password": "tulip"}"#).expect(200);
    assert_eq!(ann.get(&in_web_app)["password_required"], true);
    let cleared = ann.ocs("PUT", &path, "password=&expireDate=").data();
    assert!(cleared["password"].is_null() && cleared["expiration"].is_null(), "{cleared}");
}

fn check_rules(ann: &User, root: &User) {
    root.set_tenant(&json!({"link_password_required": true, "link_max_lifetime_days": 7}));
    // GetCapabilitiesRemoteOperation.java.
    let public = ann.capabilities()["files_sharing"]["public"].take();
    assert!(public["enabled"] == true && public["password"]["enforced"] == true, "{public}");
    assert_eq!(public["expire_date"], json!({"enabled": true, "enforced": true, "days": 7}));
    let create = |more: &str| android(ann, "POST", "", &format!("{NEW}&password={more}"));
    create("").expect(403).containing("link policy");
    create("tulip&expireDate=2999-01-01").expect(403).containing("7 days");
    let last_day = create("tulip").expect(200).element("expiration");
    let id = create(&format!("tulip&expireDate={last_day}")).expect(200).element("id");
    android(ann, "PUT", &format!("/{id}"), "password=").expect(400).containing("link policy");

    for (name, pattern, status) in [("Trees", "oak", 200), ("Stripes", "zebra", 403)] {
        let rule =
            json!({"name": name, "rule_type": "keyword", "pattern": pattern, "action": "warn"});
        root.rest("POST", "/enterprise/dlp/rules", &rule).expect(201);
        let reply = create("tulip").expect(status);
        assert_eq!(reply.body.contains(name), status == 403, "{}", reply.body);
    }
    let rule = json!({
        "name": "Animals", "rule_type": "keyword", "pattern": "zebra", "action": "block_external",
    });
    root.rest("POST", "/enterprise/dlp/rules", &rule).expect(201);
    create("tulip").expect(403).containing("Animals");
    root.set_tenant(&json!({"external_sharing": false}));
    assert_eq!(ann.capabilities()["files_sharing"]["api_enabled"], false);
    create("tulip&path=/Team").expect(403).containing("links off");
}
