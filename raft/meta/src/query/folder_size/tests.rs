//! Cached and interrupted counts against a walk over listings.

use node_base::{PermissionSet, limits};
use proptest::collection::vec;
use proptest::prelude::{ProptestConfig, proptest};
use proptest::test_runner::RngSeed;
use raft_schema::command::ParentRef;
use raft_schema::counted::Counted;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::item::{Body, ItemId};
use raft_schema::table::listing::ListingBackfill;
use raft_schema::tables::Reader;

use super::{FolderSize, SizeCache, of_folders};
use crate::access::Viewer;
use crate::fixture::follower::Tree;
use crate::query::children::{self, Listing, Sort};
use crate::query::workload::{Workload, operations};

fn walk(tables: &dyn Reader, viewer: &Viewer, place: ParentRef) -> Option<FolderSize> {
    let ParentRef { share, parent } = place;
    let (sort, include_deleted, descending) = (Sort::Name, false, false);
    let listing =
        Listing { share, parent, include_deleted, sort, descending, offset: 0, limit: 999 };
    let mut sum = FolderSize::default();
    for view in children::page(tables, viewer, &listing).ok()?.items {
        if let ItemId::Folder(id) = view.id {
            let below = walk(tables, viewer, ParentRef { share, parent: Some(id) }).unwrap();
            sum.bytes += below.bytes;
            sum.files += below.files;
            sum.folders += below.folders + 1;
        } else if let Body::File(file) = view.item.unwrap().body {
            sum.bytes += file.size;
            sum.files += 1;
        }
    }
    Some(sum)
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 10,
        rng_seed: RngSeed::Fixed(1),
        ..ProptestConfig::default()
    })]

    /// P7: one cache serves all viewers while files and permissions change.
    #[test]
    fn a_size_is_the_sum_of_what_listings_show(
        rounds in vec((vec(operations(), 1..8), 0..30u64), 30),
    ) {
        let (mut workload, cache) = (Workload::new(), SizeCache::default());
        for (operations, budget) in rounds {
            operations.into_iter().for_each(|operation| workload.run(operation));
            workload.enter(workload.tenants[0]);
            let fixture = &workload.tree.fixture;
            let mut tables = fixture.tables.clone();
            if budget % 10 == 1 {
                table::delete::<ListingBackfill>(&mut tables, &()).unwrap();
            }
            let root = Target::Share(fixture.share);
            let link = fixture.visitor(fixture.ann, root, PermissionSet::READ);
            let visitor = Viewer::of_actor(&tables, fixture.now, link).unwrap();
            let users = [fixture.root, fixture.ann, fixture.bob].map(|user| fixture.viewer(user));
            for place in workload.places() {
                let folder = place.parent.map(|id| Target::Item(ItemId::Folder(id)));
                let target = folder.unwrap_or(Target::Share(place.share));
                let count = |viewer| {
                    of_folders(&tables, viewer, &[target], &cache, budget).unwrap().remove(&target)
                };
                // Leaves an unfinished sum for the others to find.
                count(&users[0]);
                for viewer in users.iter().chain([&visitor]).rev() {
                    let size = (0..999).map(|_| count(viewer)).find(|size| *size != Some(None));
                    assert_eq!(size.unwrap().flatten(), walk(&tables, viewer, place));
                }
            }
        }
    }
}

#[test]
fn a_query_reads_few_rows_and_the_next_one_continues() {
    let (mut tree, cache) = (Tree::new(), SizeCache::default());
    let folder = tree.folder(None, "large");
    for n in 0..100 {
        tree.file(Some(folder), &n.to_string(), 1);
    }
    let root = Target::Share(tree.fixture.share);
    let count = |tree: &Tree, user| {
        let tables = Counted::new(tree.fixture.tables.clone());
        let sizes = of_folders(&tables, &tree.viewer(user), &[root], &cache, 20).unwrap();
        assert!(tables.reads.get() < 70, "{:?}", tables.reads);
        sizes[&root].map(|size| size.bytes)
    };
    let results = [(); 5].map(|()| count(&tree, tree.fixture.ann));
    assert_eq!(results, [None, None, None, None, Some(200)]);
    tree.file(None, "beside", 4);
    assert_eq!(count(&tree, tree.fixture.bob), Some(205));
}

#[test]
fn the_deepest_tree_is_counted_without_a_budget() {
    let mut tree = Tree::new();
    let bottom = (0..limits::DEPTH_MAX).fold(None, |parent, _| Some(tree.folder(parent, "d")));
    tree.file(bottom, "file", 6);
    let (root, viewer) = (Target::Share(tree.fixture.share), tree.viewer(tree.fixture.bob));
    let sizes = of_folders(&tree.fixture.tables, &viewer, &[root], &SizeCache::default(), 0);
    assert_eq!(sizes.unwrap()[&root], Some(FolderSize { bytes: 7, files: 1, folders: 128 }));
}
