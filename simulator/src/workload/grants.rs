//! Shares a folder with a guest, and with a colleague until a date. The guest tries to reach what
//! is open to everyone, and the colleague keeps trying after the end. Also restricts a folder,
//! whose owner then tries to get back in.
//!
//! Nodes' clocks may be wrong, so the workload takes its time from the Raft log: once a write is
//! dated at or after the end, every later request is too late.

use api_types::v1::reason;
use http::Method;
use node_base::{Duration, NodeId, Timestamp};
use serde_json::json;

use super::accounts::{client_for, count, new_person};
use super::json_client::JsonClient;
use super::{holds, tenant_admin};
use crate::client::sign_in;
use crate::history::register::RegisterAccess;

const ROUNDS: usize = 2;
const LIFETIME: Duration = Duration::from_secs(4);
const PAUSE: Duration = Duration::from_secs(1);

struct Fixture {
    owner: JsonClient,
    share: String,
}

/// Returns the register of the tenant's setting that admits guests.
fn sharing_register() -> String {
    tenant_admin::setting_register("external_sharing")
}

impl Fixture {
    async fn set_up(admin: &JsonClient) -> Option<Self> {
        // A new tenant admits guests. Without this value, any refusal would pass until a change.
        admin.actor().shared.recorder.record_access(RegisterAccess {
            register: sharing_register(),
            value: json!(true),
            is_read: false,
            began: 0,
            ended: 0,
            node: NodeId(1),
        });
        let owner = client_for(admin, &new_person(admin, "sharer").await);
        let share = holds::create_share(&owner).await?;
        Some(Self { owner, share })
    }

    /// Creates a folder, and returns its id and the Raft log's time of its creation.
    async fn create_folder(&self, parent: &str) -> Option<(String, Timestamp)> {
        let name = self.owner.unique("folder");
        let body = json!({"name": name, "share_id": self.share, "parent_id": parent});
        let created = self.owner.change(Method::POST, "/folders", &body).await;
        Some((created.text("id")?, created.text("created_at")?.parse().ok()?))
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

pub(crate) async fn run(api: JsonClient) {
    let Some(fixture) = Box::pin(Fixture::set_up(&api)).await else { return };
    for _ in 0..ROUNDS {
        let (guest, colleague) =
            (Box::pin(invite_guest(&fixture)), Box::pin(grant_briefly(&fixture)));
        futures_util::future::join3(guest, colleague, Box::pin(restrict_owned(&fixture))).await;
        if !api.actor().pause().await {
            return;
        }
    }
}

async fn can_read(api: &JsonClient, folder: &str) -> Option<bool> {
    Some(api.get(&format!("/folders/{folder}")).await.status? == 200)
}

/// Requires that a guest can read a folder, unless the tenant has turned external sharing off.
///
/// [`tenant_admin`] changes that setting at any time. So the response counts as a read of the
/// setting, and `check::registers` decides whether it could have had that value.
async fn expect_guest_access(guest: &JsonClient, folder: &str) -> Option<()> {
    let response = guest.get(&format!("/folders/{folder}")).await;
    let is_readable = response.status? == 200;
    let is_admitted = response.body["error"]["reason"] != reason::GUESTS_DISABLED;
    guest.record_read(&response, sharing_register(), json!(is_admitted));
    if is_admitted {
        let about = (guest, &guest.actor().client.person);
        count(about, "shared folders were readable", &[is_readable], 1..=1);
    }
    Some(())
}

async fn invite_guest(fixture: &Fixture) -> Option<()> {
    let owner = &fixture.owner;
    let (shared, _) = fixture.create_folder("root").await?;
    let (open, _) = fixture.create_folder("root").await?;
    let entry = json!({"principal_type": "everyone", "ace_type": "allow", "permissions": ["READ"]});
    let path = format!("/permissions/acl/folder/{open}");
    owner.change(Method::POST, &path, &entry).await.text("id")?;
    let email = format!("{}@example.net", owner.unique("guest").replace(' ', "-"));
    fixture.share_with(&shared, &email, None).await?;

    let guest = Box::pin(sign_in(&owner.actor().client.cluster, &email)).await;
    let (own, about) = (client_for(owner, &guest), (owner, &guest));
    expect_guest_access(&own, &shared).await?;
    count(
        about,
        "folders for everyone were open to a guest",
        &[can_read(&own, &open).await?],
        0..=0,
    );
    Some(())
}

async fn grant_briefly(fixture: &Fixture) -> Option<()> {
    let owner = &fixture.owner;
    let colleague = new_person(owner, "colleague").await;
    let (shared, _) = fixture.create_folder("root").await?;
    let (inner, start) = fixture.create_folder(&shared).await?;
    let end = start.after(LIFETIME);
    fixture.share_with(&shared, &colleague.email, Some(end)).await?;
    // The inner folder gets a copy of the entry.
    let copy = json!({"inherit_from_parent": false, "copy_inherited": true});
    owner.change(Method::PUT, &format!("/permissions/acl/folder/{inner}/inheritance"), &copy).await;

    while fixture.create_folder("root").await?.1 < end {
        owner.actor().client.cluster.sleep(PAUSE).await;
        owner.actor().pause().await.then_some(())?;
    }
    let own = client_for(owner, &colleague);
    let body = json!({"name": "late", "share_id": fixture.share, "parent_id": shared});
    let served = [
        can_read(&own, &shared).await?,
        can_read(&own, &inner).await?,
        own.change(Method::POST, "/folders", &body).await.is_done(),
    ];
    count((owner, &colleague), "requests were served after the end of a grant", &served, 0..=0);
    Some(())
}

/// Restricts a folder that a contributor owns, and then removes the restriction.
async fn restrict_owned(fixture: &Fixture) -> Option<()> {
    let Fixture { owner, share } = fixture;
    let creator = new_person(owner, "creator").await;
    let (own, about) = (client_for(owner, &creator), (owner, &creator));
    let user = creator.user.to_string();
    let member = json!({"principal_type": "user", "principal_id": user, "role": "contributor"});
    let members = format!("/shares/{share}/members");
    owner.change(Method::POST, &members, &member).await.is_done().then_some(())?;
    let as_creator = Fixture { owner: own.clone(), share: share.clone() };
    let (outer, _) = as_creator.create_folder("root").await?;
    let (inner, _) = as_creator.create_folder(&outer).await?;
    let [outer_acl, inner_acl] = [&outer, &inner].map(|id| format!("/permissions/acl/folder/{id}"));
    let (inheritance, copies) = (format!("{outer_acl}/inheritance"), owner.actor().happens(0.5));
    let off = json!({"inherit_from_parent": false, "copy_inherited": copies});
    let restrict = format!("{inheritance}?limit_owners=true");
    owner.change(Method::PUT, &restrict, &off).await.is_done().then_some(())?;

    let on = json!({"inherit_from_parent": true});
    let entry = json!({
        "principal_type": "user", "principal_id": user, "ace_type": "allow",
        "permissions": ["READ"],
    });
    let managed = [
        own.change(Method::POST, &inner_acl, &entry).await.is_done(),
        own.change(Method::PUT, &inheritance, &on).await.is_done(),
    ];
    count(about, "restricted folders were managed by their owner", &managed, 0..=0);
    let (reads, expected) = ([can_read(&own, &inner).await?], usize::from(copies));
    count(about, "restricted folders were open to their owner", &reads, expected..=expected);

    owner.change(Method::PUT, &inheritance, &on).await.is_done().then_some(())?;
    let added = own.change(Method::POST, &inner_acl, &entry).await.status?;
    let is_refused = [matches!(added, 403 | 404)];
    count(about, "owners were refused after the end of a restriction", &is_refused, 0..=0);
    Some(())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use http::Method;
    use serde_json::{Value, json};
    use simulator_world::Simulation;

    use super::{Fixture, JsonClient, client_for, expect_guest_access, sharing_register};
    use crate::check::{accounts, registers};
    use crate::client::{Client, sign_in};
    use crate::cluster::Cluster;
    use crate::history::History;
    use crate::options::Seed;
    use crate::scenario::fault_free;
    use crate::workload::run_state::{Actor, SharedState};

    const GUEST: &str = "guest@example.net";

    /// What happens between the grant and the guest's request. A change that the history lacks
    /// looks to the checks like a fault in the product.
    #[derive(Clone, Copy, Debug)]
    enum Change {
        Sharing { actual: bool, recorded: bool },
        UnrecordedTrash,
    }

    async fn visit_after(admin: &JsonClient, change: Change) -> Option<()> {
        let fixture = Box::pin(Fixture::set_up(admin)).await?;
        let (folder, _) = fixture.create_folder("root").await?;
        fixture.share_with(&folder, GUEST, None).await?;
        match change {
            Change::Sharing { actual, recorded } => {
                let body = json!({"settings": {"external_sharing": actual}});
                let done = admin.change(Method::PATCH, "/admin/tenant", &body).await;
                if !recorded {
                    admin.record_write(&done, sharing_register(), json!(false));
                }
            }
            Change::UnrecordedTrash => {
                let path = format!("/folders/{folder}");
                fixture.owner.change(Method::DELETE, &path, &Value::Null).await;
            }
        }
        let guest = Box::pin(sign_in(&admin.actor().client.cluster, GUEST)).await;
        expect_guest_access(&client_for(admin, &guest), &folder).await
    }

    fn check(change: Change, expected: Option<&str>) {
        let shared = Arc::new(SharedState::default());
        Simulation::new(1, simulator_world::Options::default()).run(async |sim| {
            let cluster = Cluster::new(&sim, &fault_free(Seed(1), 1, 0));
            cluster.start_all();
            let person = Box::pin(sign_in(&cluster, node_assembly::FIRST_EMAIL)).await;
            let client = Client::new(&cluster, &person, &shared.recorder, &shared.deadline);
            let admin = JsonClient::new(Actor { client, shared: Arc::clone(&shared) });
            Box::pin(visit_after(&admin, change)).await.expect("the guest gets a response");
        });
        let (_, accesses, _) = shared.recorder.take();
        let mut found = registers::check(&History { accesses, ..History::default() });
        found.extend(accounts::check(&shared.observations().accounts));
        assert_eq!(found.len(), usize::from(expected.is_some()), "{change:?}: {found:?}");
        assert!(expected.is_none_or(|text| found[0].what.contains(text)), "{change:?}: {found:?}");
    }

    #[test]
    fn the_owner_of_a_restricted_folder_is_checked_from_both_sides() {
        let shared = Arc::new(SharedState::default());
        Simulation::new(1, simulator_world::Options::default()).run(async |sim| {
            let cluster = Cluster::new(&sim, &fault_free(Seed(1), 1, 0));
            cluster.start_all();
            let person = Box::pin(sign_in(&cluster, node_assembly::FIRST_EMAIL)).await;
            let client = Client::new(&cluster, &person, &shared.recorder, &shared.deadline);
            let admin = JsonClient::new(Actor { client, shared: Arc::clone(&shared) });
            let fixture = Box::pin(Fixture::set_up(&admin)).await.expect("a share");
            for _ in 0..4 {
                Box::pin(super::restrict_owned(&fixture)).await.expect("the round completes");
            }
        });
        let found = accounts::check(&shared.observations().accounts);
        assert!(found.is_empty(), "{found:?}");
    }

    #[test]
    fn a_guest_whose_access_follows_the_setting_passes() {
        check(Change::Sharing { actual: true, recorded: true }, None);
        check(Change::Sharing { actual: false, recorded: false }, None);
    }

    #[test]
    fn a_guest_who_is_wrongly_refused_or_admitted_is_found() {
        check(Change::Sharing { actual: false, recorded: true }, Some("was read as false"));
        check(Change::Sharing { actual: true, recorded: false }, Some("was read as true"));
        check(Change::UnrecordedTrash, Some("0 shared folders were readable"));
    }
}
