//! Decides which legal holds and retention policies apply to a file.

use std::collections::BTreeMap;
use std::rc::Rc;

use node_base::{Duration, FileId, RetentionPolicyId, ShareId, TenantId, Timestamp, feature};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::compliance::{
    Binding, Bindings, ComplianceRefusal, HoldItem, HoldItems, RetentionPolicies, RetentionTerms,
    RetentionTrigger, RetiredRules, RuleId, RuleRevisions, Subject,
};
use raft_schema::table::conflict::{Conflict, ConflictKind};
use raft_schema::table::item::{Item, ItemId, ItemState, Items, Parent};
use raft_schema::table::offboarding::FormerOwners;
use raft_schema::table::people::{Principal, UserGroups};
use raft_schema::table::share::Shares;
use raft_schema::tables::{Reader, TableError};

use super::pattern;

pub type Rules = BTreeMap<RuleId, Binding>;

/// What holds for everything in a folder or in a share's root.
#[derive(Debug, Clone, Default)]
pub struct Location {
    /// Before name patterns are applied.
    pub rules: Rules,
    pub is_trashed: bool,
    pub is_purged: bool,
}

#[derive(Debug)]
pub enum Rule {
    Hold(HoldItem),
    Policy(RetentionTerms),
}

/// Evaluates the rules of one tenant. It caches what it reads, so it must not outlive a change to
/// a rule, a folder, an owner or a group.
#[derive(Debug)]
pub struct Coverage {
    pub tenant: TenantId,
    /// A policy that is previewed. It replaces the stored one with its id.
    draft: Option<(RuleId, Vec<Subject>)>,
    rules: BTreeMap<RuleId, Option<Rc<Rule>>>,
    owners: BTreeMap<Principal, Rc<Rules>>,
    locations: BTreeMap<(ShareId, Parent), Rc<Location>>,
}

/// Returns the log index of the last change to the tenant's rules, or `None` if it has none.
pub fn revision(tables: &dyn Reader, tenant: TenantId) -> Result<Option<u64>, TableError> {
    table::get::<RuleRevisions>(tables, &(tenant,))
}

/// Returns the time `days` after retention starts for a file last modified at `modified_at`.
pub(super) fn deadline(
    terms: &RetentionTerms,
    item: &Item,
    modified_at: Timestamp,
    days: u32,
) -> Timestamp {
    let start = match terms.trigger {
        RetentionTrigger::Creation => item.created_at,
        RetentionTrigger::Modification => modified_at,
    };
    start.after(Duration::from_secs(u64::from(days) * 24 * 3_600))
}

fn merge(rules: &mut Rules, more: &Rules) {
    for (id, binding) in more {
        let known = rules.entry(*id).or_insert(*binding);
        *known = (*known).max(*binding);
    }
}

impl Coverage {
    pub fn new(tenant: TenantId) -> Self {
        let (rules, owners, locations) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        Self { tenant, draft: None, rules, owners, locations }
    }

    /// Returns `None` if the tenant has no rules.
    pub fn of(tables: &dyn Reader, tenant: TenantId) -> Result<Option<Self>, TableError> {
        Ok(revision(tables, tenant)?.map(|_| Self::new(tenant)))
    }

    pub(super) fn with_draft(mut self, id: RetentionPolicyId, terms: &RetentionTerms) -> Self {
        let id = RuleId::Policy(id);
        self.draft = Some((id, terms.scope.clone()));
        self.rules.insert(id, Some(Rc::new(Rule::Policy(terms.clone()))));
        self
    }

    /// Returns a rule, unless it has ended.
    pub fn rule(
        &mut self,
        tables: &dyn Reader,
        id: RuleId,
    ) -> Result<Option<Rc<Rule>>, TableError> {
        if let Some(known) = self.rules.get(&id) {
            return Ok(known.clone());
        }
        let rule = match id {
            _ if table::has::<RetiredRules>(tables, &(self.tenant, id))? => None,
            RuleId::Hold(hold, item) => {
                table::get::<HoldItems>(tables, &(self.tenant, hold, item))?.map(Rule::Hold)
            }
            RuleId::Policy(id) => table::get::<RetentionPolicies>(tables, &(self.tenant, id))?
                .map(|policy| Rule::Policy(policy.terms)),
        };
        let rule = rule.map(Rc::new);
        self.rules.insert(id, rule.clone());
        Ok(rule)
    }

    /// Returns the rules that are bound to exactly this subject.
    pub fn bound(&self, tables: &dyn Reader, subject: Subject) -> Result<Rules, TableError> {
        let rows = table::all::<Bindings>(tables, &(self.tenant, subject))?;
        let mut rules: Rules = rows.into_iter().map(|(key, binding)| (key.2, binding)).collect();
        if let Some((draft, scope)) = &self.draft {
            rules.remove(draft);
            rules.extend(scope.contains(&subject).then_some((*draft, Binding::Scope)));
        }
        Ok(rules)
    }

    /// Returns the rules for what a user or group owns.
    pub fn of_owner(
        &mut self,
        tables: &dyn Reader,
        owner: Principal,
    ) -> Result<Rc<Rules>, TableError> {
        if let Some(known) = self.owners.get(&owner) {
            return Ok(Rc::clone(known));
        }
        let mut rules = self.bound(tables, owner.into())?;
        if let Principal::User(user) = owner {
            for ((_, _, group), ()) in table::all::<UserGroups>(tables, &(self.tenant, user))? {
                merge(&mut rules, &self.bound(tables, Subject::Group(group))?);
            }
        }
        let rules = Rc::new(rules);
        self.owners.insert(owner, Rc::clone(&rules));
        Ok(rules)
    }

    /// Returns the legal holds on the former users who owned a file or share.
    fn of_former_owners(
        &mut self,
        tables: &dyn Reader,
        target: Target,
    ) -> Result<Rules, TableError> {
        let owners = table::get::<FormerOwners>(tables, &(self.tenant, target))?;
        let mut rules = Rules::new();
        for user in owners.unwrap_or_default() {
            merge(&mut rules, &*self.of_owner(tables, Principal::User(user))?);
        }
        rules.retain(|rule, _| matches!(rule, RuleId::Hold(..)));
        Ok(rules)
    }

    pub fn location(
        &mut self,
        tables: &dyn Reader,
        share: ShareId,
        parent: Parent,
    ) -> Result<Rc<Location>, TableError> {
        if let Some(known) = self.locations.get(&(share, parent)) {
            return Ok(Rc::clone(known));
        }
        let mut location = Location { is_purged: true, ..Location::default() };
        if let Some(folder) = parent {
            if let Some(row) = table::get::<Items>(tables, &(self.tenant, ItemId::Folder(folder)))?
            {
                location = Location::clone(&*self.location(tables, share, row.parent)?);
                location.is_trashed |= matches!(row.state, ItemState::Trashed(_));
                location.is_purged |= row.state == ItemState::Purging;
            } else if table::level::active(tables)? >= feature::SECOND_STAGE {
                // A purged item that admins can still restore can outlive its folder.
                location.rules.clone_from(&self.location(tables, share, None)?.rules);
            }
            merge(&mut location.rules, &self.bound(tables, Subject::Folder(folder))?);
        } else if let Some(row) = table::get::<Shares>(tables, &(self.tenant, share))? {
            (location.is_trashed, location.is_purged) = (row.trashed.is_some(), row.purging);
            location.rules = self.bound(tables, Subject::Tenant)?;
            merge(&mut location.rules, &self.bound(tables, Subject::Share(share))?);
            merge(&mut location.rules, &*self.of_owner(tables, row.owner)?);
            merge(&mut location.rules, &self.of_former_owners(tables, Target::Share(share))?);
        }
        let location = Rc::new(location);
        self.locations.insert((share, parent), Rc::clone(&location));
        Ok(location)
    }

    /// Returns the active rules for a file.
    pub fn of_file(
        &mut self,
        tables: &dyn Reader,
        id: FileId,
        item: &Item,
    ) -> Result<Rules, TableError> {
        let pinned = self.bound(tables, Subject::File(id))?;
        let mut candidates = self.location(tables, item.share, item.parent)?.rules.clone();
        merge(&mut candidates, &*self.of_owner(tables, Principal::User(item.owner))?);
        merge(&mut candidates, &self.of_former_owners(tables, Target::Item(ItemId::File(id)))?);
        merge(&mut candidates, &pinned);
        let mut rules = Rules::new();
        for (rule, binding) in candidates {
            let applies = match self.rule(tables, rule)?.as_deref() {
                None => false,
                Some(Rule::Policy(_)) => true,
                // A hold that is bound to the file itself matched an earlier name.
                Some(Rule::Hold(scope)) => {
                    pinned.contains_key(&rule) || selects(tables, scope, item.name.as_str())?
                }
            };
            rules.extend(applies.then_some((rule, binding)));
        }
        Ok(rules)
    }

    /// Returns the legal holds on an upload that is no version of a file: its name was taken, or
    /// its file is gone. They are those of a file that its author has created in its place.
    pub fn of_upload(&mut self, tables: &dyn Reader, row: &Conflict) -> Result<Rules, TableError> {
        let item = table::get::<Items>(tables, &(self.tenant, row.item))?;
        let is_edit = matches!(row.item, ItemId::File(_)) && row.kind != ConflictKind::Name;
        if is_edit && item.as_ref().is_some_and(|item| item.state != ItemState::Purging) {
            return Ok(Rules::new());
        }
        let parent = item.and_then(|item| item.parent);
        let mut candidates = self.location(tables, row.share, parent)?.rules.clone();
        merge(&mut candidates, &*self.of_owner(tables, Principal::User(row.user))?);
        if let Some(version) = &row.content {
            merge(&mut candidates, &*self.of_owner(tables, Principal::User(version.created_by))?);
        }
        let name = row.name.as_ref().unwrap_or(&row.item_name);
        let mut rules = Rules::new();
        for (rule, binding) in candidates {
            if let Some(Rule::Hold(scope)) = self.rule(tables, rule)?.as_deref()
                && selects(tables, scope, name.as_str())?
            {
                rules.insert(rule, binding);
            }
        }
        Ok(rules)
    }

    /// Returns what forbids destroying a file's version from `modified_at`. With the time of its
    /// newest content, the result holds for all its versions.
    pub fn protection(
        &mut self,
        tables: &dyn Reader,
        (id, item): (FileId, &Item),
        modified_at: Timestamp,
        now: Timestamp,
    ) -> Result<Option<ComplianceRefusal>, TableError> {
        let mut until = now;
        for rule in self.of_file(tables, id, item)?.into_keys() {
            match self.rule(tables, rule)?.as_deref() {
                Some(Rule::Hold(_)) => return Ok(Some(ComplianceRefusal::LegalHold)),
                Some(Rule::Policy(terms)) => {
                    until = until.max(deadline(terms, item, modified_at, terms.minimum_days));
                }
                None => {}
            }
        }
        Ok((until > now).then_some(ComplianceRefusal::Retention { until }))
    }

    /// Returns the rules behind the result of [`Self::protection`].
    pub fn protecting_rules(
        &mut self,
        tables: &dyn Reader,
        (id, item): (FileId, &Item),
        modified_at: Timestamp,
        now: Timestamp,
    ) -> Result<Vec<RuleId>, TableError> {
        let mut rules = Vec::new();
        for rule in self.of_file(tables, id, item)?.into_keys() {
            let protects = match self.rule(tables, rule)?.as_deref() {
                Some(Rule::Hold(_)) => true,
                Some(Rule::Policy(terms)) => {
                    deadline(terms, item, modified_at, terms.minimum_days) > now
                }
                None => false,
            };
            rules.extend(protects.then_some(rule));
        }
        Ok(rules)
    }
}

fn selects(tables: &dyn Reader, scope: &HoldItem, name: &str) -> Result<bool, TableError> {
    let patterns = (scope.include.as_deref(), scope.exclude.as_deref());
    Ok(pattern::selects(patterns, name, table::level::active(tables)?))
}
