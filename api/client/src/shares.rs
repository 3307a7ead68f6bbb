//! Shares.

use api_types::v1::DeleteQuery;
use api_types::v1::shares::{
    AddMember, CreateShare, Member, MemberList, PatchMember, Principals, PrincipalsQuery, Share,
    ShareList,
};
use api_types::v1::users::MyShares;

use crate::Client;
use crate::call::Call;
use crate::error::CallError;

impl Client {
    /// Lists all shares that the caller is a member of.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn my_shares(&self) -> Result<MyShares, CallError> {
        let call = |page| Call::get(&["users", "me", "shares"]).query(&page);
        let shares = self.all_pages(call, |page: MyShares| (page.shares, page.total)).await?;
        Ok(MyShares { total: shares.len() as u64, shares })
    }

    /// Lists all shares that the caller can see.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn shares(&self) -> Result<Vec<Share>, CallError> {
        let call = |page| Call::get(&["shares"]).query(&page);
        self.all_pages(call, |page: ShareList| (page.shares, page.total)).await
    }

    /// # Errors
    /// As [`Client::ask`].
    pub async fn share(&self, id: &str) -> Result<Share, CallError> {
        self.ask(Call::get(&["shares", id])).await
    }

    /// # Errors
    /// As [`Client::ask`].
    pub async fn create_share(&self, share: &CreateShare) -> Result<Share, CallError> {
        self.ask(Call::post(&["shares"]).json(share)?).await
    }

    /// # Errors
    /// As [`Client::ask`].
    pub async fn delete_share(&self, id: &str, permanent: bool) -> Result<(), CallError> {
        self.remove(Call::delete(&["shares", id]).query(&DeleteQuery { permanent })).await
    }

    /// Lists all members of a share.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn members(&self, share: &str) -> Result<MemberList, CallError> {
        let call = |page| Call::get(&["shares", share, "members"]).query(&page);
        let members = self.all_pages(call, |page: MemberList| (page.members, page.total)).await?;
        Ok(MemberList { total: members.len() as u64, members })
    }

    /// # Errors
    /// As [`Client::ask`]; 409 for an existing member.
    pub async fn add_member(&self, share: &str, member: &AddMember) -> Result<Member, CallError> {
        self.ask(Call::post(&["shares", share, "members"]).json(member)?).await
    }

    /// # Errors
    /// As [`Client::ask`].
    pub async fn update_member(
        &self,
        share: &str,
        principal_id: &str,
        change: &PatchMember,
    ) -> Result<Member, CallError> {
        self.ask(Call::patch(&["shares", share, "members", principal_id]).json(change)?).await
    }

    /// # Errors
    /// As [`Client::ask`].
    pub async fn remove_member(&self, share: &str, principal_id: &str) -> Result<(), CallError> {
        self.remove(Call::delete(&["shares", share, "members", principal_id])).await
    }

    /// Searches the users and groups that can become members.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn principals(&self, query: &PrincipalsQuery) -> Result<Principals, CallError> {
        self.ask(Call::get(&["shares", "search", "principals"]).query(query)).await
    }

    /// Restores a share from the trash.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn restore_share(&self, id: &str) -> Result<Share, CallError> {
        self.ask(Call::post(&["trash", "share", id, "restore"])).await
    }
}
