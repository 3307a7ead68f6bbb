//! The state of the certificate that the cluster orders by ACME, for the operator and for metrics.

use std::sync::OnceLock;

use raft_meta::command::certificate::RequestRenewal;
use raft_meta::query::certificate;
use raft_meta::table::certificate::Site;

use crate::call::Ops;
use crate::error::OpError;

/// The certificate that this node's settings ask for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CertificateSubject {
    /// The host name of the public URL.
    pub name: String,
    /// The URL of the authority's ACME directory.
    pub directory: String,
}

#[derive(Default)]
struct CertificateState(OnceLock<CertificateSubject>);

/// Operations on the ordered certificate. They check no permission.
#[derive(Clone, Copy)]
pub struct CertificateOps<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn certificate(&self) -> CertificateOps<'_> {
        CertificateOps { ops: self }
    }
}

impl<'a> CertificateOps<'a> {
    /// Only the first call has an effect.
    pub fn set_subject(self, subject: CertificateSubject) {
        self.ops.state::<CertificateState>().0.get_or_init(|| subject);
    }

    /// Returns `None` if ACME is off on this node.
    pub fn subject(self) -> Option<&'a CertificateSubject> {
        self.ops.state::<CertificateState>().0.get()
    }

    /// Whether this node is the one that talks to the authority.
    pub fn is_leader(self) -> bool {
        self.ops.raft.status().is_leader
    }

    /// Reads this node's replica, so that it works without a quorum.
    ///
    /// # Errors
    /// If the metadata cannot be read.
    pub async fn site(self, subject: &CertificateSubject) -> Result<Site, OpError> {
        let name = subject.name.clone();
        self.ops.read_local(move |tables| certificate::site(tables, &name)).await
    }

    /// Makes an order due. Returns the site as it was before.
    ///
    /// # Errors
    /// If the cluster is unavailable, or paused after a restore.
    pub async fn request_renewal(self, subject: &CertificateSubject) -> Result<Site, OpError> {
        let name = subject.name.clone();
        let site = self.ops.read_linearizable(move |tables| certificate::site(tables, &name));
        let site = site.await?;
        self.ops.propose_as_node(RequestRenewal { name: subject.name.clone() }).await?;
        Ok(site)
    }
}
