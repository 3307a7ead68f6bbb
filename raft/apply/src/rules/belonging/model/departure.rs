//! The routes by which a user leaves and returns.

use node_base::{TenantId, UserId, feature};
use raft_meta::query::{self, source};
use raft_schema::command::directory_sync::{Apply, Begin, Change};
use raft_schema::command::people::{DeleteUser, SetSuspended};
use raft_schema::command::provisioning::{ApplyEvent, DirectoryEvent, SaveUser};
use raft_schema::command::{JobLease, LeaseStatus, job};
use raft_schema::table::directory_sync::EntryIds;
use raft_schema::table::people::{AdminRole, User, UserStatus};
use raft_schema::table::provisioning::UserProfile;

use super::{ISSUER, Model, Rule, State, creation, rule};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Route {
    /// SCIM deletes with the same command.
    Administrator {
        deletes: bool,
    },
    Node {
        deletes: bool,
    },
    ProviderWebhook {
        deletes: bool,
    },
    Scim,
    DirectorySync,
    Offboarding {
        revokes_links: bool,
    },
}

pub(super) const ROUTES: [Route; 10] = [
    Route::Administrator { deletes: false },
    Route::Administrator { deletes: true },
    Route::Node { deletes: false },
    Route::Node { deletes: true },
    Route::ProviderWebhook { deletes: false },
    Route::ProviderWebhook { deletes: true },
    Route::Scim,
    Route::DirectorySync,
    Route::Offboarding { revokes_links: false },
    Route::Offboarding { revokes_links: true },
];

impl Route {
    fn applies_to(self, user: &User) -> bool {
        let is_person = !user.is_service_account;
        let is_active = user.status == UserStatus::Active;
        match self {
            Self::Administrator { .. } | Self::Node { .. } => user.status != UserStatus::Deleted,
            Self::Offboarding { .. } => is_person,
            Self::Scim | Self::ProviderWebhook { .. } => is_person && is_active,
            Self::DirectorySync => {
                is_person && is_active && user.admin_role <= Some(AdminRole::TenantAdmin)
            }
        }
    }
}

impl Model {
    pub(super) fn user(&self, tenant: TenantId, user: UserId) -> User {
        query::people::user(&self.fixture.tables, tenant, user).unwrap().unwrap()
    }

    /// Makes a user leave. A suspended user may still be deleted, and either may be off-boarded.
    pub(super) fn depart(&mut self, route: Route) -> Option<()> {
        let users = self.agents.iter().map(|agent| (agent.caller.tenant, agent.caller.user));
        let users = users.filter(|(tenant, user)| {
            let is_done = matches!(self.departed.get(user), Some((_, Route::Offboarding { .. })));
            !is_done && route.applies_to(&self.user(*tenant, *user))
        });
        let users = users.collect();
        let (tenant, user) = self.pick(users)?;
        self.events.push(format!("{user} of {tenant} leaves by {route:?}"));
        self.departed.insert(user, (tenant, route));
        self.set_active((tenant, user), route, false);
        Some(())
    }

    pub(super) fn reactivate(&mut self) -> Option<()> {
        let mut departed = Vec::from_iter(self.departed.clone());
        departed.retain(|(user, it)| self.user(it.0, *user).status != UserStatus::Deleted);
        let (user, (tenant, route)) = self.pick(departed)?;
        self.events.push(format!("{user} returns"));
        self.departed.remove(&user);
        self.set_active((tenant, user), route, true);
        Some(())
    }

    pub(super) fn set_active(
        &mut self,
        (tenant, user): (TenantId, UserId),
        route: Route,
        is_active: bool,
    ) {
        let (decider, at) = (self.deciders[&tenant].clone(), self.fixture.now);
        let by = (!matches!(route, Route::Node { .. })).then_some(&decider);
        let User { email, display_name, revision, .. } = self.user(tenant, user);
        match route {
            Route::Administrator { deletes: true } | Route::Node { deletes: true } => {
                self.run(by, DeleteUser { user });
            }
            Route::Offboarding { revokes_links } if !is_active => {
                let job =
                    self.run(by, job::Offboard { user, successor: decider.user, revokes_links });
                let fence = self.run(None, job::Claim { job, stalled_at: None });
                let lease = JobLease { job, fence };
                while self.run(None, job::Step { lease, rows: 100 }) == LeaseStatus::Held {}
                self.expect_offboarding((tenant, user), revokes_links);
            }
            Route::Administrator { .. } | Route::Node { .. } | Route::Offboarding { .. } => {
                self.run(by, SetSuspended { user, suspended: !is_active });
            }
            Route::Scim => {
                let (user_name, attributes) = (email.clone(), String::new());
                let profile =
                    UserProfile { user_name, external_id: None, attributes, modified_at: at };
                let (existing, is_active) = (Some((user, revision)), Some(is_active));
                self.run(by, SaveUser { existing, email, display_name, is_active, profile });
            }
            Route::ProviderWebhook { deletes } => {
                let changed = DirectoryEvent::UserChanged {
                    subject: email.clone(),
                    email: Some(email.clone()),
                    name: None,
                    is_active: Some(is_active || deletes),
                };
                let deleted = deletes.then_some(DirectoryEvent::UserDeleted { subject: email });
                for event in [changed].into_iter().chain(deleted) {
                    self.run(None, ApplyEvent { tenant, issuer: ISSUER.to_owned(), at, event });
                }
            }
            Route::DirectorySync => {
                self.run(by, creation::directory());
                let run = self.run(None, Begin { tenant });
                let ids = EntryIds { guid: user.to_bytes().to_vec(), ..EntryIds::default() };
                let link = Change::AddUser { ids, email, name: display_name, is_active: true };
                let changes = vec![link, Change::SetActive { user, is_active }];
                self.run(None, Apply { tenant, run, changes });
            }
        }
        self.check_status((tenant, user), route, is_active);
    }

    fn check_status(&self, (tenant, user): (TenantId, UserId), route: Route, is_active: bool) {
        let (row, context) = (self.user(tenant, user), (self.seed, &self.events));
        assert_eq!(row.status == UserStatus::Active, is_active, "{context:#?}");
        if self.level >= feature::PAUSED_BELONGINGS {
            let awaiting = source::awaiting_offboarding(&self.fixture.tables, tenant).unwrap();
            let is_done = is_active || matches!(route, Route::Offboarding { .. });
            let is_listed = awaiting.iter().any(|(id, _)| *id == user);
            assert_eq!(is_listed, !is_done && !row.is_service_account, "{context:#?}");
        }
    }

    fn expect_offboarding(&mut self, (tenant, leaver): (TenantId, UserId), revokes_links: bool) {
        let successor = self.deciders[&tenant].clone();
        // The links that a deleted user created are handed over disabled.
        let is_deleted = self.user(tenant, leaver).status == UserStatus::Deleted;
        for index in 0..self.items.len() {
            let item = &mut self.items[index];
            let is_holder = item.holder.as_ref().is_some_and(|holder| holder.user == leaver);
            if item.state == State::Ended || !(item.sources.remove(&leaver) || is_holder) {
                continue;
            }
            match rule(item.belonging) {
                Rule::Secret => self.end(index),
                Rule::Link if revokes_links => self.end(index),
                Rule::Link if is_holder && !is_deleted => item.holder = Some(successor.clone()),
                Rule::Integration => item.state = State::Disabled,
                Rule::Link | Rule::Named | Rule::Own => {}
            }
        }
    }
}
