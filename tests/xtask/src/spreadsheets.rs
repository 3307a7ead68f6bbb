//! Compares the cells that a server shows and finds with LibreOffice Calc's CSV export.

use std::process::Command;

use crate::failure::Failure;
use crate::project::{Project, cargo, run};

/// Takes `[--binaries DIR]`, where `DIR` holds a server that is already built.
pub(crate) fn check(project: &Project, arguments: &[String]) -> Result<(), Failure> {
    let binaries = match arguments {
        [] => {
            run(cargo(&["build", "--locked", "--bins"]).current_dir(&project.root))?;
            project.target.join("debug")
        }
        [flag, folder] if flag == "--binaries" => folder.into(),
        _ => return Err(Failure::Usage),
    };
    run(Command::new("python3")
        .arg(project.root.join("tests/spreadsheets/compare.py"))
        .arg(binaries.join("scaidrived"))
        .arg(project.root.join("api/server/services/search/extract/tests/main/number_formats.tsv")))
}
