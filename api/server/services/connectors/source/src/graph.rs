//! A folder in a SharePoint document library as a [`Source`], through Microsoft Graph.

mod client;
mod delta;
mod download;
mod library;
mod permissions;
mod sharing;
mod types;
mod upload;

use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use api_egress::{EgressPolicy, Method, Request};
use futures_util::future::BoxFuture;
use serde_json::json;
use tokio::sync::Mutex;

use self::client::{Client, failure, json_request, parse, request, with_header};
use self::delta::DriveTree;
use self::library::Library;
use self::permissions::{Access, Permission};
use self::sharing::ACL_LIFETIME;
use self::types::{DriveItem, Item, ItemVersion, Page, Resource, parse_time};
use self::upload::CONFLICT_BEHAVIOR;
use crate::acl::Acl;
use crate::config::SharePointConfig;
use crate::error::{ErrorKind, SourceError};
use crate::source::{
    ByteStream, Entry, EntryKind, Hints, Listing, Source, SourceFuture, Upload, Version, split_path,
};
use crate::{names, runtime};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Site {
    pub id: String,
    pub name: String,
    pub url: String,
}

/// A document library.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Drive {
    pub id: String,
    pub name: String,
    pub url: String,
}

pub struct SharePointSource {
    client: Arc<Client>,
    library: Mutex<Option<Library>>,
    tree: Mutex<DriveTree>,
}

impl SharePointSource {
    pub fn new(config: SharePointConfig, policy: EgressPolicy) -> Self {
        let client = Arc::new(Client::new(config, policy));
        Self { client, library: Mutex::default(), tree: Mutex::default() }
    }

    /// Returns the sites that match a keyword, or all sites if it is empty.
    ///
    /// # Errors
    /// If Graph cannot be reached or denies the search, as it does with `Sites.Selected`.
    pub async fn sites(&self, search: &str) -> Result<Vec<Site>, SourceError> {
        let mut url = self.client.url(&["sites"]);
        let search = if search.trim().is_empty() { "*" } else { search.trim() };
        url.query_pairs_mut().append_pair("search", search);
        let sites = Box::pin(self.client.list::<Resource>(url)).await?;
        let site = |site: Resource| Site {
            id: site.id,
            name: site.display_name.or(site.name).unwrap_or_default(),
            url: site.web_url.unwrap_or_default(),
        };
        Ok(sites.into_iter().map(site).collect())
    }

    /// Returns a site's document libraries.
    ///
    /// # Errors
    /// If Graph cannot be reached, or the site does not exist.
    pub async fn drives(&self, site_id: &str) -> Result<Vec<Drive>, SourceError> {
        let url = self.client.url(&["sites", site_id, "drives"]);
        let drives = Box::pin(self.client.list::<Resource>(url)).await?;
        let drive = |drive: Resource| Drive {
            id: drive.id,
            name: drive.name.unwrap_or_default(),
            url: drive.web_url.unwrap_or_default(),
        };
        Ok(drives.into_iter().map(drive).collect())
    }

    #[cfg(test)]
    pub(crate) async fn expire_permissions(&self) {
        self.tree.lock().await.expire_permissions();
    }

    async fn library(&self) -> Result<Library, SourceError> {
        let mut known = self.library.lock().await;
        if let Some(library) = &*known {
            return Ok(library.clone());
        }
        let library = Box::pin(Library::find(&self.client)).await?;
        Ok(known.insert(library).clone())
    }

    /// Looks up the base folder again, as another may have taken its path.
    async fn base(&self) -> Result<(Library, Item), SourceError> {
        let mut library = self.library().await?;
        let base = library.base().await;
        if let Ok(base) = &base {
            library.base_id.clone_from(&base.id);
        }
        *self.library.lock().await = base.is_ok().then(|| library.clone());
        Ok((library, base?))
    }

    /// Sends a request that changes an item and returns it.
    async fn change(&self, request: Request, path: &str) -> Result<Entry, SourceError> {
        let response = self.client.send(request).await?;
        let item = Item::try_from(parse::<DriveItem>(&response)?)?;
        Ok(self.record(item, path).await)
    }

    async fn record(&self, item: Item, path: &str) -> Entry {
        let entry = item.entry(path.to_owned());
        self.tree.lock().await.insert(item);
        entry
    }

    /// Returns an item that is about to be renamed or deleted.
    async fn changeable(&self, entry: &Entry) -> Result<(Library, Item), SourceError> {
        let library = self.library().await?;
        if entry.id == library.base_id {
            return Err(SourceError::new(ErrorKind::AccessDenied, "the base folder cannot change"));
        }
        let item = library.unchanged(entry).await?;
        Ok((library, item))
    }

    /// Returns an item's permissions, from the cache if it has them.
    async fn access(&self, entry: &Entry) -> Result<Access, SourceError> {
        let (id, slot) = self.tree.lock().await.acl_slot(&entry.id);
        let mut kept = slot.lock().await;
        if let Some((result, _)) = kept.as_ref().filter(|kept| runtime::now() < kept.1) {
            return result.clone();
        }
        // A failure is kept until the next scan, or every inheriting item would repeat it.
        let read = self.read_access(&id).await;
        let lifetime = read.as_ref().map_or(ACL_LIFETIME, |read| read.1.min(ACL_LIFETIME));
        let result = read.map(|(access, _)| access);
        *kept = Some((result.clone(), runtime::now() + lifetime));
        result
    }

    /// Also returns the time until the first grant expires.
    async fn read_access(&self, id: &str) -> Result<(Access, Duration), SourceError> {
        let url = self.library().await?.item_url(id, &["permissions"]);
        let now = runtime::wall_clock().duration_since(UNIX_EPOCH).unwrap_or_default();
        let now_ms = now.as_millis() as i64;
        let list = Box::pin(self.client.list::<Permission>(url)).await?;
        Ok((Access::new(&list, now_ms), permissions::next_expiry(&list, now_ms)))
    }

    /// Fails if a new file beside `file` would give access to a principal that `file` does not.
    async fn check_inherits(&self, file: &Entry) -> Result<(), SourceError> {
        let (library, path) = (self.library().await?, split_path(&file.path).0);
        let folder = library.fetch(library.path_url(path, &[])?).await?.entry(path.to_owned());
        let (own, inherited) = (self.permissions(file).await?, self.permissions(&folder).await?);
        if inherited.entries.iter().all(|entry| own.entries.contains(entry)) {
            return Ok(());
        }
        let message = "this conflict copy would be open to more people in SharePoint than its \
                       original; merge it into the original and delete it";
        Err(SourceError::new(ErrorKind::AccessDenied, message))
    }
}

impl Source for SharePointSource {
    fn test(&self) -> SourceFuture<'_, String> {
        Box::pin(async move {
            let (library, _) = self.base().await?;
            Ok(format!("Connected to the library '{}'.", library.name))
        })
    }

    fn allow_sign_in(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.client.gate.end_pause())
    }

    fn scan<'a>(
        &'a self,
        descend: &'a (dyn Fn(&Entry) -> bool + Send + Sync),
    ) -> SourceFuture<'a, Listing> {
        Box::pin(async move {
            let (library, base) = self.base().await?;
            let mut tree = self.tree.lock().await;
            Box::pin(tree.scan(&library, base, descend)).await
        })
    }

    fn acknowledge_rollback(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.tree.lock().await.acknowledge_rollback();
        })
    }

    fn position(&self) -> BoxFuture<'_, Option<String>> {
        Box::pin(async move { self.tree.lock().await.position() })
    }

    fn resume_from<'a>(&'a self, position: &'a str) -> BoxFuture<'a, ()> {
        Box::pin(async move { self.tree.lock().await.resume_from(self.client.link(position).ok()) })
    }

    fn stat<'a>(&'a self, path: &'a str) -> SourceFuture<'a, Option<Entry>> {
        Box::pin(async move {
            let library = self.library().await?;
            match library.fetch(library.path_url(path, &[])?).await {
                Ok(item) => Ok(Some(item.entry(path.to_owned()))),
                Err(error) if error.kind == ErrorKind::NotFound => Ok(None),
                Err(error) => Err(error),
            }
        })
    }

    fn read<'a>(&'a self, file: &'a Entry) -> SourceFuture<'a, ByteStream> {
        Box::pin(async move { Ok(download::file(self.library().await?, file)) })
    }

    fn write<'a>(&'a self, upload: Upload<'a>) -> SourceFuture<'a, Entry> {
        Box::pin(async move {
            let path = upload.path;
            if upload.replaces.is_none() {
                self.check_path(path)?;
            }
            if let Some(original) = upload.original {
                Box::pin(self.check_inherits(original)).await?;
            }
            let library = self.library().await?;
            let item = Box::pin(upload::write(&library, upload)).await?;
            Ok(self.record(item, path).await)
        })
    }

    fn create_folder<'a>(&'a self, path: &'a str) -> SourceFuture<'a, Entry> {
        Box::pin(async move {
            self.check_path(path)?;
            let (parent, name) = split_path(path);
            let url = self.library().await?.path_url(parent, &["children"])?;
            let body = json!({ "name": name, "folder": {}, CONFLICT_BEHAVIOR: "fail" });
            self.change(json_request(Method::POST, url, &body), path).await
        })
    }

    fn rename<'a>(&'a self, entry: &'a Entry, to: &'a str) -> SourceFuture<'a, Entry> {
        Box::pin(async move {
            self.check_path(to)?;
            let (library, item) = self.changeable(entry).await?;
            let (parent, name) = split_path(to);
            let parent = library.fetch(library.path_url(parent, &[])?).await?;
            let body = json!({ "name": name, "parentReference": { "id": parent.id } });
            let mut url = library.item_url(&item.id, &[]);
            url.set_query(Some(&format!("{CONFLICT_BEHAVIOR}=fail")));
            let patch = json_request(Method::PATCH, url, &body);
            self.change(with_header(patch, "if-match", &item.etag)?, to).await
        })
    }

    fn delete<'a>(&'a self, entry: &'a Entry) -> SourceFuture<'a, ()> {
        Box::pin(async move {
            let (library, item) = self.changeable(entry).await?;
            // Graph would delete a folder together with its contents.
            if entry.kind == EntryKind::Folder {
                let url = library.item_url(&item.id, &["children"]);
                let children: Page<DriveItem> = self.client.get(url).await?;
                let is_disposable = |child: DriveItem| {
                    Item::try_from(child).is_ok_and(|child| {
                        child.kind == Some(EntryKind::File) && names::is_disposable(&child.name)
                    })
                };
                if children.next_link.is_some() || !children.value.into_iter().all(is_disposable) {
                    return Err(SourceError::new(ErrorKind::NotEmpty, "the folder is not empty"));
                }
            }
            let delete = request(Method::DELETE, library.item_url(&item.id, &[]));
            let response = self.client.send(with_header(delete, "if-match", &item.etag)?).await?;
            if !response.status.is_success() {
                return Err(failure(&response));
            }
            self.tree.lock().await.remove(&item.id);
            Ok(())
        })
    }

    fn permissions<'a>(&'a self, entry: &'a Entry) -> SourceFuture<'a, Acl> {
        Box::pin(async move { Ok(self.access(entry).await?.acl) })
    }

    fn current_permissions<'a>(&'a self, entry: &'a Entry) -> SourceFuture<'a, Acl> {
        Box::pin(async move { Ok(self.read_access(&entry.id).await?.0.acl) })
    }

    fn readers<'a>(&'a self, entry: &'a Entry, is_fresh: bool) -> SourceFuture<'a, Acl> {
        Box::pin(async move {
            if !self.tree.lock().await.shows_sharing() {
                let message = "reading all permissions needs Sites.FullControl.All";
                return Err(SourceError::new(ErrorKind::AccessDenied, message));
            }
            let access = match is_fresh {
                true => self.read_access(&entry.id).await?.0,
                false => self.access(entry).await?,
            };
            Ok(access.with_links())
        })
    }

    fn versions<'a>(&'a self, file: &'a Entry) -> SourceFuture<'a, Vec<Version>> {
        Box::pin(async move {
            let url = self.library().await?.item_url(&file.id, &["versions"]);
            let newest_first = self.client.list::<ItemVersion>(url).await?;
            let version = |version: ItemVersion| {
                let modified = version.last_modified_date_time.as_deref().and_then(parse_time);
                Version { id: version.id, size: version.size, modified_ms: modified.unwrap_or(0) }
            };
            Ok(newest_first.into_iter().skip(1).rev().map(version).collect())
        })
    }

    fn read_version<'a>(
        &'a self,
        file: &'a Entry,
        version: &'a Version,
    ) -> SourceFuture<'a, ByteStream> {
        Box::pin(async move {
            Ok(download::version(self.library().await?, file, &version.id, version.size))
        })
    }

    fn hints(&self) -> Option<Hints> {
        None
    }

    fn check_path(&self, path: &str) -> Result<(), SourceError> {
        names::check_sharepoint(&self.client.config.base_path, path)
    }
}
