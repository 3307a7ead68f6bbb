//! Repeats a comparison, and keeps the median of each side.

use std::path::{Path, PathBuf};

use crate::failure::Failure;

use super::processor::bound_by_sha;
use super::row::{Figure, Row};
use super::{client, data};

const ROUNDS_VARIABLE: &str = "SCAIDRIVE_TEST_BENCH_ROUNDS";
pub(super) const ROUNDS: u64 = 3;
/// How many times as long as an earlier build ours may take.
const REGRESSION_MAX: f64 = 1.05;

/// Calls `measure` once per round with an empty folder below `scratch`. Every round must return
/// the same rows in the same order.
pub(super) fn medians(
    scratch: &Path,
    mut measure: impl FnMut(&Path) -> Result<Vec<Row>, Failure>,
) -> Result<Vec<Row>, Failure> {
    compare(scratch, &[], |_, scratch| measure(scratch))
}

/// Like [`medians`], and each round also passes the binaries of each earlier build to `measure`.
pub(super) fn compare(
    scratch: &Path,
    earlier: &[PathBuf],
    mut measure: impl FnMut(Option<&Path>, &Path) -> Result<Vec<Row>, Failure>,
) -> Result<Vec<Row>, Failure> {
    let mut builds = vec![Build { binaries: None, suffix: String::new(), rounds: Vec::new() }];
    for binaries in earlier {
        let suffix = format!("-vs-{}", client::version(binaries)?);
        builds.push(Build { binaries: Some(binaries), suffix, rounds: Vec::new() });
    }
    let mut failures = Vec::new();
    for round in 1..=data::number_from_env(ROUNDS_VARIABLE, ROUNDS)? {
        for index in turns(round, builds.len()) {
            let Build { binaries, suffix, rounds } = &mut builds[index];
            println!("-- round {round}{suffix}");
            let folder = scratch.join(format!("round-{round}"));
            match data::in_empty_folder(&folder, |folder| measure(*binaries, folder)) {
                Ok(rows) => {
                    for Row { name, ours, baseline, .. } in &rows {
                        println!("round {round}{suffix}: {name} {ours} against {baseline}");
                    }
                    rounds.push(rows);
                }
                // The other rounds still give a comparison.
                Err(failure) if !earlier.is_empty() => {
                    failures.push(Row::failed(format!("round-{round}{suffix}").leak(), &failure));
                }
                Err(failure) => return Err(failure),
            }
        }
    }
    let ours = merge(&builds[0].rounds);
    let compared = builds[1..].iter().flat_map(|it| beside(&ours, &merge(&it.rounds), &it.suffix));
    Ok(ours.iter().cloned().chain(compared).chain(failures).collect())
}

struct Build<'a> {
    /// `None` for ours.
    binaries: Option<&'a Path>,
    /// Ends the names of its rows.
    suffix: String,
    rounds: Vec<Vec<Row>>,
}

/// Returns the order of the builds in a round. A different one starts each round.
fn turns(round: u64, builds: usize) -> impl Iterator<Item = usize> {
    (0..builds).map(move |turn| (turn + round as usize - 1) % builds)
}

/// Compares each of our figures with that of an earlier build.
fn beside(ours: &[Row], earlier: &[Row], suffix: &str) -> Vec<Row> {
    let compare = |row: &Row| {
        let before = earlier.iter().find(|it| it.name == row.name && it.ours != Figure::Unknown)?;
        let ratio_max = match row.name {
            "cluster-download-cpu" => bound_by_sha(0.8, 0.7),
            "cluster-upload-cpu" => 0.85,
            _ => REGRESSION_MAX,
        };
        let bound = if row.ours.is_rate() { 1.0 / ratio_max } else { ratio_max };
        let name = format!("{}{suffix}", row.name).leak();
        Some(Row { name, ours: row.ours, baseline: before.ours, against: "that release", bound })
    };
    let mut rows: Vec<Row> = ours.iter().filter_map(compare).collect();
    // Two rows may compare one figure with different baselines.
    rows.dedup_by_key(|row| (row.ours, row.baseline));
    rows
}

fn merge(rounds: &[Vec<Row>]) -> Vec<Row> {
    let merge_row = |(index, row): (usize, &Row)| Row {
        ours: percentile(rounds.iter().map(|rows| rows[index].ours), 50),
        baseline: percentile(rounds.iter().map(|rows| rows[index].baseline), 50),
        ..row.clone()
    };
    rounds.first().into_iter().flatten().enumerate().map(merge_row).collect()
}

/// Returns the smallest figure that `percent` of all do not exceed.
pub(super) fn percentile(figures: impl IntoIterator<Item = Figure>, percent: usize) -> Figure {
    let mut sorted: Vec<Figure> = figures.into_iter().collect();
    sorted.sort_by(|a, b| a.number().total_cmp(&b.number()));
    let rank = (sorted.len() * percent).div_ceil(100);
    sorted.get(rank.saturating_sub(1)).copied().unwrap_or(Figure::Unknown)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_side_of_each_row_has_its_own_median() {
        let row = |a, b| Row::versus("a", Figure::Bytes(a), Figure::Bytes(b), "b", 1.0);
        let rounds = [(9, 4), (1, 5), (2, 7)].map(|(a, b)| vec![row(a, b), row(b, a)]);
        let sides = |row: &Row| (row.ours.number(), row.baseline.number());
        assert_eq!(merge(&rounds).iter().map(sides).collect::<Vec<_>>(), [(2.0, 5.0), (5.0, 2.0)]);
    }

    #[test]
    fn the_builds_take_turns_to_start() {
        let orders = |builds| [1, 2, 3].map(|round| turns(round, builds).collect::<Vec<_>>());
        assert_eq!(orders(2), [[0, 1], [1, 0], [0, 1]]);
        assert_eq!(orders(3), [[0, 1, 2], [1, 2, 0], [2, 0, 1]]);
    }

    #[test]
    fn a_row_may_be_five_percent_worse_than_in_an_earlier_build() {
        use Figure::{PerSecond, Seconds, Unknown};
        for (name, ours, earlier, expected) in [
            ("a", Seconds(104.0), Seconds(100.0), Some(true)),
            ("a", Seconds(106.0), Seconds(100.0), Some(false)),
            ("a", PerSecond(96.0), PerSecond(100.0), Some(true)),
            ("a", PerSecond(94.0), PerSecond(100.0), Some(false)),
            ("a", Seconds(1.0), Unknown, None),
            ("cluster-upload-cpu", Seconds(90.0), Seconds(100.0), Some(false)),
        ] {
            let [ours, earlier] = [ours, earlier].map(|it| [Row::reported(name, it, "")]);
            let rows = beside(&ours, &earlier, "-vs-1");
            assert_eq!(rows.first().map(Row::holds), expected, "{rows:?}");
        }
    }

    #[test]
    fn percentiles_use_the_nearest_rank() {
        for (count, expected) in [(1, 1), (10, 10), (200, 198)] {
            let figures = (1..=count).rev().map(Figure::Count);
            assert_eq!(percentile(figures, 99), Figure::Count(expected));
        }
        assert_eq!(percentile([], 99), Figure::Unknown);
    }
}
