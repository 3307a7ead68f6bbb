//! In a scripted sync test, a colleague changes the server while the user's client is paused.
//!
//! Unless the two are meant to conflict, the colleague makes only changes that merge with the
//! user's in exactly one way. The ledger, which records all actions, then predicts the result.

use bytes::Bytes;
use http::Method;
use raft_meta::table::item::ItemId;
use serde_json::json;
use simulator_machine::MachineOptions;
use simulator_world::Chance;

use super::SINGLE;
use super::local::{is_destination, new_name, pick_near_changes, takes_folder};
use crate::check::id_text;
use crate::client::request::{Request, multipart};
use crate::sync::files::brief;
use crate::sync::ledger::{Change, Item, Ledger, Role};
use crate::sync::script::{Action, ActionKind as Kind};
use crate::sync::{COLLEAGUE, NAMES, SyncFixture, is_within};

pub(super) struct Colleague<'a> {
    fixture: &'a SyncFixture,
    /// The items from before the batch, where the server has them.
    known: Ledger,
    contends: bool,
    /// An item that stays untouched, with its contents.
    pub(super) spared: Option<usize>,
}

impl<'a> Colleague<'a> {
    pub(super) fn new(fixture: &'a SyncFixture, contends: bool) -> Self {
        Self { fixture, known: fixture.users.state().ledger.clone(), contends, spared: None }
    }

    fn note(&self, verb: &str, item: usize, rest: &str) {
        let (name, path) = (NAMES[COLLEAGUE], self.known.path(item).unwrap_or_default());
        self.fixture.cluster.note(format_args!("user {name} {verb} {path}{rest}"));
    }

    fn route(&self, item: usize) -> String {
        match self.known.items[item].id.expect("the item has been synced") {
            ItemId::Folder(id) => format!("/folders/{id}"),
            ItemId::File(id) => format!("/files/{id}"),
        }
    }

    fn share_id(&self, item: usize) -> String {
        let path = self.known.path(item).unwrap_or_default();
        let share = self.fixture.server.shares.iter().find(|it| is_within(&path, it.0));
        share.expect("every item is in a share").1.to_string()
    }

    /// Performs an action, unless no item suits it.
    pub(super) async fn perform(&mut self, action: Action) -> Option<()> {
        let fixture = self.fixture;
        let request = self.plan(&mut fixture.users.state().ledger, action)?;
        fixture.server.request(request).await;
        Some(())
    }

    /// Creates a file in a folder at the top.
    pub(super) async fn create_file(&self, top: &str, name: &str) {
        let folder = self.known.folders[top];
        let request =
            self.create(&mut self.fixture.users.state().ledger, folder, name, Role::Fixed);
        self.fixture.server.request(request).await;
    }

    /// Locks a file of the spared item, and returns the lock's route.
    pub(super) async fn lock(&self) -> Option<String> {
        let (known, top) = (&self.known, self.spared?);
        let is_file = |it: &usize| known.items[*it].content.is_some() && known.path(*it).is_some();
        let file = (0..known.items.len()).filter(is_file).find(|it| known.is_within(*it, top));
        let item = file.unwrap_or(top);
        self.note("locks", item, "");
        let lock =
            self.fixture.server.post(format!("{}/locks", self.route(item)), &json!({})).await;
        Some(format!("/shares/{}/locks/{}", self.share_id(item), lock["id"].as_str()?))
    }

    fn choose(
        &self,
        ledger: &Ledger,
        chance: &Chance,
        suits: impl Fn(usize, &str) -> bool,
    ) -> Option<usize> {
        // The client may yet be stopped before it has sent the changes.
        let machine = &MachineOptions { splits_renames: true, ..self.fixture.device().options };
        let items = (0..self.known.items.len()).filter(|&item| {
            let is_spared = self
                .spared
                .is_some_and(|top| self.known.is_within(item, top) || ledger.is_within(item, top));
            let now = &ledger.items[item];
            let is_safe = ledger.path(item).is_some()
                && (now.role == Role::Fixed || now.is_recognizable(machine));
            let path = self.known.path(item).filter(|path| !is_within(path, SINGLE));
            !is_spared && (self.contends || is_safe) && path.is_some_and(|path| suits(item, &path))
        });
        pick_near_changes(ledger, chance, &Vec::from_iter(items))
    }

    /// Returns whether an action on an item would conflict with a change by the user.
    fn conflicts(&self, ledger: &Ledger, kind: Kind, item: usize) -> bool {
        let (was, now) = (&self.known.items[item], &ledger.items[item]);
        match kind {
            Kind::Edit | Kind::Save => was.content != now.content,
            Kind::Delete | Kind::DeleteFolder => ledger.items.iter().enumerate().any(|(at, it)| {
                let was_within = at < self.known.items.len() && self.known.is_within(at, item);
                !it.changed_by.is_empty() && (was_within || ledger.is_within(at, item))
            }),
            _ => {
                was.parent != now.parent
                    || now.changes.contains(&Change::Moved)
                    || was.name != now.name
            }
        }
    }

    /// Records an action, and returns the request that performs it.
    fn plan(&mut self, ledger: &mut Ledger, Action { kind, seed, .. }: Action) -> Option<Request> {
        let chance = &Chance::new(seed, "action");
        let wants_folder = takes_folder(kind, chance);
        let name = new_name(ledger, wants_folder);
        let is_folder = |item: usize| self.known.items[item].content.is_none();
        if matches!(kind, Kind::Create | Kind::MakeFolder) {
            let folder = self.choose(ledger, chance, |item, _| is_folder(item))?;
            return Some(self.create(ledger, folder, &name, Role::Ordinary));
        }
        let item = self.choose(ledger, chance, |item, _| {
            let is_free = self.contends || !self.conflicts(ledger, kind, item);
            is_free && is_folder(item) == wants_folder && ledger.items[item].role != Role::Fixed
        })?;
        let (route, path) = (self.route(item), self.known.path(item)?);
        Some(match kind {
            Kind::Edit | Kind::Save => {
                let content = ledger.next_content(item);
                self.note("edits", item, &format!(" {}", brief(&content)));
                for it in [ledger, &mut self.known] {
                    it.record_write(item, &path, &content);
                }
                let request = Request::new(Method::PUT, format!("{route}/content"));
                Request { body: content.into(), ..request }
            }
            Kind::Delete | Kind::DeleteFolder => {
                self.note("deletes", item, "");
                for it in [ledger, &mut self.known] {
                    it.items[item].deleted_by.insert(COLLEAGUE);
                }
                Request::new(Method::DELETE, route)
            }
            Kind::Rename | Kind::RenameFolder => {
                self.note("renames", item, &format!(" to {name}"));
                for it in [ledger, &mut self.known] {
                    it.items[item].name.clone_from(&name);
                    it.folders.extend(wants_folder.then(|| (name.clone(), item)));
                }
                Request::json(Method::PATCH, route, &json!({"name": name}))
            }
            _ => {
                let folder = self.choose(ledger, chance, |folder, at| {
                    let is_free = self.contends || !ledger.is_within(folder, item);
                    is_free && is_folder(folder) && is_destination(kind, &path, at)
                })?;
                self.note("moves", item, &format!(" into {}", self.known.path(folder)?));
                for it in [ledger, &mut self.known] {
                    it.set_parent(item, Some(folder));
                }
                let mut target = json!({"target_share_id": self.share_id(folder)});
                if let Some(id) = &self.known.items[folder].id {
                    target["target_folder_id"] = json!(id_text(id));
                }
                Request::json(Method::POST, format!("{route}/move"), &target)
            }
        })
    }

    /// Creates a file if the name has an extension, and otherwise a folder.
    fn create(&self, ledger: &mut Ledger, folder: usize, name: &str, role: Role) -> Request {
        self.note("creates", folder, &format!("/{name}"));
        let (item, share) = (ledger.items.len(), self.share_id(folder));
        let parent = self.known.items[folder].id.as_ref().map_or("root".to_owned(), id_text);
        ledger.items.push(Item {
            role,
            parent: Some(folder),
            name: name.to_owned(),
            ..Item::default()
        });
        if !name.contains('.') {
            ledger.folders.insert(name.to_owned(), item);
            let body = json!({"name": name, "share_id": share, "parent_id": parent});
            return Request::json(Method::POST, "/folders".to_owned(), &body);
        }
        let content = ledger.next_content(item);
        ledger.record_write(item, name, &content);
        let fields = [
            ("share_id", share),
            ("folder_id", parent),
            ("name", name.to_owned()),
            ("file\"; filename=\"content", content),
        ];
        multipart(
            "/files".to_owned(),
            &fields.map(|(name, it)| (name, "text/plain", Bytes::from(it))),
        )
    }
}
