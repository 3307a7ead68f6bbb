//! Workloads that only scenarios and planted bugs run. Each needs the cluster for itself, or a
//! series of requests that a seed's other clients would disturb.
//!
//! Most run in rounds. A round ends at the first request that is not acknowledged. After
//! acknowledged requests, a read has only one correct result, which `check::expectations` compares.

mod imported_access;
mod kept_back;
mod link_marks;
mod split_reads;
mod tenant_feed;

use http::Method;
use serde_json::{Value, json};

use super::json_client::JsonClient;
use super::{jobs, links};
use crate::history::{Expectation, Rule};
use crate::options::Directed;

/// Few enough to stay below the rate limits.
const ROUNDS: usize = 6;

/// The clients of a directed workload.
pub(super) struct Team {
    pub(super) admin: JsonClient,
    /// Owns every share.
    pub(super) owner: JsonClient,
    pub(super) reader: JsonClient,
}

pub(super) async fn run(team: Team, workload: Directed) {
    for _ in 0..ROUNDS {
        if !team.owner.actor().pause().await {
            return;
        }
        match workload {
            Directed::DropBatches => Box::pin(links::drop_batches(&team.owner)).await,
            Directed::ImportedAccess => Box::pin(imported_access::run_round(&team)).await,
            Directed::KeptBack => Box::pin(kept_back::run_round(&team)).await,
            Directed::LinkMarks => Box::pin(link_marks::run_round(&team)).await,
            Directed::SplitReads => Box::pin(split_reads::run(&team)).await,
            Directed::TenantFeed => Box::pin(tenant_feed::run_round(&team)).await,
        };
    }
}

fn user_id(api: &JsonClient) -> String {
    api.actor().client.person.user.to_string()
}

/// Sends a write, and returns whether its first attempt succeeded. Not every route takes an
/// idempotency key, so an attempt that was lost could undo a later request.
async fn change_once(api: &JsonClient, method: Method, path: &str, body: &Value) -> Option<()> {
    let done = api.change(method, path, body).await;
    (done.is_done() && !done.was_retried()).then_some(())
}

impl Team {
    fn expect(&self, rule: Rule, subject: &str, expected: Value, found: Value) {
        let expectation = Expectation { rule, subject: subject.to_owned(), expected, found };
        self.owner.actor().shared.observations().expectations.push(expectation);
    }

    async fn create_share(&self) -> Option<String> {
        Box::pin(jobs::create_share(&self.owner)).await
    }

    async fn create_folder(&self, share: &str, parent: Option<&str>, name: &str) -> Option<String> {
        let body = json!({"share_id": share, "parent_id": parent, "name": name});
        self.owner.change(Method::POST, "/folders", &body).await.text("id")
    }

    async fn create_user(&self) -> Option<String> {
        let name = self.admin.unique("user").replace(' ', "-");
        let body = json!({"email": format!("{name}@example.com"), "display_name": name});
        self.admin.change(Method::POST, "/admin/users", &body).await.text("id")
    }

    /// Returns a new group whose only member is the reader.
    async fn create_group(&self) -> Option<String> {
        let body = json!({"name": self.admin.unique("group")});
        let group = self.admin.change(Method::POST, "/admin/groups", &body).await.text("id")?;
        let path = format!("/admin/groups/{group}/members");
        let member = json!({"user_id": user_id(&self.reader)});
        self.admin.change(Method::POST, &path, &member).await.is_done().then_some(group)
    }

    async fn leave_group(&self, group: &str) -> Option<()> {
        let path = format!("/admin/groups/{group}/members/{}", user_id(&self.reader));
        change_once(&self.admin, Method::DELETE, &path, &Value::Null).await
    }

    /// Replaces the user's entry of this `kind`, which is `allow` or `deny`.
    async fn set_entry(
        &self,
        folder: &str,
        user: &str,
        kind: &str,
        permission: &str,
    ) -> Option<()> {
        let entry = json!({
            "principal_type": "user", "principal_id": user, "ace_type": kind,
            "permissions": [permission],
        });
        let path = format!("/permissions/acl/folder/{folder}");
        self.owner.change(Method::POST, &path, &entry).await.is_done().then_some(())
    }

    /// Returns the id of a connector that imports permissions into the share. It has no source:
    /// simulated nodes run no connectors.
    async fn create_connector(&self, share: &str) -> Option<String> {
        let body = json!({
            "name": self.admin.unique("connector"), "server_host": "files.invalid",
            "share_name": "data", "username": "sync", "password": "unused",
            "target_share_id": share, "sync_permissions": true, "sync_interval_minutes": 0,
            "watch_changes": false,
        });
        self.admin.change(Method::POST, "/smb-connectors", &body).await.text("id")
    }
}
