//! Natural order, folder sizes and activity.
//!
//! `SCAIDRIVE_TEST_LIST_FILES` sets the number of files in the large folder, and prints times.

use std::time::Instant;

use serde_json::{Value, json};
use tests::{Api, Bench, Server, Start, TIMEOUT};

use crate::links::{expect, get, text};

fn sign_in(server: &Server, name: &str) -> Api {
    Api::new(&server.url, &server.token(&format!("{name}@example.org")), TIMEOUT)
}

fn column(list: &Value, field: &str) -> Vec<String> {
    list.as_array().expect("a list").iter().map(|entry| text(&entry[field])).collect()
}

/// Ann's share, in which Bob is a contributor.
struct Scene {
    ann: Api,
    bob: Api,
    bob_id: Value,
    share: String,
}

impl Scene {
    async fn new(server: &Server) -> Self {
        let [ann, bob] = ["ann", "bob"].map(|name| sign_in(server, name));
        let share = ann.make_share().await;
        let bob_id = get(&bob, "/users/me").await["id"].take();
        let body = json!({"principal_type": "user", "principal_id": bob_id, "role": "contributor"});
        expect(&ann, 201, "POST", &format!("/shares/{share}/members"), body).await;
        Self { ann, bob, bob_id, share }
    }

    /// Creates files of three bytes, and returns the ids of the first one and of its folder.
    async fn put(&self, paths: &[impl ToString]) -> [String; 2] {
        let files: Vec<_> = paths.iter().map(|path| (path.to_string(), "abc".to_owned())).collect();
        let key = node_base::sha256(files[0].0.as_bytes()).to_string();
        let (status, body) =
            self.ann.upload_batch(&self.share, &key, &files).await.expect("a reply");
        assert_eq!(status, 200, "{body}");
        ["id", "folder_id"].map(|field| text(&body["results"][0]["file"][field]))
    }

    /// Adds or removes an entry that denies Bob READ.
    async fn hide(&self, kind: &str, id: &str, is_hidden: bool) {
        let mut entry =
            json!({"principal_type": "user", "principal_id": self.bob_id, "ace_type": "deny"});
        let path = format!("/permissions/acl/{kind}/{id}");
        if is_hidden {
            entry["permissions"] = json!(["READ"]);
            expect(&self.ann, 201, "POST", &path, entry).await;
        } else {
            expect(&self.ann, 204, "DELETE", &path, entry).await;
        }
    }
}

async fn size(api: &Api, id: &str) -> Value {
    for _ in 0..1_000 {
        let body = get(api, &format!("/folder-sizes?ids={id}")).await;
        if body["pending"] == json!([]) {
            return body["sizes"][0]["size"].clone();
        }
    }
    panic!("the count does not finish");
}

#[tokio::test]
async fn a_large_folder_pages_in_natural_order_across_nodes() {
    let wanted = std::env::var("SCAIDRIVE_TEST_LIST_FILES").ok();
    let count: usize = wanted.as_ref().map_or(600, |text| text.parse().expect("a number"));
    let home = tempfile::tempdir().unwrap();
    let mut bench = Bench::form(home.path(), 1, false);
    let scene = Scene::new(bench.server(0)).await;
    let mut names: Vec<String> = (0..count).map(|n| format!("Scan {n}.bin")).collect();
    let [hidden, folder] = scene.put(&["a/Scan 5a.bin", "a/z10/x.bin", "a/Z9/x.bin"]).await;
    for part in names.chunks(200) {
        scene.put(&part.iter().map(|name| format!("a/{name}")).collect::<Vec<_>>()).await;
    }
    scene.hide("file", &hidden, true).await;
    names.splice(0..0, ["Z9", "z10"].map(String::from));
    let list = format!("/folders/{folder}/children?limit=100");
    let natural = format!("{list}&natural=true");
    let last_page = format!("{natural}&offset={}", count - 98);
    if wanted.is_some() {
        let sizes = format!("/folder-sizes?ids={folder}");
        let activity = format!("/activity?resource_id={folder}");
        for path in [&list, &natural, &natural, &last_page, &sizes, &sizes, &activity] {
            let start = Instant::now();
            get(&scene.bob, path).await;
            eprintln!("{:?} {path}", start.elapsed());
        }
    }
    assert_eq!(get(&scene.bob, &list).await["items"][2]["name"], "Scan 10.bin");
    assert_eq!(column(&get(&scene.bob, &last_page).await["items"], "name"), names[count - 98..]);
    let reversed =
        column(&get(&scene.bob, &format!("{natural}&order=desc")).await["items"], "name");
    assert_eq!(reversed[..3], ["z10", "Z9", &names[count + 1]]);

    let mut page = get(&scene.bob, &natural).await;
    let other_order = format!("{list}&cursor={}", text(&page["next_cursor"]));
    expect(&scene.bob, 422, "GET", &other_order, Value::Null).await;
    scene.put(&["a/Äpfel.bin", "a/Über.bin"]).await;
    names.push("Über.bin".to_owned());
    let token = bench.server(0).token("bob@example.org");
    let nodes = [0, bench.join()].map(|at| Api::new(&bench.server(at).url, &token, TIMEOUT));
    let mut seen = Vec::new();
    for node in nodes.iter().cycle() {
        seen.extend(column(&page["items"], "name"));
        let Some(cursor) = page["next_cursor"].as_str() else { break };
        page = get(node, &format!("{natural}&cursor={cursor}")).await;
    }
    assert_eq!(seen, names);
    assert_eq!(size(&nodes[1], &folder).await, 3 * (count + 4));
}

/// P7.
#[tokio::test]
async fn sizes_follow_permissions_in_the_api_and_on_link_pages() {
    let home = tempfile::tempdir().unwrap();
    let server = Start::at(home.path()).ready();
    let scene = Scene::new(&server).await;
    let Scene { ann, bob, share, .. } = &scene;
    let [_, top] = scene.put(&["a/10.bin", "a/9.bin", "a/sub/x.bin"]).await;
    let paths: Vec<_> = (0..40).map(|n| format!("a/sub/pay/{n}.bin")).collect();
    let [file, pay] = scene.put(&paths).await;
    assert_eq!([size(ann, share).await, size(bob, share).await], [129, 129]);
    scene.hide("file", &file, true).await;
    assert_eq!([size(ann, share).await, size(bob, share).await], [129, 126]);
    scene.hide("folder", &pay, true).await;
    let only_top = json!([{"id": top, "size": 9, "file_count": 3, "folder_count": 1}]);
    let sizes = get(bob, &format!("/folder-sizes?ids={top},{pay}")).await;
    assert_eq!(sizes, json!({"sizes": only_top, "pending": []}));
    for ids in ["", "x", &file, &[top.as_str(); 101].join(",")] {
        expect(bob, 422, "GET", &format!("/folder-sizes?ids={ids}"), Value::Null).await;
    }

    let link = json!({
        "resource_type": "folder", "resource_id": top, "share_id": share, "link_type": "DOWNLOAD",
    });
    let url = text(&expect(ann, 201, "POST", "/external/links", link).await["url"]);
    let deny = json!({"principal_type": "everyone", "ace_type": "deny", "permissions": ["SHARE"]});
    expect(ann, 201, "POST", &format!("/permissions/acl/file/{file}"), deny).await;
    assert_eq!(size(ann, &pay).await, 120);
    let http = reqwest::Client::builder().no_proxy().build().unwrap();
    let page = http.get(&url).send().await.unwrap().text().await.unwrap();
    assert!(page.contains(">sub<") && !page.contains(">120"), "{page}");
    scene.hide("folder", &pay, false).await;
    let page = http.get(url).send().await.unwrap().text().await.unwrap();
    let at = [">sub<", ">120", ">9.bin<", ">10.bin<"].map(|part| page.find(part).expect(part));
    assert!(at.is_sorted(), "{page}");
}

/// Reads all pages, and returns each event's type, old folder and name, and new folder and name.
async fn history(api: &Api, id: &str) -> Vec<String> {
    let (mut lines, mut cursor) = (Vec::new(), String::new());
    loop {
        let page = get(api, &format!("/activity?resource_id={id}&limit=2{cursor}")).await;
        for event in page["events"].as_array().expect("a list") {
            let fields = ["change_type", "old_folder_path", "old_name", "folder_path", "name"];
            lines.push(fields.map(|field| event[field].as_str().unwrap_or("-")).join(" "));
        }
        let Some(next) = page["next_cursor"].as_str() else { return lines };
        cursor = format!("&cursor={next}");
    }
}

/// P7.
#[tokio::test]
async fn activity_withholds_hidden_items_names_and_locations() {
    let home = tempfile::tempdir().unwrap();
    let server = Start::at(home.path()).ready();
    let scene = Scene::new(&server).await;
    let Scene { ann, bob, share, .. } = &scene;
    let [renamed, open] = scene.put(&["open/secret-1"]).await;
    let [moved, closed] = scene.put(&["secret/secret-2"]).await;
    scene.hide("folder", &closed, true).await;
    scene.hide("file", &renamed, true).await;
    expect(ann, 200, "PATCH", &format!("/files/{renamed}"), json!({"name": "plan"})).await;
    scene.hide("file", &renamed, false).await;
    let to = json!({"target_folder_id": open, "name": "memo"});
    expect(ann, 200, "POST", &format!("/files/{moved}/move"), to).await;
    expect(ann, 200, "PATCH", &format!("/files/{moved}"), json!({"name": "note"})).await;
    for path in ["open/secret-3", "open/old"] {
        let [id, _] = scene.put(&[path]).await;
        if path.contains("secret") {
            scene.hide("file", &id, true).await;
        }
        expect(ann, 204, "DELETE", &format!("/files/{id}?permanent=true"), Value::Null).await;
    }

    let complete = [
        "renamed - memo /open note",
        "moved /secret secret-2 /open memo",
        "created - - /secret secret-2",
    ];
    assert_eq!(history(ann, &moved).await, complete);
    let filtered = [
        "deleted - - /open old",
        "renamed - memo /open note",
        "moved - - /open memo",
        "permissions - - /open plan",
        "renamed - - /open plan",
        "permissions - - /open plan",
        "created - - /open plan",
        "created - - / open",
    ];
    assert_eq!(history(bob, &open).await, filtered);
    assert_eq!(history(bob, share).await[..8], filtered);

    let cursor =
        text(&get(bob, &format!("/activity?resource_id={open}&limit=1")).await["next_cursor"]);
    for (status, query) in [
        (403, closed),
        (422, "x".to_owned()),
        (422, format!("{open}&limit=201")),
        (422, format!("{open}&cursor={cursor}00")),
        (422, format!("{moved}&cursor={cursor}")),
    ] {
        expect(bob, status, "GET", &format!("/activity?resource_id={query}"), Value::Null).await;
    }
    let outsider = sign_in(&server, "eve");
    expect(&outsider, 404, "GET", &format!("/activity?resource_id={share}"), Value::Null).await;
}
