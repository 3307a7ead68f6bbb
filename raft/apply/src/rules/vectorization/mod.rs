//! Lets a tenant's administrators configure semantic search: embedding providers, and the policies
//! that select files for them. A tenant with providers has exactly one default.

#[cfg(test)]
mod tests;

use std::fmt::Display;

use node_base::{ProviderId, TenantId, VectorPolicyId, feature, limits};
use raft_schema::command::VectorizationCommand;
use raft_schema::outcome::{CommandOutput, Invalid, Refusal, ResourceKind};
use raft_schema::table::audit::Category;
use raft_schema::table::people::Tenants;
use raft_schema::table::share::Shares;
use raft_schema::table::vectorization::{Policies, Policy, Provider, Providers};
use raft_schema::table::{self, Table};
use raft_schema::{field, media_type};

use super::audit::{self, Draft};
use super::{Abort, Txn};
use crate::rules::authorize;

/// The most providers of a tenant. Each one in use has an index in every node's memory.
const PROVIDERS_MAX: usize = 16;
/// The most policies of a tenant, and entries in each of a policy's lists.
const POLICIES_MAX: usize = 100;
const POLICY_ENTRIES_MAX: usize = 100;
const DIMENSION_MAX: u64 = 8_192;
/// A request must hold at least one passage.
const REQUEST_TOKENS_MIN: u64 = 256;
const REQUEST_TOKENS_MAX: u64 = 1_000_000;
/// The longest endpoint and model name. A Bedrock model can be named by its ARN.
const LOCATOR_BYTES_MAX: usize = 2_048;
const SEALED_KEY_BYTES_MAX: usize = 16 << 10;
const PATH_BYTES_MAX: usize = 4_096;

pub(crate) fn run(
    txn: &mut Txn<'_>,
    command: &VectorizationCommand,
) -> Result<CommandOutput, Abort> {
    authorize::require_admin(txn)?;
    let (tenant, _) = txn.author()?;
    match command {
        VectorizationCommand::CreateProvider { row } => {
            let id = txn.new_id();
            put_provider(txn, tenant, id, None, row)?;
            return Ok(CommandOutput::Provider(id));
        }
        VectorizationCommand::UpdateProvider { id, base, row } => {
            let old = load::<Providers>(txn, &(tenant, *id), ResourceKind::Provider, Some(*base))?;
            put_provider(txn, tenant, *id, Some(old), row)?;
        }
        VectorizationCommand::DeleteProvider { id } => delete_provider(txn, tenant, *id)?,
        VectorizationCommand::CreatePolicy { row } => {
            let id = txn.new_id();
            put_policy(txn, tenant, id, None, row)?;
            return Ok(CommandOutput::VectorPolicy(id));
        }
        VectorizationCommand::UpdatePolicy { id, base, row } => {
            let old =
                load::<Policies>(txn, &(tenant, *id), ResourceKind::VectorPolicy, Some(*base))?;
            put_policy(txn, tenant, *id, Some(old), row)?;
        }
        VectorizationCommand::DeletePolicy { id } => {
            let old = load::<Policies>(txn, &(tenant, *id), ResourceKind::VectorPolicy, None)?;
            table::delete::<Policies>(txn.tables, &(tenant, *id))?;
            record(txn, "vectorization.policy_deleted", id, vec![("name", old.name)])?;
        }
    }
    Ok(CommandOutput::Done)
}

pub(super) fn load<T: Table>(
    txn: &Txn<'_>,
    key: &T::Key,
    noun: ResourceKind,
    base: Option<u64>,
) -> Result<T::Row, Abort> {
    let row = table::get::<T>(txn.reader(), key)?.ok_or(Refusal::NotFound(noun))?;
    authorize::require_row::<T>(txn, &row)?;
    let mark = table::etag::<T>(&row)?;
    if base.is_some_and(|base| base != mark) {
        return Err(Refusal::PreconditionFailed.into());
    }
    Ok(row)
}

fn put_provider(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: ProviderId,
    old: Option<Provider>,
    new: &Provider,
) -> Result<(), Abort> {
    check_provider(new)?;
    let mut others = table::all::<Providers>(txn.reader(), &(tenant,))?;
    others.retain(|(key, _)| key.1 != id);
    check_name(&new.name, others.iter().map(|(_, other)| &other.name))?;
    if others.len() >= PROVIDERS_MAX {
        let rule = format!("a tenant can have at most {PROVIDERS_MAX} providers; delete one first");
        return Err(field::rule("name", &rule).into());
    }
    if old.as_ref().is_some_and(|old| old.is_default) && !new.is_default {
        return Err(field::rule("is_default", "make another provider the default instead").into());
    }
    if old.is_none() && others.is_empty() {
        set_enabled(txn, tenant, true)?;
    }
    let row = Provider {
        is_default: new.is_default || others.is_empty(),
        created_at: old.as_ref().map_or(txn.now, |old| old.created_at),
        updated_at: txn.now,
        ..new.clone()
    };
    for (key, other) in others.into_iter().filter(|(_, other)| other.is_default && row.is_default) {
        let other = Provider { is_default: false, updated_at: txn.now, ..other };
        table::put::<Providers>(txn.tables, &key, &other)?;
    }
    table::put::<Providers>(txn.tables, &(tenant, id), &row)?;
    let is_new_key = row.api_key.as_ref() != old.as_ref().and_then(|old| old.api_key.as_ref());
    let mut payload = vec![
        ("name", row.name.clone()),
        ("kind", row.kind.name().to_owned()),
        ("model", row.model.clone()),
        ("is_default", row.is_default.to_string()),
        ("api_key_changed", is_new_key.to_string()),
    ];
    payload.extend(row.endpoint.clone().map(|endpoint| ("endpoint", endpoint)));
    let payload = audit::with_changes(txn, payload, old.as_ref(), Some(&row))?;
    let action = match old {
        None => "vectorization.provider_created",
        Some(_) => "vectorization.provider_updated",
    };
    record(txn, action, id, payload)
}

/// Checks the sizes. What each kind requires is checked by the node that proposes the command.
fn check_provider(row: &Provider) -> Result<(), Refusal> {
    field::line("model", &row.model, LOCATOR_BYTES_MAX)?;
    for (name, text) in [("endpoint", &row.endpoint), ("region", &row.region)] {
        text.iter().try_for_each(|text| field::line(name, text, LOCATOR_BYTES_MAX))?;
    }
    field::within("dimension", row.dimension.into(), 1, DIMENSION_MAX)?;
    if let Some(tokens) = row.max_tokens_per_request {
        let name = "max_tokens_per_request";
        field::within(name, tokens.into(), REQUEST_TOKENS_MIN, REQUEST_TOKENS_MAX)?;
    }
    if row.api_key.as_ref().is_some_and(|key| key.ciphertext.len() > SEALED_KEY_BYTES_MAX) {
        return Err(field::rule("api_key", "is too long"));
    }
    Ok(())
}

fn check_name<'a>(name: &str, mut taken: impl Iterator<Item = &'a String>) -> Result<(), Refusal> {
    field::display_name("name", name)?;
    if taken.any(|other| field::folded(other) == field::folded(name)) {
        return Err(Refusal::NameConflict { item: None });
    }
    Ok(())
}

fn delete_provider(txn: &mut Txn<'_>, tenant: TenantId, id: ProviderId) -> Result<(), Abort> {
    let old = load::<Providers>(txn, &(tenant, id), ResourceKind::Provider, None)?;
    let policies = table::all::<Policies>(txn.reader(), &(tenant,))?;
    if let Some((_, policy)) = policies.iter().find(|(_, policy)| policy.provider == Some(id)) {
        let rule = format!("the policy '{}' uses this provider; change it first", policy.name);
        return Err(field::rule("id", &rule).into());
    }
    let mut others = table::all::<Providers>(txn.reader(), &(tenant,))?;
    others.retain(|(key, _)| key.1 != id);
    // The text of all files goes to the default, so only an administrator may choose it.
    if old.is_default && !others.is_empty() && txn.level()? >= feature::CHOSEN_PROVIDERS {
        let rule = "this provider is the default; make another one the default first";
        return Err(field::rule("id", rule).into());
    }
    table::delete::<Providers>(txn.tables, &(tenant, id))?;
    let mut payload = vec![("name", old.name)];
    match others.into_iter().min_by_key(|(_, other)| other.created_at) {
        None => set_enabled(txn, tenant, false)?,
        Some((key, oldest)) if old.is_default => {
            let promoted = Provider { is_default: true, updated_at: txn.now, ..oldest };
            table::put::<Providers>(txn.tables, &key, &promoted)?;
            payload.push(("new_default", key.1.to_string()));
        }
        Some(_) => {}
    }
    record(txn, "vectorization.provider_deleted", id, payload)
}

pub(super) fn set_enabled(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    is_enabled: bool,
) -> Result<(), Abort> {
    let row = table::get::<Tenants>(txn.reader(), &(tenant,))?;
    let mut row = row.ok_or(Refusal::NotFound(ResourceKind::Tenant))?;
    row.settings.vectorization_enabled = is_enabled;
    Ok(table::put::<Tenants>(txn.tables, &(tenant,), &row)?)
}

fn put_policy(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: VectorPolicyId,
    old: Option<Policy>,
    new: &Policy,
) -> Result<(), Abort> {
    check_policy(new)?;
    let mut others = table::all::<Policies>(txn.reader(), &(tenant,))?;
    others.retain(|(key, _)| key.1 != id);
    check_name(&new.name, others.iter().map(|(_, other)| &other.name))?;
    if others.len() >= POLICIES_MAX {
        let rule = format!("a tenant can have at most {POLICIES_MAX} policies; delete one first");
        return Err(field::rule("name", &rule).into());
    }
    if let Some(provider) = new.provider
        && !table::has::<Providers>(txn.reader(), &(tenant, provider))?
    {
        return Err(field::rule("provider_id", "is not a provider of this tenant").into());
    }
    for share in &new.shares {
        let was_listed = old.as_ref().is_some_and(|old| old.shares.contains(share));
        if !was_listed && !table::has::<Shares>(txn.reader(), &(tenant, *share))? {
            let rule = format!("{share} is not a share of this tenant");
            return Err(field::rule("share_ids", &rule).into());
        }
    }
    let created_at = old.as_ref().map_or(txn.now, |old| old.created_at);
    let row = Policy { created_at, updated_at: txn.now, ..new.clone() };
    table::put::<Policies>(txn.tables, &(tenant, id), &row)?;
    let action = match old {
        None => "vectorization.policy_created",
        Some(_) => "vectorization.policy_updated",
    };
    let payload = vec![("name", row.name.clone()), ("exclude", row.exclude.to_string())];
    let payload = audit::with_changes(txn, payload, old.as_ref(), Some(&row))?;
    record(txn, action, id, payload)
}

fn check_policy(row: &Policy) -> Result<(), Refusal> {
    for (name, length) in [
        ("share_ids", row.shares.len()),
        ("path_prefixes", row.path_prefixes.len()),
        ("mime_types", row.mime_types.len()),
    ] {
        if length > POLICY_ENTRIES_MAX {
            return Err(Refusal::invalid(
                name,
                Invalid::TooMany { max: POLICY_ENTRIES_MAX as u64 },
            ));
        }
    }
    for prefix in &row.path_prefixes {
        field::line("path_prefixes", prefix, PATH_BYTES_MAX)?;
        // An exclusion that silently matched nothing would send files to the provider.
        if prefix.contains(['*', '\\']) || prefix.split('/').any(|name| matches!(name, "." | ".."))
        {
            let rule = "must be paths such as /Reports, without wildcards, backslashes or dots";
            return Err(field::rule("path_prefixes", rule));
        }
    }
    for mime in &row.mime_types {
        field::line("mime_types", mime, limits::MIME_TYPE_MAX)?;
        let is_plain = !mime.strip_suffix("/*").unwrap_or(mime).contains(['*', ';']);
        if !is_plain || media_type::check(Some(mime)).is_err() {
            return Err(field::rule(
                "mime_types",
                "must be types such as application/pdf or text/*",
            ));
        }
    }
    if row.exclude && row.provider.is_some() {
        return Err(field::rule("provider_id", "cannot be set in a policy that excludes files"));
    }
    Ok(())
}

fn record(
    txn: &mut Txn<'_>,
    action: &'static str,
    id: impl Display,
    payload: Vec<(&'static str, String)>,
) -> Result<(), Abort> {
    audit::record(txn, txn.author()?.0, Draft::info(Category::Admin, action, id, payload))
}
