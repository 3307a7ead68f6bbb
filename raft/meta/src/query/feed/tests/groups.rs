//! What the feed of all shares reports about a hidden share after the reader's groups have changed.

use node_base::{GroupId, PermissionSet, Role};
use raft_schema::command::{
    Command, DirectoryCommand, EntryFilter, PermissionCommand, ShareCommand,
};
use raft_schema::outcome::{CommandOutput, Expired, Refusal};
use raft_schema::table;
use raft_schema::table::acl::{AppliesTo, Effect, Target, Trustee};
use raft_schema::table::change::ChangeKind;
use raft_schema::table::cluster::ActiveLevels;
use raft_schema::table::people::Principal;

use self::Step::{Add, Delete, Deny, Join, Leave, Level, Promote, Remove, Undeny};
use crate::fixture::follower::Tree;
use crate::query::Denied;
use crate::query::feed::{Since, Stream, changes};

const CREW: usize = 0;
const OTHER: usize = 1;
const EXPIRED: Result<bool, Refusal> =
    Err(Refusal::Expired(Expired::Cursor { history_replaced: false }));

/// Cleo joins or leaves a group. The other steps change the crew's access to Ann's share.
#[derive(Clone, Copy)]
enum Step {
    Join(usize),
    Leave(usize),
    Add,
    Promote,
    Remove,
    Deny,
    Undeny,
    Delete,
    Level(u32),
}

fn perform(tree: &mut Tree, groups: [GroupId; 2], step: Step) {
    let (share, user, expires_at) = (tree.fixture.share, tree.fixture.cleo, None);
    let (principal, trustee) = (Principal::Group(groups[CREW]), Trustee::Group(groups[CREW]));
    let target = Target::Share(share);
    let command = match step {
        Join(at) => Command::Directory(DirectoryCommand::AddToGroup { group: groups[at], user }),
        Leave(at) => {
            Command::Directory(DirectoryCommand::RemoveFromGroup { group: groups[at], user })
        }
        Add => {
            let role = Role::Reader;
            Command::Share(ShareCommand::AddMember { share, principal, role, expires_at })
        }
        Promote => {
            let (role, expires_at) = (Some(Role::Contributor), None);
            Command::Share(ShareCommand::UpdateMember { share, principal, role, expires_at })
        }
        Remove => Command::Share(ShareCommand::RemoveMember { share, principal }),
        Deny => Command::Permission(PermissionCommand::AddEntry {
            target,
            trustee,
            effect: Effect::Deny,
            permissions: PermissionSet::READ,
            applies_to: AppliesTo::ThisAndChildren,
        }),
        Undeny => {
            let which = EntryFilter::Of(trustee, Effect::Deny);
            Command::Permission(PermissionCommand::RemoveEntries { target, which })
        }
        Delete => Command::Directory(DirectoryCommand::DeleteGroup { group: groups[CREW] }),
        Level(level) => {
            table::put::<ActiveLevels>(&mut tree.fixture.tables, &(), &level).expect("memory");
            return;
        }
    };
    tree.fixture.run(tree.fixture.root, command).expect("an administrator may");
}

/// Takes Cleo's cursor between two series of steps. Returns whether it reports the share as lost.
fn reports_loss(before: &[Step], after: &[Step]) -> Result<bool, Refusal> {
    let mut tree = Tree::new();
    let groups = ["crew", "other"].map(|name| {
        let (name, description) = (name.to_owned(), String::new());
        let create = Command::Directory(DirectoryCommand::CreateGroup { name, description });
        let created = tree.fixture.run(tree.fixture.root, create);
        let Ok(CommandOutput::Group(group)) = created else { panic!("a group") };
        group
    });
    let poll = |tree: &Tree, since: Since<'_>| {
        let viewer = tree.viewer(tree.fixture.cleo);
        match changes(&tree.fixture.tables, &viewer, Stream::All, since, 999) {
            Ok(page) => Ok(page),
            Err(Denied::Refused(refusal)) => Err(refusal),
            Err(Denied::Failed(error)) => panic!("memory never fails: {error}"),
        }
    };
    for step in before {
        perform(&mut tree, groups, *step);
    }
    let cursor = poll(&tree, Since::Now)?.cursor;
    for step in after {
        perform(&mut tree, groups, *step);
    }
    tree.check();
    let entries = poll(&tree, Since::Cursor(&cursor))?.changes;
    assert!(entries.iter().all(|entry| entry.kind == ChangeKind::Deleted && entry.subtree));
    Ok(!entries.is_empty())
}

/// P7.
#[test]
fn unrelated_group_changes_report_nothing_and_expire_no_cursor() {
    assert_eq!(reports_loss(&[], &[Add, Join(OTHER)]), Ok(false));
    assert_eq!(reports_loss(&[], &[Join(OTHER), Add]), Ok(false));
    assert_eq!(reports_loss(&[Add], &[Promote, Join(OTHER)]), Ok(false));
    assert_eq!(reports_loss(&[Add, Join(OTHER)], &[Remove, Leave(OTHER)]), Ok(false));
    assert_eq!(reports_loss(&[Add, Remove, Join(CREW)], &[Leave(CREW), Add, Remove]), Ok(false));
    assert_eq!(reports_loss(&[Deny], &[Undeny, Join(CREW)]), Ok(false));
}

/// P2.
#[test]
fn a_share_that_was_lost_through_a_former_group_is_reported() {
    let member = [Join(CREW), Add];
    assert_eq!(reports_loss(&member, &[Remove, Leave(CREW)]), Ok(true));
    assert_eq!(reports_loss(&member, &[Remove, Delete]), Ok(true));
    assert_eq!(reports_loss(&member, &[Join(OTHER), Remove, Leave(CREW), Leave(OTHER)]), Ok(true));
}

/// P2.
#[test]
fn a_cursor_expires_if_the_former_groups_are_unknown() {
    let member = [Level(5), Join(CREW), Add];
    assert_eq!(reports_loss(&member, &[Remove, Leave(CREW)]), EXPIRED);
    assert_eq!(reports_loss(&member, &[Remove, Leave(CREW), Level(6), Add]), EXPIRED);
    assert_eq!(reports_loss(&member, &[Level(6), Remove, Leave(CREW)]), Ok(true));
    for (pairs, expected) in [(127, Ok(true)), (128, EXPIRED)] {
        let steps = [vec![Remove, Leave(CREW)], [Join(OTHER), Leave(OTHER)].repeat(pairs)].concat();
        assert_eq!(reports_loss(&member[1..], &steps), expected);
    }
}
