//! Returns one run with its lists of paths.

use std::collections::BTreeMap;

use api_http::error::ApiError;
use api_http::extract::path_id;
use api_ops::Call;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::connector;
use api_ops::meta::table::connector::{
    ActionKind, PathList, PathListKind, PlannedAction, SkipReason,
};
use api_types::v1::connectors::{ConnectorListType, ConnectorPathList, ConnectorRunDetails};
use axum::Json;

use super::{Key, fields};
use crate::state::ApiState;

fn present(list: PathList) -> Option<ConnectorPathList> {
    let kind = match list.kind {
        PathListKind::Held(ActionKind::DeleteInShare) => ConnectorListType::HeldInShare,
        PathListKind::Held(_) => ConnectorListType::HeldAtSource,
        PathListKind::Planned(ActionKind::Pull) => ConnectorListType::Pull,
        PathListKind::Planned(ActionKind::Push) => ConnectorListType::Push,
        PathListKind::Planned(ActionKind::Compare) => ConnectorListType::Compare,
        PathListKind::Planned(ActionKind::MoveInShare) => ConnectorListType::MoveInShare,
        PathListKind::Planned(ActionKind::MoveAtSource) => ConnectorListType::MoveAtSource,
        PathListKind::Planned(ActionKind::DeleteInShare) => ConnectorListType::DeleteInShare,
        PathListKind::Planned(ActionKind::DeleteAtSource) => ConnectorListType::DeleteAtSource,
        PathListKind::Skipped(SkipReason::Hidden) => ConnectorListType::SkipHidden,
        PathListKind::Skipped(SkipReason::System) => ConnectorListType::SkipSystem,
        PathListKind::Skipped(SkipReason::FileType) => ConnectorListType::SkipFileType,
        PathListKind::Skipped(SkipReason::Pattern) => ConnectorListType::SkipPattern,
        PathListKind::Unmapped => ConnectorListType::Unmapped,
        PathListKind::Narrowed => ConnectorListType::Narrowed,
        PathListKind::Closed => ConnectorListType::Closed,
        PathListKind::Detached => ConnectorListType::Detached,
        PathListKind::ByUser => ConnectorListType::ByUser,
        PathListKind::HeldDigest => return None,
    };
    Some(ConnectorPathList { kind, total: list.total, entries: list.paths })
}

/// A dry run from before feature level 3 has only its first actions.
fn group_actions(planned: &[PlannedAction]) -> Vec<PathList> {
    let mut groups: BTreeMap<PathListKind, Vec<String>> = BTreeMap::new();
    for action in planned {
        groups.entry(PathListKind::Planned(action.kind)).or_default().push(action.path.clone());
    }
    let groups = groups.into_iter();
    groups.map(|(kind, paths)| PathList { kind, total: paths.len() as u64, paths }).collect()
}

pub(super) async fn get(
    state: &ApiState,
    call: &Call,
    (kind, id): Key,
    run_id: &str,
) -> Result<Json<ConnectorRunDetails>, ApiError> {
    let job = path_id(run_id, ResourceKind::Job)?;
    let details = state.ops.query(call, move |tables, viewer| {
        connector::run_details(tables, &connector::get(tables, viewer, kind, id)?, job)
    });
    let (run, mut lists) = details.await?;
    if lists.is_empty() {
        lists = group_actions(&run.report.planned);
    }
    let skipped = lists.iter().filter(|list| matches!(list.kind, PathListKind::Skipped(_)));
    let skipped = skipped.map(|list| list.total).sum();
    let mut lists: Vec<ConnectorPathList> = lists.into_iter().filter_map(present).collect();
    lists.sort_by_key(|list| list.kind);
    Ok(Json(ConnectorRunDetails { run: fields::run(run), skipped, lists }))
}
