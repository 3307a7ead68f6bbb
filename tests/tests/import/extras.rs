//! Links, comments and favorites, across passes.

use serde_json::{Value, json};
use tests::{Api, Client, Hold, Proxy, TIMEOUT, wait};

use super::support::{ANN, Source, Target};

/// PHP's hash of `old secret`.
const HASH: &str = "$2y$04$4WU2JzjIJB/JV1it.TZZSu/ou1pyafAoe0vv/.IaAiAyM4pJ5OfzS";
const TOKENS: [&str; 3] = ["FirstOldToken01", "SecondOldToken2", "ThirdOldToken03"];

fn link(number: usize) -> Value {
    json!({
        "type": "link", "id": number.to_string(), "item": "f", "creator": "ann",
        "token": TOKENS[number], "kind": "download",
    })
}

fn comment(id: &str, author: &str, text: &str) -> Value {
    json!({
        "type": "comment", "id": id, "item": "f", "author": author, "text": text,
        "created_at": "2019-05-06T07:08:09Z",
    })
}

fn with(mut record: Value, field: &str, value: impl Into<Value>) -> Value {
    record[field] = value.into();
    record
}

/// Ann's view of the one imported file.
struct Scene {
    target: Target,
    source: Source,
}

impl Scene {
    fn new(rest: Vec<Value>) -> Self {
        let mut source = Source::new();
        source.file("f", "A", "a.txt", "content");
        source.rest = rest;
        Self { target: Target::start(), source }
    }

    fn as_ann(&self, method: &str, path: &str, body: Option<Value>) -> Value {
        let ann = Client::new(&self.target.server, ANN);
        let api = Api::new(&self.target.server.url, ann.token(), TIMEOUT);
        let mut request = api.request(method.parse().expect("a method"), path);
        if let Some(body) = body {
            request = request.header("content-type", "application/json").body(body.to_string());
        }
        self.target.runtime.block_on(async {
            let response = request.send().await.expect("a response");
            assert!(response.status().is_success(), "{method} {path}: {response:?}");
            serde_json::from_str(&response.text().await.expect("a body")).unwrap_or_default()
        })
    }

    fn comments_path(&self) -> String {
        let file = self.target.item("A", "/a.txt");
        format!("/files/{}/comments", file["id"].as_str().expect("an id"))
    }

    fn comments(&self) -> Vec<Value> {
        let page = self.as_ann("GET", &self.comments_path(), None);
        page["comments"].as_array().expect("a list").clone()
    }

    fn texts(&self) -> Vec<Value> {
        self.comments().iter().map(|comment| comment["text"].clone()).collect()
    }

    fn total(&self, path: &str) -> Value {
        self.as_ann("GET", path, None)["total"].clone()
    }

    /// Kills a pass when the server has executed its first write, before the response arrives.
    fn kill_a_pass(&self) {
        let proxy = Proxy::start(&self.target.runtime, &self.target.server.url, None);
        proxy.hold(Hold::WriteResponses);
        let arguments = ["import", "run", &self.source.export(), "--server", &proxy.url];
        let _pass = self.target.operator.start(&arguments);
        wait("the pass writes", || proxy.has_held());
    }

    /// Returns whether a link's old address gives the file without a password.
    fn is_open(&self, number: usize) -> bool {
        self.delivers(&format!("/index.php/s/{}/download", TOKENS[number]))
    }

    fn delivers(&self, path: &str) -> bool {
        let url = format!("{}{path}", self.target.server.url);
        let _ = rustls::crypto::ring::default_provider().install_default();
        let text = async { reqwest::get(url).await.expect("a response").text().await };
        let text = self.target.runtime.block_on(text);
        text.expect("a body") == "content"
    }
}

#[test]
fn links_comments_and_favorites_arrive_once_and_follow_the_source() {
    let favorite = json!({"type": "favorite", "item": "f", "user": "ann"});
    let reply = with(with(comment("2", "bob", "Yes"), "reply_to", "1"), "mentions", vec!["ann"]);
    let expired = with(link(2), "expires_at", "2020-01-01T00:00:00Z");
    let question = comment("1", "ann", "Final?");
    let mut scene = Scene::new(vec![link(0), link(1), expired, reply, question, favorite]);
    scene.target.import(&scene.source, &["--dry-run"]);
    for _ in 0..2 {
        scene.target.pass(&scene.source, 0);
        assert_eq!([0, 1, 2].map(|number| scene.is_open(number)), [true, true, false]);
        let [question, reply] = &scene.comments()[..] else { panic!("{:?}", scene.comments()) };
        assert_eq!(reply["reply_to"], question["id"]);
        let names = [&reply["author"]["display_name"], &reply["mentions"][0]["display_name"]];
        assert_eq!(names, ["bob", "ann"]);
        assert_eq!(reply["created_at"], "2019-05-06T07:08:09.000Z");
        let totals = ["/external/links", "/users/me/favorites"].map(|path| scene.total(path));
        assert_eq!(totals, [2, 1]);
        assert_eq!(scene.as_ann("GET", "/users/me/notices", None)["notices"], json!([]));
    }

    scene.source.rest = vec![with(link(0), "password_hash", HASH), comment("1", "ann", "Done?")];
    scene.target.pass(&scene.source, 0);
    assert_eq!([0, 1].map(|number| scene.is_open(number)), [false, false]);
    assert_eq!(scene.texts(), ["Done?"]);
    assert_eq!(scene.total("/users/me/favorites"), 0);
}

#[test]
fn what_users_changed_here_stays_and_a_bad_link_stops_nothing_else() {
    let favorite = json!({"type": "favorite", "item": "f", "user": "ann"});
    let weak = with(link(1), "token", "short");
    let guest = with(comment("2", "gone", "Hello"), "author_name", "Gus");
    let mut scene = Scene::new(vec![weak, link(0), comment("1", "ann", "First"), guest, favorite]);
    let ran = scene.target.import(&scene.source, &[]);
    assert!(ran.code != Some(0) && format!("{ran:?}").contains("could be guessed"), "{ran:?}");
    assert_eq!(scene.texts(), ["First", "Gus: Hello"]);

    let id = |value: &Value| value["id"].as_str().expect("an id").to_owned();
    let own = format!("{}/{}", scene.comments_path(), id(&scene.comments()[0]));
    scene.as_ann("PATCH", &own, Some(json!({"text": "Mine"})));
    let first = id(&scene.as_ann("GET", "/external/links", None)["links"][0]);
    scene.as_ann("DELETE", &format!("/external/links/{first}"), None);
    let file = id(&scene.target.item("A", "/a.txt"));
    let starred = json!({"resource_type": "file", "resource_id": file});
    scene.as_ann("DELETE", "/users/me/favorites", Some(starred));
    scene.source.rest.remove(0);
    scene.target.pass(&scene.source, 0);

    scene.source.rest[0]["name"] = "Renamed".into();
    scene.source.rest[1]["text"] = "Theirs".into();
    let ran = scene.target.import(&scene.source, &[]);
    assert!(ran.code != Some(0) && format!("{ran:?}").contains("stays as it is"), "{ran:?}");
    assert_eq!(
        (scene.texts(), scene.is_open(0)),
        (vec![json!("Mine"), json!("Gus: Hello")], false)
    );
    assert_eq!(scene.total("/users/me/favorites"), 0);
}

#[test]
fn a_kill_doubles_no_comment_and_leaves_no_link_that_the_source_has_ended() {
    let mut scene = Scene::new(Vec::new());
    scene.target.pass(&scene.source, 0);
    scene.source.rest = vec![link(0)];
    scene.kill_a_pass();
    assert!(scene.is_open(0));
    scene.source.rest.clear();
    scene.target.pass(&scene.source, 0);
    assert!(!scene.is_open(0));

    scene.source.rest = vec![comment("1", "bob", "Once")];
    scene.kill_a_pass();
    assert_eq!(scene.texts(), ["Once"]);
    scene.target.pass(&scene.source, 0);
    assert_eq!(scene.texts(), ["Once"]);
}

#[test]
fn direct_links_deliver_unless_the_link_has_a_password() {
    let of_folder = with(link(2), "item", "A");
    let scene = Scene::new(vec![link(0), with(link(1), "password_hash", HASH), of_folder]);
    scene.target.pass(&scene.source, 0);
    for address in ["/s/@/preview", "/index.php/s/@/preview", "/public.php/dav/files/@/?accept=zip"]
    {
        let delivers = |number: usize| scene.delivers(&address.replace('@', TOKENS[number]));
        assert_eq!([0, 1].map(delivers), [true, false], "{address}");
    }
    let name = scene.target.items("A")[0]["path"].as_str().expect("a path").to_owned();
    assert!(scene.delivers(&format!("/public.php/dav/files/{}{name}", TOKENS[2])));
}
