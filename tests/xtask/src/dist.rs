//! Builds the tarball and the Debian package.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::failure::Failure;
use crate::project::{Project, output, run};

const VERSION: &str = env!("CARGO_PKG_VERSION");
const BINARIES: [&str; 2] = ["scaidrived", "scaidrive"];
/// Each shell with the path of its completion file under `share/`; `{}` is the binary's name.
const COMPLETIONS: [(&str, &str); 3] = [
    ("bash", "bash-completion/completions/{}"),
    ("zsh", "zsh/vendor-completions/_{}"),
    ("fish", "fish/vendor_completions.d/{}.fish"),
];
/// The project's files under `share/doc/scaidrive/`, in a layout that keeps their links working.
const DOCUMENTS: [&str; 8] = [
    "README.md",
    "ARCHITECTURE.md",
    "LICENSE",
    "deploy/example.toml",
    "deploy/changes",
    "deploy/manual",
    "deploy/monitoring",
    "deploy/runbooks",
];
const UNIT: &str = "lib/systemd/system/scaidrived.service";

/// Writes both packages to `target/dist`, next to the binaries of the `dist` profile.
pub(crate) fn build(project: &Project, profile: &str) -> Result<(), Failure> {
    let binaries = project.build_binaries(profile)?;
    let packages = project.target.join("dist");
    let staging = packages.join("staging");
    if staging.exists() {
        fs::remove_dir_all(&staging).map_err(Failure::file(&staging))?;
    }
    let name = format!("scaidrive-{VERSION}-{}-linux", std::env::consts::ARCH);
    let prefix = staging.join(&name);
    install(project, &binaries, &prefix)?;

    let tarball = packages.join(format!("{name}.tar.gz"));
    let mut tar = Command::new("tar");
    tar.args(["--create", "--gzip", "--sort=name", "--owner=0", "--group=0", "--file"]);
    run(tar.arg(&tarball).arg("--directory").arg(&staging).arg(&name))?;
    println!("{}", tarball.display());

    let deb = debian_package(project, &prefix, &staging.join("debian"), &packages)?;
    println!("{}", deb.display());
    fs::remove_dir_all(&staging).map_err(Failure::file(&staging))
}

/// Lays out all files as they belong under `/usr/local` or `/usr`.
fn install(project: &Project, binaries: &Path, prefix: &Path) -> Result<(), Failure> {
    let man = prefix.join("share/man/man1");
    create_folder(&man)?;
    create_folder(&prefix.join("bin"))?;
    for name in BINARIES {
        let binary = prefix.join("bin").join(name);
        run(Command::new("strip").arg("-o").arg(&binary).arg(binaries.join(name)))?;
        output(Command::new(&binary).arg("man").arg(&man))?;
        for (shell, path) in COMPLETIONS {
            let script = output(Command::new(&binary).args(["completions", shell]))?;
            write(&prefix.join("share").join(path.replace("{}", name)), &script)?;
        }
    }
    run(Command::new("gzip").args(["--recursive", "--best", "--no-name"]).arg(&man))?;
    let documents = prefix.join("share/doc/scaidrive");
    create_folder(&documents)?;
    let mut copy = Command::new("cp");
    copy.args(["--recursive", "--parents"]).args(DOCUMENTS).arg(&documents);
    run(copy.current_dir(&project.root))?;
    write(&prefix.join(UNIT), &read(&project.root.join("deploy/systemd/scaidrived.service"))?)?;
    run(Command::new("chmod").args(["--recursive", "u=rwX,go=rX"]).arg(prefix))
}

/// Moves `prefix` into a package tree at `root` and returns the path of the built package.
fn debian_package(
    project: &Project,
    prefix: &Path,
    root: &Path,
    packages: &Path,
) -> Result<PathBuf, Failure> {
    create_folder(root)?;
    let usr = root.join("usr");
    fs::rename(prefix, &usr).map_err(Failure::file(&usr))?;
    write(&usr.join(UNIT), &packaged_unit(&read(&usr.join(UNIT))?))?;
    let settings = read(&project.root.join("deploy/example.toml"))?;
    write(&root.join("etc/scaidrive/scaidrive.toml"), &settings)?;

    let architecture = output(Command::new("dpkg").arg("--print-architecture"))?;
    let architecture = architecture.trim();
    // The binaries need the C library that they were linked against, or a newer one.
    let libc = output(Command::new("getconf").arg("GNU_LIBC_VERSION"))?;
    let sources = project.root.join("deploy/debian");
    let version = debian_version(VERSION);
    let control = read(&sources.join("control"))?
        .replace("@VERSION@", &version)
        .replace("@ARCHITECTURE@", architecture)
        .replace("@LIBC@", libc.trim().trim_start_matches("glibc "));
    write(&root.join("DEBIAN/control"), &control)?;
    write(&root.join("DEBIAN/conffiles"), "/etc/scaidrive/scaidrive.toml\n")?;
    for script in ["postinst", "prerm"] {
        let path = root.join("DEBIAN").join(script);
        write(&path, &read(&sources.join(script))?)?;
        let executable = fs::Permissions::from_mode(0o755);
        fs::set_permissions(&path, executable).map_err(Failure::file(&path))?;
    }
    run(Command::new("chmod").args(["--recursive", "u=rwX,go=rX"]).arg(root))?;

    let deb = packages.join(format!("scaidrive_{version}_{architecture}.deb"));
    output(Command::new("dpkg-deb").args(["--root-owner-group", "--build"]).arg(root).arg(&deb))?;
    Ok(deb)
}

/// Debian sorts a version with `~` before the release, and would read `-dev` as a later revision.
fn debian_version(version: &str) -> String {
    version.replace('-', "~")
}

/// Returns the systemd unit without its header on manual installation, for binaries in `/usr/bin`.
fn packaged_unit(unit: &str) -> String {
    let start = unit.find("[Unit]").unwrap_or_default();
    unit[start..].replace("/usr/local/bin/", "/usr/bin/")
}

fn create_folder(path: &Path) -> Result<(), Failure> {
    fs::create_dir_all(path).map_err(Failure::file(path))
}

fn read(path: &Path) -> Result<String, Failure> {
    fs::read_to_string(path).map_err(Failure::file(path))
}

fn write(path: &Path, text: &str) -> Result<(), Failure> {
    path.parent().map_or(Ok(()), create_folder)?;
    fs::write(path, text).map_err(Failure::file(path))
}

#[cfg(test)]
mod tests {
    use super::{debian_version, packaged_unit};

    #[test]
    fn a_pre_release_sorts_before_its_release() {
        assert_eq!(["0.3.0-dev", "0.3.0"].map(debian_version), ["0.3.0~dev", "0.3.0"]);
    }

    #[test]
    fn the_packaged_unit_starts_the_packaged_binary() {
        let unit = packaged_unit(include_str!("../../../deploy/systemd/scaidrived.service"));
        assert!(unit.starts_with("[Unit]\n"), "{unit}");
        assert!(unit.contains("\nExecStart=/usr/bin/scaidrived serve "), "{unit}");
    }
}
