//! Turns the result of a connector's run into findings.

use std::collections::BTreeSet;
use std::io::Write;

use api_client::Call;
use api_sync_engine::Failure;
use api_tables::{BYTE_ORDER_MARK, LineEnd, encode_rows};
use api_types::v1::connectors::{
    ConnectorListType, ConnectorPathList, ConnectorRunDetails, IdentityMappings, SourcePrincipal,
};

use super::connection::Connection;
use crate::export::omissions::system_reason;
use crate::findings::FindingKind::{AccessLost, Changed, Conflict, Failed, LeftBehind, Note};
use crate::findings::{Finding, FindingKind};
use crate::{Pass, disk};

/// The table of the accounts that are not mapped, in the report's folder.
const UNMAPPED_FILE: &str = "unmapped.csv";
/// `SYSTEM`, `CREATOR OWNER` and `CREATOR GROUP` stand for no person.
const IMPERSONAL: [&str; 3] = ["S-1-5-18", "S-1-3-0", "S-1-3-1"];
const NARROWED: &str = "Its permissions let a user read who may not traverse a folder on the way. \
    Windows usually admits such a user, and ScaiDrive does not, here or below. At the source, give \
    them \"Traverse folder\" on the folders above, for \"This folder only\".";
const HELD: &str = "It is gone at the source, with so much else that it was not deleted, but \
    closed. To carry these deletions, add --allow-deletions.";
const CLOSED: &str = "An earlier pass has copied it, but it is excluded or not at the source now. \
    It stays, open only to administrators. After the last pass, delete it, or open it with: \
    scaidrive acl remove PATH everyone --deny";
const DETACHED: &str = "A user has renamed, moved or restored it in ScaiDrive. It stays with its \
    last permissions, beside a new copy of what the source has. Delete the one that is not needed.";
const BY_USER: &str = "Its permissions name single users, because only some members of its Unix \
    group could reach it. Users who leave these groups lose it, but new members do not get it.";

fn shown(pass: &Pass, path: &str) -> String {
    if path.is_empty() { pass.header.name.clone() } else { path.to_owned() }
}

/// Returns the users and groups that the source's permissions name.
pub(super) async fn report(
    connection: &Connection<'_>,
    details: &ConnectorRunDetails,
) -> Result<Vec<SourcePrincipal>, Failure> {
    let (pass, run) = (connection.pass, &details.run);
    let held = details.lists.iter().filter(|list| list.kind == ConnectorListType::HeldInShare);
    let held: BTreeSet<&String> = held.flat_map(|list| &list.entries).collect();
    for error in run.errors.iter().filter(|error| !held.contains(&error.path)) {
        pass.report(Failed, shown(pass, &error.path), &error.message);
    }
    let unlisted = run.error_count.saturating_sub(run.errors.len() as u64);
    if unlisted > 0 {
        let detail = format!("{unlisted} more items have problems. A later pass lists them.");
        pass.report(Failed, shown(pass, ""), detail);
    }
    if run.conflicts > 0 {
        let detail = format!(
            "Both sides have changed or created {} items. ScaiDrive has both of each, and one has \
             \"conflict\" in its name.",
            run.conflicts
        );
        pass.report(Conflict, shown(pass, ""), detail);
    }
    // These have a finding already.
    let known = held.into_iter().chain(run.errors.iter().map(|error| &error.path)).collect();
    details.lists.iter().for_each(|list| report_list(pass, list, &known));
    let detail = format!(
        "The file server has {} files to import, besides {} files and folders that stay behind.",
        run.found, details.skipped
    );
    pass.report(Note, "", detail);
    let detail = "\"Delete subfolders and files\", conditional permissions and an owner's implicit \
                  right to change permissions are not carried over.";
    pass.report(Note, "", detail);
    let table: IdentityMappings = pass.engine.client.ask(connection.mappings(Call::get)).await?;
    report_unmapped(pass, &table)?;
    Ok(table.principals)
}

fn report_list(pass: &Pass, list: &ConnectorPathList, known: &BTreeSet<&String>) {
    let (kind, detail) = match list.kind {
        ConnectorListType::HeldInShare => (Conflict, HELD),
        ConnectorListType::Narrowed => (AccessLost, NARROWED),
        ConnectorListType::Closed => (AccessLost, CLOSED),
        ConnectorListType::Detached => (Changed, DETACHED),
        ConnectorListType::ByUser => (Changed, BY_USER),
        ConnectorListType::SkipHidden
        | ConnectorListType::SkipSystem
        | ConnectorListType::SkipFileType
        | ConnectorListType::SkipPattern => (LeftBehind, "it is excluded"),
        _ => return,
    };
    let is_new = |path: &&String| list.kind != ConnectorListType::Closed || !known.contains(path);
    for path in list.entries.iter().filter(is_new) {
        let name = path.rsplit('/').next().unwrap_or_default();
        let reason = system_reason(name).or_else(|| system_reason(&format!("{name}/")));
        pass.report(
            kind,
            shown(pass, path),
            reason.filter(|_| kind == LeftBehind).unwrap_or(detail),
        );
    }
    let unlisted = list.total.saturating_sub(list.entries.len() as u64);
    if unlisted > 0 {
        pass.report(kind, format!("{unlisted} more items"), detail);
    }
}

/// Also writes a table with the present rows, and one to fill in for each unmapped account.
fn report_unmapped(pass: &Pass, table: &IdentityMappings) -> Result<(), Failure> {
    let mut rows = vec![["source", "target", "name"]];
    rows.extend(table.mappings.iter().map(|row| [&*row.source, &row.target, ""]));
    let is_unmapped = |it: &&SourcePrincipal| {
        it.target.is_none() && (it.is_risk || !IMPERSONAL.contains(&&*it.id))
    };
    for principal in table.principals.iter().filter(is_unmapped) {
        let name = principal.name.as_deref();
        rows.push([&principal.id, "", name.unwrap_or_default()]);
        let (kind, effect): (FindingKind, _) = match principal.denied_at {
            Some(_) => (Failed, "so its deny entries close their items to everyone"),
            None => (AccessLost, "so it has no access"),
        };
        let detail = format!(
            "No user or group stands for this account, {effect}. Give it a target in \
             {UNMAPPED_FILE} beside this report, and pass a copy of that file with --accounts."
        );
        let path = principal.denied_at.as_deref().map(|it| shown(pass, it)).unwrap_or_default();
        let user = name.map_or(principal.id.clone(), |name| format!("{name}, {}", principal.id));
        pass.findings.add(Finding { kind, path, user: Some(user), detail });
    }
    let Some(folder) = &pass.options.report else { return Ok(()) };
    let write = || {
        pass.engine.host.files().create_folders(folder, false)?;
        let mut file = disk::create(&folder.join(UNMAPPED_FILE))?;
        file.write_all(BYTE_ORDER_MARK.as_bytes())?;
        file.write_all(&encode_rows(&rows, LineEnd::Lf))?;
        file.flush()
    };
    write().map_err(|error| Failure::file("writing the report into", folder, &error))
}
