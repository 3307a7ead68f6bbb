//! Asks the authority whether to renew early, as after a revocation (ARI, RFC 9773).
//!
//! Only the leader asks, and the advice is not replicated: a new leader asks again.

use api_ops::OpError;
use api_ops::loops::LoopMonitor;
use api_ops::meta::query::{certificate, restore};
use api_ops::meta::table::certificate::Certificate;
use api_ops::meta::table::restore::Integration;
use node_base::{Duration, Timestamp, backoff};
use node_world::Instant;

use crate::client::{self, RenewalInfo};
use crate::error::printable;
use crate::{Acme, x509};

const ROUND: Duration = Duration::from_secs(1);
/// The bounds of the time between two checks. The longest is also the default.
const INTERVAL_MIN: Duration = Duration::from_secs(60);
const INTERVAL_MAX: Duration = Duration::from_secs(6 * 3_600);

/// What the authority last said about one certificate.
#[derive(Default)]
struct RenewalAdvice {
    certificate_id: String,
    info: Option<RenewalInfo>,
    check_at: Instant,
    failed_checks: u32,
}

/// Follows the authority's advice until the node stops.
pub(crate) async fn follow(acme: Acme) {
    let monitor = LoopMonitor::new(&acme.ops, "renewal-info");
    let mut advice = RenewalAdvice::default();
    while acme.ops.world.within(ROUND, acme.ops.stopping()).await.is_err() {
        if acme.ops.certificate().is_leader() {
            monitor.report(Box::pin(run_round(&acme, &mut advice)).await);
        }
    }
}

async fn run_round(acme: &Acme, advice: &mut RenewalAdvice) -> Result<(), OpError> {
    let (subject, now) = (acme.subject.clone(), acme.ops.world.wall());
    let read = acme.ops.read_local(move |tables| {
        let site = certificate::site(tables, &subject.name)?;
        // A request during a renewal would end the wait after its failure.
        let is_idle = certificate::failure(&site, &subject.directory).is_none()
            && certificate::next_order_at(&site, &subject.directory, now) > now
            && !restore::is_paused(tables, Integration::Certificates)?;
        Ok(site.certificate.filter(|it| is_idle && now < it.not_after))
    });
    let Some(current) = read.await? else { return Ok(()) };
    let Some(certificate_id) = x509::renewal_id(&current.chain) else { return Ok(()) };
    if advice.certificate_id != certificate_id {
        *advice = RenewalAdvice { certificate_id, ..RenewalAdvice::default() };
    }
    if acme.ops.world.now() >= advice.check_at {
        // The certificate may be replaced meanwhile, so the next round acts on the result.
        Box::pin(check(acme, advice)).await;
    } else if let Some(info) = &advice.info
        && advised_time(&current, info.window) <= now
    {
        acme.ops.certificate().request_renewal(&acme.subject).await?;
        let explanation = info.explanation_url.as_deref().map(printable).unwrap_or_default();
        tracing::info!(explanation, "the authority asks for a renewal of the HTTPS certificate");
    }
    Ok(())
}

async fn check(acme: &Acme, advice: &mut RenewalAdvice) {
    let id = &advice.certificate_id;
    let result = client::renewal_info(&acme.http, &acme.subject.directory, id).await;
    let wait = match result {
        Ok(info) => {
            (advice.info, advice.failed_checks) = (info, 0);
            advice.info.as_ref().and_then(|info| info.retry_after)
        }
        Err(error) => {
            tracing::warn!(%error, "cannot ask when to renew the HTTPS certificate");
            let wait = backoff::delay(INTERVAL_MIN, advice.failed_checks, INTERVAL_MAX);
            advice.failed_checks = advice.failed_checks.saturating_add(1);
            error.is_transient().then_some(wait.max(error.retry_after()))
        }
    };
    let wait = wait.unwrap_or(INTERVAL_MAX).clamp(INTERVAL_MIN, INTERVAL_MAX);
    advice.check_at = acme.ops.world.now().after(wait);
}

/// Picks a time in the window that differs between certificates, but not between nodes.
pub(crate) fn advised_time(
    current: &Certificate,
    (start, end): (Timestamp, Timestamp),
) -> Timestamp {
    let position = node_base::sha256(current.fingerprint().as_bytes()).0[0];
    let chosen = start.after(end.since(start) / 256 * u32::from(position));
    // With a wrong clock on either side, every new certificate would be due at once.
    chosen.max(current.obtained_at.after(current.lifetime() / 100))
}
