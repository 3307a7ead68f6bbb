//! The payload of a Raft log entry: a command, its caller, and its stored encoding.
//!
//! A proposal carries its own time and id seed, so that every replica applies it identically. It is
//! encoded in the oldest version that holds it. Newer fields need a higher *feature level*, which
//! the cluster activates once all nodes have been upgraded.

use node_base::{
    CredentialId, FIRST_LEVEL, IdSeed, NodeId, PermissionSet, SessionId, Sha256, TenantId,
    Timestamp, UserId, feature,
};
use serde::{Deserialize, Serialize};

use crate::actor::{Actor, ConnectorActor, LinkVisitor, SystemService};
use crate::command::{CallerKind, Command};
use crate::format::{Format, FormatError, Initial};
use crate::table::acl::Target;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Proposal {
    /// The proposer's wall clock. Log time is the largest of these that was applied.
    pub at: Timestamp,
    /// Generates the ids of new rows.
    pub seed: IdSeed,
    pub caller: Caller,
    /// A retry with this key gets the stored outcome instead of running again.
    pub idempotency_key: Option<IdempotencyKey>,
    /// Refuse unless the target's revision is one of these (`If-Match`).
    pub if_revision: Option<Vec<u64>>,
    pub command: Command,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct IdempotencyKey {
    pub key: String,
    /// A digest of the request's method, path and body.
    pub request: Sha256,
    /// The log index of the last refusal under this key that the caller has seen. An attempt from
    /// before a refusal must not succeed after it.
    pub after: u64,
}

impl IdempotencyKey {
    pub fn new(key: String, request: Sha256) -> Self {
        Self { key, request, after: 0 }
    }
}

/// The proposer of a command as the log stores it: a node, or an [`Actor`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Caller {
    /// Passes every permission check, but may propose only the commands declared `by Node`.
    Node(NodeId),
    /// Also the stored form of [`Actor::Connector`], which syncs a share with SMB or SharePoint.
    User(UserCaller),
    Link(LinkVisitor),
    System(SystemService),
}

impl Caller {
    pub fn kind(&self) -> CallerKind {
        match self {
            Self::Node(_) => CallerKind::Node,
            Self::User(_) => CallerKind::User,
            Self::Link(_) => CallerKind::Link,
            Self::System(_) => CallerKind::System,
        }
    }

    pub fn actor(&self) -> Option<Actor> {
        match self {
            Self::Node(_) => None,
            Self::User(user) => Some(user.clone().into()),
            Self::Link(visitor) => Some(Actor::Link(visitor.clone())),
            Self::System(service) => Some(Actor::System(service.clone())),
        }
    }

    pub fn connector(&self) -> Option<ConnectorActor> {
        if let Self::User(user) = self { user.as_connector() } else { None }
    }

    fn level(&self) -> u32 {
        match self {
            Self::Node(_) => FIRST_LEVEL,
            Self::User(user) if user.is_importing => feature::IMPORTS,
            Self::User(user) if user.knows_only_paths => feature::RESTRICTION_FACTS,
            Self::User(user) if user.exchange.is_some() => feature::TOKEN_BINDINGS,
            Self::User(user) if user.is_narrowed() => feature::TOKEN_LIMITS,
            Self::User(user) if user.token.is_some() => feature::SESSIONS,
            Self::User(user) if user.password_epoch.is_some() => {
                user.scopes.level().max(feature::PASSWORD_EPOCHS)
            }
            Self::User(user) => user.scopes.level(),
            Self::Link(visitor) if visitor.name.is_some() => feature::LINK_SENDERS,
            Self::Link(_) | Self::System(_) => feature::LINKS,
        }
    }
}

impl From<Actor> for Caller {
    fn from(actor: Actor) -> Self {
        match actor {
            Actor::User(user) => Self::User(user),
            Actor::Link(visitor) => Self::Link(visitor),
            Actor::System(service) => Self::System(service),
            Actor::Connector(connector) => {
                Self::User(UserCaller { scopes: Scopes::CONNECTOR, ..connector.account })
            }
        }
    }
}

/// A signed-in user. Status, role and groups are looked up when the command is applied.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserCaller {
    pub tenant: TenantId,
    pub user: UserId,
    pub scopes: Scopes,
    /// The client that acts for the user (the token's `act` claim). Audit events name it.
    pub service_account: Option<String>,
    pub ip: Option<String>,
    pub user_agent: Option<String>,
    /// The user's [password epoch](crate::table::identity::PasswordEpochs) when the token was
    /// issued, if a new password ends the token. [`Proposal::encode`] stores it; job rows do not.
    #[serde(skip)]
    pub password_epoch: Option<u64>,
    /// The id under which the access token would be [revoked](crate::table::session). It is stored
    /// like `password_epoch`.
    #[serde(skip)]
    pub token: Option<SessionId>,
    /// The folder and the permissions to which the token was narrowed. [`Proposal::encode`] stores
    /// it; a job keeps it in a row of its own.
    #[serde(skip)]
    pub limit: Option<TokenLimit>,
    /// The service account that acts for the user. It is stored like `limit`.
    #[serde(skip)]
    pub delegation: Option<Delegation>,
    /// Set for a token from a token exchange. It is stored like `password_epoch`.
    #[serde(skip)]
    pub exchange: Option<Box<TokenExchange>>,
    /// It is a WebDAV or Nextcloud client, which cannot say where a file comes from. This is stored
    /// like `password_epoch`.
    #[serde(skip)]
    pub knows_only_paths: bool,
    /// It is an administrator's import from another system, which notifies no one. This is stored
    /// like `password_epoch`.
    #[serde(skip)]
    pub is_importing: bool,
}

/// What ends an exchanged token, apart from its source.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenExchange {
    /// The ids of the exchanged tokens that it was made from, then its own. Revoking one ends it.
    pub ids: Vec<SessionId>,
    pub expires_at: Timestamp,
}

/// The part of its user's rights to which a token is limited (*narrowed*).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenLimit {
    /// The share, folder or file outside of which the token reaches nothing. `None` is everywhere.
    pub root: Option<Target>,
    pub mask: PermissionSet,
}

/// A service account that acts for a user, and the API key with which it got the token.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delegation {
    pub account: UserId,
    pub credential: CredentialId,
}

impl UserCaller {
    pub const fn new(tenant: TenantId, user: UserId, scopes: Scopes) -> Self {
        Self {
            tenant,
            user,
            scopes,
            service_account: None,
            ip: None,
            user_agent: None,
            password_epoch: None,
            token: None,
            limit: None,
            delegation: None,
            exchange: None,
            knows_only_paths: false,
            is_importing: false,
        }
    }

    /// Returns every id under which the token can be [revoked](crate::table::session).
    pub fn token_ids(&self) -> impl Iterator<Item = SessionId> {
        self.token.into_iter().chain(self.exchange.iter().flat_map(|it| it.ids.iter().copied()))
    }

    /// Returns whether the token has a limit or a delegation. Such a token works with files only,
    /// and never with an administrator's role.
    pub const fn is_narrowed(&self) -> bool {
        self.limit.is_some() || self.delegation.is_some()
    }

    /// Returns the stored form of a name that the client chose, such as an idempotency key. Tokens
    /// with different limits cannot reach each other's names, nor those of their user.
    pub fn stored_name(&self, name: &str) -> String {
        if !self.is_narrowed() {
            return name.to_owned();
        }
        let account = self.delegation.map(|delegation| delegation.account);
        let bytes = postcard::to_extend(&(self.limit, account), Vec::new());
        let digest = blake3::hash(&bytes.expect("a limit is plain data")).to_hex();
        format!("limit {} {name}", digest.as_str())
    }

    /// Decodes the stored form of a connector.
    pub(crate) fn as_connector(&self) -> Option<ConnectorActor> {
        let id = self.service_account.as_deref().filter(|_| self.scopes == Scopes::CONNECTOR)?;
        Some(ConnectorActor::new(self.tenant, id.parse().ok()?, self.user))
    }

    /// Returns the API key, app password or external identity that the caller authenticated with.
    /// Its id is in `service_account`, so audit events name it.
    pub fn credential(&self) -> Option<CredentialId> {
        self.service_account.as_deref()?.parse().ok()
    }

    /// Returns the API key or app password behind the token, with its owner.
    pub fn source_credential(&self) -> Option<(UserId, CredentialId)> {
        let key = self.delegation.map(|it| (it.account, it.credential));
        key.or_else(|| self.credential().map(|id| (self.user, id)))
    }
}

/// A set of OAuth scopes: the upper bound of what a token allows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Scopes(u8);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Scope {
    FilesRead,
    FilesWrite,
    TenantAdmin,
    PartnerAdmin,
    AdminAll,
    /// SCIM, and nothing else.
    Provision,
    /// Token exchange for the users of one group. No other scope includes it, nor does `*`.
    ActForUsers,
}

impl Scope {
    pub const ALL: [Self; 7] = [
        Self::FilesRead,
        Self::FilesWrite,
        Self::TenantAdmin,
        Self::PartnerAdmin,
        Self::AdminAll,
        Self::Provision,
        Self::ActForUsers,
    ];

    pub const fn name(self) -> &'static str {
        match self {
            Self::FilesRead => "files:read",
            Self::FilesWrite => "files:write",
            Self::TenantAdmin => "tenant:admin",
            Self::PartnerAdmin => "partner:admin",
            Self::AdminAll => "admin:*",
            Self::Provision => "tenant:provision",
            Self::ActForUsers => "users:act",
        }
    }
}

impl Scopes {
    pub const NONE: Self = Self(0);
    pub const READ_ONLY: Self = Self(0b0_0001);
    pub const ALL: Self = Self(0b1_1111);
    /// For a token that names no known scope.
    pub const DEFAULT: Self = Self(0b0_0011);
    /// Marks a connector in the log. The highest bit has no name, so no token can carry it.
    const CONNECTOR: Self = Self(0b1000_0011);

    /// Parses a space-separated list, in which `*` means [`Self::ALL`]. Skips unknown scopes, and
    /// returns `None` if there is no known one.
    pub fn parse(text: &str) -> Option<Self> {
        let bits = text.split_ascii_whitespace().fold(0, |bits, word| {
            bits | match Scope::ALL.into_iter().find(|scope| scope.name() == word) {
                Some(scope) => 1 << scope as u8,
                None if word == "*" => Self::ALL.0,
                None => 0,
            }
        });
        (bits != 0).then_some(Self(bits))
    }

    /// `admin:*` includes the other administrative scopes, and `files:write` reading.
    pub fn contains(self, scope: Scope) -> bool {
        let has = |scope: Scope| self.0 & (1 << scope as u8) != 0;
        has(scope)
            || match scope {
                Scope::FilesRead => has(Scope::FilesWrite),
                Scope::TenantAdmin => has(Scope::PartnerAdmin) || has(Scope::AdminAll),
                Scope::PartnerAdmin => has(Scope::AdminAll),
                Scope::Provision => self.contains(Scope::TenantAdmin),
                Scope::FilesWrite | Scope::AdminAll | Scope::ActForUsers => false,
            }
    }

    /// Returns whether these scopes allow everything that `other` allows.
    pub fn includes(self, other: Self) -> bool {
        other.iter().all(|scope| self.contains(scope))
    }

    /// Returns the scopes that both allow.
    #[must_use]
    pub fn capped_by(self, cap: Self) -> Self {
        let both = self.iter().chain(cap.iter()).filter(|s| self.contains(*s) && cap.contains(*s));
        Self(both.fold(0, |bits, scope| bits | (1 << scope as u8)))
    }

    /// Returns the feature level at which nodes know all of these scopes.
    fn level(self) -> u32 {
        if self.contains(Scope::ActForUsers) {
            return feature::TOKEN_LIMITS;
        }
        if self.iter().any(|scope| scope == Scope::Provision) {
            feature::PROVISIONING_SCOPE
        } else {
            FIRST_LEVEL
        }
    }

    pub fn iter(self) -> impl Iterator<Item = Scope> {
        Scope::ALL.into_iter().filter(move |scope| self.0 & (1 << *scope as u8) != 0)
    }
}

/// Version 1 of a proposal in the log.
type ProposalFormat = Initial<Proposal>;
/// Version 2 is version 1 followed by the caller's password epoch. It does not use
/// [`Upgrade`](crate::format::Upgrade), which would copy every command.
const WITH_PASSWORD_EPOCH: u8 = 2;
/// Version 3 is version 1 followed by the optional password epoch and the id of the token.
const WITH_TOKEN: u8 = 3;
/// Version 4 is version 1 followed by the name that a link's visitor gave.
const WITH_VISITOR_NAME: u8 = 4;
/// Version 5 is version 1 followed by the password epoch, the id of the token, the limit and the
/// delegation, each of them optional.
const WITH_LIMIT: u8 = 5;
/// Version 6 is version 5 followed by a [`TokenExchange`].
const WITH_EXCHANGE: u8 = 6;
/// Version 7 is any earlier version with this byte before it. Its caller knows only paths.
const WITH_ONLY_PATHS: u8 = 7;
/// Version 8 is any earlier version with this byte before it. Its caller is in import mode.
const WITH_IMPORT_MODE: u8 = 8;

impl Proposal {
    pub fn of_node(node: NodeId, at: Timestamp, seed: IdSeed, command: Command) -> Self {
        let caller = Caller::Node(node);
        Self { at, seed, caller, idempotency_key: None, if_revision: None, command }
    }

    /// Returns the feature level that a node needs to decode and apply the proposal.
    pub fn level(&self) -> u32 {
        let granted = match &self.command {
            Command::Credential(command) => command.scopes().unwrap_or_default(),
            _ => Scopes::NONE,
        };
        self.command.spec().level.max(self.caller.level()).max(granted.level())
    }

    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = self.encode_up_to_version_6();
        if matches!(&self.caller, Caller::User(user) if user.knows_only_paths) {
            bytes.insert(0, WITH_ONLY_PATHS);
        }
        if matches!(&self.caller, Caller::User(user) if user.is_importing) {
            bytes.insert(0, WITH_IMPORT_MODE);
        }
        bytes
    }

    fn encode_up_to_version_6(&self) -> Vec<u8> {
        let mut bytes = ProposalFormat::encode(self).expect("a proposal is plain data").bytes;
        if let Caller::Link(LinkVisitor { name: Some(name), .. }) = &self.caller {
            bytes[0] = WITH_VISITOR_NAME;
            return postcard::to_extend(name, bytes).expect("text is plain data");
        }
        let Caller::User(user) = &self.caller else { return bytes };
        let extended = match (user.token, user.password_epoch) {
            (token, epoch) if user.is_narrowed() => {
                let fields = (epoch, token.map(SessionId::to_bytes), user.limit, user.delegation);
                if let Some(exchange) = &user.exchange {
                    bytes[0] = WITH_EXCHANGE;
                    postcard::to_extend(&(fields, exchange), bytes)
                } else {
                    bytes[0] = WITH_LIMIT;
                    postcard::to_extend(&fields, bytes)
                }
            }
            (None, None) => return bytes,
            (None, Some(epoch)) => {
                bytes[0] = WITH_PASSWORD_EPOCH;
                postcard::to_extend(&epoch, bytes)
            }
            (Some(token), epoch) => {
                bytes[0] = WITH_TOKEN;
                postcard::to_extend(&(epoch, token.to_bytes()), bytes)
            }
        };
        extended.expect("numbers are plain data")
    }

    /// Decodes a proposal of this or an earlier release. Fails on corrupt bytes or an unknown
    /// version.
    pub fn decode(bytes: &[u8]) -> Result<Self, FormatError> {
        let imported = bytes.strip_prefix(&[WITH_IMPORT_MODE]);
        let bytes = imported.unwrap_or(bytes);
        let inner = bytes.strip_prefix(&[WITH_ONLY_PATHS]);
        let mut proposal = Self::decode_up_to_version_6(inner.unwrap_or(bytes))?;
        if let Caller::User(user) = &mut proposal.caller {
            user.knows_only_paths = inner.is_some();
            user.is_importing = imported.is_some();
        }
        Ok(proposal)
    }

    fn decode_up_to_version_6(bytes: &[u8]) -> Result<Self, FormatError> {
        let (mut proposal, epoch, token): (Self, Option<u64>, _) = match bytes {
            [WITH_PASSWORD_EPOCH, body @ ..] => {
                let (proposal, epoch) = postcard::from_bytes(body)?;
                (proposal, Some(epoch), None)
            }
            [WITH_TOKEN, body @ ..] => {
                let (proposal, epoch, token) = postcard::from_bytes(body)?;
                (proposal, epoch, Some(SessionId::from_bytes(token)))
            }
            [WITH_VISITOR_NAME, body @ ..] => {
                let (mut proposal, name): (Self, String) = postcard::from_bytes(body)?;
                if let Caller::Link(visitor) = &mut proposal.caller {
                    visitor.name = Some(name);
                }
                return Ok(proposal);
            }
            [version @ (WITH_LIMIT | WITH_EXCHANGE), body @ ..] => {
                let (fields, rest) = postcard::take_from_bytes(body)?;
                let (mut proposal, epoch, token, limit, delegation): (Self, _, Option<_>, _, _) =
                    fields;
                if let Caller::User(user) = &mut proposal.caller {
                    (user.limit, user.delegation) = (limit, delegation);
                    if *version == WITH_EXCHANGE {
                        user.exchange = Some(postcard::from_bytes(rest)?);
                    }
                }
                (proposal, epoch, token.map(SessionId::from_bytes))
            }
            _ => return ProposalFormat::decode(bytes),
        };
        if let Caller::User(user) = &mut proposal.caller {
            (user.password_epoch, user.token) = (epoch, token);
        }
        Ok(proposal)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::LazyLock;

    use node_base::{Generation, PermissionSet, Sha256};
    use proptest::collection::vec;
    use proptest::prelude::{any, prop_assert, prop_assert_eq, proptest};
    use proptest::sample::Index;

    use super::{Caller, Delegation, IdempotencyKey, Proposal, Scope, Scopes, TokenLimit};
    use crate::command::{
        ChunkSpec, Command, ItemCommand, MaintenanceCommand, ParentRef, UploadCommand,
    };
    use crate::table::acl::Target;

    /// Encoded proposals with texts, lists and numbers in them.
    static ALL: LazyLock<Vec<Vec<u8>>> = LazyLock::new(|| {
        let (tenant, hash) = (1.into(), Sha256([7; 32]));
        let place = ParentRef { share: 2.into(), parent: None };
        let commands = [
            Command::Item(ItemCommand::CreateFolder { place, name: "a folder".to_owned() }),
            Command::Upload(UploadCommand::Declare {
                upload: 5.into(),
                first: Some(3),
                chunks: vec![ChunkSpec { hash, size: 70_000 }; 4],
            }),
            Command::Maintenance(MaintenanceCommand::ReportLost {
                tenant,
                chunks: vec![(hash, Generation(9)); 3],
                are_lost: true,
            }),
        ];
        let at = node_base::Timestamp::from_millis(1_800_000_000_000);
        let idempotency_key = Some(IdempotencyKey::new("a key".to_owned(), hash));
        let proposal = |command| Proposal {
            idempotency_key: idempotency_key.clone(),
            if_revision: Some(vec![1, 300]),
            at,
            seed: node_base::IdSeed::new(at, 4),
            caller: Caller::User(super::UserCaller::new(tenant, 3.into(), Scopes::ALL)),
            command,
        };
        commands.map(|command| proposal(command).encode()).to_vec()
    });

    #[test]
    fn no_other_scope_includes_acting_for_users() {
        let others = Scopes::parse("* tenant:provision").unwrap();
        assert!(!others.contains(Scope::ActForUsers));
        let act = Scopes::parse("users:act").unwrap();
        assert_eq!((act.iter().collect::<Vec<_>>(), act.level()), (vec![Scope::ActForUsers], 4));
    }

    proptest! {
        #[test]
        fn a_limit_or_delegation_is_stored_and_never_dropped(
            which: Index,
            epoch: Option<u64>,
            token: Option<u128>,
            share: Option<u128>,
            parts in 1..4_u8,
        ) {
            let mut proposal = Proposal::decode(which.get::<Vec<u8>>(&ALL)).unwrap();
            let Caller::User(user) = &mut proposal.caller else { unreachable!() };
            (user.password_epoch, user.token) = (epoch, token.map(Into::into));
            let root = share.map(|id| Target::Share(id.into()));
            user.limit = (parts != 1).then_some(TokenLimit { root, mask: PermissionSet::READ });
            let delegation = Delegation { account: 3.into(), credential: 4.into() };
            user.delegation = (parts != 2).then_some(delegation);
            prop_assert_eq!(proposal.level(), 4);
            let mut exchanged = proposal.clone();
            let Caller::User(user) = &mut exchanged.caller else { unreachable!() };
            let (ids, expires_at) = (vec![5.into(), 6.into()], proposal.at);
            user.exchange = Some(Box::new(super::TokenExchange { ids, expires_at }));
            prop_assert_eq!(exchanged.level(), 5);
            prop_assert_eq!(Proposal::decode(&exchanged.encode()).unwrap(), exchanged);
            prop_assert_eq!(Proposal::decode(&proposal.encode()).unwrap(), proposal);
        }

        #[test]
        fn a_caller_that_knows_only_paths_needs_level_6(which: Index, epoch: Option<u64>) {
            let mut older = Proposal::decode(which.get::<Vec<u8>>(&ALL)).unwrap();
            let Caller::User(user) = &mut older.caller else { unreachable!() };
            user.password_epoch = epoch;
            let caller = Caller::User(super::UserCaller { knows_only_paths: true, ..user.clone() });
            let proposal = Proposal { caller, ..older };
            prop_assert_eq!(proposal.level(), 6);
            prop_assert_eq!(Proposal::decode(&proposal.encode()).unwrap(), proposal);
        }

        #[test]
        fn import_mode_needs_level_6(which: Index, knows_only_paths: bool) {
            let mut proposal = Proposal::decode(which.get::<Vec<u8>>(&ALL)).unwrap();
            let Caller::User(user) = &mut proposal.caller else { unreachable!() };
            (user.is_importing, user.knows_only_paths) = (true, knows_only_paths);
            prop_assert_eq!(proposal.level(), 6);
            prop_assert_eq!(Proposal::decode(&proposal.encode()).unwrap(), proposal);
        }

        #[test]
        fn a_password_epoch_is_stored_and_needs_level_3(which: Index, epoch: u64) {
            let old = which.get(&ALL);
            let mut proposal = Proposal::decode(old).unwrap();
            let Caller::User(user) = &mut proposal.caller else { unreachable!() };
            user.password_epoch = Some(epoch);
            prop_assert_eq!(proposal.level(), 3);
            prop_assert_eq!(Proposal::decode(&proposal.encode()).unwrap(), proposal);
        }

        #[test]
        fn a_token_id_is_stored_and_needs_level_4(which: Index, epoch: Option<u64>, id: u128) {
            let mut proposal = Proposal::decode(which.get::<Vec<u8>>(&ALL)).unwrap();
            let Caller::User(user) = &mut proposal.caller else { unreachable!() };
            (user.password_epoch, user.token) = (epoch, Some(id.into()));
            prop_assert_eq!(proposal.level(), 4);
            prop_assert_eq!(Proposal::decode(&proposal.encode()).unwrap(), proposal);
        }

        #[test]
        fn decoding_arbitrary_bytes_never_panics(bytes: Vec<u8>) {
            let _ = Proposal::decode(&bytes);
            let _ = Proposal::decode(&[&[1], bytes.as_slice()].concat());
        }

        #[test]
        fn a_corrupt_proposal_never_decodes_to_a_larger_one(
            which: Index,
            changes in vec(any::<(Index, u8)>(), 0..5),
            end in proptest::option::weighted(0.2, any::<Index>()),
        ) {
            let mut bytes = which.get(&ALL).clone();
            for (at, value) in &changes {
                let at = at.index(bytes.len());
                bytes[at] = *value;
            }
            bytes.truncate(end.map_or(bytes.len(), |end| end.index(bytes.len())));
            match Proposal::decode(&bytes) {
                Ok(proposal) => prop_assert!(proposal.encode().len() <= bytes.len()),
                Err(_) => prop_assert!(!changes.is_empty() || end.is_some()),
            }
            prop_assert_eq!(Proposal::decode(&ALL[0]).unwrap().encode(), ALL[0].clone());
        }
    }
}
