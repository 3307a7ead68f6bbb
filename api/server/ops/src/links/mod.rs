//! External links: what their owners and their visitors do.
//!
//! Every visitor request starts with [`LinkOps::visit_link`], which reads the link linearizably,
//! so a change applies to the next request on every node. A request commits a command only if
//! it counts against a limit or checks a credential; all others reach the access log in batches.

mod drop_zone;
mod log;
mod password;
mod sender;
mod session;
mod sign_in;
mod thumbnail;
mod transfer;
mod visit;
mod withheld;

use std::sync::{Mutex, MutexGuard, PoisonError};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use node_base::{LinkId, ShareId, TenantId};
use raft_meta::command::link::{Create, Regenerate, Sweep, Update, UpdateWithKind};
use raft_meta::query;
use raft_meta::table::acl::Target;
use raft_meta::table::link::{LinkChange, LinkKind, LinkSecrets};

use crate::call::{Call, Ops};
use crate::error::OpError;

pub use drop_zone::{DropUpload, DropZone};
pub use raft_meta::query::link_input::{QUESTION_CHARS_MAX, SENDER_NAME_MAX, normalize_line};
pub use raft_meta::table::link::LIFETIME_DAYS_MAX;
pub use session::SESSION_LIFETIME;
pub use sign_in::{Credentials, SignIn};
pub use transfer::Receipt;
pub use visit::{Challenge, LinkClient, Visit, parse_network};

/// Characters of a short code, out of 32: 80 random bits.
const SHORT_CODE_LENGTH: usize = 16;
/// Links that one round of maintenance examines.
const SWEEP_LINKS: usize = 1_000;

/// What a node keeps in memory about links.
#[derive(Default)]
pub(crate) struct LinkRuntime {
    log: Mutex<log::LogBuffer>,
    hashing: password::Hashing,
    throttled: Mutex<sign_in::ThrottleCache>,
    sweep_start: Mutex<Option<(TenantId, LinkId)>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A link to create.
#[derive(Debug, Clone)]
pub struct NewLink {
    pub root: Target,
    /// The share that `root` is in.
    pub share: ShareId,
    pub kind: LinkKind,
    /// The password is in plain text.
    pub settings: LinkChange,
}

/// The operations of external links.
#[derive(Clone, Copy)]
pub struct LinkOps<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn links(&self) -> LinkOps<'_> {
        LinkOps { ops: self }
    }
}

impl LinkOps<'_> {
    /// Creates a link. Requires SHARE on its target.
    ///
    /// # Errors
    /// If a permission, a setting or the tenant's policy forbids it.
    pub async fn create_link(self, call: &Call, new: NewLink) -> Result<LinkId, OpError> {
        let NewLink { root, share, kind, settings } = new;
        let (settings, secrets) = (self.with_hashed_password(settings).await?, self.link_secrets());
        self.ops.propose(call, Create { root, share, kind, secrets, settings }).await
    }

    /// Changes a link's settings. A password is in plain text; changing it ends all sessions.
    ///
    /// # Errors
    /// If the caller does not manage the link, or a setting is invalid.
    pub async fn update_link(
        self,
        call: &Call,
        link: LinkId,
        change: LinkChange,
    ) -> Result<LinkId, OpError> {
        let change = self.with_hashed_password(change).await?;
        self.ops.propose(call, Update { link, change, signing_key: self.random_bytes() }).await
    }

    /// Like [`Self::update_link`], and switches the link between viewing and downloading.
    ///
    /// # Errors
    /// Also if the caller could not create a link of this kind.
    pub async fn update_link_with_kind(
        self,
        call: &Call,
        link: LinkId,
        kind: LinkKind,
        change: LinkChange,
    ) -> Result<LinkId, OpError> {
        let (change, signing_key) = (self.with_hashed_password(change).await?, self.random_bytes());
        self.ops.propose(call, UpdateWithKind { link, kind, change, signing_key }).await
    }

    /// Gives a link new URLs and ends its sessions.
    ///
    /// # Errors
    /// If the caller does not manage the link, or it is revoked.
    pub async fn regenerate_link(self, call: &Call, link: LinkId) -> Result<LinkId, OpError> {
        self.ops.propose(call, Regenerate { link, secrets: self.link_secrets() }).await
    }

    async fn with_hashed_password(
        self,
        mut change: LinkChange,
    ) -> Result<Box<LinkChange>, OpError> {
        if let Some(Some(password)) = &mut change.password {
            *password = password::hash(self.ops, password).await?;
        }
        Ok(Box::new(change))
    }

    /// Returns random secrets for a link.
    pub fn link_secrets(self) -> LinkSecrets {
        // Without the characters that are easily confused when a code is typed.
        const ALPHABET: &[u8; 32] = b"abcdefghijkmnpqrstuvwxyz23456789";
        let letters: [u8; SHORT_CODE_LENGTH] = self.random_bytes();
        let letters = letters.iter().map(|byte| char::from(ALPHABET[usize::from(byte % 32)]));
        LinkSecrets {
            token: URL_SAFE_NO_PAD.encode(self.random_bytes::<24>()),
            short_code: letters.collect(),
            signing_key: self.random_bytes(),
        }
    }

    fn random_bytes<const N: usize>(self) -> [u8; N] {
        let mut bytes = [0; N];
        self.ops.world.fill_random(&mut bytes);
        bytes
    }

    /// Cleans up after the next batch of links. Writes nothing unless one of them needs it.
    pub(crate) async fn sweep_links(self, limit: u32) -> Result<(), OpError> {
        let start = *lock(&self.ops.state::<LinkRuntime>().sweep_start);
        let batch = self.ops.read_local(move |tables| {
            query::link::sweep_batch(tables, query::log_time(tables)?, start, SWEEP_LINKS)
        });
        let batch = batch.await?;
        for (tenant, link) in batch.due {
            self.ops.propose_as_node(Sweep { tenant, link, limit }).await?;
        }
        *lock(&self.ops.state::<LinkRuntime>().sweep_start) = batch.next;
        Ok(())
    }
}
