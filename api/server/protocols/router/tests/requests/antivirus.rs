//! Scan states, the administration of infected files, and their notices, with a fake scanner.

use std::sync::Arc;

use api_ops::antivirus::{FakeScanner, Signatures};
use api_ops::mail::{MailTransport, Mailer};
use api_ops::meta::Scopes;
use api_ops::{Background, BackgroundSettings};
use api_types::v1::auth::{ACCESS_TOKEN_TYPE, TOKEN_EXCHANGE_GRANT};
use axum::body::Body;
use http::Request;
use node_base::{Duration, Timestamp};
use serde_json::{Value, json};

use super::files::{Desk, declared, text};
use super::notices::Outbox;
use crate::fixture::{Fixture, Reply, URL, run};

const ADMIN: &str = "/admin/antivirus";

/// Ann with her share `plans`, Bob who is not a member, and an administrator.
struct Scene {
    desk: Desk,
    bob: String,
    root: String,
    scanner: FakeScanner,
    outbox: Arc<Outbox>,
    _background: Background,
}

fn infected(text: &str) -> Vec<u8> {
    [text.as_bytes(), FakeScanner::MARKER].concat()
}

fn version_path(file: &str, number: u32) -> String {
    format!("{ADMIN}/files/{file}/versions/{number}")
}

/// Returns these fields of every entry of a list.
fn columns(list: &Value, fields: &[&str]) -> Value {
    let row = |entry: &Value| Value::from_iter(fields.iter().map(|field| entry[*field].clone()));
    list.as_array().expect("a list").iter().map(row).collect()
}

impl Scene {
    async fn without_scanning(fixture: Fixture) -> Self {
        let (ops, outbox) = (&fixture.state.ops, Arc::new(Outbox::default()));
        let transport: Arc<dyn MailTransport> = outbox.clone();
        ops.mail().configure_mail(Some(Mailer { transport, public_url: URL.to_owned() })).await;
        let background = Background::start(ops, BackgroundSettings::default());
        let scanner = FakeScanner::default();
        ops.antivirus().install(scanner.opener());
        let (bob, root) = (fixture.token(fixture.bob).await, fixture.token(fixture.root).await);
        let desk = Desk::new(fixture).await;
        Self { desk, bob, root, scanner, outbox, _background: background }
    }

    async fn new(fixture: Fixture) -> Self {
        let scene = Box::pin(Self::without_scanning(fixture)).await;
        scene.enable().await;
        scene
    }

    async fn enable(&self) {
        let (minute, day) = (Duration::from_secs(60), Duration::from_secs(86_400));
        let enable = self.desk.fixture.state.ops.antivirus().enable("fake:1".into(), minute, day);
        Box::pin(enable).await.expect("the scanner works");
    }

    /// Lets simulated time pass.
    async fn sleep(&self, seconds: u64) {
        self.desk.fixture.world.sleep(Duration::from_secs(seconds)).await;
    }

    /// Uploads the versions of a new file, gives the scanner time, and returns the file's id.
    async fn file(&self, name: &str, versions: &[&[u8]]) -> String {
        let mut id = Value::Null;
        for bytes in versions {
            let body = json!({
                "share_id": self.desk.share, "file_name": name, "file_size": bytes.len(),
                "chunks": [declared(bytes)], "replace_file_id": id,
            });
            let session = self.desk.post("/uploads", body).await.expect(201).json();
            let session = text(&session["session_id"]);
            self.desk.chunk(&session, "0", bytes).await.expect(200);
            id = self.desk.complete(&session).await.expect(200).json()["id"].take();
        }
        self.sleep(5).await;
        text(&id)
    }

    async fn states(&self, token: &str, ids: &[&str]) -> Value {
        let body = Some(json!({ "ids": ids }));
        let reply = self.desk.fixture.call("POST", token, "/scan-states", body).await;
        reply.expect(200).json()["states"].take()
    }

    async fn statuses(&self, ids: &[&str]) -> Value {
        columns(&self.states(&self.desk.token, ids).await, &["status", "cause", "is_withheld"])
    }

    async fn narrowed_token(&self, file: &str) -> String {
        let fields = [
            ("grant_type", TOKEN_EXCHANGE_GRANT),
            ("subject_token_type", ACCESS_TOKEN_TYPE),
            ("subject_token", &self.desk.token),
            ("resource", &format!("urn:scaidrive:{file}")),
            ("permissions", "READ"),
        ];
        let reply = self.desk.fixture.form("/auth/token", "", &fields).await;
        text(&reply.expect(200).json()["access_token"])
    }

    async fn guest_token(&self, file: &str) -> String {
        let grant = json!({"recipients": [{"email": "eve@example.net"}], "role": "reader"});
        let reply = self.desk.post(&format!("/sharing/file/{file}/grants"), grant).await;
        let guest = text(&reply.expect(200).json()["recipients"][0]["principal_id"]);
        self.desk.fixture.token(guest.parse().expect("an id")).await
    }

    async fn has_scan_states(&self) -> Value {
        let marks = self.desk.post("/sharing-marks", json!({"ids": []})).await;
        marks.expect(200).json()["has_scan_states"].take()
    }

    async fn as_root(&self, method: &str, path: &str) -> Reply {
        self.desk.fixture.call(method, &self.root, path, None).await
    }

    async fn summary(&self) -> Value {
        self.as_root("GET", ADMIN).await.expect(200).json()
    }

    async fn set_policy(&self, policy: &str) -> Reply {
        let body = Some(json!({ "unscanned_files": policy }));
        self.desk.fixture.call("PUT", &self.root, &format!("{ADMIN}/policy"), body).await
    }

    async fn download(&self, file: &str) -> Reply {
        self.desk.get(&format!("/files/{file}/content")).await
    }

    async fn page(&self, path: &str, language: &str) -> Reply {
        let request = Request::get(path).header("accept-language", language);
        self.desk.fixture.send(request.body(Body::empty()).expect("a request")).await
    }
}

#[test]
fn a_state_says_what_was_checked_and_whether_the_file_is_withheld() {
    run(|fixture| async move {
        let scene = Box::pin(Scene::without_scanning(fixture)).await;
        let clean = scene.file("clean", &[b"clean"]).await;
        assert_eq!(scene.statuses(&[&clean]).await, json!([]));
        assert_eq!(scene.has_scan_states().await, Value::Null);
        assert_eq!(scene.summary().await["is_enabled"], false);

        scene.scanner.set_bytes_max(500);
        scene.enable().await;
        let bad = scene.file("bad", &[&infected("bad")]).await;
        let large = scene.file("large", &[&[7; 501]]).await;
        scene.scanner.set_down(true);
        let pending = scene.file("pending", &[b"pending"]).await;
        let all = [&clean, &bad, &large, &pending].map(String::as_str);
        assert_eq!(scene.has_scan_states().await, true);
        for (policy, is_refused) in [("allow", false), ("refuse", true)] {
            assert_eq!(
                scene.set_policy(policy).await.expect(200).json()["unscanned_files"],
                policy
            );
            assert_eq!(scene.summary().await["unscanned_files"], policy);
            let expected = json!([
                ["clean", null, false],
                ["infected", null, true],
                ["not_scanned", "too_large", is_refused],
                ["pending", null, is_refused],
            ]);
            assert_eq!(scene.statuses(&all).await, expected);
            for (at, file) in all.into_iter().enumerate() {
                scene.download(file).await.expect(if expected[at][2] == true { 403 } else { 200 });
            }
        }
        scene.set_policy("maybe").await.expect(422);

        scene.desk.fixture.state.ops.antivirus().disable().await.unwrap();
        assert_eq!(scene.statuses(&all).await, json!([["infected", null, true]]));
        assert_eq!(scene.has_scan_states().await, true);
    });
}

#[test]
fn states_are_only_for_readers_of_the_file() {
    run(|fixture| async move {
        let scene = Box::pin(Scene::new(fixture)).await;
        let Scene { desk, bob, .. } = &scene;
        let file = scene.file("a", &[b"first", &infected("second"), b"third"]).await;
        let versions = format!("/files/{file}/scan-states");
        let page = desk.get(&format!("{versions}?offset=1")).await.expect(200).json();
        assert_eq!(
            columns(&page["states"], &["version", "status", "signature"]),
            json!([[2, "infected", FakeScanner::SIGNATURE], [1, "clean", null]])
        );
        assert!(page["states"][0]["scanned_at"].is_string(), "{page}");
        desk.get(&format!("{versions}?limit=0")).await.expect(422);

        let reader = Scopes::READ_ONLY;
        let reader = desk.fixture.token_with(desk.fixture.ann, reader).await;
        let found = scene.states(&reader, &["nonsense", &desk.share, &file]).await;
        assert_eq!(columns(&found, &["file_id", "version"]), json!([[file, 3]]));
        assert_eq!(scene.states(bob, &[&file]).await, json!([]));
        let other = scene.file("b", &[b"other"]).await;
        for token in [scene.narrowed_token(&file).await, scene.guest_token(&file).await] {
            let found = scene.states(&token, &[&file, &other]).await;
            assert_eq!(columns(&found, &["file_id"]), json!([[file]]));
            desk.fixture.get(&token, &versions).await.expect(200);
            desk.fixture.get(&token, &format!("/files/{other}/scan-states")).await.expect(404);
        }
        desk.fixture.get(bob, &versions).await.expect(404);
        desk.post("/scan-states", json!({"ids": vec![&file; 200]})).await.expect(200);
        desk.post("/scan-states", json!({"ids": vec![&file; 201]})).await.expect(422);
    });
}

#[test]
fn the_summary_reports_a_scanner_that_is_down_or_outdated() {
    run(|fixture| async move {
        let scene = Box::pin(Scene::new(fixture)).await;
        let check = async |expected: Value| {
            scene.sleep(120).await;
            let fields = ["is_scanner_down", "signatures_outdated", "waiting_versions"];
            assert_eq!(columns(&json!([scene.summary().await]), &fields)[0], expected);
        };
        let now = scene.desk.fixture.world.wall();
        scene.scanner.set_signatures(Signatures { version: 2, built_at: Some(now) });
        check(json!([false, false, 0])).await;
        scene.scanner.set_down(true);
        scene.file("a", &[b"a"]).await;
        check(json!([true, false, 1])).await;
        scene.scanner.set_down(false);
        let built_at = Some(Timestamp::default());
        scene.scanner.set_signatures(Signatures { version: 1, built_at });
        check(json!([false, true, 0])).await;
    });
}

#[test]
fn the_list_of_infected_versions_is_paged_and_only_for_administrators() {
    run(|fixture| async move {
        let scene = Box::pin(Scene::new(fixture)).await;
        let (desk, list) = (&scene.desk, format!("{ADMIN}/files"));
        let file = scene.file("a.exe", &[&infected("1"), b"clean", &infected("3")]).await;
        let trashed = scene.file("b.exe", &[&infected("b")]).await;
        desk.fixture.call("DELETE", &desk.token, &format!("/files/{trashed}"), None).await;

        let first = scene.as_root("GET", &format!("{list}?limit=2")).await.expect(200).json();
        let next = format!("{list}?limit=2&cursor={}", text(&first["next_cursor"]));
        let last = scene.as_root("GET", &next).await.expect(200).json();
        assert_eq!(last["next_cursor"], Value::Null);
        let fields = ["path", "version", "is_current", "is_trashed"];
        let pages = [&first, &last].map(|page| columns(&page["files"], &fields));
        let mut rows = Vec::from_iter(pages.iter().flat_map(|page| page.as_array().unwrap()));
        rows.sort_by_key(ToString::to_string);
        assert_eq!(
            json!(rows),
            json!([
                ["/a.exe", 1, false, false],
                ["/a.exe", 3, true, false],
                ["/b.exe", 1, true, true]
            ])
        );
        assert_eq!(
            columns(&last["files"], &["share_name", "uploader_name", "signature"]),
            json!([["plans", "ann", FakeScanner::SIGNATURE]])
        );
        for query in ["cursor=x", &format!("cursor={file}.x"), "limit=0", "limit=101"] {
            scene.as_root("GET", &format!("{list}?{query}")).await.expect(422);
        }

        let version = version_path(&file, 3);
        let (release, policy) = (format!("{version}/release"), format!("{ADMIN}/policy"));
        let calls = [("GET", ADMIN), ("GET", &list), ("PUT", &policy), ("PUT", &release)];
        for (method, path) in calls.into_iter().chain([("DELETE", &*release), ("DELETE", &version)])
        {
            let body = Some(json!({"unscanned_files": "refuse"}));
            desk.fixture.call(method, &desk.token, path, body).await.expect(403);
        }
        assert_eq!(scene.summary().await["infected_versions"], 3);
    });
}

#[test]
fn a_release_covers_equal_content_and_can_be_undone() {
    run(|fixture| async move {
        let scene = Box::pin(Scene::new(fixture)).await;
        let file = scene.file("a", &[b"clean", &infected("same")]).await;
        let twin = scene.file("b", &[&infected("same")]).await;
        let other = scene.file("c", &[&infected("other")]).await;
        let release = format!("{}/release", version_path(&file, 2));
        scene.as_root("PUT", &release).await.expect(204);
        let expected = json!([["released", null, false], ["infected", null, true]]);
        assert_eq!(scene.statuses(&[&twin, &other]).await, expected);
        assert_eq!(scene.download(&twin).await.expect(200).body, infected("same"));
        let counts = ["infected_versions", "released_versions"];
        assert_eq!(columns(&json!([scene.summary().await]), &counts), json!([[1, 2]]));
        scene.as_root("DELETE", &version_path(&file, 2)).await.expect(422);

        scene.as_root("DELETE", &release).await.expect(204);
        scene.download(&twin).await.expect(403);
        for path in [version_path(&file, 1), version_path(&file, 9), version_path("x", 1)] {
            scene.as_root("PUT", &format!("{path}/release")).await.expect(404);
            scene.as_root("DELETE", &path).await.expect(404);
        }
    });
}

#[test]
fn a_deletion_keeps_the_last_good_version_and_respects_a_hold() {
    run(|fixture| async move {
        let scene = Box::pin(Scene::new(fixture)).await;
        let file = scene.file("a", &[b"good", &infected("2"), &infected("3")]).await;
        let only = scene.file("b", &[&infected("only")]).await;
        let post = async |path: &str, body| {
            scene.desk.fixture.call("POST", &scene.root, path, Some(body)).await
        };
        let hold = post("/enterprise/legal-holds", json!({"name": "Case"})).await.expect(201);
        let hold = format!("/enterprise/legal-holds/{}", text(&hold.json()["id"]));
        post(&format!("{hold}/items"), json!({"scope_type": "tenant"})).await.expect(201);
        scene.as_root("DELETE", &version_path(&only, 1)).await.expect(403);
        scene.as_root("DELETE", &version_path(&file, 3)).await.expect(403);
        scene.download(&file).await.expect(403);
        scene.as_root("POST", &format!("{hold}/release")).await.expect(200);

        for (file, number) in [(&file, 3), (&file, 2), (&only, 1)] {
            scene.as_root("DELETE", &version_path(file, number)).await.expect(204);
        }
        assert_eq!(scene.download(&file).await.expect(200).text(), "good");
        scene.desk.get(&format!("/files/{only}")).await.expect(404);
        assert_eq!(scene.summary().await["infected_versions"], 0);
    });
}

#[test]
fn the_uploader_and_the_administrators_get_one_notice_and_one_mail() {
    run(|fixture| async move {
        let scene = Box::pin(Scene::new(fixture)).await;
        scene.file("clean.txt", &[b"clean"]).await;
        let file = scene.file("b.txt", &[&infected("b")]).await;
        let inbox = async |token: &str| {
            let mut list = scene.desk.fixture.get(token, "/users/me/notices").await.json();
            list["notices"].take()
        };
        let found = json!({"signature": FakeScanner::SIGNATURE, "version": 1});
        for (token, path) in
            [(&scene.desk.token, format!("/open/file/{file}")), (&scene.root, ADMIN.to_owned())]
        {
            let notices = inbox(token).await;
            assert_eq!(
                columns(&notices, &["notice_type", "resource_name", "infected", "web_path"]),
                json!([["changed", "b.txt", found, path]])
            );
            assert!(text(&notices[0]["message"]).contains(FakeScanner::SIGNATURE), "{notices}");
        }
        assert_eq!(inbox(&scene.bob).await, json!([]));

        scene.sleep(600).await;
        let mut sent = std::mem::take(&mut *scene.outbox.sent.lock().unwrap());
        sent.sort_by(|a, b| a.to.cmp(&b.to));
        let recipients = Vec::from_iter(sent.iter().map(|mail| mail.to.as_str()));
        assert_eq!(recipients, ["ann@example.com", "root@example.com"]);
        for mail in sent {
            assert!(mail.subject.starts_with("Malware was found in"), "{}", mail.subject);
            assert!(mail.subject.contains("b.txt") && mail.body.contains(FakeScanner::SIGNATURE));
        }
    });
}

#[test]
fn the_pages_of_a_link_mark_a_withheld_file_and_offer_no_download() {
    run(|fixture| async move {
        let scene = Box::pin(Scene::new(fixture)).await;
        scene.file("bad.txt", &[&infected("bad")]).await;
        scene.file("good.txt", &[b"harmless"]).await;
        let link = json!({
            "resource_type": "share", "resource_id": scene.desk.share,
            "share_id": scene.desk.share, "link_type": "DOWNLOAD",
        });
        let link = scene.desk.post("/external/links", link).await.expect(201).json();
        let base = format!("/share/{}", text(&link["token"]));

        let listing = scene.page(&base, "en").await.expect(200).text();
        assert_eq!(listing.matches(">Blocked<").count(), 1, "{listing}");
        assert!(listing.contains("content?path=good.txt") && !listing.contains("path=bad.txt"));
        let good = scene.page(&format!("{base}?file=good.txt"), "en").await.expect(200).text();
        assert!(good.contains("harmless") && !good.contains("malware"), "{good}");
        let bad = scene.page(&format!("{base}?file=bad.txt"), "en").await.expect(200).text();
        assert!(bad.contains("found malware") && !bad.contains("content?path="), "{bad}");
        let refusal = scene.page(&format!("{base}/content?path=bad.txt"), "de").await;
        let refusal = refusal.expect(403).text();
        assert!(refusal.contains("Datei ist gesperrt") && refusal.contains("Schadsoftware"));
    });
}
