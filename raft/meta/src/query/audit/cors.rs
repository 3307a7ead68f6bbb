//! The index of CORS origins, compared with the tenant's list.

use std::ops::ControlFlow;

use node_base::TenantId;

use super::books::{Books, Subject};
use crate::table;
use crate::table::cors::{CorsPolicies, TenantsByOrigin};
use crate::tables::{Reader, TableError};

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
