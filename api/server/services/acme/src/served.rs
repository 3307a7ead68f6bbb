//! Keeps the certificate that this node serves in sync with its replica, and reports problems.

use std::sync::{Arc, PoisonError, RwLock};

use api_ops::OpError;
use api_ops::certificate::CertificateSubject;
use api_ops::loops::LoopMonitor;
use api_ops::meta::query::{certificate, restore};
use api_ops::meta::table::certificate::{Certificate, Site};
use api_ops::meta::table::restore::Integration;
use api_ops::problems::{Problem, ProblemKind};
use node_base::{Duration, Timestamp};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;

use crate::sealing::SERVER_KEY;
use crate::{Acme, SetupError, x509};

const REFRESH_INTERVAL: Duration = Duration::from_millis(500);
/// How late a renewal may be without a failed order to explain it.
const OVERDUE_AFTER: Duration = Duration::from_secs(15 * 60);

/// The certificate for new connections. Open connections keep theirs.
#[derive(Debug)]
pub struct ServedCertificate {
    key: RwLock<Arc<CertifiedKey>>,
    problem: RwLock<Option<Problem>>,
}

impl ServedCertificate {
    /// Starts with a self-signed certificate, so that a load balancer's health checks pass before
    /// the first order: it would not forward the challenge otherwise.
    pub(crate) fn placeholder(name: &str) -> Result<Self, SetupError> {
        let key = Arc::new(x509::self_signed(name).map_err(SetupError::Placeholder)?);
        Ok(Self { key: RwLock::new(key), problem: RwLock::default() })
    }

    fn current(&self) -> Arc<CertifiedKey> {
        Arc::clone(&self.key.read().unwrap_or_else(PoisonError::into_inner))
    }

    fn is(&self, certificate: &Certificate) -> bool {
        self.current().cert.first().map(|der| &der[..])
            == certificate.chain.first().map(|it| &it[..])
    }
}

impl ResolvesServerCert for ServedCertificate {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.current())
    }
}

/// Loads the certificate, and then keeps doing so in the background.
pub(crate) async fn follow(acme: Acme) {
    let (served, monitor) = (acme.served(), LoopMonitor::new(&acme.ops, "certificate"));
    let check = move || served.problem.read().unwrap_or_else(PoisonError::into_inner).clone();
    acme.ops.problems().add_check(check);
    monitor.report(refresh(&acme).await);
    acme.ops.world.clone().spawn(async move {
        while acme.ops.world.within(REFRESH_INTERVAL, acme.ops.stopping()).await.is_err() {
            monitor.report(refresh(&acme).await);
        }
    });
}

async fn refresh(acme: &Acme) -> Result<(), OpError> {
    let name = acme.subject.name.clone();
    let read = acme.ops.read_local(move |tables| {
        let site = certificate::site(tables, &name)?;
        // After a change of public_url, the old name works until the new one does.
        let best = match site.certificate.clone() {
            Some(own) => Some((name, own)),
            None => certificate::newest(tables)?,
        };
        let obstacle = restore::is_paused(tables, Integration::Certificates)?
            .then_some("orders are paused after a restore; run `scaidrived resume certificates`");
        Ok(Box::new((site, best, obstacle)))
    });
    let (site, best, obstacle) = *read.await?;
    if let Some((name, certificate)) = best.filter(|(_, it)| !acme.served.is(it))
        && let Some(key) = acme.sealer.unseal(SERVER_KEY, &certificate.key).await?
        && let Ok(key) = x509::certified_key(&certificate.chain, &key)
    {
        *acme.served.key.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(key);
        let (fingerprint, expires_at) = (certificate.fingerprint(), certificate.not_after);
        tracing::info!(name, fingerprint, %expires_at, "loaded the HTTPS certificate");
    }
    let is_served = site.certificate.as_ref().is_some_and(|it| acme.served.is(it));
    let problem = problem(&acme.subject, &site, is_served, obstacle, acme.ops.world.wall());
    *acme.served.problem.write().unwrap_or_else(PoisonError::into_inner) = problem;
    Ok(())
}

/// `obstacle` says why no order can be placed.
pub(crate) fn problem(
    CertificateSubject { name, directory }: &CertificateSubject,
    site: &Site,
    is_served: bool,
    obstacle: Option<&str>,
    now: Timestamp,
) -> Option<Problem> {
    let failure = certificate::failure(site, directory);
    let cause = obstacle
        .or(failure.map(|failure| failure.message.as_str()))
        .unwrap_or("no order has finished; the leader needs the same acme settings and public_url");
    let missing = |message: String| Problem::new(ProblemKind::CertificateMissing, message);
    let Some(current) = &site.certificate else {
        return Some(missing(format!("there is no certificate for {name} yet")).because(cause));
    };
    let end = current.not_after;
    if !is_served {
        let cause = "its key cannot be decrypted; set the same secrets.key_file on every node";
        return Some(missing(format!("the certificate for {name} is unusable")).because(cause));
    }
    if end <= now {
        return Some(
            missing(format!("the certificate for {name} expired at {end}")).because(cause),
        );
    }
    let grace = OVERDUE_AFTER.min(current.lifetime() / 10);
    let is_overdue = now.since(certificate::renew_at(current, now)) > grace;
    let message = format!("the certificate for {name}, valid until {end}, was not renewed");
    (failure.is_some() || is_overdue)
        .then(|| Problem::new(ProblemKind::CertificateRenewal, message).because(cause))
}
