//! What to do about each kind of problem.

use api_ops::problems::ProblemKind as Kind;

/// `flags` make a suggested command reach the same node as this one.
pub(super) fn next_step(kind: Kind, node: Option<u64>, flags: &str) -> String {
    let node = node.map_or("the leader".to_owned(), |node| format!("node {node}"));
    let template = STEPS.iter().find(|(kinds, _)| kinds.contains(&kind));
    let template = template.map_or("Check the log of {node}.", |(_, step)| step);
    template.replace("{node}", &node).replace("{flags}", flags)
}

const STEPS: &[(&[Kind], &str)] = &[
    (
        &[Kind::NoLeader],
        "Wait a few seconds for an election. If none succeeds, check the network and the logs.",
    ),
    (
        &[Kind::ChunksLost],
        "List the lost files with `scaidrived lost-files{flags}`. Bring back missing nodes and \
         drives, or run: scaidrived backup repair{flags}",
    ),
    (&[Kind::KeyUnavailable], "Restore the key provider of {node}."),
    (&[Kind::NodeFull], "Add a drive to {node}, add a node, or delete files and empty the trash."),
    (
        &[Kind::MetadataFull],
        "Grow the first drive of {node}, or free space on it. The node resumes by itself.",
    ),
    (
        &[Kind::MetadataDeleted],
        "Take a backup before you stop {node}. If its files were moved, move them back. Otherwise \
         replace the node, or restore that backup if no other node has the metadata.",
    ),
    (
        &[Kind::RolledBack],
        "Access that ended after the copy was made is back. Follow \
         deploy/runbooks/lost-node.md#node-rolled-back: recover with `--rolled-back`, and repeat \
         the revocations.",
    ),
    (&[Kind::LowSpace], "Free space on {node}, or grow its drive. The work resumes by itself."),
    (&[Kind::DriveFailing], "Check the log of {node}, and replace the drive."),
    (
        &[Kind::DriveMissing],
        "Mount the node's own drive, remove it from the data directories, or accept an empty one \
         with `scaidrived drive replace DIR`. Then restart {node}.",
    ),
    (
        &[Kind::DriveFull],
        "Free space or inodes on the full drive of {node}, grow it, or drain it. Compare the \
         drives: scaidrived drive list{flags}",
    ),
    (
        &[Kind::DriveHung],
        "Check the hung drive and the kernel log of {node}. If it does not recover, drain it \
         with `scaidrived drive drain`. The process cannot exit while a write hangs, so taking the \
         drive out may need a reboot.",
    ),
    (
        &[Kind::QuorumNeedsZone],
        "To keep serving without any one zone, run nodes that may vote in at least three zones.",
    ),
    (
        &[Kind::LayoutStaged],
        "Review the changes with `scaidrived layout show{flags}`, then run: scaidrived layout \
         apply{flags}",
    ),
    (
        &[Kind::RedundancyReduced],
        "Repair is automatic while enough nodes respond and have space. Wait for it: scaidrived \
         status --wait{flags}",
    ),
    (
        &[Kind::ContentUnchecked],
        "Keep all nodes running, and wait for the check: scaidrived status --wait{flags}",
    ),
    (
        &[Kind::Clock],
        "Compare `date` on every node with the real time, correct it, and run any `scaidrived \
         clock` command that the problem names.",
    ),
    (
        &[Kind::VaultToken],
        "Write a periodic token with Vault's default policy to encryption.vault_token_file on \
         {node}. No restart is needed.",
    ),
    (&[Kind::BackupFailed], "Fix the cause, then run: scaidrived backup run{flags}"),
    (
        &[Kind::BackupOverdue],
        "Look for a pause, or a run that is stuck or too slow: scaidrived backup status{flags}",
    ),
    (&[Kind::BackupPaused], "Resume the backups: scaidrived backup resume{flags}"),
    (
        &[Kind::BackupDamaged],
        "Repair what the cluster still has with `scaidrived backup run{flags}`. If a backup \
         stays damaged, delete it: scaidrived backup delete NUMBER{flags}",
    ),
    (&[Kind::JobFailing], "Fix the cause. The console's Jobs page shows the next attempts."),
    (
        &[Kind::JobFailed],
        "Repeat the operation if it is still needed. A failed job is listed for up to 7 days.",
    ),
    (
        &[Kind::LoopFailing, Kind::SearchFailing],
        "Fix the cause on {node}; its log has the details. The node retries by itself.",
    ),
    (
        &[Kind::SinkFailing, Kind::WebhookFailing],
        "Restore the receiver, or have the tenant's administrator correct or disable it on the \
         console's Webhooks page. The next delivery clears this.",
    ),
    (
        &[Kind::EventSetAside],
        "Have the tenant's administrator read `scaidrive webhook log ID --set-aside`, fix the \
         receiver, and run `scaidrive webhook resend ID` or `dismiss ID`.",
    ),
    (
        &[Kind::MailDropped],
        "Check the address, and repeat the invitation or request. This is listed for a day.",
    ),
    (
        &[Kind::DirectoryFailing],
        "Restore the directory server, or have the tenant's administrator correct the settings \
         on the console's Directory page and sync again.",
    ),
    (
        &[Kind::ConnectorFailing],
        "Have the tenant's administrator fix the errors on the console's Connectors page and \
         sync again. A connector that imports permissions must also be resumed.",
    ),
    (
        &[Kind::PermissionsOutdated],
        "Have the tenant's administrator purge each folder or keep its permissions: see the \
         console's Connectors page, or `scaidrive connector former-targets`.",
    ),
    (
        &[Kind::EmbeddingFailing],
        "Restore the embedding provider or vector store, or have the tenant's administrator \
         check the provider and the token budget in the console.",
    ),
    (
        &[Kind::MailFailing],
        "Check the mail server and its settings, or wait if a daily quota is spent. This \
         clears once messages are delivered again.",
    ),
    (
        &[Kind::IdentityFailing],
        "Restore the identity provider, or correct identity.issuers on {node}. A tenant's \
         administrator corrects the tenant's own provider in the console.",
    ),
    (
        &[Kind::PreviewFailing],
        "Repair LibreOffice or search.libreoffice_dir on {node}. To do without it, set \
         search.libreoffice = false.",
    ),
    (
        &[Kind::CertificateFailing],
        "Correct the files of tls_cert and tls_key on {node}, then send SIGHUP: systemctl reload \
         scaidrived",
    ),
    (
        &[Kind::CertificateMissing, Kind::CertificateRenewal],
        "Fix the cause. The cluster retries by itself, or at once with: scaidrived certificate \
         renew{flags}",
    ),
    (
        &[Kind::ScannerDown],
        "Start or repair the clamd of {node}. Scanning resumes by itself. See the queue: \
         scaidrived antivirus status{flags}",
    ),
    (
        &[Kind::SignaturesOutdated],
        "Run freshclam for the clamd of {node}, and check that it runs regularly.",
    ),
    (
        &[Kind::EditorFailing],
        "Start the office editor, or correct wopi.discovery_url on {node}. Its log has the cause.",
    ),
    (
        &[Kind::Paused],
        "Inspect the restored data. Access that ended after the backup is back: repeat the \
         off-boardings, revocations and password resets, and the changes to legal holds, \
         retention policies and content rules. Unless this is a test copy, then run: \
         scaidrived resume all{flags}",
    ),
    (
        &[Kind::ConfirmationNeeded],
        "Have the tenant's administrator review the waiting changes on the console's Directory \
         or Connectors page.",
    ),
    (
        &[Kind::EntrySkipped],
        "Have the tenant's administrator review the problems on the console's Directory page.",
    ),
    (
        &[Kind::BelongingsPaused, Kind::BelongingsUnreviewed],
        "Have an administrator adopt or end each on the console's Off-boarding page, or with \
         `scaidrive belongings`. If the tenant is locked out, a super administrator first runs \
         `scaidrive tenant add-admin`.",
    ),
    (
        &[Kind::OffboardingPending],
        "Have the tenant's administrator off-board those who have left, on the console's \
         Off-boarding page.",
    ),
    (&[Kind::ReportMissing], "If this lasts, run `scaidrived status` on {node}."),
];
