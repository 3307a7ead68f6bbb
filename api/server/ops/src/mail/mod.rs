//! Outgoing e-mail: the interface to SMTP, and the operations on the replicated queue.
//!
//! The binary supplies a [`MailTransport`]. A node that has one registers as a sender, which makes
//! mail "configured" for the whole cluster. Without such a node, the leader sends through the
//! server that an administrator has stored.

mod account_text;
mod delivery;
mod html;
mod letter;
mod link_text;
mod notice_text;
mod server;
mod text;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use node_base::{Duration, Timestamp, backoff};
use node_world::{BoxFuture, Instant};
use raft_meta::command::mail::SetSender;
use raft_meta::query::mail;
use raft_meta::table::mail::MailTotals;

use crate::call::Ops;
use crate::error::OpError;
use crate::loops::LoopMonitor;
use crate::problems::{Problem, ProblemKind};

pub(crate) use delivery::MailWorker;
pub use notice_text::{explain_infected, explain_kept_back};
pub use raft_meta::mail_server::{MailServer, OAuthClient, SmtpAccount, SmtpSecurity};
pub use server::{InvalidMailField, MailSecrets, MailSetup, ServerStatus};

/// The interval at which a node checks its own registration and the leader's.
const ROUND: Duration = Duration::from_secs(1);
/// No server says when its quota has room again, so the queue's pause doubles between these.
const QUOTA_PAUSE_MIN: Duration = Duration::from_secs(1);
const QUOTA_PAUSE_MAX: Duration = Duration::from_secs(5 * 60);

/// A message, ready to send.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OutgoingMail {
    pub to: String,
    pub subject: String,
    pub body: String,
    /// The same content as the plain text in `body`.
    pub html: Option<String>,
    /// The media type and bytes of the image that `html` names as `cid:logo@scaidrive`.
    pub logo: Option<(String, Vec<u8>)>,
    /// Replaces the display name of the configured sender.
    pub from_name: Option<String>,
    pub reply_to: Option<String>,
    /// The same in every attempt.
    pub id: u128,
    pub date: Timestamp,
    /// The URL at which one POST turns this kind of message off (RFC 8058).
    pub unsubscribe_url: Option<String>,
}

/// Why a message was not delivered.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{reason}")]
pub struct DeliveryError {
    pub reason: String,
    pub kind: DeliveryErrorKind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DeliveryErrorKind {
    /// This message can never be delivered, whatever the operator changes.
    Permanent,
    Temporary,
    /// The sender's quota is spent, so every other message would fail too.
    Quota,
}

/// Hands messages to a mail server.
pub trait MailTransport: Send + Sync {
    /// Makes one attempt, which ends within a timeout.
    fn send(&self, mail: OutgoingMail) -> BoxFuture<Result<(), DeliveryError>>;
}

/// What a node needs to send mail.
pub struct Mailer {
    pub transport: Arc<dyn MailTransport>,
    /// The URL that messages send people to.
    pub public_url: String,
}

#[derive(Default)]
pub(crate) struct MailState {
    /// Unset until the binary has said whether this node sends mail.
    mailer: OnceLock<Option<Arc<Mailer>>>,
    /// Unset in a program that cannot connect to a stored server.
    setup: OnceLock<MailSetup>,
    uses_stored_server: AtomicBool,
    /// Kept between messages, because a transport caches its access token.
    stored_mailer: Mutex<Option<(MailServer, Arc<Mailer>)>>,
    /// Whether the leader has no mail settings, so that this node must run the job.
    replaces_leader: AtomicBool,
    /// This node's last temporary failure, and how many messages the cluster had sent by then.
    failure: Mutex<Option<(DeliveryError, u64)>>,
    /// Set from a refusal for the quota until this node sends a message. It is not replicated: the
    /// next sender learns of the quota from its first attempt.
    quota_pause: Mutex<Option<QuotaPause>>,
}

#[derive(Clone, Copy)]
struct QuotaPause {
    until: Instant,
    length: Duration,
}

/// The operations of mail.
#[derive(Clone, Copy)]
pub struct MailOps<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn mail(&self) -> MailOps<'_> {
        MailOps { ops: self }
    }
}

impl<'a> MailOps<'a> {
    /// Sets whether and how this node sends mail. Only the first call has an effect.
    pub async fn configure_mail(self, mailer: Option<Mailer>) {
        self.ops.state::<MailState>().mailer.get_or_init(|| mailer.map(Arc::new));
        register(self.ops).await;
    }

    /// Returns the cluster's totals, as far as this node has applied the log.
    ///
    /// # Errors
    /// If the metadata cannot be read.
    pub async fn mail_totals(self) -> Result<MailTotals, OpError> {
        self.ops.read_local(mail::totals).await
    }

    /// Returns this node's last failure until any node sends a message. An empty queue proves
    /// nothing, because undelivered messages expire.
    pub(crate) async fn delivery_problem(self) -> Option<Problem> {
        let (error, sent) = self.failure().clone()?;
        let totals = self.mail_totals().await.ok().filter(|totals| totals.sent == sent)?;
        let message = if error.kind == DeliveryErrorKind::Quota {
            format!(
                "mail is delayed until the sender's quota has room ({} queued)",
                totals.queued()
            )
        } else {
            "mail cannot be sent".to_owned()
        };
        Some(Problem::new(ProblemKind::MailFailing, message).because(error))
    }

    fn pause_for_quota(self) {
        let (now, mut pause) = (self.ops.world.now(), self.quota_pause());
        let length = match *pause {
            None => QUOTA_PAUSE_MIN,
            Some(current) if now < current.until => return,
            Some(ended) => backoff::next(ended.length, QUOTA_PAUSE_MAX),
        };
        *pause = Some(QuotaPause { until: now.after(length), length });
    }

    fn quota_pause(self) -> MutexGuard<'a, Option<QuotaPause>> {
        self.ops.state::<MailState>().quota_pause.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn failure(self) -> MutexGuard<'a, Option<(DeliveryError, u64)>> {
        self.ops.state::<MailState>().failure.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the mailer of this node's own settings.
    fn own_mailer(self) -> Option<&'a Arc<Mailer>> {
        self.ops.state::<MailState>().mailer.get()?.as_ref()
    }
}

/// Keeps this node's registration current: it has to wait for a quorum.
pub(crate) async fn run(ops: Ops) {
    loop {
        ops.world.sleep(ROUND).await;
        register(&ops).await;
    }
}

async fn register(ops: &Ops) {
    let Some(is_configured) = ops.state::<MailState>().mailer.get().map(Option::is_some) else {
        return;
    };
    let (node, leader) = (ops.node, ops.raft.status().leader);
    let update = async {
        let read = ops.read_local(move |tables| {
            let is_due = mail::is_sender(tables, node)? != is_configured;
            let leader_sends = leader.map(|leader| mail::is_sender(tables, leader)).transpose()?;
            Ok((is_due, leader_sends))
        });
        let (is_due, leader_sends) = read.await?;
        if !is_configured {
            ops.mail().refresh_stored_server().await?;
        }
        ops.state::<MailState>()
            .replaces_leader
            .store(leader_sends == Some(false), Ordering::Relaxed);
        if is_due { ops.propose_as_node(SetSender { is_configured }).await } else { Ok(()) }
    };
    LoopMonitor::new(ops, "mail-settings").report(update.await);
}
