//! A file's text by page, and the version that a passage comes from.

use reqwest::Method;
use serde_json::{Value, json};
use tests::Client;

use super::provider::Provider;
use super::{ADMIN, User, each, pdf, search_node, text};

async fn replace(user: &User, file: &str, content: Vec<u8>) {
    let request = user.0.request(Method::PUT, &format!("/files/{file}/content"));
    let request = request.header("content-type", "application/octet-stream").body(content);
    assert_eq!(request.send().await.expect("a response").status(), 200);
}

fn pages(body: &Value) -> Vec<(u64, String)> {
    let pages = body["pages"].as_array().expect("a list").iter();
    let page = |it: &Value| (it["page"].as_u64().expect("a number"), text(&it["text"]));
    pages.map(page).map(|(number, text)| (number, text.trim().to_owned())).collect()
}

#[tokio::test]
async fn text_is_returned_by_page_and_version_with_what_it_lacks() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = search_node(home.path(), 1).ready();
    let [ann, bob] = ["ann@example.com", "bob@example.com"].map(|email| User::at(&server, email));
    let share = ann.0.make_share().await;
    let file = ann.upload(&share, "report.pdf", &pdf(&["First", "", "Third"])).await;
    replace(&ann, &file, pdf(&["Revised"])).await;
    let path = format!("/files/{file}/text");

    let current = ann.get(&path).await;
    let versions = ann.get(&format!("/files/{file}/versions")).await;
    assert_eq!(pages(&current), [(1, "Revised".to_owned())]);
    assert_eq!(current["version_id"], versions["versions"][0]["id"]);
    assert_eq!((&current["status"], &current["truncated"]), (&json!("complete"), &json!(false)));
    let head = ann.get(&format!("{path}?version=1&limit=1")).await;
    assert_eq!(pages(&head), [(1, "First".to_owned())]);
    assert_eq!([&head["version_number"], &head["page_count"], &head["next_page"]], [1, 3, 3]);
    let tail = ann.get(&format!("{path}?version=1&page=2")).await;
    assert_eq!((pages(&tail), &tail["next_page"]), (vec![(3, "Third".to_owned())], &Value::Null));
    for (query, status) in
        [("page=0", 422), ("page=2", 422), ("limit=1001", 422), ("version=3", 404)]
    {
        assert_eq!(ann.send("GET", &format!("{path}?{query}"), None).await.0, status, "{query}");
    }
    assert_eq!(bob.send("GET", &path, None).await.0, 404);

    for (name, content, reason) in [
        ("empty.txt", Vec::new(), "empty"),
        ("blank.pdf", pdf(&[""]), "no text"),
        ("broken.pdf", b"%PDF-1.4".to_vec(), "corrupt"),
    ] {
        let file = ann.upload(&share, name, &content).await;
        let body = ann.get(&format!("/files/{file}/text")).await;
        assert!(body["status"] == "no_text" && text(&body["reason"]).contains(reason), "{body}");
    }

    let long = "A line of a long log.\n".repeat(50_000);
    let file = ann.upload(&share, "long.txt", long.as_bytes()).await;
    let body = ann.get(&format!("/files/{file}/text")).await;
    assert_eq!((&body["has_pages"], &body["next_page"]), (&json!(false), &json!(11)));
    let printed = Client::new(&server, "ann@example.com").run(&["text", "Load:/long.txt"]);
    assert!(printed.output == long, "the command printed {} bytes", printed.output.len());
}

/// Checks that each text, "edition N", is the current version N. Returns how many there are.
fn check_versions(results: &Value, field: &str, ids: &[String]) -> usize {
    let results = results.as_array().expect("a list");
    for result in results {
        let edition = text(&result[field]).replace(|it: char| !it.is_ascii_digit(), "");
        let edition: usize = edition.parse().expect("a number");
        assert_eq!(edition, ids.len(), "{result}");
        assert_eq!(result["version_number"], edition, "{result}");
        assert_eq!(result["version_id"], ids[edition - 1], "{result}");
    }
    results.len()
}

/// P11: the attributes and permissions of a file never apply to a text that it has replaced.
#[tokio::test]
async fn no_search_returns_replaced_text_while_the_index_lags() {
    let (home, provider) = (tempfile::tempdir().expect("a temporary folder"), Provider::start());
    let server = search_node(home.path(), 1).ready();
    let admin = User::at(&server, ADMIN);
    admin.use_provider(&provider, "model").await;
    let share = admin.0.make_share().await;
    let file = admin.upload(&share, "notes.txt", b"edition 1").await;
    admin.indexed().await;
    for edition in 2..=7 {
        // The last round changes nothing, and every kind of search must then have a result.
        let is_settled = edition == 7;
        if is_settled {
            admin.indexed().await;
        } else {
            replace(&admin, &file, format!("edition {edition}").into_bytes()).await;
            let former = format!("%22edition {}%22", edition - 1);
            assert_eq!(admin.find(&former).await, [""; 0]);
        }
        let mut ids = each(&admin.get(&format!("/files/{file}/versions")).await["versions"], "id");
        ids.reverse();
        for (route, list, field) in [
            ("/search", "results", "highlight"),
            ("/search/hybrid", "results", "highlight"),
            ("/search/context", "context", "text"),
            ("/search/semantic", "semantic_results", "chunk_content"),
        ] {
            let found = admin.post(route, json!({ "query": "edition" })).await;
            let count = check_versions(&found[list], field, &ids);
            assert!(
                !is_settled || (count == 1 && found[list][0]["version_number"] == 6),
                "{found}"
            );
        }
    }
}
