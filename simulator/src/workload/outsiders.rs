//! A guest and a link come and go, while an owner overwrites, comments, renames, moves, deletes and
//! restores. The outsiders ask for everything that can show the past.
//!
//! Each name, content, checksum, version id and comment is a unique marker. The guest may see the
//! markers that an item had while the guest could open it, and a link's visitor only current ones.
//! One change is under way at a time, and a round ends at the first that is not acknowledged.

use std::collections::BTreeSet;

use futures_util::future::{join, join_all};
use http::Method;
use serde_json::{Value, json};

use super::accounts::client_for;
use super::jobs;
use super::json_client::{JsonClient, JsonResponse};
use crate::client::request::{Request, multipart};
use crate::client::sign_in;
use crate::history::sharing::Visit;

const ROUNDS: usize = 2;
/// The changes before and after the guest's first invitation.
const EARLY_STEPS: usize = 4;
const STEPS: usize = 14;

/// The folders' places in [`Fixture::items`]. The files follow, one from each folder.
const SHARED: usize = 0;
const PRIVATE: usize = 1;
const MOVING: usize = 2;
const FOLDERS: usize = 3;

#[derive(Default)]
struct Item {
    id: String,
    parent: Option<usize>,
    is_trashed: bool,
    name: String,
    /// The current version's content, checksum and id.
    version: Vec<String>,
    version_number: u64,
}

enum Change {
    Overwrite(String),
    Comment(String),
    Rename(String),
    /// With the target folder, and a name that may be new.
    Move(usize, String),
    Delete,
    Restore,
}

struct Fixture<'a> {
    owner: &'a JsonClient,
    share: String,
    items: Vec<Item>,
    guest: Option<JsonClient>,
    is_granted: bool,
    /// The id and token of the link.
    link: Option<(String, String)>,
    markers: BTreeSet<String>,
    /// The markers that the guest may know.
    disclosed: BTreeSet<String>,
}

pub(crate) async fn run(owner: JsonClient) {
    for _ in 0..ROUNDS {
        if owner.actor().pause().await {
            Box::pin(run_round(&owner)).await;
        }
    }
}

async fn run_round(owner: &JsonClient) -> Option<()> {
    let mut fixture = Box::pin(Fixture::set_up(owner)).await?;
    for _ in 0..EARLY_STEPS {
        Box::pin(fixture.change_an_item()).await?;
    }
    Box::pin(fixture.toggle_grant()).await?;
    for _ in 0..STEPS {
        if owner.actor().happens(0.25) {
            owner.actor().pause().await.then_some(())?;
        }
        match owner.draw_below(10) {
            0 => Box::pin(fixture.toggle_grant()).await?,
            1 | 2 if !fixture.is_granted => Box::pin(fixture.toggle_grant()).await?,
            3 => Box::pin(fixture.toggle_link()).await?,
            _ => Box::pin(fixture.change_an_item()).await?,
        }
    }
    owner.actor().client.cluster.note(format_args!("outsiders have visited {}", fixture.share));
    Some(())
}

/// Shares a folder with a known or a new guest, as a contributor.
pub(super) async fn invite(
    owner: &JsonClient,
    folder: &str,
    known: Option<&JsonClient>,
) -> Option<JsonClient> {
    let email = match known {
        Some(guest) => guest.actor().client.person.email.clone(),
        None => format!("guest-{}@example.net", owner.actor().shared.next_serial()),
    };
    let body = json!({"recipients": [{"email": email}], "role": "contributor"});
    let path = format!("/sharing/folder/{folder}/grants");
    owner.change(Method::POST, &path, &body).await.is_done().then_some(())?;
    if known.is_some() {
        return known.cloned();
    }
    let guest = Box::pin(sign_in(&owner.actor().client.cluster, &email)).await;
    Some(client_for(owner, &guest))
}

const fn kind(at: usize) -> &'static str {
    if at < FOLDERS { "folder" } else { "file" }
}

fn is_link(path: &str) -> bool {
    path.starts_with("/external/")
}

impl<'a> Fixture<'a> {
    async fn set_up(owner: &'a JsonClient) -> Option<Self> {
        let share = jobs::create_share(owner).await?;
        let other = match owner.actor().happens(0.3) {
            true => jobs::create_share(owner).await?,
            false => share.clone(),
        };
        let shares = [share.clone(), other.clone(), other];
        let (items, guest, is_granted, link, markers, disclosed) = Default::default();
        let mut fixture = Self { owner, share, items, guest, is_granted, link, markers, disclosed };
        for (at, share) in shares.iter().enumerate() {
            let (name, parent) = (fixture.marker("name"), (at == MOVING).then_some(PRIVATE));
            let parent_id = parent.map_or("root", |parent| fixture.items[parent].id.as_str());
            let body = json!({"name": name, "share_id": share, "parent_id": parent_id});
            let id = owner.change(Method::POST, "/folders", &body).await.text("id")?;
            fixture.items.push(Item { id, parent, name, ..Item::default() });
        }
        for (folder, share) in shares.into_iter().enumerate() {
            Box::pin(fixture.create_file(share, folder)).await?;
        }
        Some(fixture)
    }

    /// Creates a file with two versions.
    async fn create_file(&mut self, share: String, folder: usize) -> Option<()> {
        let (at, name, content) = (self.items.len(), self.marker("name"), self.marker("content"));
        let fields = [
            ("share_id", share),
            ("folder_id", self.items[folder].id.clone()),
            ("name", name.clone()),
            ("file\"; filename=\"content", content.clone()),
        ];
        let fields = fields.map(|(field, text)| (field, "text/plain", text.into()));
        let sent =
            self.owner.send(&multipart("/files".into(), &fields).with_key(name.clone())).await;
        let (id, parent) = (sent.text("id")?, Some(folder));
        self.items.push(Item { id, parent, name, ..Item::default() });
        self.apply(at, Change::Overwrite(content), &sent)?;
        let second = Change::Overwrite(self.marker("content"));
        let sent = self.owner.send(&self.request(at, &second)).await;
        self.apply(at, second, &sent)
    }

    /// Returns a text that is no part of any other.
    fn marker(&mut self, kind: &str) -> String {
        let marker = format!("{kind}-{}-marker", self.owner.actor().shared.next_serial());
        self.markers.insert(marker.clone());
        marker
    }

    /// Returns an item and the folders above it.
    fn chain(&self, at: usize) -> impl Iterator<Item = usize> {
        std::iter::successors(Some(at), |at| self.items[*at].parent)
    }

    fn is_live(&self, at: usize) -> bool {
        self.chain(at).all(|at| !self.items[at].is_trashed)
    }

    fn is_shared(&self, at: usize) -> bool {
        self.is_live(at) && self.chain(at).any(|at| at == SHARED)
    }

    /// Returns the markers that the shared folder has now.
    fn present(&self) -> BTreeSet<String> {
        let shared = self.items.iter().enumerate().filter(|(at, _)| self.is_shared(*at));
        shared.flat_map(|(_, item)| item.version.iter().chain([&item.name])).cloned().collect()
    }

    async fn toggle_grant(&mut self) -> Option<()> {
        let folder = &self.items[SHARED].id;
        if self.is_granted {
            let guest = self.guest.as_ref()?.actor().client.person.user;
            let path = format!("/sharing/folder/{folder}/grants/{guest}");
            self.is_granted = false;
            let revoked = self.owner.change(Method::DELETE, &path, &Value::Null).await;
            return revoked.is_done().then_some(());
        }
        let known = self.guest.take().filter(|_| self.owner.actor().happens(0.6));
        if known.is_none() {
            self.disclosed.clear();
        }
        self.guest = Some(Box::pin(invite(self.owner, folder, known.as_ref())).await?);
        self.is_granted = true;
        self.disclosed.extend(self.present());
        let responses = self.visit(self.paths(SHARED), 1.0).await;
        self.record(responses, &self.present());
        Some(())
    }

    async fn toggle_link(&mut self) -> Option<()> {
        if let Some((id, _)) = self.link.take() {
            self.owner.change(Method::DELETE, &format!("/external/links/{id}"), &Value::Null).await;
            return Some(());
        }
        let body = json!({
            "resource_type": "folder", "resource_id": self.items[SHARED].id,
            "share_id": self.share, "link_type": "DOWNLOAD",
        });
        let created = self.owner.change(Method::POST, "/external/links", &body).await;
        self.link = Some((created.text("id")?, created.text("token")?));
        let paths = self.paths(SHARED).into_iter().filter(|path| is_link(path)).collect();
        let responses = self.visit(paths, 1.0).await;
        self.record(responses, &self.present());
        Some(())
    }

    /// Makes a change, and lets the outsiders look during and after it.
    async fn change_an_item(&mut self) -> Option<()> {
        let (at, change) = self.draw_change()?;
        let (request, before, was_shared) =
            (self.request(at, &change), self.present(), self.is_shared(at));
        let racing = Box::pin(self.visit(self.paths(at), 0.1));
        let (sent, responses) = join(Box::pin(self.owner.send(&request)), racing).await;
        self.apply(at, change, &sent)?;
        self.record(responses, &(&before | &self.present()));
        let has_arrived = !was_shared && self.is_shared(at);
        let responses = self.visit(self.paths(at), if has_arrived { 1.0 } else { 0.15 }).await;
        self.record(responses, &self.present());
        Some(())
    }

    fn draw_change(&mut self) -> Option<(usize, Change)> {
        let actor = self.owner.actor();
        if actor.happens(0.08) {
            return Some((SHARED, Change::Rename(self.marker("name"))));
        }
        let at = actor.range(MOVING as u64, self.items.len() as u64) as usize;
        if let Some(trashed) = self.chain(at).filter(|at| self.items[*at].is_trashed).last() {
            return Some((trashed, Change::Restore));
        }
        let change = match actor.range(0, 11) {
            0 | 1 if at != MOVING => Change::Overwrite(self.marker("content")),
            2 | 3 if at != MOVING => Change::Comment(self.marker("comment")),
            4 => Change::Rename(self.marker("name")),
            5 | 6 => Change::Delete,
            _ => {
                let parent = self.items[at].parent;
                let is_target = |to: &usize| *to != at && Some(*to) != parent && self.is_live(*to);
                let target = *actor.pick(&Vec::from_iter((0..FOLDERS).filter(is_target)))?;
                let name = actor.happens(0.3).then(|| self.marker("name"));
                Change::Move(target, name.unwrap_or_else(|| self.items[at].name.clone()))
            }
        };
        Some((at, change))
    }

    fn request(&self, at: usize, change: &Change) -> Request {
        let (kind, id) = (kind(at), &self.items[at].id);
        let path = |suffix: &str| format!("/{kind}s/{id}{suffix}");
        let request = match change {
            Change::Overwrite(content) => Request {
                body: content.clone().into(),
                ..Request::new(Method::PUT, path("/content"))
            },
            Change::Comment(text) => {
                Request::json(Method::POST, path("/comments"), &json!({"text": text}))
            }
            Change::Rename(name) => Request::json(Method::PATCH, path(""), &json!({"name": name})),
            Change::Move(target, name) => {
                let body = json!({"target_folder_id": self.items[*target].id, "name": name});
                Request::json(Method::POST, path("/move"), &body)
            }
            Change::Delete => Request::new(Method::DELETE, path("")),
            Change::Restore => Request::new(Method::POST, format!("/trash/{kind}/{id}/restore")),
        };
        request.with_key(format!("outsiders-{}", self.owner.actor().shared.next_serial()))
    }

    /// Updates the model. Returns `None` unless the change is known to be complete.
    fn apply(&mut self, at: usize, change: Change, sent: &JsonResponse) -> Option<()> {
        (sent.is_done() && sent.status != Some(202)).then_some(())?;
        let is_visible = self.is_granted && self.is_shared(at);
        // A trashed item may have stayed behind when its folder moved.
        let parent = sent.text(if at < FOLDERS { "parent_id" } else { "folder_id" });
        let parent = self.items.iter().position(|item| Some(&item.id) == parent.as_ref());
        let item = &mut self.items[at];
        match change {
            Change::Overwrite(content) => {
                item.version =
                    vec![content, sent.text("checksum_sha256")?, sent.text("version_id")?];
                item.version_number += 1;
                self.markers.extend(item.version.clone());
            }
            Change::Comment(text) => self.disclosed.extend(is_visible.then_some(text)),
            Change::Rename(name) => item.name = name,
            Change::Move(target, name) => (item.parent, item.name) = (Some(target), name),
            Change::Delete => item.is_trashed = true,
            Change::Restore => (item.is_trashed, item.parent) = (false, parent),
        }
        if self.is_granted {
            self.disclosed.extend(self.present());
        }
        Some(())
    }

    /// Returns the paths that can show the past of an item, or of what it contains.
    fn paths(&self, top: usize) -> Vec<String> {
        let (share, shared) = (&self.share, &self.items[SHARED].id);
        let mut paths = vec![
            format!("/sync/changes?share_id={share}"),
            format!("/trash?share_id={share}"),
            "/users/me/shared-items/trash".to_owned(),
            format!("/activity?resource_id={shared}"),
        ];
        for at in (0..self.items.len()).filter(|at| self.chain(*at).any(|above| above == top)) {
            let Item { id, version_number, .. } = &self.items[at];
            let number = 1 + self.owner.draw_below((*version_number).max(2) - 1);
            let public = if at < FOLDERS {
                paths.push(format!("/folders/{id}/children?include_deleted=true"));
                "items?include_deleted=true".to_owned()
            } else {
                let content = format!("content?version={number}");
                let routes = ["versions", "comments", &content];
                paths.extend(routes.map(|route| format!("/files/{id}/{route}")));
                paths.extend([format!("/files/{id}"), format!("/activity?resource_id={id}")]);
                content
            };
            if let Some((_, token)) = &self.link {
                let below = self.chain(at).take_while(|at| *at != SHARED);
                let mut names = Vec::from_iter(below.map(|at| self.items[at].name.as_str()));
                names.reverse();
                paths.push(format!("/external/{token}/{public}&path=/{}", names.join("/")));
            }
        }
        // A download of lost bytes is retried for minutes.
        let may_lose_bytes = self.owner.actor().client.cluster.may_lose_bytes();
        paths.retain(|path| !(may_lose_bytes && path.contains("/content")));
        paths
    }

    /// Requests each path with the given chance, and returns the paths with their responses.
    async fn visit(&self, mut paths: Vec<String>, chance: f64) -> Vec<(String, String)> {
        let Some(guest) = &self.guest else { return Vec::new() };
        paths.retain(|_| guest.actor().happens(chance));
        let get = |path: String| async move {
            let request = Request { accepts_401: true, ..Request::get(path) };
            let reply = Box::pin(guest.actor().client.send(&request)).await.reply?;
            Some((request.path, String::from_utf8_lossy(&reply.body).into_owned()))
        };
        join_all(paths.into_iter().map(get)).await.into_iter().flatten().collect()
    }

    /// `present` has the markers that were current at some moment of the requests.
    fn record(&self, responses: Vec<(String, String)>, present: &BTreeSet<String>) {
        for (path, body) in responses {
            // An error may repeat a name from the request.
            let is_revealed = |marker: &&String| body.contains(*marker) && !path.contains(*marker);
            let found = self.markers.iter().filter(is_revealed).cloned().collect();
            let allowed = if is_link(&path) { present } else { &self.disclosed }.clone();
            self.owner.actor().shared.note_visit(Visit { path, found, allowed });
        }
    }
}
