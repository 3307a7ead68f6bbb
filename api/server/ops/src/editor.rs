//! Access tokens for office editors and media players. Any node can verify one, and issuing one
//! writes nothing.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use node_base::{CredentialId, Duration, FileId, Name, SessionId, TenantId, Timestamp, UserId};
use raft_meta::command::editor::SetEditorBase;
use raft_meta::query::editor::{self, EditorFile};
use raft_meta::table;
use raft_meta::table::cluster::Clusters;
use raft_meta::table::item::ItemId;
use raft_meta::table::lock::{EditorBase, EditorBases};
use ring::hmac;
use serde::{Deserialize, Serialize};

use crate::call::Ops;
use crate::error::OpError;
use crate::files::{Files, Operation};

const TAG_BYTES: usize = 32;
/// A token with more time left was issued by a clock that was ahead.
const LIFETIME_MAX: Duration = Duration::from_secs(11 * 3_600);

/// Lets an editor act as a user on one file. Permissions are still checked on every request.
///
/// The token is base64url of the postcard bytes and their HMAC-SHA256.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EditorGrant {
    pub tenant: TenantId,
    pub user: UserId,
    pub file: FileId,
    /// Whether the credential that requested the grant had the scope to write.
    pub may_write: bool,
    /// The app password or API key that requested the grant. Revoking it ends the grant.
    pub credential: Option<CredentialId>,
    pub expires_at: Timestamp,
    /// That of the token which requested the grant. A new password ends the grant.
    pub password_epoch: Option<u64>,
    /// The file's name, if the user could write to it. A refused save is kept under this name.
    pub writable_name: Option<Name>,
    /// The id of the token which requested the grant. Revoking its device ends the grant.
    pub token: Option<SessionId>,
    /// When the version was written that was current as the user opened the file.
    pub opened: Option<Timestamp>,
}

impl EditorGrant {
    fn decode(bytes: &[u8]) -> Option<Self> {
        // A token of release 1.0.0 ends before `opened`. The added byte reads as `None`.
        postcard::from_bytes(&[bytes, &[0]].concat()).ok()
    }
}

/// The operations of office editors' tokens.
#[derive(Clone, Copy)]
pub struct EditorOps<'a> {
    ops: &'a Ops,
    /// Part of the key, so that a token is valid for one purpose only.
    purpose: &'static [u8],
}

impl Ops {
    pub fn editor(&self) -> EditorOps<'_> {
        EditorOps { ops: self, purpose: b"editor tokens" }
    }

    /// Returns the same operations for the tokens with which a media player streams a file.
    pub fn media_player(&self) -> EditorOps<'_> {
        EditorOps { ops: self, purpose: b"media player tokens" }
    }
}

impl EditorOps<'_> {
    /// Returns the access token for a grant.
    ///
    /// # Errors
    /// If the metadata store cannot be read.
    pub async fn sign_editor_grant(self, grant: &EditorGrant) -> Result<String, OpError> {
        let mut bytes = postcard::to_allocvec(grant).expect("a grant is plain data");
        let tag = hmac::sign(&self.editor_key().await?, &bytes);
        bytes.extend(tag.as_ref());
        Ok(URL_SAFE_NO_PAD.encode(bytes))
    }

    /// Returns the grant of a token that this cluster signed, until `grace` after it expires.
    ///
    /// # Errors
    /// If the metadata store cannot be read.
    pub async fn verify_editor_token(
        self,
        token: &str,
        grace: Duration,
    ) -> Result<Option<EditorGrant>, OpError> {
        let key = self.editor_key().await?;
        let bytes = URL_SAFE_NO_PAD.decode(token).unwrap_or_default();
        let signed = bytes.split_last_chunk::<TAG_BYTES>();
        let signed = signed.filter(|&(claims, tag)| hmac::verify(&key, claims, tag).is_ok());
        let grant = signed.and_then(|(claims, _)| EditorGrant::decode(claims));
        let now = self.ops.world.wall();
        Ok(grant.filter(|grant| {
            now < grant.expires_at.after(grace) && grant.expires_at <= now.after(LIFETIME_MAX)
        }))
    }

    async fn editor_key(self) -> Result<hmac::Key, OpError> {
        // The cluster's key never changes, so a stale read is correct.
        let row = self.ops.read_local(|tables| table::get::<Clusters>(tables, &())).await?;
        let cluster = row.ok_or(OpError::unavailable())?.cursor_key;
        let material = [cluster.as_slice(), self.purpose].concat();
        Ok(hmac::Key::new(hmac::HMAC_SHA256, &material))
    }
}

impl Files<'_> {
    /// Returns a file's properties and locks for an editor. Requires READ.
    pub async fn stat_for_editor(&self, file: FileId) -> Result<EditorFile, OpError> {
        let stat =
            self.ops.query(self.call, move |tables, viewer| editor::file(tables, viewer, file));
        self.run(Operation::Stat, stat).await
    }

    /// Records which versions the editor knows of a file that the caller has just read or saved.
    /// A failure is only logged, because that read or save stands.
    pub async fn set_editor_base(&self, file: FileId, base: EditorBase) {
        let tenant = self.call.tenant();
        let is_new = self.ops.read_local(move |tables| {
            Ok(table::get::<EditorBases>(tables, &(tenant, ItemId::File(file)))? != Some(base))
        });
        let result = match is_new.await {
            Ok(true) => self.ops.propose_as_node(SetEditorBase { tenant, file, base }).await,
            other => other.map(drop),
        };
        if let Err(error) = result {
            tracing::warn!(%file, %error, "cannot record the version that an editor has loaded");
        }
    }

    /// Returns what has this name in a file's folder. Requires CREATE on the folder.
    pub async fn sibling(&self, file: FileId, name: &str) -> Result<Option<ItemId>, OpError> {
        let name = name.to_owned();
        let found = self
            .ops
            .query(self.call, move |tables, viewer| editor::sibling(tables, viewer, file, &name));
        self.run(Operation::Resolve, found).await
    }
}

#[cfg(test)]
mod tests {
    use node_base::{FileId, TenantId, Timestamp, UserId};

    use super::EditorGrant;

    #[test]
    fn a_grant_is_read_with_and_without_its_last_field() {
        let mut grant = EditorGrant {
            tenant: TenantId::from(1),
            user: UserId::from(2),
            file: FileId::from(3),
            may_write: true,
            credential: None,
            expires_at: Timestamp::from_millis(4),
            password_epoch: Some(5),
            writable_name: None,
            token: None,
            opened: None,
        };
        let bytes = postcard::to_allocvec(&grant).unwrap();
        assert_eq!(EditorGrant::decode(&bytes[..bytes.len() - 1]).as_ref(), Some(&grant));
        grant.opened = Some(Timestamp::from_millis(6));
        assert_eq!(EditorGrant::decode(&postcard::to_allocvec(&grant).unwrap()), Some(grant));
    }
}
