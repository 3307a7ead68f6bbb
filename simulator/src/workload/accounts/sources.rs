//! Tests that access ends with its source (guarantee P12), with chains of API keys, in which each
//! key created the next. All must stop working when their *source*, the administrator who created
//! the first, is suspended or deleted. That lasts through a tenant move or a restore, until another
//! administrator adopts (takes over) the key or the source returns.

use node_base::{CredentialId, TenantId, Timestamp, UserId, sha256};
use raft_meta::command::credential::{CreateApiKey, CreateServiceAccount, NewCredential};
use raft_meta::command::people::{DecideBelongings, DeleteUser, SetSuspended, UpdateUser};
use raft_meta::query::{credential, people};
use raft_meta::table::credential::Credentials;
use raft_meta::table::people::{AdminRole, UserStatus};
use raft_meta::{Reader, Refusal, Scopes, TableError, UserCaller, table};

use super::{client_for, commit, commit_as, count, is_served};
use crate::client::{Person, sign_in_to};
use crate::workload::json_client::JsonClient;

/// A key that is never adopted has this name, followed by the id of its first source. A backup of
/// any moment can then be checked without knowing that moment.
const NAME_PREFIX: &str = "depends on ";
const DEPTH_MAX: u64 = 4;

struct Key {
    id: CredentialId,
    holder: Person,
}

/// Keys of which each created the next, and whose first source has left.
pub(in crate::workload) struct KeyChain {
    leaver: Person,
    paused: Vec<Key>,
    /// The last key, which a colleague has adopted.
    adopted: Key,
    /// False after a deletion, and if an earlier attempt to suspend may still take effect.
    may_return: bool,
}

fn scopes() -> Scopes {
    Scopes::parse("files:write tenant:admin").expect("both are scopes")
}

fn key_caller(tenant: TenantId, account: UserId, id: CredentialId) -> UserCaller {
    let service_account = Some(id.to_string());
    UserCaller { service_account, ..UserCaller::new(tenant, account, scopes()) }
}

async fn new_administrator(api: &JsonClient) -> Option<Person> {
    let client = &api.actor().client;
    let email = format!("{}@example.com", api.unique("source").replace(' ', "-"));
    let tenant = client.person.tenant.to_string();
    let person = Box::pin(sign_in_to(&client.cluster, &email, Some(&tenant))).await;
    let admin_role = Some(Some(AdminRole::TenantAdmin));
    let promote = UpdateUser { user: person.user, display_name: None, email: None, admin_role };
    commit(api, None, promote).await?.result.ok().map(|_| person)
}

async fn create_key(
    api: &JsonClient,
    by: UserCaller,
    account: UserId,
    name: String,
) -> Option<Key> {
    let token = format!("sdk_{}", sha256(api.unique("key").as_bytes()));
    let (client, digest) = (&api.actor().client, sha256(token.as_bytes()));
    let new = NewCredential { name, digest, scopes: None, expires_at: None };
    let id = match commit_as(api, Some(by), CreateApiKey { account, new }).await?.result {
        Ok(id) => id,
        // An earlier attempt has created it.
        Err(_) => {
            let node = *api.actor().pick(&client.cluster.nodes())?;
            let found = client.cluster.inspect(node, move |ops| async move {
                ops.read_linearizable(move |tables| credential::by_digest(tables, digest)).await
            });
            Box::pin(found).await?.ok()??.key.2
        }
    };
    Some(Key { id, holder: Person { user: account, token, ..client.person.clone() } })
}

impl KeyChain {
    /// Creates a chain in the tenant of the client's user.
    pub(in crate::workload) async fn create(api: &JsonClient) -> Option<Self> {
        let leaver = Box::pin(new_administrator(api)).await?;
        let colleague = Box::pin(new_administrator(api)).await?;
        let (tenant, user) = (leaver.tenant, leaver.user);
        let create =
            CreateServiceAccount { name: api.unique("robot"), scopes: scopes(), external: None };
        let account = commit(api, Some(&colleague), create).await?.result.ok()?;
        let (mut by, mut paused) = (UserCaller::new(tenant, user, Scopes::ALL), Vec::new());
        for _ in 0..=api.draw_below(DEPTH_MAX) {
            let name = format!("{NAME_PREFIX}{user}");
            let key = Box::pin(create_key(api, by, account, name)).await?;
            by = key_caller(tenant, account, key.id);
            paused.push(key);
        }
        let adopted = Box::pin(create_key(api, by, account, "adopted".to_owned())).await?;

        let by = api.actor().happens(0.5).then_some(&colleague);
        let may_return = if api.actor().happens(0.3) {
            let deleted = commit(api, by, DeleteUser { user }).await?;
            matches!(deleted.result, Ok(()) | Err(Refusal::NotFound(_))).then_some(false)?
        } else {
            let suspended = commit(api, by, SetSuspended { user, suspended: true }).await?;
            suspended.result.is_ok().then_some(suspended.attempts == 1)?
        };
        // Belongings are what a departed user left behind. A retry may find the key already
        // adopted.
        let belongings = vec![("api_key".to_owned(), adopted.id.to_string())];
        commit(api, Some(&colleague), DecideBelongings { belongings, adopts: true }).await?;
        Some(Self { leaver, paused, adopted, may_return })
    }

    /// Checks each key, and in some runs again after the leaver's return.
    pub(in crate::workload) async fn check(&self, api: &JsonClient, after: &str) -> Option<()> {
        let (about, user) = ((api, &self.leaver), self.leaver.user);
        api.actor().client.cluster.note(format_args!("key chain of {user} after {after}"));
        for key in &self.paused {
            let served = Box::pin(is_served(api, &key.holder)).await;
            count(about, "requests were served with a key whose source has left", &served, 0..=0);
        }
        let listing = client_for(api, &self.adopted.holder).get("/admin/belongings").await;
        count(about, "adopted keys were refused", &[listing.status? != 200], 0..=0);
        let is_listed = |key: &Key| listing.each("items", "id").any(|id| id == key.id.to_string());
        let unlisted: Vec<bool> = self.paused.iter().map(|key| !is_listed(key)).collect();
        count(about, "paused keys were not listed", &unlisted, 0..=0);
        count(about, "adopted keys were still listed", &[is_listed(&self.adopted)], 0..=0);

        (self.may_return && api.actor().happens(0.5)).then_some(())?;
        commit(api, None, SetSuspended { user, suspended: false }).await?.result.ok()?;
        let status = client_for(api, &self.paused.last()?.holder).get("/users/me").await.status?;
        count(about, "keys were refused after their source's return", &[status != 200], 0..=0);
        Some(())
    }
}

/// The keys of chains in a restored metadata store.
#[derive(Default)]
pub(in crate::workload) struct RestoredKeys {
    pub(in crate::workload) paused: usize,
    /// Those that work without their source, or are paused although it is active.
    pub(in crate::workload) wrong: Vec<CredentialId>,
}

pub(in crate::workload) fn restored_keys(tables: &dyn Reader) -> Result<RestoredKeys, TableError> {
    let mut found = RestoredKeys::default();
    for ((tenant, account, id), row) in table::all::<Credentials>(tables, &())? {
        let source = row.name.strip_prefix(NAME_PREFIX).and_then(|id| id.parse().ok());
        let Some(source) = source else { continue };
        // A tenant that is being purged or imported has only some of its rows.
        if people::admit_user(tables, tenant, account)?.is_err() {
            continue;
        }
        let source = people::user(tables, tenant, source)?;
        let is_active = source.is_some_and(|row| row.status == UserStatus::Active);
        let actor = key_caller(tenant, account, id).into();
        let works = people::admit_actor(tables, Timestamp::default(), &actor)?.is_ok();
        found.paused += usize::from(!works);
        found.wrong.extend((works != is_active).then_some(id));
    }
    Ok(found)
}
