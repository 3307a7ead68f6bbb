//! Defines the command line of the server, `scaidrived`, and dispatches each command.
//!
//! The doc comments on commands and flags are their `--help` text.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::{Args, Parser, Subcommand};
use node_assembly::Settings;

use crate::failure::{Failure, warn};
use crate::output::print_line;
use crate::settings::{self, Layers};
use crate::socket::{AdminClient, GLOBAL_OPTIONS};
use crate::{check, cluster, directory, input, manual, quota, recover, scrub, serve, status};

const NODE_OPTIONS: &str = "Node options";

/// The ScaiDrive server: self-hosted file sync and share, on one node or a cluster
#[derive(Debug, Parser)]
#[command(name = "scaidrived", version, args_conflicts_with_subcommands = true)]
#[command(
    max_term_width = 100,
    after_help = "\
Without a command, scaidrived runs a single node with its data in
./scaidrive-data and its API on 127.0.0.1:8000.

Example:
  scaidrived --data-dir /srv/scaidrive --listen 127.0.0.1:8080

Exit codes: 0 success, 1 failure, 2 wrong usage, 3 permission denied,
4 not found, 5 conflict, 6 unavailable (retry), 7 quota exceeded,
8 finished with chunks missing."
)]
pub(crate) struct Cli {
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    serve: NodeFlags,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run the node (the default command)
    #[command(after_help = "Example:\n  scaidrived serve --config /etc/scaidrive/scaidrive.toml")]
    Serve(NodeFlags),
    /// Show the cluster's health, its failure tolerance and what to do next
    #[command(after_help = "\
The verdict is HEALTHY (no known problem), DEGRADED (serving, with a fault or
reduced redundancy) or UNAVAILABLE (no leader or quorum). The exit code does
not depend on it. Use --wait before you stop the next node of a cluster. It
does not wait for failing backups, jobs or integrations.

Examples:
  scaidrived status --data-dir /srv/a
  scaidrived status --wait --timeout 30m
  scaidrived status --json | jq -r .health.verdict")]
    Status(status::StatusArgs),
    /// Say whether a node or a zone may be stopped now
    #[command(after_help = "\
The exit code is 0 if the other nodes keep a quorum and can read every file.
Otherwise it is 6, and the message gives the reasons.

Examples:
  scaidrived may-stop
  scaidrived may-stop 2 5
  scaidrived may-stop --zone rack-a")]
    MayStop(status::may_stop::MayStopArgs),
    /// Print every setting with its value, default and source
    #[command(after_help = "\
Examples:
  scaidrived settings --config /etc/scaidrive/scaidrive.toml
  scaidrived settings --example > scaidrive.toml")]
    Settings(WithNode<SettingsArgs>),
    /// Print an access token for a user of the built-in identity provider
    #[command(after_help = "\
Example:
  scaidrive login http://127.0.0.1:8000 \\
    --token \"$(scaidrived token --user ann@example.com --create)\"")]
    Token(directory::TokenArgs),
    /// Replace the signing key of the built-in identity provider
    #[command(after_help = "Example:\n  scaidrived rotate-keys --withdraw")]
    RotateKeys(directory::RotateKeysArgs),
    /// Manage users and their passwords and roles
    #[command(subcommand, after_help = "Example:\n  scaidrived user add bob@example.com")]
    User(directory::UserCommand),
    /// Manage guests: outsiders with whom users have shared something
    #[command(subcommand, after_help = "Example:\n  scaidrived guest list")]
    Guest(crate::guest::GuestCommand),
    /// Manage tenants: organizations with separate users and files
    #[command(subcommand, after_help = "Example:\n  scaidrived tenant add blue")]
    Tenant(directory::TenantCommand),
    /// Manage partners: operators of a group of tenants
    #[command(subcommand, after_help = "Example:\n  scaidrived partner add acme")]
    Partner(directory::PartnerCommand),
    /// Show, set and remove storage quotas
    #[command(subcommand, after_help = "Example:\n  scaidrived quota set tenant blue 2TiB")]
    Quota(quota::QuotaCommand),
    /// Encrypt stored content, and manage its keys
    #[command(subcommand, after_help = "Example:\n  scaidrived encryption status")]
    Encryption(crate::encryption::EncryptionCommand),
    /// Scan files for viruses with ClamAV
    #[command(subcommand, after_help = "Example:\n  scaidrived antivirus status")]
    Antivirus(crate::antivirus::AntivirusCommand),
    /// Show or renew the HTTPS certificate that the cluster orders by ACME
    #[command(subcommand, after_help = "Example:\n  scaidrived certificate status")]
    Certificate(crate::acme::CertificateCommand),
    /// Check the settings for outgoing e-mail
    #[command(subcommand, after_help = "Example:\n  scaidrived mail test ann@example.com")]
    Mail(MailCommand),
    /// Check the settings for external identity providers
    #[command(subcommand, after_help = "Example:\n  scaidrived identity check")]
    Identity(IdentityCommand),
    /// Create a new cluster without starting it, and print a join token
    #[command(after_help = "\
Example:
  scaidrived init --data-dir /srv/a --cluster-listen 10.0.0.1:8001
  scaidrived serve --data-dir /srv/a --cluster-listen 10.0.0.1:8001")]
    Init(NodeFlags),
    /// Add this machine to a cluster; start it afterwards with `serve`
    #[command(after_help = "\
Example:
  scaidrived join --data-dir /srv/b --cluster-listen 10.0.0.2:8001 \\
    --via 10.0.0.1:8001 --token \"$TOKEN\"
  scaidrived serve --data-dir /srv/b --cluster-listen 10.0.0.2:8001")]
    Join(WithNode<cluster::JoinArgs>),
    /// Print a token that lets new nodes join the cluster
    #[command(after_help = "Example:\n  scaidrived join-token --uses 2 --ttl 30m")]
    JoinToken(cluster::JoinTokenArgs),
    /// Allow a node to vote and store data again, after `demote` or `drain`
    #[command(after_help = "Example:\n  scaidrived promote 3")]
    Promote(cluster::NodeArgs),
    /// Make a node a learner: it stores data and serves requests, but does not vote
    #[command(after_help = "Example:\n  scaidrived demote 3")]
    Demote(cluster::NodeArgs),
    /// Move a node's data to the other nodes, and wait until it can be removed
    #[command(after_help = "\
It first shows the effect, and refuses a drain that cannot fit. On a terminal, it asks before the
failure tolerance falls. `promote` cancels a drain.

Example:
  scaidrived drain 3 && scaidrived remove 3")]
    Drain(cluster::DrainArgs),
    /// List, drain and replace drives
    #[command(subcommand, after_help = "Example:\n  scaidrived drive list")]
    Drive(crate::drive::DriveCommand),
    /// Preview several changes of nodes and drives, and apply them as one
    #[command(subcommand, after_help = "Example:\n  scaidrived layout show --drain-node 4")]
    Layout(crate::layout::LayoutCommand),
    /// Permanently remove a node from the cluster
    #[command(after_help = "Example:\n  scaidrived remove 3 --data-dir /srv/a")]
    Remove(cluster::RemoveArgs),
    /// Show or set the bandwidth limit for repair and rebalancing
    #[command(after_help = "\
Examples:
  scaidrived repair-rate 50MiB
  scaidrived repair-rate none")]
    RepairRate(cluster::RepairRateArgs),
    /// Verify all data on the running node's drives now, and repair corrupt shards
    #[command(after_help = "\
It then checks that the cluster has enough shards of every referenced chunk.
Each node also scrubs its drives in the background, once every two weeks.
Exit code 1 means that chunks are lost.

Example:
  scaidrived scrub --data-dir /srv/a")]
    Scrub(AdminClient),
    /// List the files that cannot be read because content is lost
    #[command(after_help = "\
The list includes old versions, trash and unresolved conflicts.

Example:
  scaidrived lost-files --data-dir /srv/a")]
    LostFiles(crate::lost_files::LostFilesArgs),
    /// Check the data directories of a stopped node
    #[command(after_help = "\
Exit codes: 0 no problems, 1 problems found, 4 no node data or a missing
drive, 6 the node is running.

Example:
  scaidrived check --deep --data-dir /srv/a")]
    Check(WithNode<check::CheckArgs>),
    /// Schedule backups of the cluster, or make one now with --to
    #[command(after_help = "\
Exit code 8 means that the backup lacks chunks that the cluster has lost.

Examples:
  scaidrived backup --to /mnt/backup --recovery-key-file recovery.key --data-dir /srv/a
  scaidrived backup --to /mnt/backup --data-dir /srv/a")]
    Backup(crate::backup_schedule::BackupCommand),
    /// Restore a backup into an empty data directory, as the first node of a new cluster
    #[command(after_help = "\
Connectors, webhooks, forwarding, mail, directory sync, backups, expiry, certificate orders,
external links and purges wait for `resume`.
Exit code 8 means that some chunks were missing or corrupt in the backup.

Examples:
  scaidrived restore --from /mnt/backup --data-dir /srv/a
  scaidrived restore --from /mnt/backup --recovery-key-file recovery.key --list
  scaidrived restore --from s3://backups/site-a --recovery-key-file recovery.key \\
    --s3-endpoint https://s3.example.com --s3-access-key-id ID \\
    --s3-secret-key-file s3.secret --data-dir /srv/a")]
    Restore(WithNode<crate::restore::RestoreArgs>),
    /// Resume integrations, scheduled backups and expiry after a restore
    #[command(after_help = "\
This cannot be undone. Do not resume a test copy of a running cluster.

Examples:
  scaidrived resume all
  scaidrived resume mail webhooks")]
    Resume(crate::resume::ResumeArgs),
    /// Confirm or undo a jump of the cluster's time
    #[command(subcommand, after_help = "Example:\n  scaidrived clock confirm")]
    Clock(crate::clock::ClockCommand),
    /// Rebuild the cluster from a stopped node after a permanent loss of quorum
    #[command(after_help = recover::EXAMPLE)]
    Recover(WithNode<recover::RecoverArgs>),
    /// Print a shell completion script
    #[command(after_help = "\
Example:
  scaidrived completions bash > /etc/bash_completion.d/scaidrived")]
    Completions {
        /// The shell to generate the script for
        shell: clap_complete::Shell,
    },
    /// Extract text and thumbnails for the node that started this process
    #[command(hide = true, name = api_search_extract::WORKER_COMMAND)]
    ExtractWorker,
    /// Write man pages for all commands
    #[command(hide = true)]
    Man {
        /// The directory to write to; it is created if necessary
        dir: PathBuf,
    },
}

#[derive(Debug, Subcommand)]
enum MailCommand {
    /// Send a test message with the [mail] settings; the node need not be running
    #[command(after_help = "\
Example:
  scaidrived mail test ann@example.com --config /etc/scaidrive/scaidrive.toml")]
    Test(WithNode<crate::mail::TestArgs>),
}

#[derive(Debug, Subcommand)]
enum IdentityCommand {
    /// Test each provider and name the setting or claim that is wrong; the node need not be running
    #[command(after_help = "\
Examples:
  scaidrived identity check --config /etc/scaidrive/scaidrive.toml --sign-in
  scaidrived identity check --config /etc/scaidrive/scaidrive.toml --token-file token.txt")]
    Check(WithNode<crate::identity::CheckArgs>),
}

/// A command's own arguments, and the flags of `serve`.
#[derive(Debug, Args)]
struct WithNode<T: Args> {
    #[command(flatten)]
    args: T,
    #[command(flatten)]
    node: NodeFlags,
}

#[derive(Debug, Args)]
struct SettingsArgs {
    /// Print a commented settings file with all defaults instead
    #[arg(long)]
    example: bool,
}

/// Flags that override the settings file and the environment.
#[derive(Debug, Clone, Default, Args)]
struct NodeFlags {
    /// Data directory; repeat it for each drive. The first also holds the metadata
    #[arg(long = "data-dir", value_name = "DIR", help_heading = NODE_OPTIONS)]
    data_dirs: Vec<PathBuf>,
    /// Address of the HTTP API; port 0 picks a free port [default: 127.0.0.1:8000]
    #[arg(long, value_name = "HOST:PORT", help_heading = NODE_OPTIONS)]
    #[arg(value_parser = input::listen_address)]
    listen: Option<SocketAddr>,
    /// Certificate chain for HTTPS, in PEM
    #[arg(long, value_name = "FILE", requires = "tls_key", help_heading = NODE_OPTIONS)]
    tls_cert: Option<PathBuf>,
    /// Private key for HTTPS, in PEM
    #[arg(long, value_name = "FILE", requires = "tls_cert", help_heading = NODE_OPTIONS)]
    tls_key: Option<PathBuf>,
    /// Serve plain HTTP, although the settings have a certificate or enable ACME
    #[arg(long, conflicts_with_all = ["tls_cert", "tls_key"], help_heading = NODE_OPTIONS)]
    no_tls: bool,
    /// Address for traffic between nodes, TCP and UDP [default: 127.0.0.1:8001]
    #[arg(long, value_name = "HOST:PORT", help_heading = NODE_OPTIONS)]
    #[arg(value_parser = input::listen_address)]
    cluster_listen: Option<SocketAddr>,
    /// Address of the Prometheus endpoint [default: 127.0.0.1:8002]
    #[arg(long, value_name = "HOST:PORT", help_heading = NODE_OPTIONS)]
    #[arg(value_parser = input::listen_address)]
    metrics_listen: Option<SocketAddr>,
    /// Address at which other nodes reach this one [default: --cluster-listen]
    #[arg(long, value_name = "HOST:PORT", help_heading = NODE_OPTIONS)]
    advertise: Option<String>,
    /// URL at which users reach the cluster; the same on every node
    #[arg(long, value_name = "URL", help_heading = NODE_OPTIONS)]
    public_url: Option<String>,
    /// Failure domain of this node, such as its rack
    #[arg(long, value_name = "NAME", help_heading = NODE_OPTIONS)]
    zone: Option<String>,
    /// Settings file, in TOML
    #[arg(long, value_name = "FILE", env = "SCAIDRIVE_CONFIG", hide_env_values = true)]
    #[arg(value_parser = input::path_parser(), help_heading = GLOBAL_OPTIONS)]
    config: Option<PathBuf>,
    /// Print JSON instead of text
    #[arg(long, help_heading = GLOBAL_OPTIONS)]
    json: bool,
}

impl NodeFlags {
    /// The single-valued settings that were given, by key.
    fn given(&self) -> impl Iterator<Item = (&'static str, String)> {
        let text = |path: &PathBuf| path.display().to_string();
        let address = |address: SocketAddr| address.to_string();
        let all = [
            ("listen", self.listen.map(address)),
            ("cluster_listen", self.cluster_listen.map(address)),
            ("metrics_listen", self.metrics_listen.map(address)),
            ("advertise", self.advertise.clone()),
            ("public_url", self.public_url.clone()),
            ("zone", self.zone.clone()),
            ("tls_cert", self.tls_cert.as_ref().map(text)),
            ("tls_key", self.tls_key.as_ref().map(text)),
        ];
        all.into_iter().filter_map(|(key, value)| Some((key, value?)))
    }

    fn layers(&self) -> Result<Layers, Failure> {
        let mut layers = Layers::new();
        if let Some(file) = &self.config {
            layers.file(file)?;
        }
        layers.environment(|name| Some(std::env::var_os(name)?.to_string_lossy().into_owned()))?;
        if !self.data_dirs.is_empty() {
            let folders = self.data_dirs.iter().map(|folder| folder.display().to_string());
            layers.flag("data_dirs", folders.collect::<Vec<_>>())?;
        }
        self.given().try_for_each(|(key, value)| layers.flag(key, value))?;
        if self.no_tls {
            layers.disable_tls()?;
        }
        Ok(layers)
    }

    fn settings(&self) -> Result<Settings, Failure> {
        self.layers()?.load()
    }

    /// Runs a command that writes to the data directories.
    fn write(&self, run: impl FnOnce(&Settings) -> Result<(), Failure>) -> Result<(), Failure> {
        let settings = self.settings()?;
        crate::ownership::in_data_dirs(&settings, || run(&settings))
    }

    /// The same flags as text, for a suggested command about this node.
    fn flags(&self) -> String {
        let folders = self.data_dirs.iter().map(|path| ("data_dir", path.display().to_string()));
        let config = self.config.iter().map(|path| ("config", path.display().to_string()));
        let flag = |(key, value): (&str, String)| {
            format!(" --{} {}", key.replace('_', "-"), crate::output::shell_word(&value))
        };
        let no_tls = self.no_tls.then(|| " --no-tls".to_owned());
        folders.chain(config).chain(self.given()).map(flag).chain(no_tls).collect()
    }
}

pub(crate) fn run(cli: Cli) -> Result<(), Failure> {
    let names = std::env::vars_os().map(|(name, _)| name.to_string_lossy().into_owned());
    settings::unknown_variables(names).iter().for_each(|warning| warn(warning));
    match cli.command.unwrap_or(Command::Serve(cli.serve)) {
        Command::Serve(node) => node
            .write(|it| serve::run(&crate::identity::with_client_secrets(it.clone())?, node.json)),
        Command::Status(args) => status::run(&args),
        Command::MayStop(args) => status::may_stop::run(args),
        Command::Settings(WithNode { args, .. }) if args.example => {
            print_line(settings::catalog::example().trim_end())
        }
        Command::Settings(WithNode { node, .. }) => settings::show(&node.layers()?, node.json),
        Command::Token(args) => directory::token(&args),
        Command::RotateKeys(args) => directory::rotate_keys(&args),
        Command::User(command) => directory::user(&command),
        Command::Guest(command) => crate::guest::run(&command),
        Command::Tenant(command) => directory::tenant(&command),
        Command::Partner(command) => directory::partner(&command),
        Command::Quota(command) => quota::run(&command),
        Command::Mail(MailCommand::Test(WithNode { args, node })) => {
            crate::mail::test(&node.settings()?, &args, node.json)
        }
        Command::Identity(IdentityCommand::Check(WithNode { args, node })) => {
            crate::identity::check(node.settings()?, &args, node.json)
        }
        Command::Init(node) => node.write(|it| cluster::init(it, &node.flags(), node.json)),
        Command::Join(WithNode { args, node }) => {
            node.write(|it| cluster::join(it, &args, &node.flags(), node.json))
        }
        Command::JoinToken(args) => cluster::join_token(&args),
        Command::Promote(args) => cluster::promote(args),
        Command::Demote(args) => cluster::demote(args),
        Command::Encryption(command) => crate::encryption::run(command),
        Command::Antivirus(command) => crate::antivirus::run(command),
        Command::Certificate(command) => crate::acme::run(command),
        Command::Resume(args) => crate::resume::run(&args),
        Command::Clock(command) => crate::clock::run(command),
        Command::RepairRate(args) => cluster::repair_rate(&args),
        Command::Drain(args) => cluster::drain(&args),
        Command::Drive(command) => crate::drive::run(command),
        Command::Layout(command) => crate::layout::run(command),
        Command::Remove(args) => cluster::remove(&args),
        Command::Scrub(admin) => scrub::run(&admin),
        Command::LostFiles(args) => crate::lost_files::run(&args),
        Command::Check(WithNode { args, node }) => {
            node.write(|it| check::run(it, &args, node.json))
        }
        Command::Backup(command) => command.run(),
        Command::Restore(WithNode { args, node }) => {
            node.write(|it| crate::restore::run(it, &args, &node.flags(), node.json))
        }
        Command::Recover(WithNode { args, node }) => {
            node.write(|it| recover::run(it, &args, &node.flags(), node.json))
        }
        Command::Completions { shell } => manual::completions(shell),
        Command::ExtractWorker => api_search_extract::run_worker()
            .map_err(|error| Failure::because("cannot read a request from the node", &error)),
        Command::Man { dir } => manual::man_pages(&dir),
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::{Cli, Command};

    #[test]
    fn a_suggested_command_has_every_flag_that_serving_needs() {
        let flags = " --data-dir /srv/a --data-dir /srv/b --config a.toml --listen 10.0.0.1:80 \
                     --cluster-listen 10.0.0.1:8001 --metrics-listen 10.0.0.1:8002 --advertise \
                     a.lan:8001 --public-url https://files.example.com --zone a --tls-cert a.crt \
                     --tls-key a.key";
        let line = format!("scaidrived init --json{flags}");
        let cli = Cli::try_parse_from(line.split(' ')).expect("flags of serve");
        let Some(Command::Init(node)) = cli.command else { panic!("it is init") };
        assert_eq!(node.flags(), flags);
    }
}
