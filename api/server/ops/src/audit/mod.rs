//! The audit log: recording what no command records, exporting, and verifying the hash chain.

mod buffer;
mod previews;

use futures_util::stream::{self, BoxStream, StreamExt};
use node_base::{ConflictId, FileId, Sha256, TenantId, UserId};
use raft::Consistency;
use raft_meta::access::Viewer;
use raft_meta::command::audit::{BufferedEvent, ClientInfo, NoteSignIn, Origin};
use raft_meta::query::audit_log::{self, EventFilter, Verified};
use raft_meta::query::page::Page;
use raft_meta::query::version::NumberedVersion;
use raft_meta::table::audit::{AuditPolicies, AuditPolicy, Category, Chain, Event, Severity};
use raft_meta::table::people::AdminRole;
use raft_meta::{Actor, Refusal, Scope, table};

use crate::call::{Call, Ops};
use crate::error::OpError;

pub(crate) use buffer::{AuditBuffer, run};
use previews::OpenPreviews;

/// Events that one read of an export or a verification covers.
const PAGE_EVENTS: u64 = 1_000;
/// Pages that one call verifies, so that a request ends in seconds.
const VERIFIED_PAGES_MAX: usize = 200;

/// The form in which a file's content was read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReadKind {
    Download,
    /// Shown in a browser, rendered as an image, or returned as text.
    Preview,
    /// A later range or page of a preview.
    PreviewContinued,
    /// Part of a listing, and like a listing not recorded.
    Thumbnail,
}

/// An event for [`AuditOps::record_event`].
#[derive(Debug, Clone)]
pub struct NewEvent {
    pub category: Category,
    pub severity: Severity,
    pub action: &'static str,
    pub resource: String,
    pub payload: Vec<(&'static str, String)>,
}

impl NewEvent {
    pub fn info(category: Category, action: &'static str, resource: impl ToString) -> Self {
        let (resource, payload) = (resource.to_string(), Vec::new());
        Self { category, severity: Severity::Info, action, resource, payload }
    }

    pub fn warning(category: Category, action: &'static str, resource: impl ToString) -> Self {
        Self { severity: Severity::Warning, ..Self::info(category, action, resource) }
    }

    #[must_use]
    pub fn with(mut self, name: &'static str, value: impl ToString) -> Self {
        self.payload.push((name, value.to_string()));
        self
    }
}

/// The result of verifying a stretch of a tenant's chain.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ChainReport {
    /// The number of the event before the first one that was checked.
    pub after: u64,
    /// The last event that was found intact.
    pub last: Chain,
    /// The first event that is missing or altered.
    pub broken: Option<u64>,
    /// Whether unchecked events follow `last`.
    pub has_more: bool,
}

/// Pages of events with their numbers, oldest first. A page may be empty.
pub type EventPages = BoxStream<'static, Result<Vec<(u64, Event)>, OpError>>;

fn digest(subject: &impl serde::Serialize) -> Sha256 {
    node_base::sha256(&postcard::to_allocvec(subject).expect("a subject is plain data"))
}

fn administered(viewer: &Viewer) -> Result<TenantId, Refusal> {
    viewer.require_role(Scope::TenantAdmin, AdminRole::TenantAdmin)?;
    Ok(viewer.tenant())
}

/// The operations of the audit log.
#[derive(Clone, Copy)]
pub struct AuditOps<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn audit(&self) -> AuditOps<'_> {
        AuditOps { ops: self }
    }
}

impl AuditOps<'_> {
    /// Buffers an event and returns at once. This node commits it within about a second.
    pub fn record_event(self, tenant: TenantId, origin: impl Into<Origin>, event: NewEvent) {
        let NewEvent { category, severity, action, resource, payload } = event;
        let payload = payload.into_iter().map(|(name, value)| (name.to_owned(), value));
        self.ops.state::<AuditBuffer>().push(BufferedEvent {
            tenant,
            occurred_at: self.ops.world.wall(),
            category,
            severity,
            action: action.to_owned(),
            origin: origin.into(),
            resource: Some(resource),
            payload: payload.collect(),
        });
    }

    /// Returns true once a minute for each `subject`, so that a flood is recorded as one event.
    pub fn is_first_this_minute(self, subject: &impl serde::Serialize) -> bool {
        self.ops.state::<AuditBuffer>().is_first(digest(subject), self.ops.world.wall())
    }

    /// Records that an actor has read a version. Every complete download is an event of its own.
    /// Downloaded ranges of a version count once a minute, and a preview once per opening.
    pub fn record_read(
        self,
        actor: &Actor,
        (file, numbered): (FileId, &NumberedVersion),
        kind: ReadKind,
        is_partial: bool,
    ) {
        self.record_content_read(actor, (file, numbered, None), kind, is_partial);
    }

    /// Like [`Self::record_read`]. Content that a conflict holds has no version number.
    pub(crate) fn record_content_read(
        self,
        actor: &Actor,
        (file, numbered, conflict): (FileId, &NumberedVersion, Option<ConflictId>),
        kind: ReadKind,
        is_partial: bool,
    ) {
        let version = &numbered.version;
        let action = if kind == ReadKind::Download { "file.downloaded" } else { "file.previewed" };
        let subject = (actor, action, version.id);
        let is_new = match kind {
            ReadKind::Download => !is_partial || self.is_first_this_minute(&subject),
            ReadKind::Preview | ReadKind::PreviewContinued => {
                let (previews, now) = (self.ops.state::<OpenPreviews>(), self.ops.world.wall());
                previews.is_new(digest(&subject), kind == ReadKind::PreviewContinued, now)
            }
            ReadKind::Thumbnail => false,
        };
        if !is_new {
            return;
        }
        let (key, value) = match conflict {
            Some(conflict) => ("conflict", conflict.to_string()),
            None => ("version", numbered.number.to_string()),
        };
        let mut event = NewEvent::info(Category::FileAccess, action, file)
            .with("name", &numbered.file_name)
            .with(key, value)
            .with("size", version.size);
        if is_partial {
            event = event.with("partial", true);
        }
        if let Actor::Link(visitor) = actor {
            event.payload.extend(visitor.email.clone().map(|email| ("email", email)));
        }
        self.record_event(actor.tenant(), actor.clone(), event);
    }

    /// Records that a rate limit has refused an actor, once a minute.
    pub(crate) fn record_rate_limit(self, actor: &Actor, error: &OpError) {
        let OpError::RateLimited(status) = error else { return };
        let action = "request.throttled";
        if self.is_first_this_minute(&(action, actor.tenant(), actor.user())) {
            let event = NewEvent::warning(Category::Security, action, actor.user())
                .with("dimension", status.dimension)
                .with("limit", status.limit);
            self.record_event(actor.tenant(), actor.clone(), event);
        }
    }

    /// Commits an attempt to sign in with a password.
    ///
    /// # Errors
    /// If the user is throttled, suspended or gone, or the command cannot be committed.
    pub async fn note_sign_in(
        self,
        (tenant, user): (TenantId, UserId),
        succeeded: bool,
        client: ClientInfo,
    ) -> Result<(), OpError> {
        self.ops.propose_as_node(NoteSignIn { tenant, user, succeeded, client }).await
    }

    /// Checks that the caller may read the log, and commits what this node has buffered.
    async fn open_audit_log(self, call: &Call) -> Result<TenantId, OpError> {
        let tenant = self.ops.query(call, |_, viewer| Ok(administered(viewer)?)).await?;
        if call.consistency == Consistency::Linearizable {
            Box::pin(self.flush_audit_events()).await?;
        }
        Ok(tenant)
    }

    /// Returns a page of the tenant's events, newest first.
    ///
    /// # Errors
    /// If the caller is no administrator.
    pub async fn audit_events(
        self,
        call: &Call,
        filter: EventFilter,
        (offset, limit): (u64, u32),
    ) -> Result<Page<(u64, Event)>, OpError> {
        self.open_audit_log(call).await?;
        self.ops
            .query(call, move |tables, viewer| {
                Ok(audit_log::events(tables, administered(viewer)?, &filter, offset, limit)?)
            })
            .await
    }

    /// Streams the events that exist now and pass the filter. The export is itself recorded.
    ///
    /// # Errors
    /// If the caller is no administrator. The stream fails if it stops being one.
    pub async fn export_audit_events(
        self,
        call: &Call,
        filter: EventFilter,
    ) -> Result<EventPages, OpError> {
        let tenant = self.open_audit_log(call).await?;
        let (from, to, after) = (filter.from, filter.to, filter.after);
        let range = self.ops.query(call, move |tables, _| {
            let (from, to) =
                if audit_log::is_in_time_order(tables)? { (from, to) } else { (None, None) };
            let before = |time| audit_log::last_before(tables, tenant, time);
            let first = from.map_or(Ok(audit_log::start(tables, tenant)?.count), before)?;
            let last = to.map_or(Ok(audit_log::head(tables, tenant)?.count), before)?;
            Ok((first.max(after), last))
        });
        let (after, last) = range.await?;
        let event = NewEvent::info(Category::Compliance, "audit.exported", tenant);
        self.record_event(tenant, call.actor.clone(), event.with("last_number", last));
        // The query above has brought this replica up to date.
        let call = Call { consistency: Consistency::Stale, ..Call::new(call.actor.clone()) };
        let ops = self.ops.clone();
        let pages = stream::iter((after..last).step_by(PAGE_EVENTS as usize)).then(move |after| {
            let (ops, call, filter) = (ops.clone(), call.clone(), filter.clone());
            let numbers = after + 1..=last.min(after + PAGE_EVENTS);
            async move {
                ops.query(&call, move |tables, viewer| {
                    Ok(audit_log::select(tables, administered(viewer)?, &filter, numbers)?)
                })
                .await
            }
        });
        Ok(pages.boxed())
    }

    /// Recomputes the chain in this node's replica, from the oldest event or from a known one.
    ///
    /// # Errors
    /// If the caller is no administrator.
    pub async fn verify_audit_log(
        self,
        call: &Call,
        known: Option<(u64, Sha256)>,
    ) -> Result<ChainReport, OpError> {
        let tenant = self.open_audit_log(call).await?;
        let start = self.ops.query(call, move |tables, _| Ok(audit_log::start(tables, tenant)?));
        let start = start.await?;
        let last = known.map_or(start, |(count, hash)| Chain { count, head: hash.0 });
        if last.count < start.count {
            let rule = format!("has expired; the oldest event has the number {}", start.count + 1);
            return Err(Refusal::invalid("number", raft_meta::outcome::Invalid::Rule(rule)).into());
        }
        let mut report = ChainReport { after: last.count, last, broken: None, has_more: true };
        for _ in 0..VERIFIED_PAGES_MAX {
            let Chain { count, head } = report.last;
            let page = self.ops.read_local(move |tables| {
                let verified = audit_log::verify(tables, tenant, count, head, PAGE_EVENTS as usize);
                Ok((verified?, audit_log::head(tables, tenant)?))
            });
            match page.await? {
                (Verified::Upto { number, head }, _) => report.last = Chain { count: number, head },
                (Verified::Intact { .. }, last) => {
                    return Ok(ChainReport { last, has_more: false, ..report });
                }
                (Verified::Broken { number }, _) => {
                    return Ok(ChainReport { broken: Some(number), has_more: false, ..report });
                }
            }
        }
        Ok(report)
    }

    /// Returns the tenant's audit settings and their [mark](table::mark).
    ///
    /// # Errors
    /// If the caller is no administrator.
    pub async fn audit_policy(self, call: &Call) -> Result<(AuditPolicy, u64), OpError> {
        self.ops
            .query(call, |tables, viewer| {
                let policy = audit_log::policy(tables, administered(viewer)?)?;
                Ok((policy, table::etag::<AuditPolicies>(&policy)?))
            })
            .await
    }
}
