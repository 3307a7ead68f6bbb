//! Creates, approves and declines access requests. A request does not reveal whether its target
//! exists.

use node_base::{Duration, Permission, Role, TenantId, Timestamp, UserId, feature};
use raft_meta::access::{Viewer, id_text};
use raft_meta::query::grant::{self, approvers};
use raft_schema::caller::Scope;
use raft_schema::chain::Chain;
use raft_schema::command::sharing::Recipient;
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table::acl::Target;
use raft_schema::table::audit::Category;
use raft_schema::table::notice::NoticeKind;
use raft_schema::table::people::Principal;
use raft_schema::table::sharing::{
    AccessRequest, AccessRequestTimes, AccessRequests, AccessRequestsByAge, REQUEST_KEPT,
};
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::{Granter, check_message};
use crate::rules::audit::{self, Draft};
use crate::rules::{Abort, Txn, notice};

/// Requests of one user within [`WINDOW`].
pub(super) const USER_REQUESTS_MAX: usize = 20;
const WINDOW: Duration = Duration::from_secs(3_600);
/// Unanswered requests for one target. Further ones are dropped.
const TARGET_REQUESTS_MAX: usize = 1_000;
/// The users and groups that are notified of one request.
const APPROVERS_MAX: usize = 20;

type RequestKey = (TenantId, Target, UserId);

pub(super) fn create(
    txn: &mut Txn<'_>,
    target: Target,
    role: Role,
    message: Option<&str>,
) -> Result<(), Abort> {
    if !txn.user()?.scopes.contains(Scope::FilesWrite) {
        return Err(Refusal::ScopeMissing(Scope::FilesWrite).into());
    }
    if role > Role::Contributor {
        return Err(field::rule("role", "must be reader or contributor").into());
    }
    let message = check_message(message)?;
    count(txn)?;
    // Nothing below may refuse: that would reveal the target.
    let (viewer, permissions) = (txn.viewer()?, role.permissions());
    let key = (viewer.tenant(), target, viewer.user());
    let chain = Chain::of_target(txn.reader(), key.0, target)?;
    let Some(chain) = chain.filter(|chain| !chain.is_trashed()) else { return Ok(()) };
    let held = viewer.verdict(txn.reader(), &chain)?.listed;
    let waiting =
        table::some::<AccessRequests>(txn.reader(), &(key.0, target), TARGET_REQUESTS_MAX)?;
    if (permissions & !held).is_empty()
        || (viewer.is_guest() && !held.contains(Permission::Read))
        || waiting.len() >= TARGET_REQUESTS_MAX
        || pending(txn, key)?.is_some_and(|earlier| earlier.role >= role)
    {
        return Ok(());
    }
    put(txn, key, &AccessRequest { role, message: message.clone(), requested_at: txn.now })?;
    record(txn, "access.requested", key, role)?;
    for approver in approvers(txn, key.0, &chain)? {
        let kind = NoticeKind::AccessRequested { permissions, message: message.clone() };
        notice::send(txn, approver, target, kind)?;
    }
    Ok(())
}

fn count(txn: &mut Txn<'_>) -> Result<(), Abort> {
    let key = txn.author()?;
    let mut times = table::get::<AccessRequestTimes>(txn.reader(), &key)?.unwrap_or_default();
    times.retain(|at| txn.now.since(*at) < WINDOW);
    if times.len() >= USER_REQUESTS_MAX {
        return Err(Refusal::Throttled { until: times[0].after(WINDOW) }.into());
    }
    times.push(txn.now);
    Ok(table::put::<AccessRequestTimes>(txn.tables, &key, &times)?)
}

/// Returns those who can give access, the closest to the item first. If no person can, the
/// administrators come before them.
fn approvers(txn: &Txn<'_>, tenant: TenantId, chain: &Chain) -> Result<Vec<Principal>, Abort> {
    let (tables, mut candidates) = (txn.reader(), Vec::new());
    if approvers::is_unmanaged(tables, (tenant, txn.now), chain)? {
        let administrators = approvers::administrators(tables, tenant, APPROVERS_MAX, |_| true)?;
        candidates.extend(administrators.into_iter().map(|(user, _)| Principal::User(user)));
    }
    candidates.extend(approvers::candidates(tables, (tenant, txn.now), chain)?);
    let mut approvers = Vec::new();
    for candidate in candidates {
        let may_grant = match candidate {
            _ if approvers.len() >= APPROVERS_MAX => break,
            _ if approvers.contains(&candidate) => false,
            Principal::User(user) => {
                grant::may_grant(tables, &Viewer::of_user(tables, txn.now, tenant, user)?, chain)?
            }
            Principal::Group(_) => true,
        };
        approvers.extend(may_grant.then_some(candidate));
    }
    Ok(approvers)
}

pub(super) fn approve(
    txn: &mut Txn<'_>,
    (target, user): (Target, UserId),
    role: Option<Role>,
    expires_at: Option<Timestamp>,
) -> Result<(), Abort> {
    let granter = Granter::of(txn, target)?;
    let (key, principal) = ((txn.author()?.0, target, user), Principal::User(user));
    let request = pending(txn, key)?.ok_or(Refusal::NotFound(ResourceKind::AccessRequest))?;
    let role = role.unwrap_or(request.role);
    let present = granter.present(txn, principal)?.and_then(|grant| grant.expires_at);
    let expires_at = expires_at.or(present.filter(|end| txn.now < *end));
    let terms = (super::GrantRole::Standard(role), expires_at);
    granter.share(txn, &[Recipient::Principal(principal)], terms, None)?;
    record(txn, "access.approved", key, role)
}

pub(super) fn decline(txn: &mut Txn<'_>, (target, user): (Target, UserId)) -> Result<(), Abort> {
    Granter::of(txn, target)?;
    let key = (txn.author()?.0, target, user);
    let request = pending(txn, key)?.ok_or(Refusal::NotFound(ResourceKind::AccessRequest))?;
    remove(txn, key)?;
    let kind = if txn.level()? >= feature::DECLINED_REQUESTS {
        NoticeKind::Declined { requested_at: request.requested_at, message: request.message }
    } else {
        NoticeKind::AccessDeclined
    };
    notice::send(txn, Principal::User(user), target, kind)?;
    record(txn, "access.declined", key, request.role)
}

fn pending(txn: &Txn<'_>, key: RequestKey) -> Result<Option<AccessRequest>, TableError> {
    let row = table::get::<AccessRequests>(txn.reader(), &key)?;
    Ok(row.filter(|row| txn.now.since(row.requested_at) < REQUEST_KEPT))
}

pub(in crate::rules) fn put(
    txn: &mut Txn<'_>,
    key: RequestKey,
    request: &AccessRequest,
) -> Result<(), TableError> {
    remove(txn, key)?;
    let by_age = (request.requested_at, key.0, key.1, key.2);
    table::put::<AccessRequestsByAge>(txn.tables, &by_age, &())?;
    table::put::<AccessRequests>(txn.tables, &key, request)
}

pub(super) fn remove(txn: &mut Txn<'_>, key: RequestKey) -> Result<(), TableError> {
    let Some(row) = table::get::<AccessRequests>(txn.reader(), &key)? else { return Ok(()) };
    table::delete::<AccessRequestsByAge>(txn.tables, &(row.requested_at, key.0, key.1, key.2))?;
    table::delete::<AccessRequests>(txn.tables, &key)
}

fn record(
    txn: &mut Txn<'_>,
    action: &'static str,
    (tenant, target, user): RequestKey,
    role: Role,
) -> Result<(), Abort> {
    let payload = vec![("principal_id", user.to_string()), ("role", role.name().to_owned())];
    audit::record(txn, tenant, Draft::info(Category::Sharing, action, id_text(target), payload))
}
