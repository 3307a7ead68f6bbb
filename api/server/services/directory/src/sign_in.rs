//! Checks a user's password: finds the linked entry by its id, and binds as that entry.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use api_ops::OpError;
use api_ops::meta::command::directory_sync::PasswordStamp;
use api_ops::meta::query::directory_sync::{self, DirectoryView};
use api_ops::meta::table::directory_sync::{DirectoryKind, DirectorySettings};
use node_base::{Duration, TenantId, Timestamp};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::error::ReadError;
use crate::ldap::{Entry, Session};
use crate::{DirectorySync, read, schema};

/// For one check, including its wait for a connection.
const TIMEOUT: Duration = Duration::from_secs(10);
/// From one node to one directory.
const CONNECTIONS_MAX: usize = 8;
/// Sending the bind account's rejected password at every sign-in would lock that account.
const REJECTION_PAUSE: Duration = Duration::from_secs(15 * 60);
/// What servers return for a locked entry or one without a password: `constraintViolation`,
/// `inappropriateAuthentication` and `unwillingToPerform`.
const REFUSALS: [u32; 3] = [19, 48, 53];

/// The result of checking a password.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PasswordVerdict {
    /// With a stamp that changes with the password, if a directory records such changes.
    Right(Option<PasswordStamp>),
    Wrong,
    /// It is right, but must be changed first.
    Expired,
    Unavailable,
}

/// A user's entry, and the session of the bind account that has found it.
pub(crate) struct OpenEntry {
    pub(crate) session: Session,
    pub(crate) entry: Entry,
    _permit: Option<OwnedSemaphorePermit>,
}

#[derive(Default)]
pub(crate) struct SignInLimits(Mutex<BTreeMap<TenantId, TenantLimits>>);

struct TenantLimits {
    connections: Arc<Semaphore>,
    /// The mark of the settings whose bind account was rejected, and when.
    rejected: Option<(u64, Timestamp)>,
}

impl SignInLimits {
    fn with<T>(&self, tenant: TenantId, access: impl FnOnce(&mut TenantLimits) -> T) -> T {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        access(all.entry(tenant).or_insert_with(|| TenantLimits {
            connections: Arc::new(Semaphore::new(CONNECTIONS_MAX)),
            rejected: None,
        }))
    }
}

impl DirectorySync {
    /// Asks a tenant's directory whether the entry with this id has this password.
    ///
    /// # Errors
    /// If the settings cannot be read.
    pub async fn check_password(
        &self,
        tenant: TenantId,
        guid: &[u8],
        password: &str,
    ) -> Result<PasswordVerdict, OpError> {
        // A bind with an empty password succeeds as anonymous (RFC 4513, 5.1.2), and a server may
        // stop reading at a NUL.
        if password.is_empty() || password.contains('\0') {
            return Ok(PasswordVerdict::Wrong);
        }
        let view = self.ops.read_local(move |tables| directory_sync::find(tables, tenant)).await?;
        let check = Box::pin(async {
            let Some(mut found) = self.open_entry(tenant, &view, guid).await? else {
                return Ok(PasswordVerdict::Wrong);
            };
            bind_entry(&mut found.session, &found.entry, password, self.ops.world.wall()).await
        });
        Ok(self.try_check(tenant, check).await.unwrap_or(PasswordVerdict::Unavailable))
    }

    /// Returns `None`, and logs why, if a check of a password fails or takes too long.
    pub(crate) async fn try_check<T: Send>(
        &self,
        tenant: TenantId,
        check: impl Future<Output = Result<T, ReadError>> + Send,
    ) -> Option<T> {
        let result = self.ops.world.within(TIMEOUT, check).await.unwrap_or(Err(ReadError::Timeout));
        if let Err(error) = &result
            && self.ops.audit().is_first_this_minute(&("directory sign-in", tenant))
        {
            tracing::warn!(%tenant, %error, "cannot check a password at a tenant's directory");
        }
        result.ok()
    }

    pub(crate) async fn open_entry(
        &self,
        tenant: TenantId,
        view: &DirectoryView,
        guid: &[u8],
    ) -> Result<Option<OpenEntry>, ReadError> {
        let Some(row) = &view.row else { return Ok(None) };
        let connections = self.sign_ins.with(tenant, |it| Arc::clone(&it.connections));
        let permit = connections.acquire_owned().await.ok();
        let (now, rejected) = (self.ops.world.wall(), self.sign_ins.with(tenant, |it| it.rejected));
        if view.state.is_password_rejected
            || rejected
                .is_some_and(|(mark, at)| mark == view.mark && now.since(at) < REJECTION_PAUSE)
        {
            return Err(ReadError::PasswordRejected(String::new()));
        }
        let session = self.connect(tenant, row, view.is_private).await;
        if matches!(session, Err(ReadError::PasswordRejected(_))) {
            self.sign_ins.with(tenant, |it| it.rejected = Some((view.mark, now)));
        }
        let mut session = session?;
        let entry = find_entry(&mut session, &row.settings, guid, now).await?;
        Ok(entry.map(|entry| OpenEntry { session, entry, _permit: permit }))
    }
}

pub(crate) async fn bind_entry(
    session: &mut Session,
    entry: &Entry,
    password: &str,
    now: Timestamp,
) -> Result<PasswordVerdict, ReadError> {
    let (result, must_change) = session.bind_user(&entry.dn, password).await?;
    let is_expired = schema::has_expired_kerberos_password(entry, now);
    Ok(match result {
        Ok(()) if must_change || is_expired || schema::has_temporary_password(entry) => {
            PasswordVerdict::Expired
        }
        Ok(()) => PasswordVerdict::Right(schema::password_stamp(entry)),
        // FreeIPA checks its grace limit before the password, so it answers any guess this way.
        Err(ReadError::PasswordRejected(_)) if must_change && !is_expired => {
            PasswordVerdict::Expired
        }
        Err(ReadError::PasswordExpired(_)) => PasswordVerdict::Expired,
        Err(ReadError::PasswordRejected(_) | ReadError::AccountRestricted(_)) => {
            PasswordVerdict::Wrong
        }
        Err(ReadError::Rejected { code, .. }) if REFUSALS.contains(&code) => PasswordVerdict::Wrong,
        Err(error) => return Err(error),
    })
}

/// Returns the only entry with this id, unless it is disabled or filtered out by now.
async fn find_entry(
    session: &mut Session,
    settings: &DirectorySettings,
    guid: &[u8],
    now: Timestamp,
) -> Result<Option<Entry>, ReadError> {
    let schema = schema::of(settings.kind);
    let id = guid.iter().map(|byte| format!("\\{byte:02x}")).collect::<Vec<_>>().concat();
    let by_id = match settings.kind {
        DirectoryKind::ActiveDirectory => format!("(objectGUID={id})"),
        DirectoryKind::Ldap => format!("(|(entryUUID={id})(nsUniqueId={id})(ipaUniqueID={id}))"),
    };
    let filter = by_id + schema.user_filter;
    let base = settings.user_base_dn.as_deref().unwrap_or(&settings.base_dn);
    let attributes: Vec<&str> = schema.user_attributes.split(' ').collect();
    let filters = (filter.as_str(), settings.user_filter.as_deref());
    let found = read::search_tree(session, base, filters, &attributes).await?;
    let [entry] = found.as_slice() else { return Ok(None) };
    let is_usable = !entry.dn.is_empty()
        && schema::guids(entry).any(|other| other.as_slice() == guid)
        && schema::is_active(entry, settings.kind, now) != Some(false);
    Ok(is_usable.then(|| entry.clone()))
}
