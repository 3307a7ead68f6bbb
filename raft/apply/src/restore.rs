//! Turns the metadata of a backup into that of a new cluster.
//!
//! Users, files, ACLs and keys stay. The old cluster's drive layouts, nodes, write leases and CA
//! are dropped. Change-feed cursors expire, so sync clients merge and do not mistake a missing file
//! for a deletion. Integrations are paused, because the old cluster may still be running. So is
//! expiry, because the backup may be older than any retention period. Links and purges wait until
//! the revocations and legal holds that the backup lacks are repeated.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use node_base::crypto::KeyFingerprint;
use node_base::{Duration, Profile, Timestamp};
use raft_schema::backup::{BackupChunk, invalidate_cursors};
use raft_schema::command::connector::CONNECTOR_JOB;
use raft_schema::table::chunk::{
    BackupPins, Chunk, Chunks, LostChunks, PendingDeletions, ProfileCounts, UnreferencedChunks,
};
use raft_schema::table::cluster::{
    Authorities, Cluster, Clusters, JoinTokens, LayoutPolicies, Layouts, Nodes, Releases,
};
use raft_schema::table::connector::ConnectorStates;
use raft_schema::table::conversion::{Conversion, Conversions, Stage};
use raft_schema::table::expiry::due;
use raft_schema::table::job::JobState;
use raft_schema::table::keys::{Encryption, Encryptions, RootKey, RootKeys, TenantKeys};
use raft_schema::table::people::Tenants;
use raft_schema::table::quota::{QuotaTarget, Usages};
use raft_schema::table::restore::{
    Integration, LastBackup, MergingConnectors, PausedIntegrations, Restores, Rollbacks,
};
use raft_schema::table::upload::{Writer as WriteId, Writers};
use raft_schema::table::{self, clear};
use raft_schema::tables::{Reader, TableError, Writer};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NewCluster {
    pub cluster: u128,
    /// The restoring node's wall clock.
    pub at: Timestamp,
    pub backup_at: Timestamp,
}

/// Records how a restored chunk is stored in the new cluster.
///
/// # Errors
/// If the store fails or has no record of the chunk.
pub fn stored(
    tables: &mut dyn Writer,
    needed: &BackupChunk,
    profile: Profile,
    stored_size: u32,
) -> Result<(), TableError> {
    let key = (needed.tenant, needed.hash);
    let chunk = table::get::<Chunks>(tables, &key)?;
    let chunk = chunk.ok_or(TableError::Invariant("a restored chunk has no record"))?;
    table::put::<Chunks>(tables, &key, &Chunk { stored_size, profile, ..chunk })
}

/// Makes the key that opened a backup the root key, if a rotation has made them differ. The other
/// keys are then dropped: a restore encrypts every chunk again. A cluster without encryption is
/// left without a root key, so that no new backup needs a key that the operator has discarded.
///
/// # Errors
/// If the store fails.
pub fn adopt_root(tables: &mut dyn Writer, fingerprint: KeyFingerprint) -> Result<(), TableError> {
    let other =
        raft_meta::query::keys::root(tables)?.filter(|(_, row)| row.fingerprint != fingerprint);
    let Some((version, row)) = other else { return Ok(()) };
    clear::<RootKeys>(tables)?;
    clear::<TenantKeys>(tables)?;
    if !row.wrapped.is_external() {
        return Ok(());
    }
    table::put::<RootKeys>(tables, &(version,), &RootKey { fingerprint, ..row })
}

/// Turns encryption on in the metadata of a backup that predates it. The restore encrypts every
/// chunk, so encryption counts from log index 0 and nothing is left to convert.
///
/// # Errors
/// If the store fails.
pub fn enable_encryption(tables: &mut dyn Writer, root: &RootKey) -> Result<(), TableError> {
    clear::<RootKeys>(tables)?;
    table::put::<RootKeys>(tables, &(1,), root)?;
    let encryption = Encryption { enabled_at: root.created_at, enabled_index: 0, rotated_index: 0 };
    table::put::<Encryptions>(tables, &(), &encryption)?;
    let finished = Conversion { started: 0, stage: Stage::Finished, reported: [].into(), lost: 0 };
    table::put::<Conversions>(tables, &(), &finished)
}

/// Gives restored metadata its new cluster id, and drops the old cluster's state.
///
/// # Errors
/// If the store fails or has no cluster record.
pub fn bootstrap(tables: &mut dyn Writer, new_cluster: NewCluster) -> Result<(), TableError> {
    let cluster = Cluster { id: new_cluster.cluster, ..load_cluster(tables)? };
    table::put::<Clusters>(tables, &(), &cluster)?;
    let restore_id = (new_cluster.cluster ^ (new_cluster.cluster >> 64)) as u64;
    let now = pause(tables, restore_id, new_cluster.at)?;
    table::put::<LastBackup>(tables, &(), &new_cluster.backup_at)?;
    crate::rules::deletion::restart_grace(tables, now)?;
    let hidden = raft_schema::staging::hidden_tenants(tables)?;
    raft_schema::hidden::write(tables, &hidden, |tables| reset_connectors(tables, now))?;
    crate::rules::backup::reset(tables, now)?;
    clear::<Layouts>(tables)?;
    clear::<LayoutPolicies>(tables)?;
    clear::<Nodes>(tables)?;
    clear::<Releases>(tables)?;
    clear::<raft_schema::table::mail::MailSenders>(tables)?;
    clear::<raft_schema::table::antivirus::ScannerReports>(tables)?;
    clear::<raft_schema::table::keys::KeyReports>(tables)?;
    clear::<raft_schema::table::keys::KeyProbes>(tables)?;
    clear::<JoinTokens>(tables)?;
    clear::<Authorities>(tables)?;
    clear::<BackupPins>(tables)?;
    // The new cluster runs its own check for lost chunks.
    clear::<LostChunks>(tables)?;
    close_leases(tables)?;
    invalidate_cursors(tables, new_cluster.at)?;
    raft_schema::hidden::write(tables, &hidden, crate::rules::notice::discard_pending)?;
    drop_garbage(tables, u32::MAX)?;
    recount_chunks(tables)
}

fn load_cluster(tables: &dyn Reader) -> Result<Cluster, TableError> {
    let cluster = table::get::<Clusters>(tables, &())?;
    cluster.ok_or(TableError::Invariant("the cluster record is missing"))
}

/// Records a restore and starts its pause. Returns the new log time.
pub(crate) fn pause(
    tables: &mut dyn Writer,
    restore_id: u64,
    at: Timestamp,
) -> Result<Timestamp, TableError> {
    let mut cluster = load_cluster(tables)?;
    // Every stored event is older than the restore, whatever the clocks say.
    cluster.log_time = cluster.log_time.after(Duration::from_millis(1)).max(at);
    table::put::<Clusters>(tables, &(), &cluster)?;
    table::put::<Restores>(tables, &(cluster.log_time,), &restore_id)?;
    table::delete::<Rollbacks>(tables, &())?;
    let orders_certificates = raft_meta::query::certificate::is_used(tables)?;
    let paused = Integration::paused_by_restore(table::level::active(tables)?, orders_certificates);
    table::put::<PausedIntegrations>(tables, &(), &paused)?;
    Ok(cluster.log_time)
}

/// Cancels running syncs with external file servers (connectors), and makes each next run a merge.
pub(crate) fn reset_connectors(tables: &mut dyn Writer, at: Timestamp) -> Result<(), TableError> {
    for (id, mut job) in raft_meta::query::job::active(tables)? {
        if job.kind == CONNECTOR_JOB {
            (job.state, job.updated_at, job.finished_at) = (JobState::Cancelled, at, Some(at));
            crate::rules::job::store(tables, id, &mut job)?;
        }
    }
    for (key, mut state) in table::all::<ConnectorStates>(tables, &())? {
        state.held_deletions = 0;
        table::put::<ConnectorStates>(tables, &key, &state)?;
        table::put::<MergingConnectors>(tables, &key, &())?;
    }
    Ok(())
}

pub(crate) fn close_leases(tables: &mut dyn Writer) -> Result<(), TableError> {
    for (key, writer) in table::all::<Writers>(tables, &())? {
        if matches!(writer, WriteId::Lease { .. }) {
            table::delete::<Writers>(tables, &key)?;
        }
    }
    Ok(())
}

/// Deletes up to `limit` rows from each queue of the old cluster's garbage collection, and returns
/// whether more may be left. [`bootstrap`] deletes the rest in its one transaction.
///
/// # Errors
/// If the store fails.
pub fn drop_garbage(tables: &mut dyn Writer, limit: u32) -> Result<bool, TableError> {
    let pending = due::<PendingDeletions>(tables, limit, |_| true)?;
    pending.iter().try_for_each(|(key, _)| table::delete::<PendingDeletions>(tables, key))?;
    let hidden = raft_schema::staging::hidden_tenants(tables)?;
    let dropped = raft_schema::hidden::write(tables, &hidden, |it| drop_unreferenced(it, limit))?;
    Ok(pending.len().max(dropped) >= limit as usize)
}

/// A backup does not contain the data of unreferenced chunks. Returns how many it examined.
/// Derived chunks that this releases are dropped too, and their shards are collected as orphans.
fn drop_unreferenced(tables: &mut dyn Writer, limit: u32) -> Result<usize, TableError> {
    let rows = due::<UnreferencedChunks>(tables, limit, |_| true)?;
    for &((at, tenant, hash), ()) in &rows {
        table::delete::<UnreferencedChunks>(tables, &(at, tenant, hash))?;
        let chunk = table::get::<Chunks>(tables, &(tenant, hash))?;
        if chunk.is_some_and(|chunk| chunk.references == 0) {
            table::delete::<Chunks>(tables, &(tenant, hash))?;
            crate::rules::derived::remove_with_chunk(tables, at, tenant, hash)?;
            crate::rules::antivirus::remove_with_chunk(tables, tenant, hash)?;
        }
    }
    Ok(rows.len())
}

/// Recomputes physical usage and the number of chunks per erasure-coding scheme.
fn recount_chunks(tables: &mut dyn Writer) -> Result<(), TableError> {
    let (mut coded, mut bytes) = (BTreeMap::new(), BTreeMap::new());
    table::scan::<Chunks>(tables, &(), &mut |(tenant, _), chunk| {
        let profile = chunk.profile;
        *coded.entry((tenant, profile.data, profile.parity)).or_insert(0_u64) += 1;
        *bytes.entry(QuotaTarget::Tenant(tenant)).or_insert(0_u64) += u64::from(chunk.stored_size);
        ControlFlow::Continue(())
    })?;
    clear::<ProfileCounts>(tables)?;
    coded.iter().try_for_each(|(key, count)| table::put::<ProfileCounts>(tables, key, count))?;
    for ((tenant,), row) in table::all::<Tenants>(tables, &())? {
        let of_tenant = bytes.get(&QuotaTarget::Tenant(tenant)).copied().unwrap_or(0);
        *bytes.entry(QuotaTarget::Partner(row.partner)).or_insert(0) += of_tenant;
    }
    let known = table::all::<Usages>(tables, &())?;
    for ((target,), usage) in known {
        if matches!(target, QuotaTarget::Partner(_) | QuotaTarget::Tenant(_)) {
            let physical_bytes = bytes.get(&target).copied().unwrap_or(0);
            let usage = raft_schema::table::quota::Usage { physical_bytes, ..usage };
            table::put::<Usages>(tables, &(target,), &usage)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use node_base::{Duration, Generation, NodeId, Profile, sha256};
    use raft_meta::query::feed::{self, Since, Stream};
    use raft_meta::query::fsck;
    use raft_schema::backup::{BackupChunk, needed};
    use raft_schema::caller::Caller;
    use raft_schema::command::{
        Command, FileDestination, ItemCommand, MaintenanceCommand, NewChunk, NewContent, NewFile,
        ParentRef, WrittenChunk,
    };
    use raft_schema::outcome::CommandOutput;
    use raft_schema::table;
    use raft_schema::table::chunk::{Chunk, Chunks, PendingDeletions, UnreferencedChunks};
    use raft_schema::table::cluster::Nodes;
    use raft_schema::table::upload::Writers;

    use super::{NewCluster, bootstrap, drop_garbage, stored};
    use crate::fixture::Fixture;

    fn start_node(fixture: &mut Fixture) -> u64 {
        let start = MaintenanceCommand::StartNode {
            node: NodeId(1),
            address: "a:1".to_owned(),
            zone: "z".to_owned(),
        };
        let Ok(CommandOutput::Lease(lease)) =
            fixture.run_as(Caller::Node(NodeId(1)), Command::Maintenance(start))
        else {
            panic!("a lease")
        };
        lease
    }

    fn commit(fixture: &mut Fixture, lease: u64, name: &str) {
        let generation = Generation::new(lease, 1).expect("the sequence number fits");
        let profile = Profile { data: 2, parity: 1 };
        let written = Some(WrittenChunk { generation, stored_size: 15, profile });
        let chunk = NewChunk { hash: sha256(name.as_bytes()), size: 10, written };
        let place = ParentRef { share: fixture.share, parent: None };
        let destination = FileDestination::New { place, name: name.to_owned() };
        let content = NewContent {
            size: 10,
            checksum: None,
            mime_type: None,
            client_modified_at: None,
            executable: false,
            chunks: vec![chunk],
        };
        let command = ItemCommand::CommitFile { file: NewFile { destination, content } };
        fixture.run(fixture.ann, Command::Item(command)).expect("ann may");
    }

    #[test]
    fn garbage_is_dropped_in_steps_of_limited_size() {
        let mut fixture = Fixture::new();
        let lease = start_node(&mut fixture);
        commit(&mut fixture, lease, "kept");
        let (tables, tenant) = (&mut fixture.tables, fixture.tenant);
        let kept = table::all::<Chunks>(tables, &()).unwrap();
        let garbage = Chunk { references: 0, unreferenced_at: Some(9), ..kept[0].1 };
        for number in 0..7 {
            let hash = sha256(&[number]);
            table::put::<Chunks>(tables, &(tenant, hash), &garbage).unwrap();
            table::put::<UnreferencedChunks>(tables, &(9, tenant, hash), &()).unwrap();
            if number < 4 {
                let key = (8, tenant, hash, garbage.generation);
                table::put::<PendingDeletions>(tables, &key, &fixture.now).unwrap();
            }
        }
        for expected in [(true, 1, 4), (true, 0, 1), (false, 0, 0)] {
            let has_more = drop_garbage(tables, 3).unwrap();
            let pending = table::all::<PendingDeletions>(tables, &()).unwrap().len();
            let unreferenced = table::all::<UnreferencedChunks>(tables, &()).unwrap().len();
            assert_eq!((has_more, pending, unreferenced), expected);
        }
        assert_eq!(table::all::<Chunks>(tables, &()).unwrap(), kept);
    }

    #[test]
    fn a_restore_keeps_counters_correct_and_expires_cursors() {
        let mut fixture = Fixture::new();
        let lease = start_node(&mut fixture);
        commit(&mut fixture, lease, "kept");
        let viewer = fixture.viewer(fixture.ann);
        let read = |fixture: &Fixture, cursor: &str, stream: Stream| {
            feed::changes(&fixture.tables, &viewer, stream, Since::Cursor(cursor), 10).is_ok()
        };
        let streams = [Stream::Share(fixture.share), Stream::All];
        let cursors = streams.map(|stream| {
            let page = feed::changes(&fixture.tables, &viewer, stream, Since::Now, 1);
            page.expect("ann may").cursor
        });
        assert!(streams.iter().zip(&cursors).all(|(of, at)| read(&fixture, at, *of)));

        let rows: Vec<BackupChunk> = fixture
            .tables
            .rows()
            .filter_map(|(key, value)| needed(key, value).expect("rows can be decoded"))
            .collect();
        assert_eq!(rows.iter().map(|row| row.size).collect::<Vec<_>>(), [10]);
        let replica = Profile { data: 1, parity: 0 };
        stored(&mut fixture.tables, &rows[0], replica, 7).expect("it has a record");
        let at = fixture.now.after(Duration::from_secs(60));
        let new_cluster = NewCluster { cluster: 99, at, backup_at: fixture.now };
        bootstrap(&mut fixture.tables, new_cluster).expect("the cluster record exists");
        let tenant = fixture.tenant;
        assert_eq!(fsck::recount(&fixture.tables, tenant).expect("memory"), []);
        assert!(table::all::<Nodes>(&fixture.tables, &()).expect("memory").is_empty());
        assert!(table::all::<Writers>(&fixture.tables, &()).expect("memory").is_empty());
        assert!(streams.iter().zip(&cursors).all(|(of, at)| !read(&fixture, at, *of)));
        let cursors = streams.map(|stream| {
            let page = feed::changes(&fixture.tables, &viewer, stream, Since::Now, 1);
            page.expect("ann may").cursor
        });
        // The next restoring node's clock may be behind.
        bootstrap(&mut fixture.tables, new_cluster).expect("the cluster record exists");
        assert!(streams.iter().zip(&cursors).all(|(of, at)| !read(&fixture, at, *of)));
    }
}
