//! Checks the paths in requests, and lists local folders.

use std::fs;
use std::path::{MAIN_SEPARATOR, Path, PathBuf};

use api_language::message;
use api_sync::preset;
use node_base::{Name, NameError, NamePolicy};

use crate::model::{LocalFolder, LocalListing, Problem};

const PATH_BYTES_MAX: usize = 4_096;
/// Leaves room for a number.
const DIRECTORY_BYTES_MAX: usize = 200;
const LISTED_MAX: usize = 2_000;

/// Accepts only a path that stays inside its folder or share. The empty path is the root.
pub(crate) fn check_relative(path: &str) -> Result<&str, Problem> {
    let is_name = |name: &str| {
        let is_windows_path = cfg!(windows) && name.contains(['\\', ':']);
        !(matches!(name, "" | "." | "..") || name.contains('\0') || is_windows_path)
    };
    if path.is_empty() || (path.len() <= PATH_BYTES_MAX && path.split('/').all(is_name)) {
        return Ok(path);
    }
    Err(Problem::invalid("That is not a path inside the folder."))
}

/// Parses a local path that the user typed or chose.
pub(crate) fn parse_absolute(typed: &str) -> Result<PathBuf, Problem> {
    let path = Path::new(typed);
    let path = path.strip_prefix("~").map_or_else(|_| path.to_owned(), |rest| home().join(rest));
    if path.is_absolute() && typed.len() <= PATH_BYTES_MAX && !typed.contains('\0') {
        return Ok(path);
    }
    let example = display(&home().join("ScaiDrive"));
    Err(Problem::invalid(message!("Enter a full path, such as {example}", example)))
}

/// Returns the deepest existing folder of `path`, unless a link leads it out of `root`.
pub(crate) fn enclosing_folder(root: &Path, path: &str) -> Result<PathBuf, Problem> {
    let root = root.canonicalize().map_err(|error| Problem::file("open", root, &error))?;
    let full: PathBuf = root.iter().chain(Path::new(check_relative(path)?)).collect();
    let mut existing = full.ancestors().filter_map(|folder| folder.canonicalize().ok());
    let folder = existing.find(|folder| folder.is_dir() && folder.starts_with(&root));
    folder
        .ok_or_else(|| Problem::invalid(message!("{path} is not a folder", path = display(&root))))
}

#[expect(clippy::disallowed_methods, reason = "the user's files are not on a node's drive")]
pub(crate) fn create_folder(path: &Path) -> Result<(), Problem> {
    fs::create_dir_all(path).map_err(|error| Problem::file("create", path, &error))
}

/// Leaves out the prefix of a resolved path on Windows.
pub(crate) fn display(path: &Path) -> String {
    let text = path.to_string_lossy();
    match text.strip_prefix(r"\\?\UNC\") {
        Some(rest) => format!(r"\\{rest}"),
        None => text.trim_start_matches(r"\\?\").to_owned(),
    }
}

pub(crate) fn name(path: &Path) -> String {
    path.file_name().map_or_else(|| display(path), |name| name.to_string_lossy().into_owned())
}

fn home() -> PathBuf {
    std::env::home_dir().unwrap_or_default()
}

/// Returns the account folder that setup proposes.
pub(crate) fn default_account_folder() -> PathBuf {
    preset::current().folder.clone().unwrap_or_else(|| home().join("ScaiDrive"))
}

/// Returns a name for the directory of a share or shared item that is valid on every system.
pub(crate) fn directory_name(name: &str, is_personal: bool, is_file: bool) -> String {
    let name = match name.rsplit_once('.') {
        _ if is_personal => "My files",
        // A folder with an extension would look like the file.
        Some((stem, _)) if is_file => stem,
        _ => name,
    };
    let name = name.replace(|c: char| c.is_control() || r#"/\:*?"<>|"#.contains(c), "_");
    let name = name[..name.floor_char_boundary(DIRECTORY_BYTES_MAX)].trim_matches(['.', ' ']);
    match Name::new(name, NamePolicy::Portable) {
        Ok(name) => name.to_string(),
        Err(NameError::Device(name)) => format!("_{name}"),
        Err(_) => "Share".to_owned(),
    }
}

/// Suggests a local folder for a share. It is never one with files, which may belong to another
/// share of that name and would be uploaded to this one.
#[expect(clippy::disallowed_methods, reason = "the user's files are not on a node's drive")]
pub(crate) fn suggest(share_name: &str, taken: &[String]) -> String {
    let first = display(&default_account_folder().join(directory_name(share_name, false, false)));
    let is_free = |path: &String| {
        let has_files = fs::read_dir(path).is_ok_and(|mut entries| entries.next().is_some());
        !has_files && !taken.iter().any(|other| other.eq_ignore_ascii_case(path))
    };
    let numbered = (2..).map(|number| format!("{first} ({number})"));
    std::iter::once(first.clone()).chain(numbered).find(is_free).unwrap_or_default()
}

/// Lists the visible subfolders of `path`, or of the home folder if it is empty.
pub(crate) fn list(path: &str) -> Result<LocalListing, Problem> {
    let path = if path.is_empty() { home() } else { parse_absolute(path)? };
    let path = path.canonicalize().map_err(|error| Problem::file("open", &path, &error))?;
    let mut folders = subfolders(&path).map_err(|error| Problem::file("open", &path, &error))?;
    folders.sort_by_cached_key(|folder| name(folder).to_lowercase());
    let describe = |path: &PathBuf| LocalFolder { name: name(path), path: display(path) };
    Ok(LocalListing {
        path: display(&path),
        parent: path.parent().map(display),
        separator: MAIN_SEPARATOR,
        truncated: folders.len() > LISTED_MAX,
        folders: folders.iter().take(LISTED_MAX).map(describe).collect(),
        roots: [home()].iter().chain(&drives()).map(describe).collect(),
    })
}

#[expect(clippy::disallowed_methods, reason = "the user's files are not on a node's drive")]
fn subfolders(path: &Path) -> std::io::Result<Vec<PathBuf>> {
    let paths = fs::read_dir(path)?.filter_map(|entry| Some(entry.ok()?.path()));
    let is_listed =
        |path: &PathBuf| path.to_str().is_some() && !name(path).starts_with('.') && path.is_dir();
    Ok(paths.filter(is_listed).take(LISTED_MAX + 1).collect())
}

fn drives() -> Vec<PathBuf> {
    if cfg!(windows) {
        let drives = ('C'..='Z').map(|letter| PathBuf::from(format!("{letter}:\\")));
        return drives.filter(|drive| drive.is_dir()).collect();
    }
    let user = name(&home());
    let parents = [format!("/media/{user}"), format!("/run/media/{user}"), "/Volumes".to_owned()];
    let mounted = parents.iter().filter_map(|parent| subfolders(Path::new(parent)).ok()).flatten();
    mounted.chain([PathBuf::from("/")]).collect()
}

#[cfg(test)]
mod tests {
    use std::path::{Component, Path};

    use proptest::prelude::{ProptestConfig, proptest};
    use proptest::test_runner::RngSeed;

    use super::{check_relative, default_account_folder, suggest};

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..Default::default() })]

        #[test]
        fn an_accepted_path_consists_of_names(path in r"(a|\.|\.\.|/|\\|C:){0,5}") {
            let mut parts = Path::new(&path).components();
            let has_only_names = parts.all(|part| matches!(part, Component::Normal(_)));
            assert!(has_only_names || check_relative(&path).is_err());
        }

        #[test]
        fn any_share_name_gives_a_folder_of_its_own(name in r"(a| |\.|\.\.|/|\\|C:){0,5}") {
            let first = suggest(&name, &[]);
            assert_eq!(Path::new(&first).parent(), Some(&*default_account_folder()));
            assert!(Path::new(&first).file_name().is_some());
            assert_ne!(suggest(&name, std::slice::from_ref(&first)), first);
        }
    }
}
