//! Manages retention policies.

use std::collections::BTreeSet;

use api_client::Client;
use api_types::v1::compliance::{
    CreateRetentionPolicy, RetentionAction, RetentionPreview, RetentionTrigger, ScopeType,
};
use api_types::v1::connectors::ConnectorType;

use crate::cli::commands::holds::find_scope;
use crate::cli::commands::webhooks::variant_name;
use crate::cli::commands::{Cli, jobs};
use crate::cli::compliance_args::{ActionArgument, NewPolicy, RetentionCommand};
use crate::cli::output::size;
use crate::cli::source_warning::warn_about_contents;
use crate::cli::table::Table;
use crate::failure::Failure;

pub(crate) async fn run(cli: &Cli, command: RetentionCommand) -> Result<(), Failure> {
    let client = cli.client()?;
    match command {
        RetentionCommand::List => list(cli, &client).await,
        RetentionCommand::Add(new) => Box::pin(add(cli, &client, *new)).await,
        RetentionCommand::Remove { id } => {
            client.delete_retention_policy(&id).await?;
            let deleted = serde_json::json!({"id": id, "deleted": true});
            cli.output.show(&deleted, || vec![format!("deleted retention policy {id}")])
        }
        RetentionCommand::Run => {
            let job = client.run_retention().await?;
            let job = jobs::wait(cli, &client, job).await?;
            cli.output.show(&job, || vec![format!("examined {} files", job.progress.done)])
        }
    }
}

async fn list(cli: &Cli, client: &Client) -> Result<(), Failure> {
    let policies = client.retention_policies().await?;
    if cli.output.json {
        return policies.iter().try_for_each(|policy| cli.output.document(policy));
    }
    let mut table = Table::new(&["ID", "NAME", "SCOPE", "FROM", "KEEP DAYS", "ACTION"]);
    for policy in &policies {
        let scope = match policy.scope_type {
            ScopeType::Tenant => "the tenant".to_owned(),
            _ => policy.scope_names.join(", "),
        };
        let action = match policy.retention_days {
            Some(days) => format!("{} after {days} days", variant_name(policy.action)),
            None => "-".to_owned(),
        };
        let (trigger, days) = (variant_name(policy.trigger), policy.minimum_days.to_string());
        table.row(&[&policy.id, &policy.name, &scope, &trigger, &days, &action]);
    }
    cli.output.table(&table, "No retention policies.")
}

fn describe(preview: &RetentionPreview, policy: &CreateRetentionPolicy) -> Vec<String> {
    let RetentionPreview { files, due, held, kept_longer, .. } = preview;
    if policy.retention_days.is_none() {
        let days = policy.minimum_days;
        return vec![format!("would keep {files} files for at least {days} days, with no action")];
    }
    let mut lines: Vec<String> = preview.sample.iter().map(|file| file.path.clone()).collect();
    let (action, bytes) = (variant_name(policy.action), size(preview.due_bytes));
    lines.push(format!("would {action} {due} of {files} files now ({bytes})"));
    lines.push(format!("spared: {held} under a legal hold, {kept_longer} by a longer policy"));
    lines.extend(preview.confirmation.iter().map(|code| format!("confirmation code: {code}")));
    lines
}

/// Warns if the policy's deletions can reach a connector's source, now or later.
async fn warn_about_sources(
    cli: &Cli,
    client: &Client,
    policy: &CreateRetentionPolicy,
) -> Result<(), Failure> {
    let (mut ids, mut shown) = (BTreeSet::new(), "the scope");
    if matches!(policy.scope_type, ScopeType::Share | ScopeType::Folder | ScopeType::File) {
        ids.extend(policy.scope_ids.iter().cloned());
    } else {
        shown = "the tenant";
        for kind in [ConnectorType::Smb, ConnectorType::Sharepoint] {
            let connectors = client.connectors(kind).await?;
            ids.extend(connectors.into_iter().map(|connector| connector.target_share_id));
        }
    }
    for id in &ids {
        warn_about_contents(cli.output, client, (id.as_str(), shown)).await?;
    }
    Ok(())
}

async fn add(cli: &Cli, client: &Client, new: NewPolicy) -> Result<(), Failure> {
    let (mut scope_type, mut scope_ids) = (ScopeType::Tenant, Vec::new());
    for text in &new.scopes {
        let (kind, id) = Box::pin(find_scope(client, text)).await?;
        if !scope_ids.is_empty() && kind != scope_type {
            let failure = Failure::usage("the scopes of a policy must be of one kind");
            return Err(failure.hint(format!("add another policy for {text}")));
        }
        scope_type = kind;
        scope_ids.push(id);
    }
    let policy = CreateRetentionPolicy {
        name: new.name,
        description: None,
        scope_type: if new.tenant { ScopeType::Tenant } else { scope_type },
        scope_ids,
        trigger: match new.from_creation {
            true => RetentionTrigger::Creation,
            false => RetentionTrigger::Modification,
        },
        minimum_days: new.keep_days.unwrap_or(0),
        retention_days: new.after_days,
        action: match new.action {
            None | Some(ActionArgument::Delete) => RetentionAction::Delete,
            Some(ActionArgument::Archive) => RetentionAction::Archive,
            Some(ActionArgument::Quarantine) => RetentionAction::Quarantine,
        },
        confirmation: new.confirm,
    };
    let preview = client.preview_retention_policy(&policy).await?;
    if policy.action == RetentionAction::Delete && policy.retention_days.is_some() {
        Box::pin(warn_about_sources(cli, client, &policy)).await?;
    }
    let missing =
        preview.confirmation.as_ref().filter(|code| policy.confirmation.as_ref() != Some(*code));
    if new.dry_run || missing.is_some() {
        cli.output.show(&preview, || describe(&preview, &policy))?;
        return missing.filter(|_| !new.dry_run).map_or(Ok(()), |code| {
            let failure = Failure::usage("the policy was not added, because it needs confirmation");
            Err(failure.hint(format!("repeat the command with --confirm {code}")))
        });
    }
    let policy = client.create_retention_policy(&policy).await?;
    cli.output.show(&policy, || vec![policy.id.clone()])
}
