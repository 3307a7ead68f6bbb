//! Finds the web app and the installers that the node serves.

use std::io;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use node_assembly::WebApp;

use crate::failure::{Exit, Failure};

/// The app is held in memory. A larger directory is not a build of it.
const DIRECTORY_BYTES_MAX: u64 = 256 << 20;
const DEPTH_MAX: usize = 8;

/// Returns the app in `directory`, or the embedded one.
pub(crate) fn load(directory: Option<&Path>) -> Result<WebApp, Failure> {
    let Some(directory) = directory else { return Ok(embedded()) };
    let invalid = |error: &io::Error| {
        Failure::because(&format!("cannot read http.web_dir = {}", directory.display()), error)
            .exit(Exit::Usage)
            .hint("name the output directory of `npm run build`, or remove the setting")
    };
    if !directory.join("index.html").is_file() {
        return Err(invalid(&io::Error::other("it has no index.html")));
    }
    let (mut files, mut bytes_left) = (Vec::new(), DIRECTORY_BYTES_MAX);
    read_files(directory, "", &mut bytes_left, &mut files).map_err(|error| invalid(&error))?;
    Ok(files.into_iter().collect())
}

/// Returns the directory in which the package of this program has its installers.
pub(crate) fn packaged_installers() -> Option<PathBuf> {
    let program = std::env::current_exe().ok()?;
    program.parent().map(installers_for)
}

/// Outside an installation prefix, other users may be able to write above the program's directory.
fn installers_for(programs: &Path) -> PathBuf {
    if programs.ends_with("bin") {
        programs.with_file_name("share").join("scaidrive/installers")
    } else {
        programs.join("installers")
    }
}

#[cfg(feature = "web")]
fn embedded() -> WebApp {
    let files = api_web::FILES.iter();
    files.map(|(path, content)| ((*path).to_owned(), Bytes::from_static(content))).collect()
}

#[cfg(not(feature = "web"))]
fn embedded() -> WebApp {
    WebApp::default()
}

#[allow(clippy::disallowed_methods, reason = "the app is not part of the node's data")]
fn read_files(
    directory: &Path,
    prefix: &str,
    bytes_left: &mut u64,
    files: &mut Vec<(String, Bytes)>,
) -> io::Result<()> {
    let too_large = || io::Error::other("it is too large or too deep to be the web app");
    if prefix.matches('/').count() > DEPTH_MAX {
        return Err(too_large());
    }
    for entry in std::fs::read_dir(directory)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if name.starts_with('.') {
            continue;
        }
        let metadata = std::fs::metadata(entry.path())?;
        if metadata.is_dir() {
            read_files(&entry.path(), &format!("{prefix}{name}/"), bytes_left, files)?;
        } else if metadata.is_file() {
            *bytes_left = bytes_left.checked_sub(metadata.len()).ok_or_else(too_large)?;
            files.push((format!("{prefix}{name}"), std::fs::read(entry.path())?.into()));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::installers_for;

    #[test]
    fn the_default_installers_are_in_the_prefix_or_beside_the_program() {
        for (programs, expected) in [
            ("/usr/bin", "/usr/share/scaidrive/installers"),
            ("/usr/local/bin", "/usr/local/share/scaidrive/installers"),
            ("/srv/build", "/srv/build/installers"),
        ] {
            assert_eq!(installers_for(Path::new(programs)), Path::new(expected));
        }
    }
}
