//! What a narrowed token leaves behind.

use node_base::{CredentialId, Duration, Permission, PermissionSet, Role, UploadId, sha256};
use raft_meta::access::Viewer;
use raft_meta::query::lock::{self, LockSelection};
use raft_meta::query::upload::list_open;
use raft_schema::TypedCommand;
use raft_schema::caller::{Caller, TokenExchange, TokenLimit, UserCaller};
use raft_schema::command::dav::StartMultipart;
use raft_schema::command::lock::{Acquire, NewLock, Refresh};
use raft_schema::command::save::{Declaration, DeclarePredecessors, NameTransfer, TransferByName};
use raft_schema::command::upload::{Create, Declare};
use raft_schema::command::{ChunkSpec, Command, FileDestination, MaintenanceCommand};
use raft_schema::outcome::{CommandOutput, Outcome, Refusal};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::dav::MULTIPART_UPLOADS_MAX;
use raft_schema::table::item::ItemId;
use raft_schema::table::lock::{LockOrigin, LockScope};
use raft_schema::table::quota::{Quota, QuotaTarget, Quotas};
use raft_schema::table::token::{TokenLocks, TokenUploads};

use crate::fixture::follower::Tree;

const LIFETIME: Duration = Duration::from_secs(60);

fn exchange(tree: &Tree, source: &UserCaller) -> UserCaller {
    let expires_at = tree.fixture.now.after(LIFETIME);
    UserCaller {
        limit: Some(TokenLimit { root: None, mask: PermissionSet::ALL }),
        exchange: Some(Box::new(TokenExchange { ids: vec![1.into()], expires_at })),
        ..source.clone()
    }
}

/// Returns a tree, its owner and a token of the owner.
fn scene() -> (Tree, UserCaller, UserCaller) {
    let tree = Tree::new();
    let ann = tree.fixture.caller(tree.fixture.ann);
    let token = exchange(&tree, &ann);
    (tree, ann, token)
}

fn run(tree: &mut Tree, caller: &UserCaller, command: impl TypedCommand) -> Outcome {
    tree.fixture.run_as(Caller::User(caller.clone()), command.into_command())
}

fn start_upload(tree: &mut Tree, caller: &UserCaller) -> Result<UploadId, Refusal> {
    let command = Create {
        destination: FileDestination::New { place: tree.place(None), name: "a".to_owned() },
        size: 600,
        chunk_size: None,
        chunks: Vec::new(),
        mime_type: None,
        checksum: None,
        client_modified_at: None,
        executable: false,
    };
    let CommandOutput::Upload(answer) = run(tree, caller, command)? else { unreachable!() };
    Ok(answer.upload)
}

fn check_swept(mut tree: Tree) {
    for _ in 0..4 {
        tree.fixture.pass(Duration::from_secs(2 * 86_400));
        tree.fixture
            .run_node(Command::Maintenance(MaintenanceCommand::Expire { limit: 1_000 }))
            .unwrap();
    }
    assert!(table::all::<TokenLocks>(&tree.fixture.tables, &()).unwrap().is_empty());
    assert!(table::all::<TokenUploads>(&tree.fixture.tables, &()).unwrap().is_empty());
}

#[test]
fn a_lock_expires_with_the_token_that_took_it() {
    for (is_of_user, refreshes) in [(false, false), (false, true), (true, true)] {
        let (mut tree, ann, token) = scene();
        let target = Target::Item(ItemId::Folder(tree.folder(None, "inbox")));
        let (scope, origin, timeout_seconds) = (LockScope::Exclusive, LockOrigin::WebDav, 600_000);
        let lock = NewLock { scope, deep: true, origin, owner: String::new(), timeout_seconds };
        run(&mut tree, if is_of_user { &ann } else { &token }, Acquire { target, lock }).unwrap();
        let list = |tree: &Tree| {
            let viewer = tree.viewer(ann.user);
            lock::list(&tree.fixture.tables, &viewer, target, LockSelection::Covering).unwrap()
        };
        let (share, lock) = (tree.fixture.share, list(&tree)[0].lock.id);
        if refreshes {
            run(&mut tree, &token, Refresh { share, lock, timeout_seconds }).unwrap();
        }
        tree.fixture.pass(LIFETIME);
        assert_eq!(list(&tree).len(), usize::from(is_of_user));
        check_swept(tree);
    }
}

#[test]
fn the_upload_of_an_expired_token_gives_way_unless_it_was_continued() {
    for successor in ["none", "token", "user"] {
        let (mut tree, ann, token) = scene();
        let (target, quota) = (QuotaTarget::Tenant(ann.tenant), Quota::hard(1.into(), 1_000));
        table::put::<Quotas>(&mut tree.fixture.tables, &(target,), &quota).unwrap();
        let upload = start_upload(&mut tree, &token).unwrap();
        let refused = start_upload(&mut tree, &ann);
        assert!(matches!(refused, Err(Refusal::QuotaReserved { uploads: 1, bytes: 600, .. })));
        tree.fixture.pass(LIFETIME);
        if successor != "none" {
            let caller = if successor == "token" { exchange(&tree, &ann) } else { ann.clone() };
            let chunks = vec![ChunkSpec { hash: sha256(b"a"), size: 600 }];
            run(&mut tree, &caller, Declare { upload, first: None, chunks }).unwrap();
            assert_eq!(start_upload(&mut tree, &ann), refused);
            tree.fixture.pass(LIFETIME);
        }
        assert_eq!(start_upload(&mut tree, &ann).is_ok(), successor != "user", "{successor}");
        check_swept(tree);
    }
}

/// P7.
#[test]
fn a_limited_token_lists_only_the_uploads_of_its_source_within_its_limit() {
    let (mut tree, ann, token) = scene();
    let folder = Target::Item(ItemId::Folder(tree.folder(None, "inbox")));
    let sibling = |id: u128, root, mask| {
        let expires_at = tree.fixture.now.after(LIFETIME);
        let exchange = Some(Box::new(TokenExchange { ids: vec![id.into()], expires_at }));
        UserCaller { limit: Some(TokenLimit { root, mask }), exchange, ..ann.clone() }
    };
    let successor = sibling(2, None, PermissionSet::ALL);
    let dropper = sibling(3, None, Permission::Create.into());
    let reader = sibling(4, None, PermissionSet::READ);
    let elsewhere = sibling(5, Some(folder), PermissionSet::ALL);
    let service_account = Some(CredentialId::from(9).to_string());
    let of_other_source = UserCaller { service_account, ..successor.clone() };
    let started = [&ann, &token, &dropper].map(|caller| start_upload(&mut tree, caller).unwrap());
    for (caller, expected) in [
        (&ann, &started[..]),
        (&successor, &started[1..]),
        (&dropper, &started[2..]),
        (&reader, &started[..0]),
        (&elsewhere, &started[..0]),
        (&of_other_source, &started[..0]),
    ] {
        let viewer = Viewer::of(&tree.fixture.tables, tree.fixture.now, caller).unwrap();
        let listed = list_open(&tree.fixture.tables, &viewer).unwrap();
        assert_eq!(listed.len(), expected.len(), "{caller:?}");
        assert!(listed.iter().all(|view| expected.contains(&view.id)), "{caller:?}");
    }
}

#[test]
fn the_multipart_uploads_of_an_expired_token_give_way() {
    let (mut tree, ann, token) = scene();
    let start = |number: usize| StartMultipart { upload: number.to_string() };
    for number in 0..MULTIPART_UPLOADS_MAX {
        run(&mut tree, &token, start(number)).unwrap();
    }
    run(&mut tree, &ann, start(0)).unwrap_err();
    tree.fixture.pass(LIFETIME);
    run(&mut tree, &ann, start(0)).unwrap();
    check_swept(tree);
}

#[test]
fn a_token_cannot_restrict_the_file_of_a_colleague() {
    let mut tree = Tree::new();
    let (share, cleo) = (tree.fixture.share, tree.fixture.caller(tree.fixture.cleo));
    tree.fixture.join(share, cleo.user, Role::Contributor);
    let (token, item) = (exchange(&tree, &cleo), ItemId::File(tree.file(None, "plan.txt", 1)));
    let declare = |name: &str| DeclarePredecessors {
        share,
        declarations: vec![Declaration { parent: None, name: name.to_owned(), predecessor: None }],
    };
    assert_eq!(run(&mut tree, &token, declare("plan.txt")), Err(Refusal::TokenLimited));

    tree.file(None, "pay.txt", 2);
    run(&mut tree, &cleo, declare("pay.txt")).unwrap();
    let to = tree.place(None);
    let rename = |name: &str| TransferByName {
        transfer: NameTransfer { item, to, name: name.to_owned(), replaces: None, is_move: true },
    };
    assert_eq!(run(&mut tree, &token, rename("pay.txt.orig")), Err(Refusal::TokenLimited));
    run(&mut tree, &token, rename("other.txt")).unwrap();
}
