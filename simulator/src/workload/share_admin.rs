//! A workload that administers its own share: batch uploads, folder copies, settings, ACLs,
//! invitations, ownership transfers and share deletion. It records the values that it writes and
//! reads back as registers, which are later checked for stale reads.

use bytes::Bytes;
use futures_util::future::join_all;
use http::Method;
use node_base::sha256;
use serde_json::{Value, json};

use super::json_client::{JsonClient, JsonResponse};
use crate::client::Person;
use crate::client::content::{Content, Piece};
use crate::client::request::{Request, multipart};

struct Resources {
    share: String,
    /// Additional shares, which exist to be deleted.
    spare_shares: Vec<String>,
    folders: Vec<String>,
    files: Vec<String>,
    invitations: Vec<String>,
}

pub(crate) async fn run(api: JsonClient, guest: Person) {
    let Some(share) = create_share(&api).await else { return };
    let mut resources = Resources {
        share,
        spare_shares: Vec::new(),
        folders: Vec::new(),
        files: Vec::new(),
        invitations: Vec::new(),
    };
    Box::pin(upload_batch(&api, &mut resources)).await;
    while api.actor().pause().await {
        match api.draw_below(16) {
            0..4 => Box::pin(upload_batch(&api, &mut resources)).await,
            4 => Box::pin(copy(&api, &mut resources)).await,
            5..7 => Box::pin(change_settings(&api, &resources)).await,
            7..9 => Box::pin(invite(&api, &mut resources, &guest)).await,
            9..12 => Box::pin(change_acl(&api, &resources, &guest)).await,
            12 => Box::pin(set_inheritance(&api, &resources)).await,
            13 => Box::pin(transfer_ownership(&api, &resources, &guest)).await,
            14 => Box::pin(set_member(&api, &resources, &guest)).await,
            _ => Box::pin(delete_share(&api, &mut resources)).await,
        }
    }
    // Concurrently, because each download of lost data is retried until the deadline.
    join_all(resources.files.iter().map(|file| read(&api, file))).await;
    api.read_fields(&format!("/shares/{}", resources.share), &SHARE_FIELDS).await;
}

const SHARE_FIELDS: [&str; 4] = ["name", "description", "is_public", "is_deleted"];

async fn create_share(api: &JsonClient) -> Option<String> {
    let owner = api.actor().client.person.user.to_string();
    let body = json!({
        "name": api.unique("hosted"), "share_type": "project", "owner_id": owner,
        "description": api.unique("for"), "settings": {"name_policy": "any"},
    });
    let created = api.change(Method::POST, "/shares", &body).await;
    let id = created.text("id")?;
    let path = format!("/shares/{id}");
    for field in ["name", "description"] {
        api.record_write(&created, format!("{path} {field}"), body[field].clone());
    }
    api.record_write(&created, format!("{path} is_deleted"), json!(false));
    Some(id)
}

/// Uploads small files. Some overwrite others, and some create their folders.
async fn upload_batch(api: &JsonClient, resources: &mut Resources) {
    let (mut items, mut contents) = (Vec::new(), Vec::new());
    for n in 0..=api.draw_below(6) {
        let name = api.actor().random_name("batched");
        let path = match api.draw_below(3) {
            0 => format!("deep {}/deeper/{name}", api.draw_below(3)),
            1 => format!("deep {}/{name}", api.draw_below(3)),
            _ => name,
        };
        let mut item = json!({"client_ref": n.to_string(), "path": path});
        if let (Some(file), true) = (api.actor().pick(&resources.files), api.actor().happens(0.3)) {
            item["replace_file_id"] = json!(file);
            item["path"] = json!("");
        } else if let (Some(folder), 0) = (api.actor().pick(&resources.folders), api.draw_below(3))
        {
            item["folder_id"] = json!(folder);
        }
        if api.actor().happens(0.2) {
            item["executable"] = json!(true);
            item["client_modified_at"] = json!("2026-01-02T03:04:05Z");
        }
        let size = 1 + api.draw_below(3_000) as u32;
        let content = Content(vec![Piece { seed: api.draw_below(u64::MAX), size }]);
        contents.push(Bytes::from(content.bytes()));
        items.push(item);
    }
    let list = Bytes::from(Value::from(items.clone()).to_string());
    let mut fields = vec![("items", "application/json", list)];
    let files = contents.iter().map(|bytes| ("content", "application/octet-stream", bytes.clone()));
    fields.extend(files);
    let path = format!("/files/batch?share_id={}", resources.share);
    let key = api.unique("batch").replace(' ', "-");
    let done = api.send(&multipart(path, &fields).with_key(key)).await;
    let results = done.body["results"].as_array().cloned().unwrap_or_default();
    for ((result, content), item) in results.iter().zip(&contents).zip(&items) {
        // The response omits a file that the caller may write but not read.
        let hidden = item["replace_file_id"].as_str().filter(|_| result["status"] == "replaced");
        let Some(id) = result["file"]["id"].as_str().or(hidden) else { continue };
        let register = format!("/files/{id}/content is");
        api.record_write(&done, register, json!(sha256(content).to_string()));
        if result["status"] == "created" {
            resources.files.push(id.to_owned());
            resources.folders.extend(result["file"]["folder_id"].as_str().map(str::to_owned));
        }
    }
    resources.folders.sort();
    resources.folders.dedup();
    if let Some(file) = api.actor().pick(&resources.files) {
        read(api, file).await;
    }
}

/// Ignores a failed download, which other checks cover.
async fn read(api: &JsonClient, file: &str) {
    let response = api.download(file).await;
    if let Some((response, hash)) = response {
        api.record_read(&response, format!("/files/{file}/content is"), json!(hash));
    }
}

async fn copy(api: &JsonClient, resources: &mut Resources) {
    let target = json!({"target_share_id": resources.share, "name": api.unique("copy")});
    let Some(folder) = api.actor().pick(&resources.folders) else { return };
    let done = api.change(Method::POST, &format!("/folders/{folder}/copy"), &target).await;
    if let Some(id) = done.text("id") {
        let path = format!("/folders/{id}");
        api.record_write(&done, format!("{path} name"), target["name"].clone());
        api.read_fields(&path, &["name"]).await;
        resources.folders.push(id);
    }
}

async fn change_settings(api: &JsonClient, resources: &Resources) {
    let path = format!("/shares/{}", resources.share);
    let settings = match api.draw_below(4) {
        0 => json!({"conflict_resolution": "KEEP_BOTH"}),
        1 => json!({"max_versions": 1 + api.draw_below(5)}),
        2 => json!({"trash_retention_days": 1 + api.draw_below(20), "max_versions": null}),
        _ => json!({"version_retention_days": null}),
    };
    let body = json!({
        "name": api.unique("renamed"), "is_public": api.actor().happens(0.3),
        "description": api.unique("because"),
    });
    let mut patch = body.clone();
    patch["settings"] = settings.clone();
    let done = api.change(Method::PATCH, &path, &patch).await;
    api.record_fields(&done, &path, &body);
    api.record_fields(&done, &format!("{path}/settings"), &settings);
    let response = api.read_fields(&path, &SHARE_FIELDS).await;
    for (field, value) in response.body["settings"].as_object().into_iter().flatten() {
        api.record_read(&response, format!("{path}/settings {field}"), value.clone());
    }
}

/// Invites the guest, who accepts, declines or does not respond.
async fn invite(api: &JsonClient, resources: &mut Resources, guest: &Person) {
    let path = format!("/shares/{}/invitations", resources.share);
    if let (Some(old), true) = (resources.invitations.pop(), api.actor().happens(0.6)) {
        let (method, end) = match api.draw_below(2) {
            0 => (Method::POST, "/resend"),
            _ => (Method::DELETE, ""),
        };
        api.change(method, &format!("{path}/{old}{end}"), &Value::Null).await;
    }
    let address = if api.actor().happens(0.6) { &guest.email } else { "nobody@example.org" };
    let role = if api.actor().happens(0.5) { "reader" } else { "contributor" };
    let body = json!({"email": address, "role": role, "message": "Come in", "expires_in_days": 3});
    let created = api.change(Method::POST, &path, &body).await;
    let Some(id) = created.text("id") else { return };
    let own = format!("/users/me/invitations/{id}");
    let client = api.actor().client.for_user(guest);
    api.get(&format!("{path}?limit=5")).await;
    let list = Request::get("/users/me/invitations".to_owned());
    let response = api.send_as(&client, &list).await;
    if response.is_done() && address == guest.email {
        api.record_exists(&created, &own, true);
        let exists = response.each("invitations", "id").any(|one| one == id);
        api.record_read(&response, format!("{own} exists"), json!(exists));
    }
    let action = match api.draw_below(3) {
        0 => "accept",
        1 => "decline",
        _ => {
            resources.invitations.push(id);
            return;
        }
    };
    let key = api.unique("answer").replace(' ', "-");
    let request = Request::new(Method::POST, format!("{own}/{action}")).with_key(key);
    let done = api.send_as(&client, &request).await;
    if done.is_done() && action == "accept" {
        record_role(api, resources, guest, &done, Some(role)).await;
    }
}

/// Records the guest's new role, and reads it back.
async fn record_role(
    api: &JsonClient,
    resources: &Resources,
    guest: &Person,
    done: &JsonResponse,
    role: Option<&str>,
) {
    let path = format!("/shares/{}/members", resources.share);
    let (user, register) = (guest.user.to_string(), format!("{path}/{} role", guest.user));
    api.record_write(done, register.clone(), json!(role));
    let response = api.get(&path).await;
    if response.is_done() {
        let members = response.body["members"].as_array().cloned().unwrap_or_default();
        let one = members.iter().find(|member| member["principal_id"] == user.as_str());
        api.record_read(
            &response,
            register,
            one.map_or(Value::Null, |member| member["role"].clone()),
        );
    }
}

async fn set_member(api: &JsonClient, resources: &Resources, guest: &Person) {
    let path = format!("/shares/{}/members", resources.share);
    let one = format!("{path}/{}", guest.user);
    let role = if api.actor().happens(0.5) { "admin" } else { "reader" };
    let (done, role) = match api.draw_below(3) {
        0 => {
            let user = guest.user.to_string();
            let body = json!({"principal_type": "user", "principal_id": user, "role": role});
            (api.change(Method::POST, &path, &body).await, Some(role))
        }
        1 => (api.change(Method::PATCH, &one, &json!({"role": role})).await, Some(role)),
        _ => (api.change(Method::DELETE, &one, &Value::Null).await, None),
    };
    if done.is_done() {
        record_role(api, resources, guest, &done, role).await;
    }
}

fn pick_resource(api: &JsonClient, resources: &Resources) -> String {
    let folder = api.actor().pick(&resources.folders).filter(|_| api.actor().happens(0.6));
    let file = api.actor().pick(&resources.files).filter(|_| api.actor().happens(0.6));
    match (folder, file) {
        (Some(folder), _) => format!("folder/{folder}"),
        (None, Some(file)) => format!("file/{file}"),
        (None, None) => format!("share/{}", resources.share),
    }
}

const PERMISSIONS: [&str; 6] = ["READ", "WRITE", "DELETE", "CREATE", "SHARE", "MANAGE_PERMISSIONS"];

/// Adds or removes an ACL entry, and reads the ACL back.
async fn change_acl(api: &JsonClient, resources: &Resources, guest: &Person) {
    let target = pick_resource(api, resources);
    let path = format!("/permissions/acl/{target}");
    let principal = match api.draw_below(4) {
        0 => json!({"principal_type": "everyone"}),
        1 => json!({"principal_type": "creator_owner"}),
        _ => json!({"principal_type": "user", "principal_id": guest.user.to_string()}),
    };
    let mut body = principal;
    body["ace_type"] = json!(if api.actor().happens(0.7) { "allow" } else { "deny" });
    if api.actor().happens(0.7) {
        let bits: Vec<&str> =
            PERMISSIONS.into_iter().filter(|_| api.actor().happens(0.4)).collect();
        body["permissions"] = json!(if bits.is_empty() { vec!["READ"] } else { bits });
        let applies = ["this_and_children", "this_only", "children_only"];
        if !target.starts_with("file") {
            body["applies_to"] = json!(applies[api.draw_below(3) as usize]);
        }
        let created = api.change(Method::POST, &path, &body).await;
        if let Some(id) = created.text("id") {
            api.record_exists(&created, &id, true);
            let response = api.get(&path).await;
            if response.is_done() {
                let exists = response.each("entries", "id").any(|one| one == id);
                api.record_read(&response, format!("{id} exists"), json!(exists));
            }
            if api.actor().happens(0.3) {
                let gone = api.change(Method::DELETE, &path, &json!({"id": id})).await;
                api.record_exists(&gone, &id, false);
                let response = api.get(&path).await;
                if response.is_done() {
                    let exists = response.each("entries", "id").any(|one| one == id);
                    api.record_read(&response, format!("{id} exists"), json!(exists));
                }
            }
        }
    } else {
        api.change(Method::DELETE, &path, &body).await;
    }
    compare_permission_routes(api, &target, guest).await;
}

/// The effective permissions and the batch check must match, since no other client changes these
/// ACLs.
async fn compare_permission_routes(api: &JsonClient, target: &str, guest: &Person) {
    let Some((kind, id)) = target.split_once('/') else { return };
    let of = format!("resource_type={kind}&resource_id={id}");
    api.get(&format!("/permissions/effective?{of}&principal_id={}", guest.user)).await;
    let client = api.actor().client.for_user(guest);
    let effective = Request::get(format!("/permissions/effective?{of}"));
    let effective = api.send_as(&client, &effective).await;
    let checks: Vec<Value> = PERMISSIONS
        .iter()
        .map(|bit| json!({"resource_type": kind, "resource_id": id, "permission": bit}))
        .collect();
    let checks = json!({"checks": checks});
    let request = Request::json(Method::POST, "/permissions/check/batch".to_owned(), &checks);
    let checked = api.send_as(&client, &request).await;
    if effective.is_done() && checked.is_done() {
        let fields = ["read", "write", "delete", "create", "share", "manage_permissions"];
        for (at, field) in fields.iter().enumerate() {
            let register = format!("{target} {} may {field} {}", guest.user, api.unique("now"));
            api.record_write(
                &effective,
                register.clone(),
                effective.body[format!("can_{field}")].clone(),
            );
            api.record_read(&checked, register, checked.body["results"][at]["allowed"].clone());
        }
    }
    let one = Request::get(format!("/permissions/check?{of}&permission=READ"));
    api.send_as(&client, &one).await;
}

async fn set_inheritance(api: &JsonClient, resources: &Resources) {
    let target = pick_resource(api, resources);
    let inherits = api.actor().happens(0.5);
    let copies = api.actor().happens(0.5);
    let body = json!({"inherit_from_parent": inherits, "copy_inherited": copies && !inherits});
    let path = format!("/permissions/acl/{target}");
    let query = if api.actor().happens(0.5) { "" } else { "?limit_owners=false" };
    let done = api.change(Method::PUT, &format!("{path}/inheritance{query}"), &body).await;
    if !target.starts_with("share") {
        api.record_write(&done, format!("{path} inherit_from_parent"), json!(inherits));
    }
    let response = api.get(&path).await;
    if response.is_done() {
        let value = response.body["inherit_from_parent"].clone();
        api.record_read(&response, format!("{path} inherit_from_parent"), value);
    }
}

/// Changes the owner of a file or folder, but never of the share.
async fn transfer_ownership(api: &JsonClient, resources: &Resources, guest: &Person) {
    let (kind, id) =
        match (api.actor().pick(&resources.files), api.actor().pick(&resources.folders)) {
            (Some(file), _) if api.actor().happens(0.5) => ("file", file),
            (_, Some(folder)) => ("folder", folder),
            _ => return,
        };
    let own = api.actor().client.person.user;
    let owner = if api.actor().happens(0.5) { guest.user } else { own };
    let owner = json!({"new_owner_id": owner.to_string()});
    let path = format!("/permissions/ownership/{kind}/{id}/transfer");
    let done = api.change(Method::POST, &path, &owner).await;
    let path = format!("/{kind}s/{id}");
    api.record_write(&done, format!("{path} owner_id"), owner["new_owner_id"].clone());
    let response = api.get(&path).await;
    if response.is_done() {
        api.record_read(&response, format!("{path} owner_id"), response.body["owner_id"].clone());
    }
}

/// Trashes a spare share, and then restores or purges it.
async fn delete_share(api: &JsonClient, resources: &mut Resources) {
    if resources.spare_shares.len() < 2 {
        resources.spare_shares.extend(create_share(api).await);
        return;
    }
    let share = resources.spare_shares.swap_remove(0);
    let path = format!("/shares/{share}");
    let folder = json!({"name": "inside", "share_id": share, "parent_id": "root"});
    api.change(Method::POST, "/folders", &folder).await;
    let gone = api.change(Method::DELETE, &path, &Value::Null).await;
    api.record_write(&gone, format!("{path} is_deleted"), json!(true));
    api.read_fields(&path, &["is_deleted"]).await;
    if api.actor().happens(0.6) {
        let back = format!("/trash/share/{share}/restore");
        let back = api.change(Method::POST, &back, &Value::Null).await;
        api.record_write(&back, format!("{path} is_deleted"), json!(false));
        api.read_fields(&path, &["is_deleted"]).await;
        resources.spare_shares.push(share);
    } else {
        api.change(Method::DELETE, &format!("{path}?permanent=true"), &Value::Null).await;
    }
}
