//! Finds the sealed secrets in stored rows. Tenant archives, restores and encryption at rest all
//! rely on this one list.

use node_base::{TenantId, UserId};

use crate::archive::{KeyRange, RawRow, page, range_of};
use crate::backup_target::StoredTarget;
use crate::command::backup::PARTIAL_RESTORE_JOB;
use crate::command::partial_restore::RestoreSource;
use crate::format::Format;
use crate::secret::{self, SealedSecret};
use crate::table::backup::BackupSchedules;
use crate::table::certificate::Sites;
use crate::table::connector::Connectors;
use crate::table::directory_sync::Directories;
use crate::table::job::{Job, Jobs};
use crate::table::keys::{RootKeys, WrappedRoot};
use crate::table::mail::MailServers;
use crate::table::second_factor::SecondFactors;
use crate::table::sign_in::TenantSignIns;
use crate::table::transfer::{Transfers, WrappedKey};
use crate::table::vectorization::Providers;
use crate::table::webhook::Webhooks;
use crate::table::{self, Table};
use crate::tables::{Reader, TableError, Writer};

/// What a secret belongs to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SecretOwner {
    /// `None` for the cluster.
    pub tenant: Option<TenantId>,
    /// The purpose that it is sealed for.
    pub purpose: String,
    /// What an operator calls it, such as `connector "Finance"`.
    pub description: String,
    /// Set for a user's second factor.
    pub user: Option<UserId>,
}

impl SecretOwner {
    fn new(tenant: Option<TenantId>, purpose: &str, description: impl Into<String>) -> Self {
        Self { tenant, purpose: purpose.to_owned(), description: description.into(), user: None }
    }

    /// Returns the tenant that the secret is sealed for. The cluster has an id that no tenant has.
    pub fn sealing_tenant(&self) -> TenantId {
        self.tenant.unwrap_or_else(|| TenantId::from(0_u128))
    }
}

/// Receives a secret, and may replace it.
pub type SecretVisitor<'a> = &'a mut dyn FnMut(&SecretOwner, &mut SealedSecret);

/// Declares each table that holds secrets, with the code that visits those of one row.
macro_rules! holders {
    ($found:ident: $($table:ty, |$key:pat_param, $row:ident| $body:expr;)*) => {
        /// Returns the key ranges of all tables that can hold a secret.
        pub fn ranges() -> Vec<KeyRange> {
            vec![$(range_of::<$table>(&())),*]
        }

        /// Visits the secrets of a row, and encodes the row again if one was replaced.
        pub fn visit(raw: &mut RawRow, visitor: SecretVisitor<'_>) -> Result<(), TableError> {
            $(if let Some(($key, mut $row)) = table::decode::<$table>(&raw.0, &raw.1)? {
                let mut is_changed = false;
                let $found: SecretVisitor<'_> = &mut |owner, sealed| {
                    let before = sealed.clone();
                    visitor(owner, sealed);
                    is_changed |= *sealed != before;
                };
                $body;
                if is_changed {
                    let encoded = <$table as Table>::Format::encode(&$row);
                    let table = <$table>::NAME;
                    raw.1 = encoded.map_err(|source| TableError::Row { table, source })?.bytes;
                }
            })*
            Ok(())
        }
    };
}

holders! { found:
    Connectors, |(tenant, _), row| {
        let name = format!("connector {:?}", row.name);
        found(&SecretOwner::new(Some(tenant), secret::CONNECTOR, name), &mut row.secret);
    };
    Directories, |(tenant,), row| {
        found(&SecretOwner::new(Some(tenant), secret::DIRECTORY, "directory"), &mut row.password);
    };
    SecondFactors, |(tenant, user), row| {
        let name = format!("second factor of {user}");
        let owner = SecretOwner::new(Some(tenant), &secret::second_factor(user), name);
        found(&SecretOwner { user: Some(user), ..owner }, &mut row.secret);
    };
    TenantSignIns, |(tenant,), row| {
        let owner = SecretOwner::new(Some(tenant), secret::IDENTITY_PROVIDER, "identity provider");
        visit_all(found, &owner, row.provider.as_mut().and_then(|it| it.client_secret.as_mut()));
    };
    Providers, |(tenant, _), row| {
        let name = format!("embedding provider {:?}", row.name);
        let owner = SecretOwner::new(Some(tenant), secret::EMBEDDING_PROVIDER, name);
        visit_all(found, &owner, &mut row.api_key);
    };
    Webhooks, |(tenant, _), row| {
        let name = format!("webhook or audit sink {:?}", row.name);
        visit_all(found, &SecretOwner::new(Some(tenant), secret::WEBHOOK, name), &mut row.secret);
    };
    MailServers, |(), row| {
        let owner = SecretOwner::new(None, secret::MAIL_SERVER, "mail server");
        visit_all(found, &owner, row.secret.iter_mut().chain(&mut row.refresh_token));
    };
    BackupSchedules, |(), row| {
        visit_target(found, "bucket of the backup schedule", &mut row.target, None);
    };
    Sites, |(host,), row| {
        let name = format!("HTTPS certificate of {host}; resuming orders a new one");
        let account = SecretOwner::new(None, secret::ACME_ACCOUNT_KEY, name.as_str());
        visit_all(found, &account, &mut row.account_key);
        let keys = row.certificate.iter_mut().map(|certificate| &mut certificate.key);
        let keys = keys.chain(row.order.iter_mut().map(|order| &mut order.key));
        visit_all(found, &SecretOwner::new(None, secret::HTTPS_KEY, name), keys);
    };
    Transfers, |_, row| {
        if let Some(access) = &mut row.access {
            let name = format!("running transfer of tenant {:?}; start it again", row.name);
            visit_target(found, &name, &mut access.target, Some(&mut access.key));
        }
    };
    Jobs, |_, row| visit_restore(found, &mut row);
    RootKeys, |_, row| {
        if let WrappedRoot::Cluster(sealed) = &mut row.wrapped {
            let name = "recovery key of scheduled backups; give it to `scaidrived backup schedule`";
            found(&SecretOwner::new(None, secret::ROOT_KEY, name), sealed);
        }
    };
}

fn visit_all<'a>(
    found: SecretVisitor<'_>,
    owner: &SecretOwner,
    secrets: impl IntoIterator<Item = &'a mut SealedSecret>,
) {
    secrets.into_iter().for_each(|sealed| found(owner, sealed));
}

fn visit_target(
    found: SecretVisitor<'_>,
    name: &str,
    target: &mut StoredTarget,
    key: Option<&mut WrappedKey>,
) {
    if let Some(s3) = &mut target.s3 {
        found(&SecretOwner::new(None, secret::BACKUP_TARGET, name), &mut s3.secret_access_key);
    }
    if let Some(WrappedKey::Secret(sealed)) = key {
        found(&SecretOwner::new(None, secret::ARCHIVE_KEY, name), sealed);
    }
}

/// A restore of files from another target has that target in its checkpoint.
fn visit_restore(found: SecretVisitor<'_>, job: &mut Job) {
    if job.kind == PARTIAL_RESTORE_JOB
        && let Ok(mut source) = postcard::from_bytes::<RestoreSource>(&job.checkpoint)
    {
        let name = "running restore of files; start it again";
        visit_target(found, name, &mut source.target, source.key.as_mut());
        job.checkpoint = postcard::to_allocvec(&source).expect("it is plain data");
    }
}

/// A secret, with the key of its row.
#[derive(Debug, Clone)]
pub struct StoredSecret {
    pub row_key: Vec<u8>,
    pub owner: SecretOwner,
    pub sealed: SealedSecret,
}

/// Returns the stored secrets that `is_wanted` selects.
pub fn select(
    tables: &dyn Reader,
    is_wanted: impl Fn(&SealedSecret) -> bool,
) -> Result<Vec<StoredSecret>, TableError> {
    let mut selected = Vec::new();
    for mut range in ranges() {
        loop {
            let rows = page(tables, &mut range)?;
            if rows.is_empty() {
                break;
            }
            for mut row in rows {
                let row_key = row.0.clone();
                visit(&mut row, &mut |owner, sealed| {
                    if is_wanted(sealed) {
                        let (row_key, owner) = (row_key.clone(), owner.clone());
                        selected.push(StoredSecret { row_key, owner, sealed: sealed.clone() });
                    }
                })?;
            }
        }
    }
    Ok(selected)
}

/// Replaces a secret in a row, unless the row no longer has it.
pub fn replace(
    tables: &mut dyn Writer,
    row_key: &[u8],
    old: &SealedSecret,
    new: &SealedSecret,
) -> Result<(), TableError> {
    let Some(value) = tables.get(row_key)? else { return Ok(()) };
    let mut row = (row_key.to_vec(), value.clone());
    visit(&mut row, &mut |_, sealed| {
        if sealed == old {
            sealed.clone_from(new);
        }
    })?;
    if row.1 == value { Ok(()) } else { tables.put(row_key, &row.1) }
}
