//! Decides what a pass does, without any I/O. The source is the planner's local side, and the share
//! its remote side.

use std::collections::{BTreeMap, BTreeSet};

use api_connectors_source::EntryKind;
use api_ops::meta::command::connector::{ChangeAction, ConnectorChange};
use api_ops::meta::query::connector::{TargetItem, TargetTree};
use api_ops::meta::query::departure::DepartedItems;
use api_ops::meta::table::connector::{ActionKind, DeletedFiles, Direction, RunMode, SyncRecord};
use api_ops::meta::table::item::{Checksum, ItemId, Parent};
use api_ops::meta::table::save::SaveSign;
use api_sync_core::{
    Arrangement, Base, BaseFile, Choice, Local, NameProblem, Options, Remote, RemoteFile, Skipped,
    Step, Trees, arrange, is_mass_deletion, is_within, leave_out_names, split,
};
use node_base::{NamePolicy, Sha256};

use super::departures::{Evidence, Return, save_signs};
use super::records::{self, Records};
use super::review::{HeldFiles, ReviewedDeletions};
use super::source_tree::{
    SourceTree, inside, planner_entry, planner_stamp, stamp, unmatched_stamp,
};
use crate::filter::Filter;

/// The most files that are deleted at the source without confirmation within the guard's period.
/// It may have no trash.
const SOURCE_DELETIONS_MAX: usize = 20;

/// Returns why the source cannot store a path, if it cannot.
pub(super) type NameCheck = Box<dyn Fn(&str) -> Option<String> + Send + Sync>;

/// What stays the same during a run.
pub(super) struct Planner {
    pub(super) filter: Filter,
    pub(super) direction: Direction,
    pub(super) mode: RunMode,
    /// An earlier run held deletions back, and no administrator has decided on them.
    pub(super) has_held_deletions: bool,
    pub(super) reviewed: ReviewedDeletions,
    /// Whether the feature level can copy an earlier version, and store a source's position.
    pub(super) has_editors: bool,
    /// The records are from a backup.
    pub(super) is_merging: bool,
    /// The connector moves a file server in, and its ACLs are to outlast it.
    pub(super) is_move: bool,
    /// Goes before the extension of a conflict copy at the source.
    pub(super) mark: String,
    pub(super) check_name: NameCheck,
}

/// The share's side at the start of a pass.
pub(super) struct Snapshot {
    pub(super) root: Parent,
    pub(super) items: BTreeMap<String, TargetItem>,
    pub(super) stored: Vec<(ItemId, SyncRecord)>,
    pub(super) records: Records,
    /// For the files that the pass deletes in the share.
    pub(super) save_signs: BTreeMap<String, SaveSign>,
    /// By earlier passes and runs. In a run that confirms deletions, only by that run.
    recently_deleted: DeletedFiles,
    /// The files that a retention policy has deleted.
    pub(super) expired: BTreeSet<ItemId>,
}

impl Snapshot {
    /// Returns whether the share has a file in place of this folder, or of one above it.
    pub(super) fn is_replaced_by_file(&self, folder: &str) -> bool {
        upwards(folder).any(|path| self.items.get(path).is_some_and(|item| item.file.is_some()))
    }

    /// Returns the files at and below these paths, as deletions in the share.
    fn held_files(&self, paths: &[String]) -> HeldFiles {
        let items = paths.iter().flat_map(|path| {
            self.items.get_key_value(path).into_iter().chain(self.items.range(inside(path)))
        });
        let files = items.filter(|(_, item)| item.file.is_some());
        files.map(|(path, _)| (ActionKind::DeleteInShare, path.clone())).collect()
    }

    /// Returns the changes that store the corrected records, and drop the rows that are outdated.
    fn repairs(&self, departed: &DepartedItems) -> Vec<ConnectorChange> {
        let mut repairs = records::differences(self.root, &self.stored, &self.records);
        for item in &departed.outdated {
            repairs.push(ChangeAction::ForgetDeparture(*item).into());
        }
        let mut unrecorded = self.expired.clone();
        for (item, _) in &self.stored {
            unrecorded.remove(item);
        }
        for item in unrecorded {
            repairs.push(ChangeAction::Forget(item).into());
        }
        repairs
    }

    /// Takes the paths from `trees`, in which a dry run has simulated its moves.
    fn expired_paths(&self, trees: &Trees) -> BTreeSet<String> {
        let ids: BTreeSet<String> = self.expired.iter().copied().map(id_text).collect();
        let expired = trees.base.iter().filter(|(_, base)| ids.contains(base.id()));
        expired.map(|(path, _)| path.clone()).collect()
    }

    fn has_synchronized_folder(&self, path: &str) -> bool {
        let both = self.items.get(path).zip(self.records.get(path));
        path.is_empty() || both.is_some_and(|(item, (id, _))| item.file.is_none() && item.id == *id)
    }
}

/// Returns a path and the folders above it, without the root.
fn upwards(path: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(path), |path| Some(split(path).0)).take_while(|it| !it.is_empty())
}

#[derive(Default)]
pub(super) struct Decision {
    /// Corrections of the stored records. They come first, in a pass of their own.
    pub(super) repairs: Vec<ConnectorChange>,
    /// Items to take out of the trash, by path. They also get a pass of their own.
    pub(super) returns: BTreeMap<String, Return>,
    /// If there are any, they come next, in a pass of their own. A dry run also gets the steps that
    /// would follow them.
    pub(super) moves: Arrangement,
    pub(super) steps: Vec<Step>,
    /// Paths that are not synchronized, with the reason.
    pub(super) skipped: BTreeMap<String, String>,
    pub(super) held_deletions: u64,
    pub(super) held: HeldFiles,
}

pub(super) fn id_text(id: ItemId) -> String {
    match id {
        ItemId::Folder(id) => id.to_string(),
        ItemId::File(id) => id.to_string(),
    }
}

/// Returns a file's checksum, if the server has computed it.
pub(super) fn checksum(checksum: Checksum) -> Option<Sha256> {
    match checksum {
        Checksum::Verified(hash) | Checksum::Mismatch(hash) => Some(hash),
        Checksum::Unknown | Checksum::Pending(_) => None,
    }
}

impl Planner {
    /// `stuck` has the ids of items whose move has failed in this run.
    pub(super) fn decide(
        &self,
        target: TargetTree,
        source: &SourceTree,
        stuck: BTreeSet<String>,
    ) -> (Snapshot, Decision) {
        let TargetTree { policy, root, items, records: stored, conflicted, departed, .. } = target;
        let records = records::by_path(root, &stored);
        let mut snapshot = Snapshot {
            root,
            items: items.into_iter().collect(),
            stored,
            records,
            save_signs: BTreeMap::new(),
            recently_deleted: target.recently_deleted,
            expired: target.expired,
        };
        let excluded = self.excluded(&snapshot, source);
        detach_links(&mut snapshot.records, source);
        follow_new_ids(&mut snapshot.records, source);
        self.prune_records(&mut snapshot, source, &excluded, &conflicted);
        if self.is_merging {
            super::merge::drop_outdated_records(&mut snapshot, source, self.direction);
        }
        let repairs = snapshot.repairs(&departed);
        let mut decision = Decision { repairs, ..Decision::default() };
        if !decision.repairs.is_empty() && self.mode != RunMode::DryRun {
            return (snapshot, decision);
        }
        decision.skipped = self.unsynchronized(&snapshot, &excluded, &conflicted);
        let mut out = excluded;
        out.extend(decision.skipped.keys().cloned());
        let mut trees = trees(&snapshot, source);
        trees.leave_out(|path| is_within(&out, path));
        decision.skipped.extend(source.problems.clone());
        let options = self.options(policy, &stuck);
        let skipped = leave_out_names(&mut trees, &options);
        self.note_skipped(skipped, &snapshot, &mut decision);
        let mut returns = self.find_returns(&departed, &snapshot, source, &mut trees);
        decision.returns = take_ready(&mut returns, &snapshot, &stuck);
        if !decision.returns.is_empty() && self.mode != RunMode::DryRun {
            return (snapshot, decision);
        }
        note_copies(&mut trees, &options);
        decision.moves = arrange(&trees, &options);
        if !decision.moves.steps.is_empty() {
            if self.mode != RunMode::DryRun {
                return (snapshot, decision);
            }
            simulate_moves(&mut trees, &decision.moves.steps);
        }
        let mut out = decision.moves.frozen.clone();
        out.extend(trees.blocked.iter().cloned());
        if self.mode != RunMode::DryRun {
            // The others wait for their folder, unless a user has deleted it.
            let is_deleted =
                |at: &str| trees.base.contains_key(at) && !trees.remote.contains_key(at);
            out.extend(returns.into_keys().filter(|path| !upwards(path).any(is_deleted)));
        }
        trees.leave_out(|path| is_within(&out, path));
        self.plan(&trees, options, &snapshot, &mut decision);
        // A folder with excluded files stays, and its record keeps it from being imported again.
        decision.steps.retain(|step| {
            !matches!(step, Step::DeleteLocalFolder { .. })
                || !source.has_excluded_contents(step.path())
                || snapshot.is_replaced_by_file(step.path())
        });
        snapshot.save_signs = save_signs(&decision.steps, source, &snapshot.records);
        (snapshot, decision)
    }

    /// Returns the deleted items that are at the source again, and adds the saves that have ended
    /// to `trees`.
    fn find_returns(
        &self,
        departed: &DepartedItems,
        snapshot: &Snapshot,
        source: &SourceTree,
        trees: &mut Trees,
    ) -> BTreeMap<String, Return> {
        let imports = self.direction != Direction::Export && !self.is_merging;
        if !imports || departed.deleted.is_empty() && departed.set_aside.is_empty() {
            return BTreeMap::new();
        }
        let new = source.entries.iter().filter(|(path, _)| {
            !snapshot.items.contains_key(*path)
                && !snapshot.records.contains_key(*path)
                && trees.local.contains_key(*path)
                && !is_within(&trees.blocked, path)
        });
        let new: BTreeMap<_, _> = new.map(|(path, entry)| (path.as_str(), entry)).collect();
        // An interrupted run may have moved a document back without updating its record.
        if new.is_empty() && departed.set_aside.is_empty() {
            return BTreeMap::new();
        }
        let evidence = Evidence::new(departed, source, snapshot.root, &snapshot.records);
        trees.set_aside = evidence.finished_saves().map(|(id, path)| (id_text(id), path)).collect();
        let mut returns = evidence.returns(&new);
        for path in trees.set_aside.values() {
            returns.remove(path);
        }
        returns
    }

    fn options(&self, policy: NamePolicy, stuck: &BTreeSet<String>) -> Options {
        Options {
            policy,
            // Under the other policy, the share cannot have two such names anyway.
            folds_case: policy == NamePolicy::Any && self.direction != Direction::Import,
            // `check_name` has the source's own rules.
            folds_fully: false,
            needs_portable_names: false,
            keeps_marks: false,
            mark: self.mark.clone(),
            other_folder: false,
            accept_deletions: false,
            // Servers do not keep the ids of folders stable, so a new id is no sign of a lost disk.
            detects_unmounts: false,
            has_trash: false,
            last_scan: Some(i64::MIN),
            choices: stuck.iter().map(|id| (id.clone(), Choice::Wait)).collect(),
            waiting: BTreeSet::new(),
        }
    }

    /// Returns the topmost paths that the filter leaves out, on either side.
    fn excluded(&self, snapshot: &Snapshot, source: &SourceTree) -> BTreeSet<String> {
        let mut excluded = source.excluded.clone();
        for (path, item) in snapshot.items.iter().filter(|(path, _)| !path.is_empty()) {
            if !is_within(&excluded, path) && self.filter.excludes(path, item.file.is_none()) {
                excluded.insert(path.clone());
            }
        }
        excluded
    }

    /// Drops the records that would carry a move or deletion in a direction that is not wanted. An
    /// item without a record is copied again.
    fn prune_records(
        &self,
        snapshot: &mut Snapshot,
        source: &SourceTree,
        excluded: &BTreeSet<String>,
        conflicted: &BTreeSet<ItemId>,
    ) {
        let Snapshot { items, records, .. } = snapshot;
        let unknown: BTreeSet<String> = source.problems.keys().cloned().collect();
        let is_rejected = self.mode == RunMode::RejectDeletions;
        let (mut at_source, mut in_share) = (BTreeSet::new(), BTreeSet::new());
        if is_rejected || source.rolled_back {
            at_source.extend(source.entries.values().map(|entry| stamp(entry).id));
            in_share.extend(items.values().map(|item| item.id));
        }
        records.retain(|path, (id, record)| {
            let item = items.get(path).filter(|item| item.id == *id);
            // After a conflict or a restored version, the share may have the source's content.
            if let Some(file) = item.and_then(|item| item.file.as_ref())
                && record.sha256.is_some()
                && record.sha256 == checksum(file.checksum)
                && !conflicted.contains(id)
            {
                (record.version, record.conflict) = (Some(file.version_id), None);
            }
            let has_entry = source.entries.get(path).is_some_and(|entry| {
                (entry.kind == EntryKind::Folder) == matches!(id, ItemId::Folder(_))
            }) || is_within(&unknown, path);
            let is_lost_at_source = !has_entry && !at_source.contains(&record.source.id);
            let awaits_review = self.is_merging || super::merge::is_withheld(*id, record);
            !(is_within(excluded, path)
                || self.direction == Direction::Import && item.is_none()
                || self.direction == Direction::Export && !has_entry && !awaits_review
                || (is_rejected || source.rolled_back) && is_lost_at_source
                || is_rejected && !in_share.contains(id))
        });
    }

    /// Returns the items in the share that cannot be synchronized now. If one of them was renamed,
    /// its old path is included, so that it is not deleted at the source.
    fn unsynchronized(
        &self,
        snapshot: &Snapshot,
        excluded: &BTreeSet<String>,
        conflicted: &BTreeSet<ItemId>,
    ) -> BTreeMap<String, String> {
        const OPEN: &str = "The file has an open conflict. Resolve it in ScaiDrive.";
        let (mut skipped, mut out, mut hidden) =
            (BTreeMap::new(), BTreeSet::new(), BTreeMap::new());
        for (path, item) in snapshot.items.iter().filter(|(path, _)| !path.is_empty()) {
            if !is_within(excluded, path) && !is_within(&out, path) {
                let is_new =
                    self.direction != Direction::Import && !snapshot.records.contains_key(path);
                let reason = match conflicted.contains(&item.id) {
                    true => Some(OPEN.to_owned()),
                    false => is_new.then(|| (self.check_name)(path)).flatten(),
                };
                let Some(reason) = reason else { continue };
                skipped.insert(path.clone(), reason);
                out.insert(path.clone());
            }
            hidden.insert(item.id, path);
        }
        for (path, (id, _)) in &snapshot.records {
            let reason = match hidden.get(id) {
                _ if is_within(&out, path) => continue,
                _ if conflicted.contains(id) => OPEN.to_owned(),
                Some(now) => format!(
                    "It was moved to '{now}' in ScaiDrive, which is not synchronized. It stays at \
                     the source until it is moved back or deleted."
                ),
                None => continue,
            };
            skipped.insert(path.clone(), reason);
            out.insert(path.clone());
        }
        skipped
    }

    fn note_skipped(&self, skipped: Vec<Skipped>, snapshot: &Snapshot, decision: &mut Decision) {
        for Skipped { path, reason } in skipped {
            if self.direction == Direction::Export && !snapshot.items.contains_key(&path) {
                continue;
            }
            let message = match reason {
                NameProblem::Name(rule) => format!("The share does not allow this name: {rule}."),
                NameProblem::LocalName(rule) => {
                    format!("The source does not allow this name: {rule}.")
                }
                NameProblem::Clash(other) => {
                    format!("The name differs only in case from '{other}'. Rename one of them.")
                }
                NameProblem::Renamed(to) => format!(
                    "It was renamed to '{to}' at the source, which the share does not allow. It \
                     stays in ScaiDrive."
                ),
            };
            decision.skipped.insert(path, message);
        }
    }

    fn plan(&self, trees: &Trees, options: Options, snapshot: &Snapshot, decision: &mut Decision) {
        let DeletedFiles { at_source, in_share } = snapshot.recently_deleted;
        // An export has a record of a missing item only if a merge has withheld it.
        let holds_all = self.is_merging || self.direction == Direction::Export;
        let mut earlier = BTreeSet::new();
        if self.has_held_deletions || holds_all || continues_mass_deletion(trees, in_share) {
            earlier = trees.base.values().map(|base| base.id().to_owned()).collect();
        }
        let synced = trees.base.values().filter(|base| !base.is_folder()).count();
        let is_share_empty = trees.remote.values().all(Remote::is_folder);
        let confirmed = self
            .mode
            .confirmed_files()
            .map(|files| files.saturating_sub(at_source.saturating_add(in_share)));
        let expired = snapshot.expired_paths(trees);
        let mut plan = api_sync_core::plan(trees, &options, earlier);
        let is_file_deletion = |step: &&Step| matches!(step, Step::DeleteLocalFile { .. });
        let doomed = plan.steps.iter().filter(is_file_deletion).count();
        let is_too_many = doomed.saturating_add(at_source as usize) > SOURCE_DELETIONS_MAX;
        let is_suspect = doomed > 0 && (self.has_held_deletions || is_too_many)
            || plan
                .steps
                .iter()
                .any(|step| is_file_deletion(&step) && expired.contains(step.path()))
            || is_mass_deletion(doomed, synced.saturating_sub(doomed), is_share_empty);
        let mut held = (plan.held.files + if is_suspect { doomed } else { 0 }) as u64;
        decision.held = snapshot.held_files(&plan.held.paths);
        for step in plan.steps.iter().filter(|step| is_suspect && is_file_deletion(step)) {
            decision.held.insert((ActionKind::DeleteAtSource, step.path().to_owned()));
        }
        // A confirmation covers what the administrator was shown.
        if confirmed.is_some_and(|files| held <= files) && self.reviewed.covers(&decision.held) {
            decision.held.clear();
            plan = api_sync_core::plan(
                trees,
                &Options { accept_deletions: true, ..options },
                BTreeSet::new(),
            );
            held = 0;
        } else if is_suspect {
            let is_deletion = |step: &Step| {
                matches!(step, Step::DeleteLocalFile { .. } | Step::DeleteLocalFolder { .. })
            };
            for step in plan.steps.extract_if(.., |step| is_deletion(step)) {
                let cause = if expired.contains(step.path()) {
                    "A retention policy has deleted it in ScaiDrive"
                } else {
                    "It is missing in ScaiDrive"
                };
                let message =
                    format!("{cause}. Its deletion at the source waits for confirmation.");
                decision.skipped.insert(step.path().to_owned(), message);
            }
        }
        let message =
            "It is missing at the source. Its deletion in ScaiDrive waits for confirmation.";
        decision.skipped.extend(plan.held.paths.into_iter().map(|path| (path, message.to_owned())));
        decision.held_deletions = held;
        self.note_skipped(plan.skipped, snapshot, decision);
        self.keep_direction(plan.steps, decision);
    }

    fn keep_direction(&self, steps: Vec<Step>, decision: &mut Decision) {
        let mut out = BTreeSet::new();
        for step in steps {
            if let Step::KeepBeside { from, to } = &step
                && self.direction != Direction::Both
            {
                let message =
                    "One side has a file and the other a folder of this name. Rename one.";
                decision.skipped.insert(from.clone(), message.to_owned());
                out.extend([from.clone(), to.clone()]);
            } else if self.allows(&step) && !is_within(&out, step.path()) {
                decision.steps.push(step);
            }
        }
    }

    /// Returns whether the connector's direction permits a step.
    pub(super) fn allows(&self, step: &Step) -> bool {
        match step {
            Step::DeleteRemote { .. } if self.mode.confirmed_files().is_some() => true,
            Step::MoveRemote { .. }
            | Step::DeleteRemote { .. }
            | Step::MakeRemoteFolder { .. }
            | Step::Upload { .. } => self.direction != Direction::Export,
            Step::MoveLocal { .. }
            | Step::KeepBeside { .. }
            | Step::DeleteLocalFile { .. }
            | Step::DeleteLocalFolder { .. }
            | Step::MakeLocalFolder { .. }
            | Step::Download { .. } => self.direction != Direction::Import,
            Step::Rebase { .. } | Step::Adopt { .. } | Step::Forget { .. } => true,
            Step::MarkRemote { .. } | Step::MarkLocal { .. } => false,
        }
    }
}

/// Returns whether the files that the source lacks now are a mass deletion together with those that
/// it has lost `earlier` in the guard's period.
fn continues_mass_deletion(trees: &Trees, earlier: u64) -> bool {
    if earlier == 0 {
        return false;
    }
    let (mut lost, mut kept) = (0_usize, 0);
    for (path, _) in trees.base.iter().filter(|(_, base)| !base.is_folder()) {
        match trees.local.get(path) {
            Some(Local::File(_)) => kept += 1,
            _ => lost += usize::from(trees.remote.contains_key(path)),
        }
    }
    lost > 0 && is_mass_deletion(lost.saturating_add(earlier as usize), kept, false)
}

/// Takes out the returns whose folder is in the share, or returns before them.
fn take_ready(
    returns: &mut BTreeMap<String, Return>,
    snapshot: &Snapshot,
    stuck: &BTreeSet<String>,
) -> BTreeMap<String, Return> {
    let mut ready = BTreeMap::new();
    for (path, found) in std::mem::take(returns) {
        let folder = split(&path).0;
        let has_folder = ready.contains_key(folder) || snapshot.has_synchronized_folder(folder);
        if has_folder && !stuck.contains(&id_text(found.item)) {
            ready.insert(path, found);
        } else {
            returns.insert(path, found);
        }
    }
    ready
}

fn trees(snapshot: &Snapshot, source: &SourceTree) -> Trees {
    let remote = |item: &TargetItem| match &item.file {
        None => Remote::Folder(id_text(item.id)),
        Some(file) => Remote::File(RemoteFile {
            id: id_text(item.id),
            version_id: file.version_id.to_string(),
            size: file.size,
            checksum: None,
            modified: None,
            executable: None,
        }),
    };
    let base = |(id, record): &(ItemId, SyncRecord)| {
        let stamp = planner_stamp(record.source);
        let version_id = record.version.map(|version| version.to_string()).unwrap_or_default();
        match id {
            ItemId::Folder(_) => Base::Folder { id: id_text(*id), inode: stamp.inode },
            ItemId::File(_) => {
                Base::File(BaseFile { id: id_text(*id), version_id, stamp, executable: false })
            }
        }
    };
    let mut trees = Trees {
        local: source.entries.iter().map(|(path, at)| (path.clone(), planner_entry(at))).collect(),
        remote: snapshot.items.iter().map(|(path, item)| (path.clone(), remote(item))).collect(),
        base: snapshot.records.iter().map(|(path, row)| (path.clone(), base(row))).collect(),
        blocked: source.problems.keys().cloned().collect(),
        keeps_numbers: true,
        ..Trees::default()
    };
    trees.local.remove("");
    trees.remote.remove("");
    trees
}

/// What was imported through a link has its target's ids. The target would count as the same item
/// after a move, and be deleted with the copy.
fn detach_links(records: &mut Records, source: &SourceTree) {
    if source.links.is_empty() {
        return;
    }
    for (path, (_, record)) in records.iter_mut().filter(|row| is_within(&source.links, row.0)) {
        record.source = unmatched_stamp(record.source, path);
    }
}

/// Samba can change the id of a file that was written on its own disk as soon as the file is read.
/// A file with its recorded path and content tag is the same file, unless either id shows a move.
fn follow_new_ids(records: &mut Records, source: &SourceTree) {
    let mut changed = BTreeMap::new();
    for (path, (_, record)) in records.iter() {
        if let Some(now) = source.entries.get(path).map(stamp)
            && now.tag != 0
            && now.tag == record.source.tag
            && now.id != record.source.id
        {
            changed.insert(path.clone(), now.id);
        }
    }
    if changed.is_empty() {
        return;
    }
    let listed: BTreeSet<u64> = source.entries.values().map(|entry| stamp(entry).id).collect();
    let recorded: BTreeSet<u64> = records.values().map(|(_, record)| record.source.id).collect();
    for (path, id) in changed {
        if let Some((_, record)) = records.get_mut(&path)
            && !listed.contains(&record.source.id)
            && !recorded.contains(&id)
        {
            record.source.id = id;
        }
    }
}

/// Some servers give a renamed file a new id. It then still has its content tag.
fn note_copies(trees: &mut Trees, options: &Options) {
    for (new, old) in api_sync_core::possible_copies(trees, options) {
        if let (Some(Local::File(now)), Some(Base::File(was))) =
            (trees.local.get(&new), trees.base.get(&old))
            && now.stamp.modified == was.stamp.modified
        {
            trees.copies.insert((new, old));
        }
    }
}

fn simulate_moves(trees: &mut Trees, moves: &[Step]) {
    for step in moves {
        match step {
            Step::MoveLocal { from, to, .. } => {
                drop(api_sync_core::rename(&mut trees.local, from, to))
            }
            Step::MoveRemote { from, to, .. } => {
                api_sync_core::rename(&mut trees.remote, from, to);
            }
            Step::Rebase { paths } => trees.base = records::rebase(&trees.base, paths),
            _ => {}
        }
    }
}
