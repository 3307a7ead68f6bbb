//! Access reports, and previews of changes to access.

use api_types::v1::ResourceType;
use api_types::v1::access::{
    AccessPreviewRequest, AccessReportFormat, AccessReportQuery, DetailedAccessPreview,
    ItemAccessReport, ReaderComparison, ReaderComparisonQuery, UserAccessReport,
};
use api_types::v1::permissions::InheritanceQuery;

use crate::call::Call;
use crate::error::CallError;
use crate::permissions::segment;
use crate::{Client, Download};

const CSV: AccessReportQuery =
    AccessReportQuery { cursor: None, limit: None, format: Some(AccessReportFormat::Csv) };

fn item_call(kind: ResourceType, id: &str, query: &AccessReportQuery) -> Call {
    Call::get(&["permissions", "report", segment(kind), id]).query(query)
}

fn user_call(id: &str, query: &AccessReportQuery) -> Call {
    Call::get(&["users", id, "access"]).query(query)
}

/// Each method fails as [`Client::ask`] does.
impl Client {
    /// Returns a page of the links and users that can reach a resource. `query.format` must be
    /// `None`.
    pub async fn item_access(
        &self,
        kind: ResourceType,
        id: &str,
        query: &AccessReportQuery,
    ) -> Result<ItemAccessReport, CallError> {
        self.ask(item_call(kind, id, query)).await
    }

    /// Starts an export of [`Client::item_access`] as CSV.
    pub async fn export_item_access(
        &self,
        kind: ResourceType,
        id: &str,
    ) -> Result<Download, CallError> {
        Ok(Download::new(self, self.send(item_call(kind, id, &CSV)).await?))
    }

    /// Returns a page of what a user, or `me`, can reach. `query.format` must be `None`.
    pub async fn user_access(
        &self,
        id: &str,
        query: &AccessReportQuery,
    ) -> Result<UserAccessReport, CallError> {
        self.ask(user_call(id, query)).await
    }

    /// Starts an export of [`Client::user_access`] as CSV.
    pub async fn export_user_access(&self, id: &str) -> Result<Download, CallError> {
        Ok(Download::new(self, self.send(user_call(id, &CSV)).await?))
    }

    /// Compares who can read the contents of two folders. A share's id stands for its root.
    pub async fn compare_readers(
        &self,
        from: &str,
        to: &str,
    ) -> Result<ReaderComparison, CallError> {
        let query = ReaderComparisonQuery::new(from, to);
        self.ask(Call::get(&["permissions", "compare"]).query(&query)).await
    }

    /// Returns who would gain or lose access through the changes, without making them.
    pub async fn preview_access(
        &self,
        request: &AccessPreviewRequest,
        query: InheritanceQuery,
    ) -> Result<DetailedAccessPreview, CallError> {
        let call = Call::post(&["permissions", "preview"]).unkeyed().query(&query);
        self.ask(call.json(request)?).await
    }
}
