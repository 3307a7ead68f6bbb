//! Compares the files that a user already has with a share, before that is synced.

use std::path::{Path, PathBuf};

use api_sync::existing::{self, CopyCounts};
use api_sync::folder::{self, RemoteFolder};
use api_sync::native::{host, top_level};
use serde::Deserialize;

use crate::app::App;
use crate::model::{Problem, ProblemCode};
use crate::paths;
use crate::settings::Selection;
use crate::settings::account_folder::Mount;

/// Where a copy of a share may be.
#[derive(Deserialize)]
pub(crate) struct CopyLocation {
    path: String,
    /// If present, `path` is the account folder, and this the name of the share's directory.
    directory: Option<String>,
    #[serde(default)]
    excluded: Vec<String>,
}

/// Returns the item whose name differs from `name` at most in case.
fn find_namesake(parent: &Path, name: &str) -> Option<PathBuf> {
    let mut names = top_level::list(parent).ok()?.into_iter().map(|item| item.name);
    names.find(|it| top_level::folded(it) == top_level::folded(name)).map(|it| parent.join(it))
}

/// Returns whether a directory has items, and no state from which a sync would continue.
fn has_unsynced_files(path: &Path) -> Result<bool, Problem> {
    let Some(identity) = top_level::identity(path) else { return Ok(false) };
    if top_level::is_empty_folder(path) {
        return Ok(false);
    }
    let is_it = |known: &folder::KnownFolder| {
        top_level::is_same(known.identity.as_deref(), Some(&identity))
            && (top_level::has_birth_time(&identity) || known.path == path)
    };
    let has_state = folder::stopped_folders(host())?.iter().any(is_it)
        || folder::known_folders(host())?.iter().any(|it| it.path == path || is_it(it));
    Ok(!has_state)
}

impl App {
    /// Returns the directory and its counts, or `None` if there is nothing to compare.
    pub(crate) async fn count_copy(
        &self,
        id: &str,
        location: CopyLocation,
    ) -> Result<Option<(PathBuf, CopyCounts)>, Problem> {
        let CopyLocation { path, directory, excluded } = location;
        Selection { excluded: Some(excluded.clone()), ..Selection::default() }.check()?;
        self.compare(id, paths::parse_absolute(&path)?, directory, &excluded).await
    }

    async fn compare(
        &self,
        id: &str,
        path: PathBuf,
        directory: Option<String>,
        excluded: &[String],
    ) -> Result<Option<(PathBuf, CopyCounts)>, Problem> {
        let find = move || -> Result<Option<PathBuf>, Problem> {
            let found = match directory {
                Some(name) => find_namesake(&path, &name),
                None => Some(path),
            };
            let Some(path) = found else { return Ok(None) };
            Ok(has_unsynced_files(&path)?.then_some(path))
        };
        let Some(path) = self.world.blocking(find).await? else { return Ok(None) };
        let session = self.session()?;
        let folder_id = self.observe(session.item_id(id, "").await)?;
        let remote = RemoteFolder { servers: Vec::new(), share_id: id.to_owned(), folder_id };
        let count =
            existing::count((&self.world, host(), &session.client), &path, &remote, excluded);
        let counts = self.observe(count.await)?;
        Ok(counts.map(|counts| (path, counts)))
    }

    /// Returns the name of a directory with the share's name, if it is to be synced with the share.
    /// Its new files reach the share's members, so it must be a copy, or the user's choice.
    pub(super) async fn usable_copy(
        &self,
        root: &Path,
        id: &str,
        mount: &Mount,
    ) -> Result<Option<String>, Problem> {
        let (root, name) = (root.to_owned(), mount.name.clone());
        if let Some(is_chosen) = mount.use_existing {
            let find = move || -> Result<Option<String>, Problem> {
                let Some(path) = find_namesake(&root, &name) else { return Ok(None) };
                Ok((is_chosen && has_unsynced_files(&path)?).then(|| paths::name(&path)))
            };
            return self.world.blocking(find).await;
        }
        let is_outage =
            |it: &Problem| matches!(it.code, ProblemCode::Offline | ProblemCode::SignedOut);
        let found = match Box::pin(self.compare(id, root, Some(name), &mount.excluded)).await {
            Err(problem) if is_outage(&problem) => return Err(problem),
            other => other.ok().flatten(),
        };
        // The user has seen no counts for a share that the app adds by itself.
        let is_usable =
            |it: CopyCounts| it.is_copy() && (!mount.is_new || it.outdated + it.new == 0);
        Ok(found.filter(|(_, counts)| is_usable(*counts)).map(|(path, _)| paths::name(&path)))
    }
}
