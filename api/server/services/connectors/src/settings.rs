//! Turns what an administrator entered into a connector's row, and a row into a source.

use std::net::IpAddr;

use api_connectors_source::{ErrorKind, Secret, SharePointConfig, SmbConfig, SourceError};
use api_egress::{EgressPolicy, Url};
use api_ops::OpError;
use api_ops::meta::Refusal;
use api_ops::meta::outcome::Invalid;
use api_ops::meta::secret::{KeySource, SealedSecret};
use api_ops::meta::table::connector::{
    Connector, Direction, IdentityMatching, SharePointSettings, SmbSettings, SourceSettings,
    SyncRules,
};
use api_ops::meta::table::share::ConflictStrategy;
use node_base::{ShareId, Timestamp};

use crate::filter::Filter;

const LOGIN_URL: &str = "https://login.microsoftonline.com";
const GRAPH_URL: &str = "https://graph.microsoft.com";
/// Apply enforces smaller limits. This one bounds the work of compiling the patterns before that.
const PATTERN_BYTES_MAX: usize = 32 << 10;

/// Returns the validation error for a field of a request.
pub(crate) fn invalid(field: &str, message: impl ToString) -> OpError {
    Refusal::invalid(field, Invalid::Rule(message.to_string())).into()
}

pub(crate) fn default_rules() -> SyncRules {
    SyncRules {
        direction: Direction::Both,
        conflicts: ConflictStrategy::KeepBoth,
        extensions: Vec::new(),
        excluded: Vec::new(),
        hidden_files: false,
        system_files: false,
        permissions: true,
        versions: false,
        identity_matching: IdentityMatching::Email,
    }
}

/// Returns a connector with the default settings, and without a name or a secret.
pub fn blank_connector(source: SourceSettings, share: ShareId) -> Box<Connector> {
    Box::new(Connector {
        name: String::new(),
        description: String::new(),
        source,
        base_path: String::new(),
        secret: SealedSecret { key_source: KeySource::Cluster, nonce: [0; 12], ciphertext: vec![] },
        share,
        target_path: String::new(),
        rules: default_rules(),
        interval_minutes: 15,
        watches_changes: true,
        created_at: Timestamp::default(),
        updated_at: Timestamp::default(),
    })
}

/// Returns the name of the secret's field in the API.
pub(crate) const fn secret_field(source: &SourceSettings) -> &'static str {
    match source {
        SourceSettings::Smb(_) => "password",
        SourceSettings::SharePoint(_) => "azure_client_secret",
    }
}

/// Accepts values as people paste them: with white space, backslashes, and empty optional fields.
pub(crate) fn normalize(row: &mut Connector) {
    let trim = |text: &mut String| *text = text.trim().to_owned();
    let optional = |text: &mut Option<String>| {
        *text = text.take().map(|text| text.trim().to_owned()).filter(|text| !text.is_empty());
    };
    trim(&mut row.name);
    for path in [&mut row.base_path, &mut row.target_path] {
        let names: Vec<&str> =
            path.trim().split(['/', '\\']).filter(|name| !name.is_empty()).collect();
        *path = names.join("/");
    }
    for extension in &mut row.rules.extensions {
        *extension = extension.trim().trim_start_matches(['*', '.']).to_owned();
    }
    row.rules.excluded.iter_mut().for_each(trim);
    row.rules.extensions.retain(|text| !text.is_empty());
    row.rules.excluded.retain(|text| !text.is_empty());
    match &mut row.source {
        SourceSettings::Smb(smb) => {
            for text in [&mut smb.host, &mut smb.share] {
                *text = text.trim().trim_matches(['/', '\\']).to_owned();
            }
            trim(&mut smb.username);
            optional(&mut smb.domain);
        }
        SourceSettings::SharePoint(site) => {
            trim(&mut site.tenant_id);
            trim(&mut site.client_id);
            let SharePointSettings {
                site_url,
                site_id,
                drive_id,
                library_name,
                login_url,
                graph_url,
                ..
            } = site;
            [site_url, site_id, drive_id, library_name, login_url, graph_url]
                .into_iter()
                .for_each(optional);
        }
    }
}

/// Checks what apply cannot: the syntax of patterns and URLs, and this node's egress policy.
pub(crate) fn check(row: &Connector, egress: &EgressPolicy) -> Result<(), OpError> {
    let rules = &row.rules;
    if rules.excluded.iter().map(String::len).sum::<usize>() > PATTERN_BYTES_MAX {
        return Err(invalid("exclude_patterns", "are too long; use fewer or shorter patterns"));
    }
    Filter::new(rules).map_err(|message| invalid("exclude_patterns", message))?;
    for (field, is_on) in
        [("sync_permissions", rules.permissions), ("sync_versions", rules.versions)]
    {
        if is_on && rules.direction == Direction::Export {
            return Err(invalid(field, "only works from the source to ScaiDrive; turn it off"));
        }
    }
    match &row.source {
        SourceSettings::Smb(smb) => check_smb(smb, egress),
        SourceSettings::SharePoint(site) => check_sharepoint(site, egress),
    }
}

fn check_smb(smb: &SmbSettings, egress: &EgressPolicy) -> Result<(), OpError> {
    let address = smb.host.trim_matches(['[', ']']).parse::<IpAddr>();
    let is_name = smb.host.chars().all(|c| c.is_alphanumeric() || matches!(c, '.' | '-' | '_'));
    match address {
        Ok(address) if !egress.permits(address) => {
            let error = api_egress::EgressError::Forbidden(smb.host.clone());
            return Err(invalid("server_host", error));
        }
        Err(_) if !is_name => {
            let message = "must be a host name or an IP address, without a port or a share";
            return Err(invalid("server_host", message));
        }
        _ => {}
    }
    if smb.port == 0 {
        return Err(invalid("server_port", "must be between 1 and 65535"));
    }
    if smb.share.contains(['/', '\\']) {
        return Err(invalid("share_name", "must be one name; put folders into base_path"));
    }
    Ok(())
}

fn check_sharepoint(site: &SharePointSettings, egress: &EgressPolicy) -> Result<(), OpError> {
    if site.site_url.is_none() && site.site_id.is_none() && site.drive_id.is_none() {
        return Err(invalid("site_url", "is required, unless site_id or drive_id is set"));
    }
    let parse = |field: &str, text: &str| match Url::parse(text) {
        Ok(url) if matches!(url.scheme(), "https" | "http") => Ok(url),
        _ => Err(invalid(field, "must be a URL that starts with https://")),
    };
    if let Some(text) = &site.site_url {
        parse("site_url", text)?;
    }
    for (field, text) in [("login_url", &site.login_url), ("graph_url", &site.graph_url)] {
        if let Some(text) = text {
            egress.check_url(&parse(field, text)?).map_err(|error| invalid(field, error))?;
        }
    }
    Ok(())
}

/// Returns whether the stored secret would be sent to another server than before. An administrator
/// could read it that way, or relay the NTLM response that proves it.
pub(crate) fn redirects_secret(old: &SourceSettings, new: &SourceSettings) -> bool {
    match (old, new) {
        (SourceSettings::SharePoint(old), SourceSettings::SharePoint(new)) => {
            (&old.login_url, &old.graph_url) != (&new.login_url, &new.graph_url)
        }
        (SourceSettings::Smb(old), SourceSettings::Smb(new)) => old.host != new.host,
        _ => false,
    }
}

pub(crate) fn smb_config(smb: &SmbSettings, base_path: &str, secret: Secret) -> SmbConfig {
    SmbConfig {
        host: smb.host.trim_matches(['[', ']']).to_owned(),
        port: smb.port,
        share: smb.share.clone(),
        base_path: base_path.to_owned(),
        domain: smb.domain.clone().unwrap_or_default(),
        username: smb.username.clone(),
        password: secret,
        require_encryption: smb.requires_encryption,
    }
}

pub(crate) fn sharepoint_config(
    site: &SharePointSettings,
    base_path: &str,
    secret: Secret,
) -> Result<SharePointConfig, SourceError> {
    let url = |text: &Option<String>, default: &str| {
        Url::parse(text.as_deref().unwrap_or(default))
            .map_err(|error| SourceError::new(ErrorKind::Configuration, error.to_string()))
    };
    Ok(SharePointConfig {
        login_url: url(&site.login_url, LOGIN_URL)?,
        graph_url: url(&site.graph_url, GRAPH_URL)?,
        tenant_id: site.tenant_id.clone(),
        client_id: site.client_id.clone(),
        client_secret: secret,
        site_url: site.site_url.clone(),
        site_id: site.site_id.clone(),
        drive_id: site.drive_id.clone(),
        library_name: site.library_name.clone(),
        base_path: base_path.to_owned(),
    })
}
