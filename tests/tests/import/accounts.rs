//! Imported user names and passwords in Nextcloud's clients, and after their tenant has moved.

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::{Value, json};
use tests::{Server, Start};

use super::support::{Source, Target};
use crate::cluster::{node, succeeded};
use crate::identity::{call, get, send, sign_in_for_tokens, text};

const LOGIN: &str = "Dan Doe";
const PASSWORD: &str = "old secret";
const BCRYPT: &str = "$2y$04$4WU2JzjIJB/JV1it.TZZSu/ou1pyafAoe0vv/.IaAiAyM4pJ5OfzS";
const TOKEN: &str = "short";

/// Dan can read a file that has two versions, a comment, and a link with his password.
fn source() -> Source {
    let mut source = Source::new();
    source.file("f", "A", "a.txt", "draft");
    source.edit("f", "bob", "content");
    source.rest = vec![
        json!({
            "type": "user", "id": "dan", "name": "Dan", "login": LOGIN, "password_hash": BCRYPT,
        }),
        json!({"type": "grant", "item": "A", "user": "dan", "permissions": ["read"]}),
        json!({
            "type": "link", "id": "1", "item": "f", "creator": "ann", "token": TOKEN,
            "kind": "download", "password_hash": BCRYPT,
        }),
        json!({
            "type": "comment", "id": "1", "item": "f", "author": "bob", "text": "Final?",
            "created_at": "2019-05-06T07:08:09Z",
        }),
    ];
    source
}

fn sign_in(server: &Server) -> String {
    text(&sign_in_for_tokens(server, LOGIN, PASSWORD)["access_token"])
}

#[test]
fn a_nextcloud_client_gets_the_old_user_name_and_works_with_it() {
    let target = Target::start();
    target.pass(&source(), 0);
    let at = |path: &str| format!("{}{path}", target.server.url);
    let flow = send("POST", &at("/index.php/login/v2"), &[], "").1;
    let cookie = format!("scaidrive_access_0=99999999999~{}", sign_in(&target.server));
    let (page, browser) = (text(&flow["login"]), [("cookie", cookie.as_str())]);
    let shown = text(&send("GET", &page, &browser, "").1);
    let field = shown.split_once("name=\"token\" value=\"").and_then(|it| it.1.split_once('"'));
    let form = format!("token={}", field.expect("a form").0);
    assert_eq!(send("POST", &page, &browser, &form).0, 200);
    let poll = format!("token={}", text(&flow["poll"]["token"]));
    let account = send("POST", &text(&flow["poll"]["endpoint"]), &[], &poll).1;
    assert_eq!(account["loginName"], LOGIN);

    let request = |name: &str, method: &str, path: &str| {
        let secret = BASE64_STANDARD.encode(format!("{name}:{}", text(&account["appPassword"])));
        let basic = format!("Basic {secret}");
        send(method, &at(path), &[("authorization", basic.as_str()), ("depth", "1")], "")
    };
    let user = request(LOGIN, "GET", "/ocs/v2.php/cloud/user?format=json").1;
    // Clients build their paths from the user's id, or from the name that they signed in with.
    for name in [text(&user["ocs"]["data"]["id"]), LOGIN.to_owned()] {
        let home = format!("/remote.php/dav/files/{}", name.replace(' ', "%20"));
        let (status, listing) = request(LOGIN, "PROPFIND", &format!("{home}/A"));
        assert!(status == 207 && text(&listing).contains("/A/a.txt<"), "{name}: {listing}");
        assert_eq!(request(LOGIN, "GET", &format!("{home}/A/a.txt")), (200, json!("content")));
    }
    assert_eq!(request("ann", "PROPFIND", "/remote.php/dav/files/ann").0, 401);
}

/// Signs in as Dan, opens the link, and returns the file's versions and comments.
fn observe(server: &Server, file: &str) -> [Value; 2] {
    let (content, auth) = (format!("/external/{TOKEN}/content"), format!("/external/{TOKEN}/auth"));
    get(server, "", &content, 401);
    let session = call(server, "", &format!("POST {auth}"), &json!({"password": PASSWORD}), 200);
    assert_eq!(get(server, &text(&session["session_token"]), &content, 200), "content");
    let token = sign_in(server);
    ["versions", "comments"]
        .map(|list| get(server, &token, &format!("/files/{file}/{list}"), 200)[list].take())
}

#[test]
fn old_names_passwords_links_and_dates_survive_a_tenant_move_and_a_restore() {
    let (mut old, home) = (Target::start(), tempfile::tempdir().expect("a temporary folder"));
    let run = |server: &Server, line: &str| {
        let home = home.path().to_str().expect("UTF-8");
        let words: Vec<_> = line.split(' ').map(|word| word.replace('~', home)).collect();
        server.command(&words.iter().map(String::as_str).collect::<Vec<_>>())
    };
    run(&old.server, "tenant add blue");
    run(&old.server, "user add root@blue.example --tenant=blue --role=super_admin");
    let token = run(&old.server, "token --tenant=blue --user root@blue.example");
    old.operator = old.operator.with_token(token.trim().to_owned());
    old.pass(&source(), 0);
    let file = text(&old.get("/external/links")["links"][0]["resource_id"]);
    let before = observe(&old.server, &file);
    assert_eq!(before[0][1]["created_at"], "2020-01-01T00:00:01.000Z");
    assert_eq!(before[1][0]["created_at"], "2019-05-06T07:08:09.000Z");
    run(&old.server, "tenant export blue --to ~/archive --key-file ~/blue.key");
    run(&old.server, "backup --to ~/backup --recovery-key-file ~/recovery.key");

    for (name, from) in [
        ("moved", "~/archive --key-file ~/blue.key"),
        ("taken", "~/backup blue --key-file ~/recovery.key"),
    ] {
        let new = Start::at(&home.path().join(name)).without_search().ready();
        run(&new, &format!("tenant import --from {from}"));
        run(&new, "tenant activate blue");
        run(&new, "resume links");
        assert_eq!(observe(&new, &file), before, "{name}");
    }
    let (backup, restored) = (home.path().join("backup"), node(home.path(), 2).without_search());
    succeeded(&restored.restore(backup.to_str().expect("UTF-8")));
    let restored = restored.ready();
    run(&restored, "resume all");
    assert_eq!(observe(&restored, &file), before);
}
