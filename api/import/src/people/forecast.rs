//! Predicts in a dry run which quotas and size limits a real pass would exceed.

use std::collections::BTreeMap;

use api_client::Call;
use api_sync_engine::{Exit, Failure};
use api_types::v1::console::{QuotaSummary, QuotaSummaryList};
use api_types::v1::quotas::{LimitType, Quota, QuotaDefaults, Usage};
use api_types::v1::tenant_policies::TenantDetails;
use bytesize::ByteSize;
use node_base::{Duration, Timestamp};
use serde::Deserialize;

use super::shares::Destination;
use super::{list, user_id};
use crate::Pass;
use crate::findings::FindingKind::{Conflict, Failed};
use crate::journal::ITEMS;
use crate::manifest::{File, Record};

/// The part of a file's row in the journal that lists its imported versions.
#[derive(Deserialize)]
struct ImportedFile {
    content: Option<ImportedVersions>,
}

#[derive(Deserialize)]
struct ImportedVersions {
    /// The size and the time in milliseconds of each.
    marks: Vec<(u64, i64)>,
}

#[derive(Debug, Clone, Copy)]
struct Room {
    used: u64,
    limit: u64,
}

impl Room {
    /// Describes the excess, if `bytes` more do not fit.
    fn excess(self, bytes: u64) -> Option<String> {
        let needed = self.used.saturating_add(bytes);
        let (shown, limit) = (ByteSize(needed), ByteSize(self.limit));
        (needed > self.limit)
            .then(|| format!("would hold {shown} with old versions, but its quota allows {limit}"))
    }
}

struct Forecast<'a> {
    pass: &'a Pass,
    tenant: TenantDetails,
    /// By the id of the target.
    quotas: BTreeMap<String, QuotaSummary>,
    user_default: Option<u64>,
}

/// `destinations` has the shares by their ids in the manifest.
pub(super) async fn report(
    pass: &Pass,
    destinations: &BTreeMap<String, Destination>,
) -> Result<(), Failure> {
    let client = &pass.engine.client;
    let quotas =
        list(pass, &["quotas"], |page: QuotaSummaryList| (page.quotas, page.total)).await?;
    let defaults: QuotaDefaults = client.ask(Call::get(&["quotas", "defaults"])).await?;
    let forecast = Forecast {
        pass,
        tenant: client.ask(Call::get(&["admin", "tenant"])).await?,
        quotas: quotas.into_iter().map(|it| (it.quota.target_id.clone(), it)).collect(),
        user_default: defaults.user_limit_bytes,
    };
    let by_share = forecast.measure()?;
    let (mut total, mut by_owner) = (0_u64, BTreeMap::<&str, u64>::new());
    for (share, destination) in destinations {
        let Some(&bytes) = by_share.get(share) else { continue };
        forecast.check_share(share, destination, bytes)?;
        total = total.saturating_add(bytes);
        if let Some(owner) = &destination.owner {
            let sum = by_owner.entry(owner).or_default();
            *sum = sum.saturating_add(bytes);
        }
    }
    // Imported files count against the owner of their share.
    for (owner, bytes) in by_owner {
        let room = forecast.room_of_user(user_id(pass, owner)?.as_deref()).await?;
        if let Some(excess) = room.and_then(|room| room.excess(bytes)) {
            forecast.refuse(&format!("User {owner}"), format!("the account {excess}"))?;
        }
    }
    let tenant = &forecast.tenant;
    for (kind, id) in [("tenant", &tenant.id), ("partner", &tenant.partner_id)] {
        if let Some(excess) =
            forecast.room(id).filter(|_| total > 0).and_then(|room| room.excess(total))
        {
            forecast.refuse(&pass.header.name, format!("the {kind} {excess}"))?;
        }
    }
    Ok(())
}

/// Returns the usage up to which the server accepts uploads.
fn ceiling(quota: &Quota, now: Timestamp) -> Option<u64> {
    let limit = quota.limit_bytes.filter(|_| !quota.exempt)?;
    let grace = Duration::from_secs(u64::from(quota.grace_period_days) * 24 * 3600);
    let has_grace = quota.limit_type == LimitType::Soft
        && quota.grace_started_at.is_none_or(|started| now < started.0.after(grace));
    let percent = if has_grace { quota.grace_extra_percent } else { 0 };
    Some(limit.saturating_add(limit.saturating_mul(percent.into()) / 100))
}

impl Forecast<'_> {
    /// Returns the bytes that each share would get, and reports the files that are too large.
    fn measure(&self) -> Result<BTreeMap<String, u64>, Failure> {
        let mut by_share = BTreeMap::<String, u64>::new();
        for record in self.pass.items()? {
            let Record::File(file) = record? else { continue };
            let bytes = self.measure_file(&file)?;
            if bytes > 0 {
                let sum = by_share.entry(self.share_of(file.parent)?).or_default();
                *sum = sum.saturating_add(bytes);
            }
        }
        Ok(by_share)
    }

    fn measure_file(&self, file: &File) -> Result<u64, Failure> {
        let row = self.pass.journal.get::<ImportedFile>(ITEMS, &file.id)?;
        let imported = row.and_then(|row| row.content).map(|content| content.marks);
        let earlier = file.versions.iter().map(|version| (version.size, version.modified_at));
        let (mut bytes, mut largest) = (0_u64, 0);
        for (size, time) in earlier.chain([(file.size, file.modified_at)]) {
            if imported.as_ref().is_none_or(|marks| !marks.contains(&(size, time.0.millis()))) {
                (bytes, largest) = (bytes.saturating_add(size), largest.max(size));
            }
        }
        let size_max = self.tenant.settings.general.max_file_size_bytes;
        if largest > size_max {
            let detail = format!(
                "a version of {} exceeds the tenant's limit of {} for one file; raise the \
                 tenant's max_file_size_bytes",
                ByteSize(largest),
                ByteSize(size_max)
            );
            self.pass.report(Failed, self.pass.path(&file.id), detail);
        }
        Ok(bytes)
    }

    fn share_of(&self, mut id: String) -> Result<String, Failure> {
        while let Some(parent) = self.pass.listed(&id)?.and_then(|listed| listed.parent) {
            id = parent;
        }
        Ok(id)
    }

    fn room(&self, id: &str) -> Option<Room> {
        let summary = self.quotas.get(id)?;
        let limit = ceiling(&summary.quota, self.pass.engine.world.wall())?;
        Some(Room { used: summary.used_bytes, limit })
    }

    /// `id` is `None` for an account that the pass would create.
    async fn room_of_user(&self, id: Option<&str>) -> Result<Option<Room>, Failure> {
        match (id, self.user_default) {
            (Some(id), _) if self.quotas.contains_key(id) => Ok(self.room(id)),
            (Some(id), Some(limit)) => {
                let call = Call::get(&["quotas", "usage", "users", id]);
                let usage: Usage = self.pass.engine.client.ask(call).await?;
                Ok(Some(Room { used: usage.used_bytes, limit }))
            }
            (_, default) => Ok(default.map(|limit| Room { used: 0, limit })),
        }
    }

    /// Reports a quota that would refuse files.
    fn refuse(&self, subject: &str, text: String) -> Result<(), Failure> {
        self.pass.fail(subject, Failure::new(Exit::Quota, text))
    }

    fn check_share(&self, id: &str, destination: &Destination, bytes: u64) -> Result<(), Failure> {
        let (path, used) = (self.pass.path(id), destination.used_bytes);
        let during = match &destination.id {
            Some(_) if destination.is_lifted => None,
            Some(id) => self.room(id),
            None => self
                .tenant
                .settings
                .general
                .default_share_quota_bytes
                .map(|limit| Room { used, limit }),
        };
        if let Some(excess) = during.and_then(|room| room.excess(bytes)) {
            return self.refuse(&path, format!("the share {excess}"));
        }
        let afterwards = destination.source_quota.map(|limit| Room { used, limit });
        if let Some(excess) = afterwards.and_then(|room| room.excess(bytes)) {
            let effect = "The files arrive, but users cannot add any until you raise the quota.";
            self.pass.report(Conflict, path, format!("The share {excess}. {effect}"));
        }
        Ok(())
    }
}
