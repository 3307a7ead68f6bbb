//! Compares the source's answers with the server's. It asks once for each item at which the
//! source's access changes, so its cost does not depend on the number of files.

use std::collections::{BTreeMap, BTreeSet};

use api_client::CallError;
use api_sync_engine::Failure;
use api_types::v1::ResourceType;
use api_types::v1::access::{AccessReasonType, AccessReportQuery, ItemAccessEntry};
use futures_util::future::join_all;
use node_base::{Permission, PermissionSet};

use super::plan::{Access, Point};
use super::source::Source;
use super::write::{from_names, is_gone, own_grants, resource_type};
use crate::Pass;
use crate::findings::FindingKind::{AccessGained, AccessLost, Changed, Note};
use crate::findings::{Finding, FindingKind};
use crate::people::{report_user, shares};

const PAGE_MAX: u32 = 1_000;
/// The reports that are read at once. Each can list all users.
const REPORTS_AT_ONCE: usize = 4;
const WORDS: [(Permission, &str); 6] = [
    (Permission::Read, "read"),
    (Permission::Write, "write"),
    (Permission::Create, "create"),
    (Permission::Delete, "delete"),
    (Permission::Share, "share"),
    (Permission::ManagePermissions, "manage"),
];

/// Passes each user and link that can reach an item to `visit`.
pub(crate) async fn visit_report(
    pass: &Pass,
    kind: ResourceType,
    id: &str,
    mut visit: impl FnMut(ItemAccessEntry),
) -> Result<(), CallError> {
    let mut query = AccessReportQuery { cursor: None, limit: Some(PAGE_MAX), format: None };
    loop {
        let page = pass.engine.client.item_access(kind, id, &query).await?;
        page.entries.into_iter().for_each(&mut visit);
        query.cursor = page.next_cursor;
        if query.cursor.is_none() {
            return Ok(());
        }
    }
}

pub(crate) fn is_administrator(entry: &ItemAccessEntry) -> bool {
    entry.access.reasons.iter().any(|it| it.reason == AccessReasonType::Administrator)
}

pub(super) fn words(permissions: PermissionSet) -> String {
    let held = WORDS.iter().filter(|(permission, _)| permissions.contains(*permission));
    let words: Vec<&str> = held.map(|(_, word)| *word).collect();
    if words.is_empty() { "none".to_owned() } else { words.join(", ") }
}

struct Comparison<'a> {
    pass: &'a Pass,
    source: &'a Source,
    /// The positions of the manifest's users, by their accounts.
    users: BTreeMap<&'a str, usize>,
    custodian: Option<String>,
    own_grants: BTreeSet<(String, String)>,
    administrators: BTreeSet<String>,
    links: BTreeSet<String>,
    items: u64,
}

pub(crate) async fn compare(pass: &Pass) -> Result<(), Failure> {
    let source = Source::load(pass)?;
    if pass.is_complete {
        Box::pin(super::links::check(pass, &source)).await?;
    }
    if pass.is_complete && !pass.options.dry_run {
        Box::pin(super::places::report_strays(pass, &source)).await?;
    }
    let points: Vec<&Point> = source.points.iter().filter(|it| it.target.is_some()).collect();
    let excuse = match () {
        () if !pass.is_complete => Some("the manifest is incomplete, so no access was given"),
        () if points.is_empty() => Some("the manifest does not say who has access at the source"),
        () if pass.options.dry_run => Some("a dry run changes nothing on the server"),
        () => None,
    };
    if let Some(excuse) = excuse {
        pass.report(Note, "", format!("Access was not compared: {excuse}."));
        return Ok(());
    }
    let users = source.users.iter().enumerate();
    let mut comparison = Comparison {
        pass,
        source: &source,
        users: users.filter_map(|(at, user)| Some((user.id.as_deref()?, at))).collect(),
        custodian: shares::custodian_id(pass)?,
        own_grants: own_grants(pass)?,
        administrators: BTreeSet::new(),
        links: BTreeSet::new(),
        items: 0,
    };
    for chunk in points.chunks(REPORTS_AT_ONCE) {
        let reports = join_all(chunk.iter().map(|point| fetch(pass, point))).await;
        for (point, report) in chunk.iter().zip(reports) {
            match (report, &point.target) {
                (Ok(Some(found)), Some(target)) => comparison.check(point, target, found),
                (Ok(_), _) => {
                    let detail = "The item is not in ScaiDrive, so its access was not compared.";
                    pass.report(AccessLost, pass.path(&point.item), detail);
                }
                (Err(failure), _) => pass.fail(pass.path(&point.item), failure)?,
            }
        }
    }
    comparison.finish();
    Ok(())
}

/// The id of an item's share, and who has access to the item.
type Found = (String, Vec<ItemAccessEntry>);

async fn fetch(pass: &Pass, point: &Point) -> Result<Option<Found>, Failure> {
    let Some(placed) = pass.journal.item(&point.item)? else { return Ok(None) };
    let mut entries = Vec::new();
    let visited = visit_report(pass, resource_type(&placed), &placed.id, |it| entries.push(it));
    match visited.await {
        Ok(()) => Ok(Some((placed.share_id, entries))),
        Err(error) if is_gone(&error) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

impl Comparison<'_> {
    fn check(&mut self, point: &Point, target: &Access, (share, entries): Found) {
        self.items += 1;
        let (mut unseen, relevant) = (target.clone(), point.relevant());
        for entry in entries {
            let Some(user) = &entry.user else {
                self.links.extend(entry.link.map(|link| link.id));
                continue;
            };
            let position = self.users.get(user.id.as_str()).copied();
            let before = position.and_then(|at| unseen.remove(&at)).unwrap_or_default() & relevant;
            if is_administrator(&entry) {
                self.administrators.insert(user.email.clone());
                continue;
            }
            let own = from_names(&entry.access.permissions) & relevant;
            let below = from_names(&entry.access.contents_permissions);
            let below = if point.is_file { own } else { below };
            let name = position.map_or(&user.email, |at| &self.source.users[at].source_id);
            let is_owner = (position.is_some() && position == point.owner)
                || self.custodian.as_ref() == Some(&user.id);
            if !is_owner && !((own | below) & !before).is_empty() {
                let reasons = entry.access.reasons.iter().map(ToString::to_string);
                let reasons = format!(" Through: {}.", reasons.collect::<Vec<_>>().join("; "));
                let given = self.given_here(&user.id, &share, &entry);
                let (kind, cause) = match ((own | below) & !before & !given).is_empty() {
                    true => (Changed, " It was shared in ScaiDrive."),
                    false => (AccessGained, ""),
                };
                self.report(kind, point, name, [before, own | below], &(reasons + cause));
            }
            if !(before & !(own & below)).is_empty() {
                self.report(AccessLost, point, name, [before, own & below], "");
            }
        }
        for (user, before) in unseen.into_iter().filter(|(_, it)| !(*it & relevant).is_empty()) {
            let name = &self.source.users[user].source_id;
            self.report(AccessLost, point, name, [before & relevant, PermissionSet::NONE], "");
        }
    }

    /// Returns what a user has through grants that people have made in ScaiDrive.
    fn given_here(&self, user: &str, share: &str, entry: &ItemAccessEntry) -> PermissionSet {
        let mut given = PermissionSet::NONE;
        for reason in &entry.access.reasons {
            let principal = reason.group_id.as_deref().unwrap_or(user).to_owned();
            let place = match reason.reason {
                AccessReasonType::Entry => reason.place.clone().and_then(|it| it.resource_id),
                AccessReasonType::Member => Some(share.to_owned()),
                _ => None,
            };
            if place.is_some_and(|it| !self.own_grants.contains(&(it, principal))) {
                given = given | from_names(&reason.permissions);
            }
        }
        // The share's setting can let a writer share.
        if given.contains(Permission::Write) { given | Permission::Share.into() } else { given }
    }

    fn report(
        &self,
        kind: FindingKind,
        point: &Point,
        user: &str,
        access: [PermissionSet; 2],
        reasons: &str,
    ) {
        let [before, after] = access.map(words);
        let detail = format!("At the source: {before}. In ScaiDrive: {after}.{reasons}");
        let (path, user) = (self.pass.path(&point.item), Some(user.to_owned()));
        self.pass.findings.add(Finding { kind, path, user, detail });
    }

    fn finish(&self) {
        let (pass, users) = (self.pass, self.source.users.len());
        let detail = format!(
            "The server's access was compared with the source's for {users} users, at the {} \
             shares and items where the source's access changes. What people have shared in \
             ScaiDrive on other items is not listed. A share's owner can also manage it.",
            self.items
        );
        pass.report(Note, "", detail);
        for administrator in &self.administrators {
            let detail = "This administrator can open every imported file, whatever the source \
                          allowed. The audit log records it.";
            report_user(pass, Note, administrator, detail);
        }
        let detail = format!(
            "Links open an item to anyone who has their address, and their password if they have \
             one. Working links that reach the compared items: {}.",
            self.links.len()
        );
        pass.report(Note, "", detail);
    }
}
