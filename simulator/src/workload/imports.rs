//! An operator imports an account, a version's author, a link and a comment. Later passes change
//! the link and the comment, and must keep what was edited in between.
//!
//! Each value is a register. A round ends at the first request that is not acknowledged.

use http::Method;
use serde_json::{Value, json};

use super::holds;
use super::json_client::{JsonClient, JsonResponse};

/// Few enough to stay below the rate limits.
const ROUNDS: usize = 3;
const LONG_AGO: &str = "1999-01-01T00:00:00.000Z";

/// A link or a comment, which is the only entry of a list.
struct Entity {
    /// The last segment of its import route, and the name of the list in a response.
    kind: &'static str,
    /// The path under which its owner edits it, without its id.
    path: String,
    list: String,
    /// The text field that changes.
    field: &'static str,
    /// The import's request, and the JSON pointer to that field in it.
    request: Value,
    pointer: &'static str,
}

pub(crate) async fn run(api: JsonClient) {
    let mut finished = Vec::new();
    for _ in 0..ROUNDS {
        if api.actor().pause().await {
            finished.extend(Box::pin(run_round(&api)).await.into_iter().flatten());
        }
    }
    // The values must also survive the faults of the rest of the run.
    while api.actor().pause().await {}
    for entity in finished {
        entity.read(&api).await;
    }
}

async fn run_round(api: &JsonClient) -> Option<[Entity; 2]> {
    Box::pin(continue_journal(api)).await;
    let author = Box::pin(import_account(api)).await?;
    let share = holds::create_share(api).await?;
    let item = json!({"client_ref": "old", "path": "old"});
    let file = holds::written(&holds::upload(api, &share, &[item]).await, "id").pop()?;
    Box::pin(attribute_version(api, &file, &author)).await?;
    let entities = [Entity::comment(&file), Entity::link(api, &file)];
    for entity in &entities {
        // Another workload can turn the tenant's links off.
        Box::pin(entity.import_around_an_edit(api)).await;
    }
    Some(entities)
}

/// A pass completes one change of its journal, and stops within the next. Only the first counts.
async fn continue_journal(api: &JsonClient) -> Option<()> {
    let source = api.unique("source");
    let path = format!("/admin/import/journals/{}", node_base::sha256(source.as_bytes()));
    let part = |at: u64, is_last: bool| {
        let mut body = json!({"action": "append", "writer": "pass", "data": "AAAA"});
        (body["number"], body["is_last"]) = (json!(at), json!(is_last));
        body
    };
    for body in [json!({"action": "claim", "writer": "pass", "name": source}), part(0, false)] {
        api.change(Method::POST, &path, &body).await.is_done().then_some(())?;
    }
    let (done, register) =
        (api.change(Method::POST, &path, &part(1, true)).await, format!("{path} parts"));
    api.record_write(&done, register.clone(), json!(2));
    done.is_done().then_some(())?;
    api.change(Method::POST, &path, &part(2, false)).await;
    let read = api.get(&format!("{path}/parts")).await;
    api.record_read(&read, register, json!(read.body["parts"].as_array()?.len()));
    Some(())
}

/// Imports a user's name and password. A repeated import must find the password, on any node.
async fn import_account(api: &JsonClient) -> Option<String> {
    let login = api.unique("imported").replace(' ', "-");
    let user = json!({"email": format!("{login}@imported.invalid"), "display_name": login});
    let id = api.change(Method::POST, "/admin/users", &user).await.text("id")?;
    let path = |part: &str| format!("/admin/import/users/{id}/{part}");
    api.change(Method::PUT, &path("login"), &json!({"login": login})).await;
    let (path, body) = (path("password"), json!({"password_hash": format!("$2y$04${:.<53}", "")}));
    let done = api.change(Method::PUT, &path, &body).await;
    done.is_done().then_some(())?;
    api.record_write(&done, format!("{path} status"), json!("unchanged"));
    let again = api.change(Method::PUT, &path, &body).await;
    api.record_read(&again, format!("{path} status"), json!(again.text("status")?));
    Some(id)
}

async fn attribute_version(api: &JsonClient, file: &str, author: &str) -> Option<()> {
    let version = json!({"number": 1, "author_id": author, "created_at": LONG_AGO});
    let body = json!({"items": [{"item_id": file, "versions": [version]}]});
    let done = api.change(Method::POST, "/admin/import/attributions", &body).await;
    let register = format!("/files/{file} first version");
    api.record_write(&done, register.clone(), json!([author, LONG_AGO]));
    done.is_done().then_some(())?;
    let listed = api.get(&format!("/files/{file}/versions")).await;
    listed.is_done().then_some(())?;
    let version = &listed.body["versions"][0];
    api.record_read(&listed, register, json!([version["created_by"], version["created_at"]]));
    Some(())
}

impl Entity {
    fn comment(file: &str) -> Self {
        let path = format!("/files/{file}/comments");
        let content = json!({"text": "", "created_at": LONG_AGO});
        let request = json!({"file_id": file, "key": "1", "content": content});
        let (list, pointer) = (path.clone(), "/content/text");
        Self { kind: "comments", path, list, field: "text", request, pointer }
    }

    fn link(api: &JsonClient, file: &str) -> Self {
        let request = json!({
            "token": api.unique("token of the old system").replace(' ', "-"),
            "resource_type": "file", "resource_id": file, "link_type": "DOWNLOAD",
            "creator_id": api.actor().client.person.user.to_string(), "custom_name": "",
        });
        let path = "/external/links".to_owned();
        let list = format!("{path}?resource_id={file}");
        Self { kind: "links", path, list, field: "custom_name", request, pointer: "/custom_name" }
    }

    fn register(&self) -> String {
        format!("{} {}", self.list, self.field)
    }

    async fn import_around_an_edit(&self, api: &JsonClient) -> Option<()> {
        let (mut stamp, mut id) = (None, String::new());
        for _ in 0..2 {
            let text = api.unique("source");
            let done = self.import(api, &text, stamp.as_deref()).await;
            api.record_write(&done, self.register(), json!(text));
            stamp = Some(done.text("stamp")?);
            id = self.read(api).await?;
        }
        let (path, text) = (format!("{}/{id}", self.path), api.unique("edit"));
        let done = api.change(Method::PATCH, &path, &json!({self.field: text})).await;
        api.record_write(&done, self.register(), json!(text));
        done.is_done().then_some(())?;
        // This is no write: its stamp is from before the edit.
        self.import(api, &api.unique("late"), stamp.as_deref()).await;
        self.read(api).await.map(drop)
    }

    async fn import(&self, api: &JsonClient, text: &str, replaces: Option<&str>) -> JsonResponse {
        let mut body = self.request.clone();
        *body.pointer_mut(self.pointer).expect("the request has the field") = json!(text);
        body["replaces"] = json!(replaces);
        api.change(Method::POST, &format!("/admin/import/{}", self.kind), &body).await
    }

    /// Records a read, and returns the id. A missing or doubled entry matches no write.
    async fn read(&self, api: &JsonClient) -> Option<String> {
        let listed = api.get(&self.list).await;
        listed.is_done().then_some(())?;
        let texts: Vec<&str> = listed.each(self.kind, self.field).collect();
        api.record_read(&listed, self.register(), json!(texts.join(", ")));
        listed.each(self.kind, "id").next().map(str::to_owned)
    }
}
