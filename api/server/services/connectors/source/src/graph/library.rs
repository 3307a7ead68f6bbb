//! Finds the configured site, library and base folder, and addresses items in it.

use std::sync::Arc;

use api_egress::Url;
use url::Origin;

use super::client::Client;
use super::types::{DriveItem, Item, Resource};
use crate::error::{ErrorKind, SourceError};
use crate::names;
use crate::source::{Entry, EntryKind};

#[derive(Clone)]
pub(super) struct Library {
    pub(super) client: Arc<Client>,
    pub(super) name: String,
    /// The library's SharePoint host, which is the only one besides Graph that gets a token.
    pub(super) origin: Option<Origin>,
    pub(super) drive_id: String,
    pub(super) base_id: String,
}

impl Library {
    pub(super) async fn find(client: &Arc<Client>) -> Result<Self, SourceError> {
        let drive = find_drive(client).await?;
        let mut library = Self {
            client: Arc::clone(client),
            name: drive.name.unwrap_or_default(),
            origin: drive.web_url.and_then(|text| Url::parse(&text).ok()).map(|url| url.origin()),
            drive_id: drive.id,
            base_id: String::new(),
        };
        library.base_id = library.base().await?.id;
        Ok(library)
    }

    /// Returns the folder that is at the base path now.
    pub(super) async fn base(&self) -> Result<Item, SourceError> {
        let names = names::base_components(&self.client.config.base_path)?;
        let what = format!("the base folder '/{}'", names.join("/"));
        let url = self.address(&["root"], &names, &[]);
        let item = self.fetch(url).await.map_err(|error| not_configured(&what, error))?;
        if item.kind != Some(EntryKind::Folder) {
            let message = format!("cannot open {what}: it is not a folder");
            return Err(SourceError::new(ErrorKind::Configuration, message));
        }
        Ok(item)
    }

    pub(super) fn item_url(&self, id: &str, action: &[&str]) -> Url {
        self.address(&["items", id], &[], action)
    }

    pub(super) fn path_url(&self, path: &str, action: &[&str]) -> Result<Url, SourceError> {
        Ok(self.address(&["items", self.base_id.as_str()], &names::components(path)?, action))
    }

    /// Returns `drives/{drive}/{start}:/{path}:/{action}`, without the colons if there is no path.
    pub(super) fn address(&self, start: &[&str], path: &[&str], action: &[&str]) -> Url {
        let mut segments = vec!["drives".to_owned(), self.drive_id.clone()];
        let mut append = |part: &[&str], ends_with_colon: bool| {
            segments.extend(part.iter().map(|segment| (*segment).to_owned()));
            if ends_with_colon && let Some(last) = segments.last_mut() {
                last.push(':');
            }
        };
        append(start, !path.is_empty());
        append(path, !path.is_empty() && !action.is_empty());
        append(action, false);
        self.client.url(&segments.iter().map(String::as_str).collect::<Vec<_>>())
    }

    pub(super) async fn fetch(&self, url: Url) -> Result<Item, SourceError> {
        Item::try_from(self.client.get::<DriveItem>(url).await?)
    }

    /// Returns the item as it is now, if its content is still the entry's.
    pub(super) async fn unchanged(&self, entry: &Entry) -> Result<Item, SourceError> {
        let item = self.fetch(self.item_url(&entry.id, &[])).await?;
        item.check(entry)?;
        Ok(item)
    }
}

fn not_configured(what: &str, error: SourceError) -> SourceError {
    if error.ends_run() {
        return error;
    }
    SourceError::new(ErrorKind::Configuration, format!("cannot open {what}: {error}"))
}

fn given(value: &Option<String>) -> Option<&str> {
    value.as_deref().map(str::trim).filter(|text| !text.is_empty())
}

async fn find_drive(client: &Client) -> Result<Resource, SourceError> {
    let library = |error: SourceError| not_configured("the library", error);
    if let Some(id) = given(&client.config.drive_id) {
        return client.get(client.url(&["drives", id])).await.map_err(library);
    }
    let site = find_site(client).await?;
    let Some(name) = given(&client.config.library_name) else {
        return client.get(client.url(&["sites", site.as_str(), "drive"])).await.map_err(library);
    };
    let drives = client.list::<Resource>(client.url(&["sites", site.as_str(), "drives"])).await;
    let mut drives = drives.map_err(library)?;
    // The library "Documents" is called "Shared Documents" in its address.
    let address = format!("/{}", name.to_lowercase().replace(' ', "%20"));
    let found = drives.iter().position(|drive| {
        drive.name.as_ref().is_some_and(|other| other.to_lowercase() == name.to_lowercase())
    });
    let found = found.or_else(|| {
        let is_at = |url: &String| url.to_lowercase().ends_with(&address);
        drives.iter().position(|drive| drive.web_url.as_ref().is_some_and(is_at))
    });
    let Some(index) = found else {
        let names: Vec<&str> = drives.iter().filter_map(|drive| drive.name.as_deref()).collect();
        let message = format!("the site has no library '{name}'; it has: {}", names.join(", "));
        return Err(SourceError::new(ErrorKind::Configuration, message));
    };
    Ok(drives.swap_remove(index))
}

async fn find_site(client: &Client) -> Result<String, SourceError> {
    if let Some(id) = given(&client.config.site_id) {
        return Ok(id.to_owned());
    }
    let site = given(&client.config.site_url).and_then(|text| Url::parse(text).ok());
    let Some(site) = site.filter(Url::has_host) else {
        let message = "the site URL must look like https://contoso.sharepoint.com/sites/finance";
        return Err(SourceError::new(ErrorKind::Configuration, message));
    };
    let mut url = client.url(&["sites", site.host_str().unwrap_or_default()]);
    let path = site.path().trim_end_matches('/');
    if !path.is_empty() {
        let full = format!("{}:{path}", url.path());
        url.set_path(&full);
    }
    let found = client.get::<Resource>(url).await;
    Ok(found.map_err(|error| not_configured("the site", error))?.id)
}
