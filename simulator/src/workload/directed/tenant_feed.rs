//! A reader follows the feed of all shares. A group gives them one share and loses it, and they
//! leave that group before they read on. Another share stays hidden from them.

use http::Method;
use serde_json::{Value, json};

use super::{Team, change_once, user_id};
use crate::history::Rule;

const COMPLETE: Rule = Rule {
    guarantee: "the feed of all shares reports each change that the reader may see, once",
    stated_in: "ARCHITECTURE.md, P2",
};

struct Follower<'a> {
    team: &'a Team,
    /// The shares whose entries count. An earlier round can have requests that are still underway.
    shares: [&'a str; 2],
    cursor: Option<String>,
}

pub(super) async fn run_round(team: &Team) -> Option<()> {
    let (shared, hidden) = (team.create_share().await?, team.create_share().await?);
    let group = team.create_group().await?;
    let members = format!("/shares/{shared}/members");
    let member = json!({"principal_type": "group", "principal_id": group, "role": "reader"});
    team.owner.change(Method::POST, &members, &member).await.is_done().then_some(())?;
    let mut follower = Follower { team, shares: [&shared, &hidden], cursor: None };
    follower.read().await?;

    let folder = team.create_folder(&shared, None, "seen").await?;
    team.set_entry(&folder, &user_id(&team.owner), "allow", "READ").await?;
    team.create_folder(&hidden, None, "unseen").await?;
    let expected = json!([["created", folder], ["permissions", folder]]);
    team.expect(COMPLETE, &shared, expected, follower.read().await?);

    change_once(&team.owner, Method::DELETE, &format!("{members}/{group}"), &Value::Null).await?;
    team.leave_group(&group).await?;
    team.expect(COMPLETE, &shared, json!([["deleted", shared]]), follower.read().await?);
    Some(())
}

impl Follower<'_> {
    /// Returns the kind and the item of each new entry, or the error if the feed is refused.
    async fn read(&mut self) -> Option<Value> {
        let mut entries = Vec::new();
        loop {
            let query = self.cursor.as_ref().map_or_else(String::new, |at| format!("?cursor={at}"));
            let page = self.team.reader.get(&format!("/sync/changes{query}")).await;
            page.status?;
            let Some(cursor) = page.text("cursor") else { return Some(page.body) };
            self.cursor = Some(cursor);
            for entry in page.body["changes"].as_array().into_iter().flatten() {
                if self.shares.iter().any(|share| entry["share_id"] == *share) {
                    entries.push(json!([entry["change_type"], entry["resource_id"]]));
                }
            }
            if page.body["has_more"] != true {
                return Some(Value::Array(entries));
            }
        }
    }
}
