//! Runs one pass: opens the journal, checks the manifest, and calls the phases in their order.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

use api_sync_engine::transfer::engine::{Engine, TransferStats};
use api_sync_engine::{Exit, Failure, Host};
use api_types::Time;
use api_types::v1::users::{AdminRole, Me};
use futures_util::future::LocalBoxFuture;
use serde::{Deserialize, Serialize};

use crate::content::{Content, ContentOptions};
use crate::findings::{Finding, FindingKind, Findings};
use crate::journal::Journal;
use crate::manifest::Header;
use crate::pass::{Options, Pass};
use crate::{access, extras, intake, people, report, tree};

/// The findings that a summary has. The report has all.
const SHOWN_MAX: usize = 20;
/// The version of the journal's rows.
const FORMAT: u32 = 1;
const IDENTITY: &str = "core.identity";

/// The result of a pass. `--json` prints these fields.
#[derive(Debug, Serialize)]
pub struct Summary {
    pub dry_run: bool,
    /// Whether the manifest was complete.
    pub complete: bool,
    /// What the pass created or changed, or would have.
    pub counts: BTreeMap<&'static str, u64>,
    pub findings: BTreeMap<FindingKind, u64>,
    /// The most serious findings.
    pub first_findings: Vec<Finding>,
    pub transfer: TransferStats,
    pub journal: String,
    pub report: String,
    /// `None` if nothing needs attention.
    #[serde(skip)]
    pub exit: Option<Exit>,
}

/// What a journal belongs to, and how far it has come.
#[derive(Serialize, Deserialize)]
struct Identity {
    format: u32,
    source: String,
    tenant_id: String,
    server: String,
    /// The time of the newest manifest that was imported.
    created_at: Time,
    /// Whether a pass may have opened the shares to their members.
    is_open: bool,
}

/// Imports a manifest. `on_notice` receives what the user should know before anything changes.
pub fn run<'a>(
    engine: &'a Engine,
    mut options: Options,
    on_notice: &'a dyn Fn(&str),
) -> LocalBoxFuture<'a, Result<Summary, Failure>> {
    Box::pin(async move {
        let (header, input) = intake::open(&options.manifest)?;
        let me = engine.client.me().await?;
        check_caller(&me)?;
        if !is_operator(&me) {
            on_notice(
                "you are not signed in as an operator, so passwords, old user names, links, \
                 comments and the authors and dates of versions are left behind",
            );
        }
        let path = journal_path(&engine.host, &options, &header, &me)?;
        options.report.get_or_insert_with(|| beside(&path, ".report"));
        options.journal = Some(path.clone());
        // Its lock also guards the folders beside it.
        let journal = Journal::open(&engine.host, &path, !options.dry_run)?;
        let folder = WorkFolder::create(&engine.host, beside(&path, ".work"))?;
        let mut pass = Box::new(start(engine, options, header, me, journal, &folder.path)?);
        let earlier = check_identity(&pass).await?;
        if earlier.is_none() {
            Box::pin(warn_of_lost_journal(&pass, on_notice)).await?;
        }
        pass.is_complete = intake::read(&pass, input)?;
        let ended = Box::pin(import(&pass, earlier)).await;
        let committed = pass.journal.commit();
        if let Err(failure) = &ended {
            let detail = format!("the pass stopped early: {}", failure.line());
            pass.report(FindingKind::Failed, pass.header.name.clone(), detail);
        }
        let reported = report::write(&pass);
        ended.and(committed).and(reported)?;
        summarize(&pass)
    })
}

/// A token that cannot see an item would make it look deleted.
fn check_caller(me: &Me) -> Result<(), Failure> {
    if !me.is_admin {
        return Err(Failure::new(Exit::NotAllowed, "only an administrator can import")
            .hint("sign in as an operator, or as an administrator of the tenant"));
    }
    if me.limit.is_some() || !me.scopes.iter().any(|it| it == "files:write") {
        return Err(Failure::new(Exit::NotAllowed, "this token cannot read and write all files")
            .hint("use a token that has the scope files:write, and is not limited to a folder"));
    }
    Ok(())
}

fn is_operator(me: &Me) -> bool {
    me.admin_role == Some(AdminRole::SuperAdmin) && me.scopes.iter().any(|it| it == "admin:*")
}

/// The default does not depend on the server's URL, which often changes on the day of a move.
fn journal_path(
    host: &Host,
    options: &Options,
    header: &Header,
    me: &Me,
) -> Result<PathBuf, Failure> {
    if let Some(path) = &options.journal {
        return Ok(path.clone());
    }
    let key = node_base::sha256(format!("{}\n{}", me.tenant_id, header.source).as_bytes());
    Ok(host.state_folder()?.join(format!("import-{:.16}.journal", key.to_string())))
}

fn beside(journal: &Path, suffix: &str) -> PathBuf {
    let mut path = journal.as_os_str().to_owned();
    path.push(suffix);
    path.into()
}

fn start(
    engine: &Engine,
    options: Options,
    header: Header,
    me: Me,
    journal: Journal,
    folder: &Path,
) -> Result<Pass, Failure> {
    let (data_dir, staging) = (options.data_dir.clone(), folder.join("staging"));
    let wanted = ContentOptions { data_dir, staging };
    Ok(Pass {
        content: Content::open(&engine.world, &engine.host, &header.content, wanted)?,
        engine: engine.clone(),
        options,
        header,
        journal,
        scratch: Journal::open(&engine.host, &folder.join("scratch"), false)?,
        findings: Findings::create(folder.join("findings"))?,
        folder: folder.to_owned(),
        is_complete: false,
        is_operator: is_operator(&me),
        user_id: me.id,
        tenant_id: me.tenant_id,
        totals: Mutex::default(),
        is_over_quota: AtomicBool::new(false),
    })
}

/// Refuses a journal or a manifest with which the pass would undo or omit something.
async fn check_identity(pass: &Pass) -> Result<Option<Identity>, Failure> {
    let Some(earlier) = pass.journal.get::<Identity>(IDENTITY, "")? else { return Ok(None) };
    let journal = pass.options.journal.clone().unwrap_or_default();
    let foreign = |owner: &str| {
        let text = format!("the journal {} belongs to {owner}", journal.display());
        Err(Failure::usage(text).hint("name another file with --journal"))
    };
    if earlier.format != FORMAT {
        return foreign("another version of scaidrive");
    }
    if earlier.source != pass.header.source {
        return foreign(&format!("the source \"{}\"", earlier.source));
    }
    // A copy of a cluster has the same tenant.
    if earlier.tenant_id != pass.tenant_id
        || (earlier.server != pass.options.server && tree::is_elsewhere(pass).await?)
    {
        return foreign(&format!("an import into another tenant, at {}", earlier.server));
    }
    if pass.header.created_at.0 < earlier.created_at.0 {
        let (manifest, time) = (pass.options.manifest.display(), earlier.created_at.0);
        let text = format!("{manifest} is older than the manifest of {time}, which was imported");
        return Err(Failure::usage(text).hint("it would undo later changes; export a new one"));
    }
    Ok(Some(earlier))
}

/// Without its journal, a pass cannot recognize what an earlier one has imported.
async fn warn_of_lost_journal(pass: &Pass, on_notice: &dyn Fn(&str)) -> Result<(), Failure> {
    let Some(trace) = people::find_earlier_import(pass).await? else { return Ok(()) };
    let (source, journal) = (&pass.header.name, pass.options.journal.clone().unwrap_or_default());
    let detail = format!(
        "{trace} comes from an earlier import of {source}, which the journal {} does not know. \
         With this journal, everything is imported a second time. To continue the earlier import, \
         run as the same user on the same host, or name its journal with --journal",
        journal.display()
    );
    if pass.options.dry_run {
        pass.report(FindingKind::Conflict, source, detail);
    } else {
        on_notice(&detail);
        pass.report(FindingKind::Note, source, detail);
    }
    Ok(())
}

async fn import(pass: &Pass, earlier: Option<Identity>) -> Result<(), Failure> {
    let was_open = earlier.is_some_and(|it| it.is_open);
    if was_open && !pass.is_complete {
        let detail = "nothing was imported: the shares are open already, and the manifest may \
                      lack the rules that protect new items";
        pass.report(FindingKind::Failed, pass.options.manifest.display().to_string(), detail);
        return Ok(());
    }
    let identity = Identity {
        format: FORMAT,
        source: pass.header.source.clone(),
        tenant_id: pass.tenant_id.clone(),
        server: pass.options.server.clone(),
        // A wrong clock at the source must not lock out the next manifests.
        created_at: Time(pass.header.created_at.0.min(pass.engine.world.wall())),
        is_open: pass.is_complete,
    };
    pass.journal.put(IDENTITY, "", &identity)?;
    pass.engine.client.set_import_mode(true);
    let phases: [LocalBoxFuture<'_, Result<(), Failure>>; 8] = [
        Box::pin(people::import(pass)),
        Box::pin(access::narrow(pass)),
        Box::pin(extras::narrow(pass)),
        Box::pin(tree::import(pass)),
        Box::pin(access::import(pass)),
        Box::pin(extras::import(pass)),
        Box::pin(people::welcome(pass)),
        Box::pin(access::compare(pass)),
    ];
    for phase in phases {
        pass.journal.commit()?;
        phase.await?;
    }
    Ok(())
}

fn summarize(pass: &Pass) -> Result<Summary, Failure> {
    let mut first_findings: Vec<Finding> = Vec::new();
    for finding in pass.findings.read()? {
        let finding = finding?;
        let place = first_findings.partition_point(|it| it.kind <= finding.kind);
        first_findings.insert(place, finding);
        first_findings.truncate(SHOWN_MAX);
    }
    let findings = pass.findings.counts();
    let has = |kind| findings.contains_key(&kind);
    let exit = if pass.is_over_quota.load(Ordering::Relaxed) {
        Some(Exit::Quota)
    } else if has(FindingKind::Failed) || has(FindingKind::AccessGained) {
        Some(Exit::Failed)
    } else {
        has(FindingKind::Conflict).then_some(Exit::Conflict)
    };
    let shown = |path: &Option<PathBuf>| path.clone().unwrap_or_default().display().to_string();
    Ok(Summary {
        dry_run: pass.options.dry_run,
        complete: pass.is_complete,
        counts: pass.counts(),
        findings,
        first_findings,
        transfer: pass.engine.figures(),
        journal: shown(&pass.options.journal),
        report: shown(&pass.options.report),
        exit,
    })
}

/// The folder of a pass's temporary files, which include the manifest's password hashes.
struct WorkFolder<'a> {
    host: &'a Host,
    path: PathBuf,
}

impl<'a> WorkFolder<'a> {
    /// Removes what a killed pass has left.
    fn create(host: &'a Host, path: PathBuf) -> Result<Self, Failure> {
        let removed = match host.files().remove_tree(&path) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
            other => other,
        };
        let created = removed.and_then(|()| host.make_private_folder(&path));
        created.map_err(|error| Failure::file("creating", &path, &error))?;
        Ok(Self { host, path })
    }
}

impl Drop for WorkFolder<'_> {
    fn drop(&mut self) {
        // If this fails, the next pass removes it.
        let _ = self.host.files().remove_tree(&self.path);
    }
}
