//! Codes and links that sign guests in and let users choose a password, and the import of users.
//!
//! A request for a code and a guess both cost one commit, whether or not the address has an
//! account, so neither the response nor its timing reveals that.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Mutex, PoisonError};

use node_base::{Duration, Sha256, TenantId, Timestamp, UserId, sha256};
use raft_meta::command::account::{
    CodeOutcome, CreateGuestLink, CreateLink, IMPORT_ROWS_MAX, ImportRow, ImportUsers, NewLink,
    ROW_GROUPS_MAX, RedeemCode, RedeemLink, RowOutcome, SendCode, WelcomeOutcome,
};
use raft_meta::command::audit::ClientInfo;
use raft_meta::query::account_code::{self as codes, GuestAccess, LinkKey, OpenLink};
use raft_meta::query::user_import::{self, Importer};
use raft_meta::table::account_code::AccountKey;
use raft_meta::table::people::AdminRole;
use raft_meta::{Refusal, Scope, query};

use crate::authority::Authority;
use crate::call::{Call, Ops};
use crate::error::OpError;

/// What one node accepts in an hour: requests for a code to one address, and requests and guesses
/// from one client. The cluster's own limits are silent, because they apply only to accounts.
const ADDRESS_REQUESTS_MAX: u32 = 5;
const CLIENT_REQUESTS_MAX: u32 = 1_000;
const WINDOW: Duration = Duration::from_secs(3_600);
const WINDOWS_MAX: usize = 10_000;

/// Returns the path at which a guest signs in and continues to `next`, a path of the web app. It
/// holds no secret.
pub fn guest_sign_in_path(tenant: TenantId, email: &str, next: &str) -> String {
    format!("/oidc/guest?tenant={tenant}&email={}&next={}", escape(email), escape(next))
}

/// Returns the path at which the holder of a link's key chooses a password.
pub fn welcome_path(key: &str, next: Option<&str>) -> String {
    let next = next.map(|next| format!("&next={}", escape(next))).unwrap_or_default();
    format!("/oidc/welcome?key={key}{next}")
}

fn escape(text: &str) -> String {
    let escape = |byte: u8| match byte.is_ascii_alphanumeric() || b"-_.".contains(&byte) {
        true => char::from(byte).to_string(),
        false => format!("%{byte:02X}"),
    };
    text.bytes().map(escape).collect()
}

/// When each counted subject's hour began, and its requests since then.
#[derive(Default)]
struct RequestWindows(Mutex<BTreeMap<Sha256, (Timestamp, u32)>>);

impl RequestWindows {
    fn admit(&self, subject: &str, max: u32, now: Timestamp) -> Result<(), OpError> {
        let key = sha256(subject.as_bytes());
        let mut windows = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if windows.len() >= WINDOWS_MAX && !windows.contains_key(&key) {
            let oldest = windows.iter().min_by_key(|(_, window)| window.0).map(|(key, _)| *key);
            windows.retain(|key, _| Some(*key) != oldest);
        }
        let (start, count) = windows.entry(key).or_insert((now, 0));
        // The start is in the future if the clock was set back.
        if now.since(*start).max(start.since(now)) >= WINDOW {
            (*start, *count) = (now, 0);
        }
        if *count >= max {
            return Err(Refusal::Throttled { until: start.after(WINDOW) }.into());
        }
        *count += 1;
        Ok(())
    }
}

/// The address that a visitor asks a code for.
#[derive(Clone, Copy)]
pub struct CodeRequest<'a> {
    /// `None` for the address's accounts in all tenants.
    pub tenant: Option<TenantId>,
    pub email: &'a str,
    pub client: &'a ClientInfo,
}

/// How a link reaches its user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Delivery {
    Mail,
    PassOn,
}

/// The operations on accounts' codes and links.
#[derive(Clone, Copy)]
pub struct AccountOps<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn accounts(&self) -> AccountOps<'_> {
        AccountOps { ops: self }
    }
}

/// Each method fails if its command is refused, or if the metadata cannot be read or written.
impl AccountOps<'_> {
    /// Returns whether the cluster can mail codes and links.
    pub async fn can_mail(self) -> Result<bool, OpError> {
        self.ops.read_linearizable(query::mail::is_configured).await
    }

    fn admit(self, subject: &str, max: u32) -> Result<(), OpError> {
        self.ops.state::<RequestWindows>().admit(subject, max, self.ops.world.wall())
    }

    async fn recipients(self, request: CodeRequest<'_>) -> Result<Vec<AccountKey>, OpError> {
        let network = match request.client.ip.as_deref().and_then(|ip| ip.parse::<IpAddr>().ok()) {
            // One subscriber has a whole /64.
            Some(IpAddr::V6(ip)) if ip.to_ipv4_mapped().is_none() => {
                (ip.to_bits() >> 64).to_string()
            }
            ip => format!("{ip:?}"),
        };
        self.admit(&format!("client {network}"), CLIENT_REQUESTS_MAX)?;
        let (tenant, email) = (request.tenant, request.email.to_owned());
        self.ops
            .read_linearizable(move |tables| codes::code_recipients(tables, tenant, &email))
            .await
    }

    /// Mails a code to each account of the address that may have one.
    pub async fn send_code(self, request: CodeRequest<'_>, language: &str) -> Result<(), OpError> {
        let accounts = self.recipients(request).await?;
        let address = format!("address {}", request.email.trim().to_lowercase());
        self.admit(&address, ADDRESS_REQUESTS_MAX)?;
        let (seed, client) = (self.ops.world.random(), request.client.clone());
        let language = Some(language.to_owned());
        self.ops.propose_as_node(SendCode { accounts, seed, language, client }).await
    }

    /// Checks a typed code. Also returns the secret of the link that `MayChoosePassword` gives.
    pub async fn redeem_code(
        self,
        request: CodeRequest<'_>,
        typed: &str,
        wants_password: bool,
    ) -> Result<(CodeOutcome, u128), OpError> {
        let (accounts, secret) = (self.recipients(request).await?, self.ops.world.random());
        let (digest, next) = (codes::code_digest(typed), codes::link_digest(secret));
        let client = request.client.clone();
        let command = RedeemCode { accounts, digest, next, wants_password, client };
        Ok((self.ops.propose_as_node(command).await?, secret))
    }

    /// Looks at a link without using it up.
    pub async fn open_link(self, key: LinkKey) -> Result<Option<OpenLink>, OpError> {
        let (wall, digest) = (self.ops.world.wall(), codes::link_digest(key.secret));
        let read = self.ops.read_linearizable(move |tables| {
            codes::open_link(tables, query::log_time(tables)?.max(wall), key.account, digest)
        });
        read.await
    }

    /// Uses up a link. `factor` is the revision of the second factor that the user has just proved.
    pub async fn redeem_link(
        self,
        key: LinkKey,
        phc: String,
        factor: Option<u64>,
        client: ClientInfo,
    ) -> Result<(), OpError> {
        let (account, digest) = (key.account, codes::link_digest(key.secret));
        self.ops.propose_as_node(RedeemLink { account, digest, phc, factor, client }).await
    }

    fn new_link(self, delivery: Delivery) -> (NewLink, u128) {
        let secret = self.ops.world.random();
        match delivery {
            Delivery::Mail => (NewLink::Mail { secret }, secret),
            Delivery::PassOn => (NewLink::PassOn { digest: codes::link_digest(secret) }, secret),
        }
    }

    /// Replaces a user's links with a new one. Returns it if it is to be passed on.
    pub async fn welcome(
        self,
        authority: Authority<'_>,
        account: AccountKey,
        delivery: Delivery,
    ) -> Result<Option<LinkKey>, OpError> {
        let (link, secret) = self.new_link(delivery);
        self.ops.propose_as(authority, CreateLink { user: account.1, link }).await?;
        Ok((delivery == Delivery::PassOn).then_some(LinkKey { account, secret }))
    }

    /// Returns how a guest gets in, and the path to pass on. For [`GuestAccess::Link`] that holds a
    /// new secret.
    pub async fn guest_link(
        self,
        call: &Call,
        guest: UserId,
        next: Option<&str>,
    ) -> Result<(GuestAccess, String), OpError> {
        let read = self.ops.query(call, move |t, viewer| codes::guest_access(t, viewer, guest));
        let (access, email) = read.await?;
        if access != GuestAccess::Link {
            return Ok((access, guest_sign_in_path(call.tenant(), &email, next.unwrap_or("/"))));
        }
        let key = LinkKey { account: (call.tenant(), guest), secret: self.ops.world.random() };
        let digest = codes::link_digest(key.secret);
        self.ops.propose(call, CreateGuestLink { guest, digest }).await?;
        Ok((access, welcome_path(&key.text(), next)))
    }

    async fn importer(
        self,
        authority: Authority<'_>,
        tenant: TenantId,
    ) -> Result<Importer, OpError> {
        let role = match authority {
            Authority::Operator => AdminRole::SuperAdmin,
            Authority::User(call) => {
                let role = self.ops.query(call, |_, viewer| {
                    viewer.require_role(Scope::TenantAdmin, AdminRole::TenantAdmin)?;
                    Ok(viewer.admin_role().ok_or(Refusal::RoleMissing)?)
                });
                role.await?
            }
        };
        Ok(Importer { tenant, role, now: self.ops.world.wall() })
    }

    /// Imports rows in batches, or only plans them. Returns each row's outcome, with the link to
    /// pass on if it has one. After a failure, importing the same rows again completes the work.
    pub async fn import_users(
        self,
        (authority, tenant): (Authority<'_>, TenantId),
        rows: Vec<ImportRow>,
        welcome: Option<Delivery>,
        is_dry_run: bool,
    ) -> Result<Vec<(RowOutcome, Option<LinkKey>)>, OpError> {
        let importer = self.importer(authority, tenant).await?;
        let (mut results, mut rest) = (Vec::new(), rows.into_iter().peekable());
        while rest.peek().is_some() {
            let (mut rows, mut secrets, mut groups) = (Vec::new(), Vec::new(), 0);
            while rows.len() < IMPORT_ROWS_MAX
                && groups < ROW_GROUPS_MAX
                && let Some(row) = rest.next()
            {
                let (link, secret) = welcome.map(|delivery| self.new_link(delivery)).unzip();
                groups += row.groups.len();
                rows.push(ImportRow { welcome: link, ..row });
                secrets.push(secret.filter(|_| welcome == Some(Delivery::PassOn) && !is_dry_run));
            }
            let outcomes: Vec<RowOutcome> = if is_dry_run {
                let plans = self.ops.read_linearizable(move |tables| {
                    rows.iter().map(|row| user_import::plan(tables, importer, row)).collect()
                });
                plans.await?
            } else {
                self.ops.propose_as(authority, ImportUsers { tenant, rows }).await?
            };
            for (outcome, secret) in outcomes.into_iter().zip(secrets) {
                let change = outcome.as_ref().ok();
                let user =
                    change.and_then(|it| it.user.filter(|_| it.welcome == WelcomeOutcome::Issued));
                let key = user.zip(secret);
                let key = key.map(|(user, secret)| LinkKey { account: (tenant, user), secret });
                results.push((outcome, key));
            }
        }
        Ok(results)
    }
}

#[cfg(test)]
mod tests {
    use node_base::{TenantId, Timestamp};

    use super::{RequestWindows, WINDOW, guest_sign_in_path};

    #[test]
    fn a_subject_is_admitted_again_in_the_next_hour() {
        let (windows, now) = (RequestWindows::default(), Timestamp::from_millis(0));
        let admit = |subject, now| windows.admit(subject, 2, now).is_ok();
        let admitted = [admit("a", now), admit("a", now), admit("a", now), admit("b", now)];
        assert_eq!(admitted, [true, true, false, true]);
        assert!(admit("a", now.after(WINDOW)));
    }

    #[test]
    fn an_address_cannot_add_parameters_to_a_guests_link() {
        let path = guest_sign_in_path(TenantId::from(1), "a+b&next=é@x.org", "/open/1?a=b");
        let expected = "&email=a%2Bb%26next%3D%C3%A9%40x.org&next=%2Fopen%2F1%3Fa%3Db";
        assert!(path.ends_with(expected), "{path}");
    }
}
