//! Files become searchable while others are still being embedded.

use super::provider::{Mode, Provider};
use super::{ADMIN, User, each, search_node};

#[tokio::test]
async fn an_embedded_file_is_found_while_the_provider_works_on_the_next() {
    let (home, provider) = (tempfile::tempdir().expect("a temporary folder"), Provider::start());
    let server = search_node(home.path(), 1).ready();
    let admin = User::at(&server, ADMIN);
    let share = admin.0.make_share().await;
    // The newest file goes first, and the other needs more than one request.
    admin.upload(&share, "long.txt", "otter ".repeat(4_000).as_bytes()).await;
    admin.indexed().await;
    admin.upload(&share, "short.txt", "zebra ".repeat(20).as_bytes()).await;
    admin.indexed().await;
    provider.set(Mode::HoldAfter(1));
    admin.use_provider(&provider, "words").await;
    admin.health_when("one is left", |it| it["vector_pending"] == 1 && it["vectors"] == 1).await;
    let found = admin.get("/search/semantic?q=zebra").await;
    assert_eq!(each(&found["semantic_results"], "file_name"), ["short.txt"]);
    provider.set(Mode::Working);
    assert_eq!(admin.indexed().await["failed"], 0);
}
