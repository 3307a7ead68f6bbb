//! Content rules: patterns in a file's text that warn about or block external links and guests.
//!
//! A version is checked when a link to it is created and when it passes the gate, never ahead of
//! time. No upload, move or new rule therefore leaves a moment in which a file is unchecked. What
//! the rules cannot read waits for OCR, or else for a sharer's confirmation.

mod guests;
mod pattern;
mod unchecked;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use futures_util::future::BoxFuture;
use node_base::{ContentRuleId, Duration, FileId, Sha256, TenantId};
use raft_meta::Refusal;
use raft_meta::command::content_rule::{Create, Update};
use raft_meta::outcome::Invalid;
use raft_meta::query::content_rule;
use raft_meta::query::version::{self, NumberedVersion, VersionSelector};
use raft_meta::table::Rows;
use raft_meta::table::audit::Category;
use raft_meta::table::content_rule::{ContentRule, ContentRules, RuleAction};
use tokio::sync::Semaphore;

use crate::audit::NewEvent;
use crate::call::{Call, Ops};
use crate::error::OpError;
use pattern::Pattern;
pub(crate) use unchecked::RuleVerdict;

/// Files whose text is in memory at a time.
const CHECKS_MAX: usize = 2;
/// Results that a node remembers, and compiled patterns.
const RESULTS_MAX: usize = 20_000;
const PATTERNS_MAX: usize = 200;
/// The time for all rules on one file. A rule that has not finished by then counts as a match.
const CHECK_TIME_MAX: Duration = Duration::from_secs(10);
/// How long a request waits for OCR, and how often it looks for the result.
const OCR_WAIT_MAX: Duration = Duration::from_secs(20);
const OCR_POLL: Duration = Duration::from_millis(200);

/// Why a file may hold text that the rules have not seen. A recording has none, and neither has
/// a photo that shows no print.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unchecked {
    /// OCR is reading its scanned pages.
    Pending,
    /// It has scanned pages, and this node has no OCR.
    Scanned,
    Unreadable,
}

/// The text of a file, as far as it can be read.
#[derive(Debug, Clone, Default)]
pub struct FileText {
    pub text: String,
    /// Whether all of the file is text, and was read without OCR.
    pub is_complete: bool,
    /// A part of it stays unread even after OCR.
    pub has_skipped_part: bool,
    pub unchecked: Option<Unchecked>,
}

/// Extracts text. It must not own an [`Ops`], which owns it.
pub trait TextSource: Send + Sync {
    /// Starts OCR for a file that needs it. Fails only if a later attempt may succeed.
    fn text<'a>(
        &'a self,
        ops: &'a Ops,
        file: (TenantId, FileId),
        version: &'a NumberedVersion,
    ) -> BoxFuture<'a, Result<FileText, OpError>>;

    /// Returns a value that changes when OCR starts or ends on a version, or becomes available.
    fn revision<'a>(
        &'a self,
        ops: &'a Ops,
        file: (TenantId, FileId),
        version: &'a NumberedVersion,
    ) -> BoxFuture<'a, Result<u64, OpError>>;
}

/// A rule that a file matches.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RuleMatch {
    pub id: ContentRuleId,
    pub name: String,
    pub action: RuleAction,
}

/// What the rules make of a version.
#[derive(Debug, Clone, Default)]
pub struct Findings {
    pub matches: Vec<RuleMatch>,
    pub unchecked: Option<Unchecked>,
}

impl Findings {
    /// Returns the first matching rule that keeps the file from outsiders.
    pub fn blocking_rule(&self) -> Option<&RuleMatch> {
        self.matches.iter().find(|found| found.action == RuleAction::BlockExternal)
    }

    fn is_pending(&self) -> bool {
        self.unchecked == Some(Unchecked::Pending) && self.blocking_rule().is_none()
    }
}

pub(crate) struct ContentChecks {
    source: OnceLock<Box<dyn TextSource>>,
    turns: Semaphore,
    /// By a digest of the version, its name, the revision of its text and the rules.
    results: Mutex<BTreeMap<Sha256, Findings>>,
    /// By a digest of the rule.
    patterns: Mutex<BTreeMap<Sha256, Pattern>>,
}

impl Default for ContentChecks {
    fn default() -> Self {
        Self {
            source: OnceLock::new(),
            turns: Semaphore::new(CHECKS_MAX),
            results: Mutex::default(),
            patterns: Mutex::default(),
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn digest(value: &impl serde::Serialize) -> Sha256 {
    node_base::sha256(&postcard::to_allocvec(value).expect("plain data can be encoded"))
}

/// Inserts into a cache. Keys are digests, so the first one is a random choice to evict.
fn remember<T>(cache: &Mutex<BTreeMap<Sha256, T>>, max: usize, key: Sha256, value: T) {
    let mut cache = lock(cache);
    if cache.len() >= max {
        cache.pop_first();
    }
    cache.insert(key, value);
}

impl ContentChecks {
    fn compiled(&self, rule: &ContentRule) -> Result<Pattern, String> {
        let key = digest(&(rule.kind, &rule.pattern, rule.is_case_sensitive));
        if let Some(pattern) = lock(&self.patterns).get(&key) {
            return Ok(pattern.clone());
        }
        let pattern = Pattern::compile(rule.kind, &rule.pattern, rule.is_case_sensitive)?;
        remember(&self.patterns, PATTERNS_MAX, key, pattern.clone());
        Ok(pattern)
    }
}

/// The operations of content rules.
#[derive(Clone, Copy)]
pub struct ContentRuleOps<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn content_rules(&self) -> ContentRuleOps<'_> {
        ContentRuleOps { ops: self }
    }
}

impl ContentRuleOps<'_> {
    /// Sets how this node reads the text of files. Only the first call has an effect.
    pub fn install_text_source(self, source: Box<dyn TextSource>) {
        self.ops.state::<Arc<ContentChecks>>().source.get_or_init(|| source);
    }

    /// Creates a rule.
    ///
    /// # Errors
    /// If the caller is no administrator, or the pattern is invalid or too complex.
    pub async fn create_content_rule(
        self,
        call: &Call,
        row: ContentRule,
    ) -> Result<ContentRuleId, OpError> {
        self.ops.query(call, content_rule::list).await?;
        self.check_pattern(&row).await?;
        self.ops.propose(call, Create { row }).await
    }

    /// Replaces a rule that still has the mark `base`.
    ///
    /// # Errors
    /// As [`Self::create_content_rule`], and if the rule has changed.
    pub async fn update_content_rule(
        self,
        call: &Call,
        (id, base): (ContentRuleId, u64),
        row: ContentRule,
    ) -> Result<(), OpError> {
        self.check_pattern(&row).await?;
        self.ops.propose(call, Update { id, base, row }).await
    }

    async fn check_pattern(self, rule: &ContentRule) -> Result<(), OpError> {
        let (checks, rule) = (Arc::clone(self.ops.state::<Arc<ContentChecks>>()), rule.clone());
        let compiled = self.ops.world.blocking(move || checks.compiled(&rule).map(drop)).await;
        Ok(compiled.map_err(|reason| Refusal::invalid("pattern", Invalid::Rule(reason)))?)
    }

    /// Checks a file's current version, and records the rules that it matches. Finds nothing if
    /// the caller may not read the file. A confirmed version does not count as unchecked.
    ///
    /// # Errors
    /// If the file cannot be checked at the moment.
    pub async fn check_file_for_link(self, call: &Call, file: FileId) -> Result<Findings, OpError> {
        let reader = Call::new(call.actor.clone());
        let found = self.ops.query(&reader, move |tables, viewer| {
            let rules = content_rule::enabled(tables, viewer.tenant())?;
            if rules.is_empty() {
                return Ok(None);
            }
            Ok(Some((rules, version::get(tables, viewer, file, VersionSelector::Current)?)))
        });
        let (rules, numbered) = match found.await {
            Ok(Some(found)) => found,
            Ok(None) | Err(OpError::Refused(_)) => return Ok(Findings::default()),
            Err(error) => return Err(error),
        };
        let key = (call.tenant(), file);
        let findings = Box::pin(self.wait_for_findings(key, &numbered, &rules)).await?;
        self.record_matches(call, (file, &numbered), &findings);
        self.unless_confirmed(key, &numbered, findings).await
    }

    /// Records an audit event for each rule that matches.
    fn record_matches(
        self,
        call: &Call,
        (file, numbered): (FileId, &NumberedVersion),
        findings: &Findings,
    ) {
        let tenant = call.tenant();
        let link = match &call.actor {
            raft_meta::Actor::Link(visitor) => Some(visitor.link),
            _ => None,
        };
        for found in &findings.matches {
            if self.ops.audit().is_first_this_minute(&(
                found.id,
                numbered.version.id,
                call.user(),
                link,
            )) {
                let mut event =
                    NewEvent::warning(Category::Compliance, "content_rule.matched", file)
                        .with("rule_id", found.id)
                        .with("rule", &found.name)
                        .with("action", found.action.name())
                        .with("name", &numbered.file_name);
                // The content of a conflict has no version number.
                if numbered.number > 0 {
                    event = event.with("version", numbered.number);
                }
                self.ops.audit().record_event(tenant, call.actor.clone(), event);
            }
        }
    }

    fn source(&self) -> Result<&dyn TextSource, OpError> {
        let source = self.ops.state::<Arc<ContentChecks>>().source.get();
        Ok(source.ok_or(OpError::unavailable())?.as_ref())
    }

    async fn wait_for_findings(
        self,
        file: (TenantId, FileId),
        numbered: &NumberedVersion,
        rules: &Rows<ContentRules>,
    ) -> Result<Findings, OpError> {
        let (world, source) = (&self.ops.world, self.source()?);
        let end = world.now().after(OCR_WAIT_MAX);
        loop {
            let revision = source.revision(self.ops, file, numbered).await?;
            let findings = Box::pin(self.find_matches(file, numbered, rules)).await?;
            if !findings.is_pending() {
                return Ok(findings);
            }
            loop {
                if world.now() >= end || self.ops.is_stopping() {
                    return Ok(findings);
                }
                world.sleep(OCR_POLL).await;
                if source.revision(self.ops, file, numbered).await? != revision {
                    break;
                }
            }
        }
    }

    async fn find_matches(
        self,
        file: (TenantId, FileId),
        numbered: &NumberedVersion,
        rules: &Rows<ContentRules>,
    ) -> Result<Findings, OpError> {
        let checks = Arc::clone(self.ops.state::<Arc<ContentChecks>>());
        let source = self.source()?;
        let revision = source.revision(self.ops, file, numbered).await?;
        // The name selects the parser.
        let key = digest(&(numbered.version.id, &numbered.file_name, revision, rules));
        let known = || lock(&self.ops.state::<Arc<ContentChecks>>().results).get(&key).cloned();
        if let Some(findings) = known() {
            return Ok(findings);
        }
        let _turn = self.ops.state::<Arc<ContentChecks>>().turns.acquire().await;
        // Another request may have checked the file while this one waited.
        if let Some(findings) = known() {
            return Ok(findings);
        }
        let text = source.text(self.ops, file, numbered).await?;
        let (world, rules) = (self.ops.world.clone(), rules.clone());
        let check = move || {
            let deadline = world.now().after(CHECK_TIME_MAX);
            let is_match = |rule: &ContentRule| {
                let search = |pattern: Pattern| pattern.find(&text.text, || world.now() > deadline);
                (rule.matches_unreadable && !text.is_complete)
                    || checks.compiled(rule).ok().and_then(search).unwrap_or(true)
            };
            let matched = rules.into_iter().filter(|(_, rule)| is_match(rule));
            let matches: Vec<_> = matched
                .map(|((_, id), rule)| RuleMatch { id, name: rule.name, action: rule.action })
                .collect();
            let findings = Findings { matches, unchecked: text.unchecked };
            // OCR can end without a result, and the next check must then start it again.
            if !findings.is_pending() {
                remember(&checks.results, RESULTS_MAX, key, findings.clone());
            }
            findings
        };
        Ok(self.ops.world.blocking(check).await)
    }
}
