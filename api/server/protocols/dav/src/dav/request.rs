//! An authenticated WebDAV request, and what its URLs lead to.

use api_identity::state::IdentityState;
use api_ops::files::{Files, Located, Purpose};
use api_ops::meta::command::ParentRef;
use api_ops::meta::query::dav::{Entry, EntryKind, Layout};
use api_ops::meta::query::lock::LockSelection;
use api_ops::{Call, Consistency};
use http::request::Parts;
use http::{HeaderMap, StatusCode};
use node_base::{Name, NamePolicy};

use super::address::{Address, Area, split_url};
use super::app::App;
use super::error::DavError;

/// Parts of the user agents of Windows, Office and macOS, whose programs ignore case in names.
const CASE_INSENSITIVE_AGENTS: [&str; 2] = ["Microsoft", "WebDAVFS"];

pub(super) struct DavRequest {
    pub(super) state: IdentityState,
    pub(super) parts: Parts,
    pub(super) address: Address,
    pub(super) call: Call,
    /// The same call, for reads that follow a linearizable one.
    local_call: Call,
}

impl DavRequest {
    pub(super) fn new(state: IdentityState, parts: Parts, call: Call) -> Result<Self, DavError> {
        let address = Address::parse(state.path_prefix(), parts.uri.path())?;
        Ok(Self::at(state, parts, call, address))
    }

    /// Returns a request for another address than its URL.
    pub(super) fn at(state: IdentityState, parts: Parts, call: Call, address: Address) -> Self {
        let local_call = Call { consistency: Consistency::Stale, ..call.clone() };
        Self { state, parts, address, call, local_call }
    }

    pub(super) fn app(&self) -> App {
        App::of(&self.parts.headers)
    }

    /// Returns whether an upload creates its missing folders. The iOS app relies on that, but its
    /// chunked uploads lack the header.
    pub(super) fn creates_parents(&self) -> bool {
        self.header("x-nc-webdav-auto-mkcol") == Some("1")
            || self.address.area == Area::Uploads && self.app() == App::Ios
    }

    pub(super) fn is_from_rclone(&self) -> bool {
        self.header("user-agent").is_some_and(|agent| agent.starts_with("rclone/"))
    }

    pub(super) fn header(&self, name: &str) -> Option<&str> {
        header(&self.parts.headers, name)
    }

    pub(super) fn files(&self) -> Files<'_> {
        self.state.ops.files(&self.call)
    }

    /// Returns operations that read this node's replica without asking the leader. After
    /// [`Self::resolve`], the replica has every write that was acknowledged before the request.
    pub(super) fn local_files(&self) -> Files<'_> {
        self.state.ops.files(&self.local_call)
    }

    /// Returns the call of [`Self::local_files`]. If `names_etag` is set and `entry` is a file, its
    /// commands fail when the file has changed since it was looked up.
    pub(super) fn conditional_call(&self, entry: &Entry, names_etag: bool) -> Call {
        let if_revision = (names_etag && entry.file.is_some()).then(|| vec![entry.revision]);
        Call { if_revision, ..self.local_call.clone() }
    }

    pub(super) fn is_nextcloud(&self) -> bool {
        self.address.area != Area::Files(Layout::Shares)
    }

    /// Looks up the request's own URL.
    pub(super) async fn resolve(&self, selection: LockSelection) -> Result<Resource, DavError> {
        self.resolve_with(self.files(), self.address.clone(), selection).await
    }

    /// Like [`Self::resolve`], for a transfer.
    pub(super) async fn resolve_for(&self, purpose: Purpose) -> Result<Resource, DavError> {
        Box::pin(self.locate(self.files(), self.address.clone(), purpose)).await
    }

    pub(super) async fn resolve_with(
        &self,
        files: Files<'_>,
        address: Address,
        selection: LockSelection,
    ) -> Result<Resource, DavError> {
        Box::pin(self.locate(files, address, Purpose::Inspect(selection))).await
    }

    async fn locate(
        &self,
        files: Files<'_>,
        address: Address,
        purpose: Purpose,
    ) -> Result<Resource, DavError> {
        let Area::Files(layout) = address.area else {
            return Err(DavError::forbidden("The URL is not that of a file or folder."));
        };
        let mut found = files.locate(layout, address.segments.clone(), purpose).await?;
        let agent = self.header("user-agent").unwrap_or_default();
        let entry = found.location.entry.as_ref();
        let is_shared_file =
            entry.is_some_and(|it| it.kind == EntryKind::SharedItem && it.file.is_some());
        // For other clients `a.txt` and `A.txt` are two files, and one must not replace the other.
        if !CASE_INSENSITIVE_AGENTS.iter().any(|name| agent.contains(name))
            && (found.location.parent.is_some() || is_shared_file)
            && found.location.entry.as_ref().is_some_and(|it| !is_spelled(it, address.name()))
        {
            (found.location.entry, found.locks) = (None, Vec::new());
            (found.version, found.permit) = (None, None);
        }
        Ok(Resource { address, found })
    }

    /// Parses a URL in a header. It must be on this server.
    pub(super) fn parse_url(&self, url: &str) -> Result<Address, DavError> {
        let (host, path) = split_url(url);
        let own_hosts = [
            self.header("host"),
            self.parts.uri.authority().map(http::uri::Authority::as_str),
            split_url(&self.state.public_url).0,
        ];
        // A proxy may forward the Host header without its port.
        let is_own = |host: &str| {
            let mut own = own_hosts.iter().flatten();
            own.any(|own| {
                let rest = host.get(own.len()..).unwrap_or("?");
                host.get(..own.len()).is_some_and(|start| start.eq_ignore_ascii_case(own))
                    && (rest.is_empty() || rest.starts_with(':'))
            })
        };
        let elsewhere = || {
            let message = "The destination is not on this server. Behind a proxy, check that it \
                           forwards the Host header and that public_url is correct.";
            DavError::new(StatusCode::BAD_GATEWAY, message)
        };
        let prefix = self.state.path_prefix();
        let path = path.strip_prefix(prefix).filter(|_| host.is_none_or(is_own));
        Address::parse(prefix, path.ok_or_else(elsewhere)?).map_err(|error| match error.status {
            StatusCode::NOT_FOUND => elsewhere(),
            _ => error,
        })
    }

    /// Looks up the `Destination` header.
    pub(super) async fn destination(&self) -> Result<Resource, DavError> {
        let missing = || DavError::bad_request("The Destination header is missing.");
        let address = self.parse_url(self.header("destination").ok_or_else(missing)?)?;
        self.resolve_with(self.files(), address, LockSelection::WithDescendants).await
    }
}

/// Returns a header's value. Some clients send names as raw UTF-8.
pub(super) fn header<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    std::str::from_utf8(headers.get(name)?.as_bytes()).ok().map(str::trim)
}

fn is_spelled(entry: &Entry, name: &str) -> bool {
    entry.name == name
        || Name::new(name, NamePolicy::Portable).is_ok_and(|name| name.as_str() == entry.name)
}

/// A URL and what is there.
pub(super) struct Resource {
    pub(super) address: Address,
    pub(super) found: Located,
}

impl Resource {
    pub(super) fn entry(&self) -> Option<&Entry> {
        self.found.location.entry.as_ref()
    }

    pub(super) fn existing(&self) -> Result<&Entry, DavError> {
        self.entry().ok_or_else(DavError::not_found)
    }

    /// Returns the folder and name that the resource has in its share. For a shared item, they are
    /// not those of its URL.
    pub(super) fn place(&self) -> Result<(ParentRef, &str), DavError> {
        match (&self.found.location.shared_mount, self.entry().map(|entry| entry.kind)) {
            (Some(mount), Some(EntryKind::SharedItem)) => Ok((mount.parent, &mount.name)),
            _ => Ok((self.parent()?, self.address.name())),
        }
    }

    /// Returns the folder in which the resource is created, replaced or removed.
    pub(super) fn parent(&self) -> Result<ParentRef, DavError> {
        self.found.location.parent.ok_or_else(|| match self.address.segments.len() {
            1 | 2 if self.found.location.is_shared => super::shared_items::read_only(),
            0 | 1 if self.found.location.token_root.is_some() => DavError::forbidden(
                "Nothing can be added here. This password or token is limited to one file, or to \
                 a folder that is gone.",
            ),
            0 | 1 => DavError::forbidden(
                "This folder lists your shares. Work inside a share, or manage shares in the web \
                 app.",
            ),
            _ => DavError::new(
                StatusCode::CONFLICT,
                "The parent folder does not exist. Create it first.",
            ),
        })
    }
}
