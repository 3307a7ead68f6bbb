//! A seeded model of P12: a belonging works only while its whole chain of sources does.
//!
//! The model keeps its own record of each chain, and finds out whether a belonging works by using
//! it. A new kind does not compile until [`rule`], `create` and `works` cover it.

pub(crate) mod creation;
mod departure;
mod partner;

use std::collections::{BTreeMap, BTreeSet};

use node_base::{Duration, LEVELS, Sha256, TenantId, UserId, feature, sha256};
use raft_meta::query::link::LinkState;
use raft_meta::query::source::{self, Undecided};
use raft_meta::query::{self, belonging};
use raft_schema::caller::{Caller, Scopes, UserCaller};
use raft_schema::command::identity::ChangePassword;
use raft_schema::command::people::DecideBelongings;
use raft_schema::command::{TypedCommand, TypedOutput, cluster, connector, share};
use raft_schema::table;
use raft_schema::table::belonging::{Belonging, Sponsors};
use raft_schema::table::cluster::ActiveLevels;
use raft_schema::table::connector::RunMode;

use self::departure::{ROUTES, Route};
use crate::fixture::Fixture;

const SEEDS: usize = 8 * ROUTES.len();
const DEPTH_MAX: usize = 4;
const EVENTS: usize = 8;
const ISSUER: &str = "https://id.example.org";
const PHC: &str = "$argon2id$x";

/// What happens to a belonging when one of its sources leaves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Rule {
    /// It pauses, and an off-boarding ends it.
    Secret,
    /// It pauses, and stays listed after an off-boarding.
    Integration,
    /// It pauses, and an off-boarding either hands it over or ends it.
    Link,
    /// It keeps working, and an off-boarding names it.
    Named,
    /// It depends on its own account only.
    Own,
}

fn rule(belonging: Belonging) -> Rule {
    match belonging {
        Belonging::Credential(..)
        | Belonging::Password(_)
        | Belonging::SetupLink(_)
        | Belonging::Invitation(..)
        | Belonging::JoinToken(_) => Rule::Secret,
        Belonging::Webhook(_) | Belonging::Connector(_) | Belonging::EmbeddingProvider(_) => {
            Rule::Integration
        }
        Belonging::Link(_) => Rule::Link,
        Belonging::Account(_)
        | Belonging::ServiceAccount(_)
        | Belonging::IdentityProvider
        | Belonging::DirectorySync
        | Belonging::MailServer
        | Belonging::BackupSchedule
        | Belonging::Guest(_)
        | Belonging::GuestAccess(_)
        | Belonging::TenantDeletion
        | Belonging::RetentionPolicy(_)
        | Belonging::CorsOrigins => Rule::Named,
        Belonging::Device(_) => Rule::Own,
    }
}

/// Returns one value of each kind, with ids of zero.
fn kinds() -> Vec<Belonging> {
    let decode = |variant: u8| {
        let bytes = [&[variant][..], &[0; 64]].concat();
        postcard::take_from_bytes::<Belonging>(&bytes).ok().map(|(kind, _)| kind)
    };
    let kinds: Vec<_> = (0..100).map_while(decode).collect();
    assert!(kinds.contains(&Belonging::CorsOrigins), "{kinds:?}");
    kinds
}

/// A way to act: a sign-in, a password, a key or an app password.
#[derive(Debug, Clone)]
struct Agent {
    caller: UserCaller,
    /// The sources of whatever it creates, including its own user.
    chain: BTreeSet<UserId>,
    /// How many creations lead to it.
    depth: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Live,
    /// Stopped by an off-boarding until an administrator decides.
    Disabled,
    Ended,
}

#[derive(Debug, Clone)]
struct Item {
    tenant: TenantId,
    belonging: Belonging,
    sources: BTreeSet<UserId>,
    /// The account that it acts as or admits. It never works while that account is inactive.
    holder: Option<UserCaller>,
    depth: usize,
    state: State,
}

struct Model {
    fixture: Fixture,
    level: u32,
    seed: usize,
    draws: usize,
    /// Each tenant's super administrator, who never leaves.
    deciders: BTreeMap<TenantId, UserCaller>,
    agents: Vec<Agent>,
    items: Vec<Item>,
    departed: BTreeMap<UserId, (TenantId, Route)>,
    /// What has happened since the creations, for the message of a failure.
    events: Vec<String>,
}

fn signed_in(tenant: TenantId, user: UserId) -> UserCaller {
    UserCaller::new(tenant, user, Scopes::ALL)
}

fn setup_digest(user: UserId) -> Sha256 {
    sha256(&user.to_bytes())
}

impl Model {
    fn below(&mut self, bound: usize) -> usize {
        self.draws += 1;
        let bytes = sha256(format!("{} {}", self.seed, self.draws).as_bytes()).0;
        usize::from(u16::from_le_bytes([bytes[0], bytes[1]])) % bound
    }

    fn pick<T>(&mut self, mut choices: Vec<T>) -> Option<T> {
        (!choices.is_empty()).then(|| choices.swap_remove(self.below(choices.len())))
    }

    /// Runs a command that must succeed, as a user or else as the node.
    #[track_caller]
    fn run<C: TypedCommand>(&mut self, by: Option<&UserCaller>, command: C) -> C::Output {
        match self.attempt(by, command) {
            Ok(output) => output,
            Err(error) => panic!("seed {}: {error} after {:#?}", self.seed, self.events),
        }
    }

    fn attempt<C: TypedCommand>(
        &mut self,
        by: Option<&UserCaller>,
        command: C,
    ) -> Result<C::Output, String> {
        let outcome = match by {
            Some(by) => self.fixture.run_as(Caller::User(by.clone()), command.into_command()),
            None => self.fixture.run_node(command.into_command()),
        };
        outcome.map(|it| C::Output::from_output(it).unwrap()).map_err(|it| format!("{it:?}"))
    }

    /// Runs a command and discards its effects.
    fn probe<C: TypedCommand>(&mut self, by: Option<&UserCaller>, command: C) -> Option<C::Output> {
        let before = self.fixture.tables.clone();
        let output = self.attempt(by, command).ok();
        self.fixture.tables = before;
        output
    }

    fn exists(&self, item: &Item) -> bool {
        let Fixture { tables, now, .. } = &self.fixture;
        belonging::describe(tables, *now, item.tenant, item.belonging).unwrap().is_some()
    }

    /// Uses a belonging.
    fn works(&mut self, item: &Item) -> bool {
        let (tables, now, tenant) = (&self.fixture.tables, self.fixture.now, item.tenant);
        let holder = item.holder.as_ref();
        match item.belonging {
            Belonging::Device(_) | Belonging::Password(_) | Belonging::Credential(..) => {
                let actor = raft_schema::Actor::User(holder.unwrap().clone());
                query::people::admit_actor(tables, now, &actor).unwrap().is_ok()
            }
            Belonging::SetupLink(user) => {
                let (account, digest) = ((tenant, user), setup_digest(user));
                query::account_code::open_link(tables, now, account, digest).unwrap().is_some()
            }
            Belonging::Invitation(_, invitation) => {
                self.probe(holder, share::AnswerInvitation { invitation, accept: true }).is_some()
            }
            Belonging::JoinToken(secret) => {
                let (address, zone) = ("192.0.2.9:7000".to_owned(), "a".to_owned());
                let join = cluster::Join { nonce: 9, secret, wish: None, address, zone };
                matches!(self.probe(None, join), Some(Ok(_)))
            }
            Belonging::Link(id) => {
                let state = LinkState::read(tables, now, (tenant, id)).unwrap();
                state.is_some_and(|state| state.refusal().is_none())
            }
            Belonging::Webhook(id) => {
                let round = query::webhook::next_round(tables, (tenant, id), now).unwrap();
                round.is_some()
            }
            Belonging::Connector(id) => {
                let mode = RunMode::Scheduled;
                self.probe(None, connector::StartRun { tenant, id, mode }).is_some()
            }
            Belonging::EmbeddingProvider(id) => {
                let plan = query::vectorization::plan(tables, tenant).unwrap();
                plan.is_some_and(|plan| plan.providers.contains_key(&id))
            }
            Belonging::Account(_)
            | Belonging::ServiceAccount(_)
            | Belonging::IdentityProvider
            | Belonging::DirectorySync
            | Belonging::MailServer
            | Belonging::BackupSchedule
            | Belonging::Guest(_)
            | Belonging::GuestAccess(_)
            | Belonging::TenantDeletion
            | Belonging::RetentionPolicy(_)
            | Belonging::CorsOrigins => {
                self.exists(item) && !source::is_paused(tables, tenant, item.belonging).unwrap()
            }
        }
    }

    fn undecided(&self, tenant: TenantId) -> Vec<Undecided> {
        source::undecided(&self.fixture.tables, self.fixture.now, tenant).unwrap()
    }

    fn has_active_holder(&self, item: &Item) -> bool {
        item.holder.as_ref().is_none_or(|holder| !self.departed.contains_key(&holder.user))
    }

    fn has_lost_source(&self, item: &Item) -> bool {
        item.sources.iter().any(|source| self.departed.contains_key(source))
    }

    fn should_be_paused(&self, item: &Item) -> bool {
        match (item.state, rule(item.belonging)) {
            (State::Ended, _) | (_, Rule::Named | Rule::Own) => false,
            (State::Disabled, _) => true,
            (State::Live, _) => self.has_lost_source(item),
        }
    }

    /// Compares every belonging with the model.
    fn check(&mut self) {
        let lists: BTreeMap<_, _> =
            self.deciders.keys().map(|tenant| (*tenant, self.undecided(*tenant))).collect();
        for item in self.items.clone() {
            let (is_paused, is_held) =
                (self.should_be_paused(&item), self.has_active_holder(&item));
            let works = self.works(&item);
            let context = || format!("seed {}: {item:?} after {:#?}", self.seed, self.events);
            let should_work = is_held && !is_paused && item.state == State::Live;
            assert_eq!(works, should_work, "whether it works, {}", context());
            // An ended integration is only disabled, and is listed again if another source leaves.
            if item.state == State::Ended && rule(item.belonging) == Rule::Integration {
                continue;
            }
            let mut listed = lists[&item.tenant].iter();
            let is_listed = listed.any(|it| it.belonging == item.belonging && it.is_paused);
            assert!(!is_held || is_listed == is_paused, "listed: {is_listed}, {}", context());
        }
    }

    /// Adopts or ends a listed belonging.
    fn decide(&mut self, index: usize, adopts: bool) {
        let Item { tenant, belonging, .. } = self.items[index];
        self.events.push(format!("{belonging:?} is decided, adopts: {adopts}"));
        let entry = self.undecided(tenant).into_iter().find(|it| it.belonging == belonging);
        let (summary, decider) = (entry.unwrap().summary, self.deciders[&tenant].clone());
        let belongings = vec![(summary.kind, summary.id)];
        assert_eq!(self.run(Some(&decider), DecideBelongings { belongings, adopts }), 1);
        if matches!(belonging, Belonging::Connector(_)) {
            // Its next run becomes due.
            self.fixture.pass(Duration::from_secs(3_600));
        }
        if adopts {
            // The active sources may still know the secret, so they remain.
            self.items[index].sources.retain(|source| !self.departed.contains_key(source));
            self.items[index].state = State::Live;
        } else {
            self.end(index);
        }
    }

    /// The end of a password also ends its account's app passwords.
    fn end(&mut self, index: usize) {
        self.items[index].state = State::Ended;
        let Belonging::Password(user) = self.items[index].belonging else { return };
        for item in &mut self.items {
            if matches!(item.belonging, Belonging::Credential(owner, _) if owner == user) {
                item.state = State::Ended;
            }
        }
    }

    /// Picks a belonging whose account is active.
    fn pick_item(&mut self, wanted: impl Fn(&Self, &Item) -> bool) -> Option<usize> {
        let fits = |item| self.has_active_holder(item) && wanted(self, item);
        let indexes = (0..self.items.len()).filter(|index| fits(&self.items[*index])).collect();
        self.pick(indexes)
    }

    /// A user replaces a password. What was created under the old one keeps its sources.
    fn change_password(&mut self) -> Option<()> {
        let index = self.pick_item(|model, item| {
            let is_usable = item.state == State::Live && !model.should_be_paused(item);
            is_usable && matches!(item.belonging, Belonging::Password(_))
        })?;
        let holder = self.items[index].holder.clone()?;
        self.events.push(format!("{} changes their password", holder.user));
        self.run(Some(&holder), ChangePassword { phc: PHC.to_owned() });
        self.items[index].holder = Some(self.with_password(holder.tenant, holder.user));
        self.items[index].sources.clear();
        Some(())
    }

    fn play_event(&mut self) -> Option<()> {
        match self.below(8) {
            0 | 1 => {
                let route = self.pick(ROUTES.to_vec())?;
                self.depart(route)
            }
            2 | 3 => self.reactivate(),
            4 => self.change_password(),
            choice => {
                let index = self.pick_item(Self::should_be_paused)?;
                self.decide(index, choice != 5);
                Some(())
            }
        }
    }
}

/// P12.
#[test]
fn a_belonging_works_exactly_while_its_sources_do() {
    let (mut affected, mut crosses_tenants) = (Vec::new(), false);
    for seed in 0..SEEDS {
        let mut model = Model::new(seed, LEVELS.newest);
        model.change_password();
        model.check();
        model.depart(ROUTES[seed % ROUTES.len()]).unwrap();
        model.check();
        for _ in 0..EVENTS {
            for item in &model.items {
                let lost = item.sources.iter().find_map(|source| model.departed.get(source));
                affected.extend(lost.map(|_| (item.belonging, item.depth)));
                crosses_tenants |= item.depth > 1 && lost.is_some_and(|it| it.0 != item.tenant);
            }
            if model.play_event().is_some() {
                model.check();
            }
        }
        while let Some(index) = model.pick_item(Model::should_be_paused) {
            model.decide(index, true);
        }
        model.check();
    }
    for kind in kinds() {
        let variant = std::mem::discriminant::<Belonging>;
        assert!(affected.iter().any(|it| variant(&it.0) == variant(&kind)), "no case of {kind:?}");
    }
    assert!(crosses_tenants && affected.iter().any(|(_, depth)| *depth == DEPTH_MAX));
}

/// P12, for sources that left before the upgrade, were never recorded or are not in the cluster.
#[test]
fn an_upgrade_stops_nothing_and_lists_what_has_no_active_source() {
    let routes = ROUTES.into_iter().filter(|route| !matches!(route, Route::Offboarding { .. }));
    for (seed, route) in routes.enumerate() {
        let mut model = Model::new(seed, feature::PAUSED_BELONGINGS - 1);
        model.depart(route).unwrap();
        let (items, mut expected) = (model.items.clone(), Vec::new());
        for (index, item) in items.iter().enumerate() {
            let is_key = matches!(item.belonging, Belonging::Credential(account, _)
                if model.user(item.tenant, account).is_service_account);
            if !(is_key || rule(item.belonging) == Rule::Integration) || !model.works(item) {
                continue;
            }
            let (key, choice) = ((item.tenant, item.belonging), model.below(5));
            let tables = &mut model.fixture.tables;
            match choice {
                0 => table::delete::<Sponsors>(tables, &key).unwrap(),
                1 => table::put::<Sponsors>(tables, &key, &vec![UserId::from(99)]).unwrap(),
                _ => {}
            }
            expected.push((index, choice < 2 || model.has_lost_source(item)));
        }
        let before: Vec<bool> = items.iter().map(|item| model.works(item)).collect();
        table::put::<ActiveLevels>(&mut model.fixture.tables, &(), &feature::PAUSED_BELONGINGS)
            .unwrap();
        for (item, worked) in items.iter().zip(before) {
            assert_eq!(model.works(item), worked, "seed {seed}: {item:?}");
        }
        for (index, is_listed) in expected {
            let item = &items[index];
            let listed_as_paused = |model: &Model| {
                let mut listed = model.undecided(item.tenant).into_iter();
                listed.find(|it| it.belonging == item.belonging).map(|it| it.is_paused)
            };
            assert_eq!(listed_as_paused(&model), is_listed.then_some(false), "{seed}: {item:?}");
            if is_listed {
                let adopts = model.below(2) == 0;
                model.decide(index, adopts);
                let found = (model.works(item), listed_as_paused(&model));
                assert_eq!(found, (adopts, None), "seed {seed}: {item:?}");
            }
        }
    }
}
