//! A user id that the source has given to another person.
//!
//! The leaver's row in the journal moves to another key, and the successor's personal share gets
//! another id. All phases then see one user who has left, and one who is new.

use std::collections::BTreeMap;

use api_sync_engine::Failure;
use serde_json::Value;

use super::{report_user, users};
use crate::Pass;
use crate::findings::FindingKind::Changed;
use crate::manifest::{Record, ShareKind};

/// How many people had a user id before its present holder.
const TABLE: &str = "users.predecessors";

#[derive(Default)]
pub(crate) struct Successors {
    /// The new ids of their personal shares.
    shares: BTreeMap<String, String>,
}

impl Successors {
    /// Takes each record in order. Returns its new line, if it names a successor's personal share.
    pub(crate) fn take(
        &mut self,
        pass: &Pass,
        record: &Record,
        text: &[u8],
    ) -> Result<Option<Value>, Failure> {
        let predecessors =
            |user| pass.journal.get::<u64>(TABLE, user).map(Option::unwrap_or_default);
        let mut fields = ["parent", "item"].as_slice();
        match record {
            Record::User(user) if users::is_another_person(pass, user)? => {
                let count = predecessors(&user.id)? + 1;
                let leaver = format!("{} (former {count})", user.id);
                users::retire(pass, &user.id, &leaver)?;
                pass.journal.put(TABLE, &user.id, &count)?;
                let detail = format!(
                    "The source has given this id to another person, who is imported as a new \
                     user. The report calls the earlier one {leaver}."
                );
                report_user(pass, Changed, &user.id, detail);
            }
            Record::Share(share) if share.kind == ShareKind::Personal => {
                let count = share.owner.as_deref().map_or(Ok(0), predecessors)?;
                if count > 0 {
                    self.shares.insert(share.id.clone(), format!("{} ({})", share.id, count + 1));
                }
                fields = &["id"];
            }
            _ => {}
        }
        if self.shares.is_empty() {
            return Ok(None);
        }
        let Ok(mut line) = serde_json::from_slice::<Value>(text) else { return Ok(None) };
        let renamed =
            |field: &&'static str| Some((*field, self.shares.get(line[field].as_str()?)?));
        let Some((field, id)) = fields.iter().find_map(renamed) else { return Ok(None) };
        line[field] = id.as_str().into();
        Ok(Some(line))
    }
}
