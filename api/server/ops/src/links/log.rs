//! Batches the access log entries of requests that commit nothing themselves, so that a flood of
//! refusals costs each node one command a second.

use node_base::{Duration, LinkId, TenantId};
use raft_meta::Refusal;
use raft_meta::command::link::Log;
use raft_meta::table::link::Access;

use super::{LinkOps, lock};
use crate::error::{OpError, Withheld};
use crate::links::LinkRuntime;

const FLUSH_DELAY: Duration = Duration::from_secs(1);
/// Entries with all details in one batch, per link and in all. Further requests are only counted,
/// by link, action and result, in up to `ENTRIES_MAX` entries.
const LINK_DETAILED_MAX: usize = 100;
const DETAILED_MAX: usize = 400;
const ENTRIES_MAX: usize = 1_000;

#[derive(Debug, Default)]
pub(super) struct LogBuffer {
    entries: Vec<(TenantId, LinkId, Access)>,
    is_flush_scheduled: bool,
}

impl LogBuffer {
    fn push(&mut self, tenant: TenantId, link: LinkId, access: Access) {
        if self.merge(link, &access) {
            return;
        }
        let of_link = self.entries.iter().filter(|entry| entry.1 == link).count();
        if of_link < LINK_DETAILED_MAX && self.entries.len() < DETAILED_MAX {
            return self.entries.push((tenant, link, access));
        }
        let summary = Access { ip: None, user_agent: None, email: None, path: None, ..access };
        if !self.merge(link, &summary) && self.entries.len() < ENTRIES_MAX {
            self.entries.push((tenant, link, summary));
        }
    }

    /// Adds a request to the entry of an equal one, if there is one.
    fn merge(&mut self, link: LinkId, new: &Access) -> bool {
        let same = self.entries.iter_mut().find(|(_, other, old)| {
            (*other, old.action, &old.result, &old.ip) == (link, new.action, &new.result, &new.ip)
                && (&old.path, &old.email, &old.user_agent)
                    == (&new.path, &new.email, &new.user_agent)
        });
        same.map(|(_, _, old)| old.count = old.count.saturating_add(1)).is_some()
    }
}

/// Returns the result that the access log shows for an error.
pub(super) fn result_name(error: &OpError) -> &'static str {
    match error {
        OpError::Refused(Refusal::Link(refusal)) => refusal.name(),
        OpError::Refused(Refusal::Throttled { .. }) => "throttled",
        OpError::Refused(Refusal::NotFound(_) | Refusal::Trashed) => "not_found",
        OpError::Refused(Refusal::Invalid { .. }) => "invalid",
        OpError::Refused(Refusal::FileTooLarge { .. }) => "too_large",
        OpError::Refused(Refusal::QuotaExceeded { .. }) => "quota_exceeded",
        OpError::Refused(Refusal::BudgetExceeded { .. }) => "budget_exceeded",
        OpError::Withheld(Withheld::Infected { .. }) => "infected",
        OpError::Withheld(Withheld::Unchecked | Withheld::CheckPending) => "not_checked",
        OpError::Withheld(_) => "not_scanned",
        _ => "failed",
    }
}

impl LinkOps<'_> {
    pub(super) fn log_link_access(self, tenant: TenantId, link: LinkId, access: Access) {
        let mut buffer = lock(&self.ops.state::<LinkRuntime>().log);
        buffer.push(tenant, link, access);
        if std::mem::replace(&mut buffer.is_flush_scheduled, true) {
            return;
        }
        let ops = self.ops.clone();
        drop(self.ops.world.spawn(async move {
            // A stopping node flushes at once.
            let _ = ops.world.within(FLUSH_DELAY, ops.stopping()).await;
            lock(&ops.state::<LinkRuntime>().log).is_flush_scheduled = false;
            ops.links().flush_link_log().await;
        }));
    }

    /// Commits the access log entries that this node has buffered.
    pub async fn flush_link_log(self) {
        let entries = std::mem::take(&mut lock(&self.ops.state::<LinkRuntime>().log).entries);
        let count = entries.len();
        if count > 0
            && let Err(error) = self.ops.propose_as_node(Log { entries }).await
        {
            tracing::warn!(%error, count, "cannot store entries of link access logs");
        }
    }
}

#[cfg(test)]
mod tests {
    use node_base::Timestamp;
    use raft_meta::table::link::{Access, Action};

    use super::{LINK_DETAILED_MAX, LogBuffer};

    #[test]
    fn a_flood_is_counted_in_full_but_stored_in_few_entries() {
        let mut buffer = LogBuffer::default();
        for client in 0..10_000 {
            let access = Access {
                at: Timestamp::from_millis(client),
                ip: Some(format!("2001:db8::{:x}", client / 2)),
                user_agent: None,
                email: None,
                action: Action::Authenticate,
                result: "throttled".to_owned(),
                path: None,
                count: 1,
            };
            buffer.push(1.into(), 2.into(), access);
        }
        assert_eq!(buffer.entries.len(), LINK_DETAILED_MAX + 1);
        assert_eq!(buffer.entries.iter().map(|entry| entry.2.count).sum::<u32>(), 10_000);
    }
}
