//! Finds partners, tenants and users by the names that an operator types.

use node_base::{PartnerId, TenantId, UserId};
use raft_meta::query::directory;
use raft_meta::table::people::{User, UserStatus};

use crate::call::Ops;
use crate::error::OpError;

/// Linearizable lookups across all tenants. They check no permissions.
#[derive(Clone, Copy)]
pub struct LookupOps<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn lookup(&self) -> LookupOps<'_> {
        LookupOps { ops: self }
    }
}

fn find_id<I: ToString>(mut names: impl Iterator<Item = (I, String)>, wanted: &str) -> Option<I> {
    let lower = wanted.to_lowercase();
    names
        .find(|(id, name)| id.to_string() == wanted || name.to_lowercase() == lower)
        .map(|(id, _)| id)
}

impl LookupOps<'_> {
    /// Finds a tenant by its id or, ignoring case, its name. The default is the first tenant.
    pub async fn tenant(self, name: Option<&str>) -> Result<Option<TenantId>, OpError> {
        let Some(name) = name else {
            return self.ops.read_linearizable(directory::first_tenant).await;
        };
        let tenants = self.ops.read_linearizable(directory::tenants).await?;
        Ok(find_id(tenants.into_iter().map(|(id, row)| (id, row.name)), name))
    }

    /// Finds a partner by its id or, ignoring case, its name. The default is the first tenant's.
    pub async fn partner(self, name: Option<&str>) -> Result<Option<PartnerId>, OpError> {
        if let Some(name) = name {
            let partners = self.ops.read_linearizable(directory::partners).await?;
            return Ok(find_id(partners.into_iter().map(|(id, row)| (id, row.name)), name));
        }
        let read = self.ops.read_linearizable(|tables| {
            let Some(first) = directory::first_tenant(tables)? else { return Ok(None) };
            Ok(directory::tenant(tables, first)?.map(|row| row.partner))
        });
        read.await
    }

    /// Finds a user who is not deleted, by id or e-mail address.
    pub async fn user(
        self,
        tenant: TenantId,
        name: &str,
    ) -> Result<Option<(UserId, User)>, OpError> {
        let name = name.to_owned();
        let read = self.ops.read_linearizable(move |tables| {
            let id = match name.parse::<UserId>() {
                Ok(id) => Some(id),
                Err(_) => directory::user_by_email(tables, tenant, &name.trim().to_lowercase())?,
            };
            let Some(id) = id else { return Ok(None) };
            let row = directory::user(tables, tenant, id)?;
            Ok(row.filter(|row| row.status != UserStatus::Deleted).map(|row| (id, row)))
        });
        read.await
    }
}
