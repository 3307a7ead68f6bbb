//! Restores a folder or share to a point in time.

use api_types::Time;
use api_types::v1::restores::{RestoreCounts, RestorePoint, RestorePreview};

use crate::cli::commands::holds::find_scope;
use crate::cli::commands::webhooks::variant_name;
use crate::cli::commands::{Cli, jobs, lost_access};
use crate::cli::compliance_args::RewindArguments;
use crate::cli::source_warning::warn_about_contents;
use crate::failure::{Exit, Failure};
use crate::place::is_place;

const LEFT_HINT: &str = "they are no longer kept, locked, not writable or in a restricted folder; \
                         find such folders with scaidrive sharing list SHARE --all, take access \
                         with scaidrive acl set ID YOUR_EMAIL all, and rewind again";

pub(crate) async fn run(cli: &Cli, arguments: RewindArguments) -> Result<(), Failure> {
    let client = cli.client()?;
    let restore = match (arguments.undo, arguments.place, arguments.to) {
        (Some(job), _, _) => client.undo_restore(&job).await?,
        (None, Some(place), Some(at)) if is_place(&place) => {
            let (_, resource_id) = Box::pin(find_scope(&client, &place)).await?;
            warn_about_contents(cli.output, &client, (&resource_id, &place)).await?;
            let point = RestorePoint { resource_id, at: Time(at) };
            if arguments.dry_run {
                let preview = client.preview_restore(&point).await?;
                return cli.output.show(&preview, || describe(&preview));
            }
            client.start_restore(&point).await?
        }
        _ => return Err(Failure::usage("name a folder as SHARE:/PATH, or a share as SHARE:")),
    };
    let undo = format!("to undo it: scaidrive rewind --undo {}", restore.id);
    let outcome = jobs::wait(cli, &client, restore.job).await;
    // A job that fails keeps what it has done.
    Box::pin(lost_access::report(cli, &client, &restore.id)).await;
    outcome?;
    let restore = client.restore_status(&restore.id).await?;
    cli.output.show(&restore, || vec![summary(restore.counts), undo])?;
    match restore.counts.unavailable + restore.counts.skipped {
        0 => Ok(()),
        left => {
            Err(Failure::new(Exit::Failed, format!("items that could not be restored: {left}"))
                .hint(LEFT_HINT))
        }
    }
}

fn summary(counts: RestoreCounts) -> String {
    let RestoreCounts { reverted, moved, undeleted, trashed, unavailable, skipped } = counts;
    format!(
        "{reverted} reverted, {moved} moved back, {undeleted} out of the trash, {trashed} into the \
         trash, {unavailable} unavailable, {skipped} skipped"
    )
}

fn describe(preview: &RestorePreview) -> Vec<String> {
    let mut lines = Vec::new();
    for change in &preview.sample {
        let actions: Vec<String> = change.actions.iter().map(|one| variant_name(*one)).collect();
        lines.push(format!("{:<16} {}", actions.join(","), change.path));
    }
    let bound = if preview.is_complete { "" } else { "at least " };
    lines.push(format!("dry run: {bound}{}", summary(preview.counts)));
    if preview.counts.skipped > 0 {
        lines.push(format!("some items would not be restored: {LEFT_HINT}"));
    }
    lines
}
