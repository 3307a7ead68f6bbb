//! An operator imports user names, folders and access that depends on a group. The workload
//! `imports` has the values that a later pass of an import changes.

use http::Method;
use serde_json::json;

use super::{Team, change_once, user_id};
use crate::client::request::Request;
use crate::history::Rule;

const ONE_HOLDER: Rule = Rule {
    guarantee: "an imported user name is taken only while a user has it",
    stated_in: "the OpenAPI document",
};
const AUDITED_ONCE: Rule = Rule {
    guarantee: "an import's overrides of one permission in a share have one audit event",
    stated_in: "raft/apply/src/rules/import/mod.rs",
};
const ENDS_WITH_GROUP: Rule = Rule {
    guarantee: "imported access that depends on a group ends with the membership",
    stated_in: "the OpenAPI document",
};

pub(super) async fn run_round(team: &Team) -> Option<()> {
    Box::pin(replace_login(team)).await;
    Box::pin(override_permission(team)).await;
    Box::pin(leave_bonded_group(team)).await
}

/// One user changes their name. Another then asks for the new one, and for the former one.
async fn replace_login(team: &Team) -> Option<()> {
    let users = [team.create_user().await?, team.create_user().await?];
    let [first, second] = users.map(|user| format!("/admin/import/users/{user}/login"));
    let [former, current] = ["former", "current"].map(|kind| team.admin.unique(kind));
    for login in [&former, &current] {
        change_once(&team.admin, Method::PUT, &first, &json!({"login": login})).await?;
    }
    for (login, status) in [(current, 409), (former, 204)] {
        let asked = team.admin.change(Method::PUT, &second, &json!({"login": login})).await;
        team.expect(ONE_HOLDER, &second, json!(status), json!(asked.status?));
    }
    Some(())
}

/// The operator creates two folders in a share of which they are no member.
async fn override_permission(team: &Team) -> Option<()> {
    let share = team.create_share().await?;
    for name in ["first", "second"] {
        let body = json!({"share_id": share, "name": name});
        let mut request = Request::json(Method::POST, "/folders".to_owned(), &body);
        request.headers.push((api_types::v1::import::IMPORT_HEADER, "true".to_owned()));
        let key = team.admin.unique("import").replace(' ', "-");
        team.admin.send(&request.with_key(key)).await.is_done().then_some(())?;
    }
    let path = format!("/enterprise/audit/events?action=permission.overridden&resource_id={share}");
    let listed = team.admin.get(&path).await;
    listed.status?;
    let events = listed.body["events"].as_array().into_iter().flatten();
    let count = events.filter(|event| event["payload"]["permission"] == "CREATE").count();
    team.expect(AUDITED_ONCE, &share, json!(1), json!(count));
    Some(())
}

/// The reader's own entry lasts until they have left both of its groups.
async fn leave_bonded_group(team: &Team) -> Option<()> {
    let share = team.create_share().await?;
    let folder = team.create_folder(&share, None, "bonded").await?;
    let groups = [team.create_group().await?, team.create_group().await?];
    let reader = user_id(&team.reader);
    team.set_entry(&folder, &reader, "allow", "READ").await?;
    let bond = json!({
        "resource_type": "folder", "resource_id": folder, "group_ids": groups,
        "permissions": ["READ"],
    });
    let path = format!("/admin/import/users/{reader}/bonds");
    change_once(&team.admin, Method::POST, &path, &json!({"bonds": [bond]})).await?;
    for (group, may_read) in groups.iter().zip([true, false]) {
        team.leave_group(group).await?;
        let read = team.reader.get(&format!("/folders/{folder}")).await;
        read.status?;
        team.expect(ENDS_WITH_GROUP, &folder, json!(may_read), json!(read.is_done()));
    }
    Some(())
}
