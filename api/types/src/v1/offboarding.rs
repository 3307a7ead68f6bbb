//! Ending a user's access and handing their data to a successor.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::belongings::Belonging;
use super::jobs::Job;
use crate::Time;

/// A request to off-board a user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct StartOffboarding {
    /// The active user who takes over.
    pub successor_id: String,
    /// Revokes the user's external links instead of handing them over.
    #[serde(default)]
    pub revoke_links: bool,
}

/// The successor for whom an off-boarding is previewed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct OffboardingPreviewQuery {
    /// The active user who would take over.
    pub successor_id: String,
}

/// What an off-boarding would end and hand over.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct OffboardingPreview {
    /// Sessions of the built-in provider. Those of other providers end too, but are not counted.
    pub sessions: u64,
    /// Registered sync devices.
    pub devices: u64,
    /// App passwords, including expired ones.
    pub app_passwords: u64,
    /// Locks that the user holds or shares.
    pub locks: u64,
    /// External links that are not revoked.
    pub links: u64,
    /// Files that the user owns in any share, including those in the trash.
    pub files: u64,
    /// Folders that the user owns in any share, including those in the trash.
    pub folders: u64,
    /// What moves to the successor's quota, including old versions.
    pub used_bytes: u64,
    /// How far the successor would be over quota. This does not stop the handover.
    pub excess_bytes: u64,
    /// The shares that the user owns.
    pub shares: Vec<OffboardingShare>,
    /// Other shares in which the user has a role and the successor has none. The successor gets
    /// access to what the user owns there.
    pub other_shares: Vec<OffboardingShare>,
    /// False if there are more shares or locks than a preview reads.
    pub is_complete: bool,
    /// The user's devices and all that they set up, each with what would happen to it.
    #[serde(default)]
    pub belongings: Vec<Belonging>,
}

/// A share that an off-boarding affects.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct OffboardingShare {
    /// The share's id.
    pub id: String,
    /// The share's name.
    pub name: String,
}

/// What an off-boarding has done so far.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct OffboardingCounts {
    /// Locks released.
    pub locks: u64,
    /// Shares handed over.
    pub shares: u64,
    /// Folders handed over.
    pub folders: u64,
    /// Files handed over.
    pub files: u64,
    /// Open conflicts handed over.
    pub conflicts: u64,
    /// Links handed over.
    pub links: u64,
    /// Of `links`, those that were disabled for the successor to review.
    pub disabled_links: u64,
    /// Links revoked.
    pub revoked_links: u64,
    /// Items, conflicts and links that stayed with the user.
    pub skipped: u64,
}

/// An item, conflict or link that stayed with the user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct OffboardingSkip {
    /// Its id.
    pub resource_id: String,
    /// `no_access`, `mirrored_permissions` or `limit_reached`. More reasons may be added.
    pub reason: String,
}

/// A user's latest off-boarding.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct Offboarding {
    /// The user who left.
    pub user_id: String,
    /// The user who takes over.
    pub successor_id: String,
    /// Whether links are revoked instead of handed over.
    pub revoke_links: bool,
    /// When it was requested.
    pub started_at: Time,
    /// Whether the job ran to its end.
    pub is_complete: bool,
    /// What the job has done.
    pub counts: OffboardingCounts,
    /// The first 100 of what was skipped. The audit log has all, as `offboarding.skipped`.
    pub skipped: Vec<OffboardingSkip>,
    /// Null once the finished job has expired.
    pub job: Option<Job>,
    /// The first 1,000 belongings, each with what happened to it.
    #[serde(default)]
    pub belongings: Vec<Belonging>,
}

/// The merge of two accounts of one person.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct AccountMerge {
    /// The active user whose account remains.
    pub successor_id: String,
}
