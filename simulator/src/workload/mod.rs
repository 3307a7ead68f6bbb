//! Creates the users and shares of a simulated run, and runs its workloads concurrently. Stopping
//! them yields the [`History`] that the checks examine.
//!
//! | Workload | Activity |
//! |---|---|
//! | [`uploader`] | uploads, duplicates and overwrites files by every method |
//! | [`mover`] | creates folders, renames and moves |
//! | [`deleter`] | trashes, restores and purges items and versions |
//! | [`feed_follower`] | builds a [`replica`] of a share's tree from the change feed |
//! | [`permissions`] | grants and revokes access while a guest reads and writes |
//! | [`conflicts`] | provokes and resolves conflicts; moves items between shares |
//! | [`quota_filler`] | fills a share to its quota, and frees space |
//! | [`share_admin`] | batch uploads, settings, ACLs, invitations and share deletion |
//! | [`jobs`] | copies and moves a folder as a job; takes jobs over and uses stale leases |
//! | [`links`] | races for a link's last downloads; requests what its creator may not share |
//! | [`folder_tokens`] | uses a token for one folder, while items move in and out of it |
//! | [`holds`] | tries every way to destroy files that are under a legal hold |
//! | [`saves`] | saves a restricted document over WebDAV; writes to a locked file |
//! | [`attributes`] | writes versions with attributes, tags, copies and purges |
//! | [`comments`] | two users comment, edit and delete, until one loses access |
//! | [`recovery`] | a member, a guest and a token remove what they can; the owner restores |
//! | [`outsiders`] | a guest and a link's visitor request the past of changing items |
//! | [`user_settings`] | changes a user's devices and favorites, and reads their lists |
//! | [`sign_ins`] | signs in with the device flow; refreshes and revokes tokens |
//! | [`manual_backups`] | creates backups through the admin socket, and restores them |
//! | [`backups`] | backs up to a faulty target, and restores what is complete or verified |
//! | [`accounts`] | races for account links and one-time codes; directory sync; revocation |
//! | [`grants`] | a guest, a temporary recipient and a restricted owner try to reach more |
//! | [`domains`] | tries to give one mail domain to two tenants |
//! | [`tenants`] | fills a tenant and deletes it while its user writes |
//! | [`transfers`] | exports a tenant, deletes it and imports it again; runs with [`tenants`] |
//! | [`encryption`] | turns encryption on, rotates keys, hides the key file |
//! | [`antivirus`] | writes, copies and downloads infected files while the scanner fails |
//! | [`layout`] | drains a drive; stages and applies layout changes |
//! | [`tenant_admin`] | changes users, groups, quotas and tenants, and reads them back |
//! | [`imports`] | repeats an import's commands around a user's edits; runs with [`tenant_admin`] |
//! | [`directed`] | series of requests that only scenarios and planted bugs run |
//!
//! A new workload needs a module with `run`, a field in [`Workload`], and a call in [`Clients`].

mod accounts;
mod antivirus;
mod attributes;
mod backups;
mod comments;
mod conflicts;
mod deleter;
mod directed;
mod domains;
mod encryption;
mod feed_follower;
mod folder_tokens;
mod grants;
mod holds;
mod imports;
mod jobs;
mod json_client;
mod layout;
mod level;
mod links;
mod manual_backups;
mod mover;
mod outsiders;
mod permissions;
mod quota_filler;
mod recovery;
pub(crate) mod replica;
pub(crate) mod run_state;
mod sample;
mod saves;
mod share_admin;
mod sign_ins;
mod tenant_admin;
mod tenants;
mod transfers;
mod uploader;
mod user_settings;

use std::sync::Arc;

use http::Method;
use node_base::{Duration, ShareId};
use node_world::Task;
use serde_json::{Value, json};

use crate::client::request::Request;
use crate::client::{Client, Person, sign_in};
use crate::cluster::Cluster;
use crate::history::History;
use crate::options::{Directed, Options, Workload};
use json_client::JsonClient;
use replica::Replica;
use run_state::{Actor, GrantMethod, ShareKind, ShareSpec, SharedState};

/// How long clients keep retrying after they are asked to stop.
pub(crate) const GRACE_PERIOD: Duration = Duration::from_secs(90);
/// The quota of the share that fills up, in files of the largest size.
const QUOTA_FILES: u64 = 8;

pub(crate) struct RunningWorkloads {
    cluster: Cluster,
    shared: Arc<SharedState>,
    clients: Task<Clients>,
}

pub(crate) fn start(cluster: &Cluster, options: &Options) -> RunningWorkloads {
    let workload = options.workload.clone();
    let shared = Arc::new(SharedState::new(workload.pause_ms_max, workload.file_bytes_max));
    shared.upgrade().level = options.level;
    if options.starts_at_old_level() {
        drop(cluster.spawn(level::follow(cluster.clone(), Arc::clone(&shared))));
    }
    let clients = cluster.spawn(Box::pin(set_up(cluster.clone(), Arc::clone(&shared), workload)));
    RunningWorkloads { cluster: cluster.clone(), shared, clients }
}

impl RunningWorkloads {
    /// Waits for all clients. A call without a response by the deadline has an unknown outcome.
    pub(crate) async fn stop(self) -> History {
        self.shared.stop();
        self.shared.deadline.set(self.cluster.now() + GRACE_PERIOD);
        let clients = self.clients.await.expect("the clients' machine has no faults");
        let (people, shares) = (clients.people.clone(), clients.shares.clone());
        let admin = Some(clients.admin.clone());
        let replicas = Box::pin(clients.finish()).await;
        let (operations, accesses, errors) = self.shared.recorder.take();
        let upgrade = *self.shared.upgrade();
        let rest = std::mem::take(&mut *self.shared.observations());
        History { admin, people, shares, operations, replicas, accesses, errors, upgrade, ..rest }
    }
}

struct Clients {
    cluster: Cluster,
    shared: Arc<SharedState>,
    admin: Person,
    people: Vec<Person>,
    shares: Vec<ShareSpec>,
    workers: Vec<Task<()>>,
    feed_followers: Vec<Task<Replica>>,
}

async fn set_up(cluster: Cluster, shared: Arc<SharedState>, workload: Workload) -> Clients {
    let admin = Box::pin(sign_in(&cluster, node_assembly::FIRST_EMAIL)).await;
    let mut clients = Clients {
        cluster,
        shared,
        admin,
        people: Vec::new(),
        shares: Vec::new(),
        workers: Vec::new(),
        feed_followers: Vec::new(),
    };
    for n in 0..workload.users.max(2) {
        let person = Box::pin(sign_in(&clients.cluster, &format!("user{n}@example.com"))).await;
        clients.people.push(person);
    }
    for n in 0..workload.shares.max(1) {
        Box::pin(clients.create_share(&format!("open {n}"), ShareKind::Open, None)).await;
    }
    let methods = [GrantMethod::Member, GrantMethod::Entry, GrantMethod::Denial];
    for grant_by in methods.into_iter().take(workload.restricted_shares as usize) {
        Box::pin(clients.create_share(
            &format!("guarded {grant_by:?}"),
            ShareKind::Restricted,
            None,
        ))
        .await;
        if let Some(spec) = clients.shares.last_mut() {
            spec.grant_by = grant_by;
        }
    }
    if workload.conflict_clients > 0 {
        Box::pin(clients.create_share("loose 0", ShareKind::Unmodeled, None)).await;
        Box::pin(clients.create_share("loose 1", ShareKind::Unmodeled, None)).await;
    }
    if workload.quota_fillers > 0 {
        let quota = workload.file_bytes_max.saturating_mul(QUOTA_FILES).min(400_000);
        Box::pin(clients.create_share("tight", ShareKind::SmallQuota, Some(quota))).await;
    }
    clients.start_workloads(&workload);
    clients
}

impl Clients {
    /// The first user owns the share. Unless it is restricted, all others become members.
    async fn create_share(&mut self, name: &str, kind: ShareKind, quota: Option<u64>) {
        let owner = self.people[0].user;
        let body = json!({
            "name": name, "share_type": "project", "owner_id": owner.to_string(),
        });
        let first = self.people[0].clone();
        let shares = "/shares".to_owned();
        let created = Box::pin(self.send_json(&first, Method::POST, shares, &body)).await;
        let share = created.and_then(|created| created["id"].as_str()?.parse::<ShareId>().ok());
        let Some(share) = share else { return };
        let guest = (kind == ShareKind::Restricted).then(|| self.people[1].user);
        if kind != ShareKind::Restricted {
            for person in self.people.clone().iter().skip(1) {
                let user = person.user.to_string();
                let role = "contributor";
                let member = json!({"principal_type": "user", "principal_id": user, "role": role});
                let path = format!("/shares/{share}/members");
                Box::pin(self.send_json(&first, Method::POST, path, &member)).await;
            }
        }
        if let Some(quota) = quota {
            let limit = json!({"quota_bytes": quota});
            let path = format!("/shares/{share}");
            Box::pin(self.send_json(&self.admin, Method::PATCH, path, &limit)).await;
        }
        let grant_by = GrantMethod::default();
        self.shares.push(ShareSpec { share, kind, owner, guest, quota, grant_by });
    }

    async fn send_json(
        &self,
        person: &Person,
        method: Method,
        path: String,
        body: &Value,
    ) -> Option<Value> {
        let key = format!("setting-up-{}", self.shared.next_serial());
        let request = Request::json(method, path, body).with_key(key);
        let reply = Box::pin(self.client(person).send(&request)).await.reply?;
        serde_json::from_slice(&reply.body).ok()
    }

    fn client(&self, person: &Person) -> Client {
        let SharedState { recorder, deadline, .. } = &*self.shared;
        Client::new(&self.cluster, person, recorder, deadline)
    }

    fn actor(&self, person: usize) -> Actor {
        let client = self.client(&self.people[person % self.people.len()]);
        Actor { client, shared: Arc::clone(&self.shared) }
    }

    fn admin_client(&self) -> JsonClient {
        JsonClient::new(Actor {
            client: self.client(&self.admin),
            shared: Arc::clone(&self.shared),
        })
    }

    fn start_workloads(&mut self, workload: &Workload) {
        let open: Vec<ShareId> =
            self.shares_of(ShareKind::Open).iter().map(|spec| spec.share).collect();
        let cluster = self.cluster.clone();
        let mut workers = Vec::new();
        for n in 0..workload.uploaders as usize {
            workers.push(cluster.spawn(uploader::run(self.actor(n), open.clone())));
        }
        for n in 0..workload.movers as usize {
            workers.push(cluster.spawn(mover::run(self.actor(n + 1), open.clone())));
        }
        for n in 0..workload.deleters as usize {
            workers.push(cluster.spawn(deleter::run(self.actor(n + 2), open.clone())));
        }
        for spec in self.shares_of(ShareKind::SmallQuota) {
            for n in 0..workload.quota_fillers as usize {
                workers.push(cluster.spawn(quota_filler::run(self.actor(n), spec.clone())));
            }
        }
        let unmodeled: Vec<ShareId> =
            self.shares_of(ShareKind::Unmodeled).iter().map(|spec| spec.share).collect();
        for n in 0..workload.conflict_clients as usize {
            workers.push(cluster.spawn(conflicts::run(self.actor(n), unmodeled.clone())));
        }
        if workload.tenant_admins > 0 {
            workers.push(cluster.spawn(tenant_admin::run(self.admin_client())));
            workers.push(cluster.spawn(imports::run(self.admin_client())));
        }
        if workload.accounts {
            workers.push(cluster.spawn(accounts::run(self.admin_client())));
            workers.push(cluster.spawn(domains::run(self.admin_client())));
            workers.push(cluster.spawn(grants::run(self.admin_client())));
        }
        if workload.tenants {
            workers.push(cluster.spawn(tenants::run(self.admin_client())));
        }
        if workload.settings_clients > 0 {
            workers.push(
                cluster.spawn(user_settings::run(JsonClient::new(self.actor(0)), open.clone())),
            );
        }
        if workload.sign_in_clients > 0 {
            workers.push(cluster.spawn(sign_ins::run(JsonClient::new(self.actor(0)))));
        }
        workers.extend(self.start_features(workload));
        workers.extend(workload.directed.map(|kind| self.start_directed(kind)));
        workers.extend(workload.antivirus.then(|| self.start_antivirus()).into_iter().flatten());
        for (n, share) in unmodeled.into_iter().enumerate() {
            self.feed_followers.push(cluster.spawn(feed_follower::run(self.actor(n), share)));
        }
        for spec in self.shares_of(ShareKind::Restricted) {
            workers.push(cluster.spawn(permissions::owner(self.actor(0), spec.clone())));
            workers.push(cluster.spawn(permissions::guest(self.actor(1), spec.clone())));
            self.feed_followers.push(cluster.spawn(feed_follower::run(self.actor(1), spec.share)));
        }
        for n in 0..workload.feed_followers as usize {
            let Some(share) = open.get(n % open.len().max(1)) else { break };
            self.feed_followers.push(cluster.spawn(feed_follower::run(self.actor(n), *share)));
        }
        self.workers.extend(workers);
    }

    /// Starts the workloads that need none of the common shares.
    fn start_features(&self, workload: &Workload) -> Vec<Task<()>> {
        let (cluster, mut workers) = (&self.cluster, Vec::new());
        // The encryption workload must be the one that creates the first recovery key.
        if workload.backup_clients > 0 && !workload.encryption {
            let may_lose = self.cluster.may_lose_bytes();
            workers.push(cluster.spawn(manual_backups::run(self.actor(0), may_lose)));
        }
        if workload.backups {
            workers.push(cluster.spawn(backups::run(self.actor(0))));
        }
        if workload.layout {
            workers.push(cluster.spawn(layout::run(self.actor(0))));
        }
        if workload.jobs {
            workers.push(cluster.spawn(jobs::transfer(JsonClient::new(self.actor(1)))));
            workers.push(cluster.spawn(jobs::compete(self.actor(0))));
        }
        workers.extend(
            workload.encryption.then(|| cluster.spawn(encryption::run(self.admin_client()))),
        );
        if workload.links {
            let [owner, creator] = [1, 0].map(|person| JsonClient::new(self.actor(person)));
            workers.push(cluster.spawn(links::run(owner, creator)));
        }
        if workload.folder_tokens {
            let [owner, mover] = [1, 0].map(|person| JsonClient::new(self.actor(person)));
            workers.push(cluster.spawn(folder_tokens::run(owner, mover)));
        }
        if workload.holds {
            workers.push(
                cluster.spawn(holds::run(JsonClient::new(self.actor(1)), self.admin_client())),
            );
        }
        if workload.attributes {
            let owner = JsonClient::new(self.actor(1));
            workers.push(cluster.spawn(attributes::run(owner)));
        }
        if workload.saves {
            let [owner, member] = [0, 1].map(|person| JsonClient::new(self.actor(person)));
            workers.push(cluster.spawn(saves::run(owner, member)));
        }
        if workload.comments {
            let [owner, reader] = [1, 0].map(|person| JsonClient::new(self.actor(person)));
            workers.push(cluster.spawn(comments::run(owner, reader)));
        }
        if workload.recovery {
            let [owner, member] = [0, 1].map(|person| JsonClient::new(self.actor(person)));
            workers.push(cluster.spawn(recovery::run(owner, member)));
        }
        if workload.outsiders {
            workers.push(cluster.spawn(outsiders::run(JsonClient::new(self.actor(0)))));
        }
        if workload.share_admins > 0 {
            let guest = self.people[0].clone();
            workers.push(cluster.spawn(share_admin::run(JsonClient::new(self.actor(1)), guest)));
        }
        workers
    }

    fn start_directed(&self, kind: Directed) -> Task<()> {
        let [owner, reader] = [0, 1].map(|person| JsonClient::new(self.actor(person)));
        let team = directed::Team { admin: self.admin_client(), owner, reader };
        self.cluster.spawn(directed::run(team, kind))
    }

    fn start_antivirus(&self) -> [Task<()>; 2] {
        let user = antivirus::run(JsonClient::new(self.actor(1)), self.admin_client());
        [self.cluster.spawn(antivirus::operate(self.actor(0))), self.cluster.spawn(user)]
    }

    fn shares_of(&self, kind: ShareKind) -> Vec<ShareSpec> {
        self.shares.iter().filter(|spec| spec.kind == kind).cloned().collect()
    }

    async fn finish(self) -> Vec<Replica> {
        for worker in self.workers {
            worker.await.expect("the clients' machine has no faults");
        }
        let mut replicas = Vec::new();
        for follower in self.feed_followers {
            replicas.push(follower.await.expect("the clients' machine has no faults"));
        }
        replicas
    }
}
