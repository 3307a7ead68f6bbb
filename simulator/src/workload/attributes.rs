//! A user writes versions of a file, each with its own checksum as an attribute, and labels it.
//!
//! The checksum and that attribute are one register, so a version without its attributes is a
//! value that no request has set. Each round purges a copy of its file, and the recount reports
//! attributes that outlive their item.

use bytes::Bytes;
use http::Method;
use node_base::sha256;
use serde_json::{Value, json};

use super::desk::Desk;
use super::holds;
use crate::client::request::Request;

const ROUNDS: usize = 3;
const STEPS: usize = 5;

pub(crate) async fn run(owner: Desk) {
    for _ in 0..ROUNDS {
        Box::pin(play(&owner)).await;
    }
}

async fn play(owner: &Desk) -> Option<()> {
    owner.actor().rest().await.then_some(())?;
    let share = holds::create_share(owner).await?;
    let label = owner.word("label");
    let item = json!({"client_ref": "plan", "path": "plan", "attributes": {"label": label}});
    let sent = holds::upload(owner, &share, &[item]).await;
    let file = format!("/files/{}", holds::written(&sent, "id").pop()?);
    let checksum = holds::written(&sent, "checksum_sha256").pop()?;
    owner.sets(&sent, format!("{file} label"), json!(label));
    owner.sets(&sent, format!("{file} version"), json!([checksum, null]));
    for _ in 0..STEPS {
        if owner.actor().happens(0.7) {
            Box::pin(write(owner, &file)).await;
        } else {
            let label = owner.word("label");
            let body = json!({"attributes": {"label": label}});
            let done = owner.change(Method::PATCH, &format!("{file}/attributes"), &body).await;
            owner.sets(&done, format!("{file} label"), json!(label));
        }
        let look = owner.look(&file).await;
        if look.is_done() {
            let (checksum, found) = (&look.body["checksum_sha256"], &look.body["attributes"]);
            owner.told(&look, format!("{file} label"), found["label"].clone());
            owner.told(&look, format!("{file} version"), json!([checksum, found["sha256"]]));
        }
        owner.actor().rest().await.then_some(())?;
    }
    let target = json!({"target_share_id": share, "name": "copy"});
    let copy = owner.change(Method::POST, &format!("{file}/copy"), &target).await.text("id")?;
    owner.change(Method::DELETE, &format!("/files/{copy}?permanent=true"), &Value::Null).await;
    Some(())
}

async fn write(owner: &Desk, file: &str) {
    let content = owner.word("version");
    let hash = sha256(content.as_bytes()).to_string();
    let path = format!("{file}/content?attributes=%7B%22sha256%22:%22{hash}%22%7D");
    let request = Request { body: Bytes::from(content), ..Request::new(Method::PUT, path) };
    let done = owner.send(&request.with_key(format!("attributes-{hash}"))).await;
    owner.sets(&done, format!("{file} version"), json!([hash, hash]));
}
