//! Keeps the temporary file of a WebDAV save from those who cannot read the document.
//!
//! The server learns which document a new file belongs to only when the program moves it there. So
//! beside a restricted file, a name that only temporary files have makes a new file private until
//! it moves. Under any other name it is a [draft](raft_meta::query::draft), whose content waits.

use node_base::{FileId, Permission, feature};
use raft_meta::query::draft;
use raft_meta::query::tree::{contents, holder};
use raft_schema::chain::Chain;
use raft_schema::command::ParentRef;
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::acl::ItemsWithAcl;
use raft_schema::table::item::{Body, Item, ItemId, ItemState, Items, Versions};
use raft_schema::table::save::{DeclaredPredecessor, Fact, RestrictionOrigins, SAVE_WINDOW};

use super::{chain_of, document, folder_chain, history, knows_only_paths, readable, successor};
use crate::rules::item::tree::{leaf, load_live, parse_name};
use crate::rules::permission::restrict::{self, Age};
use crate::rules::{Abort, Txn};

/// The most items that the search for a restricted file reads, and the most whose ACL it evaluates.
/// Beyond either, the folder counts as holding one.
const SEARCHED_MAX: usize = 256;
const EVALUATED_MAX: usize = 32;
/// macOS writes the new content of a document below this folder, under the document's name.
const MACOS_FOLDER: &str = ".TemporaryItems";

/// Returns whether programs give this name to the temporary file of a save. The manual publishes
/// the list, and a change needs a new feature level.
fn is_temporary_form(name: &str) -> bool {
    // A word such as "sediments" or a date is no random text.
    let is_random = |text: &str| {
        text.len() == 6
            && text.bytes().all(|byte| byte.is_ascii_alphanumeric())
            && text.bytes().any(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit())
    };
    let is_excel = name.len() == 8
        && name.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'A'..=b'F'))
        && name.bytes().any(|byte| byte.is_ascii_uppercase());
    let is_numbered = |prefix: &&str| {
        let rest = name.strip_prefix(*prefix).and_then(|rest| rest.strip_suffix(".tmp"));
        rest.is_some_and(|rest| {
            rest.bytes().all(|byte| byte.is_ascii_alphanumeric())
                && rest.bytes().any(|byte| byte.is_ascii_digit())
        })
    };
    let is_hex_tmp = name.strip_suffix(".tmp").is_some_and(|stem| {
        (1..=8).contains(&stem.len())
            && stem.bytes().all(|it| matches!(it, b'0'..=b'9' | b'A'..=b'F'))
    });
    is_excel
        || is_hex_tmp
        || ["~WRD", "~WRL", "ppt", "lu"].iter().any(is_numbered)
        || ["sed", ".tmp"].iter().any(|prefix| name.strip_prefix(prefix).is_some_and(is_random))
        || name.starts_with(".goutputstream-")
}

/// Protects a file that has just got its name from a WebDAV client. In a share without ACLs, that
/// costs one lookup.
pub(crate) fn protect(txn: &mut Txn<'_>, file: FileId, age: Age) -> Result<(), Abort> {
    if !knows_only_paths(txn) || txn.level()? < feature::PRIVATE_TEMPORARY_FILES {
        return Ok(());
    }
    let chain = chain_of(txn, ItemId::File(file))?;
    let (_, item) = leaf(&chain)?;
    let is_from_macos = chain.items.iter().any(|(_, above)| above.name.as_str() == MACOS_FOLDER);
    // A fact has already tied it to its document.
    if item.has_own_acl() || !has_restricted_document(txn, &item, is_from_macos)? {
        return Ok(());
    }
    if is_from_macos || is_temporary_form(item.name.as_str()) {
        return restrict::make_private(txn, &chain, (age, Fact::Temporary));
    }
    let (tenant, user) = txn.author()?;
    let key = draft::key(tenant, file);
    let mut row = history::read(txn, &key)?;
    row.declared =
        vec![DeclaredPredecessor { user, item: None, until: txn.now.after(SAVE_WINDOW) }];
    Ok(history::write(txn, &key, row)?)
}

/// Returns whether `new` may be the next version of a restricted file that the caller can read: one
/// in its folder or, `by_name`, a namesake in its share.
fn has_restricted_document(txn: &Txn<'_>, new: &Item, by_name: bool) -> Result<bool, Abort> {
    let (tables, (tenant, _)) = (txn.reader(), txn.author()?);
    let keys = table::some::<ItemsWithAcl>(tables, &(tenant, new.share), SEARCHED_MAX + 1)?;
    let mut ids = Vec::from_iter(keys.into_iter().map(|key| key.2));
    if ids.len() > SEARCHED_MAX && !by_name {
        ids = contents(tables, tenant, new.share, new.parent, SEARCHED_MAX)?;
    }
    if ids.len() > SEARCHED_MAX {
        return Ok(true);
    }
    let mut evaluated = 0;
    for id in ids.into_iter().filter(|id| matches!(id, ItemId::File(_))) {
        let Some(item) = table::get::<Items>(tables, &(tenant, id))? else { continue };
        let is_near = if by_name { item.name == new.name } else { item.parent == new.parent };
        // A mount that delays uploads deletes the document before the new content arrives.
        let is_present = item.state == ItemState::Live
            || matches!(item.state, ItemState::Trashed(it) if txn.now.since(it.at) <= SAVE_WINDOW);
        if !is_near || !is_present || !item.has_own_acl() || is_private_temporary(txn, id)? {
            continue;
        }
        evaluated += 1;
        if evaluated > EVALUATED_MAX {
            return Ok(true);
        }
        if let Some(chain) = readable(txn, id)?
            && restrict::is_hidden_in_folder(txn, &chain)?
        {
            return Ok(true);
        }
    }
    Ok(false)
}

fn is_private_temporary(txn: &Txn<'_>, id: ItemId) -> Result<bool, Abort> {
    let origin = table::get::<RestrictionOrigins>(txn.reader(), &(txn.author()?.0, id))?;
    Ok(origin.is_some_and(|it| it.is_only_source && it.fact == Some(Fact::Temporary)))
}

/// Gives a private temporary file its folder's permissions, because its move in the same command
/// shows what it is. Returns whether it did. What an abandoned save has left stays private, unless
/// it `replaces` a file.
pub(super) fn end_privacy(
    txn: &mut Txn<'_>,
    source: &Chain,
    replaces: bool,
) -> Result<bool, Abort> {
    let (id, item) = leaf(source)?;
    let ends = item.has_own_acl()
        && item.created_by == txn.author()?.1
        && (replaces || txn.now.since(item.modified_at) <= SAVE_WINDOW)
        && is_private_temporary(txn, id)?;
    if ends {
        restrict::lift(txn, source)?;
    }
    Ok(ends)
}

/// Refuses to copy the content of a draft that the caller could not download yet.
pub(crate) fn require_not_held(txn: &Txn<'_>, source: &Chain) -> Result<(), Abort> {
    let Some((ItemId::File(file), Item { body: Body::File(body), .. })) = source.items.first()
    else {
        return Ok(());
    };
    let key = (txn.author()?.0, *file, body.version);
    let Some(version) = table::get::<Versions>(txn.reader(), &key)? else { return Ok(()) };
    let viewer = txn.viewer()?;
    match draft::held_until(txn.reader(), &viewer, *file, &version)? {
        Some(until) => Err(Refusal::FileLocked { holder: None, until }.into()),
        None => Ok(()),
    }
}

/// Gives the caller's draft the restrictions of the document that it could not replace.
pub(super) fn restrict_refused(
    txn: &mut Txn<'_>,
    file: FileId,
    to: ParentRef,
    name: &str,
) -> Result<(), Abort> {
    let (id, author) = (ItemId::File(file), txn.author()?);
    if !draft::is_draft(txn.reader(), author, file, txn.now)? {
        return Ok(());
    }
    load_live(txn, id, Permission::Read)?;
    let folder = folder_chain(txn, to)?;
    let name = parse_name(name, &folder)?;
    let document = match holder(txn.reader(), author.0, &folder, &name, Some(id))? {
        Some(holder) => Some(holder),
        None => document::vacancy(txn, &folder, &name)?.map(|vacancy| vacancy.document),
    };
    match document {
        Some(ItemId::File(_)) => successor::restrict_to(txn, id, document, Age::Existing),
        Some(ItemId::Folder(_)) | None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::is_temporary_form;

    #[test]
    fn only_the_published_names_are_temporary() {
        let temporary = "~WRD0000.tmp 8F3A21C0 5B1C77E2.tmp ppt4C1A.tmp lu4821x9kq.tmp sedK3x9Qa \
                         .tmpXk2p9Q .goutputstream-7HJ2K1";
        let ordinary = "sediments 20260501 deadbeef notes.tmp lunch.tmp .tmp ~$pay.docx a.new";
        for (names, expected) in [(temporary, true), (ordinary, false)] {
            for name in names.split(' ') {
                assert_eq!(is_temporary_form(name), expected, "{name}");
            }
        }
    }
}
