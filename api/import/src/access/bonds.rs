//! Ties the entries that give one member of a synced group more than the others to that group. The
//! server takes them away when the directory removes the member.

use std::collections::BTreeMap;

use api_client::Call;
use api_sync_engine::Failure;
use api_types::v1::import::{GroupBond, GroupBonds};

use super::acl::Slot;
use super::compare::words;
use super::plan::{self, Principal};
use super::source::Source;
use super::write::{resource_type, to_names};
use crate::Pass;
use crate::findings::{Finding, FindingKind};

/// The bonds that the server has, by the ids of accounts.
const TABLE: &str = "access.bonds";
/// The bonds of one request.
const BATCH: usize = 500;

/// By the ids of items on the server.
type Bonds = BTreeMap<String, GroupBond>;

/// Call it before the entries are written. A failure ends the pass, so that none is written alone.
pub(super) async fn import(pass: &Pass, source: &Source) -> Result<(), Failure> {
    let mut wanted = plan(pass, source)?;
    for row in pass.journal.scan::<Bonds>(TABLE, "") {
        wanted.entry(row?.0).or_default();
    }
    for (account, new) in wanted.into_iter().filter(|_| !pass.options.dry_run) {
        let old = pass.journal.get::<Bonds>(TABLE, &account)?.unwrap_or_default();
        let ended = old.iter().filter(|(id, _)| !new.contains_key(*id));
        let ended = ended.map(|(id, bond)| GroupBond::new((bond.resource_type, id.clone())));
        let changed = new.iter().filter(|(id, bond)| old.get(*id) != Some(bond));
        let changes: Vec<GroupBond> = ended.chain(changed.map(|it| it.1.clone())).collect();
        for batch in changes.chunks(BATCH) {
            let mut request = GroupBonds::default();
            request.bonds = batch.to_vec();
            let call = Call::post(&["admin", "import", "users", &account, "bonds"]);
            match pass.engine.client.tell(call.json(&request)?).await {
                // The account was deleted, or merged into another.
                Err(error) if new.is_empty() && error.status() == Some(422) => {}
                other => other?,
            }
        }
        match new.is_empty() {
            true => pass.journal.remove(TABLE, &account)?,
            false => pass.journal.put(TABLE, &account, &new)?,
        }
    }
    Ok(())
}

/// Returns the bonds by account, and reports each.
fn plan(pass: &Pass, source: &Source) -> Result<BTreeMap<String, Bonds>, Failure> {
    let mut all = BTreeMap::<String, Bonds>::new();
    for (at, point) in source.points.iter().enumerate() {
        for (&(principal, slot), terms) in &point.entries {
            let (Principal::User(user), Slot::Allow) = (principal, slot) else { continue };
            let grants = plan::chain(&source.points, at).flat_map(|point| &point.grants);
            let own = plan::union(grants.filter(|it| it.0 == principal).map(|it| it.1.permissions));
            let extra = terms.permissions & point.relevant() & !own;
            let groups = plan::synced_groups(&source.points, at, &source.members, user);
            if extra.is_empty() || groups.is_empty() {
                continue;
            }
            let names: Vec<&str> = groups.iter().map(|it| &*source.groups[*it].source_id).collect();
            let detail = format!(
                "The source's rules give this user more here than the others in {}: {}. That is an \
                 entry of their own, which ends when they leave the group.",
                names.join(", "),
                words(extra)
            );
            let (path, named) = (pass.path(&point.item), &source.users[user]);
            let user = Some(named.source_id.clone());
            pass.findings.add(Finding { kind: FindingKind::Changed, path, user, detail });
            if let Some((account, placed)) = named.id.clone().zip(pass.journal.item(&point.item)?) {
                let mut bond = GroupBond::new((resource_type(&placed), placed.id.clone()));
                bond.group_ids.extend(groups.iter().filter_map(|it| source.groups[*it].id.clone()));
                bond.permissions = to_names(terms.permissions & !own);
                all.entry(account).or_default().insert(placed.id, bond);
            }
        }
    }
    Ok(all)
}
