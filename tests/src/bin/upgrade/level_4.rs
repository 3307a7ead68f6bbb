//! Adds what feature level 4 stores to the sample, in a share of Bob's named Projects.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use tests::{Client, Recording, Server, sign_in};

use crate::pages::sign_in_for_tokens;
use crate::sample::{ADMIN, ANN, BOB, id, send};

const GUEST: &str = "gus@example.net";
const PASSWORD: &str = "the password of a fixture";

/// The ids of the items in the share.
pub(crate) struct Projects {
    /// A folder that Ann can edit.
    pub(crate) bids: String,
    /// A file in it.
    offer: String,
    /// A file beside it.
    plan: String,
}

/// Stores what never expires: grants, a suspended guest, comments, attributes and settings.
pub(crate) async fn store(server: &Server, binaries: &Path, recording: &mut Recording) -> Projects {
    let [admin, ann, bob] = [ADMIN, ANN, BOB].map(|user| sign_in(server, user));
    let client = Client::new(server, BOB).with_binaries(binaries);
    fs::write(client.path("upload"), "offer\n").expect("the home folder is writable");
    for command in [
        "share create Projects",
        "put upload Projects:/Bids/offer.txt",
        "put upload Projects:/plan.txt",
        "attr set Projects:/Bids/offer.txt customer=Acme year:=2026 final:=false tags=draft,legal",
        "attr set Projects:/Bids region=north",
        "sharing contributors Projects on",
        "follow Projects:/Bids",
        "app-password create scanner --folder Projects:/Bids",
    ] {
        client.run(&Vec::from_iter(command.split(' ')));
    }
    let [bids, offer, plan] = ["Bids", "Bids/offer.txt", "plan.txt"]
        .map(|path| id(&client.json(&["stat", &format!("Projects:/{path}")])).to_owned());

    let sharing = format!("/sharing/folder/{bids}");
    let grants = json!({
        "recipients": [{ "email": ANN }, { "email": "sue@example.net" }], "role": "contributor",
        "expires_at": "2120-01-01T00:00:00Z", "message": "Please review",
    });
    send(&bob, "POST", &format!("{sharing}/grants"), grants).await;
    let guest = id(&admin.json("/admin/guests").await["guests"][0]).to_owned();
    send(&admin, "POST", &format!("/admin/users/{guest}/suspend"), Value::Null).await;
    client.run(&["comment", "add", "Projects:/Bids/offer.txt", "@ann@example.com Is this final?"]);
    let comments = format!("/files/{offer}/comments");
    let thread = id(&ann.json(&comments).await["comments"][0]).to_owned();
    send(&ann, "POST", &comments, json!({ "text": "Yes", "reply_to": thread })).await;
    send(&bob, "PUT", &format!("{comments}/{thread}/resolution"), Value::Null).await;
    send(&bob, "PATCH", "/users/me/notice-preferences", json!({ "mail": ["mentions"] })).await;
    let origins = json!({ "origins": ["https://app.example.com"] });
    send(&admin, "PUT", "/admin/tenant/cors", origins).await;

    for (api, user, path) in [
        (&admin, ADMIN, format!("/admin/guests/{guest}").as_str()),
        (&admin, ADMIN, "/admin/tenant/cors"),
        (&ann, ANN, "/users/me/shared-items"),
        (&ann, ANN, &comments),
        (&ann, ANN, &format!("/files/{offer}/attributes")),
        (&ann, ANN, &format!("/folders/{bids}/attributes")),
        (&bob, BOB, &sharing),
        (&bob, BOB, "/users/me/follows"),
        (&bob, BOB, "/users/me/notice-preferences"),
        (&bob, BOB, "/users/me/app-passwords"),
    ] {
        assert!(recording.record(api, user, path).await.is_object(), "{path}");
    }
    Projects { bids, offer, plan }
}

/// Stores what expires: an active guest, an access request, notices, two sessions and a narrowed
/// token. Returns the responses and the credentials.
pub(crate) async fn store_expiring(server: &Server, projects: &Projects) -> (Recording, Value) {
    let Projects { bids, offer, plan } = projects;
    let [admin, ann, bob] = [ADMIN, ANN, BOB].map(|user| sign_in(server, user));
    let sharing = format!("/sharing/file/{plan}");
    let grant = json!({ "recipients": [{ "email": GUEST }], "role": "reader" });
    send(&bob, "POST", &format!("{sharing}/grants"), grant).await;
    send(&ann, "POST", &format!("{sharing}/requests"), json!({ "message": "May I?" })).await;

    let exchange = json!({
        "grant_type": "urn:ietf:params:oauth:grant-type:token-exchange",
        "subject_token_type": "urn:ietf:params:oauth:token-type:access_token",
        "subject_token": server.token(BOB),
        "resource": format!("urn:scaidrive:{bids}"), "permissions": "READ",
    });
    let narrowed = send(&bob, "POST", "/auth/token", exchange).await;

    // A new password would end the app passwords of the other users.
    let user = "cai@example.com";
    let me = sign_in(server, user).json("/users/me").await;
    let password = format!("/admin/users/{}/password", id(&me));
    send(&admin, "POST", &password, json!({ "password": PASSWORD })).await;
    let start_session =
        || tokio::task::block_in_place(|| sign_in_for_tokens(server, user, PASSWORD));
    let revoked = start_session();
    let devices = format!("/admin/users/{}/devices", id(&me));
    let revoke = format!("{devices}/{}/revoke", id(&admin.json(&devices).await["devices"][0]));
    send(&admin, "POST", &revoke, json!({})).await;
    let session = start_session();

    let (guest, mut recording) = (sign_in(server, GUEST), Recording::default());
    for (api, user, path) in [
        (&admin, ADMIN, devices.as_str()),
        (&ann, ANN, "/users/me/notices"),
        (&bob, BOB, "/users/me/notices"),
        (&bob, BOB, "/access-requests"),
        (&bob, BOB, &sharing),
        (&guest, GUEST, "/users/me/shared-items"),
    ] {
        assert!(recording.record(api, user, path).await.is_object(), "{path}");
    }
    let credentials = json!({
        "session": session, "revoked_session": revoked,
        "narrowed": { "access_token": narrowed["access_token"], "inside": offer, "outside": plan },
    });
    (recording, credentials)
}
