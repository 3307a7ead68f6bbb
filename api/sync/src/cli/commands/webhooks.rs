//! Manages webhooks and SIEM sinks.

use std::path::Path;

use api_client::Client;
use api_types::v1::PageQuery;
use api_types::v1::webhooks::{
    CreateWebhook, RetryWebhook, SetAsideAction, Webhook, WebhookSecret, WebhookStatus, WebhookType,
};

use crate::cli::audit_args::{NewWebhook, ProtocolArgument, SetAsideSelection, WebhookCommand};
use crate::cli::commands::Cli;
use crate::cli::table::Table;
use crate::failure::{Exit, Failure};

pub(crate) async fn run(cli: &Cli, command: WebhookCommand) -> Result<(), Failure> {
    let client = cli.client()?;
    match command {
        WebhookCommand::List => list(cli, &client).await,
        WebhookCommand::Add(new) => add(cli, &client, *new).await,
        WebhookCommand::Remove { id } => {
            client.delete_webhook(&id).await?;
            let deleted = serde_json::json!({"id": id, "deleted": true});
            cli.output.show(&deleted, || vec![format!("deleted webhook {id}")])
        }
        WebhookCommand::Test { id } => {
            let delivery = client.test_webhook(&id).await?;
            let line = format!("delivered in {} ms", delivery.duration_ms);
            cli.output
                .show(&delivery, || Vec::from_iter(delivery.error.is_none().then_some(line)))?;
            let failed = |error| Failure::new(Exit::Failed, format!("not delivered: {error}"));
            delivery.error.map_or(Ok(()), |error| Err(failed(error)))
        }
        WebhookCommand::Log { id, set_aside } => log(cli, &client, &id, set_aside).await,
        WebhookCommand::Retry { id, from } => {
            let retry = RetryWebhook { from_number: from, ..RetryWebhook::default() };
            let webhook = client.retry_webhook(&id, retry).await?;
            cli.output.show(&webhook, || vec![format!("retrying; see: scaidrive webhook log {id}")])
        }
        WebhookCommand::Resend(it) => resolve(cli, &client, it, SetAsideAction::Resend).await,
        WebhookCommand::Dismiss(it) => resolve(cli, &client, it, SetAsideAction::Dismiss).await,
    }
}

async fn resolve(
    cli: &Cli,
    client: &Client,
    SetAsideSelection { id, event }: SetAsideSelection,
    action: SetAsideAction,
) -> Result<(), Failure> {
    let request = RetryWebhook { from_number: None, set_aside: Some(action), event_number: event };
    let webhook = client.retry_webhook(&id, request).await?;
    let line = match action {
        SetAsideAction::Resend if webhook.set_aside == 0 => "no event is set aside".to_owned(),
        SetAsideAction::Resend => format!("resending; see: scaidrive webhook log {id}"),
        SetAsideAction::Dismiss => format!("events still set aside: {}", webhook.set_aside),
    };
    cli.output.show(&webhook, || vec![line])
}

/// Returns the name that the API gives a variant.
pub(super) fn variant_name(value: impl serde::Serialize) -> String {
    serde_json::json!(value).as_str().unwrap_or_default().to_owned()
}

#[expect(clippy::disallowed_methods, reason = "the user names a file of this machine")]
fn read_text(path: &Path) -> Result<String, Failure> {
    let text = std::fs::read_to_string(path).map_err(|e| Failure::file("reading", path, &e))?;
    Ok(text.trim_start_matches('\u{FEFF}').trim().to_owned())
}

async fn add(cli: &Cli, client: &Client, new: NewWebhook) -> Result<(), Failure> {
    let kind = match new.kind {
        ProtocolArgument::Webhook => WebhookType::Webhook,
        ProtocolArgument::Https => WebhookType::Https,
        ProtocolArgument::SplunkHec => WebhookType::SplunkHec,
        ProtocolArgument::Elastic => WebhookType::Elastic,
        ProtocolArgument::Syslog => WebhookType::Syslog,
    };
    if kind == WebhookType::Webhook && new.secret_file.is_none() {
        return Err(Failure::usage(
            "a webhook needs --secret-file, the key that signs its requests",
        )
        .hint("create one with: openssl rand -hex 32 > key.txt"));
    }
    let request = CreateWebhook {
        url: new.url,
        kind: Some(kind),
        name: new.name,
        secret: new.secret_file.as_deref().map(read_text).transpose()?.map(WebhookSecret),
        events: Some(new.events),
        ca_certificate: new.trust.as_deref().map(read_text).transpose()?,
        enabled: None,
    };
    let webhook = client.create_webhook(&request).await?;
    warn_of_unknown_events(cli, &webhook);
    cli.output.show(&webhook, || vec![webhook.id.clone()])
}

fn warn_of_unknown_events(cli: &Cli, webhook: &Webhook) {
    let id = &webhook.id;
    for pattern in &webhook.unknown_events {
        cli.output.message(&format!(
            "warning: no action matches {pattern}, so {id} gets no such event; see \"Audit \
             actions\" in the manual"
        ));
    }
}

async fn list(cli: &Cli, client: &Client) -> Result<(), Failure> {
    let webhooks = client.webhooks().await?;
    if cli.output.json {
        return webhooks.iter().try_for_each(|webhook| cli.output.document(webhook));
    }
    let mut table =
        Table::new(&["ID", "NAME", "TYPE", "STATUS", "EVENTS", "SET ASIDE", "ERROR", "WAITING"]);
    for webhook in &webhooks {
        warn_of_unknown_events(cli, webhook);
        let waiting = describe_waiting(webhook);
        let (id, name, kind) = (&webhook.id, &webhook.name, variant_name(webhook.kind));
        let status =
            if webhook.paused { "paused".to_owned() } else { variant_name(webhook.status) };
        let (events, error) = (webhook.events.join(","), webhook.last_error.as_deref());
        let set_aside = match webhook.unlisted_from_number {
            Some(from) => format!("{}, and more from number {from}", webhook.set_aside),
            None => webhook.set_aside.to_string(),
        };
        let error = error.unwrap_or("-");
        table.row(&[id, name, &kind, &status, &events, &set_aside, error, &waiting]);
    }
    cli.output.table(&table, "No webhooks. Add one: scaidrive webhook add URL")
}

fn describe_waiting(webhook: &Webhook) -> String {
    let mut parts: Vec<_> =
        webhook.deferred.iter().map(|it| format!("{} {}", it.events, it.action)).collect();
    if webhook.retrying > 0 {
        parts.push(format!("{} to retry", webhook.retrying));
    }
    if webhook.backlog > 0 && webhook.status != WebhookStatus::Active {
        parts.push(format!("up to {} new", webhook.backlog));
    }
    if parts.is_empty() { "-".to_owned() } else { parts.join(", ") }
}

async fn log(cli: &Cli, client: &Client, id: &str, set_aside: bool) -> Result<(), Failure> {
    let (deliveries, if_empty) = if set_aside {
        (client.set_aside_events(id).await?, "No event is set aside.")
    } else {
        let page = PageQuery { limit: Some(100), offset: None };
        (client.webhook_deliveries(id, page).await?.deliveries, "Nothing has been sent yet.")
    };
    if cli.output.json {
        return deliveries.iter().try_for_each(|delivery| cli.output.document(delivery));
    }
    let mut table = Table::new(&["TIME", "NUMBER", "ACTION", "ATTEMPT", "STATUS", "ERROR"]);
    for delivery in &deliveries {
        table.row(&[
            &cli.output.time(delivery.attempted_at),
            &delivery.event_number.to_string(),
            &delivery.action,
            &delivery.attempt.to_string(),
            &variant_name(delivery.status),
            delivery.error.as_deref().unwrap_or("-"),
        ]);
    }
    cli.output.table(&table, if_empty)
}
