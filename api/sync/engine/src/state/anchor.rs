//! Ties a round to the folder in which it began.
//!
//! A round works with paths. Once its folder is moved or unmounted, they lead nowhere or into
//! another folder, and what the round sees there must not be stored. The state then refuses every
//! write, which has the same effect as a crash.

use std::path::{Path, PathBuf};
use std::sync::PoisonError;

use super::{State, StateError};

pub(super) struct Anchor {
    root: PathBuf,
    identity: String,
}

/// Removes the anchor when it is dropped.
pub struct AnchorGuard<'a>(&'a State);

impl Drop for AnchorGuard<'_> {
    fn drop(&mut self) {
        *self.0.anchor.lock().unwrap_or_else(PoisonError::into_inner) = None;
    }
}

impl State {
    pub fn anchor(&self, root: &Path, identity: &str) -> AnchorGuard<'_> {
        let anchor = Anchor { root: root.to_owned(), identity: identity.to_owned() };
        *self.anchor.lock().unwrap_or_else(PoisonError::into_inner) = Some(anchor);
        AnchorGuard(self)
    }

    pub fn check_anchor(&self) -> Result<(), StateError> {
        match &*self.anchor.lock().unwrap_or_else(PoisonError::into_inner) {
            Some(Anchor { root, identity })
                if self.host.identity(root).ok().flatten().as_ref() != Some(identity) =>
            {
                Err(StateError::Displaced(root.clone()))
            }
            _ => Ok(()),
        }
    }
}
