//! `scaidrived lost-files`: lists the files with a chunk that has too few shards left to rebuild.
//!
//! The exit code shows whether the list may be incomplete.

use api_types::v1::lost_files::{LostFile, LostFileList, LostFilesQuery};
use clap::Args;
use node_base::Duration;
use node_os::RealWorld;
use node_world::World;

use crate::cluster::runtime;
use crate::failure::{Exit, Failure};
use crate::output::{count, note, print_json, print_rows, size};
use crate::runtime::block_on;
use crate::socket::{AdminClient, query_string};

const PAGE: u32 = 1_000;
/// How long the command waits for a complete list, so that a short check causes no error.
const CHECK_WAIT: Duration = Duration::from_secs(5);
const CHECK_POLL: Duration = Duration::from_millis(250);

#[derive(Debug, Args)]
pub(crate) struct LostFilesArgs {
    /// List only this tenant's files (name or id)
    #[arg(long)]
    tenant: Option<String>,
    #[command(flatten)]
    admin: AdminClient,
}

pub(crate) fn run(LostFilesArgs { tenant, admin }: &LostFilesArgs) -> Result<(), Failure> {
    let runtime = runtime()?;
    let list = block_on(&runtime, async {
        fetch(&RealWorld::client(runtime.handle()), admin, tenant.clone(), CHECK_WAIT).await
    })?;
    let flags = admin.flags();
    if admin.json {
        print_json(&list)?;
    } else if list.files.is_empty() && !list.is_check_pending {
        note("No file is known to be lost.");
        if list.lost_chunks > 0 && tenant.is_none() {
            note(
                "The lost chunks belong to previews, search data, unfinished uploads or deleted \
                 files. Maintenance removes them.",
            );
        }
    } else if !list.files.is_empty() {
        print_table(&list.files)?;
        let versions = count(list.files.len() as u64, "file version");
        note(&format!(
            "{versions} cannot be read. Bring back missing nodes and drives, or run: scaidrived \
             backup repair{flags}"
        ));
    }
    if list.is_check_pending { Err(incomplete_list(admin)) } else { Ok(()) }
}

pub(crate) fn incomplete_list(admin: &AdminClient) -> Failure {
    let message = "the list of lost files is incomplete: content is still being checked, or a \
                   node or drive is unavailable";
    let hint = format!("see `scaidrived status{}`, then run this command again", admin.flags());
    Failure::new(Exit::Incomplete, message).hint(hint)
}

/// Returns all pages as one list, sorted by tenant, share, path and version. Waits up to `wait`
/// for the list to be complete.
pub(crate) async fn fetch(
    world: &World,
    admin: &AdminClient,
    tenant: Option<String>,
    wait: Duration,
) -> Result<LostFileList, Failure> {
    let mut query = LostFilesQuery { tenant, cursor: None, limit: Some(PAGE) };
    let mut list = read_page(admin, &query).await?;
    let end = world.now().after(wait);
    if list.is_check_pending && !wait.is_zero() && !admin.json {
        note("Waiting for the check of all content.");
    }
    while list.is_check_pending && world.now() < end {
        world.sleep(CHECK_POLL).await;
        list = read_page(admin, &query).await?;
    }
    while let Some(cursor) = list.next_cursor.take() {
        query.cursor = Some(cursor);
        let page = read_page(admin, &query).await?;
        list.files.extend(page.files);
        list.is_check_pending |= page.is_check_pending;
        list.next_cursor = page.next_cursor;
    }
    list.files.sort_by(|a, b| sort_key(a).cmp(&sort_key(b)));
    Ok(list)
}

async fn read_page(admin: &AdminClient, query: &LostFilesQuery) -> Result<LostFileList, Failure> {
    admin.get_async(&format!("/cluster/lost-files?{}", query_string(query)?)).await
}

fn sort_key(file: &LostFile) -> (&str, &str, &str, Option<u32>) {
    (&file.tenant_name, &file.share_name, &file.path, file.version)
}

pub(crate) fn print_table(files: &[LostFile]) -> Result<(), Failure> {
    let row = |file: &LostFile| {
        let state = match file.version {
            None => "conflict",
            Some(_) if file.is_trashed => "trash",
            Some(_) if file.is_current => "current",
            Some(_) => "old",
        };
        vec![
            file.tenant_name.clone(),
            file.share_name.clone(),
            file.path.clone(),
            file.version.map_or_else(|| "-".to_owned(), |number| number.to_string()),
            state.to_owned(),
            size(file.size),
        ]
    };
    let rows: Vec<Vec<String>> = files.iter().map(row).collect();
    print_rows(&["TENANT", "SHARE", "PATH", "VERSION", "STATE", "SIZE"], &rows)
}
