//! SCIM requests in the shapes that Entra ID and Okta document.

use serde_json::{Value, json};
use tests::{Server, Start};

use super::{ADMIN, GROUPS, Http, USERS, text};

const ENTERPRISE: &str = "urn:ietf:params:scim:schemas:extension:enterprise:2.0:User";

pub(super) fn patch(http: &Http, path: &str, operations: &Value) -> Value {
    let schemas = ["urn:ietf:params:scim:api:messages:2.0:PatchOp"];
    http.send("PATCH", path, &json!({ "schemas": schemas, "Operations": operations })).expect(200)
}

fn query(endpoint: &str, filter: &str) -> String {
    let encoded: Vec<String> = filter.bytes().map(|byte| format!("%{byte:02X}")).collect();
    format!("{endpoint}?filter={}", encoded.concat())
}

fn found(http: &Http, endpoint: &str, filter: &str) -> Vec<String> {
    let page = http.get(&query(endpoint, filter)).expect(200);
    let resources = page["Resources"].as_array().expect("a list");
    resources.iter().map(|resource| text(&resource["id"]).to_owned()).collect()
}

fn create_user(http: &Http, user: &Value) -> String {
    text(&http.send("POST", USERS, user).expect(201)["id"]).to_owned()
}

fn account(http: &Http, id: &str) -> Value {
    http.get(&format!("/api/v1/admin/users/{id}")).expect(200)
}

fn entra_manages_a_user(http: &Http, admin: &Http) -> String {
    let user = json!({
        "externalId": "0a21f0f2",
        "userName": "upn@example.net",
        "active": true,
        "emails": [{ "primary": true, "type": "work", "value": "eva@example.com" }],
        "name": { "familyName": "Berg", "givenName": "Eva" },
        "roles": [],
    });
    let id = create_user(http, &user);
    assert_eq!(http.send("POST", USERS, &user).expect(409)["scimType"], "uniqueness");
    for filter in [
        r#"userName eq "UPN@example.net""#,
        r#"externalId eq "0a21f0f2""#,
        r#"emails[type eq "work"].value eq "eva@example.com""#,
    ] {
        assert_eq!(found(http, USERS, filter), [id.as_str()], "{filter}");
    }
    let operations = json!([
        { "op": "Replace", "path": "emails[type eq \"work\"].value", "value": "lund@example.com" },
        { "op": "Replace", "path": "name.familyName", "value": "Lund" },
        { "op": "Add", "path": format!("{ENTERPRISE}:manager"), "value": "usr_x" },
        { "op": "Add", "path": "roles[primary eq \"True\"].value", "value": "unmapped" },
        { "op": "Replace", "path": "active", "value": "False" },
    ]);
    let patched = patch(http, &format!("{USERS}/{id}"), &operations);
    assert_eq!(patched[ENTERPRISE]["manager"]["value"], "usr_x", "{patched}");
    let account = account(admin, &id);
    let fields = ["email", "display_name", "status", "provisioning_source"];
    let fields = fields.map(|field| text(&account[field]));
    assert_eq!(fields, ["lund@example.com", "Eva Lund", "suspended", "scim"]);
    id
}

fn okta_manages_a_user(http: &Http, server: &Server) -> String {
    // The user has signed in before provisioning was set up.
    let signed_in = Http::of(server, "ola@example.com");
    let id = found(http, USERS, r#"userName eq "ola@example.com""#).pop().expect("a user");
    let path = format!("{USERS}/{id}");
    let user = json!({ "id": id, "userName": "ola@example.com", "displayName": "Ola",
        "password": "not stored", "groups": [], "active": true });
    let replaced = http.send("PUT", &path, &user).expect(200);
    assert!(replaced["displayName"] == "Ola" && replaced.get("password").is_none(), "{replaced}");
    assert_eq!(signed_in.get(USERS).expect(403)["status"], "403");
    for (active, status) in [(false, 403), (true, 200)] {
        patch(http, &path, &json!([{ "op": "replace", "value": { "active": active } }]));
        signed_in.get("/api/v1/users/me").expect(status);
    }
    id
}

fn groups_follow_both_dialects(http: &Http, admin: &Http, eva: &str, ola: &str) {
    let group = json!({ "displayName": "Sales", "externalId": "g1", "members": [{"value": eva}] });
    let id = text(&http.send("POST", GROUPS, &group).expect(201)["id"]).to_owned();
    http.send("POST", GROUPS, &json!({ "displayName": "sales" })).expect(409);
    let path = format!("{GROUPS}/{id}");
    let one = |user: &str| json!([{ "$ref": null, "value": user }]);
    for (operation, expected) in [
        (json!({ "op": "Add", "path": "members", "value": one(ola) }), vec![eva, ola]),
        (json!({ "op": "Add", "path": "members", "value": one(ola) }), vec![eva, ola]),
        (json!({ "op": "Remove", "path": "members", "value": one(eva) }), vec![ola]),
        (json!({ "op": "replace", "path": "members", "value": one(eva) }), vec![eva]),
        (json!({ "op": "replace", "value": { "id": id, "displayName": "Trade" } }), vec![eva]),
        (json!({ "op": "remove", "path": format!("members[value eq \"{eva}\"]") }), vec![]),
        (json!({ "op": "add", "value": { "members": one(ola) } }), vec![ola]),
    ] {
        patch(http, &path, &json!([operation]));
        let members = admin.get(&format!("/api/v1/admin/groups/{id}/members")).expect(200);
        assert_eq!(members["total"], expected.len(), "{operation}: {members}");
        assert!(expected.iter().all(|user| members.to_string().contains(*user)), "{operation}");
    }
    let filter = format!(r#"displayName eq "trade" and members[value eq "{ola}"]"#);
    assert_eq!(found(http, GROUPS, &filter), [id.as_str()]);
    let brief = http.get(&format!("{path}?excludedAttributes=members")).expect(200);
    assert!(brief["externalId"] == "g1" && brief.get("members").is_none(), "{brief}");
    http.raw("DELETE", &path, &[], b"").expect(204);
    assert!(found(http, GROUPS, r#"externalId eq "g1""#).is_empty());
}

fn accounts_are_adopted_and_names_reused(http: &Http, server: &Server) {
    let me = Http::of(server, "pia@example.com").get("/api/v1/users/me").expect(200);
    let user = json!({ "userName": "pia", "emails": [{ "value": "pia@example.com" }] });
    let id = create_user(http, &user);
    assert_eq!(id, text(&me["id"]));
    let path = format!("{USERS}/{id}");
    http.raw("DELETE", &path, &[], b"").expect(204);
    http.get(&path).expect(404);
    assert_ne!(create_user(http, &user), id);
}

fn a_namesake_does_not_get_a_leavers_account(http: &Http, admin: &Http, server: &Server) {
    let me = Http::of(server, "kim@example.com").get("/api/v1/users/me").expect(200);
    let id = text(&me["id"]);
    let path = format!("{USERS}/{id}");
    let set = |action: &str| {
        admin.send("POST", &format!("/api/v1/admin/users/{id}/{action}"), &json!({})).expect(200);
    };
    let [leaver, namesake] = ["k1", "k2"].map(|external_id| {
        json!({ "userName": "kim", "externalId": external_id, "active": true,
            "emails": [{ "value": "kim@example.com" }] })
    });
    set("suspend");
    let refused = http.send("POST", USERS, &namesake).expect(409);
    assert!(text(&refused["detail"]).contains("off-board and delete"), "{refused}");
    set("activate");
    assert_eq!(create_user(http, &leaver), id);
    set("suspend");
    http.send("PUT", &path, &namesake).expect(409);
    assert_eq!(http.send("PUT", &path, &leaver).expect(200)["active"], true);
    http.raw("DELETE", &path, &[], b"").expect(204);
    assert_ne!(create_user(http, &namesake), id);
}

fn other_tenants_see_nothing(server: &Server, eva: &str) {
    server.command(&["tenant", "add", "other"]);
    server.command(&["user", "add", "boss@other.example", "--tenant", "other"]);
    server.command(&["user", "role", "boss@other.example", "tenant_admin", "--tenant", "other"]);
    let token = server.command(&["token", "--user", "boss@other.example", "--tenant", "other"]);
    let other = Http::new(server, token.trim());
    assert_eq!(other.get(USERS).expect(200)["totalResults"], 1);
    other.raw("DELETE", &format!("{USERS}/{eva}"), &[], b"").expect(404);
    let group = json!({ "displayName": "Theirs", "members": [{ "value": eva }] });
    assert_eq!(other.send("POST", GROUPS, &group).expect(201)["members"], json!([]));
}

#[test]
fn providers_manage_users_and_groups() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = Start::at(&home.path().join("data")).ready();
    let (http, admin) = (Http::provisioner(&server), Http::of(&server, ADMIN));
    let (eva, ola) = (entra_manages_a_user(&http, &admin), okta_manages_a_user(&http, &server));
    groups_follow_both_dialects(&http, &admin, &eva, &ola);
    let page = http.get(&format!("{USERS}?startIndex=2&count=1")).expect(200);
    assert_eq!((&page["totalResults"], text(&page["Resources"][0]["id"])), (&json!(3), &*eva));
    accounts_are_adopted_and_names_reused(&http, &server);
    a_namesake_does_not_get_a_leavers_account(&http, &admin, &server);
    other_tenants_see_nothing(&server, &eva);

    let refused = http.get(&query(USERS, "userName eq \"open")).expect(400);
    assert_eq!(refused["scimType"], "invalidFilter");
    assert_eq!(
        refused["detail"],
        "The filter is invalid: unterminated or invalid string at byte 12."
    );
    let large = json!({ "userName": "large", "title": "x".repeat(40_000) });
    assert_eq!(http.send("POST", USERS, &large).expect(400)["scimType"], "invalidValue");
    assert!(found(&http, USERS, r#"userName eq "large""#).is_empty());
    let anonymous = Http::new(&server, "wrong").get(USERS);
    assert_eq!((anonymous.status, anonymous.header("www-authenticate")), (401, "Bearer"));
}

/// P7.
#[test]
fn a_leavers_account_waits_for_an_administrator_if_it_returns_with_another_name() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = Start::at(&home.path().join("data")).ready();
    let (http, admin) = (Http::provisioner(&server), Http::of(&server, ADMIN));
    let (john, jane) = ("John Smith", "Jane Smith");
    let (on, off) = (json!({ "active": true }), json!({ "active": false }));
    let (rename, both) =
        (json!({ "displayName": jane }), json!({ "displayName": jane, "active": true }));
    let identified = json!({ "externalId": "e1" });
    // The attributes at creation, the changes with their statuses, and the account's final state.
    let cases = [
        (&on, vec![(&off, 200), (&both, 409), (&on, 409)], (john, "suspended")),
        (&on, vec![(&off, 200), (&rename, 200), (&on, 409)], (jane, "suspended")),
        (&on, vec![(&off, 200), (&on, 200), (&rename, 409), (&on, 409)], (john, "suspended")),
        (&on, vec![(&off, 200), (&on, 200)], (john, "active")),
        (&on, vec![(&rename, 200), (&off, 200), (&on, 200)], (jane, "active")),
        (&off, vec![(&rename, 200), (&on, 200)], (jane, "active")),
        (&identified, vec![(&off, 200), (&both, 200)], (jane, "active")),
    ];
    for (number, (initial, changes, expected)) in cases.into_iter().enumerate() {
        let mut user = initial.clone();
        user["userName"] = format!("smith{number}@example.com").into();
        user["displayName"] = john.into();
        let id = create_user(&http, &user);
        let path = format!("{USERS}/{id}");
        for (value, status) in changes {
            let schemas = ["urn:ietf:params:scim:api:messages:2.0:PatchOp"];
            let operations = json!([{ "op": "replace", "value": value }]);
            let change = json!({ "schemas": schemas, "Operations": operations });
            let response = http.send("PATCH", &path, &change).expect(status);
            assert!(!response.to_string().contains("scaidrive:"), "{response}");
        }
        let found = account(&admin, &id);
        assert_eq!((text(&found["display_name"]), text(&found["status"])), expected, "{number}");
        if expected.1 == "active" {
            continue;
        }
        admin.send("POST", &format!("/api/v1/admin/users/{id}/activate"), &json!({})).expect(200);
        let activated = patch(&http, &path, &json!([{ "op": "replace", "value": both }]));
        assert!(activated["active"] == true && activated["displayName"] == jane, "{activated}");
    }
}
