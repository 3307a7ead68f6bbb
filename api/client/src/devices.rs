//! A user's sign-ins, their revocation and remote wipe, and a tenant's sign-in policy.

use api_types::v1::devices::{
    ReportWipe, RevokeDevice, SignedInDevice, SignedInDeviceList, StoredVersions, SyncedVersion,
    WipeCandidates, WipeCheck, WipeOrder, WipeReport,
};
use api_types::v1::sign_in::SignInPolicy;

use crate::Client;
use crate::call::Call;
use crate::error::CallError;

/// Each method fails as [`Client::ask`] does.
impl Client {
    /// Lists the caller's devices or, for an administrator, those of the user with this id.
    pub async fn signed_in_devices(
        &self,
        user_id: Option<&str>,
    ) -> Result<Vec<SignedInDevice>, CallError> {
        let call = match user_id {
            Some(user_id) => Call::get(&["admin", "users", user_id, "devices"]),
            None => Call::get(&["users", "me", "devices"]),
        };
        Ok(self.ask::<SignedInDeviceList>(call).await?.devices)
    }

    /// Ends the access of one of those devices, and may order its wipe.
    pub async fn revoke_device(
        &self,
        user_id: Option<&str>,
        id: &str,
        request: RevokeDevice,
    ) -> Result<SignedInDevice, CallError> {
        let call = match user_id {
            Some(user_id) => Call::post(&["admin", "users", user_id, "devices", id, "revoke"]),
            None => Call::post(&["users", "me", "devices", id, "revoke"]),
        };
        self.ask(call.json(&request)?).await
    }

    /// Returns whether the device with this access token or app password must be wiped. An older
    /// server responds with 404.
    pub async fn check_wipe(&self, token: &str) -> Result<bool, CallError> {
        let call = Call::post(&["auth", "wipe", "check"]).open().unkeyed().briefly();
        let order: WipeOrder = self.ask(call.json(&WipeCheck { token: token.to_owned() })?).await?;
        Ok(order.wipe)
    }

    /// Returns for each version whether the server has it. Takes the token of the check.
    pub async fn stored_versions(
        &self,
        token: &str,
        versions: &[SyncedVersion],
    ) -> Result<Vec<bool>, CallError> {
        let request = WipeCandidates { token: token.to_owned(), versions: versions.to_vec() };
        let call = Call::post(&["auth", "wipe", "versions"]).open().unkeyed().briefly();
        Ok(self.ask::<StoredVersions>(call.json(&request)?).await?.stored)
    }

    /// Reports a wipe, with the token of [`Client::check_wipe`].
    pub async fn report_wipe(&self, token: &str, report: WipeReport) -> Result<(), CallError> {
        let call = Call::post(&["auth", "wipe", "report"]).open().unkeyed().briefly();
        self.tell(call.json(&ReportWipe { token: token.to_owned(), report })?).await
    }

    /// Returns a tenant's sign-in policy. For administrators.
    pub async fn sign_in_policy(&self, tenant_id: &str) -> Result<SignInPolicy, CallError> {
        self.ask(Call::get(&["admin", "tenants", tenant_id, "sign-in-policy"])).await
    }

    /// Replaces a tenant's sign-in policy. For administrators.
    pub async fn set_sign_in_policy(
        &self,
        tenant_id: &str,
        policy: SignInPolicy,
    ) -> Result<(), CallError> {
        let call = Call::put(&["admin", "tenants", tenant_id, "sign-in-policy"]);
        self.tell(call.json(&policy)?).await
    }
}
