//! Ends a user's access and hands their data to a successor.

use std::collections::BTreeSet;
use std::io::{self, IsTerminal};

use api_client::Client;
use api_types::v1::Item;
use api_types::v1::belongings::{
    BELONGINGS_MAX, Belonging, BelongingAction, BelongingRef, TransferBelongings,
};
use api_types::v1::devices::{DeviceKind, DeviceStatus, RevokeDevice, SignedInDevice, WipeSupport};
use api_types::v1::offboarding::{
    Offboarding, OffboardingCounts, OffboardingPreview, OffboardingShare, StartOffboarding,
};
use api_types::v1::shares::MemberType;
use serde::Serialize;

use crate::cli::commands::wipe_limits::{ANDROID_WIPE, MISSED_WIPE, has_missed_wipe};
use crate::cli::commands::{Cli, jobs};
use crate::cli::offboard_args::OffboardArguments;
use crate::cli::output::{Output, size};
use crate::cli::principal::Principal;
use crate::failure::{Exit, Failure};

/// The server has no record of these devices, so it cannot tell whether there are any.
const UNLISTED_DEVICES: &str = "warning: a wipe misses devices that use an exchanged token, or \
                                that signed in after a restored backup was made";

/// A preview or a result, with the devices that `--wipe` concerns.
#[derive(Serialize)]
struct Report<'a, T> {
    #[serde(flatten)]
    offboarding: &'a T,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    wipes: Vec<SignedInDevice>,
}

pub(crate) async fn run(cli: &Cli, arguments: OffboardArguments) -> Result<(), Failure> {
    let client = cli.client()?;
    let leaver = require_user(Principal::find_with_leavers(&client, &arguments.user).await?)?;
    let successor = require_user(Principal::find(&client, &arguments.to).await?)?;
    let mut preview = client.preview_offboarding(&leaver.id, &successor.id).await?;
    if arguments.revoke_links {
        for link in preview.belongings.iter_mut().filter(|it| it.kind == "link") {
            link.action = BelongingAction::End;
        }
    }
    let belongings = keep(&mut preview.belongings, &arguments.keep)?;
    let mut wipes = Vec::new();
    if arguments.wipe {
        wipes = client.signed_in_devices(Some(leaver.id.as_str())).await?;
        wipes.retain(|it| {
            (it.wipe_support != WipeSupport::Unsupported || has_missed_wipe(it))
                && it.status != DeviceStatus::Wiped
        });
    }
    let order = RevokeDevice { wipe: true, accept_data_loss: arguments.accept_data_loss };
    let mut lines = describe(&preview, &arguments);
    lines.extend(wipes.iter().map(|it| describe_wipe(it, order)));
    lines.extend(arguments.wipe.then(|| UNLISTED_DEVICES.to_owned()));
    lines.insert(0, format!("{} leaves, {} takes over", leaver.shown(), successor.shown()));
    if arguments.dry_run {
        return cli.output.show(&Report { offboarding: &preview, wipes }, || lines);
    }
    if !arguments.yes {
        let refusal = Failure::usage("off-boarding cannot be undone")
            .hint("preview it with --dry-run, then confirm with --yes");
        confirm(cli, &lines, refusal)?;
    }
    for belongings in belongings.chunks(BELONGINGS_MAX).map(<[_]>::to_vec) {
        let request = TransferBelongings { successor_id: successor.id.clone(), belongings };
        client.transfer_belongings(&leaver.id, &request).await?;
    }
    // A running client looks for a wipe order when its access ends, so the orders go first. If one
    // fails, the access must still end.
    let ordered = order_wipes(cli.output, &client, &leaver.id, &mut wipes, order).await;
    let request =
        StartOffboarding { successor_id: successor.id, revoke_links: arguments.revoke_links };
    if let Some(job) = client.start_offboarding(&leaver.id, &request).await?.job {
        jobs::wait(cli, &client, job).await?;
    }
    let mut result = client.offboarding(&leaver.id).await?;
    // What was kept no longer belonged to the leaver when the off-boarding began.
    let kept: BTreeSet<_> = belongings.iter().map(|it| (&it.kind, &it.id)).collect();
    let kept = preview.belongings.iter().filter(|it| kept.contains(&(&it.kind, &it.id)));
    result.belongings.extend(kept.map(|it| Belonging { is_transferable: false, ..it.clone() }));
    let mut lines = summarize(leaver.shown(), &result);
    for one in &result.skipped {
        lines.push(Box::pin(describe_skipped(&client, &one.resource_id, &one.reason)).await);
    }
    lines.extend(wipes.iter().map(|it| describe_wipe(it, order)));
    lines.extend(arguments.wipe.then(|| UNLISTED_DEVICES.to_owned()));
    cli.output.show(&Report { offboarding: &result, wipes }, || lines)?;
    ordered?;
    match result.counts.skipped {
        0 => Ok(()),
        left => Err(Failure::new(Exit::Failed, format!("items that were not handed over: {left}"))
            .hint("give the successor access to them, and run this command again")),
    }
}

fn needs_order(device: &SignedInDevice, order: RevokeDevice) -> bool {
    device.status != DeviceStatus::WipePending
        && (order.accept_data_loss || device.wipe_support == WipeSupport::KeepsUnsent)
}

/// Tries every device, and returns the last failure.
async fn order_wipes(
    output: Output,
    client: &Client,
    user_id: &str,
    devices: &mut [SignedInDevice],
    order: RevokeDevice,
) -> Result<(), Failure> {
    let mut result = Ok(());
    for device in devices {
        if !needs_order(device, order) {
            continue;
        }
        match client.revoke_device(Some(user_id), &device.id, order).await {
            Ok(revoked) => {
                // The order stands even if the off-boarding then fails.
                output.message(&format!("ordered a wipe of {}", revoked.name));
                *device = revoked;
            }
            Err(error) => {
                let hint = "a wipe was not ordered; repeat it with 'scaidrive devices wipe'";
                result = Err(Failure::from(error).hint(hint));
            }
        }
    }
    result
}

fn describe_wipe(device: &SignedInDevice, order: RevokeDevice) -> String {
    let (name, is_browser) = (&device.name, device.kind == DeviceKind::Session);
    match device.status {
        _ if has_missed_wipe(device) => format!("cannot be wiped: {name} ({MISSED_WIPE})"),
        DeviceStatus::WipePending
            if !is_browser && device.wipe_support == WipeSupport::DeletesAll =>
        {
            format!("wipe pending: {name} ({ANDROID_WIPE})")
        }
        DeviceStatus::WipePending => format!("wipe pending: {name}"),
        _ if needs_order(device, order) => format!("to wipe: {name}"),
        _ if is_browser => format!("not wiped: {name} (a browser needs --accept-data-loss)"),
        _ => format!("not wiped: {name} (a Nextcloud client needs --accept-data-loss)"),
    }
}

/// Returns whether an argument of the form `KIND[:ID]` selects a belonging.
pub(super) fn selects(argument: &str, kind: &str, id: &str) -> bool {
    let (wanted_kind, wanted_id) = argument.split_once(':').unwrap_or((argument, "*"));
    wanted_kind == kind && (wanted_id == "*" || wanted_id == id)
}

/// Returns the belongings that `--keep` names, and changes their action in the preview.
fn keep(belongings: &mut [Belonging], names: &[String]) -> Result<Vec<BelongingRef>, Failure> {
    let hint = "--dry-run shows each KIND:ID that can be kept";
    let mut kept = Vec::new();
    for name in names {
        let mut found: Vec<_> =
            belongings.iter_mut().filter(|it| selects(name, &it.kind, &it.id)).collect();
        if found.is_empty() {
            let message = format!("the user has no belonging '{name}'");
            return Err(Failure::not_found(message).hint(hint));
        }
        found.retain(|it| it.is_transferable || it.action == BelongingAction::HandOver);
        if found.is_empty() {
            return Err(Failure::usage(format!("'{name}' cannot be handed over")).hint(hint));
        }
        for belonging in found.into_iter().filter(|it| it.action != BelongingAction::HandOver) {
            belonging.action = BelongingAction::HandOver;
            kept.push(BelongingRef { kind: belonging.kind.clone(), id: belonging.id.clone() });
        }
    }
    Ok(kept)
}

fn reference(belonging: &Belonging) -> String {
    format!("{}:{}", belonging.kind, belonging.id)
}

pub(super) fn describe_belonging(belonging: &Belonging, is_done: bool) -> String {
    let (planned, done) = match belonging.action {
        BelongingAction::End => ("to end", "ended"),
        BelongingAction::Pause => ("to pause", "paused"),
        BelongingAction::HandOver => ("to hand over", "handed over"),
        BelongingAction::Review => ("to review (creator unknown)", "to review (creator unknown)"),
    };
    let (action, kind) = (if is_done { done } else { planned }, belonging.kind.replace('_', " "));
    let line = format!("{action}: {kind} {}", belonging.name);
    match belonging.is_transferable && belonging.action != BelongingAction::HandOver && !is_done {
        true => format!("{line} (or --keep {})", reference(belonging)),
        false => line,
    }
}

pub(super) fn require_user(found: Principal) -> Result<Principal, Failure> {
    if matches!(found.principal_type, MemberType::User) {
        return Ok(found);
    }
    Err(Failure::usage(format!("'{}' is a group; name a user", found.shown())))
}

/// Asks the user, or fails with `refusal` where there is no terminal.
pub(super) fn confirm(cli: &Cli, preview: &[String], refusal: Failure) -> Result<(), Failure> {
    if cli.output.json || !io::stdin().is_terminal() || !io::stderr().is_terminal() {
        return Err(refusal);
    }
    for line in preview {
        cli.output.message(line);
    }
    cli.output.message("This cannot be undone. Continue? [y/N]");
    let reply = io::stdin().lines().next().and_then(Result::ok).unwrap_or_default();
    if matches!(reply.trim().to_lowercase().as_str(), "y" | "yes") {
        return Ok(());
    }
    Err(Failure::new(Exit::Failed, "cancelled; nothing was changed"))
}

fn describe(preview: &OffboardingPreview, arguments: &OffboardArguments) -> Vec<String> {
    let OffboardingPreview { sessions, devices, app_passwords, locks, links, .. } = preview;
    let (folders, files, used) = (preview.folders, preview.files, size(preview.used_bytes));
    let names = |shares: &[OffboardingShare]| {
        shares.iter().map(|share| share.name.as_str()).collect::<Vec<_>>().join(", ")
    };
    let mut lines = vec![
        format!(
            "to end: sessions {sessions}, devices {devices}, app passwords {app_passwords}, \
             locks {locks}"
        ),
        format!("to hand over: folders {folders}, files {files} ({used})"),
    ];
    if !preview.shares.is_empty() {
        lines.push(format!("shares to hand over: {}", names(&preview.shares)));
    }
    if arguments.revoke_links {
        lines.push(format!("links to revoke: {links}"));
    } else if *links > 0 {
        lines.push(format!(
            "links to hand over: {links} (the user may know their URLs; see --revoke-links)"
        ));
    }
    lines.extend(preview.belongings.iter().map(|it| describe_belonging(it, false)));
    if *devices > 0 && !arguments.wipe {
        lines.push("synced files stay on the devices; see --wipe".to_owned());
    }
    if *app_passwords > 0 && !arguments.accept_data_loss {
        lines.push("warning: Nextcloud desktop clients cannot be wiped afterwards".to_owned());
    }
    let ending = preview.belongings.iter().filter(|it| it.action == BelongingAction::End);
    let passwords = ending.filter(|it| it.kind == "password").count();
    if passwords > 0 {
        lines.push(format!(
            "warning: other users who lose their password until it is reset: {passwords} (or \
             --keep password)"
        ));
    }
    if !preview.other_shares.is_empty() {
        let names = names(&preview.other_shares);
        lines.push(format!("warning: the successor gets access to the user's items in: {names}"));
    }
    if preview.excess_bytes > 0 {
        let excess = size(preview.excess_bytes);
        lines.push(format!("warning: the successor will be {excess} over quota"));
    }
    if !preview.is_complete {
        lines.push("there may be more shares or locks than this preview shows".to_owned());
    }
    lines
}

/// Names a skipped item and the next step. A link or a conflict has only its id.
pub(super) async fn describe_skipped(client: &Client, id: &str, reason: &str) -> String {
    let place = match client.item(id).await {
        Ok(Item::File(file)) => Some((file.share_id, file.path)),
        Ok(Item::Folder(folder)) => Some((folder.share_id, folder.path)),
        Err(_) => None,
    };
    let mut line = format!("skipped {id}: {reason}");
    if let Some((share, path)) = place {
        let name = client.share(&share).await.map(|share| share.name);
        line += &format!(" at {}:{path}", name.unwrap_or(share));
    }
    line + match reason {
        "no_access" => "; give the successor access",
        "mirrored_permissions" => "; give the successor access at the connector's source, and sync",
        "limit_reached" => "; remove permission entries, or links of the successor",
        _ => "",
    }
}

pub(super) fn summarize(leaver: &str, result: &Offboarding) -> Vec<String> {
    let OffboardingCounts { shares, folders, files, conflicts, links, .. } = result.counts;
    let mut lines = vec![
        format!("{leaver} can no longer sign in"),
        format!(
            "handed over: shares {shares}, folders {folders}, files {files}, conflicts \
             {conflicts}, links {links}"
        ),
    ];
    for (label, count) in [
        ("locks released", result.counts.locks),
        ("links revoked", result.counts.revoked_links),
        ("links disabled for the successor to review", result.counts.disabled_links),
    ] {
        lines.extend((count > 0).then(|| format!("{label}: {count}")));
    }
    lines.extend(result.belongings.iter().map(|it| describe_belonging(it, true)));
    if result.belongings.iter().any(|it| it.action == BelongingAction::Pause) {
        lines.push("adopt or end what is paused with `scaidrive belongings`".to_owned());
    }
    lines
}
