//! Handlers for SMB connectors.

use api_connectors::blank_connector;
use api_http::error::ApiError;
use api_http::extract::not_null;
use api_http::routing::Routes;
use api_ops::meta::query::connector::ConnectorView;
use api_ops::meta::table::connector::{
    Connector, ConnectorKind, Direction, SmbSettings, SourceSettings,
};
use api_types::v1::connectors::{
    CreateSmbConnector, PatchSmbConnector, SmbConnector, SmbConnectorList, SmbDirection,
};

use super::fields::{self, present_with, set, set_common, set_optional};
use crate::state::ApiState;

const KIND: ConnectorKind = ConnectorKind::Smb;

mod handlers {
    crate::v1::connectors::handlers::connector_handlers! {
        slug: "smb",
        name: "SMB",
        article: "an",
        connector: SmbConnector,
        list: SmbConnectorList,
        create: CreateSmbConnector,
        patch: PatchSmbConnector,
    }
}

pub(super) fn routes() -> Routes<ApiState> {
    handlers::routes()
}

const fn direction(direction: SmbDirection) -> Direction {
    match direction {
        SmbDirection::Bidirectional => Direction::Both,
        SmbDirection::SmbToScaidrive => Direction::Import,
        SmbDirection::ScaidriveToSmb => Direction::Export,
    }
}

fn settings(row: &Connector) -> SmbSettings {
    match &row.source {
        SourceSettings::Smb(smb) => smb.clone(),
        SourceSettings::SharePoint(_) => SmbSettings::default(),
    }
}

fn present(view: ConnectorView) -> SmbConnector {
    let smb = settings(&view.row);
    let sync_direction = match view.row.rules.direction {
        Direction::Both => SmbDirection::Bidirectional,
        Direction::Import => SmbDirection::SmbToScaidrive,
        Direction::Export => SmbDirection::ScaidriveToSmb,
    };
    present_with!(
        view,
        SmbConnector {
            server_host: smb.host,
            server_port: smb.port,
            share_name: smb.share,
            domain: smb.domain,
            username: smb.username,
            require_encryption: smb.requires_encryption,
            sync_direction: sync_direction,
        }
    )
}

/// Returns the row and its secret.
fn new_row(new: CreateSmbConnector) -> Result<(Box<Connector>, String), ApiError> {
    let source = SourceSettings::Smb(SmbSettings {
        host: new.server_host,
        port: not_null("server_port", new.server_port)?.unwrap_or(445),
        share: new.share_name,
        domain: new.domain.into_option().flatten(),
        username: new.username,
        requires_encryption: not_null("require_encryption", new.require_encryption)? == Some(true),
    });
    let mut row = blank_connector(source, fields::share_id(&new.target_share_id)?);
    row.name = new.name;
    set(&mut row.rules.direction, not_null("sync_direction", new.sync_direction)?.map(direction));
    set_common!(row, new);
    Ok((row, new.password.0))
}

/// Returns the new secret, if there is one.
fn change(row: &mut Connector, patch: PatchSmbConnector) -> Result<Option<String>, ApiError> {
    let mut smb = settings(row);
    set(&mut smb.host, not_null("server_host", patch.server_host)?);
    set(&mut smb.port, not_null("server_port", patch.server_port)?);
    set(&mut smb.share, not_null("share_name", patch.share_name)?);
    set_optional(&mut smb.domain, patch.domain);
    set(&mut smb.username, not_null("username", patch.username)?);
    set(&mut smb.requires_encryption, not_null("require_encryption", patch.require_encryption)?);
    row.source = SourceSettings::Smb(smb);
    fields::set_identity(row, patch.name, patch.target_share_id)?;
    set(&mut row.rules.direction, not_null("sync_direction", patch.sync_direction)?.map(direction));
    set_common!(row, patch);
    Ok(not_null("password", patch.password)?.map(|secret| secret.0))
}
