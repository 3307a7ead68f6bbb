//! Adds what feature level 5 stores to the sample, in the shares Studio and Vendors.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use tests::{Client, Recording, Server, sign_in};

use crate::sample::{ADMIN, BOB, id, send};

const GUEST: &str = "hal@example.net";
const LEAVER: &str = "lea@example.com";

pub(crate) fn run(client: &Client, command: &str) -> Value {
    client.json(&Vec::from_iter(command.split(' ')))
}

pub(crate) fn put(client: &Client, path: &str, content: &str) {
    fs::write(client.path("upload"), content).expect("the home folder is writable");
    client.run(&["put", "upload", path]);
}

/// Stores the paused API key of a suspended administrator, a brand and a default quota. They change
/// the tenant and its feeds, so call it before recording responses. Returns the credentials.
pub(crate) async fn prepare_tenant(server: &Server) -> Value {
    let leaver_id = id(&sign_in(server, LEAVER).json("/users/me").await).to_owned();
    server.command(&["user", "role", LEAVER, "tenant_admin"]);
    let [admin, leaver] = [ADMIN, LEAVER].map(|user| sign_in(server, user));
    let account = json!({ "name": "Robot", "scopes": ["files:read"] });
    let account = send(&leaver, "POST", "/admin/service-accounts", account).await;
    let keys = format!("/admin/service-accounts/{}/keys", id(&account));
    let key = send(&leaver, "POST", &keys, json!({ "name": "Reports" })).await;
    send(&admin, "POST", &format!("/admin/users/{leaver_id}/suspend"), Value::Null).await;

    let brand = format!("/admin/tenants/{}/brand", id(&admin.json("/admin/tenant").await));
    send(&admin, "PATCH", &brand, json!({ "name": "Acme Drive", "color": "#204080" })).await;
    send(&admin, "PUT", "/quotas/defaults", json!({ "user_limit_bytes": 2_000_000_000 })).await;
    json!({ "paused_key": key["secret"], "leaver": leaver_id })
}

/// Stores what never expires: the second-stage trash, a limited role, a renamed shared item and a
/// drop zone's question.
pub(crate) async fn store(server: &Server, binaries: &Path, recording: &mut Recording) {
    let [owner, member] =
        [ADMIN, BOB].map(|user| Client::new(server, user).with_binaries(binaries));
    let studio = run(&owner, "share create Studio");
    owner.run(&["share", "add", "Studio", BOB, "--role", "contributor"]);
    put(&owner, "Studio:/purged.txt", "purged by Bob\n");
    put(&owner, "Studio:/moved.txt", "moved by Bob\n");
    member.run(&["rm", "Studio:/purged.txt"]);
    member.run(&["trash", "Studio", "--purge", "/purged.txt"]);
    member.run(&["mv", "Studio:/moved.txt", "Projects:/moved.txt"]);

    run(&owner, "share create Vendors");
    put(&owner, "Vendors:/Invoices/may.txt", "invoice\n");
    owner.run(&["sharing", "add", "Vendors:/Invoices", BOB, "--role", "editor"]);
    member.run(&["sharing", "rename", "Shared with me:/Invoices", "Acme"]);
    let invoices = run(&owner, "stat Vendors:/Invoices");
    let drop_zone = run(&owner, "link create Vendors:/Invoices --type upload --question Order?");

    let [admin, bob] = [ADMIN, BOB].map(|user| sign_in(server, user));
    let brand = format!("/admin/tenants/{}/brand", id(&admin.json("/admin/tenant").await));

    let trash = format!("/trash?share_id={}", id(&studio));
    for (api, user, path) in [
        (&admin, ADMIN, trash.as_str()),
        (&admin, ADMIN, &format!("/sharing/folder/{}", id(&invoices))),
        (&admin, ADMIN, &format!("/external/links/{}/question", id(&drop_zone))),
        (&admin, ADMIN, &brand),
        (&admin, ADMIN, "/quotas/defaults"),
        (&bob, BOB, &trash),
        (&bob, BOB, "/users/me/shared-items"),
    ] {
        assert!(recording.record(api, user, path).await.is_object(), "{path}");
    }
}

/// Stores what expires: a guest without history, and a link with a restricted folder below it.
/// Returns the link's token.
pub(crate) async fn store_expiring(
    server: &Server,
    binaries: &Path,
    recording: &mut Recording,
) -> Value {
    let owner = Client::new(server, ADMIN).with_binaries(binaries);
    put(&owner, "Studio:/Press/news.txt", "draft\n");
    put(&owner, "Studio:/Press/news.txt", "final\n");
    put(&owner, "Studio:/Press/Embargo/launch.txt", "secret\n");
    owner.run(&["acl", "inherit", "Studio:/Press/Embargo", "off"]);
    owner.run(&["sharing", "add", "Studio:/Press", GUEST]);
    let link = run(&owner, "link create Studio:/Press");

    assert!(
        recording.record(&sign_in(server, ADMIN), ADMIN, "/admin/belongings").await.is_object()
    );
    link["token"].clone()
}
