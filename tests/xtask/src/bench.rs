//! Measurements, each a ratio of ours to a baseline that was taken in the same run on the same
//! machine, so that a figure means the same everywhere.

mod antivirus;
mod backup_memory;
mod bandwidth;
mod baseline;
mod black_box;
mod breadth;
pub(crate) mod client;
mod cluster;
pub(crate) mod data;
mod desktop_idle;
mod files;
pub(crate) mod http;
mod import;
mod jobs;
mod link_downloads;
mod listing;
mod nextcloud;
mod page;
mod process;
mod processor;
pub(crate) mod proxy;
mod rounds;
mod row;
mod save;
mod scale;
mod scenario;
mod search;
mod small_files;
mod source_tree;
mod wake;

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Instant;

use crate::failure::Failure;
use crate::project::{DIST_PROFILE, Project, cargo};

use cluster::Setup;
use row::Row;
use scenario::SCENARIOS;

pub(crate) use cluster::{TRANSFERS_TASK, print_transfers};
pub(crate) use process::cpu_seconds;

pub(crate) struct Options {
    baselines: bool,
    page: bool,
    /// Whether a missed target is ignored, unless it counts errors.
    errors_only: bool,
    only: Vec<String>,
    shrink: u64,
    garage: Option<PathBuf>,
    profile: String,
    binaries: Option<PathBuf>,
    /// The binaries of earlier builds.
    against: Vec<PathBuf>,
    /// The commit of the binaries, if it is not the one checked out.
    commit: Option<String>,
}

/// Returns the names that `--only` accepts.
pub(crate) fn scenarios() -> Vec<&'static str> {
    let of_one = SCENARIOS.iter().map(|(name, _)| *name);
    let of_three = cluster::SCENARIOS.iter().map(|(name, _)| *name);
    of_one.chain(of_three).chain(search::SCENARIOS.map(|(name, _)| name)).collect()
}

impl Options {
    pub(crate) fn read(arguments: &[String]) -> Result<Self, Failure> {
        let mut options = Self {
            baselines: false,
            page: false,
            errors_only: false,
            only: Vec::new(),
            shrink: 1,
            garage: None,
            profile: String::new(),
            binaries: None,
            against: Vec::new(),
            commit: None,
        };
        let mut rest = arguments.iter();
        while let Some(argument) = rest.next() {
            match argument.as_str() {
                "--baselines" => options.baselines = true,
                "--page" => options.page = true,
                "--errors-only" => options.errors_only = true,
                "--only" => {
                    let name = rest.next().filter(|name| scenarios().contains(&name.as_str()));
                    options.only.push(name.ok_or(Failure::Usage)?.clone());
                }
                "--garage" => {
                    options.garage = Some(rest.next().ok_or(Failure::Usage)?.into());
                }
                "--binaries" => {
                    options.binaries = Some(rest.next().ok_or(Failure::Usage)?.into());
                }
                "--against" => {
                    let folder = rest.next().ok_or(Failure::Usage)?;
                    options.against.push(std::path::absolute(folder).or(Err(Failure::Usage))?);
                }
                "--profile" => options.profile.clone_from(rest.next().ok_or(Failure::Usage)?),
                "--commit" => options.commit = Some(rest.next().ok_or(Failure::Usage)?.clone()),
                "--shrink" => {
                    let by = rest.next().and_then(|by| by.parse().ok());
                    options.shrink =
                        by.filter(|by| (1..=1000).contains(by)).ok_or(Failure::Usage)?;
                }
                _ => return Err(Failure::Usage),
            }
        }
        // The page describes the full sizes.
        if options.page && (options.shrink > 1 || options.baselines) {
            return Err(Failure::Usage);
        }
        if options.profile.is_empty() {
            // Cargo names the folder of its binaries after their profile.
            let profile = match &options.binaries {
                Some(folder) if folder.ends_with("dist") => "dist",
                Some(folder) if folder.ends_with("debug") => "dev",
                Some(folder) if options.page && !folder.ends_with(DIST_PROFILE) => {
                    return Err(Failure::Usage);
                }
                _ => DIST_PROFILE,
            };
            options.profile = profile.to_owned();
        }
        Ok(options)
    }

    fn fails_on(&self, row: &Row) -> bool {
        row.is_missed() && (!self.errors_only || row.counts_errors())
    }

    fn wants(&self, name: &str) -> bool {
        self.only.is_empty() || self.only.iter().any(|only| only == name)
    }
}

pub(crate) fn run(project: &Project, options: &Options) -> Result<(), Failure> {
    let scratch = project.target.join("bench");
    let sizes = data::Sizes::shrunk(options.shrink);
    if options.baselines {
        for (name, figure) in data::in_empty_folder(&scratch, |it| baseline::all(it, &sizes))? {
            println!("{name}: {figure}");
        }
        return Ok(());
    }
    let binaries = match &options.binaries {
        Some(folder) => std::path::absolute(folder).map_err(Failure::file(folder))?,
        None => project.build_binaries(&options.profile)?,
    };
    if options.binaries.is_none() && (options.wants("desktop-idle") || options.wants("bandwidth")) {
        let mut build = cargo(&["build", "--locked", "--bin", "scaidrive-desktop", "--profile"]);
        crate::project::run(build.arg(&options.profile).current_dir(&project.root))?;
    }
    println!("{}", page::machine());
    for earlier in &options.against {
        println!("against {}", client::version(earlier)?);
    }
    let origin = options.page.then(|| page::origin(project, options));
    let mut rows = Vec::new();
    let mut run_scenario = |name, measure: &dyn Fn(&Path) -> Result<Vec<Row>, Failure>| {
        println!("== {name}");
        let start = Instant::now();
        let result = data::in_empty_folder(&scratch, |scratch| {
            let measured = measure(scratch)?;
            if measured.is_empty() {
                // A skipped scenario keeps its section of the page.
                return Ok(());
            }
            print!("{}", row::table(&measured));
            rows.extend_from_slice(&measured);
            origin.iter().try_for_each(|it| page::write(project, options, it, name, &measured))
        });
        rows.extend(result.err().map(|failure| Row::failed(name, &failure)));
        println!("{name} took {:.0?}", start.elapsed());
    };
    let scenarios = SCENARIOS.iter().chain(cluster::SCENARIOS);
    for &(name, scenario) in scenarios.filter(|(name, _)| options.wants(name)) {
        run_scenario(name, &|scratch| {
            scenario(&Setup {
                project,
                profile: &options.profile,
                binaries: &binaries,
                earlier: &options.against,
                has_peers: true,
                scratch,
                sizes,
                garage: options.garage.as_deref(),
            })
        });
    }
    let reported = if rows.is_empty() { Ok(()) } else { report(project, options, &rows) };
    reported.and(search::run(project, options, &binaries))
}

fn report(project: &Project, options: &Options, rows: &[Row]) -> Result<(), Failure> {
    print!("== all, on {}\n{}", page::machine(), row::table(rows));
    let file = project.target.join("bench.json");
    let text = format!("{:#}\n", row::json(rows, options.shrink));
    fs::write(&file, text).map_err(Failure::file(&file))?;
    println!("written to {}", file.display());
    for row in rows.iter().filter(|row| row.has_target() && !row.is_measured()) {
        eprintln!("NOT MEASURED: {}, for want of a baseline. {}", row.name, row.against);
    }
    let missed = rows.iter().filter(|row| options.fails_on(row));
    let missed: Vec<String> = missed.map(|row| row.name.to_owned()).collect();
    if missed.is_empty() { Ok(()) } else { Err(Failure::Missed { rows: missed }) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(line: &str) -> Result<Options, Failure> {
        let arguments: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        Options::read(&arguments)
    }

    #[test]
    fn a_smoke_test_fails_on_errors_but_not_on_times() {
        let seconds = row::Figure::Seconds;
        let slow = Row::at_most("a", seconds(2.0), seconds(1.0), "b", 1.0);
        let rows = [slow, Row::errors("a", 1, 9), Row::errors("a", 0, 9)];
        let fails = |line| rows.each_ref().map(|row| read(line).unwrap().fails_on(row));
        assert_eq!(fails(""), [true, true, false]);
        assert_eq!(fails("--errors-only"), [false, true, false]);
    }

    #[test]
    fn options_are_checked() {
        let options = read("--only delta --only large --shrink 8").expect("it is in the usage");
        assert_eq!((options.only.len(), options.shrink, options.baselines), (2, 8, false));
        let options = read("--only commits --garage /opt/garage").expect("it is in the usage");
        assert!(options.wants("commits") && !options.wants("idle") && options.garage.is_some());
        assert!(read("--page --shrink 2").is_err() && read("--page --binaries bin").is_err());
        assert_eq!(read("--against a --against b").expect("it is in the usage").against.len(), 2);
        assert!(read("--against").is_err());
        for wrong in ["--only", "--only nothing", "--shrink 0", "--shrink x", "delta", "--garage"] {
            assert!(matches!(read(wrong), Err(Failure::Usage)), "{wrong}");
        }
    }
}
