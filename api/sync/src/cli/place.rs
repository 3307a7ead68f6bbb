//! `SHARE[:/path]`: what people write, and what it stands for on the server.

use api_client::{Client, Lookup};
use api_types::v1::Item;
use api_types::v1::folders::ROOT;
use api_types::v1::shares::{NamePolicyName, Share};
use node_base::{Name, NameKey, NamePolicy};

use crate::cli::input;
use crate::failure::{Exit, Failure};

/// A share, and a way down into it.
#[derive(Debug, Clone)]
pub(crate) struct Place {
    pub(crate) share: Share,
    pub(crate) names: Vec<String>,
    /// It was written with a slash at its end: a folder is meant.
    pub(crate) is_folder: bool,
}

/// What is at a place.
#[derive(Debug, Clone)]
#[allow(clippy::large_enum_variant, reason = "lives for one command")]
pub(crate) enum Found {
    Root,
    Item(Item),
}

impl Found {
    /// The folder's id, `root` for the root.
    pub(crate) fn folder_id(&self) -> Option<&str> {
        match self {
            Self::Root => Some(ROOT),
            Self::Item(Item::Folder(folder)) => Some(&folder.id),
            Self::Item(Item::File(_)) => None,
        }
    }
}

/// The share and the path, as written.
fn split(text: &str) -> (&str, &str) {
    match text.split_once(":/") {
        Some((share, path)) => (share, path),
        None => (text.strip_suffix(':').unwrap_or(text), ""),
    }
}

/// Whether a text names a place on a server.
pub(crate) fn is_place(text: &str) -> bool {
    text.contains(":/") || text.ends_with(':')
}

impl Place {
    /// Reads what was written and finds the share.
    pub(crate) async fn read(client: &Client, text: &str) -> Result<Self, Failure> {
        let (share, path) = split(text);
        let names: Vec<String> =
            path.split('/').filter(|name| !name.is_empty()).map(str::to_owned).collect();
        if let Some(name) = names.iter().find(|name| *name == "." || *name == "..") {
            return Err(Failure::usage(format!("{text} contains '{name}'"))
                .hint("write the full path from the share's root, without '.' and '..'"));
        }
        let is_folder = path.is_empty() || path.ends_with('/');
        Ok(Self { share: find_share(client, share, text).await?, names, is_folder })
    }

    pub(crate) fn policy(&self) -> NamePolicy {
        match self.share.settings.name_policy {
            NamePolicyName::Any => NamePolicy::Any,
            NamePolicyName::Portable => NamePolicy::Portable,
        }
    }

    /// What names that mean the same here have in common; nothing for what is no name.
    pub(crate) fn key(&self, name: &str) -> Option<NameKey> {
        Name::new(name, NamePolicy::Any).ok().map(|name| name.key(self.policy()))
    }

    /// As it is shown.
    pub(crate) fn shown(&self) -> String {
        format!("{}:/{}", self.share.name, self.names.join("/"))
    }

    /// The place that this one is in, and its last name; nothing for the root.
    pub(crate) fn split_last(&self) -> Option<(Self, &str)> {
        let (last, above) = self.names.split_last()?;
        let above = Self { names: above.to_vec(), is_folder: true, ..self.clone() };
        Some((above, last))
    }

    /// The place of this name in this one.
    pub(crate) fn join(&self, name: &str) -> Self {
        let mut names = self.names.clone();
        names.push(name.to_owned());
        Self { names, is_folder: false, ..self.clone() }
    }

    /// What is there; nothing if nothing is.
    pub(crate) async fn look(&self, client: &Client) -> Result<Option<Found>, Failure> {
        if self.names.is_empty() {
            return Ok(Some(Found::Root));
        }
        match client.lookup(&self.share.id, &format!("/{}", self.names.join("/"))).await? {
            Lookup::Found(item) => Ok(Some(Found::Item(*item))),
            Lookup::Missing => Ok(None),
            Lookup::Unsupported => self.walk(client).await,
        }
    }

    /// Finds the path by listing each folder along it.
    async fn walk(&self, client: &Client) -> Result<Option<Found>, Failure> {
        let mut at = Found::Root;
        for name in &self.names {
            let Some(folder) = at.folder_id() else { return Ok(None) };
            let wanted = self.key(name);
            let items = client.all_children(&self.share.id, folder).await?;
            match items.into_iter().find(|item| self.key(item.name()) == wanted) {
                Some(item) => at = Found::Item(item),
                None => return Ok(None),
            }
        }
        Ok(Some(at))
    }

    /// What is there.
    pub(crate) async fn find(&self, client: &Client) -> Result<Found, Failure> {
        let found = self.look(client).await?;
        found.ok_or_else(|| Failure::not_found(format!("{}: no such file or folder", self.shown())))
    }

    /// The file or folder that is there, but not the root.
    pub(crate) async fn find_item(&self, client: &Client) -> Result<Item, Failure> {
        match self.find(client).await? {
            Found::Item(item) => Ok(item),
            Found::Root => {
                Err(Failure::usage(format!("{} is a share, not a file or folder", self.shown()))
                    .hint("add a path, or manage the share with scaidrive share"))
            }
        }
    }

    /// The file that is there.
    pub(crate) async fn find_file(
        &self,
        client: &Client,
    ) -> Result<api_types::v1::files::File, Failure> {
        match self.find(client).await? {
            Found::Item(Item::File(file)) => Ok(file),
            Found::Item(Item::Folder(_)) | Found::Root => {
                Err(Failure::usage(format!("{} is a folder, not a file", self.shown())))
            }
        }
    }

    /// The id of the folder that is there.
    pub(crate) async fn find_folder(&self, client: &Client) -> Result<String, Failure> {
        self.folder_id(&self.find(client).await?)
    }

    /// The id of `found`, which was found here and must be a folder.
    pub(crate) fn folder_id(&self, found: &Found) -> Result<String, Failure> {
        let id = found.folder_id().map(str::to_owned);
        id.ok_or_else(|| {
            Failure::new(Exit::Conflict, format!("{} is a file, not a folder", self.shown()))
        })
    }
}

/// Finds a share by id or name. `typed` is the whole argument, for a suggestion.
async fn find_share(client: &Client, text: &str, typed: &str) -> Result<Share, Failure> {
    if text.starts_with("shr_") && !text.contains([':', '/']) {
        return client.share(text).await.map_err(|error| Failure::from(error).about(text));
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
        [id] => Ok(client.share(id).await?),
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
    let closest = |name: &str| input::closest(name, shares.iter().copied());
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
    fn what_people_write() {
        assert_eq!(split("Team"), ("Team", ""));
        assert_eq!(split("Team:"), ("Team", ""));
        assert_eq!(split("Team:/"), ("Team", ""));
        assert_eq!(split("Team:/a/b"), ("Team", "a/b"));
        assert_eq!(split("A:B:/c"), ("A:B", "c"));
        assert!(is_place("Team:") && is_place("Team:/x") && !is_place("Team"));
    }
}
