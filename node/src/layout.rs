//! `scaidrived layout`: previews and applies changes to the layout (the drives that store shards),
//! and waits for the rebalancing. It asks for confirmation before failure tolerance falls.

use std::collections::BTreeSet;
use std::io::{IsTerminal, stderr, stdin};

use api_types::v1::cluster_layout::{LayoutChange, LayoutPreview};
use clap::{Args, Subcommand};
use hyper::Method;
use node_assembly::ProblemKind;
use node_assembly::socket::health::{assess, sum};
use node_assembly::socket::{ClusterLine, endpoints};
use node_base::Duration;
use node_os::RealWorld;
use serde_json::json;

use crate::cluster::runtime;
use crate::drive::resolve;
use crate::failure::{Exit, Failure, warn};
use crate::output::{count, note, print_json, print_line, print_lines, size, table};
use crate::progress::Progress;
use crate::runtime::block_on;
use crate::socket::AdminClient;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The problems that can delay a change.
const OBSTACLES: [ProblemKind; 8] = [
    ProblemKind::ChunksLost,
    ProblemKind::NodeDown,
    ProblemKind::NodeUnreachable,
    ProblemKind::NodeFull,
    ProblemKind::LowSpace,
    ProblemKind::DriveFull,
    ProblemKind::DriveHung,
    ProblemKind::DriveFailing,
];

#[derive(Debug, Subcommand)]
pub(crate) enum LayoutCommand {
    /// Keep new nodes, drives and zones free of data until `layout apply`
    #[command(after_help = "Example:\n  scaidrived layout stage")]
    Stage(AdminClient),
    /// Show what `layout apply` would do
    #[command(after_help = "Example:\n  scaidrived layout show --drain-node 4 --drain-node 5")]
    Show {
        #[command(flatten)]
        drains: Drains,
        #[command(flatten)]
        admin: AdminClient,
    },
    /// Apply the staged changes and the given drains as one, and wait for the data to move
    #[command(after_help = "Example:\n  scaidrived layout apply --drain-node 4 --drain-node 5")]
    Apply {
        #[command(flatten)]
        drains: Drains,
        #[command(flatten)]
        flags: ChangeFlags,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Drains {
    /// Also drain this node; may be repeated
    #[arg(long, value_name = "NODE")]
    drain_node: Vec<u64>,
    /// Also drain this drive, given by its id or as NODE:PATH; may be repeated
    #[arg(long, value_name = "DRIVE")]
    drain_drive: Vec<String>,
}

#[derive(Debug, Args)]
pub(crate) struct ChangeFlags {
    /// Start the change and return at once
    #[arg(long)]
    pub(crate) no_wait: bool,
    /// Accept a lower failure tolerance without asking
    #[arg(long)]
    pub(crate) yes: bool,
    /// Make the change even if it does not fit. Uploads may then fail
    #[arg(long)]
    pub(crate) force: bool,
    #[command(flatten)]
    pub(crate) admin: AdminClient,
}

impl Drains {
    fn with_staged(self, admin: &AdminClient) -> Result<LayoutChange, Failure> {
        let mut change = LayoutChange::default();
        (change.apply_staged, change.drain_nodes) = (true, self.drain_node);
        for drive in &self.drain_drive {
            change.drain_drives.push(resolve(admin, drive)?);
        }
        Ok(change)
    }
}

pub(crate) fn run(command: LayoutCommand) -> Result<(), Failure> {
    match command {
        LayoutCommand::Stage(admin) => {
            admin.send::<()>(Method::POST, "/cluster/layout/stage", &())?;
            if admin.json {
                return print_json(&json!({ "is_staged": true }));
            }
            let next = format!("scaidrived layout apply{}", admin.flags());
            print_line(&format!("Changes are staged. Add nodes or drives, then run: {next}"))
        }
        LayoutCommand::Show { drains, admin } => {
            let preview = estimate(&admin, &drains.with_staged(&admin)?)?;
            if admin.json { print_json(&preview) } else { print_lines(&describe(&preview)) }
        }
        LayoutCommand::Apply { drains, flags } => apply(drains.with_staged(&flags.admin)?, &flags),
    }
}

fn estimate(admin: &AdminClient, change: &LayoutChange) -> Result<LayoutPreview, Failure> {
    admin.send(Method::POST, "/cluster/layout/preview", change)
}

pub(crate) fn apply(mut change: LayoutChange, flags: &ChangeFlags) -> Result<(), Failure> {
    let admin = &flags.admin;
    let preview = estimate(admin, &change)?;
    confirm(&preview, flags, false)?;
    change.accept_lower_tolerance = preview.lowers_tolerance && is_possible(&preview, flags);
    change.force = flags.force;
    let applied: LayoutPreview = admin.send(Method::POST, "/cluster/layout/apply", &change)?;
    let mut text =
        format!("The change has begun. Follow it with: scaidrived status{}", admin.flags());
    if !flags.no_wait {
        follow(admin, "chunks moved:", |cluster| Ok(left_to_move(cluster)))?;
        text =
            format!("The data has moved. See the drives: scaidrived drive list{}", admin.flags());
    }
    if admin.json { print_json(&applied) } else { print_line(&text) }
}

/// Returns the remaining work of a change, or `None` once it is complete.
pub(crate) fn left_to_move(cluster: &ClusterLine) -> Option<u64> {
    match cluster.reencodable_chunks {
        0 => (cluster.maps > 1).then(|| sum(cluster, |drives| drives.misplaced_shards)),
        chunks => Some(chunks),
    }
}

fn describe(it: &LayoutPreview) -> Vec<String> {
    let failures = count(it.tolerance_before, &format!("{} failure", it.tolerance_unit));
    let (during, after) = (it.tolerance_during, it.tolerance_after);
    let quorum = count(it.quorum_tolerance_before, "node failure");
    let mut lines = vec![
        format!("Encoding  {} now, {} afterwards", it.profile_before, it.profile_after),
        format!("To write  {}", size(it.bytes_to_write)),
        format!(
            "Content   survives {failures} now, {during} during the change, {after} afterwards"
        ),
        format!("Quorum    survives {quorum} now, {} afterwards", it.quorum_tolerance_after),
        String::new(),
    ];
    let rows = it.nodes.iter().map(|node| {
        let fits = node.capacity_bytes.map_or("?", |_| if node.fits { "yes" } else { "NO" });
        vec![
            node.node_id.to_string(),
            size(node.bytes_before),
            size(node.bytes_after),
            node.capacity_bytes.map_or("?".to_owned(), size),
            fits.to_owned(),
        ]
    });
    lines.extend(table(&["NODE", "NOW", "AFTERWARDS", "SPACE", "FITS"], &rows.collect::<Vec<_>>()));
    for node in it.nodes.iter().filter(|node| node.fits) {
        if node.capacity_bytes.is_some_and(|space| space < node.bytes_after) {
            lines.push(format!(
                "Node {} does not grow, but stays nearly full. Re-encoding waits for more space.",
                node.node_id
            ));
        }
    }
    lines
}

fn is_possible(preview: &LayoutPreview, flags: &ChangeFlags) -> bool {
    flags.force || preview.nodes.iter().all(|node| node.fits)
}

/// Shows a preview, and asks before the tolerance falls. With `allows_scripts`, it only warns if
/// there is no terminal: scripts call the released `drain` without `--yes`.
fn confirm(
    preview: &LayoutPreview,
    flags: &ChangeFlags,
    allows_scripts: bool,
) -> Result<(), Failure> {
    const WARNING: &str = "the cluster will tolerate fewer failures";
    if !flags.admin.json {
        describe(preview).iter().for_each(|line| note(line));
    }
    // The node refuses a change that does not fit, and says why.
    if !preview.lowers_tolerance || flags.yes || !is_possible(preview, flags) {
        return Ok(());
    }
    let is_interactive = stdin().is_terminal() && stderr().is_terminal() && !flags.admin.json;
    warn(WARNING);
    let mut reply = String::new();
    if is_interactive {
        note("Continue? [y/N]");
        stdin()
            .read_line(&mut reply)
            .map_err(|it| Failure::because("cannot read the reply", &it))?;
    }
    if matches!(&*reply.trim().to_lowercase(), "y" | "yes") || (allows_scripts && !is_interactive) {
        return Ok(());
    }
    Err(Failure::new(Exit::Usage, "the change was not confirmed").hint("repeat it with --yes"))
}

/// Like [`confirm`], for the commands that also work without a preview.
pub(crate) fn confirm_role(change: &LayoutChange, flags: &ChangeFlags) -> Result<(), Failure> {
    match estimate(&flags.admin, change) {
        Ok(preview) => confirm(&preview, flags, true),
        Err(failure) if failure.is_retryable() => Err(failure),
        // The node refuses the command itself with a better explanation.
        Err(_) => Ok(()),
    }
}

/// Shows progress and obstacles until `left` returns `None`.
pub(crate) fn follow(
    admin: &AdminClient,
    label: &'static str,
    left: impl Fn(&ClusterLine) -> Result<Option<u64>, Failure>,
) -> Result<(), Failure> {
    let runtime = runtime()?;
    block_on(&runtime, async {
        let world = RealWorld::client(runtime.handle());
        let (mut progress, mut reported) = (Progress::counting(&world, label, 0), BTreeSet::new());
        loop {
            let status = admin.call_async(endpoints::STATUS, &()).await?;
            let Some(left) = left(&status.cluster)? else { return Ok(()) };
            for problem in assess(&status, &admin.flags()).problems {
                if OBSTACLES.contains(&ProblemKind::from_name(&problem.kind))
                    && reported.insert(problem.message.clone())
                {
                    progress.remark(&format!("note: {}. {}", problem.message, problem.next_step));
                }
            }
            progress.show_left(left);
            world.sleep(POLL_INTERVAL).await;
        }
    })
}
