//! The kinds of problem. Their names are public: they appear in JSON and as metric labels.

/// Anything above `Info` keeps the verdict from being healthy.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    Critical,
    Warning,
    Info,
}

impl Severity {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Critical => "critical",
            Self::Warning => "warning",
            Self::Info => "info",
        }
    }
}

macro_rules! kinds {
    ($($kind:ident $name:literal $severity:ident,)*) => {
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum ProblemKind {
            $($kind,)*
        }

        impl ProblemKind {
            pub const ALL: &[Self] = &[$(Self::$kind,)*];

            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$kind => $name,)*
                }
            }

            pub const fn severity(self) -> Severity {
                match self {
                    $(Self::$kind => Severity::$severity,)*
                }
            }
        }
    };
}

kinds! {
    NoLeader "no_leader" Critical,
    ChunksLost "chunks_lost" Critical,
    KeyUnavailable "key_unavailable" Critical,
    NodeFull "node_full" Critical,
    MetadataFull "metadata_full" Critical,
    MetadataDeleted "metadata_deleted" Critical,
    CertificateMissing "certificate_missing" Critical,
    RolledBack "rolled_back" Critical,
    NodeDown "node_down" Warning,
    NodeUnreachable "node_unreachable" Warning,
    DriveFailing "drive_failing" Warning,
    DriveFull "drive_full" Warning,
    DriveHung "drive_hung" Warning,
    DriveMissing "drive_missing" Warning,
    RedundancyReduced "redundancy_reduced" Warning,
    ContentUnchecked "content_unchecked" Warning,
    Clock "clock" Warning,
    VaultToken "vault_token_expiring" Warning,
    BackupFailed "backup_failed" Warning,
    BackupOverdue "backup_overdue" Warning,
    BackupDamaged "backup_damaged" Warning,
    JobFailing "job_failing" Warning,
    LoopFailing "loop_failing" Warning,
    SinkFailing "siem_sink_failing" Warning,
    WebhookFailing "webhook_failing" Warning,
    DirectoryFailing "directory_sync_failing" Warning,
    ConnectorFailing "connector_failing" Warning,
    PermissionsOutdated "permissions_outdated" Warning,
    EmbeddingFailing "embedding_failing" Warning,
    SearchFailing "search_failing" Warning,
    MailFailing "mail_failing" Warning,
    IdentityFailing "identity_provider_failing" Warning,
    EditorFailing "office_editor_failing" Warning,
    PreviewFailing "preview_failing" Warning,
    CertificateFailing "certificate_failing" Warning,
    CertificateRenewal "certificate_renewal_failing" Warning,
    BelongingsPaused "belongings_paused" Warning,
    ScannerDown "scanner_down" Warning,
    SignaturesOutdated "signatures_outdated" Warning,
    Other "other" Warning,
    LowSpace "low_space" Info,
    LayoutStaged "layout_staged" Info,
    QuorumNeedsZone "quorum_needs_zone" Info,
    Paused "paused" Info,
    BackupPaused "backup_paused" Info,
    EventSetAside "audit_event_set_aside" Info,
    MailDropped "mail_dropped" Info,
    JobFailed "job_failed" Info,
    ConfirmationNeeded "confirmation_needed" Info,
    EntrySkipped "directory_entry_skipped" Info,
    BelongingsUnreviewed "belongings_unreviewed" Info,
    OffboardingPending "offboarding_pending" Info,
    ReportMissing "report_missing" Info,
}

impl ProblemKind {
    /// Returns `Other` for a kind that only a newer version knows.
    pub fn from_name(name: &str) -> Self {
        Self::ALL.iter().copied().find(|kind| kind.name() == name).unwrap_or(Self::Other)
    }

    /// Whether stopping another node could make files unavailable. A rolling restart waits only for
    /// these kinds, so that one tenant's broken webhook cannot hold up an upgrade.
    pub const fn blocks_restart(self) -> bool {
        matches!(
            self,
            Self::NoLeader
                | Self::ChunksLost
                | Self::KeyUnavailable
                | Self::MetadataFull
                | Self::MetadataDeleted
                | Self::NodeDown
                | Self::NodeUnreachable
                | Self::DriveFailing
                | Self::DriveHung
                | Self::RedundancyReduced
                | Self::ContentUnchecked
        )
    }
}
