//! Users, groups and shares. New shares are closed, and new groups empty: `access` opens and fills
//! them in a safe order.

pub(crate) mod directory;
mod forecast;
pub(crate) mod groups;
pub(crate) mod guests;
pub(crate) mod shares;
mod successors;
mod users;

use api_client::{Call, CallError};
use api_sync_engine::Failure;
use api_types::v1::PageQuery;
use api_types::v1::admin::GroupList;
use node_base::limits::PAGE_MAX;
use serde::de::DeserializeOwned;

use crate::Pass;
use crate::findings::{Finding, FindingKind};
use crate::journal::journal_id;

pub(crate) use successors::Successors;
pub(crate) use users::{user_id, welcome};

/// The requests that are sent at once.
pub(crate) const CONCURRENCY: usize = 16;
/// The bytes of a name, with room for a suffix below the server's limit.
const LABEL_MAX: usize = 230;

pub(crate) async fn import(pass: &Pass) -> Result<(), Failure> {
    let existing = users::import(pass).await?;
    groups::import(pass).await?;
    shares::import(pass, &existing).await?;
    shares::lift_quotas(pass).await
}

/// Names a share or group that an import from a source of this name has created, unless the journal
/// of another source with that name accounts for it.
pub(crate) async fn find_earlier_import(pass: &Pass) -> Result<Option<String>, Failure> {
    let (journals, own) =
        (pass.engine.client.import_journals().await?, journal_id(&pass.header.source));
    if journals.iter().any(|it| it.name == pass.header.name && it.id != own) {
        return Ok(None);
    }
    let origin = Some(origin(pass));
    let shares = pass.engine.client.shares().await?;
    if let Some(share) = shares.iter().find(|share| share.description == origin) {
        return Ok(Some(format!("the share {}", share.name)));
    }
    let all = list(pass, &["admin", "groups"], |page: GroupList| (page.groups, page.total)).await?;
    let group = all.iter().find(|group| group.description == origin);
    Ok(group.map(|group| format!("the group {}", group.name)))
}

/// Fetches all rows of a list. `split` extracts a page's rows and the total.
async fn list<Page: DeserializeOwned, Row>(
    pass: &Pass,
    path: &[&str],
    split: impl Fn(Page) -> (Vec<Row>, u64),
) -> Result<Vec<Row>, CallError> {
    let mut all = Vec::new();
    loop {
        let page = PageQuery { limit: Some(PAGE_MAX), offset: u32::try_from(all.len()).ok() };
        let (rows, total) = split(pass.engine.client.ask(Call::get(path).query(&page)).await?);
        let is_past_end = rows.is_empty();
        all.extend(rows);
        if is_past_end || all.len() as u64 >= total {
            return Ok(all);
        }
    }
}

/// Returns the first of these texts that is not blank, as a name that the server accepts.
pub(crate) fn label(texts: &[&str]) -> String {
    let plain = |text: &&str| {
        let text = text.replace(char::is_control, " ");
        let fitting = text.trim().char_indices().take_while(|(at, _)| *at < LABEL_MAX);
        fitting.map(|(_, character)| character).collect::<String>().trim_end().to_owned()
    };
    texts.iter().map(plain).find(|text| !text.is_empty()).unwrap_or_else(|| "Unnamed".to_owned())
}

/// Returns the form in which the server compares addresses and names.
pub(crate) fn folded(text: &str) -> String {
    text.trim().to_lowercase()
}

/// Returns `name`, or else the first of "name (imported)", "name (imported 2)" and so on, that is
/// free.
fn free_name(name: &str, is_free: impl Fn(&str) -> bool) -> String {
    let numbered = |number| match number {
        0 => name.to_owned(),
        1 => format!("{name} (imported)"),
        _ => format!("{name} (imported {number})"),
    };
    (0..u32::MAX).map(numbered).find(|name| is_free(&folded(name))).unwrap_or_default()
}

/// Returns the description of the groups and shares that this import creates.
pub(crate) fn origin(pass: &Pass) -> String {
    format!("Imported from {}", label(&[&pass.header.name, &pass.header.source]))
}

/// Adds a finding about a user that concerns no item.
pub(crate) fn report_user(pass: &Pass, kind: FindingKind, user: &str, detail: impl Into<String>) {
    let user = Some(user.to_owned());
    pass.findings.add(Finding { kind, path: String::new(), user, detail: detail.into() });
}
