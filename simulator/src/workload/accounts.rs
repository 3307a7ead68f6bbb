//! A workload that links accounts to identity providers, spends one-time codes, applies LDAP
//! changes, revokes devices and off-boards users. It records how often each attempt succeeded, with
//! the allowed range.
//!
//! No provider or directory is simulated: the workload proposes the Raft commands that a node
//! proposes after it has verified a token or a code, or read a directory. Each round has its own
//! user.

pub(super) mod sources;

use std::ops::RangeInclusive;

use futures_util::future::{join, join5};
use http::Method;
use node_assembly::{Call, OpError};
use node_base::{Duration, Timestamp, UserId, sha256};
use raft_meta::command::audit::ClientInfo;
use raft_meta::command::credential::{CreateApiKey, CreateServiceAccount, NewCredential};
use raft_meta::command::directory_sync::{self, Apply, Begin, Change, Configure};
use raft_meta::command::identity::{NoteAttempt, SetPassword};
use raft_meta::command::mail::SetServer;
use raft_meta::command::people::{DeleteUser, IdentityClaims, LinkAccount, SignIn, UpdateUser};
use raft_meta::command::second_factor::{
    CodeAttempt, CodeProof, CodeVerdict, Enroll, NewFactor, UseCode,
};
use raft_meta::mail_server::{MailServer, SmtpAccount};
use raft_meta::secret::{KeySource, SealedSecret};
use raft_meta::table::credential::ExternalIdentity;
use raft_meta::table::directory_sync::{DirectorySettings, EntryIds, SyncMode};
use raft_meta::table::people::AdminRole;
use raft_meta::table::second_factor::SecondFactors;
use raft_meta::{Refusal, Scopes, TypedCommand, TypedOutput, UserCaller, table};
use serde_json::json;

use super::holds;
use super::json_client::JsonClient;
use super::run_state::Actor;
use crate::client::request::Request;
use crate::client::{Person, sign_in};
use crate::history::AccountCount;

const ISSUER: &str = "https://id.example.com";
const ROUNDS: usize = 3;
/// Pauses between rounds, which spread them over the faults of a run.
const PAUSES: usize = 5;
const PAUSE: Duration = Duration::from_millis(300);

/// Takes an administrator's client.
pub(crate) async fn run(api: JsonClient) {
    for _ in 0..ROUNDS {
        let (links, codes) = (Box::pin(race_for_link(&api)), Box::pin(race_for_codes(&api)));
        let (directory, leaver) = (Box::pin(sync_directory(&api)), Box::pin(offboard(&api)));
        let revocations = join(Box::pin(revoke_device(&api)), Box::pin(pause_keys(&api)));
        join5(links, codes, directory, leaver, revocations).await;
        Box::pin(redirect_mail(&api)).await;
        for _ in 0..PAUSES {
            if !api.actor().pause().await {
                return;
            }
        }
    }
}

struct Committed<T> {
    result: Result<T, Refusal>,
    /// Each attempt but the last has an unknown outcome, and may still take effect.
    attempts: usize,
}

async fn commit<C: TypedCommand>(
    api: &JsonClient,
    caller: Option<&Person>,
    command: C,
) -> Option<Committed<C::Output>> {
    let caller = caller.map(|it| UserCaller::new(it.tenant, it.user, Scopes::ALL));
    Box::pin(commit_as(api, caller, command)).await
}

/// Proposes a command on any node until one knows the outcome, or the run ends.
async fn commit_as<C: TypedCommand>(
    api: &JsonClient,
    caller: Option<UserCaller>,
    command: C,
) -> Option<Committed<C::Output>> {
    let (actor, command) = (api.actor(), command.into_command());
    let (cluster, mut attempts) = (&actor.client.cluster, 0);
    while !actor.shared.is_stopping() {
        let (node, command) = (*actor.pick(&cluster.nodes())?, command.clone());
        let call = caller.clone().map(Call::new);
        attempts += usize::from(cluster.ops(node).is_some());
        let proposed = cluster.inspect(node, move |ops| async move {
            match call {
                Some(call) => ops.propose(&call, command).await,
                None => ops.propose_as_node(command).await,
            }
        });
        match Box::pin(proposed).await {
            Some(Ok(output)) => {
                return Some(Committed { result: Ok(C::Output::from_output(output)?), attempts });
            }
            // This node has not applied the upgrade yet, and has proposed nothing.
            Some(Err(OpError::Refused(Refusal::LevelTooLow { .. }))) => {
                attempts -= 1;
                cluster.sleep(PAUSE).await;
            }
            Some(Err(OpError::Refused(refusal))) => {
                return Some(Committed { result: Err(refusal), attempts });
            }
            _ => cluster.sleep(PAUSE).await,
        }
    }
    None
}

pub(super) async fn new_person(api: &JsonClient, kind: &str) -> Person {
    let email = format!("{}@example.com", api.unique(kind).replace(' ', "-"));
    Box::pin(sign_in(&api.actor().client.cluster, &email)).await
}

/// Records how many of `cases` are true, and how many may be.
pub(super) fn count(
    (api, person): (&JsonClient, &Person),
    what: &'static str,
    cases: &[bool],
    allowed: RangeInclusive<usize>,
) {
    let (user, found) = (person.user, cases.iter().filter(|case| **case).count());
    api.actor().shared.note_account(AccountCount { user, what, found, allowed });
}

/// Signs in with the person's address, as one of several subjects.
async fn sign_in_as(
    api: &JsonClient,
    person: &Person,
    number: u8,
) -> Option<Result<UserId, Refusal>> {
    let subject = format!("{number} {}", person.email);
    let claims = IdentityClaims {
        identity: ExternalIdentity { issuer: ISSUER.to_owned(), subject },
        email: Some(person.email.clone()),
        name: Some(api.unique("name")),
        issued_at: Timestamp::default(),
        role_max: AdminRole::TenantAdmin,
    };
    Some(commit(api, None, SignIn { tenant: person.tenant, claims }).await?.result)
}

fn link(user: UserId, subject: Option<String>) -> LinkAccount {
    LinkAccount { user, issuer: ISSUER.to_owned(), subject, role_max: AdminRole::TenantAdmin }
}

async fn race_for_link(api: &JsonClient) -> Option<()> {
    let person = new_person(api, "linked").await;
    let (about, user) = ((api, &person), person.user);
    let pending = commit(api, None, link(user, None)).await?;
    pending.result.ok()?;
    let race = || Box::pin(join(sign_in_as(api, &person, 1), sign_in_as(api, &person, 2)));
    let (first, second) = race().await;
    let winners = [first? == Ok(user), second? == Ok(user)];
    count(about, "subjects claimed the account", &winners, 1..=pending.attempts);
    if pending.attempts > 1 {
        return None;
    }
    commit(api, None, link(user, Some(format!("3 {}", person.email)))).await?.result.ok()?;
    let (first, second) = race().await;
    count(about, "replaced subjects signed in", &[first?.is_ok(), second?.is_ok()], 0..=0);
    commit(api, None, DeleteUser { user }).await?;
    let is_back = sign_in_as(api, &person, 3).await?.is_ok();
    count(about, "subjects signed in after the deletion", &[is_back], 0..=0);
    Some(())
}

/// An ordinary user tries to have the cluster's mail sent to another server.
async fn redirect_mail(api: &JsonClient) -> Option<()> {
    let person = new_person(api, "postmaster").await;
    let account = SmtpAccount { host: "smtp.example.com".to_owned(), ..SmtpAccount::default() };
    let from = "drive@example.com".to_owned();
    let server = Box::new(MailServer { account, from, ..MailServer::default() });
    let is_set = commit(api, Some(&person), SetServer { server }).await?.result.is_ok();
    count((api, &person), "ordinary users set the mail server", &[is_set], 0..=0);
    Some(())
}

/// Returns a secret that no node can decrypt.
fn unusable_secret() -> SealedSecret {
    SealedSecret { key_source: KeySource::Cluster, nonce: [0; 12], ciphertext: Vec::new() }
}

async fn race_for_codes(api: &JsonClient) -> Option<()> {
    let person = new_person(api, "enrolled").await;
    let (tenant, user, phc) = (person.tenant, person.user, "$argon2id$unused");
    commit(api, None, SetPassword { tenant, user, phc: phc.to_owned() }).await?;
    let attempt =
        || CodeAttempt { user: (tenant, user), client: ClientInfo::default(), is_sign_in: true };
    let code = sha256(person.email.as_bytes());
    let new = NewFactor {
        secret: unusable_secret(),
        step: 1,
        recovery_codes: vec![code],
        replaces: None,
        password: sha256(phc.as_bytes()),
    };
    commit(api, None, Enroll { attempt: attempt(), new }).await?;
    let cluster = &api.actor().client.cluster;
    let node = *api.actor().pick(&cluster.nodes())?;
    let factor = cluster.inspect(node, move |ops| async move {
        ops.read_linearizable(move |t| table::get::<SecondFactors>(t, &(tenant, user))).await
    });
    let revision = Box::pin(factor).await?.ok()??.revision;
    for proof in [CodeProof::TimeStep { revision, step: 2 }, CodeProof::Recovery(code)] {
        let spend = || Box::pin(commit(api, None, UseCode { attempt: attempt(), proof }));
        let (first, second) = join(spend(), spend()).await;
        let uses = [first?, second?];
        let least = usize::from(uses.iter().all(|used| used.attempts == 1));
        let accepted = uses.map(|used| used.result == Ok(CodeVerdict::Accepted));
        count((api, &person), "uses of one code were accepted", &accepted, least..=1);
    }
    commit(api, None, DeleteUser { user }).await.map(drop)
}

/// The nodes' own worker may take the LDAP sync over, which ends the round.
async fn sync_directory(api: &JsonClient) -> Option<()> {
    let (admin, person) = (Some(&api.actor().client.person), new_person(api, "synced").await);
    let (about, tenant, user) = ((api, &person), person.tenant, person.user);
    // The worker cannot decrypt the password, so it opens no socket.
    let [url, bind_dn, base_dn] = ["unused"; 3].map(str::to_owned);
    let settings = Box::new(DirectorySettings { url, bind_dn, base_dn, ..Default::default() });
    commit(api, admin, Configure { settings, password: Some(unusable_secret()) }).await?;
    commit(api, admin, directory_sync::Request { mode: SyncMode::Normal }).await?;
    let replaced = commit(api, None, Begin { tenant }).await?.result.ok()?;
    let run = commit(api, None, Begin { tenant }).await?.result.ok()?;

    let principal = Person { email: format!("principal-{}", person.email), ..person.clone() };
    let (guid, sign_in_name) = (user.to_bytes().to_vec(), Some(principal.email.clone()));
    let ids = EntryIds { guid, sign_in_name, ..EntryIds::default() };
    let (email, is_active) = (person.email.clone(), api.actor().happens(0.3));
    let changes = vec![Change::AddUser { ids, email, name: api.unique("name"), is_active }];
    let stale = Apply { tenant, run: replaced, changes: Vec::new() };
    let current = Box::pin(commit(api, None, Apply { tenant, run, changes }));
    let (current, stale) = join(current, Box::pin(commit(api, None, stale))).await;
    count(about, "commands of a replaced sync were applied", &[stale?.result.is_ok()], 0..=0);
    current?.result.ok()?;
    Box::pin(claim_administrator(api, &person)).await;

    commit(api, None, link(user, None)).await?.result.ok()?;
    let expected = if is_active { Ok(user) } else { Err(Refusal::Suspended) };
    let differs = sign_in_as(api, &principal, 1).await? != expected;
    count(about, "sign-ins contradicted the directory", &[differs], 0..=0);
    if api.actor().happens(0.5) {
        commit(api, None, DeleteUser { user }).await?;
    }
    Some(())
}

/// A local account that is linked to an entry takes no directory password while it has a role.
async fn claim_administrator(api: &JsonClient, person: &Person) -> Option<()> {
    let (admin, tenant, user) = (Some(&api.actor().client.person), person.tenant, person.user);
    let enable = directory_sync::SetDirectorySignIn { is_enabled: true };
    commit(api, admin, enable).await?.result.ok()?;
    let set = |role| UpdateUser { user, display_name: None, email: None, admin_role: Some(role) };
    commit(api, None, set(Some(AdminRole::TenantAdmin))).await?.result.ok()?;
    let attempt = commit(api, None, NoteAttempt { tenant, user, succeeded: false }).await?;
    count((api, person), "entries claimed an administrator", &[attempt.result.is_ok()], 0..=0);
    commit(api, None, set(None)).await.map(drop)
}

async fn change_language(api: &JsonClient, person: &Person) -> Option<()> {
    let path = "/users/me/language";
    for tag in ["de", "fr"] {
        api.change(Method::PUT, path, &json!({"language": tag})).await.text("language")?;
    }
    let is_lost = api.get(path).await.text("language")? != "fr";
    count((api, person), "changes of the language were lost", &[is_lost], 0..=0);
    Some(())
}

pub(super) fn client_for(api: &JsonClient, person: &Person) -> JsonClient {
    JsonClient::new(Actor { client: api.actor().client.for_user(person), ..api.actor().clone() })
}

/// Returns whether a read and a write with a person's token succeed, each on any node.
async fn is_served(api: &JsonClient, person: &Person) -> [bool; 2] {
    let own = client_for(api, person);
    let read = Request::get("/users/me".to_owned());
    let write = Request::json(
        Method::POST,
        "/sync/devices".to_owned(),
        &json!({"device_id": "dev_late", "device_name": "Late"}),
    );
    let [read, write] = [read, write].map(|request| Request { accepts_401: true, ..request });
    [own.send(&read).await.is_done(), own.send(&write).await.is_done()]
}

/// Cuts off one of a user's two devices, and orders its wipe.
async fn revoke_device(api: &JsonClient) -> Option<()> {
    let lost = new_person(api, "owner").await;
    let kept = Box::pin(sign_in(&api.actor().client.cluster, &lost.email)).await;
    let device = json!({"device_id": "dev_lost", "device_name": "Lost"});
    client_for(api, &lost)
        .change(Method::POST, "/sync/devices", &device)
        .await
        .text("device_id")?;
    let devices = format!("/admin/users/{}/devices", lost.user);
    let id = api.get(&devices).await.each("devices", "id").next()?.to_owned();
    let revoke = format!("{devices}/{id}/revoke");
    api.change(Method::POST, &revoke, &json!({"wipe": true})).await.text("id")?;

    let served = is_served(api, &lost).await;
    count((api, &lost), "requests were served to a revoked device", &served, 0..=0);
    let other = Request { accepts_401: true, ..Request::get("/users/me".to_owned()) };
    let is_rejected = client_for(api, &kept).send(&other).await.status? == 401;
    count((api, &lost), "other devices were signed out", &[is_rejected], 0..=0);
    let check =
        Request::json(Method::POST, "/auth/wipe/check".to_owned(), &json!({"token": lost.token}));
    let is_ordered = api.send(&check).await.body["wipe"].as_bool()?;
    count((api, &lost), "wipe orders reached the device", &[is_ordered], 1..=1);
    Some(())
}

async fn pause_keys(api: &JsonClient) -> Option<()> {
    let chain = Box::pin(sources::KeyChain::create(api)).await?;
    Box::pin(chain.check(api, "a departure")).await
}

/// Makes a person an administrator who creates a key. Returns the key's holder.
async fn leave_key(api: &JsonClient, person: &Person) -> Option<Person> {
    let admin_role = Some(Some(AdminRole::TenantAdmin));
    let promote = UpdateUser { user: person.user, display_name: None, email: None, admin_role };
    commit(api, None, promote).await?.result.ok()?;
    let name = api.unique("robot");
    let create =
        CreateServiceAccount { name: name.clone(), scopes: Scopes::DEFAULT, external: None };
    let account = commit(api, Some(person), create).await?.result.ok()?;
    let token = format!("sdk_{}", sha256(name.as_bytes()));
    let new =
        NewCredential { name, digest: sha256(token.as_bytes()), scopes: None, expires_at: None };
    // A repeated attempt is refused, and has created the key all the same.
    commit(api, Some(person), CreateApiKey { account, new }).await?;
    Some(Person { user: account, token, ..person.clone() })
}

async fn offboard(api: &JsonClient) -> Option<()> {
    let (leaver, successor) = (new_person(api, "leaver").await, new_person(api, "heir").await);
    let [leaving, succeeding] = [&leaver, &successor].map(|person| client_for(api, person));
    change_language(&leaving, &leaver).await;
    let share = holds::create_share(&leaving).await?;
    let items = ["a", "inner/b"].map(|path| json!({"client_ref": path, "path": path}));
    let files = holds::written(&holds::upload(&leaving, &share, &items).await, "id");
    let robot = Box::pin(leave_key(api, &leaver)).await;
    let path = format!("/admin/users/{}/offboarding", leaver.user);
    let body = json!({"successor_id": successor.user.to_string()});
    api.change(Method::POST, &path, &body).await.text("user_id")?;

    let read = Request { accepts_401: true, ..Request::get(format!("/shares/{share}")) };
    let is_read = leaving.send(&read).await.is_done();
    count((api, &leaver), "requests were served after off-boarding", &[is_read], 0..=0);
    if let Some(robot) = robot {
        let served = is_served(api, &robot).await;
        count((api, &leaver), "requests were served with a leaver's key", &served, 0..=0);
    }
    while !api.get(&path).await.body["is_complete"].as_bool()? {
        api.actor().pause().await.then_some(())?;
    }
    for file in files {
        let is_missing = succeeding.get(&format!("/files/{file}")).await.status? != 200;
        count((api, &leaver), "files did not reach the successor", &[is_missing], 0..=0);
    }
    Some(())
}
