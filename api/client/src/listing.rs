//! Folder listings by cursor and lookups by path, with fallbacks for servers that lack them.

use std::sync::atomic::Ordering;

use api_types::Patch;
use api_types::v1::Item;
use api_types::v1::error::ErrorCode;
use node_base::limits::CHILDREN_PAGE_MAX;
use serde::{Deserialize, Serialize};

use crate::Client;
use crate::call::Call;
use crate::error::CallError;

/// How often a listing starts over because its cursor stopped working.
const RESTARTS_MAX: u32 = 3;

/// The result of looking up a path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Lookup {
    Found(Box<Item>),
    /// Nothing exists at the path, or the caller may not read it.
    Missing,
    /// The server has no path lookup. List the folders along the path instead.
    Unsupported,
}

#[derive(Serialize)]
struct PageRequest<'a> {
    share_id: &'a str,
    limit: u32,
    offset: Option<usize>,
    cursor: Option<&'a str>,
}

#[derive(Deserialize)]
struct Page {
    items: Vec<Item>,
    total: u64,
    /// Null on the last page; absent if the server has no cursors.
    #[serde(default)]
    next_cursor: Patch<String>,
}

impl Client {
    /// Finds the file or folder at `path` in a share.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn lookup(&self, share_id: &str, path: &str) -> Result<Lookup, CallError> {
        if self.0.lacks_lookup.load(Ordering::Relaxed) {
            return Ok(Lookup::Unsupported);
        }
        match self.ask(Call::get(&["shares", share_id, "items"]).query(&[("path", path)])).await {
            Ok(item) => Ok(Lookup::Found(item)),
            Err(error) if error.is_unknown_route() => {
                self.0.lacks_lookup.store(true, Ordering::Relaxed);
                Ok(Lookup::Unsupported)
            }
            Err(error) if error.status() == Some(404) => Ok(Lookup::Missing),
            Err(error) => Err(error),
        }
    }

    /// Lists everything in a folder, by cursor where the server offers one and by offset otherwise.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn all_children(&self, share_id: &str, folder: &str) -> Result<Vec<Item>, CallError> {
        let (mut all, mut cursor, mut restarts) = (Vec::new(), None::<String>, 0);
        loop {
            let offset = cursor.is_none().then_some(all.len());
            let limit = CHILDREN_PAGE_MAX;
            let request = PageRequest { share_id, limit, offset, cursor: cursor.as_deref() };
            let call = Call::get(&["folders", folder, "children"]).query(&request);
            let page: Page = match self.ask(call).await {
                Err(error)
                    if error.code() == Some(ErrorCode::CursorExpired)
                        && restarts < RESTARTS_MAX =>
                {
                    (all, cursor, restarts) = (Vec::new(), None, restarts + 1);
                    continue;
                }
                other => other?,
            };
            let by_cursor = cursor.take().is_some();
            // During a rolling upgrade, an older node ignores the cursor and returns page one.
            if by_cursor && page.next_cursor.is_absent() {
                (all, restarts) = (Vec::new(), restarts + 1);
            }
            let is_empty = page.items.is_empty();
            all.extend(page.items);
            match page.next_cursor {
                Patch::Set(next) if by_cursor || restarts < RESTARTS_MAX => cursor = Some(next),
                Patch::Clear if by_cursor => return Ok(all),
                _ if is_empty || all.len() as u64 >= page.total => return Ok(all),
                _ => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use axum::body::Body;
    use axum::http::Response;
    use serde_json::{Value, json};

    use super::Lookup;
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
    fn page(names: &str, next_cursor: Option<Value>) -> Response<Body> {
        let items: Vec<Value> = names.chars().map(folder).collect();
        let mut page = json!({ "items": items, "path": "/", "total": 3 });
        if let Some(next_cursor) = next_cursor {
            page["next_cursor"] = next_cursor;
        }
        answer(200, &page.to_string())
    }

    #[tokio::test]
    async fn a_listing_is_complete_whichever_paging_the_server_has() {
        let (more, last) = (|| Some(json!("c1")), || Some(Value::Null));
        let expired = refusal(410, "CURSOR_EXPIRED");
        let cases = [
            (vec![page("ab", more()), page("c", last())], "offset=0 cursor=c1"),
            (vec![page("ab", None), page("c", None)], "offset=0 offset=2"),
            (vec![page("ab", last()), page("c", last())], "offset=0 offset=2"),
            (
                vec![page("ab", more()), page("ab", None), page("c", None)],
                "offset=0 cursor=c1 offset=2",
            ),
            (vec![page("xy", more()), expired, page("abc", last())], "offset=0 cursor=c1 offset=0"),
        ];
        for (pages, expected) in cases {
            let fake = Fake::answering(pages).await;
            let client = client(&[&fake.address], Credentials::default(), &FakeMachine::default());
            let items = client.all_children("s", "root").await.expect("listed");
            assert_eq!(items.iter().map(|item| item.name()).collect::<String>(), "abc");
            let prefix = "GET /api/v1/folders/root/children?share_id=s&limit=1000&";
            assert_eq!(fake.lines().join(" ").replace(prefix, ""), expected);
        }
    }

    #[tokio::test]
    async fn a_missing_route_is_not_a_missing_item_and_is_requested_once() {
        let no_route = r#"{"detail":"There is nothing at this address.",
            "error":{"code":"NOT_FOUND","request_id":"r"}}"#;
        let found = answer(200, &folder('a').to_string());
        let responses = vec![found, refusal(404, "NOT_FOUND"), answer(404, no_route)];
        let fake = Fake::answering(responses).await;
        let client = client(&[&fake.address], Credentials::default(), &FakeMachine::default());
        let lookup = async || client.lookup("s", "/a b&c").await.expect("a response");
        assert!(matches!(lookup().await, Lookup::Found(item) if item.id() == "a"));
        assert_eq!(lookup().await, Lookup::Missing);
        assert_eq!(lookup().await, Lookup::Unsupported);
        assert_eq!(lookup().await, Lookup::Unsupported);
        assert_eq!(fake.lines(), ["GET /api/v1/shares/s/items?path=%2Fa+b%26c"; 3]);
    }
}
