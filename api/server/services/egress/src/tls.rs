//! TLS without HTTP, and certificates that a tenant trusts.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use api_pinning::PinningVerifier;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::ServerCertVerifier;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, RootCertStore};
use rustls_platform_verifier::BuilderVerifierExt;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use url::Url;

use crate::client::EgressError;

/// The wait for the reset with which a peer reports that it closed before reading everything.
const RESET_WAIT: Duration = Duration::from_millis(200);

/// Certificate authorities, or a server's own certificate. They replace those of the machine.
#[derive(Debug, Clone)]
pub struct TrustedRoots {
    roots: Arc<RootCertStore>,
    certificates: Arc<[CertificateDer<'static>]>,
}

impl TrustedRoots {
    /// Returns `None` unless the text is one or more certificates in PEM format.
    pub fn parse(pem: &str) -> Option<Self> {
        let pem = normalize_pem(pem);
        let mut roots = RootCertStore::empty();
        let certificates = CertificateDer::pem_slice_iter(pem.as_bytes());
        let certificates: Arc<[CertificateDer<'static>]> =
            certificates.collect::<Result<_, _>>().ok()?;
        for certificate in certificates.iter() {
            roots.add(certificate.clone()).ok()?;
        }
        (!roots.is_empty()).then(|| Self { roots: Arc::new(roots), certificates })
    }

    /// Verifies a server's DER chain, for a library that accepts no verifier. That library must
    /// have checked the handshake's signature.
    ///
    /// # Errors
    /// Why the chain is not valid for this host now.
    pub fn verify_server(&self, host: &str, chain: Vec<Vec<u8>>) -> Result<(), EgressError> {
        let chain: Vec<_> = chain.into_iter().map(CertificateDer::from).collect();
        let (own, issuers) = chain.split_first().ok_or_else(|| failed("no certificate"))?;
        let name = ServerName::try_from(host).map_err(failed)?;
        let verifier = self.verifier(Arc::new(rustls::crypto::ring::default_provider()))?;
        let result = verifier.verify_server_cert(own, issuers, &name, &[], UnixTime::now());
        result.map(drop).map_err(failed)
    }

    fn verifier(&self, provider: Arc<CryptoProvider>) -> Result<PinningVerifier, EgressError> {
        let chains = WebPkiServerVerifier::builder_with_provider(Arc::clone(&self.roots), provider);
        let pinned = Arc::clone(&self.certificates);
        let chains = chains.build().map_err(failed)?;
        // The certificate was supplied for this one service, so it need not name the host.
        Ok(PinningVerifier { pinned, checks_common_name: false, chains })
    }
}

/// Removes the indentation and byte order marks of pasted or concatenated files.
pub(crate) fn normalize_pem(pem: &str) -> String {
    let lines = pem.lines().map(|line| line.trim_start_matches('\u{feff}').trim());
    lines.collect::<Vec<_>>().join("\n")
}

pub(crate) fn failed(error: impl ToString) -> EgressError {
    EgressError::Connection(error.to_string())
}

/// May block, because it reads the machine's certificates.
pub(crate) fn config(roots: Option<&TrustedRoots>) -> Result<ClientConfig, EgressError> {
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let builder = ClientConfig::builder_with_provider(Arc::clone(&provider));
    let builder = builder.with_safe_default_protocol_versions().map_err(failed)?;
    let builder = match roots {
        Some(roots) => {
            let verifier = Arc::new(roots.verifier(provider)?);
            builder.dangerous().with_custom_certificate_verifier(verifier)
        }
        None => builder.with_platform_verifier().map_err(failed)?,
    };
    Ok(builder.with_no_client_auth())
}

pub(crate) async fn handshake<S: AsyncRead + AsyncWrite + Unpin>(
    config: Arc<ClientConfig>,
    url: &Url,
    stream: S,
) -> Result<TlsStream<S>, EgressError> {
    let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
    let name = ServerName::try_from(host.to_owned()).map_err(failed)?;
    TlsConnector::from(config).connect(name, stream).await.map_err(failed)
}

/// Sends bytes on a new connection and closes it. The peer's orderly close is the only sign that it
/// has read them all.
#[expect(clippy::disallowed_methods, reason = "this client is not used in the simulator")]
#[expect(clippy::disallowed_types, reason = "this client is not used in the simulator")]
pub(crate) async fn transfer(
    config: Arc<ClientConfig>,
    url: &Url,
    addresses: &[SocketAddr],
    bytes: &[u8],
) -> Result<(), EgressError> {
    let socket = tokio::net::TcpStream::connect(addresses).await.map_err(failed)?;
    let mut stream = handshake(config, url, socket).await?;
    // rsyslog rejects a client after the handshake, and sends no alert.
    let closed = |error: std::io::Error| {
        failed(format!("{error}; the server may require a client certificate that it trusts"))
    };
    stream.write_all(bytes).await.map_err(closed)?;
    stream.shutdown().await.map_err(closed)?;
    match stream.read(&mut [0]).await {
        Ok(0) => {}
        Ok(_) => return Err(failed("the server responds in another protocol")),
        // Some servers close the socket without closing TLS.
        Err(error) if error.kind() == std::io::ErrorKind::UnexpectedEof => {}
        Err(error) => return Err(closed(error)),
    }
    tokio::time::sleep(RESET_WAIT).await;
    stream.get_ref().0.take_error().map_err(closed)?.map_or(Ok(()), |error| Err(closed(error)))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use rustls::client::danger::ServerCertVerifier;
    use rustls::pki_types::pem::PemObject;
    use rustls::pki_types::{CertificateDer, ServerName, UnixTime};

    use crate::TrustedRoots;

    /// From `openssl req -x509 -subj /O=Test/CN=localhost -days 36500`, valid from 2026.
    const COMMON_NAME_ONLY: &str = "\
-----BEGIN CERTIFICATE-----\n\
MIIBXTCCAQ+gAwIBAgIUaB6nwPZb69f4CvSRcjYfSPj/36swBQYDK2VwMCMxDTAL\n\
BgNVBAoMBFRlc3QxEjAQBgNVBAMMCWxvY2FsaG9zdDAgFw0yNjEyMjYxNzUyMjVa\n\
GA8yMTI2MTIwMjE3NTIyNVowIzENMAsGA1UECgwEVGVzdDESMBAGA1UEAwwJbG9j\n\
YWxob3N0MCowBQYDK2VwAyEAPFjG6hc+SafsXc5vDT6s51cJQI4smGc8qFBqBnlc\n\
U7WjUzBRMB0GA1UdDgQWBBSxCPzDe+SKwBdB638xuilzw1ghNzAfBgNVHSMEGDAW\n\
gBSxCPzDe+SKwBdB638xuilzw1ghNzAPBgNVHRMBAf8EBTADAQH/MAUGAytlcANB\n\
AIcECfKquH8BDQKfsOLTcJZdQdU8O8yp9Ou8391QtM5CHsK6Gs1wC/1V+oQi1Nyy\n\
CzebHc+9TfmKWDoFI41M2Qc=\n\
-----END CERTIFICATE-----\n\
";
    /// The same with `-addext subjectAltName=DNS:drive.example.com`.
    const WITH_ALT_NAME: &str = "\
-----BEGIN CERTIFICATE-----\n\
MIIBXTCCAQ+gAwIBAgIUBcv+PBuSjNscVcbhXDNb+pXd6iowBQYDK2VwMBQxEjAQ\n\
BgNVBAMMCWxvY2FsaG9zdDAgFw0yNjEyMjYxNzUyMjVaGA8yMTI2MTIwMjE3NTIy\n\
NVowFDESMBAGA1UEAwwJbG9jYWxob3N0MCowBQYDK2VwAyEAWIE0XtoKBF0z0dtc\n\
Cm7b1kSopnNH8XBLhaZkdaBd07ijcTBvMB0GA1UdDgQWBBQPsAW7t6wTpHvG4yjT\n\
qJj4N4KswjAfBgNVHSMEGDAWgBQPsAW7t6wTpHvG4yjTqJj4N4KswjAPBgNVHRMB\n\
Af8EBTADAQH/MBwGA1UdEQQVMBOCEWRyaXZlLmV4YW1wbGUuY29tMAUGAytlcANB\n\
APks19+Q4SDMuWABKPY+lALl9pM4w4VdJZnXIky2RwqgOsEiiMoU+OC1p6X0prd2\n\
qgPYEFGKMr5OR842pYCbGQ8=\n\
-----END CERTIFICATE-----\n\
";

    #[test]
    fn a_self_signed_server_is_trusted_for_its_names_and_period_only() {
        let (plain, named) = (COMMON_NAME_ONLY, WITH_ALT_NAME);
        for (trusted, served, host, year, expected) in [
            (plain, plain, "localhost", 2030, "Ok"),
            (named, named, "drive.example.com", 2030, "Ok"),
            (named, named, "localhost", 2030, "NotValidForName"),
            (plain, plain, "localhost", 2020, "NotValidYet"),
            (plain, plain, "localhost", 2200, "Expired"),
            (named, plain, "localhost", 2030, "Err"),
        ] {
            let provider = Arc::new(rustls::crypto::ring::default_provider());
            let verifier = TrustedRoots::parse(trusted).unwrap().verifier(provider).unwrap();
            let served = CertificateDer::from_pem_slice(served.as_bytes()).unwrap();
            let now = UnixTime::since_unix_epoch(Duration::from_secs((year - 1970) * 31_557_600));
            let name = ServerName::try_from(host).unwrap();
            let result = verifier.verify_server_cert(&served, &[], &name, &[], now);
            assert!(format!("{result:?}").contains(expected), "{host} {year}: {result:?}");
        }
    }
}
