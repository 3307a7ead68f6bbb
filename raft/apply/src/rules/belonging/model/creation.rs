//! Creates random chains of belongings in a partner's tenant and in its customer's.

use std::collections::{BTreeMap, BTreeSet};

use node_base::crypto::KeyFingerprint;
use node_base::{
    CredentialId, Duration, Role, ShareId, TenantId, Timestamp, UserId, feature, sha256,
};
use raft_meta::access::Viewer;
use raft_meta::query::{self, belonging};
use raft_schema::backup_target::StoredTarget;
use raft_schema::caller::{Scopes, UserCaller};
use raft_schema::command::account::{CreateLink, NewLink, RedeemLink};
use raft_schema::command::audit::ClientInfo;
use raft_schema::command::credential::{
    CreateApiKey, CreateAppPassword, CreateServiceAccount, NewCredential,
};
use raft_schema::command::people::{CreateAdministrator, CreateTenant, CreateUser, ResetPassword};
use raft_schema::command::{
    NewUser, ShareSettingsChange, backup, cluster, compliance, connector, cors, deletion,
    directory_sync, keys, link, mail, share, sharing, sign_in, vectorization, webhook,
};
use raft_schema::mail_server::{MailServer, SmtpAccount};
use raft_schema::secret::{KeySource, SealedSecret};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::backup::{BackupPolicy, VerificationMode};
use raft_schema::table::belonging::Belonging;
use raft_schema::table::cluster::ActiveLevels;
use raft_schema::table::compliance::{RetentionAction, RetentionTerms, RetentionTrigger};
use raft_schema::table::connector::{
    Connector, Direction, IdentityMatching, SmbSettings, SourceSettings, SyncRules,
};
use raft_schema::table::credential::{Credentials, ExternalIdentity};
use raft_schema::table::directory_sync::DirectorySettings;
use raft_schema::table::keys::WrappedRoot;
use raft_schema::table::link::{LinkKind, LinkSecrets};
use raft_schema::table::people::{AdminRole, Principal, ProvisioningSource};
use raft_schema::table::share::{ConflictStrategy, ShareKind};
use raft_schema::table::sign_in::TenantProvider;
use raft_schema::table::vectorization::{Provider, ProviderKind};
use raft_schema::table::webhook::{Webhook, WebhookKind};

use super::{
    Agent, DEPTH_MAX, ISSUER, Item, Model, PHC, Rule, State, kinds, rule, setup_digest, signed_in,
};
use crate::fixture::Fixture;

/// The keys and passwords that are created first, so that chains get long.
const CREDENTIALS: usize = 8;

impl Model {
    pub(super) fn new(seed: usize, level: u32) -> Self {
        let mut fixture = Fixture::new();
        table::put::<ActiveLevels>(&mut fixture.tables, &(), &level).unwrap();
        let (deciders, agents, items, departed, events) = Default::default();
        let mut model =
            Self { fixture, level, seed, draws: 0, deciders, agents, items, departed, events };
        model.add_administrators();
        let kinds = kinds();
        for _ in 0..CREDENTIALS {
            let (user, id) = (0.into(), 0.into());
            let kind = model.pick(vec![Belonging::Password(user), Belonging::Credential(user, id)]);
            model.add(kind.unwrap());
        }
        let pausing = kinds.iter().filter(|kind| rule(**kind) != Rule::Named);
        for kind in pausing.chain(&kinds) {
            model.add(*kind);
        }
        // Every webhook gets an event to deliver, and every connector becomes due.
        for tenant in Vec::from_iter(model.deciders.keys().copied()) {
            model.add_user(None, tenant, None);
        }
        model.fixture.pass(Duration::from_secs(3_600));
        model
    }

    fn add_administrators(&mut self) {
        let (fingerprint, wrapped) = (KeyFingerprint([1; 8]), WrappedRoot::Cluster(secret()));
        self.run(None, keys::SetRoot { fingerprint, wrapped, previous: None });
        let (home, tenant) = (self.fixture.tenant, self.add_tenant("customer"));
        self.add_decider(home);
        for role in [AdminRole::PartnerAdmin, AdminRole::TenantAdmin, AdminRole::SuperAdmin] {
            let user = self.add_user(None, home, Some(role));
            self.agents.push(Agent {
                caller: signed_in(home, user),
                chain: [user].into(),
                depth: 0,
            });
        }
        let (partner, phc) = (self.agents[0].clone(), Some(PHC.to_owned()));
        let (email, display_name) = ("first@example.org".to_owned(), "First".to_owned());
        let create = CreateAdministrator { tenant, email, display_name, phc };
        let user = self.run(Some(&partner.caller), create);
        self.add_decider(tenant);
        let holder = self.with_password(tenant, user);
        self.record(&partner, tenant, Belonging::Password(user), Some(holder));
    }

    fn name(&self) -> String {
        format!("name{}", self.fixture.index)
    }

    fn add_tenant(&mut self, name: &str) -> TenantId {
        let (partner, name) = (self.fixture.partner, name.to_owned());
        self.run(None, CreateTenant { partner, display_name: name.clone(), name })
    }

    fn add_decider(&mut self, tenant: TenantId) {
        let user = self.add_user(None, tenant, Some(AdminRole::SuperAdmin));
        self.deciders.insert(tenant, signed_in(tenant, user));
    }

    pub(super) fn add_user(
        &mut self,
        by: Option<&UserCaller>,
        tenant: TenantId,
        admin_role: Option<AdminRole>,
    ) -> UserId {
        let email = format!("{}@example.org", self.name());
        let user = NewUser {
            tenant,
            subject: Some((ISSUER.to_owned(), email.clone())),
            email,
            name: self.name(),
            display_name: self.name(),
            admin_role,
            source: ProvisioningSource::Admin,
            is_service_account: false,
            password: None,
        };
        self.run(by, CreateUser { user })
    }

    /// Returns a new share of a colleague's, which `member` manages.
    fn add_share(&mut self, member: &UserCaller) -> ShareId {
        let owner = self.deciders[&member.tenant].clone();
        let create = share::Create {
            name: self.name(),
            description: String::new(),
            kind: ShareKind::Project,
            owner: Principal::User(owner.user),
            is_public: false,
            quota_bytes: None,
            settings: ShareSettingsChange::default(),
        };
        let (share, principal) = (self.run(Some(&owner), create), Principal::User(member.user));
        if member.user != owner.user {
            let add = share::AddMember { share, principal, role: Role::Admin, expires_at: None };
            self.run(Some(&owner), add);
        }
        share
    }

    pub(super) fn with_password(&self, tenant: TenantId, user: UserId) -> UserCaller {
        let epoch = query::identity::password_epoch(&self.fixture.tables, tenant, user).unwrap();
        UserCaller { password_epoch: Some(epoch), ..signed_in(tenant, user) }
    }

    fn may_create(&self, Agent { caller, depth, .. }: &Agent, kind: Belonging) -> bool {
        let role = self.user(caller.tenant, caller.user).admin_role;
        match kind {
            Belonging::MailServer => {
                role == Some(AdminRole::SuperAdmin) && self.level >= feature::MAIL_SERVER
            }
            Belonging::JoinToken(_) | Belonging::BackupSchedule | Belonging::TenantDeletion => {
                role == Some(AdminRole::SuperAdmin)
            }
            // A link that a user creates with their own sign-in is not a belonging.
            Belonging::Link(_) => *depth > 0,
            // Disabling one provider turns off the tenant's semantic search as a whole.
            Belonging::EmbeddingProvider(_) => !self.items.iter().any(|it| {
                it.tenant == caller.tenant
                    && matches!(it.belonging, Belonging::EmbeddingProvider(_))
            }),
            _ => true,
        }
    }

    /// Has a random agent create a belonging of this kind.
    fn add(&mut self, kind: Belonging) {
        let mut agents = self.agents.clone();
        agents.retain(|agent| self.may_create(agent, kind));
        // The newest agent is the most likely to have a long chain.
        let agent = if self.below(4) == 0 { agents.pop() } else { self.pick(agents) };
        if let Some(agent) = agent {
            self.create(&agent, kind);
        }
    }

    pub(super) fn create(&mut self, agent: &Agent, kind: Belonging) {
        let (by, tenant, name) = (Some(&agent.caller), agent.caller.tenant, self.name());
        let belonging = match kind {
            Belonging::Password(_) => return self.create_password(agent),
            Belonging::Credential(..) => return self.create_credential(agent),
            Belonging::SetupLink(_) => return self.create_setup_link(agent),
            Belonging::Invitation(..) => return self.create_invitation(agent),
            Belonging::Link(_) => return self.create_link(agent),
            Belonging::TenantDeletion => return self.request_deletion(agent),
            Belonging::Device(_) => {
                let holder = signed_in(tenant, agent.caller.user);
                return self.record(agent, tenant, kind, Some(holder));
            }
            Belonging::Account(_) => {
                Belonging::Account(self.add_user(by, tenant, Some(AdminRole::TenantAdmin)))
            }
            Belonging::ServiceAccount(_) => {
                let create = CreateServiceAccount { name, scopes: Scopes::DEFAULT, external: None };
                Belonging::ServiceAccount(self.run(by, create))
            }
            Belonging::JoinToken(_) => {
                let secret = sha256(name.as_bytes());
                self.run(by, cluster::AddJoinToken { secret, seconds: 86_400, uses: 1 });
                Belonging::JoinToken(secret)
            }
            Belonging::Webhook(_) => {
                let kind = self.pick(vec![WebhookKind::Webhook, WebhookKind::Https]).unwrap();
                Belonging::Webhook(self.run(by, new_webhook(name, kind)))
            }
            Belonging::Connector(_) => {
                let share = self.add_share(&agent.caller);
                Belonging::Connector(self.run(by, new_connector(name, share)))
            }
            Belonging::EmbeddingProvider(_) => {
                Belonging::EmbeddingProvider(self.run(by, embedding_provider(name)))
            }
            Belonging::RetentionPolicy(_) => {
                let share = self.add_share(&agent.caller);
                Belonging::RetentionPolicy(self.run(by, retention_policy(name, share)))
            }
            Belonging::Guest(_) => Belonging::Guest(self.share_with_guest(&agent.caller, &name)),
            Belonging::GuestAccess(_) => {
                self.share_with_guest(&self.deciders[&tenant].clone(), &name);
                Belonging::GuestAccess(self.share_with_guest(&agent.caller, &name))
            }
            Belonging::IdentityProvider => {
                self.run(by, identity_provider(tenant));
                kind
            }
            Belonging::DirectorySync => {
                self.run(by, directory());
                kind
            }
            Belonging::MailServer => {
                self.run(by, mail_server());
                kind
            }
            Belonging::BackupSchedule => {
                self.run(by, backup_schedule());
                kind
            }
            Belonging::CorsOrigins => {
                self.run(by, cors::SetCorsOrigins { origins: vec![ISSUER.to_owned()] });
                kind
            }
        };
        self.record(agent, tenant, belonging, None);
    }

    fn record(
        &mut self,
        agent: &Agent,
        tenant: TenantId,
        belonging: Belonging,
        holder: Option<UserCaller>,
    ) {
        let (sources, depth) = (agent.chain.clone(), agent.depth + 1);
        if let (Belonging::Password(user) | Belonging::Credential(user, _), Some(caller)) =
            (belonging, holder.clone())
            && depth < DEPTH_MAX
        {
            // Level 4 follows a chain through keys only.
            let inherits = self.level >= feature::PAUSED_BELONGINGS
                || self.user(tenant, user).is_service_account;
            let chain = sources.iter().copied().filter(|_| inherits).chain([user]).collect();
            self.agents.push(Agent { caller, chain, depth });
        }
        let item = Item { tenant, belonging, sources, holder, depth, state: State::Live };
        if self.level >= feature::PAUSED_BELONGINGS && rule(belonging) != Rule::Own {
            self.check_previews(&item);
        }
        self.items.push(item);
    }

    /// The off-boarding of each source must name the belonging, unless it is that user's own.
    fn check_previews(&self, item: &Item) {
        let Fixture { tables, now, .. } = &self.fixture;
        let holder = item.holder.as_ref().map(|holder| holder.user);
        for source in item.sources.iter().filter(|source| Some(**source) != holder) {
            let agent = self.agents.iter().find(|agent| agent.caller.user == *source).unwrap();
            let viewer = Viewer::of(tables, *now, &self.deciders[&agent.caller.tenant]).unwrap();
            let views = belonging::of_sponsor(tables, &viewer, *source).unwrap();
            let is_named = views.iter().any(|view| match (view.belonging, item.belonging) {
                (Belonging::GuestAccess(named), Belonging::Guest(guest)) => named == guest,
                (named, created) => named == created,
            });
            assert!(is_named, "seed {}: the preview of {source} lacks {item:?}", self.seed);
        }
    }

    fn create_password(&mut self, agent: &Agent) {
        let UserCaller { tenant, user: own, .. } = agent.caller;
        let role = self.user(tenant, own).admin_role.max(Some(AdminRole::TenantAdmin));
        let user = self.add_user(None, tenant, role);
        self.run(Some(&agent.caller), ResetPassword { user, phc: PHC.to_owned() });
        self.record(
            agent,
            tenant,
            Belonging::Password(user),
            Some(self.with_password(tenant, user)),
        );
    }

    /// Creates an app password, a key or an external identity.
    fn create_credential(&mut self, agent: &Agent) {
        let (by, tenant, name) = (Some(&agent.caller), agent.caller.tenant, self.name());
        let is_app_password = agent.caller.password_epoch.is_some() && self.below(2) == 0;
        let scopes = if is_app_password { "*" } else { "files:write tenant:admin" };
        let (scopes, digest) = (Scopes::parse(scopes).unwrap(), sha256(name.as_bytes()));
        let new =
            NewCredential { name: name.clone(), digest, scopes: Some(scopes), expires_at: None };
        let (account, id): (UserId, CredentialId) = if is_app_password {
            (agent.caller.user, self.run(by, CreateAppPassword { new }))
        } else if self.below(4) == 0 {
            let external = Some(ExternalIdentity { issuer: ISSUER.into(), subject: name.clone() });
            let account = self.run(by, CreateServiceAccount { name, scopes, external });
            let keys = table::some::<Credentials>(&self.fixture.tables, &(tenant, account), 1);
            (account, keys.unwrap()[0].2)
        } else {
            let account = self.run(by, CreateServiceAccount { name, scopes, external: None });
            (account, self.run(by, CreateApiKey { account, new }))
        };
        let service_account = Some(id.to_string());
        let holder = UserCaller { service_account, ..UserCaller::new(tenant, account, scopes) };
        self.record(agent, tenant, Belonging::Credential(account, id), Some(holder));
    }

    /// Passes on two links. The password that is chosen through the second has no source.
    fn create_setup_link(&mut self, agent: &Agent) {
        let tenant = agent.caller.tenant;
        let [waiting, user] = [(); 2].map(|()| {
            let user = self.add_user(None, tenant, None);
            let link = NewLink::PassOn { digest: setup_digest(user) };
            self.run(Some(&agent.caller), CreateLink { user, link });
            user
        });
        self.record(agent, tenant, Belonging::SetupLink(waiting), None);
        let (account, digest, client) = ((tenant, user), setup_digest(user), ClientInfo::default());
        self.run(None, RedeemLink { account, digest, phc: PHC.to_owned(), factor: None, client });
        self.items.push(Item {
            tenant,
            belonging: Belonging::Password(user),
            sources: BTreeSet::new(),
            holder: Some(self.with_password(tenant, user)),
            depth: 0,
            state: State::Live,
        });
    }

    fn create_invitation(&mut self, agent: &Agent) {
        let (tenant, share) = (agent.caller.tenant, self.add_share(&agent.caller));
        let user = self.add_user(None, tenant, None);
        let email = self.user(tenant, user).email;
        let invite = share::Invite { share, email, role: Role::Reader, message: None, days: 7 };
        let id = self.run(Some(&agent.caller), invite).invitation;
        self.record(agent, tenant, Belonging::Invitation(share, id), Some(signed_in(tenant, user)));
    }

    fn create_link(&mut self, agent: &Agent) {
        let share = self.add_share(&agent.caller);
        let [token, short_code] = ["token", "code"].map(|it| format!("{it}{}", self.name()));
        let secrets = LinkSecrets { token, short_code, signing_key: [1; 32] };
        let (root, kind) = (Target::Share(share), LinkKind::Download);
        let create = link::Create { root, share, kind, secrets, settings: Box::default() };
        let id = self.run(Some(&agent.caller), create);
        self.record(agent, agent.caller.tenant, Belonging::Link(id), Some(agent.caller.clone()));
    }

    fn request_deletion(&mut self, agent: &Agent) {
        let name = self.name();
        let tenant = self.add_tenant(&name);
        self.run(Some(&agent.caller), deletion::Request { tenant, name, grace_days: 30 });
        self.record(agent, agent.caller.tenant, Belonging::TenantDeletion, None);
    }

    fn share_with_guest(&mut self, by: &UserCaller, name: &str) -> UserId {
        let (target, email) = (Target::Share(self.add_share(by)), format!("{name}@example.net"));
        let (recipients, role) = (vec![sharing::Recipient::Address(email.clone())], Role::Reader);
        let grant =
            sharing::ShareWith { target, recipients, role, message: None, expires_at: None };
        self.run(Some(by), grant);
        query::people::user_by_email(&self.fixture.tables, by.tenant, &email).unwrap().unwrap().0
    }
}

fn secret() -> SealedSecret {
    SealedSecret { key_source: KeySource::Cluster, nonce: [0; 12], ciphertext: vec![1] }
}

pub(crate) fn directory() -> directory_sync::Configure {
    let [url, bind_dn, base_dn] = ["ldaps://dc.test", "cn=sync", "dc=test"].map(String::from);
    let settings =
        DirectorySettings { url, bind_dn, base_dn, interval_minutes: 60, ..Default::default() };
    directory_sync::Configure { settings: Box::new(settings), password: Some(secret()) }
}

pub(crate) fn new_webhook(name: String, kind: WebhookKind) -> webhook::Create {
    let row = Box::new(Webhook {
        name,
        kind,
        url: "https://example.org/hook".to_owned(),
        secret: None,
        ca_certificate: None,
        events: vec!["user.*".to_owned()],
        is_enabled: true,
        created_at: Timestamp::default(),
        updated_at: Timestamp::default(),
    });
    webhook::Create { row }
}

pub(crate) fn new_connector(name: String, target: ShareId) -> connector::Create {
    let [host, share, username] = ["files", "data", "sync"].map(String::from);
    let row = Box::new(Connector {
        name,
        description: String::new(),
        source: SourceSettings::Smb(SmbSettings { host, share, username, ..Default::default() }),
        base_path: String::new(),
        secret: secret(),
        share: target,
        target_path: String::new(),
        rules: SyncRules {
            direction: Direction::Both,
            conflicts: ConflictStrategy::KeepBoth,
            extensions: Vec::new(),
            excluded: Vec::new(),
            hidden_files: false,
            system_files: false,
            permissions: false,
            versions: false,
            identity_matching: IdentityMatching::Email,
        },
        interval_minutes: 15,
        watches_changes: false,
        created_at: Timestamp::default(),
        updated_at: Timestamp::default(),
    });
    connector::Create { row }
}

fn embedding_provider(name: String) -> vectorization::CreateProvider {
    let row = Box::new(Provider {
        name,
        kind: ProviderKind::OpenAiCompatible,
        endpoint: Some("https://example.org/v1".to_owned()),
        region: None,
        api_key: None,
        model: "model".to_owned(),
        dimension: 4,
        max_tokens_per_request: None,
        is_default: true,
        created_at: Timestamp::default(),
        updated_at: Timestamp::default(),
    });
    vectorization::CreateProvider { row }
}

fn retention_policy(name: String, share: ShareId) -> compliance::PutPolicy {
    let terms = RetentionTerms {
        scope: vec![table::compliance::Subject::Share(share)],
        trigger: RetentionTrigger::Creation,
        minimum_days: 0,
        retention_days: Some(30),
        action: RetentionAction::Delete,
    };
    compliance::PutPolicy { replaces: None, name, description: String::new(), terms }
}

fn identity_provider(tenant: TenantId) -> sign_in::SetProvider {
    let provider = TenantProvider {
        issuer: "https://sso.example.org".to_owned(),
        client_id: "app".to_owned(),
        client_secret: None,
        audience: None,
        scope: None,
        bearer_token: "id_token".to_owned(),
        assume_email_verified: false,
        sync_groups: "off".to_owned(),
        claims: BTreeMap::new(),
        required_claims: BTreeMap::new(),
        authorization_params: BTreeMap::new(),
        desktop_callback_port: None,
    };
    sign_in::SetProvider { tenant, provider: Some(Box::new(provider)) }
}

fn mail_server() -> mail::SetServer {
    let account = SmtpAccount { host: "smtp.example.com".to_owned(), ..SmtpAccount::default() };
    let from = "drive@example.com".to_owned();
    let server = Box::new(MailServer { account, from, ..MailServer::default() });
    mail::SetServer { server }
}

fn backup_schedule() -> backup::SetSchedule {
    let policy = BackupPolicy {
        interval_minutes: 24 * 60,
        minute_of_day: 0,
        keep_last: 1,
        keep_daily: 0,
        keep_weekly: 0,
        keep_monthly: 0,
        bytes_per_second_max: None,
        verification: VerificationMode::Rolling,
    };
    backup::SetSchedule {
        target: StoredTarget { location: "/backups".to_owned(), s3: None },
        policy,
    }
}
