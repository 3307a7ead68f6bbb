//! Tests of the rules for links.

mod drop_zone;
mod enclosed;
mod own_files;
mod used_up;

use node_base::{Duration, FolderId, LinkId, Role, UserId, VersionId, sha256};
use proptest::prelude::{any, prop_assert, prop_assert_eq, proptest};
use raft_meta::query::link::{self as query, LinkState};
use raft_meta::query::link_input::normalize_email;
use raft_schema::caller::Caller;
use raft_schema::command::item::CommitFile;
use raft_schema::command::link::{
    Count, Create, DownloadCharge, IssueCode, Log, RecordAttempt, RedeemCode, Refund, Revoke,
    SessionId, Sweep, UpdateTenantPolicy, VisitOutcome,
};
use raft_schema::command::mail::SetSender;
use raft_schema::command::{
    FileDestination, ItemCommand, NewFile, TenantSettingsChange, TypedCommand,
};
use raft_schema::outcome::{CommandOutput, Outcome, Refusal, ResourceKind};
use raft_schema::table::acl::Target;
use raft_schema::table::item::ItemId;
use raft_schema::table::link::{
    Access, Action, Attempts, LinkChange, LinkKind, LinkRefusal, LinkSecrets, days,
};
use raft_schema::{Actor, LinkVisitor};

use crate::fixture::Fixture;
use crate::fixture::follower::Tree;

const SIZE: u64 = 100;
const LIMIT_REACHED: Outcome = Err(Refusal::Link(LinkRefusal::LimitReached));

/// A link of Ann's to a folder.
struct Scene {
    tree: Tree,
    folder: FolderId,
    link: LinkId,
}

fn create(
    fixture: &mut Fixture,
    user: UserId,
    root: Target,
    kind: LinkKind,
    settings: LinkChange,
) -> Outcome {
    let [token, short_code] = ["token", "code"].map(|key| format!("{key}{}", fixture.index));
    let secrets = LinkSecrets { token, short_code, signing_key: [1; 32] };
    let create = Create { root, share: fixture.share, kind, secrets, settings: Box::new(settings) };
    fixture.run(user, create.into_command())
}

impl Scene {
    fn new(kind: LinkKind, settings: LinkChange) -> Self {
        let mut tree = Tree::new();
        tree.fixture.run_node(SetSender { is_configured: true }.into_command()).unwrap();
        let folder = tree.folder(None, "shared");
        let (ann, root) = (tree.fixture.ann, Target::Item(ItemId::Folder(folder)));
        let Ok(CommandOutput::Link(link)) = create(&mut tree.fixture, ann, root, kind, settings)
        else {
            panic!("the owner may share")
        };
        Self { tree, folder, link }
    }

    fn limited_to(downloads: u64) -> Self {
        let max_downloads = Some(Some(downloads));
        Self::new(LinkKind::Download, LinkChange { max_downloads, ..LinkChange::default() })
    }

    fn try_state(&self) -> Option<LinkState> {
        let fixture = &self.tree.fixture;
        LinkState::read(&fixture.tables, fixture.now, (fixture.tenant, self.link)).unwrap()
    }

    fn state(&self) -> LinkState {
        self.try_state().expect("the link exists")
    }

    fn visit(&mut self, command: impl TypedCommand) -> Outcome {
        let email = Some("eve@example.org".to_owned());
        let caller = Caller::from(Actor::Link(LinkVisitor { email, ..self.state().visitor() }));
        self.tree.fixture.run_as(caller, command.into_command())
    }

    fn session(&self, number: u64) -> SessionId {
        SessionId { expires_at: self.state().link.created_at.after(days(1)), number }
    }

    fn download(&mut self, session: Option<u64>, bytes: u64) -> Outcome {
        let download = Some(DownloadCharge::File { version: 1.into(), size: SIZE, bytes });
        let session = session.map(|number| self.session(number));
        self.visit(Count { session, action: Action::Download, path: None, download })
    }

    fn attempt(&mut self, client: &str, is_right: bool) -> Outcome {
        let failure = (!is_right).then_some(LinkRefusal::WrongPassword);
        self.visit(RecordAttempt { client: client.to_owned(), failure })
    }

    fn drop_file(&mut self, name: &str) -> Outcome {
        let place = self.tree.place(Some(self.folder));
        let destination = FileDestination::New { place, name: name.to_owned() };
        let file = NewFile { destination, content: self.tree.content(1) };
        self.visit(CommitFile { file })
    }

    fn sweep(&mut self) {
        let fixture = &mut self.tree.fixture;
        while let Some(&(tenant, link)) =
            query::sweep_batch(&fixture.tables, fixture.now, None, 10).unwrap().due.first()
        {
            fixture.run_node(Sweep { tenant, link, limit: 2 }.into_command()).unwrap();
        }
    }
}

proptest! {
    #[test]
    fn no_order_of_requests_gets_more_than_the_limit_allows(
        max in 1..4_u64,
        requests in proptest::collection::vec((proptest::option::of(0..3_u64), 1..=SIZE), 1..30),
    ) {
        let mut scene = Scene::limited_to(max);
        let (mut bytes_served, mut visitors) = (0, std::collections::BTreeSet::new());
        for (at, (session, bytes)) in requests.into_iter().enumerate() {
            if scene.download(session, bytes).is_ok() {
                bytes_served += bytes;
                visitors.insert(session.ok_or(at));
            } else {
                prop_assert_eq!(scene.state().usage.downloads, max);
            }
        }
        let counted = scene.state().usage.downloads;
        prop_assert!(visitors.len() as u64 <= counted && counted <= max);
        prop_assert!(bytes_served <= 3 * SIZE * counted);
    }

    #[test]
    fn a_normalized_address_is_one_plain_address(
        text in "[a-cK@ ,<\"\r\n.]{0,8}",
        noise in any::<String>(),
    ) {
        for email in [text, noise].iter().filter_map(|text| normalize_email("email", text).ok()) {
            prop_assert_eq!(email.matches('@').count(), 1);
            prop_assert!(!email.contains([' ', '\r', '\n', ',', '<', '"', 'K']));
        }
    }
}

#[test]
fn a_session_reads_three_times_the_size_for_one_download() {
    let mut scene = Scene::limited_to(1);
    for _ in 0..6 {
        scene.download(Some(1), SIZE / 2).unwrap();
    }
    assert_eq!(scene.download(Some(1), 1), LIMIT_REACHED);
    let (session, version) = (scene.session(1), VersionId::from(1));
    scene.visit(Refund { session, version, bytes: 10 }).unwrap();
    assert_eq!(scene.download(Some(2), 1), LIMIT_REACHED);
    assert_eq!(scene.download(Some(1), 10), Ok(CommandOutput::Done));
    assert_eq!((scene.state().usage.downloads, scene.state().usage.views), (1, 1));
}

#[test]
fn failures_throttle_a_client_and_then_the_link_for_ten_minutes() {
    let mut scene = Scene::new(LinkKind::View, LinkChange::default());
    let until = scene.tree.fixture.now.after(Attempts::WINDOW);
    for client in 0..10 {
        let client = client.to_string();
        assert_eq!(scene.attempt("other", true), Ok(CommandOutput::Done));
        for _ in 0..10 {
            scene.attempt(&client, false).unwrap();
        }
        assert_eq!(scene.attempt(&client, true), Err(Refusal::Throttled { until }));
    }
    assert_eq!(scene.attempt("other", true), Err(Refusal::Throttled { until }));
    scene.tree.fixture.pass(Attempts::WINDOW);
    assert_eq!(scene.attempt("0", true), Ok(CommandOutput::Done));
}

#[test]
fn a_code_works_once_for_five_tries_and_ten_minutes() {
    let mut scene = Scene::new(LinkKind::View, LinkChange::default());
    let issue = |scene: &mut Scene, code: &str| {
        let digest = sha256(code.as_bytes());
        scene.visit(IssueCode { client: String::new(), code: code.to_owned(), digest })
    };
    let works = |scene: &mut Scene, code: &str| {
        let redeem = RedeemCode { client: String::new(), digest: sha256(code.as_bytes()) };
        scene.visit(redeem).unwrap() == CommandOutput::LinkVisit(VisitOutcome::Allowed)
    };
    issue(&mut scene, "replaced").unwrap();
    issue(&mut scene, "used").unwrap();
    assert!(!works(&mut scene, "replaced") && works(&mut scene, "used"));
    assert!(!works(&mut scene, "used"));
    issue(&mut scene, "guessed").unwrap();
    assert!(matches!(issue(&mut scene, "fourth"), Err(Refusal::Throttled { .. })));
    assert!((0..5).all(|_| !works(&mut scene, "wrong")) && !works(&mut scene, "guessed"));
    scene.tree.fixture.pass(Attempts::WINDOW);
    issue(&mut scene, "late").unwrap();
    scene.tree.fixture.pass(Attempts::WINDOW);
    assert!(!works(&mut scene, "late"));
}

#[test]
fn an_allow_list_matches_whole_addresses_and_domains() {
    let allowed_emails = Some(vec![" Eve@Example.org".to_owned(), "@example.com".to_owned()]);
    let scene = Scene::new(LinkKind::View, LinkChange { allowed_emails, ..LinkChange::default() });
    let settings = scene.state().link.settings;
    assert!(settings.allows_email("eve@example.org") && settings.allows_email("a@example.com"));
    for other in
        ["eve+x@example.org", "a@example.com.test", "a@sub.example.com", "a@ex\u{430}mple.com"]
    {
        assert!(!settings.allows_email(other), "{other}");
    }
}

#[test]
fn a_drop_zone_numbers_taken_names_and_enforces_its_limits_in_apply() {
    let allowed_extensions = Some(vec![".TXT".to_owned()]);
    let settings =
        LinkChange { max_files: Some(Some(3)), allowed_extensions, ..Default::default() };
    let mut scene = Scene::new(LinkKind::Upload, settings);
    for refused in ["a.exe", "txt", "a.txt.exe"] {
        assert!(matches!(scene.drop_file(refused), Err(Refusal::Invalid { .. })), "{refused}");
    }
    for name in ["a.txt", "A.txt", "a.txt"] {
        let Ok(CommandOutput::Committed { view, .. }) = scene.drop_file(name) else {
            panic!("{name}")
        };
        assert_eq!(view.item, None);
    }
    assert_eq!(scene.drop_file("b.txt"), LIMIT_REACHED);
    let mut names: Vec<_> =
        scene.tree.items().iter().map(|(_, row)| row.name.to_string()).collect();
    names.sort();
    assert_eq!(names, ["A (2).txt", "a (3).txt", "a.txt", "shared"]);
    scene.tree.check();
}

#[test]
fn a_tighter_policy_applies_to_existing_links() {
    let mut scene = Scene::new(LinkKind::Download, LinkChange::default());
    let mut check = |external_sharing, password_required, lifetime, expected| {
        let settings =
            TenantSettingsChange { external_sharing: Some(external_sharing), ..Default::default() };
        let update = UpdateTenantPolicy {
            display_name: None,
            settings,
            password_required: Some(password_required),
            max_lifetime_days: Some(lifetime),
        };
        let fixture = &mut scene.tree.fixture;
        fixture.pass(days(1));
        fixture.run(fixture.root, update.into_command()).unwrap();
        assert_eq!(scene.state().blocked, expected);
        assert_eq!(scene.download(None, 1).err(), expected.map(Refusal::Link));
    };
    check(false, false, None, Some(LinkRefusal::SharingOff));
    check(true, true, None, Some(LinkRefusal::PasswordPolicy));
    check(true, false, Some(3), Some(LinkRefusal::Expired));
    check(true, false, Some(5), None);
}

#[test]
fn creating_a_link_requires_share_and_only_its_managers_revoke_it() {
    let mut scene = Scene::new(LinkKind::View, LinkChange::default());
    let (link, fixture) = (scene.link, &mut scene.tree.fixture);
    let root = Target::Share(fixture.share);
    for (user, refusal) in [
        (fixture.bob, Refusal::PermissionDenied),
        (fixture.root, Refusal::PermissionDenied),
        (fixture.cleo, Refusal::NotFound(ResourceKind::Share)),
    ] {
        assert_eq!(
            create(fixture, user, root, LinkKind::View, LinkChange::default()),
            Err(refusal)
        );
    }
    let revoke = Revoke { link }.into_command();
    assert_eq!(
        fixture.run(fixture.bob, revoke.clone()),
        Err(Refusal::NotFound(ResourceKind::Link))
    );
    fixture.join(fixture.share, fixture.cleo, Role::Admin);
    assert_eq!(fixture.run(fixture.cleo, revoke), Ok(CommandOutput::Done));
    let mut old = Fixture::at_first_level();
    let (ann, root) = (old.ann, Target::Share(old.share));
    let refused = create(&mut old, ann, root, LinkKind::View, LinkChange::default());
    assert!(matches!(refused, Err(Refusal::LevelTooLow { .. })));
}

#[test]
fn refusals_do_not_push_transfers_out_of_the_log() {
    let mut scene = Scene::new(LinkKind::Download, LinkChange::default());
    scene.download(None, 1).unwrap();
    scene.attempt("", false).unwrap();
    let log = |scene: &Scene| {
        let viewer = scene.tree.viewer(scene.tree.fixture.ann);
        let page = query::accesses(&scene.tree.fixture.tables, &viewer, scene.link, (0, u32::MAX));
        page.unwrap().items.into_iter().map(|row| row.access).collect::<Vec<_>>()
    };
    let refusal = log(&scene).into_iter().find(|access| access.result != Access::OK).unwrap();
    let entries = vec![(scene.tree.fixture.tenant, scene.link, refusal); 1_500];
    scene.tree.fixture.run_node(Log { entries }.into_command()).unwrap();
    let log = log(&scene);
    assert_eq!(log.len() as u64, 1 + Access::KEPT[1]);
    assert!(log.iter().any(|access| access.action == Action::Download));
}

#[test]
fn a_purged_item_revokes_its_link_whose_rows_go_after_ninety_days() {
    let mut scene = Scene::limited_to(9);
    for session in 0..5 {
        scene.download(Some(session), 1).unwrap();
    }
    let (ann, item) = (scene.tree.fixture.ann, ItemId::Folder(scene.folder));
    scene.tree.run(ann, ItemCommand::Delete { item }).unwrap();
    scene.sweep();
    assert_eq!(scene.state().blocked, Some(LinkRefusal::Trashed));
    scene.tree.run(ann, ItemCommand::Purge { item }).unwrap();
    assert_eq!(scene.state().blocked, Some(LinkRefusal::Deleted));
    scene.sweep();
    scene.tree.fixture.pass(days(89));
    scene.sweep();
    assert_eq!(scene.state().blocked, Some(LinkRefusal::Revoked));
    scene.tree.fixture.pass(days(1) + Duration::from_secs(1));
    scene.sweep();
    assert!(scene.try_state().is_none());
    let mut rows = scene.tree.fixture.tables.rows();
    assert!(rows.all(|(key, _)| !(140..150).contains(&raft_schema::table::kind_of(key).unwrap())));
}
