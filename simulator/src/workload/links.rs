//! A workload for public links. Visitors race for a link's last downloads, request what its creator
//! may not share, and send folders to a drop zone (an upload-only link). `check::links` checks the
//! recorded results.

use bytes::Bytes;
use futures_util::future::join_all;
use http::Method;
use node_base::feature;
use serde_json::{Value, json};

use super::json_client::JsonClient;
use crate::client::request::{Request, multipart};
use crate::history::LinkEvent;

/// The linked folder is `open`. The creator may not read `hidden`, and may not share `private`.
/// The creator may share `restricted`, but the owner may not read it, or it does not inherit.
const FILES: [&str; 5] =
    ["open/a", "open/hidden/b", "open/private/c", "outside/d", "open/restricted/e"];
const FORBIDDEN: [&str; 4] = ["/hidden/b", "/private/c", "/../outside/d", "/restricted/e"];

/// A share of `owner`, in which `creator` is an admin and makes links.
struct Fixture {
    owner: JsonClient,
    creator: JsonClient,
    share: String,
    folder: String,
}

pub(crate) async fn run(owner: JsonClient, creator: JsonClient) {
    let Some(fixture) = Box::pin(set_up(owner, creator)).await else { return };
    // A round ends early when a request is given up, or the tenant has turned links off.
    while fixture.owner.actor().pause().await {
        let level = fixture.owner.actor().shared.upgrade().level;
        match fixture.owner.draw_below(4) {
            0 => Box::pin(fixture.race()).await,
            1 => Box::pin(fixture.drop_folders()).await,
            2 if level >= feature::USED_UP_LINKS => Box::pin(fixture.use_up()).await,
            _ => Box::pin(fixture.withdraw()).await,
        };
    }
}

async fn set_up(owner: JsonClient, creator: JsonClient) -> Option<Fixture> {
    let [owner_id, creator_id] =
        [&owner, &creator].map(|api| api.actor().client.person.user.to_string());
    let body =
        json!({"name": owner.unique("links"), "share_type": "project", "owner_id": owner_id});
    let share = owner.change(Method::POST, "/shares", &body).await.text("id")?;
    let member = json!({"principal_type": "user", "principal_id": creator_id, "role": "admin"});
    owner.change(Method::POST, &format!("/shares/{share}/members"), &member).await.status?;
    let items = FILES.map(|path| json!({"client_ref": path, "path": path}));
    let mut fields = vec![("items", "application/json", Bytes::from(json!(items).to_string()))];
    fields.extend(FILES.map(|path| ("content", "application/octet-stream", Bytes::from(path))));
    let batch = multipart(format!("/files/batch?share_id={share}"), &fields);
    let sent = owner.send(&batch.with_key(owner.unique("links").replace(' ', "-"))).await;
    let folder = |at: usize| sent.body["results"][at]["file"]["folder_id"].as_str();
    for (at, user, permission) in
        [(1, &creator_id, "READ"), (2, &creator_id, "SHARE"), (4, &owner_id, "READ")]
    {
        let entry = json!({
            "principal_type": "user", "principal_id": user, "ace_type": "deny",
            "permissions": [permission],
        });
        let path = format!("/permissions/acl/folder/{}", folder(at)?);
        let (method, path, body) = if at == 4 && owner.actor().happens(0.5) {
            let copy = json!({"inherit_from_parent": false, "copy_inherited": true});
            (Method::PUT, format!("{path}/inheritance"), copy)
        } else {
            (Method::POST, path, entry)
        };
        owner.change(method, &path, &body).await.is_done().then_some(())?;
    }
    Some(Fixture { folder: folder(0)?.to_owned(), owner, creator, share })
}

/// Three visitors send a batch of files to a drop zone at once, with folders of the same names.
pub(super) async fn drop_batches(owner: &JsonClient) -> Option<()> {
    let share = Box::pin(super::jobs::create_share(owner)).await?;
    let folder = json!({"share_id": share, "name": "zone"});
    let zone = owner.change(Method::POST, "/folders", &folder).await.text("id")?;
    let body = json!({
        "resource_type": "folder", "resource_id": zone, "share_id": share, "link_type": "UPLOAD",
    });
    let created = owner.change(Method::POST, "/external/links", &body).await;
    let (link, token) = (created.text("id")?, created.text("token")?);
    let visitors = ["a", "b", "c"].map(|name| Box::pin(send_batch(owner, &token, name)));
    let batches: Option<Vec<_>> = join_all(visitors).await.into_iter().collect();
    let mut sent = batches?.concat();
    let mut stored = Box::pin(list_dropped(owner, zone)).await?;
    sent.sort();
    stored.sort();
    owner.actor().shared.note_link(LinkEvent::Batched { link, sent, stored });
    Some(())
}

/// Returns the paths that the files must get, with the visitor's name for the top folder.
async fn send_batch(api: &JsonClient, token: &str, name: &str) -> Option<Vec<String>> {
    let paths = |top: &str| {
        vec![format!("{top}/1"), format!("{top}/2"), format!("{top}/May/3"), format!("{name}4")]
    };
    let items: Vec<Value> = paths("Receipts").iter().map(|path| json!({"path": path})).collect();
    let mut fields = vec![
        ("sender_name", "text/plain", Bytes::from(name.to_owned())),
        ("batch", "text/plain", Bytes::from(name.repeat(16))),
        ("items", "application/json", Bytes::from(json!(items).to_string())),
    ];
    let content = |_| ("content", "application/octet-stream", Bytes::from(api.unique("receipt")));
    fields.extend(items.iter().map(content));
    let request = multipart(format!("/external/{token}/upload/batch"), &fields);
    let key = api.unique("batch of a visitor").replace(' ', "-");
    let sent = api.send(&request.with_key(key)).await;
    let results = sent.body["results"].as_array()?;
    results.iter().all(|result| result["received"] == true).then(|| paths(name))
}

/// Returns the paths of a drop zone's files, with its sender's name for each top folder.
async fn list_dropped(api: &JsonClient, zone: String) -> Option<Vec<String>> {
    let (mut files, mut folders) = (Vec::new(), vec![(zone, String::new())]);
    while let Some((folder, prefix)) = folders.pop() {
        let listing = api.get(&format!("/folders/{folder}/children")).await;
        for item in listing.body["items"].as_array()? {
            let name = item["name"].as_str()?;
            if item["type"] == "file" {
                files.push(format!("{prefix}{name}"));
            } else {
                let sender = item["sender"]["name"].as_str().filter(|_| prefix.is_empty());
                let path = format!("{prefix}{}/", sender.unwrap_or(name));
                folders.push((item["id"].as_str()?.to_owned(), path));
            }
        }
    }
    Some(files)
}

impl Fixture {
    /// Returns the new link's path for its owners, and for its visitors.
    async fn create(&self, max_downloads: Option<u64>) -> Option<(String, String)> {
        let body = json!({
            "resource_type": "folder", "resource_id": self.folder, "share_id": self.share,
            "link_type": "DOWNLOAD", "max_downloads": max_downloads,
        });
        let link = self.creator.change(Method::POST, "/external/links", &body).await;
        let (id, token) = (link.text("id")?, link.text("token")?);
        Some((format!("/external/links/{id}"), format!("/external/{token}")))
    }

    async fn get(&self, path: String, cookie: Option<String>) -> Option<Bytes> {
        let request = Request { cookie, ..Request::get(path) };
        let reply = Box::pin(self.owner.actor().client.send(&request)).await.reply?;
        (reply.status == 200).then_some(reply.body)
    }

    fn note(&self, event: LinkEvent) {
        self.owner.actor().shared.note_link(event);
    }

    /// More visitors than the link allows download at once, some of them twice in a session.
    async fn race(&self) -> Option<()> {
        let max = 1 + self.owner.draw_below(3);
        let (link, public) = self.create(Some(max)).await?;
        let visitors = (0..max + 2).map(|_| Box::pin(self.download(&public)));
        let served = join_all(visitors).await.into_iter().flatten().count() as u64;
        let counted = self.creator.get(&link).await.body["download_count"].as_u64()?;
        self.note(LinkEvent::Raced { link, max, served, counted });
        Some(())
    }

    async fn download(&self, public: &str) -> Option<Bytes> {
        let path = format!("{public}/content?path=/a");
        if self.owner.actor().happens(0.6) {
            return self.get(path, None).await;
        }
        let cookie = Some(self.open_session(public).await?);
        let first = self.get(path.clone(), cookie.clone()).await;
        first.or(self.get(path, cookie).await)
    }

    /// A visitor takes a link's only download, and then lists a folder that has a later file.
    async fn use_up(&self) -> Option<()> {
        let name = self.owner.unique("capped");
        let folder = self.upload(&format!("{name}/a")).await?;
        let body = json!({
            "resource_type": "folder", "resource_id": folder, "share_id": self.share,
            "link_type": "DOWNLOAD", "max_downloads": 1,
        });
        let created = self.owner.change(Method::POST, "/external/links", &body).await;
        let (link, public) = (created.text("id")?, format!("/external/{}", created.text("token")?));
        let cookie = Some(self.open_session(&public).await?);
        self.get(format!("{public}/content?path=/a"), cookie.clone()).await?;
        self.upload(&format!("{name}/later")).await?;
        let listing = self.owner.send(&Request { cookie, ..Request::get(public + "/items") }).await;
        for name in listing.each("items", "name") {
            let (link, what) = (link.clone(), name.to_owned());
            self.note(LinkEvent::Shown { link, what, is_allowed: name == "a" });
        }
        Some(())
    }

    /// Returns the folder of the new file.
    async fn upload(&self, path: &str) -> Option<String> {
        let items = json!([{"client_ref": "a", "path": path}]);
        let fields = [
            ("items", "application/json", Bytes::from(items.to_string())),
            ("content", "application/octet-stream", Bytes::from(path.to_owned())),
        ];
        let batch = multipart(format!("/files/batch?share_id={}", self.share), &fields);
        let key = self.owner.unique("links").replace(' ', "-");
        let sent = self.owner.send(&batch.with_key(key)).await;
        Some(sent.body["results"][0]["file"]["folder_id"].as_str()?.to_owned())
    }

    /// Returns the cookie of a new visitor.
    async fn open_session(&self, public: &str) -> Option<String> {
        let auth = Request::json(Method::POST, format!("{public}/auth"), &json!({}));
        Some(format!("scaidrive_link={}", self.owner.send(&auth).await.text("session_token")?))
    }

    /// Three visitors send a folder of the same name at once, each in two requests.
    async fn drop_folders(&self) -> Option<()> {
        let folder = json!({"share_id": self.share, "name": self.owner.unique("zone")});
        let zone = self.owner.change(Method::POST, "/folders", &folder).await.text("id")?;
        let body = json!({
            "resource_type": "folder", "resource_id": zone, "share_id": self.share,
            "link_type": "UPLOAD",
        });
        let created = self.owner.change(Method::POST, "/external/links", &body).await;
        let (link, token) = (created.text("id")?, created.text("token")?);
        let visitors = ["a", "b", "c"].map(|name| Box::pin(self.send_folders(&token, name)));
        let accepted = join_all(visitors).await.into_iter().flatten().collect();
        let listing = self.owner.get(&format!("/folders/{zone}/children")).await;
        let folders = listing.body["items"].as_array()?.iter();
        let senders = folders.map(|it| it["sender"]["name"].as_str().unwrap_or("").to_owned());
        self.note(LinkEvent::Dropped { link: link.clone(), accepted, senders: senders.collect() });
        Box::pin(self.answer_question(link, &token, &zone)).await
    }

    /// A visitor answers a question. Whatever the response, no file is stored without the answer.
    async fn answer_question(&self, link: String, token: &str, zone: &str) -> Option<()> {
        let (path, body) =
            (format!("/external/links/{link}/question"), json!({"question": "Why?"}));
        self.owner.change(Method::PUT, &path, &body).await.is_done().then_some(())?;
        let fields = ["answer", r#"file"; filename="a.txt"#]
            .map(|field| (field, "text/plain", Bytes::from("taxes")));
        self.owner.send(&multipart(format!("/external/{token}/upload"), &fields)).await;
        let listing = self.owner.get(&format!("/folders/{zone}/children")).await;
        let file = listing.body["items"].as_array()?.iter().find(|it| it["type"] == "file")?;
        let is_stored = file["attributes"]["request_answer"] == "taxes";
        self.note(LinkEvent::Answered { link, is_stored });
        Some(())
    }

    /// Returns the visitor's name if the drop zone accepted a request.
    async fn send_folders(&self, token: &str, name: &str) -> Option<String> {
        let mut is_accepted = false;
        for path in ["Receipts/January", "Receipts/February"] {
            let fields = [("sender_name", name), ("batch", &name.repeat(16)), ("folder", path)]
                .map(|(field, text)| (field, "text/plain", Bytes::from(text.to_owned())));
            let request = multipart(format!("/external/{token}/upload"), &fields);
            is_accepted |= self.owner.send(&request).await.is_done();
        }
        is_accepted.then(|| name.to_owned())
    }

    /// Checks what a link shows, then takes it away and checks that it shows nothing.
    async fn withdraw(&self) -> Option<()> {
        let (link, public) = self.create(None).await?;
        let show = |what: &str, is_allowed| {
            self.note(LinkEvent::Shown { link: link.clone(), what: what.to_owned(), is_allowed });
        };
        for name in self.owner.get(&format!("{public}/items")).await.each("items", "name") {
            show(name, name == "a");
        }
        let path = self.owner.actor().pick(&FORBIDDEN)?;
        if self.get(format!("{public}/content?path={path}"), None).await.is_some() {
            show(path, false);
        }
        let creator = self.creator.actor().client.person.user;
        let member = format!("/shares/{}/members/{creator}", self.share);
        let is_revoking = self.owner.actor().happens(0.5);
        let done = match is_revoking {
            true => self.creator.change(Method::DELETE, &link, &Value::Null).await,
            false => self.owner.change(Method::PATCH, &member, &json!({"role": "reader"})).await,
        };
        if done.is_done() && self.get(format!("{public}/content?path=/a"), None).await.is_some() {
            show("/a, after the link was withdrawn", false);
        }
        if !is_revoking {
            self.owner.change(Method::PATCH, &member, &json!({"role": "admin"})).await;
        }
        Some(())
    }
}
