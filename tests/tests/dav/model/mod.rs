//! Random saves, renames, deletions, conflicts and restores, over WebDAV and the sync client.
//!
//! Every content names its document. After each action Bob must be unable to read that of a
//! restricted one, in any version or in the trash. He must be able to read the other documents.
//! Each link must serve its own document or nothing.

mod surface;

use std::collections::BTreeMap;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use serde_json::{Value, json};
use tests::Start;

use super::{User, send, size_from, text};
use surface::{Device, Step, Surface, save_steps};

const MARKER: &str = "classified";
/// Only marked content has this size, so it is recognized in the trash too.
const MARKED_BYTES: usize = 30;
const ACTIONS: usize = 25;
/// A restriction would otherwise disable the links that the model follows.
const KEEP_LINKS: &str = "--keep-links";

struct Document {
    path: String,
    /// The start of all its contents.
    label: String,
}

struct Model<'a> {
    random: ChaCha8Rng,
    admin: &'a User,
    ann: Device<'a>,
    bob: &'a User,
    carol: Device<'a>,
    share_id: String,
    documents: Vec<Document>,
    /// The URL of each link, and the label of its document.
    links: Vec<(String, String)>,
    /// Every file that has existed, and whether it has had marked content.
    files: BTreeMap<String, bool>,
    counter: usize,
}

#[test]
fn restricted_content_stays_restricted_and_links_keep_their_document() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).ready();
    let admin = User::admin(&server);
    let users = ["ann", "bob", "carol"].map(|name| User::new(&server, name));
    let first = size_from("SCAIDRIVE_TEST_SAVE_SEED", 1);
    for seed in first..first + size_from("SCAIDRIVE_TEST_SAVE_SEEDS", 2) {
        eprintln!("seed {seed}");
        let mut model = Model::new(seed, &admin, &users);
        for _ in 0..ACTIONS {
            model.act();
            model.check();
        }
        assert!(model.files.values().any(|is_marked| *is_marked));
    }
}

impl<'a> Model<'a> {
    /// Even seeds put the share under a legal hold.
    fn new(seed: usize, admin: &'a User, [ann, bob, carol]: &'a [User; 3]) -> Self {
        let share = format!("Team{seed}");
        let share_id = text(&ann.cli.json(&["share", "create", &share])["id"]);
        let at = |path: &str| format!("{share}:/{path}");
        for member in [bob, carol] {
            ann.cli.run(&["share", "add", &share, &member.email]);
        }
        let mut model = Self {
            random: ChaCha8Rng::seed_from_u64(seed as u64),
            admin,
            ann: Device { user: ann, share: share.clone() },
            bob,
            carol: Device { user: carol, share: share.clone() },
            share_id,
            documents: Vec::new(),
            links: Vec::new(),
            files: BTreeMap::new(),
            counter: 0,
        };
        for folder in ["hr", "plans"] {
            ann.cli.run(&["mkdir", &at(folder)]);
        }
        for path in ["pay.txt", "board.txt", "hr/list.txt", "plans/cuts.txt", "open.txt"] {
            let label = model.label(path != "open.txt");
            ann.put(&model.ann.url(path), &model.content(&label)).expect(201);
            model.link(path, &label);
            model.documents.push(Document { path: path.to_owned(), label });
        }
        for path in ["pay.txt", "hr", "plans/cuts.txt"] {
            ann.cli.run(&["acl", "set", &at(path), &bob.email, "read", "--deny", KEEP_LINKS]);
        }
        ann.cli.run(&["acl", "inherit", &at("board.txt"), "off", KEEP_LINKS]);
        ann.cli.run(&["acl", "set", &at("board.txt"), &carol.email, "all"]);
        if seed.is_multiple_of(2) {
            let holds = "/enterprise/legal-holds";
            let hold = admin.rest("POST", holds, &json!({"name": share})).expect(201).json();
            let scope = json!({"scope_type": "share", "scope_id": model.share_id});
            admin.rest("POST", &format!("{holds}/{}/items", text(&hold["id"])), &scope).expect(201);
        }
        std::fs::create_dir(model.carol.local("")).expect("a folder");
        model.sync();
        model
    }

    fn below(&mut self, bound: usize) -> usize {
        self.random.next_u32() as usize % bound
    }

    fn label(&mut self, is_restricted: bool) -> String {
        self.counter += 1;
        format!("{} {}:", if is_restricted { MARKER } else { "open" }, self.counter)
    }

    fn content(&mut self, label: &str) -> String {
        self.counter += 1;
        let bytes = MARKED_BYTES - usize::from(!label.starts_with(MARKER));
        format!("{:bytes$}", format!("{label} {}", self.counter))
    }

    fn stat(&self, path: &str) -> Value {
        self.ann.user.get(&format!("/shares/{}/items?path={path}", self.share_id))
    }

    fn link(&mut self, path: &str, label: &str) {
        let (ann, place) = (self.ann.user, format!("{}:/{path}", self.ann.share));
        let url = text(&ann.cli.json(&["link", "create", &place])["url"]);
        let token = url.rsplit('/').next().expect("a token");
        self.links.push((format!("{}/api/v1/external/{token}/content", ann.url), label.to_owned()));
    }

    fn sync(&self) {
        eprint!("{}", self.carol.sync());
    }

    fn perform(&self, surface: Surface, step: &Step) -> bool {
        eprintln!("  {surface:?} {step:?}");
        self.carol.perform(surface, step)
    }

    fn act(&mut self) {
        let index = self.below(self.documents.len());
        let (path, label) =
            (self.documents[index].path.clone(), self.documents[index].label.clone());
        let surface = [Surface::WebDav, Surface::Mount].get(self.below(4)).copied();
        let (surface, action) = (surface.unwrap_or(Surface::SyncedFolder), self.below(12));
        eprintln!("action {action} on {path}");
        let (content, file) = (self.content(&label), self.stat(&path));
        let sibling = |name: String| path.replace(path.rsplit('/').next().expect("a name"), &name);
        match action {
            0..4 => self.save(surface, &path, &content, action == 0),
            4 | 5 => {
                let to = sibling(format!("renamed{}.txt", self.counter));
                if action == 5 && label.starts_with(MARKER) && !path.starts_with("hr/") {
                    let other = self.label(false);
                    self.ann.user.put(&self.ann.url(&to), &self.content(&other)).expect(201);
                    self.link(&to, &other);
                    self.sync();
                }
                self.perform(surface, &Step::Rename(path, to.clone()));
                self.documents[index].path = to;
            }
            6 => {
                // Another document takes the name. The links of the first must not serve it.
                self.perform(surface, &Step::Remove(path.clone()));
                self.sync();
                let is_tied = surface != Surface::SyncedFolder || path.starts_with("hr/");
                let label = self.label(is_tied && label.starts_with(MARKER));
                let write = Step::Write(path.clone(), self.content(&label));
                self.perform(surface, &write);
                self.confirm_restriction(surface, &path, &label);
                self.documents[index].label = label;
            }
            7 => {
                self.perform(surface, &Step::Remove(path));
                self.sync();
                let restore = format!("/trash/file/{}/restore", text(&file["id"]));
                self.ann.user.rest("POST", &restore, &Value::Null).expect(200);
            }
            8 => {
                self.ann.user.put(&self.ann.url(&path), &self.content(&label)).expect(204);
                let copy =
                    path.replace(".txt", &format!(" (conflicted copy {}).txt", self.counter));
                let to = if surface == Surface::SyncedFolder { path } else { copy };
                self.perform(surface, &Step::Write(to, content));
            }
            9 => {
                let restore = format!("/files/{}/versions/1/restore", text(&file["id"]));
                self.ann.user.rest("POST", &restore, &Value::Null).expect(200);
            }
            _ => {
                self.edit_offline(surface, &path, content);
                self.confirm_restriction(surface, &path, &label);
            }
        }
        self.sync();
    }

    /// A path restricts its next item only once, so Ann makes that restriction the item's own.
    fn confirm_restriction(&self, surface: Surface, path: &str, label: &str) {
        if surface == Surface::SyncedFolder || !label.starts_with(MARKER) {
            return;
        }
        self.bob.call("GET", &self.ann.url(path), &[], "").expect(404);
        let item = if path.starts_with("hr/") { "hr" } else { path };
        let place = format!("{}:/{item}", self.ann.share);
        let deny = ["acl", "set", &place, &self.bob.email, "read,write", "--deny", KEEP_LINKS];
        self.ann.user.cli.run(&deny);
    }

    /// The document, or its folder, is deleted while a device has an edit of it.
    fn edit_offline(&mut self, surface: Surface, path: &str, content: String) {
        let top = path.split('/').next().expect("a name");
        self.ann.user.call("DELETE", &self.ann.url(top), &[], "").expect(204);
        if top != path && surface != Surface::SyncedFolder {
            self.carol.user.call("MKCOL", &self.carol.url(top), &[], "").expect(201);
        }
        self.perform(surface, &Step::Write(path.to_owned(), content.clone()));
        self.sync();
        assert_eq!(self.ann.user.read(&self.ann.url(path)), content);
        // Carol's edit brings the file back, but not the link that Ann's deletion has closed.
        let own = self.links.iter().position(|(_, label)| content.starts_with(label));
        if let Some(at) = own.filter(|_| top == path && surface == Surface::SyncedFolder) {
            let (url, label) = self.links.remove(at);
            assert_ne!(send("GET", &url, &[], "").status, 200, "link of {label}");
            self.link(path, &label);
        }
    }

    /// Near the quota the save stops, and goes on once there is space again.
    fn save(&mut self, surface: Surface, path: &str, content: &str, is_near_quota: bool) {
        let (before, share) = (self.stat(path), format!("/shares/{}", self.share_id));
        let admin = self.admin;
        let set_quota =
            |bytes| admin.rest("PATCH", &share, &json!({"quota_bytes": bytes})).expect(200);
        if is_near_quota {
            let used = self.ann.user.get(&share)["used_bytes"].as_u64().expect("a size");
            set_quota(Some(used + self.below(2 * MARKED_BYTES) as u64));
        }
        for step in save_steps(self.below(6), path, content) {
            if !self.perform(surface, &step) {
                set_quota(None);
                assert!(self.perform(surface, &step));
            }
            if self.below(4) == 0 {
                self.sync();
            }
        }
        if is_near_quota {
            self.sync();
            set_quota(None);
        }
        self.sync();
        let (after, version) = (self.stat(path), |file: &Value| file["version"].as_u64());
        assert_eq!(
            (&after["id"], version(&after)),
            (&before["id"], version(&before).map(|it| it + 1))
        );
        assert_eq!(self.ann.user.read(&self.ann.url(path)), content);
    }

    fn check(&mut self) {
        let mut folders = vec!["root".to_owned()];
        while let Some(folder) = folders.pop() {
            let query = format!("share_id={}&include_deleted=true&limit=1000", self.share_id);
            let page = self.admin.rest(
                "GET",
                &format!("/folders/{folder}/children?{query}"),
                &Value::Null,
            );
            for item in page.json()["items"].as_array().into_iter().flatten() {
                let id = text(&item["id"]);
                if item["version"].is_null() {
                    folders.push(id);
                    continue;
                }
                let history =
                    self.admin.rest("GET", &format!("/files/{id}/versions"), &Value::Null).json();
                let mut versions =
                    history["versions"].as_array().into_iter().flatten().chain([item]);
                *self.files.entry(id).or_default() |= versions.any(|it| it["size"] == MARKED_BYTES);
            }
        }
        let open = self.files.iter().filter(|(file, is_marked)| self.check_file(file, **is_marked));
        assert!(open.count() > 0, "Bob reads the open document");
        for Document { path, label } in &self.documents {
            if !label.starts_with(MARKER) {
                assert!(self.bob.read(&self.ann.url(path)).starts_with(label), "{path}");
            }
        }
        for (url, label) in &self.links {
            let reply = send("GET", url, &[], "");
            let is_own = reply.status == 200 && reply.body.starts_with(label);
            assert!(is_own || [404, 410].contains(&reply.status), "link of {label} {reply:?}");
        }
    }

    /// Permission to read a file covers all its versions, also once it is restored from the trash.
    fn check_file(&self, file: &str, is_marked: bool) -> bool {
        let check =
            format!("/permissions/check?resource_type=file&resource_id={file}&permission=READ");
        let is_allowed = self.bob.rest("GET", &check, &Value::Null).json()["allowed"] == true;
        let content = self.bob.rest("GET", &format!("/files/{file}/content"), &Value::Null).body;
        assert!(
            !(is_marked && is_allowed || content.contains(MARKER)),
            "Bob reads {file}: {content}"
        );
        is_allowed
    }
}
