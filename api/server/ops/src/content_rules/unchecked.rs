//! Decides what outsiders get, and lists the files that wait for a sharer's confirmation.

use node_base::{Duration, FileId, TenantId};
use raft_meta::command::content_rule::ReportUnchecked;
use raft_meta::query::content_rule::{self, SharedFile};
use raft_meta::query::version::NumberedVersion;
use raft_meta::table::acl::Target;
use raft_meta::table::content_rule::RuleAction;

use super::{ContentRuleOps, Findings, Unchecked};
use crate::call::{Call, Ops};
use crate::error::{OpError, Withheld};

/// The time after which a search for unchecked files starts on no further file.
const LIST_TIME_MAX: Duration = Duration::from_secs(10);

/// Whether an outsider gets a version.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum RuleVerdict {
    Allowed,
    Blocked,
    Withheld(Withheld),
}

impl ContentRuleOps<'_> {
    /// Decides whether an outsider gets a version. If the outsider `has_asked` for it, this waits
    /// for OCR, records the rules that match, and tells the sharer about an unchecked file.
    pub(crate) async fn judge(
        self,
        call: &Call,
        (file, numbered): (FileId, &NumberedVersion),
        has_asked: bool,
    ) -> Result<RuleVerdict, OpError> {
        let tenant = call.tenant();
        let rules =
            self.ops.read_local(move |tables| content_rule::enabled(tables, tenant)).await?;
        if rules.is_empty() {
            return Ok(RuleVerdict::Allowed);
        }
        let can_block = rules.iter().any(|(_, rule)| rule.action == RuleAction::BlockExternal);
        let key = (tenant, file);
        let findings = match has_asked && can_block {
            true => Box::pin(self.wait_for_findings(key, numbered, &rules)).await?,
            false => Box::pin(self.find_matches(key, numbered, &rules)).await?,
        };
        if has_asked {
            self.record_matches(call, (file, numbered), &findings);
        }
        if findings.blocking_rule().is_some() {
            return Ok(RuleVerdict::Blocked);
        }
        Ok(match self.unless_confirmed(key, numbered, findings).await?.unchecked {
            Some(Unchecked::Pending) if can_block => RuleVerdict::Withheld(Withheld::CheckPending),
            Some(_) if can_block => {
                if has_asked && let Err(error) = Box::pin(tell_sharer(self.ops, call, file)).await {
                    tracing::debug!(%error, "cannot tell a sharer about an unchecked file");
                }
                RuleVerdict::Withheld(Withheld::Unchecked)
            }
            _ => RuleVerdict::Allowed,
        })
    }

    /// Applies a sharer's confirmation. It does not end the wait for OCR, which may find a match.
    pub(super) async fn unless_confirmed(
        self,
        file: (TenantId, FileId),
        numbered: &NumberedVersion,
        mut findings: Findings,
    ) -> Result<Findings, OpError> {
        let version = numbered.version.id;
        if matches!(findings.unchecked, Some(Unchecked::Scanned | Unchecked::Unreadable))
            && self.ops.read_local(move |t| content_rule::is_confirmed(t, file, version)).await?
        {
            findings.unchecked = None;
        }
        Ok(findings)
    }

    /// Returns the unconfirmed files at or below a target that the rules could not check, and
    /// whether all files were examined. A file that a rule blocks is left out.
    ///
    /// # Errors
    /// If the caller is a guest or does not see the target, or a file cannot be checked now.
    pub async fn unchecked_files(
        self,
        call: &Call,
        target: Target,
    ) -> Result<(Vec<(SharedFile, Unchecked)>, bool), OpError> {
        let found = self.ops.query(call, move |tables, viewer| {
            let (files, is_complete) = content_rule::shared_files(tables, viewer, target)?;
            Ok((content_rule::enabled(tables, viewer.tenant())?, files, is_complete))
        });
        let (rules, files, is_complete) = found.await?;
        let (end, mut unchecked) = (self.ops.world.now().after(LIST_TIME_MAX), Vec::new());
        for file in files {
            if self.ops.world.now() >= end {
                return Ok((unchecked, false));
            }
            let key = (call.tenant(), file.id);
            let findings = match Box::pin(self.find_matches(key, &file.numbered, &rules)).await {
                Ok(findings) => findings,
                // The file has been deleted meanwhile.
                Err(OpError::Refused(_)) => continue,
                Err(error) => return Err(error),
            };
            let cause = findings.unchecked.filter(|_| findings.blocking_rule().is_none());
            unchecked.extend(cause.map(|cause| (file, cause)));
        }
        Ok((unchecked, is_complete))
    }
}

/// Commits nothing if the sharer knows already, so that an outsider cannot flood the log.
async fn tell_sharer(ops: &Ops, call: &Call, file: FileId) -> Result<(), OpError> {
    let outsider = Call::new(call.actor.clone());
    let untold = ops.query(&outsider, move |tables, viewer| {
        let Some((sharer, target)) = content_rule::sharer_to_tell(tables, viewer, file)? else {
            return Ok(None);
        };
        let tenant = viewer.tenant();
        let is_known = content_rule::is_reported(tables, viewer.now(), (tenant, sharer), target)?;
        Ok((!is_known).then_some(ReportUnchecked { tenant, sharer, target }))
    });
    match untold.await? {
        Some(report) if ops.audit().is_first_this_minute(&(report.sharer, report.target)) => {
            ops.propose_as_node(report).await
        }
        _ => Ok(()),
    }
}
