//! Lookups that are sent together with the request for a place's share, to save round trips.

use std::collections::BTreeMap;

use api_client::Client;
use futures_util::future::join_all;

use super::{Found, Place};
use crate::failure::Failure;

/// A path that a command may need, relative to its argument.
#[derive(Debug, Clone, Copy)]
pub enum Nearby<'a> {
    Itself,
    Parent,
    Child(&'a str),
}

/// What was at some paths when a command started. Use it before the command changes anything.
#[derive(Debug, Default)]
pub struct Ahead(BTreeMap<Vec<String>, Option<Found>>);

impl Ahead {
    /// Leaves out a lookup that fails. It is repeated, and reported, if its path is needed.
    pub(super) async fn fetch(
        client: &Client,
        share_id: &str,
        names: &[String],
        nearby: &[Nearby<'_>],
    ) -> Self {
        let paths = nearby.iter().map(|path| match *path {
            Nearby::Itself => names.to_vec(),
            Nearby::Parent => names[..names.len().saturating_sub(1)].to_vec(),
            Nearby::Child(name) => [names, &[name.to_owned()]].concat(),
        });
        let lookups = paths.filter(|names| !names.is_empty()).map(|names| async move {
            let path = format!("/{}", names.join("/"));
            let found = client.lookup(share_id, &path).await.ok()?;
            Some((names, found.map(Found::Item)))
        });
        Self(join_all(lookups).await.into_iter().flatten().collect())
    }

    /// Like [`Place::lookup`]. Each result serves only once.
    pub async fn lookup(&mut self, client: &Client, at: &Place) -> Result<Option<Found>, Failure> {
        match self.0.remove(&at.names) {
            Some(found) => Ok(found),
            None => at.lookup(client).await,
        }
    }

    /// Like [`Place::find`].
    pub async fn find(&mut self, client: &Client, at: &Place) -> Result<Found, Failure> {
        at.existing(self.lookup(client, at).await?)
    }
}
