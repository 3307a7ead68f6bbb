//! Restores from a copy of the metadata, one action per batch.

mod history;
mod later;
mod owner_limits;

use node_base::{Duration, GroupId, Permission, PermissionSet, Role, UserId};
use raft_meta::access::Viewer;
use raft_meta::query::partial_restore::browse::{self, Location};
use raft_meta::query::partial_restore::find::{Pattern, describe, scan};
use raft_meta::query::partial_restore::{self as restores, moved, plan, purged};
use raft_schema::chain::Chain;
use raft_schema::command::partial_restore::{Action, ApplyRestrictedBatch, Batch, StartRestore};
use raft_schema::command::permission::{
    AddEntry, RemoveEntries, Restrict, SetInheritance, TransferOwnership,
};
use raft_schema::command::{
    EntryFilter, FileDestination, JobLease, JobReport, TypedCommand, TypedOutput, item, job,
    maintenance, people, share,
};
use raft_schema::outcome::{Outcome, Refusal};
use raft_schema::table;
use raft_schema::table::acl::{AppliesTo, Effect, Target, Trustee};
use raft_schema::table::item::{
    ChunkRef, Content, ItemId, ManifestPage, ManifestPages, Manifests, Versions,
};
use raft_schema::table::partial_restore::{IssueKind, PartialRestore, PartialRestores, Report};
use raft_schema::table::people::Principal;
use raft_schema::table::quota::{Quota, QuotaTarget, Quotas};
use raft_schema::tables::MemoryTables;

use crate::fixture::follower::{Follower, Tree};

const PATHS: [&str; 5] = ["/a", "/a/b", "/a/b/c.txt", "/a/b/d.txt", "/e.txt"];

/// The share `Work` with [`PATHS`]. `c.txt` has two versions, and Cleo is in `group`.
struct Scene {
    tree: Tree,
    backup: MemoryTables,
    group: GroupId,
    /// The first byte of the hash of a chunk that the backup lacks.
    unreadable: Option<u8>,
    /// Set if restrictions are recovered from the audit log.
    access: Option<purged::AccessHistory>,
}

fn location(share: &str, path: &str) -> Location {
    Location { tenant: None, share: Some(share.to_owned()), path: path.to_owned() }
}

fn find(tables: &MemoryTables, share: &str, path: &str) -> Option<Chain> {
    let found = browse::select(tables, &location(share, path)).ok()?;
    plan::chain_of(tables, (found.tenant, found.share), found.item).ok()
}

fn issues(report: &Report) -> Vec<(IssueKind, &str)> {
    report.issues.iter().map(|issue| (issue.kind, issue.subject.as_str())).collect()
}

impl Scene {
    fn new() -> Self {
        let mut tree = Tree::new();
        let outer = tree.folder(None, "a");
        let inner = Some(tree.folder(Some(outer), "b"));
        let file = tree.file(inner, "c.txt", 1);
        tree.commit(tree.fixture.bob, FileDestination::Replace { file, base: None }, 2).unwrap();
        tree.file(inner, "d.txt", 3);
        tree.file(None, "e.txt", 4);
        let (backup, user) = (tree.fixture.tables.clone(), tree.fixture.cleo);
        let mut scene = Self { tree, backup, group: 0.into(), unreadable: None, access: None };
        scene.group =
            scene.admin(people::CreateGroup { name: "temps".into(), description: String::new() });
        scene.admin(people::AddToGroup { group: scene.group, user });
        scene
    }

    fn live(&self) -> &MemoryTables {
        &self.tree.fixture.tables
    }

    fn attempt(&mut self, command: impl TypedCommand) -> Outcome {
        self.tree.fixture.run(self.tree.fixture.root, command.into_command())
    }

    fn admin<C: TypedCommand>(&mut self, command: C) -> C::Output {
        C::Output::from_output(self.attempt(command).unwrap()).unwrap()
    }

    fn node<C: TypedCommand>(&mut self, command: C) -> C::Output {
        C::Output::from_output(self.tree.fixture.run_node(command.into_command()).unwrap()).unwrap()
    }

    fn item(&self, path: &str) -> ItemId {
        find(self.live(), "Work", path).unwrap().items[0].0
    }

    fn deny(&mut self, path: &str, trustee: Trustee) {
        let (target, applies_to) = (Target::Item(self.item(path)), AppliesTo::ThisAndChildren);
        let (effect, permissions) = (Effect::Deny, PermissionSet::ALL);
        self.admin(AddEntry { target, trustee, effect, permissions, applies_to });
    }

    fn purge(&mut self, path: &str) {
        self.admin(item::Purge { item: self.item(path) });
        self.release();
    }

    fn purge_share(&mut self) {
        let share = self.tree.fixture.share;
        self.admin(share::Delete { share });
        self.admin(share::Purge { share });
        self.release();
    }

    fn release(&mut self) {
        while self.node(maintenance::Release { limit: 100 }) > 0 {}
    }

    fn start(&mut self, path: &str) -> JobLease {
        let selection = browse::select(&self.backup, &location("Work", path)).unwrap();
        let start = StartRestore { snapshot: 1, backup_at: self.tree.fixture.now, selection };
        assert_eq!(self.attempt(start.clone()), Err(Refusal::RoleMissing));
        let job = self.node(start.clone());
        assert_eq!(self.node(start), job);
        JobLease { job, fence: self.node(job::Claim { job, stalled_at: None }) }
    }

    fn state(&self, lease: JobLease) -> PartialRestore {
        restores::find(self.live(), lease.job).unwrap().unwrap()
    }

    /// Applies the next action, and returns whether another follows.
    fn step(&mut self, lease: JobLease) -> Result<bool, Refusal> {
        let PartialRestore { selection, cursor, batches: number, .. } = self.state(lease);
        let (backup, tenant) = (&self.backup, selection.tenant);
        let (action, next) = if let Some(cursor) = cursor {
            plan::at(backup, &selection, cursor).unwrap()
        } else {
            let saved = plan::chain_of(backup, (tenant, selection.share), selection.item).unwrap();
            let destination = restores::destination(self.live(), tenant, &saved).unwrap();
            plan::first(backup, &selection, &destination).unwrap()
        };
        let item = cursor.filter(|_| matches!(action, Action::Item(_)));
        let origins: Vec<_> =
            item.iter().map(|it| plan::origin(backup, &selection, it.item).unwrap()).collect();
        let companions =
            cursor.map(|it| plan::companions(backup, &selection, it, &action).unwrap());
        let actions = std::iter::once(action).chain(companions.unwrap_or_default()).collect();
        let mut batch = Batch { number, actions, next, ..Batch::default() };
        if let Some(access) = &mut self.access {
            let live = &self.tree.fixture.tables;
            let gone = purged::ids(live, &selection, &origins).unwrap();
            access.record(purged::events(live, tenant, access.position).unwrap());
            let ended = access.ended_above(backup, &selection, &origins, &gone).unwrap();
            access.restrict(&selection, (&mut batch, origins.as_slice()), &gone, &ended);
            let routes =
                moved::routes(backup, access, &selection, (origins.as_slice(), &gone)).unwrap();
            moved::restrict(live, tenant, (&mut batch, origins.as_slice()), &routes).unwrap();
        }
        let missing = restores::missing(self.live(), tenant, plan::principals(&batch)).unwrap();
        let mut batch = Box::new(plan::replace_missing(backup, tenant, batch, &missing).unwrap());
        for chunks in batch.actions.iter_mut().filter_map(Action::chunks_mut) {
            chunks.retain(|chunk| Some(chunk.hash.0[0]) != self.unreadable);
            for chunk in chunks {
                *chunk = self.tree.content(chunk.hash.0[0]).chunks[0];
            }
        }
        let command = ApplyRestrictedBatch { lease, tenant, batch, origins, issues: Vec::new() }
            .into_command();
        self.tree.fixture.run_node(command.clone())?;
        assert!(self.tree.fixture.run_node(command).is_err(), "a batch is applied only once");
        Ok(next.is_some())
    }

    fn restore(&mut self, path: &str) -> Report {
        let lease = self.start(path);
        while self.step(lease).unwrap() {}
        self.tree.check();
        self.state(lease).report
    }

    /// Returns what Ann, Bob and Cleo may do.
    fn masks(&self, tables: &MemoryTables, path: &str) -> Option<[PermissionSet; 3]> {
        self.masks_in(tables, "Work", path)
    }

    fn masks_in(
        &self,
        tables: &MemoryTables,
        share: &str,
        path: &str,
    ) -> Option<[PermissionSet; 3]> {
        let (fixture, chain) = (&self.tree.fixture, find(tables, share, path)?);
        Some([fixture.ann, fixture.bob, fixture.cleo].map(|user| {
            let viewer = Viewer::of_user(tables, fixture.now, fixture.tenant, user).unwrap();
            viewer.mask(tables, &chain).unwrap()
        }))
    }

    /// Changes an ACL or a membership. Some of these commands are refused.
    fn change_access(&mut self, draw: &mut impl FnMut(usize) -> usize) {
        let (fixture, group) = (&self.tree.fixture, Principal::Group(self.group));
        let (share, expires_at) = (fixture.share, None);
        let principal =
            [Principal::User(fixture.bob), Principal::User(fixture.cleo), group][draw(3)];
        let trustee = [Trustee::Everyone, Trustee::CreatorOwner].get(draw(6)).copied();
        let trustee = trustee.unwrap_or(principal.into());
        let target =
            find(self.live(), "Work", ["/", "/a", "/a/b", PATHS[2]][draw(4)]).unwrap().target();
        let (role, effect) =
            ([Role::Reader, Role::Contributor][draw(2)], [Effect::Allow, Effect::Deny][draw(2)]);
        let applies_to = [AppliesTo::ThisOnly, AppliesTo::ChildrenOnly].get(draw(5)).copied();
        let applies_to = applies_to.unwrap_or(AppliesTo::ThisAndChildren);
        let (inherit, copy_inherited) = (draw(3) == 0, draw(3) > 0);
        let _ = match draw(8) {
            0 => self.attempt(share::AddMember { share, principal, role, expires_at }),
            1 => self.attempt(share::UpdateMember {
                share,
                principal,
                role: Some(role),
                expires_at: None,
            }),
            2 => self.attempt(share::RemoveMember { share, principal }),
            3 => {
                self.attempt(SetInheritance { target, inherit, copy_inherited, keep_caller: false })
            }
            4 => self.attempt(RemoveEntries { target, which: EntryFilter::Of(trustee, effect) }),
            _ => self.attempt(AddEntry {
                target,
                trustee,
                effect,
                permissions: role.permissions(),
                applies_to,
            }),
        };
    }
}

/// P7. Every third seed changes nothing after the backup, and must give identical permissions.
#[test]
fn restored_items_are_at_no_step_more_open_than_in_the_backup() {
    let mut restricted = 0;
    for seed in 0..90_u8 {
        let mut state = node_base::sha256(&[seed]);
        let mut draw = |below: usize| {
            state = node_base::sha256(&state.0);
            usize::from(state.0[0]) % below
        };
        let (mut scene, changes) = (Scene::new(), seed % 3 * 5);
        (0..10).for_each(|_| scene.change_access(&mut draw));
        scene.backup = scene.live().clone();
        (0..changes).for_each(|_| scene.change_access(&mut draw));
        if changes > 0 && draw(2) == 0 {
            scene.admin(people::DeleteGroup { group: scene.group });
        }
        let lost = ["/", "/a", "/a/b", PATHS[2]][draw(4)];
        if lost == "/" {
            scene.purge_share()
        } else {
            scene.purge(lost)
        }
        let lease = scene.start([lost, PATHS[2]][draw(2)]);
        let mut has_more = true;
        while has_more {
            has_more = scene.step(lease).unwrap();
            for path in PATHS.into_iter().filter(|path| path.starts_with(lost)) {
                let Some(now) = scene.masks(scene.live(), path) else { continue };
                let then = scene.masks(&scene.backup, path).unwrap();
                let gains = now.into_iter().zip(then).any(|(now, then)| now & then != now);
                assert!(!gains && (changes > 0 || now == then), "{seed} {path}: {then:?} {now:?}");
            }
        }
        scene.tree.check();
        let report = scene.state(lease).report;
        assert!(report.files > 0 && (changes > 0 || report.issues.is_empty()), "{seed} {report:?}");
        restricted += report.issues.iter().filter(|it| it.kind == IssueKind::Restricted).count();
    }
    assert!(restricted >= 5, "{restricted}");
}

#[test]
fn a_restored_item_keeps_out_its_owner_if_it_was_restricted_before_or_after_the_backup() {
    for (is_in_backup, is_purged) in [(true, true), (true, false), (false, true), (false, false)] {
        let mut scene = Scene { access: Some(purged::AccessHistory::new(0)), ..Scene::new() };
        let (bob, item) = (scene.tree.fixture.bob, scene.item("/a/b"));
        for path in ["/a/b", PATHS[3]] {
            let target = Target::Item(scene.item(path));
            scene.admin(TransferOwnership { target, new_owner: Principal::User(bob) });
        }
        scene.backup = scene.live().clone();
        let target = Target::Item(item);
        scene.admin(Restrict { target, copy_inherited: false, keep_caller: true });
        if is_in_backup {
            scene.backup = scene.live().clone();
        }
        match is_purged {
            true => scene.purge("/a/b"),
            false => scene.admin(item::Delete { item }),
        }
        scene.restore("/a/b");
        for path in ["/a/b", PATHS[3]] {
            let mask = scene.tree.fixture.mask(bob, Some(scene.item(path)));
            assert!(mask.is_empty(), "{path}: {is_in_backup}, {is_purged}");
        }
    }
}

#[test]
fn a_taken_name_gets_a_copy_that_followers_see() {
    let mut scene = Scene::new();
    let (bob, share) = (scene.tree.fixture.bob, scene.tree.fixture.share);
    scene.deny("/a/b/d.txt", Trustee::User(bob));
    scene.backup = scene.live().clone();
    let (before, mut follower) = (scene.tree.items(), Follower::new(bob, share));
    follower.catch_up(&scene.tree);
    scene.tree.fixture.pass(Duration::from_secs(60));
    for (path, copy) in [
        ("/a", "/a (restored)"),
        ("/e.txt", "/e (restored).txt"),
        ("/e.txt", "/e (restored 2).txt"),
    ] {
        let report = scene.restore(path);
        assert_eq!(report.path.as_deref(), Some(copy));
        assert_eq!(issues(&report), [(IssueKind::Renamed, path)]);
    }
    follower.catch_up(&scene.tree);
    assert_eq!((follower.known.len(), &follower.known), (9, &scene.tree.seen(bob, share)));

    let report = scene.restore("/");
    assert_eq!((report.folders, report.files, report.older_versions, report.bytes), (2, 3, 1, 14));
    let facts = |share, path| {
        let item = find(scene.live(), share, path).unwrap().items.remove(0).1;
        (item.owner, item.modified_by, item.modified_at, item.has_own_acl())
    };
    assert_eq!(PATHS.map(|it| facts("Work (restored)", it)), PATHS.map(|it| facts("Work", it)));
    assert!(before.iter().all(|item| scene.tree.items().contains(item)));
}

#[test]
fn access_follows_neither_a_raised_role_nor_a_revoked_grant() {
    let mut scene = Scene::new();
    let (share, bob, cleo) =
        (scene.tree.fixture.share, scene.tree.fixture.bob, scene.tree.fixture.cleo);
    scene.tree.fixture.join(share, cleo, Role::Reader);
    scene.backup = scene.live().clone();
    let (principal, role) = (Principal::User(cleo), Some(Role::Contributor));
    scene.admin(share::UpdateMember { share, principal, role, expires_at: None });
    scene.deny("/a", Trustee::User(bob));
    scene.purge("/a/b");
    assert_eq!(
        issues(&scene.restore("/a/b")),
        [IssueKind::Restricted, IssueKind::InheritanceStopped].map(|kind| (kind, "/a/b"))
    );
    let (all, none) = (PermissionSet::ALL, PermissionSet::NONE);
    assert_eq!(scene.masks(scene.live(), PATHS[2]), Some([all, none, Permission::Read.into()]));
    scene.admin(share::RemoveMember { share, principal });
    assert_eq!(scene.masks(scene.live(), PATHS[2]), Some([all, none, none]));
}

#[test]
fn a_deleted_group_still_denies_its_former_members() {
    for extra_members in [0, node_base::limits::ACL_ENTRIES_MAX as u128] {
        let mut scene = Scene::new();
        let (fixture, group) = (&mut scene.tree.fixture, scene.group);
        let (tenant, bob) = (fixture.tenant, fixture.bob);
        fixture.join(fixture.share, fixture.cleo, Role::Reader);
        scene.deny("/a", Trustee::Group(group));
        scene.backup = scene.live().clone();
        for user in (1..=extra_members).map(UserId::from) {
            let key = (tenant, group, user);
            table::put::<table::people::GroupMembers>(&mut scene.backup, &key, &()).unwrap();
        }
        scene.purge_share();
        scene.admin(people::DeleteGroup { group });
        scene.admin(people::DeleteUser { user: bob });
        let report = scene.restore(PATHS[2]);
        let (found, missing) = (issues(&report), IssueKind::MissingPrincipal);
        assert!(
            found.contains(&(missing, "bob@example.org")) && found.contains(&(missing, "temps"))
        );
        assert_eq!(found.contains(&(IssueKind::Closed, "/a")), extra_members > 0);
        assert_eq!(scene.restore("/e.txt").share_name.as_deref(), Some("Work"));
        let cleo = [PATHS[2], "/e.txt"].map(|path| scene.masks(scene.live(), path).unwrap()[2]);
        assert_eq!(cleo, [PermissionSet::NONE, PermissionSet::READ]);
    }
}

#[test]
fn unreadable_content_and_quotas_fail_only_their_files() {
    for (unreadable, limit, issue, restored) in [
        (Some(1), 99, (IssueKind::ContentUnreadable, "/a/b/c.txt (v1)"), (3, 0)),
        (Some(2), 99, (IssueKind::ContentUnreadable, "/a/b/c.txt"), (2, 0)),
        (None, 13, (IssueKind::Failed, "/e.txt"), (2, 1)),
    ] {
        let mut scene = Scene { unreadable, ..Scene::new() };
        scene.purge_share();
        let fixture = &mut scene.tree.fixture;
        let key = (QuotaTarget::Tenant(fixture.tenant),);
        table::put::<Quotas>(&mut fixture.tables, &key, &Quota::hard(1.into(), limit)).unwrap();
        let report = scene.restore("/");
        assert_eq!((issues(&report), report.failures), (vec![issue], 1));
        assert_eq!((report.files, report.older_versions), restored);
    }
}

/// P4 and P5.
#[test]
fn a_paged_file_is_restored_completely_or_leaves_nothing() {
    let mut scene = Scene::new();
    let (tenant, ItemId::File(file)) = (scene.tree.fixture.tenant, scene.item("/e.txt")) else {
        panic!("a file")
    };
    let mut version = table::get::<Versions>(&scene.backup, &(tenant, file, 1)).unwrap().unwrap();
    (version.size, version.content) = (128 * 8 + 9, Content::Paged(1.into()));
    table::put::<Versions>(&mut scene.backup, &(tenant, file, 1), &version).unwrap();
    for (number, byte, count) in [(0, 7, 128), (1, 8, 1)] {
        let chunk = ChunkRef { hash: node_base::Sha256([byte; 32]), size: u32::from(byte) + 1 };
        let page = ManifestPage { offset: 0, chunks: vec![Some(chunk); count] };
        table::put::<ManifestPages>(&mut scene.backup, &(tenant, 1.into(), number), &page).unwrap();
    }
    let manifests = |scene: &mut Scene| {
        scene.release();
        scene.tree.check();
        table::all::<Manifests>(scene.live(), &()).unwrap().len()
    };
    let lease = scene.start("/e.txt");
    assert!(scene.step(lease).unwrap() && scene.step(lease).unwrap());
    assert_eq!(manifests(&mut scene), 1);
    let report = JobReport::Failed { message: String::new(), is_retryable: false };
    scene.node(job::Report { lease, report });
    assert_eq!(manifests(&mut scene), 0);
    for (unreadable, count) in [(Some(7), 0), (None, 1)] {
        scene.unreadable = unreadable;
        assert_eq!((scene.restore("/e.txt").files as usize, manifests(&mut scene)), (count, count));
    }
    scene.tree.fixture.pass(Duration::from_secs(8 * 24 * 3_600));
    scene.node(maintenance::Expire { limit: 100 });
    assert_eq!(table::all::<PartialRestores>(scene.live(), &()).unwrap(), []);
}

#[test]
fn nothing_is_restored_into_a_folder_that_was_moved_meanwhile() {
    let mut scene = Scene::new();
    scene.purge("/a/b");
    let lease = scene.start("/a/b");
    assert!(scene.step(lease).unwrap() && scene.step(lease).unwrap());
    scene.admin(item::Move { item: scene.item("/a/b"), to: scene.tree.place(None), name: None });
    assert_eq!(scene.step(lease), Err(super::destination_lost()));
}

/// P7. Every third seed changes nothing after the backup, and must give identical permissions.
#[test]
fn a_copy_is_no_more_open_than_its_original_was_or_is() {
    let copies = [
        ("/", "Work (restored)", "/"),
        ("/a", "Work", "/a (restored)"),
        ("/a/b", "Work", "/a/b (restored)"),
        (PATHS[2], "Work", "/a/b/c (restored).txt"),
    ];
    let mut reduced = 0;
    for seed in 0..150_u8 {
        let mut state = node_base::sha256(&[seed]);
        let mut draw = |below: usize| {
            state = node_base::sha256(&state.0);
            usize::from(state.0[0]) % below
        };
        let (mut scene, changes) = (Scene::new(), seed % 3 * 6);
        (0..10).for_each(|_| scene.change_access(&mut draw));
        scene.backup = scene.live().clone();
        (0..changes).for_each(|_| scene.change_access(&mut draw));
        let (selected, share, copy) = copies[draw(4)];
        let report = scene.restore(selected);
        for path in PATHS.into_iter().filter(|path| path.starts_with(selected)) {
            let got =
                scene.masks_in(scene.live(), share, &path.replacen(selected, copy, 1)).unwrap();
            for tables in [&scene.backup, scene.live()] {
                let limit = scene.masks(tables, path).unwrap();
                // An owner who is a member can always change the ACL.
                let stated = !PermissionSet::from(Permission::ManagePermissions);
                let gains = got.into_iter().zip(limit).any(|(a, b)| !(a & stated & !b).is_empty());
                assert!(!gains && (changes > 0 || got == limit), "{seed} {path} {limit:?} {got:?}");
            }
        }
        assert!(changes > 0 || report.issues.len() == 1, "{seed} {report:?}");
        reduced += report.issues.iter().filter(|it| it.kind == IssueKind::AccessReduced).count();
    }
    assert!(reduced >= 10, "{reduced}");
}

#[test]
fn a_user_who_was_shut_out_in_any_way_gets_nothing_of_a_copy() {
    let cases: [fn(&mut Scene, Trustee); 4] = [
        |scene, bob| scene.deny("/e.txt", bob),
        |scene, bob| {
            scene.deny("/e.txt", bob);
            scene.attempt(item::Delete { item: scene.item("/e.txt") }).unwrap();
        },
        |scene, bob| {
            scene.deny("/a", bob);
            let ItemId::Folder(folder) = scene.item("/a") else { panic!("a folder") };
            let to = scene.tree.place(Some(folder));
            scene.admin(item::Move { item: scene.item("/e.txt"), to, name: None });
        },
        |scene, bob| {
            scene.purge("/e.txt");
            scene.tree.file(None, "e.txt", 5);
            scene.deny("/e.txt", bob);
        },
    ];
    for shut_out in cases {
        let mut scene = Scene::new();
        let bob = Trustee::User(scene.tree.fixture.bob);
        shut_out(&mut scene, bob);
        let report = scene.restore("/e.txt");
        let masks = scene.masks(scene.live(), report.path.as_deref().unwrap()).unwrap();
        assert_eq!(masks, [PermissionSet::ALL, PermissionSet::NONE, PermissionSet::NONE]);
        let reduced = report.issues.iter().rfind(|it| it.kind == IssueKind::AccessReduced);
        assert_eq!(reduced.unwrap().detail.as_deref(), Some("bob@example.org"));
    }
}

#[test]
fn a_copy_does_not_return_to_a_previous_owner() {
    let mut scene = Scene::new();
    let (target, bob) = (Target::Item(scene.item("/e.txt")), scene.tree.fixture.bob);
    scene.admin(TransferOwnership { target, new_owner: Principal::User(bob) });
    let path = scene.restore("/e.txt").path.unwrap();
    assert_eq!(find(scene.live(), "Work", &path).unwrap().items[0].1.owner, bob);
}

#[test]
fn items_in_the_trash_are_listed_found_and_restored() {
    let mut scene = Scene::new();
    let trashed = scene.item("/a");
    scene.attempt(item::Delete { item: trashed }).unwrap();
    scene.tree.folder(None, "a");
    scene.backup = scene.live().clone();
    let root = browse::list(&scene.backup, &location("Work", "/"), (0, 10)).unwrap().items;
    let root: Vec<_> = root.iter().map(|it| (it.name.as_str(), it.trashed_at.is_some())).collect();
    assert_eq!(root, [("a", false), ("e.txt", false), ("a", true)]);
    for (text, expected) in [
        ("C.T", &PATHS[2..3]),
        ("*.txt", &PATHS[2..]),
        ("b/*", &PATHS[2..4]),
        ("work/e.txt", &PATHS[4..]),
        ("/*.t*t", &PATHS[4..]),
        ("/b/c.txt", &PATHS[..0]),
    ] {
        let pattern = Pattern::new(text).unwrap();
        let keys = scan(&scene.backup, (&pattern, None), None, 10).unwrap().0;
        let found = keys.iter().filter_map(|key| describe(&scene.backup, &pattern, *key).unwrap());
        let mut paths: Vec<_> = found.map(|it| it.path).collect();
        paths.sort();
        assert_eq!(paths, expected, "{text}");
    }
    assert_eq!(scene.restore(PATHS[2]).path.as_deref(), Some(PATHS[2]));
    let report = scene.restore(&raft_meta::access::id_text(Target::Item(trashed)));
    assert_eq!((report.path.as_deref(), report.files), (Some("/a (restored)"), 2));

    for (name, text) in [("caf\u{e9}", "CAFE\u{301}"), ("u\u{308}ber", "\u{dc}b*")] {
        scene.tree.folder(None, name);
        let pattern = Pattern::new(text).unwrap();
        assert_eq!(scan(scene.live(), (&pattern, None), None, 10).unwrap().0.len(), 1, "{text}");
    }
}

#[test]
fn restored_files_have_their_comments() {
    use crate::rules::comment::tests::{add, texts};

    let mut scene = Scene::new();
    let file = |scene: &Scene, path: &str| match scene.item(path) {
        ItemId::File(file) => file,
        ItemId::Folder(_) => panic!("{path} is a folder"),
    };
    let (bob, old) = (scene.tree.fixture.bob, file(&scene, PATHS[2]));
    let first = add(&mut scene.tree, bob, (old, None), "a");
    add(&mut scene.tree, bob, (old, None), "d");
    // More than one action restores.
    let replies: Vec<_> = (0..20).map(|number| format!("reply {number}")).collect();
    for text in &replies {
        add(&mut scene.tree, bob, (old, Some(first)), text);
    }
    scene.admin(raft_schema::command::comment::DeleteComment { file: old, id: first });
    scene.backup = scene.live().clone();
    scene.purge("/a");
    let report = scene.restore("/a");
    assert_eq!((report.files, report.older_versions, report.failures), (2, 1, 0));
    let expected = [vec![String::new()], replies, vec!["d".to_owned()]].concat();
    assert_eq!(texts(&scene.tree, file(&scene, PATHS[2])), expected);
    assert_eq!(texts(&scene.tree, file(&scene, PATHS[3])), [""; 0]);
}

#[test]
fn a_restored_grant_ends_at_its_earliest_end() {
    use raft_schema::command::sharing::{Recipient, ShareWith};
    // The grant is on the restored folder or above it, and its end is in the backup or set later.
    for (path, is_saved) in [("/a/b", true), ("/a/b", false), ("/a", true), ("/a", false)] {
        let mut scene = Scene::new();
        let (target, hour) = (Target::Item(scene.item(path)), Duration::from_secs(3_600));
        let recipients = vec![Recipient::Principal(Principal::User(scene.tree.fixture.cleo))];
        let end = Some(scene.tree.fixture.now.after(hour));
        let grant = |expires_at| ShareWith {
            target,
            recipients: recipients.clone(),
            role: Role::Reader,
            message: None,
            expires_at,
        };
        scene.admin(grant(end.filter(|_| is_saved)));
        scene.backup = scene.live().clone();
        scene.admin(grant(end.filter(|_| !is_saved)));
        scene.restore("/a/b");
        let items = scene.tree.items();
        let (copy, _) = items.iter().rfind(|(_, item)| item.name.as_str() == "d.txt").unwrap();
        let fixture = &mut scene.tree.fixture;
        assert_eq!(
            fixture.mask(fixture.cleo, Some(*copy)),
            PermissionSet::READ,
            "{path} {is_saved}"
        );
        fixture.pass(hour);
        assert!(fixture.mask(fixture.cleo, Some(*copy)).is_empty(), "{path} {is_saved}");
    }
}

#[test]
fn restored_items_get_their_own_attributes() {
    use raft_schema::command::attribute::SetAttributes;
    use raft_schema::table::attribute::{AttributePatch, AttributeValue};

    let mut scene = Scene::new();
    for path in &PATHS[1..4] {
        let patch = [((*path).to_owned(), Some(AttributeValue::Boolean(true)))];
        let command = SetAttributes { item: scene.item(path), patch: AttributePatch(patch.into()) };
        scene.admin(command);
    }
    scene.backup = scene.live().clone();
    scene.purge("/a");
    // `d.txt` cannot be restored, and its attributes must not go to its folder.
    scene.unreadable = Some(3);
    scene.restore("/a");
    for (path, expected) in [("/a", ""), ("/a/b", "/a/b"), ("/a/b/c.txt", "/a/b/c.txt")] {
        let (tenant, item) = (scene.tree.fixture.tenant, scene.item(path));
        let found = raft_meta::query::attribute::of(scene.live(), tenant, item).unwrap();
        assert_eq!(found.0.into_keys().collect::<String>(), expected);
    }
}
