//! Adapts an imported tenant's rows to this cluster: replaces log indexes, pauses integrations, and
//! rebuilds shared indexes. An archive is untrusted, so values that apply relies on are checked.

use std::mem::{replace, take};
use std::ops::ControlFlow;

use node_base::{JobId, feature, limits};
use raft_schema::archive::{ArchiveError, Destination};
use raft_schema::field;
use raft_schema::table::belonging::{Belonging, Sponsors, import_mark, is_mark};
use raft_schema::table::change::{Changes, Feed, ShareFeeds, TenantFeeds};
use raft_schema::table::connector::{ConnectorStates, SyncRecords};
use raft_schema::table::credential::{Credentials, CredentialsByDigest};
use raft_schema::table::link::{LinkKeys, Links};
use raft_schema::table::lock::Locks;
use raft_schema::table::offboarding::{Offboardings, Phase};
use raft_schema::table::people::{AdminRole, Groups, Tenant, Users};
use raft_schema::table::range::RowCursor;
use raft_schema::table::save::{Departures, NameHistories};
use raft_schema::table::share::{Invitations, Shares};
use raft_schema::table::sign_in::TenantSignIns;
use raft_schema::table::{self, Table, account_link, compliance, directory_sync, provisioning};
use raft_schema::tables::{Reader, TableError, Writer};

use super::ensure;
use super::tree::is_name;
use crate::rules::people::tenant;

/// Leaves headroom against overflow.
const COUNTER_MAX: u64 = 1 << 60;
/// The most that verifying a password may cost: KiB of memory, passes and lanes.
const ARGON2_MAX: [(&str, u64); 3] = [("m=", 256 << 10), ("t=", 16), ("p=", 16)];

fn require<T: Table>(
    tables: &dyn Reader,
    is_valid: &dyn Fn(T::Key, T::Row) -> bool,
) -> Result<(), ArchiveError> {
    let mut are_valid = true;
    table::scan::<T>(tables, &(), &mut |key, row| {
        are_valid &= is_valid(key, row);
        ControlFlow::Continue(())
    })?;
    ensure(are_valid, &format!("a row of table {} has an invalid value", T::NAME))
}

/// Returns whether these texts can become parts of keys.
fn are_keys<'a>(texts: impl IntoIterator<Item = &'a String>) -> bool {
    texts.into_iter().all(|text| text.len() <= limits::PATH_MAX && !text.contains('\0'))
}

fn is_affordable(phc: &str) -> bool {
    if phc.starts_with("$2") {
        return crate::rules::import::password_hash::check(phc).is_ok();
    }
    phc.split(['$', ',']).all(|part| {
        ARGON2_MAX.iter().all(|(name, max)| {
            part.strip_prefix(name).is_none_or(|cost| cost.parse().is_ok_and(|it: u64| it <= *max))
        })
    })
}

pub(super) fn check_values(
    tables: &dyn Reader,
    row: &Tenant,
    rows: u64,
) -> Result<(), ArchiveError> {
    field::display_name("display_name", &row.display_name)?;
    tenant::check_settings(&row.settings)?;
    // Maintenance trims a feed entry by entry, whether or not the entries exist.
    let longest = rows + 100 * limits::CHANGES_KEPT_MIN;
    let is_feed = |feed: Feed| {
        feed.last.max(feed.incarnation) < COUNTER_MAX
            && feed.last.checked_sub(feed.forgotten).is_some_and(|length| length <= longest)
    };
    require::<ShareFeeds>(tables, &|_, feed| is_feed(feed))?;
    require::<TenantFeeds>(tables, &|_, feed| is_feed(feed))?;
    require::<table::audit::Chains>(tables, &|_, chain| chain.count < COUNTER_MAX)?;
    require::<table::audit::ChainStarts>(tables, &|_, chain| chain.count < COUNTER_MAX)?;
    require::<table::attribute::ItemAttributes>(tables, &|_, row| row.check().is_ok())?;
    require::<table::comment::CommentedFiles>(tables, &|_, row| row.revision < COUNTER_MAX)?;
    require::<table::comment::CommentTexts>(tables, &|_, text| {
        crate::rules::comment::check_text(&text).is_ok()
    })?;
    require::<Shares>(tables, &|_, row| row.incarnation < COUNTER_MAX && are_keys([&row.name]))?;
    require::<Changes>(tables, &|_, row| {
        row.name.iter().chain(row.old.as_ref().map(|old| &old.1)).all(is_name)
    })?;
    require::<table::conflict::Conflicts>(tables, &|_, row| {
        row.name.iter().chain([&row.item_name]).all(is_name)
    })?;
    require::<table::conflict::ConflictAttributes>(tables, &|_, row| row.check().is_ok())?;
    require::<Locks>(tables, &|key, row| (key.1, key.2, key.3) == (row.share, row.target, row.id))?;
    require::<table::identity::Passwords>(tables, &|_, row| is_affordable(&row.phc))?;
    require::<Links>(tables, &|_, row| row.settings.password.as_deref().is_none_or(is_affordable))?;
    require::<TenantSignIns>(tables, &|_, row| {
        row.provider.iter().all(|provider| crate::rules::sign_in::check_provider(provider).is_ok())
    })?;
    require::<Users>(tables, &|_, row| are_keys([&row.email, &row.name, &row.display_name]))?;
    require::<Users>(tables, &|(tenant, id), row| {
        let has_row = raft_schema::table::guest::is_guest(tables, tenant, id).unwrap_or(false);
        has_row == (row.is_guest() && row.status != table::people::UserStatus::Deleted)
            && (!row.is_guest() || row.admin_role.is_none())
    })?;
    require::<table::guest::GuestPolicies>(tables, &|_, row| {
        crate::rules::guest::check_policy(row).is_ok()
    })?;
    require::<table::brand::TenantBrands>(tables, &|_, row| {
        crate::rules::brand::check(&row).is_ok()
    })?;
    require::<table::cors::CorsPolicies>(tables, &|_, row| {
        crate::rules::cors::check_origins(&row.origins).is_ok()
    })?;
    require::<table::offline::OfflinePolicies>(tables, &|_, row| row.check().is_ok())?;
    require::<Groups>(tables, &|_, row| are_keys([&row.name]))?;
    require::<Invitations>(tables, &|_, row| are_keys([&row.email]))?;
    require::<account_link::SignInNames>(tables, &|_, name| are_keys([&name]))?;
    require::<table::import::Logins>(tables, &|_, name| are_keys([&name]))?;
    require::<table::import::ImportJournals>(tables, &|_, row| {
        row.first <= row.end && row.end <= row.next && row.next < u64::from(u32::MAX)
    })?;
    require::<account_link::AccountLinks>(tables, &|_, row| {
        are_keys([&row.identity.issuer, &row.identity.subject, &row.email])
    })?;
    require::<directory_sync::DirectoryUsers>(tables, &|_, row| are_keys(&row.ids.sign_in_name))?;
    require::<provisioning::GroupProfiles>(tables, &|_, row| are_keys(&row.external_id))?;
    require::<provisioning::GroupAliases>(tables, &|_, row| {
        are_keys([&row.provider_name, &row.local_name])
    })?;
    require::<provisioning::UserProfiles>(tables, &|_, row| {
        are_keys(row.external_id.iter().chain([&row.user_name]))
    })
}

pub(super) fn edit<T: Table>(
    tables: &mut dyn Writer,
    change: &mut dyn FnMut(&mut T::Row),
) -> Result<(), TableError> {
    let mut rows = RowCursor::<T>::new(&());
    while let Some((key, mut row)) = rows.next(tables)? {
        change(&mut row);
        table::put::<T>(tables, &key, &row)?;
    }
    Ok(())
}

/// Returns notes for the operator.
pub(super) fn to_destination(
    tables: &mut dyn Writer,
    to: Destination,
) -> Result<Vec<String>, ArchiveError> {
    replace_log_indexes(tables, to.index)?;
    raft_schema::backup::invalidate_cursors(tables, to.at)?;
    rebuild_global_rows(tables, to)?;
    crate::rules::notice::adopt_import(tables)?;
    let [mut roles, mut connectors, mut webhooks, mut directories, mut leavers] = [0_u64; 5];
    edit::<Users>(tables, &mut |row| {
        let role = row.admin_role.min(Some(AdminRole::TenantAdmin));
        roles += u64::from(replace(&mut row.admin_role, role) != role);
    })?;
    if to.level >= feature::PAUSED_BELONGINGS {
        mark_running_integrations(tables)?;
    }
    // The source cluster may still run whatever acts on other systems.
    edit::<ConnectorStates>(tables, &mut |row| {
        connectors += u64::from(!replace(&mut row.is_paused, true));
        row.job = None;
    })?;
    edit::<table::webhook::Webhooks>(tables, &mut |row| {
        webhooks += u64::from(take(&mut row.is_enabled));
    })?;
    edit::<directory_sync::DirectoryStates>(tables, &mut |row| {
        directories += u64::from(row.next_at.take().is_some());
        (row.requested, row.running) = (None, None);
    })?;
    let no_job = JobId::from(0);
    edit::<compliance::RetentionRuns>(tables, &mut |row| (row.job, row.after) = (no_job, None))?;
    edit::<Offboardings>(tables, &mut |row| {
        leavers += u64::from(row.phase != Phase::Done);
        row.job = no_job;
    })?;
    let counts = [
        (roles, "Super and partner administrators who became tenant administrators"),
        (connectors, "Connectors to resume"),
        (webhooks, "Webhooks and SIEM sinks to enable"),
        (directories, "Directories that sync again once their settings are saved"),
        (leavers, "Unfinished off-boardings to start again"),
    ];
    let counts = counts.into_iter().filter(|(count, _)| *count > 0);
    let mut notes: Vec<_> = counts.map(|(count, text)| format!("{text}: {count}")).collect();
    for (_, row) in table::all::<TenantSignIns>(tables, &())? {
        let domains = Vec::from_iter(row.domains).join(", ");
        notes.extend((!domains.is_empty()).then(|| format!("Sign-in domains: {domains:.1000}")));
    }
    Ok(notes)
}

/// Keeps what the import disables listed until an administrator decides about it.
fn mark_running_integrations(tables: &mut dyn Writer) -> Result<(), TableError> {
    let mut running = Vec::new();
    for ((tenant, id), row) in table::all::<ConnectorStates>(tables, &())? {
        running.extend((!row.is_paused).then_some((tenant, Belonging::Connector(id))));
    }
    for ((tenant, id), row) in table::all::<table::webhook::Webhooks>(tables, &())? {
        running.extend(row.is_enabled.then_some((tenant, Belonging::Webhook(id))));
    }
    for ((tenant,), row) in table::all::<directory_sync::DirectoryStates>(tables, &())? {
        running.extend(row.next_at.map(|_| (tenant, Belonging::DirectorySync)));
    }
    for key in running {
        let mut sponsors = table::get::<Sponsors>(tables, &key)?.unwrap_or_default();
        sponsors.retain(|it| !is_mark(*it));
        sponsors.push(import_mark());
        table::put::<Sponsors>(tables, &key, &sponsors)?;
    }
    Ok(())
}

/// The destination's log may be shorter than the source's, and must not reach these numbers again.
fn replace_log_indexes(tables: &mut dyn Writer, index: u64) -> Result<(), TableError> {
    edit::<table::item::Items>(tables, &mut |row| row.revision = index)?;
    edit::<Shares>(tables, &mut |row| row.revision = index)?;
    edit::<Users>(tables, &mut |row| row.revision = index)?;
    edit::<TenantSignIns>(tables, &mut |row| row.revision = index)?;
    edit::<table::second_factor::SecondFactors>(tables, &mut |row| row.revision = index)?;
    edit::<table::dav::FolderStamps>(tables, &mut |row| row.index = index)?;
    edit::<compliance::RuleRevisions>(tables, &mut |row| *row = index)?;
    edit::<NameHistories>(tables, &mut |row| row.vacancy = None)?;
    edit::<Departures>(tables, &mut |row| row.record.revision = 0)?;
    rank_sync_records(tables, index)
}

/// Of the sync records of one path on an external file server, the newest must stay the newest.
fn rank_sync_records(tables: &mut dyn Writer, index: u64) -> Result<(), TableError> {
    // A temporary row holds the highest revision of each path. No table's keys start with 255.
    let path_key = |(key, row): &table::KeyedRow<SyncRecords>| {
        let path = (key.1, key.2, row.parent, &row.name);
        postcard::to_extend(&path, vec![u8::MAX]).expect("a vector grows")
    };
    let mut records = RowCursor::<SyncRecords>::new(&());
    while let Some(record) = records.next(tables)? {
        let (path, revision) = (path_key(&record), record.1.revision.to_be_bytes().to_vec());
        if tables.get(&path)?.is_none_or(|highest| highest < revision) {
            tables.put(&path, &revision)?;
        }
    }
    let mut records = RowCursor::<SyncRecords>::new(&());
    while let Some(mut record) = records.next(tables)? {
        let (path, revision) = (path_key(&record), take(&mut record.1.revision));
        if tables.get(&path)?.is_some_and(|highest| highest == revision.to_be_bytes()) {
            tables.delete(&path)?;
            record.1.revision = index;
        }
        table::put::<SyncRecords>(tables, &record.0, &record.1)?;
    }
    Ok(())
}

/// Adds the tenant to the lookups and queues that all tenants share.
fn rebuild_global_rows(tables: &mut dyn Writer, to: Destination) -> Result<(), TableError> {
    let mut links = RowCursor::<Links>::new(&());
    while let Some((key, link)) = links.next(tables)? {
        for digest in link.secrets.digests() {
            table::put::<LinkKeys>(tables, &(digest,), &key)?;
        }
    }
    for (key, row) in table::all::<Credentials>(tables, &())? {
        table::put::<CredentialsByDigest>(tables, &(row.digest,), &key)?;
    }
    crate::rules::cors::rebuild_index(tables)?;
    table::expiry::rebuild_queues(tables, to.at)
}
