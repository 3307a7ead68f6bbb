//! Tests of sync batches that conflict with earlier changes.

mod held;

use node_base::{DeviceId, FileId, Role, Sha256, Timestamp, UploadId, UserId, VersionId};
use raft_meta::query::sync::ConflictFilter;
use raft_schema::command::{
    ChunkSpec, Command, FileDestination, ItemCommand, MaintenanceCommand, ParentRef,
    PermissionCommand, ReceivedChunk, ShareCommand, SyncChange, SyncCommand, SyncEdit, SyncParent,
    UploadCommand,
};
use raft_schema::outcome::{CommandOutput, Refusal, ResourceKind, SyncStatus};
use raft_schema::table;
use raft_schema::table::acl::{AppliesTo, Effect, Target, Trustee};
use raft_schema::table::conflict::{Conflicts, FileMetadata};
use raft_schema::table::item::{Body, File, ItemId, Items, Versions};
use raft_schema::table::people::Principal;
use raft_schema::table::share::ConflictStrategy;

use crate::fixture::follower::{Follower, Tree};

const MANUAL: ConflictStrategy = ConflictStrategy::Manual;

fn device() -> DeviceId {
    "dev_laptop".parse().expect("it is an id")
}

/// A file `a` with two versions, and a client that knows only the first.
struct StaleClient {
    tree: Tree,
    file: FileId,
    base: VersionId,
}

impl StaleClient {
    fn new() -> Self {
        let mut tree = Tree::new();
        let file = tree.file(None, "a.txt", 1);
        tree.file(None, "chunks.bin", 3);
        let mut late = Self { tree, file, base: VersionId::from(0) };
        late.base = late.current();
        let ann = late.tree.fixture.ann;
        let to = FileDestination::Replace { file, base: None };
        late.tree.commit(ann, to, 2).expect("taken");
        let register = SyncCommand::RegisterDevice {
            device: device(),
            name: "Bob's: laptop".to_owned(),
            platform: "linux".to_owned(),
            client_version: "1".to_owned(),
        };
        let bob = late.tree.fixture.bob;
        late.tree.fixture.run(bob, Command::Sync(register)).expect("registered");
        late
    }

    fn current(&self) -> VersionId {
        self.shown().version_id
    }

    fn shown(&self) -> File {
        let key = (self.tree.fixture.tenant, ItemId::File(self.file));
        let row = table::get::<Items>(&self.tree.fixture.tables, &key).expect("memory");
        match row.expect("it exists").body {
            Body::File(file) => file,
            Body::Folder => panic!("a file"),
        }
    }

    /// Returns the time and mode of the file and its current version.
    fn file_stat(&self) -> (Option<Timestamp>, bool) {
        let file = self.shown();
        let key = (self.tree.fixture.tenant, self.file, file.version);
        let version = table::get::<Versions>(&self.tree.fixture.tables, &key).expect("memory");
        let version = version.expect("it exists");
        let said = (file.client_modified_at, file.executable);
        assert_eq!(said, (version.client_modified_at, version.executable));
        said
    }

    /// Returns an upload session of Bob's that has its one chunk.
    fn filled(&mut self, client_modified_at: Option<Timestamp>) -> UploadId {
        self.filled_with(client_modified_at, 3)
    }

    fn filled_with(&mut self, client_modified_at: Option<Timestamp>, chunk: u8) -> UploadId {
        let place = self.tree.place(None);
        let create = UploadCommand::Create {
            destination: FileDestination::New { place, name: "session".to_owned() },
            size: u64::from(chunk) + 1,
            chunk_size: None,
            chunks: vec![ChunkSpec { hash: Sha256([chunk; 32]), size: u32::from(chunk) + 1 }],
            mime_type: None,
            checksum: None,
            client_modified_at,
            executable: false,
        };
        let bob = self.tree.fixture.bob;
        let upload = match self.tree.fixture.run(bob, Command::Upload(create)) {
            Ok(CommandOutput::Upload(upload)) => upload,
            other => panic!("{other:?}"),
        };
        // Bob cannot deduplicate if part of the share is hidden from him.
        for index in upload.missing {
            let chunk = self.tree.content(chunk).chunks[0];
            let chunks = vec![ReceivedChunk { index, chunk }];
            let receive = UploadCommand::Receive { upload: upload.upload, chunks };
            self.tree.fixture.run(bob, Command::Upload(receive)).expect("it is wanted");
        }
        upload.upload
    }

    fn apply(&mut self, strategy: ConflictStrategy, edits: Vec<SyncEdit>) -> Vec<SyncStatus> {
        self.apply_stated(strategy, edits, FileMetadata::default())
    }

    /// Applies one change with this time and mode.
    fn state(
        &mut self,
        strategy: ConflictStrategy,
        edit: SyncEdit,
        at: Option<i64>,
        executable: Option<bool>,
    ) -> SyncStatus {
        let client_modified_at = at.map(Timestamp::from_millis);
        let stated = FileMetadata { client_modified_at, executable };
        self.apply_stated(strategy, vec![edit], stated).remove(0)
    }

    fn apply_stated(
        &mut self,
        strategy: ConflictStrategy,
        edits: Vec<SyncEdit>,
        stated: FileMetadata,
    ) -> Vec<SyncStatus> {
        let changes = edits.into_iter().enumerate();
        let changes =
            changes.map(|(n, edit)| SyncChange { client_ref: n.to_string(), edit, stated });
        let command = SyncCommand::Apply {
            device: device(),
            share: self.tree.fixture.share,
            strategy: Some(strategy),
            changes: changes.collect(),
        };
        let bob = self.tree.fixture.bob;
        let outcome = self.tree.fixture.run(bob, Command::Sync(command));
        self.tree.check();
        match outcome {
            Ok(CommandOutput::Sync { results, .. }) => {
                results.into_iter().map(|result| result.status).collect()
            }
            other => panic!("{other:?}"),
        }
    }

    fn edit_late(&mut self, strategy: ConflictStrategy, at: Option<Timestamp>) -> SyncStatus {
        let upload = self.filled(at);
        let edit =
            SyncEdit::UpdateFile { file: self.file, base: Some(self.base), upload: Some(upload) };
        self.apply(strategy, vec![edit]).remove(0)
    }

    /// Names of live items with their sizes, in the order of the names.
    fn names(&self) -> Vec<(String, Option<u64>)> {
        let items = self.tree.items();
        let mut names: Vec<_> = items
            .into_iter()
            .filter(|(_, item)| item.state == raft_schema::table::item::ItemState::Live)
            .map(|(_, item)| match item.body {
                Body::File(file) => (item.name.as_str().to_owned(), Some(file.size)),
                Body::Folder => (item.name.as_str().to_owned(), None),
            })
            .collect();
        names.sort();
        names
    }

    /// Returns the sizes of the conflict copies.
    fn copies(&self) -> Vec<Option<u64>> {
        let names = self.names().into_iter().filter(|(name, _)| name.contains("(conflict of"));
        names.map(|(_, size)| size).collect()
    }

    fn conflicts(&self, user: UserId) -> u64 {
        let which = ConflictFilter { device: None, include_resolved: false, offset: 0, limit: 10 };
        let (tables, viewer) = (&self.tree.fixture.tables, self.tree.viewer(user));
        raft_meta::query::sync::conflicts(tables, &viewer, None, &which)
            .expect("they may ask")
            .total
    }
}

fn named(names: &[(&str, Option<u64>)]) -> Vec<(String, Option<u64>)> {
    names.iter().map(|(name, size)| ((*name).to_owned(), *size)).collect()
}

#[test]
fn server_wins_keeps_the_clients_content_as_an_old_version() {
    let mut late = StaleClient::new();
    let current = late.current();
    let status = late.edit_late(ConflictStrategy::ServerWins, None);
    assert!(matches!(status, SyncStatus::Conflict { .. }));
    assert_eq!(late.current(), current);
    let viewer = late.tree.viewer(late.tree.fixture.bob);
    let tables = &late.tree.fixture.tables;
    let page = raft_meta::query::version::list(tables, &viewer, late.file, 0, 10).expect("bob may");
    let sizes: Vec<_> = page.items.iter().map(|v| (v.number, v.version.size)).collect();
    assert_eq!(sizes, [(2, 3), (3, 4), (1, 2)]);
}

#[test]
fn server_wins_on_a_trashed_file_adds_no_feed_entry() {
    let mut late = StaleClient::new();
    let (ann, bob) = (late.tree.fixture.ann, late.tree.fixture.bob);
    late.tree.run(ann, ItemCommand::Delete { item: ItemId::File(late.file) }).expect("deleted");
    let status = late.edit_late(ConflictStrategy::ServerWins, None);
    assert!(matches!(status, SyncStatus::Conflict { .. }), "{status:?}");
    let share = late.tree.fixture.share;
    let mut follower = Follower::new(bob, share);
    follower.catch_up(&late.tree);
    assert_eq!(follower.known, late.tree.seen(bob, share));
}

#[test]
fn the_later_timestamp_wins_and_without_one_the_client() {
    let mut late = StaleClient::new();
    late.edit_late(ConflictStrategy::LastWriterWins, None);
    assert_eq!(late.names(), named(&[("a.txt", Some(4)), ("chunks.bin", Some(4))]));
}

#[test]
fn from_level_2_a_timestamp_in_the_future_counts_as_its_arrival() {
    let last = ConflictStrategy::LastWriterWins;
    for (level, offset_ms, honest_wins) in [(1, -500, false), (2, -500, true), (2, -5_000, false)] {
        let mut late = StaleClient::new();
        let tables = &mut late.tree.fixture.tables;
        table::put::<table::cluster::ActiveLevels>(tables, &(), &level).expect("memory");
        let (file, base) = (late.file, Some(late.base));
        let (future, upload) = (4_000_000_000_000, Some(late.filled(None)));
        late.state(last, SyncEdit::UpdateFile { file, base, upload }, Some(future), None);
        assert_eq!(late.file_stat(), millis(future, false));

        late.tree.fixture.pass(node_base::Duration::from_secs(2));
        late.tree.file(None, "other.bin", 9);
        let honest = late.tree.fixture.now.millis() + offset_ms;
        let upload = Some(late.filled_with(None, 9));
        late.state(last, SyncEdit::UpdateFile { file, base, upload }, Some(honest), None);
        let winner = if honest_wins { honest } else { future };
        assert_eq!(late.file_stat(), millis(winner, false), "level {level}, {offset_ms} ms");
    }
}

#[test]
fn both_are_kept_under_two_names() {
    let mut late = StaleClient::new();
    late.edit_late(ConflictStrategy::KeepBoth, None);
    let names: Vec<String> = late.names().into_iter().map(|(name, _)| name).collect();
    let at = late.tree.fixture.now.to_string();
    let at = at.get(..19).expect("a time").replace('T', " ").replace(':', ".");
    let beside = format!("a (conflict of Bob's- laptop {at}).txt");
    assert_eq!(names, [beside, "a.txt".to_owned(), "chunks.bin".to_owned()]);
}

#[test]
fn a_manual_conflict_stays_open_until_resolved() {
    let mut late = StaleClient::new();
    let current = late.current();
    let SyncStatus::Conflict { conflict, row, .. } = late.edit_late(MANUAL, None) else {
        panic!("a conflict")
    };
    assert!(row.content.is_some() && row.resolved.is_none());
    assert_eq!(late.current(), current);
    let resolve = |strategy| Command::Sync(SyncCommand::ResolveConflict { conflict, strategy });
    let (bob, cleo) = (late.tree.fixture.bob, late.tree.fixture.cleo);
    let client = ConflictStrategy::ClientWins;
    let refused = late.tree.fixture.run(cleo, resolve(client));
    assert_eq!(refused, Err(Refusal::NotFound(ResourceKind::Conflict)));
    assert!(matches!(late.tree.fixture.run(bob, resolve(MANUAL)), Err(Refusal::Invalid { .. })));
    for _ in 0..2 {
        let outcome = late.tree.fixture.run(bob, resolve(client));
        assert_eq!(outcome, Ok(CommandOutput::Conflict(conflict)));
        late.tree.check();
    }
    assert_eq!(late.names()[0], ("a.txt".to_owned(), Some(4)));
    let other = late.tree.fixture.run(bob, resolve(ConflictStrategy::ServerWins));
    assert_eq!(other, Err(Refusal::AlreadyExists));
    let key = (late.tree.fixture.tenant, conflict);
    let row = table::get::<Conflicts>(&late.tree.fixture.tables, &key).expect("memory");
    assert_eq!(row.expect("it is kept").content, None);
}

#[test]
fn an_edit_restores_a_deleted_file() {
    let mut late = StaleClient::new();
    let (ann, item) = (late.tree.fixture.ann, ItemId::File(late.file));
    late.tree.run(ann, ItemCommand::Delete { item }).expect("deleted");
    let status = late.edit_late(ConflictStrategy::KeepBoth, None);
    assert!(matches!(status, SyncStatus::Conflict { .. }), "{status:?}");
    assert_eq!(late.names()[0], ("a.txt".to_owned(), Some(4)));
}

#[test]
fn an_edit_in_a_trashed_folder_goes_to_the_nearest_live_one() {
    let mut late = StaleClient::new();
    let (ann, item) = (late.tree.fixture.ann, ItemId::File(late.file));
    let outer = late.tree.folder(None, "outer");
    let gone = late.tree.folder(Some(outer), "gone");
    let inner = late.tree.folder(Some(gone), "inner");
    let to = late.tree.place(Some(inner));
    late.tree.run(ann, ItemCommand::Move { item, to, name: None }).expect("moved");
    late.tree.run(ann, ItemCommand::Delete { item: ItemId::Folder(gone) }).expect("deleted");
    for (n, strategy) in
        [ConflictStrategy::KeepBoth, ConflictStrategy::ClientWins].iter().enumerate()
    {
        let status = late.edit_late(*strategy, None);
        let SyncStatus::Conflict { view: Some(view), .. } = status else { panic!("{status:?}") };
        let kept = view.item.expect("bob may read it");
        assert_eq!((kept.parent, view.is_deleted), (Some(outer), false));
        assert_eq!(late.copies().len(), n + 1);
    }
}

#[test]
fn a_conflict_outlives_its_file() {
    for (strategy, left) in [
        (ConflictStrategy::KeepBoth, vec![Some(4)]),
        (ConflictStrategy::ClientWins, vec![Some(4)]),
        (ConflictStrategy::ServerWins, Vec::new()),
    ] {
        let mut late = StaleClient::new();
        let SyncStatus::Conflict { conflict, .. } = late.edit_late(MANUAL, None) else {
            panic!("a conflict")
        };
        let fixture = &late.tree.fixture;
        let (ann, bob, cleo) = (fixture.ann, fixture.bob, fixture.cleo);
        late.tree.run(ann, ItemCommand::Purge { item: ItemId::File(late.file) }).expect("purged");
        late.tree.fixture.join(late.tree.fixture.share, cleo, Role::Contributor);
        assert_eq!([ann, bob, cleo].map(|user| late.conflicts(user)), [1, 1, 0]);
        let resolve = Command::Sync(SyncCommand::ResolveConflict { conflict, strategy });
        let hidden = late.tree.fixture.run(cleo, resolve.clone());
        assert_eq!(hidden, Err(Refusal::NotFound(ResourceKind::Conflict)));
        for _ in 0..2 {
            let outcome = late.tree.fixture.run(bob, resolve.clone());
            assert_eq!(outcome, Ok(CommandOutput::Conflict(conflict)));
            late.tree.check();
        }
        assert_eq!((late.copies(), late.conflicts(bob)), (left, 0));
    }
}

#[test]
fn an_edit_goes_with_its_file_to_another_share() {
    let mut late = StaleClient::new();
    let SyncStatus::Conflict { conflict, .. } = late.edit_late(MANUAL, None) else {
        panic!("a conflict")
    };
    let (ann, bob, from) = (late.tree.fixture.ann, late.tree.fixture.bob, late.tree.fixture.share);
    let share = late.tree.fixture.project(ann, "Other");
    late.tree.fixture.join(share, bob, Role::Contributor);
    let (item, to) = (ItemId::File(late.file), ParentRef { share, parent: None });
    late.tree.run(ann, ItemCommand::Move { item, to, name: None }).expect("moved");
    late.tree.check();
    for command in [ShareCommand::Delete { share: from }, ShareCommand::Purge { share: from }] {
        late.tree.fixture.run(ann, Command::Share(command)).expect("ann may");
    }
    for _ in 0..3 {
        let release = Command::Maintenance(MaintenanceCommand::Release { limit: 100 });
        late.tree.fixture.run_node(release).expect("released");
    }
    late.tree.check();
    let strategy = ConflictStrategy::KeepBoth;
    let resolve = Command::Sync(SyncCommand::ResolveConflict { conflict, strategy });
    late.tree.fixture.run(bob, resolve).expect("it exists");
    late.tree.check();
    assert_eq!(late.copies(), [Some(4)]);
}

fn new_folder(name: &str) -> SyncEdit {
    SyncEdit::CreateFolder { parent: SyncParent::Folder(None), name: name.to_owned() }
}

#[test]
fn a_folder_that_collides_with_a_file_is_renamed_on_resolution() {
    let mut late = StaleClient::new();
    let status = late.apply(MANUAL, vec![new_folder("A.txt")]).remove(0);
    let SyncStatus::Conflict { conflict, .. } = status else { panic!("{status:?}") };
    let strategy = ConflictStrategy::KeepBoth;
    let resolve = Command::Sync(SyncCommand::ResolveConflict { conflict, strategy });
    let bob = late.tree.fixture.bob;
    late.tree.fixture.run(bob, resolve).expect("resolved");
    late.tree.check();
    assert_eq!(late.copies(), [None]);
    assert_eq!(late.names()[1], ("a.txt".to_owned(), Some(3)));
}

#[test]
fn a_name_conflict_does_not_reveal_a_hidden_item() {
    let mut late = StaleClient::new();
    let hidden = ItemId::Folder(late.tree.folder(None, "plans"));
    let close = PermissionCommand::SetInheritance {
        target: Target::Item(hidden),
        inherit: false,
        copy_inherited: false,
        keep_caller: true,
    };
    let ann = late.tree.fixture.ann;
    late.tree.fixture.run(ann, Command::Permission(close)).expect("ann may");
    let upload = late.filled(None);
    let (parent, name) = (SyncParent::Folder(None), "plans".to_owned());
    let file = SyncEdit::CreateFile { parent, name, upload };
    for status in late.apply(ConflictStrategy::KeepBoth, vec![new_folder("plans"), file]) {
        let SyncStatus::Conflict { row, view: Some(view), .. } = status else {
            panic!("{status:?}")
        };
        assert!(view.id != hidden && row.item == view.id, "{row:?}");
        assert_eq!(row.server_version, None);
    }
    assert_eq!(late.copies(), [Some(4), None]);
    let refused = SyncStatus::Rejected(Refusal::NameConflict { item: None });
    assert_eq!(late.apply(MANUAL, vec![new_folder("plans")]), [refused]);
}

#[test]
fn a_session_returns_its_own_version_after_a_conflict() {
    let mut late = StaleClient::new();
    late.tree.file(None, "other.bin", 9);
    let (upload, bob) = (late.filled(None), late.tree.fixture.bob);
    let complete = |late: &mut StaleClient| {
        let complete = UploadCommand::Complete { upload, computed: None, declared: None };
        let Ok(CommandOutput::Item(view)) = late.tree.fixture.run(bob, Command::Upload(complete))
        else {
            panic!("it is complete")
        };
        match (view.id, view.item.expect("bob may read it").body) {
            (ItemId::File(id), Body::File(file)) => (id, file),
            other => panic!("{other:?}"),
        }
    };
    let (file, first) = complete(&mut late);
    let late_content = Some(late.filled_with(None, 9));
    let base = Some(VersionId::from(0));
    let edit = SyncEdit::UpdateFile { file, base, upload: late_content };
    late.apply(ConflictStrategy::ServerWins, vec![edit]);
    let to = FileDestination::Replace { file, base: None };
    late.tree.commit(bob, to, 2).expect("taken");
    assert_eq!(complete(&mut late), (file, first));
}

/// A user deletes a file in a restricted folder, then the folder, and restores the file.
#[test]
fn a_file_restored_out_of_a_restricted_folder_stays_restricted() {
    let mut late = StaleClient::new();
    let (ann, bob, share) = (late.tree.fixture.ann, late.tree.fixture.bob, late.tree.fixture.share);
    let (item, folder) = (ItemId::File(late.file), late.tree.folder(None, "closed"));
    let to = late.tree.place(Some(folder));
    late.tree.run(ann, ItemCommand::Move { item, to, name: None }).expect("moved");
    let cut = PermissionCommand::SetInheritance {
        target: Target::Item(ItemId::Folder(folder)),
        inherit: false,
        copy_inherited: false,
        keep_caller: true,
    };
    late.tree.fixture.run(ann, Command::Permission(cut)).expect("ann may");
    for item in [item, ItemId::Folder(folder)] {
        late.tree.run(ann, ItemCommand::Delete { item }).expect("deleted");
    }
    late.tree.run(ann, ItemCommand::Restore { item }).expect("restored");
    let sees = |user| late.tree.seen(user, share).contains_key(&item);
    assert_eq!((sees(ann), sees(bob)), (true, false));
    late.tree.check();
}

/// The file is restricted itself, or is in a restricted folder that is deleted.
#[test]
fn a_conflict_copy_keeps_the_restrictions_of_its_original() {
    for in_folder in [false, true] {
        let mut late = StaleClient::new();
        let (ann, bob, cleo) =
            (late.tree.fixture.ann, late.tree.fixture.bob, late.tree.fixture.cleo);
        let share = late.tree.fixture.share;
        let joins = ShareCommand::AddMember {
            share,
            principal: Principal::User(cleo),
            role: Role::Reader,
            expires_at: None,
        };
        late.tree.fixture.run(ann, Command::Share(joins)).expect("ann may");
        let mut closed = ItemId::File(late.file);
        if in_folder {
            let folder = late.tree.folder(None, "closed");
            let to = late.tree.place(Some(folder));
            late.tree.run(ann, ItemCommand::Move { item: closed, to, name: None }).expect("moved");
            closed = ItemId::Folder(folder);
        }
        let target = Target::Item(closed);
        let cut = PermissionCommand::SetInheritance {
            target,
            inherit: false,
            copy_inherited: false,
            keep_caller: true,
        };
        late.tree.fixture.run(ann, Command::Permission(cut)).expect("ann may");
        let lets_in = PermissionCommand::AddEntry {
            target,
            trustee: Trustee::User(bob),
            effect: Effect::Allow,
            permissions: Role::Contributor.permissions(),
            applies_to: AppliesTo::ThisAndChildren,
        };
        late.tree.fixture.run(ann, Command::Permission(lets_in)).expect("ann may");
        if in_folder {
            late.tree.run(ann, ItemCommand::Delete { item: closed }).expect("deleted");
        }
        let status = late.edit_late(ConflictStrategy::KeepBoth, None);
        let SyncStatus::Conflict { view: Some(view), .. } = status else { panic!("{status:?}") };
        let sees = |user| late.tree.seen(user, share).contains_key(&view.id);
        assert_eq!((sees(ann), sees(bob), sees(cleo)), (true, true, false), "{in_folder}");
        late.tree.check();
    }
}

fn millis(at: i64, executable: bool) -> (Option<Timestamp>, bool) {
    (Some(Timestamp::from_millis(at)), executable)
}

#[test]
fn a_change_of_time_or_mode_alone_makes_no_version() {
    let mut late = StaleClient::new();
    let (file, current) = (late.file, late.current());
    let touch = SyncEdit::UpdateFile { file, base: Some(current), upload: None };
    let status = late.state(MANUAL, touch.clone(), Some(1_000), Some(true));
    assert!(matches!(status, SyncStatus::Applied(_)), "{status:?}");
    assert_eq!(late.file_stat(), millis(1_000, true));
    late.state(MANUAL, touch, None, Some(false));
    assert_eq!((late.file_stat(), late.current()), (millis(1_000, false), current));

    let stale = SyncEdit::UpdateFile { file, base: Some(late.base), upload: None };
    let status = late.state(MANUAL, stale.clone(), Some(1_000), None);
    assert!(matches!(status, SyncStatus::Applied(_)), "nothing changes: {status:?}");
    for (strategy, at, then) in [
        (ConflictStrategy::ServerWins, 3_000, 1_000),
        (ConflictStrategy::KeepBoth, 3_000, 1_000),
        (ConflictStrategy::LastWriterWins, 500, 1_000),
        (ConflictStrategy::LastWriterWins, 2_000, 2_000),
        (ConflictStrategy::ClientWins, 500, 500),
    ] {
        let status = late.state(strategy, stale.clone(), Some(at), None);
        assert!(matches!(status, SyncStatus::Conflict { .. }), "{status:?}");
        assert_eq!(
            (late.file_stat(), late.current()),
            (millis(then, false), current),
            "{strategy:?}"
        );
    }
    let status = late.state(MANUAL, stale, Some(9_000), Some(true));
    let SyncStatus::Conflict { conflict, .. } = status else { panic!("{status:?}") };
    assert_eq!(late.file_stat(), millis(500, false));
    let strategy = ConflictStrategy::ClientWins;
    let resolve = Command::Sync(SyncCommand::ResolveConflict { conflict, strategy });
    let bob = late.tree.fixture.bob;
    late.tree.fixture.run(bob, resolve).expect("resolved");
    assert_eq!(late.file_stat(), millis(9_000, true));
}

#[test]
fn a_changes_timestamp_overrides_its_sessions_and_picks_the_winner() {
    let mut late = StaleClient::new();
    let (file, base) = (late.file, Some(late.current()));
    let earlier = Some(Timestamp::from_millis(1));
    let upload = Some(late.filled(earlier));
    late.state(MANUAL, SyncEdit::UpdateFile { file, base, upload }, Some(2_000), Some(true));
    assert_eq!(late.file_stat(), millis(2_000, true));

    let (current, base) = (late.current(), Some(late.base));
    let last = ConflictStrategy::LastWriterWins;
    late.state(last, SyncEdit::Delete { item: ItemId::File(file), base }, Some(1_000), None);
    assert_eq!(late.names()[0].0, "a.txt", "the server's change is the later one");
    late.tree.file(None, "other.bin", 9);
    let content = |upload| SyncEdit::UpdateFile { file, base, upload: Some(upload) };
    let later = Some(Timestamp::from_millis(9_000));
    let upload = late.filled_with(later, 9);
    late.state(last, content(upload), Some(1_000), None);
    assert_eq!((late.file_stat(), late.current()), (millis(2_000, true), current));
    let upload = late.filled_with(earlier, 9);
    late.state(last, content(upload), Some(3_000), Some(false));
    assert_eq!(late.file_stat(), millis(3_000, false));
    assert_ne!(late.current(), current);
    late.state(last, SyncEdit::Delete { item: ItemId::File(file), base }, Some(4_000), None);
    assert_eq!(late.names()[0].0, "chunks.bin", "the deletion is the later one");
}

#[test]
fn a_tree_is_made_in_one_call_and_each_change_stands_alone() {
    let mut late = StaleClient::new();
    let upload = late.filled(None);
    let made = |text: &str| SyncParent::Ref(text.to_owned());
    let edits = vec![
        SyncEdit::CreateFolder { parent: SyncParent::Folder(None), name: "x".to_owned() },
        SyncEdit::CreateFolder { parent: made("0"), name: "y".to_owned() },
        SyncEdit::CreateFile { parent: made("1"), name: "f".to_owned(), upload },
        SyncEdit::CreateFolder { parent: made("9"), name: "z".to_owned() },
        SyncEdit::CreateFolder { parent: SyncParent::Folder(None), name: "X".to_owned() },
        SyncEdit::Delete { item: ItemId::File(late.file), base: Some(late.base) },
    ];
    let statuses = late.apply(ConflictStrategy::ServerWins, edits);
    let shown: Vec<&str> = statuses
        .iter()
        .map(|status| match status {
            SyncStatus::Applied(_) => "applied",
            SyncStatus::Conflict { .. } => "conflict",
            SyncStatus::Rejected(_) => "rejected",
        })
        .collect();
    assert_eq!(shown, ["applied", "applied", "applied", "rejected", "applied", "conflict"]);
    let expected =
        [("a.txt", Some(3)), ("chunks.bin", Some(4)), ("f", Some(4)), ("x", None), ("y", None)];
    assert_eq!(late.names(), named(&expected));
}
