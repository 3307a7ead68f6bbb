//! The job that runs the syncs that are due. It exists only while there are some.

use std::collections::BTreeSet;

use api_egress::TrustedRoots;
use api_ops::OpError;
use api_ops::jobs::{HeldJob, Worker};
use api_ops::meta::command::directory_sync::{Begin, Finish, SyncFailure};
use api_ops::meta::command::{JobReport, LeaseStatus};
use api_ops::meta::query::directory_sign_in::used_passwords;
use api_ops::meta::query::directory_sync;
use api_ops::meta::table::directory_sync::Directory;
use api_ops::meta::{Reader, TableError, query};
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use node_base::{Duration, TenantId};

use crate::DirectorySync;
use crate::error::ReadError;
use crate::ldap::Session;
use crate::read;
use crate::reconcile::{SyncRun, read_linked};
use crate::settings::SECRET_PURPOSE;
use crate::snapshot::Snapshot;

/// Tenants that sync at the same time.
const SYNCS_MAX: usize = 4;
const POLL: Duration = Duration::from_millis(250);
const RETRY_PAUSE: Duration = Duration::from_secs(2);
const READ_TIMEOUT: Duration = Duration::from_secs(15 * 60);
const ERROR_CHARS_MAX: usize = 600;

impl Worker for DirectorySync {
    fn kind(&self) -> &'static str {
        "directory_sync"
    }

    fn restart_pause(&self) -> Duration {
        Duration::ZERO
    }

    fn is_wanted(&self, tables: &dyn Reader) -> Result<bool, TableError> {
        let now = query::log_time(tables)?.max(self.ops.world.wall());
        Ok(!directory_sync::due(tables, now)?.is_empty())
    }

    fn step<'a>(&'a self, job: &'a HeldJob) -> BoxFuture<'a, Result<LeaseStatus, OpError>> {
        Box::pin(async move {
            self.sync_due().await?;
            job.report(JobReport::Succeeded).await
        })
    }
}

impl DirectorySync {
    async fn sync_due(&self) -> Result<(), OpError> {
        let (mut syncs, mut busy) = (FuturesUnordered::new(), BTreeSet::new());
        let mut poll = self.due_after(Duration::ZERO).boxed();
        loop {
            tokio::select! {
                biased;
                Some(tenant) = syncs.next() => {
                    busy.remove(&tenant);
                }
                due = &mut poll => {
                    for tenant in due? {
                        if busy.len() < SYNCS_MAX && busy.insert(tenant) {
                            syncs.push(self.attempt(tenant).boxed());
                        }
                    }
                    if busy.is_empty() {
                        return Ok(());
                    }
                    poll = self.due_after(POLL).boxed();
                }
            }
        }
    }

    async fn due_after(&self, pause: Duration) -> Result<Vec<TenantId>, OpError> {
        self.ops.world.sleep(pause).await;
        let wall = self.ops.world.wall();
        self.ops
            .read_local(move |tables| {
                directory_sync::due(tables, query::log_time(tables)?.max(wall))
            })
            .await
    }

    async fn attempt(&self, tenant: TenantId) -> TenantId {
        if let Err(error) = Box::pin(self.sync(tenant)).await {
            tracing::debug!(%tenant, %error, "a directory sync was interrupted");
            self.ops.world.sleep(RETRY_PAUSE).await;
        }
        tenant
    }

    async fn sync(&self, tenant: TenantId) -> Result<(), OpError> {
        let run = self.ops.propose_as_node(Begin { tenant }).await?;
        let view =
            self.ops.read_linearizable(move |tables| directory_sync::find(tables, tenant)).await?;
        let report = view.state.running.filter(|report| report.run == run);
        let Some((row, report)) = view.row.zip(report) else { return Ok(()) };
        let sync = SyncRun {
            ops: &self.ops,
            tenant,
            run,
            mode: report.mode,
            links_existing_groups: row.settings.link_existing_groups,
        };
        let used = self.ops.read_local(move |tables| used_passwords(tables, tenant)).await?;
        let is_private = view.is_private;
        let search = async {
            let mut session = self.connect(tenant, &row, is_private).await?;
            read::search(&mut session, &row.settings).await
        };
        let read = self.ops.world.within(READ_TIMEOUT, Box::pin(search)).await;
        let source = match read.unwrap_or(Err(ReadError::Timeout)) {
            Ok(found) => {
                let (linked, now) = (read_linked(&self.ops, tenant).await?, self.ops.world.wall());
                let convert = move || {
                    Snapshot::new(found, &row.settings, &linked, now).map(|source| (source, linked))
                };
                Box::pin(self.ops.world.blocking(convert)).await
            }
            Err(error) => Err(error),
        };
        let result = match source {
            Ok((source, linked)) => {
                let sign_outs = Box::pin(sync.note_new_passwords(used, &source, &linked)).await?;
                Ok(Box::pin(sync.reconcile(source, linked, sign_outs)).await?)
            }
            Err(error) => {
                let message: String =
                    error.to_string().trim().chars().take(ERROR_CHARS_MAX).collect();
                tracing::warn!(%tenant, error = message, "cannot read a tenant's directory");
                let is_password_rejected = matches!(error, ReadError::PasswordRejected(_));
                Err(SyncFailure { message, is_password_rejected })
            }
        };
        // Giving up here would send a rejected password again.
        loop {
            match self.ops.propose_as_node(Finish { tenant, run, result: result.clone() }).await {
                Err(OpError::Unavailable { .. } | OpError::Unknown) => {}
                result => return result,
            }
            self.ops.world.sleep(POLL).await;
        }
    }

    /// Opens a session as the bind account.
    pub(crate) async fn connect(
        &self,
        tenant: TenantId,
        row: &Directory,
        is_private: bool,
    ) -> Result<Session, ReadError> {
        let Directory { settings, password } = row;
        let password = self.secrets.unseal(tenant, SECRET_PURPOSE, password).await;
        let password = password.map_err(|_| ReadError::PasswordUnreadable)?;
        let client = match settings.ca_certificate.as_deref().map(TrustedRoots::parse) {
            Some(Some(roots)) => self.client(is_private).trusting(roots),
            Some(None) => return Err(ReadError::Setting("is not a valid certificate")),
            None => self.client(is_private).clone(),
        };
        let mut session = Session::open(&client, &settings.url).await?;
        session.bind(&settings.bind_dn, &password).await?;
        Ok(session)
    }
}
