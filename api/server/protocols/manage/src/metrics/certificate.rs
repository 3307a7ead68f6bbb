//! The expiry of the certificate that the cluster orders by ACME.

use api_ops::Ops;

use super::page::Page;

pub(super) async fn write(page: &mut Page, ops: &Ops) {
    let site = match ops.certificate().subject() {
        Some(subject) => ops.certificate().site(subject).await.ok(),
        None => None,
    };
    let seconds = site.and_then(|site| site.certificate).map(|it| it.not_after.millis() / 1_000);
    let help = "Unix time at which the certificate from ACME expires, or 0 without one";
    page.gauge("certificate_expiry_timestamp_seconds", help, seconds.unwrap_or(0));
}
