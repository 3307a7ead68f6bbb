//! What [`crate::decide`] asks about while it works. Only what has changed causes a question.

use std::collections::{BTreeMap, BTreeSet};

use node_base::Sha256;

use crate::hold::Hold;
use crate::hold::questions::{DragEnd, QuestionRecord};
use crate::plan::content_checks::ContentCheck;
use crate::step::Step;
use crate::tree::{BaseFile, Chunk, Inode, Trees};

/// What the server says about an item that the trees lack.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Presence {
    Elsewhere,
    Trashed,
    /// It was purged, or the user may no longer see it.
    Unknown,
}

/// How a move from one folder to another changes an item's readers and owner.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AccessChange {
    None,
    NoNewReader,
    /// Also if the server does not say.
    NewReaders,
}

/// The restrictions in another synced folder, whose own notes may be outdated.
#[derive(Debug, Clone, Default)]
pub struct SourceRestrictions {
    /// The ids of the items with restrictions of their own.
    pub restricted: BTreeSet<String>,
    /// The ids of the synced folder and of those above it, nearest first.
    pub above: Vec<String>,
}

/// Answers from the disk, the stored state and the server. No answer changes any of them. All paths
/// are those of the snapshot, and a `folder` is an index of its synced folders.
pub trait Facts: Sync {
    type Error: Send;

    /// Returns the absolute path of an entry, as the user sees it.
    fn place(&self, path: &str) -> String;
    fn has_writer(&self, path: &str) -> bool;
    fn is_mount_point(&self, path: &str) -> bool;
    /// Returns whether the repository in `work_tree` has made this move, or is making it.
    fn has_git_moved(&self, work_tree: &str, from: &str, to: &str) -> bool;
    /// Returns the entries that were created since then, including those that are not synced.
    fn born_since(&self, time_ms: i64) -> Vec<(String, Inode)>;
    /// Returns the modification times of the folders that lack an item, by their paths in the base.
    fn folder_times<'t>(&self, trees: &'t Trees) -> BTreeMap<&'t str, i64>;
    /// Returns the value for [`Trees::moved_from`]. `left_at` has earlier folder times, by item.
    fn moved_from(
        &self,
        trees: &Trees,
        left_at: &BTreeMap<String, i64>,
    ) -> BTreeMap<String, Vec<String>>;
    /// Returns the missing paths that a tool has removed and can restore, or folders above them.
    fn regenerated(&self, trees: &Trees) -> BTreeSet<String>;
    /// Returns the items whose other end is in a place that is not synced.
    fn unsynced_places(&self, trees: &Trees) -> Result<Vec<Hold>, Self::Error>;

    /// Returns the id of an item's folder, which is empty at the top of a share.
    fn server_parent(&self, folder: usize, id: &str) -> Result<Option<String>, Self::Error>;
    /// Returns the content that the file at a base path had when it was last synced.
    fn chunks(&self, base: &str) -> Result<Option<Vec<Chunk>>, Self::Error>;
    /// Returns whether the entire base has a path, and not only the snapshot's part of it.
    fn is_synced(&self, path: &str) -> Result<bool, Self::Error>;
    /// Counts the synced files that `counts` accepts, and may stop at `enough`.
    fn count_synced(
        &self,
        enough: usize,
        counts: &dyn Fn(&str) -> bool,
    ) -> Result<usize, Self::Error>;
    /// Returns those of the contents that the server has in a file whose id is not in `except`.
    fn find_contents(
        &self,
        wanted: BTreeSet<Sha256>,
        except: &BTreeSet<&str>,
    ) -> Result<BTreeSet<Sha256>, Self::Error>;
    /// Returns by folder the ignore files whose version on the server is not in effect yet.
    /// The `adopted` paths have that version's content.
    fn unread_ignore_files(
        &self,
        folders: &BTreeSet<&str>,
        adopted: &BTreeSet<&str>,
    ) -> Result<BTreeMap<String, String>, Self::Error>;
    /// Returns whether this very step has failed in an earlier round, and would fail again.
    fn has_failed(&self, step: &Step) -> bool;
    /// Returns the open questions and the answers of all synced folders.
    fn questions(&self) -> Vec<QuestionRecord>;

    /// Returns whether a local file has this content; `None` if it cannot be read.
    fn has_chunks(
        &self,
        path: &str,
        chunks: Vec<Chunk>,
    ) -> impl Future<Output = Option<bool>> + Send;
    /// Returns the result of each check; `None` if a side cannot be read.
    fn compare(
        &self,
        trees: &Trees,
        checks: &[ContentCheck],
    ) -> impl Future<Output = Result<Vec<Option<bool>>, Self::Error>> + Send;
    /// Returns for each vanished file those of the local files that have most of its content.
    fn resembling<'p>(
        &self,
        candidates: &[(&BaseFile, Vec<&'p str>)],
    ) -> impl Future<Output = Result<Vec<Vec<&'p str>>, Self::Error>> + Send;
    fn look_up(&self, id: &str) -> impl Future<Output = Result<Presence, Self::Error>> + Send;
    fn access_change(
        &self,
        from: &DragEnd,
        to: &DragEnd,
    ) -> impl Future<Output = Result<AccessChange, Self::Error>> + Send;
    /// `source` is that of an [`crate::Arrival`].
    fn source_restrictions(
        &self,
        source: &str,
    ) -> impl Future<Output = Result<SourceRestrictions, Self::Error>> + Send;
}
