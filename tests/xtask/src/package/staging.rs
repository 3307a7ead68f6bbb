//! The temporary folder in which a package's files are laid out.

use std::fs;
use std::path::{Path, PathBuf};

use super::signing::Signer;
use crate::failure::Failure;
use crate::project::Project;

pub(super) const VERSION: &str = env!("CARGO_PKG_VERSION");

pub(super) struct Staging {
    /// The project's root.
    pub(super) sources: PathBuf,
    pub(super) folder: PathBuf,
    /// Where finished packages go.
    pub(super) packages: PathBuf,
    pub(super) signer: Option<Signer>,
    /// A program that signs the Windows files in place of `signer`, for a key in hardware.
    pub(super) sign_command: Option<PathBuf>,
}

impl Staging {
    pub(super) fn new(project: &Project) -> Result<Self, Failure> {
        let packages = project.target.join("dist");
        let staging = Self {
            sources: project.root.clone(),
            folder: packages.join("staging"),
            packages,
            signer: None,
            sign_command: None,
        };
        if staging.folder.exists() {
            staging.remove()?;
        }
        create_folder(&staging.folder)?;
        Ok(staging)
    }

    /// Copies a text file of the project.
    pub(super) fn copy(&self, source: &str, target: &Path) -> Result<(), Failure> {
        write(target, &read(&self.sources.join(source))?)
    }

    pub(super) fn remove(&self) -> Result<(), Failure> {
        fs::remove_dir_all(&self.folder).map_err(Failure::file(&self.folder))
    }
}

pub(super) fn create_folder(path: &Path) -> Result<(), Failure> {
    fs::create_dir_all(path).map_err(Failure::file(path))
}

pub(super) fn read(path: &Path) -> Result<String, Failure> {
    fs::read_to_string(path).map_err(Failure::file(path))
}

pub(super) fn write(path: &Path, text: &str) -> Result<(), Failure> {
    path.parent().map_or(Ok(()), create_folder)?;
    fs::write(path, text).map_err(Failure::file(path))
}
