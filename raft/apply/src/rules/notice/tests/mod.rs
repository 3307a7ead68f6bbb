mod comments;
mod conflicts;
mod digests;

use std::collections::BTreeSet;

use node_base::{Duration, FolderId, GroupId, PermissionSet, Role, UserId};
use raft_meta::query::mail::{self, QUEUED_MAX};
use raft_meta::query::notice::mail::{ResolvedMail, resolve, subscription};
use raft_meta::query::notice::{self, NoticeFilter, NoticeView};
use raft_schema::caller::Caller;
use raft_schema::command::mail::{DeliveryResult, SetSender, Settle};
use raft_schema::command::notice::{MarkRead, QueueMail, SetPreferences, Unsubscribe};
use raft_schema::command::sharing::{
    DeclineRequest, Recipient, RemoveGrant, RequestAccess, ShareWith,
};
use raft_schema::command::{Command, ItemCommand, TypedCommand, maintenance, people};
use raft_schema::outcome::{CommandOutput, Refusal};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::item::ItemId;
use raft_schema::table::mail::{MailAllowance, MailAllowances};
use raft_schema::table::notice::{
    BULK_MAIL, Mailings, NOTICE_LIFETIME, NoticeCategory, NoticeKind, Notices, NoticesByAge,
    NoticesByAuthor, SECTION_MAX,
};
use raft_schema::table::people::Principal;

use super::{AUTHOR_SHARE, HOURLY_MAILS_MAX};
use crate::fixture::Fixture;
use crate::fixture::follower::Tree;
use crate::rules::Txn;

/// A cluster with a mail server, whose users are people, and the folder `plans` in Ann's share.
fn scene() -> (Tree, FolderId) {
    let mut tree = Tree::new();
    let Fixture { ann, bob, cleo, root, .. } = tree.fixture;
    for user in [ann, bob, cleo, root] {
        tree.fixture.allow_password(user);
    }
    on_node(&mut tree, SetSender { is_configured: true });
    let folder = tree.folder(None, "plans");
    (tree, folder)
}

const fn target(folder: FolderId) -> Target {
    Target::Item(ItemId::Folder(folder))
}

#[track_caller]
fn run(tree: &mut Tree, user: UserId, command: impl TypedCommand) -> CommandOutput {
    tree.fixture.run(user, command.into_command()).unwrap()
}

#[track_caller]
fn on_node(tree: &mut Tree, command: impl TypedCommand) -> CommandOutput {
    tree.fixture.run_node(command.into_command()).unwrap()
}

fn share(tree: &mut Tree, target: Target, with: Principal, message: &str) {
    let (recipients, message) = (vec![Recipient::Principal(with)], Some(message.to_owned()));
    let ann = tree.fixture.ann;
    run(tree, ann, ShareWith { target, recipients, role: Role::Reader, message, expires_at: None });
}

/// Sends a notice without giving access.
fn notify(tree: &mut Tree, author: UserId, to: UserId, target: Target, message: String) {
    let fixture = &mut tree.fixture;
    fixture.index += 1;
    let proposal = fixture.proposal(Caller::User(fixture.caller(author)), Command::Withdraw);
    let mut txn = Txn {
        tables: &mut fixture.tables,
        index: fixture.index,
        now: fixture.now,
        caller: &proposal.caller,
        if_revision: None,
        device: None,
        is_tool_call: false,
        seed: proposal.seed,
        ids_issued: 0,
    };
    let (permissions, message) = (PermissionSet::READ, Some(message));
    let kind = NoticeKind::Shared { permissions, message, expires_at: None };
    super::send(&mut txn, Principal::User(to), target, kind).unwrap();
}

fn group_of(tree: &mut Tree, size: usize) -> (GroupId, Vec<UserId>) {
    let root = tree.fixture.root;
    let create = people::CreateGroup { name: "Team".to_owned(), description: String::new() };
    let CommandOutput::Group(group) = run(tree, root, create) else { panic!("no group") };
    let members = (0..size).map(|number| {
        let user = tree.fixture.user(&format!("member{number}"), None);
        tree.fixture.allow_password(user);
        run(tree, root, people::AddToGroup { group, user });
        user
    });
    (group, members.collect())
}

fn rename(tree: &mut Tree, item: ItemId, name: &str) {
    let (name, client_modified_at) = (Some(name.to_owned()), None);
    let update =
        ItemCommand::Update { item, name, client_modified_at, executable: None, restore: false };
    tree.run(tree.fixture.ann, update).unwrap();
}

fn inbox(tree: &Tree, user: UserId) -> Vec<NoticeView> {
    let filter = NoticeFilter { limit: 1_000, ..NoticeFilter::default() };
    notice::page(&tree.fixture.tables, &tree.viewer(user), filter).unwrap().notices
}

fn unread(tree: &Tree, user: UserId) -> u32 {
    notice::unread(&tree.fixture.tables, &tree.viewer(user)).unwrap().count
}

/// Leaves room for this many messages of the bulk class at a time.
fn limit_bulk_mail(tree: &mut Tree, room: u32) {
    let row = MailAllowance { queued: QUEUED_MAX - room, ..MailAllowance::default() };
    let key = (tree.fixture.tenant, BULK_MAIL);
    table::put::<MailAllowances>(&mut tree.fixture.tables, &key, &row).unwrap();
}

/// Does what the leader does with waiting and queued mail, and returns the messages that it sends.
fn deliver(tree: &mut Tree) -> Vec<ResolvedMail> {
    let mut sent = Vec::new();
    loop {
        let worked = on_node(tree, QueueMail { limit: 7 });
        let queued = mail::next(&tree.fixture.tables, 50).unwrap();
        if queued.is_empty() && worked == CommandOutput::Processed(0) {
            return sent;
        }
        for (key, row) in queued {
            let notices = row.mail.content.as_notice().unwrap();
            let (tables, now) = (&tree.fixture.tables, tree.fixture.now);
            sent.extend(resolve(tables, now, row.tenant, notices).unwrap());
            on_node(tree, Settle { key, result: DeliveryResult::Sent });
        }
    }
}

#[test]
fn a_notice_has_the_present_names_and_goes_with_the_access() {
    let (mut tree, folder) = scene();
    let Fixture { ann, cleo, .. } = tree.fixture;
    share(&mut tree, target(folder), Principal::User(cleo), "<b>Look</b>");
    rename(&mut tree, ItemId::Folder(folder), "budget");
    let [notice] = &inbox(&tree, cleo)[..] else { panic!("not one notice") };
    let texts = [&notice.name, &notice.author, &notice.text].map(Option::as_deref);
    assert_eq!(texts, [Some("budget"), Some("ann"), Some("<b>Look</b>")]);
    assert_eq!(notice.web_path, format!("/open/folder/{folder}"));
    assert_eq!((unread(&tree, cleo), unread(&tree, ann)), (1, 0));

    // The first attempt fails, and access ends before the second.
    let (key, row) = mail::next(&tree.fixture.tables, 1).unwrap().remove(0);
    let notices = row.mail.content.as_notice().unwrap();
    let first = resolve(&tree.fixture.tables, tree.fixture.now, row.tenant, notices).unwrap();
    assert_eq!(first.unwrap().to, "cleo@example.org");
    on_node(&mut tree, Settle { key, result: DeliveryResult::Deferred });
    run(&mut tree, ann, RemoveGrant { target: target(folder), principal: Principal::User(cleo) });
    assert_eq!((inbox(&tree, cleo), unread(&tree, cleo), deliver(&mut tree)), (vec![], 0, vec![]));
    tree.check();
}

#[test]
fn an_administrator_without_access_and_a_suspended_user_get_nothing() {
    let (mut tree, folder) = scene();
    let Fixture { ann, bob, root, .. } = tree.fixture;
    notify(&mut tree, ann, root, target(folder), "for root".to_owned());
    assert_eq!((inbox(&tree, root), unread(&tree, root)), (vec![], 0));
    notify(&mut tree, ann, bob, target(folder), "before".to_owned());
    run(&mut tree, root, people::SetSuspended { user: bob, suspended: true });
    notify(&mut tree, ann, bob, target(folder), "during".to_owned());
    assert_eq!(deliver(&mut tree), []);
    run(&mut tree, root, people::SetSuspended { user: bob, suspended: false });
    let texts: Vec<_> = inbox(&tree, bob).into_iter().filter_map(|notice| notice.text).collect();
    assert_eq!(texts, ["before"]);
}

#[test]
fn a_request_is_shown_until_it_is_answered_and_a_refusal_names_nothing() {
    let (mut tree, folder) = scene();
    let Fixture { ann, cleo, .. } = tree.fixture;
    let target = target(folder);
    run(&mut tree, cleo, RequestAccess { target, role: Role::Contributor, message: None });
    let [request] = &inbox(&tree, ann)[..] else { panic!("not one notice") };
    assert!(request.can_edit && request.web_path.ends_with("?share=1"), "{request:?}");
    run(&mut tree, ann, DeclineRequest { target, user: cleo });
    assert_eq!(inbox(&tree, ann), []);
    let [answer] = &inbox(&tree, cleo)[..] else { panic!("not one notice") };
    assert!(matches!(answer.kind, NoticeKind::Declined { .. }), "{answer:?}");
    assert!(answer.name.is_none() && answer.author.is_none(), "{answer:?}");
    let recipients: Vec<_> = deliver(&mut tree).into_iter().map(|mail| mail.to).collect();
    assert_eq!(recipients, ["cleo@example.org"]);
}

#[test]
fn a_group_has_one_row_and_each_member_gets_one_message_despite_the_allowance() {
    let (mut tree, folder) = scene();
    let (group, members) = group_of(&mut tree, 30);
    let Fixture { ann, cleo, root, .. } = tree.fixture;
    run(&mut tree, root, people::AddToGroup { group, user: ann });
    limit_bulk_mail(&mut tree, 4);
    share(&mut tree, target(folder), Principal::Group(group), "all");
    assert_eq!(table::all::<Notices>(&tree.fixture.tables, &()).unwrap().len(), 1);
    assert_eq!(mail::totals(&tree.fixture.tables).unwrap().accepted, 0);

    on_node(&mut tree, QueueMail { limit: 100 });
    share(&mut tree, target(folder), Principal::User(cleo), "you");
    let queue = mail::next(&tree.fixture.tables, 100).unwrap();
    assert_eq!((queue.len(), queue[0].1.mail.to.as_str()), (5, "cleo@example.org"));
    let sent: Vec<_> = deliver(&mut tree).into_iter().map(|mail| mail.to).collect();
    assert_eq!((sent.len(), BTreeSet::from_iter(&sent).len()), (31, 31));
    assert_eq!(mail::totals(&tree.fixture.tables).unwrap().dropped, 0);
    assert_eq!(table::all::<Mailings>(&tree.fixture.tables, &()).unwrap(), []);

    let numbers = vec![inbox(&tree, members[0])[0].number];
    run(&mut tree, members[0], MarkRead { numbers, up_to: None });
    assert_eq!([members[0], members[1], ann].map(|user| unread(&tree, user)), [0, 1, 0]);
    run(&mut tree, root, people::DeleteGroup { group });
    assert_eq!(inbox(&tree, members[1]), []);
    tree.check();
}

#[test]
fn a_flood_is_bounded_and_displaces_only_its_authors_notices() {
    let (mut tree, folder) = scene();
    let Fixture { ann, bob, root, .. } = tree.fixture;
    notify(&mut tree, root, bob, target(folder), "important".to_owned());
    for number in 0..SECTION_MAX + AUTHOR_SHARE {
        notify(&mut tree, ann, bob, target(folder), number.to_string());
    }
    let notices = inbox(&tree, bob);
    assert_eq!(notices.len(), SECTION_MAX);
    assert_eq!(notices[SECTION_MAX - 1].text.as_deref(), Some("important"));
    assert_eq!(table::all::<NoticesByAge>(&tree.fixture.tables, &()).unwrap().len(), SECTION_MAX);
    assert_eq!(mail::totals(&tree.fixture.tables).unwrap().accepted, HOURLY_MAILS_MAX as u64 + 1);

    // A number from the future marks only what is there.
    run(&mut tree, bob, MarkRead { numbers: vec![u64::MAX], up_to: Some(u64::MAX) });
    assert_eq!(unread(&tree, bob), 0);
    for _ in 0..2 {
        notify(&mut tree, ann, bob, target(folder), "again".to_owned());
    }
    assert_eq!(unread(&tree, bob), 1);
}

#[test]
fn notices_go_with_their_author_their_recipient_and_their_age() {
    let (mut tree, folder) = scene();
    let Fixture { ann, bob, cleo, root, .. } = tree.fixture;
    let rows = |tree: &Tree| {
        let tables = &tree.fixture.tables;
        let by_author = table::all::<NoticesByAuthor>(tables, &()).unwrap().len();
        let by_age = table::all::<NoticesByAge>(tables, &()).unwrap().len();
        [table::all::<Notices>(tables, &()).unwrap().len(), by_author, by_age]
    };
    for (author, to) in [(cleo, bob), (ann, cleo), (ann, bob)] {
        notify(&mut tree, author, to, target(folder), String::new());
    }
    run(&mut tree, root, people::DeleteUser { user: cleo });
    assert_eq!(inbox(&tree, bob).len(), 1);
    on_node(&mut tree, maintenance::Release { limit: 100 });
    on_node(&mut tree, maintenance::Expire { limit: 100 });
    assert_eq!(rows(&tree), [1, 2, 2]);
    tree.check();
    tree.fixture.pass(NOTICE_LIFETIME + Duration::from_secs(1));
    assert_eq!(inbox(&tree, bob), []);
    on_node(&mut tree, maintenance::Expire { limit: 100 });
    assert_eq!(rows(&tree), [0, 0, 0]);
}

#[test]
fn an_unsubscribe_link_stops_one_kind_of_mail_while_the_address_is_the_same() {
    let (mut tree, folder) = scene();
    let Fixture { tenant, ann, bob, root, .. } = tree.fixture;
    notify(&mut tree, ann, bob, target(folder), "first".to_owned());
    let token = deliver(&mut tree).remove(0).unsubscribe_token;
    let found = subscription(&tree.fixture.tables, &token).unwrap().unwrap();
    assert_eq!((found.user, found.category), (bob, NoticeCategory::Shares));
    assert_eq!(subscription(&tree.fixture.tables, &token[2..]).unwrap(), None);

    notify(&mut tree, ann, bob, target(folder), "queued".to_owned());
    on_node(&mut tree, Unsubscribe { tenant, user: bob, categories: [found.category].into() });
    notify(&mut tree, ann, bob, target(folder), "later".to_owned());
    assert_eq!((deliver(&mut tree), unread(&tree, bob)), (vec![], 3));

    run(&mut tree, bob, SetPreferences { muted: Some(BTreeSet::new()), digest_minutes: None });
    notify(&mut tree, ann, bob, target(folder), "moved".to_owned());
    let email = Some("robert@example.org".to_owned());
    let update = people::UpdateUser { user: bob, display_name: None, email, admin_role: None };
    run(&mut tree, root, update);
    assert_eq!(deliver(&mut tree)[0].to, "robert@example.org");
    assert_eq!(subscription(&tree.fixture.tables, &token).unwrap(), None);
}

#[test]
fn an_older_cluster_has_no_notices() {
    let mut fixture = Fixture::at_first_level();
    fixture.join(fixture.share, fixture.cleo, Role::Reader);
    assert_eq!(table::all::<Notices>(&fixture.tables, &()).unwrap(), []);
    let marked = MarkRead { numbers: Vec::new(), up_to: None };
    let refused = fixture.run(fixture.cleo, marked.into_command());
    assert!(matches!(refused, Err(Refusal::LevelTooLow { .. })), "{refused:?}");
    assert_eq!(notice::unread(&fixture.tables, &fixture.viewer(fixture.cleo)).unwrap().count, 0);
}

#[test]
fn mail_that_was_never_delivered_is_reported_to_its_author() {
    for (result, days, is_reported) in [
        (DeliveryResult::Rejected, 0, true),
        (DeliveryResult::Expired, 5, true),
        (DeliveryResult::Expired, 0, false),
        (DeliveryResult::Deferred, 0, false),
        (DeliveryResult::Sent, 0, false),
    ] {
        let (mut tree, folder) = scene();
        let Fixture { ann, cleo, .. } = tree.fixture;
        share(&mut tree, target(folder), Principal::User(cleo), "Look");
        let (key, _) = mail::next(&tree.fixture.tables, 1).unwrap().remove(0);
        tree.fixture.pass(Duration::from_secs(days * 24 * 3_600));
        on_node(&mut tree, Settle { key, result });
        let kinds = Vec::from_iter(inbox(&tree, ann).into_iter().map(|notice| notice.kind));
        let report = NoticeKind::Undelivered { address: "cleo@example.org".to_owned() };
        assert_eq!(kinds, Vec::from_iter(is_reported.then_some(report)), "{result:?} {days}");
        assert_eq!(mail::totals(&tree.fixture.tables).unwrap().accepted, 1);
        tree.check();
    }
}
