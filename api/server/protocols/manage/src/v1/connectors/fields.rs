//! Converts the fields that both kinds of connector have.

use api_http::error::ApiError;
use api_http::extract::{id, not_null};
use api_ops::meta::query::connector::{ConnectorView, SPONSOR_INACTIVE};
use api_ops::meta::table::connector as rows;
use api_ops::meta::table::connector::{ActionKind, Connector, RunMode, RunStatus};
use api_ops::meta::table::restore::Integration;
use api_types::v1::connectors::{
    ConnectorAction, ConnectorActionType, ConnectorRun, ConnectorRunError, ConnectorRunStatus,
    ConnectorRunTrigger, ConnectorStatus, IdentityMatching,
};
use api_types::{Patch, Time};
use node_base::ShareId;

/// Completes a connector's JSON type from its view.
macro_rules! present_with {
    ($view:ident, $name:ident { $($field:ident: $value:expr,)* }) => {{
        let (status, status_message) = fields::status(&$view);
        $name {
            $($field: $value,)*
            id: $view.id.to_string(),
            name: $view.row.name,
            description: crate::present::filled(&$view.row.description),
            base_path: $view.row.base_path,
            target_share_id: $view.row.share.to_string(),
            target_path: $view.row.target_path,
            sync_permissions: $view.row.rules.permissions,
            sync_hidden_files: $view.row.rules.hidden_files,
            sync_system_files: $view.row.rules.system_files,
            include_patterns: api_types::v1::connectors::IncludePatterns {
                extensions: $view.row.rules.extensions,
            },
            exclude_patterns: api_types::v1::connectors::ExcludePatterns {
                patterns: $view.row.rules.excluded,
            },
            conflict_resolution: crate::present::conflict::strategy($view.row.rules.conflicts),
            identity_matching: fields::matching($view.row.rules.identity_matching),
            sync_interval_minutes: $view.row.interval_minutes,
            watch_changes: $view.row.watches_changes,
            status,
            status_message,
            error_count: $view.state.error_count,
            held_deletions: $view.state.held_deletions,
            last_sync_at: $view.state.last_sync_at.map(api_types::Time),
            next_sync_at: $view.state.next_sync_at.map(api_types::Time),
            total_files_synced: $view.state.files_synced,
            total_bytes_synced: $view.state.bytes_synced,
            created_at: api_types::Time($view.row.created_at),
            updated_at: api_types::Time($view.row.updated_at),
        }
    }};
}

/// Copies the optional settings of a request into a row.
macro_rules! set_common {
    ($row:ident, $body:ident) => {
        set(&mut $row.description, fields::or_default($body.description));
        set(&mut $row.base_path, fields::or_default($body.base_path));
        set(&mut $row.target_path, fields::or_default($body.target_path));
        let minutes = not_null("sync_interval_minutes", $body.sync_interval_minutes)?;
        set(&mut $row.interval_minutes, minutes);
        set(&mut $row.watches_changes, not_null("watch_changes", $body.watch_changes)?);
        let rules = &mut $row.rules;
        set(&mut rules.permissions, not_null("sync_permissions", $body.sync_permissions)?);
        set(&mut rules.hidden_files, not_null("sync_hidden_files", $body.sync_hidden_files)?);
        set(&mut rules.system_files, not_null("sync_system_files", $body.sync_system_files)?);
        let included = fields::or_default($body.include_patterns);
        set(&mut rules.extensions, included.map(|included| included.extensions));
        let excluded = fields::or_default($body.exclude_patterns);
        set(&mut rules.excluded, excluded.map(|excluded| excluded.patterns));
        let strategy = not_null("conflict_resolution", $body.conflict_resolution)?;
        set(&mut rules.conflicts, strategy.map(crate::present::conflict::strategy_row));
        let matching = not_null("identity_matching", $body.identity_matching)?;
        set(&mut rules.identity_matching, matching.map(fields::matching_row));
    };
}

pub(super) use {present_with, set_common};

pub(super) fn set<T>(field: &mut T, value: Option<T>) {
    if let Some(value) = value {
        *field = value;
    }
}

pub(super) fn set_optional<T>(field: &mut Option<T>, patch: Patch<T>) {
    set(field, patch.into_option());
}

/// Treats `null` as the empty value.
pub(super) fn or_default<T: Default>(patch: Patch<T>) -> Option<T> {
    patch.into_option().map(Option::unwrap_or_default)
}

pub(super) fn share_id(text: &str) -> Result<ShareId, ApiError> {
    id("body", "target_share_id", text)
}

/// Apply rejects another share. The same one is accepted, so that a client can send all settings.
pub(super) fn set_identity(
    row: &mut Connector,
    name: Patch<String>,
    share: Patch<String>,
) -> Result<(), ApiError> {
    set(&mut row.name, not_null("name", name)?);
    set(&mut row.share, not_null("target_share_id", share)?.as_deref().map(share_id).transpose()?);
    Ok(())
}

pub(super) const fn matching(matching: rows::IdentityMatching) -> IdentityMatching {
    match matching {
        rows::IdentityMatching::Email => IdentityMatching::Email,
        rows::IdentityMatching::DisplayName => IdentityMatching::DisplayName,
        rows::IdentityMatching::TableOnly => IdentityMatching::TableOnly,
    }
}

pub(super) const fn matching_row(matching: IdentityMatching) -> rows::IdentityMatching {
    match matching {
        IdentityMatching::Email => rows::IdentityMatching::Email,
        IdentityMatching::DisplayName => rows::IdentityMatching::DisplayName,
        IdentityMatching::TableOnly => rows::IdentityMatching::TableOnly,
    }
}

pub(super) fn status(view: &ConnectorView) -> (ConnectorStatus, Option<String>) {
    const STALE: &str = "Imported permissions are not refreshed, so users may keep access that \
                         the source has withdrawn.";
    let (status, cause) = status_and_cause(view);
    if !view.has_stale_permissions() {
        return (status, cause);
    }
    (status, Some(cause.map_or_else(|| STALE.to_owned(), |cause| format!("{cause} {STALE}"))))
}

fn status_and_cause(view: &ConnectorView) -> (ConnectorStatus, Option<String>) {
    if view.is_paused_by_sponsor {
        return (ConnectorStatus::Paused, Some(SPONSOR_INACTIVE.to_owned()));
    }
    if view.is_paused_by_restore {
        return (ConnectorStatus::Paused, Some(Integration::Connectors.paused_message()));
    }
    let held = view.state.held_deletions;
    let waiting = (held > 0)
        .then(|| format!("Deletions are held. Confirm or reject the deletion of {held} file(s)."));
    let message = view.state.failure.clone().or(waiting);
    let status = match message {
        _ if view.is_running => ConnectorStatus::Running,
        _ if view.state.is_paused => ConnectorStatus::Paused,
        Some(_) => ConnectorStatus::Error,
        None => ConnectorStatus::Idle,
    };
    (status, message)
}

pub(super) fn run(run: rows::Run) -> ConnectorRun {
    let rows::Run { job, mode, status, started_at, finished_at, counts, report } = run;
    let error = |at: rows::PathError| ConnectorRunError { path: at.path, message: at.message };
    ConnectorRun {
        id: job.to_string(),
        status: match status {
            RunStatus::Running => ConnectorRunStatus::Running,
            RunStatus::Succeeded => ConnectorRunStatus::Succeeded,
            RunStatus::Partial => ConnectorRunStatus::Partial,
            RunStatus::Failed => ConnectorRunStatus::Failed,
        },
        trigger: match mode {
            RunMode::Manual => ConnectorRunTrigger::Manual,
            RunMode::Scheduled => ConnectorRunTrigger::Schedule,
            RunMode::Change => ConnectorRunTrigger::Change,
            RunMode::DryRun => ConnectorRunTrigger::DryRun,
            RunMode::ConfirmDeletions(_) | RunMode::ConfirmListed { .. } => {
                ConnectorRunTrigger::ConfirmDeletions
            }
            RunMode::RejectDeletions => ConnectorRunTrigger::RejectDeletions,
        },
        started_at: Time(started_at),
        finished_at: finished_at.map(Time),
        found: report.found,
        transfers: report.transfers,
        pulled: counts.pulled,
        pushed: counts.pushed,
        moved: counts.moved,
        deleted: counts.deleted,
        conflicts: counts.conflicts,
        bytes: counts.bytes,
        held_deletions: report.held_deletions,
        error_count: report.error_count,
        errors: report.errors.into_iter().map(error).collect(),
        planned: report.planned.into_iter().map(action).collect(),
    }
}

fn action(planned: rows::PlannedAction) -> ConnectorAction {
    let action = match planned.kind {
        ActionKind::Pull => ConnectorActionType::Pull,
        ActionKind::Push => ConnectorActionType::Push,
        ActionKind::Compare => ConnectorActionType::Compare,
        ActionKind::MoveInShare => ConnectorActionType::MoveInShare,
        ActionKind::MoveAtSource => ConnectorActionType::MoveAtSource,
        ActionKind::DeleteInShare => ConnectorActionType::DeleteInShare,
        ActionKind::DeleteAtSource => ConnectorActionType::DeleteAtSource,
    };
    ConnectorAction { path: planned.path, action }
}
