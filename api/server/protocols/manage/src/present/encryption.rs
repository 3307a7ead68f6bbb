//! The state of encryption at rest, for the REST API and the private socket.

use api_ops::conversion::{self, Wait};
use api_ops::meta::query::keys;
use api_ops::meta::table::conversion::Stage;
use api_ops::meta::{Reader, TableError};
use api_types::Time;
use api_types::v1::encryption::{EncryptionState, EncryptionStatus, EncryptionWait, KeyProblem};

pub(crate) fn status(tables: &dyn Reader) -> Result<EncryptionStatus, TableError> {
    let (keys, status) = (keys::status(tables)?, conversion::status(tables)?);
    let (root, status) = (keys.root.as_ref(), status.as_ref());
    let lost_chunks = status.map_or(0, |it| it.conversion.lost);
    let state = match status.map(|it| it.conversion.stage) {
        None => EncryptionState::Off,
        Some(Stage::Converting) => EncryptionState::Converting,
        Some(Stage::Deleting | Stage::Settling | Stage::Wiping) => EncryptionState::Purging,
        Some(Stage::Finished) if lost_chunks > 0 => EncryptionState::Incomplete,
        Some(Stage::Finished) => EncryptionState::Complete,
    };
    let running = status.filter(|it| it.conversion.stage != Stage::Finished);
    let wait = running.and_then(|it| it.wait.clone()).map(|wait| match wait {
        Wait::Key => (EncryptionWait::Key, Vec::new()),
        Wait::Chunks => (EncryptionWait::Chunks, Vec::new()),
        Wait::Nodes(nodes) => (EncryptionWait::Nodes, nodes),
        Wait::Space(nodes) => (EncryptionWait::Space, nodes),
        Wait::Uploads(nodes) => (EncryptionWait::Uploads, nodes),
    });
    let (waiting_for, nodes) = wait.unzip();
    let problems = keys.problems.into_iter();
    Ok(EncryptionStatus {
        state,
        enabled_at: keys.encryption.map(|it| Time(it.enabled_at)),
        provider: root.map(|(_, root)| root.wrapped.provider_name().to_owned()),
        recovery_key_fingerprint: root.map(|(_, root)| root.fingerprint.to_string()),
        root_key_version: root.map(|(version, _)| *version),
        root_key_created_at: root.map(|(_, root)| Time(root.created_at)),
        key_problems: problems.map(|(id, message)| KeyProblem { node: id.0, message }).collect(),
        job_id: running.and_then(|it| it.job).map(|id| id.to_string()),
        converted_chunks: running.map_or(0, |it| it.progress.done),
        total_chunks: running.and_then(|it| it.progress.total),
        lost_chunks,
        waiting_for,
        waiting_nodes: nodes.into_iter().flatten().map(|node| node.0).collect(),
    })
}
