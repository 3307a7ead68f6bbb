//! A link leaves out a restricted folder. It must still do so once the restriction no longer sets
//! that folder apart: after the denied user is deleted, or the linked folder loses a reader.

use http::Method;
use node_base::Duration;
use serde_json::{Value, json};

use super::{Team, change_once, user_id};
use crate::history::Rule;

const STAYS_HIDDEN: Rule = Rule {
    guarantee: "a link never reveals an item because another one loses a reader",
    stated_in: "raft/meta/src/access/link_boundary.rs",
};
const POLL: Duration = Duration::from_millis(250);

/// The linked folder has the folders `open` and `hidden`.
struct Tree {
    share: String,
    linked: String,
    hidden: String,
}

pub(super) async fn run_round(team: &Team) -> Option<()> {
    Box::pin(lose_reader(team)).await;
    Box::pin(delete_denied_user(team)).await
}

/// Where permissions are imported, a link hides what leaves out a reader of its folder.
async fn lose_reader(team: &Team) -> Option<()> {
    let tree = Box::pin(create_tree(team)).await?;
    team.create_connector(&tree.share).await?;
    let own = json!({"inherit_from_parent": false, "copy_inherited": false, "keep_caller": true});
    for folder in [&tree.linked, &tree.hidden] {
        let path = format!("/permissions/acl/folder/{folder}/inheritance");
        change_once(&team.owner, Method::PUT, &path, &own).await?;
    }
    let reader = user_id(&team.reader);
    team.set_entry(&tree.linked, &reader, "allow", "READ").await?;
    let token = create_link(team, &tree).await?;
    visit(team, &token).await?;
    team.set_entry(&tree.linked, &reader, "allow", "CREATE").await?;
    visit(team, &token).await
}

async fn delete_denied_user(team: &Team) -> Option<()> {
    let tree = Box::pin(create_tree(team)).await?;
    let user = team.create_user().await?;
    team.set_entry(&tree.hidden, &user, "deny", "READ").await?;
    let token = create_link(team, &tree).await?;
    team.admin.change(Method::DELETE, &format!("/admin/users/{user}"), &Value::Null).await;
    // Maintenance removes the user's entries later.
    while !team.owner.actor().shared.is_stopping() {
        let acl = team.owner.get(&format!("/permissions/acl/folder/{}", tree.hidden)).await;
        visit(team, &token).await?;
        if acl.is_done() && acl.each("entries", "principal_id").all(|id| id != user) {
            break;
        }
        team.owner.actor().client.cluster.sleep(POLL).await;
    }
    Some(())
}

async fn create_tree(team: &Team) -> Option<Tree> {
    let share = team.create_share().await?;
    let linked = team.create_folder(&share, None, "linked").await?;
    team.create_folder(&share, Some(&linked), "open").await?;
    let hidden = team.create_folder(&share, Some(&linked), "hidden").await?;
    Some(Tree { share, linked, hidden })
}

/// Returns the link's token.
async fn create_link(team: &Team, tree: &Tree) -> Option<String> {
    let body = json!({
        "resource_type": "folder", "resource_id": tree.linked, "share_id": tree.share,
        "link_type": "DOWNLOAD",
    });
    team.owner.change(Method::POST, "/external/links", &body).await.text("token")
}

async fn visit(team: &Team, token: &str) -> Option<()> {
    let path = format!("/external/{token}/items");
    let listed = team.owner.get(&path).await;
    listed.status?;
    let names: Vec<&str> = listed.each("items", "name").collect();
    team.expect(STAYS_HIDDEN, &path, json!(["open"]), json!(names));
    Some(())
}
