//! The restores from backups, as JSON.

use api_ops::meta::query::partial_restore::RestoreView;
use api_ops::meta::table::partial_restore::{Issue, IssueKind};
use api_types::v1::backup_restores::{BackupRestore, BackupRestoreIssue, BackupRestoreIssueKind};

fn issue(Issue { kind, subject, detail }: Issue) -> BackupRestoreIssue {
    let kind = match kind {
        IssueKind::Renamed => BackupRestoreIssueKind::Renamed,
        IssueKind::MissingPrincipal => BackupRestoreIssueKind::MissingPrincipal,
        IssueKind::Restricted => BackupRestoreIssueKind::Restricted,
        IssueKind::Closed => BackupRestoreIssueKind::Closed,
        IssueKind::ContentUnreadable => BackupRestoreIssueKind::ContentUnreadable,
        IssueKind::Failed => BackupRestoreIssueKind::Failed,
        IssueKind::AccessReduced => BackupRestoreIssueKind::AccessReduced,
        IssueKind::LinksBlocked => BackupRestoreIssueKind::LinksBlocked,
        IssueKind::OriginalPurged => BackupRestoreIssueKind::OriginalPurged,
        IssueKind::RestrictionsRecovered => BackupRestoreIssueKind::RestrictionsRecovered,
        IssueKind::InheritanceStopped => BackupRestoreIssueKind::InheritanceStopped,
    };
    BackupRestoreIssue { kind, subject, detail }
}

pub(crate) fn restore(RestoreView { id, job, state }: RestoreView) -> BackupRestore {
    let (selection, report) = (state.selection, state.report);
    BackupRestore {
        job: super::job::present(id, job),
        backup: state.snapshot,
        backup_at: state.backup_at.into(),
        tenant_id: selection.tenant.to_string(),
        share_name: selection.share_name,
        path: selection.path,
        restored_share_id: state.destination.map(|folder| folder.share.to_string()),
        restored_share_name: report.share_name,
        restored_path: report.path,
        folders: report.folders,
        files: report.files,
        older_versions: report.older_versions,
        bytes: report.bytes,
        failures: report.failures,
        issues: report.issues.into_iter().map(issue).collect(),
        has_more_issues: report.has_more_issues,
    }
}
