//! A model scanner that works through the queue with the real commands.

mod administration;
mod delivery;
mod random;
mod scans;

use node_base::{Duration, FileId, NodeId, Sha256, UserId};
use raft_meta::query::antivirus::{self as query, Finding, InfectedFile, ScanState};
use raft_meta::query::job;
use raft_schema::caller::Caller;
use raft_schema::command::antivirus::{
    ClaimScans, EnableScanner, RecordScans, ScanRecord, ScanResult, ScanTask,
};
use raft_schema::command::{FileDestination, ItemCommand, MaintenanceCommand, TypedOutput};
use raft_schema::outcome::{CommandOutput, ItemView, Refusal};
use raft_schema::table::antivirus::{ScanSize, ScanStatus, ScanSubject, ScannerSettings};
use raft_schema::table::audit::Events;
use raft_schema::table::item::{Content, ItemId};
use raft_schema::table::{self, Table};
use raft_schema::{Command, TypedCommand, staging};

use crate::fixture::follower::Tree;
use crate::rules::compliance::tests::{claim, finish};

/// The content with this number, or a higher one, is infected.
const MARKED: u8 = 100;
const SIGNATURE: &str = "Test.Marker";
const DAY: Duration = Duration::from_secs(24 * 3_600);

pub(crate) fn settings() -> ScannerSettings {
    let timeout = Duration::from_secs(60);
    ScannerSettings { address: "clamd:3310".to_owned(), timeout, rescan_after: DAY }
}

fn infected() -> Option<ScanStatus> {
    Some(ScanStatus::Infected(SIGNATURE.to_owned()))
}

pub(crate) struct Scans {
    pub(crate) tree: Tree,
    /// The version of the signatures, and the lowest content that they find.
    signatures: (u32, u8),
    /// How often content was read.
    scanned: usize,
}

impl Scans {
    fn off() -> Self {
        Self { tree: Tree::new(), signatures: (1, MARKED), scanned: 0 }
    }

    pub(crate) fn enabled() -> Self {
        let mut scans = Self::off();
        scans.enable();
        scans.drain();
        scans
    }

    fn enable(&mut self) {
        self.on_node(1, EnableScanner { settings: settings() }).expect("a node may");
    }

    fn run_as<C: TypedCommand>(
        &mut self,
        caller: Caller,
        command: C,
    ) -> Result<C::Output, Refusal> {
        let output = self.tree.fixture.run_as(caller, command.into_command())?;
        Ok(C::Output::from_output(output).expect("the declared output"))
    }

    fn on_node<C: TypedCommand>(&mut self, node: u64, command: C) -> Result<C::Output, Refusal> {
        self.run_as(Caller::Node(NodeId(node)), command)
    }

    pub(crate) fn run<C: TypedCommand>(
        &mut self,
        user: UserId,
        command: C,
    ) -> Result<C::Output, Refusal> {
        self.run_as(Caller::User(self.tree.fixture.caller(user)), command)
    }

    fn replace(&mut self, user: UserId, file: FileId, n: u8) {
        let destination = FileDestination::Replace { file, base: None };
        self.tree.commit(user, destination, n).expect("the user may");
    }

    fn copy(&mut self, file: FileId, name: &str) -> FileId {
        let (item, to, name) = (ItemId::File(file), self.tree.place(None), Some(name.to_owned()));
        match self.tree.run(self.tree.fixture.ann, ItemCommand::Copy { item, to, name }) {
            Ok(CommandOutput::Item(ItemView { id: ItemId::File(copy), .. })) => copy,
            other => panic!("no copy: {other:?}"),
        }
    }

    fn claim(&mut self, node: u64) -> Vec<ScanTask> {
        self.on_node(node, ClaimScans { size: ScanSize::Small, limit: 8 }).expect("a node may")
    }

    fn record(&mut self, node: u64, task: &ScanTask, result: ScanResult) {
        let fixture = &self.tree.fixture;
        let prepared = query::prepare(&fixture.tables, fixture.now, task).expect("memory");
        let record = ScanRecord { ticket: task.ticket, key: prepared.map(|it| it.key), result };
        let command = RecordScans { signatures: self.signatures.0, results: vec![record] };
        self.on_node(node, command).expect("a node may");
    }

    fn scan(&mut self, node: u64, task: &ScanTask) {
        let fixture = &self.tree.fixture;
        let result = match query::prepare(&fixture.tables, fixture.now, task).expect("memory") {
            None => ScanResult::Returned,
            Some(prepared) if prepared.is_known => ScanResult::Known,
            Some(prepared) => {
                self.scanned += 1;
                match prepared.key.last_chunk >= Sha256([self.signatures.1; 32]) {
                    true => ScanResult::Infected(SIGNATURE.to_owned()),
                    false => ScanResult::Clean,
                }
            }
        };
        self.record(node, task, result);
    }

    /// Runs all jobs and scans until nothing can be claimed.
    pub(crate) fn drain(&mut self) {
        loop {
            for (id, _) in job::active(&self.tree.fixture.tables).expect("memory") {
                let lease = claim(&mut self.tree, id);
                finish(&mut self.tree, lease);
            }
            if !self.has_claimable() {
                return self.tree.check();
            }
            for task in self.claim(1) {
                self.scan(1, &task);
            }
        }
    }

    fn has_claimable(&self) -> bool {
        let fixture = &self.tree.fixture;
        query::has_claimable(&fixture.tables, fixture.now, ScanSize::Small).expect("memory")
    }

    fn collect_garbage(&mut self) {
        for command in [
            MaintenanceCommand::Release { limit: 1_000 },
            MaintenanceCommand::CollectChunks { before: u64::MAX, limit: 1_000 },
        ] {
            self.on_node(1, Command::Maintenance(command)).expect("a node may");
        }
        self.tree.check();
    }

    fn state_of(&self, subject: ScanSubject) -> Option<ScanState> {
        let fixture = &self.tree.fixture;
        let state = staging::read(&fixture.tables, |tables| {
            let version = query::subject_version(tables, fixture.tenant, subject)?;
            query::state(tables, fixture.now, fixture.tenant, subject, &version.expect("it exists"))
        });
        state.expect("memory")
    }

    fn state(&self, file: FileId, number: u32) -> ScanState {
        self.state_of(ScanSubject::Version(file, number)).expect("it has a state")
    }

    fn content(&self, file: FileId, number: u32) -> Option<Content> {
        let (fixture, subject) = (&self.tree.fixture, ScanSubject::Version(file, number));
        let version = query::subject_version(&fixture.tables, fixture.tenant, subject);
        version.expect("memory").map(|version| version.content)
    }

    /// Returns the administrators' list, which it reads in small pages.
    fn list(&self) -> Vec<InfectedFile> {
        self.list_of(Finding::Infected)
    }

    fn list_of(&self, finding: Finding) -> Vec<InfectedFile> {
        let (fixture, mut files, mut after) = (&self.tree.fixture, Vec::new(), None);
        loop {
            let viewer = fixture.viewer(fixture.root);
            let page = query::infected(&fixture.tables, &viewer, finding, after, 2);
            let page = page.expect("an administrator may");
            files.extend(page.files);
            after = page.next;
            if after.is_none() {
                return files;
            }
        }
    }

    fn listed(&self) -> Vec<(FileId, u32)> {
        self.list().iter().map(|found| (found.file, found.number)).collect()
    }

    pub(crate) fn count<T: Table>(&self) -> usize {
        table::all::<T>(&self.tree.fixture.tables, &()).expect("memory").len()
    }

    fn events(&self, action: &str) -> usize {
        let events = table::all::<Events>(&self.tree.fixture.tables, &()).expect("memory");
        events.iter().filter(|(_, event)| event.action == action).count()
    }
}
