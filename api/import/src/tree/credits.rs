//! Replaces the caller as the owner and author of what the import has written.

use api_sync_engine::Failure;
use api_types::Time;
use api_types::v1::import::{ATTRIBUTIONS_MAX, Attribution, VersionAttribution};
use futures_util::{TryStreamExt, stream};
use node_base::Timestamp;
use node_base::limits::VERSIONS_MAX;
use serde::{Deserialize, Serialize};

use super::Tree;
use super::rows::Step;
use crate::people;

/// The [`Credit`]s that are still to be sent, by the item's id in ScaiDrive.
const CREDITS: &str = "tree.credits";
const IN_FLIGHT: usize = 4;

/// Authors are manifest ids.
#[derive(Serialize, Deserialize)]
struct Credit {
    share_id: String,
    /// The author of the first version that is credited.
    author: Option<String>,
    /// The number, author and date in milliseconds of each version that needs more than that.
    versions: Vec<(u32, Option<String>, Option<i64>)>,
}

type Batch = (Vec<String>, Vec<Attribution>);

impl Tree<'_> {
    /// Notes a new folder, or a version with its number.
    pub(super) fn credit(
        &self,
        share_id: &str,
        item_id: &str,
        version: Option<(u32, &Step)>,
    ) -> Result<(), Failure> {
        let author = version.and_then(|(_, step)| step.author.clone());
        let earlier = match version {
            Some((2.., _)) => self.pass.journal.get(CREDITS, item_id)?,
            _ => None,
        };
        let (share_id, versions) = (share_id.to_owned(), Vec::new());
        let mut credit = earlier.unwrap_or(Credit { share_id, author: author.clone(), versions });
        if let Some((number, step)) = version
            && (step.created_ms.is_some() || author != credit.author)
        {
            credit.versions.push((number, author, step.created_ms));
        }
        self.pass.journal.put(CREDITS, item_id, &credit)
    }

    pub(super) async fn send_credits(&self) -> Result<(), Failure> {
        if self.is_dry {
            return Ok(());
        }
        let mut rows = self.pass.journal.scan::<Credit>(CREDITS, "").peekable();
        let mut next_batch = || {
            let (mut batch, mut versions) = (Batch::default(), 0);
            while let Some(row) = rows.next_if(|row| {
                let more = row.as_ref().map_or(0, |(_, credit)| credit.versions.len());
                versions += more;
                batch.0.is_empty()
                    || (batch.0.len() < ATTRIBUTIONS_MAX && versions <= VERSIONS_MAX as usize)
            }) {
                let (id, credit) = row?;
                batch.1.push(self.attribution(&id, credit)?);
                batch.0.push(id);
            }
            Ok(Some(batch).filter(|batch| !batch.0.is_empty()))
        };
        let send = |(ids, items): Batch| async move {
            match self.client.import_attributions(items).await {
                Ok(_) => ids.iter().try_for_each(|id| self.pass.journal.remove(CREDITS, id)),
                Err(error) => self.pass.fail(format!("the authors of {} items", ids.len()), error),
            }
        };
        let batches = stream::iter(std::iter::from_fn(|| next_batch().transpose()));
        batches.try_for_each_concurrent(IN_FLIGHT, send).await
    }

    fn attribution(&self, id: &str, credit: Credit) -> Result<Attribution, Failure> {
        let mut attribution = Attribution::new(id.to_owned());
        let owner = self.pass.journal.item_owner(&credit.share_id)?;
        attribution.owner_id.clone_from(&owner);
        if !self.pass.is_operator {
            return Ok(attribution);
        }
        let user = |author: Option<String>| -> Result<Option<String>, Failure> {
            let known = author.map(|id| people::user_id(self.pass, &id)).transpose()?;
            Ok(known.flatten().or_else(|| owner.clone()))
        };
        attribution.author_id = user(credit.author)?;
        let now = self.pass.engine.world.wall().millis();
        for (number, author, created_ms) in credit.versions {
            let mut version = VersionAttribution::new(number);
            version.author_id = user(author)?;
            version.created_at = created_ms.map(|ms| Time(Timestamp::from_millis(ms.min(now))));
            attribution.versions.push(version);
        }
        Ok(attribution)
    }
}
