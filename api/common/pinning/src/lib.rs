//! A TLS verifier that accepts a server whose certificate is itself a trusted certificate.
//!
//! `openssl req -x509` marks its output as a CA, which chain validation rejects for a server. A
//! pinned certificate needs no chain, but its validity period and alternative names are checked.
//!
//! Never here: I/O, or the choice of which certificates to trust.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};

/// The DER encoding of the object identifier 2.5.4.3, `commonName`.
const COMMON_NAME: [u8; 5] = [0x06, 0x03, 0x55, 0x04, 0x03];

/// Verifies pinned certificates itself, and delegates everything else.
#[derive(Debug)]
pub struct PinningVerifier {
    pub pinned: Arc<[CertificateDer<'static>]>,
    /// Whether a pinned certificate without alternative names must have the host as its common
    /// name (RFC 6125, 6.4.4). Otherwise it is valid for any host.
    pub checks_common_name: bool,
    /// Verifies all other certificates, and every handshake signature.
    pub chains: Arc<dyn ServerCertVerifier>,
}

/// Whether a certificate failed only because no chain leads from it to a trusted CA.
pub fn is_chain_error(error: &CertificateError) -> bool {
    match error {
        CertificateError::UnknownIssuer => true,
        // rustls has no variant for this error of webpki.
        CertificateError::Other(other) => format!("{other:?}").contains("CaUsedAsEndEntity"),
        _ => false,
    }
}

fn verify_pinned(
    certificate: &CertificateDer<'_>,
    host: &ServerName<'_>,
    now: UnixTime,
    checks_common_name: bool,
) -> Result<(), Error> {
    let parsed = ParsedCertificate::try_from(certificate)?;
    // webpki checks the validity period before the chain, so a chain error means that it passed.
    let no_roots = RootCertStore::empty();
    match verify_server_cert_signed_by_trust_anchor(&parsed, &no_roots, &[], now, &[]) {
        Err(Error::InvalidCertificate(error)) if is_chain_error(&error) => {}
        other => other?,
    }
    let accepts_host = || !checks_common_name || has_common_name(certificate, &host.to_str());
    match verify_server_name(&parsed, host) {
        Err(Error::InvalidCertificate(CertificateError::NotValidForNameContext {
            presented,
            ..
        })) if presented.is_empty() && accepts_host() => Ok(()),
        other => other,
    }
}

fn has_common_name(certificate: &CertificateDer<'_>, host: &str) -> bool {
    let mut store = RootCertStore::empty();
    let Ok(()) = store.add(certificate.clone()) else { return false };
    let Some(anchor) = store.roots.first() else { return false };
    // An attribute is its identifier, a string tag, a length and the text.
    anchor.subject.windows(COMMON_NAME.len() + 2 + host.len()).any(|attribute| {
        matches!(attribute.strip_prefix(&COMMON_NAME), Some([_tag, len, text @ ..])
            if usize::from(*len) == text.len() && text.eq_ignore_ascii_case(host.as_bytes()))
    })
}

impl ServerCertVerifier for PinningVerifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if self.pinned.iter().any(|pinned| pinned.as_ref() == certificate.as_ref()) {
            verify_pinned(certificate, host, now, self.checks_common_name)?;
            return Ok(ServerCertVerified::assertion());
        }
        self.chains.verify_server_cert(certificate, intermediates, host, ocsp, now)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.chains.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.chains.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.chains.supported_verify_schemes()
    }
}
