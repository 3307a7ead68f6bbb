//! How many failures a chunk survives, counted from where its shards are.
//!
//! A *placement* lists shard indexes, each with the failure domain that holds it. A domain may hold
//! several shards, and a shard may be in several domains.

/// Counts the distinct shards that remain without one domain.
pub(crate) fn count_outside<D: Eq>(placement: &[(u8, D)], failed: Option<&D>) -> usize {
    let mut seen = [false; 256];
    let left = placement.iter().filter(|(_, domain)| Some(domain) != failed);
    left.filter(|(index, _)| !std::mem::replace(&mut seen[usize::from(*index)], true)).count()
}

/// Counts the distinct shards.
pub fn count_shards<D: Eq>(placement: &[(u8, D)]) -> usize {
    count_outside(placement, None)
}

/// Returns how many domains can fail, whichever they are, with `needed` shards left. Returns `None`
/// if there are too few already. With duplicate shards, a result above zero is a lower bound.
pub fn tolerance<D: Copy + Eq>(needed: usize, placement: &[(u8, D)]) -> Option<usize> {
    let mut spare = count_shards(placement).checked_sub(needed)?;
    if placement.iter().any(|(_, domain)| count_outside(placement, Some(domain)) < needed) {
        return Some(0);
    }
    // A duplicate counts for the domain with the fewest shards.
    let load = |of: &[(u8, D)], domain: D| of.iter().filter(|(_, it)| *it == domain).count();
    let mut left = placement.to_vec();
    left.sort_by_key(|(index, domain)| (*index, load(placement, *domain)));
    left.dedup_by_key(|(index, _)| *index);
    let mut failures = 0;
    while let Some(&(_, worst)) = left.iter().max_by_key(|(_, domain)| load(&left, *domain))
        && let Some(rest) = spare.checked_sub(load(&left, worst))
    {
        left.retain(|(_, domain)| *domain != worst);
        (spare, failures) = (rest, failures + 1);
    }
    Some(failures.max(1))
}

/// Returns a shard that must be copied out of its domain, because the chunk would not survive the
/// loss of that domain.
pub fn exposed_shard<D: Copy + Eq>(needed: usize, placement: &[(u8, D)]) -> Option<(u8, D)> {
    placement.iter().copied().rfind(|(index, domain)| {
        count_outside(placement, Some(domain)) < needed
            && placement.iter().all(|(other, holder)| other != index || holder == domain)
    })
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::{prop_assert, prop_assert_eq, proptest};

    use super::{count_shards, exposed_shard, tolerance};

    /// Tries every set of the six domains.
    fn exact(needed: usize, placement: &[(u8, u8)]) -> Option<usize> {
        let is_fatal = |failed: &u8| {
            let mut left = placement.to_vec();
            left.retain(|(_, domain)| (failed >> domain) & 1 == 0);
            count_shards(&left) < needed
        };
        ((0..64).filter(is_fatal).map(u8::count_ones).min()? as usize).checked_sub(1)
    }

    proptest! {
        #[test]
        fn tolerance_is_never_too_high(
            needed in 1..5_usize, placement in vec((0..7_u8, 0..6_u8), 0..10),
        ) {
            let (counted, exact) = (tolerance(needed, &placement), exact(needed, &placement));
            prop_assert!(counted <= exact);
            if exact <= Some(1) || count_shards(&placement) == placement.len() {
                prop_assert_eq!(counted, exact);
            }
        }

        #[test]
        fn copying_exposed_shards_makes_two_domains_survive_either_loss(
            domains in vec(0..2_u8, 2..8),
        ) {
            let needed = domains.len() - 1;
            let mut placement: Vec<(u8, u8)> = (0..).zip(domains).collect();
            while let Some((index, domain)) = exposed_shard(needed, &placement) {
                placement.push((index, 1 - domain));
            }
            prop_assert_eq!(exact(needed, &placement), Some(1));
        }
    }
}
