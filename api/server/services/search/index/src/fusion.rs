//! Hybrid ranking: a weighted sum of min-max normalised scores.

use std::collections::{BTreeMap, BTreeSet};

use crate::{Hit, Key};

/// Merges two rankings into one hit per key, best first, with scores from 0 to 1.
///
/// `alpha` is the weight of `semantic`. Each ranking must be sorted best first; only the first hit
/// of a key counts. Equal scores keep the order of the ranking with more weight.
pub fn fuse(keyword: &[Hit], semantic: &[Hit], alpha: f32) -> Vec<Hit> {
    let mut rankings = [(keyword, 1.0 - alpha), (semantic, alpha)];
    if alpha > 0.5 {
        rankings.reverse();
    }
    let mut fused: Vec<Hit> = Vec::new();
    let mut places: BTreeMap<Key, usize> = BTreeMap::new();
    for (ranking, weight) in rankings {
        let mut seen = BTreeSet::new();
        let best: Vec<&Hit> = ranking.iter().filter(|hit| seen.insert(hit.key)).collect();
        let high = best.iter().map(|hit| hit.score).fold(f32::MIN, f32::max);
        let low = best.iter().map(|hit| hit.score).fold(f32::MAX, f32::min);
        for hit in best {
            let normalised = if high > low { (hit.score - low) / (high - low) } else { 1.0 };
            let place = *places.entry(hit.key).or_insert(fused.len());
            if place == fused.len() {
                fused.push(Hit { key: hit.key, score: 0.0 });
            }
            fused[place].score += weight * normalised;
        }
    }
    fused.sort_by(|a, b| b.score.total_cmp(&a.score));
    fused
}

#[cfg(test)]
mod tests {
    use super::{Hit, Key, fuse};

    fn check(keyword: &[(Key, f32)], semantic: &[(Key, f32)], alpha: f32, expected: &[(Key, f32)]) {
        let hits = |pairs: &[(Key, f32)]| -> Vec<Hit> {
            pairs.iter().map(|&(key, score)| Hit { key, score }).collect()
        };
        assert_eq!(fuse(&hits(keyword), &hits(semantic), alpha), hits(expected));
    }

    #[test]
    fn scores_are_normalised_and_weighted() {
        let keyword = [(1, 30.0), (2, 20.0), (3, 10.0)];
        let semantic = [(2, 0.75), (4, 0.25), (2, 0.125)];
        check(&keyword, &semantic, 0.5, &[(2, 0.75), (1, 0.5), (3, 0.0), (4, 0.0)]);
        check(&keyword, &semantic, 0.0, &[(1, 1.0), (2, 0.5), (3, 0.0), (4, 0.0)]);
        check(&keyword, &semantic, 1.0, &[(2, 1.0), (4, 0.0), (1, 0.0), (3, 0.0)]);
        check(&[(7, 3.0)], &[(8, 0.9)], 0.5, &[(7, 0.5), (8, 0.5)]);
        check(&[], &[], 0.5, &[]);
    }
}
