//! One request of a link's visitor: admitting it, finding and listing items, and logging it.

use std::net::IpAddr;

use ipnet::IpNet;
use node_base::Timestamp;
use raft::Consistency;
use raft_meta::command::link::{Count, DownloadCharge, SessionId};
use raft_meta::outcome::{ItemView, ResourceKind};
use raft_meta::query::children::ChildrenPage;
use raft_meta::query::folder_size::FolderSizes;
use raft_meta::query::link::{self, LinkState};
use raft_meta::query::{self};
use raft_meta::table::acl::Target;
use raft_meta::table::item::ItemId;
use raft_meta::table::link::{Access, Action, LinkKind, LinkRefusal};
use raft_meta::{Actor, LinkVisitor, Refusal};

use super::LinkOps;
use super::log::result_name;
use super::session::Session;
use crate::call::{Call, Ops};
use crate::error::OpError;
use crate::files::{FolderRef, ListOptions, SizeEffort};

/// Bytes of a path that the access log keeps.
const LOGGED_PATH_MAX: usize = 512;

/// What is known about a visitor before the link is read.
#[derive(Debug, Clone, Default)]
pub struct LinkClient {
    pub ip: Option<IpAddr>,
    pub user_agent: Option<String>,
    /// The session tokens of the request. The first valid one counts.
    pub session_tokens: Vec<String>,
}

impl LinkClient {
    /// Returns the network by which attempts are throttled. An IPv6 subscriber has a whole /64.
    pub(super) fn network(&self) -> String {
        match self.ip {
            Some(IpAddr::V6(ip)) => format!("{:x}/64", ip.to_bits() >> 64),
            Some(IpAddr::V4(ip)) => ip.to_string(),
            None => String::new(),
        }
    }

    pub(super) fn access(&self, at: Timestamp, action: Action, result: &str) -> Access {
        let (ip, user_agent) = (self.ip.map(|ip| ip.to_string()), self.user_agent.clone());
        let result = result.to_owned();
        Access { at, ip, user_agent, email: None, action, result, path: None, count: 1 }
    }
}

/// Parses an address or a network in CIDR notation. IPv4-mapped ones become IPv4, as clients do.
pub fn parse_network(text: &str) -> Option<IpNet> {
    let text = text.trim();
    let network = text.parse().ok().or_else(|| text.parse::<IpAddr>().ok().map(IpNet::from))?;
    let (address, prefix) = (network.addr().to_canonical(), network.prefix_len());
    let mapped_bits = if address == network.addr() { 0 } else { 96 };
    Some(IpNet::new(address, prefix.checked_sub(mapped_bits)?).ok()?.trunc())
}

/// What a visitor has to prove next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Challenge {
    Password,
    Email,
    /// The one-time code that was just sent.
    Code,
}

/// A request to a link that works and admits the client's network.
///
/// Every method that fails has logged the failure.
#[derive(Clone)]
pub struct Visit {
    pub(super) ops: Ops,
    pub(super) client: LinkClient,
    pub(super) session: Option<Session>,
    pub(super) now: Timestamp,
    /// Shared by all operations of the request, so that rate limits charge it once.
    pub(super) call: Call,
    pub(super) action: Action,
    pub(super) path: Option<String>,
    pub(super) has_viewed: bool,
    /// False for a request that the page sends by itself.
    pub(super) is_logged: bool,
    pub state: LinkState,
    pub creator_name: String,
}

impl LinkOps<'_> {
    /// Admits a request to the link with this token or short code. `action` and `path` are logged.
    ///
    /// # Errors
    /// `NotFound` for an unknown or revoked link, and `Link` for one that refuses the client.
    pub async fn visit_link(
        self,
        key: &str,
        client: &LinkClient,
        action: Action,
        path: Option<&str>,
    ) -> Result<Visit, OpError> {
        self.read_visit(key, client, action, path).await?.admitted()
    }

    /// Reads the link and the session, and checks nothing yet.
    pub(super) async fn read_visit(
        self,
        key: &str,
        client: &LinkClient,
        action: Action,
        path: Option<&str>,
    ) -> Result<Visit, OpError> {
        let (key, tokens, world) =
            (key.to_owned(), client.session_tokens.clone(), self.ops.world.clone());
        let found = self.ops.read_linearizable(move |tables| {
            let now = query::log_time(tables)?.max(world.wall());
            let Some(mut state) = link::find(tables, now, &key)? else { return Ok(None) };
            // Only visitors see the pause: lists and reports must show what resuming will open.
            if state.blocked.is_none()
                && query::restore::is_link_paused(tables, state.tenant, state.link.created_at)?
            {
                state.blocked = Some(LinkRefusal::Disabled);
            }
            let secrets = &state.link.secrets;
            let session = tokens.iter().find_map(|token| Session::verify(token, secrets, now));
            let id = session.as_ref().map(|session| session.id);
            let has_viewed = link::has_viewed(tables, (state.tenant, state.id), id)?;
            let creator = query::directory::user(tables, state.tenant, state.link.creator)?;
            let name = creator.map(|user| match user.display_name.is_empty() {
                true => user.name,
                false => user.display_name,
            });
            Ok(Some(Box::new((state, session, has_viewed, name.unwrap_or_default(), now))))
        });
        let (state, session, has_viewed, creator_name, now) =
            *found.await?.ok_or(Refusal::NotFound(ResourceKind::Link))?;
        let email = session.as_ref().and_then(|session| session.email.clone());
        Ok(Visit {
            ops: self.ops.clone(),
            call: visitor_call(&state, client, email),
            client: client.clone(),
            path: path.map(|path| path[..path.floor_char_boundary(LOGGED_PATH_MAX)].to_owned()),
            session,
            now,
            action,
            has_viewed,
            is_logged: true,
            state,
            creator_name,
        })
    }
}

pub(super) fn visitor_call(state: &LinkState, client: &LinkClient, email: Option<String>) -> Call {
    let (ip, user_agent) = (client.ip.map(|ip| ip.to_string()), client.user_agent.clone());
    let visitor = LinkVisitor { ip, user_agent, email, ..state.visitor() };
    // Reading the link has brought this replica up to date.
    Call { consistency: Consistency::Stale, ..Call::new(Actor::Link(visitor)) }
}

impl Visit {
    /// Returns the visit if the link works and admits the client's network.
    pub(super) fn admitted(self) -> Result<Self, OpError> {
        match self.refusal() {
            None => Ok(self),
            Some(refusal @ (LinkRefusal::Revoked | LinkRefusal::Deleted)) => {
                self.log(refusal.name());
                Err(Refusal::NotFound(ResourceKind::Link).into())
            }
            Some(refusal) => Err(self.refuse(refusal)),
        }
    }

    fn refusal(&self) -> Option<LinkRefusal> {
        let networks = &self.state.link.settings.allowed_ips;
        let contains = |ip: IpAddr| {
            networks.iter().filter_map(|text| parse_network(text)).any(|net| net.contains(&ip))
        };
        match self.state.blocked {
            Some(LinkRefusal::Revoked | LinkRefusal::Deleted) => self.state.blocked,
            _ if !networks.is_empty() && !self.client.ip.is_some_and(contains) => {
                Some(LinkRefusal::IpNotAllowed)
            }
            // A session that was counted keeps what the link had when it was used up.
            None if self.has_viewed && self.state.is_finishing => None,
            blocked if self.has_viewed && self.state.link.kind == LinkKind::Upload => blocked,
            _ => self.state.refusal(),
        }
    }

    /// Returns what the visitor has to prove before it sees anything of the content.
    pub fn challenge(&self) -> Option<Challenge> {
        let settings = &self.state.link.settings;
        let session = self.session.as_ref();
        let email = session.and_then(|session| session.email.as_deref());
        if settings.password.is_some() && !session.is_some_and(|session| session.has_password) {
            Some(Challenge::Password)
        } else if settings.needs_email() && !email.is_some_and(|email| settings.allows_email(email))
        {
            Some(Challenge::Email)
        } else {
            None
        }
    }

    /// Checks that the visitor has proved everything, and that the link is of one of these kinds.
    pub(super) fn require(&self, kinds: &[LinkKind]) -> Result<(), OpError> {
        match self.challenge() {
            Some(Challenge::Password) => Err(self.refuse(LinkRefusal::PasswordRequired)),
            Some(Challenge::Email | Challenge::Code) => {
                Err(self.refuse(LinkRefusal::EmailRequired))
            }
            None if kinds.contains(&self.state.link.kind) => Ok(()),
            None => Err(self.refuse(LinkRefusal::ActionNotAllowed)),
        }
    }

    /// Returns the item at a path below the linked one, or `None` for the root of a linked share.
    ///
    /// # Errors
    /// If the visitor may not read, or nothing readable is at the path.
    pub async fn resolve(&self, path: &str) -> Result<Option<ItemView>, OpError> {
        self.require(&[LinkKind::View, LinkKind::Download])?;
        let (root, path) = (self.state.link.root, path.to_owned());
        let found = self
            .ops
            .query(&self.call, move |tables, viewer| link::resolve(tables, viewer, root, &path));
        self.logged(found.await)
    }

    /// Returns the folder that [`Self::resolve`] found, unless it found a file.
    pub fn folder(&self, resolved: Option<&ItemView>) -> Option<FolderRef> {
        match resolved.map(|view| view.id) {
            None => Some(FolderRef::Root(self.state.share())),
            Some(ItemId::Folder(folder)) => Some(FolderRef::Folder(folder)),
            Some(ItemId::File(_)) => None,
        }
    }

    /// Returns a page of a resolved folder. Call [`Self::count_view`] before showing it.
    ///
    /// # Errors
    /// If the visitor may not read the folder.
    pub async fn list(
        &self,
        folder: FolderRef,
        options: ListOptions,
    ) -> Result<ChildrenPage, OpError> {
        self.logged(self.ops.files(&self.call).list(folder, options).await)
    }

    /// Returns the sizes of the folders on a page, as far as the link reveals their contents.
    ///
    /// # Errors
    /// If the link no longer works.
    pub async fn folder_sizes(&self, page: &ChildrenPage) -> Result<FolderSizes, OpError> {
        let ids = page.items.iter().map(|view| view.id);
        let folders = ids.filter(|id| matches!(id, ItemId::Folder(_))).map(Target::Item).collect();
        self.logged(self.ops.files(&self.call).folder_sizes(folders, SizeEffort::Thorough).await)
    }

    /// Counts the request as a view unless its session was counted, and logs it.
    ///
    /// # Errors
    /// If the link is used up.
    pub async fn count_view(&self) -> Result<(), OpError> {
        if self.has_viewed {
            self.log(Access::OK);
            return Ok(());
        }
        self.count(None).await
    }

    pub(super) async fn count(&self, download: Option<DownloadCharge>) -> Result<(), OpError> {
        let (session, action, path) = (self.session_id(), self.action, self.path.clone());
        self.logged(self.ops.propose(&self.call, Count { session, action, path, download }).await)
    }

    pub(super) fn session_id(&self) -> Option<SessionId> {
        self.session.as_ref().map(|session| session.id)
    }

    /// Adds the request to the link's access log.
    pub fn log(&self, result: &str) {
        self.log_as(self.action, result);
    }

    /// The same under another action, for a request that turned out to transfer nothing.
    pub fn log_as(&self, action: Action, result: &str) {
        if !self.is_logged {
            return;
        }
        let email = self.session.as_ref().and_then(|session| session.email.clone());
        let access = self.client.access(self.now, action, result);
        let access = Access { email, path: self.path.clone(), ..access };
        self.ops.links().log_link_access(self.state.tenant, self.state.id, access);
    }

    /// Logs a refusal and returns it as an error.
    pub fn refuse(&self, refusal: LinkRefusal) -> OpError {
        self.log(refusal.name());
        Refusal::Link(refusal).into()
    }

    pub(super) fn logged<T>(&self, result: Result<T, OpError>) -> Result<T, OpError> {
        result.inspect_err(|error| self.log(result_name(error)))
    }
}

#[cfg(test)]
mod tests {
    use super::parse_network;

    #[test]
    fn networks_are_parsed_to_their_canonical_form() {
        for (text, expected) in [
            (" 192.0.2.7 ", Some("192.0.2.7/32")),
            ("192.0.2.7/24", Some("192.0.2.0/24")),
            ("::ffff:192.0.2.7/120", Some("192.0.2.0/24")),
            ("2001:DB8::1/32", Some("2001:db8::/32")),
            ("::ffff:192.0.2.7/8", None),
            ("192.0.2.0/33", None),
            ("192.0.2", None),
            ("example.org", None),
            ("", None),
        ] {
            assert_eq!(
                parse_network(text).map(|net| net.to_string()).as_deref(),
                expected,
                "{text}"
            );
        }
    }
}
