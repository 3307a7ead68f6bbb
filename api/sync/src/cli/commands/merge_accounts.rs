//! Merges two accounts of one person.

use crate::cli::commands::offboard::{
    confirm, describe_belonging, describe_skipped, require_user, summarize,
};
use crate::cli::commands::{Cli, jobs};
use crate::cli::offboard_args::MergeArguments;
use crate::cli::output::size;
use crate::cli::principal::Principal;
use crate::failure::{Exit, Failure};

pub(crate) async fn run(cli: &Cli, arguments: MergeArguments) -> Result<(), Failure> {
    let client = cli.client()?;
    let ending = require_user(Principal::find_with_leavers(&client, &arguments.user).await?)?;
    let remaining = require_user(Principal::find(&client, &arguments.into).await?)?;
    let preview = client.preview_offboarding(&ending.id, &remaining.id).await?;
    let (files, used, links) = (preview.files, size(preview.used_bytes), preview.links);
    let mut lines = vec![
        format!("{} ends, {} remains", ending.shown(), remaining.shown()),
        format!(
            "to hand over: shares {}, files {files} ({used}), links {links}",
            preview.shares.len()
        ),
        "to hand over too: groups, memberships, permissions, favorites and the user name"
            .to_owned(),
    ];
    lines.extend(preview.belongings.iter().map(|it| {
        describe_belonging(
            &api_types::v1::belongings::Belonging { is_transferable: false, ..it.clone() },
            false,
        )
    }));
    if preview.excess_bytes > 0 {
        lines.push(format!(
            "warning: the account will be {} over quota",
            size(preview.excess_bytes)
        ));
    }
    if arguments.dry_run {
        return cli.output.show(&preview, || lines);
    } else if !arguments.yes {
        let refusal = Failure::usage("a merge cannot be undone")
            .hint("preview it with --dry-run, then confirm with --yes");
        confirm(cli, &lines, refusal)?;
    }
    if let Some(job) = client.merge_accounts(&ending.id, &remaining.id).await?.job {
        jobs::wait(cli, &client, job).await?;
    }
    let result = client.offboarding(&ending.id).await?;
    let mut lines = summarize(ending.shown(), &result);
    for one in &result.skipped {
        lines.push(Box::pin(describe_skipped(&client, &one.resource_id, &one.reason)).await);
    }
    cli.output.show(&result, || lines)?;
    match result.counts.skipped {
        0 => Ok(()),
        left => Err(Failure::new(Exit::Failed, format!("items that were not handed over: {left}"))
            .hint("give the remaining account access to them, and run this command again")),
    }
}
