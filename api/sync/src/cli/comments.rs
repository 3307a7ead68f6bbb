//! `scaidrive comment`.

use api_client::Client;
use api_types::v1::comments::{Comment, CreateComment, UpdateComment, WrittenComment};
use clap::{Args, Subcommand};

use crate::cli::commands::Cli;
use crate::cli::output::{Output, sanitize};
use crate::cli::principal::Principal;
use crate::failure::Failure;
use crate::place::Place;

#[derive(Debug, Subcommand)]
pub(crate) enum CommentCommand {
    /// List the comments on a file, thread by thread
    #[command(after_help = "Example:\n  scaidrive comment list Team:/plan.odt")]
    List {
        /// The file
        #[arg(value_name = "SHARE:/PATH")]
        place: String,
    },
    /// Add a comment or a reply, and print its id
    #[command(after_help = "\
Examples:
  scaidrive comment add Team:/plan.odt \"@ann@example.com Is this final?\"
  scaidrive comment add Team:/plan.odt Yes --reply-to cmt_01MAJTHNB9BHY7F74PFE6EVBZH")]
    Add {
        /// The file
        #[arg(value_name = "SHARE:/PATH")]
        place: String,
        /// Plain text; @ADDRESS notifies a user who can read the file
        text: String,
        /// Reply in the thread of this comment
        #[arg(long, value_name = "ID")]
        reply_to: Option<String>,
    },
    /// Replace the text of your comment
    #[command(after_help = "\
Example:
  scaidrive comment edit Team:/plan.odt cmt_01MAJTHNB9BHY7F74PFE6EVBZH \"Is May final?\"")]
    Edit {
        #[command(flatten)]
        comment: CommentArguments,
        /// The new text
        text: String,
    },
    /// Delete your comment, or any comment on a file that you manage
    #[command(after_help = "\
Example:
  scaidrive comment delete Team:/plan.odt cmt_01MAJTHNB9BHY7F74PFE6EVBZH")]
    Delete(CommentArguments),
    /// Mark the thread of a comment as resolved
    #[command(after_help = "\
Example:
  scaidrive comment resolve Team:/plan.odt cmt_01MAJTHNB9BHY7F74PFE6EVBZH")]
    Resolve(CommentArguments),
    /// Reopen a resolved thread
    #[command(after_help = "\
Example:
  scaidrive comment reopen Team:/plan.odt cmt_01MAJTHNB9BHY7F74PFE6EVBZH")]
    Reopen(CommentArguments),
    /// Delete all comments of a user on all files (administrators)
    #[command(after_help = "Example:\n  scaidrive comment erase bob@example.com --yes")]
    Erase {
        /// The user's e-mail address or id; also of a deleted user
        user: String,
        /// Confirm the deletion, which cannot be undone
        #[arg(long)]
        yes: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct CommentArguments {
    /// The file
    #[arg(value_name = "SHARE:/PATH")]
    place: String,
    /// The comment's id, from `scaidrive comment list`
    id: String,
}

pub(crate) async fn run(cli: &Cli, command: CommentCommand) -> Result<(), Failure> {
    let (client, output) = (cli.client()?, cli.output);
    match command {
        CommentCommand::List { place } => {
            list(output, &client.comments(&file_id(&client, &place).await?).await?)
        }
        CommentCommand::Add { place, text, reply_to } => {
            let new = CreateComment { text, reply_to, mentions: Vec::new() };
            let written = client.add_comment(&file_id(&client, &place).await?, &new).await?;
            Box::pin(report(&client, output, &written)).await
        }
        CommentCommand::Edit { comment: CommentArguments { place, id }, text } => {
            let new = UpdateComment { text, mentions: Vec::new() };
            let written = client.edit_comment(&file_id(&client, &place).await?, &id, &new).await?;
            Box::pin(report(&client, output, &written)).await
        }
        CommentCommand::Delete(CommentArguments { place, id }) => {
            client.delete_comment(&file_id(&client, &place).await?, &id).await?;
            confirm(output, "deleted", &id)
        }
        CommentCommand::Resolve(CommentArguments { place, id }) => {
            client.resolve_thread(&file_id(&client, &place).await?, &id, true).await?;
            confirm(output, "resolved", &id)
        }
        CommentCommand::Reopen(CommentArguments { place, id }) => {
            client.resolve_thread(&file_id(&client, &place).await?, &id, false).await?;
            confirm(output, "reopened", &id)
        }
        CommentCommand::Erase { user, yes } => {
            let user = Box::pin(Principal::find_with_leavers(&client, &user)).await?;
            if !yes {
                let warning = format!("this permanently deletes all comments of {}", user.shown());
                return Err(Failure::usage(warning).hint("confirm with --yes"));
            }
            let erased = client.erase_comments(&user.id).await?;
            output.show(&erased, || vec![format!("comments deleted: {}", erased.deleted)])
        }
    }
}

async fn file_id(client: &Client, text: &str) -> Result<String, Failure> {
    let place = Box::pin(Place::read(client, text)).await?;
    Ok(Box::pin(place.find_file(client)).await?.id)
}

fn confirm(output: Output, verb: &str, id: &str) -> Result<(), Failure> {
    output.show(&serde_json::json!({ "id": id }), || vec![format!("{verb} {id}")])
}

async fn report(client: &Client, output: Output, written: &WrittenComment) -> Result<(), Failure> {
    // The comment is saved, so a failed look-up must not fail the command.
    let is_guest =
        !written.not_notified.is_empty() && client.me().await.is_ok_and(|me| me.is_guest);
    let reason = match is_guest {
        true => "they cannot see this thread, or do not appear on the file or in its comments",
        false => "they cannot see this thread, or that is not the full name of one person",
    };
    for who in &written.not_notified {
        output.message(&format!("warning: {who} was not mentioned; {reason}"));
    }
    output.show(written, || vec![written.comment.id.clone()])
}

fn list(output: Output, comments: &[Comment]) -> Result<(), Failure> {
    if output.json {
        return comments.iter().try_for_each(|comment| output.document(comment));
    }
    if comments.is_empty() {
        return output.terminal_line("No comments.");
    }
    for comment in comments {
        let indent = if comment.reply_to.is_some() { "    " } else { "" };
        let author = comment.author.as_ref().map_or("(deleted)", |user| user.display_name.as_str());
        let mut heading = format!("{}  {}  {author}", comment.id, output.time(comment.created_at));
        if comment.edited_at.is_some() {
            heading.push_str("  (edited)");
        }
        if let Some(user) = &comment.resolved_by {
            heading.push_str(&format!("  (resolved by {})", user.display_name));
        }
        output.line(&format!("{indent}{heading}"))?;
        // The bar keeps a text from passing for another comment's heading.
        for line in comment.text.lines() {
            output.line(&format!("{indent}| {}", sanitize(&line.replace('\t', "    "))))?;
        }
    }
    Ok(())
}
