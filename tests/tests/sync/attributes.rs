//! Attributes from the command line, and what they mean for a synced folder.

use std::os::unix::fs::MetadataExt;

use serde_json::json;

use crate::team::with_team;

#[test]
fn attributes_disturb_no_sync_and_survive_a_save() {
    with_team("mkdir docs; echo one > docs/plan; echo same > docs/notes", |ann, bob| {
        let client = &bob.device.client;
        let inode = || std::fs::metadata(ann.path("docs/notes")).unwrap().ino();
        let before = inode();
        ann.shell("echo two > docs/plan.tmp; mv docs/plan.tmp docs/plan");
        for place in ["Team:/docs", "Team:/docs/plan", "Team:/docs/notes"] {
            client.run(&["attr", "set", place, "tags=draft,legal", "year:=2026", "zip=01"]);
        }
        client.run(&["attr", "remove", "Team:/docs/plan", "zip"]);
        ann.sync(&[]);
        ann.assert_files("docs/plan=two docs/notes=same");
        assert_eq!(inode(), before);

        ann.publish("mv docs/plan final");
        let expected = json!({"tags": ["draft", "legal"], "year": 2026});
        assert_eq!(client.json(&["attr", "get", "Team:/final"]), expected);
        let shown = client.try_run(&["stat", "Team:/docs"]).output;
        assert!(shown.contains("attribute zip = \"01\"\n"), "{shown}");
        let refused = client.try_run(&["attr", "set", "Team:/final", "tags:=1"]).errors;
        assert!(refused.contains("tags") && refused.contains("list of strings"), "{refused}");
    });
}
