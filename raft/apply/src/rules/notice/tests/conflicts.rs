use node_base::{ConflictId, FileId, UserId};
use raft_schema::command::sharing::RemoveGrant;
use raft_schema::command::{FileDestination, ItemCommand, NewFile};
use raft_schema::outcome::CommandOutput;
use raft_schema::table::acl::Target;
use raft_schema::table::item::ItemId;
use raft_schema::table::notice::NoticeKind;
use raft_schema::table::people::Principal;

use super::super::conflict::HOURLY_CONFLICTS_MAX;
use super::{deliver, inbox, run, scene};
use crate::fixture::Fixture;
use crate::fixture::follower::Tree;

/// The user saves against an outdated version.
fn collide(tree: &mut Tree, user: UserId, file: FileId, n: u8) -> ConflictId {
    let destination = FileDestination::Replace { file, base: Some(9.into()) };
    let file = NewFile { destination, content: tree.content(n) };
    match tree.run(user, ItemCommand::CommitFile { file }) {
        Ok(CommandOutput::Conflicted { conflict, .. }) => conflict,
        other => panic!("{other:?}"),
    }
}

/// Returns the other author and the path of each notice of a conflict, newest first.
fn notices(tree: &Tree, user: UserId) -> Vec<(Option<String>, String)> {
    let all = inbox(tree, user).into_iter();
    let own = all.filter(|notice| matches!(notice.kind, NoticeKind::Conflict { .. }));
    own.map(|notice| (notice.author, notice.web_path)).collect()
}

#[test]
fn each_author_gets_one_notice_of_a_file_while_they_can_read_it() {
    let (mut tree, _) = scene();
    let Fixture { ann, bob, cleo, .. } = tree.fixture;
    let file = tree.file(None, "plan", 1);
    let target = Target::Item(ItemId::File(file));
    tree.add_contributor(target, cleo);
    deliver(&mut tree);
    collide(&mut tree, cleo, file, 2);
    let path = format!("/conflicts/{}", collide(&mut tree, cleo, file, 3));
    assert_eq!(notices(&tree, ann), [(Some("cleo".to_owned()), path.clone())]);
    assert_eq!(notices(&tree, cleo), [(Some("ann".to_owned()), path)]);
    assert_eq!(notices(&tree, bob), []);
    assert_eq!(deliver(&mut tree).len(), 2);
    run(&mut tree, ann, RemoveGrant { target, principal: Principal::User(cleo) });
    assert_eq!(notices(&tree, cleo), []);
    tree.check();
}

#[test]
fn many_conflicts_give_few_notices_and_the_last_leads_to_the_list() {
    let (mut tree, _) = scene();
    let ann = tree.fixture.ann;
    for n in 0..30 {
        let file = tree.file(None, &format!("plan {n}"), n);
        collide(&mut tree, ann, file, 100 + n);
    }
    let shown = notices(&tree, ann);
    assert_eq!(shown.len(), HOURLY_CONFLICTS_MAX);
    assert_eq!(shown[0], (None, "/conflicts".to_owned()));
    assert_eq!(deliver(&mut tree).len(), HOURLY_CONFLICTS_MAX);
}
