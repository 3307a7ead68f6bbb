//! Searches files, shows the state of the index, and turns on semantic search.

use api_client::Client;
use api_types::v1::ItemType;
use api_types::v1::error::ErrorCode;
use api_types::v1::search::{SearchHealth, SearchRequest, SemanticRequest};
use api_types::v1::shared_items::SharedItem;
use api_types::v1::sync::ChangesQuery;
use api_types::v1::users::MyShare;
use api_types::v1::vectorization::{CreateProvider, ProviderKind};

use crate::cli::commands::Cli;
use crate::cli::output::sanitize;
use crate::cli::search_args::SearchArguments;
use crate::cli::table::Table;
use crate::failure::{Exit, Failure};
use crate::place::Place;
use crate::remote::items;

const ENABLE_HINT: &str = "an administrator turns it on with: scaidrive search --enable-semantic";
/// How much of a passage a terminal shows.
const PASSAGE_CHARS_MAX: usize = 300;

/// One result, ready to print.
struct Row {
    id: String,
    share_id: String,
    path: String,
    page: Option<u32>,
    /// Runs of plain text, and whether each matches the query.
    excerpt: Vec<(String, bool)>,
}

pub(crate) async fn run(cli: &Cli, arguments: SearchArguments) -> Result<(), Failure> {
    let client = cli.client()?;
    if arguments.status {
        return status(cli, &client).await;
    }
    if arguments.enable_semantic {
        return enable_semantic(cli, &client).await;
    }
    let mut request = SearchRequest {
        query: Some(arguments.words.join(" ")),
        file_type: Some(arguments.types.join(",")).filter(|types| !types.is_empty()),
        modified_after: arguments.after,
        modified_before: arguments.before,
        size_min: arguments.min_size,
        size_max: arguments.max_size,
        limit: Some(arguments.limit),
        offset: arguments.offset,
        attributes: arguments.attributes,
        wait_ms: arguments.wait_seconds.map(|seconds| seconds * 1_000),
        ..SearchRequest::default()
    };
    if let Some(file) = &arguments.wait_for {
        let place = Place::read(&client, file).await?;
        request.wait_for_file = Some(Box::pin(place.find_file(&client)).await?.id);
    }
    if arguments.wait || (request.wait_ms.is_some() && request.wait_for_file.is_none()) {
        let latest = ChangesQuery { cursor: Some("latest".to_owned()), ..ChangesQuery::default() };
        request.wait_for_cursor = Some(client.changes(&latest).await?.cursor);
    }
    if let Some(place) = &arguments.place {
        let place = Place::read(&client, place).await?;
        let folder_id = place.find_folder(&client).await?;
        if place.start_item().is_some() {
            request.folder_id = Some(folder_id);
        } else {
            request.path_prefix = Some(format!("/{}", place.names.join("/")));
            request.share_id = Some(place.share.id);
        }
    }
    if arguments.semantic {
        search_passages(cli, &client, request).await
    } else {
        search_files(cli, &client, &request, arguments.hybrid).await
    }
}

async fn search_files(
    cli: &Cli,
    client: &Client,
    request: &SearchRequest,
    is_hybrid: bool,
) -> Result<(), Failure> {
    let found = if is_hybrid {
        client.search_hybrid(request).await?
    } else {
        client.search(request).await?
    };
    if found.semantic == Some(false) && !found.query.is_empty() {
        cli.output.message("warning: semantic search is off or failing; ranking by keyword only");
    }
    warn_of_scans(cli, found.pending);
    if cli.output.json {
        return cli.output.document(&found);
    }
    if let Some(suggestion) = &found.suggestion {
        cli.output.message(&format!("Showing results for: {suggestion}"));
    }
    let shown = u64::from(request.offset.unwrap_or(0)) + found.results.len() as u64;
    let rows = found.results.into_iter().map(|hit| hit.result).map(|result| Row {
        id: result.id,
        share_id: result.share_id,
        path: result.path + if result.item_type == ItemType::Folder { "/" } else { "" },
        page: result.page,
        excerpt: match result.highlight {
            Some(html) => parse_highlight(&html),
            None => result.chunk_content.into_iter().map(|text| (shorten(&text), false)).collect(),
        },
    });
    print(cli, client, rows.collect()).await?;
    if found.has_more {
        cli.output.terminal_line(&format!(
            "\n{} matches. For more, add --offset {shown}.",
            found.total
        ))?;
    }
    Ok(())
}

async fn search_passages(
    cli: &Cli,
    client: &Client,
    request: SearchRequest,
) -> Result<(), Failure> {
    let types = request.file_type.iter().flat_map(|list| list.split(','));
    let request = SemanticRequest {
        file_types: types.map(str::to_owned).collect(),
        query: request.query,
        q: None,
        share_id: request.share_id,
        folder_id: request.folder_id,
        path_prefix: request.path_prefix,
        limit: request.limit,
        attributes: request.attributes,
        wait_for_file: request.wait_for_file,
        wait_for_cursor: request.wait_for_cursor,
        wait_ms: request.wait_ms,
    };
    let found = client.search_semantic(&request).await.map_err(|error| match error.code() {
        Some(ErrorCode::NotConfigured) => Failure::from(error).hint(ENABLE_HINT),
        _ => error.into(),
    })?;
    warn_of_scans(cli, found.pending);
    if cli.output.json {
        return cli.output.document(&found);
    }
    let rows = found.semantic_results.into_iter().map(|result| Row {
        id: result.file_id,
        share_id: result.share_id,
        path: result.path,
        page: result.page,
        excerpt: vec![(shorten(&result.chunk_content), false)],
    });
    print(cli, client, rows.collect()).await
}

fn warn_of_scans(cli: &Cli, pending: Option<u64>) {
    if let Some(count) = pending {
        let text = format!(
            "warning: the virus scanner or OCR has yet to read {count} of the files; search again \
             later"
        );
        cli.output.message(&text);
    }
}

fn shorten(passage: &str) -> String {
    let line = passage.split_whitespace().collect::<Vec<_>>().join(" ");
    match line.char_indices().nth(PASSAGE_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line,
    }
}

/// Splits escaped HTML whose only element is `mark`.
fn parse_highlight(html: &str) -> Vec<(String, bool)> {
    let entities = [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&amp;", "&")];
    let unescape = |text: &str| {
        entities.iter().fold(text.to_owned(), |text, (entity, plain)| text.replace(entity, plain))
    };
    let runs = html.split("<mark>").flat_map(|part| match part.split_once("</mark>") {
        Some((marked, rest)) => vec![(unescape(marked), true), (unescape(rest), false)],
        None => vec![(unescape(part), false)],
    });
    runs.collect()
}

/// Returns `SHARE:/PATH`, with the share's id if its name is unknown or ambiguous.
fn location(shares: &[MyShare], share_id: &str, path: &str) -> String {
    let is_unique = |name: &&str| shares.iter().filter(|share| share.name == *name).count() == 1;
    let name = shares.iter().find(|share| share.id == share_id).map(|share| share.name.as_str());
    format!("{}:{path}", name.filter(is_unique).unwrap_or(share_id))
}

/// Finds the shared item that contains an item, where several have the same path.
async fn place_by_ancestors(client: &Client, shared: &[SharedItem], id: &str) -> Option<String> {
    let item = client.item(id).await.ok()?;
    let above = items::readable_ancestors(client, &item).await.ok()?;
    let top = above.last().map_or(id, |folder| folder.id.as_str());
    let top = shared.iter().find(|it| it.item.id() == top)?;
    items::shared_place(std::slice::from_ref(top), items::share_id(&item), items::path(&item))
}

/// A terminal gets each excerpt below its path. A pipe gets path, page and excerpt, with tabs.
async fn print(cli: &Cli, client: &Client, rows: Vec<Row>) -> Result<(), Failure> {
    if rows.is_empty() {
        return cli.output.terminal_line("No matches.");
    }
    let shares = client.my_shares().await?.shares;
    let shared = client.shared_items().await?;
    let mut table = Table::new(&["PATH", "PAGE", "EXCERPT"]);
    for Row { id, share_id, path, page, excerpt } in rows {
        let mut place = items::shared_place(&shared, &share_id, &path);
        if place.is_none() && items::has_hidden_folder(&path) {
            place = Box::pin(place_by_ancestors(client, &shared, &id)).await;
        }
        let place = place.unwrap_or_else(|| location(&shares, &share_id, &path));
        if !cli.output.is_terminal() {
            let excerpt: String = excerpt.into_iter().map(|(text, _)| text).collect();
            table.row(&[&place, &page.map(|page| page.to_string()).unwrap_or_default(), &excerpt]);
            continue;
        }
        let page = page.map(|page| format!(", page {page}")).unwrap_or_default();
        cli.output.line(&format!("{place}{page}"))?;
        let styled = excerpt.iter().map(|(text, is_match)| match sanitize(text) {
            text if *is_match => console::style(text).bold().to_string(),
            text => text,
        });
        if !excerpt.is_empty() {
            cli.output.bytes(format!("    {}\n", styled.collect::<String>()).as_bytes())?;
        }
    }
    if table.is_empty() { Ok(()) } else { cli.output.table(&table, "") }
}

async fn status(cli: &Cli, client: &Client) -> Result<(), Failure> {
    let health = client.search_health().await?;
    let shares = client.my_shares().await?.shares;
    cli.output.show(&health, || {
        let SearchHealth { documents, keyword_pending, vectors, vector_pending, .. } = &health;
        let mut lines =
            vec![format!("Keyword search: {documents} items, {keyword_pending} pending")];
        lines.push(match &health.provider {
            Some(provider) => format!(
                "Semantic search: {vectors} passages, {vector_pending} files pending, provider {}",
                provider.name
            ),
            None => format!("Semantic search: off; {ENABLE_HINT}"),
        });
        let provider_error = health.provider.as_ref().and_then(|provider| provider.error.as_ref());
        lines.extend(provider_error.map(|error| format!("The provider is failing: {error}")));
        lines.extend(health.error.iter().map(|error| format!("Indexing is stalled: {error}")));
        if health.failed > 0 {
            lines.push(format!("Files whose content is not fully searchable: {}", health.failed));
        }
        for failure in &health.failures {
            let place = location(&shares, &failure.share_id, &failure.path);
            lines.push(format!("  {place}: {}", failure.reason));
        }
        lines
    })
}

async fn enable_semantic(cli: &Cli, client: &Client) -> Result<(), Failure> {
    let mut providers = client.embedding_providers().await?.providers.into_iter();
    let provider = match providers.find(|provider| provider.is_default) {
        Some(provider) => provider,
        None => {
            let local = CreateProvider::new("local", ProviderKind::Local);
            client.create_embedding_provider(&local).await?
        }
    };
    cli.output.terminal_line("Testing the model. The first use downloads it to the server.")?;
    let test = client.test_embedding_provider(&provider.id).await?;
    if let Some(error) = test.error {
        let message = format!("the embedding provider '{}' does not work: {error}", provider.name);
        return Err(
            Failure::new(Exit::Failed, message).hint("fix that, and run this command again")
        );
    }
    if client.search_health().await?.provider.is_none() {
        let message = "the provider works, but semantic search is turned off for this tenant";
        return Err(Failure::new(Exit::Failed, message)
            .hint("set vectorization_enabled to true in the tenant's settings"));
    }
    cli.output.show(&provider, || {
        vec![
            format!("Semantic search is on, with the provider '{}'.", provider.name),
            "Files are embedded in the background; see scaidrive search --status.".to_owned(),
        ]
    })
}

#[cfg(test)]
mod tests {
    use super::parse_highlight;

    #[test]
    fn a_highlight_becomes_plain_text() {
        let runs = parse_highlight("&lt;mark&gt;<mark>R&amp;D</mark> &amp;lt;");
        let expected = [("<mark>", false), ("R&D", true), (" &lt;", false)];
        assert_eq!(runs, expected.map(|(text, is_match)| (text.to_owned(), is_match)));
    }
}
