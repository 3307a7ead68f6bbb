//! A restricted file with two versions, which a restore or an import must bring back unchanged.

use bytes::Bytes;
use http::Method;
use node_base::sha256;
use serde_json::{Value, json};

use super::json_client::JsonClient;
use crate::client::content::Piece;
use crate::client::request::{Request, multipart};

pub(super) const PATH: &str = "top/restricted.bin";

pub(super) struct Sample {
    pub(super) share: String,
    pub(super) file: String,
    description: Value,
}

impl Sample {
    /// Creates the file in a new share.
    pub(super) async fn create(user: &JsonClient) -> Option<Self> {
        let owner = user.actor().client.person.user.to_string();
        let body =
            json!({"name": user.unique("sample"), "share_type": "project", "owner_id": owner});
        let share = user.change(Method::POST, "/shares", &body).await.text("id")?;
        let items = json!([{"client_ref": "sample", "path": PATH}]);
        let content = Piece { seed: user.draw_below(u64::MAX), size: 5_000 }.bytes();
        let fields = [
            ("items", "application/json", Bytes::from(items.to_string())),
            ("content", "application/octet-stream", content),
        ];
        let upload = multipart(format!("/files/batch?share_id={share}"), &fields);
        let sent = user.send(&upload.with_key(share.clone())).await;
        let file = sent.body["results"][0]["file"]["id"].as_str()?.to_owned();
        let denial =
            json!({"principal_type": "everyone", "ace_type": "deny", "permissions": ["SHARE"]});
        for (method, path, body) in [
            (Method::PUT, format!("/files/{file}/content"), json!(user.unique("version"))),
            (Method::POST, format!("/permissions/acl/file/{file}"), denial),
        ] {
            user.change(method, &path, &body).await.is_done().then_some(())?;
        }
        let path = format!("/permissions/acl/file/{file}/inheritance?limit_owners=true");
        let off = json!({"inherit_from_parent": false});
        user.change(Method::PUT, &path, &off).await.is_done().then_some(())?;
        let description = Box::pin(describe(user, &share)).await?;
        Some(Self { share, file, description })
    }

    /// Records a violation if the file in this share differs from the original.
    pub(super) async fn check(&self, user: &JsonClient, share: &str, after: &str) {
        let Some(found) = Box::pin(describe(user, share)).await else { return };
        let text = format!("after {after}, {PATH} in {share} is {found}");
        user.actor().client.cluster.note(format_args!("{text}"));
        if found != self.description {
            user.actor()
                .shared
                .recorder
                .report_error(format!("{text}, but was {}", self.description));
        }
    }
}

/// Returns the ACL and the hash of each version, or `None` if a fault makes content unavailable.
async fn describe(user: &JsonClient, share: &str) -> Option<Value> {
    let Some(file) = user.get(&format!("/shares/{share}/items?path={PATH}")).await.text("id")
    else {
        return Some(json!("missing"));
    };
    let acl = user.get(&format!("/permissions/acl/file/{file}")).await.body;
    let entries = acl["entries"].as_array().into_iter().flatten();
    let fields = ["principal_type", "principal_id", "ace_type", "permissions"];
    let entries: Value = entries.map(|entry| json!(fields.map(|field| &entry[field]))).collect();
    let (client, mut versions) = (&user.actor().client, Vec::new());
    for number in (1..=2).filter(|_| !client.cluster.may_lose_bytes()) {
        let request = Request::get(format!("/files/{file}/content?version={number}"));
        let reply = Box::pin(client.send(&request)).await.reply.filter(|it| it.status < 500)?;
        versions.push((reply.status == 200).then(|| sha256(&reply.body).to_string()));
    }
    let sharing = user.get(&format!("/sharing/file/{file}")).await.body;
    Some(json!({"acl": entries, "limits_owners": sharing["limits_owners"], "versions": versions}))
}
