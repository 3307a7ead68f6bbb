//! The index of CORS origins, compared with the tenant's list.

use std::ops::ControlFlow;

use node_base::TenantId;
use raft_schema::table;
use raft_schema::table::cors::{CorsPolicies, TenantsByOrigin};
use raft_schema::tables::{Reader, TableError};

use super::books::{Books, Subject};

pub(super) fn index(
    tables: &dyn Reader,
    tenant: TenantId,
    books: &mut Books,
) -> Result<(), TableError> {
    table::scan::<TenantsByOrigin>(tables, &(), &mut |(origin, owner), ()| {
        if owner == tenant {
            books.stored(Subject::CorsOrigin(origin), 1);
        }
        ControlFlow::Continue(())
    })?;
    let policy = table::get::<CorsPolicies>(tables, &(tenant,))?;
    for origin in policy.into_iter().flat_map(|row| row.origins) {
        books.counted(Subject::CorsOrigin(origin), 1);
    }
    Ok(())
}
