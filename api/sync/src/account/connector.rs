//! Creates clients with this process's certificates and network settings.

use std::path::Path;

use api_client::{BuildError, Client, Credentials, Network, RetryPolicy, Settings, TlsProblem};
use api_language::Message;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use node_world::World;

use crate::account::store::{CERTIFICATES_MAX, Saved};
use crate::failure::{Exit, Failure};
use crate::native::host;
use crate::preset;
use crate::transfer::engine::WorldMachine;

/// The desktop client reports an outage within seconds, and retries its folders later.
const DESKTOP_ATTEMPTS: u32 = 6;

pub(crate) fn read_certificates(path: &Path) -> Result<Vec<u8>, Failure> {
    let pem = host()
        .read_small(path, CERTIFICATES_MAX)
        .map_err(|error| Failure::file("reading the --ca-cert file", path, &error))?;
    let (problem, hint) = match pem {
        Some(pem) if api_client::has_certificate(&pem) => return Ok(pem),
        Some(_) => (
            "contains no valid PEM certificate",
            "it needs a complete BEGIN CERTIFICATE block; convert a binary (DER) file with \
             openssl x509 -inform der -in FILE",
        ),
        None => ("is larger than 1 MiB", "give only the server's certificate or its CA"),
    };
    let message = format!("the --ca-cert file {} {problem}", path.display());
    Err(Failure::new(Exit::Failed, message).hint(hint))
}

#[derive(Clone)]
pub(crate) struct Connector {
    pub(crate) world: World,
    /// A PEM file that is trusted beside the machine's certificates.
    pub(crate) ca_file: Option<Vec<u8>>,
    /// `None` for no limits and the environment's proxy.
    pub(crate) network: Option<Network>,
    pub(crate) is_desktop: bool,
}

impl Connector {
    /// Falls back on the CA file of a saved sign-in, for a client of the same server.
    pub(crate) fn trusting(self, saved: &Saved) -> Self {
        let ca_file = self.ca_file.or_else(|| STANDARD.decode(saved.ca_file.as_ref()?).ok());
        Self { ca_file, ..self }
    }

    /// Returns the value for [`Saved::ca_file`].
    pub(super) fn encoded_ca_file(&self) -> Option<String> {
        self.ca_file.as_ref().map(|pem| STANDARD.encode(pem))
    }

    pub(crate) fn client(
        &self,
        addresses: Vec<String>,
        credentials: Credentials,
    ) -> Result<Client, Failure> {
        let mut retries = RetryPolicy::default();
        if self.is_desktop {
            retries.attempts = DESKTOP_ATTEMPTS;
        }
        self.build(addresses, credentials, retries)
    }

    /// Returns a client that sends no token and does not retry.
    pub(super) fn probe(&self, url: &str) -> Result<Client, Failure> {
        let once = RetryPolicy { attempts: 1, ..RetryPolicy::default() };
        self.build(vec![url.to_owned()], Credentials::default(), once)
    }

    pub(crate) async fn speaks_tls(&self, url: &str) -> bool {
        let Ok(client) = self.probe(url) else { return false };
        match client.health().await {
            Ok(_) => true,
            Err(error) => match error.tls_problem() {
                Some(problem) => problem != TlsProblem::NotTls,
                None => error.status().is_some(),
            },
        }
    }

    fn build(
        &self,
        addresses: Vec<String>,
        credentials: Credentials,
        retries: RetryPolicy,
    ) -> Result<Client, Failure> {
        let preset = preset::current().certificate_for(&addresses);
        let extra_roots_pem = self.ca_file.iter().cloned().chain(preset).collect();
        let settings = Settings {
            addresses,
            credentials,
            retry_policy: retries,
            extra_roots_pem,
            user_agent: format!("scaidrive/{}", env!("CARGO_PKG_VERSION")),
        };
        let machine = WorldMachine::new(self.world.clone(), host());
        let client = match &self.network {
            Some(network) => Client::with_network(settings, machine, network.clone()),
            None => Client::new(settings, machine),
        };
        client.map_err(|error| {
            let exit = match error {
                BuildError::NoAddress | BuildError::Address { .. } => Exit::Usage,
                BuildError::Certificate(_) | BuildError::Protocol(_) | BuildError::Tls(_) => {
                    Exit::Failed
                }
            };
            let cause = std::error::Error::source(&error).map(|it| Message::from(it.to_string()));
            Failure { causes: cause.into_iter().collect(), ..Failure::new(exit, error.to_string()) }
        })
    }
}
