//! Cursor paging and path lookup, through a whole node.

use node_base::Duration;
use serde_json::{Value, json};

use super::files::{Desk, text};
use crate::fixture::{Reply, run};

async fn folder(desk: &Desk, parent: &str, name: &str) -> String {
    let body = json!({"share_id": desk.share, "parent_id": parent, "name": name});
    text(&desk.post("/folders", body).await.expect(201).json()["id"])
}

fn invalid_field(reply: Reply) -> Value {
    reply.expect(422).json()["detail"][0]["loc"].clone()
}

#[test]
fn cursors_page_through_a_folder_in_every_order() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        folder(&desk, "root", "c").await;
        for (name, size) in [("B", 3), ("e", 1), ("a", 4), ("d", 2)] {
            desk.fixture.world.sleep(Duration::from_secs(1)).await;
            desk.file(name, &vec![7; size]).await;
        }
        let list = format!("/folders/root/children?share_id={}&limit=2", desk.share);
        for (order, expected) in [
            ("sort=name", "aBcde"),
            ("sort=name&order=desc", "edcBa"),
            ("sort=modified_at", "cBead"),
            ("sort=size&order=desc", "aBdec"),
        ] {
            let (mut names, mut cursor) = (String::new(), String::new());
            for is_last in [false, false, true] {
                let page = desk.get(&format!("{list}&{order}{cursor}")).await.expect(200).json();
                let items = page["items"].as_array().expect("a list");
                names.extend(items.iter().map(|item| text(&item["name"])));
                assert_eq!(page["total"], 5);
                assert_eq!(page.get("next_cursor").map(Value::is_null), Some(is_last));
                cursor = format!("&cursor={}", page["next_cursor"].as_str().unwrap_or_default());
            }
            assert_eq!(names, expected, "{order}");
        }
        let cursor = text(&desk.get(&list).await.expect(200).json()["next_cursor"]);
        for bad in
            ["nonsense".to_owned(), format!("{cursor}&sort=size"), format!("{cursor}&offset=2")]
        {
            let reply = desk.get(&format!("{list}&cursor={bad}")).await;
            assert_eq!(invalid_field(reply), json!(["query", "cursor"]), "{bad}");
        }
    });
}

#[test]
fn a_path_leads_to_its_item() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let outer = folder(&desk, "root", "Reports").await;
        let inner = folder(&desk, &outer, "2026 Q1").await;
        let file = text(&desk.file("notes.txt", b"notes").await["id"]);
        let url = |path: &str| format!("/shares/{}/items?path={path}", desk.share);
        for (path, expected) in [
            ("/reports/2026%20q1", json!([inner, "folder", "/Reports/2026 Q1"])),
            ("notes.txt", json!([file, "file", "/notes.txt"])),
            ("/", json!(["root", "folder", "/"])),
        ] {
            let item = desk.get(&url(path)).await.expect(200).json();
            assert_eq!(json!([item["id"], item["type"], item["path"]]), expected);
        }
        let absent = desk.get(&url("/absent")).await.expect(404).json();
        let bob = desk.fixture.token(desk.fixture.bob).await;
        let hidden = desk.fixture.get(&bob, &url("/notes.txt")).await.expect(404).json();
        assert_eq!(hidden["detail"], absent["detail"]);
        for bad in ["/Reports/../notes.txt", "/a%00", &"/d".repeat(130), &"/name".repeat(1_000)] {
            assert_eq!(invalid_field(desk.get(&url(bad)).await), json!(["query", "path"]));
        }
        desk.get(&format!("/shares/{}/items", desk.share)).await.expect(422);
    });
}

#[test]
fn client_time_sorts_files_by_their_own_times() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let mut paths = Vec::new();
        for (name, year) in [("a", 2003), ("b", 2001), ("c", 2002)] {
            desk.fixture.world.sleep(Duration::from_secs(1)).await;
            let path = format!("/files/{}", text(&desk.file(name, b"old").await["id"]));
            let time = json!({"client_modified_at": format!("{year}-01-01T00:00:00Z")});
            desk.fixture.call("PATCH", &desk.token, &path, Some(time)).await.expect(200);
            paths.push(path);
        }
        let names = async |order: &str| {
            let list = format!("/folders/root/children?share_id={}&{order}", desk.share);
            let page = desk.get(&list).await.expect(200).json();
            let items = page["items"].as_array().expect("a list");
            items.iter().map(|item| text(&item["name"])).collect::<String>()
        };
        assert_eq!(names("sort=modified_at&client_time=true").await, "bca");
        assert_eq!(names("sort=modified_at&natural=true").await, "abc");
        assert_eq!(names("sort=name&client_time=true").await, "abc");

        let content = format!("{}/content", paths[1]);
        let edited = desk.send("PUT", &content, "text/plain", "new".into()).await;
        assert_eq!(edited.expect(200).json()["client_modified_at"], Value::Null);
        assert_eq!(names("sort=modified_at&client_time=true&order=desc").await, "bac");
    });
}
