//! The entries of a backup and the restores from it, as JSON.

use api_ops::meta::query::partial_restore::RestoreView;
use api_ops::meta::query::partial_restore::browse::{self, EntryId};
use api_ops::meta::table::item::ItemId;
use api_ops::meta::table::partial_restore::{Issue, IssueKind};
use api_types::v1::backup_restores::{
    BackupEntry, BackupEntryKind, BackupRestore, BackupRestoreIssue, BackupRestoreIssueKind,
};

pub(crate) fn entry(entry: browse::BackupEntry) -> BackupEntry {
    let browse::BackupEntry { id, name, owner, size, modified_at } = entry;
    let (kind, id) = match id {
        EntryId::Tenant(id) => (BackupEntryKind::Tenant, id.to_string()),
        EntryId::Share(id) => (BackupEntryKind::Share, id.to_string()),
        EntryId::Item(ItemId::Folder(id)) => (BackupEntryKind::Folder, id.to_string()),
        EntryId::Item(ItemId::File(id)) => (BackupEntryKind::File, id.to_string()),
    };
    BackupEntry { kind, id, name, owner, size, modified_at: modified_at.map(Into::into) }
}

fn issue(Issue { kind, subject, detail }: Issue) -> BackupRestoreIssue {
    let kind = match kind {
        IssueKind::Renamed => BackupRestoreIssueKind::Renamed,
        IssueKind::MissingPrincipal => BackupRestoreIssueKind::MissingPrincipal,
        IssueKind::Restricted => BackupRestoreIssueKind::Restricted,
        IssueKind::Closed => BackupRestoreIssueKind::Closed,
        IssueKind::ContentUnreadable => BackupRestoreIssueKind::ContentUnreadable,
        IssueKind::Failed => BackupRestoreIssueKind::Failed,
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
