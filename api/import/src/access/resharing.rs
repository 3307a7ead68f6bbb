//! The right to share with people. In ScaiDrive, SHARE gives it only in a share whose contributors
//! can share, and that setting also gives SHARE to everyone who can write. The import turns it on,
//! with deny entries for the writers who must not share. Where it cannot, it reports the loss.

use std::collections::{BTreeMap, BTreeSet};

use api_client::CallError;
use api_sync_engine::Failure;
use api_types::v1::ResourceType;
use api_types::v1::access::AccessUser;
use api_types::v1::sharing::SharingSettings;
use node_base::{Permission, PermissionSet};
use serde::{Deserialize, Serialize};

use super::compare::{is_administrator, visit_report};
use super::plan::Principal;
use super::source::Source;
use super::write::{from_names, is_gone};
use crate::Pass;
use crate::findings::FindingKind::AccessLost;

/// The [`Setting`] of each share, by its id in ScaiDrive. Without a row, it was left off.
const TABLE: &str = "resharing";
/// The names that a finding lists. It counts the rest.
const NAMES_MAX: usize = 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
enum Setting {
    /// The import has sent a change whose outcome is unknown.
    Changing,
    On,
    /// It was changed in ScaiDrive.
    Kept,
}

/// Who may share in one share at the source, by their ids in the manifest.
#[derive(Default)]
struct Rights {
    /// The users who need the setting.
    resharers: BTreeSet<String>,
    /// The users and groups to whom it would give more than the source does.
    writers: BTreeSet<String>,
}

impl Rights {
    fn wants_setting(&self) -> bool {
        !self.resharers.is_empty() && self.writers.is_empty()
    }
}

fn would_gain(held: PermissionSet) -> bool {
    held.contains(Permission::Read)
        && held.contains(Permission::Write)
        && !held.contains(Permission::Share)
}

/// Returns the rights by the position of each share's point.
fn rights_by_share(pass: &Pass, source: &Source) -> BTreeMap<usize, Rights> {
    let (now, mut shares) = (pass.engine.world.wall(), BTreeMap::<usize, Rights>::new());
    for point in &source.points {
        let rights = shares.entry(point.share).or_default();
        for (user, held) in point.access.iter().filter(|it| point.owner != Some(*it.0)) {
            let name = &source.users[*user].source_id;
            if source.guests.contains_key(user) {
                continue;
            } else if would_gain(*held) {
                rights.writers.extend((!point.withholds_sharing).then(|| name.clone()));
            } else if held.contains(Permission::Read)
                && held.contains(Permission::Share)
                && !held.contains(Permission::ManagePermissions)
            {
                rights.resharers.insert(name.clone());
            }
        }
        // Such a grant may outlast another with SHARE, and its group may get other members.
        for (principal, terms) in &point.grants {
            let is_guest =
                matches!(principal, Principal::User(it) if source.guests.contains_key(it));
            let is_bound = is_guest || point.withholds_sharing;
            if terms.is_live(now) && would_gain(terms.permissions) && !is_bound {
                let named = match *principal {
                    Principal::User(user) => &source.users[user],
                    Principal::Group(group) => &source.groups[group],
                };
                rights.writers.insert(named.source_id.clone());
            }
        }
    }
    shares
}

/// Returns the shares in which some users can share and others can only write. Exact deny entries
/// need the source's own answer about each user.
pub(super) fn mixed_shares(pass: &Pass, source: &Source) -> BTreeSet<usize> {
    let mut shares = rights_by_share(pass, source);
    shares.retain(|_, rights| !rights.resharers.is_empty() && !rights.writers.is_empty());
    for point in source.points.iter().filter(|point| point.target.is_none()) {
        shares.remove(&point.share);
    }
    shares.into_keys().collect()
}

/// Returns `None` for a share that was deleted in ScaiDrive.
async fn is_on(pass: &Pass, share: &str) -> Result<Option<bool>, CallError> {
    match pass.engine.client.sharing(ResourceType::Share, share).await {
        Err(error) if is_gone(&error) => Ok(None),
        other => Ok(Some(other?.contributors_can_share)),
    }
}

async fn set(pass: &Pass, share: &str, contributors_can_share: bool) -> Result<(), Failure> {
    pass.journal.put(TABLE, share, &Setting::Changing)?;
    pass.commit().await?;
    let settings = SharingSettings { contributors_can_share, own_file_links: None };
    pass.engine.client.set_sharing_settings(share, &settings).await?;
    match contributors_can_share {
        true => pass.journal.put(TABLE, share, &Setting::On),
        false => pass.journal.remove(TABLE, share),
    }
}

/// Turns the setting off where the source no longer matches it. A failure ends the pass, because
/// the new grants would give too much.
pub(super) async fn narrow(pass: &Pass, source: &Source) -> Result<(), Failure> {
    for (at, rights) in rights_by_share(pass, source) {
        let Some(share) = pass.journal.item(&source.points[at].item)? else { continue };
        let setting = pass.journal.get::<Setting>(TABLE, &share.id)?;
        if rights.wants_setting() || matches!(setting, None | Some(Setting::Kept)) {
            continue;
        }
        match (is_on(pass, &share.id).await?, setting) {
            (Some(true), _) => set(pass, &share.id, false).await?,
            (_, Some(Setting::On)) => pass.journal.put(TABLE, &share.id, &Setting::Kept)?,
            _ => pass.journal.remove(TABLE, &share.id)?,
        }
    }
    Ok(())
}

/// Turns the setting on, or reports who cannot share. `closed` has the shares whose ACLs are not
/// those of the manifest yet.
pub(super) async fn import(
    pass: &Pass,
    source: &Source,
    closed: &BTreeSet<Option<usize>>,
) -> Result<(), Failure> {
    for (at, mut rights) in rights_by_share(pass, source) {
        if rights.resharers.is_empty() || closed.contains(&Some(at)) {
            continue;
        }
        let item = &source.points[at].item;
        match carry(pass, source, at, &mut rights).await {
            Ok(true) => {}
            Ok(false) => pass.report(AccessLost, pass.path(item), describe_loss(&rights)),
            Err(failure) => pass.fail(pass.path(item), failure)?,
        }
    }
    Ok(())
}

/// Returns whether the resharers keep their right. Adds the writers that only the server knows.
async fn carry(
    pass: &Pass,
    source: &Source,
    at: usize,
    rights: &mut Rights,
) -> Result<bool, Failure> {
    let item = &source.points[at].item;
    let Some(share) = pass.journal.item(item)?.filter(|_| !pass.options.dry_run) else {
        return Ok(rights.wants_setting());
    };
    let Some(is_on) = is_on(pass, &share.id).await? else { return Ok(true) };
    let setting = match (pass.journal.get::<Setting>(TABLE, &share.id)?, is_on) {
        (Some(Setting::On | Setting::Changing), true) => Setting::On,
        (Some(Setting::Kept), _) | (Some(Setting::On), false) | (None, true) => Setting::Kept,
        (None | Some(Setting::Changing), false) => {
            if rights.wants_setting() {
                rights.writers =
                    present_writers(pass, &share.id, &denied(pass, source, at)?).await?;
            }
            if rights.wants_setting() {
                set(pass, &share.id, true).await?;
            }
            return Ok(rights.wants_setting());
        }
    };
    pass.journal.put(TABLE, &share.id, &setting)?;
    Ok(is_on)
}

/// The ids of items and of accounts on the server.
type Denied = BTreeSet<(String, String)>;

/// Returns where the import's entries keep a writer from sharing.
fn denied(pass: &Pass, source: &Source, share: usize) -> Result<Denied, Failure> {
    let mut denied = Denied::new();
    for point in source.points.iter().filter(|it| it.share == share && it.withholds_sharing) {
        let Some(placed) = pass.journal.item(&point.item)? else { continue };
        let writers = point.access.iter().filter(|(_, held)| would_gain(**held));
        let accounts = writers.filter_map(|(user, _)| source.users[*user].id.clone());
        denied.extend(accounts.map(|account| (placed.id.clone(), account)));
    }
    Ok(denied)
}

/// Returns the users who would gain SHARE on the server, where people may have given more access.
async fn present_writers(
    pass: &Pass,
    share: &str,
    denied: &Denied,
) -> Result<BTreeSet<String>, CallError> {
    let inner = pass.engine.client.inner_grants(ResourceType::Share, share, None).await?;
    let mut items = BTreeMap::from([(share.to_owned(), ResourceType::Share)]);
    for one in inner.grants {
        let given = from_names(&one.grant.permissions);
        if given.contains(Permission::Write) && !given.contains(Permission::Share) {
            items.insert(one.resource_id, one.resource_type);
        }
    }
    let mut writers = BTreeSet::new();
    if !inner.is_complete {
        writers.insert("possibly the holders of grants that are too many to list".to_owned());
    }
    for (id, kind) in items {
        visit_report(pass, kind, &id, |entry| {
            if would_gain(from_names(&entry.access.permissions)) && !is_administrator(&entry) {
                let is_free = |it: &AccessUser| {
                    !it.is_guest && !denied.contains(&(id.clone(), it.id.clone()))
                };
                writers.extend(entry.user.filter(is_free).map(|user| user.email));
            }
        })
        .await?;
    }
    Ok(writers)
}

fn describe_loss(rights: &Rights) -> String {
    let names = |all: &BTreeSet<String>| {
        let shown = all.iter().take(NAMES_MAX).cloned().collect::<Vec<_>>().join(", ");
        match all.len().saturating_sub(NAMES_MAX) {
            0 => shown,
            rest => format!("{shown} and {rest} more"),
        }
    };
    let cause = match rights.writers.is_empty() {
        true => "The share's setting for that was turned off in ScaiDrive.".to_owned(),
        false => format!(
            "The share's setting for that stays off, because it would also let these share what \
             they can only edit: {}.",
            names(&rights.writers)
        ),
    };
    format!(
        "These users could share with people at the source, and here can only create links: {}. \
         {cause} To let everyone who can write share, run `scaidrive sharing contributors SHARE \
         on` after the last pass.",
        names(&rights.resharers)
    )
}
