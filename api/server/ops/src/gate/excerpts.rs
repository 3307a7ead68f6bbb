//! The gate for search results, whose text comes from the index and not from an opened file.

use std::collections::BTreeSet;

use node_base::{FileId, TenantId};
use node_world::Instant;
use raft::Consistency;
use raft_meta::query::antivirus::ScanState;
use raft_meta::query::content_rule;
use raft_meta::query::version::NumberedVersion;
use raft_meta::table::content_rule::RuleAction;
use raft_meta::table::item::{Body, ItemId, Items, Versions};
use raft_meta::{Reader, TableError, table};

use super::Candidate;
use crate::call::{Call, Ops};
use crate::content_rules::RuleVerdict;
use crate::error::OpError;

impl Ops {
    /// Returns those of the caller's search results whose text the caller must not get. A file that
    /// cannot be checked is among them. This waits for no scan and no save.
    ///
    /// # Errors
    /// If the caller is rejected, or the metadata cannot be read.
    pub async fn withheld_files(
        &self,
        call: &Call,
        files: BTreeSet<FileId>,
    ) -> Result<BTreeSet<FileId>, OpError> {
        let reader = Call { consistency: Consistency::Stale, ..Call::new(call.actor.clone()) };
        let found = self.query(&reader, move |tables, viewer| {
            let tenant = viewer.tenant();
            let has_rules = viewer.is_guest() && has_blocking_rules(tables, tenant)?;
            let (mut withheld, mut unchecked) = (BTreeSet::new(), Vec::new());
            for file in files {
                let Some(numbered) = current_version(tables, tenant, file)? else {
                    withheld.insert(file);
                    continue;
                };
                let candidate = Candidate::of_version(tables, viewer, file, numbered)?;
                if candidate.scan.as_ref().is_some_and(|state| state.is_withheld)
                    || candidate.held_until.is_some()
                {
                    withheld.insert(file);
                } else if has_rules {
                    unchecked.push((file, candidate.numbered));
                }
            }
            Ok((withheld, unchecked))
        });
        let (mut withheld, unchecked) = found.await?;
        for (file, numbered) in unchecked {
            let verdict = Box::pin(self.content_rules().judge(call, (file, &numbered), false));
            if !matches!(verdict.await, Ok(RuleVerdict::Allowed)) {
                withheld.insert(file);
            }
        }
        Ok(withheld)
    }

    /// Waits until `end` for the verdicts without which a search must leave out the text of these
    /// files, and returns the files that still lack one. The file `urgent` is scanned first.
    ///
    /// # Errors
    /// If the caller is rejected, the metadata cannot be read, or the node stops.
    pub async fn wait_for_verdicts(
        &self,
        call: &Call,
        files: BTreeSet<FileId>,
        urgent: Option<FileId>,
        end: Instant,
    ) -> Result<Vec<FileId>, OpError> {
        let reader = Call { consistency: Consistency::Stale, ..Call::new(call.actor.clone()) };
        let found = self.query(&reader, move |tables, viewer| {
            let mut candidates = Vec::new();
            for file in files {
                if let Some(numbered) = current_version(tables, viewer.tenant(), file)? {
                    let candidate = Candidate::of_version(tables, viewer, file, numbered)?;
                    if candidate.scan.as_ref().is_some_and(needs_verdict) {
                        candidates.push(*candidate);
                    }
                }
            }
            Ok(candidates)
        });
        let (gate, candidates) = (self.gate(call), found.await?);
        let requested = Vec::from_iter(candidates.iter().find(|it| Some(it.file) == urgent));
        Box::pin(gate.request_scans(requested)).await;
        let mut pending = Vec::new();
        for candidate in &candidates {
            let state = Box::pin(gate.wait_for_verdict(candidate, end, None)).await?;
            if state.as_ref().is_some_and(needs_verdict) {
                pending.push(candidate.file);
            }
        }
        Ok(pending)
    }
}

const fn needs_verdict(state: &ScanState) -> bool {
    state.is_withheld && state.is_due()
}

fn has_blocking_rules(tables: &dyn Reader, tenant: TenantId) -> Result<bool, TableError> {
    let rules = content_rule::enabled(tables, tenant)?;
    Ok(rules.iter().any(|(_, rule)| rule.action == RuleAction::BlockExternal))
}

/// The search has checked permissions. Checking them again would record an administrator's override
/// for every result.
fn current_version(
    tables: &dyn Reader,
    tenant: TenantId,
    file: FileId,
) -> Result<Option<NumberedVersion>, TableError> {
    let Some(item) = table::get::<Items>(tables, &(tenant, ItemId::File(file)))? else {
        return Ok(None);
    };
    let Body::File(body) = &item.body else { return Ok(None) };
    let (number, file_name) = (body.version, item.name.as_str().to_owned());
    let version = table::get::<Versions>(tables, &(tenant, file, number))?;
    Ok(version.map(|version| NumberedVersion { number, version, file_name }))
}
