//! MCP clients that register themselves (RFC 7591), and a user's consent to one.
//!
//! Anyone may register, so a registration stores nothing: the client id holds the client's name and
//! the digests of its redirect URIs. It needs no signature, since a forged id could be registered.
//!
//! A consent is an app password that has no secret. Tokens name it, so it is listed, audited and
//! revoked like any other. It may be limited to a folder, and only then may it allow writing.

use api_egress::Url;
use api_ops::meta::command::audit::ClientInfo;
use api_ops::meta::command::credential::{
    CreateAppPassword, CreateLimitedAppPassword, NewCredential, RecordCredentialUse,
};
use api_ops::meta::table::acl::Target;
use api_ops::meta::{Refusal, Scopes, TokenLimit, UserCaller, query};
use api_ops::{Call, OpError, Ops};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::Uri;
use node_base::{CredentialId, Permission, PermissionSet, TenantId, UserId, sha256};

/// What a client requests. The user decides whether it gets the second.
pub(crate) const SCOPE: &str = "files:read files:write";
const PREFIX: &str = "mcp.";
const NAME_BYTES_MAX: usize = 64;
const REDIRECT_URIS_MAX: usize = 10;
const REDIRECT_URI_MAX: usize = 512;
const HOST_MAX: usize = 128;
const CLIENT_ID_MAX: usize = 400;
/// The schemes of editors that do not follow the reverse domain names of RFC 8252, 7.1.
const EDITOR_SCHEMES: [&str; 3] = ["cursor", "vscode", "vscode-insiders"];

/// Returns the identifier of a server's MCP endpoint (RFC 8707).
pub(crate) fn resource(public_url: &str) -> String {
    format!("{}/mcp", public_url.trim_end_matches('/'))
}

/// Returns whether a `resource` parameter is empty, or names the server or its MCP endpoint.
pub(crate) fn is_own_resource(public_url: &str, named: &str) -> bool {
    let own = ["", public_url, &resource(public_url)];
    own.iter().any(|own| own.eq_ignore_ascii_case(named.trim_end_matches('/')))
}

/// Returns the URL of a client's metadata document, if its id is one. The latest draft forbids a
/// port and a query, but some MCP clients follow earlier drafts and use a query.
pub(crate) fn document_url(id: &str) -> Option<Url> {
    if id.len() > CLIENT_ID_MAX || !id.starts_with("https://") {
        return None;
    }
    // Parsing removes dot segments, so the comparison rejects them.
    let url = Url::parse(id).ok().filter(|url| url.as_str() == id)?;
    let has_user = !url.username().is_empty() || url.password().is_some();
    (url.path() != "/" && url.fragment().is_none() && !has_user).then_some(url)
}

/// Returns whether an id has the form of a registration or of a document's URL.
pub(crate) fn is_assistant_id(id: &str) -> bool {
    Assistant::parse(id).is_some() || document_url(id).is_some()
}

/// A redirect URI that a client may register.
pub(crate) struct Redirect {
    /// The site that receives the code, or `None` for a program on the user's computer.
    pub(crate) host: Option<String>,
    digest: String,
}

impl Redirect {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        // Browsers and servers disagree about these characters.
        let is_plain = |byte: u8| byte.is_ascii_graphic() && !b"\\#@\"'<>^`{|}".contains(&byte);
        let is_name = |name: &str| {
            (1..=HOST_MAX).contains(&name.len())
                && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-".contains(&byte))
        };
        if text.len() > REDIRECT_URI_MAX || !text.bytes().all(is_plain) {
            return None;
        }
        let (host, compared) = match text.split_once(":/")?.0 {
            "https" => {
                let uri: Uri = text.parse().ok()?;
                (Some(uri.host().filter(|host| is_name(host))?.to_owned()), text.to_owned())
            }
            "http" => {
                let uri: Uri = text.parse().ok()?;
                let host =
                    uri.host().filter(|it| ["127.0.0.1", "[::1]", "localhost"].contains(it))?;
                // The port may differ in each request (RFC 8252, 7.3).
                (None, format!("http://{host}{}", uri.path_and_query()?))
            }
            scheme if EDITOR_SCHEMES.contains(&scheme) => (None, text.to_owned()),
            scheme
                if is_name(scheme)
                    && scheme.contains('.')
                    && scheme.starts_with(char::is_alphabetic) =>
            {
                (None, text.to_owned())
            }
            _ => return None,
        };
        Some(Self { host, digest: URL_SAFE_NO_PAD.encode(&sha256(compared.as_bytes()).0[..18]) })
    }
}

/// What a user allows a client.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    ReadAll,
    Read(Target),
    Write(Target),
}

impl Access {
    fn limit(self) -> Option<TokenLimit> {
        // A move needs DELETE. The tokens work only at `/mcp`, where no tool deletes.
        let writing = [Permission::Read, Permission::Write, Permission::Create, Permission::Delete];
        match self {
            Self::ReadAll => None,
            Self::Read(root) => Some(TokenLimit { root: Some(root), mask: PermissionSet::READ }),
            Self::Write(root) => {
                Some(TokenLimit { root: Some(root), mask: writing.into_iter().collect() })
            }
        }
    }
}

fn consent_scopes(limit: Option<TokenLimit>) -> Scopes {
    let writes = limit.is_some_and(|limit| limit.mask.contains(Permission::Write));
    if writes { Scopes::DEFAULT } else { Scopes::READ_ONLY }
}

/// A client that has registered, or that a metadata document describes.
#[derive(Clone)]
pub(crate) struct Assistant {
    pub(crate) id: String,
    /// Chosen by the client, and so no proof of what it is.
    pub(crate) name: String,
    redirect_digests: Vec<String>,
}

/// Removes whatever could hide or reorder the text around a name.
fn clean_name(name: &str) -> String {
    let name = name.replace(|it: char| !it.is_alphanumeric() && !it.is_ascii_graphic(), " ");
    let name = name[..name.floor_char_boundary(NAME_BYTES_MAX)].trim();
    if name.is_empty() { "Unnamed assistant" } else { name }.to_owned()
}

impl Assistant {
    /// Returns `None` unless the redirect URIs are allowed.
    pub(crate) fn register(name: &str, redirect_uris: &[String]) -> Option<Self> {
        if !(1..=REDIRECT_URIS_MAX).contains(&redirect_uris.len()) {
            return None;
        }
        let digests = redirect_uris.iter().map(|uri| Some(Redirect::parse(uri)?.digest));
        let (digests, name) = (digests.collect::<Option<Vec<_>>>()?.join("."), clean_name(name));
        Self::parse(&format!("{PREFIX}{}.{digests}", URL_SAFE_NO_PAD.encode(name)))
    }

    /// One document serves all servers, so a redirect URI that is not allowed here is left out.
    pub(super) fn from_document(id: &str, name: &str, redirect_uris: &[String]) -> Self {
        let digests = redirect_uris.iter().filter_map(|uri| Some(Redirect::parse(uri)?.digest));
        Self { id: id.to_owned(), name: clean_name(name), redirect_digests: digests.collect() }
    }

    pub(crate) fn parse(id: &str) -> Option<Self> {
        let (name, digests) =
            id.strip_prefix(PREFIX).filter(|_| id.len() <= CLIENT_ID_MAX)?.split_once('.')?;
        let name = String::from_utf8(URL_SAFE_NO_PAD.decode(name).ok()?).ok()?;
        let redirect_digests = digests.split('.').map(str::to_owned).collect();
        Some(Self { id: id.to_owned(), name: clean_name(&name), redirect_digests })
    }

    /// Returns `None` unless the client has registered the URI.
    pub(crate) fn redirect(&self, uri: &str) -> Option<Redirect> {
        Redirect::parse(uri).filter(|to| self.redirect_digests.contains(&to.digest))
    }

    /// Records a user's consent, unless it exists already.
    pub(crate) async fn consent(
        &self,
        ops: &Ops,
        (tenant, user): (TenantId, UserId),
        (redirect, access): (&Redirect, Access),
        client: &ClientInfo,
    ) -> Result<CredentialId, OpError> {
        let name = format!("{} (MCP, {})", self.name, redirect.host.as_deref().unwrap_or("local"));
        // No secret contains a NUL, so none has this digest.
        let mut subject = format!("consent\0{user}\0{}\0{name}", self.id).into_bytes();
        let limit = access.limit();
        if let Some(limit) = limit {
            subject.push(0);
            subject.extend(serde_json::to_vec(&limit).expect("a limit is plain data"));
        }
        let digest = sha256(&subject);
        let known =
            ops.read_linearizable(move |tables| query::credential::by_digest(tables, digest));
        if let Some(known) = known.await? {
            return Ok(known.key.2);
        }
        let ClientInfo { ip, user_agent } = client.clone();
        let caller =
            UserCaller { ip, user_agent, ..UserCaller::new(tenant, user, Scopes::DEFAULT) };
        let (call, scopes) = (Call::new(caller), Some(consent_scopes(limit)));
        let new = NewCredential { name, digest, scopes, expires_at: None };
        match limit {
            Some(limit) => ops.propose(&call, CreateLimitedAppPassword { new, limit }).await,
            None => ops.propose(&call, CreateAppPassword { new }).await,
        }
    }
}

/// Returns the caller that a consent stands for, unless it is revoked or its user is suspended.
pub(crate) async fn admit(
    ops: &Ops,
    (tenant, user): (TenantId, UserId),
    consent: CredentialId,
    password_epoch: Option<u64>,
) -> Result<UserCaller, OpError> {
    let service_account = Some(consent.to_string());
    let key = (tenant, user, consent);
    let limit =
        ops.read_linearizable(move |tables| query::credential::limit_of(tables, key)).await?;
    let caller = UserCaller::new(tenant, user, consent_scopes(limit));
    let caller = UserCaller { service_account, password_epoch, limit, ..caller };
    // Every query checks its caller's account and credential first.
    ops.query(&Call::new(caller.clone()), |_, _| Ok(())).await?;
    Ok(caller)
}

/// Returns the caller for a new access token. An assistant's grant has its consent as the scope.
pub(super) async fn renew(
    ops: &Ops,
    user: (TenantId, UserId),
    scope: &str,
) -> Result<UserCaller, OpError> {
    let consent = scope.parse().map_err(|_| Refusal::CredentialEnded)?;
    let caller = admit(ops, user, consent, None).await?;
    ops.propose_as_node(RecordCredentialUse { key: (user.0, user.1, consent) }).await?;
    Ok(caller)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{ProptestConfig, prop_assert, prop_assert_eq, proptest};
    use proptest::test_runner::RngSeed;

    use super::{Assistant, NAME_BYTES_MAX, Redirect};

    #[test]
    fn a_redirect_is_encrypted_or_stays_on_the_computer() {
        for (uri, host) in [
            ("https://example.com:8443/cb?a=b", Some("example.com")),
            ("http://[::1]:4000", Some("")),
            ("com.example.app:/cb", Some("")),
            ("cursor://example/cb", Some("")),
            ("http://example.com/", None),
            ("http://localhost.example.com/", None),
            ("https://example.com@example.org/", None),
            ("https://example.com/#a", None),
            ("https:/example.com", None),
            ("https:example.com:/", None),
            ("//example.com:/", None),
            ("javascript://a", None),
            ("/api/v1/auth/session/callback", None),
        ] {
            let parsed = Redirect::parse(uri).map(|redirect| redirect.host.unwrap_or_default());
            assert_eq!(parsed.as_deref(), host, "{uri}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..Default::default() })]

        #[test]
        fn an_id_allows_only_its_own_redirects(name in ".{0,80}", extra in ".{1,4}", port: u16) {
            let mut uris = vec!["https://example.com/cb".to_owned(); 9];
            uris.push("http://localhost:1/cb".to_owned());
            let registered = Assistant::register(&name, &uris).unwrap();
            let client = Assistant::parse(&registered.id).unwrap();
            prop_assert_eq!(&client.name, &registered.name);
            prop_assert!(client.name.len() <= NAME_BYTES_MAX);
            prop_assert!(!client.name.contains(['\n', '\0', '\u{202e}']), "{:?}", client.name);
            for (uri, is_allowed) in [
                (uris[0].clone(), true),
                (format!("http://localhost:{port}/cb"), true),
                (format!("https://example.com:{port}/cb"), false),
                (format!("https://example.com/cb{extra}"), false),
                (format!("http://localhost:1/cb{extra}"), false),
            ] {
                prop_assert_eq!(client.redirect(&uri).is_some(), is_allowed, "{}", uri);
            }
        }
    }
}
