//! The caller's quota and usage.

use api_types::v1::users::{MyQuota, MyStats};

use crate::Client;
use crate::call::Call;
use crate::error::CallError;

impl Client {
    /// Returns the caller's own quota and the bytes that count against it.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn my_quota(&self) -> Result<MyQuota, CallError> {
        self.ask(Call::get(&["users", "me", "quota"])).await
    }

    /// Returns the usage of each of the caller's shares.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn my_stats(&self) -> Result<MyStats, CallError> {
        self.ask(Call::get(&["users", "me", "stats"])).await
    }
}
