//! `scaidrive devices`.

use api_types::Time;
use api_types::v1::devices::{DeviceKind, DeviceStatus, RevokeDevice, SignedInDevice, WipeSupport};

use crate::cli::commands::wipe_limits::{ANDROID_WIPE, MISSED_WIPE, WIPE_NOW, has_missed_wipe};
use crate::cli::commands::{Cli, offboard};
use crate::cli::device_args::{DeviceCommand, DevicesArguments};
use crate::cli::output::Output;
use crate::cli::principal::Principal;
use crate::cli::table::Table;
use crate::failure::Failure;

pub(super) async fn run(cli: &Cli, arguments: DevicesArguments) -> Result<(), Failure> {
    let (client, output) = (cli.client()?, cli.output);
    let user_id = match &arguments.user {
        Some(user) => {
            Some(offboard::require_user(Principal::find_with_leavers(&client, user).await?)?.id)
        }
        None => None,
    };
    let devices = client.signed_in_devices(user_id.as_deref()).await?;
    let (device, request) = match arguments.command.unwrap_or(DeviceCommand::List) {
        DeviceCommand::List => return list(output, &devices),
        DeviceCommand::Show { device } => {
            let device = find(&devices, &device)?;
            return output.show(device, || describe(output, device));
        }
        DeviceCommand::Revoke { device } => (find(&devices, &device)?, RevokeDevice::default()),
        DeviceCommand::Wipe { device, accept_data_loss, yes } => {
            let device = find(&devices, &device)?;
            let warning = wipe_warning(device, accept_data_loss)?;
            if !yes {
                let refusal =
                    Failure::usage("a wipe cannot be undone").hint("confirm it with --yes");
                offboard::confirm(cli, &[warning], refusal)?;
            }
            (device, RevokeDevice { wipe: true, accept_data_loss })
        }
    };
    let device = client.revoke_device(user_id.as_deref(), &device.id, request).await?;
    let next = match device.status {
        DeviceStatus::WipePending if has_missed_wipe(&device) => "",
        DeviceStatus::WipePending => "; it is wiped when it next connects",
        DeviceStatus::Active | DeviceStatus::Revoked | DeviceStatus::Wiped => "",
    };
    output.show(&device, || vec![format!("revoked {}{next}", device.name)])?;
    match (device.wipe_support, device.status) {
        _ if has_missed_wipe(&device) => output.message(&format!("warning: {MISSED_WIPE}")),
        _ if device.kind == DeviceKind::Session => {}
        (WipeSupport::DeletesAll, DeviceStatus::Revoked) => output.message(WIPE_NOW),
        (WipeSupport::DeletesAll, DeviceStatus::WipePending) => output.message(ANDROID_WIPE),
        _ => {}
    }
    if request.wipe {
        warn_of_app_passwords(output, &devices, &device.id);
    }
    Ok(())
}

/// The server cannot know where an app password is stored, so this names all that remain.
fn warn_of_app_passwords(output: Output, devices: &[SignedInDevice], wiped_id: &str) {
    let active = devices.iter().filter(|it| it.status == DeviceStatus::Active && it.id != wiped_id);
    let passwords = active.filter(|it| it.kind == DeviceKind::AppPassword);
    let names: Vec<_> = passwords.map(|it| format!("{} ({})", it.name, it.id)).collect();
    if !names.is_empty() {
        output.message(&format!("warning: these app passwords keep working: {}", names.join(", ")));
        output.message(
            "if one was created or stored on that device, end it with scaidrive devices revoke",
        );
    }
}

fn wipe_warning(device: &SignedInDevice, accepts_data_loss: bool) -> Result<String, Failure> {
    let name = &device.name;
    let loss = if device.kind == DeviceKind::Session {
        format!("{name} erases its offline files, and also uploads that it has not sent")
    } else {
        format!("if a Nextcloud client uses {name}, it also deletes changes that are not uploaded")
    };
    match device.wipe_support {
        WipeSupport::KeepsUnsent => {
            Ok(format!("{name} removes its synced files, and keeps what the server lacks"))
        }
        WipeSupport::Unsupported if !has_missed_wipe(device) => {
            Err(Failure::usage(format!("{name} syncs no folder to wipe"))
                .hint("end its access with scaidrive devices revoke"))
        }
        _ if accepts_data_loss => Ok(loss),
        _ => Err(Failure::usage(loss).hint("to wipe it anyway, add --accept-data-loss")),
    }
}

fn find<'a>(devices: &'a [SignedInDevice], name: &str) -> Result<&'a SignedInDevice, Failure> {
    let found: Vec<_> = devices.iter().filter(|it| it.id == name || it.name == name).collect();
    let hint = "'scaidrive devices list' shows the names and ids";
    match found.as_slice() {
        [device] => Ok(device),
        [] => Err(Failure::not_found(format!("there is no device '{name}'")).hint(hint)),
        _ => {
            Err(Failure::usage(format!("several devices are named '{name}'; give an id"))
                .hint(hint))
        }
    }
}

fn kind(device: &SignedInDevice) -> &'static str {
    match device.kind {
        DeviceKind::Session => "session",
        DeviceKind::AppPassword => "app password",
        DeviceKind::Token => "token",
    }
}

fn status(device: &SignedInDevice) -> &'static str {
    match device.status {
        DeviceStatus::Active if device.is_current => "this device",
        DeviceStatus::Active => "active",
        DeviceStatus::Revoked | DeviceStatus::WipePending if has_missed_wipe(device) => {
            "revoked, cannot be wiped"
        }
        DeviceStatus::Revoked => "revoked",
        DeviceStatus::WipePending => "wipe pending",
        DeviceStatus::Wiped if device.wipe_report.as_ref().is_some_and(|it| !it.is_complete) => {
            "partly wiped"
        }
        DeviceStatus::Wiped => "wiped",
    }
}

fn last_seen(output: Output, time: Option<Time>) -> String {
    time.map_or_else(|| "never".to_owned(), |at| output.time(at))
}

fn list(output: Output, devices: &[SignedInDevice]) -> Result<(), Failure> {
    if output.json {
        return devices.iter().try_for_each(|device| output.document(device));
    }
    let mut table = Table::new(&["NAME", "KIND", "STATUS", "LAST SEEN", "ADDRESS", "ID"]);
    for device in devices {
        let (seen, ip) = (last_seen(output, device.last_seen_at), device.ip.as_deref());
        let name = device.name.as_str();
        table.row(&[name, kind(device), status(device), &seen, ip.unwrap_or("-"), &device.id]);
    }
    output.table(&table, "No devices.")
}

fn describe(output: Output, device: &SignedInDevice) -> Vec<String> {
    let report = device.wipe_report.as_ref();
    let facts = [
        ("device", Some(format!("{} ({})", device.name, device.id))),
        ("kind", Some(kind(device).to_owned())),
        ("status", Some(status(device).to_owned())),
        ("warning", has_missed_wipe(device).then(|| MISSED_WIPE.to_owned())),
        ("platform", device.platform.clone()),
        ("address", device.ip.clone()),
        ("signed in", Some(output.time(device.created_at))),
        ("last seen", Some(last_seen(output, device.last_seen_at))),
        ("revoked", device.revoked_at.map(|at| output.time(at))),
        ("wiped", device.wiped_at.map(|at| output.time(at))),
        ("files", report.map(|it| format!("{} removed, {} kept", it.removed_files, it.kept_files))),
        (
            "warning",
            report.filter(|it| !it.is_complete).map(|_| "a folder was not examined".into()),
        ),
    ];
    let kept =
        report.into_iter().flat_map(|it| &it.kept_paths).map(|it| ("kept", Some(it.clone())));
    let line = |(label, value): (&str, Option<String>)| Some(format!("{label:<10} {}", value?));
    facts.into_iter().chain(kept).filter_map(line).collect()
}
