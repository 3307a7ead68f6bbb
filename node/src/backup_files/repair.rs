//! `scaidrived backup repair`: restores lost chunks, which have too few shards left to rebuild,
//! from any backup that holds them. The files keep their ids and versions.

use std::collections::BTreeSet;

use api_types::v1::jobs::{Job, JobStatus};
use api_types::v1::lost_files::LostFileList;
use clap::Args;
use node_assembly::FIRST_NODE;
use node_assembly::backup::Source;
use node_assembly::backup::partial::ChunkSource;
use node_assembly::socket::{LostBatch, endpoints};
use node_base::Duration;
use node_os::RealWorld;
use node_world::World;
use serde_json::json;

use super::{SourceArgs, node_failure, source_failure};
use crate::backup_restore::follow;
use crate::cluster::runtime;
use crate::failure::{Exit, Failure, warn};
use crate::lost_files;
use crate::output::{count, print_json, print_line, printable};
use crate::progress::Progress;
use crate::runtime::block_on;
use crate::socket::AdminClient;

/// How long a repair waits for a running check of all content, which may find more lost files.
const CHECK_WAIT: Duration = Duration::from_secs(30);
const CHECK_POLL: Duration = Duration::from_millis(500);

#[derive(Debug, Args)]
pub(crate) struct RepairArgs {
    #[command(flatten)]
    source: SourceArgs,
    #[command(flatten)]
    admin: AdminClient,
}

pub(super) fn run(args: &RepairArgs) -> Result<(), Failure> {
    let (admin, source, runtime) = (&args.admin, args.source.source()?, runtime()?);
    block_on(&runtime, async {
        let world = RealWorld::offline(runtime.handle(), FIRST_NODE);
        let before = Box::pin(lost_files::fetch(&world, admin, None, CHECK_WAIT)).await?;
        let chunks = match &source {
            Some(source) => {
                Box::pin(from_source(&world, admin, source, before.lost_chunks)).await?
            }
            None => Box::pin(from_schedule(&world, admin, before.lost_chunks)).await?,
        };
        let wait = if before.is_check_pending { Duration::ZERO } else { CHECK_WAIT };
        let after = Box::pin(lost_files::fetch(&world, admin, None, wait)).await?;
        if chunks > 0 {
            Box::pin(wait_for_status(&world, admin, after.lost_chunks)).await;
        }
        report(admin, chunks, &before, &after)
    })
}

/// Waits until `status` agrees with the repair. A node counts a chunk as lost until the remaining
/// shards of the replaced copy are deleted.
async fn wait_for_status(world: &World, admin: &AdminClient, lost_chunks: u64) {
    let started = world.now();
    while world.now().since(started) < CHECK_WAIT {
        let status = admin.call_async(endpoints::STATUS, &()).await;
        if status.map_or(0, |status| status.cluster.lost_chunks) <= lost_chunks {
            break;
        }
        world.sleep(CHECK_POLL).await;
    }
}

/// Runs the job in the cluster. Returns the number of repaired chunks.
async fn from_schedule(
    world: &World,
    admin: &AdminClient,
    lost_chunks: u64,
) -> Result<u64, Failure> {
    let job: Job = admin.post_async("/cluster/backups/repairs").await.map_err(node_failure)?;
    let id = job.id.clone();
    let poll = || admin.call_async(endpoints::GET_REPAIR, &id);
    let job = follow(world, ("repaired", lost_chunks), job, |job| job, poll).await?;
    match (job.status, job.error) {
        (JobStatus::Succeeded, _) => Ok(job.progress.done),
        (JobStatus::Failed, Some(error)) => Err(Failure::new(Exit::Failed, error.message)),
        _ => Err(Failure::new(Exit::Failed, "the repair was cancelled")),
    }
}

/// Reads the backups in this process, because the node may have no access to them.
async fn from_source(
    world: &World,
    admin: &AdminClient,
    source: &Source,
    lost_chunks: u64,
) -> Result<u64, Failure> {
    let backups = ChunkSource::open(world, source).await.map_err(source_failure)?;
    for entry in Box::pin(source.list(world)).await.map_err(source_failure)? {
        if let Err(error) = entry.summary {
            warn(&printable(&format!("cannot open backup {}: {error}", entry.number)));
        }
    }
    let mut progress = Progress::counting(world, "repaired", lost_chunks);
    let (mut batch, mut repaired) = (LostBatch::default(), 0);
    loop {
        batch = admin.call_async(endpoints::NEXT_LOST_CHUNKS, &batch).await?;
        let wanted = batch.keys();
        let Some(&(tenant, _)) = wanted.first() else { return Ok(repaired) };
        let found = backups.read(wanted).await.map_err(source_failure)?;
        let intact = (tenant, found.into_iter().flatten().collect());
        repaired += admin.call_async(endpoints::REPLACE_CHUNKS, &intact).await?;
        progress.show_of(repaired, lost_chunks.max(repaired));
    }
}

fn report(
    admin: &AdminClient,
    chunks: u64,
    before: &LostFileList,
    after: &LostFileList,
) -> Result<(), Failure> {
    let (flags, left) = (admin.flags(), after.files.len() as u64);
    let lost: BTreeSet<_> = after.files.iter().map(|it| &it.version_id).collect();
    let repaired = before.files.iter().filter(|it| !lost.contains(&it.version_id)).count() as u64;
    if admin.json {
        print_json(&json!({
            "repaired_files": repaired,
            "repaired_chunks": chunks,
            "lost_files": after.files,
            "is_check_pending": after.is_check_pending,
        }))?;
    } else if repaired + chunks + left == 0 && !after.is_check_pending {
        print_line("No file is known to be lost.")?;
        print_line(&format!("To check all content, run: scaidrived scrub{flags}"))?;
    } else {
        print_line(&format!("Repaired {} ({}).", count(repaired, "file"), count(chunks, "chunk")))?;
        if left > 0 {
            print_line("Still lost:")?;
            lost_files::print_table(&after.files)?;
        }
    }
    if after.is_check_pending || (before.is_check_pending && left > 0) {
        return Err(lost_files::incomplete_list(admin));
    }
    if left > 0 {
        let message =
            format!("the readable backups have no intact copy of {}", count(left, "file"));
        return Err(Failure::new(Exit::Incomplete, message).hint(
            "try other backups with --from and earlier keys with --recovery-key-file, upload the \
             same content again, or delete the listed versions permanently",
        ));
    }
    Ok(())
}
