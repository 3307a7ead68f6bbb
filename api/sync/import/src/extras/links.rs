//! Imports public links with their tokens and passwords. The journal knows a link by the digest of
//! its token, and holds neither secret.

use api_sync_engine::Failure;
use api_types::v1::import::ImportLink;
use api_types::v1::links::LinkType;

use super::{Ledger, is_gone, resource};
use crate::findings::FindingKind;
use crate::manifest::{Link, LinkKind, Record};
use crate::pass::Pass;
use crate::{people, tree};

fn ledger(pass: &Pass) -> Ledger<'_> {
    Ledger { pass, table: "extras.links", total: "links" }
}

/// Returns the links that have not expired, with their keys.
fn links(pass: &Pass) -> Result<impl Iterator<Item = Result<(String, Link), Failure>>, Failure> {
    let now = pass.engine.world.wall();
    Ok(pass.records()?.filter_map(move |record| match record {
        Ok(Record::Link(link)) if link.expires_at.is_none_or(|end| now < end.0) => {
            Some(Ok((node_base::sha256(link.token.as_bytes()).to_string(), link)))
        }
        Ok(_) => None,
        Err(failure) => Some(Err(failure)),
    }))
}

pub(super) async fn narrow(pass: &Pass) -> Result<(), Failure> {
    let ledger = ledger(pass);
    for link in links(pass)? {
        let (key, link) = link?;
        let is_first = !ledger.is_listed(&key)?;
        ledger.mark_listed(&key)?;
        if is_first && pass.is_operator && ledger.get(&key)?.is_some_and(|it| it.stamp.is_some()) {
            // The main phase repeats a request that fails here, and reports it.
            let _ = send(ledger, &key, &link).await?;
        }
    }
    // A link that has ended at the source ends here too, even if it was edited in ScaiDrive.
    for row in ledger.unlisted() {
        let (key, row) = row?;
        // The export has not seen it end, and a revoked link cannot return.
        if tree::is_unread(pass, &row.item)? {
            let detail = "its public link stays as it is, because the export could not read it";
            pass.report(FindingKind::Note, row.path, detail);
            continue;
        }
        if !pass.options.dry_run
            && let Err(error) = pass.engine.client.revoke_imported_link(&key).await
        {
            pass.fail(row.path, error)?;
            continue;
        }
        if row.stamp.is_some() {
            pass.count(ledger.total, 1);
        }
        pass.journal.remove(ledger.table, &key)?;
    }
    Ok(())
}

pub(super) async fn import(pass: &Pass) -> Result<(), Failure> {
    let ledger = ledger(pass);
    for link in links(pass)? {
        let (key, link) = link?;
        if pass.is_operator {
            ledger.announce(&key, &link.item)?;
        } else {
            let detail = "a public link was not imported, because only an operator can set a token";
            pass.report(FindingKind::LeftBehind, pass.path(&link.item), detail);
        }
    }
    if !pass.is_operator {
        return Ok(());
    }
    pass.journal.commit()?;
    for link in links(pass)? {
        let (key, link) = link?;
        if pass.scratch.get::<bool>(SENT, &key)?.is_some() {
            let detail = format!("the link {} has the token of an earlier link", link.id);
            pass.report(FindingKind::LeftBehind, pass.path(&link.item), detail);
            continue;
        }
        pass.scratch.put(SENT, &key, &true)?;
        match send(ledger, &key, &link).await? {
            Ok(()) => {}
            Err(Unsent::Unplaced) => ledger.report_unplaced(&link.item, "a public link"),
            Err(Unsent::Refused(error)) => {
                let is_open = ledger.get(&key)?.is_some_and(|row| row.stamp.is_some());
                report_refusal(pass, &link, is_open, error)?;
            }
        }
    }
    Ok(())
}

/// The scratch table of the tokens that the main phase has handled.
const SENT: &str = "extras.sent_links";

enum Unsent {
    Unplaced,
    Refused(api_client::CallError),
}

async fn send(ledger: Ledger<'_>, key: &str, link: &Link) -> Result<Result<(), Unsent>, Failure> {
    let pass = ledger.pass;
    let (placed, creator) = (pass.journal.item(&link.item)?, people::user_id(pass, &link.creator)?);
    let Some((placed, creator)) = placed.zip(creator) else { return Ok(Err(Unsent::Unplaced)) };
    let kind = match link.kind {
        LinkKind::View => LinkType::View,
        LinkKind::Download => LinkType::Download,
        LinkKind::Upload => LinkType::Upload,
    };
    let filled = |text: &Option<String>| text.clone().filter(|text| !text.trim().is_empty());
    let mut request = ImportLink::new(link.token.clone(), resource(placed), creator, kind);
    request.password_hash.clone_from(&link.password_hash);
    request.expires_at = link.expires_at;
    request.max_downloads = link.max_downloads.filter(|_| kind != LinkType::Upload).map(u64::from);
    (request.custom_name, request.custom_message) = (filled(&link.name), filled(&link.message));
    let Some(row) = ledger.pending(key, &request)? else { return Ok(Ok(())) };
    request.replaces.clone_from(&row.stamp);
    match pass.engine.client.import_link(&request).await {
        Ok(result) => ledger.settle(key, row, result, "a public link").map(Ok),
        Err(error) if error.is_transient() => Err(error.into()),
        Err(error) => Ok(Err(Unsent::Refused(error))),
    }
}

/// `is_open` says that an earlier pass has imported the link.
fn report_refusal(
    pass: &Pass,
    link: &Link,
    is_open: bool,
    error: api_client::CallError,
) -> Result<(), Failure> {
    let (path, is_refused) = (pass.path(&link.item), matches!(error.status(), Some(403 | 422)));
    let (kind, cause) = match error.status() {
        _ if is_gone(&error) => (FindingKind::LeftBehind, "its item was deleted here".to_owned()),
        Some(409) => (FindingKind::Failed, "a link to another item has its token".to_owned()),
        Some(422) if error.to_string().contains("not allowed to share") => {
            let cause = format!(
                "its creator {} is disabled or may not share the item. At the source, enable the \
                 user or transfer their files to another, and then export again",
                link.creator
            );
            (FindingKind::LeftBehind, cause)
        }
        Some(403 | 422) => (FindingKind::Failed, Failure::from(error).line()),
        _ => return pass.fail(path, error),
    };
    let result = match is_open && is_refused {
        true => "still works with its earlier password and end date, as its change was refused",
        false => "was not imported",
    };
    pass.report(kind, path, format!("the public link {} {result}: {cause}", link.id));
    Ok(())
}
