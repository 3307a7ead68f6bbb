//! The server binary: `scaidrived`.
//!
//! It reads settings, binds sockets and runs one node built by `node-assembly`. Admin commands
//! reach a running node through the private Unix socket in its data directory.
//!
//! Never here: domain logic; code that must be fast, because this package is not optimised.

mod account_link;
mod accounts;
mod acme;
mod address;
mod antivirus;
mod backup;
mod backup_files;
mod backup_restore;
mod backup_schedule;
mod backup_target;
mod brand;
mod check;
mod cli;
mod clock;
mod cluster;
mod directory;
mod drive;
mod encryption;
mod failure;
mod guest;
mod host;
mod https;
mod identity;
mod input;
mod key_file;
mod layout;
mod lost_files;
mod mail;
mod manual;
mod memory;
mod mounts;
mod output;
mod ownership;
mod progress;
mod quota;
mod ready;
mod recover;
mod restore;
mod resume;
mod runtime;
mod scrub;
mod serve;
mod settings;
mod socket;
mod status;
mod tenant_deletion;
mod transfer;
mod web;

use std::process::ExitCode;

use clap::Parser;

fn main() -> ExitCode {
    // The node's files hold passwords, keys and content, so only their owner may read them.
    rustix::process::umask(rustix::fs::Mode::from_raw_mode(0o077));
    // One small live object keeps an entire huge page resident, which costs uploads 50% more
    // memory. The call fails on kernels without huge pages.
    let _ = rustix::thread::disable_transparent_huge_pages(true);
    node_allocator::shorten_purge_delay();
    // Every connection and shard file needs a descriptor, and the soft limit is often only 1,024.
    let files = rustix::process::getrlimit(rustix::process::Resource::Nofile);
    let raised = rustix::process::Rlimit { current: files.maximum, ..files };
    let _ = rustix::process::setrlimit(rustix::process::Resource::Nofile, raised);
    // This fails only if a provider is already installed.
    let _ = rustls::crypto::ring::default_provider().install_default();
    let cli = cli::Cli::parse();
    match cli::run(cli) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => failure.report(),
    }
}
