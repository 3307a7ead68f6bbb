//! Shares a folder with a guest, and with a colleague until a date. The guest tries to reach what
//! is open to everyone, and the colleague keeps trying after the end.
//!
//! Nodes' clocks may be wrong, so the workload takes its time from the log: once a write is dated
//! at or after the end, every later request is too late.

use http::Method;
use node_base::{Duration, Timestamp};
use serde_json::json;

use super::accounts::{count, desk_of, new_person};
use super::desk::Desk;
use super::holds;
use crate::client::sign_in;

const ROUNDS: usize = 2;
const LIFETIME: Duration = Duration::from_secs(4);
const PAUSE: Duration = Duration::from_secs(1);

/// An owner and a share of theirs.
struct Scene {
    owner: Desk,
    share: String,
}

impl Scene {
    /// Creates a folder, and returns its id and the log time of its creation.
    async fn create_folder(&self, parent: &str) -> Option<(String, Timestamp)> {
        let name = self.owner.word("folder");
        let body = json!({"name": name, "share_id": self.share, "parent_id": parent});
        let made = self.owner.change(Method::POST, "/folders", &body).await;
        Some((made.text("id")?, made.text("created_at")?.parse().ok()?))
    }

    async fn share_with(&self, folder: &str, email: &str, end: Option<Timestamp>) -> Option<()> {
        let body = json!({
            "recipients": [{"email": email}], "role": "contributor",
            "expires_at": end.map(|end| end.to_string()),
        });
        let path = format!("/sharing/folder/{folder}/grants");
        self.owner.change(Method::POST, &path, &body).await.is_done().then_some(())
    }
}

pub(crate) async fn run(desk: Desk) {
    let owner = desk_of(&desk, &new_person(&desk, "sharer").await);
    let Some(share) = holds::create_share(&owner).await else { return };
    let scene = Scene { owner, share };
    for _ in 0..ROUNDS {
        let (guest, colleague) = (Box::pin(invite_guest(&scene)), Box::pin(grant_briefly(&scene)));
        futures_util::future::join(guest, colleague).await;
        if !desk.actor().rest().await {
            return;
        }
    }
}

async fn can_read(desk: &Desk, folder: &str) -> Option<bool> {
    Some(desk.look(&format!("/folders/{folder}")).await.status? == 200)
}

async fn invite_guest(scene: &Scene) -> Option<()> {
    let owner = &scene.owner;
    let (shared, _) = scene.create_folder("root").await?;
    let (open, _) = scene.create_folder("root").await?;
    let entry = json!({"principal_type": "everyone", "ace_type": "allow", "permissions": ["READ"]});
    let path = format!("/permissions/acl/folder/{open}");
    owner.change(Method::POST, &path, &entry).await.text("id")?;
    let email = format!("{}@example.net", owner.word("guest").replace(' ', "-"));
    scene.share_with(&shared, &email, None).await?;

    let guest = Box::pin(sign_in(&owner.actor().client.cluster, &email)).await;
    let (own, about) = (desk_of(owner, &guest), (owner, &guest));
    count(about, "shared folders were readable", &[can_read(&own, &shared).await?], 1..=1);
    count(
        about,
        "folders for everyone were open to a guest",
        &[can_read(&own, &open).await?],
        0..=0,
    );
    Some(())
}

async fn grant_briefly(scene: &Scene) -> Option<()> {
    let owner = &scene.owner;
    let colleague = new_person(owner, "colleague").await;
    let (shared, _) = scene.create_folder("root").await?;
    let (inner, start) = scene.create_folder(&shared).await?;
    let end = start.after(LIFETIME);
    scene.share_with(&shared, &colleague.email, Some(end)).await?;
    // The inner folder gets a copy of the entry.
    let copy = json!({"inherit_from_parent": false, "copy_inherited": true});
    owner.change(Method::PUT, &format!("/permissions/acl/folder/{inner}/inheritance"), &copy).await;

    while scene.create_folder("root").await?.1 < end {
        owner.actor().client.cluster.sleep(PAUSE).await;
        owner.actor().rest().await.then_some(())?;
    }
    let own = desk_of(owner, &colleague);
    let body = json!({"name": "late", "share_id": scene.share, "parent_id": shared});
    let served = [
        can_read(&own, &shared).await?,
        can_read(&own, &inner).await?,
        own.change(Method::POST, "/folders", &body).await.is_done(),
    ];
    count((owner, &colleague), "requests were served after the end of a grant", &served, 0..=0);
    Some(())
}
