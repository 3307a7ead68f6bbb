//! The server's tarball and Debian package.

use std::fs;
use std::path::Path;
use std::process::Command;

use super::staging::{Staging, VERSION, create_folder, read, write};
use super::{debian, desktop, notices};
use crate::failure::Failure;
use crate::project::{output, run};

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
/// Where a node looks for installers unless `http.installers_dir` is set.
const INSTALLERS: &str = "share/scaidrive/installers";

pub(super) fn pack(staging: &Staging, binaries: &Path) -> Result<(), Failure> {
    let name = format!("scaidrive-{VERSION}-{}-linux", std::env::consts::ARCH);
    let prefix = staging.folder.join(&name);
    install(staging, binaries, &prefix)?;

    let tarball = staging.packages.join(format!("{name}.tar.gz"));
    let mut tar = Command::new("tar");
    tar.args(["--create", "--gzip", "--sort=name", "--owner=0", "--group=0", "--file"]);
    run(tar.arg(&tarball).arg("--directory").arg(&staging.folder).arg(&name))?;
    println!("{}", tarball.display());
    staging.sign_detached(&tarball)?;

    let root = staging.folder.join("debian");
    create_folder(&root)?;
    let usr = root.join("usr");
    fs::rename(prefix, &usr).map_err(Failure::file(&usr))?;
    write(&usr.join(UNIT), &packaged_unit(&read(&usr.join(UNIT))?))?;
    staging.copy("deploy/example.toml", &root.join("etc/scaidrive/scaidrive.toml"))?;
    write(&root.join("DEBIAN/conffiles"), "/etc/scaidrive/scaidrive.toml\n")?;
    debian::pack(staging, "scaidrive", &root, "deploy/debian", &["postinst", "prerm"])
}

/// Lays out all files as they belong under `/usr/local` or `/usr`.
fn install(staging: &Staging, binaries: &Path, prefix: &Path) -> Result<(), Failure> {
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
    run(copy.current_dir(&staging.sources))?;
    let notices = notices::collect(&staging.sources, &["--package=node", "--package=api-sync"])?;
    write(&documents.join(notices::FILE), &notices)?;
    staging.copy("deploy/systemd/scaidrived.service", &prefix.join(UNIT))?;
    copy_installers(&staging.packages, &prefix.join(INSTALLERS))?;
    run(Command::new("chmod").args(["--recursive", "u=rwX,go=rX"]).arg(prefix))
}

/// Copies the installers of this version that have been built, also by an earlier run.
fn copy_installers(packages: &Path, target: &Path) -> Result<(), Failure> {
    create_folder(target)?;
    for name in desktop::installer_names() {
        let source = packages.join(&name);
        if source.is_file() {
            fs::copy(&source, target.join(&name)).map_err(Failure::file(&source))?;
            println!("the server offers {name}");
        }
    }
    Ok(())
}

/// Returns the systemd unit without its header on manual installation, for binaries in `/usr/bin`.
fn packaged_unit(unit: &str) -> String {
    let start = unit.find("[Unit]").unwrap_or_default();
    unit[start..].replace("/usr/local/bin/", "/usr/bin/")
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::{copy_installers, desktop, packaged_unit};

    #[test]
    fn the_server_gets_only_the_installers_of_its_version() {
        let packages = std::env::temp_dir().join(format!("installers-{}", std::process::id()));
        fs::create_dir_all(&packages).unwrap();
        let [windows, debian, _] = desktop::installer_names();
        for name in
            [windows.as_str(), &debian, "scaidrive-desktop_0.1.0_amd64.deb", "scaidrive-desktop"]
        {
            fs::write(packages.join(name), name).unwrap();
        }
        let target = packages.join("installers");
        copy_installers(&packages, &target).unwrap();
        assert_eq!(fs::read_dir(&target).unwrap().count(), 2);
        for name in [windows, debian] {
            assert_eq!(fs::read_to_string(target.join(&name)).unwrap(), name);
        }
        fs::remove_dir_all(&packages).unwrap();
    }

    #[test]
    fn the_packaged_unit_starts_the_packaged_binary() {
        let unit = packaged_unit(include_str!("../../../../deploy/systemd/scaidrived.service"));
        assert!(unit.starts_with("[Unit]\n"), "{unit}");
        assert!(unit.contains("\nExecStart=/usr/bin/scaidrived serve "), "{unit}");
        assert!(unit.contains("\nOOMPolicy=continue\n"), "{unit}");
    }
}
