//! Reads the enum values that a later server may send.
//!
//! A field of a response names one of these functions in `deserialize_with`. The enums themselves
//! stay strict, so the server rejects an unknown value in a request. So does a field on which a
//! client must not guess, such as an item's type, an ACL entry or the outcome of a write.

use std::fmt;
use std::marker::PhantomData;

use serde::de::value::StrDeserializer;
use serde::de::{DeserializeOwned, Error, Visitor};
use serde::{Deserialize, Deserializer};

use crate::v1;

#[cfg(test)]
mod tests;

/// An enum with a variant that stands for unknown values.
pub(crate) trait Fallback: DeserializeOwned {
    /// `Unknown`, or else the variant that promises the least.
    const FALLBACK: Self;
}

macro_rules! declare_fallbacks {
    ($($type:ty => $variant:ident,)*) => {$(
        impl Fallback for $type {
            const FALLBACK: Self = Self::$variant;
        }
    )*};
}

declare_fallbacks! {
    v1::access::AccessDisclosure => Own,
    v1::access::AccessReasonType => Entry,
    v1::accounts::GuestSignInStatus => AskAdministrator,
    v1::accounts::ImportRowResult => Failed,
    v1::accounts::WelcomeStatus => Unknown,
    v1::admin::ProvisioningSource => Manual,
    v1::admin::TenantStatus => Suspended,
    v1::admin::UserStatus => Suspended,
    v1::antivirus::NotScannedCause => Unknown,
    v1::antivirus::ScanStatus => Unknown,
    v1::content_rules::UncheckedCause => Unknown,
    v1::audit::Category => Security,
    v1::audit::Severity => Warning,
    v1::backup_restores::BackupRestoreIssueKind => Failed,
    v1::backups::BackupRunKind => Verify,
    v1::belongings::BelongingAction => Review,
    v1::budgets::BudgetTarget => Unknown,
    v1::cluster::ClusterHealth => Degraded,
    v1::cluster::NodeRole => Learner,
    v1::cluster::NodeSeat => Learns,
    v1::cluster::NodeState => Down,
    v1::conflicts::ConflictStatus => Open,
    v1::conflicts::ConflictType => Content,
    v1::connectors::ConnectorListType => Unknown,
    v1::connectors::ConnectorRunStatus => Failed,
    v1::connectors::ConnectorRunTrigger => Schedule,
    v1::connectors::ConnectorStatus => Error,
    v1::connectors::ConnectorType => Unknown,
    v1::connectors::KeptBackReason => Unknown,
    v1::devices::DeviceKind => Token,
    v1::devices::WipeSupport => Unsupported,
    v1::directory_sync::DirectorySyncStatus => Unknown,
    v1::encryption::EncryptionState => Incomplete,
    v1::error::ErrorCode => Internal,
    v1::files::ChecksumStatus => Pending,
    v1::guests::GuestStatus => Suspended,
    v1::jobs::JobStatus => Failed,
    v1::links::LinkStatus => Disabled,
    v1::links::LinkType => View,
    v1::locks::LockSource => Unknown,
    v1::notices::NoticeType => Changed,
    v1::permissions::Reason => Entry,
    v1::predecessors::CarryReason => Unknown,
    v1::predecessors::PredecessorStatus => Rejected,
    v1::quotas::LimitType => Hard,
    v1::service::CheckStatus => Failed,
    v1::service::ReadyStatus => Unready,
    v1::shares::InvitationStatus => Expired,
    v1::shares::RoleName => Reader,
    v1::shares::ShareType => Project,
    v1::sync::ChangeType => Updated,
    v1::text::TextStatus => Unknown,
    v1::unreadable::OcrStatus => Unknown,
    v1::unreadable::UnreadableCause => Unknown,
    v1::vectorization::ProviderStatus => Unknown,
    v1::webhooks::DeliveryStatus => Failed,
    v1::webhooks::WebhookStatus => Failing,
}

/// A variant of `T`, or `None` for any other string.
struct Variant<T>(Option<T>);

impl<T: Fallback> Variant<T> {
    fn or_fallback(self) -> T {
        self.0.unwrap_or(T::FALLBACK)
    }
}

impl<'de, T: DeserializeOwned> Deserialize<'de> for Variant<T> {
    fn deserialize<D: Deserializer<'de>>(input: D) -> Result<Self, D::Error> {
        if input.is_human_readable() {
            input.deserialize_str(VariantVisitor(PhantomData))
        } else {
            // Binary formats store a variant's position, not its name.
            T::deserialize(input).map(|variant| Self(Some(variant)))
        }
    }
}

struct VariantVisitor<T>(PhantomData<T>);

impl<T: DeserializeOwned> Visitor<'_> for VariantVisitor<T> {
    type Value = Variant<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string")
    }

    fn visit_str<E: Error>(self, name: &str) -> Result<Variant<T>, E> {
        Ok(Variant(T::deserialize(StrDeserializer::<E>::new(name)).ok()))
    }
}

/// Reads an unknown value as the enum's fallback.
pub(crate) fn fallback<'de, D: Deserializer<'de>, T: Fallback>(input: D) -> Result<T, D::Error> {
    Variant::<T>::deserialize(input).map(Variant::or_fallback)
}

/// Like [`fallback`], for an optional field.
pub(crate) fn optional_fallback<'de, D: Deserializer<'de>, T: Fallback>(
    input: D,
) -> Result<Option<T>, D::Error> {
    Ok(Option::<Variant<T>>::deserialize(input)?.map(Variant::or_fallback))
}

/// Like [`fallback`], for a list in which positions matter.
pub(crate) fn fallbacks<'de, D: Deserializer<'de>, T: Fallback>(
    input: D,
) -> Result<Vec<T>, D::Error> {
    Ok(Vec::<Variant<T>>::deserialize(input)?.into_iter().map(Variant::or_fallback).collect())
}

/// Reads an unknown value as `None`.
pub(crate) fn none<'de, D: Deserializer<'de>, T: DeserializeOwned>(
    input: D,
) -> Result<Option<T>, D::Error> {
    Ok(Option::<Variant<T>>::deserialize(input)?.and_then(|variant| variant.0))
}

/// Leaves unknown values out of a list.
pub(crate) fn omit<'de, D: Deserializer<'de>, T: DeserializeOwned>(
    input: D,
) -> Result<Vec<T>, D::Error> {
    Ok(Vec::<Variant<T>>::deserialize(input)?.into_iter().filter_map(|variant| variant.0).collect())
}
