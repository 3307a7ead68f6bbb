//! The list of lost files.

use api_http::error::ApiError;
use api_http::extract::{bounds, invalid_query};
use api_ops::meta::query::lost::{self, Cursor};
use api_ops::problems::ProblemKind;
use api_types::v1::error::ErrorCode;
use api_types::v1::lost_files::{LostFile, LostFileList, LostFilesQuery};
use axum::Json;

use crate::state::ApiState;

const LIMIT_DEFAULT: u32 = 100;
const LIMIT_MAX: u32 = 1_000;

pub(crate) async fn list(
    state: &ApiState,
    query: LostFilesQuery,
) -> Result<Json<LostFileList>, ApiError> {
    let (_, limit) = bounds(query.limit.or(Some(LIMIT_DEFAULT)), None, LIMIT_MAX)?;
    let after = query.cursor.as_deref().map(str::parse::<Cursor>).transpose();
    let after = after.map_err(|_| invalid_query("cursor", "must be the next_cursor of a page"))?;
    let mut tenant = None;
    if let Some(name) = query.tenant.as_deref() {
        tenant = state.ops.lookup().tenant(Some(name)).await?;
        if tenant.is_none() {
            let message =
                format!("The tenant {name} does not exist. See `scaidrived tenant list`.");
            return Err(ApiError::new(ErrorCode::NotFound, message));
        }
    }
    // No loss is recorded while a node does not respond.
    let kinds = [ProblemKind::ContentUnchecked, ProblemKind::ReportMissing];
    let problems = Box::pin(state.ops.problems().of_cluster()).await?;
    let is_check_pending = problems.iter().any(|problem| kinds.contains(&problem.kind))
        || state.ops.losses().is_list_incomplete().await?;
    let totals = state.ops.cluster().cluster_summary().await?.collecting;
    let page = state.ops.losses().files(tenant, after, limit as usize).await?;
    Ok(Json(LostFileList {
        files: page.files.into_iter().map(present).collect(),
        next_cursor: page.next.map(|cursor| cursor.to_string()),
        lost_chunks: totals.lost,
        is_check_pending,
    }))
}

fn present(file: lost::LostFile) -> LostFile {
    LostFile {
        tenant_id: file.tenant.to_string(),
        tenant_name: file.tenant_name,
        share_id: file.share.to_string(),
        share_name: file.share_name,
        file_id: file.file.map(|id| id.to_string()),
        path: file.path,
        version: file.version,
        version_id: file.version_id.to_string(),
        conflict_id: file.conflict.map(|id| id.to_string()),
        is_current: file.is_current,
        is_trashed: file.is_trashed,
        size: file.size,
        lost_bytes: file.lost_bytes,
    }
}
