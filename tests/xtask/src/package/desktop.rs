//! The desktop client's Debian package and Windows installer.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::staging::{Staging, VERSION, create_folder, write};
use super::{debian, notices};
use crate::failure::Failure;
use crate::project::{Project, cargo, run};

const BINARIES: [&str; 2] = ["scaidrive-desktop", "scaidrive"];
const CRATES: [&str; 2] = ["--package=api-desktop", "--package=api-sync"];
/// Files of the project, each with its path under `/usr/share`.
const SHARED: [(&str, &str); 4] = [
    ("deploy/desktop/nautilus/scaidrive.py", "nautilus-python/extensions/scaidrive.py"),
    ("deploy/desktop/scaidrive-desktop.desktop", "applications/scaidrive-desktop.desktop"),
    ("api/web/src/shell/logo.svg", "icons/hicolor/scalable/apps/scaidrive-desktop.svg"),
    ("LICENSE", "doc/scaidrive-desktop/copyright"),
];
/// The states that have a badge in Nautilus.
const EMBLEMS: [&str; 4] = ["synced", "syncing", "paused", "problem"];

fn windows_installer() -> String {
    format!("scaidrive-desktop-{VERSION}-x86_64-setup.exe")
}

/// Returns the file names that this version's installers can have. A node offers the same names.
pub(super) fn installer_names() -> [String; 3] {
    let [amd64, arm64] = ["amd64", "arm64"].map(|cpu| debian::file_name("scaidrive-desktop", cpu));
    [windows_installer(), amd64, arm64]
}

pub(super) fn compile(project: &Project, profile: &str) -> Result<PathBuf, Failure> {
    // Unlike --package, --bin keeps the features of the server's build, and reuses its libraries.
    run(cargo(&["build", "--locked", "--profile", profile])
        .args(["--bin=scaidrive-desktop", "--bin=scaidrive"])
        .current_dir(&project.root))?;
    Ok(project.target.join(if profile == "dev" { "debug" } else { profile }))
}

pub(super) fn pack_debian(staging: &Staging, binaries: &Path) -> Result<(), Failure> {
    let (bin, share) = (staging.folder.join("usr/bin"), staging.folder.join("usr/share"));
    create_folder(&bin)?;
    for name in BINARIES {
        run(Command::new("strip").arg("-o").arg(bin.join(name)).arg(binaries.join(name)))?;
    }
    for (source, target) in SHARED {
        staging.copy(source, &share.join(target))?;
    }
    for name in EMBLEMS.map(|state| format!("emblem-scaidrive-{state}.svg")) {
        let target = share.join("icons/hicolor/scalable/emblems").join(&name);
        staging.copy(&format!("deploy/desktop/nautilus/{name}"), &target)?;
    }
    // The server's features can add dependencies to the libraries that both use.
    let crates = [&CRATES[..], &["--package=node"]].concat();
    let notices = notices::collect(&staging.sources, &crates)?;
    write(&share.join("doc/scaidrive-desktop").join(notices::FILE), &notices)?;
    let scripts = ["preinst", "postrm"];
    debian::pack(staging, "scaidrive-desktop", &staging.folder, "deploy/desktop", &scripts)
}

pub(super) fn pack_windows(staging: &Staging, binaries: &Path) -> Result<(), Failure> {
    for name in BINARIES.map(|name| format!("{name}.exe")) {
        let mut strip = Command::new("x86_64-w64-mingw32-strip");
        run(strip.arg("-o").arg(staging.folder.join(&name)).arg(binaries.join(&name)))?;
    }
    staging.copy("LICENSE", &staging.folder.join("LICENSE.txt"))?;
    let crates = [&CRATES[..], &["--target=x86_64-pc-windows-gnu"]].concat();
    write(&staging.folder.join(notices::FILE), &notices::collect(&staging.sources, &crates)?)?;
    println!("{}", make_installer(staging)?.display());
    Ok(())
}

/// Packs the files in the staging folder.
pub(super) fn make_installer(staging: &Staging) -> Result<PathBuf, Failure> {
    for name in BINARIES {
        staging.sign_program(&staging.folder.join(format!("{name}.exe")))?;
    }
    let installer = staging.packages.join(windows_installer());
    let mut makensis = Command::new("makensis");
    staging.sign_uninstaller(makensis.args(["-V2", "-WX", &format!("-DVERSION={VERSION}")]));
    run(makensis
        .arg(format!("-DFILES={}", staging.folder.display()))
        .arg(format!("-DOUTPUT={}", installer.display()))
        .arg(staging.sources.join("deploy/desktop/installer.nsi")))?;
    staging.sign_program(&installer)?;
    Ok(installer)
}
