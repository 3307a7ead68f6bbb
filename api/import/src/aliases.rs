//! Continues an import with the export of another computer.
//!
//! A directory or an rclone remote has no lasting ids, so each computer's export assigns its own.
//! When the manifest's `id_space` changes, each item is recognized once by its folder and name. Its
//! id in the manifest is from then on an *alias* of the one in the journal.

use api_sync_engine::Failure;
use serde::de::IgnoredAny;
use serde_json::Value;

use crate::journal::{ITEMS, Kind};
use crate::manifest::Record;
use crate::{Pass, tree};

/// Has the last `id_space` under the empty key, and [`HAS_CHANGED`].
const SPACE: &str = "aliases.space";
const HAS_CHANGED: &str = "has changed";
/// The journal's ids by the manifest's, where they differ.
const ALIASES: &str = "aliases.ids";
/// The journal's ids that mean something else to the present export, or nothing.
const RESERVED: &str = "aliases.reserved";
/// The journal's ids of the items that the present export has never listed, by [`place`].
const UNSEEN: &str = "aliases.unseen";

fn place(parent: &str, name: &str, kind: Kind) -> String {
    format!("{parent}\0{name}{}", if kind == Kind::File { "" } else { "/" })
}

/// Returns whether only another computer's export has listed an imported item.
pub(crate) fn is_unseen(
    pass: &Pass,
    (parent, name): (&str, &str),
    kind: Kind,
) -> Result<bool, Failure> {
    Ok(pass.journal.get::<IgnoredAny>(UNSEEN, &place(parent, name, kind))?.is_some())
}

pub(crate) struct Aliases<'a>(&'a Pass);

impl<'a> Aliases<'a> {
    /// Returns `None` if all passes have had the same ids.
    pub(crate) fn open(pass: &'a Pass) -> Result<Option<Self>, Failure> {
        let (journal, aliases) = (&pass.journal, Self(pass));
        if let Some(space) = &pass.header.id_space {
            if journal.get::<String>(SPACE, "")?.is_some_and(|last| last != *space) {
                aliases.start_over()?;
            }
            journal.put(SPACE, "", space)?;
        }
        Ok(journal.get::<bool>(SPACE, HAS_CHANGED)?.map(|_| aliases))
    }

    fn start_over(&self) -> Result<(), Failure> {
        let journal = &self.0.journal;
        for table in [ALIASES, RESERVED, UNSEEN] {
            journal
                .scan::<IgnoredAny>(table, "")
                .try_for_each(|it| journal.remove(table, &it?.0))?;
        }
        for row in journal.scan::<IgnoredAny>(ITEMS, "") {
            let id = row?.0;
            if let Some((parent, name, kind)) = tree::source_place(self.0, &id)? {
                journal.put(UNSEEN, &place(&parent, &name, kind), &id)?;
                journal.put(RESERVED, &id, &true)?;
            }
        }
        journal.put(SPACE, HAS_CHANGED, &true)
    }

    fn resolve(&self, id: &str) -> Result<String, Failure> {
        Ok(self.0.journal.get(ALIASES, id)?.unwrap_or_else(|| id.to_owned()))
    }

    /// Gives an item's id an alias, if it needs one and has none.
    fn recognize(&self, id: &str, place: &str) -> Result<(), Failure> {
        let journal = &self.0.journal;
        let is_reserved = journal.get::<bool>(RESERVED, id)?.is_some();
        if journal.get::<IgnoredAny>(ALIASES, id)?.is_some()
            || (!is_reserved && journal.item(id)?.is_some())
        {
            return Ok(());
        }
        let known = journal.get::<String>(UNSEEN, place)?;
        journal.remove(UNSEEN, place)?;
        match known {
            Some(known) if known == id => journal.remove(RESERVED, id),
            Some(known) => journal.put(ALIASES, id, &known),
            None if is_reserved => {
                journal.put(ALIASES, id, &format!("{:032x}", self.0.engine.world.random()))
            }
            None => Ok(()),
        }
    }

    /// Takes each record in order. Returns its new line, if it names an item by an alias.
    pub(crate) fn take(&self, record: &Record, text: &[u8]) -> Result<Option<Value>, Failure> {
        let item = match record {
            Record::Folder(it) => Some((&it.id, &it.parent, &it.name, Kind::Folder)),
            Record::File(it) => Some((&it.id, &it.parent, &it.name, Kind::File)),
            _ => None,
        };
        if let Some((id, parent, name, kind)) = item {
            self.recognize(id, &place(&self.resolve(parent)?, name, kind))?;
        }
        let Ok(mut line) = serde_json::from_slice::<Value>(text) else { return Ok(None) };
        let mut has_alias = false;
        for field in if item.is_some() { &["id", "parent"][..] } else { &["item"] } {
            let Some(id) = line[field].as_str() else { continue };
            if let Some(known) = self.0.journal.get::<String>(ALIASES, id)? {
                (line[field], has_alias) = (known.into(), true);
            }
        }
        Ok(has_alias.then_some(line))
    }
}
