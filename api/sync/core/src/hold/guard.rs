//! The deletion guard: judges the [`Losses`] of a plan together with those of earlier rounds.

use std::collections::{BTreeMap, BTreeSet};

use super::losses::{HeldDeletions, Leniency, Losses, Verdict, is_mass_deletion};
use super::series::{FILES_MAX, Series};
use super::{Reason, Steps};
use crate::decide::Decider;
use crate::decision::{Notice, Transfer};
use crate::facts::Facts;
use crate::step::Step;
use crate::tree::{Base, Remote, Trees, below, chain, is_within, split};

impl<F: Facts> Decider<'_, F> {
    /// Notes the new local folders that are mount points. Deleting the only file leaves none, but
    /// is no sign of a missing disk while its folder is the same, so the trees count one more.
    pub(crate) fn prepare_guard(&mut self, trees: &mut Trees) {
        for (path, local) in trees.local.iter().filter(|it| it.1.is_folder()) {
            if trees.base.get(path).map(Base::inode) != Some(local.inode())
                && local.inode().number != 0
                && self.facts.is_mount_point(path)
            {
                self.notes[0].add_mount(local.inode());
            }
        }
        let mut files = trees.base.iter().filter(|(_, base)| !base.is_folder());
        if let (Some((path, _)), None) = (files.next(), files.next())
            && self.pass.is_watched
            && !self.options.other_folder
            && let folder = split(path).0
            && trees.local.get(folder).map(|it| it.inode())
                == trees.base.get(folder).map(Base::inode)
        {
            let count = trees.omitted.entry(String::new()).or_default();
            *count = (*count).max(1);
        }
    }

    /// Holds a mass deletion of content that the share has nowhere else. The `exempt` paths were
    /// removed by a tool, also if they were held while it was running. Returns the files that
    /// count.
    pub(crate) fn guard(
        &mut self,
        trees: &Trees,
        exempt: BTreeSet<String>,
        steps: &mut Steps,
        out: &mut Transfer,
    ) -> Result<Vec<String>, F::Error> {
        let losses = Losses::of(trees, &self.options, &steps.kept);
        let is_confirmed = self.options.accept_deletions || !self.pass.confirmed.is_empty();
        if is_confirmed {
            self.notes[0].set_series(Series::default());
        }
        if losses.is_empty() {
            return Ok(Vec::new());
        }
        let mut held = BTreeSet::from_iter(self.notes[0].held.keys().cloned());
        for (_, base) in trees.base.iter().filter(|(path, _)| is_within(&exempt, path)) {
            held.remove(base.id());
        }
        // A mount point may be removed with its disk, which looks like the deletion of a folder.
        let mounts = BTreeSet::from_iter(self.notes[0].mounts.values().copied());
        let gone = trees.missing().filter(|it| it.1.is_folder() && mounts.contains(&it.1.inode()));
        let unmounted = gone.flat_map(|it| below(&trees.base, it.0)).map(|it| it.1.id().to_owned());
        let all = Leniency { exempt, held, unmounted: unmounted.collect() };

        let mut series = self.notes[0].series();
        let counts_series = self.pass.is_watched && !is_confirmed;
        let mut verdict = self.judge_losses(&losses, &all, counts_series, &mut series)?;
        if !verdict.held.paths.is_empty() && !self.options.other_folder {
            let count = series.files.len();
            let copies = self.find_copies(trees, &verdict.held, &mut series)?;
            if !copies.is_empty() || series.files.len() < count {
                // Files that have a copy do not count, but they wait with the others, so that one
                // answer covers all of them. The folders of the others are held again with those.
                let mut unique = Leniency { exempt: &all.exempt | &copies, ..all.clone() };
                let free = trees.base.iter().filter(|it| copies.contains(it.0) || it.1.is_folder());
                free.for_each(|(_, base)| drop(unique.held.take(base.id())));
                let rest = self.judge_losses(&losses, &unique, counts_series, &mut series)?;
                if rest.held.paths.is_empty() {
                    verdict = rest;
                } else if rest.held.ids.is_subset(&all.held) {
                    // An earlier deletion that still waits is no reason to hold these files.
                    verdict = losses.judge(&Leniency { held: all.held, ..unique }, false);
                }
            }
        }
        if verdict.is_series {
            let mut sent = series.files.keys().map(|id| self.facts.server_parent(0, id));
            let is_late = sent.any(|it| matches!(it, Ok(None)));
            self.out.notices.extend(is_late.then_some(Notice::DeletionsSent));
        }
        self.notes[0].set_series(series);
        let counted = verdict.counted.iter().map(|path| (*path).to_owned()).collect();
        out.held = verdict.apply(steps);
        Ok(counted)
    }

    /// Held deletions go ahead only if the user has confirmed every one of them.
    fn judge_losses<'t>(
        &self,
        losses: &Losses<'t>,
        leniency: &Leniency,
        counts_series: bool,
        series: &mut Series,
    ) -> Result<Verdict<'t>, F::Error> {
        let (counted, mut is_series) = (losses.counted(leniency), false);
        if counts_series && !counted.is_empty() {
            // What waits for confirmation has not been deleted, and must not hold up others.
            series.files.retain(|id, at| !leniency.is_held(id) && !leniency.exempt.contains(at));
            is_series = self.extend(series, losses.trees, &counted)?;
        }
        let verdict = losses.judge(leniency, is_series);
        let HeldDeletions { paths, ids, is_paused, .. } = &verdict.held;
        let is_confirmed = !paths.is_empty() && !is_paused && ids.is_subset(&self.pass.confirmed);
        Ok(if is_confirmed { Verdict::default() } else { verdict })
    }

    /// Adds the `lost` files to the series. Returns whether that makes it a mass deletion.
    fn extend(&self, series: &mut Series, trees: &Trees, lost: &[&str]) -> Result<bool, F::Error> {
        let is_gone = |path: &str| trees.base.contains_key(path) && !trees.local.contains_key(path);
        // Files that were put back or restored no longer count.
        series
            .files
            .retain(|_, path| is_gone(path) || !matches!(self.facts.is_synced(path), Ok(true)));
        let (was_full, began_ms) = (series.files.len() >= FILES_MAX, series.began_ms);
        let mut has_grown = false;
        for &path in lost {
            let Some(Base::File(file)) = trees.base.get(path) else { continue };
            let born = file.stamp.inode.born;
            let created = if born == 0 { file.stamp.modified } else { born };
            has_grown |= series.add(&file.id, path, created / 1_000_000, self.pass.now_ms);
            if let Some(Remote::File(there)) = trees.remote.get(path) {
                series.checksums.extend(there.checksum.map(|it| (file.id.clone(), it)));
            }
        }
        let kept = self.facts.count_synced(series.files.len(), &|path| !is_gone(path))?;
        let is_over_limit = was_full && series.began_ms == began_ms;
        Ok(has_grown && (is_over_limit || is_mass_deletion(series.files.len(), kept, false)))
    }

    /// Returns the held files whose content is in another file on the server, which stays. A folder
    /// that was replaced may be a missing disk, so its files do not count. Takes such files out of
    /// the `series` too.
    fn find_copies(
        &self,
        trees: &Trees,
        held: &HeldDeletions,
        series: &mut Series,
    ) -> Result<BTreeSet<String>, F::Error> {
        let is_replaced = |folder: &str| {
            let was = trees.base.get(folder).map(Base::inode);
            trees.local.get(folder).is_some_and(|now| Some(now.inode()) != was)
        };
        let (mut contents, mut leaving) = (BTreeMap::new(), BTreeSet::new());
        for (path, remote) in trees.remote.iter().filter(|it| !trees.local.contains_key(it.0)) {
            let Remote::File(file) = remote else { continue };
            leaving.extend(trees.base.contains_key(path).then_some(file.id.as_str()));
            if held.ids.contains(&file.id) && !chain(split(path).0).any(is_replaced) {
                contents.extend(file.checksum.map(|it| (path, it)));
            }
        }
        let Series { files, checksums, .. } = series;
        let earlier = files.keys().filter_map(|id| checksums.get(id));
        let found = self
            .facts
            .find_contents(contents.values().chain(earlier).copied().collect(), &leaving)?;
        files.retain(|id, _| checksums.get(id).is_none_or(|it| !found.contains(it)));
        Ok(contents.into_iter().filter(|it| found.contains(&it.1)).map(|it| it.0.clone()).collect())
    }

    /// Lets deletions wait while more may follow, and notes those that wait for confirmation.
    pub(crate) fn pace_deletions(
        &mut self,
        trees: &Trees,
        counted: &[String],
        steps: &mut Steps,
        out: &mut Transfer,
    ) {
        if !self.pass.is_first_slice {
            return;
        }
        let (notes, is_deletion) =
            (&self.notes[0], |it: &Step| matches!(it, Step::DeleteRemote { .. }));
        if let Some(left_ms) = notes.series_delay_ms().filter(|_| self.pass.is_watched) {
            let lost = counted.iter().filter_map(|path| Some((path, trees.base.get(path)?.id())));
            let lost = Vec::from_iter(lost.filter(|(_, id)| notes.deleted.contains_key(*id)));
            let above = BTreeSet::from_iter(lost.iter().flat_map(|(path, _)| chain(path)));
            let tops = steps.paths(|it| is_deletion(it) && above.contains(it.path()));
            let files = lost.iter().filter(|(path, _)| is_within(&tops, path));
            let ids = BTreeSet::from_iter(files.map(|(_, id)| (*id).to_owned()));
            steps.withhold(&tops);
            self.hold_all(&tops, &Reason::DelayedDeletion);
            let (paths, files) = (Vec::from_iter(tops), ids.len());
            let delayed = HeldDeletions { paths, files, ids, is_paused: false };
            out.delayed = (files > 0).then_some((delayed, left_ms));
        }
        if self.pass.is_deleting {
            let mut paths = steps.paths(is_deletion);
            steps.withhold(&paths);
            // The user is asked once, about all of them.
            if !out.held.ids.iter().all(|id| self.notes[0].held.contains_key(id)) {
                paths.extend(std::mem::take(&mut out.held.paths));
            }
            out.awaits_deletions = !paths.is_empty();
            self.hold_all(&paths, &Reason::Busy);
        } else {
            self.notes[0].set_held(&out.held.ids);
        }
        self.hold_all(&out.held.paths, &Reason::Deletion);
    }
}
