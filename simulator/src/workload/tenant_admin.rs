//! A workload that administers users, groups, quotas, tenants and partners (resellers with their
//! own tenants). It reads each change back from a random node, and records both values as accesses
//! to a register, which is later checked for stale reads.

use http::Method;
use serde_json::{Value, json};

use super::json_client::{JsonClient, JsonResponse};
use crate::client::request::Request;
use crate::client::{Person, sign_in};

#[derive(Default)]
struct Resources {
    users: Vec<User>,
    groups: Vec<String>,
    partners: Vec<String>,
}

struct User {
    id: String,
    email: String,
    /// Set by the first sign-in.
    person: Option<Person>,
}

pub(crate) async fn run(api: JsonClient) {
    let mut resources = Resources::default();
    Box::pin(create_user(&api, &mut resources)).await;
    Box::pin(create_group(&api, &mut resources)).await;
    while api.actor().pause().await {
        match api.draw_below(14) {
            0 => Box::pin(create_user(&api, &mut resources)).await,
            1 => Box::pin(create_group(&api, &mut resources)).await,
            2..4 => Box::pin(change_user(&api, &resources)).await,
            4..6 => Box::pin(suspend(&api, &mut resources)).await,
            6 => Box::pin(change_group(&api, &resources)).await,
            7..9 => Box::pin(change_membership(&api, &resources)).await,
            9..11 => {
                Box::pin(change_quota(&api, &resources)).await;
                Box::pin(set_default_quota(&api)).await;
            }
            11 => {
                Box::pin(change_tenant(&api)).await;
                Box::pin(set_offline_policy(&api)).await;
            }
            12 => Box::pin(browse_and_change_partner(&api, &mut resources)).await,
            _ => Box::pin(delete(&api, &mut resources)).await,
        }
    }
    Box::pin(read_all(&api, &resources)).await;
}

async fn create_user(api: &JsonClient, resources: &mut Resources) {
    let email = format!("{}@example.com", api.unique("made").replace(' ', "-"));
    let (name, quota) = (api.unique("name"), 1_000_000 + api.draw_below(1_000_000));
    let body = json!({"email": email, "display_name": name, "quota_bytes": quota});
    let created = api.change(Method::POST, "/admin/users", &body).await;
    let Some(id) = created.text("id") else { return };
    let path = format!("/admin/users/{id}");
    api.record_fields(&created, &path, &body);
    api.record_write(&created, format!("/quotas/users/{id} limit_bytes"), json!(quota));
    api.record_exists(&created, &path, true);
    resources.users.push(User { id, email, person: None });
}

async fn create_group(api: &JsonClient, resources: &mut Resources) {
    let body = json!({"name": api.unique("group"), "description": api.unique("for")});
    let created = api.change(Method::POST, "/admin/groups", &body).await;
    let Some(id) = created.text("id") else { return };
    let path = format!("/admin/groups/{id}");
    api.record_fields(&created, &path, &body);
    api.record_exists(&created, &path, true);
    resources.groups.push(id);
}

const USER_FIELDS: [&str; 4] = ["display_name", "email", "quota_bytes", "admin_role"];

async fn change_user(api: &JsonClient, resources: &Resources) {
    let Some(user) = api.actor().pick(&resources.users) else { return };
    let path = format!("/admin/users/{}", user.id);
    let body = match api.draw_below(4) {
        0 => json!({"display_name": api.unique("renamed")}),
        1 => json!({"quota_bytes": 2_000_000 + api.draw_below(1_000_000)}),
        2 => json!({"admin_role": "tenant_admin"}),
        _ => json!({"admin_role": null, "display_name": api.unique("plain")}),
    };
    let done = api.change(Method::PATCH, &path, &body).await;
    api.record_fields(&done, &path, &body);
    if let Some(quota) = body.get("quota_bytes") {
        api.record_write(&done, format!("/quotas/users/{} limit_bytes", user.id), quota.clone());
    }
    api.read_fields(&path, &USER_FIELDS).await;
}

/// Suspends and reactivates a signed-in user, whose token must stop and start working at once.
async fn suspend(api: &JsonClient, resources: &mut Resources) {
    let count = resources.users.len() as u64;
    if count == 0 {
        return;
    }
    let user = &mut resources.users[api.draw_below(count) as usize];
    let Some(person) = signed_in(api, user).await else { return };
    let path = format!("/admin/users/{}", user.id);
    for (action, status) in [("suspend", "suspended"), ("activate", "active")] {
        let done = api.change(Method::POST, &format!("{path}/{action}"), &Value::Null).await;
        api.record_write(&done, format!("{path} status"), json!(status));
        api.record_write(&done, format!("{path} has access"), json!(status == "active"));
        api.read_fields(&path, &["status"]).await;
        let client = api.actor().client.for_user(&person);
        let request = Request::get("/users/me/shares".to_owned());
        let request = Request { accepts_401: true, ..request };
        let response = api.send_as(&client, &request).await;
        if response.status != Some(401) {
            api.record_read(&response, format!("{path} has access"), json!(response.is_done()));
        }
    }
}

async fn signed_in(api: &JsonClient, user: &mut User) -> Option<Person> {
    if user.person.is_none() {
        let cluster = &api.actor().client.cluster;
        user.person = Some(Box::pin(sign_in(cluster, &user.email)).await);
    }
    user.person.clone()
}

const GROUP_FIELDS: [&str; 2] = ["name", "description"];

async fn change_group(api: &JsonClient, resources: &Resources) {
    let Some(group) = api.actor().pick(&resources.groups) else { return };
    let path = format!("/admin/groups/{group}");
    let body = match api.draw_below(2) {
        0 => json!({"name": api.unique("regrouped")}),
        _ => json!({"description": api.unique("because")}),
    };
    let done = api.change(Method::PATCH, &path, &body).await;
    api.record_fields(&done, &path, &body);
    api.read_fields(&path, &GROUP_FIELDS).await;
}

async fn change_membership(api: &JsonClient, resources: &Resources) {
    let (group, user) = (api.actor().pick(&resources.groups), api.actor().pick(&resources.users));
    let (Some(group), Some(user)) = (group, user) else { return };
    let path = format!("/admin/groups/{group}/members");
    let joins = api.actor().happens(0.6);
    let done = if joins {
        api.change(Method::POST, &path, &json!({"user_id": user.id})).await
    } else {
        api.change(Method::DELETE, &format!("{path}/{}", user.id), &Value::Null).await
    };
    api.record_write(&done, format!("{path} {}", user.id), json!(joins));
    let response = api.get(&format!("{path}?limit=100")).await;
    if response.is_done() {
        let is_member = response.each("members", "user_id").any(|id| id == user.id);
        api.record_read(&response, format!("{path} {}", user.id), json!(is_member));
    }
}

const QUOTA_FIELDS: [&str; 6] = [
    "limit_bytes",
    "limit_type",
    "warning_threshold_1",
    "grace_period_days",
    "exempt",
    "exempt_reason",
];

async fn set_default_quota(api: &JsonClient) {
    // Too large to stop another workload.
    let bytes = api.actor().happens(0.8).then(|| (1_u64 << 40) + api.draw_below(1 << 20));
    let (path, body) = ("/quotas/defaults", json!({"user_limit_bytes": bytes}));
    let done = api.change(Method::PUT, path, &body).await;
    api.record_fields(&done, path, &body);
    api.record_exists(&done, path, true);
    api.read_fields(path, &["user_limit_bytes"]).await;
}

async fn set_offline_policy(api: &JsonClient) {
    let (is_allowed, days) = (api.actor().happens(0.5), 1 + api.draw_below(365));
    let path = "/admin/tenant/offline-policy";
    let body = json!({"is_allowed": is_allowed, "expiry_days": days});
    let done = api.change(Method::PUT, path, &body).await;
    api.record_fields(&done, path, &body);
    api.record_exists(&done, path, true);
    api.read_fields(path, &["is_allowed", "expiry_days"]).await;
}

async fn change_quota(api: &JsonClient, resources: &Resources) {
    let target = match api.draw_below(4) {
        0 => api.actor().pick(&resources.groups).map(|group| format!("groups/{group}")),
        1 => Some("tenant".to_owned()),
        2 => Some("partner".to_owned()),
        _ => api.actor().pick(&resources.users).map(|user| format!("users/{}", user.id)),
    };
    let Some(target) = target else { return };
    let path = format!("/quotas/{target}");
    match api.draw_below(4) {
        0 if target.contains('/') => {
            let body = json!({"exempt": api.actor().happens(0.5), "exempt_reason": "a trial"});
            let done = api.change(Method::POST, &format!("{path}/exempt"), &body).await;
            api.record_write(&done, format!("{path} exempt"), body["exempt"].clone());
        }
        1 if target.starts_with("groups") => {
            let done = api.change(Method::DELETE, &path, &Value::Null).await;
            api.record_exists(&done, &path, false);
            // A new quota has no exemption.
            api.record_write(&done, format!("{path} exempt"), json!(false));
        }
        n => {
            // Too large to stop another workload.
            let bytes = (1_u64 << 40) + api.draw_below(1 << 20);
            let kind = if n == 2 { "soft" } else { "hard" };
            let body = json!({
                "limit_bytes": bytes, "limit_type": kind,
                "warning_threshold_1": 10 + api.draw_below(50),
                "grace_period_days": api.draw_below(30),
            });
            let done = api.change(Method::PUT, &path, &body).await;
            api.record_fields(&done, &path, &body);
            api.record_exists(&done, &path, true);
            if let Some(id) = target.strip_prefix("users/") {
                let register = format!("/admin/users/{id} quota_bytes");
                api.record_write(&done, register, json!(bytes));
            }
        }
    }
    api.read_fields(&path, &QUOTA_FIELDS[..5]).await;
    let recount = if api.actor().happens(0.5) { "?recalculate=true" } else { "" };
    if target != "partner" {
        let usage = api.get(&format!("/quotas/usage/{target}{recount}")).await;
        expect_no_drift(api, &usage);
    }
    api.get("/quotas/usage/users?limit=3").await;
}

/// The stored usage must match a recount.
fn expect_no_drift(api: &JsonClient, usage: &JsonResponse) {
    if let Some(drift) = usage.body.get("drift_bytes") {
        api.record_write(usage, "drift".to_owned(), json!(0));
        api.record_read(usage, "drift".to_owned(), drift.clone());
    }
}

/// Returns the register of one of the tenant's settings.
pub(super) fn setting_register(field: &str) -> String {
    format!("/admin/tenant/settings {field}")
}

async fn change_tenant(api: &JsonClient) {
    let settings = match api.draw_below(3) {
        0 => json!({"vectorization_enabled": api.actor().happens(0.5)}),
        1 => json!({"max_file_size_bytes": (1_u64 << 32) + api.draw_below(1 << 20)}),
        _ => json!({"external_sharing": api.actor().happens(0.5)}),
    };
    let body = json!({"display_name": api.unique("tenant"), "settings": settings});
    let done = api.change(Method::PATCH, "/admin/tenant", &body).await;
    api.record_write(&done, "/admin/tenant display_name".to_owned(), body["display_name"].clone());
    for (field, value) in settings.as_object().into_iter().flatten() {
        api.record_write(&done, setting_register(field), value.clone());
    }
    let response = api.read_fields("/admin/tenant", &["display_name"]).await;
    for (field, value) in response.body["settings"].as_object().into_iter().flatten() {
        api.record_read(&response, setting_register(field), value.clone());
    }
}

async fn browse_and_change_partner(api: &JsonClient, resources: &mut Resources) {
    const LISTS: [&str; 11] = [
        "/admin/users?search=made&limit=2&offset=1",
        "/admin/users?status=suspended",
        "/admin/users?is_admin=true",
        "/admin/groups?limit=2",
        "/admin/partners",
        "/enterprise/audit/events?limit=7",
        "/enterprise/audit/events?category=ADMIN&limit=5&offset=2",
        "/enterprise/audit/events?action=user.created&severity=info",
        "/shares?include_trashed=true",
        "/cluster/status",
        "/cluster/repair",
    ];
    for _ in 0..3 {
        if let Some(list) = api.actor().pick(&LISTS) {
            api.get(list).await;
        }
    }
    let path = match api.actor().pick(&resources.partners) {
        Some(partner) if api.actor().happens(0.7) => format!("/admin/partners/{partner}"),
        _ => {
            let name = api.unique("partner").replace(' ', "-");
            let body = json!({"name": name, "display_name": "A partner"});
            let created = api.change(Method::POST, "/admin/partners", &body).await;
            let Some(id) = created.text("id") else { return };
            let path = format!("/admin/partners/{id}");
            api.record_fields(&created, &path, &body);
            api.record_write(&created, format!("{path} status"), json!("active"));
            resources.partners.push(id);
            path
        }
    };
    let status = if api.actor().happens(0.5) { "suspended" } else { "active" };
    let body = json!({"display_name": api.unique("partners"), "status": status});
    let done = api.change(Method::PATCH, &path, &body).await;
    api.record_fields(&done, &path, &body);
    api.read_fields(&path, &["name", "display_name", "status"]).await;
    let tenant = json!({"name": api.unique("tenant").replace(' ', "-")});
    let tenants = format!("{path}/tenants");
    let created = api.change(Method::POST, &tenants, &tenant).await;
    let response = api.get(&tenants).await;
    if let (Some(id), true) = (created.text("id"), response.is_done()) {
        api.record_exists(&created, &id, true);
        let exists = response.each("tenants", "id").any(|one| one == id);
        api.record_read(&response, format!("{id} exists"), json!(exists));
    }
}

async fn delete(api: &JsonClient, resources: &mut Resources) {
    if resources.users.len() > 3 {
        let user =
            resources.users.swap_remove(api.draw_below(resources.users.len() as u64) as usize);
        let path = format!("/admin/users/{}", user.id);
        let done = api.change(Method::DELETE, &path, &Value::Null).await;
        api.record_exists(&done, &path, false);
        api.read_fields(&path, &[]).await;
    }
    if resources.groups.len() > 2 {
        let group = resources.groups.swap_remove(0);
        let path = format!("/admin/groups/{group}");
        let done = api.change(Method::DELETE, &path, &Value::Null).await;
        api.record_exists(&done, &path, false);
        api.read_fields(&path, &[]).await;
    }
}

async fn read_all(api: &JsonClient, resources: &Resources) {
    for user in &resources.users {
        api.read_fields(&format!("/admin/users/{}", user.id), &USER_FIELDS).await;
    }
    for group in &resources.groups {
        api.read_fields(&format!("/admin/groups/{group}"), &GROUP_FIELDS).await;
    }
    api.read_fields("/admin/tenant", &["display_name"]).await;
}
