//! Obtains and renews the HTTPS certificate by ACME (RFC 8555), with the HTTP-01 challenge.
//!
//! The leader starts a job when an order is due. The order, its challenge and the sealed keys are
//! replicated, so any node can respond to the authority, and a new holder of the job continues the
//! same order. Every node follows its own replica to find the certificate that it serves.
//!
//! Never here: HTTP routes, listeners, direct access to Raft.

mod client;
mod error;
mod order;
mod renewal_info;
mod sealing;
mod served;
mod settings;
#[cfg(test)]
mod tests;
mod x509;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use api_egress::EgressClient;
use api_ops::certificate::CertificateSubject;
use api_ops::jobs::Worker;
use api_ops::meta::query::certificate;
use api_ops::secrets::Secrets;
use api_ops::{OpError, Ops};

pub use served::ServedCertificate;
pub use settings::{AcmeSettings, SetupError};

use crate::sealing::KeySealer;

/// The ACME client of one node. Cheap to clone.
#[derive(Clone)]
pub struct Acme {
    ops: Ops,
    sealer: KeySealer,
    http: EgressClient,
    subject: CertificateSubject,
    email: Option<String>,
    served: Arc<ServedCertificate>,
    is_listening: Arc<AtomicBool>,
}

impl Acme {
    /// Loads the stored certificate and follows its renewals until the node stops. Returns `None`
    /// if ACME is off.
    ///
    /// # Errors
    /// If the settings are invalid, or the CA file cannot be used.
    pub async fn start(
        ops: &Ops,
        secrets: &Secrets,
        settings: &AcmeSettings,
        public_url: Option<&str>,
    ) -> Result<Option<Self>, SetupError> {
        let Some(subject) = settings.subject(public_url)? else { return Ok(None) };
        let http = match settings.read_ca_file(&ops.world).await? {
            Some(roots) => EgressClient::unrestricted().trusting(roots),
            None => EgressClient::unrestricted(),
        };
        let served = Arc::new(ServedCertificate::placeholder(&subject.name)?);
        let (sealer, email) = (KeySealer(secrets.clone()), settings.email.clone());
        ops.certificate().set_subject(subject.clone());
        let is_listening = Arc::default();
        let acme = Self { ops: ops.clone(), sealer, http, subject, email, served, is_listening };
        Box::pin(served::follow(acme.clone())).await;
        ops.world.spawn(renewal_info::follow(acme.clone()));
        Ok(Some(acme))
    }

    /// The worker of the job that places orders.
    pub fn worker(&self) -> Arc<dyn Worker> {
        Arc::new(self.clone())
    }

    /// Lets this node place orders. Call it once the port for challenges listens: an authority
    /// that finds it closed fails the order.
    pub fn enable_orders(&self) {
        self.is_listening.store(true, Ordering::Relaxed);
    }

    /// The certificate for the public listener.
    pub fn served(&self) -> Arc<ServedCertificate> {
        Arc::clone(&self.served)
    }

    /// Returns the response to the pending challenge with this token.
    ///
    /// # Errors
    /// If this node's replica lacks the token and the cluster is unavailable.
    pub async fn key_authorization(&self, token: &str) -> Result<Option<String>, OpError> {
        if !client::is_token(token) {
            return Ok(None);
        }
        let (first, second) = (token.to_owned(), token.to_owned());
        let local = self.ops.read_local(move |it| certificate::key_authorization(it, &first));
        if let Some(response) = local.await? {
            return Ok(Some(response));
        }
        // The authority may be faster than replication.
        self.ops.read_linearizable(move |it| certificate::key_authorization(it, &second)).await
    }
}
