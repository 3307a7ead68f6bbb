//! The inbox, following, and their mail, through the routes and the background loops.

use std::sync::{Arc, Mutex};

use api_ops::mail::{DeliveryError, DeliveryErrorKind, MailTransport, Mailer, OutgoingMail};
use api_ops::meta::Scopes;
use api_ops::meta::command::mail::Enqueue;
use api_ops::meta::table::mail::{Mail, MailContent};
use api_ops::{Background, BackgroundSettings};
use axum::body::Body;
use futures_util::StreamExt;
use http::Request;
use node_base::Duration;
use node_world::BoxFuture;
use serde_json::{Value, json};
use tower::ServiceExt;

use super::files::Desk;
use crate::fixture::{Fixture, Reply, URL, run};

/// A mail server that keeps what it accepts.
#[derive(Default)]
pub(super) struct Outbox {
    pub(super) sent: Mutex<Vec<OutgoingMail>>,
    is_down: Mutex<bool>,
    /// Counts the refusals while the quota is spent.
    over_quota: Mutex<Option<u32>>,
}

impl MailTransport for Outbox {
    fn send(&self, mail: OutgoingMail) -> BoxFuture<Result<(), DeliveryError>> {
        let result = if *self.is_down.lock().unwrap() {
            Err(DeliveryError {
                reason: "no connection".to_owned(),
                kind: DeliveryErrorKind::Temporary,
            })
        } else if let Some(refusals) = self.over_quota.lock().unwrap().as_mut() {
            *refusals += 1;
            Err(DeliveryError { reason: "550 5.4.5".to_owned(), kind: DeliveryErrorKind::Quota })
        } else if mail.to.starts_with("typo@") {
            Err(DeliveryError {
                reason: "550 no such user".to_owned(),
                kind: DeliveryErrorKind::Permanent,
            })
        } else {
            self.sent.lock().unwrap().push(mail);
            Ok(())
        };
        Box::pin(std::future::ready(result))
    }
}

/// Ann with her share `plans`, and Bob.
struct Scene {
    desk: Desk,
    bob: String,
    outbox: Arc<Outbox>,
    _background: Background,
}

impl Scene {
    async fn new(fixture: Fixture) -> Self {
        let outbox = Arc::new(Outbox::default());
        let transport: Arc<dyn MailTransport> = outbox.clone();
        let mailer = Mailer { transport, public_url: URL.to_owned() };
        fixture.state.ops.mail().configure_mail(Some(mailer)).await;
        let background = Background::start(&fixture.state.ops, BackgroundSettings::default());
        let bob = fixture.token(fixture.bob).await;
        Self { desk: Desk::new(fixture).await, bob, outbox, _background: background }
    }

    async fn as_bob(&self, method: &str, path: &str, body: Option<Value>) -> Reply {
        self.desk.fixture.call(method, &self.bob, &format!("/users/me/{path}"), body).await
    }

    async fn inbox(&self, query: &str) -> Value {
        self.as_bob("GET", &format!("notices{query}"), None).await.expect(200).json()
    }

    /// Creates a folder, shares it, and returns its id.
    async fn share_folder(&self, name: &str, recipient: Value, message: &str) -> String {
        let folder = json!({"share_id": self.desk.share, "name": name});
        let folder = self.desk.post("/folders", folder).await.expect(201).json();
        let id = folder["id"].as_str().unwrap().to_owned();
        let grant = json!({"recipients": [recipient], "role": "contributor", "message": message});
        self.desk.post(&format!("/sharing/folder/{id}/grants"), grant).await.expect(200);
        id
    }

    async fn share_with_bob(&self, name: &str, message: &str) -> String {
        let bob = json!({"principal_id": self.desk.fixture.bob.to_string()});
        self.share_folder(name, bob, message).await
    }

    async fn add_folder(&self, parent: &str, name: &str) {
        let folder = json!({"share_id": self.desk.share, "parent_id": parent, "name": name});
        self.desk.post("/folders", folder).await.expect(201);
    }

    async fn mailed_kinds(&self) -> Value {
        self.as_bob("GET", "notice-preferences", None).await.json()["mail"].clone()
    }

    /// Lets simulated time pass, and takes the messages that were sent.
    async fn mail_after(&self, seconds: u64) -> Vec<OutgoingMail> {
        self.desk.fixture.world.sleep(Duration::from_secs(seconds)).await;
        std::mem::take(&mut *self.outbox.sent.lock().unwrap())
    }

    async fn open(&self, method: &str, url: &str) -> Reply {
        let request = Request::builder().method(method).uri(url.strip_prefix(URL).unwrap());
        self.desk.fixture.send(request.body(Body::empty()).unwrap()).await
    }
}

#[test]
fn the_inbox_has_pages_a_read_state_and_live_events() {
    run(|fixture| async move {
        let scene = Box::pin(Scene::new(fixture)).await;
        let fixture = &scene.desk.fixture;
        let path = format!("/sync/events?inbox=true&token={}", scene.bob);
        let request = fixture.request("GET", &path).body(Body::empty()).unwrap();
        let response = fixture.router.clone().oneshot(request).await.unwrap();
        let mut events = response.into_body().into_data_stream();
        for count in 0..3 {
            let expected = format!("event: inbox\ndata: {{\"unread_count\":{count}}}\n\n");
            while events.next().await.unwrap().unwrap() != expected.as_bytes() {}
            scene.share_with_bob(&format!("folder {count}"), "Hello").await;
        }

        let first = scene.inbox("?limit=2").await;
        assert_eq!(first["unread_count"], 3);
        assert_eq!(first["notices"][0]["resource_name"], "folder 2");
        let second = scene.inbox(&format!("?before={}", first["next_before"])).await;
        let oldest = &second["notices"][0];
        assert_eq!(
            (&oldest["resource_name"], &second["next_before"]),
            (&json!("folder 0"), &Value::Null)
        );
        let newer = scene.inbox(&format!("?after={}", oldest["id"])).await;
        assert_eq!(newer["notices"], first["notices"]);

        let marks = json!({"ids": [first["notices"][0]["id"]], "up_to": oldest["id"]});
        scene.as_bob("POST", "notices/read", Some(marks.clone())).await.expect(204);
        let unread = scene.inbox("?unread=true").await;
        assert_eq!(unread["notices"], json!([first["notices"][1]]));
        assert_eq!(scene.desk.get("/users/me/notices").await.json()["notices"], json!([]));

        let reader = fixture.token_with(fixture.bob, Scopes::READ_ONLY).await;
        fixture.call("POST", &reader, "/users/me/notices/read", Some(marks)).await.expect(403);
        let hidden = format!("follows/{}", scene.desk.share);
        for (method, path, body, status) in [
            ("GET", "notices?limit=101", None, 422),
            ("GET", "notices?after=-1", None, 422),
            ("POST", "notices/read", Some(json!({"ids": vec![1; 101]})), 422),
            ("PATCH", "notice-preferences", Some(json!({"digest_minutes": 0})), 422),
            ("PATCH", "notice-preferences", Some(json!({"mail": ["all"]})), 422),
            ("PUT", "follows/nonsense", None, 404),
            ("PUT", hidden.as_str(), None, 404),
        ] {
            scene.as_bob(method, path, body).await.expect(status);
        }
    });
}

#[test]
fn mail_links_to_the_item_and_only_a_post_unsubscribes() {
    run(|fixture| async move {
        let scene = Box::pin(Scene::new(fixture)).await;
        scene.as_bob("PUT", "language", Some(json!({"language": "de"}))).await.expect(200);
        let id = scene.share_with_bob("Budget", "<b>{who}</b>\n-- \nBcc: eve").await;
        let [mail] = &scene.mail_after(5).await[..] else { panic!("not one message") };
        assert_eq!(mail.subject, "ann hat „Budget“ mit Ihnen geteilt");
        assert!(mail.body.contains("> <b>{who}</b>\n> -- \n> Bcc: eve\n"), "{}", mail.body);
        assert!(mail.body.contains(&format!("\n{URL}/open/folder/{id}\n")), "{}", mail.body);
        let url = mail.unsubscribe_url.as_deref().unwrap();
        assert!(mail.body.contains(url), "{}", mail.body);

        for method in ["GET", "HEAD"] {
            scene.open(method, &format!("{url}?all=true")).await.expect(200);
        }
        scene.open("POST", &format!("{url}00")).await.expect(404);
        assert_eq!(
            scene.mailed_kinds().await,
            json!(["shares", "requests", "mentions", "replies", "changes", "comments"])
        );
        scene.open("POST", url).await.expect(200);
        assert_eq!(
            scene.mailed_kinds().await,
            json!(["requests", "mentions", "replies", "changes", "comments"])
        );
        scene.share_with_bob("Other", "").await;
        assert_eq!(scene.mail_after(5).await, []);
        assert_eq!(scene.inbox("").await["unread_count"], 2);
        scene.open("POST", &format!("{url}?all=true")).await.expect(200);
        assert_eq!(scene.mailed_kinds().await, json!([]));
    });
}

#[test]
fn mail_to_a_guest_says_who_shared_what_and_how_to_sign_in() {
    run(|fixture| async move {
        let scene = Box::pin(Scene::new(fixture)).await;
        let id = scene.share_folder("Budget", json!({"email": "gus@example.net"}), "Hi").await;
        let [mail] = &scene.mail_after(5).await[..] else { panic!("not one message") };
        assert_eq!(mail.to, "gus@example.net");
        assert_eq!(mail.subject, "ann shared \"Budget\" with you");
        let link = mail.body.lines().find(|line| line.starts_with(URL)).unwrap();
        assert!(link.contains("/oidc/guest?") && link.contains(&id), "{link}");
        assert!(mail.body.contains("send a code") && !mail.body.contains("plans"), "{}", mail.body);

        let invitation = json!({"email": "ida@example.net", "role": "reader"});
        let path = format!("/shares/{}/invitations", scene.desk.share);
        scene.desk.post(&path, invitation).await.expect(201);
        let [mail] = &scene.mail_after(5).await[..] else { panic!("not one message") };
        assert!(mail.body.contains(&format!("\n{URL}/oidc/guest?")), "{}", mail.body);
        assert!(mail.body.contains("send a code to ida@example.net"), "{}", mail.body);
    });
}

#[test]
fn a_retried_message_is_not_sent_after_access_has_ended() {
    run(|fixture| async move {
        let scene = Box::pin(Scene::new(fixture)).await;
        // Bob has no language, and does not get Ann's.
        let (path, german) = ("/users/me/language", Some(json!({"language": "de"})));
        scene.desk.fixture.call("PUT", &scene.desk.token, path, german).await.expect(200);
        *scene.outbox.is_down.lock().unwrap() = true;
        let revoked = scene.share_with_bob("Revoked", "").await;
        scene.share_with_bob("Kept", "").await;
        assert_eq!(scene.mail_after(5).await, []);
        let Desk { fixture, token, .. } = &scene.desk;
        let path = format!("/sharing/folder/{revoked}/grants/{}", fixture.bob);
        assert!(fixture.call("DELETE", token, &path, None).await.status.is_success());
        *scene.outbox.is_down.lock().unwrap() = false;
        let subjects: Vec<_> =
            scene.mail_after(30).await.into_iter().map(|it| it.subject).collect();
        assert_eq!(subjects, ["ann shared \"Kept\" with you"]);
        assert_eq!(fixture.state.ops.mail().mail_totals().await.unwrap().queued(), 0);
    });
}

#[test]
fn a_spent_quota_pauses_the_whole_queue() {
    run(|fixture| async move {
        let scene = Box::pin(Scene::new(fixture)).await;
        *scene.outbox.over_quota.lock().unwrap() = Some(0);
        for number in 0..10 {
            scene.share_with_bob(&format!("folder {number}"), "").await;
        }
        assert_eq!(scene.mail_after(200).await, []);
        let refusals = scene.outbox.over_quota.lock().unwrap().take().unwrap();
        assert!(refusals <= 16, "{refusals} attempts, where each message alone would make 8");
        assert_eq!(scene.mail_after(100).await.len(), 10);
    });
}

#[test]
fn a_code_that_met_a_spent_quota_still_goes_before_the_backlog() {
    run(|fixture| async move {
        let scene = Box::pin(Scene::new(fixture)).await;
        *scene.outbox.over_quota.lock().unwrap() = Some(0);
        for number in 0..10 {
            scene.share_with_bob(&format!("folder {number}"), "").await;
        }
        assert_eq!(scene.mail_after(20).await, []);
        let [to, code] = ["visitor@example.net", "123456"].map(String::from);
        let content = MailContent::LinkCode { code, link_name: None, valid_minutes: 10 };
        let enqueue = Enqueue { tenant: scene.desk.fixture.tenant, mail: Mail { to, content } };
        scene.desk.fixture.state.ops.propose_as_node(enqueue).await.unwrap();
        assert_eq!(scene.mail_after(20).await, []);
        *scene.outbox.over_quota.lock().unwrap() = None;
        let sent = scene.mail_after(60).await;
        assert_eq!((sent[0].to.as_str(), sent.len()), ("visitor@example.net", 11));
    });
}

#[test]
fn a_follower_gets_one_digest_for_a_period() {
    run(|fixture| async move {
        let scene = Box::pin(Scene::new(fixture)).await;
        let id = scene.share_with_bob("Budget", "").await;
        let patch = json!({"digest_minutes": 1, "mail": ["changes"]});
        scene.as_bob("PATCH", "notice-preferences", Some(patch)).await.expect(200);
        scene.as_bob("PUT", &format!("follows/{id}"), None).await.expect(204);
        let follows = scene.as_bob("GET", "follows", None).await.expect(200).json();
        let follow = &follows["follows"][0];
        assert_eq!((&follow["name"], &follow["share_name"]), (&json!("Budget"), &Value::Null));
        scene.mail_after(5).await;
        scene.add_folder(&id, "Q1").await;
        scene.add_folder(&id, "Q2").await;
        let [mail] = &scene.mail_after(130).await[..] else { panic!("not one message") };
        assert_eq!(mail.subject, "Changes in \"Budget\"");
        let listed = "- ann added \"Q1\" (Budget)\n- ann added \"Q2\" (Budget)\n";
        assert!(mail.body.contains(listed), "{}", mail.body);
        assert_eq!(scene.inbox("").await["notices"][0]["changes"][1]["name"], "Q2");

        let (path, name) = (format!("shared-items/{id}/name"), Some(json!({"name": "Acme"})));
        assert!(scene.as_bob("PUT", &path, name).await.status.is_success());
        scene.add_folder(&id, "Q4").await;
        let [mail] = &scene.mail_after(130).await[..] else { panic!("not one message") };
        assert!(mail.body.contains("(Acme)") && !mail.body.contains("Budget"), "{}", mail.body);

        scene.as_bob("DELETE", &format!("follows/{id}"), None).await.expect(204);
        scene.add_folder(&id, "Q3").await;
        assert_eq!(scene.mail_after(70).await, []);
    });
}

#[test]
fn the_inviter_learns_of_a_bounce() {
    run(|fixture| async move {
        let scene = Box::pin(Scene::new(fixture)).await;
        let id = scene.share_folder("Budget", json!({"email": "typo@example.net"}), "").await;
        assert_eq!(scene.mail_after(5).await, []);
        let path = format!("/shares/{}/invitations", scene.desk.share);
        for (email, status) in
            [("typo@example.org", 201), ("bob@example", 422), ("bob@example..org", 422)]
        {
            scene.desk.post(&path, json!({"email": email, "role": "reader"})).await.expect(status);
        }
        assert_eq!(scene.mail_after(5).await, []);
        let inbox = scene.desk.get("/users/me/notices").await.json();
        let found = inbox["notices"].as_array().unwrap().iter();
        let found = found.map(|it| json!([it["notice_type"], it["address"], it["resource_name"]]));
        let expected = [
            json!(["undelivered", "typo@example.org", "plans"]),
            json!(["undelivered", "typo@example.net", "Budget"]),
        ];
        assert_eq!(found.collect::<Vec<_>>(), expected);
        assert_eq!(inbox["notices"][1]["web_path"], format!("/open/folder/{id}?share=1"));
    });
}

#[test]
fn comments_and_replies_are_mailed() {
    run(|fixture| async move {
        let scene = Box::pin(Scene::new(fixture)).await;
        let file = scene.desk.file("plan.txt", b"plan").await;
        let id = file["id"].as_str().unwrap();
        let bob = json!({"principal_id": scene.desk.fixture.bob.to_string()});
        let grant = json!({"recipients": [bob], "role": "reader"});
        scene.desk.post(&format!("/sharing/file/{id}/grants"), grant).await.expect(200);
        scene.mail_after(5).await;
        let (path, question) = (format!("/files/{id}/comments"), Some(json!({"text": "Final?"})));
        let first = scene.desk.fixture.call("POST", &scene.bob, &path, question).await;
        let reply = json!({"text": "Yes", "reply_to": first.expect(201).json()["comment"]["id"]});
        let [mail] = &scene.mail_after(5).await[..] else { panic!("not one message") };
        assert_eq!(mail.subject, "bob commented on \"plan.txt\"");
        scene.desk.post(&path, reply).await.expect(201);
        assert!(mail.body.contains("Folder: plans\n"), "{}", mail.body);
        let [mail] = &scene.mail_after(5).await[..] else { panic!("not one message") };
        assert_eq!(mail.subject, "ann replied to a comment on \"plan.txt\"");
        assert!(mail.body.contains("> Yes\n"), "{}", mail.body);
        assert_eq!(scene.inbox("").await["notices"][0]["notice_type"], "replied");
    });
}

#[test]
fn a_share_with_its_owners_name_is_called_their_personal_files() {
    run(|fixture| async move {
        let scene = Box::pin(Scene::new(fixture)).await;
        let Desk { fixture, token, share, .. } = &scene.desk;
        let (path, name) = (format!("/shares/{share}"), Some(json!({"name": "ann"})));
        fixture.call("PATCH", token, &path, name).await.expect(200);
        let grant = json!({"recipients": [{"email": "gus@example.net"}], "role": "reader"});
        scene.desk.post(&format!("/sharing/share/{share}/grants"), grant).await.expect(200);
        let [mail] = &scene.mail_after(5).await[..] else { panic!("not one message") };
        assert_eq!(mail.subject, "ann shared their personal files with you");
        let invitation = json!({"email": "ida@example.net", "role": "reader"});
        scene.desk.post(&format!("{path}/invitations"), invitation).await.expect(201);
        let [mail] = &scene.mail_after(5).await[..] else { panic!("not one message") };
        assert_eq!(mail.subject, "ann invited you to their personal files");
    });
}

#[test]
fn times_are_in_the_zone_of_the_reader_or_else_the_sender() {
    run(|fixture| async move {
        let scene = Box::pin(Scene::new(fixture)).await;
        let Desk { fixture, token, share, .. } = &scene.desk;
        let zone = |offsets: &[(i64, i32)]| {
            let offsets = offsets.iter().map(|it| json!({"start_ms": it.0, "minutes": it.1}));
            Some(json!({"offsets": Vec::from_iter(offsets)}))
        };
        for bad in [zone(&[(0, i32::MIN)]), zone(&[(1, 0), (0, 0)]), zone(&[(0, 0); 65])] {
            scene.as_bob("PUT", "time-zone", bad).await.expect(422);
        }
        scene.as_bob("PUT", "time-zone", zone(&[(0, 330)])).await.expect(200);
        scene.as_bob("PUT", "language", Some(json!({"language": "en"}))).await.expect(200);
        let california = zone(&[(0, -420), (2_000_000_000_000, -480), (i64::MAX, -420)]);
        fixture.call("PUT", token, "/users/me/time-zone", california).await.expect(200);
        for (recipient, time) in [
            (json!({"principal_id": fixture.bob.to_string()}), "16 January 2040 at 13:29."),
            (json!({"email": "gus@example.net"}), "15 January 2040 at 23:59 (UTC-8)."),
        ] {
            let end = "2040-01-16T07:59:59Z";
            let grant = json!({"recipients": [recipient], "role": "reader", "expires_at": end});
            scene.desk.post(&format!("/sharing/share/{share}/grants"), grant).await.expect(200);
            let [mail] = &scene.mail_after(5).await[..] else { panic!("not one message") };
            assert!(mail.body.contains(time), "{}", mail.body);
            assert_eq!(mail.from_name.as_deref(), Some("ann via ScaiDrive"));
            assert!(mail.reply_to.as_ref().unwrap().starts_with("ann@"));
        }
    });
}

#[test]
fn every_upload_to_a_drop_zone_is_reported_once() {
    run(|fixture| async move {
        let scene = Box::pin(Scene::new(fixture)).await;
        let Desk { fixture, share, .. } = &scene.desk;
        let id = scene.share_with_bob("Inbox", "").await;
        let link = json!({"resource_type": "folder", "resource_id": id, "share_id": share,
            "link_type": "UPLOAD", "notify_on_upload": true});
        let link = scene.desk.post("/external/links", link).await.expect(201).json();
        let path = format!("/external/{}/upload", link["token"].as_str().unwrap());
        scene.mail_after(5).await;
        // `d` arrives after the first summary's period, but before that summary is sent.
        let (uploads, mut mails) = ([("a", 3), ("b", 3), ("c", 56), ("d", 150), ("e", 5)], vec![]);
        for (name, pause) in uploads {
            let form = format!(
                "--p\r\ncontent-disposition: form-data; name=file; filename={name}\r\n\r\nx\r\n\
                 --p--\r\n"
            );
            let request = fixture.request("POST", &path);
            let request = request.header("content-type", "multipart/form-data; boundary=p");
            let reply = fixture.send(request.body(Body::from(form)).unwrap()).await;
            assert!(reply.status.is_success(), "{}", reply.text());
            mails.extend(scene.mail_after(pause).await);
        }
        let names = |mail: &OutgoingMail| -> String {
            mail.body.split('"').filter(|name| name.len() == 1).collect()
        };
        assert_eq!(Vec::from_iter(mails.iter().map(names)), ["a", "bc", "d", "e"]);
        assert_eq!(mails[1].subject, "More uploads to your link \"Inbox\"");
    });
}
