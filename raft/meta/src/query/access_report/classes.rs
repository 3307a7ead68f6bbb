//! Groups the users whom some ACLs cannot tell apart, so that each group is evaluated once.

use std::collections::BTreeSet;

use node_base::{ShareId, TenantId, UserId};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{Acls, Target, Trustee};
use raft_schema::table::connector::RoleLimits;
use raft_schema::table::people::{AdminRole, Principal};
use raft_schema::table::share::Members;
use raft_schema::tables::{Reader, TableError};

use crate::access::Viewer;

/// All that the evaluator can use to tell two users apart on the items that were added.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Class {
    principals: Vec<Principal>,
    admin_role: Option<AdminRole>,
    is_guest: bool,
}

/// The users and groups that the permissions of some items name.
pub(super) struct Classes {
    tenant: TenantId,
    named: BTreeSet<Principal>,
    shares: BTreeSet<ShareId>,
}

impl Classes {
    pub(super) fn new(tenant: TenantId) -> Self {
        Self { tenant, named: BTreeSet::new(), shares: BTreeSet::new() }
    }

    /// Adds all that decides the permissions on an item, given with its chain of ancestors. Calls
    /// with the same share must pass the same tables.
    pub(super) fn add_chain(
        &mut self,
        tables: &dyn Reader,
        chain: &Chain,
    ) -> Result<(), TableError> {
        if self.shares.insert(chain.share_id) {
            let prefix = (self.tenant, chain.share_id);
            let members = table::some::<Members>(tables, &prefix, usize::MAX)?;
            self.named.extend(members.into_iter().map(|key| key.2));
            self.named.insert(chain.share.owner);
            for (_, _, trustee) in table::some::<RoleLimits>(tables, &prefix, usize::MAX)? {
                self.add_trustee(trustee);
            }
        }
        self.add_owners(chain.item().map(|item| item.owner));
        super::targets(chain).try_for_each(|target| self.add_list(tables, target))
    }

    pub(super) fn add_list(
        &mut self,
        tables: &dyn Reader,
        target: Target,
    ) -> Result<(), TableError> {
        for entry in table::get::<Acls>(tables, &(self.tenant, target))?.unwrap_or_default() {
            self.add_trustee(entry.trustee);
        }
        Ok(())
    }

    pub(super) fn add_owners(&mut self, owners: impl IntoIterator<Item = UserId>) {
        self.named.extend(owners.into_iter().map(Principal::User));
    }

    pub(super) fn merge(&mut self, other: Self) {
        self.named.extend(other.named);
    }

    fn add_trustee(&mut self, trustee: Trustee) {
        self.named.extend(match trustee {
            Trustee::User(user) => Some(Principal::User(user)),
            Trustee::Group(group) => Some(Principal::Group(group)),
            Trustee::Everyone | Trustee::CreatorOwner | Trustee::OwnersExcept(_) => None,
        });
    }

    pub(super) fn of(&self, viewer: &Viewer) -> Class {
        Class {
            principals: viewer.principals().filter(|it| self.named.contains(it)).collect(),
            admin_role: viewer.admin_role(),
            is_guest: viewer.is_guest(),
        }
    }
}
