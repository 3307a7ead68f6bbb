//! The names, quota lists and health report that user interfaces show.

use serde_json::json;

use super::files::Desk;
use crate::fixture::run;

#[test]
fn names_and_quotas_are_shown_only_to_those_who_may_see_them() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let fixture = &desk.fixture;
        let (root, bob) = (fixture.token(fixture.root).await, fixture.token(fixture.bob).await);
        let file = desk.file("plan.txt", b"12345").await["id"].as_str().unwrap().to_owned();
        let ann = fixture.ann.to_string();
        let ids = json!({"ids": [&ann, &desk.share, &file, "nonsense"]});
        let names = desk.post("/names", ids.clone()).await.expect(200).json();
        assert_eq!(names["names"], json!({&ann: "ann", &desk.share: "plans", &file: "plan.txt"}));
        let names = fixture.call("POST", &bob, "/names", Some(ids)).await.expect(200).json();
        assert_eq!(names["names"], json!({&ann: "ann"}));
        desk.post("/names", json!({"ids": vec!["x"; 101]})).await.expect(422);

        for path in ["/quotas/partner", "/quotas/tenant", &format!("/quotas/users/{ann}")] {
            fixture.call("PUT", &root, path, Some(json!({"limit_bytes": 99}))).await.expect(200);
        }
        let list = fixture.get(&root, "/quotas").await.expect(200).json();
        assert_eq!(list["total"], 3);
        let last = &list["quotas"][2];
        assert_eq!((&last["target_name"], &last["used_bytes"]), (&json!("ann"), &json!(5)));
        let top = fixture.get(&root, "/quotas/usage/users?sort=used&limit=1").await.json();
        assert_eq!((&top["users"][0]["target_id"], &top["total"]), (&json!(ann), &json!(3)));

        let health = fixture.get(&root, "/cluster/health").await.expect(200).json();
        assert_eq!(health["tolerated_node_failures"], 0);
    });
}
