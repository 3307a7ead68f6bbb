//! Version 1 of the API: one module per topic, each with its routes.

mod access;
mod account_links;
mod accounts;
mod activity;
pub mod admin;
mod app_passwords;
mod apply;
mod archive;
mod attributes;
pub mod audit;
pub mod auth;
mod backup_restores;
mod backups;
pub mod batch;
mod batch_download;
mod budgets;
pub mod cluster;
mod comments;
pub mod conflicts;
mod connectors;
mod content;
mod content_rules;
mod cors;
mod delta;
pub mod devices;
mod directory_sync;
pub mod encryption;
mod entry;
pub mod files;
pub mod folders;
pub mod groups;
mod guests;
pub mod invitations;
mod jobs;
mod language;
mod legal_holds;
mod links;
mod listing;
mod locks;
pub(crate) mod mcp;
pub mod me;
mod names;
mod notices;
mod offboarding;
mod passwords;
pub mod permissions;
mod place;
mod predecessors;
mod providers;
pub mod quotas;
pub mod realtime;
mod renditions;
mod restores;
mod restrictions;
mod retention;
mod scaikey;
pub(crate) mod search;
mod search_options;
mod second_factor;
pub mod service;
mod service_accounts;
mod shared_items;
pub mod shares;
mod sharing;
mod signed_in_devices;
pub mod sync;
mod tenant_deletions;
mod tenant_sign_in;
mod tenants;
mod text;
mod thumbnails;
mod transfer;
mod transfers;
pub mod trash;
mod unreadable;
mod upload_form;
pub mod uploads;
pub mod users;
mod vector_policies;
pub mod versions;
mod webhooks;

use utoipa_axum::router::OpenApiRouter;

use crate::state::ApiState;

/// All routes below `/api/v1`.
pub(crate) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .merge(service::routes())
        .merge(cluster::routes())
        .merge(backup_restores::routes())
        .merge(backups::routes())
        .merge(encryption::routes())
        .merge(auth::routes())
        .merge(api_identity::session::routes())
        .merge(passwords::routes())
        .merge(second_factor::routes())
        .merge(language::routes())
        .merge(app_passwords::routes())
        .merge(service_accounts::routes())
        .merge(names::routes())
        .merge(me::routes())
        .merge(notices::routes())
        .merge(admin::routes())
        .merge(tenants::routes())
        .merge(tenant_deletions::routes())
        .merge(scaikey::routes())
        .merge(users::routes())
        .merge(account_links::routes())
        .merge(accounts::routes())
        .merge(groups::routes())
        .merge(guests::routes())
        .merge(shares::routes())
        .merge(invitations::routes())
        .merge(sharing::routes())
        .merge(permissions::routes())
        .merge(access::routes())
        .merge(quotas::routes())
        .merge(budgets::routes())
        .merge(providers::routes())
        .merge(vector_policies::routes())
        .merge(audit::routes())
        .merge(webhooks::routes())
        .merge(directory_sync::routes())
        .merge(content_rules::routes())
        .merge(tenant_sign_in::routes())
        .merge(cors::routes())
        .merge(legal_holds::routes())
        .merge(retention::routes())
        .merge(offboarding::routes())
        .merge(signed_in_devices::routes())
        .merge(transfers::routes())
        .merge(restores::routes())
        .merge(file_routes())
}

/// The routes that work on files and folders.
fn file_routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .merge(folders::routes())
        .merge(files::routes())
        .merge(listing::routes())
        .merge(activity::routes())
        .merge(archive::routes())
        .merge(transfer::routes())
        .merge(uploads::routes())
        .merge(delta::routes())
        .merge(batch::routes())
        .merge(batch_download::routes())
        .merge(versions::routes())
        .merge(locks::routes())
        .merge(comments::routes())
        .merge(api_dav::wopi::api_routes())
        .merge(trash::routes())
        .merge(devices::routes())
        .merge(sync::routes())
        .merge(predecessors::routes())
        .merge(conflicts::routes())
        .merge(jobs::routes())
        .merge(connectors::routes())
        .merge(search::routes())
        .merge(unreadable::routes())
        .merge(thumbnails::routes())
        .merge(renditions::routes())
        .merge(text::routes())
        .merge(links::routes())
        .merge(crate::external::routes())
        .merge(realtime::routes())
}
