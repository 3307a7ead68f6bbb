//! Shell completions and man pages, generated from the definition of the command line.

use std::path::Path;

use clap::CommandFactory;
use clap_complete::Shell;

use crate::cli::args::Arguments;
use crate::cli::output::Output;
use crate::failure::Failure;
use crate::native::host;

pub(crate) fn completions(output: Output, shell: Shell) -> Result<(), Failure> {
    // The generator panics on a write error, such as a closed pipe.
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut Arguments::command(), "scaidrive", &mut script);
    output.bytes(&script).map(drop)
}

pub(crate) fn man(folder: &Path) -> Result<(), Failure> {
    host()
        .make_folders(folder)
        .and_then(|()| clap_mangen::generate_to(Arguments::command(), folder))
        .map_err(|error| Failure::file("writing man pages to", folder, &error))
}

#[cfg(test)]
mod tests {
    use clap::{Command, CommandFactory, Parser};

    use crate::cli::args::Arguments;

    /// Every visible command, parents first. Only the root shows the global options.
    fn commands() -> Vec<Command> {
        let mut root = Arguments::command().term_width(100).disable_help_subcommand(true);
        root.build();
        let (mut all, mut pending) = (Vec::new(), vec![root]);
        while let Some(command) = pending.pop() {
            let visible = command.get_subcommands().filter(|below| !below.is_hide_set());
            let below: Vec<Command> = visible.cloned().collect();
            for below in below.into_iter().rev() {
                let hide = |arg: clap::Arg| {
                    let is_common = arg.is_global_set() || arg.get_id() == "help";
                    if is_common { arg.hide(true) } else { arg }
                };
                pending.push(below.mut_args(hide));
            }
            all.push(command);
        }
        all
    }

    #[test]
    fn the_reference_page_matches_the_help() {
        let mut page = "# `scaidrive` reference\n\n\
            This page is generated from the client's `--help`. To update it, run\n\
            `UPDATE_EXPECT=1 cargo xtask test api-sync reference_page`.\n\
            Every command also takes the global options.\n"
            .to_owned();
        for mut command in commands() {
            let name = command.get_bin_name().unwrap_or("scaidrive").to_owned();
            let help = command.render_help().to_string();
            let lines: Vec<&str> = help.trim_end().lines().map(str::trim_end).collect();
            page += &format!("\n## {name}\n\n```text\n{}\n```\n", lines.join("\n"));
        }
        let path = "/../../deploy/manual/reference/scaidrive.md";
        expect_test::expect_file![format!("{}{path}", env!("CARGO_MANIFEST_DIR"))].assert_eq(&page);
    }

    /// Splits a command line at the spaces outside quotes, which it keeps.
    fn words(line: &str) -> Vec<&str> {
        let mut is_quoted = false;
        let is_gap = |c: char| {
            is_quoted ^= matches!(c, '\'' | '"');
            c == ' ' && !is_quoted
        };
        line.split(is_gap).collect()
    }

    #[test]
    fn every_argument_is_described_and_every_example_parses() {
        for command in commands() {
            let name = command.get_name();
            for arg in command.get_arguments() {
                assert!(arg.get_help().is_some(), "{name} {}", arg.get_id());
            }
            let help = command.get_after_help().map(ToString::to_string).unwrap_or_default();
            let examples: Vec<&str> =
                help.lines().filter(|line| line.starts_with("  scaidrive ")).collect();
            assert!(!examples.is_empty(), "{name} has no example");
            for example in examples {
                let typed = example.trim().split("  ").flat_map(|part| part.split(" > "));
                let typed = typed.flat_map(|part| part.split(" < ")).next();
                let parsed = Arguments::try_parse_from(words(typed.unwrap_or_default()));
                assert!(parsed.is_ok(), "{example}: {parsed:?}");
            }
        }
    }
}
