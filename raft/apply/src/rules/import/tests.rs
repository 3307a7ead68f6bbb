use node_base::{Duration, FileId, PermissionSet, Role, Sha256, Timestamp, UserId, sha256};
use raft_meta::query;
use raft_schema::caller::{Caller, UserCaller};
use raft_schema::command::compliance::PutPolicy;
use raft_schema::command::import::{
    AccessChange, Attribution, DeleteJournal, ImportAccess, ImportAttributions, ImportComment,
    ImportFavorite, ImportLink, ImportLogin, ImportOutcome, ImportPassword, ImportStatus,
    ImportedComment, ImportedEntry, ImportedLink, ImportedMember, JournalStep, LinkTerms,
    RevokeImportedLink, VersionAttribution, WriteJournal,
};
use raft_schema::command::mail::{Enqueue, SetSender};
use raft_schema::command::notice::Follow;
use raft_schema::command::{
    Command, FileDestination, NewFile, TypedCommand, comment, identity, item, link, maintenance,
    people, share,
};
use raft_schema::outcome::{CommandOutput, Outcome, Refusal};
use raft_schema::table::acl::{AppliesTo, Effect, Target};
use raft_schema::table::audit::Events;
use raft_schema::table::comment::{CommentTexts, Comments, KeptTexts};
use raft_schema::table::compliance::{RetentionAction, RetentionTerms, RetentionTrigger, Subject};
use raft_schema::table::import::{ImportJournalParts, ImportJournals, VersionDates};
use raft_schema::table::item::{ItemId, Items, Versions};
use raft_schema::table::link::{LinkChange, LinkKeys, LinkKind, LinkRefusal, LinkSecrets, Links};
use raft_schema::table::mail::{Mail, MailContent};
use raft_schema::table::notice::Notices;
use raft_schema::table::people::{AdminRole, Favorites, Principal};
use raft_schema::table::{self, KeyedRow, Table};

use crate::fixture::Fixture;
use crate::fixture::follower::Tree;

const DAY: Duration = Duration::from_secs(86_400);
const TOKEN: &str = "AbCdEfGhIjKlMn0";
const LONG_AGO: Timestamp = Timestamp::from_millis(1_000_000_000_000);

/// A share of Ann's, and an operator who is no member of it.
struct Scene {
    tree: Tree,
    operator: UserId,
}

impl Scene {
    fn new() -> Self {
        let mut tree = Tree::new();
        let operator = tree.fixture.user("operator", Some(AdminRole::SuperAdmin));
        tree.fixture.allow_password(tree.fixture.ann);
        Self { tree, operator }
    }

    fn run_as(&mut self, user: UserId, command: impl TypedCommand) -> Outcome {
        let caller = UserCaller { is_importing: true, ..self.tree.fixture.caller(user) };
        self.tree.fixture.run_as(Caller::User(caller), command.into_command())
    }

    fn run(&mut self, command: impl TypedCommand) -> Outcome {
        self.run_as(self.operator, command)
    }

    fn outcome(&mut self, command: impl TypedCommand) -> (ImportStatus, Option<Sha256>) {
        match self.run(command) {
            Ok(CommandOutput::Import(ImportOutcome { status, stamp })) => (status, Some(stamp)),
            other => panic!("not imported: {other:?}"),
        }
    }

    /// Imports a file with this many versions.
    fn file(&mut self, name: &str, versions: u8) -> FileId {
        let (place, name) = (self.tree.place(None), name.to_owned());
        let (mut destination, mut id) = (FileDestination::New { place, name }, FileId::from(0));
        for n in 0..versions {
            let file = NewFile { destination, content: self.tree.content(n) };
            let output = self.run(item::CommitFile { file });
            let Ok(CommandOutput::Committed { view, .. }) = output else { panic!("{output:?}") };
            let ItemId::File(file) = view.id else { panic!("a folder") };
            (destination, id) = (FileDestination::Replace { file, base: None }, file);
        }
        id
    }

    fn rows<T: Table>(&self) -> Vec<KeyedRow<T>> {
        table::all::<T>(&self.tree.fixture.tables, &()).unwrap()
    }

    fn events(&self, action: &str) -> usize {
        self.rows::<Events>().iter().filter(|(_, event)| event.action == action).count()
    }

    fn keep_for_30_days(&mut self) {
        let terms = RetentionTerms {
            scope: vec![Subject::Tenant],
            trigger: RetentionTrigger::Modification,
            minimum_days: 30,
            retention_days: None,
            action: RetentionAction::Delete,
        };
        let (name, description) = ("Policy".to_owned(), String::new());
        self.run(PutPolicy { replaces: None, name, description, terms }).unwrap();
    }
}

fn hash(cost: u8, letter: &str) -> String {
    format!("$2y${cost:02}${}", letter.repeat(53))
}

fn link_to(file: FileId, creator: UserId, token: &str, password: Option<String>) -> ImportLink {
    let (token, short_code) = (token.to_owned(), format!("short {token}"));
    let terms = LinkTerms {
        kind: LinkKind::Download,
        password_hash: password,
        expires_at: None,
        max_downloads: None,
        name: None,
        message: None,
    };
    let secrets = LinkSecrets { token, short_code, signing_key: [1; 32] };
    let link = ImportedLink { root: Target::Item(ItemId::File(file)), creator, secrets, terms };
    ImportLink { link: Box::new(link), replaces: None }
}

fn comment_on(file: FileId, key: &str, author: UserId, text: &str) -> ImportComment {
    let (author, text, mentions) = (Some(author), text.to_owned(), Vec::new());
    let comment = ImportedComment { author, text, created_at: LONG_AGO, reply_to: None, mentions };
    ImportComment { file, key: key.to_owned(), comment: Some(Box::new(comment)), replaces: None }
}

fn attribute(file: FileId, owner: Option<UserId>, author: Option<UserId>) -> ImportAttributions {
    let item = Attribution { item: ItemId::File(file), owner, author, versions: Vec::new() };
    ImportAttributions { items: vec![item] }
}

#[test]
fn secrets_authors_and_dates_need_an_operator_and_the_rest_an_administrator() {
    let mut scene = Scene::new();
    let Fixture { ann, bob, root, share, .. } = scene.tree.fixture;
    let (file, target) = (scene.file("a", 1), Target::Share(share));
    let mut dated = attribute(file, None, None);
    dated.items[0].versions.push(VersionAttribution { number: 1, author: None, created_at: None });
    let commands: [(Command, bool); 10] = [
        (ImportPassword { user: ann, hash: hash(4, "a"), replaces: None }.into_command(), true),
        (ImportLogin { user: ann, login: Some("ann".to_owned()) }.into_command(), true),
        (dated.into_command(), true),
        (attribute(file, None, Some(bob)).into_command(), true),
        (link_to(file, ann, TOKEN, None).into_command(), true),
        (comment_on(file, "1", bob, "text").into_command(), true),
        (attribute(file, Some(bob), None).into_command(), false),
        (ImportAccess { target, change: Box::default() }.into_command(), false),
        (ImportFavorite { user: bob, target, is_favorite: true }.into_command(), false),
        (RevokeImportedLink { token: sha256(b"none") }.into_command(), false),
    ];
    for (command, needs_operator) in commands {
        let refused = Err(Refusal::RoleMissing);
        assert_eq!(scene.tree.fixture.run(ann, command.clone()), refused, "{command:?}");
        let by_administrator = scene.run_as(root, command.clone());
        assert_eq!(by_administrator == refused, needs_operator, "{by_administrator:?}");
        assert_eq!(by_administrator.is_ok(), !needs_operator, "{by_administrator:?}");
        scene.run(command.clone()).unwrap();
        let early = Fixture::at_first_level().run(root, command);
        assert!(matches!(early, Err(Refusal::LevelTooLow { needed: 6, .. })), "{early:?}");
    }
    let folder = item::CreateFolder { place: scene.tree.place(None), name: "f".to_owned() };
    assert_eq!(scene.run_as(ann, folder), Err(Refusal::RoleMissing));
    let log = format!("{:?}", scene.rows::<Events>());
    assert!(!log.contains(TOKEN) && !log.contains("$2y$"));
    for action in ["password_set", "login_set", "attributed", "link_created", "comment_written"] {
        assert_eq!(scene.events(&format!("import.{action}")), 1, "{action}");
    }
    scene.tree.check();
}

#[test]
fn a_password_follows_the_source_until_its_user_changes_it() {
    let mut scene = Scene::new();
    let user = scene.tree.fixture.ann;
    let set = |letter, replaces| ImportPassword { user, hash: hash(10, letter), replaces };
    let costly = scene.run(ImportPassword { user, hash: hash(15, "a"), replaces: None });
    assert!(matches!(costly, Err(Refusal::Invalid { .. })), "{costly:?}");
    let (status, first) = scene.outcome(set("a", None));
    assert_eq!(status, ImportStatus::Created);
    assert_eq!(scene.outcome(set("a", None)), (ImportStatus::Unchanged, first));
    assert_eq!(scene.outcome(set("b", None)).0, ImportStatus::Kept);
    let (status, second) = scene.outcome(set("b", first));
    assert_eq!(status, ImportStatus::Updated);
    let own = identity::ChangePassword { phc: "$argon2id$own".to_owned() };
    scene.tree.fixture.run(user, own.into_command()).unwrap();
    assert_eq!(scene.outcome(set("c", second)).0, ImportStatus::Kept);
    let Fixture { tables, tenant, .. } = &scene.tree.fixture;
    let stored = query::identity::password(tables, *tenant, user).unwrap().unwrap();
    assert_eq!(stored.phc, "$argon2id$own");
}

#[test]
fn a_login_names_one_user_and_ends_with_the_account() {
    let mut scene = Scene::new();
    let Fixture { tenant, bob, cleo, .. } = scene.tree.fixture;
    let set = |user, login: &str| ImportLogin { user, login: Some(login.to_owned()) };
    scene.run(set(cleo, "Dan Doe")).unwrap();
    for taken in ["dan doe", "ann@example.org"] {
        assert_eq!(scene.run(set(bob, taken)), Err(Refusal::AlreadyExists));
    }
    for invalid in ["", "a:b", "a\0b"] {
        assert!(matches!(scene.run(set(bob, invalid)), Err(Refusal::Invalid { .. })));
    }
    let found =
        query::import::user_by_address_or_login(&scene.tree.fixture.tables, tenant, "DAN doe");
    assert_eq!(found.unwrap().map(|(id, _)| id), Some(cleo));
    scene.run(people::DeleteUser { user: cleo }).unwrap();
    scene.run(set(bob, "dan doe")).unwrap();
    scene.tree.check();
}

#[test]
fn import_mode_gives_items_to_the_shares_owner_and_notifies_no_one() {
    let mut scene = Scene::new();
    let Fixture { ann, bob, cleo, share, .. } = scene.tree.fixture;
    scene.tree.fixture.run(bob, Follow { target: Target::Share(share) }.into_command()).unwrap();
    let notices = scene.rows::<Notices>();
    for n in 0..20 {
        scene.file(&n.to_string(), 2);
    }
    scene.run(item::CreateFolder { place: scene.tree.place(None), name: "f".to_owned() }).unwrap();
    assert!(scene.rows::<Items>().iter().all(|(_, item)| item.owner == ann));
    assert_eq!((scene.events("permission.overridden"), scene.events("file.created")), (2, 20));
    let (principal, role) = (Principal::User(cleo), Role::Reader);
    scene.run(share::AddMember { share, principal, role, expires_at: None }).unwrap();
    assert_eq!(scene.rows::<Notices>(), notices);
    scene.tree.fixture.pass(DAY);
    let digests = query::notice::digest::due(&scene.tree.fixture.tables, scene.tree.fixture.now);
    let follows: Vec<_> = digests.unwrap().into_iter().flat_map(|it| it.follows).collect();
    assert!(matches!(&follows[..], [follow] if follow.changes.is_empty()), "{follows:?}");
    let before = scene.events("permission.overridden");
    scene.file("later", 1);
    assert_eq!(scene.events("permission.overridden"), before + 1);
    scene.tree.check();
}

#[test]
fn an_address_in_invalid_gets_no_mail() {
    let mut fixture = Fixture::new();
    fixture.run_node(SetSender { is_configured: true }.into_command()).unwrap();
    for (to, queued) in [("ann@imported.INVALID", 0), ("ann@invalid.example.org", 1)] {
        let content = MailContent::LinkCode { code: "1".into(), link_name: None, valid_minutes: 1 };
        let enqueue = Enqueue { tenant: fixture.tenant, mail: Mail { to: to.to_owned(), content } };
        assert_eq!(fixture.run_node(enqueue.into_command()), Ok(CommandOutput::Processed(queued)));
    }
}

#[test]
fn attribution_spares_users_work_and_a_date_shortens_no_retention() {
    let mut scene = Scene::new();
    let Fixture { ann, bob, cleo, .. } = scene.tree.fixture;
    let (file, other) = (scene.file("a", 2), scene.tree.file(None, "own", 9));
    scene.tree.commit(ann, FileDestination::Replace { file, base: None }, 7).unwrap();
    scene.keep_for_30_days();
    let mut command = attribute(file, Some(bob), Some(bob));
    let version =
        |number| VersionAttribution { number, author: Some(cleo), created_at: Some(LONG_AGO) };
    command.items[0].versions = vec![version(1), version(3), version(9)];
    for id in [other, FileId::from(1)] {
        command.items.extend(attribute(id, Some(bob), Some(bob)).items);
    }
    for changed in [1, 0] {
        assert_eq!(scene.run(command.clone()), Ok(CommandOutput::Processed(changed)));
    }
    let people =
        scene.rows::<Items>().into_iter().map(|(_, it)| [it.owner, it.created_by, it.modified_by]);
    assert_eq!(Vec::from_iter(people), [[bob, bob, ann], [ann; 3]]);
    let (tables, viewer) = (&scene.tree.fixture.tables, scene.tree.viewer(ann));
    let listed = query::version::list(tables, &viewer, file, 0, 9).unwrap().items.into_iter();
    let listed = listed.map(|it| (it.version.created_by, it.version.created_at == LONG_AGO));
    assert_eq!(Vec::from_iter(listed), [(ann, false), (bob, false), (cleo, true)]);

    let deletion = scene.run(item::DeleteVersion { file, number: 1 });
    assert!(matches!(deletion, Err(Refusal::Compliance(_))), "{deletion:?}");
    scene.tree.fixture.pass(DAY * 31);
    scene.tree.fixture.run_node(maintenance::Expire { limit: 99 }.into_command()).unwrap();
    assert_eq!((scene.rows::<Versions>().len(), scene.rows::<VersionDates>().len()), (4, 1));
    scene.tree.check();
}

#[test]
fn a_link_keeps_its_token_and_follows_the_source_until_it_is_edited() {
    let mut scene = Scene::new();
    let Fixture { ann, cleo, tenant, .. } = scene.tree.fixture;
    let (file, other) = (scene.file("a", 1), scene.file("b", 1));
    for (creator, token, password) in [
        (ann, &TOKEN[1..], None),
        (ann, "fifteen/letters", None),
        (ann, TOKEN, Some(hash(15, "a"))),
        (cleo, TOKEN, None),
    ] {
        let refused = scene.run(link_to(file, creator, token, password));
        assert!(matches!(refused, Err(Refusal::Invalid { .. })), "{token}: {refused:?}");
    }
    let with = |letter, replaces| ImportLink {
        replaces,
        ..link_to(file, ann, "x", Some(hash(4, letter)))
    };
    let (status, first) = scene.outcome(with("a", None));
    assert_eq!(status, ImportStatus::Created);
    assert_eq!(scene.outcome(with("a", None)).0, ImportStatus::Unchanged);
    assert_eq!(
        scene.run(link_to(other, ann, "x", Some(hash(4, "a")))),
        Err(Refusal::AlreadyExists)
    );
    let (status, second) = scene.outcome(with("b", first));
    assert_eq!(status, ImportStatus::Updated);
    let [((_, id), _)] = scene.rows::<Links>()[..] else { panic!("not one link") };
    let change = Box::new(LinkChange { max_downloads: Some(Some(1)), ..LinkChange::default() });
    let edit = link::Update { link: id, change, signing_key: [2; 32] };
    scene.tree.fixture.run(ann, edit.into_command()).unwrap();
    assert_eq!(scene.outcome(with("c", second)).0, ImportStatus::Kept);

    // The token belongs to another tenant.
    let (key, foreign) = ((sha256(b"x"),), (7.into(), id));
    table::put::<LinkKeys>(&mut scene.tree.fixture.tables, &key, &foreign).unwrap();
    assert_eq!(scene.run(with("a", None)), Err(Refusal::AlreadyExists));
    for (link, is_revoked) in [(foreign, false), ((tenant, id), true)] {
        table::put::<LinkKeys>(&mut scene.tree.fixture.tables, &key, &link).unwrap();
        scene.run(RevokeImportedLink { token: key.0 }).unwrap();
        assert_eq!(scene.rows::<Links>()[0].1.revoked_at.is_some(), is_revoked);
    }
    assert_eq!(scene.outcome(with("a", None)).0, ImportStatus::Kept);
    scene.tree.check();
}

#[test]
fn a_link_follows_a_new_creator_and_can_be_closed_until_its_next_import() {
    let mut scene = Scene::new();
    let Fixture { ann, bob, cleo, share, .. } = scene.tree.fixture;
    let file = scene.file("a", 1);
    let (principal, role) = (Principal::User(bob), Some(Role::Admin));
    let members = vec![ImportedMember { principal, role, expires_at: None }];
    let change = Box::new(AccessChange { members, ..AccessChange::default() });
    scene.run(ImportAccess { target: Target::Share(share), change }).unwrap();
    let by = |creator, replaces| ImportLink { replaces, ..link_to(file, creator, TOKEN, None) };
    let state = |scene: &Scene| {
        let tables = &scene.tree.fixture.tables;
        let state = query::link::find(tables, Timestamp::from_millis(i64::MAX), TOKEN);
        state.unwrap().map(|state| (state.link.creator, state.blocked)).unwrap()
    };
    let (_, first) = scene.outcome(by(ann, None));
    assert!(matches!(scene.run(by(cleo, first)), Err(Refusal::Invalid { .. })));
    let (status, second) = scene.outcome(by(bob, first));
    assert_eq!((status, state(&scene)), (ImportStatus::Updated, (bob, None)));
    assert_eq!(scene.events("link.transferred"), 1);
    assert_eq!(scene.outcome(by(ann, first)).0, ImportStatus::Kept);

    let mut end = link_to(FileId::from(0), UserId::from(0), TOKEN, None);
    end.link.terms.expires_at = Some(LONG_AGO);
    for (replaces, status, blocked) in [
        (first, ImportStatus::Kept, None),
        (second, ImportStatus::Updated, Some(LinkRefusal::Expired)),
        (second, ImportStatus::Unchanged, Some(LinkRefusal::Expired)),
    ] {
        assert_eq!(scene.outcome(ImportLink { replaces, ..end.clone() }).0, status);
        assert_eq!(state(&scene), (bob, blocked));
    }
    assert_eq!(scene.outcome(by(bob, second)), (ImportStatus::Updated, second));
    assert_eq!(state(&scene), (bob, None));
    scene.tree.check();
}

#[test]
fn a_comment_is_written_once_and_its_date_shortens_no_retention() {
    let mut scene = Scene::new();
    let Fixture { ann, bob, cleo, .. } = scene.tree.fixture;
    let (file, notices) = (scene.file("a", 1), scene.rows::<Notices>());
    scene.keep_for_30_days();
    let (_, first) = scene.outcome(comment_on(file, "1", ann, "question"));
    let mut reply = comment_on(file, "2", bob, "answer");
    let content = reply.comment.as_mut().unwrap();
    (content.reply_to, content.mentions) = (Some("1".to_owned()), vec![ann, cleo]);
    let (_, second) = scene.outcome(reply.clone());
    assert_eq!(scene.outcome(reply.clone()).0, ImportStatus::Unchanged);
    let mut rows = scene.rows::<Comments>();
    rows.sort_by_key(|(_, row)| row.number);
    let [(start, _), (answer, row)] = &rows[..] else { panic!("{rows:?}") };
    assert_eq!((row.thread, row.author, row.created_at), (Some(start.2), bob, LONG_AGO));
    assert_eq!((&row.mentions[..], scene.rows::<Notices>()), (&[ann][..], notices));

    let deletion = comment::DeleteComment { file, id: answer.2 };
    scene.tree.fixture.run(bob, deletion.into_command()).unwrap();
    assert_eq!(scene.outcome(ImportComment { replaces: second, ..reply }).0, ImportStatus::Kept);
    let edit = ImportComment { replaces: first, ..comment_on(file, "1", ann, "edited") };
    let (status, edited) = scene.outcome(edit.clone());
    assert_eq!((status, &*scene.rows::<CommentTexts>()[0].1), (ImportStatus::Updated, "edited"));
    for (replaces, status) in [(first, ImportStatus::Kept), (edited, ImportStatus::Updated)] {
        let deletion = ImportComment { comment: None, replaces, ..edit.clone() };
        assert_eq!(scene.outcome(deletion).0, status);
    }
    assert_eq!((scene.rows::<Comments>().len(), scene.rows::<KeptTexts>().len()), (0, 3));
    scene.tree.check();
}

#[test]
fn access_changes_at_once_and_an_allow_entry_beats_a_denial_in_layer_1() {
    let mut scene = Scene::new();
    let Fixture { ann, bob, cleo, share, .. } = scene.tree.fixture;
    let (item, notices) = (ItemId::File(scene.file("a", 1)), scene.rows::<Notices>());
    let member =
        |user, role| ImportedMember { principal: Principal::User(user), role, expires_at: None };
    let members = |members| {
        let change = Box::new(AccessChange { members, ..AccessChange::default() });
        ImportAccess { target: Target::Share(share), change }
    };
    let favorite = ImportFavorite { user: cleo, target: Target::Item(item), is_favorite: true };
    assert!(scene.run(members(vec![member(cleo, Some(Role::Reader)), member(ann, None)])).is_err());
    assert!(scene.run(favorite.clone()).is_err());
    scene.run(members(vec![member(cleo, Some(Role::Contributor)), member(bob, None)])).unwrap();
    assert_eq!(scene.tree.fixture.mask(bob, Some(item)), PermissionSet::NONE);
    let entry = |effect, permissions, layer| ImportedEntry {
        principal: Principal::User(cleo),
        effect,
        permissions,
        applies_to: AppliesTo::ThisAndChildren,
        layer,
        expires_at: None,
    };
    let add = vec![
        entry(Effect::Deny, PermissionSet::ALL, 1),
        entry(Effect::Allow, PermissionSet::READ, 0),
    ];
    let change = Box::new(AccessChange { add, ..AccessChange::default() });
    for _ in 0..2 {
        scene.run(ImportAccess { target: Target::Item(item), change: change.clone() }).unwrap();
        scene.run(favorite.clone()).unwrap();
    }
    assert_eq!(scene.tree.fixture.mask(cleo, Some(item)), PermissionSet::READ);
    assert_eq!(scene.rows::<table::acl::Acls>()[0].1.len(), 2);
    assert_eq!((scene.rows::<Favorites>().len(), scene.rows::<Notices>()), (1, notices));
    scene.tree.check();
}

#[test]
fn a_journal_has_one_writer_and_drops_an_incomplete_change() {
    let (mut scene, id) = (Scene::new(), sha256(b"source"));
    let write =
        |writer: &str, step| WriteJournal { id, writer: writer.to_owned(), step: Box::new(step) };
    let claim = |writer| write(writer, JournalStep::Claim { name: "Old".to_owned() });
    let part = |writer, number, byte, [is_last, replaces_all]: [bool; 2]| {
        write(writer, JournalStep::Append { number, data: vec![byte], is_last, replaces_all })
    };
    let ends =
        |scene: &Scene| scene.rows::<ImportJournals>().pop().map(|it| (it.1.first, it.1.end));
    assert_eq!(scene.run_as(scene.tree.fixture.ann, claim("a")), Err(Refusal::RoleMissing));
    scene.run(claim("a")).unwrap();
    for step in [part("a", 0, 1, [true, false]), part("a", 0, 1, [true, false])] {
        scene.run(step).unwrap();
    }
    scene.run(part("a", 1, 2, [false; 2])).unwrap();
    for refused in [claim("b"), part("a", 1, 3, [true; 2]), part("a", 3, 3, [true; 2])] {
        assert!(matches!(scene.run(refused), Err(Refusal::Invalid { .. })));
    }
    assert!(scene.run(DeleteJournal { id }).is_err());

    scene.tree.fixture.pass(Duration::from_secs(60));
    scene.run(claim("b")).unwrap();
    assert!(scene.run(part("a", 1, 3, [true; 2])).is_err());
    assert_eq!(ends(&scene), Some((0, 1)));
    scene.run(part("b", 1, 4, [true; 2])).unwrap();
    assert_eq!((ends(&scene), scene.rows::<ImportJournalParts>().len()), (Some((1, 2)), 1));
    scene.run(write("b", JournalStep::Release)).unwrap();
    scene.tree.check();
    assert_eq!(scene.run(DeleteJournal { id }), Ok(CommandOutput::Processed(0)));
    assert_eq!((ends(&scene), scene.rows::<ImportJournalParts>().len()), (None, 0));
    let events = ["created", "deleted"].map(|it| scene.events(&format!("import.journal_{it}")));
    assert_eq!(events, [1, 1]);
}
