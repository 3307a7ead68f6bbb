//! The server's side of a sync test: creates the users and shares, and reads their state for the
//! checks.

use std::collections::{BTreeMap, BTreeSet};

use http::Method;
use node_base::ShareId;
use raft_meta::table::item::ItemId;
use serde_json::{Value, json};

use super::ledger::Ledger;
use super::script::SyncOptions;
use super::sharing::OUTSIDER;
use super::{COLLEAGUE, NAMES, Tree};
use crate::check::dump::{ContentInfo, MetadataDump, TrashState};
use crate::client::request::Request;
use crate::client::{Client, Person, RetryDeadline, sign_in};
use crate::cluster::Cluster;
use crate::history::record::Recorder;

pub(super) const UNKNOWN_CONTENT: &str = "content that no user wrote";

pub(super) struct Server {
    pub(super) people: Vec<Person>,
    /// With the name of its folder, which is empty for a share that holds all folders.
    pub(super) shares: Vec<(&'static str, ShareId)>,
    /// The client of the user who owns the shares.
    owner: Client,
}

/// The shares at one moment.
#[derive(Default)]
pub(super) struct ServerView {
    pub(super) tree: Tree,
    pub(super) ids: BTreeMap<String, ItemId>,
    /// The content of each version, oldest first, including those in the trash.
    pub(super) versions: Vec<(ItemId, String)>,
    /// The paths that each user may not read.
    pub(super) denied: [BTreeSet<String>; NAMES.len()],
}

impl Server {
    pub(super) async fn set_up(
        cluster: &Cluster,
        options: SyncOptions,
        shares: &[&'static str],
    ) -> Self {
        let mut people = Vec::new();
        for name in NAMES {
            people.push(Box::pin(sign_in(cluster, &format!("{name}@example.com"))).await);
        }
        // An admin's moves between shares need no more rights than those within one.
        let (owner, role) =
            if options.script.is_some() { (COLLEAGUE, "admin") } else { (0, "contributor") };
        let client =
            Client::new(cluster, &people[owner], &Recorder::default(), &RetryDeadline::default());
        let mut server = Self { people, shares: Vec::new(), owner: client };
        for name in shares {
            let share = server.create_share(name).await;
            server.add_member(share, &server.people[1 - owner], role).await;
            if !options.shares_folders() {
                server.add_member(share, &server.people[OUTSIDER], "contributor").await;
            }
        }
        if let Some((_, share)) = server.shares.get(1).filter(|_| options.has_extra_reader) {
            let reader = Box::pin(sign_in(cluster, "dan@example.com")).await;
            server.add_member(*share, &reader, "reader").await;
        }
        server
    }

    pub(super) async fn create_share(&mut self, folder: &'static str) -> ShareId {
        let name = if folder.is_empty() { "everything" } else { folder };
        let owner = self.owner.person.user.to_string();
        let share = json!({"name": name, "share_type": "project", "owner_id": owner});
        let created = self.post("/shares".to_owned(), &share).await;
        let id = created["id"].as_str().and_then(|id| id.parse().ok());
        let id: ShareId = id.expect("a share has an id");
        self.shares.push((folder, id));
        id
    }

    pub(super) async fn add_member(&self, share: ShareId, person: &Person, role: &str) {
        let user = person.user.to_string();
        let member = json!({"principal_type": "user", "principal_id": user, "role": role});
        self.post(format!("/shares/{share}/members"), &member).await;
    }

    pub(super) async fn post(&self, path: String, body: &Value) -> Value {
        self.send(Method::POST, path, body).await
    }

    pub(super) async fn send(&self, method: Method, path: String, body: &Value) -> Value {
        Box::pin(self.request(Request::json(method, path, body))).await
    }

    pub(super) async fn request(&self, request: Request) -> Value {
        let is_deletion = request.method == Method::DELETE;
        let key = format!("setup-{}", self.owner.cluster.random().range(0..u64::MAX));
        let request = request.with_key(key);
        let reply = Box::pin(self.owner.send(&request)).await.reply.expect("it never gives up");
        // An earlier attempt may have lost its response.
        let is_done = reply.status < 300 || (is_deletion && reply.status == 404);
        assert!(is_done, "{} failed: {reply:?}", request.path);
        serde_json::from_slice(&reply.body).unwrap_or_default()
    }

    /// Denies the last user access to an item.
    pub(super) async fn restrict(&self, item: ItemId) {
        let entry = json!({
            "principal_type": "user", "principal_id": self.people[NAMES.len() - 1].user.to_string(),
            "ace_type": "deny", "permissions": ["READ"],
        });
        let kind = if matches!(item, ItemId::Folder(_)) { "folder" } else { "file" };
        let path = format!("/permissions/acl/{kind}/{}", crate::check::id_text(&item));
        self.post(path, &entry).await;
    }

    /// Returns a user's listings of all shares, as text.
    pub(super) async fn listing(&self, user: usize) -> String {
        let (client, mut listing) = (self.owner.for_user(&self.people[user]), String::new());
        for (_, share) in &self.shares {
            let request = Request::get(format!("/sync/snapshot?share_id={share}"));
            let reply = Box::pin(client.send(&request)).await.reply.expect("it never gives up");
            listing.push_str(&String::from_utf8_lossy(&reply.body));
        }
        listing
    }

    /// A user without a listing is expected to read everything.
    pub(super) fn view(
        &self,
        dump: &MetadataDump,
        listings: &BTreeMap<usize, String>,
        ledger: &Ledger,
    ) -> ServerView {
        let content = |info: &ContentInfo| {
            let hash = info.checksum.or(info.chunks.first().copied());
            let known = hash.and_then(|hash| ledger.contents.get(&hash));
            known.map_or(UNKNOWN_CONTENT, String::as_str).to_owned()
        };
        let mut view = ServerView::default();
        let named = self.shares.iter().filter(|it| !it.0.is_empty());
        view.tree.extend(named.map(|it| (it.0.to_owned(), None)));
        for (id, entry) in &dump.items {
            let Some(path) = self.live_path(dump, *id) else { continue };
            for (user, _) in listings.iter().filter(|it| !it.1.contains(&crate::check::id_text(id)))
            {
                view.denied[*user].insert(path.clone());
            }
            view.ids.insert(path.clone(), *id);
            view.tree.insert(path, entry.version.map(|it| content(&dump.versions[&it].info)));
        }
        let mut versions = Vec::from_iter(dump.file_versions.iter().filter_map(|(file, id)| {
            let file = ItemId::File(*file);
            self.folder_of(dump.items.get(&file)?.share)?;
            Some((file, dump.versions.get(id)?))
        }));
        versions.sort_by_key(|(_, version)| version.number);
        view.versions.extend(versions.into_iter().map(|(file, it)| (file, content(&it.info))));
        view
    }

    fn folder_of(&self, share: ShareId) -> Option<&'static str> {
        self.shares.iter().find(|it| it.1 == share).map(|it| it.0)
    }

    fn live_path(&self, dump: &MetadataDump, id: ItemId) -> Option<String> {
        let entry = dump.items.get(&id).filter(|entry| entry.state == TrashState::Live)?;
        let folder = match entry.parent {
            Some(parent) => self.live_path(dump, ItemId::Folder(parent))?,
            None => self.folder_of(entry.share)?.to_owned(),
        };
        Some(format!("{folder}/{}", entry.name).trim_start_matches('/').to_owned())
    }
}
