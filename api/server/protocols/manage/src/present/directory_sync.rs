//! A directory and the report of its last sync.

use api_ops::meta::query::directory_sync::DirectoryView;
use api_ops::meta::table::directory_sync::{
    ChangeList, DirectoryKind, DirectorySettings, LISTED_MAX, ListedAction, ListedChange, Problem,
    SyncMode, SyncReport,
};
use api_types::Time;
use api_types::v1::directory_sync::{
    DirectoryChange, DirectoryChangeList, DirectoryGroup, DirectorySync, DirectorySyncMode,
    DirectorySyncProblem, DirectorySyncRun, DirectorySyncSettings, DirectorySyncStatus,
    DirectoryType,
};
use node_base::{GroupId, Timestamp};

pub(crate) fn group((id, name, guid): (GroupId, String, String)) -> DirectoryGroup {
    let mut shown = DirectoryGroup::default();
    (shown.id, shown.name, shown.directory_id) = (id.to_string(), name, guid);
    shown
}

pub(crate) fn directory(view: DirectoryView, now: Timestamp) -> DirectorySync {
    let DirectoryView { row, state, is_paused, .. } = view;
    let status = match &state.last {
        _ if row.is_none() => DirectorySyncStatus::NotConfigured,
        _ if is_paused => DirectorySyncStatus::Paused,
        _ if state.is_password_rejected => DirectorySyncStatus::PasswordRejected,
        _ if state.is_due(now) => DirectorySyncStatus::Syncing,
        Some(SyncReport { error: Some(_), .. }) => DirectorySyncStatus::Failed,
        _ => DirectorySyncStatus::Idle,
    };
    DirectorySync {
        status,
        settings: row.map(|row| settings(row.settings)),
        last_run: state.last.map(run),
        last_success_at: state.succeeded_at.map(Time),
        next_sync_at: state.next_at.filter(|_| !is_paused && !state.is_password_rejected).map(Time),
    }
}

fn settings(row: DirectorySettings) -> DirectorySyncSettings {
    DirectorySyncSettings {
        kind: match row.kind {
            DirectoryKind::ActiveDirectory => DirectoryType::ActiveDirectory,
            DirectoryKind::Ldap => DirectoryType::Ldap,
        },
        url: row.url,
        ca_certificate: row.ca_certificate,
        bind_dn: row.bind_dn,
        password: None,
        base_dn: row.base_dn,
        user_base_dn: row.user_base_dn,
        user_filter: row.user_filter,
        group_base_dn: row.group_base_dn,
        group_filter: row.group_filter,
        email_attribute: row.email_attribute,
        link_existing_groups: row.link_existing_groups,
        sync_interval_minutes: Some(row.interval_minutes),
    }
}

fn run(report: SyncReport) -> DirectorySyncRun {
    DirectorySyncRun {
        mode: match report.mode {
            SyncMode::Normal => DirectorySyncMode::Normal,
            SyncMode::DryRun => DirectorySyncMode::DryRun,
            SyncMode::ConfirmRemovals => DirectorySyncMode::ConfirmRemovals,
        },
        started_at: Time(report.started_at),
        error: report.error,
        users: report.found.users,
        groups: report.found.groups,
        changes: report.changes,
        held_removals: report.found.held_removals,
        problem_count: report.problem_count,
        problems: report.problems.into_iter().map(problem).collect(),
    }
}

fn problem((name, problem): (String, Problem)) -> DirectorySyncProblem {
    let message = match problem {
        Problem::NoEmail => "The entry has no e-mail address. Add one, or filter the entry out.",
        Problem::EmailTaken => {
            "Another entry or account has this e-mail address. Change one of the two. If the \
             account is a former user's, off-board and delete that user. If it is the same \
             person's and is suspended, activate it."
        }
        Problem::EmailOfGuest => {
            "The user keeps their old address, because a guest has this one. Remove the guest \
             under Guests in the console, and sync again. What was shared with the guest must \
             then be shared with the user."
        }
        Problem::PausesIntegration => {
            "Suspending this user pauses the integration. To keep it working, adopt it after the \
             suspension: under Off-boarding in the console, or with `scaidrive belongings adopt`."
        }
        Problem::NameTaken => {
            "Another group has this name. Rename one of the two, or link existing groups."
        }
        Problem::ProtectedAccount => {
            "The sync does not change service accounts, or partner and super administrators."
        }
        Problem::UnknownStatus => {
            "The user's status is unknown. Let the bind account read userAccountControl, or \
             correct the entry's start or expiry time."
        }
        Problem::NewId => {
            "The entry has a new id. Relink it if it is the same user or group. Otherwise, rename \
             or delete the old one."
        }
        Problem::TooManyGroups => "The user is in too many groups. Narrow the group filter.",
        Problem::AclFull => {
            "The user stays in a group that has left the directory, because an access control \
             list is too long to give each member the group's deny entries. Replace or remove \
             those entries."
        }
        Problem::InvalidValue => {
            "The entry has an invalid name or e-mail address, is too large, or has no unique id \
             that the bind account can read. Correct the entry, or filter it out."
        }
    };
    DirectorySyncProblem { name, message: message.to_owned() }
}

pub(crate) fn changes((list, page): (ChangeList, Vec<ListedChange>)) -> DirectoryChangeList {
    let mut shown = DirectoryChangeList::default();
    shown.list_id = Some(list.id.to_string());
    shown.changes = page.into_iter().map(change).collect();
    shown.total = u64::from(list.total).min(LISTED_MAX as u64);
    shown.omitted = u64::from(list.total) - shown.total;
    shown
}

fn change(row: ListedChange) -> DirectoryChange {
    let action = match row.action {
        ListedAction::CreateUser => "create_user",
        ListedAction::LinkUser => "link_user",
        ListedAction::ConvertGuest => "convert_guest",
        ListedAction::UpdateUser => "update_user",
        ListedAction::SuspendUser => "suspend_user",
        ListedAction::ActivateUser => "activate_user",
        ListedAction::RelinkUser => "relink_user",
        ListedAction::CreateGroup => "create_group",
        ListedAction::LinkGroup => "link_group",
        ListedAction::UpdateGroup => "update_group",
        ListedAction::RemoveGroupSids => "remove_group_sids",
        ListedAction::RelinkGroup => "relink_group",
        ListedAction::AddMember => "add_member",
        ListedAction::RemoveMember => "remove_member",
        ListedAction::SignOutUser => "sign_out_user",
    };
    let mut shown = DirectoryChange::default();
    (shown.action, shown.name, shown.detail) = (action.to_owned(), row.name, row.detail);
    shown
}
