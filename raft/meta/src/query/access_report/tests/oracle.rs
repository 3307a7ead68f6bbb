//! What the reports must say, from asking the evaluator about every user, link and item.

use std::collections::BTreeMap;

use node_base::{LinkId, Permission, PermissionSet, Timestamp, UserId};
use raft_schema::actor::Actor;
use raft_schema::chain::Chain;
use raft_schema::table::acl::Target;
use raft_schema::table::link::LinkKind;

use super::super::sources::with_child;
use super::super::{Access, Delta, ItemRow, Place, Preview, Subject, UserRow, is_file, targets};
use super::world::World;
use crate::access::Viewer;
use crate::query::link::LinkState;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Who {
    User(UserId),
    Link(LinkId),
}

impl Who {
    fn of(subject: &Subject) -> Self {
        match subject {
            Subject::User(user) => Self::User(user.id),
            Subject::Link(link) => Self::Link(link.id),
        }
    }
}

/// Says what is wrong with a report.
pub(super) type Checked = Result<(), String>;

fn same<T: PartialEq + std::fmt::Debug>(what: &str, reported: T, expected: T) -> Checked {
    match reported == expected {
        true => Ok(()),
        false => Err(format!("{what}: reported {reported:?}, expected {expected:?}")),
    }
}

fn everyone(world: &World) -> Vec<Who> {
    let users = world.users.iter().copied().map(Who::User);
    users.chain(world.links.iter().copied().map(Who::Link)).collect()
}

/// Returns `None` for a link that does not work, or that only uploads while `top` is a file.
fn viewer(world: &World, who: Who, top: Target, now: Timestamp) -> Option<Viewer> {
    let (tables, tenant) = (world.tables(), world.tree.fixture.tenant);
    match who {
        Who::User(user) => Some(Viewer::of_user(tables, now, tenant, user).unwrap()),
        Who::Link(id) => {
            let state = LinkState::read(tables, now, (tenant, id)).unwrap()?;
            let is_useless = state.link.kind == LinkKind::Upload && is_file(top);
            let visitor = Viewer::of_actor(tables, now, Actor::Link(state.visitor())).unwrap();
            (state.is_open() && !is_useless).then_some(visitor)
        }
    }
}

fn access(world: &World, viewer: Option<&Viewer>, chain: &Chain) -> Access {
    let Some(viewer) = viewer else { return Access::default() };
    let mask = |chain: &Chain| viewer.mask(world.tables(), chain).unwrap();
    let child = |owner| match is_file(chain.target()) {
        true => PermissionSet::NONE,
        false => mask(&with_child(chain, owner)),
    };
    Access { itself: mask(chain), contents: child(1.into()), own_contents: child(viewer.user()) }
}

pub(super) fn check_item(world: &World, chain: &Chain, rows: &[ItemRow]) -> Checked {
    let inner_root = |who| {
        let Who::Link(id) = who else { return None };
        let fixture = &world.tree.fixture;
        let state = LinkState::read(world.tables(), fixture.now, (fixture.tenant, id)).unwrap()?;
        state.chain.filter(|root| targets(root).any(|above| above == chain.target()))
    };
    let at = |who, now| {
        let place = inner_root(who).unwrap_or_else(|| chain.clone());
        access(world, viewer(world, who, place.target(), now).as_ref(), &place)
    };
    let mut expected = Vec::new();
    for who in everyone(world) {
        let found = at(who, world.tree.fixture.now);
        if !(found.itself | found.contents).is_empty() {
            let has_ended = |end: &Timestamp| match who {
                Who::User(_) => (at(who, *end).itself | at(who, *end).contents).is_empty(),
                Who::Link(id) => {
                    let key = (world.tree.fixture.tenant, id);
                    LinkState::read(world.tables(), *end, key).unwrap().unwrap().expires_at
                        == Some(*end)
                }
            };
            expected.push((who, found, world.ends[1..].iter().copied().find(has_ended)));
        }
    }
    let mut reported: Vec<_> =
        rows.iter().map(|row| (Who::of(&row.subject), row.access, row.expires_at)).collect();
    reported.sort_by_key(|row| row.0);
    expected.sort_by_key(|row| row.0);
    same("users and links", reported, expected)?;
    for ItemRow { subject, access, sources, .. } in rows {
        let explained = sources.iter().fold(PermissionSet::NONE, |all, it| all | it.permissions);
        let needed = access.itself | access.contents;
        if matches!(subject, Subject::User(_)) {
            same("explained permissions", explained & needed, needed)?;
            let excess = explained & !(needed | access.own_contents);
            same("reasons for nothing", excess, PermissionSet::NONE)?;
        }
    }
    Ok(())
}

/// Checks that the nearest row at or above each item gives exactly the user's permissions on it.
pub(super) fn check_user(world: &World, user: UserId, rows: &[UserRow]) -> Checked {
    let viewer = world.tree.viewer(user);
    for row in rows {
        let chain = world.chain(row.place.target.ok_or("an administrator sees every place")?);
        same("is in the trash", chain.is_trashed(), false)?;
        same("access at a place", row.access, access(world, Some(&viewer), &chain))?;
    }
    for chain in world.live() {
        let nearest =
            targets(&chain).find_map(|at| rows.iter().find(|it| it.place.target == Some(at)));
        let reported = match nearest {
            None => PermissionSet::NONE,
            Some(row) if row.place.target == Some(chain.target()) => row.access.itself,
            Some(row) if chain.item().is_some_and(|it| it.owner == user) => row.access.own_contents,
            Some(row) => row.access.contents,
        };
        let what = format!("permissions of {user} on {:?}", chain.target());
        same(&what, reported, viewer.mask(world.tables(), &chain).unwrap())?;
    }
    Ok(())
}

/// Checks that a place shows nothing that the reader has no permission on.
pub(super) fn check_place(world: &World, reader: &Viewer, place: &Place) -> Checked {
    let mask = |chain: &Chain| reader.mask(world.tables(), chain).unwrap();
    for chain in world.live() {
        let Some(item) = chain.item() else {
            let roles = crate::access::roles(world.tables(), reader, chain.share_id).unwrap();
            let is_named = place.share.as_ref().is_some_and(|(id, _)| *id == chain.share_id);
            same("a hidden share", is_named && roles.is_empty() && mask(&chain).is_empty(), false)?;
            continue;
        };
        let is_named = place.path.iter().flatten().any(|name| name == item.name.as_str());
        same("a hidden name", is_named && !mask(&chain).contains(Permission::Read), false)?;
        same(
            "a hidden id",
            place.target == Some(chain.target()) && mask(&chain).is_empty(),
            false,
        )?;
    }
    Ok(())
}

/// The permissions of each user and link on each live item at or below a target, and on a new item
/// of another user in each folder there.
pub(super) type Snapshot = BTreeMap<(Who, Target), [PermissionSet; 2]>;

pub(super) fn snapshot(world: &World, top: Target) -> Snapshot {
    let mut chains = world.live();
    chains.retain(|chain| targets(chain).any(|above| above == top));
    let mut snapshot = Snapshot::new();
    for who in everyone(world) {
        let viewer = viewer(world, who, top, world.tree.fixture.now);
        for chain in &chains {
            let mask = |it: &Chain| viewer.as_ref().map(|v| v.mask(world.tables(), it).unwrap());
            let child = (!is_file(chain.target())).then(|| with_child(chain, 1.into()));
            let masks = [mask(chain), child.as_ref().and_then(mask)];
            snapshot.insert((who, chain.target()), masks.map(Option::unwrap_or_default));
        }
    }
    snapshot
}

pub(super) fn deltas(top: Target, before: &Snapshot, after: &Snapshot) -> BTreeMap<Who, Delta> {
    let mut deltas = BTreeMap::<Who, Delta>::new();
    for (key @ (who, target), old) in before {
        let (new, delta) = (after[key], deltas.entry(*who).or_default());
        let [gained, gained_below] = [0, 1].map(|at| new[at] & !old[at]);
        let [lost, lost_below] = [0, 1].map(|at| old[at] & !new[at]);
        delta.gained_below = delta.gained_below | gained_below;
        delta.lost_below = delta.lost_below | lost_below;
        if *target == top {
            (delta.gained, delta.lost) = (gained, lost);
        } else {
            delta.gained_below = delta.gained_below | gained;
            delta.lost_below = delta.lost_below | lost;
        }
    }
    deltas.retain(|_, delta| *delta != Delta::default());
    deltas
}

/// `may_see` is whether the reader manages everything involved, or `None` for a guest.
pub(super) fn check_preview(
    preview: &Preview,
    (reader, may_see): (UserId, Option<bool>),
    expected: &BTreeMap<Who, Delta>,
) -> Checked {
    let mut others = expected.clone();
    same("complete", preview.is_complete, true)?;
    same("own change", preview.own, others.remove(&Who::User(reader)).unwrap_or_default())?;
    others.retain(|_, _| may_see.is_some());
    let gain = others.values().any(|it| !(it.gained | it.gained_below).is_empty());
    let lose = others.values().any(|it| !(it.lost | it.lost_below).is_empty());
    same("others gain and lose", (preview.others_gain, preview.others_lose), (gain, lose))?;
    others.retain(|_, _| may_see == Some(true));
    same("others", listed(preview), others)
}

pub(super) fn listed(preview: &Preview) -> BTreeMap<Who, Delta> {
    preview.others.iter().map(|(subject, delta)| (Who::of(subject), *delta)).collect()
}
