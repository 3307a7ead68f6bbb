//! Accepts a server whose certificate is itself one of the trusted certificates.
//!
//! `openssl req -x509` marks its output as a CA, which chain validation rejects for a server.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{
    WebPkiServerVerifier, verify_server_cert_signed_by_trust_anchor, verify_server_name,
};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};

#[derive(Debug)]
pub(crate) struct PinningVerifier {
    pub(crate) pinned: Arc<[CertificateDer<'static>]>,
    /// Verifies all other certificates, and every handshake signature.
    pub(crate) chains: Arc<WebPkiServerVerifier>,
}

fn verify_pinned(
    certificate: &CertificateDer<'_>,
    host: &ServerName<'_>,
    now: UnixTime,
) -> Result<(), Error> {
    let parsed = ParsedCertificate::try_from(certificate)?;
    // webpki checks the validity period before the chain, so a chain error means that it passed.
    let no_roots = RootCertStore::empty();
    match verify_server_cert_signed_by_trust_anchor(&parsed, &no_roots, &[], now, &[]) {
        Err(Error::InvalidCertificate(CertificateError::UnknownIssuer)) => {}
        // rustls has no variant for this error of webpki.
        Err(Error::InvalidCertificate(CertificateError::Other(other)))
            if format!("{other:?}").contains("CaUsedAsEndEntity") => {}
        other => other?,
    }
    match verify_server_name(&parsed, host) {
        // The certificate was supplied for this one service, so it needs no alternative names.
        Err(Error::InvalidCertificate(CertificateError::NotValidForNameContext {
            presented,
            ..
        })) if presented.is_empty() => Ok(()),
        other => other,
    }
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
            return verify_pinned(certificate, host, now).map(|()| ServerCertVerified::assertion());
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
