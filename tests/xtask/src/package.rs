//! `cargo xtask dist`: builds the packages in `target/dist`.

mod debian;
mod desktop;
mod notices;
mod server;
mod signing;
mod staging;

use std::path::{Path, PathBuf};

use self::signing::Signer;
pub(crate) use self::signing::check as check_signing;
use self::staging::Staging;
use crate::cross;
use crate::failure::Failure;
use crate::project::{DIST_PROFILE, Project};

type Compile = fn(&Project, &str) -> Result<PathBuf, Failure>;
type Pack = fn(&Staging, &Path) -> Result<(), Failure>;

const SERVER: (Compile, Pack) = (Project::build_binaries, server::pack);
const DESKTOP: (Compile, Pack) = (desktop::compile, desktop::pack_debian);
const WINDOWS: (Compile, Pack) = (cross::build_windows, desktop::pack_windows);

pub(crate) fn build(project: &Project, arguments: &[String]) -> Result<(), Failure> {
    let (mut packages, mut profile, mut prebuilt) = (Vec::new(), DIST_PROFILE, None);
    let (mut certificate, mut password, mut timestamp) = (None, None, None);
    let mut sign_command = None;
    let mut has_server = false;
    let mut arguments = arguments.iter().map(String::as_str);
    while let Some(argument) = arguments.next() {
        match argument {
            "server" => has_server = true,
            "desktop" => packages.push(DESKTOP),
            "windows" => packages.push(WINDOWS),
            "--profile" => profile = arguments.next().ok_or(Failure::Usage)?,
            "--binaries" => prebuilt = Some(arguments.next().ok_or(Failure::Usage)?),
            "--sign" => certificate = Some(arguments.next().ok_or(Failure::Usage)?),
            "--sign-command" => {
                let program = Path::new(arguments.next().ok_or(Failure::Usage)?);
                sign_command = Some(program.canonicalize().map_err(Failure::file(program))?);
            }
            "--password-file" => password = Some(arguments.next().ok_or(Failure::Usage)?),
            "--timestamp" => timestamp = Some(arguments.next().ok_or(Failure::Usage)?),
            _ => return Err(Failure::Usage),
        }
    }
    let signer = match (certificate, password, timestamp) {
        (Some(file), Some(password), url) => {
            Some(Signer::new(file.as_ref(), password.as_ref(), url)?)
        }
        (None, None, None) => None,
        _ => return Err(Failure::Usage),
    };
    if packages.is_empty() && !has_server {
        (packages, has_server) = (vec![DESKTOP], true);
    }
    // The server comes last, because its packages contain the installers.
    for (compile, pack) in packages.into_iter().chain(has_server.then_some(SERVER)) {
        let binaries = match prebuilt {
            Some(folder) => PathBuf::from(folder),
            None => compile(project, profile)?,
        };
        let (signer, sign_command) = (signer.clone(), sign_command.clone());
        let staging = Staging { signer, sign_command, ..Staging::new(project)? };
        pack(&staging, &binaries)?;
        staging.remove()?;
    }
    Ok(())
}
