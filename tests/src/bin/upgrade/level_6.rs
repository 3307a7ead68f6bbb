//! Adds what feature level 6 stores to the sample, in a share of Bob's named Records. Also adds
//! sealed credentials, and a sync that was killed.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};
use tests::{
    Clamd, Client, Hold, Proxy, Ran, Recording, Server, free_port, sign_in, wait,
    wait_until_scanned,
};
use tokio::runtime::Runtime;

use crate::fixture::STATES;
use crate::level_5::{put, run};
use crate::sample::{ADMIN, BOB, id, send};

const PASSWORD: &str = "a long password";
/// The bcrypt hash of "cafe" with a combining acute accent.
const IMPORTED_HASH: &str = "$2y$04$a3WJdqUTp8eeXkWjQFsCmOCLj//i0uF8Z1Rhq5OoYR7lFbI2o1adG";

async fn user_id(server: &Server, email: &str) -> String {
    id(&sign_in(server, email).json("/users/me").await).to_owned()
}

/// Stores the policy for offline files. Call it before recording the tenant.
pub(crate) async fn prepare_tenant(server: &Server) {
    let policy = json!({ "is_allowed": true, "expiry_days": 12 });
    send(&sign_in(server, ADMIN), "PUT", "/admin/tenant/offline-policy", policy).await;
}

/// Stores a second factor for a new user, and a disabled webhook. Returns their secrets.
pub(crate) async fn store_credentials(server: &Server, email: &str) -> Value {
    let admin = sign_in(server, ADMIN);
    let password = json!({ "password": PASSWORD });
    let path = format!("/admin/users/{}/password", user_id(server, email).await);
    send(&admin, "POST", &path, password.clone()).await;
    let user = sign_in(server, email);
    let setup = send(&user, "POST", "/users/me/second-factor/setup", password).await;
    let secret = setup["secret"].as_str().expect("a secret");
    let code = Ran::of(Command::new("oathtool").args(["--totp", "--base32", secret])).output;
    let enrolment = json!({ "ticket": setup["ticket"], "code": code.trim() });
    send(&user, "POST", "/users/me/second-factor", enrolment).await;

    let signing_key = format!("the-signing-key-beside-{email}");
    let url = format!("http://127.0.0.1:{}/", free_port("127.0.0.1"));
    let webhook = json!({ "url": url, "secret": signing_key, "enabled": false });
    let webhook = send(&admin, "POST", "/webhooks", webhook).await;
    json!({ "user": email, "secret": secret, "webhook": id(&webhook), "signing_key": signing_key })
}

/// Stores what never expires: a restriction that limits an owner and is carried over, an item that
/// stays hidden from a link, and an imported password, link and comment. Returns the link's token.
pub(crate) async fn store(server: &Server, binaries: &Path, recording: &mut Recording) -> Value {
    let [admin, bob] = [ADMIN, BOB].map(|user| sign_in(server, user));
    let client = Client::new(server, BOB).with_binaries(binaries);
    let share = run(&client, "share create Records");
    put(&client, "Records:/pay.txt", "pay\n");
    client.run(&["acl", "inherit", "Records:/pay.txt", "off"]);
    put(&client, "Records:/pay.txt.bak", "earlier pay\n");
    put(&client, "Records:/Public/shown.txt", "shown\n");
    put(&client, "Records:/Public/hidden.txt", "hidden\n");
    let denied = user_id(server, "max@example.com").await;
    client.run(&["acl", "set", "Records:/Public/hidden.txt", "max@example.com", "all", "--deny"]);
    let link = run(&client, "link create Records:/Public");
    send(&admin, "DELETE", &format!("/admin/users/{denied}"), Value::Null).await;

    let [pay, shown] = ["pay.txt", "Public/shown.txt"]
        .map(|path| id(&run(&client, &format!("stat Records:/{path}"))).to_owned());
    let (ivy, owner) = (user_id(server, "ivy@example.com").await, user_id(server, BOB).await);
    let imported_link = json!({
        "creator_id": owner, "link_type": "DOWNLOAD", "resource_type": "file",
        "resource_id": shown, "token": "ImportedToken15",
    });
    let comment = json!({ "author_id": ivy, "created_at": "2020-01-01T00:00:00Z", "text": "Old" });
    for (method, path, body) in [
        ("PUT", format!("users/{ivy}/login"), json!({ "login": "ivy" })),
        ("PUT", format!("users/{ivy}/password"), json!({ "password_hash": IMPORTED_HASH })),
        ("POST", "links".into(), imported_link),
        ("POST", "comments".into(), json!({ "file_id": shown, "key": "1", "content": comment })),
    ] {
        send(&admin, method, &format!("/admin/import/{path}"), body).await;
    }

    for path in [
        "/users/me/offline-policy",
        &format!("/shares/{}/carried-restrictions", id(&share)),
        &format!("/sharing/file/{pay}"),
        &format!("/files/{shown}/comments"),
    ] {
        assert!(recording.record(&bob, BOB, path).await.is_object(), "{path}");
    }
    link["token"].clone()
}

/// Stores what a tenant archive lacks or what expires: verdicts of the virus scanner, which is
/// then turned off, and the mark of an open document. Returns the users and paths that show them.
pub(crate) async fn store_expiring(
    server: &Server,
    binaries: &Path,
) -> [(&'static str, String); 2] {
    let bob = Client::new(server, BOB).with_binaries(binaries);
    let clamd = Clamd::start();
    clamd.enable(server);
    for name in ["infected", "released"] {
        put(&bob, &format!("Records:/{name}.txt"), &Clamd::marked(name));
    }
    wait_until_scanned(server);
    let released = run(&bob, "stat Records:/released.txt");
    let release = format!("/admin/antivirus/files/{}/versions/1/release", id(&released));
    send(&sign_in(server, ADMIN), "PUT", &release, Value::Null).await;
    server.command(&["antivirus", "disable"]);

    let pay = run(&bob, "stat Records:/pay.txt");
    send(&sign_in(server, BOB), "PUT", &format!("/files/{}/open", id(&pay)), Value::Null).await;
    let share = pay["share_id"].as_str().expect("an id");
    [(ADMIN, "/admin/antivirus/files".to_owned()), (BOB, format!("/shares/{share}/open-files"))]
}

/// Leaves a folder with 25 held deletions, and the state of a client that was killed before it
/// learned that its upload of `log.txt` had succeeded.
pub(crate) fn write_interrupted_sync(server: &Server, binaries: &Path, to: &Path) {
    let mut client = Client::new(server, "dee@example.com").with_binaries(binaries);
    run(&client, "share create Field");
    let folder = to.join("Field");
    let write = |name: &str, content: &str| fs::write(folder.join(name), content).expect("written");
    let photos = Vec::from_iter((0..25).map(|number| format!("photos/{number}")));
    fs::create_dir_all(folder.join("photos")).expect("the folder is writable");
    for photo in &photos {
        write(photo, photo);
    }
    write("log.txt", "one\n");
    let sync = ["sync", &folder.display().to_string(), "Field", "--once"];
    client.run(&sync);
    for photo in &photos {
        fs::remove_file(folder.join(photo)).expect("it was written");
    }
    let held = client.try_run(&sync);
    assert!(held.errors.contains("--accept-deletions"), "{held:?}");

    write("log.txt", "one\ntwo\n");
    let runtime = Runtime::new().expect("a runtime");
    let proxy = Proxy::start(&runtime, &server.url, None);
    proxy.hold(Hold::WriteResponses);
    client.turn_to_any(&[&proxy.url]);
    let running = client.start(&sync);
    wait("the upload is committed", || proxy.has_held());
    drop(running);
    crate::stored::run(Command::new("cp").arg("-r").arg(client.path(STATES)).arg(to.join("state")));
}
