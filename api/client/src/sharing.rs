//! Sharing with people, and requests for access.

use api_types::v1::sharing::{
    AccessRequest, AccessRequestList, ApproveAccessRequest, CreateAccessRequest, CreateGrants,
    CreatedGrants, InnerGrantList, InnerGrantsQuery, PatchGrant, Sharing, SharingSettings,
};
use api_types::v1::{PageQuery, ResourceType};

use crate::Client;
use crate::call::Call;
use crate::error::CallError;
use crate::permissions::segment;

impl Client {
    /// Returns whom a resource is shared with, as far as the caller may know.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn sharing(&self, kind: ResourceType, id: &str) -> Result<Sharing, CallError> {
        self.ask(Call::get(&["sharing", segment(kind), id])).await
    }

    /// Lists the grants on the items in a share or folder: all, or those of one user or group.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn inner_grants(
        &self,
        kind: ResourceType,
        id: &str,
        principal_id: Option<&str>,
    ) -> Result<InnerGrantList, CallError> {
        let mut grants = Vec::new();
        loop {
            let query = InnerGrantsQuery {
                principal_id: principal_id.map(str::to_owned),
                limit: Some(node_base::limits::CHILDREN_PAGE_MAX),
                offset: u32::try_from(grants.len()).ok(),
            };
            let call = Call::get(&["sharing", segment(kind), id, "inner-grants"]).query(&query);
            let mut page: InnerGrantList = self.ask(call).await?;
            let is_empty = page.grants.is_empty();
            grants.append(&mut page.grants);
            if is_empty || grants.len() as u64 >= page.total {
                return Ok(InnerGrantList { grants, ..page });
            }
        }
    }

    /// Shares a resource with all recipients, or with none.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn create_grants(
        &self,
        kind: ResourceType,
        id: &str,
        new: &CreateGrants,
    ) -> Result<CreatedGrants, CallError> {
        self.ask(Call::post(&["sharing", segment(kind), id, "grants"]).json(new)?).await
    }

    /// Changes the role or the end date of a user's or group's grant.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn update_grant(
        &self,
        kind: ResourceType,
        id: &str,
        principal_id: &str,
        patch: &PatchGrant,
    ) -> Result<(), CallError> {
        let call = Call::patch(&["sharing", segment(kind), id, "grants", principal_id]);
        self.tell(call.json(patch)?).await
    }

    /// Stops sharing a resource with a user or group.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn remove_grant(
        &self,
        kind: ResourceType,
        id: &str,
        principal_id: &str,
    ) -> Result<(), CallError> {
        self.remove(Call::delete(&["sharing", segment(kind), id, "grants", principal_id])).await
    }

    /// Sets whether a share's contributors can share.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn set_sharing_settings(
        &self,
        share: &str,
        settings: &SharingSettings,
    ) -> Result<SharingSettings, CallError> {
        self.ask(Call::put(&["shares", share, "sharing-settings"]).json(settings)?).await
    }

    /// Asks for access. It succeeds whether or not the resource exists.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn request_access(
        &self,
        kind: ResourceType,
        id: &str,
        request: &CreateAccessRequest,
    ) -> Result<(), CallError> {
        self.tell(Call::post(&["sharing", segment(kind), id, "requests"]).json(request)?).await
    }

    /// Lists all requests for access that the caller can answer, oldest first.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn access_requests(&self) -> Result<Vec<AccessRequest>, CallError> {
        let call = |page: PageQuery| Call::get(&["access-requests"]).query(&page);
        self.all_pages(call, |page: AccessRequestList| (page.requests, page.total)).await
    }

    /// Gives a user the access that they asked for.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn approve_access_request(
        &self,
        kind: ResourceType,
        id: &str,
        user_id: &str,
        terms: &ApproveAccessRequest,
    ) -> Result<(), CallError> {
        let call = Call::post(&["sharing", segment(kind), id, "requests", user_id, "approve"]);
        self.tell(call.json(terms)?).await
    }

    /// Declines a user's request for access.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn decline_access_request(
        &self,
        kind: ResourceType,
        id: &str,
        user_id: &str,
    ) -> Result<(), CallError> {
        self.remove(Call::delete(&["sharing", segment(kind), id, "requests", user_id])).await
    }
}
