//! Turns a tree of files into a Debian package.

use std::path::Path;
use std::process::Command;

use super::staging::{Staging, VERSION, read, write};
use crate::failure::Failure;
use crate::project::{output, run};

/// `sources` is the project's folder with the control file and the maintainer scripts.
pub(super) fn pack(
    staging: &Staging,
    name: &str,
    root: &Path,
    sources: &str,
    scripts: &[&str],
) -> Result<(), Failure> {
    let architecture = output(Command::new("dpkg").arg("--print-architecture"))?;
    let architecture = architecture.trim();
    // The binaries need the C library that they were linked against, or a newer one.
    let libc = output(Command::new("getconf").arg("GNU_LIBC_VERSION"))?;
    let version = debian_version(VERSION);
    let control = read(&staging.sources.join(sources).join("control"))?
        .replace("@VERSION@", &version)
        .replace("@ARCHITECTURE@", architecture)
        .replace("@LIBC@", libc.trim().trim_start_matches("glibc "));
    write(&root.join("DEBIAN/control"), &control)?;
    for script in scripts {
        let path = root.join("DEBIAN").join(script);
        staging.copy(&format!("{sources}/{script}"), &path)?;
        run(Command::new("chmod").arg("755").arg(path))?;
    }
    run(Command::new("chmod").args(["--recursive", "u=rwX,go=rX"]).arg(root))?;

    let deb = staging.packages.join(file_name(name, architecture));
    output(Command::new("dpkg-deb").args(["--root-owner-group", "--build"]).arg(root).arg(&deb))?;
    println!("{}", deb.display());
    staging.sign_detached(&deb)
}

pub(super) fn file_name(name: &str, architecture: &str) -> String {
    format!("{name}_{}_{architecture}.deb", debian_version(VERSION))
}

/// Debian sorts a version with `~` before the release, and would read `-dev` as a later revision.
fn debian_version(version: &str) -> String {
    version.replace('-', "~")
}

#[cfg(test)]
mod tests {
    use super::debian_version;

    #[test]
    fn a_pre_release_sorts_before_its_release() {
        assert_eq!(["0.3.0-dev", "0.3.0"].map(debian_version), ["0.3.0~dev", "0.3.0"]);
    }
}
