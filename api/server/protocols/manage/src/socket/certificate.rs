//! Shows and renews the certificate that the cluster orders by ACME.

use api_http::error::ApiError;
use api_ops::certificate::CertificateSubject;
use api_ops::meta::query::certificate::{failure, next_order_at};
use api_ops::meta::table::certificate::Site;
use api_ops::meta::table::restore::Integration;
use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};

use crate::state::ApiState;

/// Times are in RFC 3339.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertificateStatus {
    pub name: String,
    /// The ACME directory in the node's settings.
    pub authority: String,
    pub certificate: Option<IssuedCertificate>,
    /// Absent while orders are paused after a restore.
    pub next_order_at: Option<String>,
    /// Why the last order failed.
    pub error: Option<String>,
    /// The number of orders that have succeeded or failed.
    pub finished_orders: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct IssuedCertificate {
    /// The ACME directory of its issuer.
    pub authority: String,
    /// SHA-256, in hex.
    pub fingerprint: String,
    pub obtained_at: String,
    pub expires_at: String,
}

pub(super) async fn show(
    State(state): State<ApiState>,
    (): (),
) -> Result<Json<CertificateStatus>, ApiError> {
    let subject = subject(&state)?;
    present(&state, subject, &state.ops.certificate().site(subject).await?).await
}

pub(super) async fn renew(
    State(state): State<ApiState>,
    (): (),
) -> Result<Json<CertificateStatus>, ApiError> {
    let subject = subject(&state)?;
    present(&state, subject, &state.ops.certificate().request_renewal(subject).await?).await
}

fn subject(state: &ApiState) -> Result<&CertificateSubject, ApiError> {
    let message = "This node orders no certificate. Set acme.enabled and public_url on every node.";
    state.ops.certificate().subject().ok_or_else(|| ApiError::invalid("body", &[], message))
}

async fn present(
    state: &ApiState,
    subject: &CertificateSubject,
    site: &Site,
) -> Result<Json<CertificateStatus>, ApiError> {
    let is_paused = state.ops.backup().paused().await?.contains(&Integration::Certificates);
    let next = next_order_at(site, &subject.directory, state.world.wall());
    Ok(Json(CertificateStatus {
        name: subject.name.clone(),
        authority: subject.directory.clone(),
        certificate: site.certificate.as_ref().map(|certificate| IssuedCertificate {
            authority: certificate.directory.clone(),
            fingerprint: certificate.fingerprint(),
            obtained_at: certificate.obtained_at.to_string(),
            expires_at: certificate.not_after.to_string(),
        }),
        next_order_at: (!is_paused).then(|| next.to_string()),
        error: failure(site, &subject.directory).map(|failure| failure.message.clone()),
        finished_orders: site.finished_orders,
    }))
}
