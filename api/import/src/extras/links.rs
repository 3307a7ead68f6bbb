//! Imports public links with their tokens and passwords. The journal knows a link by the digest of
//! its token, and holds neither secret.
//!
//! A link that cannot follow a change is closed, because the change may have taken access away. It
//! opens again with the first request that the server accepts.

use api_sync_engine::Failure;
use api_types::Time;
use api_types::v1::ResourceType;
use api_types::v1::import::{ImportLink, ImportStatus};
use api_types::v1::links::LinkType;
use node_base::{ShareId, Timestamp, UserId};

use super::{Ledger, Row, is_gone, resource};
use crate::findings::FindingKind;
use crate::manifest::{Link, LinkKind, Record};
use crate::pass::Pass;
use crate::{people, tree};

pub(super) const TABLE: &str = "extras.links";

fn ledger(pass: &Pass) -> Ledger<'_> {
    Ledger { pass, table: TABLE, total: "links" }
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
        let is_imported = ledger.get(&key)?.is_some_and(|it| it.stamp.is_some());
        // The main phase repeats a request that fails here, and reports it. By then a new creator
        // may have the item.
        if is_first && pass.is_operator && is_imported && send(ledger, &key, &link).await?.is_err()
        {
            close(ledger, &key, &link).await?;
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
    pass.commit().await?;
    for link in links(pass)? {
        let (key, link) = link?;
        if pass.scratch.get::<bool>(SENT, &key)?.is_some() {
            let detail = format!("the link {} has the token of an earlier link", link.id);
            pass.report(FindingKind::LeftBehind, pass.path(&link.item), detail);
            continue;
        }
        pass.scratch.put(SENT, &key, &true)?;
        if let Err(unsent) = send(ledger, &key, &link).await? {
            let earlier = close(ledger, &key, &link).await?;
            report_unsent(ledger, &link, earlier, unsent)?;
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
        Ok(result) => ledger.settle(key, row, result, "a public link").await.map(Ok),
        Err(error) if error.is_transient() => Err(error.into()),
        Err(error) => Ok(Err(Unsent::Refused(error))),
    }
}

/// What has become of the link that an earlier pass imported.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Earlier {
    Absent,
    Closed,
    /// It was changed or revoked in ScaiDrive.
    Kept,
}

/// A failure ends the pass, so that no new content arrives behind the link.
async fn close(ledger: Ledger<'_>, key: &str, link: &Link) -> Result<Earlier, Failure> {
    let pass = ledger.pass;
    let row = ledger.get(key)?.filter(|row| row.stamp.is_some() && !pass.options.dry_run);
    let Some(row) = row else { return Ok(Earlier::Absent) };
    // The server reads neither id, and the link's item or creator may have none.
    let resource = (ResourceType::Share, ShareId::from(0).to_string());
    let creator = UserId::from(0).to_string();
    let mut request = ImportLink::new(link.token.clone(), resource, creator, LinkType::View);
    request.expires_at = Some(Time(Timestamp::from_millis(0)));
    request.replaces.clone_from(&row.stamp);
    // The link must also open again if the source returns to the terms that were sent last.
    pass.journal.put(ledger.table, key, &Row { request: None, ..row })?;
    pass.commit().await?;
    let status = pass.engine.client.import_link(&request).await?.status;
    Ok(if status == ImportStatus::Kept { Earlier::Kept } else { Earlier::Closed })
}

fn report_unsent(
    ledger: Ledger<'_>,
    link: &Link,
    earlier: Earlier,
    unsent: Unsent,
) -> Result<(), Failure> {
    let (pass, path) = (ledger.pass, ledger.pass.path(&link.item));
    let (kind, cause) = match unsent {
        Unsent::Unplaced if earlier == Earlier::Closed => {
            (FindingKind::Failed, "its item or its creator was not imported".to_owned())
        }
        Unsent::Unplaced => {
            ledger.report_unplaced(&link.item, "a public link");
            return Ok(());
        }
        Unsent::Refused(error) => match error.status() {
            _ if is_gone(&error) => {
                (FindingKind::LeftBehind, "its item was deleted here".to_owned())
            }
            Some(409) => (FindingKind::Failed, "a link to another item has its token".to_owned()),
            Some(422) if error.to_string().contains("not allowed to share") => {
                let cause = format!(
                    "its creator {} is disabled or may not share the item. At the source, enable \
                     the user or transfer their files to another, and then export again",
                    link.creator
                );
                (FindingKind::LeftBehind, cause)
            }
            Some(403 | 422) => (FindingKind::Failed, Failure::from(error).line()),
            _ if earlier == Earlier::Absent => return pass.fail(path, error),
            _ => (FindingKind::Failed, Failure::from(error).line()),
        },
    };
    let (kind, result) = match earlier {
        Earlier::Absent => (kind, "was not imported"),
        Earlier::Closed => (FindingKind::Failed, "is closed until a pass can carry its change"),
        Earlier::Kept => (kind, "stays as it was changed in ScaiDrive, and its change was refused"),
    };
    pass.report(kind, path, format!("the public link {} {result}: {cause}", link.id));
    Ok(())
}
