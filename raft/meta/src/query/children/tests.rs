//! Cursor pages, offset pages and totals against a plain model, before, during and after the
//! backfill.

use std::cell::Cell;
use std::collections::BTreeSet;

use node_base::{FileId, NamePolicy, Permission, PermissionSet, Timestamp, UserId};
use proptest::collection::vec;
use proptest::prelude::{ProptestConfig, proptest};
use proptest::test_runner::RngSeed;
use raft_schema::backup;
use raft_schema::chain::Chain;
use raft_schema::command::{Command, FileDestination, ItemCommand, ParentRef, PermissionCommand};
use raft_schema::outcome::{Expired, Refusal};
use raft_schema::table::acl::{AppliesTo, Effect, Target, Trustee};
use raft_schema::table::item::{Body, Item, ItemId, ItemState};
use raft_schema::table::listing::{
    ChildGroups, ItemGroups, ListingBackfill, OwnedChildren, SortedChildren,
};
use raft_schema::table::{self, Table};
use raft_schema::tables::{MemoryTables, Reader, TableError, Visitor, Writer};

use super::{
    CLIENT_TIME_CHILDREN_MAX, ChildrenPage, Listing, OrderCache, Sort, collation,
    is_index_complete, natural_page, page, page_after,
};
use crate::fixture::follower::Tree;
use crate::query::workload::{Workload, operations};
use crate::query::{Denied, fsck};

fn backfill(tree: &mut Tree, limit: u32) -> u32 {
    let fixture = &mut tree.fixture;
    raft_apply::backfill_listings(&mut fixture.tables, limit).expect("memory")
}

/// Leaves the store as the first release wrote it.
fn drop_index(tables: &mut MemoryTables) {
    table::clear::<ListingBackfill>(tables).expect("memory");
    table::clear::<SortedChildren>(tables).expect("memory");
    table::clear::<ChildGroups>(tables).expect("memory");
    table::clear::<OwnedChildren>(tables).expect("memory");
    table::clear::<ItemGroups>(tables).expect("memory");
}

fn listing(ParentRef { share, parent }: ParentRef, sort: Sort, limit: u32) -> Listing {
    Listing { share, parent, include_deleted: false, sort, descending: false, offset: 0, limit }
}

fn read(
    tree: &Tree,
    user: UserId,
    listing: &Listing,
    cursor: Option<&str>,
) -> Result<ChildrenPage, Refusal> {
    let page = page_after(&tree.fixture.tables, &tree.viewer(user), listing, cursor);
    page.map_err(|denied| match denied {
        Denied::Refused(refusal) => refusal,
        Denied::Failed(error) => panic!("{error}"),
    })
}

fn ids(page: &ChildrenPage) -> Vec<ItemId> {
    page.items.iter().map(|view| view.id).collect()
}

fn add_entry(tree: &mut Tree, target: Target, trustee: Trustee, effect: Effect, to: AppliesTo) {
    let permissions = PermissionSet::READ;
    let add = PermissionCommand::AddEntry { target, trustee, effect, permissions, applies_to: to };
    tree.fixture.run(tree.fixture.ann, Command::Permission(add)).expect("the owner may");
}

/// The children that the evaluator lets the user read, asked one by one.
fn readable(tree: &Tree, user: UserId, listing: &Listing) -> BTreeSet<ItemId> {
    let (tables, viewer) = (&tree.fixture.tables, tree.viewer(user));
    let is_listed = |id: ItemId, item: &Item| {
        (item.share, item.parent) == (listing.share, listing.parent)
            && (item.state == ItemState::Live || listing.include_deleted)
            && Chain::of(tables, tree.fixture.tenant, id).expect("memory").is_some_and(|chain| {
                viewer.mask(tables, &chain).expect("memory").contains(Permission::Read)
            })
    };
    tree.items().into_iter().filter(|(id, item)| is_listed(*id, item)).map(|(id, _)| id).collect()
}

fn sort_key(sort: Sort, item: &Item) -> (i64, String) {
    let value = match (sort, &item.body) {
        (Sort::Name, _) | (Sort::Size, Body::Folder) => -1,
        (Sort::Size, Body::File(file)) => i64::try_from(file.size).expect("it is small"),
        (Sort::ModifiedAt, _) | (Sort::ClientTime, Body::Folder) => item.modified_at.millis(),
        (Sort::ClientTime, Body::File(file)) => {
            file.client_modified_at.unwrap_or(item.modified_at).millis()
        }
    };
    (value, item.name.key(NamePolicy::Portable).into())
}

fn check_listing(tree: &Tree, unindexed: &MemoryTables, user: UserId, listing: &Listing) {
    let Ok(all) = read(tree, user, &Listing { limit: 1_000, ..*listing }, None) else { return };
    let expected = readable(tree, user, listing);
    assert_eq!(ids(&all).into_iter().collect::<BTreeSet<_>>(), expected, "{listing:?}");
    assert_eq!((all.total, all.items.len()), (expected.len() as u64, expected.len()));
    let rows = all.items.iter().flat_map(|view| &view.item);
    let keys: Vec<_> = rows.map(|item| sort_key(listing.sort, item)).collect();
    assert!(keys.is_sorted_by(|a, b| if listing.descending { a >= b } else { a <= b }), "{keys:?}");

    let (mut cursor, mut seen) = (None::<String>, Vec::new());
    loop {
        let by_cursor = read(tree, user, listing, cursor.as_deref()).expect("it is readable");
        let at_offset = Listing { offset: seen.len() as u64, ..*listing };
        assert_eq!(read(tree, user, &at_offset, None).as_ref(), Ok(&by_cursor));
        let slow = page_after(unindexed, &tree.viewer(user), listing, cursor.as_deref());
        assert_eq!(slow.expect("it is readable"), by_cursor);
        assert_eq!(by_cursor.total, all.total);
        seen.extend(ids(&by_cursor));
        assert_eq!(by_cursor.next_cursor.is_some(), seen.len() < expected.len());
        cursor = by_cursor.next_cursor;
        if cursor.is_none() {
            break;
        }
    }
    assert_eq!(seen, ids(&all));
}

fn check_all(workload: &mut Workload, limit: u32) {
    let mut unindexed = workload.tree.fixture.tables.clone();
    drop_index(&mut unindexed);
    for tenant in workload.tenants {
        workload.enter(tenant);
        workload.tree.check();
        for (place, user) in
            workload.places().into_iter().flat_map(|p| tenant.users.map(|u| (p, u)))
        {
            for (sort, mode) in
                Sort::ALL.into_iter().flat_map(|sort| (0..4).map(move |n| (sort, n)))
            {
                let (descending, include_deleted) = (mode % 2 == 1, mode >= 2);
                let listing =
                    Listing { descending, include_deleted, ..listing(place, sort, limit) };
                check_listing(&workload.tree, &unindexed, user, &listing);
            }
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, ..ProptestConfig::default() })]

    #[test]
    fn cursor_pages_equal_offset_pages(
        before in vec(operations(), 0..50),
        during in vec(operations(), 0..20),
        after in vec(operations(), 0..50),
        limit in 1..4u32,
    ) {
        let mut workload = Workload::new();
        before.into_iter().for_each(|operation| workload.run(operation));
        drop_index(&mut workload.tree.fixture.tables);
        for operation in during {
            backfill(&mut workload.tree, 1);
            workload.run(operation);
        }
        check_all(&mut workload, limit);
        while backfill(&mut workload.tree, 3) == 3 {}
        assert!(is_index_complete(&workload.tree.fixture.tables).expect("memory"));
        after.into_iter().for_each(|operation| workload.run(operation));
        check_all(&mut workload, limit);
    }

    #[test]
    fn a_child_that_stays_in_place_is_listed_once_while_others_change(
        before in vec(operations(), 30..60),
        between in vec(operations(), 30),
        sort in 0..3usize,
        descending: bool,
    ) {
        let mut workload = Workload::new();
        before.into_iter().for_each(|operation| workload.run(operation));
        let tenant = workload.tenants[0];
        workload.enter(tenant);
        let Some(root) = workload.places().first().copied() else { return Ok(()) };
        let listing = Listing { descending, ..listing(root, Sort::ALL[sort], 1) };
        let mut unchanged = workload.tree.items();
        let listed = readable(&workload.tree, tenant.users[2], &listing);
        unchanged.retain(|(id, _)| listed.contains(id));
        let (mut cursor, mut seen, mut between) = (None::<String>, Vec::new(), between.into_iter());
        loop {
            let page = match read(&workload.tree, tenant.users[2], &listing, cursor.as_deref()) {
                Err(Refusal::Trashed | Refusal::NotFound(_)) => return Ok(()),
                page => page.expect("the cursor stays valid"),
            };
            seen.extend(ids(&page));
            cursor = page.next_cursor;
            if cursor.is_none() {
                break;
            }
            between.by_ref().take(2).for_each(|operation| workload.run(operation));
            workload.enter(tenant);
            let now = workload.tree.items();
            unchanged.retain(|row| now.contains(row));
        }
        for (id, _) in unchanged {
            assert_eq!(seen.iter().filter(|seen| **seen == id).count(), 1, "{id:?}");
        }
    }
}

/// Counts the rows that a query reads.
struct Counting<'a>(&'a MemoryTables, Cell<u64>);

impl Counting<'_> {
    fn count(&self) {
        self.1.set(self.1.get() + 1);
    }
}

impl Reader for Counting<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, TableError> {
        self.count();
        self.0.get(key)
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        self.0.scan(from, to, &mut |key, value| {
            self.count();
            visit(key, value)
        })
    }

    fn scan_back(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        self.0.scan_back(from, to, &mut |key, value| {
            self.count();
            visit(key, value)
        })
    }
}

/// The most rows read for any page of any order, in a folder whose files each have their own ACL.
fn most_rows_read(files: u8) -> u64 {
    let mut tree = Tree::new();
    for n in 0..files {
        let target = Target::Item(ItemId::File(tree.file(None, &format!("file {n}"), n % 7)));
        add_entry(&mut tree, target, Trustee::Everyone, Effect::Allow, AppliesTo::ThisOnly);
    }
    let (viewer, mut most) = (tree.viewer(tree.fixture.bob), 0);
    for (sort, descending) in Sort::ALL.into_iter().flat_map(|sort| [(sort, false), (sort, true)]) {
        let (listing, mut cursor) =
            (Listing { descending, ..listing(tree.place(None), sort, 10) }, None);
        for _ in 0..files / 10 {
            let tables = Counting(&tree.fixture.tables, Cell::new(0));
            let page = page_after(&tables, &viewer, &listing, cursor.as_deref()).expect("readable");
            assert_eq!((page.items.len(), page.total), (10, u64::from(files)));
            (most, cursor) = (most.max(tables.1.get()), page.next_cursor);
        }
        assert_eq!(cursor, None::<String>);
    }
    most
}

#[test]
fn a_page_reads_the_same_number_of_rows_in_a_larger_folder() {
    assert_eq!(most_rows_read(250), most_rows_read(50));
}

#[test]
fn paging_skips_long_runs_of_unreadable_children() {
    let mut tree = Tree::new();
    let (root, bob) = (Target::Share(tree.fixture.share), tree.fixture.bob);
    add_entry(&mut tree, root, Trustee::CreatorOwner, Effect::Deny, AppliesTo::ChildrenOnly);
    for n in 0..120 {
        let user = if n % 50 == 49 { tree.fixture.ann } else { bob };
        let create = ItemCommand::CreateFolder { place: tree.place(None), name: format!("{n:03}") };
        tree.run(user, create).expect("both may create");
    }
    let mut unindexed = tree.fixture.tables.clone();
    drop_index(&mut unindexed);
    for (sort, descending) in Sort::ALL.into_iter().flat_map(|sort| [(sort, false), (sort, true)]) {
        let listing = Listing { descending, ..listing(tree.place(None), sort, 1) };
        assert_eq!(read(&tree, bob, &listing, None).expect("readable").total, 2);
        check_listing(&tree, &unindexed, bob, &listing);
    }
}

#[test]
fn a_forged_foreign_or_stale_cursor_is_refused() {
    let mut tree = Tree::new();
    let folder = tree.folder(None, "a secret plan");
    tree.folder(None, "b");
    let (ann, first) = (tree.fixture.ann, listing(tree.place(None), Sort::Name, 1));
    let cursor = read(&tree, ann, &first, None).expect("readable").next_cursor.expect("two pages");
    let name_in_hex: String = "secret".bytes().map(|byte| format!("{byte:02x}")).collect();
    assert!(!cursor.contains(&name_in_hex));
    assert!(read(&tree, ann, &Listing { limit: 7, ..first }, Some(&cursor)).is_ok());

    let reason = |user, listing: &Listing, text: &str| match read(&tree, user, listing, Some(text))
    {
        Err(Refusal::Invalid { field, reason }) if field == ["cursor"] => reason.to_string(),
        other => panic!("{text}: {other:?}"),
    };
    let mut forged = vec![String::new(), "é".to_owned(), "0".repeat(9_000), format!("{cursor}00")];
    for at in 0..cursor.len() {
        let digit = if &cursor[at..=at] == "0" { "1" } else { "0" };
        forged.push(format!("{}{digit}{}", &cursor[..at], &cursor[at + 1..]));
        forged.push(cursor[..at].to_owned());
    }
    for text in forged {
        assert!(reason(ann, &first, &text).starts_with("is not a page cursor"), "{text}");
    }
    for (user, other) in [
        (tree.fixture.bob, first),
        (ann, Listing { parent: Some(folder), ..first }),
        (ann, Listing { sort: Sort::Size, ..first }),
        (ann, Listing { descending: true, ..first }),
        (ann, Listing { include_deleted: true, ..first }),
    ] {
        assert!(reason(user, &other, &cursor).starts_with("belongs to another listing"));
    }
    assert!(reason(ann, &Listing { offset: 1, ..first }, &cursor).contains("offset"));

    backup::invalidate_cursors(&mut tree.fixture.tables, tree.fixture.now).expect("memory");
    let expired = Refusal::Expired(Expired::Cursor { history_replaced: true });
    assert_eq!(read(&tree, ann, &first, Some(&cursor)), Err(expired));
}

#[test]
fn an_offset_past_the_end_gives_an_empty_last_page() {
    let mut tree = Tree::new();
    tree.folder(None, "a");
    let listing = Listing { offset: u64::MAX, ..listing(tree.place(None), Sort::Size, 5) };
    let page = page(&tree.fixture.tables, &tree.viewer(tree.fixture.ann), &listing);
    let page = page.expect("readable");
    assert_eq!((page.items.len(), page.total, page.next_cursor), (0, 1, None));
}

#[test]
fn the_consistency_check_finds_any_missing_index_row() {
    let mut tree = Tree::new();
    let target = Target::Item(ItemId::File(tree.file(None, "a", 0)));
    add_entry(&mut tree, target, Trustee::Everyone, Effect::Deny, AppliesTo::ThisOnly);
    tree.check();
    let kinds = [SortedChildren::KIND, ChildGroups::KIND, OwnedChildren::KIND, ItemGroups::KIND];
    let rows =
        tree.fixture.tables.rows().filter(|(key, _)| kinds.contains(&table::kind_of(key).unwrap()));
    let keys: Vec<&[u8]> = rows.map(|(key, _)| key).collect();
    assert_eq!(keys.len(), 5);
    for key in keys {
        let mut damaged = tree.fixture.tables.clone();
        damaged.delete(key).expect("memory");
        assert_eq!(fsck::recount(&damaged, tree.fixture.tenant).expect("memory").len(), 1);
    }
    table::delete::<ListingBackfill>(&mut tree.fixture.tables, &()).expect("memory");
    let stray = fsck::recount(&tree.fixture.tables, tree.fixture.tenant).expect("memory");
    assert_eq!(stray.len(), 5, "rows beyond the backfill are reported too");
}

fn check_natural(tree: &Tree, user: UserId, listing: &Listing, cache: &OrderCache) {
    let Ok(mut all) = read(tree, user, &Listing { limit: 1_000, ..*listing }, None) else { return };
    all.items.sort_by_cached_key(|view| {
        let (value, name) = sort_key(listing.sort, view.item.as_ref().unwrap());
        (value, collation::key(&name), name, view.id)
    });
    if listing.descending {
        all.items.reverse();
    }
    all.items.sort_by_key(|view| matches!(view.id, ItemId::File(_)));
    let (tables, viewer) = (&tree.fixture.tables, tree.viewer(user));
    let (mut cursor, mut seen) = (None::<String>, Vec::new());
    loop {
        let page = natural_page(tables, &viewer, listing, cursor.as_deref(), cache).unwrap();
        let at_offset = Listing { offset: seen.len() as u64, ..*listing };
        assert_eq!(natural_page(tables, &viewer, &at_offset, None, cache).unwrap(), page);
        assert_eq!(page.total, all.total);
        seen.extend(ids(&page));
        assert!(ids(&all).starts_with(&seen), "{listing:?}");
        cursor = page.next_cursor;
        if cursor.is_none() {
            break;
        }
    }
    assert_eq!(seen, ids(&all), "{listing:?}");
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 8,
        rng_seed: RngSeed::Fixed(1),
        ..ProptestConfig::default()
    })]

    #[test]
    fn natural_pages_equal_a_sorted_list_whatever_is_cached(
        rounds in vec((vec(operations(), 1..6), 0..30usize), 30),
    ) {
        let (mut workload, cache) = (Workload::new(), OrderCache::default());
        for (operations, mode) in rounds {
            let mut other = workload.tree.fixture.tables.clone();
            operations.into_iter().for_each(|operation| workload.run(operation));
            workload.enter(workload.tenants[0]);
            if mode % 7 == 0 {
                drop_index(&mut other);
            }
            // The second pass reads an older snapshot, as a slower request does.
            for user in [workload.tree.fixture.bob, workload.tree.fixture.root] {
                for place in workload.places() {
                    let mut listing = listing(place, Sort::ALL[mode % 3], 3);
                    (listing.descending, listing.include_deleted) = (mode % 2 == 1, mode % 5 == 0);
                    check_natural(&workload.tree, user, &listing, &cache);
                    listing.sort = Sort::ClientTime;
                    check_natural(&workload.tree, user, &listing, &cache);
                }
                std::mem::swap(&mut workload.tree.fixture.tables, &mut other);
            }
        }
    }
}

#[test]
fn a_natural_page_after_a_change_reads_no_more_rows_in_a_larger_folder() {
    let rows_read = |files: u64| {
        let (mut tree, cache) = (Tree::new(), OrderCache::default());
        let files: Vec<_> = (1..=files).map(|n| tree.file(None, &n.to_string(), 0)).collect();
        let offset = files.len() as u64 - 1;
        let last = Listing { offset, ..listing(tree.place(None), Sort::Name, 5) };
        let viewer = tree.viewer(tree.fixture.bob);
        natural_page(&tree.fixture.tables, &viewer, &last, None, &cache).unwrap();
        tree.folder(None, "z");
        let tables = Counting(&tree.fixture.tables, Cell::new(0));
        let page = natural_page(&tables, &viewer, &last, None, &cache).unwrap();
        assert_eq!(ids(&page), files.last_chunk::<2>().unwrap().map(ItemId::File));
        tables.1.get()
    };
    assert_eq!(rows_read(100), rows_read(10));
}

fn set_client_time(tree: &mut Tree, file: FileId, millis: i64) {
    let update = ItemCommand::Update {
        item: ItemId::File(file),
        name: None,
        client_modified_at: Some(Some(Timestamp::from_millis(millis))),
        executable: None,
        restore: false,
    };
    tree.run(tree.fixture.ann, update).expect("the owner may");
}

#[test]
fn files_sort_by_their_own_time_until_the_folder_is_too_large() {
    let (mut tree, cache) = (Tree::new(), OrderCache::default());
    let [a, b, c] = ["a", "b", "c"].map(|name| tree.file(None, name, 0));
    let first = listing(tree.place(None), Sort::ClientTime, 3);
    let page = |tree: &Tree, cursor: Option<&str>| {
        natural_page(&tree.fixture.tables, &tree.viewer(tree.fixture.bob), &first, cursor, &cache)
    };
    let check = |tree: &Tree, expected: [FileId; 3]| {
        assert_eq!(ids(&page(tree, None).unwrap()), expected.map(ItemId::File));
        check_natural(tree, tree.fixture.bob, &Listing { limit: 2, ..first }, &cache);
    };
    set_client_time(&mut tree, c, -5);
    check(&tree, [c, a, b]);
    set_client_time(&mut tree, b, 5);
    check(&tree, [c, b, a]);
    // New content without a time of its own does not keep the old one.
    tree.commit(tree.fixture.ann, FileDestination::Replace { file: c, base: None }, 1).unwrap();
    check(&tree, [b, a, c]);

    for n in 3..CLIENT_TIME_CHILDREN_MAX {
        tree.file(None, &n.to_string(), 0);
    }
    check(&tree, [b, a, c]);
    let cursor = page(&tree, None).unwrap().next_cursor;
    tree.file(None, "one too many", 0);
    assert_eq!(ids(&page(&tree, None).unwrap()), [a, b, c].map(ItemId::File));
    let refused = page(&tree, cursor.as_deref());
    assert!(matches!(refused, Err(Denied::Refused(Refusal::Invalid { .. }))));
}
