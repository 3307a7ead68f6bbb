//! Ends a user's access and hands their data to a successor.

use std::io::{self, IsTerminal};

use api_types::v1::belongings::{Belonging, BelongingAction, BelongingRef, TransferBelongings};
use api_types::v1::offboarding::{
    Offboarding, OffboardingCounts, OffboardingPreview, OffboardingShare, StartOffboarding,
};
use api_types::v1::shares::MemberType;

use crate::cli::commands::{Desk, jobs};
use crate::cli::offboard_args::OffboardArguments;
use crate::cli::output::size;
use crate::cli::principal::Principal;
use crate::failure::{Exit, Failure};

pub(crate) async fn run(desk: &Desk, arguments: OffboardArguments) -> Result<(), Failure> {
    let client = desk.client()?;
    let leaver = require_user(Principal::find_with_leavers(&client, &arguments.user).await?)?;
    let successor = require_user(Principal::find(&client, &arguments.to).await?)?;
    let mut preview = client.preview_offboarding(&leaver.id, &successor.id).await?;
    let belongings = keep(&mut preview.belongings, &arguments.keep)?;
    let mut lines = describe(&preview, arguments.revoke_links);
    lines.insert(0, format!("{} leaves, {} takes over", leaver.shown(), successor.shown()));
    if arguments.dry_run {
        return desk.output.show(&preview, || lines);
    }
    if !arguments.yes {
        let refusal = Failure::usage("off-boarding cannot be undone")
            .hint("preview it with --dry-run, then confirm with --yes");
        confirm(desk, &lines, refusal)?;
    }
    if !belongings.is_empty() {
        let request = TransferBelongings { successor_id: successor.id.clone(), belongings };
        client.transfer_belongings(&leaver.id, &request).await?;
    }
    let request =
        StartOffboarding { successor_id: successor.id, revoke_links: arguments.revoke_links };
    if let Some(job) = client.start_offboarding(&leaver.id, &request).await?.job {
        jobs::wait(desk, &client, job).await?;
    }
    let result = client.offboarding(&leaver.id).await?;
    desk.output.show(&result, || summarize(leaver.shown(), &result))?;
    match result.counts.skipped {
        0 => Ok(()),
        left => Err(Failure::new(Exit::Failed, format!("items that were not handed over: {left}"))
            .hint("give the successor access to them, and run this command again")),
    }
}

/// Returns the belongings that `--keep` names, and changes their action in the preview.
fn keep(belongings: &mut [Belonging], names: &[String]) -> Result<Vec<BelongingRef>, Failure> {
    let hint = "--dry-run shows each KIND:ID that can be kept";
    let mut kept = Vec::new();
    for name in names {
        let found = belongings.iter_mut().find(|it| reference(it) == *name);
        let missing = || Failure::not_found(format!("the user has no belonging '{name}'"));
        let found = found.ok_or_else(|| missing().hint(hint))?;
        if found.action == BelongingAction::HandOver {
            continue;
        }
        if !found.is_transferable {
            return Err(Failure::usage(format!("'{name}' cannot be handed over")).hint(hint));
        }
        found.action = BelongingAction::HandOver;
        kept.push(BelongingRef { kind: found.kind.clone(), id: found.id.clone() });
    }
    Ok(kept)
}

fn reference(belonging: &Belonging) -> String {
    format!("{}:{}", belonging.kind, belonging.id)
}

fn describe_belonging(belonging: &Belonging, is_done: bool) -> String {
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
pub(super) fn confirm(desk: &Desk, preview: &[String], refusal: Failure) -> Result<(), Failure> {
    if desk.output.json || !io::stdin().is_terminal() || !io::stderr().is_terminal() {
        return Err(refusal);
    }
    for line in preview {
        desk.output.message(line);
    }
    desk.output.message("This cannot be undone. Continue? [y/N]");
    let reply = io::stdin().lines().next().and_then(Result::ok).unwrap_or_default();
    if matches!(reply.trim().to_lowercase().as_str(), "y" | "yes") {
        return Ok(());
    }
    Err(Failure::new(Exit::Failed, "cancelled; nothing was changed"))
}

fn describe(preview: &OffboardingPreview, revokes_links: bool) -> Vec<String> {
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
    if revokes_links {
        lines.push(format!("links to revoke: {links}"));
    } else if *links > 0 {
        lines.push(format!(
            "links to hand over: {links} (the user may know their URLs; see --revoke-links)"
        ));
    }
    lines.extend(preview.belongings.iter().map(|it| describe_belonging(it, false)));
    if *devices > 0 {
        lines.push("synced files stay on the devices; see `scaidrive devices wipe`".to_owned());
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

fn summarize(leaver: &str, result: &Offboarding) -> Vec<String> {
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
    let skipped = result.skipped.iter();
    lines.extend(skipped.map(|one| format!("skipped {}: {}", one.resource_id, one.reason)));
    lines
}
