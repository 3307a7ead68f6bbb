//! A benchmark result with its baseline and target, as a table row and as JSON.

use std::fmt;

use serde_json::{Value, json};

use crate::failure::Failure;

/// A number with its unit.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Figure {
    Seconds(f64),
    Bytes(u64),
    Count(u64),
    /// The only unit in which more is better.
    PerSecond(f64),
    /// How many times as long something takes under a fault.
    Slowdown(f64),
    /// Not measurable on this machine.
    Unknown,
}

impl Figure {
    pub(crate) fn number(self) -> f64 {
        match self {
            Self::Seconds(seconds) => seconds,
            // Exact below 2^53.
            Self::Bytes(count) | Self::Count(count) => count as f64,
            Self::PerSecond(rate) => rate,
            Self::Slowdown(times) => times,
            Self::Unknown => f64::NAN,
        }
    }

    pub(super) fn is_rate(self) -> bool {
        matches!(self, Self::PerSecond(_))
    }

    pub(crate) fn better(self, other: Self) -> Self {
        let is_less = other.number() < self.number();
        if is_less != self.is_rate() { other } else { self }
    }

    fn unit(self) -> &'static str {
        match self {
            Self::Seconds(_) => "seconds",
            Self::Bytes(_) => "bytes",
            Self::Count(_) => "count",
            Self::PerSecond(_) => "per second",
            Self::Slowdown(_) => "times",
            Self::Unknown => "unknown",
        }
    }
}

impl fmt::Display for Figure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = match *self {
            Self::Seconds(seconds) if seconds < 1.0 => format!("{:.2} ms", seconds * 1e3),
            Self::Seconds(seconds) => format!("{seconds:.2} s"),
            Self::Bytes(bytes) if bytes < 10_000 => format!("{bytes} B"),
            Self::Bytes(_) => format!("{:.2} MB", self.number() / 1e6),
            Self::Count(count) => count.to_string(),
            Self::PerSecond(rate) => format!("{rate:.0} /s"),
            Self::Slowdown(times) => format!("{times:.2} x"),
            Self::Unknown => "?".to_owned(),
        };
        f.pad(&text)
    }
}

/// Ours against a baseline.
#[derive(Clone, Debug)]
pub(crate) struct Row {
    pub(crate) name: &'static str,
    pub(crate) ours: Figure,
    pub(crate) baseline: Figure,
    /// What the baseline is.
    pub(crate) against: &'static str,
    /// The maximum ratio, or the minimum for rates. NaN without a target.
    pub(crate) bound: f64,
}

impl Row {
    /// Creates a row that holds if ours is at least `factor_min` times as good as the peer.
    pub(crate) fn versus(
        name: &'static str,
        ours: Figure,
        peer: Figure,
        against: &'static str,
        factor_min: f64,
    ) -> Self {
        let bound = if ours.is_rate() { factor_min } else { 1.0 / factor_min };
        Self { name, ours, baseline: peer, against, bound }
    }

    /// Creates a row that holds if ours is at most `bound` times the baseline.
    pub(crate) fn at_most(
        name: &'static str,
        ours: Figure,
        baseline: Figure,
        against: &'static str,
        bound: f64,
    ) -> Self {
        Self { name, ours, baseline, against, bound }
    }

    /// Creates a row with neither a baseline nor a target.
    pub(crate) fn reported(name: &'static str, ours: Figure, note: &'static str) -> Self {
        Self { name, ours, baseline: Figure::Unknown, against: note, bound: f64::NAN }
    }

    /// Creates a row that holds if there were operations and none failed.
    pub(crate) fn errors(name: &'static str, errors: u64, total: u64) -> Self {
        let (ours, baseline) = (Figure::Count(errors), Figure::Count(total));
        Self { name, ours, baseline, against: "all operations", bound: 0.0 }
    }

    /// Prints a failure, and returns a missed row in place of those that it prevented.
    pub(crate) fn failed(name: &'static str, failure: &Failure) -> Self {
        eprintln!("FAILED: {name}: {failure}");
        Self { against: "the measurement failed", ..Self::errors(name, 1, 1) }
    }

    pub(crate) fn has_target(&self) -> bool {
        !self.bound.is_nan()
    }

    /// Whether this is a row of [`Self::errors`].
    pub(crate) fn counts_errors(&self) -> bool {
        self.bound == 0.0
    }

    pub(crate) fn is_missed(&self) -> bool {
        self.has_target() && self.is_measured() && !self.holds()
    }

    /// Converts the ratio or its bound to a factor, which is above 1 where ours is better.
    fn factor(&self, ratio: f64) -> f64 {
        if self.ours.is_rate() { ratio } else { 1.0 / ratio }
    }

    pub(crate) fn ratio(&self) -> f64 {
        self.ours.number() / self.baseline.number()
    }

    /// False if the ratio is NaN.
    pub(crate) fn holds(&self) -> bool {
        let ratio = self.ratio();
        if self.ours.is_rate() { ratio >= self.bound } else { ratio <= self.bound }
    }

    pub(crate) fn is_measured(&self) -> bool {
        self.ours != Figure::Unknown && self.baseline != Figure::Unknown
    }

    fn verdict(&self) -> &'static str {
        match (self.is_measured(), self.holds()) {
            (false, _) => "NOT MEASURED",
            (true, true) => "ok ",
            (true, false) if self.ours.is_rate() => "UNDER",
            (true, false) => "OVER",
        }
    }
}

pub(crate) fn table(rows: &[Row]) -> String {
    let width = rows.iter().map(|row| row.name.len()).fold(22, usize::max);
    let mut text = format!(
        "{:<width$} {:>12} {:>12} {:>8} {:>8} {:>8} {:>8}      against\n",
        "measured", "ours", "baseline", "ratio", "bound", "factor", "at least"
    );
    for row in rows {
        if !row.has_target() {
            let compared = if row.is_measured() {
                format!("{:>12} {:>8.4}", row.baseline, row.ratio())
            } else {
                String::new()
            };
            let Row { name, ours, against, .. } = row;
            text += &format!("{name:<width$} {ours:>12} {compared:53} {against}\n");
            continue;
        }
        let [ratio, factor] = if row.is_measured() {
            [format!("{:.4}", row.ratio()), format!("{:.2}", row.factor(row.ratio()))]
        } else {
            ["?", "?"].map(str::to_owned)
        };
        text += &format!(
            "{:<width$} {:>12} {:>12} {ratio:>8} {:>8.3} {factor:>8} {:>8.2} {}  {}\n",
            row.name,
            row.ours,
            row.baseline,
            row.bound,
            row.factor(row.bound),
            row.verdict(),
            row.against,
        );
    }
    text
}

pub(crate) fn json(rows: &[Row], shrink: u64) -> Value {
    let rows: Vec<Value> = rows
        .iter()
        .map(|row| {
            json!({
                "name": row.name,
                "unit": row.ours.unit(),
                "ours": row.ours.number(),
                "yardstick": row.baseline.number(),
                "against": row.against,
                "ratio": row.ratio(),
                "bound": row.bound,
                "factor": row.factor(row.ratio()),
                "holds": (row.has_target() && row.is_measured()).then(|| row.holds()),
            })
        })
        .collect();
    json!({ "shrink": shrink, "rows": rows })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(ours: Figure, baseline: Figure) -> Row {
        Row { name: "a", ours, baseline, against: "b", bound: 2.0 }
    }

    #[test]
    fn a_bound_holds_up_to_itself() {
        assert!(row(Figure::Seconds(2.0), Figure::Seconds(1.0)).holds());
        assert!(!row(Figure::Bytes(201), Figure::Bytes(100)).holds());
        assert!(!row(Figure::Bytes(0), Figure::Bytes(0)).holds(), "nothing was measured");
    }

    #[test]
    fn of_rates_more_is_better() {
        let (slow, quick) = (Figure::PerSecond(1.9), Figure::PerSecond(2.0));
        assert_eq!((slow.better(quick), quick.better(slow)), (quick, quick));
        assert!(row(quick, Figure::PerSecond(1.0)).holds());
        let under = row(slow, Figure::PerSecond(1.0));
        assert!(!under.holds() && table(&[under]).contains("UNDER"));
    }

    #[test]
    fn a_factor_above_one_is_better_in_every_unit() {
        for (ours, peer) in [
            (Figure::Seconds(1.0), Figure::Seconds(2.0)),
            (Figure::PerSecond(2.0), Figure::PerSecond(1.0)),
        ] {
            let row = Row::versus("a", ours, peer, "b", 2.0);
            assert!(row.holds() && !Row::versus("a", ours, peer, "b", 2.1).holds());
            assert_eq!(json(&[row], 1)["rows"][0]["factor"], 2.0);
        }
    }

    #[test]
    fn an_unmeasured_row_is_marked() {
        let row = row(Figure::Seconds(1.0), Figure::Unknown);
        assert!(!row.is_measured() && table(std::slice::from_ref(&row)).contains("NOT MEASURED"));
        assert!(json(&[row], 1)["rows"][0]["holds"].is_null());
    }

    #[test]
    fn a_row_without_a_target_shows_its_ratio_and_cannot_miss() {
        let rows = [Row { bound: f64::NAN, ..row(Figure::Seconds(7.0), Figure::Seconds(2.0)) }];
        assert!(!rows[0].is_missed() && table(&rows).contains("3.5000"));
        assert!(json(&rows, 1)["rows"][0]["holds"].is_null());
    }

    #[test]
    fn the_table_says_what_is_over() {
        let rows = [row(Figure::Seconds(0.5), Figure::Seconds(1.0))];
        assert!(table(&rows).contains("500.00 ms"));
        assert!(!table(&rows).contains("OVER"));
        let rows = [row(Figure::Bytes(3_000_000), Figure::Bytes(1_000_000))];
        assert!(table(&rows).contains("3.00 MB") && table(&rows).contains("OVER"));
        assert_eq!(json(&rows, 1)["rows"][0]["holds"], false);
    }
}
