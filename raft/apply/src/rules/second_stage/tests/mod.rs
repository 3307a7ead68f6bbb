//! Ann's share, with Bob as a contributor, and a guest who can edit the folder `client`.

mod history;
mod lost_access;
mod model;
mod returned;
mod scenarios;

use node_base::{Duration, FileId, FolderId, JobId, Role, ShareId, Timestamp, UserId};
use raft_meta::query::trash::{self, TrashItem};
use raft_schema::caller::{Caller, TokenLimit, UserCaller};
use raft_schema::chain::Chain;
use raft_schema::command::compliance::StartRestore;
use raft_schema::command::item::CommitFile;
use raft_schema::command::job::Subtree;
use raft_schema::command::maintenance::{Expire, Release};
use raft_schema::command::sharing::{Recipient, ShareWith};
use raft_schema::command::{FileDestination, NewFile, ParentRef, SubtreeOperation, TypedCommand};
use raft_schema::outcome::{CommandOutput, Outcome};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::item::{ItemId, Version, Versions};
use raft_schema::table::people::Principal;
use raft_schema::table::share::Shares;

use crate::fixture::Fixture;
use crate::fixture::follower::Tree;
use crate::rules::compliance::tests::{claim, finish};

const DAY: Duration = Duration::from_secs(86_400);

struct Scene {
    tree: Tree,
    ann: UserId,
    bob: UserId,
    guest: UserId,
    client: FolderId,
    share: ShareId,
    /// The root of Bob's own share.
    bobs: ParentRef,
    /// Narrows the callers of commands.
    limit: Option<TokenLimit>,
}

fn grant(item: ItemId, user: UserId) -> ShareWith {
    let (target, role) = (Target::Item(item), Role::Contributor);
    let recipients = vec![Recipient::Principal(Principal::User(user))];
    ShareWith { target, recipients, role, message: None, expires_at: None }
}

impl Scene {
    fn new() -> Self {
        let mut tree = Tree::new();
        let Fixture { ann, bob, share, .. } = tree.fixture;
        let (guest, client) = (tree.fixture.guest(ann, "guest"), tree.folder(None, "client"));
        let bobs = ParentRef { share: tree.fixture.project(bob, "own"), parent: None };
        let mut scene = Self { tree, ann, bob, guest, client, share, bobs, limit: None };
        scene.run(ann, grant(ItemId::Folder(client), guest)).unwrap();
        scene
    }

    /// Runs a command, and its job if it starts one.
    fn run(&mut self, user: UserId, command: impl TypedCommand) -> Outcome {
        self.tree.fixture.pass(Duration::from_secs(1));
        let caller = UserCaller { limit: self.limit, ..self.tree.fixture.caller(user) };
        let outcome = self.tree.fixture.run_as(Caller::User(caller), command.into_command());
        if let Ok(CommandOutput::Job(job)) = outcome {
            let lease = claim(&mut self.tree, job);
            finish(&mut self.tree, lease);
        }
        outcome
    }

    /// Moves an item, as a job if it has more than `rows` rows.
    fn move_to(&mut self, user: UserId, item: ItemId, to: ParentRef, rows: u32) -> Outcome {
        let operation = SubtreeOperation::Move { item, to, name: None };
        self.run(user, Subtree { operation, rows, idempotency_key: None })
    }

    fn rewind(&mut self, at: Timestamp) -> JobId {
        match self.run(self.ann, StartRestore { target: Target::Share(self.share), at }) {
            Ok(CommandOutput::Job(job)) => job,
            other => panic!("{other:?}"),
        }
    }

    fn write(&mut self, user: UserId, destination: FileDestination, n: u8) -> Outcome {
        let content = self.tree.content(n);
        self.run(user, CommitFile { file: NewFile { destination, content } })
    }

    fn overwrite(&mut self, user: UserId, file: FileId, n: u8) -> Outcome {
        self.write(user, FileDestination::Replace { file, base: None }, n)
    }

    fn maintain(&mut self) {
        let fixture = &mut self.tree.fixture;
        fixture.run_node(Expire { limit: 1_000 }.into_command()).unwrap();
        while fixture.run_node(Release { limit: 50 }.into_command())
            != Ok(CommandOutput::Processed(0))
        {}
        self.tree.check();
    }

    fn limit_versions(&mut self, most: u32) {
        let (key, tables) = ((self.tree.fixture.tenant, self.share), &mut self.tree.fixture.tables);
        let mut row = table::get::<Shares>(tables, &key).unwrap().unwrap();
        row.settings.max_versions = Some(most);
        table::put::<Shares>(tables, &key, &row).unwrap();
    }

    fn trash(&self, user: UserId, share: ShareId) -> Vec<TrashItem> {
        let page =
            trash::entries(&self.tree.fixture.tables, &self.tree.viewer(user), share, 0, 999);
        page.map(|page| page.items).unwrap_or_default()
    }

    fn chain(&self, id: ItemId) -> Option<Chain> {
        Chain::of(&self.tree.fixture.tables, self.tree.fixture.tenant, id).unwrap()
    }

    /// Returns the live and trashed items of all shares.
    fn chains(&self) -> Vec<Chain> {
        self.tree.items().into_iter().filter_map(|(id, _)| self.chain(id)).collect()
    }

    fn versions(&self, id: ItemId) -> Vec<(u32, Version)> {
        let ItemId::File(file) = id else { return Vec::new() };
        let rows =
            table::all::<Versions>(&self.tree.fixture.tables, &(self.tree.fixture.tenant, file));
        rows.unwrap().into_iter().map(|(key, row)| (key.2, row)).collect()
    }
}
