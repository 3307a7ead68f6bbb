//! Computes an ACL that allows only what the permissions of two items both allow.
//!
//! An ACL cannot say "members of both groups". The result therefore takes the deny entries of both
//! sides and the allow entries of one, and then denies the individual users who would gain by that.
//! Groups and memberships stay references, so a user who leaves one loses access to the result too.

use std::collections::BTreeSet;

use node_base::{AceId, Permission, PermissionSet, TenantId, Timestamp, UserId, limits};
use raft_meta::access::{Viewer, allowed_by, copy};
use raft_meta::query::guest;
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{AppliesTo, Effect, Entry, Trustee};
use raft_schema::table::item::ItemId;
use raft_schema::table::people::{GroupMembers, Users};

use super::acl_store::{Acl, granted_by, load_acl};
use super::{expiry, grant};
use crate::rules::item::tree::leaf;
use crate::rules::{Abort, Txn};

/// The most users who are compared one by one. With more, only the writer keeps access.
const USERS_MAX: usize = 1_000;

/// The most end dates at which one user is compared. With more, only the writer keeps access.
const ENDS_MAX: usize = 64;

/// The id of an entry that is not stored yet.
pub(super) fn no_id() -> AceId {
    AceId::from(0)
}

/// Returns how much of each chain (an item and its ancestors) is below their nearest common folder.
pub(super) fn own_depths(a: &Chain, b: &Chain) -> (usize, usize) {
    let folders = a.items.iter().skip(1).rev().zip(b.items.iter().skip(1).rev());
    let common = folders.take_while(|(a, b)| a.0 == b.0).count();
    (a.items.len() - common, b.items.len() - common)
}

/// All entries that apply to one item, in the order of evaluation.
struct EffectiveAcl {
    /// References to share memberships have the permissions that they give now.
    entries: Vec<Entry>,
    /// How many are the item's own.
    own: usize,
    /// How many do not come from a folder or share that also contains the other item.
    distinct: usize,
    /// Whether inheritance ends below that folder.
    is_isolated: bool,
}

impl EffectiveAcl {
    fn of(txn: &Txn<'_>, chain: &Chain, other: &Chain) -> Result<Self, Abort> {
        let (tenant, depth) = (txn.author()?.0, own_depths(chain, other).0);
        let Acl { mut entries, inherits } = load_acl(txn.reader(), tenant, chain)?;
        let (own, mut distinct) = (entries.len(), entries.len());
        if inherits {
            for inherited in copy::reaching(txn.reader(), txn.now, chain, tenant)? {
                let is_common =
                    chain.share_id == other.share_id && inherited.distance as usize >= depth;
                distinct += usize::from(!is_common);
                entries.push(Entry { id: no_id(), ..inherited.entry });
            }
        }
        for entry in &mut entries {
            if let Some(membership) = entry.membership {
                entry.permissions = granted_by(txn, tenant, chain.share_id, membership)?;
            }
        }
        let is_isolated = chain.items[..depth].iter().any(|(_, item)| !item.inherits);
        Ok(Self { entries, own, distinct, is_isolated })
    }

    /// Turns the entries into ones that `item` can have.
    fn adapt(&mut self, item: &Chain, (from_folder, to_folder): (bool, bool)) {
        for entry in &mut self.entries {
            entry.id = no_id();
            entry.membership.take_if(|membership| membership.share != item.share_id);
            if from_folder == to_folder {
                continue;
            }
            let is_partial_allow =
                entry.effect == Effect::Allow && entry.applies_to != AppliesTo::ThisAndChildren;
            if from_folder && (is_partial_allow || entry.trustee == Trustee::CreatorOwner) {
                entry.permissions = PermissionSet::NONE;
            }
            entry.applies_to = AppliesTo::ThisAndChildren;
        }
    }

    fn distinct(&self, effect: Effect) -> impl Iterator<Item = &Entry> {
        self.entries[..self.distinct].iter().filter(move |entry| entry.effect == effect)
    }

    /// Returns the trustees to whom this side may allow more than the other.
    fn wider_for(&self, txn: &Txn<'_>, other: &Self) -> Result<Vec<Trustee>, Abort> {
        // What the other side allows to everyone, it does not allow to a guest.
        let guests = guest::among(txn.reader(), txn.author()?.0, &self.entries[..self.distinct])?;
        let allows = self.distinct(Effect::Allow);
        let wider_for = allows.filter(|it| guests.contains(&it.trustee) || !other.allows(it));
        Ok(wider_for.map(|it| it.trustee).collect())
    }

    /// Returns whether this side is certain to deny all that `entry` denies.
    fn denies(&self, entry: &Entry) -> bool {
        let first = self.entries[..self.distinct].iter();
        first.take_while(|it| it.effect == Effect::Deny).any(|it| includes(it, entry))
    }

    /// Returns whether this side allows all that `entry` allows, its distinct deny entries aside.
    fn allows(&self, entry: &Entry) -> bool {
        let common =
            self.entries[self.distinct..].iter().take_while(|it| it.effect == Effect::Allow);
        self.distinct(Effect::Allow).chain(common).any(|it| includes(it, entry))
    }
}

fn includes(wider: &Entry, entry: &Entry) -> bool {
    [entry.trustee, Trustee::Everyone].contains(&wider.trustee)
        && wider.is_owner_limit() == entry.is_owner_limit()
        && [entry.applies_to, AppliesTo::ThisAndChildren].contains(&wider.applies_to)
        && (entry.permissions & !wider.permissions).is_empty()
        && wider.outlasts(entry)
}

/// Returns the new ACL of `item`, or `None` if it is no more open than `source` already.
pub(super) fn acl(txn: &Txn<'_>, source: &Chain, item: &Chain) -> Result<Option<Acl>, Abort> {
    let (tenant, writer) = txn.author()?;
    let ((source_id, source_row), (id, row)) = (leaf(source)?, leaf(item)?);
    let is_folder = matches!(id, ItemId::Folder(_));
    let mut theirs = EffectiveAcl::of(txn, source, item)?;
    if source.share_id != item.share_id {
        for entry in &mut theirs.entries {
            expiry::end_with_membership(txn, tenant, entry)?;
        }
    }
    theirs.adapt(item, (matches!(source_id, ItemId::Folder(_)), is_folder));
    let ours = EffectiveAcl::of(txn, item, source)?;
    // The side that stops inheritance supplies the allow entries: future members get nothing.
    let takes_theirs =
        (theirs.is_isolated || source.share_id != item.share_id) && !ours.is_isolated;
    let (base, other) = if takes_theirs { (&theirs, &ours) } else { (&ours, &theirs) };
    let (own, inherited) =
        base.entries.split_at(if takes_theirs { base.entries.len() } else { base.own });
    let denials = other.distinct(Effect::Deny).filter(|entry| !base.denies(entry));
    let mut entries: Vec<Entry> = denials.chain(own).cloned().collect();
    let wider_for = base.wider_for(txn, other)?;
    for entry in entries.iter_mut().filter(|entry| entry.effect == Effect::Allow) {
        // The future owners of a folder's children cannot be compared.
        if entry.trustee == Trustee::CreatorOwner && wider_for.contains(&entry.trustee) {
            entry.permissions = PermissionSet::NONE;
        }
    }
    let viewer_of = |user| Viewer::of_user(txn.reader(), txn.now, tenant, user);
    let writers = allowed_at(&ours.entries, &viewer_of(writer)?, txn.now)[0];
    let for_writer = |permissions| grant::while_held(txn, &[source, item], writer, permissions);
    let private = || {
        let limits = theirs.entries.iter().chain(&ours.entries).filter(|it| it.is_owner_limit());
        let limits = limits.map(|limit| Entry { id: no_id(), ..limit.clone() });
        Ok(Some(to_rights(limits.chain(for_writer(writers)?).collect(), false)))
    };
    let Some(mut users) = users_of(txn, tenant, &wider_for)? else { return private() };
    users.extend([writer, row.owner, source_row.owner]);
    let combined = [entries.as_slice(), inherited].concat();
    let mut writer_lacks = PermissionSet::NONE;
    for user in users {
        let viewer = viewer_of(user)?;
        let acls = [theirs.entries.as_slice(), &ours.entries, &combined];
        let keeps = (user == writer && !viewer.bypasses_acls()).then_some(row.owner == writer);
        let Some((excess, lacks)) = compare(acls, &viewer, is_folder, keeps) else {
            return private();
        };
        writer_lacks = writer_lacks | lacks;
        if !excess.is_empty() {
            entries.insert(0, entry_for(user, Effect::Deny, excess));
        }
    }
    if !takes_theirs && entries == own {
        return Ok(None);
    }
    let entries = [for_writer(writer_lacks)?, entries].concat();
    if entries.len() > limits::ACL_ENTRIES_MAX {
        return private();
    }
    let result = to_rights(entries, row.inherits && !takes_theirs);
    Ok((takes_theirs || !is_same(&result, &to_rights(own.to_vec(), row.inherits)))
        .then_some(result))
}

/// Returns whether some user can read an item's folder and not the item, or they are too many to
/// compare.
pub(super) fn excludes_reader(txn: &Txn<'_>, item: &Chain) -> Result<bool, Abort> {
    let (tenant, folder) = (txn.author()?.0, item.parent());
    let own = EffectiveAcl::of(txn, item, item)?.entries;
    let above = EffectiveAcl::of(txn, &folder, &folder)?.entries;
    let named = |entries: &[Entry], effect| -> Vec<Trustee> {
        let reads = |it: &&Entry| {
            it.effect == effect
                && it.permissions.contains(Permission::Read)
                && it.applies_to != AppliesTo::ChildrenOnly
        };
        entries.iter().filter(reads).map(|entry| entry.trustee).collect()
    };
    let (allowed, mut doubtful) = (named(&own, Effect::Allow), named(&above, Effect::Allow));
    doubtful.retain(|trustee| !allowed.contains(trustee));
    if allowed.contains(&Trustee::Everyone) {
        let guests = guest::among(txn.reader(), tenant, &above)?;
        doubtful.retain(|trustee| guests.contains(trustee));
    }
    doubtful.extend(named(&own, Effect::Deny));
    excludes_any(txn, item, &doubtful)
}

/// Returns whether an item at the top of a share keeps out a member, whom no entry of its folder
/// names. The share's owner does not count, because a connector's source seldom knows them.
pub(super) fn excludes_member(txn: &Txn<'_>, item: &Chain) -> Result<bool, Abort> {
    if item.items.len() != 1 {
        return Ok(false);
    }
    let key = (txn.author()?.0, item.share_id);
    let members = table::some::<table::share::Members>(txn.reader(), &key, usize::MAX)?;
    let others = members.into_iter().map(|key| key.2).filter(|who| *who != item.share.owner);
    let mut doubtful = Vec::from_iter(others.map(Trustee::from));
    doubtful.extend(item.share.is_public.then_some(Trustee::Everyone));
    // Members that are too many to compare need no comparison if the ACL names them.
    let own = EffectiveAcl::of(txn, item, item)?.entries;
    let decides = |it: &&Entry| {
        it.permissions.contains(Permission::Read) && it.applies_to != AppliesTo::ChildrenOnly
    };
    let (allows, denials): (Vec<&Entry>, Vec<&Entry>) =
        own.iter().filter(decides).partition(|it| it.effect == Effect::Allow);
    doubtful.retain(|who| !allows.iter().any(|it| [*who, Trustee::Everyone].contains(&it.trustee)));
    doubtful.extend(denials.iter().map(|it| it.trustee));
    excludes_any(txn, item, &doubtful)
}

fn excludes_any(txn: &Txn<'_>, item: &Chain, doubtful: &[Trustee]) -> Result<bool, Abort> {
    let (tenant, folder) = (txn.author()?.0, item.parent());
    let Some(users) = users_of(txn, tenant, doubtful)? else { return Ok(true) };
    for user in users {
        let viewer = Viewer::of_user(txn.reader(), txn.now, tenant, user)?;
        let reads = |chain| viewer.verdict(txn.reader(), chain).map(|it| it.listed);
        if (reads(&folder)? & !reads(item)?).contains(Permission::Read) {
            return Ok(true);
        }
    }
    Ok(false)
}

fn allowed_at(entries: &[Entry], viewer: &Viewer, at: Timestamp) -> [PermissionSet; 2] {
    if entries.iter().all(|entry| entry.is_live(at)) {
        return allowed_by(entries, viewer);
    }
    let live: Vec<Entry> = entries.iter().filter(|entry| entry.is_live(at)).cloned().collect();
    allowed_by(&live, viewer)
}

/// Returns what the third ACL allows a user beyond the first two, now or after one of the user's
/// grants has ended, and what the writer then lacks. `writer_owns` is `None` for other users.
fn compare(
    acls: [&[Entry]; 3],
    viewer: &Viewer,
    is_folder: bool,
    writer_owns: Option<bool>,
) -> Option<(PermissionSet, PermissionSet)> {
    let entries = acls.into_iter().flatten().filter(|entry| grant::names(entry, viewer));
    let mut times: BTreeSet<Timestamp> = entries.filter_map(Entry::expires_at).collect();
    times.retain(|end| viewer.now() < *end);
    if times.len() > ENDS_MAX {
        return None;
    }
    times.insert(viewer.now());
    let (mut excess, mut first) = (PermissionSet::NONE, None);
    for at in times {
        let [a, b, got] = acls.map(|it| allowed_at(it, viewer, at));
        let below = if is_folder { got[1] & !(a[1] & b[1]) } else { PermissionSet::NONE };
        let kept = match writer_owns {
            // A program must be able to finish and remove its own temporary files.
            Some(true) => b[0] & (a[0] | editing()),
            Some(false) => a[0] & b[0],
            None => PermissionSet::NONE,
        };
        excess = excess | (((got[0] & !(a[0] & b[0])) | below) & !kept);
        first.get_or_insert((kept, got[0]));
    }
    first.map(|(kept, got)| (excess, kept & (!got | excess)))
}

fn editing() -> PermissionSet {
    [Permission::Read, Permission::Write, Permission::Create, Permission::Delete]
        .into_iter()
        .collect()
}

fn is_same(a: &Acl, b: &Acl) -> bool {
    let terms = |acl: &Acl| -> BTreeSet<_> {
        acl.entries.iter().map(|entry| (copy::key(entry), entry.permissions.bits())).collect()
    };
    terms(a) == terms(b)
}

/// Returns the users that the trustees stand for, or `None` if they are too many.
fn users_of(
    txn: &Txn<'_>,
    tenant: TenantId,
    trustees: &[Trustee],
) -> Result<Option<BTreeSet<UserId>>, Abort> {
    let (tables, limit) = (txn.reader(), USERS_MAX + 1);
    let mut users = BTreeSet::new();
    for trustee in trustees {
        match *trustee {
            Trustee::User(user) => users.extend([user]),
            Trustee::Group(group) => {
                let members = table::some::<GroupMembers>(tables, &(tenant, group), limit)?;
                users.extend(members.into_iter().map(|key| key.2));
            }
            Trustee::Everyone => {
                let all = table::some::<Users>(tables, &(tenant,), limit)?;
                users.extend(all.into_iter().map(|key| key.1));
            }
            Trustee::CreatorOwner | Trustee::OwnersExcept(_) => {}
        }
        if users.len() > USERS_MAX {
            return Ok(None);
        }
    }
    Ok(Some(users))
}

pub(super) fn entry_for(user: UserId, effect: Effect, permissions: PermissionSet) -> Entry {
    let (trustee, applies_to) = (Trustee::User(user), AppliesTo::ThisAndChildren);
    Entry {
        id: no_id(),
        trustee,
        effect,
        permissions,
        applies_to,
        layer: 0,
        membership: None,
        grant: None,
    }
}

/// Expresses the entries' order as layers (precedence ranks), and drops those that decide nothing.
pub(super) fn to_rights(ordered: Vec<Entry>, inherits: bool) -> Acl {
    let mut entries: Vec<Entry> = Vec::new();
    for mut entry in ordered {
        if entry.membership.is_some() {
            entry.permissions = PermissionSet::NONE;
        } else {
            let same = |it: &&Entry| {
                (it.trustee, it.applies_to) == (entry.trustee, entry.applies_to)
                    && it.outlasts(&entry)
            };
            let earlier = entries.iter().filter(same).map(|it| it.permissions);
            entry.permissions = earlier.fold(entry.permissions, |left, decided| left & !decided);
            if entry.permissions.is_empty() {
                continue;
            }
        }
        entry.layer = entries.last().map_or(0, |it| it.layer + u16::from(it.effect > entry.effect));
        // Clients edit an entry of layer 0 by adding it again, which never replaces a membership.
        entry.layer = entry.layer.max(u16::from(entry.membership.is_some()));
        match entries.iter_mut().find(|known| copy::key(known) == copy::key(&entry)) {
            Some(known) => known.permissions = known.permissions | entry.permissions,
            None => entries.push(entry),
        }
    }
    Acl { entries, inherits }
}
