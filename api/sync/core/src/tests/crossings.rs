//! C7: mounts that are planned apart after their crossings end as one tree does.

use std::collections::BTreeMap;

use super::model::{EXCLUDED, Here, Model, There, options};
use super::properties::{Random, case_count, rearrange};
use crate::identify::matching::Matching;
use crate::plan::crossings::{Crossings, crossings, split_mount};
use crate::{Inode, Options, Step, StepSubject};

const MOUNTS: [&str; 3] = ["0", "1", "2"];

fn within<T: Clone>(tree: &BTreeMap<String, T>, mount: &str) -> BTreeMap<String, T> {
    let own = tree.iter().filter(|(path, _)| split_mount(path).0 == mount);
    own.map(|(path, entry)| (path.clone(), entry.clone())).collect()
}

impl Model {
    /// Makes all crossings. Returns how many there were.
    fn cross(&mut self, options: &Options) -> usize {
        let mut count = 0;
        for _ in 0..24 {
            let Crossings { steps, is_preparation, .. } =
                crossings(&Matching::of(&self.identified(options).0, options), options);
            if steps.is_empty() {
                return count;
            }
            count += steps.len();
            for crossing in steps {
                if let Some((step, subject)) = &crossing.step {
                    assert!(self.perform(step).is_ok(), "{step:?}\n{}", self.describe());
                    if is_preparation {
                        self.record_intent(step, subject);
                    }
                }
                if let Some(base) = crossing.base_move {
                    self.hand_over(base.from, &base.to, crossing.item.inode);
                }
            }
        }
        panic!("no end:\n{}", self.describe())
    }

    pub(super) fn hand_over(&mut self, from: String, to: &str, now: Inode) {
        assert!(!self.base.contains_key(to), "{to}");
        self.rebase_one(from, to.to_owned());
        match self.base.get_mut(to).expect("moved") {
            crate::Base::Folder { inode, .. } => *inode = now,
            crate::Base::File(file) => {
                // The later time keeps a saved file from passing for unchanged.
                file.stamp.modified += i64::from(file.stamp.inode != now) << 32;
                file.stamp.inode = now;
            }
        }
    }

    /// Updates the base after some steps of one mount. A subject's folder may lack its id.
    pub(super) fn record_intents(&mut self, steps: &[Step], subjects: &[StepSubject]) {
        for (step, subject) in steps.iter().zip(subjects) {
            let mut subject = subject.clone();
            let folder = self.there.get(crate::split(step.path()).0).map(There::id);
            if let (true, Some(id)) = (subject.folder.id.is_empty(), folder) {
                id.clone_into(&mut subject.folder.id);
            }
            if !subject.item.id.is_empty() || matches!(step, Step::MakeRemoteFolder { .. }) {
                self.record_intent(step, &subject);
            }
        }
    }

    fn rebase_one(&mut self, from: String, to: String) {
        assert!(self.perform(&Step::Rebase { paths: [(from, Some(to))].into() }).is_ok());
    }

    fn base_path(&self, id: &str) -> Option<String> {
        self.base.iter().find(|it| it.1.id() == id).map(|it| it.0.clone())
    }

    /// Updates the base after a step within one mount, as the engine's intents do.
    fn record_intent(&mut self, step: &Step, subject: &crate::StepSubject) {
        let Some(folder) = self.base_path(&subject.folder.id) else { return };
        let to = crate::join(&folder, crate::split(step.path()).1);
        let (mut id, mut inode) = (subject.item.id.clone(), subject.item.inode);
        match step {
            Step::MakeRemoteFolder { path } => {
                self.there[path].id().clone_into(&mut id);
                for old in self.base.values_mut().filter(|it| it.inode() == inode) {
                    *old =
                        crate::Base::Folder { id: old.id().into(), inode: crate::Inode::default() };
                }
            }
            Step::MakeLocalFolder { path, .. } => {
                inode = self.inode(self.here[path].inode().expect("a folder"));
                if let Some(from) = self.base_path(&id).filter(|it| {
                    to.ends_with(&crate::parked_name(&id))
                        && split_mount(it).0 == split_mount(&to).0
                }) {
                    self.rebase_one(from, to.clone());
                }
            }
            _ => {}
        }
        if self.base.get(&to).is_some_and(|it| it.id() != id && it.inode() != inode) {
            self.rebase_one(to.clone(), format!("{to} ({id})"));
        }
        if matches!(step, Step::MakeRemoteFolder { .. } | Step::MakeLocalFolder { .. }) {
            self.base.insert(to, crate::Base::Folder { id, inode });
        } else if let Some(from) = self.base_path(&id).filter(|it| !to.starts_with(it)) {
            self.rebase_one(from, to);
        }
    }

    /// Syncs each mount by itself. Returns the server's items.
    fn sync_apart(&self, options: &Options) -> BTreeMap<String, There> {
        let synced = |mount| {
            let mut part = Self {
                here: within(&self.here, mount),
                there: within(&self.there, mount),
                base: within(&self.base, mount),
                base_content: within(&self.base_content, mount),
                ..self.clone()
            };
            part.sync(options);
            assert_eq!(part.listing_here(), part.listing_there());
            part.there
        };
        MOUNTS.into_iter().flat_map(synced).collect()
    }

    /// Creates, edits, deletes, moves or swaps on one side. Each new name is unique.
    fn change_plainly(&mut self, random: &mut Random, is_local: bool) {
        let fresh = 1000 + self.next();
        let (place, item) = match is_local {
            true => (
                random.place(&self.here, |it| matches!(it, Here::Folder { .. })),
                random.pick(self.here.keys()).filter(|it| self.content_here(it).is_some()),
            ),
            false => (
                random.place(&self.there, |it| matches!(it, There::Folder { .. })),
                random.pick(self.there.keys()).filter(|it| self.content_there(it).is_some()),
            ),
        };
        let new = crate::join(crate::split(&place).0, &format!("n{fresh}"));
        match (random.below(6), is_local) {
            (0, true) => self.mkdir_here(&new),
            (0, false) => drop(self.mkdir_there(&new)),
            (1, true) => self.write_here(&item.unwrap_or(new), fresh),
            (1, false) => self.write_there(&item.unwrap_or(new), fresh),
            (_, true) => rearrange(random, &mut self.here, &new),
            (_, false) => rearrange(random, &mut self.there, &new),
        }
    }

    /// Applies a random change, unless it touches a mount itself, or makes a link or a backup.
    fn change_in_mounts(&mut self, change: impl FnOnce(&mut Self)) {
        let tops = |it: &Self| {
            let here = it.here.iter().filter(|it| !it.0.contains('/')).map(|it| format!("{it:?}"));
            let there = it.there.iter().filter(|it| !it.0.contains('/'));
            Vec::from_iter(here.chain(there.map(|it| format!("{it:?}"))))
        };
        let mut changed = self.clone();
        change(&mut changed);
        if tops(&changed) == tops(self)
            && !changed.has_links()
            && !changed.here.keys().any(|it| it.contains(EXCLUDED))
        {
            *self = changed;
        }
    }
}

#[test]
fn several_mounts_end_as_one_tree_does() {
    let (options, mut crossed) = (Options { accept_deletions: true, ..options() }, 0);
    for seed in 0..case_count(1_000) {
        let (mut model, random) = (Model::default(), &mut Random(seed));
        model.create(&["0/", "1/", "2/"]);
        for _ in 0..16 {
            model.change_in_mounts(|it| it.local_change(random, 4));
        }
        model.sync(&options);
        let known = Vec::from_iter(model.there.values().map(|it| it.id().to_owned()));
        // With names and contents that repeat, which item is which is a guess even in one tree.
        let is_exact = seed % 2 == 0;
        let old = model.contents().0;
        for _ in 0..1 + random.below(12) {
            match (is_exact, random.below(2) == 0) {
                (true, is_local) => {
                    model.change_in_mounts(|it| it.change_plainly(random, is_local))
                }
                (_, true) => model.change_in_mounts(|it| it.local_change(random, 20)),
                (_, false) => model.change_in_mounts(|it| it.change_there(random)),
            }
        }
        let written = &(&model.contents().0 | &model.contents().1) - &old;
        let listing = |there: BTreeMap<String, There>| {
            let result = Model { there, ..Model::default() };
            Vec::from_iter(result.there.iter().map(|(path, it)| {
                let id = known.iter().find(|id| *id == it.id());
                format!("{path} {id:?} {:?}", result.content_there(path))
            }))
        };
        let (mut whole, before) = (model.clone(), model.describe());
        whole.sync(&options);
        crossed += model.cross(&options);
        model.there = model.sync_apart(&options);
        assert!(written.is_subset(&model.contents().1), "seed {seed} loses a write:\n{before}");
        let (apart, whole) = (listing(model.there), listing(whole.there));
        assert!(!is_exact || apart == whole, "seed {seed}:\n{before}{apart:#?} {whole:#?}");
    }
    assert!(crossed > 500, "only {crossed} crossings");
}

#[test]
fn a_renamed_folder_keeps_its_id_when_its_last_file_leaves_the_mount() {
    for (on_server, expected) in [("0/d", "0/e"), ("0/g", "0/g")] {
        let mut model = Model { lacks_birth_times: true, ..Model::default() };
        model.create(&["0/", "1/", "2/", "0/d/", "0/d/sub/", "0/d/sub/a"]);
        let id = model.there["0/d"].id().to_owned();
        model.move_here("0/d", "0/e");
        model.move_there("0/d/sub/a", "1/a");
        if on_server != "0/d" {
            model.move_there("0/d", on_server);
        }
        let options = Options { accept_deletions: true, ..options() };
        model.cross(&options);
        let there = model.sync_apart(&options);
        assert_eq!(there[expected].id(), id);
        assert!(there.contains_key("1/a"));
    }
}
