//! A share on a real node, as its owner reads and changes it. Calls block, so hooks can make them.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::atomic::{AtomicUsize, Ordering};

use api_types::v1::download::BatchDownloadEntry;
use api_types::v1::error::ErrorCode;
use axum::http::Method;
use serde_json::{Value, json};
use tests::Api;

use super::node::{Node, block_on};
use super::proxy::Proxy;

#[derive(Clone)]
pub(super) struct Share {
    pub(super) id: String,
    /// The way to the node for the clients under test, whose user is a contributor.
    pub(super) proxy: Proxy,
    owner: Api,
    member_id: String,
}

pub(super) fn text(value: &Value) -> String {
    value.as_str().expect("a string").to_owned()
}

/// Returns where a batch download has the content of each file id. It has no large files.
pub(super) fn parse_batch(body: &[u8]) -> BTreeMap<String, Range<usize>> {
    let (mut ranges, mut at) = (BTreeMap::new(), 0);
    while let Some(len) = body[at..].iter().position(|byte| *byte == b'\n') {
        let start = at + len + 1;
        let entry: BatchDownloadEntry = serde_json::from_slice(&body[at..start]).expect("JSON");
        at = start + entry.size as usize;
        ranges.extend(entry.error.is_none().then_some((entry.id, start..at)));
    }
    ranges
}

fn split(path: &str) -> (&str, &str) {
    path.rsplit_once('/').unwrap_or(("", path))
}

impl Share {
    pub(super) async fn new() -> Self {
        Self::on(Node::shared()).await
    }

    pub(super) async fn on(node: &Node) -> Self {
        static COUNT: AtomicUsize = AtomicUsize::new(0);
        let [owner_id, member_id] =
            [&node.owner, &node.member].map(|user| text(&block_on(user.json("/users/me"))["id"]));
        let proxy = Proxy::start(node.member.clone()).await;
        let mut share = Self { id: String::new(), proxy, owner: node.owner.clone(), member_id };
        let name = format!("Team {}", COUNT.fetch_add(1, Ordering::Relaxed));
        let body = json!({ "name": name, "share_type": "project", "owner_id": owner_id });
        share.id = text(&share.call("POST", "/shares", Some(body))["id"]);
        let member = share.for_member(json!({ "role": "contributor" }));
        share.call("POST", &format!("/shares/{}/members", share.id), Some(member));
        share
    }

    fn call(&self, method: &str, url: &str, body: Option<Value>) -> Value {
        let (status, body) = block_on(self.owner.send(method, url, "", body)).expect("a response");
        assert!(status < 300, "{method} {url}: {status} {body}");
        body
    }

    fn for_member(&self, mut body: Value) -> Value {
        (body["principal_type"], body["principal_id"]) = (json!("user"), json!(self.member_id));
        body
    }

    fn look_up(&self, path: &str) -> Option<Value> {
        let url = format!("/shares/{}/items?path=/{path}", self.id);
        let (status, item) = block_on(self.owner.send("GET", &url, "", None)).expect("a response");
        assert!(matches!(status, 200 | 404), "{path}: {item}");
        (status == 200).then_some(item)
    }

    fn item(&self, path: &str) -> Value {
        self.look_up(path).unwrap_or_else(|| panic!("{path} is not on the server"))
    }

    fn url(&self, path: &str) -> String {
        let item = self.item(path);
        format!("/{}s/{}", text(&item["type"]), text(&item["id"]))
    }

    /// Returns the id of an item.
    pub(super) fn find(&self, path: &str) -> String {
        text(&self.item(path)["id"])
    }

    pub(super) fn version_id(&self, path: &str) -> String {
        text(&self.item(path)["version_id"])
    }

    pub(super) fn is_executable(&self, path: &str) -> bool {
        self.item(path)["executable"] == true
    }

    fn download(&self, url: &str) -> Vec<u8> {
        block_on(async {
            let response = self.owner.get(url).await.error_for_status().expect("allowed");
            response.bytes().await.expect("a body").into()
        })
    }

    /// Returns the ids of all items of a type, by path.
    pub(super) fn list(&self, kind: &str) -> BTreeMap<String, String> {
        let lines = self.download(&format!("/sync/snapshot?share_id={}", self.id));
        let items = serde_json::Deserializer::from_slice(&lines).into_iter::<Value>();
        let items = items.map(|item| item.expect("JSON")).filter(|item| item["type"] == kind);
        items.map(|item| (text(&item["path"]).split_off(1), text(&item["id"]))).collect()
    }

    pub(super) fn files(&self) -> BTreeMap<String, Vec<u8>> {
        let ids = self.list("file");
        if ids.is_empty() {
            return BTreeMap::new();
        }
        let request = self
            .owner
            .request(Method::POST, "/files/batch/download")
            .header("content-type", "application/json");
        let request = request.body(json!({ "file_ids": Vec::from_iter(ids.values()) }).to_string());
        let body = block_on(async { request.send().await?.error_for_status()?.bytes().await })
            .expect("a batch");
        let batch = parse_batch(&body);
        let content = |id: &str| match batch.get(id) {
            Some(range) => body[range.clone()].to_vec(),
            None => self.download(&format!("/files/{id}/content")),
        };
        ids.into_iter().map(|(path, id)| (path, content(&id))).collect()
    }

    /// Returns the ids of the items with a conflict whose `field` has this value.
    pub(super) fn conflicts(&self, field: &str, value: &str) -> Vec<String> {
        let url = format!("/sync/conflicts?share_id={}&include_resolved=true", self.id);
        let page = block_on(self.proxy.user.json(&url));
        let all = page["conflicts"].as_array().expect("a list").iter();
        all.filter(|it| it[field] == value).map(|it| text(&it["resource_id"])).collect()
    }

    pub(super) fn is_upload_open(&self, session_id: &str) -> bool {
        let url = format!("/uploads/{session_id}");
        let response = block_on(self.proxy.user.send("GET", &url, "", None));
        response.expect("a response").1["status"] == "open"
    }

    /// Returns the id of a folder, which is created with its parents if it is missing.
    pub(super) fn make_folder(&self, path: &str) -> String {
        if path.is_empty() {
            return "root".to_owned();
        }
        let folder = self.look_up(path).unwrap_or_else(|| {
            let (parent, name) = split(path);
            let parent_id = self.make_folder(parent);
            let body = json!({ "share_id": self.id, "parent_id": parent_id, "name": name });
            self.call("POST", "/folders", Some(body))
        });
        text(&folder["id"])
    }

    /// Creates a file with its folders, or a new version of it.
    pub(super) fn write(&self, path: &str, bytes: &[u8]) {
        if let Some(file) = self.look_up(path) {
            let url = format!("/files/{}/content", text(&file["id"]));
            let request = self.owner.request(Method::PUT, &url).body(bytes.to_vec());
            let response = block_on(async { request.send().await });
            response.expect("a response").error_for_status().expect("replaced");
        } else {
            let (parent, name) = split(path);
            let folder = self.make_folder(parent);
            let fields = [("share_id", &*self.id), ("folder_id", &*folder)];
            let response = block_on(self.owner.upload_with(&fields, name, "", bytes));
            assert!(matches!(response, Some((201, _))), "{path}: {response:?}");
        }
    }

    pub(super) fn patch(&self, path: &str, fields: Value) {
        self.call("PATCH", &self.url(path), Some(fields));
    }

    /// Copies an item into the share's root.
    pub(super) fn copy(&self, from: &str, name: &str) {
        let target = json!({ "target_share_id": self.id, "name": name });
        self.call("POST", &format!("{}/copy", self.url(from)), Some(target));
    }

    pub(super) fn delete(&self, path: &str) {
        self.call("DELETE", &self.url(path), None);
    }

    /// Restores an item of the type `file` or `folder` from the trash.
    pub(super) fn restore(&self, kind: &str, id: &str) {
        self.call("POST", &format!("/trash/{kind}/{id}/restore"), None);
    }

    pub(super) fn move_to(&self, path: &str, other: &Self) {
        let body = json!({ "target_share_id": other.id });
        self.call("POST", &format!("{}/move", self.url(path)), Some(body));
    }

    /// Returns the lock's id.
    pub(super) fn lock(&self, path: &str) -> String {
        text(&self.call("POST", &format!("{}/locks", self.url(path)), Some(json!({})))["id"])
    }

    pub(super) fn unlock(&self, id: &str) {
        self.call("DELETE", &format!("/shares/{}/locks/{id}", self.id), None);
    }

    pub(super) fn rename(&self, from: &str, to: &str) {
        let (parent, name) = split(to);
        let id = self.make_folder(parent);
        let target = json!({ "target_share_id": self.id, "target_folder_id": id, "name": name });
        self.call("POST", &format!("{}/move", self.url(from)), Some(target));
    }

    /// Sets the quota so that this many more bytes fit, or removes it.
    pub(super) fn set_room(&self, bytes: Option<u64>) {
        let url = format!("/shares/{}", self.id);
        let used = self.call("GET", &url, None)["used_bytes"].as_u64().expect("a number");
        self.call("PATCH", &url, Some(json!({ "quota_bytes": bytes.map(|room| used + room) })));
    }

    /// Changes the member's role, or removes the member.
    pub(super) fn set_role(&self, role: Option<&str>) {
        let url = format!("/shares/{}/members/{}", self.id, self.member_id);
        let method = if role.is_some() { "PATCH" } else { "DELETE" };
        self.call(method, &url, role.map(|role| json!({ "role": role })));
    }

    fn acl_url(&self, path: &str) -> String {
        let item = self.item(path);
        format!("/permissions/acl/{}/{}", text(&item["type"]), text(&item["id"]))
    }

    /// Denies the member a permission on an item and everything below it.
    pub(super) fn deny(&self, path: &str, permission: &str) {
        self.deny_for(path, permission, None);
    }

    pub(super) fn deny_for(&self, path: &str, permission: &str, applies_to: Option<&str>) {
        let entry =
            json!({ "ace_type": "deny", "permissions": [permission], "applies_to": applies_to });
        self.call("POST", &self.acl_url(path), Some(self.for_member(entry)));
    }

    /// Creates a public link to a folder.
    pub(super) fn publish(&self, path: &str) {
        let link = json!({
            "resource_type": "folder", "resource_id": self.find(path), "share_id": self.id,
            "link_type": "VIEW",
        });
        self.call("POST", "/external/links", Some(link));
    }

    /// Creates a public link to the share, so that it has readers whom other shares lack.
    pub(super) fn publish_root(&self) {
        let link = json!({
            "resource_type": "share", "resource_id": self.id, "share_id": self.id,
            "link_type": "VIEW",
        });
        self.call("POST", "/external/links", Some(link));
    }

    pub(super) fn remove_denial(&self, path: &str) {
        let filter = self.for_member(json!({ "ace_type": "deny" }));
        self.call("DELETE", &self.acl_url(path), Some(filter));
    }

    /// Stops an item from inheriting permissions. The member keeps access.
    pub(super) fn restrict(&self, path: &str) {
        let body = json!({ "inherit_from_parent": false, "copy_inherited": true });
        self.call("PUT", &format!("{}/inheritance", self.acl_url(path)), Some(body));
    }

    pub(super) fn is_restricted(&self, path: &str) -> bool {
        self.call("GET", &self.acl_url(path), None)["inherit_from_parent"] == false
    }

    fn before(&self, ends: [&'static str; 2], action: impl FnOnce(&Self) + Send + 'static) {
        let mut pending = Some((action, self.clone()));
        self.proxy.intercept(move |line| {
            let (action, share) = pending.take_if(|_| ends.iter().any(|it| line.ends_with(it)))?;
            action(&share);
            None
        });
    }

    /// Runs `action` when a client starts its next upload.
    pub(super) fn before_upload(&self, action: impl FnOnce(&Self) + Send + 'static) {
        self.before(["/files/batch", "/uploads"], action);
    }

    /// Runs `action` when a client next sends moves or deletions within the share.
    pub(super) fn before_changes(&self, action: impl FnOnce(&Self) + Send + 'static) {
        self.before(["/sync/apply", "/move"], action);
    }

    /// Runs `action` when a client starts its next download.
    pub(super) fn before_download(&self, action: impl FnOnce(&Self) + Send + 'static) {
        self.before(["/batch/download", "/content"], action);
    }

    /// Turns batches off, so that a fault at the returned URL affects this file and no other.
    fn isolate_download(&self, path: &str) -> String {
        self.proxy.remove_route("/batch/download");
        format!("{}/content", self.url(path))
    }

    pub(super) fn stall_download(&self, path: &str) {
        self.proxy.hold(self.isolate_download(path));
    }

    pub(super) fn fail_download(&self, path: &str) {
        self.proxy.refuse(self.isolate_download(path), ErrorCode::Unavailable);
    }
}
