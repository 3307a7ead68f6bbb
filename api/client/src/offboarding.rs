//! Off-boarding users, and finding those who have left.

use api_types::v1::PageQuery;
use api_types::v1::admin::{User, UserList, UserStatus, UsersQuery};
use api_types::v1::belongings::{
    DecideBelongings, DecidedBelongings, TransferBelongings, UndecidedBelongings,
};
use api_types::v1::offboarding::{
    AccountMerge, Offboarding, OffboardingPreview, OffboardingPreviewQuery, StartOffboarding,
};

use crate::Client;
use crate::call::Call;
use crate::error::CallError;

/// Each method is for administrators, and fails as [`Client::ask`] does.
impl Client {
    /// Returns the users with this text in their name or address. Deleted users are only found by
    /// their status.
    pub async fn search_users(
        &self,
        text: &str,
        status: Option<UserStatus>,
    ) -> Result<Vec<User>, CallError> {
        let call = |PageQuery { limit, offset }| {
            let search = Some(text.to_owned());
            let query = UsersQuery { search, status, is_admin: None, limit, offset };
            Call::get(&["admin", "users"]).query(&query)
        };
        self.all_pages(call, |page: UserList| (page.users, page.total)).await
    }

    pub async fn preview_offboarding(
        &self,
        user_id: &str,
        successor_id: &str,
    ) -> Result<OffboardingPreview, CallError> {
        let query = OffboardingPreviewQuery { successor_id: successor_id.to_owned() };
        let call = Call::get(&["admin", "users", user_id, "offboarding", "preview"]);
        self.ask(call.query(&query)).await
    }

    pub async fn start_offboarding(
        &self,
        user_id: &str,
        request: &StartOffboarding,
    ) -> Result<Offboarding, CallError> {
        self.ask(Call::post(&["admin", "users", user_id, "offboarding"]).json(request)?).await
    }

    /// Off-boards one of a person's two accounts, and gives the other all of its access.
    pub async fn merge_accounts(
        &self,
        user_id: &str,
        successor_id: &str,
    ) -> Result<Offboarding, CallError> {
        let mut request = AccountMerge::default();
        successor_id.clone_into(&mut request.successor_id);
        self.ask(Call::post(&["admin", "users", user_id, "merge"]).json(&request)?).await
    }

    /// Makes a successor responsible for belongings, so that an off-boarding does not end them.
    pub async fn transfer_belongings(
        &self,
        user_id: &str,
        request: &TransferBelongings,
    ) -> Result<(), CallError> {
        let call = Call::post(&["admin", "users", user_id, "belongings", "transfer"]);
        self.tell(call.json(request)?).await
    }

    /// Returns the belongings that need a decision, and the users who await off-boarding.
    pub async fn undecided_belongings(&self) -> Result<UndecidedBelongings, CallError> {
        self.ask(Call::get(&["admin", "belongings"])).await
    }

    /// Makes the caller the source of undecided belongings, and resumes them.
    pub async fn adopt_belongings(
        &self,
        request: &DecideBelongings,
    ) -> Result<DecidedBelongings, CallError> {
        self.ask(Call::post(&["admin", "belongings", "adopt"]).json(request)?).await
    }

    /// Revokes or disables undecided belongings.
    pub async fn end_belongings(
        &self,
        request: &DecideBelongings,
    ) -> Result<DecidedBelongings, CallError> {
        self.ask(Call::post(&["admin", "belongings", "end"]).json(request)?).await
    }

    /// Returns a user's latest off-boarding.
    pub async fn offboarding(&self, user_id: &str) -> Result<Offboarding, CallError> {
        self.ask(Call::get(&["admin", "users", user_id, "offboarding"])).await
    }
}
