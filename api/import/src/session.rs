//! What every pass does before and after its work: the check of the caller, the journal and the
//! report.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

use api_sync_engine::transfer::engine::{Engine, TransferStats};
use api_sync_engine::{Exit, Failure, Host};
use api_types::Time;
use api_types::v1::users::{AdminRole, Me};
use futures_util::future::{Either, select};
use serde::{Deserialize, Serialize};

use crate::content::{Content, ContentOptions};
use crate::findings::{Finding, FindingKind, Findings};
use crate::journal::{Journal, Lease, ServerCopy};
use crate::manifest::Header;
use crate::pass::{Options, Pass};
use crate::{people, report, tree};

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
pub(crate) struct Identity {
    format: u32,
    source: String,
    tenant_id: String,
    server: String,
    /// The time of the newest manifest that was imported.
    pub(crate) created_at: Time,
    /// Whether a pass may have opened the shares to their members.
    pub(crate) is_open: bool,
}

impl Identity {
    pub(crate) fn read(pass: &Pass) -> Result<Option<Self>, Failure> {
        pass.journal.get(IDENTITY, "")
    }

    pub(crate) fn write(pass: &Pass) -> Result<(), Failure> {
        let identity = Self {
            format: FORMAT,
            source: pass.header.source.clone(),
            tenant_id: pass.tenant_id.clone(),
            server: pass.options.server.clone(),
            // A wrong clock at the source must not lock out the next manifests.
            created_at: Time(pass.header.created_at.0.min(pass.engine.world.wall())),
            is_open: pass.is_complete,
        };
        pass.journal.put(IDENTITY, "", &identity)
    }
}

/// The work of one kind of pass.
pub(crate) trait Work {
    /// Reads the input. A failure here is about the command, so it leaves no report.
    async fn prepare(&mut self, pass: &mut Pass) -> Result<(), Failure>;

    async fn import(&self, pass: &Pass) -> Result<(), Failure>;
}

pub(crate) async fn run(
    engine: &Engine,
    (mut options, header): (Options, Header),
    work: impl Work,
) -> Result<Summary, Failure> {
    let me = engine.client.me().await?;
    check_caller(&me)?;
    let path = journal_path(&engine.host, &options, &header, &me)?;
    options.report.get_or_insert_with(|| beside(&path, ".report"));
    options.journal = Some(path.clone());
    // Its lock also guards the folders beside it.
    let journal = Journal::open(&engine.host, &path)?;
    let folder = WorkFolder::create(&engine.host, beside(&path, ".work"))?;
    // Release 1.0 kept the whole journal in this file.
    let has_own_rows = journal.get::<Identity>(IDENTITY, "")?.is_some();
    let was_killed = journal.has_writer()?;
    let is_dry = options.dry_run;
    let writer = if is_dry { String::new() } else { journal.writer(engine.world.random())? };
    let lease = Lease::new(engine, &header.source, writer);
    let mut pass = Box::new(start(options, header, me, (journal, &lease), &folder.path)?);
    let (result, is_spent) = if is_dry {
        (Box::pin(carry_out(&mut pass, work)).await, !has_own_rows && !was_killed)
    } else {
        lease.claim(&pass.header.name).await?;
        let result = match select(Box::pin(carry_out(&mut pass, work)), pin!(lease.keep())).await {
            Either::Left((result, _)) => result,
            Either::Right((failure, _)) => Err(failure),
        };
        // Without the server, a request would only wait again. The lease then ends by itself.
        let is_reachable = !result.as_ref().is_err_and(|it| it.exit == Exit::Unavailable);
        let is_released = is_reachable && lease.release().await.is_ok();
        let is_spent = is_released && (result.is_ok() || !has_own_rows);
        (result, is_spent)
    };
    drop((folder, pass));
    if is_spent {
        // If this fails, the next pass replaces the file's rows with the server's.
        let _ = engine.host.files().remove_file(&path);
    }
    result
}

async fn carry_out(pass: &mut Pass, mut work: impl Work) -> Result<Summary, Failure> {
    Box::pin(load_journal(pass)).await?;
    Box::pin(work.prepare(pass)).await?;
    let ended = Box::pin(work.import(pass)).await;
    if let Err(failure) = &ended {
        let detail = format!("the pass stopped early: {}", failure.line());
        pass.report(FindingKind::Failed, pass.header.name.clone(), detail);
    }
    let reported = report::write(pass);
    // The next pass finds out what became of the requests since the last commit.
    if !ended.as_ref().is_err_and(|it| it.exit == Exit::Unavailable) {
        pass.commit().await?;
    }
    ended.and(reported)?;
    if !pass.options.dry_run {
        Box::pin(pass.server_copy.compact(&pass.journal)).await?;
    }
    summarize(pass)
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
    options: Options,
    header: Header,
    me: Me,
    (journal, lease): (Journal, &Lease),
    folder: &Path,
) -> Result<Pass, Failure> {
    let engine = &lease.engine;
    let (data_dir, staging) = (options.data_dir.clone(), folder.join("staging"));
    let wanted = ContentOptions { data_dir, staging };
    Ok(Pass {
        content: Content::open(&engine.world, &engine.host, &header.content, wanted)?,
        engine: engine.clone(),
        options,
        header,
        journal,
        server_copy: ServerCopy::new(lease.clone()),
        scratch: Journal::open(&engine.host, &folder.join("scratch"))?,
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

/// Reads the server's journal. If it has none, it gets the one that release 1.0 left in the file.
async fn load_journal(pass: &Pass) -> Result<(), Failure> {
    let in_file = Identity::read(pass)?;
    let foreign = |owner: &str| {
        let path = pass.options.journal.clone().unwrap_or_default();
        let text = format!("the journal {} belongs to {owner}", path.display());
        Err(Failure::usage(text).hint("name another file with --journal"))
    };
    let elsewhere = |it: &Identity| format!("an import into another tenant, at {}", it.server);
    match &in_file {
        Some(it) if it.source != pass.header.source => {
            return foreign(&format!("the source \"{}\"", it.source));
        }
        Some(it) if it.tenant_id != pass.tenant_id => return foreign(&elsewhere(it)),
        _ => {}
    }
    let is_on_server = pass.server_copy.load(&pass.journal).await?;
    if Identity::read(pass)?.is_some_and(|it| it.format != FORMAT) {
        let text = "another version of scaidrive has begun this import";
        return Err(Failure::usage(text).hint("continue it with that version"));
    }
    match in_file {
        _ if is_on_server => {}
        // A copy of a cluster has the same tenant.
        Some(it) if it.server != pass.options.server && tree::is_elsewhere(pass).await? => {
            return foreign(&elsewhere(&it));
        }
        Some(_) if pass.options.dry_run => {}
        Some(_) => pass.server_copy.replace(&pass.journal).await?,
        None => refuse_second_copy(pass).await?,
    }
    if !pass.options.dry_run {
        ServerCopy::follow(&pass.journal);
    }
    Ok(())
}

/// Without its journal, a pass cannot recognize what an earlier one has imported.
async fn refuse_second_copy(pass: &Pass) -> Result<(), Failure> {
    let trace = if pass.options.again { None } else { people::find_earlier_import(pass).await? };
    let Some(trace) = trace else { return Ok(()) };
    let text = format!(
        "{trace} comes from an import of {} that has no journal on the server, so everything \
         would be imported a second time",
        pass.header.name
    );
    Err(Failure::new(Exit::Conflict, text).hint(
        "if release 1.0 began that import, run one pass with its journal: as the same user on the \
         same computer, or with --journal. To import a second copy, add --again",
    ))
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
