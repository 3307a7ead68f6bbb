//! Comments from the command line, and earlier texts and attributes in the export of a hold.

use std::io::Read;

use serde_json::Value;

use super::{User, start, text};

#[test]
fn an_export_has_the_earlier_comments_and_attributes_of_held_files() {
    let (_home, server, admin) = start(1_000);
    let ann = User::new(&server, "ann@example.org");
    let (file, _) = ann.upload(&ann.share("Team"), "plan");
    let written = ann.words("comment add Team:/plan =first,@unknown@example.org");
    assert_eq!(written["not_notified"][0], "unknown@example.org");
    let id = text(&written["comment"]["id"]);
    ann.words("attr set Team:/plan class=secret");
    admin.words("hold add Dispute ann@example.org");
    ann.words("attr set Team:/plan class=public");
    ann.words(&format!("comment edit Team:/plan {id} second"));
    let reply = ann.words(&format!("comment add Team:/plan reply --reply-to {id}"));
    ann.words(&format!("comment delete Team:/plan {}", text(&reply["comment"]["id"])));
    ann.words(&format!("comment resolve Team:/plan {id}"));
    let listed = ann.words("comment list Team:/plan");
    assert!(listed["text"] == "second" && listed["resolved_at"].is_string(), "{listed}");

    let export = text(&admin.words("hold export Dispute evidence")["id"]);
    let archive = std::fs::File::open(admin.cli.path(&format!("evidence/{export}-1.zip"))).unwrap();
    let mut archive = zip::ZipArchive::new(archive).unwrap();
    let path = format!("files/{file}/comments-1.json");
    let attributes_path = format!("files/{file}/attributes-1.json");
    let [json, attributes, sums] =
        [path.as_str(), attributes_path.as_str(), "SHA256SUMS"].map(|name| {
            let mut content = String::new();
            archive.by_name(name).unwrap().read_to_string(&mut content).unwrap();
            content
        });
    assert!(sums.contains(&format!("{}  {path}\n", node_base::sha256(json.as_bytes()))), "{sums}");
    let entries: Vec<Value> = serde_json::from_str(&json).unwrap();
    let line = |entry: &Value| ["author", "status", "text"].map(|key| text(&entry[key])).join(" ");
    let expected = [
        "ann@example.org edited =first,@unknown@example.org",
        "ann@example.org current second",
        "ann@example.org deleted reply",
    ];
    assert_eq!(entries.iter().map(line).collect::<Vec<_>>(), expected);

    let hash = node_base::sha256(attributes.as_bytes());
    assert!(sums.contains(&format!("{hash}  {attributes_path}\n")), "{sums}");
    let [old, new]: [Value; 2] = serde_json::from_str(&attributes).unwrap();
    assert!(old["attributes"]["class"] == "secret" && old["replaced_by"] == "ann@example.org");
    assert!(new["attributes"]["class"] == "public" && new["status"] == "current");

    admin.assert_fails("comment erase ann@example.org", "--yes");
    assert_eq!(admin.words("comment erase ann@example.org --yes")["deleted"], 1);

    let added = ann.cli.run(&["comment", "add", "Team:/plan", "@unknown@example.org"]);
    assert!(added.errors.contains("cannot see this thread, or that"), "{}", added.errors);
}
