//! Legal holds, retention policies, eDiscovery exports and restores to a point in time.

use api_types::v1::PageQuery;
use api_types::v1::compliance::{
    AddLegalHoldItem, CreateEdiscoveryExport, CreateLegalHold, CreateRetentionPolicy,
    EdiscoveryExport, ExportPartQuery, LegalHold, LegalHoldItem, LegalHoldItemList, LegalHoldList,
    RetentionPolicy, RetentionPolicyList, RetentionPreview,
};
use api_types::v1::jobs::Job;
use api_types::v1::restores::{LostAccessList, Restore, RestorePoint, RestorePreview};

use crate::call::Call;
use crate::error::CallError;
use crate::{Client, Download};

const HOLDS: &str = "legal-holds";
const POLICIES: &str = "retention-policies";

/// Each method fails as [`Client::ask`] does.
impl Client {
    /// Lists all legal holds, newest first.
    pub async fn legal_holds(&self) -> Result<Vec<LegalHold>, CallError> {
        let call = |page: PageQuery| Call::get(&["enterprise", HOLDS]).query(&page);
        self.all_pages(call, |page: LegalHoldList| (page.holds, page.total)).await
    }

    pub async fn create_legal_hold(&self, hold: &CreateLegalHold) -> Result<LegalHold, CallError> {
        self.ask(Call::post(&["enterprise", HOLDS]).json(hold)?).await
    }

    pub async fn release_legal_hold(&self, id: &str) -> Result<LegalHold, CallError> {
        self.ask(Call::post(&["enterprise", HOLDS, id, "release"])).await
    }

    /// Lists all items of a legal hold.
    pub async fn legal_hold_items(&self, id: &str) -> Result<Vec<LegalHoldItem>, CallError> {
        let call = |page: PageQuery| Call::get(&["enterprise", HOLDS, id, "items"]).query(&page);
        self.all_pages(call, |page: LegalHoldItemList| (page.items, page.total)).await
    }

    pub async fn add_legal_hold_item(
        &self,
        hold: &str,
        item: &AddLegalHoldItem,
    ) -> Result<LegalHoldItem, CallError> {
        self.ask(Call::post(&["enterprise", HOLDS, hold, "items"]).json(item)?).await
    }

    pub async fn remove_legal_hold_item(&self, hold: &str, item: &str) -> Result<(), CallError> {
        self.remove(Call::delete(&["enterprise", HOLDS, hold, "items", item])).await
    }

    pub async fn create_export(&self, hold: &str) -> Result<EdiscoveryExport, CallError> {
        let export = CreateEdiscoveryExport { hold_id: hold.to_owned() };
        self.ask(Call::post(&["enterprise", "ediscovery", "exports"]).json(&export)?).await
    }

    /// Starts the download of one ZIP archive of an export, counted from 1.
    pub async fn download_export(&self, id: &str, part: u32) -> Result<Download, CallError> {
        let call = Call::get(&["enterprise", "ediscovery", "exports", id, "content"]);
        let call = call.query(&ExportPartQuery { part: Some(part) });
        Ok(Download::new(self, self.send(call).await?))
    }

    /// Lists all retention policies.
    pub async fn retention_policies(&self) -> Result<Vec<RetentionPolicy>, CallError> {
        let call = |page: PageQuery| Call::get(&["enterprise", POLICIES]).query(&page);
        self.all_pages(call, |page: RetentionPolicyList| (page.policies, page.total)).await
    }

    pub async fn preview_retention_policy(
        &self,
        policy: &CreateRetentionPolicy,
    ) -> Result<RetentionPreview, CallError> {
        self.ask(Call::post(&["enterprise", POLICIES, "preview"]).unkeyed().json(policy)?).await
    }

    pub async fn create_retention_policy(
        &self,
        policy: &CreateRetentionPolicy,
    ) -> Result<RetentionPolicy, CallError> {
        self.ask(Call::post(&["enterprise", POLICIES]).json(policy)?).await
    }

    pub async fn delete_retention_policy(&self, id: &str) -> Result<(), CallError> {
        self.remove(Call::delete(&["enterprise", POLICIES, id])).await
    }

    /// Starts the job that takes the actions of all policies.
    pub async fn run_retention(&self) -> Result<Job, CallError> {
        self.ask(Call::post(&["enterprise", POLICIES, "run"])).await
    }

    pub async fn preview_restore(&self, point: &RestorePoint) -> Result<RestorePreview, CallError> {
        self.ask(Call::get(&["restores", "preview"]).query(point)).await
    }

    pub async fn start_restore(&self, point: &RestorePoint) -> Result<Restore, CallError> {
        self.ask(Call::post(&["restores"]).json(point)?).await
    }

    /// Returns the restore whose job has this id.
    pub async fn restore_status(&self, id: &str) -> Result<Restore, CallError> {
        self.ask(Call::get(&["restores", id])).await
    }

    /// Returns the grants and links that did not come back. `id` names a restore's job, or an item
    /// that was restored from the trash.
    pub async fn lost_access(&self, id: &str) -> Result<LostAccessList, CallError> {
        self.ask(Call::get(&["restores", id, "lost-access"])).await
    }

    pub async fn undo_restore(&self, id: &str) -> Result<Restore, CallError> {
        self.ask(Call::post(&["restores", id, "undo"])).await
    }
}
