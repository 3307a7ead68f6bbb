//! Imports a tenant: checks its rows, copies the content that the cluster lacks, then stores the
//! rows.
//!
//! The checkpoint is empty until the rows begin. It then names the snapshot and the next key.

use api_ops::{Authority, OpError, Ops};
use node_base::crypto::SecretKey;
use node_base::plant::{self, Bug};
use node_base::{Duration, PartnerId, TenantId};
use raft_meta::archive::{self, PreparedTenant};
use raft_meta::command::LeaseStatus;
use raft_meta::command::transfer::{FinishImport, ImportRows, StartImport, StartLossyImport};
use raft_meta::query::transfer::TransferView;
use raft_meta::table;
use raft_meta::table::keys::Encryptions;
use raft_meta::table::people::{AccountStatus, Tenant, Tenants};
use raft_meta::table::sign_in::TenantSignIns;
use raft_meta::table::transfer::{ImportOptions, TransferSummary};
use serde::{Deserialize, Serialize};
use tokio::sync::Semaphore;

use super::staging::{StagedTenant, read_table};
use super::{Attempt, Transfers, refusal};
use crate::error::Result;
use crate::{BackupTarget, Repository, RepositoryError, Snapshot};

/// How often a following import looks for a new snapshot.
const FOLLOW_PAUSE: Duration = Duration::from_secs(2);
const ACCESS_WARNING: &str = "Access that was ended after this snapshot is back. Review the \
    tenant's accounts, memberships, permissions, links and credentials. Repeat later changes to \
    legal holds, retention policies and content rules.";

pub struct ImportRequest {
    pub target: BackupTarget,
    /// `None` for a backup that stores its own key.
    pub key: Option<SecretKey>,
    /// An id or a name. Needed if the snapshot has several tenants.
    pub tenant: Option<String>,
    /// `None` for the newest.
    pub snapshot: Option<u32>,
    pub follows: bool,
    pub partner: PartnerId,
    pub name: Option<String>,
    pub activates: bool,
    pub accepts_loss: bool,
}

#[derive(Serialize, Deserialize)]
struct Checkpoint {
    snapshot: u32,
    /// Detects an archive that was replaced.
    unique_name: String,
    next_key: Vec<u8>,
}

async fn select_tenant(snapshot: &Snapshot, wanted: Option<&str>) -> Result<(TenantId, Tenant)> {
    let tenants = read_table::<Tenants>(snapshot).await?;
    let found = tenants.iter().find(|((id,), row)| match wanted.map(str::trim) {
        Some(text) => id.to_string() == text || row.name.to_lowercase() == text.to_lowercase(),
        None => tenants.len() == 1,
    });
    let ((id,), row) = found.ok_or_else(|| {
        let names: Vec<_> = tenants.iter().map(|(_, row)| row.name.as_str()).collect();
        refusal("tenant", format!("must be a tenant in the snapshot: {:.500}", names.join(", ")))
    })?;
    Ok((*id, row.clone()))
}

async fn encryption_warning(ops: &Ops, snapshot: &Snapshot) -> Result<Option<String>> {
    let was_encrypted = !read_table::<Encryptions>(snapshot).await?.is_empty();
    let warning = "The source encrypted this tenant's files, but this cluster stores them \
                   unencrypted. To encrypt them, run `scaidrived encryption enable`.";
    Ok((was_encrypted && !ops.keys().is_encrypting().await?).then(|| warning.to_owned()))
}

impl Transfers<'_> {
    async fn stored_key(self, target: &BackupTarget) -> Result<SecretKey> {
        let target = self.0.targets.open(&self.0.seal_target(target, None).await?).await?;
        let rule = "is required: give the export key or the backup's recovery key (--key-file)";
        Repository::stored_key(&target).await?.ok_or_else(|| refusal("key", rule))
    }

    /// Starts an import, and returns it with warnings for the operator.
    ///
    /// # Errors
    /// If the archive cannot be read, or the tenant's id, name or domain is in use.
    pub async fn import(
        self,
        authority: Authority<'_>,
        request: ImportRequest,
    ) -> Result<(TransferView, Vec<String>), OpError> {
        self.0.authorize(authority).await?;
        let ImportRequest { partner, activates, follows, .. } = request;
        if follows && request.snapshot.is_some() {
            return Err(refusal("snapshot", "cannot be combined with follow").into());
        }
        let key = match request.key {
            Some(key) => key,
            None => Box::pin(self.stored_key(&request.target)).await?,
        };
        let access = self.seal(&request.target, &key).await?;
        let snapshot = self.open(&access).await?.0.snapshot(request.snapshot).await?;
        let (tenant, row) = select_tenant(&snapshot, request.tenant.as_deref()).await?;
        let warnings = Vec::from_iter(encryption_warning(&self.0.ops, &snapshot).await?);
        let sign_ins = read_table::<TenantSignIns>(&snapshot).await?.into_iter();
        let domains = sign_ins.filter(|(key, _)| key.0 == tenant).flat_map(|(_, row)| row.domains);
        let snapshot = (!follows).then_some(snapshot.info().number);
        let options = ImportOptions { partner, snapshot, activates };
        let (name, domains) = (request.name.unwrap_or(row.name), domains.collect());
        let job = if request.accepts_loss {
            let start = StartLossyImport { tenant, name, domains, options, access };
            self.0.ops.propose_as(authority, start).await?
        } else {
            let start = StartImport { tenant, name, domains, options, access };
            self.0.ops.propose_as(authority, start).await?
        };
        Ok((self.view(job).await?, warnings))
    }
}

impl Attempt<'_> {
    pub(super) async fn import(
        &mut self,
        wanted: Option<u32>,
        turn: &Semaphore,
    ) -> Result<LeaseStatus> {
        let resumed: Option<Checkpoint> = postcard::from_bytes(&self.view.job.checkpoint).ok();
        let wanted = resumed.as_ref().map(|resumed| resumed.snapshot).or(wanted);
        let mut copied = None;
        loop {
            let snapshot = self.repository.snapshot(wanted).await?;
            let unique_name = snapshot.unique_name();
            if resumed.as_ref().is_some_and(|resumed| resumed.unique_name != unique_name) {
                return Err(refusal("target", "the archive was replaced during the import"));
            }
            if copied.replace(unique_name.clone()).as_ref() == Some(&unique_name) {
                self.backups.targets.world.sleep(FOLLOW_PAUSE).await;
                continue;
            }
            let _permit = turn.acquire().await;
            let staged = Box::pin(self.stage(&snapshot)).await?;
            let is_final =
                wanted.is_some() || staged.prepared.row.account_status == AccountStatus::Suspended;
            let mut summary = match Box::pin(self.copy_content(&snapshot, &staged, is_final)).await
            {
                // Later exports have removed this snapshot.
                Err(RepositoryError::Unknown { .. }) if wanted.is_none() => continue,
                result => result?,
            };
            if !is_final {
                continue;
            }
            if let Some(warning) = encryption_warning(&self.backups.ops, &snapshot).await? {
                let tenant = staged.prepared.tenant;
                tracing::warn!(%tenant, "imported content is no longer encrypted");
                summary.notes.insert(0, warning);
            }
            let is_backup = snapshot.info().owner.tenant.is_none();
            if is_backup || staged.prepared.row.account_status == AccountStatus::Active {
                summary.notes.insert(0, ACCESS_WARNING.to_owned());
            }
            let first =
                Checkpoint { snapshot: summary.snapshot, unique_name, next_key: Vec::new() };
            return Box::pin(self.store_rows(staged, summary, resumed.unwrap_or(first))).await;
        }
    }

    async fn store_rows(
        &mut self,
        staged: StagedTenant,
        mut summary: TransferSummary,
        mut checkpoint: Checkpoint,
    ) -> Result<LeaseStatus> {
        let (ops, lease) = (&self.backups.ops, self.job.lease);
        loop {
            let encoded = postcard::to_extend(&checkpoint, Vec::new()).expect("a vector grows");
            self.report(summary.bytes, summary.bytes, encoded).await?;
            let mut range = (checkpoint.next_key, vec![u8::MAX]);
            let mut rows = staged.tables.page(&mut range).await?;
            if rows.is_empty() {
                break;
            }
            if plant::on(Bug::DropImportedAcls) {
                let (from, to) = archive::range_of::<table::acl::Acls>(&());
                rows.retain(|(key, _)| !(&from..&to).contains(&key));
            }
            ops.propose_as_node(ImportRows { lease, rows }).await?;
            checkpoint.next_key = range.0;
        }
        let PreparedTenant { row, mut notes, .. } = *staged.prepared;
        if row.account_status == AccountStatus::Active {
            let merge = "The tenant was active in this snapshot, so sync clients merge: they \
                         delete nothing, and upload the files that it lacks.";
            notes.push(merge.to_owned());
        }
        let activates = self.view.transfer.import.is_some_and(|options| options.activates);
        if row.account_status == AccountStatus::Suspended && !activates {
            notes.push("The tenant is suspended. Activate it to let its users sign in.".to_owned());
        }
        notes.append(&mut summary.notes);
        let (row, summary) = (Box::new(row), TransferSummary { notes, ..summary });
        Ok(ops.propose_as_node(FinishImport { lease, row, summary }).await?)
    }
}
