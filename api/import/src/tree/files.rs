//! Turns the new and changed files of the manifest into groups of uploads.
//!
//! One commit records the intents of a window of groups, and the results of earlier ones.

use api_sync_engine::copy::send::{BATCH_BYTES, BATCH_FILES, IN_FLIGHT};
use api_sync_engine::transfer::upload::{self, Source};
use api_sync_engine::{Exit, Failure};
use futures_util::{TryStreamExt, stream};

use super::Tree;
use super::plan::Wanted;
use super::rows::{Action, Entry, Fingerprint, Imported, Intent, Mark, Spot, Step};
use crate::Records;
use crate::manifest::{File, Location, Record};

/// The content that is staged together, unless one file has more.
const GROUP_BYTES: u64 = 64 << 20;
const WINDOW_GROUPS: usize = IN_FLIGHT;

/// A file with versions to upload.
pub(super) struct Job {
    /// The manifest id.
    pub(super) id: String,
    pub(super) share_id: String,
    pub(super) spot: Spot,
    /// `None` until the file exists in ScaiDrive.
    pub(super) entry: Option<Entry>,
    /// The number of its version there.
    pub(super) number: u32,
    /// The versions that remain. The last one is the current content.
    pub(super) steps: Vec<Step>,
    /// Those of the steps, until they are staged.
    pub(super) locations: Vec<Location>,
    /// Those of the steps, once they are staged.
    pub(super) sources: Vec<Source>,
    pub(super) fingerprint: Fingerprint,
    pub(super) attempts: u32,
}

impl Job {
    pub(super) fn intent(&self) -> Intent {
        Intent { spot: self.spot.clone(), action: Action::Upload(self.steps.clone()) }
    }

    /// Returns the id of its folder, or `None` in the root.
    pub(super) fn folder_id(&self) -> Option<String> {
        Some(self.spot.parent_id.clone()).filter(|id| *id != self.share_id)
    }

    /// Forgets the first steps.
    pub(super) fn advance(&mut self, steps: usize) {
        self.steps.drain(..steps);
        self.sources.drain(..steps);
    }
}

/// Returns the versions of a file that ScaiDrive lacks, and last its current content.
pub(super) fn steps(file: &File, imported: Option<&Imported>) -> (Vec<Step>, Vec<Location>) {
    let (mut steps, mut locations) = (Vec::new(), Vec::new());
    for version in &file.versions {
        let mark: Mark = (version.size, version.modified_at.0.millis());
        if imported.is_none_or(|imported| !imported.marks.contains(&mark)) {
            let created_ms = Some(version.created_at.unwrap_or(version.modified_at).0.millis());
            let author = version.author.clone();
            steps.push(Step { mark, sent: mark, current: None, author, created_ms });
            locations.push(version.content.clone());
        }
    }
    let current = Fingerprint::of(file);
    let (mark, author) = (current.mark, file.author.clone());
    let created_ms = (!file.versions.is_empty()).then_some(mark.1);
    steps.push(Step { mark, sent: mark, current: Some(current), author, created_ms });
    locations.push(file.content.clone());
    (steps, locations)
}

pub(super) fn bytes_of(steps: &[Step]) -> u64 {
    steps.iter().fold(0, |sum, step| sum.saturating_add(step.sent.0))
}

/// Files that are staged together, and whose small versions travel together.
#[derive(Default)]
struct Group {
    jobs: Vec<Job>,
    bytes: u64,
    /// Of the versions that fit in a batch.
    small_bytes: u64,
}

impl Group {
    /// Returns the job if the group has no room for it.
    fn add(&mut self, job: Job) -> Option<Job> {
        let bytes = self.bytes.saturating_add(bytes_of(&job.steps));
        let sizes = job.steps.iter().map(|step| step.sent.0);
        let small: u64 = sizes.filter(|size| upload::fits_batch(*size, true)).sum();
        let is_full = self.jobs.len() == BATCH_FILES
            || bytes > GROUP_BYTES
            || self.small_bytes + small > BATCH_BYTES;
        if self.jobs.first().is_some_and(|first| is_full || first.share_id != job.share_id) {
            return Some(job);
        }
        (self.bytes, self.small_bytes) = (bytes, self.small_bytes + small);
        self.jobs.push(job);
        None
    }
}

impl Tree<'_> {
    pub(super) async fn send_files(&self) -> Result<(), Failure> {
        let start = (self.pass.items()?, Group::default());
        let windows = stream::try_unfold(start, |(mut records, mut open)| async move {
            let window = Box::pin(self.next_window(&mut records, &mut open)).await?;
            let is_empty = window.is_empty();
            let groups = stream::iter(window.into_iter().map(Ok::<_, Failure>));
            Ok::<_, Failure>((!is_empty).then_some((groups, (records, open))))
        });
        let send = |group: Group| Box::pin(self.send_group(group.jobs));
        windows.try_flatten().try_for_each_concurrent(IN_FLIGHT, send).await
    }

    /// Returns the next groups, whose intents are durable. `open` is the one that is being filled.
    async fn next_window(
        &self,
        records: &mut Records,
        open: &mut Group,
    ) -> Result<Vec<Group>, Failure> {
        let mut window = Vec::new();
        while window.len() < WINDOW_GROUPS {
            let Some(record) = records.next() else {
                window.extend(Some(std::mem::take(open)).filter(|last| !last.jobs.is_empty()));
                break;
            };
            let Record::File(file) = record? else { continue };
            let Some(job) = self.job(file).await? else { continue };
            self.intend(&job.id, &job.intent())?;
            if let Some(job) = open.add(job) {
                window.push(std::mem::take(open));
                open.add(job);
            }
        }
        self.pass.commit().await?;
        Ok(window)
    }

    /// Returns `None` if the file is unchanged, or cannot be sent.
    async fn job(&self, file: File) -> Result<Option<Job>, Failure> {
        let entry = self.entry(&file.id)?;
        let imported = entry.as_ref().and_then(|entry| entry.content.as_ref());
        let fingerprint = Fingerprint::of(&file);
        if imported.is_some_and(|it| it.current.as_ref() == Some(&fingerprint)) {
            return Ok(None);
        }
        if self.is_blocked(&file.id)? {
            self.pass.count("without_folder", 1);
            return Ok(None);
        }
        if self.waits_for_stray(&file.id, &file.id)? {
            return Ok(None);
        }
        let (steps, locations) = steps(&file, imported);
        let wanted = Wanted { id: file.id, parent: file.parent, name: file.name };
        let (share_id, spot) = if let Some(entry) = &entry {
            (entry.share_id.clone(), entry.spot.clone())
        } else {
            let Some(site) = self.site_for(&wanted).await? else { return Ok(None) };
            let refused = self.refused_bytes.borrow().get(&site.share_id).copied();
            if refused.is_some_and(|refused| steps[0].sent.0 >= refused) {
                self.fail(&wanted.id, Failure::new(Exit::Quota, "it exceeds the quota"))?;
                return Ok(None);
            }
            let spot = self.choose_spot(&site, &wanted, None).await?;
            (site.share_id, spot)
        };
        Ok(Some(Job {
            id: wanted.id,
            share_id,
            spot,
            entry,
            number: 0,
            steps,
            locations,
            sources: Vec::new(),
            fingerprint,
            attempts: 0,
        }))
    }
}
