//! Finds the users whom a comment mentions by `@` and their full name.

use node_base::{FileId, UserId};
use raft_schema::field;
use raft_schema::table::comment::MENTIONS_MAX;
use raft_schema::table::people::UserStatus;
use raft_schema::tables::Reader;

use super::audience::Audience;
use crate::access::Viewer;
use crate::query::Denied;
use crate::query::guest::without_address;
use crate::query::people::fold_search;

/// What ends an address, and may precede an `@`.
const SEPARATORS: &str = ",;()[]<>\"";
/// The mentions of one text that are looked up, repeated ones included.
const EXAMINED_MAX: usize = 5 * MENTIONS_MAX;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TypedNames {
    /// The readers to add to the comment's mentions. With the others, they stay within the limit.
    pub users: Vec<UserId>,
    /// The names that belong to no reader, or to several.
    pub missed: Vec<String>,
}

/// The text after one `@`, and the users with the longest name that it starts with.
struct Mention<'a> {
    first_word: &'a str,
    folded: String,
    /// The length of the users' folded name.
    name_bytes: usize,
    users: Vec<(UserId, String)>,
}

impl Mention<'_> {
    fn consider(&mut self, id: UserId, (name, folded): (&str, &str)) {
        let Some(rest) = self.folded.strip_prefix(folded) else { return };
        // A hyphen before a letter continues a name.
        let continues = rest.strip_prefix('-').unwrap_or(rest).starts_with(char::is_alphanumeric);
        if folded.is_empty() || continues || folded.len() < self.name_bytes {
            return;
        }
        if folded.len() > self.name_bytes {
            self.name_bytes = folded.len();
            self.users.clear();
        }
        self.users.push((id, name.to_owned()));
    }
}

fn is_separator(character: char) -> bool {
    character.is_whitespace() || SEPARATORS.contains(character)
}

/// Returns the mentions by name, and the number of those by address, which apply resolves.
fn parse(text: &str) -> (Vec<Mention<'_>>, usize) {
    let (mut mentions, mut addresses) = (Vec::new(), 0);
    for (at, _) in text.match_indices('@') {
        // As in `cc:@Ann/@Bob`. A web address has that form too, and mentions no one.
        let before = text[..at].rsplit(is_separator).next().unwrap_or_default();
        if !(before.is_empty() || (before.ends_with([':', '/']) && !before.contains("://"))) {
            continue;
        }
        let rest = &text[at + 1..];
        let word = rest.split(|c| c == '/' || is_separator(c)).next().unwrap_or_default();
        let first_word = word.trim_end_matches(|c: char| !c.is_alphanumeric());
        if field::email("text", first_word).is_ok() {
            addresses += 1;
        } else if !first_word.is_empty() && mentions.len() < EXAMINED_MAX {
            let folded = fold_search(rest);
            mentions.push(Mention { first_word, folded, name_bytes: 0, users: Vec::new() });
        }
    }
    (mentions, addresses)
}

/// Resolves the names in a comment, without regard to case. A name that belongs to one of the
/// `picked` users means that user.
///
/// # Errors
/// Refused if the viewer may not read the file, or it is in the trash.
pub fn resolve(
    tables: &dyn Reader,
    viewer: &Viewer,
    file: FileId,
    (text, picked): (&str, &[UserId]),
) -> Result<TypedNames, Denied> {
    let (mut mentions, addresses) = parse(text);
    let mut typed = TypedNames::default();
    if mentions.is_empty() {
        return Ok(typed);
    }
    // The command that writes the comment records an administrator's override.
    let viewer = &viewer.unrecorded();
    let chain = super::open(tables, viewer, file)?;
    let audience = Audience::of(tables, viewer, (file, &chain))?;
    audience.each_candidate(tables, |id, row| {
        if picked.contains(&id) || (row.status != UserStatus::Deleted && !row.is_service_account) {
            let name = without_address(row.display_name);
            let folded = fold_search(&name);
            for mention in &mut mentions {
                mention.consider(id, (&name, &folded));
            }
        }
    })?;
    let room = MENTIONS_MAX.saturating_sub(addresses + picked.len());
    for Mention { first_word, users, .. } in mentions {
        if users.iter().any(|(id, _)| picked.contains(id) || typed.users.contains(id)) {
            continue;
        }
        let mut readers = Vec::new();
        for (id, _) in &users {
            if readers.len() < 2 && audience.includes(tables, *id)? {
                readers.push(*id);
            }
        }
        if readers.len() == 1 && typed.users.len() < room {
            typed.users.append(&mut readers);
            continue;
        }
        // `@10:30` and `@5` are not meant for anyone.
        let unknown = first_word.starts_with(char::is_alphabetic).then(|| first_word.to_owned());
        let name = users.into_iter().next().map(|(_, name)| name).or(unknown);
        let name = name.filter(|name| !typed.missed.contains(name));
        typed.missed.extend(name);
    }
    Ok(typed)
}
