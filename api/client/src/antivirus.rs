//! Virus scanning: the states of files, and a tenant's policy and infected files.

use api_types::v1::PageQuery;
use api_types::v1::antivirus::{
    AntivirusPolicy, AntivirusSummary, InfectedFile, InfectedFileList, InfectedFilesQuery,
    ScanState, ScanStateList, ScanStatesRequest, UnscannedFiles,
};
use node_base::limits::PAGE_MAX;

use crate::Client;
use crate::call::Call;
use crate::error::CallError;

const ADMIN: &str = "admin";
const ANTIVIRUS: &str = "antivirus";

/// Each method fails as [`Client::ask`] does.
impl Client {
    /// Returns the states of the files' current versions. A file without a state is left out.
    pub async fn scan_states(&self, file_ids: &[String]) -> Result<Vec<ScanState>, CallError> {
        let mut states = Vec::new();
        for ids in file_ids.chunks(ScanStatesRequest::IDS_MAX) {
            let request = ScanStatesRequest::new(ids.to_vec());
            let call = Call::post(&["scan-states"]).unkeyed().json(&request)?;
            states.extend(self.ask::<ScanStateList>(call).await?.states);
        }
        Ok(states)
    }

    /// Returns the states of one page of a file's versions, newest first.
    pub async fn version_scan_states(
        &self,
        id: &str,
        page: &PageQuery,
    ) -> Result<Vec<ScanState>, CallError> {
        let call = Call::get(&["files", id, "scan-states"]).query(page);
        Ok(self.ask::<ScanStateList>(call).await?.states)
    }

    /// Returns the state of scanning for the caller's tenant. This method and the following ones
    /// need a tenant administrator.
    pub async fn antivirus(&self) -> Result<AntivirusSummary, CallError> {
        self.ask(Call::get(&[ADMIN, ANTIVIRUS])).await
    }

    /// Sets whether the server delivers files that are not scanned.
    pub async fn set_antivirus_policy(
        &self,
        unscanned_files: UnscannedFiles,
    ) -> Result<AntivirusPolicy, CallError> {
        let policy = AntivirusPolicy::new(unscanned_files);
        self.ask(Call::put(&[ADMIN, ANTIVIRUS, "policy"]).json(&policy)?).await
    }

    /// Lists all infected and released versions.
    pub async fn infected_files(&self) -> Result<Vec<InfectedFile>, CallError> {
        self.listed_files(None).await
    }

    /// Lists all versions that the scanner could not check, including the released ones.
    pub async fn unscanned_files(&self) -> Result<Vec<InfectedFile>, CallError> {
        let mut files = self.listed_files(Some(true)).await?;
        // A server that lacks this list responds with the other.
        files.retain(|file| file.cause.is_some());
        Ok(files)
    }

    async fn listed_files(
        &self,
        not_scanned: Option<bool>,
    ) -> Result<Vec<InfectedFile>, CallError> {
        let mut query = InfectedFilesQuery::default();
        query.not_scanned = not_scanned;
        query.limit = Some(PAGE_MAX);
        let mut files = Vec::new();
        loop {
            let call = Call::get(&[ADMIN, ANTIVIRUS, "files"]).query(&query);
            let page: InfectedFileList = self.ask(call).await?;
            files.extend(page.files);
            query.cursor = page.next_cursor;
            if query.cursor.is_none() {
                return Ok(files);
            }
        }
    }

    /// Releases an infected or unscanned version, and all equal content in the tenant.
    pub async fn release_infected_file(&self, id: &str, version: u32) -> Result<(), CallError> {
        let number = version.to_string();
        let path = [ADMIN, ANTIVIRUS, "files", id, "versions", &number, "release"];
        self.tell(Call::put(&path)).await
    }

    /// Undoes a release.
    pub async fn withhold_released_file(&self, id: &str, version: u32) -> Result<(), CallError> {
        let number = version.to_string();
        let path = [ADMIN, ANTIVIRUS, "files", id, "versions", &number, "release"];
        self.tell(Call::delete(&path)).await
    }

    /// Permanently deletes an infected version, or the file if no other version can replace it.
    pub async fn delete_infected_file(&self, id: &str, version: u32) -> Result<(), CallError> {
        let number = version.to_string();
        self.remove(Call::delete(&[ADMIN, ANTIVIRUS, "files", id, "versions", &number])).await
    }
}
