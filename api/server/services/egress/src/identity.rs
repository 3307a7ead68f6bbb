//! The certificate with which a node authenticates to a TLS server.

use std::sync::Arc;

use rustls::client::Resumption;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{ClientConfig, Error};

use crate::tls::normalize_pem;

/// A certificate chain and its private key.
pub struct ClientIdentity(Arc<SingleCertAndKey>);

impl ClientIdentity {
    /// Parses PEM text with the key and the chain, which starts with the client's certificate.
    ///
    /// # Errors
    /// The rule that the text breaks. It never quotes the text.
    pub fn parse(pem: &str) -> Result<Self, &'static str> {
        let pem = normalize_pem(pem);
        if pem.contains("ENCRYPTED PRIVATE KEY") || pem.contains("4,ENCRYPTED") {
            return Err("has a key with a passphrase; remove that with openssl pkey -in FILE");
        }
        let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem.as_bytes()).collect();
        let chain = chain.ok().filter(|chain| !chain.is_empty());
        let (Some(chain), Ok(key)) = (chain, PrivateKeyDer::from_pem_slice(pem.as_bytes())) else {
            return Err("must contain a client certificate and its private key, in PEM format");
        };
        match CertifiedKey::from_der(chain, key, &rustls::crypto::ring::default_provider()) {
            Ok(key) => Ok(Self(Arc::new(key.into()))),
            Err(Error::InconsistentKeys(_)) => {
                Err("must have the private key of its first certificate")
            }
            Err(Error::InvalidCertificate(_)) => {
                Err("must have an X.509 v3 certificate; issue one with extendedKeyUsage=clientAuth")
            }
            Err(_) => Err("must have an RSA (2048 to 4096 bits), P-256, P-384 or Ed25519 key"),
        }
    }

    pub(crate) fn added_to(&self, config: &ClientConfig) -> ClientConfig {
        let mut config = config.clone();
        config.client_auth_cert_resolver = Arc::<SingleCertAndKey>::clone(&self.0);
        // Tenants share the original's session cache, and a session carries its identity.
        config.resumption = Resumption::disabled();
        config
    }
}
