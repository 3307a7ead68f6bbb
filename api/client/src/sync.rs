//! The sync endpoints: devices, the change feed, snapshots and conflicts.

use api_types::v1::antivirus::{ChangesWithScans, FeedScans};
use api_types::v1::conflicts::{Conflict, ConflictList, ResolveQuery, Strategy};
use api_types::v1::predecessors::{DeclarePredecessors, DeclaredPredecessors};
use api_types::v1::restrictions::{RestrictedItemList, RestrictionsQuery};
use api_types::v1::share_history::{ShareHistoryLine, ShareHistoryQuery};
use api_types::v1::sync::{
    AcknowledgeCursor, Applied, Apply, ChangeType, Changes, ChangesQuery, Device,
    MinimalSnapshotLine, RegisterDevice, SnapshotEnd, SnapshotItem, SnapshotLine, SnapshotQuery,
};
use api_types::v1::{Item, ResourceType};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::Client;
use crate::body::BodyReader;
use crate::call::Call;
use crate::error::CallError;

const SNAPSHOT: &str = "GET /sync/snapshot";
const HISTORY: &str = "GET /sync/history";
/// The longest line of a snapshot or a history, in bytes. It fits a file with 10,000 versions.
const LINE_MAX: usize = 2 << 20;

impl Client {
    /// # Errors
    /// As [`Client::ask`].
    pub async fn register_device(&self, device: &RegisterDevice) -> Result<Device, CallError> {
        self.ask(Call::post(&["sync", "devices"]).json(device)?).await
    }

    /// Returns one page of the change feed. An entry with an unknown `change_type` or
    /// `resource_type` becomes a `permissions` entry of type `share` with `subtree`, so that the
    /// caller fetches the snapshot of `share_id`. Its other fields still name the item.
    ///
    /// # Errors
    /// As [`Client::ask`]; 410 when the cursor is older than the kept history.
    pub async fn changes(&self, query: &ChangesQuery) -> Result<Changes, CallError> {
        Ok(self.changes_with_scans(query, false).await?.page)
    }

    /// Like [`Client::changes`], with the verdicts of the virus scanner. With `infected_versions`,
    /// it also lists those of the query's share.
    ///
    /// # Errors
    /// As [`Client::changes`].
    pub async fn changes_with_scans(
        &self,
        query: &ChangesQuery,
        infected_versions: bool,
    ) -> Result<ChangesWithScans, CallError> {
        #[derive(Serialize)]
        struct Parameters<'a> {
            #[serde(flatten)]
            query: &'a ChangesQuery,
            #[serde(skip_serializing_if = "std::ops::Not::not")]
            infected_versions: bool,
        }
        let parameters = Parameters { query, infected_versions };
        let call = Call::get(&["sync", "changes"]).query(&parameters).accepting_zstd();
        let name = call.name();
        let body = self.bytes(call).await?;
        // Two passes are faster than the buffering of flattened fields.
        let page = serde_json::from_slice(&body).or_else(|_| parse_with_unknown_changes(&body));
        page.and_then(|page| {
            Ok(ChangesWithScans::new(page, serde_json::from_slice::<FeedScans>(&body)?))
        })
        .map_err(|source| CallError::Unreadable { call: name, source })
    }

    /// Streams all items of a share or a subtree.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn snapshot(&self, query: &SnapshotQuery) -> Result<SnapshotLines, CallError> {
        let call = Call::get(&["sync", "snapshot"]).query(query).accepting_zstd();
        let body = BodyReader::new(self, self.send(call).await?, u64::MAX);
        Ok(SnapshotLines::new(body, |line| {
            parse(line, Item::File, SnapshotLine::Item, SnapshotLine::End)
        }))
    }

    /// Like [`Client::snapshot`], with only those fields of each item that a sync client needs.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn snapshot_minimal(
        &self,
        query: &SnapshotQuery,
    ) -> Result<SnapshotLines<MinimalSnapshotLine>, CallError> {
        let call = Call::get(&["sync", "snapshot"]).query(query).accepting_zstd();
        let body = BodyReader::new(self, self.send(call.minimal()).await?, u64::MAX);
        Ok(SnapshotLines::new(body, |line| {
            parse(line, SnapshotItem::File, MinimalSnapshotLine::Item, MinimalSnapshotLine::End)
        }))
    }

    /// Streams the versions and former places of a share's items, including those in the trash.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn share_history(
        &self,
        share_id: &str,
    ) -> Result<SnapshotLines<ShareHistoryLine>, CallError> {
        let mut query = ShareHistoryQuery::default();
        share_id.clone_into(&mut query.share_id);
        let call = Call::get(&["sync", "history"]).query(&query).accepting_zstd();
        let body = BodyReader::new(self, self.send(call).await?, u64::MAX);
        let lines = SnapshotLines::new(body, |line| {
            let line: ShareHistoryLine = serde_json::from_slice(line)
                .map_err(|source| CallError::Unreadable { call: HISTORY.to_owned(), source })?;
            let is_last = line.end == Some(true);
            Ok((line, is_last))
        });
        Ok(SnapshotLines { call: HISTORY, ..lines })
    }

    /// # Errors
    /// As [`Client::ask`].
    pub async fn acknowledge(&self, cursor: &AcknowledgeCursor) -> Result<(), CallError> {
        self.tell(Call::post(&["sync", "cursor"]).unkeyed().json(cursor)?).await
    }

    /// # Errors
    /// As [`Client::ask`]; each change has its own result.
    pub async fn apply(&self, changes: &Apply) -> Result<Applied, CallError> {
        self.ask(Call::post(&["sync", "apply"]).json(changes)?).await
    }

    /// Names the items that the next writes come from, so that their restrictions carry over.
    ///
    /// # Errors
    /// As [`Client::ask`]; 503 until all nodes of the cluster support it.
    pub async fn declare_predecessors(
        &self,
        request: &DeclarePredecessors,
    ) -> Result<DeclaredPredecessors, CallError> {
        self.ask(Call::post(&["sync", "predecessors"]).briefly().json(request)?).await
    }

    /// Returns one page of a share's restricted items.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn restricted_items(
        &self,
        query: &RestrictionsQuery,
    ) -> Result<RestrictedItemList, CallError> {
        self.ask(Call::get(&["sync", "restrictions"]).query(query)).await
    }

    /// Lists all unresolved conflicts.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn open_conflicts(&self) -> Result<Vec<Conflict>, CallError> {
        let call = |page| Call::get(&["sync", "conflicts"]).query(&page);
        self.all_pages(call, |page: ConflictList| (page.conflicts, page.total)).await
    }

    /// # Errors
    /// As [`Client::ask`].
    pub async fn resolve_conflict(
        &self,
        id: &str,
        resolution: Strategy,
    ) -> Result<Conflict, CallError> {
        let query = ResolveQuery { resolution };
        self.ask(Call::post(&["sync", "conflicts", id, "resolve"]).query(&query)).await
    }
}

fn parse_with_unknown_changes(body: &[u8]) -> serde_json::Result<Changes> {
    fn is_unknown<T: DeserializeOwned>(value: &Value) -> bool {
        value.is_string() && T::deserialize(value).is_err()
    }
    let mut page: Value = serde_json::from_slice(body)?;
    for entry in page.get_mut("changes").and_then(Value::as_array_mut).into_iter().flatten() {
        if is_unknown::<ChangeType>(&entry["change_type"])
            || is_unknown::<ResourceType>(&entry["resource_type"])
        {
            entry["change_type"] = json!(ChangeType::Permissions);
            entry["resource_type"] = json!(ResourceType::Share);
            entry["subtree"] = json!(true);
        }
    }
    serde_json::from_value(page)
}

/// Returns a line, and whether it is the last one.
type LineParser<L> = fn(&[u8]) -> Result<(L, bool), CallError>;

/// A snapshot that is parsed line by line as it arrives.
pub struct SnapshotLines<L = SnapshotLine> {
    call: &'static str,
    body: BodyReader,
    parse: LineParser<L>,
    pending: Vec<u8>,
    /// The bytes of `pending` that have been parsed.
    read: usize,
    ended: bool,
}

impl<L> SnapshotLines<L> {
    fn new(body: BodyReader, parse: LineParser<L>) -> Self {
        Self { call: SNAPSHOT, body, parse, pending: Vec::new(), read: 0, ended: false }
    }

    /// Returns the next line, or `None` after the final one, which has the cursor.
    ///
    /// # Errors
    /// The connection broke, or the snapshot ended without a cursor and is therefore incomplete.
    pub async fn next(&mut self) -> Result<Option<L>, CallError> {
        while !self.ended {
            let rest = &self.pending[self.read..];
            if let Some(end) = rest.iter().position(|&byte| byte == b'\n') {
                let line = &rest[..end];
                self.read += end + 1;
                if line.trim_ascii().is_empty() {
                    continue;
                }
                let (line, is_last) = (self.parse)(line)?;
                self.ended = is_last;
                return Ok(Some(line));
            }
            if rest.len() > LINE_MAX {
                return Err(CallError::Malformed("a line of the snapshot is too long"));
            }
            let part = self.body.next().await?;
            let Some(part) = part else { return self.last() };
            self.pending.drain(..self.read);
            self.read = 0;
            self.pending.extend_from_slice(&part);
        }
        Ok(None)
    }

    /// Parses the bytes after the last line feed.
    fn last(&mut self) -> Result<Option<L>, CallError> {
        let Ok((line, true)) = (self.parse)(&self.pending.split_off(self.read)) else {
            return Err(CallError::Truncated { call: self.call.to_owned() });
        };
        self.ended = true;
        Ok(Some(line))
    }
}

/// All lines but the last are items, so that form is tried first and its error is reported.
fn parse<F: DeserializeOwned, I: DeserializeOwned, L>(
    line: &[u8],
    file: fn(F) -> I,
    item: fn(I) -> L,
    end: fn(SnapshotEnd) -> L,
) -> Result<(L, bool), CallError> {
    // A tagged enum is parsed through a copy of all its fields, which most lines can do without.
    if line.starts_with(br#"{"type":"file","#)
        && let Ok(Ok(fields)) = str::from_utf8(line).map(serde_json::from_str)
    {
        return Ok((item(file(fields)), false));
    }
    serde_json::from_slice(line).map(|it| (item(it), false)).or_else(|source| {
        serde_json::from_slice(line)
            .map(|it| (end(it), true))
            .map_err(|_| CallError::Unreadable { call: SNAPSHOT.to_owned(), source })
    })
}

#[cfg(test)]
mod tests {
    use api_types::v1::ResourceType;
    use api_types::v1::sync::{Change, ChangeType, Changes, ChangesQuery};
    use serde_json::json;

    use crate::Credentials;
    use crate::fake::{Fake, FakeMachine, answer, client};

    #[tokio::test]
    async fn an_unknown_change_asks_for_a_snapshot_of_the_share() {
        let deleted = Change { change_type: ChangeType::Deleted, ..Change::default() };
        let mut page = json!(Changes { changes: vec![deleted.clone(); 3], ..Changes::default() });
        page["changes"][0]["change_type"] = json!("archived");
        page["changes"][1]["resource_type"] = json!("shortcut");
        let fake = Fake::answering(vec![answer(200, &page.to_string())]).await;
        let client = client(&[&fake.address], Credentials::default(), &FakeMachine::default());
        let read = client.changes(&ChangesQuery::default()).await.expect("a page");
        let snapshot = Change {
            resource_type: ResourceType::Share,
            change_type: ChangeType::Permissions,
            subtree: true,
            ..Change::default()
        };
        assert_eq!(read.changes, [snapshot.clone(), snapshot, deleted]);
    }
}
