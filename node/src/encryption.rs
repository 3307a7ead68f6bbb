//! `scaidrived encryption`: enables encryption at rest, rotates its keys and shows its progress.
//!
//! The root key protects each tenant's key, and the operator's copy of it is the recovery key. A
//! new root key is saved to a file before the cluster starts to use it.

use std::path::{Path, PathBuf};

use api_types::v1::backups::{BackupSnapshotList, BackupStatus};
use api_types::v1::encryption::{EncryptionState, EncryptionStatus, RotateKeys};
use clap::{ArgGroup, Args, Subcommand};
use hyper::Method;
use node_assembly::socket::{KeyCheck, KeyRequest, endpoints};
use node_base::Duration;
use node_os::RealWorld;

use crate::failure::{Exit, Failure, warn};
use crate::input::path_parser;
use crate::key_file;
use crate::output::{note, print_json, print_line, print_lines};
use crate::runtime::block_on;
use crate::socket::AdminClient;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Debug, Subcommand)]
pub(crate) enum EncryptionCommand {
    /// Create a file for the setting encryption.key_file; the node need not be running
    #[command(after_help = "Example:\n  scaidrived encryption new-key /etc/scaidrive/content.key")]
    NewKey {
        /// The file to create, outside the data directories
        #[arg(value_parser = path_parser())]
        file: PathBuf,
    },
    /// Save a recovery key, then encrypt new and existing content
    #[command(after_help = "\
Every node needs encryption.key_file or encryption.vault_url. Encryption
cannot be turned off again.

Example:
  scaidrived encryption enable --recovery-key-file /mnt/usb/recovery.key --wait")]
    Enable {
        /// Where to save the new recovery key; a key in the file is used, except that of backups
        #[arg(long, value_name = "FILE", value_parser = path_parser())]
        recovery_key_file: PathBuf,
        #[command(flatten)]
        check: CheckArgs,
        #[command(flatten)]
        report: ReportArgs,
    },
    /// Show the key provider, the progress of encryption, and nodes that lack the key
    #[command(after_help = "Example:\n  scaidrived encryption status --recovery-key-file my.key")]
    Status {
        /// Fail unless this file holds the current recovery key
        #[arg(long, value_name = "FILE", value_parser = path_parser())]
        recovery_key_file: Option<PathBuf>,
        #[command(flatten)]
        report: ReportArgs,
    },
    /// Replace keys, and encrypt the content again with the new ones
    #[command(group(ArgGroup::new("scope").required(true)))]
    #[command(after_help = "\
Examples:
  scaidrived encryption rotate --tenant blue
  scaidrived encryption rotate --root --recovery-key-file /mnt/usb/new.key")]
    Rotate {
        /// Rotate the key of this tenant, given by name or id
        #[arg(long, group = "scope")]
        tenant: Option<String>,
        /// Rotate the keys of all tenants
        #[arg(long, group = "scope")]
        all_tenants: bool,
        /// Rotate the recovery key and the keys of all tenants
        #[arg(long, group = "scope", requires = "recovery_key_file")]
        root: bool,
        /// With --root, where to save the new recovery key
        #[arg(long, value_name = "FILE", value_parser = path_parser())]
        #[arg(conflicts_with_all = ["tenant", "all_tenants"])]
        recovery_key_file: Option<PathBuf>,
        #[command(flatten)]
        check: CheckArgs,
        #[command(flatten)]
        report: ReportArgs,
    },
    /// Switch to the key file or Vault key in the node's settings, without rewriting content
    #[command(after_help = "\
Examples:
  scaidrived encryption rewrap
  scaidrived encryption rewrap --recovery-key-file /mnt/usb/recovery.key")]
    Rewrap {
        /// Use this recovery key, because the former key file or Vault key is lost
        #[arg(long, value_name = "FILE", value_parser = path_parser())]
        recovery_key_file: Option<PathBuf>,
        #[command(flatten)]
        check: CheckArgs,
        #[command(flatten)]
        admin: AdminClient,
    },
}

#[derive(Debug, Args)]
pub(crate) struct CheckArgs {
    /// Continue although other nodes are down or cannot use the key provider
    #[arg(long)]
    skip_node_check: bool,
}

#[derive(Debug, Args)]
pub(crate) struct ReportArgs {
    /// Show progress until all content is encrypted with the current keys
    #[arg(long)]
    wait: bool,
    #[command(flatten)]
    admin: AdminClient,
}

pub(crate) fn run(command: EncryptionCommand) -> Result<(), Failure> {
    match command {
        EncryptionCommand::NewKey { file } => new_key(&file),
        EncryptionCommand::Enable { recovery_key_file: file, check, report } => {
            let status = status(&report.admin)?;
            if status.state == EncryptionState::Off {
                set_root(&report.admin, &check, endpoints::ENABLE_ENCRYPTION, &file)?;
            } else if verify(&status, &file).is_err() {
                let message = "encryption is already enabled, with a different recovery key";
                let hint = "to replace that key, use `scaidrived encryption rotate --root`";
                return Err(Failure::new(Exit::Conflict, message).hint(hint));
            }
            report.print()
        }
        EncryptionCommand::Status { recovery_key_file, report } => {
            if let Some(file) = recovery_key_file {
                verify(&status(&report.admin)?, &file)?;
                note(&format!("{} holds the current recovery key.", file.display()));
                check_backups(&report.admin)?;
            }
            report.print()
        }
        EncryptionCommand::Rotate { tenant, recovery_key_file, mut check, mut report, .. } => {
            let status = status(&report.admin)?;
            if status.state == EncryptionState::Off {
                if recovery_key_file.is_none() || status.recovery_key_fingerprint.is_none() {
                    return Err(not_enabled());
                }
                // A key for backups alone needs no key file or Vault, and no content is rewritten.
                (check.skip_node_check, report.wait) = (true, false);
            }
            match recovery_key_file {
                Some(file) => set_root(&report.admin, &check, endpoints::ROTATE_ROOT_KEY, &file)?,
                None => {
                    let admin = &report.admin;
                    let tenant_id =
                        tenant.map(|name| admin.find_tenant(Some(&name))).transpose()?;
                    let request = RotateKeys { tenant_id };
                    admin.send::<EncryptionStatus>(
                        Method::POST,
                        "/admin/encryption/rotate",
                        &request,
                    )?;
                }
            }
            report.print()
        }
        EncryptionCommand::Rewrap { recovery_key_file, check, admin } => {
            let key = recovery_key_file.as_deref().map(key_file::read).transpose()?;
            if status(&admin)?.state != EncryptionState::Off {
                check.run(&admin)?;
            }
            let request =
                KeyRequest { recovery_key: key.map(|key| key.to_text()), ..KeyRequest::default() };
            admin.call(endpoints::REWRAP_ROOT_KEY, &request)?;
            match admin.json {
                true => print_json(&status(&admin)?),
                false => print_line("Rewrapped the root key. The recovery key is unchanged."),
            }
        }
    }
}

fn not_enabled() -> Failure {
    Failure::new(Exit::Conflict, "encryption is not enabled")
        .hint("see `scaidrived encryption enable --help`")
}

fn new_key(file: &Path) -> Result<(), Failure> {
    if file.exists() {
        let message = format!("{} already exists", file.display());
        return Err(Failure::new(Exit::Conflict, message).hint("name a new file"));
    }
    let key = key_file::create(file, &[], "ScaiDrive key. Keep it secret.")?;
    print_line(&format!(
        "Saved the key {} in {}. To use it as encryption.key_file, copy it to every node.",
        key.fingerprint(),
        file.display()
    ))
}

fn status(admin: &AdminClient) -> Result<EncryptionStatus, Failure> {
    admin.get("/admin/encryption")
}

fn verify(status: &EncryptionStatus, file: &Path) -> Result<(), Failure> {
    let given = key_file::read(file)?.fingerprint().to_string();
    let current = status.recovery_key_fingerprint.as_ref().ok_or_else(not_enabled)?;
    if given == *current {
        return Ok(());
    }
    let file = file.display();
    let message = format!("{file} holds the key {given}, but the recovery key is {current}");
    Err(Failure::new(Exit::Failed, message))
}

/// Fails if the current recovery key does not open every scheduled backup.
fn check_backups(admin: &AdminClient) -> Result<(), Failure> {
    let status = admin.get::<BackupStatus>("/cluster/backups")?;
    let Some(schedule) = status.schedule else { return Ok(()) };
    let mut is_readable = !status.recovery_key_outdated;
    if is_readable {
        match admin.get::<BackupSnapshotList>("/cluster/backups/snapshots") {
            Ok(list) => is_readable = list.snapshots.iter().all(|it| it.error.is_none()),
            Err(failure) => warn(&format!("the backups were not checked: {}", failure.message())),
        }
    }
    let message = format!(
        "the recovery key does not open all backups in {}; keep the previous key, run `scaidrived \
         backup run`, and check `scaidrived backup list`",
        schedule.target.location
    );
    if is_readable { Ok(()) } else { Err(Failure::new(Exit::Incomplete, message)) }
}

fn set_root(
    admin: &AdminClient,
    check: &CheckArgs,
    endpoint: endpoints::JsonEndpoint<KeyRequest, ()>,
    file: &Path,
) -> Result<(), Failure> {
    let before = status(admin)?;
    let previous = before.recovery_key_fingerprint;
    if let Some(schedule) = admin.get::<BackupStatus>("/cluster/backups")?.schedule {
        key_file::check_outside_target(file, &schedule.target.location)?;
    }
    let checked = check.run(admin)?;
    let key = key_file::create(file, &checked.data_dirs, key_file::RECOVERY)?;
    if previous == Some(key.fingerprint().to_string()) {
        let message = format!("{} holds the current recovery key", file.display());
        let hint = if before.state == EncryptionState::Off {
            "keep it, and name a new file: the metadata alone reveals the key of backups, so that \
             key cannot protect content"
        } else {
            "keep it, and name a new file"
        };
        return Err(Failure::new(Exit::Conflict, message).hint(hint));
    }
    let request = KeyRequest { recovery_key: Some(key.to_text()), ..KeyRequest::default() };
    admin.call(endpoint, &request).map_err(|failure| match failure.is_retryable() {
        true => failure.hint("keep the recovery key file, and repeat the command with it"),
        false => failure,
    })?;
    note(&format!(
        "The recovery key is in {}. Move it to a safe place away from the cluster: you need it to \
         restore a backup, or if the key file or Vault key is lost.",
        file.display()
    ));
    if previous.is_some() {
        note("Keep the previous recovery key for backups outside the target of the schedule.");
        if let Err(failure) = check_backups(admin) {
            warn(failure.message());
        }
    }
    if !checked.are_credentials_protected {
        warn(
            "the root key protects stored credentials, such as those of connectors, only once \
             every node is upgraded",
        );
    } else if before.state == EncryptionState::Off {
        note(
            "Stored credentials are now protected too. Earlier copies of the metadata still reveal \
             those that you saved before, so replace them at their providers.",
        );
    }
    Ok(())
}

impl CheckArgs {
    fn run(&self, admin: &AdminClient) -> Result<KeyCheck, Failure> {
        let request = KeyRequest { all_nodes: !self.skip_node_check, ..KeyRequest::default() };
        admin.call(endpoints::CHECK_KEYS, &request)
    }
}

impl ReportArgs {
    fn print(&self) -> Result<(), Failure> {
        let status = self.poll(status(&self.admin)?)?;
        if self.admin.json {
            print_json(&status)?;
        } else {
            let mut lines = vec![format!("Encryption: {status}")];
            lines.extend(status.provider.iter().map(|name| format!("Key provider: {name}")));
            let fingerprint = status.recovery_key_fingerprint.iter();
            lines.extend(fingerprint.map(|it| format!("Recovery key fingerprint: {it}")));
            lines.extend(status.key_problems.iter().map(|problem| {
                format!("Node {} cannot get the key: {}", problem.node, problem.message)
            }));
            print_lines(&lines)?;
        }
        match status.state {
            EncryptionState::Off if self.wait => Err(not_enabled()),
            EncryptionState::Incomplete if self.wait => {
                Err(Failure::new(Exit::Incomplete, "lost chunks could not be encrypted"))
            }
            _ => Ok(()),
        }
    }

    fn poll(&self, mut last: EncryptionStatus) -> Result<EncryptionStatus, Failure> {
        let runtime = crate::cluster::runtime()?;
        let world = RealWorld::client(runtime.handle());
        let (mut shown, mut line, mut due) = (String::new(), last.to_string(), world.now());
        while self.wait
            && matches!(last.state, EncryptionState::Converting | EncryptionState::Purging)
        {
            if line != shown && world.now() >= due {
                note(&line);
                (shown, due) = (line, world.now().after(PROGRESS_INTERVAL));
            }
            block_on(&runtime, world.sleep(POLL_INTERVAL));
            match status(&self.admin) {
                Ok(status) => (line, last) = (status.to_string(), status),
                // The job outlasts elections and restarts.
                Err(failure) if failure.is_retryable() => line = failure.message().to_owned(),
                Err(failure) => return Err(failure),
            }
        }
        Ok(last)
    }
}
