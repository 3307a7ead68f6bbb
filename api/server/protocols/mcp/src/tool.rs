//! The tools, as a model sees them.

use rmcp::model::ToolAnnotations;
use serde_json::{Map, Value, json};

/// How much text `read_file` returns unless asked otherwise.
pub const READ_CHARACTERS_DEFAULT: usize = 20_000;
/// The most text that one call of `read_file` returns.
pub const READ_CHARACTERS_MAX: usize = 200_000;
/// The largest file that the tools write, or read exactly.
pub const TEXT_FILE_BYTES_MAX: usize = 1 << 20;

const WAIT_FOR_FILE: &str = "Wait until the latest change of this file is indexed. If the result \
    has pending, the virus scanner or OCR is still reading that many files; search again later.";

/// A tool.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tool {
    ListShares,
    ListFolder,
    GetFileInfo,
    ReadFile,
    Search,
    SemanticSearch,
    GetContext,
    CreateFile,
    CreateFolder,
    UpdateFile,
    MoveItem,
}

impl Tool {
    pub(crate) const ALL: [Self; 11] = [
        Self::ListShares,
        Self::ListFolder,
        Self::GetFileInfo,
        Self::ReadFile,
        Self::Search,
        Self::SemanticSearch,
        Self::GetContext,
        Self::CreateFile,
        Self::CreateFolder,
        Self::UpdateFile,
        Self::MoveItem,
    ];

    /// Returns whether the tool changes anything.
    pub fn writes(self) -> bool {
        matches!(self, Self::CreateFile | Self::CreateFolder | Self::UpdateFile | Self::MoveItem)
    }

    pub(crate) fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|tool| tool.name() == name)
    }

    /// Returns the name by which clients call the tool.
    pub fn name(self) -> &'static str {
        match self {
            Self::ListShares => "list_shares",
            Self::ListFolder => "list_folder",
            Self::GetFileInfo => "get_file_info",
            Self::ReadFile => "read_file",
            Self::Search => "search",
            Self::SemanticSearch => "semantic_search",
            Self::GetContext => "get_context",
            Self::CreateFile => "create_file",
            Self::CreateFolder => "create_folder",
            Self::UpdateFile => "update_file",
            Self::MoveItem => "move_item",
        }
    }

    /// Rejects arguments that the tool does not have, since a misspelled filter would silently
    /// widen a search.
    pub fn check_names(self, arguments: &Map<String, Value>) -> Result<(), String> {
        let names: Vec<&str> = self.parameters().into_iter().map(|(name, _)| name).collect();
        match arguments.keys().find(|name| !names.contains(&name.as_str())) {
            Some(name) => {
                Err(format!("Unknown argument {name:?}. The arguments are: {}.", names.join(", ")))
            }
            None => Ok(()),
        }
    }

    pub(crate) fn definition(self) -> rmcp::model::Tool {
        let required: &[&str] = match self {
            Self::ListShares
            | Self::ListFolder
            | Self::GetFileInfo
            | Self::ReadFile
            | Self::Search => &[],
            Self::SemanticSearch | Self::GetContext => &["query"],
            Self::CreateFile => &["name", "content"],
            Self::CreateFolder => &["name"],
            Self::UpdateFile => &["file_id", "base_version_id"],
            Self::MoveItem => &["id"],
        };
        let schema = Map::from_iter([
            ("type".to_owned(), json!("object")),
            ("properties".to_owned(), self.parameters().into_iter().collect()),
            ("required".to_owned(), json!(required)),
            ("additionalProperties".to_owned(), json!(false)),
        ]);
        let mut hints = ToolAnnotations::new().read_only(!self.writes()).open_world(false);
        if self.writes() {
            // The protocol calls every change destructive that does not only add. A repeated call
            // finds its name taken, its base outdated or its item moved, and changes nothing.
            let replaces = matches!(self, Self::UpdateFile | Self::MoveItem);
            hints = hints.destructive(replaces).idempotent(true);
        }
        rmcp::model::Tool::new(self.name(), self.description(), schema).with_annotations(hints)
    }

    fn description(self) -> &'static str {
        match self {
            Self::ListShares => {
                "List the shares that the user can see. A share is a tree of files. shared_items \
                 has folders and files of other shares that were shared with the user; open \
                 those and their contents by folder_id or file_id."
            }
            Self::ListFolder => {
                "List the files and folders in a folder, by name. Without arguments, it lists the \
                 folder to which this connection is limited. If the result has a next_cursor, pass \
                 it as cursor for more."
            }
            Self::GetFileInfo => {
                "Get a file's path, size, media type, version and times. Pass either file_id, or \
                 share_id and path."
            }
            Self::ReadFile => {
                "Read the text of a document, such as a PDF, an Office file, an e-mail or source \
                 code. Pass either file_id, or share_id and path. If the result has a next_offset, \
                 pass it as offset to continue. The text is that of the entire file only if \
                 is_complete is true. missing_text says why a part could not be read."
            }
            Self::Search => {
                "Find files and folders by words in their names or text, best match first. Any \
                 word may match. Parts of names and unfinished words also match. If the result has \
                 a suggestion, a word matched nothing and that spelling was searched instead."
            }
            Self::SemanticSearch => {
                "Find passages by meaning, even if they use other words than the query. Fails if \
                 semantic search is off; use search or get_context then."
            }
            Self::GetContext => {
                "Get the passages that best answer a question, with citations, within a token \
                 budget. Uses both keywords and meaning where available."
            }
            Self::CreateFile => {
                "Create a text file, such as Markdown, CSV or source code. Fails if the name is \
                 taken."
            }
            Self::CreateFolder => "Create a folder. Fails if the name is taken.",
            Self::UpdateFile => {
                "Change a text file. The earlier version is kept. First call read_file with exact \
                 set to true, and pass its version_id as base_version_id; the update fails if the \
                 file has changed since. Pass either old_text and new_text, or the entire content."
            }
            Self::MoveItem => {
                "Move a file or folder, rename it, or both. Fails if the new name is taken."
            }
        }
    }

    fn parameters(self) -> Vec<(&'static str, Value)> {
        let file = [
            ("file_id", text("The file's id (fil_...).")),
            ("share_id", text("The id of the file's share (shr_...).")),
            ("path", text("The file's path in the share, such as /reports/may.pdf.")),
        ];
        let scope = [
            ("query", text("What to look for.")),
            ("share_id", text("Search only this share (shr_...).")),
            ("folder_id", text("Search only below this folder (fld_...).")),
            ("path_prefix", text("Search only below this folder, such as /reports.")),
            ("attributes", conditions()),
            ("wait_for_file", text(WAIT_FOR_FILE)),
            ("wait_for_cursor", text("Wait until this cursor of the change feed is indexed.")),
            ("wait_ms", number("The longest wait. The default is 10000.", 0, 60_000)),
        ];
        let file_types = json!({
            "type": "array",
            "items": { "type": "string" },
            "description": "Only these media types, such as application/pdf or text/*.",
        });
        let limit = |most: usize| ("limit", number("The most results to return.", 1, most));
        let offset = ("offset", number("The number of results to skip.", 0, 10_000));
        let position = |description: &str, least: usize| number(description, least, 1 << 30);
        let (common, own): (&[_], _) = match self {
            Self::ListShares => (&[], vec![limit(100), offset]),
            Self::ListFolder => (
                &[],
                vec![
                    ("share_id", text("The share's id (shr_...).")),
                    ("folder_id", text("The folder's id (fld_...), instead of path.")),
                    ("path", text("The folder's path, such as /reports. The default is /.")),
                    ("cursor", text("The next_cursor of the previous result.")),
                    limit(1000),
                ],
            ),
            Self::GetFileInfo => (&file, Vec::new()),
            Self::ReadFile => (
                &file,
                vec![
                    ("offset", position("The character to start at, from 0.", 0)),
                    ("page", position("The page to start at, instead of offset.", 1)),
                    ("max_characters", number("The most text to return.", 1, READ_CHARACTERS_MAX)),
                    ("version", position("A version's number. The default is the current.", 1)),
                    ("exact", flag("Return a text file unchanged, with its markup, to edit it.")),
                ],
            ),
            Self::Search => (
                &scope,
                vec![
                    ("syntax", syntax()),
                    ("file_type", text("Only these media types: application/pdf,image/*.")),
                    ("modified_after", text("An RFC 3339 time, such as 2026-01-31T00:00:00Z.")),
                    ("modified_before", text("An RFC 3339 time.")),
                    limit(100),
                    offset,
                ],
            ),
            Self::SemanticSearch => (&scope, vec![("file_types", file_types), limit(50)]),
            Self::GetContext => {
                let budget = number("The token budget. The default is 4000.", 1, 100_000);
                (
                    &scope,
                    vec![("file_types", file_types), ("max_tokens", budget), ("syntax", syntax())],
                )
            }
            Self::CreateFile | Self::CreateFolder | Self::UpdateFile | Self::MoveItem => {
                (&[], self.write_parameters())
            }
        };
        [common, &own].concat()
    }

    fn write_parameters(self) -> Vec<(&'static str, Value)> {
        let name = ("name", text("The name, without a path."));
        let content = ("content", text("The file's entire text, at most 1 MiB."));
        let folder =
            "The folder (fld_...). The default is the one that this connection may change.";
        match self {
            Self::CreateFile => vec![name, content, ("folder_id", text(folder))],
            Self::CreateFolder => vec![name, ("folder_id", text(folder))],
            Self::UpdateFile => vec![
                ("file_id", text("The file's id (fil_...).")),
                ("base_version_id", text("The version_id of the text that was read.")),
                ("old_text", text("The text to replace. It must occur exactly once.")),
                ("new_text", text("What replaces old_text.")),
                content,
            ],
            Self::MoveItem => vec![
                ("id", text("The id of the file (fil_...) or folder (fld_...).")),
                ("folder_id", text("The new folder (fld_...), or root for the topmost one.")),
                ("name", text("The new name, without a path.")),
            ],
            _ => Vec::new(),
        }
    }
}

fn syntax() -> Value {
    json!({
        "type": "string",
        "enum": ["plain", "operators"],
        "description": "The default is plain: the query has only words. With operators, a \
                        \"quoted phrase\" and both sides of AND must match, -word and NOT word \
                        must not, and * completes a word or number.",
    })
}

fn conditions() -> Value {
    let single = ["string", "number", "boolean"].map(|kind| json!({ "type": kind }));
    let mut values = single.to_vec();
    values.push(json!({ "type": "array", "items": { "anyOf": single } }));
    let operators = ["eq", "ne", "lt", "lte", "gt", "gte", "in", "exists"];
    json!({
        "type": "array",
        "description": "Only items whose attributes meet all of these conditions. The default op \
                        is eq, which also finds an element of a list such as tags.",
        "items": {
            "type": "object",
            "properties": {
                "key": { "type": "string" },
                "op": { "type": "string", "enum": operators },
                "value": { "anyOf": values },
            },
            "required": ["key"],
            "additionalProperties": false,
        },
    })
}

fn flag(description: &str) -> Value {
    json!({ "type": "boolean", "description": description })
}

fn text(description: &str) -> Value {
    json!({ "type": "string", "description": description })
}

fn number(description: &str, least: usize, most: usize) -> Value {
    json!({ "type": "integer", "minimum": least, "maximum": most, "description": description })
}
