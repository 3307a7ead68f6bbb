//! The job that places one order, or continues that of the previous holder.

use std::pin::Pin;
use std::sync::atomic::Ordering;

use api_ops::OpError;
use api_ops::certificate::CertificateSubject;
use api_ops::jobs::{HeldJob, Worker};
use api_ops::meta::command::certificate::{
    CERTIFICATE_JOB, RecordFailure, RecordInterruption, RecordOrder, SetAccountKey,
    StoreCertificate,
};
use api_ops::meta::command::{JobLease, JobReport, LeaseStatus};
use api_ops::meta::query::{certificate, restore};
use api_ops::meta::table::certificate::{Certificate, OrderFailure, PendingOrder, Site};
use api_ops::meta::table::restore::Integration;
use api_ops::meta::{Reader, TableError};
use node_base::{Duration, Timestamp};
use serde_json::json;

use crate::client::{Authorization, Order, Session, Status, encode, is_token};
use crate::error::{OrderError, printable};
use crate::sealing::{ACCOUNT_KEY, SERVER_KEY};
use crate::{Acme, x509};

const ORDER_TIMEOUT: Duration = Duration::from_secs(5 * 60);
/// The pause between two reads of an order doubles from the first to the second of these.
const POLL_MIN: Duration = Duration::from_millis(250);
const POLL_MAX: Duration = Duration::from_secs(10);
/// An order is abandoned after this many attempts, in case the fault is in the order itself.
const ORDER_ATTEMPTS_MAX: u32 = 8;

/// Returns the site if an order is due and allowed.
fn due_site(
    tables: &dyn Reader,
    subject: &CertificateSubject,
    now: Timestamp,
) -> Result<Option<Site>, TableError> {
    let site = certificate::site(tables, &subject.name)?;
    let is_due = certificate::next_order_at(&site, &subject.directory, now) <= now
        && !restore::is_paused(tables, Integration::Certificates)?;
    Ok(is_due.then_some(site))
}

impl Worker for Acme {
    fn kind(&self) -> &'static str {
        CERTIFICATE_JOB
    }

    fn runs_here(&self, is_leader: bool) -> bool {
        is_leader && self.is_listening.load(Ordering::Relaxed) && !self.ops.is_leaving()
    }

    /// The site records the backoff, which the operator can end.
    fn restart_pause(&self) -> Duration {
        Duration::from_secs(1)
    }

    fn is_wanted(&self, tables: &dyn Reader) -> Result<bool, TableError> {
        Ok(due_site(tables, &self.subject, self.ops.world.wall())?.is_some())
    }

    fn step<'a>(
        &'a self,
        job: &'a HeldJob,
    ) -> Pin<Box<dyn Future<Output = Result<LeaseStatus, OpError>> + Send + 'a>> {
        Box::pin(async move {
            let (subject, now) = (self.subject.clone(), self.ops.world.wall());
            let site = self.ops.read_linearizable(move |tables| due_site(tables, &subject, now));
            let Some(site) = site.await? else { return job.report(JobReport::Succeeded).await };
            let (lease, name) = (job.lease, self.subject.name.clone());
            let order = self.ops.world.within(ORDER_TIMEOUT, Box::pin(self.obtain(lease, &site)));
            match order.await.unwrap_or(Err(OrderError::Timeout)) {
                Ok(certificate) => {
                    let certificate = Box::new(certificate);
                    self.ops.propose_as_node(StoreCertificate { lease, name, certificate }).await
                }
                Err(OrderError::Cluster(error)) => Err(error),
                Err(error) => {
                    let now = self.ops.world.wall();
                    let failure = Box::new(failure(&site, &self.subject.directory, &error, now));
                    let is_kept =
                        error.is_transient() && !failure.count.is_multiple_of(ORDER_ATTEMPTS_MAX);
                    let (error, retry_at) = (&failure.message, failure.retry_at);
                    tracing::warn!(name, error, %retry_at, "cannot obtain the HTTPS certificate");
                    if is_kept {
                        self.ops.propose_as_node(RecordInterruption { lease, name, failure }).await
                    } else {
                        self.ops.propose_as_node(RecordFailure { lease, name, failure }).await
                    }
                }
            }
        })
    }
}

pub(crate) fn failure(
    site: &Site,
    directory: &str,
    error: &OrderError,
    at: Timestamp,
) -> OrderFailure {
    let count = certificate::failure(site, directory).map_or(0, |it| it.count).saturating_add(1);
    let wait = certificate::retry_wait(count, site.certificate.as_ref()).max(error.retry_after());
    let (directory, message) = (directory.to_owned(), error.to_string());
    OrderFailure { directory, message, count, at, retry_at: at.after(wait) }
}

/// An order that has been placed, with the private key of its certificate.
struct OpenOrder {
    row: PendingOrder,
    key: Vec<u8>,
    /// Some authorities show a challenge as pending while they validate it.
    has_started_challenge: bool,
}

impl OpenOrder {
    fn new(row: PendingOrder, key: Vec<u8>) -> Self {
        Self { row, key, has_started_challenge: false }
    }
}

impl Acme {
    async fn obtain(&self, lease: JobLease, site: &Site) -> Result<Certificate, OrderError> {
        let key = self.account_key(lease, site).await?;
        let open = Session::open(&self.http, &self.subject.directory, &key, self.email.as_deref());
        let mut session = Box::pin(open).await?;
        if let Some(row) = site.order.clone().filter(|it| it.directory == self.subject.directory)
            && let Some(key) = self.sealer.unseal(SERVER_KEY, &row.key).await?
        {
            tracing::info!(name = self.subject.name, "continuing an interrupted certificate order");
            match Box::pin(self.complete(lease, &mut session, OpenOrder::new(row, key))).await {
                Err(error) if error.is_transient() => return Err(error),
                // The authority may have called the node that stopped, or dropped the order since.
                Err(OrderError::NotValidated { .. } | OrderError::Refused { .. }) => {}
                result => return result,
            }
        }
        let key = x509::new_key()?;
        let current = site.certificate.as_ref().filter(|it| it.directory == self.subject.directory);
        let replaces = current.and_then(|it| x509::renewal_id(&it.chain));
        let row = PendingOrder {
            directory: self.subject.directory.clone(),
            url: Box::pin(session.new_order(&self.subject.name, replaces)).await?,
            key: self.sealer.seal(SERVER_KEY, &key).await?,
            key_authorization: None,
        };
        self.record(lease, &row).await?;
        Box::pin(self.complete(lease, &mut session, OpenOrder::new(row, key))).await
    }

    /// Returns the stored key. One that cannot be decrypted is replaced, as accounts cost nothing.
    async fn account_key(&self, lease: JobLease, site: &Site) -> Result<Vec<u8>, OrderError> {
        if let Some(sealed) = &site.account_key
            && let Some(key) = self.sealer.unseal(ACCOUNT_KEY, sealed).await?
        {
            return Ok(key);
        }
        let (new, name) = (x509::new_key()?, self.subject.name.clone());
        let key = self.sealer.seal(ACCOUNT_KEY, &new).await?;
        self.ops.propose_as_node(SetAccountKey { lease, name, key }).await?;
        Ok(new)
    }

    async fn record(&self, lease: JobLease, row: &PendingOrder) -> Result<(), OpError> {
        let (name, order) = (self.subject.name.clone(), Box::new(row.clone()));
        self.ops.propose_as_node(RecordOrder { lease, name, order }).await.map(drop)
    }

    /// Takes the step that the order's status calls for, until there is a certificate.
    async fn complete(
        &self,
        lease: JobLease,
        session: &mut Session,
        mut open: OpenOrder,
    ) -> Result<Certificate, OrderError> {
        let mut pause = POLL_MIN;
        loop {
            let (order, asked) = session.get::<Order>(&open.row.url).await?;
            match order.status {
                Status::Pending => self.authorize(lease, session, &order, &mut open).await?,
                Status::Ready => {
                    let request = x509::signing_request(&self.subject.name, &open.key)?;
                    session.post(&order.finalize, Some(json!({"csr": encode(request)}))).await?;
                }
                Status::Processing => {}
                Status::Valid => return self.download(session, order, open).await,
                Status::Invalid => {
                    // A failed challenge has the better explanation.
                    self.authorize(lease, session, &order, &mut open).await?;
                    let problem = order.error.unwrap_or_default();
                    return Err(OrderError::Refused { problem, status: None, retry_after: asked });
                }
            }
            self.ops.world.sleep(pause.max(asked.unwrap_or_default()).min(POLL_MAX)).await;
            pause = (pause * 2).min(POLL_MAX);
        }
    }

    /// Publishes the response to the order's challenge, and then asks the authority to fetch it.
    async fn authorize(
        &self,
        lease: JobLease,
        session: &mut Session,
        order: &Order,
        open: &mut OpenOrder,
    ) -> Result<(), OrderError> {
        let [url] = &order.authorizations[..] else {
            return Err(OrderError::unusable("the order must have one authorization"));
        };
        let (authorization, _) = session.get::<Authorization>(url).await?;
        let challenge = authorization.challenges.into_iter().find(|it| it.kind == "http-01");
        match (authorization.status, challenge) {
            (Status::Invalid, challenge) => {
                let problem = challenge.and_then(|it| it.error).unwrap_or_default();
                Err(OrderError::NotValidated { name: self.subject.name.clone(), problem })
            }
            (Status::Pending, None) => Err(OrderError::unusable("it offers no http-01 challenge")),
            (Status::Pending, Some(challenge))
                if challenge.status == Status::Pending && !open.has_started_challenge =>
            {
                if !is_token(&challenge.token) {
                    let token = printable(&challenge.token);
                    return Err(OrderError::Unusable(format!("the token '{token}' is invalid")));
                }
                open.row.key_authorization = Some(session.key_authorization(&challenge.token));
                self.record(lease, &open.row).await?;
                open.has_started_challenge = true;
                session.post(&challenge.url, Some(json!({}))).await.map(drop)
            }
            _ => Ok(()),
        }
    }

    async fn download(
        &self,
        session: &mut Session,
        order: Order,
        open: OpenOrder,
    ) -> Result<Certificate, OrderError> {
        let url = order.certificate.ok_or_else(|| OrderError::unusable("it has no certificate"))?;
        let pem = session.post(&url, None).await?.body;
        let (chain, (not_before, not_after)) =
            x509::check_issued(&pem, &self.subject.name, &open.key)
                .map_err(OrderError::unusable)?;
        let (PendingOrder { directory, key, .. }, obtained_at) = (open.row, self.ops.world.wall());
        Ok(Certificate { directory, chain, key, not_before, not_after, obtained_at })
    }
}
