//! Runs suites side by side, skips unchanged ones, and stops after a failure.

use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};
use std::{fs, io, thread};

use super::cache::hash_inputs;
use super::output::{Format, Output};
use super::process::Process;
use super::report::{Outcome, Report};
use super::suite::{Priority, Suite};
use crate::failure::Failure;
use crate::project::Project;
use crate::workspace::Executable;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Each suite has a thread per core. More of them at once would make tests time out.
const FOREGROUND_SUITES_MAX: usize = 2;

#[derive(Clone, Copy)]
pub(super) struct Options {
    pub(super) keeps_going: bool,
    pub(super) skips_unchanged: bool,
}

pub(super) struct Runner<'a> {
    project: &'a Project,
    options: Options,
    /// Holds each suite's log, and the hash with which it last passed.
    folder: PathBuf,
    report: Mutex<Report>,
}

impl<'a> Runner<'a> {
    pub(super) fn new(project: &'a Project, options: Options) -> Result<Self, Failure> {
        let folder = project.target.join("suites");
        fs::create_dir_all(&folder).map_err(Failure::file(&folder))?;
        let report = Mutex::new(Report::start());
        Ok(Self { project, options, folder, report })
    }

    pub(super) fn is_stopped(&self) -> bool {
        !self.options.keeps_going && self.report().has_failures()
    }

    /// Counts the rest of the run as the time of the tests.
    pub(super) fn end_build(&self) {
        self.report().build_ended = Some(Instant::now());
    }

    pub(super) fn into_report(self) -> Report {
        self.report.into_inner().expect("no holder panics")
    }

    /// Reports an error of work that is not a suite.
    pub(super) fn check<T>(&self, name: &str, result: Result<T, Failure>) -> Option<T> {
        result.inspect_err(|failure| self.fail(name, &failure.to_string())).ok()
    }

    /// Runs the foreground suites in order, and the background suites beside them.
    pub(super) fn run_all(&self, suites: Vec<Suite>, built: &[Executable]) {
        let (mut foreground, mut background) = (VecDeque::new(), VecDeque::new());
        for suite in suites {
            // After a compile error, the file is missing or comes from an older build.
            let mut needed = suite.inputs.iter().flat_map(|inputs| &inputs.executables);
            match needed.find(|path| !built.iter().any(|it| it.path == **path)) {
                Some(path) => self.fail(&suite.name, &format!("{} is not built", path.display())),
                None if suite.priority == Priority::Background => background.push_back(suite),
                None => foreground.push_back(suite),
            }
        }
        let (foreground, background) = (Mutex::new(foreground), Mutex::new(background));
        thread::scope(|threads| {
            for _ in 0..FOREGROUND_SUITES_MAX {
                threads.spawn(|| {
                    self.drain(&foreground);
                    self.drain(&background);
                });
            }
            self.drain(&background);
        });
    }

    /// Runs one suite, and returns what it has built.
    pub(super) fn run(&self, suite: &Suite) -> Vec<Executable> {
        let mut output = Output::new(&suite.name, suite.format);
        let outcome = self.run_if_changed(suite, &mut output).unwrap_or_else(|error| {
            output.fail("cannot run", &error.to_string());
            Outcome::Stopped
        });
        if let Outcome::Ended { seconds, cpu_seconds } = outcome {
            let verdict = if output.failures.is_empty() { "ok" } else { "FAILED" };
            self.announce(suite, &format!("{verdict} in {seconds:.1} s, CPU {cpu_seconds:.1} s"));
        }
        let built = std::mem::take(&mut output.executables);
        self.report().suites.push((output, outcome));
        built
    }

    fn drain(&self, queue: &Mutex<VecDeque<Suite>>) {
        let next = || queue.lock().expect("no holder panics").pop_front();
        while let Some(suite) = next() {
            self.run(&suite);
        }
    }

    fn run_if_changed(&self, suite: &Suite, output: &mut Output) -> io::Result<Outcome> {
        if self.is_stopped() {
            return Ok(Outcome::Stopped);
        }
        let (record, hash) = (self.file(suite, "passed"), hash_inputs(self.project, suite));
        if self.options.skips_unchanged
            && hash.is_some()
            && fs::read_to_string(&record).ok() == hash
        {
            self.announce(suite, "unchanged");
            return Ok(Outcome::Unchanged);
        }
        if record.exists() {
            fs::remove_file(&record)?;
        }
        let outcome = self.execute(suite, output)?;
        // An input may have been edited while the suite ran.
        if outcome != Outcome::Stopped
            && output.failures.is_empty()
            && hash == hash_inputs(self.project, suite)
            && let Some(hash) = hash
        {
            fs::write(record, hash)?;
        }
        Ok(outcome)
    }

    fn execute(&self, suite: &Suite, output: &mut Output) -> io::Result<Outcome> {
        self.announce(suite, "started");
        let started = Instant::now();
        let mut process = Process::start(suite, &self.file(suite, "log"))?;
        while !self.is_stopped() {
            thread::sleep(POLL_INTERVAL);
            let ended = process.poll()?;
            while let Some(line) = process.read_line(ended.is_some())? {
                output.read(&line);
            }
            if let Some((status, cpu_seconds)) = ended {
                output.finish(status);
                return Ok(Outcome::Ended {
                    seconds: started.elapsed().as_secs_f64(),
                    cpu_seconds,
                });
            }
        }
        Ok(Outcome::Stopped)
    }

    fn fail(&self, name: &str, details: &str) {
        let mut output = Output::new(name, Format::Text);
        output.fail("cannot run", details);
        self.report().suites.push((output, Outcome::Stopped));
    }

    fn announce(&self, suite: &Suite, event: &str) {
        let seconds = self.report().started.elapsed().as_secs();
        println!("== [{seconds:4} s] {}: {event}", suite.name);
    }

    fn file(&self, suite: &Suite, extension: &str) -> PathBuf {
        self.folder.join(format!("{}.{extension}", suite.name.replace(' ', "_")))
    }

    fn report(&self) -> MutexGuard<'_, Report> {
        self.report.lock().expect("no holder panics")
    }
}
