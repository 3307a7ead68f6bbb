//! A stateful fake of Microsoft Graph with one site and one document library.
//!
//! It follows Microsoft's v1.0 reference and has not been compared with the live service. Where the
//! reference allows several behaviours, it takes the one that is hardest for a client. A request
//! that breaks a documented rule is recorded as a violation, which fails the test.

mod delta;
mod drive;
mod http;
mod items;
mod service;
mod transfer;

use std::collections::BTreeMap;
use std::sync::{Arc, Barrier, Mutex, MutexGuard, PoisonError};

use axum::Router;
use axum::extract::Request;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::runtime::{Builder, Runtime};

use self::drive::Item;
use self::http::Call;
use self::service::Service;

/// What a client must do after the service has dropped its delta tokens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Resync {
    ApplyDifferences,
    UploadDifferences,
    /// `resyncRequired`, with this inner code if any. OneDrive's page "Error responses" lists them.
    Required(Option<&'static str>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// 429 with `Retry-After` for the next requests.
    Throttle { requests: u32, seconds: u64 },
    /// 503 without `Retry-After` for the next requests.
    Unavailable { requests: u32 },
    /// 410 for the next request with a delta token.
    Resync(Resync),
    /// From now on, a delta round lists each item twice, first in an outdated state.
    RepeatItems,
    /// From now on, a delta round lists children before their parents.
    ChildrenFirst,
    /// All download URLs expire after this many more ranges.
    ExpireDownloadUrl { after_ranges: u32 },
    /// After this many more ranges, downloads ignore `Range`, as the page "Download the contents of
    /// a driveItem" allows.
    IgnoreRange { after_ranges: u32 },
    /// From now on, delta responses have no `shared` facet.
    NoSharedFacet,
    /// The access tokens issued so far are rejected.
    ExpireTokens,
    /// An upload session disappears at this fragment, counted from 0.
    LoseSession { at_fragment: u32 },
    /// This fragment is stored, but its response is a 500.
    LoseResponse { at_fragment: u32 },
    /// A user saves `theirs` into the file just before the next upload session is committed.
    EditBeforeCommit,
    /// From now on, uploads exceed the quota.
    Full,
    /// From now on, `/content` returns the bytes and an upload URL needs a token for SharePoint, as
    /// after `Set-SPOTenantPreAuthSettings -UseGraphUrlIsEnabled`.
    NoPreAuthentication,
    /// From now on, SharePoint rejects tokens that were issued for a client secret, as its REST API
    /// does (SharePoint/sp-dev-docs, issue 8480).
    CertificatesOnly,
    /// From now on, the sign-in service issues no tokens for SharePoint.
    NoSharePointScope,
    /// From now on, the library's address is on another host than the transfer URLs.
    ForeignTransferHost,
}

pub struct Graph {
    service: Arc<Mutex<Service>>,
    _runtime: Runtime,
}

impl Graph {
    pub const TENANT_ID: &str = "5b1e7c0a-0000-4000-8000-000000000001";
    pub const CLIENT_ID: &str = "5b1e7c0a-0000-4000-8000-000000000002";
    pub const SECRET: &str = "s3cret~with+form&characters=";
    pub const SITE_URL: &str = "https://example.sharepoint.com/sites/finance";
    pub const SITE_ID: &str = "example.sharepoint.com,5b1e7c0a-03,5b1e7c0a-04";
    pub const DRIVE_ID: &str = "b!documents";
    /// The resource units that an app has per day in a tenant of up to 1,000 licences.
    pub const DAILY_UNITS: u64 = 1_200_000;

    pub fn start() -> Self {
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build();
        let runtime = runtime.expect("a runtime");
        // The second port stands for the SharePoint host, which transfers content.
        let listeners =
            [(); 2].map(|()| runtime.block_on(TcpListener::bind("127.0.0.1:0")).expect("a port"));
        let url = |index: usize| {
            format!("http://{}", listeners[index].local_addr().expect("the socket is bound"))
        };
        let service = Arc::new(Mutex::new(Service::new(url(0), url(1))));
        for (listener, is_transfer) in listeners.into_iter().zip([false, true]) {
            let service = Arc::clone(&service);
            let router = Router::new().fallback(move |request: Request| async move {
                let call = Call::read(request).await;
                lock(&service).respond(&call, is_transfer)
            });
            runtime.spawn(axum::serve(listener, router).into_future());
        }
        Self { service, _runtime: runtime }
    }

    /// Returns the address of both the sign-in service and the API.
    pub fn url(&self) -> String {
        lock(&self.service).url.clone()
    }

    /// Returns the fields of a SharePoint connector for this service.
    pub fn connector(&self) -> Value {
        json!({
            "login_url": self.url(),
            "graph_url": self.url(),
            "azure_tenant_id": Self::TENANT_ID,
            "azure_client_id": Self::CLIENT_ID,
            "azure_client_secret": Self::SECRET,
            "site_url": Self::SITE_URL,
        })
    }

    pub fn inject(&self, fault: Fault) {
        lock(&self.service).faults.push(fault);
    }

    /// Returns the method and the path of each request so far.
    pub fn requests(&self) -> Vec<String> {
        lock(&self.service).requests.clone()
    }

    /// Takes the resource units that requests have cost since the last call.
    pub fn take_units(&self) -> u64 {
        std::mem::take(&mut lock(&self.service).units)
    }

    /// Sets the length of a page. By default it is so small that every list has several.
    pub fn set_page_items(&self, items: usize) {
        lock(&self.service).page_items = items;
    }

    /// Makes changes that the delta feed omits.
    pub fn unreported(&self, changes: impl FnOnce()) {
        let before = lock(&self.service).drive.clock;
        changes();
        for item in lock(&self.service).drive.items.values_mut() {
            item.changed_at = item.changed_at.min(before);
            item.reshared_at = item.reshared_at.min(before);
        }
    }

    /// Like [`Self::grant`], at the moment when the next upload session is created.
    pub fn grant_during_upload(&self, path: &str, roles: &[(&str, &str)]) {
        lock(&self.service).pending_grant = Some((path.to_owned(), permissions(roles)));
    }

    /// Stops the service when the next upload session is created. It waits at the barrier twice.
    pub fn pause_upload(&self) -> Arc<Barrier> {
        Arc::clone(lock(&self.service).pause.insert(Arc::new(Barrier::new(2))))
    }

    /// Refuses the delta tokens issued so far, as after a rollback. Later tokens work.
    pub fn report_rollback(&self) {
        let service = &mut *lock(&self.service);
        service.rolled_back.extend(std::mem::take(&mut service.delta_pages).into_keys());
    }

    /// Takes the violations so far, so that they do not fail the test.
    pub fn violations(&self) -> Vec<String> {
        std::mem::take(&mut lock(&self.service).violations)
    }

    /// Returns how many upload sessions were neither completed nor cancelled.
    pub fn open_sessions(&self) -> usize {
        lock(&self.service).sessions.len()
    }

    /// Saves a file as a user would, and creates its folders.
    pub fn write(&self, path: &str, content: &[u8]) {
        let (parent, name) = split(path);
        let drive = &mut lock(&self.service).drive;
        let parent = drive.create_folders(parent);
        drive.save(&parent, name, content.to_vec(), None);
    }

    pub fn create_folder(&self, path: &str) {
        lock(&self.service).drive.create_folders(path);
    }

    pub fn rename(&self, from: &str, to: &str) {
        let (parent, name) = split(to);
        let drive = &mut lock(&self.service).drive;
        let parent = drive.create_folders(parent);
        let id = drive.at(from).expect("the item exists");
        drive.place(&id, &parent, name);
    }

    /// Deletes a file, or a folder with its contents.
    pub fn delete(&self, path: &str) {
        let drive = &mut lock(&self.service).drive;
        let id = drive.at(path).expect("the item exists");
        drive.delete(&id);
    }

    pub fn read(&self, path: &str) -> Option<Vec<u8>> {
        let drive = &lock(&self.service).drive;
        drive.items[&drive.at(path)?].versions.last().cloned()
    }

    /// Returns every file's path and content.
    pub fn files(&self) -> BTreeMap<String, Vec<u8>> {
        let drive = &lock(&self.service).drive;
        let file = |(id, item): (&String, &Item)| {
            Some((drive.path(id), item.versions.last().filter(|_| !item.is_deleted)?.clone()))
        };
        drive.items.iter().filter_map(file).collect()
    }

    /// Stops inheritance at an item, and gives each e-mail address a role.
    pub fn grant(&self, path: &str, roles: &[(&str, &str)]) {
        self.set_permissions(path, permissions(roles));
    }

    /// Stops inheritance at an item, and sets its `permission` resources.
    pub fn set_permissions(&self, path: &str, permissions: Vec<Value>) {
        self.change(path, |item| {
            item.permissions = Some(permissions);
            item.reshared_at = item.changed_at;
        });
    }

    /// Removes an item's own permissions.
    pub fn inherit(&self, path: &str) {
        self.change(path, |item| (item.permissions, item.reshared_at) = (None, item.changed_at));
    }

    /// Turns an item into a shortcut to another library.
    pub fn make_shortcut(&self, path: &str) {
        self.change(path, |item| item.is_shortcut = true);
    }

    pub fn check_out(&self, path: &str, is_checked_out: bool) {
        self.change(path, |item| item.is_checked_out = is_checked_out);
    }

    /// Turns a folder into a OneNote notebook.
    pub fn make_notebook(&self, path: &str) {
        self.change(path, |item| item.is_notebook = true);
    }

    fn change(&self, path: &str, change: impl FnOnce(&mut Item)) {
        let drive = &mut lock(&self.service).drive;
        let id = drive.at(path).expect("the item exists");
        change(drive.touch(&id));
    }
}

impl Drop for Graph {
    fn drop(&mut self) {
        let violations = self.violations();
        assert!(violations.is_empty() || std::thread::panicking(), "{violations:#?}");
    }
}

fn permissions(roles: &[(&str, &str)]) -> Vec<Value> {
    let permission = |&(email, role): &(&str, &str)| {
        let name = email.split('@').next();
        let user = json!({ "id": format!("id-{email}"), "displayName": name, "email": email });
        json!({ "id": email, "roles": [role], "grantedToV2": { "user": user } })
    };
    roles.iter().map(permission).collect()
}

fn lock(service: &Mutex<Service>) -> MutexGuard<'_, Service> {
    service.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns the parent's path and the last name.
fn split(path: &str) -> (&str, &str) {
    path.rsplit_once('/').unwrap_or(("", path))
}
