//! What applications depend on, which must survive a tenant's move and a restore.

use serde_json::{Value, json};
use tests::Server;

use crate::identity::{call, get, send, text};

const ORIGIN: &str = "https://app.example.com";
const ASSISTANT: &str = "Notes";

/// A CORS origin, a key that acts for a user, and the user's limited app password. With that, an
/// assistant has created an empty file, which has attributes.
pub(crate) struct Integrations {
    user: String,
    key: String,
    app_password: String,
    file: String,
    outside: String,
}

fn attributes() -> Value {
    json!({"attributes": {"tags": ["draft"], "amount": 1.5}})
}

impl Integrations {
    /// Takes the tokens of an administrator and of another user.
    pub(crate) fn set_up(server: &Server, admin: &str, user: &str) -> Self {
        let create = |token: &str, path: &str, body: Value, field: &str| {
            text(&call(server, token, &format!("POST {path}"), &body, 201)[field])
        };
        let share = create(user, "/shares", json!({"name": "Apps"}), "id");
        let [inside, outside] = ["inside", "outside"]
            .map(|name| create(user, "/folders", json!({"share_id": share, "name": name}), "id"));
        let limited =
            json!({"name": ASSISTANT, "resource_id": inside, "permissions": ["READ", "CREATE"]});
        let app_password = create(user, "/users/me/app-passwords", limited, "secret");
        let file = create_by_tool(server, &app_password);
        call(server, user, &format!("PATCH /files/{file}/attributes"), &attributes(), 200);

        let user = text(&get(server, user, "/users/me", 200)["id"]);
        let group = create(admin, "/admin/groups", json!({"name": "Customers"}), "id");
        let join = format!("POST /admin/groups/{group}/members");
        call(server, admin, &join, &json!({"user_id": user}), 201);
        let scopes = ["files:write", "users:act"];
        let account = json!({"name": "Portal", "scopes": scopes, "acts_for_group_id": group});
        let account = create(admin, "/admin/service-accounts", account, "id");
        let keys = format!("/admin/service-accounts/{account}/keys");
        let key = create(admin, &keys, json!({"name": "Production"}), "secret");
        call(server, admin, "PUT /admin/tenant/cors", &json!({"origins": [ORIGIN]}), 200);
        Self { user, key, app_password, file, outside }
    }

    /// Takes a token of the same user.
    pub(crate) fn assert_unchanged(&self, server: &Server, user: &str) {
        let (file, outside) =
            (format!("/files/{}", self.file), format!("/folders/{}", self.outside));
        assert_eq!(
            get(server, &self.app_password, &format!("{file}/attributes"), 200),
            attributes()
        );
        get(server, &self.app_password, &outside, 404);
        call(server, &self.app_password, &format!("DELETE {file}"), &Value::Null, 403);
        get(server, &self.act_for_user(server), &outside, 200);

        let activity = get(server, user, &format!("/activity?resource_id={}", self.file), 200);
        let events = activity["events"].as_array().expect("a list");
        assert_eq!(events.last().expect("the creation")["assistant"], ASSISTANT, "{activity}");

        let preflight = reqwest::Client::new()
            .request(reqwest::Method::OPTIONS, format!("{}/api/v1/shares", server.url))
            .header("origin", ORIGIN)
            .header("access-control-request-method", "POST");
        let runtime = tokio::runtime::Runtime::new().expect("a runtime");
        let response = runtime.block_on(async { preflight.send().await }).expect("a response");
        assert_eq!(response.headers()["access-control-allow-origin"], ORIGIN);
    }

    fn act_for_user(&self, server: &Server) -> String {
        let form = format!(
            "grant_type=urn:ietf:params:oauth:grant-type:token-exchange&actor_token={}\
             &actor_token_type=urn:ietf:params:oauth:token-type:access_token&subject_token={}\
             &subject_token_type=urn:scaidrive:token-type:user",
            self.key, self.user
        );
        let headers = [("content-type", "application/x-www-form-urlencoded")];
        let (status, tokens) =
            send("POST", &format!("{}/api/v1/auth/token", server.url), &headers, &form);
        assert_eq!(status, 200, "{tokens}");
        text(&tokens["access_token"])
    }
}

/// Returns the id of the new file.
fn create_by_tool(server: &Server, token: &str) -> String {
    let params = json!({"name": "create_file", "arguments": {"name": "note.txt", "content": ""}});
    let message = json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params});
    let bearer = format!("Bearer {token}");
    let headers = [
        ("authorization", bearer.as_str()),
        ("content-type", "application/json"),
        ("accept", "application/json, text/event-stream"),
    ];
    let (_, reply) = send("POST", &format!("{}/mcp", server.url), &headers, &message.to_string());
    assert_eq!(reply["result"]["isError"], false, "{reply}");
    text(&reply["result"]["structuredContent"]["id"])
}
