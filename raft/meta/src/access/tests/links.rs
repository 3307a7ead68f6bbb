//! A link on a folder ends at the restricted items below it.

use node_base::{ConnectorId, LinkId, Permission, PermissionSet, Role};
use proptest::prelude::{prop_assert, proptest};
use raft_schema::actor::{Actor, LinkVisitor};
use raft_schema::table;
use raft_schema::table::acl::{Entry, Membership, Target, Trustee};
use raft_schema::table::cluster::ActiveLevels;
use raft_schema::table::connector::{FormerTarget, FormerTargets};
use raft_schema::table::people::Principal;

use super::entry;
use super::model::{Model, NOW, Node, chain, models, share, tenant, user};
use crate::access::{FilterCache, FolderFilter, Viewer, sort};

/// Returns whether user 0's link on `root` shows an item, by every route of the evaluator.
fn shows(model: &Model, (level, is_imported): (u32, bool), root: Option<usize>, at: usize) -> bool {
    let mut tables = model.tables();
    table::put::<ActiveLevels>(&mut tables, &(), &level).unwrap();
    if is_imported {
        let former =
            FormerTarget { connector: ConnectorId::from(1), connector_name: String::new() };
        table::put::<FormerTargets>(&mut tables, &(tenant(), Target::Share(share())), &former)
            .unwrap();
    }
    let visitor = LinkVisitor {
        tenant: tenant(),
        link: LinkId::from(1),
        creator: user(0),
        root: root.map_or(Target::Share(share()), |root| Target::Item(model.id(root))),
        mask: PermissionSet::READ,
        ip: None,
        user_agent: None,
        email: None,
        name: None,
    };
    let viewer = Viewer::of_actor(&tables, NOW, Actor::Link(visitor)).unwrap();
    let (chain, mut node) = (chain(&tables, model, Some(at)), model.nodes[at].clone());
    let mask = viewer.mask(&tables, &chain).unwrap();
    assert_eq!(FilterCache::new(&viewer).mask(&tables, model.id(at)).unwrap(), Some(mask));
    if root != Some(at) {
        let filter = FolderFilter::of(&tables, &viewer, &chain.parent()).unwrap();
        let owned = usize::from(node.owner == 0);
        sort(&mut node.entries);
        let counted = filter.may_read_with(&tables, &node.entries, node.inherits).unwrap();
        assert_eq!(counted[owned], mask.contains(Permission::Read));
        if node.inherits && node.entries.is_empty() {
            assert_eq!(filter.inherited_masks()[owned], mask);
        }
    }
    mask.contains(Permission::Read)
}

/// Returns `linked/folder/file` with these ACLs. A `+` turns inheritance off, and `members` copies
/// the memberships of users 0 and 1, who are both in group 1.
fn nested(acls: [&str; 3]) -> Model {
    let copied = |who: u8| {
        let membership = Membership { share: share(), principal: Some(Principal::User(user(who))) };
        Entry { membership: Some(membership), ..entry(&format!("A u{who} - all 1")) }
    };
    let parse = |text: &str| match text {
        "" | "+" => Vec::new(),
        "members" => vec![copied(0), copied(1)],
        _ => vec![entry(text)],
    };
    let node = |at: usize| Node {
        parent: at.checked_sub(1),
        owner: 0,
        inherits: !acls[at].starts_with('+'),
        entries: acls[at].split(", ").flat_map(parse).collect(),
    };
    Model {
        owner: Principal::User(user(0)),
        is_public: false,
        members: [0, 1].map(|who| (Principal::User(user(who)), Role::Admin, None)).to_vec(),
        groups: vec![(0, 1), (1, 1)],
        admins: Vec::new(),
        root: Vec::new(),
        nodes: (0..3).map(node).collect(),
    }
}

#[test]
fn a_link_ends_at_every_local_restriction() {
    for (acls, expected) in [
        (["", "+, members", ""], [false, false]),
        (["", "+, A everyone RS", ""], [false, false]),
        (["+, A u0 RS", "+, A u0 RS", ""], [false, false]),
        (["D u1 R", "D u1 R", ""], [false, false]),
        (["", "D u1 R children", ""], [true, false]),
        (["+, A u0 RS", "D u1 W", "A u2 R"], [true, true]),
    ] {
        let model = nested(acls);
        assert_eq!([1, 2].map(|at| shows(&model, (5, false), Some(0), at)), expected, "{acls:?}");
    }
}

#[test]
fn a_link_on_an_imported_folder_ends_at_more_restricted_items() {
    // The ACLs, and whether the link shows the folder and the file.
    for (acls, expected) in [
        (["", "+, A u0 RS", ""], [false, false]),
        (["", "+, A u0 RS, A u1 R", ""], [false, false]),
        (["", "+, A g1 RS", "A everyone R"], [false, false]),
        (["", "D u1 R this", ""], [false, false]),
        (["", "D u1 R children", ""], [true, false]),
        (["", "D u1 W", "A u2 R"], [true, true]),
        (["", "+, members", ""], [false, false]),
        (["", "+, A everyone RS", ""], [true, true]),
        (["+, A g1 RS, A u2 C, A u2 R this", "+, A g1 RS", ""], [true, true]),
        (["A u2 R", "+, members", ""], [false, false]),
        (["+, D u2 R, A g1 RS"; 3], [true, true]),
        (["+, A g1 RS this"; 3], [true, true]),
        (["+, A g1 RS, A u1 R", "+, A g1 RS", "+, A u0 RS"], [true, false]),
        (["+, A g1 RS this", "A g1 RS this", "A u0 RS"], [true, false]),
        (["A u1 R, D g2 R all 1", "D g2 R", ""], [false, false]),
    ] {
        let model = nested(acls);
        assert_eq!([1, 2].map(|at| shows(&model, (5, true), Some(0), at)), expected, "{acls:?}");
        for at in [1, 2] {
            assert!(shows(&model, (5, true), Some(at), at), "{acls:?}");
            assert!(shows(&model, (4, true), Some(0), at), "{acls:?}");
        }
    }
}

proptest! {
    #[test]
    fn a_link_shows_nothing_that_a_reader_of_its_share_cannot_read(mut model in models()) {
        model.members.push((Principal::User(user(0)), Role::Admin, None));
        model.root.retain(|it| it.trustee != Trustee::CreatorOwner);
        let plain = model.nodes.len();
        model.nodes.push(Node { parent: None, owner: 0, inherits: true, entries: Vec::new() });
        let reads = |who, at| model.reference(who, at).contains(Permission::Read);
        for at in (0..plain).filter(|at| shows(&model, (5, true), None, *at)) {
            for who in (0..3).filter(|who| reads(*who, None) && reads(*who, Some(plain))) {
                prop_assert!(reads(who, Some(at)));
            }
        }
    }
}
