//! Adds, rotates and rewraps encryption keys. Tenant keys encrypt chunks and are wrapped by the
//! root key. A new root key must wrap its predecessor, so that existing data stays readable.

#[cfg(test)]
mod tests;

use node_base::TenantId;
use node_base::crypto::KeyFingerprint;
use raft_meta::query::keys;
use raft_schema::caller::Caller;
use raft_schema::command::keys::{KeyCommand, RESEALED_MAX};
use raft_schema::outcome::{CommandOutput, Refusal, ResourceKind};
use raft_schema::table::audit::Category;
use raft_schema::table::cluster::Clusters;
use raft_schema::table::keys::{
    Encryption, Encryptions, KeyProbes, KeyReports, RootKey, RootKeys, TenantKey, TenantKeys,
    TenantRotations, WrappedRoot,
};
use raft_schema::table::people::Tenants;
use raft_schema::{field, stored_secrets, table};

use super::audit::{self, Draft, Payload};
use super::{Abort, Txn};
use crate::rules::authorize;

const ROOTS_MAX: u32 = 10_000;

pub(crate) fn run(txn: &mut Txn<'_>, command: &KeyCommand) -> Result<CommandOutput, Abort> {
    if matches!(txn.caller, Caller::User(_)) {
        authorize::require_partner_admin(txn, None)?;
    }
    let created_at = txn.now;
    match command.clone() {
        KeyCommand::SetRoot { fingerprint, wrapped, previous } => {
            set_root(txn, &RootKey { fingerprint, wrapped, created_at }, previous)?;
        }
        KeyCommand::Rewrap { fingerprint, wrapped } => {
            let current = keys::root(txn.reader())?.filter(|(_, root)| {
                root.fingerprint == fingerprint
                    && root.wrapped.is_external() == wrapped.is_external()
            });
            let (version, old) = current.ok_or_else(root_changed)?;
            put_root(txn, version, &RootKey { wrapped, ..old }, "encryption.rewrapped")?;
        }
        KeyCommand::RotateTenantKeys { tenant } => rotate(txn, tenant)?,
        KeyCommand::AddTenantKey { tenant, version, root, sealed } => {
            if !raft_schema::hidden::exists(txn.reader(), tenant)? {
                return Err(Refusal::NotFound(ResourceKind::Tenant).into());
            }
            if keys::write_key(txn.reader(), tenant)? == (version, None)
                && keys::root(txn.reader())?.is_some_and(|(newest, _)| newest == root)
            {
                let row = TenantKey { root, sealed, index: txn.index, created_at };
                table::put::<TenantKeys>(txn.tables, &(tenant, version), &row)?;
            }
        }
        KeyCommand::Probe { fingerprint, wrapped } => {
            table::put::<KeyProbes>(
                txn.tables,
                &(),
                &RootKey { fingerprint, wrapped, created_at },
            )?;
        }
        KeyCommand::Report { report } => {
            let Caller::Node(node) = txn.caller else { return Err(Refusal::WrongCaller.into()) };
            table::put::<KeyReports>(txn.tables, &(node.0,), &report)?;
        }
        KeyCommand::Reseal { credentials } => {
            field::within("credentials", credentials.len() as u64, 1, RESEALED_MAX as u64)?;
            for it in &credentials {
                stored_secrets::replace(txn.tables, &it.row_key, &it.old, &it.new)?;
            }
        }
    }
    Ok(CommandOutput::Done)
}

fn root_changed() -> Refusal {
    field::rule("recovery_key", "the cluster already has a different recovery key")
}

fn set_root(
    txn: &mut Txn<'_>,
    new: &RootKey,
    previous: Option<(KeyFingerprint, Vec<u8>)>,
) -> Result<(), Abort> {
    let is_external = new.wrapped.is_external();
    let mut roots = table::all::<RootKeys>(txn.reader(), &())?;
    let is_known = roots.iter().any(|(_, root)| root.fingerprint == new.fingerprint);
    let version = match (roots.pop(), previous) {
        (None, None) => 1,
        // A retry. A key that the metadata alone could unwrap must never protect content.
        (Some((_, old)), _)
            if old.fingerprint == new.fingerprint && old.wrapped.is_external() >= is_external =>
        {
            return Ok(());
        }
        _ if is_known => {
            let rule = "this key has been used before; name a new file for the recovery key";
            return Err(field::rule("recovery_key", rule).into());
        }
        (Some(((version,), old)), Some((fingerprint, sealed)))
            if old.fingerprint == fingerprint && is_external >= old.wrapped.is_external() =>
        {
            field::within("version", u64::from(version) + 1, 1, ROOTS_MAX.into())?;
            let old = RootKey { wrapped: WrappedRoot::Successor(sealed), ..old };
            table::put::<RootKeys>(txn.tables, &(version,), &old)?;
            version + 1
        }
        _ => return Err(root_changed().into()),
    };
    if !is_external {
        return put_root(txn, version, new, "encryption.recovery_key_created");
    }
    let rotated_index = txn.index;
    let (encryption, action) = match keys::encryption(txn.reader())? {
        Some(old) => (Encryption { rotated_index, ..old }, "encryption.root_rotated"),
        None => (
            Encryption { enabled_at: txn.now, enabled_index: txn.index, rotated_index },
            "encryption.enabled",
        ),
    };
    table::put::<Encryptions>(txn.tables, &(), &encryption)?;
    put_root(txn, version, new, action)?;
    Ok(super::conversion::start(txn)?)
}

fn put_root(
    txn: &mut Txn<'_>,
    version: u32,
    root: &RootKey,
    action: &'static str,
) -> Result<(), Abort> {
    table::put::<RootKeys>(txn.tables, &(version,), root)?;
    table::delete::<KeyProbes>(txn.tables, &())?;
    let payload = vec![
        ("version", version.to_string()),
        ("fingerprint", root.fingerprint.to_string()),
        ("provider", root.wrapped.provider_name().to_owned()),
    ];
    record(txn, action, payload)
}

fn rotate(txn: &mut Txn<'_>, tenant: Option<TenantId>) -> Result<(), Abort> {
    let rule = "it is not enabled; run `scaidrived encryption enable` first";
    let old = keys::encryption(txn.reader())?.ok_or_else(|| field::rule("encryption", rule))?;
    if let Some(tenant) = tenant {
        if !table::has::<Tenants>(txn.reader(), &(tenant,))? {
            return Err(Refusal::NotFound(ResourceKind::Tenant).into());
        }
        table::put::<TenantRotations>(txn.tables, &(tenant,), &txn.index)?;
    } else {
        let row = Encryption { rotated_index: txn.index, ..old };
        table::put::<Encryptions>(txn.tables, &(), &row)?;
    }
    let scope = tenant.map_or_else(|| "all".to_owned(), |tenant| tenant.to_string());
    record(txn, "encryption.keys_rotated", vec![("tenant", scope)])?;
    Ok(super::conversion::start(txn)?)
}

/// Records in the caller's tenant or, for the command line, in the cluster's first tenant.
fn record(txn: &mut Txn<'_>, action: &'static str, payload: Payload) -> Result<(), Abort> {
    let first = table::get::<Clusters>(txn.reader(), &())?.and_then(|row| row.first_tenant);
    let Some(tenant) = txn.user().ok().map(|user| user.tenant).or(first) else { return Ok(()) };
    audit::record(txn, tenant, Draft::warning(Category::Security, action, "cluster", payload))
}
