//! Commands that order and store HTTPS certificates. `name` is a host name.

use super::{JobLease, LeaseStatus, commands};
use crate::secret::SealedSecret;
use crate::table::certificate::{Certificate, OrderFailure, PendingOrder};

/// The kind of the job that places one order.
pub const CERTIFICATE_JOB: &str = "certificate";

commands! {
    pub enum CertificateCommand in Command::Certificate {
        /// Makes an order due at once, also during the wait after a failure.
        RequestRenewal { name: String } -> (), feature_level 4, by Node, escalates_to Nothing,
            tenant_alive NotNeeded;
        SetAccountKey { lease: JobLease, name: String, key: SealedSecret }
            -> LeaseStatus, feature_level 4, by Node, escalates_to Nothing, tenant_alive NotNeeded;
        RecordOrder { lease: JobLease, name: String, order: Box<PendingOrder> }
            -> LeaseStatus, feature_level 4, by Node, escalates_to Nothing, tenant_alive NotNeeded;
        /// Ends the order and its job.
        StoreCertificate { lease: JobLease, name: String, certificate: Box<Certificate> }
            -> LeaseStatus, feature_level 4, by Node, escalates_to Nothing, tenant_alive NotNeeded;
        /// Ends the order and its job, and keeps the current certificate.
        RecordFailure { lease: JobLease, name: String, failure: Box<OrderFailure> }
            -> LeaseStatus, feature_level 4, by Node, escalates_to Nothing, tenant_alive NotNeeded;
        /// Like `RecordFailure`, but the next attempt continues the order.
        RecordInterruption { lease: JobLease, name: String, failure: Box<OrderFailure> }
            -> LeaseStatus, feature_level 5, by Node, escalates_to Nothing, tenant_alive NotNeeded;
    }
}
