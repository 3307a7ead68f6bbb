//! Random tenants, built with real commands.

use node_base::{Duration, GroupId, LinkId, PermissionSet, Role, ShareId, Timestamp, UserId};
use raft_schema::chain::Chain;
use raft_schema::command::{
    Command, EntryFilter, FileDestination, ItemCommand, ParentRef, TypedCommand, item, link,
    people, permission, share, sharing,
};
use raft_schema::outcome::{CommandOutput, Outcome};
use raft_schema::table;
use raft_schema::table::acl::{Acls, AppliesTo, Effect, Target, Trustee};
use raft_schema::table::item::{ItemId, Parent};
use raft_schema::table::link::{LinkChange, LinkKind, LinkSecrets};
use raft_schema::table::people::Principal;
use raft_schema::tables::MemoryTables;

use super::super::Change;
use crate::fixture::follower::Tree;

const DAY: Duration = Duration::from_secs(86_400);
const ROLES: [Role; 3] = [Role::Reader, Role::Contributor, Role::Admin];

/// The `SplitMix64` generator.
pub(super) struct Dice(u64);

impl Dice {
    pub(super) fn below(&mut self, count: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((z ^ (z >> 31)) % count as u64) as usize
    }

    pub(super) fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == 0
    }

    pub(super) fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())]
    }
}

pub(super) struct World {
    pub(super) tree: Tree,
    pub(super) dice: Dice,
    pub(super) users: Vec<UserId>,
    /// The users who create items and are named in ACLs. The others are only in groups.
    pub(super) actors: Vec<UserId>,
    pub(super) links: Vec<LinkId>,
    /// Both shares and all items, also those in the trash.
    pub(super) targets: Vec<Target>,
    /// The times at which grants, memberships and links end. The first is in the past.
    pub(super) ends: [Timestamp; 3],
    groups: Vec<GroupId>,
    shares: [ShareId; 2],
}

impl World {
    pub(super) fn new(seed: u64) -> Self {
        let mut tree = Tree::new();
        let it = &mut tree.fixture;
        let actors = vec![it.ann, it.bob, it.cleo, it.user("dan", None), it.guest(it.ann, "gus")];
        let others = ["eve", "fay", "hal"].map(|name| it.user(name, None));
        let users = [&actors[..], &others[..], &[it.root, it.guest(it.ann, "ida")]].concat();
        let shares = [it.share, it.project(it.bob, "Other")];
        let mut world = Self {
            dice: Dice(seed),
            users,
            actors,
            links: Vec::new(),
            targets: shares.map(Target::Share).to_vec(),
            ends: [1, 3, 5].map(|days| it.now.after(DAY * days)),
            groups: Vec::new(),
            shares,
            tree,
        };
        world.add_groups();
        world.add_items();
        world.add_links();
        world.thin_out_members();
        for _ in 0..14 {
            let (_, command) = world.acl_change();
            world.try_as_root(command);
        }
        world.finish();
        world
    }

    pub(super) fn tables(&self) -> &MemoryTables {
        &self.tree.fixture.tables
    }

    pub(super) fn chain(&self, target: Target) -> Chain {
        Chain::of_target(self.tables(), self.tree.fixture.tenant, target).unwrap().unwrap()
    }

    /// Returns the shares, and the items that are not in the trash.
    pub(super) fn live(&self) -> Vec<Chain> {
        let chains = self.targets.iter().map(|target| self.chain(*target));
        chains.filter(|chain| !chain.is_trashed()).collect()
    }

    fn as_root(&mut self, command: Command) -> Outcome {
        self.tree.fixture.run(self.tree.fixture.root, command)
    }

    /// Many random commands are invalid. The coverage counts show that enough are not.
    fn try_as_root(&mut self, command: Command) {
        drop(self.as_root(command));
    }

    fn add_groups(&mut self) {
        for name in ["one", "two", "three"] {
            let create = people::CreateGroup { name: name.to_owned(), description: String::new() };
            let Ok(CommandOutput::Group(group)) = self.as_root(create.into_command()) else {
                panic!("a group")
            };
            self.groups.push(group);
            for user in self.users.clone() {
                if self.dice.one_in(3) {
                    self.try_as_root(people::AddToGroup { group, user }.into_command());
                }
            }
        }
    }

    fn place(&mut self) -> ParentRef {
        let is_folder = |it: &Target| !matches!(it, Target::Item(ItemId::File(_)));
        let folders: Vec<Target> = self.targets.iter().copied().filter(is_folder).collect();
        let target = self.dice.pick(&folders);
        let parent: Parent = match target {
            Target::Item(ItemId::Folder(id)) => Some(id),
            _ => None,
        };
        ParentRef { share: self.chain(target).share_id, parent }
    }

    /// While the items and links are created, all actors are members who may do so.
    fn add_items(&mut self) {
        let (share, principal) = (self.shares[0], Principal::User(self.tree.fixture.bob));
        self.try_as_root(share::RemoveMember { share, principal }.into_command());
        for (share, user) in self.memberships() {
            let role =
                if self.tree.viewer(user).is_guest() { Role::Contributor } else { Role::Admin };
            let principal = Principal::User(user);
            let add = share::AddMember { share, principal, role, expires_at: None };
            self.try_as_root(add.into_command());
        }
        for n in 0..12 {
            let (place, name, owner) =
                (self.place(), format!("n{n}"), self.dice.pick(&self.actors));
            let outcome = match n < 4 || self.dice.one_in(2) {
                true => self.tree.run(owner, ItemCommand::CreateFolder { place, name }),
                false => self.tree.commit(owner, FileDestination::New { place, name }, n),
            };
            let Ok(CommandOutput::Item(view) | CommandOutput::Committed { view, .. }) = outcome
            else {
                panic!("an item, not {outcome:?}")
            };
            self.targets.push(Target::Item(view.id));
        }
    }

    fn memberships(&self) -> Vec<(ShareId, UserId)> {
        self.shares.iter().flat_map(|id| self.actors.iter().map(|user| (*id, *user))).collect()
    }

    fn end(&mut self) -> Option<Timestamp> {
        self.ends.get(self.dice.below(6)).copied()
    }

    fn add_links(&mut self) {
        for n in 0..5 {
            let root = self.dice.pick(&self.targets);
            let [token, short_code] = ["token", "code"].map(|key| format!("{key}{n}"));
            let settings = LinkChange {
                expires_at: Some(self.end()),
                disabled: Some(self.dice.one_in(8)),
                ..LinkChange::default()
            };
            let create = link::Create {
                root,
                share: self.chain(root).share_id,
                kind: self.dice.pick(&[LinkKind::View, LinkKind::Download, LinkKind::Upload]),
                secrets: LinkSecrets { token, short_code, signing_key: [1; 32] },
                settings: Box::new(settings),
            };
            let creator = self.dice.pick(&self.actors[..3]);
            if let Ok(CommandOutput::Link(id)) =
                self.tree.fixture.run(creator, create.into_command())
            {
                self.links.push(id);
            }
        }
    }

    fn thin_out_members(&mut self) {
        for (share, user) in self.memberships() {
            let principal = Principal::User(user);
            let command = if self.dice.one_in(2) {
                share::RemoveMember { share, principal }.into_command()
            } else {
                let (role, expires_at) = (Some(self.dice.pick(&ROLES)), Some(self.end()));
                share::UpdateMember { share, principal, role, expires_at }.into_command()
            };
            self.try_as_root(command);
        }
        for share in self.shares {
            let enabled = self.dice.one_in(3);
            self.try_as_root(
                sharing::SetContributorSharing { share, enabled, own_file_links: None }
                    .into_command(),
            );
        }
    }

    /// Trashes, suspends and hands over a few things, and lets the first end date pass.
    fn finish(&mut self) {
        if let Target::Item(item) = self.dice.pick(&self.targets[6..])
            && self.dice.one_in(3)
        {
            self.try_as_root(item::Delete { item }.into_command());
        }
        if self.dice.one_in(3) {
            let user = self.dice.pick(&self.users[2..8]);
            self.try_as_root(people::SetSuspended { user, suspended: true }.into_command());
        }
        if self.dice.one_in(4) {
            let (target, new_owner) = (self.targets[1], Principal::Group(self.groups[0]));
            self.try_as_root(permission::TransferOwnership { target, new_owner }.into_command());
        }
        self.tree.fixture.pass(DAY * 2);
    }

    fn principal(&mut self) -> Principal {
        match self.dice.one_in(3) {
            true => Principal::Group(self.dice.pick(&self.groups)),
            false => Principal::User(self.dice.pick(&self.actors)),
        }
    }

    fn entry(&mut self, target: Target) -> Command {
        let trustee = match self.dice.below(6) {
            0 => Trustee::Everyone,
            1 => Trustee::CreatorOwner,
            _ => self.principal().into(),
        };
        let most = if self.dice.one_in(2) { 15 } else { 63 };
        let permissions = PermissionSet::from_bits(1 + self.dice.below(most) as u8).unwrap();
        let effect = if self.dice.one_in(3) { Effect::Deny } else { Effect::Allow };
        let all = AppliesTo::ThisAndChildren;
        let applies_to = self.dice.pick(&[all, all, AppliesTo::ThisOnly, AppliesTo::ChildrenOnly]);
        permission::AddEntry { target, trustee, effect, permissions, applies_to }.into_command()
    }

    fn member_change(&mut self) -> (Target, Command) {
        let (share, principal) = (self.dice.pick(&self.shares), self.principal());
        let (role, expires_at) = (self.dice.pick(&ROLES), self.end());
        let command = match self.dice.below(5) {
            0 | 1 => share::AddMember { share, principal, role, expires_at }.into_command(),
            2 => share::RemoveMember { share, principal }.into_command(),
            3 => share::UpdateMember { share, principal, role: Some(role), expires_at: None }
                .into_command(),
            _ => share::Update {
                share,
                name: None,
                description: None,
                is_public: Some(!self.chain(Target::Share(share)).share.is_public),
                settings: None,
                quota_bytes: None,
            }
            .into_command(),
        };
        (Target::Share(share), command)
    }

    fn acl_change(&mut self) -> (Target, Command) {
        let target = self.dice.pick(&self.targets);
        let entries = table::get::<Acls>(self.tables(), &(self.tree.fixture.tenant, target));
        let entries = entries.unwrap().unwrap_or_default();
        let command = match self.dice.below(10) {
            0..=2 => return self.member_change(),
            4 if self.dice.one_in(2) => permission::Restrict {
                target,
                copy_inherited: self.dice.one_in(2),
                keep_caller: self.dice.one_in(2),
            }
            .into_command(),
            3 | 4 => permission::SetInheritance {
                target,
                inherit: self.chain(target).item().is_some_and(|item| !item.inherits),
                copy_inherited: self.dice.one_in(2),
                keep_caller: self.dice.one_in(2),
            }
            .into_command(),
            5 => sharing::ShareWith {
                target,
                recipients: vec![sharing::Recipient::Principal(self.principal())],
                role: self.dice.pick(&ROLES[..2]),
                message: None,
                expires_at: Some(self.dice.pick(&self.ends)),
            }
            .into_command(),
            6 | 7 if !entries.is_empty() => {
                let which = EntryFilter::Id(entries[self.dice.below(entries.len())].id);
                permission::RemoveEntries { target, which }.into_command()
            }
            _ => self.entry(target),
        };
        (target, command)
    }

    /// Returns a random change, its target, and the command that really makes it.
    pub(super) fn change(&mut self) -> (Change, Target, Command) {
        match self.dice.pick(&self.targets) {
            target @ Target::Item(item) if self.dice.one_in(2) => {
                let to = self.place();
                let (share, folder) = (Some(to.share), to.parent);
                let command = item::Move { item, to, name: None }.into_command();
                (Change::Move { item, share, folder, name: None }, target, command)
            }
            _ => {
                let (target, command) = self.acl_change();
                (
                    Change::Permissions { target, command: Box::new(command.clone()) },
                    target,
                    command,
                )
            }
        }
    }
}
