//! Version 1 of the API: one module per topic, each with its routes.

mod access;
mod account_links;
mod accounts;
mod activity;
mod admin;
mod antivirus;
mod app_passwords;
mod archive;
mod attributes;
mod audit;
mod auth;
mod backup_restores;
mod backups;
mod belongings;
mod brand;
mod budgets;
mod cluster;
mod cluster_layout;
mod comments;
mod conflicts;
mod connectors;
mod content_rules;
mod cors;
mod devices;
mod directory_sync;
mod encryption;
mod groups;
mod guests;
mod import;
mod installers;
mod invitations;
mod jobs;
mod language;
mod legal_holds;
mod links;
mod locks;
mod mail_server;
pub mod mcp;
mod me;
mod move_copy;
mod names;
mod notices;
mod offboarding;
mod offline_policy;
mod open_uploads;
mod passwords;
mod permissions;
mod predecessors;
mod providers;
mod quotas;
mod renditions;
pub(crate) mod requester;
mod restores;
mod retention;
mod scaikey;
mod second_factor;
pub mod service;
mod service_accounts;
mod shared_items;
mod shares;
mod sharing;
mod signed_in_devices;
mod tenant_deletions;
mod tenant_sign_in;
mod tenant_transfers;
mod tenants;
mod trash;
mod unchecked_files;
mod unreadable;
mod users;
mod vector_policies;
mod versions;
mod webhooks;

use api_http::routing::Routes;

use crate::state::ApiState;

/// This package's routes, relative to `/api/v1`.
pub fn routes() -> Routes<ApiState> {
    Routes::default()
        .merge(service::routes())
        .merge(mail_server::routes())
        .merge(auth::routes())
        .merge(api_identity::session::routes())
        .merge(passwords::routes())
        .merge(language::routes())
        .merge(app_passwords::routes())
        .merge(service_accounts::routes())
        .merge(names::routes())
        .merge(me::routes())
        .merge(notices::routes())
        .merge(scaikey::routes())
        .merge(groups::routes())
        .merge(shares::routes())
        .merge(invitations::routes())
        .merge(sharing::routes())
        .merge(permissions::routes())
        .merge(access::routes())
        .merge(budgets::routes())
        .merge(providers::routes())
        .merge(vector_policies::routes())
        .merge(audit::routes())
        .merge(webhooks::routes())
        .merge(directory_sync::routes())
        .merge(content_rules::routes())
        .merge(unchecked_files::routes())
        .merge(antivirus::routes())
        .merge(tenant_sign_in::routes())
        .merge(cors::routes())
        .merge(offline_policy::routes())
        .merge(installers::routes())
        .merge(legal_holds::routes())
        .merge(retention::routes())
        .merge(offboarding::routes())
        .merge(belongings::routes())
        .merge(signed_in_devices::routes())
        .merge(import::routes())
        .merge(restores::routes())
        .merge(operator_routes())
        .merge(file_routes())
}

/// The topics that the admin socket serves too. A handler admits the operator only if it takes a
/// `Requester`.
pub(crate) fn operator_routes() -> Routes<ApiState> {
    Routes::default()
        .merge(cluster::routes())
        .merge(cluster_layout::routes())
        .merge(backup_restores::routes())
        .merge(backups::routes())
        .merge(encryption::routes())
        .merge(second_factor::routes())
        .merge(admin::routes())
        .merge(tenants::routes())
        .merge(tenant_deletions::routes())
        .merge(users::routes())
        .merge(account_links::routes())
        .merge(accounts::routes())
        .merge(guests::routes())
        .merge(quotas::routes())
        .merge(brand::routes())
        .merge(tenant_transfers::routes())
}

/// The routes that work on files and folders.
fn file_routes() -> Routes<ApiState> {
    Routes::default()
        .merge(activity::routes())
        .merge(attributes::routes())
        .merge(move_copy::routes())
        .merge(versions::routes())
        .merge(locks::routes())
        .merge(open_uploads::routes())
        .merge(comments::routes())
        .merge(api_dav::wopi::api_routes())
        .merge(trash::routes())
        .merge(archive::routes())
        .merge(devices::routes())
        .merge(predecessors::routes())
        .merge(conflicts::routes())
        .merge(jobs::routes())
        .merge(connectors::routes())
        .merge(unreadable::routes())
        .merge(renditions::routes())
        .merge(links::routes())
}
