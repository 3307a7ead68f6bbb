//! The CPU time of each feature through each interface, at two sizes, beside a baseline.

mod audit;
mod content;
mod cost;
mod inputs;
mod items;
mod report;
mod transfers;
mod web;

use std::fmt::Debug;
use std::path::{Path, PathBuf};
use std::time::Instant;

use crate::failure::Failure;

use super::client::{Client, Node, user_token};
use super::cluster::Setup;
use super::data;
use super::files::text;
use super::http::Connection;
use super::row::Row;

use cost::Cost;
use inputs::Inputs;
use report::Outcome;
use transfers::{Way, file, tree};

const ROWS_VARIABLE: &str = "SCAIDRIVE_TEST_BREADTH_ROWS";
const FILES_VARIABLE: &str = "SCAIDRIVE_TEST_BREADTH_FILES";
/// The files of the large tree at full size. All other sizes scale with it.
const FILES: u64 = 20_000;
/// The large tree is a multiple of this, so that a tenth of it has whole runs of files.
const FILES_STEP: u64 = GROWTH * inputs::RUN as u64;
/// How many times as large as the small input the large one is.
const GROWTH: u64 = 10;

type Case = fn(&mut Trial<'_>) -> Result<(), Failure>;

/// The names of a case's rows start with the name of the case.
const CASES: &[(&str, Case)] = &[
    ("tree-cli", |it| tree(it, Way::Cli)),
    ("tree-sync", |it| tree(it, Way::Sync)),
    ("tree-python", |it| tree(it, Way::Python)),
    ("tree-typescript", |it| tree(it, Way::TypeScript)),
    ("tree-rclone", |it| tree(it, Way::Rclone)),
    ("tree-nextcloudcmd", |it| tree(it, Way::Nextcloudcmd)),
    ("tree-changed", transfers::changed_tree),
    ("file-cli", |it| file(it, Way::Cli)),
    ("file-api", |it| file(it, Way::Curl)),
    ("file-python", |it| file(it, Way::Python)),
    ("file-typescript", |it| file(it, Way::TypeScript)),
    ("file-rclone", |it| file(it, Way::Rclone)),
    ("file-nextcloudcmd", |it| file(it, Way::Nextcloudcmd)),
    ("thumbnails", content::thumbnails),
    ("text", content::text),
    ("zip", items::zip),
    ("copy", items::copy),
    ("bulk", items::bulk),
    ("trash", items::trash),
    ("offboard", items::offboard),
    ("audit", audit::export_and_filter),
    ("web-upload", web::uploads),
    ("web-selection", web::selections),
];

pub(super) fn rows(setup: &Setup<'_>) -> Result<Vec<Row>, Failure> {
    let wanted = "the start of a case's name, such as tree-python";
    let prefixes = data::list_from_env(ROWS_VARIABLE, wanted, |prefix| {
        CASES.iter().any(|(name, _)| name.starts_with(prefix)).then(|| prefix.to_owned())
    })?;
    let prefixes = prefixes.unwrap_or_else(|| vec![String::new()]);
    let files = data::number_from_env(FILES_VARIABLE, setup.sizes.breadth_files)?;
    let mut inputs = Inputs::new(setup.scratch.join("inputs"), files.next_multiple_of(FILES_STEP));
    let (mut measured, mut failures) = ([Vec::new(), Vec::new()], Vec::new());
    let mut transfers = transfers::Known::default();
    for &(name, case) in CASES {
        if !prefixes.iter().any(|prefix| name.starts_with(prefix)) {
            continue;
        }
        let start = Instant::now();
        let [small, large] = &mut measured;
        // Both sizes run, so that the rows before a failed step are complete.
        let [small, large] = [(1, small), (GROWTH, large)].map(|(factor, outcomes)| {
            data::in_empty_folder(&setup.scratch.join("trial"), |scratch| {
                let (setup, inputs) = (Setup { scratch, ..*setup }, &mut inputs);
                let transfers = &mut transfers;
                case(&mut Trial { name, factor, setup, inputs, transfers, outcomes })
            })
        });
        failures.extend(small.and(large).err().map(|failure| Row::failed(name, &failure)));
        println!("-- {name} took {:.0?}", start.elapsed());
    }
    let [small, large] = measured;
    let pairs = report::worst_first(&small, &large);
    print!("{}", report::table(&pairs));
    Ok(failures.into_iter().chain(report::rows(&pairs)).collect())
}

/// One case at one size.
struct Trial<'a> {
    name: &'static str,
    /// 1 for the small input, and [`GROWTH`] for the large one.
    factor: u64,
    setup: Setup<'a>,
    inputs: &'a mut Inputs,
    transfers: &'a mut transfers::Known,
    outcomes: &'a mut Vec<Outcome>,
}

impl Trial<'_> {
    /// Scales the amount of the large input at full size to this trial.
    fn amount(&self, full: u64) -> u64 {
        (full.saturating_mul(self.inputs.files) / FILES / GROWTH).max(1) * self.factor
    }

    /// Like [`Self::amount`], for the files of a tree.
    fn files(&self, full: u64) -> u64 {
        (self.amount(full) / self.factor).next_multiple_of(inputs::RUN as u64) * self.factor
    }

    fn path(&self, name: &str) -> PathBuf {
        self.setup.scratch.join(name)
    }

    /// Records a verified result, without a target. `suffix` follows the name of the case.
    fn record(
        &mut self,
        suffix: &str,
        ours: Cost,
        baseline: Cost,
        against: &'static str,
    ) -> &mut Outcome {
        let name = format!("{}{suffix}", self.name);
        println!("{name}, x{}: {ours} against {baseline}", self.factor);
        let (bound, details) = (f64::NAN, Vec::new());
        self.outcomes.push(Outcome { name, ours, baseline, against, bound, details });
        self.outcomes.last_mut().expect("one was just added")
    }
}

/// A new node with the empty share `Team`, and the user who owns it.
struct Site {
    node: Node,
    client: Client,
    share: String,
    binaries: PathBuf,
    scratch: PathBuf,
}

impl Site {
    fn start(setup: &Setup<'_>) -> Result<Self, Failure> {
        Self::around(Node::start(setup.binaries, setup.scratch)?, setup)
    }

    /// Indexing would add the same work to every transfer, and hide their differences.
    fn without_search(setup: &Setup<'_>) -> Result<Self, Failure> {
        let settings = &[("SCAIDRIVE_SEARCH_ENABLED", "false")];
        Self::around(Node::start_with(setup.binaries, setup.scratch, settings)?, setup)
    }

    fn around(node: Node, setup: &Setup<'_>) -> Result<Self, Failure> {
        let client = node.client(setup.scratch.join("home"));
        let share = text(&client.ask(&["share", "create", "Team"])?, "/id")?;
        let (binaries, scratch) = (setup.binaries.to_owned(), setup.scratch.to_owned());
        Ok(Self { node, client, share, binaries, scratch })
    }

    fn connect(&self) -> Result<Connection, Failure> {
        Connection::open(self.node.url(), &self.node.token)
    }

    fn token(&self, email: &str) -> Result<String, Failure> {
        user_token(&self.binaries, &self.scratch.join("node"), email)
    }

    /// Returns the command line and the token of the administrator that every new node has.
    fn administrator(&self) -> Result<(Client, String), Failure> {
        let token = self.token("admin@scaidrive.local")?;
        let home = self.scratch.join("administrator");
        Ok((Client::new(&self.binaries, home, self.node.url(), &token), token))
    }

    fn id(&self, path: &str) -> Result<String, Failure> {
        let lookup = format!("/api/v1/shares/{}/items?path={path}", self.share);
        text(&self.connect()?.get(&lookup)?, "/id")
    }

    /// Uploads a folder into the share, under its own name.
    fn put(&self, folder: &Path) -> Result<(), Failure> {
        self.client.ask(&["put", "-r", &folder.to_string_lossy(), "Team:/"]).map(drop)
    }

    fn measure<T>(&self, work: impl FnOnce() -> Result<T, Failure>) -> Result<(T, Cost), Failure> {
        cost::measure(Some(self.node.pid()), work)
    }
}

/// Fails unless a result is the expected one.
fn verify<T: PartialEq + Debug>(what: &str, got: T, expected: T) -> Result<(), Failure> {
    if got == expected {
        return Ok(());
    }
    let got = format!("{got:?} instead of {expected:?}");
    Err(Failure::Output { from: what.to_owned(), wanted: "the right result", got })
}
