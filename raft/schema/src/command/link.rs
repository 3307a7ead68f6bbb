//! Commands for external links: those of their owners, of their visitors and of maintenance. A
//! *drop zone* is an upload-only link.

use node_base::{LinkId, Sha256, ShareId, TenantId, Timestamp, VersionId};
use serde::{Deserialize, Serialize};

use super::output::BatchOutput;
use super::{BatchFile, TenantSettingsChange, commands};
use crate::outcome::ItemView;
use crate::table::acl::Target;
use crate::table::attribute::AttributePatch;
use crate::table::link::{Access, Action, LinkChange, LinkKind, LinkRefusal, LinkSecrets};

commands! {
    /// `client` is the network by which attempts are throttled.
    pub enum LinkCommand in Command::Link {
        Create {
            root: Target,
            share: ShareId,
            kind: LinkKind,
            secrets: LinkSecrets,
            settings: Box<LinkChange>,
        } -> LinkId, feature_level 2, by User, escalates_to Nothing, tenant_alive ViaCaller,
            guests Refused, scoped_tokens Refused;
        Update {
            link: LinkId,
            change: Box<LinkChange>,
            /// Replaces the link's key if the password changes.
            signing_key: [u8; 32],
        } -> LinkId, feature_level 2, by User, escalates_to Nothing, tenant_alive ViaCaller,
            guests IfPermitted, scoped_tokens Refused;
        Regenerate { link: LinkId, secrets: LinkSecrets } -> LinkId, feature_level 2, by User,
            escalates_to Nothing, tenant_alive ViaCaller, guests IfPermitted,
            scoped_tokens Refused;
        Revoke { link: LinkId } -> (), feature_level 2, by User, escalates_to Nothing,
            tenant_alive ViaCaller, guests IfPermitted, scoped_tokens Refused;
        /// Updates the caller's tenant and its link policy together.
        UpdateTenantPolicy {
            display_name: Option<String>,
            settings: TenantSettingsChange,
            password_required: Option<bool>,
            max_lifetime_days: Option<Option<u32>>,
        } -> TenantId, feature_level 2, by User, escalates_to Nothing, tenant_alive ViaCaller,
            guests IfPermitted, scoped_tokens Refused;
        /// Records a checked credential. A throttled client is refused whether or not it failed.
        RecordAttempt {
            client: String,
            failure: Option<LinkRefusal>,
        } -> (), feature_level 2, by Link, escalates_to Nothing, tenant_alive ViaCaller;
        /// Mails a one-time code to the visitor's address, and voids earlier ones.
        IssueCode { client: String, code: String, digest: Sha256 } -> (), feature_level 2, by Link,
            escalates_to Nothing, tenant_alive ViaCaller;
        RedeemCode { client: String, digest: Sha256 } -> VisitOutcome, feature_level 2, by Link,
            escalates_to Nothing, tenant_alive ViaCaller;
        /// Counts a request against the link's limits, and logs it.
        Count {
            session: Option<SessionId>,
            action: Action,
            path: Option<String>,
            download: Option<DownloadCharge>,
        } -> (), feature_level 2, by Link, escalates_to Nothing, tenant_alive ViaCaller;
        /// Gives a session back the bytes of an interrupted response that were not sent.
        Refund { session: SessionId, version: VersionId, bytes: u64 } -> (), feature_level 2,
            by Link, escalates_to Nothing, tenant_alive ViaCaller;
        /// Appends requests that changed nothing to the access logs.
        Log { entries: Vec<(TenantId, LinkId, Access)> } -> (), feature_level 2, by Node,
            escalates_to Nothing, tenant_alive ViaRows;
        /// Removes expired grants, revokes a link whose item or creator is gone, and deletes one
        /// that was revoked long ago.
        Sweep { tenant: TenantId, link: LinkId, limit: u32 } -> u32, feature_level 2, by Node,
            escalates_to Nothing, tenant_alive ViaRows;
        /// Returns the id of the folder at a path in a drop zone. Each folder on the path is one
        /// that this batch has made, now or earlier, under a number if its name was taken.
        DropFolder { batch: Sha256, path: Vec<String> } -> ItemView, feature_level 4, by Link,
            escalates_to Nothing, tenant_alive ViaCaller;
        /// Like `Update`, and turns a VIEW link into a DOWNLOAD link or back.
        UpdateWithKind {
            link: LinkId,
            kind: LinkKind,
            change: Box<LinkChange>,
            signing_key: [u8; 32],
        } -> LinkId, feature_level 4, by User, escalates_to Nothing, tenant_alive ViaCaller,
            guests Refused, scoped_tokens Refused;
        /// Sets what a drop zone asks its visitors. A blank text removes the question.
        SetQuestion { link: LinkId, question: String } -> (), feature_level 5, by User,
            escalates_to Nothing, tenant_alive ViaCaller, guests Refused, scoped_tokens Refused;
        /// Stores files in a drop zone, each with the `answer` to its question, and in folders as
        /// `DropFolder` makes them. Each succeeds or fails on its own.
        DropFiles { batch: Sha256, files: Vec<BatchFile>, answer: AttributePatch } -> BatchOutput,
            feature_level 7, by Link, escalates_to Nothing, tenant_alive ViaCaller;
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct SessionId {
    pub expires_at: Timestamp,
    pub number: u64,
}

/// Content that counts against the download limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum DownloadCharge {
    /// `bytes` of a version that has `size` bytes.
    File { version: VersionId, size: u64, bytes: u64 },
    /// A folder as a ZIP file, which cannot be resumed and counts every time.
    Archive,
}

/// What a visitor's command decided.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum VisitOutcome {
    Allowed,
    /// The code is wrong. This is not a refusal, because the failure is stored.
    WrongCode,
}
