//! Parses a remote path, `SHARE[:/path]`, and resolves it on the server.
//!
//! A path can also start with `Shared with me:/NAME` or an item's id.

mod ahead;
mod anchor;
mod create;

use api_client::Client;
use api_types::v1::Item;
use api_types::v1::folders::ROOT;
use api_types::v1::shares::Share;
use futures_util::future::join;
use node_base::{Name, NameKey, NamePolicy};

pub use self::ahead::{Ahead, Nearby};
use self::anchor::Anchor;
pub use self::anchor::{is_item_id, shared_list};
pub use self::create::{create_folder, create_folders, create_folders_with};
use crate::failure::{Exit, Failure};
use crate::remote::items;

/// A remote path whose share is resolved. The item need not exist.
#[derive(Debug, Clone)]
pub struct Place {
    pub share: ShareLabel,
    start: Start,
    pub names: Vec<String>,
    /// The path ends with a slash.
    pub is_folder: bool,
}

/// The share of a place. The user may be unable to read its record.
#[derive(Debug, Clone)]
pub struct ShareLabel {
    pub id: String,
    /// What is shown before the colon.
    pub name: String,
}

#[derive(Debug, Clone)]
enum Start {
    Share(Box<Share>),
    Item(Box<Anchor>),
}

/// The item at a remote path.
#[derive(Debug, Clone)]
#[allow(clippy::large_enum_variant, reason = "lives for one command")]
pub enum Found {
    Root,
    Item(Item),
}

impl Found {
    /// The folder's id, `root` for the root.
    pub fn folder_id(&self) -> Option<&str> {
        match self {
            Self::Root => Some(ROOT),
            Self::Item(Item::Folder(folder)) => Some(&folder.id),
            Self::Item(Item::File(_)) => None,
        }
    }
}

/// Splits an argument into share and path.
fn split(text: &str) -> (&str, &str) {
    match text.split_once(":/") {
        Some((share, path)) => (share, path),
        None => (text.strip_suffix(':').unwrap_or(text), ""),
    }
}

/// Whether an argument is a remote path.
pub fn is_place(text: &str) -> bool {
    text.contains(":/") || text.ends_with(':')
}

impl Place {
    /// Parses an argument and resolves its share.
    pub async fn read(client: &Client, text: &str) -> Result<Self, Failure> {
        Ok(Self::read_ahead(client, text, &[]).await?.0)
    }

    /// Like [`Self::read`], and looks up these paths in the round trip that fetches the share.
    pub async fn read_ahead(
        client: &Client,
        text: &str,
        nearby: &[Nearby<'_>],
    ) -> Result<(Self, Ahead), Failure> {
        let (share, path) = split(text);
        let names: Vec<String> =
            path.split('/').filter(|name| !name.is_empty()).map(str::to_owned).collect();
        if let Some(name) = names.iter().find(|name| *name == "." || *name == "..") {
            return Err(Failure::usage(format!("{text} contains '{name}'"))
                .hint("write the full path from the share's root, without '.' and '..'"));
        }
        let is_folder = path.is_empty() || path.ends_with('/');
        let at_item = |anchor| (Start::Item(Box::new(anchor)), Ahead::default());
        let (start, ahead) = match Box::pin(anchor::find_anchor(client, share, &names)).await? {
            Some(anchor) => at_item(anchor),
            None => match Box::pin(in_share(client, (share, text), &names, nearby)).await {
                Err(failure) if failure.exit == Exit::NotFound => at_item(
                    Box::pin(anchor::in_closed_share(client, share, &names, failure)).await?,
                ),
                found => found?,
            },
        };
        let (id, name) = match &start {
            Start::Share(share) => (share.id.as_str(), share.name.as_str()),
            Start::Item(anchor) => (items::share_id(&anchor.item), share),
        };
        let share = ShareLabel { id: id.to_owned(), name: name.to_owned() };
        Ok((Self { share, start, names, is_folder }, ahead))
    }

    fn anchor(&self) -> Option<&Anchor> {
        match &self.start {
            Start::Share(_) => None,
            Start::Item(anchor) => Some(anchor),
        }
    }

    /// Returns the item at which the path starts, unless it starts at a share's root.
    pub fn start_item(&self) -> Option<&Item> {
        self.anchor().map(|anchor| &anchor.item)
    }

    /// Whether the path starts at an item of the list of shared items.
    pub fn is_shared(&self) -> bool {
        self.anchor().is_some_and(|anchor| anchor.depth > 0)
    }

    pub fn is_share_root(&self) -> bool {
        self.anchor().is_none() && self.names.is_empty()
    }

    /// Returns the share's record, for a command that concerns an entire share.
    pub fn whole_share(&self) -> Result<&Share, Failure> {
        match &self.start {
            Start::Share(share) => Ok(share),
            Start::Item(_) => {
                Err(Failure::usage(format!("{} is a file or folder, not a share", self.shown()))
                    .hint("list your shares: scaidrive shares"))
            }
        }
    }

    /// Refuses to delete or move a shared item by its name in the list, as if to tidy that list.
    pub fn refuse_shared_item(&self) -> Result<(), Failure> {
        match self.anchor().filter(|it| it.depth > 0 && it.depth == self.names.len()) {
            Some(Anchor { item, .. }) => {
                let text = format!("{} is shared with you, and stays in its place", self.shown());
                let hint = format!("to do this for everyone, name it by its id: {}", item.id());
                Err(Failure::new(Exit::NotAllowed, text).hint(hint))
            }
            None => Ok(()),
        }
    }

    /// Converts a path that the server shows into what follows the colon here. Returns `None` for a
    /// path outside the item at which this place starts.
    pub fn written_path(&self, server_path: &str) -> Option<String> {
        let Some(anchor) = self.anchor() else { return Some(server_path.to_owned()) };
        let rest = server_path.strip_prefix(items::path(&anchor.item))?;
        let start: String =
            self.names[..anchor.depth].iter().flat_map(|it| ["/", it.as_str()]).collect();
        (rest.is_empty() || rest.starts_with('/')).then(|| start + rest)
    }

    /// The names below the share's root, or below the item at which the path starts.
    fn names_below_start(&self) -> &[String] {
        &self.names[self.anchor().map_or(0, |anchor| anchor.depth)..]
    }

    pub fn policy(&self) -> NamePolicy {
        match &self.start {
            Start::Share(share) => items::name_policy(share.settings.name_policy),
            Start::Item(anchor) => anchor.policy,
        }
    }

    /// Returns the key by which the share compares names, or `None` for an invalid name.
    pub fn key(&self, name: &str) -> Option<NameKey> {
        Name::new(name, NamePolicy::Any).ok().map(|name| name.key(self.policy()))
    }

    pub fn shown(&self) -> String {
        format!("{}:/{}", self.share.name, self.names.join("/"))
    }

    /// Returns the parent and the last name, or `None` at the start of a path.
    pub fn split_last(&self) -> Option<(Self, &str)> {
        let (last, above) =
            self.names.split_last().filter(|_| !self.names_below_start().is_empty())?;
        let above = Self { names: above.to_vec(), is_folder: true, ..self.clone() };
        Some((above, last))
    }

    pub fn join(&self, name: &str) -> Self {
        let mut names = self.names.clone();
        names.push(name.to_owned());
        Self { names, is_folder: false, ..self.clone() }
    }

    /// Returns `None` if the path does not exist.
    pub async fn lookup(&self, client: &Client) -> Result<Option<Found>, Failure> {
        let (start, names) = (self.start_item().map_or("", items::path), self.names_below_start());
        if names.is_empty() || items::has_hidden_folder(start) {
            return self.walk(client).await;
        }
        let path = format!("{start}/{}", names.join("/"));
        Ok(client.lookup(&self.share.id, &path).await?.map(Found::Item))
    }

    /// Finds the path by listing each folder along it.
    async fn walk(&self, client: &Client) -> Result<Option<Found>, Failure> {
        let mut at = self.start_item().cloned().map_or(Found::Root, Found::Item);
        for name in self.names_below_start() {
            let Some(folder) = at.folder_id() else { return Ok(None) };
            let wanted = self.key(name);
            let children = client.all_children(&self.share.id, folder).await?;
            match children.into_iter().find(|item| self.key(item.name()) == wanted) {
                Some(item) => at = Found::Item(item),
                None => return Ok(None),
            }
        }
        Ok(Some(at))
    }

    /// Fails if the path does not exist.
    pub async fn find(&self, client: &Client) -> Result<Found, Failure> {
        self.existing(self.lookup(client).await?)
    }

    fn existing(&self, found: Option<Found>) -> Result<Found, Failure> {
        found.ok_or_else(|| Failure::not_found(format!("{}: no such file or folder", self.shown())))
    }

    pub async fn find_item(&self, client: &Client) -> Result<Item, Failure> {
        match self.find(client).await? {
            Found::Item(item) => Ok(item),
            Found::Root => {
                Err(Failure::usage(format!("{} is a share, not a file or folder", self.shown()))
                    .hint("add a path, or manage the share with scaidrive share"))
            }
        }
    }

    pub async fn find_file(&self, client: &Client) -> Result<api_types::v1::files::File, Failure> {
        match self.find(client).await? {
            Found::Item(Item::File(file)) => Ok(file),
            Found::Item(Item::Folder(_)) | Found::Root => {
                Err(Failure::usage(format!("{} is a folder, not a file", self.shown())))
            }
        }
    }

    /// Returns the folder's id.
    pub async fn find_folder(&self, client: &Client) -> Result<String, Failure> {
        self.folder_id(&self.find(client).await?)
    }

    /// The id of `found`, which was found here and must be a folder.
    pub fn folder_id(&self, found: &Found) -> Result<String, Failure> {
        let id = found.folder_id().map(str::to_owned);
        id.ok_or_else(|| {
            Failure::new(Exit::Conflict, format!("{} is a file, not a folder", self.shown()))
        })
    }
}

/// Fetches a share by id or name, together with the paths near `names`.
async fn in_share(
    client: &Client,
    (share, typed): (&str, &str),
    names: &[String],
    nearby: &[Nearby<'_>],
) -> Result<(Start, Ahead), Failure> {
    let id = find_share_id(client, share, typed).await?;
    let (record, ahead) = join(client.share(&id), Ahead::fetch(client, &id, names, nearby)).await;
    let record = record.map_err(|error| match Failure::from(error) {
        failure if id == share => failure.with_subject(share),
        failure => failure,
    })?;
    Ok((Start::Share(Box::new(record)), ahead))
}

/// Returns the id for a share's id or name. `typed` is the whole argument, for a suggestion.
async fn find_share_id(client: &Client, text: &str, typed: &str) -> Result<String, Failure> {
    if text.starts_with("shr_") && !text.contains([':', '/']) {
        return Ok(text.to_owned());
    }
    let mine = client.my_shares().await?.shares;
    let mut known: Vec<(String, String)> = mine.into_iter().map(|one| (one.name, one.id)).collect();
    // Administrators also see shares that they are not members of.
    if known.iter().all(|(name, _)| name != text) {
        let visible = client.shares().await?.into_iter().filter(|share| !share.is_deleted);
        known.extend(visible.map(|share| (share.name, share.id)));
    }
    let ids: Vec<&str> =
        known.iter().filter(|(name, _)| name == text).map(|(_, id)| id.as_str()).collect();
    match ids.as_slice() {
        [id] => Ok((*id).to_owned()),
        [] => {
            let names: Vec<&str> = known.iter().map(|(name, _)| name.as_str()).collect();
            let hint = match suggestion(typed, &names) {
                Some(meant) => format!("did you mean {meant}?"),
                None => "list your shares: scaidrive shares".to_owned(),
            };
            Err(Failure::not_found(format!("share '{text}' not found")).hint(hint))
        }
        _ => Err(Failure::new(Exit::Conflict, format!("several shares are named '{text}'"))
            .hint(format!("use an id instead of the name: {}", ids.join(", ")))),
    }
}

/// Corrects the case or spelling of a share's name, and the separator between it and the path.
fn suggestion(typed: &str, shares: &[&str]) -> Option<String> {
    let typed = typed.trim().replace('\\', "/");
    let closest = |name: &str| node_cli::closest(name, shares.iter().copied());
    let (name, path) = match typed.trim_start_matches('/').split_once([':', '/']) {
        Some((name, path)) if closest(name).is_some() || name.starts_with("shr_") => (name, path),
        _ => split(typed.trim_start_matches('/')),
    };
    let share = closest(name).or(name.starts_with("shr_").then_some(name))?;
    Some(match path.trim_start_matches('/') {
        "" if !typed.ends_with([':', '/']) => share.to_owned(),
        path => format!("{share}:/{path}"),
    })
}

#[cfg(test)]
mod tests {
    use super::{is_place, split, suggestion};

    #[test]
    fn a_mistyped_share_or_separator_gets_a_suggestion() {
        let cases = [
            ("team", Some("Team")),
            ("Taem:/a", Some("Team:/a")),
            ("Team/deploy", Some("Team:/deploy")),
            ("/Team/deploy/", Some("Team:/deploy/")),
            ("Team:deploy/manual", Some("Team:/deploy/manual")),
            ("Team:\\deploy", Some("Team:/deploy")),
            ("shr_1/a", Some("shr_1:/a")),
            ("a:b:/c", Some("A:B:/c")),
            ("Other", None),
            ("", None),
        ];
        for (typed, meant) in cases {
            assert_eq!(suggestion(typed, &["Team", "A:B"]).as_deref(), meant, "{typed}");
        }
    }

    #[test]
    fn arguments_are_split_into_share_and_path() {
        assert_eq!(split("Team"), ("Team", ""));
        assert_eq!(split("Team:"), ("Team", ""));
        assert_eq!(split("Team:/"), ("Team", ""));
        assert_eq!(split("Team:/a/b"), ("Team", "a/b"));
        assert_eq!(split("A:B:/c"), ("A:B", "c"));
        assert!(is_place("Team:") && is_place("Team:/x") && !is_place("Team"));
    }
}
