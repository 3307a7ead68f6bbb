//! Validates and stores the settings of a directory.

use api_egress::{EgressError, TrustedRoots};
use api_ops::meta::command::directory_sync::{Configure, ConfigurePrivate};
use api_ops::meta::outcome::Invalid;
use api_ops::meta::query::directory_sync;
use api_ops::meta::table::directory_sync::DirectorySettings;
use api_ops::meta::table::people::AdminRole;
use api_ops::meta::{Refusal, Scope};
use api_ops::{Call, OpError};
use node_base::Duration;

use crate::DirectorySync;
use crate::ldap::Endpoint;

pub(crate) const SECRET_PURPOSE: &str = api_ops::meta::secret::DIRECTORY;
const PASSWORD_BYTES_MAX: usize = 1_024;
/// The filter parser is recursive, so this limits the depth of its stack.
const FILTER_PARTS_MAX: usize = 50;
/// How long saving a URL waits for DNS. Every sync checks the address again.
const RESOLVE_WAIT: Duration = Duration::from_secs(3);

fn invalid(field: &str, rule: impl ToString) -> OpError {
    Refusal::invalid(field, Invalid::Rule(rule.to_string())).into()
}

impl DirectorySync {
    /// Sets the directory of the caller's tenant. Without `password`, keeps the stored one.
    /// With `allows_private`, a super administrator lets the server be on a private network.
    ///
    /// # Errors
    /// If the caller is no administrator, or a setting is invalid or forbidden.
    pub async fn configure(
        &self,
        call: &Call,
        settings: Box<DirectorySettings>,
        password: Option<String>,
        allows_private: bool,
    ) -> Result<(), OpError> {
        // Only an administrator may make the node resolve a name.
        let old = self.ops.query(call, move |tables, viewer| {
            if allows_private {
                viewer.require_role(Scope::AdminAll, AdminRole::SuperAdmin)?;
            }
            directory_sync::get(tables, viewer)
        });
        let old = old.await?;
        let is_same = old.row.as_ref().is_some_and(|row| row.settings.url == settings.url);
        let client = self.client(allows_private || (old.is_private && is_same));
        check(&settings)?;
        let endpoint = Endpoint::parse(&settings.url).map_err(|rule| invalid("url", rule))?;
        let resolved = self.ops.world.within(RESOLVE_WAIT, client.resolve(&endpoint.address));
        if let Ok(Err(error @ EgressError::Forbidden(_))) = resolved.await {
            return Err(invalid("url", error));
        }
        let password = match password {
            // A bind with an empty password succeeds as anonymous (RFC 4513, 5.1.2).
            Some(text) if text.is_empty() || text.len() > PASSWORD_BYTES_MAX => {
                let rule = format!("must be 1 to {PASSWORD_BYTES_MAX} bytes long");
                return Err(invalid("password", rule));
            }
            Some(text) => Some(self.secrets.seal(call.tenant(), SECRET_PURPOSE, &text).await?),
            None => None,
        };
        if allows_private {
            return self.ops.propose(call, ConfigurePrivate { settings, password }).await;
        }
        self.ops.propose(call, Configure { settings, password }).await
    }
}

fn check(settings: &DirectorySettings) -> Result<(), OpError> {
    for (field, filter) in
        [("user_filter", &settings.user_filter), ("group_filter", &settings.group_filter)]
    {
        if filter.as_deref().is_some_and(|filter| !is_filter(filter)) {
            let rule = format!(
                "must be an LDAP filter such as (department=Sales), of at most {FILTER_PARTS_MAX} \
                 parts; in a value, write ( ) * \\ as \\28 \\29 \\2a \\5c"
            );
            return Err(invalid(field, rule));
        }
    }
    let is_name = |name: &str| name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
    if !settings.email_attribute.as_deref().is_none_or(is_name) {
        return Err(invalid("email_attribute", "must be the name of an attribute, such as mail"));
    }
    if settings.ca_certificate.as_deref().is_some_and(|pem| TrustedRoots::parse(pem).is_none()) {
        let rule = "must be a certificate in PEM format, from -----BEGIN CERTIFICATE-----";
        return Err(invalid("ca_certificate", rule));
    }
    Ok(())
}

pub(crate) fn is_filter(text: &str) -> bool {
    text.starts_with('(')
        && text.matches('(').count() <= FILTER_PARTS_MAX
        && ldap3::parse_filter(text).is_ok()
}
