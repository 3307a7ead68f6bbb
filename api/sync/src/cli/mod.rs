//! The command line: arguments, commands and output.

pub(crate) mod access_args;
pub(crate) mod acl_args;
pub(crate) mod app_password_args;
pub(crate) mod args;
pub(crate) mod attributes;
pub(crate) mod audit_args;
pub(crate) mod commands;
pub(crate) mod comments;
pub(crate) mod compliance_args;
pub(crate) mod connector_args;
pub(crate) mod device_args;
pub(crate) mod input;
pub(crate) mod link_args;
pub(crate) mod offboard_args;
pub(crate) mod output;
pub(crate) mod principal;
pub(crate) mod search_args;
pub(crate) mod server_url;
pub(crate) mod session;
pub(crate) mod sharing_args;
mod source_warning;
pub(crate) mod start;
pub(crate) mod sync_args;
mod sync_moves;
mod sync_report;
pub(crate) mod table;
