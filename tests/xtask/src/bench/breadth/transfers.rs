//! Uploads a tree or a large file to a new server with one client, and downloads it again.

use std::collections::BTreeMap;
use std::fs::{self, OpenOptions};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::bench::baseline::{Daemon, rsync_url};
use crate::bench::client::{Client, USER, version};
use crate::bench::cluster::Setup;
use crate::bench::data;
use crate::bench::files::text;
use crate::bench::http::curl;
use crate::bench::row::{Figure, Row};
use crate::failure::Failure;
use crate::project::{output, run_quietly};
use crate::{npm, python};

use super::cost::{self, Cost};
use super::inputs::{Input, LARGE_FILE};
use super::{FILES, Site, Trial};

const FILE_BYTES: u64 = 1_000_000_000;
/// The most CPU time of a package, as a multiple of the command line's.
const PACKAGE_MAX: f64 = 2.5;
const PACKAGE_MEMORY_MAX: Figure = Figure::Bytes(300_000_000);
const CHANGED_MAX: f64 = 1.5;
/// The server's CPU time for a tree from `nextcloudcmd`, as a multiple of an earlier build's.
const NEXTCLOUDCMD_SERVER_MAX: f64 = 0.5;
const DIRECTIONS: [&str; 2] = ["-up", "-down"];

/// A client, with the server that it talks to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Way {
    Cli,
    Sync,
    Curl,
    Python,
    TypeScript,
    Rclone,
    Nextcloudcmd,
    /// rsync with its daemon.
    Rsync,
    /// rclone with its own WebDAV server.
    RcloneAlone,
}

/// One direction of a transfer.
#[derive(Clone, Copy)]
struct Leg {
    cost: Cost,
    client_memory: Figure,
}

/// What earlier cases have measured and prepared. Several cases have the same baseline.
#[derive(Default)]
pub(super) struct Known {
    legs: BTreeMap<(Way, Input), [Leg; 2]>,
    is_typescript_built: bool,
}

pub(super) fn tree(trial: &mut Trial<'_>, way: Way) -> Result<(), Failure> {
    let files = match way {
        // It pauses 10 ms between requests.
        Way::Rclone => FILES / 40,
        Way::Nextcloudcmd => FILES / 10,
        _ => FILES,
    };
    compare(trial, way, Input::Tree(trial.files(files)), ["put -r", "get -r"])
}

pub(super) fn file(trial: &mut Trial<'_>, way: Way) -> Result<(), Failure> {
    let bytes = if way == Way::Nextcloudcmd { FILE_BYTES / 10 } else { FILE_BYTES };
    compare(trial, way, Input::File(trial.amount(bytes)), ["put", "get"])
}

fn compare(
    trial: &mut Trial<'_>,
    way: Way,
    input: Input,
    commands: [&'static str; 2],
) -> Result<(), Failure> {
    let (peer, against) = match way {
        Way::Cli => (Way::Rsync, ["rsync with its daemon"; 2]),
        Way::Rclone => (Way::RcloneAlone, ["rclone with its own server"; 2]),
        _ => (Way::Cli, commands),
    };
    let (baseline, ours) = (measure_once(trial, peer, input)?, measure_once(trial, way, input)?);
    let is_tree = matches!(input, Input::Tree(_));
    let mut earlier = Vec::new();
    if way == Way::Nextcloudcmd && is_tree && trial.factor > 1 {
        for binaries in trial.setup.earlier {
            earlier.push((version(binaries)?, measure(trial, binaries, way, input)?));
        }
    }
    for (index, direction) in DIRECTIONS.into_iter().enumerate() {
        let Leg { cost, client_memory } = ours[index];
        let outcome = trial.record(direction, cost, baseline[index].cost, against[index]);
        let name = |suffix: &str| &*format!("{}-{suffix}", outcome.name).leak();
        let mut details = Vec::new();
        let [server, client, total] = [cost.server, cost.client, cost.total()].map(Figure::Seconds);
        if matches!(way, Way::Python | Way::TypeScript) {
            outcome.bound = PACKAGE_MAX;
            let (name, bound) = (name("memory"), if is_tree { f64::NAN } else { 1.0 });
            let budget = "a fixed budget";
            details.push(Row::at_most(name, client_memory, PACKAGE_MEMORY_MAX, budget, bound));
        } else if way == Way::Nextcloudcmd {
            details.push(Row::at_most(name("server"), server, total, "both sides", f64::NAN));
            details.push(Row::at_most(name("client"), client, total, "both sides", f64::NAN));
        }
        details.extend(earlier.iter().map(|(version, legs)| {
            let name = name(&format!("server-vs-{version}"));
            let before = Figure::Seconds(legs[index].cost.server);
            Row::at_most(name, server, before, "that build", NEXTCLOUDCMD_SERVER_MAX)
        }));
        outcome.details = details;
    }
    Ok(())
}

/// `get -r` into an earlier download, after a line was added to every file on the server.
pub(super) fn changed_tree(trial: &mut Trial<'_>) -> Result<(), Failure> {
    let original = trial.inputs.folder(Input::Tree(trial.files(FILES)))?;
    let (edited, back) = (trial.path("tree"), trial.path("back/tree"));
    let site = Site::without_search(&trial.setup)?;
    let get = || site.client.ask(&["get", "-r", "Team:/tree", &back.to_string_lossy()]);
    create_folder(&trial.path("back"))?;
    site.put(&original)?;
    let (_, first) = site.measure(get)?;
    output(Command::new("cp").arg("--recursive").arg(&original).arg(&edited))?;
    data::visit_files(&edited, &mut |path| {
        let file = OpenOptions::new().append(true).open(path);
        file.and_then(|mut file| file.write_all(b"changed\n")).map_err(Failure::file(path))
    })?;
    site.put(&edited)?;
    let (_, changed) = site.measure(get)?;
    data::compare_folders(&edited, &back)?;
    trial.record("-down", changed, first, "the first get -r").bound = CHANGED_MAX;
    Ok(())
}

fn measure_once(trial: &mut Trial<'_>, way: Way, input: Input) -> Result<[Leg; 2], Failure> {
    if let Some(legs) = trial.transfers.legs.get(&(way, input)) {
        return Ok(*legs);
    }
    if way == Way::TypeScript && !trial.transfers.is_typescript_built {
        npm::build(trial.setup.project)?;
        trial.transfers.is_typescript_built = true;
    }
    let legs = measure(trial, trial.setup.binaries, way, input)?;
    trial.transfers.legs.insert((way, input), legs);
    Ok(legs)
}

/// Returns the upload and the download, if the downloaded files equal the input.
fn measure(
    trial: &mut Trial<'_>,
    binaries: &Path,
    way: Way,
    input: Input,
) -> Result<[Leg; 2], Failure> {
    let original = trial.inputs.folder(input)?;
    data::in_empty_folder(&trial.path("transfer"), |scratch| {
        let mut folders = [original.clone(), scratch.join("back/tree")];
        create_folder(&folders[1])?;
        if matches!(way, Way::Sync | Way::Nextcloudcmd) {
            // These keep their state in the folder.
            folders[0] = scratch.join("tree");
            output(Command::new("cp").args(["--recursive", "--link"]).arg(&original).arg(scratch))?;
        }
        let transfer =
            Transfer { setup: Setup { binaries, scratch, ..trial.setup }, input, folders };
        let legs = transfer.run(way)?;
        data::compare_folders(&original, &transfer.folders[1]).map(|()| legs)
    })
}

fn create_folder(folder: &Path) -> Result<(), Failure> {
    fs::create_dir_all(folder).map_err(Failure::file(folder))
}

#[derive(Clone, Copy, PartialEq)]
enum Direction {
    Up,
    Down,
}

struct Transfer<'a> {
    setup: Setup<'a>,
    input: Input,
    /// The source of the upload, and the empty target of the download.
    folders: [PathBuf; 2],
}

impl Transfer<'_> {
    fn run(&self, way: Way) -> Result<[Leg; 2], Failure> {
        let both = |server: u32, command: &dyn Fn(Direction) -> Result<Command, Failure>| {
            let leg = |direction| {
                let command = command(direction)?;
                let (peak, cost) = cost::measure(Some(server), || Client::measure(command))?;
                Ok::<_, Failure>(Leg { cost, client_memory: peak.1 })
            };
            Ok([leg(Direction::Up)?, leg(Direction::Down)?])
        };
        let ours = |command: fn(&Self, &Site, Direction) -> Result<Command, Failure>| {
            let site = Site::without_search(&self.setup)?;
            both(site.node.pid(), &|direction| command(self, &site, direction))
        };
        match way {
            Way::Cli => ours(Self::cli),
            Way::Sync => ours(Self::sync),
            Way::Curl => ours(Self::curl),
            Way::Python => ours(Self::python),
            Way::TypeScript => ours(Self::typescript),
            Way::Rclone => ours(Self::rclone_with_ours),
            Way::Nextcloudcmd => ours(Self::nextcloudcmd),
            Way::Rsync => {
                let daemon = Daemon::start(self.setup.scratch)?;
                both(daemon.pid(), &|direction| Ok(self.rsync(daemon.port, direction)))
            }
            Way::RcloneAlone => {
                let daemon = Daemon::start_webdav(self.setup.scratch)?;
                let url = format!("http://127.0.0.1:{}", daemon.port);
                both(daemon.pid(), &|direction| Ok(self.rclone(&url, direction)))
            }
        }
    }

    fn folder(&self, direction: Direction) -> &Path {
        &self.folders[direction as usize]
    }

    fn is_tree(&self) -> bool {
        !matches!(self.input, Input::File(_))
    }

    /// Returns the local folder or file, and its path in the share.
    fn paths(&self, direction: Direction) -> (String, String) {
        let folder = self.folder(direction);
        let local = if self.is_tree() { folder.to_owned() } else { folder.join(LARGE_FILE) };
        let name = local.file_name().unwrap_or_default().to_string_lossy();
        (local.to_string_lossy().into_owned(), format!("/{name}"))
    }

    fn cli(&self, site: &Site, direction: Direction) -> Result<Command, Failure> {
        let (local, remote) = self.paths(direction);
        let remote = format!("Team:{remote}");
        let mut command = self.device(site, direction).command(&match direction {
            Direction::Up => ["put", &local, &remote],
            Direction::Down => ["get", &remote, &local],
        })?;
        command.args(self.is_tree().then_some("-r"));
        Ok(command)
    }

    fn sync(&self, site: &Site, direction: Direction) -> Result<Command, Failure> {
        self.device(site, direction).sync_command(self.folder(direction), "Team:/")
    }

    /// Returns a client that knows nothing of the other direction.
    fn device(&self, site: &Site, direction: Direction) -> Client {
        site.node.client(self.home(direction))
    }

    fn home(&self, direction: Direction) -> PathBuf {
        self.setup.scratch.join(format!("home-{}", direction as usize))
    }

    fn curl(&self, site: &Site, direction: Direction) -> Result<Command, Failure> {
        let (local, remote) = self.paths(direction);
        let (mut command, files) =
            (curl(&site.node.token), site.node.url().to_owned() + "/api/v1/files");
        match direction {
            Direction::Up => {
                let (share, file) = (format!("share_id={}", site.share), format!("file=@{local}"));
                command.args(["--form", &share, "--form", &file, &files])
            }
            Direction::Down => command.args([
                "--output",
                &local,
                &format!("{files}/{}/content", site.id(&remote)?),
            ]),
        };
        Ok(command)
    }

    /// Returns the arguments of a package's script: URL, token, share, local and remote path.
    fn script_arguments(&self, site: &Site, direction: Direction) -> [String; 5] {
        let (local, remote) = self.paths(direction);
        [site.node.url().to_owned(), site.node.token.clone(), site.share.clone(), local, remote]
    }

    fn python(&self, site: &Site, direction: Direction) -> Result<Command, Failure> {
        let call = match (self.is_tree(), direction) {
            (true, Direction::Up) => "upload_folder(local, share)",
            (true, Direction::Down) => "download_folder(share, local)",
            (false, Direction::Up) => "upload(pathlib.Path(local), remote[1:], share)",
            (false, Direction::Down) => "download(client.find(remote, share), local)",
        };
        let programs = match std::env::var_os(python::VARIABLE) {
            Some(programs) => programs.into(),
            None => python::prepare(self.setup.project)?,
        };
        let python = || {
            let mut command = Command::new(programs.join("python"));
            command.env("PYTHONPATH", self.setup.project.root.join("api/python/src"));
            command
        };
        // Installing the package would compile it too.
        run_quietly(python().args(["-c", "import scaidrive"]))?;
        let script = format!(
            "import pathlib, sys, scaidrive\n\
             url, token, share, local, remote = sys.argv[1:]\n\
             with scaidrive.Client(url, token) as client: client.{call}"
        );
        let mut command = python();
        command.args(["-c", &script]).args(self.script_arguments(site, direction));
        Ok(command)
    }

    fn typescript(&self, site: &Site, direction: Direction) -> Result<Command, Failure> {
        let call = match (self.is_tree(), direction) {
            (true, Direction::Up) => "disk.uploadFolder(client, local, share)",
            (true, Direction::Down) => "disk.downloadFolder(client, share, local)",
            (false, Direction::Up) => "client.upload(await disk.fileSource(local), name, share)",
            (false, Direction::Down) => "disk.download(client, await find(), local)",
        };
        let script = format!(
            "import('scaidrive').then(async ({{ Client }}) => {{
               const disk = await import('scaidrive/node');
               const [url, token, share, local, remote] = process.argv.slice(1);
               const [client, name] = [new Client(url, token), remote.slice(1)];
               const find = () => client.find(remote, share);
               await {call};
             }})"
        );
        let mut command = npm::node(self.setup.project);
        command.args(["--eval", &script]).args(self.script_arguments(site, direction));
        Ok(command)
    }

    fn rclone_with_ours(&self, site: &Site, direction: Direction) -> Result<Command, Failure> {
        let password = output(Command::new("rclone").args(["obscure", &app_password(site)?]))?;
        let mut command = self.rclone(&format!("{}/dav/Team", site.node.url()), direction);
        command.args(["--webdav-user", USER]).arg(format!("--webdav-pass={}", password.trim()));
        Ok(command)
    }

    fn rclone(&self, url: &str, direction: Direction) -> Command {
        let mut command = Command::new("rclone");
        command.args(["copy", "--config", "", "--retries", "1", "--webdav-vendor", "owncloud"]);
        command.args(["--webdav-url", url]).args(self.ends(":webdav:tree", direction));
        command
    }

    fn rsync(&self, port: u16, direction: Direction) -> Command {
        let mut command = Command::new("rsync");
        command.arg("-rt").args(self.ends(&rsync_url(port, "tree/"), direction));
        command
    }

    /// Returns the source and the target of a program that copies either way.
    fn ends(&self, remote: &str, direction: Direction) -> [String; 2] {
        let local = format!("{}/", self.folder(direction).display());
        match direction {
            Direction::Up => [local, remote.to_owned()],
            Direction::Down => [remote.to_owned(), local],
        }
    }

    fn nextcloudcmd(&self, site: &Site, direction: Direction) -> Result<Command, Failure> {
        let (home, folder) = (self.home(direction), self.folder(direction));
        let mut command = crate::bench::nextcloud::sync_command(&home, USER, "/Team");
        command.args(["--non-interactive", "--password", &app_password(site)?]);
        command.arg(folder).arg(site.node.url());
        Ok(command)
    }
}

fn app_password(site: &Site) -> Result<String, Failure> {
    text(&site.client.ask(&["app-password", "create", "bench"])?, "/secret")
}
