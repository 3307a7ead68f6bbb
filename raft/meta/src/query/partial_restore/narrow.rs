//! Intersects what an item inherited in a backup with what it would inherit in another place.

use std::collections::{BTreeMap, BTreeSet};

use node_base::PermissionSet;
use raft_schema::table::acl::{AppliesTo, Effect, Entry, Trustee};

/// Returns the entries that replace inheritance, or `None` if the live ones allow no more than the
/// saved ones did. The result also keeps out users who have lost access since the backup.
pub fn narrow(
    mut saved: Vec<Entry>,
    live: Vec<Entry>,
    guests: &BTreeSet<Trustee>,
) -> Option<Vec<Entry>> {
    let term =
        |it: &Entry| (it.trustee, it.effect, it.applies_to, it.permissions.bits(), it.expires_at());
    let known: BTreeSet<_> = saved.iter().map(term).collect();
    let (new_denials, live): (Vec<_>, Vec<_>) =
        live.into_iter().partition(|it| it.effect == Effect::Deny && !known.contains(&term(it)));
    let mut allowed = BTreeMap::<_, Vec<&Entry>>::new();
    for entry in live.iter().filter(|it| it.effect == Effect::Allow) {
        allowed.entry((entry.trustee, entry.applies_to)).or_default().push(entry);
    }
    for entry in saved.iter_mut().filter(|it| it.effect == Effect::Allow) {
        let all = AppliesTo::ThisAndChildren;
        let keys =
            [(entry.trustee, entry.applies_to), (entry.trustee, all), (Trustee::Everyone, all)];
        // What is allowed to everyone is not allowed to a guest.
        let keys = &keys[..if guests.contains(&entry.trustee) { 2 } else { 3 }];
        let covering = keys.iter().filter_map(|key| allowed.get(key)).flatten().copied();
        limit_to(entry, &covering.collect::<Vec<_>>());
    }
    saved.retain(|entry| !entry.permissions.is_empty());
    saved.iter().map(term).ne(live.iter().map(term)).then(|| [new_denials, saved].concat())
}

/// Reduces an allow entry to what the covering ones allow, and to the time for which they do.
fn limit_to(entry: &mut Entry, covering: &[&Entry]) {
    let (lasting, ending): (Vec<&Entry>, Vec<&Entry>) =
        covering.iter().copied().partition(|it| it.outlasts(entry));
    let union =
        |entries: &[&Entry]| entries.iter().fold(PermissionSet::NONE, |a, b| a | b.permissions);
    let only_ending = entry.permissions & union(&ending) & !union(&lasting);
    entry.permissions = entry.permissions & union(covering);
    let needed = ending.iter().filter(|it| !(it.permissions & only_ending).is_empty());
    if let Some(first) = needed.min_by_key(|it| it.expires_at()) {
        entry.grant = first.grant;
    }
}
