//! Carries the tags that the source has added or removed, and leaves all others.

use api_sync_engine::{Exit, Failure};
use api_types::v1::Item;
use api_types::v1::attribute::{AttributePatch, AttributeValue};
use futures_util::{TryStreamExt, stream};

use super::plan::TAGS;
use super::rows::Entry;
use super::{REQUESTS_IN_FLIGHT, Tree, is_absent};
use crate::findings::FindingKind;

const KEY: &str = "tags";

impl Tree<'_> {
    pub(super) async fn set_tags(&self) -> Result<(), Failure> {
        let set = |(id, tags): (String, Vec<String>)| async move {
            if self.is_blocked(&id)? || self.waits_for_stray(&id, &id)? {
                return Ok(());
            }
            if self.is_dry {
                self.pass.count("tagged", 1);
                return Ok(());
            }
            let Some(entry) = self.entry(&id)? else { return Ok(()) };
            match Box::pin(self.merge_tags(&entry, &tags)).await {
                Ok(()) => self.save(&id, &Entry { tags, ..entry }),
                Err(failure) if failure.exit == Exit::Usage => {
                    let detail = format!("its tags were refused: {}", failure.line());
                    self.report(FindingKind::LeftBehind, &id, detail);
                    Ok(())
                }
                Err(failure) => self.fail(&id, failure.hint("its tags were not set")),
            }
        };
        let changed = stream::iter(self.pass.scratch.scan(TAGS, ""));
        changed.try_for_each_concurrent(REQUESTS_IN_FLIGHT, set).await
    }

    async fn merge_tags(&self, entry: &Entry, source: &[String]) -> Result<(), Failure> {
        let Some(item) = self.fetch_live(&entry.placed()).await? else { return Ok(()) };
        let attributes = match item {
            Item::File(file) => file.attributes,
            Item::Folder(folder) => folder.attributes,
        };
        let before = match attributes.0.get(KEY) {
            Some(AttributeValue::List(tags)) => tags.clone(),
            _ => Vec::new(),
        };
        let mut tags = before.clone();
        tags.retain(|tag| source.contains(tag) || !entry.tags.contains(tag));
        for tag in source.iter().filter(|tag| !entry.tags.contains(tag)) {
            if !tags.contains(tag) {
                tags.push(tag.clone());
            }
        }
        if tags == before {
            return Ok(());
        }
        let value = (!tags.is_empty()).then_some(AttributeValue::List(tags));
        let patch = AttributePatch([(KEY.to_owned(), value)].into());
        match self.client.update_attributes(entry.item_type(), &entry.id, patch).await {
            Err(error) if !is_absent(&error) => return Err(error.into()),
            _ => self.pass.count("tagged", 1),
        }
        Ok(())
    }
}
