//! Sharing in Ann's share, where Bob is a contributor and Cleo is no member.

mod contributors;
mod emptied_groups;
mod expiry;
mod guest_names;
mod kept_ends;
mod own_end;
mod owner_limits;
mod recipients;
mod requests;

use node_base::{Duration, FolderId, PermissionSet, Role, Timestamp, UserId};
use raft_meta::query::grant::{self, Invitee, Marks};
use raft_meta::query::notice::{self, NoticeFilter};
use raft_schema::command::maintenance::Expire;
use raft_schema::command::permission::AddEntry;
use raft_schema::command::share::{AddMember, Invite, RemoveMember, UpdateMember};
use raft_schema::command::sharing::{
    ChangeGrant, Granted, Recipient, RemoveGrant, ShareWith, ShareWithLimitedRole,
};
use raft_schema::command::{TypedCommand, TypedOutput, people};
use raft_schema::format::{Format, Initial};
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::acl::{AppliesTo, Effect, Entry, Membership, Target, Trustee};
use raft_schema::table::cluster::ActiveLevels;
use raft_schema::table::item::ItemId;
use raft_schema::table::notice::NoticeKind;
use raft_schema::table::people::Principal;
use raft_schema::table::sharing::LimitedRole;

use crate::fixture::Fixture;
use crate::fixture::follower::Tree;

const HOUR: Duration = Duration::from_secs(3_600);
const NONE: PermissionSet = PermissionSet::NONE;
const READ: PermissionSet = PermissionSet::READ;
const EDIT: PermissionSet = Role::Contributor.permissions();

/// The share has `/plans/drafts/a.txt`.
struct Scene {
    tree: Tree,
    ann: UserId,
    bob: UserId,
    cleo: UserId,
    plans: FolderId,
    drafts: FolderId,
    file: ItemId,
}

fn folder(id: FolderId) -> Target {
    Target::Item(ItemId::Folder(id))
}

fn with(target: Target, user: UserId, role: Role, expires_at: Option<Timestamp>) -> ShareWith {
    let recipients = vec![Recipient::Principal(Principal::User(user))];
    ShareWith { target, recipients, role, message: None, expires_at }
}

fn entry(target: Target, trustee: Trustee, effect: Effect, permissions: PermissionSet) -> AddEntry {
    AddEntry { target, trustee, effect, permissions, applies_to: AppliesTo::ThisAndChildren }
}

impl Scene {
    fn new() -> Self {
        let mut tree = Tree::new();
        let Fixture { ann, bob, cleo, .. } = tree.fixture;
        let plans = tree.folder(None, "plans");
        let drafts = tree.folder(Some(plans), "drafts");
        let file = ItemId::File(tree.file(Some(drafts), "a.txt", 1));
        Self { tree, ann, bob, cleo, plans, drafts, file }
    }

    fn run<C: TypedCommand>(&mut self, user: UserId, command: C) -> Result<C::Output, Refusal> {
        let outcome = self.tree.fixture.run(user, command.into_command());
        outcome.map(|answer| C::Output::from_output(answer).unwrap())
    }

    /// Returns the text of the refusal.
    #[track_caller]
    fn refused(&mut self, user: UserId, command: impl TypedCommand) -> String {
        self.tree.fixture.run(user, command.into_command()).unwrap_err().to_string()
    }

    fn mask(&self, user: UserId, item: ItemId) -> PermissionSet {
        self.tree.fixture.mask(user, Some(item))
    }

    fn at_level(level: u32) -> Self {
        let mut scene = Self::new();
        table::put::<ActiveLevels>(&mut scene.tree.fixture.tables, &(), &level).unwrap();
        scene
    }

    fn in_an_hour(&self) -> Timestamp {
        self.tree.fixture.now.after(HOUR)
    }

    fn expire(&mut self) {
        self.tree.fixture.run_node(Expire { limit: 100 }.into_command()).unwrap();
        self.tree.check();
    }

    fn group_of(&mut self, user: UserId) -> Principal {
        let (root, name) = (self.tree.fixture.root, format!("group {}", self.tree.fixture.index));
        let group =
            self.run(root, people::CreateGroup { name, description: String::new() }).unwrap();
        self.run(root, people::AddToGroup { group, user }).unwrap();
        Principal::Group(group)
    }

    fn notices(&self, user: UserId) -> Vec<NoticeKind> {
        let page = notice::page(
            &self.tree.fixture.tables,
            &self.tree.viewer(user),
            NoticeFilter::default(),
        );
        page.unwrap().notices.into_iter().map(|notice| notice.kind).collect()
    }

    fn sharing(&self, user: UserId, target: Target) -> grant::Sharing {
        grant::sharing(&self.tree.fixture.tables, &self.tree.viewer(user), target).unwrap()
    }

    fn marks(&self, user: UserId, item: ItemId) -> Marks {
        let found = grant::marks(&self.tree.fixture.tables, &self.tree.viewer(user), &[item]);
        found.unwrap().first().map(|(_, marks)| *marks).unwrap_or_default()
    }

    fn invitee(&self, email: &str) -> Invitee {
        grant::invitee(&self.tree.fixture.tables, self.tree.fixture.tenant, email).unwrap()
    }
}

#[test]
fn one_command_shares_with_a_user_a_group_and_a_new_guest() {
    let mut scene = Scene::new();
    let Scene { ann, bob, cleo, plans, file, .. } = scene;
    scene.tree.fixture.allow_password(ann);
    let dan = scene.tree.fixture.user("dan", None);
    let (group, expires_at) = (scene.group_of(dan), Some(scene.in_an_hour()));
    let address = |text: &str| Recipient::Address(text.to_owned());
    let recipients = vec![
        address(" Cleo@Example.org "),
        Recipient::Principal(group),
        address("eve@example.net"),
        Recipient::Principal(Principal::User(cleo)),
    ];
    let (target, message) = (folder(plans), Some("<b>Look</b>".to_owned()));
    let share = ShareWith {
        recipients,
        message: message.clone(),
        ..with(target, cleo, Role::Contributor, expires_at)
    };
    let granted: Vec<Granted> = scene.run(ann, share).unwrap();
    assert_eq!(
        granted.iter().map(|it| (it.is_guest, it.is_new)).collect::<Vec<_>>(),
        [(false, false), (false, false), (true, true)]
    );
    let Invitee::Guest(eve) = scene.invitee("eve@example.net") else { panic!("no guest") };
    let notice = [NoticeKind::Shared { permissions: EDIT, message, expires_at }];
    for user in [cleo, dan, eve] {
        assert_eq!((scene.mask(user, file), scene.notices(user)), (EDIT, notice.to_vec()));
    }
    let Fixture { ref tables, tenant, now, .. } = scene.tree.fixture;
    let recorded = grant::of(tables, tenant, target, group).unwrap().unwrap();
    assert_eq!(recorded, grant::Grant { granted_by: ann, granted_at: now, expires_at });

    let plans = ItemId::Folder(plans);
    assert_eq!(scene.marks(ann, plans), Marks { people: true, guests: true, links: false });
    for user in [bob, cleo, eve, scene.tree.fixture.root] {
        assert_eq!(scene.marks(user, plans), Marks::default());
    }
    let listed = [ann, bob, cleo].map(|user| scene.sharing(user, target).grants.len());
    assert_eq!(listed, [5, 2, 0]);
    scene.tree.check();
}

#[test]
fn one_bad_value_refuses_the_whole_command() {
    let mut scene = Scene::new();
    let Scene { ann, bob, cleo, plans, file, .. } = scene;
    scene.tree.fixture.allow_password(ann);
    let base = with(folder(plans), cleo, Role::Reader, None);
    let to = |last: Recipient| {
        let first = Recipient::Address("eve@example.net".to_owned());
        ShareWith { recipients: vec![first, base.recipients[0].clone(), last], ..base.clone() }
    };
    let cases = [
        (to(Recipient::Address("no address".to_owned())), "recipients.2: is not a valid e-mail"),
        (to(Recipient::Principal(Principal::User(9.into()))), "recipients.2: is not a user"),
        (ShareWith { role: Role::Admin, ..to(base.recipients[0].clone()) }, "role: must be reader"),
        (ShareWith { role: Role::Owner, ..base.clone() }, "role: must be reader"),
        (ShareWith { recipients: Vec::new(), ..base.clone() }, "recipients: cannot be empty"),
        (ShareWith { recipients: vec![base.recipients[0].clone(); 101], ..base.clone() }, "100"),
        (ShareWith { message: Some("a".repeat(4_097)), ..base.clone() }, "message: must be at"),
        (ShareWith { expires_at: Some(scene.tree.fixture.now), ..base.clone() }, "in the future"),
        (with(Target::Share(scene.tree.fixture.share), ann, Role::Reader, None), "owns the share"),
    ];
    for (command, expected) in cases {
        let refusal = scene.refused(ann, command);
        assert!(refusal.contains(expected), "{refusal}");
    }
    assert_eq!(scene.run(bob, base.clone()), Err(Refusal::PermissionDenied));
    assert_eq!(scene.run(cleo, base.clone()), Err(Refusal::NotFound(ResourceKind::Folder)));
    assert_eq!(
        (scene.mask(cleo, file), scene.invitee("eve@example.net")),
        (NONE, Invitee::Unknown)
    );
    table::put::<ActiveLevels>(&mut scene.tree.fixture.tables, &(), &3).unwrap();
    assert!(matches!(scene.run(ann, base), Err(Refusal::LevelTooLow { needed: 4, .. })));
}

#[test]
fn a_grant_on_an_item_or_a_share_is_changed_and_removed() {
    let mut scene = Scene::new();
    let Scene { ann, cleo, plans, file, .. } = scene;
    let (principal, end) = (Principal::User(cleo), Some(scene.in_an_hour()));
    for target in [folder(plans), Target::Item(file), Target::Share(scene.tree.fixture.share)] {
        let change = |role, expires_at| ChangeGrant { target, principal, role, expires_at };
        let state = |scene: &Scene| {
            let grants = scene.sharing(ann, target).grants;
            let own = grants.into_iter().find(|it| it.grant.trustee == Trustee::User(cleo));
            (scene.mask(cleo, file), own.and_then(|it| it.grant.expires_at))
        };
        scene.run(ann, with(target, cleo, Role::Reader, end)).unwrap();
        scene.run(ann, change(Some(Role::Contributor), None)).unwrap();
        assert_eq!(state(&scene), (EDIT, end));
        scene.run(ann, change(None, Some(None))).unwrap();
        assert_eq!(state(&scene), (EDIT, None));
        scene.tree.check();
        scene.run(ann, RemoveGrant { target, principal }).unwrap();
        assert_eq!(state(&scene), (NONE, None));
        assert_eq!(scene.refused(ann, RemoveGrant { target, principal }), "not found");
    }
}

#[test]
fn the_released_commands_notify_and_create_guests_from_level_4() {
    for (level, notices) in [(3, 0), (4, 2)] {
        let mut scene = Scene::new();
        let Scene { ann, cleo, plans, .. } = scene;
        scene.tree.fixture.allow_password(ann);
        table::put::<ActiveLevels>(&mut scene.tree.fixture.tables, &(), &level).unwrap();
        let (share, role) = (scene.tree.fixture.share, Role::Reader);
        // Adding the same entry again is no news.
        for _ in 0..2 {
            scene.run(ann, entry(folder(plans), Trustee::User(cleo), Effect::Allow, EDIT)).unwrap();
        }
        let principal = Principal::User(cleo);
        scene.run(ann, AddMember { share, principal, role, expires_at: None }).unwrap();
        let email = "eve@example.net".to_owned();
        scene.run(ann, Invite { share, email, role, message: None, days: 1 }).unwrap();
        assert_eq!(scene.notices(cleo).len(), notices);
        assert_eq!(scene.invitee("eve@example.net") == Invitee::Unknown, level == 3);
    }
}

#[test]
fn an_entry_without_a_grant_has_the_released_bytes() {
    let member = Membership { share: 3.into(), principal: None };
    for membership in [None, Some(member)] {
        let (id, trustee, effect) = (1.into(), Trustee::Everyone, Effect::Allow);
        let (permissions, applies_to, layer) = (READ, AppliesTo::ThisOnly, 300);
        let mut entry =
            Entry { id, trustee, effect, permissions, applies_to, layer, membership, grant: None };
        let released = (id, trustee, effect, permissions, applies_to, layer, membership);
        assert_eq!(postcard::to_stdvec(&entry).unwrap(), postcard::to_stdvec(&released).unwrap());
        let (granted_at, expires_at) = (Timestamp::MIN, Some(Timestamp::MAX));
        for grant in [None, Some(grant::Grant { granted_by: 2.into(), granted_at, expires_at })] {
            entry.grant = grant;
            let bytes = Initial::<Entry>::encode(&entry).unwrap().bytes;
            assert_eq!(Initial::<Entry>::decode(&bytes).unwrap(), entry);
        }
    }
}

#[test]
fn every_change_of_a_membership_ends_a_limited_role() {
    for role in LimitedRole::ALL {
        let mut scene = Scene::new();
        let Fixture { ann, cleo, share, .. } = scene.tree.fixture;
        let (target, principal, expires_at) = (Target::Share(share), Principal::User(cleo), None);
        let recipients = vec![Recipient::Principal(principal)];
        let give = ShareWithLimitedRole { target, recipients, role, message: None, expires_at };
        let give = give.into_command();
        // Unlike `give`, this keeps the membership.
        let allow = entry(target, Trustee::User(cleo), Effect::Allow, role.permissions());
        let allow = allow.into_command();
        let add = AddMember { share, principal, role: Role::Reader, expires_at };
        let update = UpdateMember { share, principal, role: Some(Role::Reader), expires_at: None };
        let remove = || RemoveMember { share, principal }.into_command();
        for (before, user, change, expected) in [
            (&give, ann, add.into_command(), READ),
            (&allow, ann, update.into_command(), READ),
            (&allow, ann, remove(), NONE),
            (&give, ann, remove(), NONE),
            (&give, cleo, remove(), NONE),
        ] {
            scene.tree.fixture.run(ann, before.clone()).unwrap();
            scene.tree.fixture.run(user, change.clone()).unwrap();
            assert_eq!(scene.tree.fixture.mask(cleo, None), expected, "{role:?} {change:?}");
        }
        scene.tree.check();
    }
}
