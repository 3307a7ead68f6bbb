//! Welcome links and the import of users, for the REST API and the node's socket.

mod columns;
pub mod file;

use std::collections::BTreeSet;

use api_http::error::ApiError;
use api_ops::Authority;
use api_ops::accounts::{Delivery, welcome_path};
use api_ops::meta::command::account::{AccountChange, RowChange, WelcomeOutcome};
use api_ops::meta::query::account_code::LinkKey;
use api_ops::meta::table::account_code::{AccountKey, LINK_LIFETIME};
use api_types::Time;
use api_types::v1::accounts::{
    ImportRowResult, ImportRowWelcome, ImportedRow, UserImport, UserImportQuery, UserImportReport,
    Welcome, WelcomeDelivery,
};
use api_types::v1::error::ErrorCode;
use bytes::Bytes;
use node_base::TenantId;

use self::file::{FileRow, RowContent};
use crate::state::ApiState;

fn link_url(base: &str, key: LinkKey) -> String {
    format!("{base}{}", welcome_path(&key.text(), None))
}

pub(crate) fn link_expiry(state: &ApiState) -> Time {
    Time(state.world.wall().after(LINK_LIFETIME))
}

/// Returns how a link is delivered, or why the wanted way does not work on this server.
pub(crate) async fn delivery(
    state: &ApiState,
    wanted: Option<WelcomeDelivery>,
) -> Result<Delivery, ApiError> {
    let absent = |message: &str| Err(ApiError::new(ErrorCode::NotConfigured, message));
    if state.identity.own().is_none() {
        return absent(
            "This server stores no passwords, so users need no welcome link. They sign in at the \
             identity provider.",
        );
    }
    match (wanted, state.ops.accounts().can_mail().await?) {
        (Some(WelcomeDelivery::Link), _) | (None, false) => Ok(Delivery::PassOn),
        (Some(WelcomeDelivery::Mail) | None, true) => Ok(Delivery::Mail),
        (Some(WelcomeDelivery::Mail), false) => {
            absent("This server cannot send welcome mail. Choose links to pass on instead.")
        }
    }
}

pub(crate) async fn welcome(
    state: &ApiState,
    authority: Authority<'_>,
    account: AccountKey,
    delivery: Delivery,
) -> Result<Welcome, ApiError> {
    let base = state.link_base().await?;
    let key = state.ops.accounts().welcome(authority, account, delivery).await?;
    Ok(Welcome {
        user_id: account.1.to_string(),
        delivery: key.map_or(WelcomeDelivery::Mail, |_| WelcomeDelivery::Link),
        url: key.map(|key| link_url(&base, key)),
        expires_at: link_expiry(state),
    })
}

pub(crate) async fn import(
    state: &ApiState,
    importer: (Authority<'_>, TenantId),
    (content, encoding): (Bytes, Option<String>),
    UserImportQuery { dry_run, welcome }: UserImportQuery,
) -> Result<UserImportReport, ApiError> {
    let delivery = match welcome {
        Some(wanted) => Some(delivery(state, Some(wanted)).await?),
        None => None,
    };
    let file = state.world.blocking(move || file::parse(&content, encoding.as_deref())).await;
    let file = file.map_err(|message| ApiError::new(ErrorCode::Validation, message))?;
    let rows = file.rows.iter().filter_map(|row| match &row.content {
        RowContent::Import(row) => Some(row.clone()),
        RowContent::Merged(_) | RowContent::Skipped(_) | RowContent::Invalid(_) => None,
    });
    let rows = rows.collect();
    let base = state.link_base().await?;
    let outcomes = Box::pin(state.ops.accounts().import_users(importer, rows, delivery, dry_run));
    let mut outcomes = outcomes.await?.into_iter();
    let ignored_columns = file.ignored_columns;
    let mut report = UserImport { dry_run, ignored_columns, ..UserImport::default() };
    let mut new_groups = BTreeSet::new();
    for source in &file.rows {
        let mut row = unchanged(source);
        if matches!(source.content, RowContent::Import(_))
            && let Some((outcome, key)) = outcomes.next()
        {
            match outcome {
                Ok(mut change) => {
                    // A dry run finds a group missing in every row that names it.
                    change.groups_created.retain(|name| new_groups.insert(name.to_lowercase()));
                    report.groups_created.extend(change.groups_created.clone());
                    describe(&mut row, change, delivery);
                    row.url = key.map(|key| link_url(&base, key));
                }
                Err(refusal) => {
                    (row.result, row.makes_administrator) = (ImportRowResult::Failed, false);
                    row.message = Some(refusal.to_string());
                }
            }
        }
        count(&mut report, row);
    }
    Ok(with_encoding(report, file.assumed_encoding))
}

fn with_encoding(import: UserImport, assumed: Option<&str>) -> UserImportReport {
    let mut report = UserImportReport::default();
    report.import = import;
    report.assumed_encoding = assumed.map(str::to_owned);
    report.warning = assumed.map(|name| {
        format!(
            "The file is not Unicode, so its encoding was guessed: {name}. Check the names. If one \
             is wrong, save the file as UTF-8, or name its encoding, as in `--encoding \
             windows-1252` or the parameter `encoding=windows-1252`."
        )
    });
    report
}

fn unchanged(source: &FileRow) -> ImportedRow {
    let (result, row, message) = match &source.content {
        RowContent::Import(row) => (ImportRowResult::Unchanged, Some(row), None),
        RowContent::Merged(line) => {
            (ImportRowResult::Merged, None, Some(format!("read together with line {line}")))
        }
        RowContent::Skipped(reason) => (ImportRowResult::Skipped, None, Some(reason.clone())),
        RowContent::Invalid(reason) => (ImportRowResult::Failed, None, Some(reason.clone())),
    };
    ImportedRow {
        line: source.line,
        result,
        email: source.email.clone(),
        name: row.and_then(|row| row.name.clone()),
        user_id: None,
        makes_administrator: row.is_some_and(|row| row.is_administrator),
        groups: Vec::new(),
        welcome: None,
        url: None,
        message,
    }
}

fn describe(row: &mut ImportedRow, change: RowChange, delivery: Option<Delivery>) {
    row.user_id = change.user.map(|user| user.to_string());
    row.groups = if row.email.is_some() { change.groups_joined } else { change.groups_created };
    row.makes_administrator &= !matches!(
        change.account,
        AccountChange::Unchanged | AccountChange::Updated { role: false, .. }
    );
    row.result = match change.account {
        AccountChange::Unchanged if row.groups.is_empty() => ImportRowResult::Unchanged,
        AccountChange::Unchanged if row.email.is_none() => ImportRowResult::Created,
        AccountChange::Unchanged | AccountChange::Updated { .. } => ImportRowResult::Updated,
        AccountChange::Created => ImportRowResult::Created,
        AccountChange::Converted => ImportRowResult::Converted,
    };
    row.welcome = match change.welcome {
        WelcomeOutcome::NotNeeded => None,
        WelcomeOutcome::Deferred => Some(ImportRowWelcome::Deferred),
        WelcomeOutcome::Issued if delivery == Some(Delivery::Mail) => Some(ImportRowWelcome::Mail),
        WelcomeOutcome::Issued => Some(ImportRowWelcome::Link),
    };
}

fn count(report: &mut UserImport, row: ImportedRow) {
    *match row.result {
        ImportRowResult::Created => &mut report.created,
        ImportRowResult::Converted | ImportRowResult::Updated => &mut report.updated,
        ImportRowResult::Unchanged => &mut report.unchanged,
        ImportRowResult::Merged | ImportRowResult::Skipped => &mut report.skipped,
        ImportRowResult::Failed => &mut report.failed,
    } += 1;
    match row.welcome {
        Some(ImportRowWelcome::Mail | ImportRowWelcome::Link) => report.welcomed += 1,
        Some(ImportRowWelcome::Deferred) => report.deferred += 1,
        None => {}
    }
    report.rows.push(row);
}
