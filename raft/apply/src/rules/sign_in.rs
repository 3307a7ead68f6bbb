//! Sets a tenant's OIDC provider, sign-in policy and e-mail domains. A domain has only one tenant.

use std::collections::BTreeSet;

use node_base::plant::{self, Bug};
use node_base::{TenantId, feature};
use raft_meta::query::sign_in as query;
use raft_schema::command::sign_in::SignInCommand;
use raft_schema::outcome::{CommandOutput, Refusal};
use raft_schema::table::audit::Category;
use raft_schema::table::identity::Passwords;
use raft_schema::table::session::{SessionKind, Sessions};
use raft_schema::table::sign_in::{
    SignInPolicies, SignInPolicy, TenantProvider, TenantSignIn, TenantSignIns,
};
use raft_schema::{field, table};

use super::audit::{self, Draft};
use super::{Abort, Txn, session};
use crate::rules::authorize;

const DOMAINS_MAX: usize = 100;
/// RFC 1035, 2.3.4.
const DOMAIN_BYTES_MAX: usize = 253;
const LABEL_BYTES_MAX: usize = 63;
const TEXT_BYTES_MAX: usize = 512;
const PAIRS_MAX: usize = 16;
/// The sessions that one command ends. Any others end at their next refresh, within an hour.
const ENDED_SESSIONS_MAX: usize = 5_000;

pub(crate) fn run(txn: &mut Txn<'_>, command: &SignInCommand) -> Result<CommandOutput, Abort> {
    let (SignInCommand::SetProvider { tenant, .. }
    | SignInCommand::SetDomains { tenant, .. }
    | SignInCommand::SetPolicy { tenant, .. }) = *command;
    query::require_manager(txn.reader(), &txn.viewer()?, tenant)??;
    let old = query::of_tenant(txn.reader(), tenant)?;
    authorize::require_row::<TenantSignIns>(txn, &old)?;
    let mut row = old.clone();
    let (action, payload) = match command {
        SignInCommand::SetProvider { provider, .. } => {
            let (before, after) = (old.provider.as_ref(), provider.as_deref());
            after.map(check_provider).transpose()?;
            row.provider = after.cloned();
            let action = after.map_or("identity_provider.removed", |_| "identity_provider.set");
            (action, audit::with_changes(txn, Vec::new(), before, after)?)
        }
        SignInCommand::SetPolicy { policy, .. } => return set_policy(txn, tenant, *policy),
        SignInCommand::SetDomains { domains, .. } => {
            authorize::require_partner_admin(txn, None)?;
            row.domains = free_domains(txn, tenant, domains)?;
            let list = |row: &TenantSignIn| Vec::from_iter(row.domains.clone()).join(",");
            ("sign_in_domains.set", vec![("domains", list(&row)), ("old_domains", list(&old))])
        }
    };
    if row == old {
        return Ok(CommandOutput::Done);
    }
    if old.active_provider().is_some()
        && row.active_provider().is_none()
        && query::policy(txn.reader(), tenant)?.requires_single_sign_on
    {
        let rule = "is needed while the tenant requires single sign-on; turn that off first";
        return Err(field::rule("provider", rule).into());
    }
    if row.provider != old.provider || !row.domains.is_superset(&old.domains) {
        row.revision = txn.index;
    }
    if row.provider.is_none() && row.domains.is_empty() {
        table::delete::<TenantSignIns>(txn.tables, &(tenant,))?;
    } else {
        table::put::<TenantSignIns>(txn.tables, &(tenant,), &row)?;
    }
    audit::record(txn, tenant, Draft::info(Category::Security, action, tenant, payload))?;
    Ok(CommandOutput::Done)
}

fn set_policy(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    policy: SignInPolicy,
) -> Result<CommandOutput, Abort> {
    let old = query::policy(txn.reader(), tenant)?;
    if policy == old {
        return Ok(CommandOutput::Done);
    }
    if policy == SignInPolicy::default() {
        table::delete::<SignInPolicies>(txn.tables, &(tenant,))?;
    } else {
        table::put::<SignInPolicies>(txn.tables, &(tenant,), &policy)?;
    }
    if policy.requires_single_sign_on && txn.level()? >= feature::PASSWORD_SIGN_OUT {
        end_password_sessions(txn, tenant)?;
    }
    let payload = vec![
        ("require_single_sign_on", policy.requires_single_sign_on.to_string()),
        ("old_require_single_sign_on", old.requires_single_sign_on.to_string()),
        ("local_sign_out", policy.is_sign_out_local.to_string()),
        ("old_local_sign_out", old.is_sign_out_local.to_string()),
    ];
    let draft = Draft::info(Category::Security, "sign_in_policy.set", tenant, payload);
    audit::record(txn, tenant, draft)?;
    Ok(CommandOutput::Done)
}

fn end_password_sessions(txn: &mut Txn<'_>, tenant: TenantId) -> Result<(), Abort> {
    let is_built_in = |kind: &SessionKind| matches!(kind, SessionKind::BuiltIn { .. });
    let mut ended = 0;
    for (user, _) in table::all::<Passwords>(txn.reader(), &(tenant,))? {
        if ended < ENDED_SESSIONS_MAX && query::must_use_provider(txn.reader(), user)? {
            let rows = table::all::<Sessions>(txn.reader(), &user)?.into_iter();
            ended += rows.filter(|(_, it)| it.ended_at.is_none() && is_built_in(&it.kind)).count();
            session::end_all(txn, user, is_built_in)?;
        }
    }
    Ok(())
}

/// Refuses a password sign-in that the policy forbids but has not ended yet, such as that of a
/// former administrator.
pub(super) fn refuse_password_session(txn: &Txn<'_>) -> Result<(), Abort> {
    let user = txn.author()?;
    if txn.user()?.password_epoch.is_some()
        && txn.level()? >= feature::PASSWORD_SIGN_OUT
        && query::must_use_provider(txn.reader(), user)?
        && table::has::<Passwords>(txn.reader(), &user)?
    {
        return Err(Refusal::SignedOut.into());
    }
    Ok(())
}

pub(crate) fn check_provider(provider: &TenantProvider) -> Result<(), Refusal> {
    let check = |name: &str, text: &String| field::line(name, text, TEXT_BYTES_MAX);
    check("issuer", &provider.issuer)?;
    check("client_id", &provider.client_id)?;
    provider.audience.iter().try_for_each(|text| check("audience", text))?;
    provider.scope.iter().try_for_each(|text| check("scope", text))?;
    for (name, pairs) in [
        ("claims", &provider.claims),
        ("required_claims", &provider.required_claims),
        ("authorization_params", &provider.authorization_params),
    ] {
        if pairs.len() > PAIRS_MAX {
            return Err(field::rule(name, &format!("can have at most {PAIRS_MAX} entries")));
        }
        pairs.keys().chain(pairs.values()).try_for_each(|text| check(name, text))?;
    }
    Ok(())
}

fn is_domain(text: &str) -> bool {
    let is_label = |label: &str| {
        (1..=LABEL_BYTES_MAX).contains(&label.len())
            && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
    };
    text.len() <= DOMAIN_BYTES_MAX && text.contains('.') && text.split('.').all(is_label)
}

/// Normalizes domains, and refuses those of another tenant.
pub(super) fn free_domains(
    txn: &Txn<'_>,
    tenant: TenantId,
    domains: &[String],
) -> Result<BTreeSet<String>, Abort> {
    let refuse = |rule: String| Abort::from(field::rule("domains", &rule));
    if domains.len() > DOMAINS_MAX {
        return Err(refuse(format!("a tenant can have at most {DOMAINS_MAX} domains")));
    }
    let domains: BTreeSet<_> = domains.iter().map(|one| one.trim().to_ascii_lowercase()).collect();
    if let Some(text) = domains.iter().find(|text| !is_domain(text)) {
        return Err(refuse(format!("'{text:.80}' is not an ASCII domain such as example.com")));
    }
    for ((other,), row) in table::all::<TenantSignIns>(txn.reader(), &())? {
        if let Some(taken) = row.domains.intersection(&domains).next()
            && other != tenant
            && !plant::on(Bug::SharedDomain)
        {
            return Err(refuse(format!("{taken} belongs to the tenant {other}; remove it there")));
        }
    }
    Ok(domains)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{ProptestConfig, prop_assert, prop_assert_eq, proptest};
    use proptest::test_runner::RngSeed;

    use super::{TenantSignIn, is_domain};

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Default::default()
        })]

        #[test]
        fn a_domain_covers_its_own_addresses_and_no_similar_ones(
            domain in "[a-z0-9]{1,9}\\.[a-z]{2,4}",
            extra in "[a-z.@*\u{212a}]{1,3}",
        ) {
            prop_assert!(is_domain(&domain) && !is_domain(&(domain.clone() + ".")));
            let row = TenantSignIn { domains: [domain.clone()].into(), ..TenantSignIn::default() };
            for (email, is_covered) in [
                (format!(" Ann@{} ", domain.to_uppercase()), true),
                (format!("ann@{extra}{domain}"), false),
                (format!("ann@{domain}{extra}"), false),
                (domain, false),
            ] {
                prop_assert_eq!(row.covers(&email), is_covered, "{}", email);
            }
        }
    }
}
