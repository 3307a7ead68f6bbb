//! Access reports, their export, and previews of changes.

use serde_json::{Value, json};

use super::files::{Desk, text};
use crate::fixture::{Fixture, Reply, run};

/// Ann's share `plans` with `/hr/=inner`, and `/open`. Bob is not a member, and may read `=inner`.
struct Scene {
    desk: Desk,
    bob: String,
    root: String,
    hr: String,
    inner: String,
    open: String,
}

fn entry(user: &impl ToString, permissions: &[&str]) -> Value {
    json!({
        "principal_type": "user", "principal_id": user.to_string(), "ace_type": "allow",
        "permissions": permissions,
    })
}

async fn folder(desk: &Desk, parent: &str, name: &str) -> String {
    let body = json!({"share_id": desk.share, "parent_id": parent, "name": name});
    text(&desk.post("/folders", body).await.expect(201).json()["id"])
}

impl Scene {
    async fn new(fixture: Fixture) -> Self {
        let (bob, root) = (fixture.token(fixture.bob).await, fixture.token(fixture.root).await);
        let desk = Desk::new(fixture).await;
        let (hr, open) = (folder(&desk, "root", "hr").await, folder(&desk, "root", "open").await);
        let inner = folder(&desk, &hr, "=inner").await;
        let acl = format!("/permissions/acl/folder/{inner}");
        desk.post(&acl, entry(&desk.fixture.bob, &["READ"])).await.expect(201);
        Self { desk, bob, root, hr, inner, open }
    }

    async fn preview(&self, token: &str, id: &str, mut change: Value) -> Reply {
        change["resource_type"] = json!(if id == self.desk.share { "share" } else { "folder" });
        change["resource_id"] = json!(id);
        let body = json!({"changes": [change]});
        self.desk.fixture.call("POST", token, "/permissions/preview", Some(body)).await
    }

    async fn link(&self, id: &str) -> Value {
        let link = json!({
            "resource_type": "folder", "resource_id": id, "share_id": self.desk.share,
            "link_type": "VIEW",
        });
        self.desk.post("/external/links", link).await.expect(201).json()
    }

    async fn events(&self, action: &str) -> Value {
        let path = format!("/enterprise/audit/events?action={action}");
        self.desk.fixture.get(&self.root, &path).await.expect(200).json()["total"].clone()
    }
}

#[test]
fn the_report_of_an_item_is_paged_exported_and_audited() {
    run(|fixture| async move {
        let scene = Scene::new(fixture).await;
        let (desk, fixture) = (&scene.desk, &scene.desk.fixture);
        let link = scene.link(&scene.hr).await;
        let (bob, rename) =
            (format!("/admin/users/{}", fixture.bob), json!({"display_name": "=1+1"}));
        fixture.call("PATCH", &scene.root, &bob, Some(rename)).await.expect(200);
        let path = format!("/permissions/report/folder/{}", scene.inner);
        fixture.get(&scene.bob, &path).await.expect(403);
        fixture
            .get(&scene.bob, &format!("/permissions/report/folder/{}", scene.hr))
            .await
            .expect(404);
        fixture.call("POST", &scene.root, &format!("{bob}/suspend"), None).await.expect(200);

        let first = desk.get(&format!("{path}?limit=3")).await.expect(200).json();
        assert_eq!(first["entries"][0]["link"]["id"], link["id"]);
        assert_eq!(first["entries"][0]["link"]["place"]["path"], "/hr");
        assert!(!first.to_string().contains(&text(&link["token"])));
        let cursor = text(&first["next_cursor"]);
        let last = desk.get(&format!("{path}?cursor={cursor}")).await.expect(200).json();
        assert_eq!(
            (last["entries"].as_array().unwrap().len(), &last["next_cursor"]),
            (1, &Value::Null)
        );
        let found = desk.get(&format!("{path}?q=1%2B1")).await.expect(200).json();
        let [row] = found["entries"].as_array().unwrap().as_slice() else { panic!("{found}") };
        assert_eq!(
            (&row["user"]["status"], &row["user"]["is_blocked"]),
            (&json!("suspended"), &json!(true))
        );
        assert_eq!(row["access"]["reasons"][0]["place"]["path"], "/hr/=inner");

        let export = desk.get(&format!("{path}?format=csv")).await.expect(200);
        assert_eq!(export.headers["content-type"], "text/csv; charset=utf-8");
        let csv = export.text();
        assert!(csv.starts_with("\u{feff}type,id,name,email,status,permissions,"), "{csv}");
        assert_eq!(csv.split_terminator("\r\n").count(), 5, "{csv}");
        assert!(
            csv.contains(",'=1+1,") && csv.contains(",view link to plans:/hr by ann,"),
            "{csv}"
        );
        assert!(
            csv.contains(",suspended,READ,READ,READ,,entry on plans:/hr/=inner (READ)\r\n"),
            "{csv}"
        );
        assert_eq!(scene.events("access_report.exported").await, 1);
        assert_ne!(scene.events("access_report.viewed").await, 0);

        let foreign = format!("/permissions/report/folder/{}?cursor={cursor}", scene.hr);
        desk.get(&foreign).await.expect(422);
        let long = format!("q={}", "x".repeat(256));
        for query in ["cursor=zz", "limit=0", "limit=1001", "format=xls", &long] {
            desk.get(&format!("{path}?{query}")).await.expect(422);
        }
    });
}

#[test]
fn the_report_of_a_user_names_only_what_its_reader_may_see() {
    run(|fixture| async move {
        let scene = Scene::new(fixture).await;
        let fixture = &scene.desk.fixture;
        let path = format!("/users/{}/access", fixture.bob);
        let inner = |report: Value| {
            let mut entries = report["entries"].as_array().unwrap().iter();
            entries.find(|it| it["place"]["resource_id"] == scene.inner).unwrap()["place"].clone()
        };
        let place = inner(fixture.get(&scene.root, &path).await.expect(200).json());
        assert_eq!((&place["share_name"], &place["path"]), (&json!("plans"), &json!("/hr/=inner")));
        let own = fixture.get(&scene.bob, "/users/me/access").await.expect(200);
        assert_eq!(inner(own.json())["path"], "/…/=inner");
        let csv = fixture.get(&scene.bob, &format!("{path}?format=csv")).await.expect(200).text();
        assert!(csv.contains(&format!("…,/…/=inner,folder,{},READ,", scene.inner)), "{csv}");
        for hidden in ["plans", "/hr", &scene.hr, &scene.desk.share] {
            assert!(!own.text().contains(hidden) && !csv.contains(hidden), "{hidden}");
        }
        scene.desk.get(&path).await.expect(403);
        scene.desk.get(&format!("{path}?format=csv")).await.expect(403);
        fixture.get(&scene.root, "/users/nonsense/access").await.expect(404);
    });
}

#[test]
fn a_preview_lists_the_changes_for_a_manager_and_stores_nothing() {
    run(|fixture| async move {
        let scene = Scene::new(fixture).await;
        let (desk, ann, bob) = (&scene.desk, &scene.desk.token, scene.desk.fixture.bob.to_string());
        let link = scene.link(&scene.open).await;
        let into_open = json!({"move_to": {"target_folder_id": scene.open}});
        let moved = scene.preview(ann, &scene.hr, into_open.clone()).await.expect(200).json();
        assert_eq!((&moved["total"], &moved["entries"][0]["link"]["id"]), (&json!(1), &link["id"]));
        assert_eq!(moved["entries"][0]["change"]["gained_below"], json!(["READ"]));

        let member = json!({"principal_type": "user", "principal_id": bob, "role": "contributor"});
        let all = json!(["READ", "WRITE", "DELETE", "CREATE"]);
        let removal = json!({"principal_type": "user", "principal_id": bob, "ace_type": "allow"});
        for (id, change, field, expected) in [
            (&desk.share, json!({"add_member": member}), "gained", all),
            (&desk.share, json!({"set_public": true}), "gained", json!(["READ"])),
            (&scene.hr, json!({"add_entry": entry(&bob, &["WRITE"])}), "gained", json!(["WRITE"])),
            (&scene.inner, json!({"remove_entries": removal}), "lost", json!(["READ"])),
            (&scene.inner, json!({"remove_grant": bob}), "lost_below", json!(["READ"])),
        ] {
            let found = scene.preview(ann, id, change).await.expect(200).json();
            assert_eq!(found["entries"][0]["user"]["id"], bob, "{found}");
            assert_eq!(found["entries"][0]["change"][field], expected, "{found}");
        }
        assert_eq!(desk.listed().await, 2);
        assert_eq!(scene.events("permission.entry_added").await, 1);
        assert_eq!(scene.events("permission.entry_removed").await, 0);

        scene.preview(&scene.bob, &scene.hr, into_open.clone()).await.expect(404);
        let widening = json!({"add_entry": entry(&bob, &["WRITE"])});
        scene.preview(&scene.bob, &scene.inner, widening).await.expect(403);
        let left = scene.preview(&scene.bob, &scene.inner, json!({"remove_grant": bob})).await;
        assert_eq!(left.expect(200).json()["own"]["lost"], json!(["READ"]));
        desk.post(&format!("/shares/{}/members", desk.share), member).await.expect(201);
        let summary = scene.preview(&scene.bob, &scene.hr, into_open).await.expect(200).json();
        assert_eq!(
            (&summary["disclosure"], &summary["others_gain"]),
            (&json!("summary"), &json!(true))
        );
        assert_eq!((&summary["total"], &summary["entries"]), (&json!(0), &json!([])));

        for change in [
            json!({}),
            json!({"remove_grant": bob, "move_to": {"target_folder_id": scene.open}}),
            json!({"remove_member": bob}),
            json!({"remove_grant": "nonsense"}),
            json!({"move_to": {}}),
        ] {
            scene.preview(ann, &scene.hr, change).await.expect(422);
        }
        desk.post("/permissions/preview", json!({"changes": []})).await.expect(422);
    });
}

#[test]
fn a_comparison_of_readers_says_only_what_the_caller_may_know() {
    run(|fixture| async move {
        let scene = Scene::new(fixture).await;
        let Scene { desk, bob, hr, inner, open, .. } = &scene;
        let (fixture, ann, twin) = (&desk.fixture, &desk.token, desk.share("twin").await);
        let compare = |token: &str, from: &str, to: &str, status| {
            let (token, url) =
                (token.to_owned(), format!("/permissions/compare?from={from}&to={to}"));
            async move { fixture.get(&token, &url).await.expect(status).json() }
        };
        for to in [open, &desk.share, &twin] {
            assert_eq!(compare(ann, hr, to, 200).await["is_equal"], true, "{to}");
        }
        let found = compare(ann, hr, inner, 200).await;
        assert_eq!(found["gaining"]["names"], json!(["bob"]));
        assert_eq!(found["losing"]["has_users"], false);
        assert_eq!(compare(ann, inner, &twin, 200).await["losing"]["user_count"], 1);
        compare(bob, inner, hr, 404).await;
        compare(bob, &desk.share, inner, 404).await;
        compare(ann, hr, "nonsense", 422).await;

        let id = fixture.bob.to_string();
        let member = json!({"principal_type": "user", "principal_id": id, "role": "contributor"});
        desk.post(&format!("/shares/{}/members", desk.share), member).await.expect(201);
        assert_eq!(compare(bob, hr, inner, 200).await["is_equal"], true);
        scene.link(open).await;
        assert_eq!(compare(bob, hr, open, 200).await["gaining"]["has_links"], true);
        let own = json!({"name": "own", "share_type": "project", "owner_id": id});
        let own = fixture.call("POST", bob, "/shares", Some(own)).await.expect(201).json();
        let found = compare(bob, hr, &text(&own["id"]), 200).await;
        let unnamed = json!({
            "has_users": true, "has_guests": false, "has_links": false, "user_count": null,
            "names": [],
        });
        assert_eq!((&found["losing"], &found["changes_owner"]), (&unnamed, &json!(true)));

        let eve = json!({"recipients": [{"email": "eve@example.net"}], "role": "contributor"});
        let created = desk.post(&format!("/sharing/folder/{hr}/grants"), eve).await.expect(200);
        let eve = text(&created.json()["recipients"][0]["principal_id"]);
        let guest = fixture.token(eve.parse().expect("an id")).await;
        assert_eq!(compare(bob, open, hr, 200).await["gaining"]["has_guests"], true);
        assert_eq!(compare(&guest, hr, inner, 200).await["is_equal"], true);
        scene.link(inner).await;
        let found = compare(&guest, hr, inner, 200).await;
        assert!(!found.to_string().contains("true"), "{found}");
    });
}
