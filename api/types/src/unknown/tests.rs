use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::v1::Item;
use crate::v1::backups::{BackupRun, BackupRunKind};
use crate::v1::files::File;
use crate::v1::permissions::AclEntry;
use crate::v1::predecessors::DeclaredPredecessors;
use crate::v1::renditions::RenditionBlock;
use crate::v1::service::ReadyChecks;
use crate::v1::shares::{Invitation, PatchMember};
use crate::v1::text::{FileText, TextStatus};
use crate::v1::users::{Me, TokenLimit};

/// Returns what `field` of a `T` becomes when it arrives as `sent`, or `None` for an error.
fn read<T: Serialize + DeserializeOwned>(base: T, field: &str, sent: Value) -> Option<Value> {
    let mut document = json!(base);
    document[field] = sent;
    let parsed: T = serde_json::from_str(&document.to_string()).ok()?;
    Some(json!(parsed)[field].take())
}

fn parse<T: DeserializeOwned>(document: Value) -> T {
    serde_json::from_value(document).expect("a valid document")
}

#[test]
fn responses_accept_unknown_values() {
    let new = || json!("new");
    let limit: TokenLimit = parse(json!({ "permissions": [] }));
    let declared: DeclaredPredecessors = parse(json!({ "results": [] }));
    let cases = [
        (read(Invitation::default(), "role", new()), json!("reader")),
        (read(Invitation::default(), "role", json!("admin")), json!("admin")),
        (read(BackupRun::default(), "state", new()), json!("failed")),
        (read(Item::File(File::default()), "checksum_status", new()), json!("pending")),
        (read(FileText::default(), "status", new()), json!("unknown")),
        (read(Me::default(), "admin_role", new()), Value::Null),
        (read(Me::default(), "admin_role", json!("tenant_admin")), json!("tenant_admin")),
        (read(ReadyChecks::default(), "encryption", new()), json!("failed")),
        (read(ReadyChecks::default(), "encryption", Value::Null), Value::Null),
        (read(limit, "permissions", json!(["NEW", "READ"])), json!(["READ"])),
        (read(declared, "results", json!(["new", "open"])), json!(["rejected", "open"])),
    ];
    for (index, (found, expected)) in cases.into_iter().enumerate() {
        assert_eq!(found, Some(expected), "case {index}");
    }
    let block: RenditionBlock = parse(json!({ "type": "new", "size": 1 }));
    assert_eq!(block, RenditionBlock::Unknown);
}

#[test]
fn requests_and_fields_that_allow_no_guess_reject_unknown_values() {
    assert_eq!(read(PatchMember::default(), "role", json!("new")), None);
    assert!(serde_json::from_value::<BackupRunKind>(json!("new")).is_err());
    assert!(serde_json::from_value::<TextStatus>(json!("unknown")).is_err());
    assert_eq!(read(AclEntry::default(), "permissions", json!(["NEW"])), None);
    assert_eq!(read(Item::File(File::default()), "type", json!("new")), None);
    assert_eq!(read(Invitation::default(), "role", json!(7)), None);
}
