//! Folder listings by cursor, and lookups by path.

use api_types::v1::Item;
use api_types::v1::error::ErrorCode;
use api_types::v1::folders::Children;
use node_base::limits::CHILDREN_PAGE_MAX;
use serde::Serialize;

use crate::Client;
use crate::call::Call;
use crate::error::CallError;

/// How often a listing starts over because its cursor stopped working.
const RESTARTS_MAX: u32 = 3;

#[derive(Serialize)]
struct PageRequest<'a> {
    share_id: &'a str,
    limit: u32,
    cursor: Option<&'a str>,
}

impl Client {
    /// Finds the file or folder at `path` in a share. Returns `None` if nothing is there, or if the
    /// caller may not read it.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn lookup(&self, share_id: &str, path: &str) -> Result<Option<Item>, CallError> {
        match self.ask(Call::get(&["shares", share_id, "items"]).query(&[("path", path)])).await {
            Err(error) if error.status() == Some(404) && !error.is_unknown_route() => Ok(None),
            found => found.map(Some),
        }
    }

    /// Lists everything in a folder.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn all_children(&self, share_id: &str, folder: &str) -> Result<Vec<Item>, CallError> {
        let (mut all, mut cursor, mut restarts) = (Vec::new(), None::<String>, 0);
        loop {
            let limit = CHILDREN_PAGE_MAX;
            let request = PageRequest { share_id, limit, cursor: cursor.as_deref() };
            let call = Call::get(&["folders", folder, "children"]).query(&request);
            let page: Children = match self.ask(call).await {
                Err(error)
                    if error.code() == Some(ErrorCode::CursorExpired)
                        && restarts < RESTARTS_MAX =>
                {
                    (all, cursor, restarts) = (Vec::new(), None, restarts + 1);
                    continue;
                }
                other => other?,
            };
            all.extend(page.items);
            cursor = page.next_cursor;
            if cursor.is_none() {
                return Ok(all);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use axum::body::Body;
    use axum::http::Response;
    use serde_json::{Value, json};

    use crate::Credentials;
    use crate::fake::{Fake, FakeMachine, answer, client, refusal};

    fn folder(name: char) -> Value {
        let time = "2026-11-23T14:05:09.000Z";
        json!({
            "type": "folder", "id": name, "tenant_id": "t", "share_id": "s", "parent_id": null,
            "name": name, "path": name, "owner_id": "u", "created_by": "u", "created_at": time,
            "modified_at": time, "is_deleted": false,
        })
    }

    /// A page of a folder with three items, one for each letter of `names`.
    fn page(names: &str, next_cursor: Option<&str>) -> Response<Body> {
        let items: Vec<Value> = names.chars().map(folder).collect();
        let page = json!({ "items": items, "path": "/", "total": 3, "next_cursor": next_cursor });
        answer(200, &page.to_string())
    }

    #[tokio::test]
    async fn a_listing_follows_its_cursor_and_starts_over_if_that_expires() {
        let expired = refusal(410, "CURSOR_EXPIRED");
        let cases = [
            (vec![page("ab", Some("c1")), page("c", None)], "first first&cursor=c1"),
            (
                vec![page("xy", Some("c1")), expired, page("abc", None)],
                "first first&cursor=c1 first",
            ),
        ];
        for (pages, expected) in cases {
            let fake = Fake::answering(pages).await;
            let client = client(&[&fake.address], Credentials::default(), &FakeMachine::default());
            let items = client.all_children("s", "root").await.expect("listed");
            assert_eq!(items.iter().map(|item| item.name()).collect::<String>(), "abc");
            let prefix = "GET /api/v1/folders/root/children?share_id=s&limit=1000";
            assert_eq!(fake.lines().join(" ").replace(prefix, "first"), expected);
        }
    }

    #[tokio::test]
    async fn a_missing_route_is_not_a_missing_item() {
        let no_route = r#"{"detail":"No.",
            "error":{"code":"NOT_FOUND","reason":"unknown_route","request_id":"r"}}"#;
        let found = answer(200, &folder('a').to_string());
        let responses = vec![found, refusal(404, "NOT_FOUND"), answer(404, no_route)];
        let fake = Fake::answering(responses).await;
        let client = client(&[&fake.address], Credentials::default(), &FakeMachine::default());
        let lookup = async || client.lookup("s", "/a b&c").await;
        assert!(matches!(lookup().await, Ok(Some(item)) if item.id() == "a"));
        assert!(matches!(lookup().await, Ok(None)));
        assert!(lookup().await.is_err_and(|error| error.is_unknown_route()));
        assert_eq!(fake.lines(), ["GET /api/v1/shares/s/items?path=%2Fa+b%26c"; 3]);
    }
}
