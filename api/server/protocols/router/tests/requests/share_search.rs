//! Searching and sorting the list of shares.

use super::files::{Desk, text};
use crate::fixture::run;

#[test]
fn shares_are_searched_and_sorted_before_they_are_paged() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let fixture = &desk.fixture;
        let (root, bob) = (fixture.token(fixture.root).await, fixture.token(fixture.bob).await);
        desk.file("plan.txt", b"12345").await;
        for name in ["Team 10", "team 9", "Équipe"] {
            desk.share(name).await;
        }
        let share = serde_json::json!({"name": "Archive"});
        fixture.call("POST", &bob, "/shares", Some(share)).await.expect(201);
        for (token, query, expected, total) in [
            (&root, "search=TEAM&sort=name", "team 9, Team 10", 2),
            (&root, "search=team&sort=name&order=desc&limit=1", "Team 10", 2),
            (&root, "search=team&sort=name&limit=1&offset=1", "Team 10", 2),
            (&root, "sort=name&limit=4", "ann, Archive, bob, Équipe", 8),
            (&root, "sort=used&order=desc&limit=1", "plans", 8),
            (&root, "search=i&sort=owner&order=desc", "Archive, Équipe", 2),
            (&root, "search=bob@&sort=name", "Archive, bob", 2),
            (&root, "search=e%CC%81q", "Équipe", 1),
            (&bob, "search=team", "", 0),
        ] {
            let page = fixture.get(token, &format!("/shares?{query}")).await.expect(200).json();
            let shares = page["shares"].as_array().unwrap();
            let names: Vec<_> = shares.iter().map(|share| text(&share["name"])).collect();
            assert_eq!(names.join(", "), expected, "{query}");
            assert_eq!(page["total"], total, "{query}");
        }
        for query in ["sort=color".to_owned(), format!("search={}", "a".repeat(256))] {
            fixture.get(&root, &format!("/shares?{query}")).await.expect(422);
        }
    });
}
