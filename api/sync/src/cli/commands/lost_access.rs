//! Reports the grants and links that a restore did not bring back.

use api_client::Client;

use crate::cli::commands::Cli;

/// `id` names a restore's job, or an item that was restored from the trash.
pub(super) async fn report(cli: &Cli, client: &Client, id: &str) {
    let list = match client.lost_access(id).await {
        Ok(list) if list.total > 0 => list,
        // A caller who does not administer the share restores all access.
        Err(error) if !matches!(error.status(), Some(403 | 404)) => {
            return cli.output.message(&format!("cannot check for lost access: {error}"));
        }
        _ => return,
    };
    cli.output.message(&format!("grants and links that were not restored: {}", list.total));
    for lost in &list.items {
        let name = lost.holder_name.as_ref().or(lost.holder_id.as_ref());
        let holder = match (lost.holder_type.as_str(), name) {
            ("others", _) => "everyone but you".to_owned(),
            (kind, Some(name)) => format!("{kind} {name}"),
            (kind, None) => kind.replace('_', " "),
        };
        let item = lost.path.as_ref().unwrap_or(&lost.resource_id);
        cli.output.message(&format!("  {item}: {holder}"));
    }
    if let more @ 1.. = list.total.saturating_sub(list.items.len() as u64) {
        cli.output.message(&format!("  and {more} more"));
    }
}
