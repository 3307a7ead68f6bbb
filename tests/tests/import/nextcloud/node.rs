//! A real node that has imported an installation, and what its users see.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use tests::{Client, Server, Start};

use super::installation::Installation;
use crate::identity::{call, get, send, sign_in_for_tokens, text};

const OPERATOR: &str = "operator@example.com";

pub(super) struct Node {
    server: Server,
    operator: Client,
    _data: tempfile::TempDir,
}

impl Node {
    pub(super) fn start() -> Self {
        let data = tempfile::tempdir().expect("a temporary folder");
        let server = Start::at(&data.path().join("data")).without_search().ready();
        server.command(&["user", "add", OPERATOR, "--role", "super_admin"]);
        Self { operator: Client::new(&server, OPERATOR), server, _data: data }
    }

    /// Imports the last export, which must leave nothing that needs attention. Returns the report.
    pub(super) fn import(&self, installation: &Installation) -> String {
        let manifest = installation.path("manifest.jsonl").display().to_string();
        // The company has a home that the export cannot read.
        self.operator.run(&["import", "run", &manifest, "--allow-deletions", "--report=out"]);
        std::fs::read_to_string(self.operator.path("out/report.csv")).expect("a report")
    }

    pub(super) fn get(&self, path: &str) -> Value {
        get(&self.server, self.operator.token(), path, 200)
    }

    /// Returns the id of the user with this display name.
    pub(super) fn user(&self, name: &str) -> String {
        text(&find(&self.get("/admin/users?limit=100")["users"], name)["id"])
    }

    pub(super) fn get_as(&self, name: &str, path: &str) -> Value {
        get(&self.server, &self.token(name), path, 200)
    }

    fn token(&self, name: &str) -> String {
        self.server.command(&["token", "--user", &self.user(name)]).trim().to_owned()
    }

    /// Signs in with an old user name and password, and returns the account's display name.
    pub(super) fn sign_in(&self, login: &str, password: &str) -> String {
        let token = text(&sign_in_for_tokens(&self.server, login, password)["access_token"]);
        text(&get(&self.server, &token, "/users/me", 200)["name"])
    }

    /// Returns the ids of the items of a user's shares, by `SHARE/path`. `~` is the personal share.
    pub(super) fn items(&self, name: &str) -> BTreeMap<String, String> {
        self.items_in(list(&self.get_as(name, "/users/me/shares")["shares"]))
    }

    pub(super) fn items_of_share(&self, name: &str) -> BTreeMap<String, String> {
        self.items_in(&[find(&self.get("/shares?limit=100")["shares"], name).clone()])
    }

    fn items_in(&self, shares: &[Value]) -> BTreeMap<String, String> {
        let mut items = BTreeMap::new();
        for share in shares {
            let top = if share["type"] == "personal" { "~".into() } else { text(&share["name"]) };
            let share = text(&share["id"]);
            items.insert(top.clone(), share.clone());
            let mut folders = vec![("root".to_owned(), top)];
            while let Some((folder, parent)) = folders.pop() {
                let page = self.get(&format!("/folders/{folder}/children?share_id={share}"));
                for item in list(&page["items"]) {
                    let (id, path) =
                        (text(&item["id"]), format!("{parent}/{}", text(&item["name"])));
                    if id.starts_with("fld_") {
                        folders.push((id.clone(), path.clone()));
                    }
                    items.insert(path, id);
                }
            }
        }
        items
    }

    /// Returns a user's permissions as the letters of `rwcdsm`.
    pub(super) fn access(&self, user_id: &str, item: &str) -> String {
        let kinds = [("fld_", "folder"), ("fil_", "file"), ("", "share")];
        let kind = kinds.iter().find(|kind| item.starts_with(kind.0)).expect("a kind").1;
        let query = format!("resource_type={kind}&resource_id={item}&principal_id={user_id}");
        letters(&self.get(&format!("/permissions/effective?{query}"))["permissions"])
    }

    pub(super) fn content(&self, file: &str, version: u64) -> String {
        text(&self.get(&format!("/files/{file}/content?version={version}")))
    }

    /// Returns the status of a visitor's request to a link, and the body.
    pub(super) fn visit(&self, path: &str) -> (u16, Value) {
        send("GET", &format!("{}/api/v1/external/{path}", self.server.url), &[], "")
    }

    /// Downloads a link's file, which must need this password.
    pub(super) fn download(&self, token: &str, password: &str) -> Value {
        assert_eq!(self.visit(&format!("{token}/content")).0, 401);
        let request = format!("POST /external/{token}/auth");
        let headers = [("content-type", "application/json")];
        let url = format!("{}/api/v1/external/{token}/auth", self.server.url);
        let (status, _) = send("POST", &url, &headers, r#"{"password": "another"}"#);
        assert!(matches!(status, 401 | 403), "{status}");
        let session = call(&self.server, "", &request, &json!({"password": password}), 200);
        let path = format!("/external/{token}/content");
        get(&self.server, &text(&session["session_token"]), &path, 200)
    }
}

pub(super) fn list(value: &Value) -> &[Value] {
    value.as_array().unwrap_or_else(|| panic!("not a list: {value}"))
}

fn find<'a>(values: &'a Value, name: &str) -> &'a Value {
    let found = list(values).iter().find(|value| value["name"] == name);
    found.unwrap_or_else(|| panic!("no {name} in {values}"))
}

/// Abbreviates a list of permissions. No list means none.
pub(super) fn letters(permissions: &Value) -> String {
    let names = permissions.as_array().into_iter().flatten();
    let initials: String = names.map(|name| text(name).to_lowercase()[..1].to_owned()).collect();
    "rwcdsm".chars().filter(|letter| initials.contains(*letter)).collect()
}
