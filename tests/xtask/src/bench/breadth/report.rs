//! Pairs the results of both sizes, and lists them worst first.

use crate::bench::row::{Figure, Row};

use super::cost::Cost;

/// The most CPU time that ten times the input may take, as a multiple.
const GROWTH_MAX: f64 = 12.0;

/// One result at one size.
pub(super) struct Outcome {
    pub(super) name: String,
    pub(super) ours: Cost,
    pub(super) baseline: Cost,
    pub(super) against: &'static str,
    /// The maximum ratio at the large size. NaN without a target.
    pub(super) bound: f64,
    /// Further rows, such as the peak memory. Those of the large size are reported.
    pub(super) details: Vec<Row>,
}

pub(super) struct Pair<'a> {
    small: Cost,
    large: &'a Outcome,
}

impl Pair<'_> {
    fn ratio(&self) -> f64 {
        self.large.ours.total() / self.large.baseline.total()
    }

    fn growth(&self) -> f64 {
        self.large.ours.total() / self.small.total()
    }
}

/// Sorts by the ratio to the baseline. What was not measured comes last.
pub(super) fn worst_first<'a>(small: &[Outcome], large: &'a [Outcome]) -> Vec<Pair<'a>> {
    let pair = |large: &'a Outcome| {
        Some(Pair { small: small.iter().find(|it| it.name == large.name)?.ours, large })
    };
    let mut pairs: Vec<_> = large.iter().filter_map(pair).collect();
    pairs.sort_by(|a, b| b.ratio().max(0.0).total_cmp(&a.ratio().max(0.0)));
    pairs
}

pub(super) fn table(pairs: &[Pair<'_>]) -> String {
    let width = pairs.iter().map(|pair| pair.large.name.len()).fold(20, usize::max);
    let mut text = format!(
        "{:<width$} {:>12} {:>12} {:>7} {:>12} {:>7}  against\n",
        "CPU s, server+client", "small", "large", "growth", "baseline", "ratio"
    );
    for pair in pairs.iter().filter(|pair| !pair.ratio().is_nan()) {
        let Outcome { name, ours, baseline, against, .. } = pair.large;
        let (small, growth, ratio) = (pair.small, pair.growth(), pair.ratio());
        text += &format!(
            "{name:<width$} {small:>12} {ours:>12} {growth:>7.1} {baseline:>12} {ratio:>7.2}  \
             {against}\n"
        );
    }
    text
}

/// Returns the ratios, then the details, and then the growths, which are also worst first.
pub(super) fn rows(pairs: &[Pair<'_>]) -> Vec<Row> {
    let seconds = |cost: Cost| match cost.total() {
        total if total.is_nan() => Figure::Unknown,
        total => Figure::Seconds(total),
    };
    let ratio = |Pair { large, .. }: &Pair<'_>| {
        let (ours, baseline) = (seconds(large.ours), seconds(large.baseline));
        Row::at_most(large.name.clone().leak(), ours, baseline, large.against, large.bound)
    };
    let growth = |&Pair { small, large }: &Pair<'_>| {
        let name = format!("{}-growth", large.name).leak();
        Row::at_most(name, seconds(large.ours), seconds(small), "a tenth of the input", GROWTH_MAX)
    };
    let mut growths: Vec<Row> = pairs.iter().map(growth).filter(Row::is_measured).collect();
    growths.sort_by(|a, b| b.ratio().total_cmp(&a.ratio()));
    let details = pairs.iter().flat_map(|pair| pair.large.details.iter().cloned());
    pairs.iter().map(ratio).chain(details).chain(growths).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ratios_and_growths_are_listed_worst_first_with_their_targets() {
        let outcome = |(name, seconds): (&str, f64)| Outcome {
            name: name.to_owned(),
            ours: Cost { server: seconds / 2.0, client: seconds / 2.0 },
            baseline: Cost { server: 0.0, client: 10.0 },
            against: "b",
            bound: 2.5,
            details: Vec::new(),
        };
        let small = [("skipped", f64::NAN), ("steep", 1.0), ("slow", 3.0), ("failed", 1.0)];
        let large = [("skipped", f64::NAN), ("steep", 13.0), ("slow", 30.0)].map(outcome);
        let rows = rows(&worst_first(&small.map(outcome), &large));
        let verdicts: Vec<_> = rows.iter().map(|row| (row.name, row.is_missed())).collect();
        let ratios = [("slow", true), ("steep", false), ("skipped", false)];
        assert_eq!(verdicts[..3], ratios);
        assert_eq!(verdicts[3..], [("steep-growth", true), ("slow-growth", false)]);
    }
}
