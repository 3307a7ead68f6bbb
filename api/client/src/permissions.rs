//! Access control lists, effective permissions and ownership.

use api_types::v1::PageQuery;
use api_types::v1::ResourceType;
use api_types::v1::permissions::{
    Acl, AclEntry, AddAclEntry, Effective, EffectiveQuery, InheritanceQuery, RemoveAclEntry,
    SetInheritance, TransferOwnership,
};
use api_types::v1::predecessors::{
    CarriedRestriction, CarriedRestrictionList, ReleaseRestrictions, RestrictionOrigin,
};

use crate::Client;
use crate::call::Call;
use crate::error::CallError;

pub(crate) fn segment(kind: ResourceType) -> &'static str {
    match kind {
        ResourceType::File => "file",
        ResourceType::Folder => "folder",
        ResourceType::Share => "share",
    }
}

impl Client {
    /// Returns a resource's own and inherited entries, in evaluation order.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn acl(&self, kind: ResourceType, id: &str) -> Result<Acl, CallError> {
        self.ask(Call::get(&["permissions", "acl", segment(kind), id])).await
    }

    /// Returns where the server carried an item's restrictions over from.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn restriction_origin(
        &self,
        kind: ResourceType,
        id: &str,
    ) -> Result<RestrictionOrigin, CallError> {
        self.ask(Call::get(&["permissions", "acl", segment(kind), id, "origin"])).await
    }

    /// Lists the items of a share whose restrictions the server carried over from another item.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn carried_restrictions(
        &self,
        share: &str,
    ) -> Result<Vec<CarriedRestriction>, CallError> {
        let call =
            |page: PageQuery| Call::get(&["shares", share, "carried-restrictions"]).query(&page);
        self.all_pages(call, |page: CarriedRestrictionList| (page.items, page.total)).await
    }

    /// Gives up to 1,000 of those items the permissions of their folders.
    ///
    /// # Errors
    /// As [`Client::carried_restrictions`].
    pub async fn release_restrictions(&self, share: &str, ids: &[String]) -> Result<(), CallError> {
        let mut body = ReleaseRestrictions::default();
        body.ids = ids.to_vec();
        let call = Call::post(&["shares", share, "carried-restrictions", "release"]);
        self.remove(call.json(&body)?).await
    }

    /// Adds an entry, or replaces the permissions of the entry with the same principal, type and
    /// scope.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn add_acl_entry(
        &self,
        kind: ResourceType,
        id: &str,
        entry: &AddAclEntry,
    ) -> Result<AclEntry, CallError> {
        self.ask(Call::post(&["permissions", "acl", segment(kind), id]).json(entry)?).await
    }

    /// Removes the entries that match `filter`.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn remove_acl_entries(
        &self,
        kind: ResourceType,
        id: &str,
        filter: &RemoveAclEntry,
    ) -> Result<(), CallError> {
        self.remove(Call::delete(&["permissions", "acl", segment(kind), id]).json(filter)?).await
    }

    /// Turns inheritance from the parent folder on or off.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn set_inheritance(
        &self,
        kind: ResourceType,
        id: &str,
        change: &SetInheritance,
    ) -> Result<SetInheritance, CallError> {
        self.set_inheritance_with(kind, id, change, InheritanceQuery::default()).await
    }

    /// Like [`Client::set_inheritance`], with options.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn set_inheritance_with(
        &self,
        kind: ResourceType,
        id: &str,
        change: &SetInheritance,
        query: InheritanceQuery,
    ) -> Result<SetInheritance, CallError> {
        let call = Call::put(&["permissions", "acl", segment(kind), id, "inheritance"]);
        self.ask(call.query(&query).json(change)?).await
    }

    /// Returns a user's permissions on a resource, and what decided each.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn effective_permissions(
        &self,
        query: &EffectiveQuery,
    ) -> Result<Effective, CallError> {
        self.ask(Call::get(&["permissions", "effective"]).query(query)).await
    }

    /// Gives a resource a new owner: a user or, for a share, a group.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn transfer_ownership(
        &self,
        kind: ResourceType,
        id: &str,
        new_owner_id: &str,
    ) -> Result<(), CallError> {
        let body = TransferOwnership { new_owner_id: new_owner_id.to_owned() };
        let call = Call::post(&["permissions", "ownership", segment(kind), id, "transfer"]);
        self.tell(call.json(&body)?).await
    }
}
