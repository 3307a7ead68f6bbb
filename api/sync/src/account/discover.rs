//! Finds the server behind a typed or pasted address, and explains why there is none.

use api_client::{CallError, TlsProblem};
use api_language::{Message, message};
use url::Url;

use crate::account::address::{self, ServerUrl};
use crate::account::connector::Connector;
use crate::failure::{Exit, Failure, FailureKind};

pub(super) const OFFLINE_HINT: &str = "check the address, your network and the proxy setting";
const ADDRESS_HINT: &str = "enter the address at which you open ScaiDrive in a browser";
/// In bytes.
const ADDRESS_MAX: usize = 2_048;
/// The most path segments in a server's base URL.
const PREFIX_SEGMENTS_MAX: usize = 3;

pub(super) struct TypedAddress {
    url: Url,
    may_be_plain: bool,
}

pub(super) fn parse(typed: &str) -> Result<TypedAddress, Failure> {
    // The text is not repeated: it may contain a password.
    let invalid = || Failure::usage("this is not a server address").hint(ADDRESS_HINT);
    if typed.len() > ADDRESS_MAX {
        return Err(invalid());
    }
    let is_wrapping = |c: char| c.is_whitespace() || "<>\"'“”\u{200B}\u{FEFF}".contains(c);
    let text = typed.trim_start_matches(is_wrapping);
    let text = text.trim_end_matches(|c| is_wrapping(c) || c == '.' || c == ',');
    let ServerUrl { base, may_be_plain } = address::parse(text).map_err(|_| invalid())?;
    let url = Url::parse(&base).map_err(|_| invalid())?;
    // In `https://drive.example.com@example.net`, the host is not what it seems to be.
    if !url.username().is_empty() || url.password().is_some() {
        return Err(invalid());
    }
    Ok(TypedAddress { url, may_be_plain })
}

impl TypedAddress {
    /// Returns the base URLs of which this may be a page, longest first.
    pub(super) fn candidates(&self) -> Vec<String> {
        let mut urls = vec![self.url.origin().ascii_serialization()];
        let segments = self.url.path().split('/').filter(|segment| !segment.is_empty());
        for segment in segments.take(PREFIX_SEGMENTS_MAX) {
            urls.insert(0, format!("{}/{segment}", urls[0]));
        }
        urls
    }

    /// Returns the server's base URL.
    pub(super) async fn find_server(
        mut self,
        connector: &Connector,
        allow_unencrypted: bool,
    ) -> Result<String, Failure> {
        if self.url.scheme() == "http" && !address::is_loopback(&self.url) && !allow_unencrypted {
            let text = "this address is not encrypted, so others on the network could read your \
                        password and files";
            return Err(Failure::usage(text)
                .of_kind(FailureKind::Unencrypted)
                .hint("use https:// unless your administrator says otherwise"));
        }
        if self.may_be_plain && !connector.speaks_tls(self.url.as_str()).await {
            self.url.set_scheme("http").expect("https and http are interchangeable");
        }
        let origin = self.url.origin().ascii_serialization();
        let mut failure = not_a_server(&origin);
        for url in self.candidates() {
            match connector.probe(&url)?.health().await {
                Ok(_) => return Ok(url),
                Err(error @ CallError::Unreachable { .. }) => return Err(explain(error, &origin)),
                Err(error) if failure.exit == Exit::Unavailable || error.status() == Some(404) => {}
                Err(error) => failure = explain(error, &origin),
            }
        }
        Err(failure)
    }
}

fn not_a_server(url: &str) -> Failure {
    Failure::not_found(message!("there is no ScaiDrive server at {url}", url)).hint(ADDRESS_HINT)
}

/// Describes a failed request to what may or may not be a ScaiDrive server.
pub(super) fn explain(error: CallError, url: &str) -> Failure {
    let unavailable = |text: Message| Failure::new(Exit::Unavailable, text).hint(OFFLINE_HINT);
    match (error.tls_problem(), error.status()) {
        (Some(TlsProblem::NotTls), _) => Failure::new(
            Exit::Failed,
            message!("{url} does not offer an encrypted connection", url),
        )
        .hint("if your administrator intends that, start the address with http://"),
        (Some(TlsProblem::WrongHost), _) => Failure::from(error).hint(ADDRESS_HINT),
        (Some(_), _) => error.into(),
        _ if error.code().is_some() => error.into(),
        (_, Some(407)) => unavailable("the proxy needs a user name and password".into()),
        (_, Some(status @ (429 | 500..))) => {
            unavailable(message!("{url} is not available (HTTP status {status})", url, status))
        }
        _ if error.is_transient() => match Failure::from(error) {
            // The HTTP library does not export the type of this error.
            failure if failure.line().contains("tunnel error") => {
                unavailable(message!("the proxy did not connect to {url}", url))
                    .hint("check the address, and the proxy's user name and password")
            }
            failure if failure.plain_hint().is_some() => failure,
            failure => failure.hint(OFFLINE_HINT),
        },
        _ => not_a_server(url),
    }
}
