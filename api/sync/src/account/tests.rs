//! Addresses, sizes and the saved sign-in. The black-box tests cover the rest with a real server.

use api_types::v1::auth::Tokens;
use node_os::RealWorld;
use proptest::prelude::{ProptestConfig, proptest};
use proptest::test_runner::RngSeed;
use serde_json::json;

use super::store::{Saved, Store};
use super::{Account, Sizes, discover};
use crate::native::host;

fn saved(address: &str, user: &str, sign_in: &str) -> Saved {
    Saved {
        addresses: vec![format!("http://localhost/{address}")],
        access_token: format!("of {user}"),
        user_id: Some(user.to_owned()),
        sign_in_id: Some(sign_in.to_owned()),
        ..Saved::default()
    }
}

fn tokens(access: &str) -> Tokens {
    serde_json::from_value(json!({"access_token": access, "token_type": "Bearer"})).unwrap()
}

fn signed_in() -> (Account, Store, tempfile::TempDir) {
    let home = tempfile::tempdir().unwrap();
    let store = Store { folder: home.path().to_owned() };
    store.save(&saved("a", "ann", "1")).unwrap();
    let world = RealWorld::client(&tokio::runtime::Handle::current());
    (Account { store: Ok(store.clone()), ..Account::new(world) }, store, home)
}

#[tokio::test]
async fn a_renewal_a_new_sign_in_and_another_account_are_distinguished() {
    let (account, store, _home) = signed_in();
    let first = account.session().await.unwrap().unwrap();
    for (next, expected) in [
        (Saved { access_token: "renewed".to_owned(), ..saved("a", "ann", "1") }, (true, true)),
        (saved("a/", "ann", "2"), (false, true)),
        (saved("a", "bob", "1"), (false, false)),
        (saved("b", "ann", "1"), (false, false)),
    ] {
        store.save(&next).unwrap();
        let now = account.session().await.unwrap().unwrap();
        assert_eq!((first.is_same_sign_in(&now), first.identity.is_same(&now.identity)), expected);
    }
}

#[tokio::test]
async fn a_renewal_never_crosses_accounts_or_undoes_a_sign_out() {
    let (account, store, _home) = signed_in();
    let keeper = store.credentials(&account.world, saved("a", "ann", "1")).keeper.unwrap();
    store.save(&saved("a", "bob", "2")).unwrap();
    keeper.keep(&tokens("renewed"));
    assert!(keeper.load().is_none() && store.load().unwrap() == Some(saved("a", "bob", "2")));
    account.sign_out().unwrap();
    keeper.keep(&tokens("renewed"));
    assert!(account.session().await.unwrap().is_none());
}

#[tokio::test]
async fn used_tokens_that_could_not_be_overwritten_are_not_read_back() {
    let (account, store, home) = signed_in();
    let keeper = store.credentials(&account.world, saved("a", "ann", "1")).keeper.unwrap();
    let obstacle = home.path().join("session.part");
    host().make_folder(&obstacle).unwrap();
    keeper.keep(&tokens("second"));
    assert_eq!(keeper.load(), None);
    host().remove_empty(&obstacle).unwrap();
    keeper.keep(&tokens("third"));
    assert_eq!(keeper.load().unwrap().access_token, "third");
}

#[test]
fn sizes_go_to_the_direct_subfolder() {
    let mut sizes = Sizes::default();
    let files = [("/t/x", Some(1)), ("/t/a/x", Some(10)), ("/t/a/b/x", Some(100))];
    for (path, size) in files.into_iter().chain(["/t", "/t/a", "/t/e"].map(|it| (it, None))) {
        sizes.add(1, path, size);
    }
    assert_eq!(json!(sizes), json!({"bytes": 111, "files": 3, "folders": {"a": 110, "e": 0}}));
}

#[test]
fn a_pasted_page_leads_to_its_prefixes() {
    let typed = discover::parse(" <Example.com/drive/files/s/f?preview=1#x>.\n").unwrap();
    let paths = ["/drive/files/s", "/drive/files", "/drive", ""];
    assert_eq!(typed.candidates(), paths.map(|path| format!("https://example.com{path}")));
    for text in ["", "ann@example.com", "https://example.com@example.net", &"a".repeat(3_000)] {
        assert!(discover::parse(text).is_err(), "{text}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: RngSeed::Fixed(57),
        ..ProptestConfig::default()
    })]

    #[test]
    fn every_candidate_is_on_the_typed_host(rest in r"[a1:/.@\\ #?%é<>]{0,16}") {
        let typed = discover::parse(&format!("https://example.com/{rest}")).unwrap();
        for candidate in typed.candidates() {
            assert_eq!(url::Url::parse(&candidate).unwrap().host_str(), Some("example.com"));
        }
    }
}

#[test]
fn a_roaming_sign_in_moves_to_the_local_folder_and_never_replaces_one_there() {
    let home = tempfile::tempdir().unwrap();
    let store = |name: &str| Store { folder: home.path().join(name) };
    let migrated = |name| store(name).migrate_from(store("roaming")).load().unwrap();
    let first = saved("a", "ann", "1");
    store("roaming").save(&first).unwrap();
    host().write_private(&home.path().join("not a folder"), b"").unwrap();
    for name in ["roaming", "not a folder", "local"] {
        assert!(migrated(name).as_ref() == Some(&first), "{name}");
        assert_eq!(store("roaming").load().unwrap().is_none(), name == "local");
    }
    store("roaming").save(&saved("a", "ann", "2")).unwrap();
    assert!(migrated("local") == Some(first));
    store("local").forget().unwrap();
    assert!(migrated("local").is_none());
}
