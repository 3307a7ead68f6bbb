//! Local deletions without a long pause between them.
//!
//! A move to another disk deletes files over many rounds, of which none looks like an accident. So
//! deletions that follow each other closely are counted together, and wait while more follow.

use std::collections::BTreeMap;

use node_base::Sha256;
use serde::Deserialize;

use super::losses::FEW;
use crate::notes::Notes;

/// A longer pause ends a series, in milliseconds.
const PAUSE_MS: i64 = 15 * 60_000;
/// How long a series of more than a few deletions must not grow before it is sent.
const QUIET_MS: i64 = 60_000;
/// Whatever follows this many deletions in a series is held.
pub(super) const FILES_MAX: usize = 100_000;

#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
pub struct Series {
    pub(super) began_ms: i64,
    latest_ms: i64,
    /// The files' paths by their ids.
    pub(super) files: BTreeMap<String, String>,
    /// The checksums of those files, by their ids.
    #[serde(default)]
    pub(super) checksums: BTreeMap<String, Sha256>,
    /// How many deleted files were created after it began.
    newer_files: usize,
}

impl Series {
    /// Returns whether the file counts. One that was created during the series does not, so that
    /// temporary files neither add up nor keep a series going. Once there are as many of those as
    /// of the others, they begin a new series.
    pub(super) fn add(&mut self, id: &str, path: &str, created_ms: i64, now_ms: i64) -> bool {
        self.newer_files += usize::from(created_ms > self.began_ms);
        if self.newer_files >= self.files.len() || (now_ms - self.latest_ms).abs() > PAUSE_MS {
            *self = Self { began_ms: now_ms, latest_ms: now_ms, ..Self::default() };
        }
        let counts = created_ms <= self.began_ms;
        if counts && self.files.len() < FILES_MAX && !self.files.contains_key(id) {
            self.files.insert(id.to_owned(), path.to_owned());
            self.latest_ms = now_ms;
        }
        counts
    }
}

impl Notes {
    pub(super) fn series(&self) -> Series {
        let (began_ms, latest_ms, newer_files) = self.series.get("").copied().unwrap_or_default();
        let files = self.deleted.iter().map(|(id, it)| (id.clone(), it.0.clone())).collect();
        let checksums = self.deleted.iter().filter_map(|(id, it)| Some((id.clone(), it.1?)));
        Series { began_ms, latest_ms, files, checksums: checksums.collect(), newer_files }
    }

    pub fn set_series(&mut self, series: Series) {
        let Series { began_ms, latest_ms, files, checksums, newer_files } = series;
        let times =
            (!files.is_empty()).then(|| (String::new(), (began_ms, latest_ms, newer_files)));
        self.series.replace(times.into_iter().collect());
        let row = |(id, path): (String, String)| (id.clone(), (path, checksums.get(&id).copied()));
        self.deleted.replace(files.into_iter().map(row).collect());
    }

    /// Returns for how many more milliseconds the deletions of the series wait.
    pub(super) fn series_delay_ms(&self) -> Option<i64> {
        let quiet_ms = self.now_ms - self.series.get("")?.1;
        (self.deleted.len() > FEW && (0..QUIET_MS).contains(&quiet_ms)).then(|| QUIET_MS - quiet_ms)
    }

    pub(crate) fn expire_series(&mut self) {
        if self.series.get("").is_some_and(|it| (self.now_ms - it.1).abs() > PAUSE_MS) {
            self.set_series(Series::default());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Series;
    use crate::Notes;

    #[test]
    fn only_old_files_that_are_deleted_in_close_succession_add_up() {
        for (pause_minutes, is_temporary, expected) in
            [(5, false, 60), (20, false, 1), (1, true, 1)]
        {
            let mut series = Series::default();
            for number in 1..=60_i64 {
                let now_ms = number * pause_minutes * 60_000;
                let created_ms = if is_temporary { now_ms - 1_000 } else { 0 };
                series.add(&number.to_string(), "path", created_ms, now_ms);
            }
            assert_eq!(series.files.len(), expected, "{pause_minutes}");
        }
    }

    #[test]
    fn a_series_of_more_than_twenty_deletions_waits_for_a_quiet_minute() {
        for (files, quiet_ms, expected) in [
            (20, 0, None),
            (21, 0, Some(60_000)),
            (21, 59_999, Some(1)),
            (21, 60_000, None),
            (21, -1, None),
        ] {
            let (mut series, mut notes) = (Series::default(), Notes::new(quiet_ms));
            (0..files).for_each(|id| assert!(series.add(&id.to_string(), "path", 0, 0)));
            notes.set_series(series);
            assert_eq!(notes.series_delay_ms(), expected, "{files} after {quiet_ms}");
        }
    }
}
