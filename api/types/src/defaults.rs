//! The defaults that let a program complete a struct with `..Default::default()`.
//!
//! Each is the variant that allows or claims the least. None makes a field optional in JSON.

use crate::v1;
use crate::v1::error::{ErrorCode, ErrorInfo};

macro_rules! defaults {
    ($($type:ty => $variant:ident,)*) => {$(
        impl Default for $type {
            fn default() -> Self {
                Self::$variant
            }
        }
    )*};
}

defaults! {
    v1::ItemType => File,
    v1::ResourceType => File,
    v1::admin::ProvisioningSource => Manual,
    v1::admin::UserStatus => Inactive,
    v1::backup_restores::BackupEntryKind => File,
    v1::backups::BackupRunKind => Verify,
    v1::cluster::ClusterHealth => Unavailable,
    v1::files::ChecksumStatus => Pending,
    v1::jobs::JobStatus => Queued,
    v1::permissions::AceType => Deny,
    v1::permissions::AppliesTo => ThisAndChildren,
    v1::permissions::PermissionName => Read,
    v1::permissions::PrincipalType => User,
    v1::permissions::Reason => NoEntry,
    v1::service::CheckStatus => Failed,
    v1::shares::InvitationStatus => Expired,
    v1::shares::RoleName => Reader,
    v1::sync::ChangeType => Updated,
    v1::webhooks::WebhookStatus => Disabled,
}

impl Default for ErrorInfo {
    fn default() -> Self {
        Self::new(ErrorCode::Internal, String::new())
    }
}
