//! The desktop app, through its local API.

pub(crate) mod account;
mod account_changes;
mod account_folder;
mod account_layout;
mod adoption;
mod decisions;
mod file_manager;
mod folders;
mod guards;
pub(crate) mod harness;
mod history;
mod login_item;
mod problems;
mod process;
mod questions;
mod rollout;
mod sharing;
mod wipe;
