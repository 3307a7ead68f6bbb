//! What people do with the cluster, all at once: each kind of client is a file.
//!
//! | who | what |
//! |---|---|
//! | [`uploader`] | brings files in every way there is, duplicates on purpose, and overwrites |
//! | [`mover`] | makes, renames and moves |
//! | [`deleter`] | trash, restore, purge; old versions back or gone |
//! | [`syncer`] | follows the change feed and keeps a [`replica`] |
//! | [`permitter`] | lets somebody into a share and out again, who tries to look and to change it |
//! | [`mingler`] | sends what others changed meanwhile, settles conflicts, moves between shares |
//! | [`filler`] | fills a share to its quota, and makes room |
//! | [`host`] | batches, rules, permissions, invitations, hand-overs, shares' ends |
//! | [`jobs`] | copies and moves a folder as a job; takes jobs over and uses stale leases |
//! | [`links`] | races for the last downloads of a link; asks for what its creator may not share |
//! | [`folder_tokens`] | uses a token for one folder, while items move in and out of it |
//! | [`holds`] | tries every way to destroy files that are under a legal hold |
//! | [`saves`] | saves a restricted document over WebDAV; writes to a locked file |
//! | [`attributes`] | writes versions with attributes, tags, copies and purges |
//! | [`comments`] | two users comment, edit and delete, until one loses access |
//! | [`recovery`] | a member, a guest and a token remove what they can; the owner restores |
//! | [`outsiders`] | a guest and a link come and go, and ask for the past of changing items |
//! | [`visitor`] | devices, favorites, and every list of one's own |
//! | [`signer`] | signs in with passwords and codes, renews tokens and gives them back |
//! | [`saver`] | makes backups, restores them elsewhere, and has them checked |
//! | [`backups`] | backs up to a faulty target, and restores what is complete or verified |
//! | [`accounts`] | races for account links and one-time codes; directory sync; revocation |
//! | [`grants`] | shares a folder with a guest and until a date; both try to reach more |
//! | [`domains`] | tries to give one mail domain to two tenants |
//! | [`tenants`] | fills a tenant and deletes it while its user writes |
//! | [`transfers`] | exports a tenant, deletes it and imports it again; runs with [`tenants`] |
//! | [`encryption`] | turns encryption on, rotates keys, hides the key file |
//! | [`layout`] | drains a drive; stages and applies layout changes |
//! | [`steward`] | makes and changes users, groups, quotas, tenants, and looks |
//!
//! To add one: a file here with a `run`, a number of them in [`Workload`], and a line in [`Crew`].

mod accounts;
mod attributes;
mod backups;
mod comments;
mod deleter;
mod desk;
mod domains;
mod encryption;
mod filler;
mod folder_tokens;
mod grants;
pub(crate) mod ground;
mod holds;
mod host;
mod jobs;
mod layout;
mod level;
mod links;
mod mingler;
mod mover;
mod outsiders;
mod permitter;
mod recovery;
pub(crate) mod replica;
mod sample;
mod saver;
mod saves;
mod signer;
mod steward;
mod syncer;
mod tenants;
mod transfers;
mod uploader;
mod visitor;

use std::sync::Arc;

use http::Method;
use node_base::{Duration, ShareId};
use node_world::Task;
use serde_json::{Value, json};

use crate::client::request::Request;
use crate::client::{Client, Person, sign_in};
use crate::cluster::Cluster;
use crate::history::History;
use crate::options::{Options, Workload};
use desk::Desk;
use ground::{Actor, Door, Ground, Kind, Site};
use replica::Replica;

/// After the end of a run, clients have this long for what they have begun.
pub(crate) const PATIENCE: Duration = Duration::from_secs(90);
/// What the share that gets full may hold, in files of the largest size.
const TIGHT_FILES: u64 = 8;

/// The clients of a run, at work.
pub(crate) struct Running {
    cluster: Cluster,
    ground: Arc<Ground>,
    crew: Task<Crew>,
}

/// Has people made and shares set up, and sets everybody to work.
pub(crate) fn start(cluster: &Cluster, options: &Options) -> Running {
    let workload = options.workload.clone();
    let ground = Arc::new(Ground::new(workload.pause_ms_max, workload.file_bytes_max));
    ground.upgrade().level = options.level;
    if options.starts_at_old_level() {
        drop(cluster.spawn(level::follow(cluster.clone(), Arc::clone(&ground))));
    }
    let crew = cluster.spawn(Box::pin(set_up(cluster.clone(), Arc::clone(&ground), workload)));
    Running { cluster: cluster.clone(), ground, crew }
}

impl Running {
    /// Has everybody come to an end, and answers what they did and saw. What is not answered by
    /// then stays unknown.
    pub(crate) async fn stop(self) -> History {
        self.ground.stop();
        self.ground.patience.until(self.cluster.now() + PATIENCE);
        let crew = self.crew.await.expect("the machine of the clients does not break");
        let (people, sites) = (crew.people.clone(), crew.sites.clone());
        let admin = Some(crew.admin.clone());
        let replicas = Box::pin(crew.finish()).await;
        let (operations, settings, garbled) = self.ground.recorder.take();
        let (jobs, links) = (self.ground.take_job_events(), self.ground.take_link_events());
        let (held, saves) = (self.ground.take_held(), self.ground.take_saves());
        History {
            admin,
            people,
            sites,
            operations,
            replicas,
            settings,
            garbled,
            jobs,
            links,
            token_rounds: self.ground.take_token_rounds(),
            held,
            saves,
            accounts: self.ground.take_accounts(),
            comments: self.ground.take_comments(),
            recoveries: self.ground.take_recoveries(),
            visits: self.ground.take_visits(),
            upgrade: *self.ground.upgrade(),
        }
    }
}

/// Who is there.
struct Crew {
    cluster: Cluster,
    ground: Arc<Ground>,
    /// Who made the tenant, and may do everything in it.
    admin: Person,
    people: Vec<Person>,
    sites: Vec<Site>,
    workers: Vec<Task<()>>,
    syncers: Vec<Task<Replica>>,
}

async fn set_up(cluster: Cluster, ground: Arc<Ground>, workload: Workload) -> Crew {
    let admin = Box::pin(sign_in(&cluster, node_assembly::FIRST_EMAIL)).await;
    let mut crew = Crew {
        cluster,
        ground,
        admin,
        people: Vec::new(),
        sites: Vec::new(),
        workers: Vec::new(),
        syncers: Vec::new(),
    };
    for n in 0..workload.users.max(2) {
        let person = Box::pin(sign_in(&crew.cluster, &format!("user{n}@example.com"))).await;
        crew.people.push(person);
    }
    for n in 0..workload.shares.max(1) {
        Box::pin(crew.share(&format!("open {n}"), Kind::Open, None)).await;
    }
    let doors = [Door::Member, Door::Entry, Door::Denial];
    for door in doors.into_iter().take(workload.permitters as usize) {
        Box::pin(crew.share(&format!("guarded {door:?}"), Kind::Guarded, None)).await;
        if let Some(site) = crew.sites.last_mut() {
            site.door = door;
        }
    }
    if workload.minglers > 0 {
        Box::pin(crew.share("loose 0", Kind::Loose, None)).await;
        Box::pin(crew.share("loose 1", Kind::Loose, None)).await;
    }
    if workload.fillers > 0 {
        let quota = workload.file_bytes_max.saturating_mul(TIGHT_FILES).min(400_000);
        Box::pin(crew.share("tight", Kind::Tight, Some(quota))).await;
    }
    crew.set_to_work(&workload);
    crew
}

impl Crew {
    /// Makes a share of the first person's, and all others members where they are to be.
    async fn share(&mut self, name: &str, kind: Kind, quota: Option<u64>) {
        let owner = self.people[0].user;
        let body = json!({
            "name": name, "share_type": "project", "owner_id": owner.to_string(),
        });
        let first = self.people[0].clone();
        let shares = "/shares".to_owned();
        let made = Box::pin(self.insist(&first, Method::POST, shares, &body)).await;
        let share = made.and_then(|made| made["id"].as_str()?.parse::<ShareId>().ok());
        let Some(share) = share else { return };
        let guest = (kind == Kind::Guarded).then(|| self.people[1].user);
        if kind != Kind::Guarded {
            for person in self.people.clone().iter().skip(1) {
                let user = person.user.to_string();
                let role = "contributor";
                let member = json!({"principal_type": "user", "principal_id": user, "role": role});
                let path = format!("/shares/{share}/members");
                Box::pin(self.insist(&first, Method::POST, path, &member)).await;
            }
        }
        if let Some(quota) = quota {
            let limit = json!({"quota_bytes": quota});
            let path = format!("/shares/{share}");
            Box::pin(self.insist(&self.admin, Method::PATCH, path, &limit)).await;
        }
        let door = Door::default();
        self.sites.push(Site { share, kind, owner, guest, quota, door });
    }

    /// Has somebody's wish done, however long it takes.
    async fn insist(
        &self,
        person: &Person,
        method: Method,
        path: String,
        body: &Value,
    ) -> Option<Value> {
        let key = format!("setting-up-{}", self.ground.fresh());
        let request = Request::json(method, path, body).with_key(key);
        let reply = Box::pin(self.client(person).send(&request)).await.reply?;
        serde_json::from_slice(&reply.body).ok()
    }

    fn client(&self, person: &Person) -> Client {
        let Ground { recorder, patience, .. } = &*self.ground;
        Client::new(&self.cluster, person, recorder, patience)
    }

    fn actor(&self, person: usize) -> Actor {
        let client = self.client(&self.people[person % self.people.len()]);
        Actor { client, ground: Arc::clone(&self.ground) }
    }

    fn admin_desk(&self) -> Desk {
        Desk::new(Actor { client: self.client(&self.admin), ground: Arc::clone(&self.ground) })
    }

    /// Starts a workload once the cluster has the feature level that it needs.
    fn spawn_at(&self, needed: u32, work: impl Future<Output = ()> + Send + 'static) -> Task<()> {
        let (cluster, ground, work) =
            (self.cluster.clone(), Arc::clone(&self.ground), Box::pin(work));
        self.cluster.spawn(async move {
            if level::wait_for(&cluster, &ground, needed).await {
                work.await;
            }
        })
    }

    fn set_to_work(&mut self, workload: &Workload) {
        let open: Vec<ShareId> = self.of(Kind::Open).iter().map(|site| site.share).collect();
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
        for site in self.of(Kind::Tight) {
            for n in 0..workload.fillers as usize {
                workers.push(cluster.spawn(filler::run(self.actor(n), site.clone())));
            }
        }
        let loose: Vec<ShareId> = self.of(Kind::Loose).iter().map(|site| site.share).collect();
        for n in 0..workload.minglers as usize {
            workers.push(cluster.spawn(mingler::run(self.actor(n), loose.clone())));
        }
        if workload.stewards > 0 {
            workers.push(cluster.spawn(steward::run(self.admin_desk())));
        }
        if workload.accounts {
            workers.push(self.spawn_at(level::ACCOUNTS, accounts::run(self.admin_desk())));
            workers.push(self.spawn_at(level::ACCOUNTS, domains::run(self.admin_desk())));
            workers.push(self.spawn_at(level::GRANTS, grants::run(self.admin_desk())));
        }
        if workload.tenants {
            workers.push(self.spawn_at(level::TENANT_DELETION, tenants::run(self.admin_desk())));
        }
        if workload.visitors > 0 {
            workers.push(cluster.spawn(visitor::run(Desk::new(self.actor(0)), open.clone())));
        }
        if workload.signers > 0 {
            workers.push(cluster.spawn(signer::run(Desk::new(self.actor(0)))));
        }
        // It writes the unencrypted format, which an encrypted cluster does not use.
        workers.extend(self.start_features(workload));
        for (n, share) in loose.into_iter().enumerate() {
            self.syncers.push(cluster.spawn(syncer::run(self.actor(n), share)));
        }
        for site in self.of(Kind::Guarded) {
            workers.push(cluster.spawn(permitter::owner(self.actor(0), site.clone())));
            workers.push(cluster.spawn(permitter::guest(self.actor(1), site.clone())));
            self.syncers.push(cluster.spawn(syncer::run(self.actor(1), site.share)));
        }
        for n in 0..workload.syncers as usize {
            let Some(share) = open.get(n % open.len().max(1)) else { break };
            self.syncers.push(cluster.spawn(syncer::run(self.actor(n), *share)));
        }
        self.workers.extend(workers);
    }

    /// Starts the workloads that need none of the common shares.
    fn start_features(&self, workload: &Workload) -> Vec<Task<()>> {
        let (cluster, mut workers) = (&self.cluster, Vec::new());
        if workload.savers > 0 && !workload.encryption {
            let may_lose = self.cluster.may_lose_bytes();
            workers.push(cluster.spawn(saver::run(self.actor(0), may_lose)));
        }
        if workload.backups {
            workers.push(cluster.spawn(backups::run(self.actor(0))));
        }
        if workload.layout {
            workers.push(self.spawn_at(level::LAYOUT, layout::run(self.actor(0))));
        }
        if workload.jobs {
            workers.push(cluster.spawn(jobs::transfer(Desk::new(self.actor(1)))));
            workers.push(cluster.spawn(jobs::compete(self.actor(0))));
        }
        workers
            .extend(workload.encryption.then(|| cluster.spawn(encryption::run(self.admin_desk()))));
        if workload.links {
            let [owner, creator] = [1, 0].map(|person| Desk::new(self.actor(person)));
            workers.push(self.spawn_at(level::LINKS, links::run(owner, creator)));
        }
        if workload.folder_tokens {
            let [owner, mover] = [1, 0].map(|person| Desk::new(self.actor(person)));
            workers.push(self.spawn_at(level::FOLDER_TOKENS, folder_tokens::run(owner, mover)));
        }
        if workload.holds {
            workers.push(
                self.spawn_at(
                    level::HOLDS,
                    holds::run(Desk::new(self.actor(1)), self.admin_desk()),
                ),
            );
        }
        if workload.attributes {
            let owner = Desk::new(self.actor(1));
            workers.push(self.spawn_at(level::ATTRIBUTES, attributes::run(owner)));
        }
        if workload.saves {
            let [owner, member] = [0, 1].map(|person| Desk::new(self.actor(person)));
            workers.push(self.spawn_at(level::SAVES, saves::run(owner, member)));
        }
        if workload.comments {
            let [owner, reader] = [1, 0].map(|person| Desk::new(self.actor(person)));
            workers.push(self.spawn_at(level::COMMENTS, comments::run(owner, reader)));
        }
        if workload.recovery {
            let [owner, member] = [0, 1].map(|person| Desk::new(self.actor(person)));
            workers.push(self.spawn_at(level::RECOVERY, recovery::run(owner, member)));
        }
        if workload.outsiders {
            workers.push(self.spawn_at(level::HISTORY, outsiders::run(Desk::new(self.actor(0)))));
        }
        if workload.hosts > 0 {
            let guest = self.people[0].clone();
            workers.push(cluster.spawn(host::run(Desk::new(self.actor(1)), guest)));
        }
        workers
    }

    fn of(&self, kind: Kind) -> Vec<Site> {
        self.sites.iter().filter(|site| site.kind == kind).cloned().collect()
    }

    async fn finish(self) -> Vec<Replica> {
        for worker in self.workers {
            worker.await.expect("the machine of the clients does not break");
        }
        let mut replicas = Vec::new();
        for syncer in self.syncers {
            replicas.push(syncer.await.expect("the machine of the clients does not break"));
        }
        replicas
    }
}
