//! Token exchange, acting for users, and app passwords that are limited to a folder.

use std::fs;

use serde_json::{Value, json};
use tests::{Bench, Client, Ran, Server, Start};

use super::credentials::open_stream;
use super::tenants::Platform;
use super::{HTTP, Terminal, admin_token, call, get, send, sign_in_for_tokens, text};

const GRANT: &str = "urn:ietf:params:oauth:grant-type:token-exchange";
const TOKEN_TYPE: &str = "urn:ietf:params:oauth:token-type:access_token";
const ANN: &str = "ann@example.com";
const PASSWORD: &str = "a long password";

/// Sends an exchange with these further form fields.
fn post(server: &Server, path: &str, fields: &str) -> (u16, Value) {
    let form = [("content-type", "application/x-www-form-urlencoded")];
    send("POST", &format!("{}{path}", server.url), &form, &format!("grant_type={GRANT}&{fields}"))
}

fn narrowing(source: &str, options: &str) -> String {
    format!("subject_token={source}&subject_token_type={TOKEN_TYPE}&{options}")
}

fn acting(key: &str, user: &str, options: &str) -> String {
    format!(
        "actor_token={key}&actor_token_type={TOKEN_TYPE}&subject_token={user}\
         &subject_token_type=urn:scaidrive:token-type:user&{options}"
    )
}

fn resource(id: &str) -> String {
    format!("resource=urn:scaidrive:{id}")
}

#[track_caller]
fn exchange(server: &Server, fields: &str) -> String {
    let (status, tokens) = post(server, "/api/v1/auth/token", fields);
    assert_eq!((status, &tokens["issued_token_type"]), (200, &json!(TOKEN_TYPE)), "{tokens}");
    assert!(tokens.get("refresh_token").is_none(), "{tokens}");
    text(&tokens["access_token"])
}

#[track_caller]
fn check_rejected(server: &Server, fields: &str, error: &str, cause: &str) {
    let (status, body) = post(server, "/api/v1/auth/token", fields);
    assert_eq!((status, &body["error"]), (400, &json!(error)), "{fields}: {body}");
    assert!(text(&body["error_description"]).contains(cause), "{fields}: {body}");
}

#[track_caller]
fn create(server: &Server, token: &str, path: &str, body: &Value) -> String {
    text(&call(server, token, &format!("POST {path}"), body, 201)["id"])
}

/// The ids of a share with the folders `outer/inner` and `other`.
struct Folders {
    share: String,
    outer: String,
    inner: String,
    other: String,
}

impl Folders {
    fn create(server: &Server, token: &str) -> Self {
        let share = create(server, token, "/shares", &json!({"name": "Team"}));
        let folder = |name: &str, parent: &str| {
            let body = json!({"name": name, "share_id": share, "parent_id": parent});
            create(server, token, "/folders", &body)
        };
        let (outer, other) = (folder("outer", "root"), folder("other", "root"));
        let inner = folder("inner", &outer);
        Self { share, outer, inner, other }
    }
}

#[test]
fn logout_says_how_an_exchanged_token_ends() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = &Start::at(home.path()).without_search().ready();
    let token = exchange(server, &narrowing(&server.token(ANN), "scope=files:read"));
    let terminal = Terminal(tempfile::tempdir().expect("a temporary folder"));
    let login = Ran::of(&mut terminal.command(&["login", &server.url, "--token", &token]));
    assert_eq!(login.code, Some(0), "{login:?}");
    let logout = format!("{:?}", Ran::of(&mut terminal.command(&["logout"])));
    assert!(logout.contains("until it expires") && logout.contains("source key"), "{logout}");
    assert!(!logout.contains("devices revoke"), "{logout}");
}

#[test]
fn an_exchange_only_narrows() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = &Start::at(home.path()).without_search().ready();
    let (ann, admin) = (server.token(ANN), admin_token(server));
    let Folders { share, outer, inner, other } = Folders::create(server, &ann);
    server.command(&["tenant", "add", "other"]);
    let foreign = server.command(&["token", "--tenant", "other", "--create", "--user", ANN]);
    let foreign_share = Folders::create(server, foreign.trim()).share;
    let foreign_tenant = text(&get(server, foreign.trim(), "/users/me", 200)["tenant_id"]);

    let options = format!("{}&permissions=READ+CREATE&expires_in=600", resource(&outer));
    let first = exchange(server, &narrowing(&ann, &options));
    let reader = exchange(server, &narrowing(&first, "scope=files:read"));
    for (source, options, error, cause) in [
        (&first, resource(&other), "invalid_target", outer.as_str()),
        (&first, resource(&share), "invalid_target", outer.as_str()),
        (&first, "permissions=WRITE".to_owned(), "invalid_scope", "READ CREATE"),
        (&first, "expires_in=601".to_owned(), "invalid_request", "the source expires"),
        (&reader, "scope=files:write".to_owned(), "invalid_scope", "at most: files:read"),
        (&ann, "expires_in=3601".to_owned(), "invalid_request", "between 1 and 3600"),
        (&ann, "expires_in=soon".to_owned(), "invalid_request", "number of seconds"),
        (&ann, "permissions=SHARE".to_owned(), "invalid_scope", "READ WRITE DELETE CREATE"),
        (&ann, "permissions=".to_owned(), "invalid_scope", "one or more"),
        (&ann, format!("resource_id={outer}"), "invalid_request", "parameter resource_id"),
        (&ann, "permission=READ".to_owned(), "invalid_request", "parameter permission;"),
        (&ann, "resource=".to_owned(), "invalid_target", "urn:scaidrive:"),
        (&ann, resource(&foreign_share), "invalid_target", "tenant"),
        (&ann, format!("audience={foreign_tenant}"), "invalid_target", "tenant"),
        (&admin, resource(&outer), "invalid_target", "READ"),
        (&admin, "scope=tenant:admin".to_owned(), "invalid_scope", "files:write"),
        (&format!("{first}AAAA"), String::new(), "invalid_request", "subject_token"),
    ] {
        check_rejected(server, &narrowing(source, &options), error, cause);
    }
    let limit = &get(server, &reader, "/users/me", 200)["limit"];
    assert_eq!((&limit["resource_id"], &limit["permissions"]), (&json!(outer), &json!(["READ"])));
    get(server, &reader, &format!("/folders/{inner}"), 200);
    get(server, &reader, &format!("/folders/{other}"), 404);
    call(server, &first, "POST /users/me/app-passwords", &json!({"name": "Wider"}), 403);

    // A token for an inner folder does not follow it out of the reach of its source.
    let nested = exchange(server, &narrowing(&first, &resource(&inner)));
    get(server, &nested, &format!("/folders/{inner}"), 200);
    let to = json!({"target_folder_id": other});
    call(server, &ann, &format!("POST /folders/{inner}/move"), &to, 200);
    get(server, &nested, &format!("/folders/{inner}"), 401);

    let discovery = format!("{}/oidc/.well-known/openid-configuration", server.url);
    assert!(
        send("GET", &discovery, &[], "").1["grant_types_supported"].to_string().contains(GRANT)
    );
    let granted = post(server, "/oidc/token", &narrowing(&ann, &options)).1;
    assert_eq!(granted["expires_in"], 600);
    assert_eq!(granted["permissions"], "READ CREATE");
    assert_eq!(granted["resource"], format!("urn:scaidrive:{outer}"));
    assert_eq!(post(server, "/oidc/token?permissions=READ", &narrowing(&ann, "")).0, 400);
    for (name, status) in [("permissions", 200), ("permission", 400)] {
        let body = json!({"grant_type": GRANT, "subject_token": ann, "code": null,
            "subject_token_type": TOKEN_TYPE, "client_secret": "", name: "READ"});
        call(server, &ann, "POST /auth/token", &body, status);
    }
}

#[test]
fn a_revoked_token_leaves_no_lock_or_upload() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = &Start::at(home.path()).without_search().ready();
    let client = Client::new(server, ANN);
    let ann = client.token();
    let Folders { share, outer, .. } = Folders::create(server, ann);
    let user = format!("PATCH /admin/users/{}", text(&get(server, ann, "/users/me", 200)["id"]));
    call(server, &admin_token(server), &user, &json!({"quota_bytes": 10 << 20}), 200);
    let upload = |token: &str, status| {
        let body = json!({"share_id": share, "folder_id": outer, "file_name": "scan.pdf",
            "file_size": 6 << 20});
        call(server, token, "POST /uploads", &body, status)
    };
    let locks = format!("/folders/{outer}/locks");
    for route in ["/api/v1/auth/revoke", "/oidc/revoke", "source"] {
        let source = call(server, ann, "POST /users/me/app-passwords", &json!({"name": "a"}), 201);
        let fields = narrowing(&text(&source["secret"]), &resource(&outer));
        let [token, sibling] = [(); 2].map(|()| exchange(server, &fields));
        let child = exchange(server, &narrowing(&token, ""));
        create(server, &child, &locks, &json!({}));
        assert_eq!(get(server, ann, &locks, 200)["total"], 1);
        upload(&child, 201);
        let refused = upload(ann, 507).to_string();
        assert!(refused.contains("open uploads reserve 6.0 MiB"), "{refused}");
        if route == "source" {
            let request = format!("DELETE /users/me/app-passwords/{}", text(&source["id"]));
            call(server, ann, &request, &Value::Null, 204);
        } else {
            let form = [("content-type", "application/x-www-form-urlencoded")];
            let (url, body) = (format!("{}{route}", server.url), format!("token={token}"));
            assert_eq!([(); 2].map(|()| send("POST", &url, &form, &body).0), [200, 200]);
            get(server, &sibling, "/users/me", 200);
            assert_eq!(get(server, ann, "/users/me/uploads", 200)["total"], 0);
        }
        get(server, &token, "/users/me", 401);
        get(server, &child, "/users/me", 401);
        assert_eq!(get(server, ann, &locks, 200)["total"], 0);
        let id = text(&upload(ann, 201)["session_id"]);
        let listed = client.run(&["uploads"]).output;
        assert!(listed.contains("scan.pdf") && listed.contains(&id), "{listed}");
        client.run(&["uploads", "--cancel", &id]);
    }
}

#[test]
fn a_token_ends_with_its_source_and_cannot_end_it() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = &Start::at(home.path()).without_search().ready();
    let admin = admin_token(server);
    let id = text(&get(server, &server.token(ANN), "/users/me", 200)["id"]);
    let set_password = || {
        let request = format!("POST /admin/users/{id}/password");
        call(server, &admin, &request, &json!({"password": PASSWORD}), 200);
    };
    set_password();
    let [left, kept] =
        [(); 2].map(|()| text(&sign_in_for_tokens(server, ANN, PASSWORD)["access_token"]));
    let password = call(server, &kept, "POST /users/me/app-passwords", &json!({"name": "a"}), 201);
    let [of_left, of_kept, of_password] = [&left, &kept, &text(&password["secret"])]
        .map(|source| exchange(server, &narrowing(&exchange(server, &narrowing(source, "")), "")));
    let revoke = |token: &str| {
        let form = [("content-type", "application/x-www-form-urlencoded")];
        let url = format!("{}/api/v1/auth/revoke", server.url);
        send("POST", &url, &form, &format!("token={token}")).1["revoked"].clone()
    };
    let revoke_password = format!("DELETE /users/me/app-passwords/{}", text(&password["id"]));
    assert_eq!(revoke(&exchange(server, &narrowing(&of_left, ""))), true);
    call(server, &of_password, &revoke_password, &Value::Null, 403);
    let check = |statuses: [u16; 3]| {
        for (token, status) in [&of_left, &of_password, &of_kept].into_iter().zip(statuses) {
            get(server, token, "/users/me", status);
        }
    };
    check([200, 200, 200]);
    assert_eq!(revoke(&left), true);
    check([401, 200, 200]);
    call(server, &kept, &revoke_password, &Value::Null, 204);
    check([401, 401, 200]);
    set_password();
    check([401, 401, 401]);
    check_rejected(server, &narrowing(&of_kept, ""), "invalid_request", "has ended");
}

#[test]
fn the_token_of_a_tenants_provider_is_exchanged_and_ends_with_its_session() {
    let platform = Platform::new();
    let (server, tenant) = (&platform.server, platform.tenant("a"));
    let tokens = platform.sign_in(&tenant, &json!({"email": "ann@a.example"}), 200);
    let source = text(&tokens["access_token"]);
    let token = exchange(server, &narrowing(&source, "permissions=READ"));
    assert_eq!(platform.me(&token, 200)["email"], "ann@a.example");
    let device = text(&get(server, &source, "/users/me/devices", 200)["devices"][0]["id"]);
    call(server, &source, &format!("POST /users/me/devices/{device}/revoke"), &json!({}), 200);
    platform.me(&token, 401);
}

#[test]
fn a_service_account_acts_for_the_users_of_one_group_on_every_node() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let bench = Bench::form(home.path(), 3, false);
    let [first, second, third] = [0, 1, 2].map(|at| bench.server(at));
    let (admin, ann) = (admin_token(first), first.token(ANN));
    let id_of = |token: &str| text(&get(first, token, "/users/me", 200)["id"]);
    let (ann_id, bob_id) = (id_of(&ann), id_of(&first.token("bob@example.com")));
    let Folders { share, outer, .. } = Folders::create(first, &ann);
    let group = create(first, &admin, "/admin/groups", &json!({"name": "Customers"}));
    let scopes = ["files:write", "users:act"];
    let new = json!({"name": "Portal", "scopes": scopes, "acts_for_group_id": group});
    let account = create(first, &admin, "/admin/service-accounts", &new);
    let keys = format!("/admin/service-accounts/{account}/keys");
    let new_key = |body: Value, status| call(first, &admin, &format!("POST {keys}"), &body, status);
    let key = new_key(json!({"name": "a"}), 201);
    let plain = text(&new_key(json!({"name": "b", "scopes": ["files:write"]}), 201)["secret"]);
    new_key(json!({"name": "c", "resource_id": outer}), 422);
    let (secret, members) = (text(&key["secret"]), format!("/admin/groups/{group}/members"));
    let join = |user: &str| {
        call(first, &admin, &format!("POST {members}"), &json!({"user_id": user}), 201)
    };
    for user in [&ann_id, &account, &id_of(&admin)] {
        join(user);
    }
    for (key, user, cause) in [
        (&secret, bob_id.as_str(), "in the group"),
        (&secret, "unknown@example.com", "in the group"),
        (&secret, "%00%FF", "in the group"),
        (&secret, "root@example.com", "an administrator"),
        (&secret, account.as_str(), "for a service account"),
        (&plain, ANN, "users:act"),
        (&admin, ANN, "users:act"),
    ] {
        check_rejected(second, &acting(key, user, ""), "invalid_request", cause);
    }

    let token = exchange(second, &acting(&secret, "Ann@example.com", &resource(&outer)));
    check_rejected(second, &acting(&token, ANN, ""), "invalid_request", "users:act");
    let body = json!({"name": "new", "share_id": share, "parent_id": outer});
    let folder = create(third, &token, "/folders", &body);
    for filter in ["action=token.exchanged".to_owned(), format!("resource_id={folder}")] {
        let page = get(second, &admin, &format!("/enterprise/audit/events?{filter}"), 200);
        let parties = (&page["events"][0]["user_id"], &page["events"][0]["service_account"]);
        assert_eq!(parties, (&json!(ann_id), &json!(account)), "{page}");
    }

    let nested = exchange(third, &narrowing(&token, "permissions=READ"));
    let check = |status| {
        for (node, token) in [(first, &token), (second, &nested), (third, &token)] {
            get(node, token, &format!("/folders/{folder}"), status);
        }
    };
    check(200);
    call(first, &admin, &format!("DELETE {members}/{ann_id}"), &Value::Null, 204);
    check(401);
    join(&ann_id);
    check(200);
    let stream = open_stream(third, &token);
    call(first, &admin, &format!("DELETE {keys}/{}", text(&key["id"])), &Value::Null, 204);
    check(401);
    HTTP.0.block_on(stream.text()).expect("the server ends the stream");
}

#[test]
fn an_app_password_reaches_its_folder_and_nothing_once_that_is_gone() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = &Start::at(home.path()).without_search().ready();
    let ann = Client::new(server, ANN);
    let Folders { outer, other, .. } = Folders::create(server, ann.token());
    fs::write(ann.path("a.txt"), "inside").expect("written");
    ann.run(&["put", "a.txt", "Team:/outer/"]);
    let file = text(&ann.json(&["stat", "Team:/outer/a.txt"])["id"]);
    let created =
        ann.json(&["app-password", "create", "scanner", "--folder", "Team:/outer", "--read-only"]);
    let (secret, content) = (text(&created["secret"]), format!("/files/{file}/content"));
    assert_eq!(created["limit"]["permissions"], json!(["READ"]));
    assert!(ann.run(&["app-password", "list"]).output.contains("outer"));
    assert_eq!(get(server, &secret, &content, 200), "inside");
    call(server, &secret, &format!("DELETE /files/{file}"), &Value::Null, 403);
    check_rejected(server, &narrowing(&secret, &resource(&other)), "invalid_target", &outer);
    for (body, status) in [
        (json!({"name": "a", "resource_id": "outer"}), 422),
        (json!({"name": "a", "resource": outer}), 422),
        (json!({"name": "a", "permissions": []}), 422),
        (json!({"name": "a", "permissions": ["SHARE"]}), 422),
        (json!({"name": "a", "permissions": ["WRITE"], "scopes": ["files:read"]}), 422),
    ] {
        call(server, ann.token(), "POST /users/me/app-passwords", &body, status);
    }
    let foreign = json!({"name": "a", "resource_id": outer});
    call(server, &server.token("bob@example.com"), "POST /users/me/app-passwords", &foreign, 404);

    call(server, ann.token(), &format!("DELETE /folders/{outer}"), &Value::Null, 204);
    call(server, ann.token(), &format!("DELETE /trash/folder/{outer}"), &Value::Null, 204);
    get(server, &secret, &content, 404);
    get(server, &secret, &format!("/folders/{other}"), 404);
    assert!(ann.run(&["app-password", "list"]).output.contains("(unavailable)"));
}
