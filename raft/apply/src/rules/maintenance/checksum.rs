//! Stores the SHA-256 of a file version that a node has computed in the background. If the client
//! declared a different one, the content stays and a critical audit event reports the mismatch.

use node_base::{FileId, Sha256, TenantId, VersionId};
use raft_schema::table;
use raft_schema::table::audit::{Category, Severity};
use raft_schema::table::item::{
    Body, Checksum, ItemId, Items, UnverifiedVersions, Version, Versions,
};

use crate::rules::audit::{self, Draft};
use crate::rules::item::index;
use crate::rules::{Abort, Txn};

/// Ignores a version that is gone or verified. A renumbered one is queued under its new number.
pub(super) fn set(
    txn: &mut Txn<'_>,
    key: (TenantId, FileId, u32),
    id: VersionId,
    sha256: Sha256,
) -> Result<u32, Abort> {
    let (tenant, file, _) = key;
    let found = table::get::<Versions>(txn.reader(), &key)?;
    let is_known = |version: &Version| {
        matches!(version.checksum, Checksum::Verified(_) | Checksum::Mismatch(_))
    };
    if found.as_ref().is_none_or(is_known) {
        table::delete::<UnverifiedVersions>(txn.tables, &key)?;
    }
    let Some(mut version) = found.filter(|version| version.id == id) else { return Ok(0) };
    version.checksum = match version.checksum {
        Checksum::Unknown => Checksum::Verified(sha256),
        Checksum::Pending(declared) if declared == sha256 => Checksum::Verified(sha256),
        Checksum::Pending(declared) => {
            audit_mismatch(txn, tenant, file, (declared, sha256))?;
            Checksum::Mismatch(sha256)
        }
        Checksum::Verified(_) | Checksum::Mismatch(_) => return Ok(0),
    };
    table::put::<Versions>(txn.tables, &key, &version)?;
    table::delete::<UnverifiedVersions>(txn.tables, &key)?;
    let key = (tenant, ItemId::File(file));
    if let Some(mut item) = table::get::<Items>(txn.reader(), &key)?
        && let Body::File(body) = &mut item.body
        && body.version_id == version.id
    {
        body.checksum = version.checksum;
        // The smallest step changes the `ETag`, and does not make the file new to a used-up link.
        item.revision = match txn.level()? >= node_base::feature::USED_UP_LINKS {
            true => item.revision + 1,
            false => txn.index,
        };
        index::put(txn, tenant, key.1, &item)?;
        // A job that is moving the file has staged its row, and need not start over for this.
        let (checksum, revision) = (version.checksum, item.revision);
        raft_schema::staging::amend::<Items>(txn.tables, &key, |staged| {
            if let Body::File(body) = &mut staged.body {
                (body.checksum, staged.revision) = (checksum, revision);
            }
        })?;
    }
    Ok(1)
}

fn audit_mismatch(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    file: FileId,
    (declared, found): (Sha256, Sha256),
) -> Result<(), Abort> {
    let draft = Draft {
        category: Category::Security,
        severity: Severity::Critical,
        action: "file.checksum_mismatch",
        resource: Some(file.to_string()),
        payload: vec![
            ("declared_sha256", declared.to_string()),
            ("found_sha256", found.to_string()),
        ],
    };
    audit::record(txn, tenant, draft)
}
