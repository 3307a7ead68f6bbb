//! The SharePoint source against the Graph fake, which fails a test that breaks a rule.

mod sharing;

use api_egress::EgressPolicy;
use futures_util::StreamExt;
use serde_json::json;
use tests_remote::{Fault, Graph, Resync};

use super::{Blocking, fails, loopback, pattern};
use crate::{ErrorKind, Rights, Secret, SharePointConfig, SharePointSource, Source};

/// Two download ranges, and two upload fragments.
const LARGE_BYTES: usize = 5_300_000;

type Library = Blocking<SharePointSource>;

fn config(graph: &Graph) -> SharePointConfig {
    SharePointConfig {
        login_url: graph.url().parse().unwrap(),
        graph_url: graph.url().parse().unwrap(),
        tenant_id: Graph::TENANT_ID.to_owned(),
        client_id: Graph::CLIENT_ID.to_owned(),
        client_secret: Secret(Graph::SECRET.to_owned()),
        site_url: Some(Graph::SITE_URL.to_owned()),
        site_id: None,
        drive_id: None,
        library_name: None,
        base_path: String::new(),
    }
}

fn connect(graph: &Graph, change: impl FnOnce(&mut SharePointConfig)) -> Library {
    let mut config = config(graph);
    change(&mut config);
    Blocking::new(SharePointSource::new(config, loopback()))
}

const TREE: [&str; 5] = ["a", "a/b", "a/b/deep.txt", "a/one.txt", "top.txt"];

/// Returns a library with [`TREE`] that was scanned once.
fn scanned() -> (Graph, Library) {
    let graph = Graph::start();
    for path in TREE.iter().filter(|path| path.contains('.')) {
        graph.write(path, path.as_bytes());
    }
    let library = connect(&graph, |_| ());
    assert_eq!(library.paths(), TREE);
    (graph, library)
}

fn count(graph: &Graph, part: &str) -> usize {
    graph.requests().iter().filter(|request| request.contains(part)).count()
}

#[test]
fn the_contract_holds_below_a_base_folder() {
    let graph = Graph::start();
    graph.write("outside.txt", b"outside");
    graph.create_folder("Team Files/2026");
    let library = connect(&graph, |config| config.base_path = "/Team Files/2026/".to_owned());
    library.check_contract(LARGE_BYTES);
    assert_eq!(Vec::from_iter(graph.files().into_keys()), ["outside.txt"]);
    assert_eq!(graph.open_sessions(), 0);
    // A base folder that is gone must not look like an empty one.
    graph.rename("Team Files/2026", "Team Files/old");
    fails(library.scan(), ErrorKind::Configuration, "base folder");
}

#[test]
fn sites_and_libraries_are_found_or_the_setting_is_named() {
    let graph = Graph::start();
    let some = |text: &str| Some(text.to_owned());
    for library in [
        connect(&graph, |config| config.library_name = some("shared documents")),
        connect(&graph, |config| (config.site_id, config.site_url) = (some(Graph::SITE_ID), None)),
        connect(&graph, |config| config.drive_id = some(Graph::DRIVE_ID)),
    ] {
        assert_eq!(library.test().unwrap(), "Connected to the library 'Documents'.");
    }
    let library = connect(&graph, |config| config.library_name = some("Archive"));
    fails(library.test(), ErrorKind::Configuration, "it has: Documents");
    let sites = library.run(library.source.sites("fin")).unwrap();
    assert_eq!((sites[0].name.as_str(), sites.len()), ("Finance", 1));
    assert_eq!(library.run(library.source.sites("legal")).unwrap(), []);
    assert_eq!(library.run(library.source.drives(&sites[0].id)).unwrap()[0].id, Graph::DRIVE_ID);
    let library = connect(&graph, |config| config.site_url = some("finance"));
    fails(library.test(), ErrorKind::Configuration, "site URL");
    let library = connect(&graph, |config| config.client_secret = Secret("wrong".to_owned()));
    fails(library.test(), ErrorKind::Authentication, "AADSTS7000215");
}

#[test]
fn a_host_outside_the_egress_policy_gets_no_request() {
    let graph = Graph::start();
    let library = Blocking::new(SharePointSource::new(config(&graph), EgressPolicy::default()));
    fails(library.test(), ErrorKind::Configuration, "egress.allow");
    assert_eq!(graph.requests(), [""; 0]);
}

#[test]
fn a_scan_without_changes_takes_two_requests() {
    let (graph, library) = scanned();
    let before = graph.requests().len();
    assert_eq!(library.paths(), TREE);
    assert_eq!(graph.requests().len() - before, 2, "{:#?}", graph.requests());
}

#[test]
fn a_short_retry_after_is_waited_out() {
    let (graph, library) = scanned();
    graph.inject(Fault::Throttle { requests: 2, seconds: 1 });
    let before = graph.requests().len();
    assert_eq!(library.paths(), TREE);
    assert_eq!(graph.requests().len() - before, 4, "{:#?}", graph.requests());
    assert_eq!(graph.violations(), [""; 0]);
}

#[test]
fn a_long_retry_after_stops_every_source_of_the_app() {
    let (graph, library) = scanned();
    let file = library.entry("top.txt");
    graph.inject(Fault::Throttle { requests: 1, seconds: 3600 });
    let before = graph.requests().len();
    let errors = [
        library.scan().unwrap_err(),
        library.read(&file).unwrap_err(),
        library.write("new", None, b"new").unwrap_err(),
        connect(&graph, |_| ()).test().unwrap_err(),
    ];
    for error in errors {
        assert!(matches!(error.kind, ErrorKind::Throttled(_)) && error.ends_run(), "{error:?}");
    }
    assert_eq!(graph.requests().len() - before, 1, "{:#?}", graph.requests());
    // The pause belongs to this address, so no other test may get the port.
    std::mem::forget(graph);
}

#[test]
fn a_503_without_retry_after_is_retried() {
    let (graph, library) = scanned();
    graph.inject(Fault::Unavailable { requests: 1 });
    library.write("new", None, b"new").unwrap();
    assert_eq!((graph.read("new").unwrap(), count(&graph, "createUpload")), (b"new".to_vec(), 2));
}

fn check_resync(resync: Resync, rolled_back: bool) {
    let (graph, library) = scanned();
    let kept = library.entry("top.txt");
    graph.delete("a/b");
    graph.write("new", b"new");
    graph.inject(Fault::Resync(resync));
    if rolled_back {
        for _ in 0..2 {
            assert_eq!(library.scan().unwrap_err().kind, ErrorKind::RolledBack);
        }
        library.run(library.source.acknowledge_rollback());
    }
    let listing = library.scan().unwrap();
    let paths: Vec<&str> = listing.entries.iter().map(|entry| entry.path.as_str()).collect();
    assert_eq!(paths, ["a", "a/one.txt", "new", "top.txt"]);
    assert_eq!(listing.entries[3], kept);
}

#[test]
fn a_resync_that_applies_differences_enumerates_again() {
    check_resync(Resync::ApplyDifferences, false);
    check_resync(Resync::Required(Some("resyncApplyDifferences")), false);
}

#[test]
fn a_resync_that_uploads_differences_must_be_acknowledged() {
    check_resync(Resync::UploadDifferences, true);
    check_resync(Resync::Required(Some("resyncUploadDifferences")), true);
    check_resync(Resync::Required(None), true);
}

#[test]
fn a_new_process_learns_of_a_rollback_from_the_earlier_position() {
    for resync in [None, Some(Resync::ApplyDifferences), Some(Resync::UploadDifferences)] {
        let (graph, first) = scanned();
        let position = first.run(first.source.position()).unwrap();
        // An enumeration of one page sends no token.
        graph.set_page_items(100);
        resync.into_iter().for_each(|resync| graph.inject(Fault::Resync(resync)));
        let second = connect(&graph, |_| ());
        second.run(second.source.resume_from(&position));
        if resync == Some(Resync::UploadDifferences) {
            fails(second.scan(), ErrorKind::RolledBack, "lost changes");
            second.run(second.source.acknowledge_rollback());
        }
        assert_eq!(second.paths(), TREE);
    }
}

#[test]
fn an_edit_just_before_the_commit_of_a_large_file_stays_current() {
    let (graph, library) = scanned();
    graph.inject(Fault::EditBeforeCommit);
    let result = library.write("top.txt", Some(&library.entry("top.txt")), &pattern(LARGE_BYTES));
    fails(result, ErrorKind::Changed, "changed");
    assert_eq!(graph.read("top.txt").unwrap(), b"theirs");
}

#[test]
fn the_last_occurrence_of_an_item_counts() {
    let (graph, library) = scanned();
    graph.inject(Fault::RepeatItems);
    graph.rename("a/one.txt", "a/b/two.txt");
    graph.delete("top.txt");
    assert_eq!(library.paths(), ["a", "a/b", "a/b/deep.txt", "a/b/two.txt"]);
}

#[test]
fn a_child_can_come_before_its_parent() {
    let (graph, library) = scanned();
    graph.inject(Fault::ChildrenFirst);
    graph.delete("a");
    graph.write("w/x/y/z", b"z");
    assert_eq!(library.paths(), ["top.txt", "w", "w/x", "w/x/y", "w/x/y/z"]);
}

#[test]
fn a_renamed_folder_takes_its_unlisted_descendants_along() {
    let (graph, library) = scanned();
    let before = library.entry("a/b/deep.txt");
    graph.rename("a", "c/d");
    let after = library.entry("c/d/b/deep.txt");
    assert_eq!((&after.id, &after.content_tag), (&before.id, &before.content_tag));
    assert_eq!(library.paths().len(), TREE.len() + 1);
}

#[test]
fn a_deleted_item_needs_no_name() {
    let (graph, library) = scanned();
    graph.delete("a/b");
    graph.delete("top.txt");
    graph.write("top.txt", b"another");
    assert_eq!(library.paths(), ["a", "a/one.txt", "top.txt"]);
    assert_eq!(library.read(&library.entry("top.txt")).unwrap(), b"another");
}

#[test]
fn a_rewritten_office_file_is_not_a_new_change() {
    let (graph, library) = scanned();
    let written = library.write("plan.docx", None, b"first").unwrap();
    assert!(written.size > 5 && written == library.entry("plan.docx"), "{written:?}");
    let written = library.write("plan.docx", Some(&written), b"second").unwrap();
    assert_eq!(written, library.entry("plan.docx"));
    assert_eq!(library.read(&written).ok(), graph.read("plan.docx"));
}

#[test]
fn an_expired_download_url_is_renewed() {
    let (graph, library) = scanned();
    graph.write("large", &pattern(LARGE_BYTES));
    graph.inject(Fault::ExpireDownloadUrl { after_ranges: 1 });
    assert!(library.read(&library.entry("large")).unwrap() == pattern(LARGE_BYTES));
    assert_eq!((count(&graph, "/content"), count(&graph, "/download")), (2, 3));
}

#[test]
fn an_expired_access_token_is_renewed() {
    let (graph, library) = scanned();
    graph.inject(Fault::ExpireTokens);
    assert_eq!(library.paths(), TREE);
    assert_eq!(count(&graph, "/token"), 2);
}

#[test]
fn a_lost_upload_session_keeps_the_old_content() {
    let (graph, library) = scanned();
    let (file, content) = (library.entry("top.txt"), pattern(LARGE_BYTES));
    graph.inject(Fault::LoseSession { at_fragment: 1 });
    fails(library.write("top.txt", Some(&file), &content), ErrorKind::Other, "upload session");
    assert_eq!(graph.read("top.txt").unwrap(), b"top.txt");
    library.write("top.txt", Some(&file), &content).unwrap();
    assert!(graph.read("top.txt").unwrap() == content);
}

#[test]
fn a_fragment_whose_response_was_lost_is_not_sent_again() {
    let (graph, library) = scanned();
    graph.inject(Fault::LoseResponse { at_fragment: 0 });
    library.write("large", None, &pattern(LARGE_BYTES)).unwrap();
    assert!(graph.read("large").unwrap() == pattern(LARGE_BYTES));
    assert_eq!(count(&graph, "PUT /upload"), 2);
}

#[test]
fn an_edit_during_a_transfer_is_kept() {
    let (graph, library) = scanned();
    for size in [10, LARGE_BYTES] {
        let theirs = format!("theirs {size}").into_bytes();
        let edit = || graph.write("top.txt", &theirs);
        let result = library.replace_during(&library.entry("top.txt"), &pattern(size), edit);
        fails(result, ErrorKind::Changed, "changed");
        assert_eq!((graph.read("top.txt").unwrap(), graph.open_sessions()), (theirs, 0));
    }
    graph.write("large", &pattern(LARGE_BYTES));
    let file = library.entry("large");
    let mut content = library.run(library.source.read(&file)).unwrap();
    library.run(content.next()).unwrap().unwrap();
    graph.write("large", &vec![7; LARGE_BYTES]);
    fails(library.collect(content), ErrorKind::Changed, "changed");
}

#[test]
fn what_cannot_be_synchronized_is_reported_with_its_cause() {
    let (graph, library) = scanned();
    graph.make_notebook("a/b");
    graph.check_out("top.txt", true);
    let listing = library.scan().unwrap();
    assert_eq!((listing.entries.len(), listing.problems[0].path.as_str()), (3, "a/b"));
    let file = library.entry("top.txt");
    fails(library.write("top.txt", Some(&file), b"x"), ErrorKind::Locked, "checked out");
    fails(library.delete(&file), ErrorKind::Locked, "checked out");
    graph.inject(Fault::Full);
    fails(library.write("new", None, b"x"), ErrorKind::Full, "full");
}

#[test]
fn earlier_versions_are_listed_oldest_first() {
    let (graph, library) = scanned();
    for content in ["2", "three", "", "5"] {
        graph.write("top.txt", content.as_bytes());
    }
    let file = library.entry("top.txt");
    let versions = library.run(library.source.versions(&file)).unwrap();
    let read = |version| library.run(library.source.read_version(&file, version)).unwrap();
    let contents: Vec<_> = versions.iter().map(|v| library.collect(read(v)).unwrap()).collect();
    assert_eq!(contents, ["top.txt", "2", "three", ""].map(str::as_bytes));
}

#[test]
fn permissions_are_read_again_only_after_a_change_and_links_grant_nothing() {
    let (graph, library) = scanned();
    let rights = || {
        let file = library.entry("a/b/deep.txt");
        let entries = library.run(library.source.permissions(&file)).unwrap().entries;
        entries.into_iter().map(|entry| (entry.principal.id, entry.rights.0)).collect::<Vec<_>>()
    };
    graph.grant("", &[("ann@example.org", "owner")]);
    for _ in 0..2 {
        assert_eq!(rights(), [("id-ann@example.org".to_owned(), Rights::ALL)]);
    }
    assert_eq!(count(&graph, "/permissions"), 1);
    let user = json!({ "user": { "id": "user" } });
    let past = "2020-01-01T00:00:00Z";
    let permissions = vec![
        json!({ "roles": ["write"], "link": { "scope": "anonymous" }, "grantedToV2": user }),
        json!({ "roles": ["write"], "grantedToV2": user, "expirationDateTime": past }),
        json!({ "roles": ["a custom level"], "grantedToV2": user }),
        json!({ "roles": ["read"], "grantedToV2": { "siteGroup": { "id": "4" } } }),
    ];
    graph.set_permissions("a", permissions);
    assert_eq!(rights(), [("sitegroup:4".to_owned(), Rights::READ)]);
}

#[test]
fn a_download_that_ignores_the_range_is_streamed() {
    for (after_ranges, size) in [(0, 17 << 20), (0, 10), (1, LARGE_BYTES)] {
        let (graph, library) = scanned();
        graph.write("file", &pattern(size));
        graph.inject(Fault::IgnoreRange { after_ranges });
        assert!(library.read(&library.entry("file")).unwrap() == pattern(size));
        assert_eq!(count(&graph, "/download"), after_ranges as usize + 1);
    }
}

#[test]
fn a_rejected_secret_is_sent_once_until_another_attempt_is_allowed() {
    let graph = Graph::start();
    let wrong = || connect(&graph, |config| config.client_secret = Secret("expired".to_owned()));
    let library = wrong();
    for attempts in 1..3 {
        let calls = futures_util::future::join_all((0..8).map(|_| library.source.stat("a")));
        for result in library.run(calls) {
            fails(result, ErrorKind::Authentication, "Sign-in is paused");
        }
        fails(wrong().scan(), ErrorKind::Authentication, "AADSTS7000215");
        assert_eq!(count(&graph, "/token"), attempts);
        library.run(library.source.allow_sign_in());
    }
}

#[test]
fn a_shortcut_keeps_its_folder_but_desktop_leftovers_do_not() {
    let (graph, library) = scanned();
    let before = library.entry("a/b");
    graph.make_shortcut("a/b");
    graph.delete("a/one.txt");
    assert_eq!(library.paths(), ["a", "top.txt"]);
    assert!(library.scan().unwrap().problems[0].error.message.contains("shortcuts"));
    fails(library.delete(&before), ErrorKind::Changed, "changed");
    fails(library.delete(&library.entry("a")), ErrorKind::NotEmpty, "not empty");
    graph.write("mac/.DS_Store", b"x");
    graph.write("mac/Thumbs.db", b"x");
    library.delete(&library.entry("mac")).unwrap();
    assert_eq!(Vec::from_iter(graph.files().into_keys()), ["a/b/deep.txt", "top.txt"]);
}

#[test]
fn content_that_graph_returns_itself_is_streamed() {
    let (graph, library) = scanned();
    let content = pattern(17 << 20);
    graph.inject(Fault::NoPreAuthentication);
    graph.write("large", &content);
    assert!(library.read(&library.entry("large")).unwrap() == content);
    assert_eq!(count(&graph, "/content"), 5);

    graph.inject(Fault::IgnoreRange { after_ranges: 0 });
    graph.write("large", b"newer");
    let file = library.entry("large");
    let versions = library.run(library.source.versions(&file)).unwrap();
    let earlier = library.run(library.source.read_version(&file, &versions[0])).unwrap();
    assert!(library.collect(earlier).unwrap() == content);
    assert_eq!((count(&graph, "/content"), count(&graph, "/download")), (6, 0));
}

/// The fake fails the test if a host gets the other's token.
#[test]
fn an_upload_url_without_credentials_gets_a_token_for_sharepoint() {
    let graph = Graph::start();
    graph.inject(Fault::NoPreAuthentication);
    let library = connect(&graph, |_| ());
    library.check_contract(LARGE_BYTES);
    assert_eq!((count(&graph, "/token"), graph.open_sessions()), (2, 0));

    let (file, content) = (library.write("new", None, b"new").unwrap(), pattern(LARGE_BYTES));
    library.replace_during(&file, &content, || graph.inject(Fault::ExpireTokens)).unwrap();
    assert!(graph.read("new").unwrap() == content);
    assert_eq!(count(&graph, "/token"), 4);
}

#[test]
fn files_go_through_graph_if_the_app_cannot_use_upload_sessions() {
    for (fault, reason) in [
        (Fault::CertificatesOnly, "HTTP 401"),
        (Fault::NoSharePointScope, "AADSTS70011"),
        (Fault::ForeignTransferHost, "not on the library's host"),
    ] {
        let graph = Graph::start();
        graph.inject(Fault::NoPreAuthentication);
        graph.inject(fault);
        let (library, content) = (connect(&graph, |_| ()), pattern(LARGE_BYTES));
        let file = library.write("new", None, b"new").unwrap();
        graph.inject(Fault::ExpireTokens);
        let file = library.write("new", Some(&file), &content).unwrap();
        assert!(graph.read("new").unwrap() == content);
        assert_eq!((count(&graph, "createUpload"), count(&graph, "PUT /upload")), (1, 0));

        fails(library.write("new", None, b"other"), ErrorKind::AlreadyExists, "already");
        let raced = library.replace_during(&file, &content, || graph.write("new", b"theirs"));
        fails(raced, ErrorKind::Changed, "changed");
        let unread = futures_util::stream::empty().boxed();
        fails(library.upload("huge", None, 250_000_001, unread), ErrorKind::AccessDenied, reason);
    }
}
