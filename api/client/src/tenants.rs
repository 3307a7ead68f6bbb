//! Setting up and recovering tenants.

use api_types::v1::PageQuery;
use api_types::v1::admin::Tenant;
use api_types::v1::console::{CreateAdministrator, CreatedAdministrator};
use api_types::v1::credentials::{CreateCredential, CreatedCredential};
use api_types::v1::partners::{CreateTenant, TenantList};
use api_types::v1::sign_in::UnlinkedAccounts;

use crate::Client;
use crate::call::Call;
use crate::error::CallError;

impl Client {
    /// Lists a partner's tenants. For its administrators.
    pub async fn tenants(&self, partner_id: &str) -> Result<Vec<Tenant>, CallError> {
        let path = ["admin", "partners", partner_id, "tenants"];
        let call = |page: PageQuery| Call::get(&path).query(&page);
        self.all_pages(call, |page: TenantList| (page.tenants, page.total)).await
    }

    /// Creates a tenant. For the partner's administrators.
    pub async fn create_tenant(
        &self,
        partner_id: &str,
        new: &CreateTenant,
    ) -> Result<Tenant, CallError> {
        self.ask(Call::post(&["admin", "partners", partner_id, "tenants"]).json(new)?).await
    }

    /// Creates an administrator, or gives one a new password, in a new or locked-out tenant.
    pub async fn create_tenant_administrator(
        &self,
        tenant_id: &str,
        new: &CreateAdministrator,
    ) -> Result<CreatedAdministrator, CallError> {
        let call = Call::post(&["admin", "tenants", tenant_id, "administrators"]);
        self.ask(call.unkeyed().json(new)?).await
    }

    /// Creates or replaces an administrative API key of a new or locked-out tenant.
    pub async fn create_tenant_key(
        &self,
        tenant_id: &str,
        new: &CreateCredential,
    ) -> Result<CreatedCredential, CallError> {
        self.ask(Call::post(&["admin", "tenants", tenant_id, "keys"]).unkeyed().json(new)?).await
    }

    /// Counts the accounts that requiring single sign-on locks out. For administrators.
    pub async fn unlinked_accounts(&self, tenant_id: &str) -> Result<UnlinkedAccounts, CallError> {
        self.ask(Call::get(&["admin", "tenants", tenant_id, "unlinked-accounts"])).await
    }
}
