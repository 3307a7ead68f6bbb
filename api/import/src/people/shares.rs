//! Finds or creates the share for each share of the manifest, and sets quotas.

use std::collections::{BTreeMap, BTreeSet};

use api_client::Call;
use api_sync_engine::Failure;
use api_types::Patch;
use api_types::v1::ResourceType;
use api_types::v1::credentials::{CreateServiceAccount, ServiceAccount, ServiceAccountList};
use api_types::v1::shares::{CreateShare, PatchShare, Share as Present, ShareType};
use bytesize::ByteSize;
use serde::{Deserialize, Serialize};

use super::{folded, forecast, free_name, label, list, origin, user_id};
use crate::Pass;
use crate::access::compare::{is_administrator, visit_report};
use crate::findings::FindingKind::{Changed, Conflict, Failed, Renamed};
use crate::manifest::{Record, Share, ShareKind};

const TABLE: &str = "shares";
/// Has one row, with the id of the service account that owns the team shares without an owner.
const CUSTODIAN_TABLE: &str = "custodian";
const CUSTODIAN_NAME: &str = "Imported team folders";

/// What the last pass wrote for a share.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct Imported {
    /// `None` while the share is being created.
    id: Option<String>,
    name: String,
    /// It holds a user's files, but is not their personal share.
    is_separate: bool,
    source_quota: Option<u64>,
    /// The share's quota, unless an administrator has changed it.
    quota: Option<u64>,
    /// A pass has removed that quota, and must set it again.
    #[serde(default)]
    is_lifted: bool,
}

/// Returns the id of the account that owns team shares. It has no key, so it cannot be used.
pub(crate) fn custodian_id(pass: &Pass) -> Result<Option<String>, Failure> {
    pass.journal.get(CUSTODIAN_TABLE, "id")
}

async fn custodian(pass: &Pass) -> Result<String, Failure> {
    if let Some(id) = custodian_id(pass)? {
        return Ok(id);
    }
    let path = ["admin", "service-accounts"];
    let split = |page: ServiceAccountList| (page.service_accounts, page.total);
    let all = list(pass, &path, split).await?;
    let named = |name: &str| all.iter().find(|account| folded(&account.name) == name);
    let is_unused = |it: &ServiceAccount| it.key_count == 0 && it.external_identity.is_none();
    let name = free_name(CUSTODIAN_NAME, |name| named(name).is_none_or(is_unused));
    let id = if let Some(account) = named(&folded(&name)) {
        account.id.clone()
    } else {
        let scopes = Some(vec!["files:read".to_owned()]);
        let new = CreateServiceAccount { name, scopes, ..CreateServiceAccount::default() };
        pass.engine.client.ask::<ServiceAccount>(Call::post(&path).json(&new)?).await?.id
    };
    pass.journal.put(CUSTODIAN_TABLE, "id", &id)?;
    Ok(id)
}

/// What a dry run knows about the share that would take the files.
pub(super) struct Destination {
    /// `None` if the pass would create it.
    pub(super) id: Option<String>,
    /// The owner's id in the manifest.
    pub(super) owner: Option<String>,
    pub(super) used_bytes: u64,
    /// Whether the pass would remove its quota while it copies files.
    pub(super) is_lifted: bool,
    /// The quota that the pass would set after the files.
    pub(super) source_quota: Option<u64>,
}

struct Shares<'a> {
    pass: &'a Pass,
    /// The users whose account existed before the import.
    existing: &'a BTreeSet<String>,
    by_owner: BTreeMap<String, Vec<Present>>,
    /// The shares that stand for one of the manifest.
    claimed: BTreeSet<String>,
}

/// Finds or creates one team share, for a pass without a manifest. The journal then has its id.
pub(crate) async fn import_one(pass: &Pass, id: &str, name: &str) -> Result<(), Failure> {
    let (id, name) = (id.to_owned(), Some(name.to_owned()));
    let share = Share { id, kind: ShareKind::Team, owner: None, name, quota_bytes: None };
    Shares::list(pass, &BTreeSet::new()).await?.carry(&share).await
}

pub(super) async fn import(pass: &Pass, existing: &BTreeSet<String>) -> Result<(), Failure> {
    let mut shares = Shares::list(pass, existing).await?;
    for entry in pass.journal.scan::<Imported>(TABLE, "") {
        let (share, row) = entry?;
        if pass.is_complete && pass.listed(&share)?.is_none() {
            pass.report(Changed, &row.name, "The manifest no longer has this share. It stays.");
        }
        shares.claimed.extend(row.id);
    }
    for record in pass.records()? {
        let Record::Share(share) = record? else { continue };
        shares.carry(&share).await.or_else(|failure| pass.fail(pass.path(&share.id), failure))?;
    }
    if pass.options.dry_run {
        let destinations = shares.destinations().await?;
        Box::pin(forecast::report(pass, &destinations)).await?;
    }
    Ok(())
}

impl<'a> Shares<'a> {
    async fn list(pass: &'a Pass, existing: &'a BTreeSet<String>) -> Result<Self, Failure> {
        let mut by_owner = BTreeMap::<String, Vec<Present>>::new();
        for share in pass.engine.client.shares().await? {
            by_owner.entry(share.owner_id.clone()).or_default().push(share);
        }
        Ok(Self { pass, existing, by_owner, claimed: BTreeSet::new() })
    }

    /// Returns where the files of each share of the manifest would go.
    async fn destinations(&self) -> Result<BTreeMap<String, Destination>, Failure> {
        let (pass, mut destinations) = (self.pass, BTreeMap::new());
        let all = self.by_owner.values().flatten();
        let by_id: BTreeMap<&str, &Present> = all.map(|it| (it.id.as_str(), it)).collect();
        for (share, quota) in source_quotas(pass)? {
            let row = pass.journal.get::<Imported>(TABLE, &share.id)?.unwrap_or_default();
            let owner = share.owner.as_deref().map(|owner| user_id(pass, owner)).transpose()?;
            let present = match (&row.id, owner.flatten()) {
                (Some(id), _) => by_id.get(id.as_str()).copied(),
                (None, Some(owner)) => self.personal_share(&share, &owner).await?,
                (None, None) => None,
            };
            let is_ours =
                present.is_none_or(|it| it.quota_bytes.is_none_or(|own| row.quota == Some(own)));
            let destination = Destination {
                id: present.map(|it| it.id.clone()),
                owner: share.owner,
                used_bytes: present.map_or(0, |it| it.used_bytes),
                is_lifted: is_ours && row.quota == row.source_quota,
                source_quota: quota.filter(|_| is_ours),
            };
            destinations.insert(share.id, destination);
        }
        Ok(destinations)
    }

    fn has_old_owner(&self, share: &Share) -> bool {
        share.owner.as_ref().is_some_and(|user| self.existing.contains(user))
    }

    /// Returns the personal share of `owner`, if it can take the files of `share`.
    async fn personal_share(
        &self,
        share: &Share,
        owner: &str,
    ) -> Result<Option<&Present>, Failure> {
        let mut owned = self.by_owner.get(owner).into_iter().flatten();
        let own =
            owned.find(|it| it.share_type == ShareType::Personal && !self.claimed.contains(&it.id));
        let Some(own) = own.filter(|_| share.kind == ShareKind::Personal) else { return Ok(None) };
        Ok((!self.has_old_owner(share) || is_private(self.pass, own).await?).then_some(own))
    }

    async fn carry(&mut self, share: &Share) -> Result<(), Failure> {
        let pass = self.pass;
        let intent = pass.journal.get::<Imported>(TABLE, &share.id)?;
        let row = match intent.clone().filter(|row| row.id.is_some()) {
            Some(row) => self.rename(share, row).await?,
            None if pass.options.dry_run => {
                pass.count("shares", 1);
                return Ok(());
            }
            None => {
                let owner = match &share.owner {
                    Some(owner) => user_id(pass, owner)?,
                    None => Some(custodian(pass).await?),
                };
                let Some(owner) = owner else {
                    let detail = "The share is not imported, because its owner has no account.";
                    pass.report(Failed, pass.path(&share.id), detail);
                    return Ok(());
                };
                let (row, id) = self.place(share, &owner, intent).await?;
                pass.journal.set_share(&share.id, &id, Some(&owner))?;
                pass.count("shares", 1);
                self.claimed.insert(id.clone());
                Imported { id: Some(id), ..row }
            }
        };
        if row.is_separate {
            let cause = "The owner's personal share is open to others, or holds another import.";
            let detail = format!("{cause} These files are in the share {}.", row.name);
            pass.report(Renamed, pass.path(&share.id), detail);
        }
        pass.journal.put(TABLE, &share.id, &row)
    }

    async fn rename(&self, share: &Share, mut row: Imported) -> Result<Imported, Failure> {
        let (name, client) = (name_of(share), &self.pass.engine.client);
        let is_renamed = share.kind == ShareKind::Team && name != row.name;
        if let Some(id) = row.id.as_ref().filter(|_| is_renamed && !self.pass.options.dry_run) {
            let mut present = self.by_owner.values().flatten();
            if present.any(|it| it.id == *id && it.name == row.name) {
                let patch = PatchShare { name: Patch::Set(name.clone()), ..PatchShare::default() };
                client.tell(Call::patch(&["shares", id]).json(&patch)?).await?;
                self.pass.count("shares", 1);
            }
            row.name = name;
        }
        Ok(row)
    }

    /// Returns the row and the id of a share that only `owner` can open.
    async fn place(
        &self,
        share: &Share,
        owner: &str,
        intent: Option<Imported>,
    ) -> Result<(Imported, String), Failure> {
        let (pass, is_personal) = (self.pass, share.kind == ShareKind::Personal);
        let owned = self.by_owner.get(owner).into_iter().flatten();
        let mut free = owned.filter(|it| !self.claimed.contains(&it.id));
        let mut row = Imported { name: name_of(share), ..Imported::default() };
        if let Some(own) = self.personal_share(share, owner).await? {
            row.quota = own.quota_bytes.filter(|_| !self.has_old_owner(share));
            return Ok((row, own.id.clone()));
        }
        if is_personal {
            (row.name, row.is_separate) = (format!("{} (imported)", row.name), true);
        }
        let description = Some(origin(pass));
        if let Some(intent) = intent
            && let Some(own) =
                free.find(|it| it.name == intent.name && it.description == description)
        {
            return Ok((Imported { quota: own.quota_bytes, ..intent }, own.id.clone()));
        }
        pass.journal.put(TABLE, &share.id, &row)?;
        pass.commit().await?;
        let share_type =
            if share.owner.is_some() { ShareType::Project } else { ShareType::Central };
        let new = CreateShare {
            name: row.name.clone(),
            share_type: Some(share_type),
            owner_id: Some(owner.to_owned()),
            description,
            quota_bytes: None,
            is_public: false,
            settings: None,
        };
        let created = pass.engine.client.create_share(&new).await?;
        Ok((Imported { quota: created.quota_bytes, ..row }, created.id))
    }
}

fn name_of(share: &Share) -> String {
    let [name, owner] = [&share.name, &share.owner].map(|it| it.as_deref().unwrap_or_default());
    label(&[name, owner, &share.id])
}

/// Returns whether only its owner and administrators can reach what is put into a share.
pub(crate) async fn is_private(pass: &Pass, share: &Present) -> Result<bool, Failure> {
    let mut is_private = !share.is_public;
    visit_report(pass, ResourceType::Share, &share.id, |entry| {
        let is_owner = entry.user.as_ref().is_some_and(|user| user.id == share.owner_id);
        is_private &= is_owner || is_administrator(&entry);
    })
    .await?;
    Ok(is_private)
}

/// Removes the quotas that an earlier pass has set, until [`set_quotas`]. They would refuse files
/// that the source has accepted.
pub(super) async fn lift_quotas(pass: &Pass) -> Result<(), Failure> {
    if pass.options.dry_run {
        return Ok(());
    }
    for record in pass.records()? {
        let Record::Share(share) = record? else { continue };
        let lifted = lift_quota(pass, &share.id).await;
        lifted.or_else(|failure| pass.fail(pass.path(&share.id), failure))?;
    }
    Ok(())
}

async fn lift_quota(pass: &Pass, share: &str) -> Result<(), Failure> {
    let Some(mut row) = pass.journal.get::<Imported>(TABLE, share)? else { return Ok(()) };
    let is_imported = row.quota.is_some() && row.quota == row.source_quota;
    let Some(id) = row.id.as_ref().filter(|_| is_imported) else { return Ok(()) };
    match pass.engine.client.share(id).await {
        Ok(present) if present.quota_bytes == row.quota => {}
        Err(error) if error.status() != Some(404) => return Err(error.into()),
        _ => return Ok(()),
    }
    row.is_lifted = true;
    pass.journal.put(TABLE, share, &row)?;
    pass.commit().await?;
    let patch = PatchShare { quota_bytes: Patch::Clear, ..PatchShare::default() };
    Ok(pass.engine.client.tell(Call::patch(&["shares", id]).json(&patch)?).await?)
}

/// Returns the manifest's shares with their quotas. A user's goes onto their personal share, as it
/// does not cover team folders at the source.
fn source_quotas(pass: &Pass) -> Result<Vec<(Share, Option<u64>)>, Failure> {
    let (mut of_users, mut shares) = (BTreeMap::new(), Vec::new());
    for record in pass.records()? {
        match record? {
            Record::User(user) => of_users.extend(user.quota_bytes.map(|bytes| (user.id, bytes))),
            Record::Share(share) => {
                let owner = share.owner.as_ref().filter(|_| share.kind == ShareKind::Personal);
                let quota = share.quota_bytes.or_else(|| of_users.get(owner?).copied());
                shares.push((share, quota));
            }
            _ => {}
        }
    }
    Ok(shares)
}

/// Sets the quotas that were lifted, or have changed at the source.
///
/// This follows the content, because old versions count here and may not count there.
pub(crate) async fn set_quotas(pass: &Pass) -> Result<(), Failure> {
    for (share, quota) in source_quotas(pass)? {
        let set = set_quota(pass, &share.id, quota).await;
        set.or_else(|failure| pass.fail(pass.path(&share.id), failure))?;
    }
    Ok(())
}

async fn set_quota(pass: &Pass, share: &str, quota: Option<u64>) -> Result<(), Failure> {
    let Some(mut row) = pass.journal.get::<Imported>(TABLE, share)? else { return Ok(()) };
    let is_due = row.is_lifted || quota != row.source_quota;
    let Some(id) = row.id.as_ref().filter(|_| is_due) else { return Ok(()) };
    let present = pass.engine.client.share(id).await?;
    let is_lifted = row.is_lifted && present.quota_bytes.is_none();
    if is_lifted || present.quota_bytes == row.quota || present.quota_bytes == quota {
        let quota_bytes = quota.map_or(Patch::Clear, Patch::Set);
        let patch = PatchShare { quota_bytes, ..PatchShare::default() };
        pass.engine.client.tell(Call::patch(&["shares", id]).json(&patch)?).await?;
        row.quota = quota;
        if let Some(quota) = quota.filter(|quota| present.used_bytes > *quota) {
            let (used, quota) = (ByteSize(present.used_bytes), ByteSize(quota));
            let detail = format!(
                "With its old versions, the share holds {used} and exceeds its quota of {quota}. \
                 The import adds files anyway, but users cannot until you raise the quota."
            );
            pass.report(Conflict, pass.path(share), detail);
        }
    } else {
        let detail = "The source has another quota. The one that was set in ScaiDrive stays.";
        pass.report(Conflict, pass.path(share), detail);
    }
    (row.source_quota, row.is_lifted) = (quota, false);
    pass.journal.put(TABLE, share, &row)
}
