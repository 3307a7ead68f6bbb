//! Audits the MCP tool calls of AI assistants and applies their changes, which must be undoable.

use node_base::{FileId, Permission, VersionId, feature};
use raft_schema::caller::Caller;
use raft_schema::command::access::{AccessCommand, TOOL_CALL_TEXT_MAX, ToolChange};
use raft_schema::command::{NewContent, ParentRef};
use raft_schema::outcome::{CommandOutput, Refusal};
use raft_schema::table::audit::{Category, Severity};
use raft_schema::table::credential::Credentials;
use raft_schema::table::item::ItemId;
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::audit::{self, Draft};
use super::item::tree;
use super::item::{Update, change, commit, create, relocate, version, view};
use super::{Abort, Txn};

/// The name of an assistant whose token comes from no app password, consent or API key.
const UNNAMED_ASSISTANT: &str = "MCP client";

pub(crate) fn run(txn: &mut Txn<'_>, command: &AccessCommand) -> Result<CommandOutput, Abort> {
    txn.is_tool_call = true;
    match command {
        AccessCommand::RecordToolCall { tool, resource, arguments, result } => {
            let (tenant, _) = txn.author()?;
            let limit =
                |text: &String| text[..text.floor_char_boundary(TOOL_CALL_TEXT_MAX)].to_owned();
            let draft = Draft {
                category: Category::FileAccess,
                severity: Severity::Info,
                action: "mcp.tool_called",
                resource: resource.as_ref().map(limit),
                payload: vec![
                    ("tool", limit(tool)),
                    ("arguments", limit(arguments)),
                    ("result", limit(result)),
                ],
            };
            audit::record(txn, tenant, draft)?;
            Ok(CommandOutput::Done)
        }
        AccessCommand::ChangeByTool { change } => apply_change(txn, change),
    }
}

/// Returns the name of the assistant that makes the command, if one does: that of its credential.
pub(super) fn assistant_name(txn: &Txn<'_>) -> Result<Option<String>, TableError> {
    let Caller::User(caller) = txn.caller else { return Ok(None) };
    if !txn.is_tool_call || txn.level()? < feature::ASSISTANT_NAMES {
        return Ok(None);
    }
    let key = match caller.delegation {
        Some(delegation) => Some((caller.tenant, delegation.account, delegation.credential)),
        None => caller.credential().map(|id| (caller.tenant, caller.user, id)),
    };
    let row = key.map(|key| table::get::<Credentials>(txn.reader(), &key)).transpose()?.flatten();
    Ok(Some(row.map_or_else(|| UNNAMED_ASSISTANT.to_owned(), |row| row.name)))
}

fn apply_change(txn: &mut Txn<'_>, wanted: &ToolChange) -> Result<CommandOutput, Abort> {
    if txn.user()?.limit.and_then(|limit| limit.root).is_none() {
        return Err(Refusal::PermissionDenied.into());
    }
    match wanted {
        ToolChange::CreateFolder { place, name } => {
            create::folder(txn, *place, name).map(CommandOutput::Item)
        }
        ToolChange::CreateFile { place, name, content } => create_file(txn, *place, name, content),
        ToolChange::UpdateFile { file, base, content } => update_file(txn, *file, *base, content),
        ToolChange::Rename { item, name } => {
            let update = Update { name: Some(name.as_str()), ..Update::default() };
            change::update(txn, *item, update).map(CommandOutput::Item)
        }
        ToolChange::Move { item, to, name } => {
            relocate::item(txn, *item, *to, name.as_deref()).map(CommandOutput::Item)
        }
    }
}

/// Unlike an upload, this never becomes a version of a document that had the name a moment ago.
fn create_file(
    txn: &mut Txn<'_>,
    parent: ParentRef,
    name: &str,
    content: &NewContent,
) -> Result<CommandOutput, Abort> {
    let (tenant, _) = txn.author()?;
    let folder = tree::destination_of(txn, parent)?;
    let name = tree::parse_name(name, &folder)?;
    let (prepared, redundant) = commit::prepare(txn, tenant, folder.share_id, content)?;
    let file = commit::create(txn, &folder, name, prepared)?;
    Ok(CommandOutput::Committed { view: view(txn, ItemId::File(file))?, redundant })
}

/// An outdated base makes no conflict: the assistant can read the file again and redo its edit.
fn update_file(
    txn: &mut Txn<'_>,
    file: FileId,
    base: VersionId,
    content: &NewContent,
) -> Result<CommandOutput, Abort> {
    let (tenant, _) = txn.author()?;
    let chain = tree::load_live(txn, ItemId::File(file), Permission::Write)?;
    if !commit::is_current(&chain, base) {
        return Err(Refusal::PreconditionFailed.into());
    }
    if version::settings(txn.reader(), tenant, chain.share_id)?.0 == 0 {
        let rule = "is in a share that keeps no earlier versions (version_retention_days is 0), so \
                    the change could not be undone; create a new file instead";
        return Err(field::rule("file_id", rule).into());
    }
    let (prepared, redundant) = commit::prepare(txn, tenant, chain.share_id, content)?;
    commit::replace(txn, &chain, prepared)?;
    Ok(CommandOutput::Committed { view: view(txn, ItemId::File(file))?, redundant })
}

#[cfg(test)]
mod tests {
    use node_base::{Duration, FileId, FolderId, PermissionSet, limits};
    use raft_meta::query::activity;
    use raft_schema::caller::{Caller, Scopes, TokenLimit, UserCaller};
    use raft_schema::command::access::{ChangeByTool, ToolChange};
    use raft_schema::command::{
        Command, FileDestination, ItemCommand, MaintenanceCommand, TypedCommand,
    };
    use raft_schema::outcome::{Outcome, Refusal};
    use raft_schema::table;
    use raft_schema::table::acl::Target;
    use raft_schema::table::change::{ChangeAssistants, ShareFeeds};
    use raft_schema::table::cluster::ActiveLevels;
    use raft_schema::table::item::{ItemId, Versions};
    use raft_schema::table::share::Shares;

    use crate::fixture::follower::Tree;

    /// Returns a tree with a file in a folder, in a share with these limits on versions.
    fn tree(max_versions: u32, days: u32) -> (Tree, FolderId, FileId) {
        let mut tree = Tree::new();
        let key = (tree.fixture.tenant, tree.fixture.share);
        let mut share = table::get::<Shares>(&tree.fixture.tables, &key).unwrap().unwrap();
        share.settings.max_versions = Some(max_versions);
        share.settings.version_retention_days = Some(days);
        table::put::<Shares>(&mut tree.fixture.tables, &key, &share).unwrap();
        let folder = tree.folder(None, "drafts");
        let file = tree.file(Some(folder), "a.txt", 1);
        (tree, folder, file)
    }

    fn numbers(tree: &Tree, file: FileId) -> Vec<u32> {
        let rows = table::all::<Versions>(&tree.fixture.tables, &(tree.fixture.tenant, file));
        rows.unwrap().into_iter().map(|(key, _)| key.2).collect()
    }

    fn update(tree: &mut Tree, root: Option<FolderId>, file: FileId, base: u32, n: u8) -> Outcome {
        let (tenant, ann) = (tree.fixture.tenant, tree.fixture.ann);
        let row = table::get::<Versions>(&tree.fixture.tables, &(tenant, file, base));
        let base = row.unwrap().unwrap().id;
        let change = Box::new(ToolChange::UpdateFile { file, base, content: tree.content(n) });
        let root = root.map(|folder| Target::Item(ItemId::Folder(folder)));
        let limit = Some(TokenLimit { root, mask: PermissionSet::ALL });
        let caller = UserCaller { limit, ..UserCaller::new(tenant, ann, Scopes::DEFAULT) };
        tree.fixture.run_as(Caller::User(caller), ChangeByTool { change }.into_command())
    }

    #[test]
    fn an_assistant_removes_no_version_and_is_named() {
        let (mut tree, folder, file) = tree(1, 30);
        update(&mut tree, Some(folder), file, 1, 2).unwrap();
        update(&mut tree, Some(folder), file, 2, 3).unwrap();
        assert_eq!(numbers(&tree, file), [1, 2, 3]);
        assert_eq!(update(&mut tree, Some(folder), file, 2, 4), Err(Refusal::PreconditionFailed));
        assert_eq!(update(&mut tree, None, file, 3, 4), Err(Refusal::PermissionDenied));

        let ann = tree.fixture.ann;
        tree.commit(ann, FileDestination::Replace { file, base: None }, 5).unwrap();
        assert_eq!(numbers(&tree, file), [1, 2, 4]);
        let subject = Target::Item(ItemId::File(file));
        let page = activity::page(&tree.fixture.tables, &tree.viewer(ann), subject, None, 9);
        let events = page.unwrap().events;
        let names: Vec<_> = events.iter().map(|event| event.assistant.as_deref()).collect();
        assert_eq!(names, [None, Some("MCP client"), Some("MCP client"), None]);
        tree.check();
    }

    /// Restores a version with a narrowed token, a second later. Returns the remaining versions.
    fn undo(tree: &mut Tree, file: FileId, number: u32) -> Vec<u32> {
        let limit = Some(TokenLimit { root: None, mask: PermissionSet::ALL });
        let caller = UserCaller { limit, ..tree.fixture.caller(tree.fixture.ann) };
        tree.fixture.pass(Duration::from_secs(1));
        let restore = Command::Item(ItemCommand::RestoreVersion { file, number });
        tree.fixture.run_as(Caller::User(caller), restore).unwrap();
        numbers(tree, file)
    }

    #[test]
    fn a_narrowed_token_trims_only_what_no_assistant_replaced() {
        for level in [5, 6] {
            let (mut tree, folder, file) = tree(3, 365);
            table::put::<ActiveLevels>(&mut tree.fixture.tables, &(), &level).unwrap();
            for base in 1..=3_u8 {
                update(&mut tree, Some(folder), file, base.into(), base + 1).unwrap();
            }
            if level == 5 {
                assert_eq!(undo(&mut tree, file, 3), [3, 4, 5]);
                continue;
            }
            assert_eq!(undo(&mut tree, file, 3), [1, 2, 3, 4, 5]);
            undo(&mut tree, file, 2);
            assert_eq!(undo(&mut tree, file, 1), [1, 2, 3, 5, 6, 7]);
            tree.fixture.pass(Duration::from_secs(31 * 86_400));
            assert_eq!(undo(&mut tree, file, 6), [6, 7, 8]);
            tree.check();
        }
    }

    #[test]
    fn an_assistants_name_is_trimmed_with_its_change() {
        let (mut tree, folder, file) = tree(5, 365);
        let key = (tree.fixture.tenant, tree.fixture.share);
        update(&mut tree, Some(folder), file, 1, 2).unwrap();
        tree.fixture.pass(limits::CHANGES_KEPT + Duration::from_secs(3600));
        update(&mut tree, Some(folder), file, 2, 3).unwrap();
        let named = |tree: &Tree| table::all::<ChangeAssistants>(&tree.fixture.tables, &key);
        let before = named(&tree).unwrap();
        assert_eq!(before.len(), 2);
        let mut feed = table::get::<ShareFeeds>(&tree.fixture.tables, &key).unwrap().unwrap();
        feed.last += limits::CHANGES_KEPT_MIN;
        table::put::<ShareFeeds>(&mut tree.fixture.tables, &key, &feed).unwrap();
        tree.fixture
            .run_node(Command::Maintenance(MaintenanceCommand::Expire { limit: 1_000 }))
            .unwrap();
        assert_eq!(named(&tree).unwrap(), before[1..]);
        tree.check();
    }

    #[test]
    fn an_update_that_could_not_be_undone_is_refused() {
        let (mut tree, folder, file) = tree(5, 0);
        let outcome = update(&mut tree, Some(folder), file, 1, 2);
        assert!(matches!(outcome, Err(Refusal::Invalid { .. })), "{outcome:?}");
        assert_eq!(numbers(&tree, file), [1]);
    }
}
