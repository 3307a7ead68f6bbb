//! What an exchange grants: never a scope, a permission or a second that its source lacks.

use api_ops::meta::{Scope, Scopes};
use api_types::v1::auth::TokenRequest;
use node_base::{Permission, PermissionSet};

use super::error::TokenExchangeError as Error;
use crate::issuer::scope_text;

/// The longest lifetime of an exchanged token, which is also the default.
pub(super) const LIFETIME_SECONDS_MAX: u64 = 3_600;

/// What a token allows, apart from its folder.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct TokenAccess {
    pub(super) scopes: Scopes,
    pub(super) mask: PermissionSet,
    pub(super) seconds: u64,
}

pub(super) fn permission_text(mask: PermissionSet) -> String {
    mask.iter().map(Permission::name).collect::<Vec<_>>().join(" ")
}

fn narrow_scopes(source: Scopes, requested: Option<&str>) -> Result<Scopes, Error> {
    let held = source.capped_by(Scopes::DEFAULT);
    if !held.contains(Scope::FilesRead) {
        let text = "the source needs the scope files:read or files:write, and has neither";
        return Err(Error::scope(text));
    }
    let Some(requested) = requested else { return Ok(held) };
    let is_held = |word: &str| held.iter().any(|scope| scope.name() == word);
    let scopes =
        Scopes::parse(requested).filter(|_| requested.split_ascii_whitespace().all(is_held));
    scopes.ok_or_else(|| Error::scope(format!("scope can be at most: {}", scope_text(held))))
}

fn narrow_mask(held: PermissionSet, requested: Option<&str>) -> Result<PermissionSet, Error> {
    if held.is_empty() {
        return Err(Error::scope("the source has no permission that this scope allows"));
    }
    let Some(requested) = requested else { return Ok(held) };
    let mask: Option<PermissionSet> =
        requested.split_ascii_whitespace().map(Permission::from_name).collect();
    mask.filter(|mask| !mask.is_empty() && (*mask & !held).is_empty()).ok_or_else(|| {
        let held = permission_text(held);
        Error::scope(format!("permissions must be one or more of these, with spaces: {held}"))
    })
}

fn narrow_lifetime(remaining: u64, requested: Option<u64>) -> Result<u64, Error> {
    match requested {
        _ if remaining == 0 => Err(Error::request("the source has expired")),
        None => Ok(remaining.min(LIFETIME_SECONDS_MAX)),
        Some(seconds) if !(1..=LIFETIME_SECONDS_MAX).contains(&seconds) => Err(Error::request(
            format!("expires_in must be between 1 and {LIFETIME_SECONDS_MAX} seconds"),
        )),
        Some(seconds) if seconds > remaining => Err(Error::request(format!(
            "expires_in can be at most {remaining} seconds, after which the source expires"
        ))),
        Some(seconds) => Ok(seconds),
    }
}

/// Returns what a request gets of its source.
pub(super) fn narrow(source: TokenAccess, request: &TokenRequest) -> Result<TokenAccess, Error> {
    let scopes = narrow_scopes(source.scopes, request.scope.as_deref())?;
    let is_writer = scopes.contains(Scope::FilesWrite);
    let held = if is_writer { source.mask } else { source.mask & PermissionSet::READ };
    let mask = narrow_mask(held, request.permissions.as_deref())?;
    let is_reader = mask == PermissionSet::READ && request.scope.is_none();
    Ok(TokenAccess {
        scopes: if is_reader { Scopes::READ_ONLY } else { scopes },
        mask,
        seconds: narrow_lifetime(source.seconds, request.expires_in)?,
    })
}

#[cfg(test)]
mod tests {
    use api_ops::meta::Scopes;
    use api_types::v1::auth::TokenRequest;
    use node_base::PermissionSet;
    use proptest::option;
    use proptest::prelude::{ProptestConfig, prop_assert, proptest};
    use proptest::test_runner::RngSeed;

    use super::{LIFETIME_SECONDS_MAX, TokenAccess, narrow};

    const SCOPES: &str = "((files:read|files:write|tenant:admin|users:act|\\*|x) ){0,2}";

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..Default::default() })]

        #[test]
        fn an_exchange_only_narrows(
            (held, bits, seconds) in (SCOPES, 0..64_u8, 0..5_000_u64),
            scope in option::of(SCOPES),
            permissions in option::of("((READ|WRITE|CREATE|SHARE|read) ){0,2}"),
            expires_in in option::of(0..5_000_u64),
        ) {
            let scopes = Scopes::parse(&held).unwrap_or_default();
            let mask = PermissionSet::from_bits(bits).unwrap();
            let request = TokenRequest { scope, permissions, expires_in, ..Default::default() };
            if let Ok(granted) = narrow(TokenAccess { scopes, mask, seconds }, &request) {
                prop_assert!(scopes.capped_by(Scopes::DEFAULT).includes(granted.scopes));
                prop_assert!(!granted.mask.is_empty() && (granted.mask & !mask).is_empty());
                prop_assert!((1..=seconds.min(LIFETIME_SECONDS_MAX)).contains(&granted.seconds));
                prop_assert!(expires_in.is_none_or(|asked| asked == granted.seconds));
                prop_assert!(narrow(granted, &request).is_ok_and(|again| again == granted));
            }
        }
    }
}
