//! PROPFIND. A folder's children are streamed page by page, so memory does not grow with their
//! properties.

use api_ops::OpError;
use api_ops::files::EntryListing;
use api_ops::meta::query::dav::{Entry, EntryKind, Space, fold_mount_name};
use api_ops::meta::query::lock::{LockSelection, LockView};
use api_ops::meta::table::acl::Target;
use axum::body::Body;
use axum::response::Response;
use futures_util::{StreamExt, stream};
use http::StatusCode;
use node_base::{ShareId, Timestamp};

use super::address::push_segment;
use super::details::{DetailReader, Details};
use super::error::DavError;
use super::properties::{Live, MULTISTATUS_END, MULTISTATUS_START, Selection, Subject};
use super::request::{DavRequest, Resource};
use super::{lock, xml};

/// Writes the entries of one response.
struct Multistatus {
    resource: Resource,
    selection: Selection,
    spaces: Vec<(ShareId, Space)>,
    reader: DetailReader,
    /// Those of the entries that are being written.
    details: Details,
    /// The path of the resource.
    href: String,
    is_nextcloud: bool,
    now: Timestamp,
}

pub(super) async fn propfind(request: &DavRequest, body: &mut Body) -> Result<Response, DavError> {
    let document = xml::read(&request.parts.headers, body, "propfind").await?;
    let selection = Selection::parse(document.as_ref())?;
    let locks = match selection.has(Live::LockDiscovery) {
        true => LockSelection::WithChildren,
        false => LockSelection::Covering,
    };
    let resource = request.resolve(locks).await?;
    let entry = resource.existing()?.clone();
    let lists_children = entry.file.is_none() && lists_children(request)?;
    let all_mounts = &resource.found.location.mounts;
    let mounts = if lists_children { all_mounts.clone() } else { Vec::new() };
    let shared_items = &resource.found.location.shared_items;
    let tops: Vec<&Entry> = all_mounts.iter().chain(shared_items).chain([&entry]).collect();
    let mut shares = Vec::new();
    if [Live::QuotaUsed, Live::QuotaAvailable, Live::Size].iter().any(|it| selection.has(*it)) {
        shares = tops.iter().filter_map(|entry| entry.share).collect();
    }
    let mut reader = DetailReader::new(request, selection.has(Live::Size));
    let (mut details, spaces) = reader.read_with_space(tops, shares).await?;
    for (share, space) in &spaces {
        // The desktop client compares the size with its free space, so an upper bound must do.
        details.sizes.entry(Target::Share(*share)).or_insert(space.used_bytes);
    }
    let mut listing = None;
    if let Some(folder) = entry.folder().filter(|_| lists_children) {
        let with_properties = selection.needs_stored_properties();
        listing = Some(request.files().list_entries(folder, with_properties).await?);
    }
    let (href, now) = (resource.address.href(entry.file.is_none()), request.state.world.wall());
    let is_nextcloud = request.is_nextcloud();
    let multistatus =
        Multistatus { resource, selection, spaces, reader, details, href, is_nextcloud, now };
    let mut head = MULTISTATUS_START.to_owned();
    multistatus.write_resource(&mut head, &entry);
    multistatus.write_children(&mut head, &mounts);
    let Some(listing) = listing else {
        return Ok(xml::response(StatusCode::MULTI_STATUS, head + MULTISTATUS_END));
    };
    // An error breaks the connection off, so that no client takes a partial listing as complete.
    let pages = stream::try_unfold((multistatus, listing), next_page);
    let body =
        stream::iter([Ok(head)]).chain(pages).chain(stream::iter([Ok(MULTISTATUS_END.into())]));
    Ok(xml::response(StatusCode::MULTI_STATUS, Body::from_stream(body)))
}

type PageState = (Multistatus, EntryListing);

async fn next_page(mut state: PageState) -> Result<Option<(String, PageState)>, OpError> {
    let Some(mut entries) = state.1.next_page().await? else { return Ok(None) };
    // A share keeps its folder name if a personal item gets the same one later.
    for mount in &state.0.resource.found.location.mounts {
        let taken = fold_mount_name(&mount.name);
        entries.retain(|entry| fold_mount_name(&entry.name) != taken);
    }
    state.0.details = state.0.reader.read(entries.iter().collect()).await?;
    let mut out = String::with_capacity(entries.len() * 1_024);
    state.0.write_children(&mut out, &entries);
    Ok(Some((out, state)))
}

/// Interprets the `Depth` header for a folder.
pub(super) fn lists_children(request: &DavRequest) -> Result<bool, DavError> {
    match request.header("depth") {
        Some("0") => Ok(false),
        Some("1") => Ok(true),
        None if request.is_nextcloud() => Ok(true),
        Some(other) if !other.eq_ignore_ascii_case("infinity") => {
            Err(DavError::bad_request("The Depth header must be 0 or 1."))
        }
        _ => {
            let error = DavError::forbidden("A listing covers one folder. Send Depth: 0 or 1.");
            Err(error.with_condition("<d:propfind-finite-depth/>"))
        }
    }
}

impl Multistatus {
    fn write_resource(&self, out: &mut String, entry: &Entry) {
        let locks = self.active_locks(self.resource.covering_locks());
        let location = &self.resource.found.location;
        let subject = Subject {
            incarnation: location.incarnation,
            mounts: [&location.mounts, &location.shared_items],
            is_mounted: location.mount.is_some(),
            is_top: self.resource.address.segments.is_empty(),
            ..self.subject(entry, &locks)
        };
        self.selection.write(out, &self.href, &subject);
    }

    fn write_children(&self, out: &mut String, entries: &[Entry]) {
        let inherited = self.active_locks(self.resource.covering_locks().filter(|it| it.lock.deep));
        let mut href = self.href.clone();
        for entry in entries {
            href.truncate(self.href.len());
            push_segment(&mut href, &entry.name);
            if entry.file.is_none() {
                href.push('/');
            }
            let all = self.resource.found.locks.iter();
            let mut locks =
                self.active_locks(all.filter(|it| Some(it.lock.target) == entry.target));
            let is_mount = !matches!(entry.target, Some(Target::Item(_)));
            if !is_mount {
                locks.push_str(&inherited);
            }
            let location = &self.resource.found.location;
            let is_mounted = is_mount || location.mount.is_some();
            let mut subject = Subject { is_mounted, ..self.subject(entry, &locks) };
            if entry.kind == EntryKind::SharedFolder {
                subject.mounts[1] = &location.shared_items;
            }
            self.selection.write(out, &href, &subject);
        }
    }

    fn subject<'a>(&'a self, entry: &'a Entry, locks: &'a str) -> Subject<'a> {
        let space = self.spaces.iter().find(|(share, _)| Some(*share) == entry.share);
        Subject {
            locks,
            space: space.map(|(_, space)| *space),
            is_nextcloud: self.is_nextcloud,
            ..Subject::new(entry, &self.details)
        }
    }

    fn active_locks<'a>(&self, locks: impl Iterator<Item = &'a LockView>) -> String {
        locks.map(|view| lock::active_lock(&self.resource, view, self.now)).collect()
    }
}
