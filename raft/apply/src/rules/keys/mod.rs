//! Adding, rotating and rewrapping encryption keys.

#[cfg(test)]
mod tests;

use node_base::TenantId;
use node_base::crypto::KeyFingerprint;
use raft_meta::query::keys;
use raft_schema::caller::Caller;
use raft_schema::command::keys::KeyCommand;
use raft_schema::outcome::{Answer, Noun, Refusal};
use raft_schema::table::audit::Category;
use raft_schema::table::cluster::Clusters;
use raft_schema::table::keys::{
    Encryption, Encryptions, KeyProbes, KeyReports, RootKey, RootKeys, TenantKey, TenantKeys,
    TenantRotations, WrappedRoot,
};
use raft_schema::table::people::Tenants;
use raft_schema::{field, table};

use super::audit::{self, Draft, Payload};
use super::{Step, Stop};
use crate::rules::authorize;

const ROOTS_MAX: u32 = 10_000;

pub(crate) fn run(step: &mut Step<'_>, command: &KeyCommand) -> Result<Answer, Stop> {
    if matches!(step.caller, Caller::User(_)) {
        authorize::require_partner_admin(step, None)?;
    }
    let created_at = step.now;
    match command.clone() {
        KeyCommand::SetRoot { fingerprint, wrapped, previous } => {
            set_root(step, &RootKey { fingerprint, wrapped, created_at }, previous)?;
        }
        KeyCommand::Rewrap { fingerprint, wrapped } => {
            let current = keys::root(step.reader())?.filter(|(_, root)| {
                root.fingerprint == fingerprint
                    && root.wrapped.is_external() == wrapped.is_external()
            });
            let (version, old) = current.ok_or_else(root_changed)?;
            put_root(step, version, &RootKey { wrapped, ..old }, "encryption.rewrapped")?;
        }
        KeyCommand::RotateTenantKeys { tenant } => rotate(step, tenant)?,
        KeyCommand::AddTenantKey { tenant, version, root, sealed } => {
            if !raft_schema::hidden::exists(step.reader(), tenant)? {
                return Err(Refusal::NotFound(Noun::Tenant).into());
            }
            if keys::write_key(step.reader(), tenant)? == (version, None)
                && keys::root(step.reader())?.is_some_and(|(newest, _)| newest == root)
            {
                let row = TenantKey { root, sealed, index: step.index, created_at };
                table::put::<TenantKeys>(step.tables, &(tenant, version), &row)?;
            }
        }
        KeyCommand::Probe { fingerprint, wrapped } => {
            table::put::<KeyProbes>(
                step.tables,
                &(),
                &RootKey { fingerprint, wrapped, created_at },
            )?;
        }
        KeyCommand::Report { report } => {
            let Caller::Node(node) = step.caller else { return Err(Refusal::WrongCaller.into()) };
            table::put::<KeyReports>(step.tables, &(node.0,), &report)?;
        }
    }
    Ok(Answer::Done)
}

fn root_changed() -> Refusal {
    field::rule("recovery_key", "the cluster already has a different recovery key")
}

fn set_root(
    step: &mut Step<'_>,
    new: &RootKey,
    previous: Option<(KeyFingerprint, Vec<u8>)>,
) -> Result<(), Stop> {
    let is_external = new.wrapped.is_external();
    let mut roots = table::all::<RootKeys>(step.reader(), &())?;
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
            table::put::<RootKeys>(step.tables, &(version,), &old)?;
            version + 1
        }
        _ => return Err(root_changed().into()),
    };
    if !is_external {
        return put_root(step, version, new, "encryption.recovery_key_created");
    }
    let rotated_index = step.index;
    let (encryption, action) = match keys::encryption(step.reader())? {
        Some(old) => (Encryption { rotated_index, ..old }, "encryption.root_rotated"),
        None => (
            Encryption { enabled_at: step.now, enabled_index: step.index, rotated_index },
            "encryption.enabled",
        ),
    };
    table::put::<Encryptions>(step.tables, &(), &encryption)?;
    put_root(step, version, new, action)?;
    Ok(super::conversion::start(step)?)
}

fn put_root(
    step: &mut Step<'_>,
    version: u32,
    root: &RootKey,
    action: &'static str,
) -> Result<(), Stop> {
    table::put::<RootKeys>(step.tables, &(version,), root)?;
    table::delete::<KeyProbes>(step.tables, &())?;
    let payload = vec![
        ("version", version.to_string()),
        ("fingerprint", root.fingerprint.to_string()),
        ("provider", root.wrapped.provider_name().to_owned()),
    ];
    record(step, action, payload)
}

fn rotate(step: &mut Step<'_>, tenant: Option<TenantId>) -> Result<(), Stop> {
    let rule = "it is not enabled; run `scaidrived encryption enable` first";
    let old = keys::encryption(step.reader())?.ok_or_else(|| field::rule("encryption", rule))?;
    if let Some(tenant) = tenant {
        if !table::has::<Tenants>(step.reader(), &(tenant,))? {
            return Err(Refusal::NotFound(Noun::Tenant).into());
        }
        table::put::<TenantRotations>(step.tables, &(tenant,), &step.index)?;
    } else {
        let row = Encryption { rotated_index: step.index, ..old };
        table::put::<Encryptions>(step.tables, &(), &row)?;
    }
    let scope = tenant.map_or_else(|| "all".to_owned(), |tenant| tenant.to_string());
    record(step, "encryption.keys_rotated", vec![("tenant", scope)])?;
    Ok(super::conversion::start(step)?)
}

/// Records in the caller's tenant or, for the command line, in the cluster's first tenant.
fn record(step: &mut Step<'_>, action: &'static str, payload: Payload) -> Result<(), Stop> {
    let first = table::get::<Clusters>(step.reader(), &())?.and_then(|row| row.first_tenant);
    let Some(tenant) = step.user().ok().map(|user| user.tenant).or(first) else { return Ok(()) };
    audit::record(step, tenant, Draft::warning(Category::Security, action, "cluster", payload))
}
