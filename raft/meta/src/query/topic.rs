//! Topics: which waiting readers a written row concerns.
//!
//! Each written key maps to at most one [`Topic`], and a waiting reader lists the topics that can
//! change its result. The lists err on the side of waking: a woken reader repeats its query, which
//! evaluates permissions as usual. Topics are local to a node and are never stored or sent.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use node_base::{ShareId, TenantId, UserId};
use raft_schema::table::acl::{AclsByTrustee, ItemsWithAcl, Target, Trustee};
use raft_schema::table::antivirus::{
    ContentScans, ManifestKeys, ScanPolicies, ScanQueue, ScannerReports, Scanners,
};
use raft_schema::table::belonging::{Belonging, InactiveSources, Sponsors};
use raft_schema::table::change::{ShareFeeds, TenantFeeds};
use raft_schema::table::credential::Credentials;
use raft_schema::table::device::{Devices, Preferences};
use raft_schema::table::item::Items;
use raft_schema::table::notice::{Inboxes, Notices};
use raft_schema::table::people::{Partners, Principal, Tenants, UserGroups, Users};
use raft_schema::table::session::RevokedTokens;
use raft_schema::table::share::{Members, PrincipalShares, Shares};
use raft_schema::table::vectorization::{Policies, Providers};
use raft_schema::table::{self, Key, KeyReader, Table};
use raft_schema::tables::{Reader, TableError};

use super::feed::Stream;
use crate::access::Viewer;

/// The most memberships and ACL entries that are read to find a user's shares. A user with more
/// watches the whole tenant, which bounds the cost of starting to wait.
const GRANTS_MAX: usize = 2_000;

/// A group of rows that readers can wait for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Topic {
    /// The status of any partner (a reseller of tenants).
    Partners,
    /// A tenant's status, settings, and embedding providers and policies.
    Tenant(TenantId),
    /// The change logs of all shares of a tenant.
    AllShares(TenantId),
    /// A share's change log, settings, members and the items in it that have an ACL.
    Share(TenantId, ShareId),
    /// A user's status, role, groups and credentials.
    User(TenantId, UserId),
    /// New memberships and ACL entries that name a trustee.
    Grants(TenantId, Trustee),
    /// A user's devices and their sync preferences.
    Devices(TenantId, UserId),
    /// The comments on a file.
    Comments(TenantId, node_base::FileId),
    /// The notifications to a user or a group, and which of them a user has read.
    Inbox(TenantId, Principal),
    /// The virus scanner's settings, and what the nodes report about it.
    Scanner,
    /// The content that waits for a virus scan.
    ScanQueue,
    /// A tenant's verdicts of virus scans, and its policy for unscanned files.
    Verdicts(TenantId),
}

impl Topic {
    /// Returns the topic that deleting `key` belongs to. A removed grant has none: the readers that
    /// lose access are already watching its share.
    pub fn of_delete(key: &[u8]) -> Option<Self> {
        // A reactivated user's keys and links resume. A pause needs no topic: each use checks it.
        if let Some((InactiveSources::KIND, parts)) = table::split_kind(key) {
            return <(TenantId,)>::read(&mut KeyReader::new(parts)).map(|it| Self::Tenant(it.0));
        }
        Self::of_put(key).filter(|topic| !matches!(topic, Self::Grants(..)))
    }

    /// Returns the topic that writing `key` belongs to, if any reader can wait for it.
    pub fn of_put(key: &[u8]) -> Option<Self> {
        fn prefix<K: Key>(parts: &[u8]) -> Option<K> {
            K::read(&mut KeyReader::new(parts))
        }
        let (kind, parts) = table::split_kind(key)?;
        match kind {
            Partners::KIND => Some(Self::Partners),
            Sponsors::KIND => match prefix(parts)? {
                (tenant, Belonging::EmbeddingProvider(_)) => Some(Self::Tenant(tenant)),
                _ => None,
            },
            Tenants::KIND | Providers::KIND | Policies::KIND => {
                prefix(parts).map(|(tenant,)| Self::Tenant(tenant))
            }
            TenantFeeds::KIND => prefix(parts).map(|(tenant,)| Self::AllShares(tenant)),
            ShareFeeds::KIND | Shares::KIND | Members::KIND | ItemsWithAcl::KIND => {
                prefix(parts).map(|(tenant, share)| Self::Share(tenant, share))
            }
            Users::KIND | UserGroups::KIND | Credentials::KIND | RevokedTokens::KIND => {
                prefix(parts).map(|(tenant, user)| Self::User(tenant, user))
            }
            PrincipalShares::KIND => prefix::<(TenantId, Principal)>(parts)
                .map(|(tenant, principal)| Self::Grants(tenant, principal.into())),
            table::comment::CommentedFiles::KIND => {
                prefix(parts).map(|(tenant, file)| Self::Comments(tenant, file))
            }
            AclsByTrustee::KIND => {
                prefix(parts).map(|(tenant, trustee)| Self::Grants(tenant, trustee))
            }
            Devices::KIND | Preferences::KIND => {
                prefix(parts).map(|(tenant, user)| Self::Devices(tenant, user))
            }
            Scanners::KIND | ScannerReports::KIND => Some(Self::Scanner),
            ScanQueue::KIND => Some(Self::ScanQueue),
            ContentScans::KIND | ManifestKeys::KIND | ScanPolicies::KIND => {
                prefix(parts).map(|(tenant,)| Self::Verdicts(tenant))
            }
            Notices::KIND => prefix(parts).map(|(tenant, to)| Self::Inbox(tenant, to)),
            Inboxes::KIND => {
                prefix(parts).map(|(tenant, user)| Self::Inbox(tenant, Principal::User(user)))
            }
            _ => None,
        }
    }
}

/// The topics that can suspend the viewer or change its role or groups.
fn of_account(viewer: &Viewer) -> Vec<Topic> {
    let tenant = viewer.tenant();
    let mut topics =
        vec![Topic::Partners, Topic::Tenant(tenant), Topic::User(tenant, viewer.user())];
    let delegation = viewer.actor().as_user().and_then(|caller| caller.delegation);
    topics.extend(delegation.map(|it| Topic::User(tenant, it.account)));
    topics
}

/// Returns the topics that can change the viewer's devices and sync preferences.
pub fn of_devices(viewer: &Viewer) -> Vec<Topic> {
    let mut topics = of_account(viewer);
    topics.push(Topic::Devices(viewer.tenant(), viewer.user()));
    topics
}

/// Returns the topics that can change a file's comments, or suspend the viewer.
pub fn of_comments(viewer: &Viewer, file: node_base::FileId) -> Vec<Topic> {
    let mut topics = of_account(viewer);
    topics.push(Topic::Comments(viewer.tenant(), file));
    topics
}

/// Returns the topics that can add a notice to the viewer's inbox, or mark one as read.
pub fn of_inbox(viewer: &Viewer) -> Vec<Topic> {
    let mut topics = of_account(viewer);
    topics.extend(viewer.principals().map(|to| Topic::Inbox(viewer.tenant(), to)));
    topics
}

/// Returns the topics that can add a change to the viewer's stream, or end its access.
pub fn of_stream(
    tables: &dyn Reader,
    viewer: &Viewer,
    stream: Stream,
) -> Result<Vec<Topic>, TableError> {
    let tenant = viewer.tenant();
    let mut topics = of_account(viewer);
    let shares = match stream {
        Stream::Share(share) => Some(BTreeSet::from([share])),
        Stream::All if viewer.bypasses_acls() => None,
        Stream::All => {
            topics.extend(trustees(viewer).map(|trustee| Topic::Grants(tenant, trustee)));
            granted_shares(tables, viewer)?
        }
    };
    match shares {
        Some(shares) => topics.extend(shares.into_iter().map(|share| Topic::Share(tenant, share))),
        None => topics.push(Topic::AllShares(tenant)),
    }
    Ok(topics)
}

/// The trustees that can stand for the viewer. A public share is indexed under `Everyone`.
fn trustees(viewer: &Viewer) -> impl Iterator<Item = Trustee> {
    viewer.principals().map(Trustee::from).chain([Trustee::Everyone, Trustee::CreatorOwner])
}

/// The shares in which a membership or an ACL entry names the viewer: a superset of those in which
/// it can read something. `None` above [`GRANTS_MAX`].
pub(super) fn granted_shares(
    tables: &dyn Reader,
    viewer: &Viewer,
) -> Result<Option<BTreeSet<ShareId>>, TableError> {
    let tenant = viewer.tenant();
    let mut targets = Vec::new();
    let mut add = |target| {
        targets.push(target);
        if targets.len() > GRANTS_MAX { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    };
    for principal in viewer.principals() {
        table::scan::<PrincipalShares>(tables, &(tenant, principal), &mut |key, ()| {
            add(Target::Share(key.2))
        })?;
    }
    for trustee in trustees(viewer) {
        table::scan::<AclsByTrustee>(tables, &(tenant, trustee), &mut |key, ()| add(key.2))?;
    }
    if targets.len() > GRANTS_MAX {
        return Ok(None);
    }
    let mut shares = BTreeSet::new();
    for target in targets {
        shares.extend(match target {
            Target::Share(share) => Some(share),
            Target::Item(id) => table::get::<Items>(tables, &(tenant, id))?.map(|item| item.share),
        });
    }
    Ok(Some(shares))
}
