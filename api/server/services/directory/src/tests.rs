use std::collections::BTreeSet;
use std::io::Cursor;

use api_ops::meta::command::directory_sync::{Change, PasswordStamp};
use api_ops::meta::query::directory_sync::{
    LinkedEntries, LinkedGroup, LinkedUser, NameHolder, TakenNames,
};
use api_ops::meta::table::directory_sync::{
    DirectoryKind, DirectorySettings, EntryIds, ListedAction, UserLink,
};
use ldap3::Scope;
use node_base::Timestamp;
use proptest::prelude::{ProptestConfig, any, prop, proptest};
use proptest::test_runner::RngSeed;

use crate::error::ReadError;
use crate::ldap::{Endpoint, Entry, Search, Session, response};
use crate::membership::{flatten, normalize_dn};
use crate::preview::{Describer, TenantModel};
use crate::read::SearchResults;
use crate::relink::Relinks;
use crate::snapshot::{Snapshot, SourceUser};
use crate::{PasswordVerdict, plan, recheck, schema, settings, sign_in};

fn entry(dn: &str, values: &[(&str, impl AsRef<[u8]>)]) -> Entry {
    let mut entry = Entry { dn: dn.to_owned(), ..Entry::default() };
    for (name, value) in values {
        entry.attributes.entry(name.to_lowercase()).or_default().push(value.as_ref().to_vec());
    }
    entry
}

/// Active Directory writes every length in four bytes.
fn ber(tag: u8, parts: &[&[u8]]) -> Vec<u8> {
    let content = parts.concat();
    [&[tag, 0x84][..], &(content.len() as u32).to_be_bytes(), &content].concat()
}

fn entry_message(id: u8, value: &[u8]) -> Vec<u8> {
    let attribute = ber(0x30, &[b"\x04\x02CN", &ber(0x31, &[&ber(4, &[value])])]);
    ber(0x30, &[&[2, 1, id], &ber(0x64, &[b"\x04\x04cn=a", &ber(0x30, &[&attribute])])])
}

/// One entry and the result, as in RFC 2696, section 4.
fn page(id: u8, cookie: &[u8]) -> Vec<u8> {
    let value = ber(4, &[&ber(0x30, &[&[2, 1, 0], &ber(4, &[cookie])])]);
    let control = ber(0x30, &[&ber(4, &[b"1.2.840.113556.1.4.319"]), &value]);
    let result = ber(0x65, &[&[10, 1, 0, 4, 0, 4, 0]]);
    [entry_message(id, b"a"), ber(0x30, &[&[2, 1, id], &result, &ber(0xa0, &[&control])])].concat()
}

async fn count_entries(bytes: &[u8]) -> Result<usize, ReadError> {
    let mut session = Session::new(tokio::io::join(Cursor::new(bytes.to_vec()), tokio::io::sink()));
    let search = Search { base: "", scope: Scope::Subtree, filter: "(cn=*)", attributes: &[] };
    Ok(session.search(&search).await?.len())
}

#[tokio::test]
async fn a_search_returns_every_page_or_an_error() {
    let bytes = [page(1, b"more"), page(2, b"")].concat();
    assert_eq!(count_entries(&bytes).await, Ok(2));
    for end in 0..bytes.len() {
        assert_eq!(count_entries(&bytes[..end]).await, Err(ReadError::Closed));
    }
    let nested = (0..20_000).fold(Vec::new(), |inner, _| ber(0x30, &[&inner]));
    for bytes in [&b"HTTP/1.1 400"[..], &[0x30, 0], &[0x30, 0x80], &page(7, b""), &nested] {
        assert_eq!(count_entries(bytes).await, Err(ReadError::Malformed));
    }
    let huge = count_entries(&[0x30, 0x84, 255, 255, 255, 255]).await;
    assert!(matches!(huge, Err(ReadError::TooLarge(..))));
}

#[test]
fn an_account_in_active_directory_can_be_disabled_expired_or_unreadable() {
    let now = Timestamp::from_millis(1_000);
    for (control, expires, expected) in [
        ("512", "0", Some(true)),
        ("66048", "9223372036854775807", Some(true)),
        ("514", "0", Some(false)),
        ("512", "116444736010000000", Some(false)),
        ("512", "116444736020000000", Some(true)),
        ("", "0", None),
    ] {
        let user = entry("", &[("userAccountControl", control), ("accountExpires", expires)]);
        assert_eq!(schema::is_active(&user, DirectoryKind::ActiveDirectory, now), expected);
    }
}

#[test]
fn the_time_of_a_password_change_is_requested_and_changes_the_stamp() {
    let times = ["20260101000000Z", "20260101000001Z"];
    for (kind, name, values) in [
        (DirectoryKind::ActiveDirectory, "pwdLastSet", ["116444736010000000", "0"]),
        (DirectoryKind::Ldap, "pwdChangedTime", times),
        (DirectoryKind::Ldap, "krbLastPwdChange", times),
        (DirectoryKind::Ldap, "pwdUpdateTime", times),
    ] {
        assert!(schema::of(kind).user_attributes.split(' ').any(|it| it == name), "{name}");
        let [old, new] = values.map(|it| schema::password_stamp(&entry("", &[(name, it)])));
        let (old, new) = (old.unwrap(), new.unwrap());
        assert_ne!(old.changed_at, new.changed_at, "{name}");
        assert_eq!((old.is_reset, new.is_reset), (false, values[1] == "0"), "{name}");
    }
    assert_eq!(schema::password_stamp(&Entry::default()), None);
}

#[test]
fn only_complete_domain_sids_are_kept() {
    let sid = |first| vec![1, 2, 0, 0, 0, 0, 0, 5, first, 0, 0, 0, 32, 2, 0, 0];
    let values = [
        ("objectGUID", vec![1]),
        ("objectSid", sid(21)),
        ("sIDHistory", sid(32)),
        ("sIDHistory", sid(21)[..15].to_vec()),
    ];
    assert_eq!(schema::ids(&entry("", &values), &[1]).sids, ["S-1-5-21-544"]);
}

#[test]
fn many_or_uncertain_removals_are_held_but_a_disabled_user_is_not() {
    for (total, missing, is_partial, is_confirmed, held) in [
        (20, 10, false, false, 0),
        (20, 11, false, false, 11),
        (20, 11, false, true, 0),
        (100, 20, false, false, 0),
        (100, 21, false, false, 21),
        (100, 1, true, false, 1),
    ] {
        let mut source = Snapshot { is_partial, ..Snapshot::default() };
        let mut linked = LinkedEntries::default();
        for number in 0..total {
            let (ids, name) = (EntryIds { guid: vec![number], ..EntryIds::default() }, String::new);
            let link = UserLink { ids: ids.clone(), is_suspended_by_sync: false };
            let id = u128::from(number).into();
            let user = LinkedUser {
                id,
                link,
                email: name(),
                name: name(),
                is_active: true,
                is_offboarded: false,
            };
            linked.users.insert(vec![number], user);
            let is_active = Some(number > 0);
            source.users.push(SourceUser { ids, name: name(), emails: Vec::new(), is_active });
        }
        source.users.truncate(usize::from(total) - missing);
        let plan_with = |keys| plan::entries(&source, &linked, &Relinks::default(), &keys);
        let mut plan = plan_with(BTreeSet::new());
        if is_confirmed {
            plan = plan_with(plan.held_removals.iter().filter_map(plan::key).collect());
        }
        assert_eq!((plan.held_removals.len(), plan.changes.len()), (held, 1 + missing - held));
        assert_eq!(plan.changes[0], Change::SetActive { user: 0.into(), is_active: false });
    }
}

#[tokio::test]
async fn a_search_continues_after_an_oversized_entry() {
    let bytes = [entry_message(1, &vec![0; 17 << 20]), page(1, b"")].concat();
    assert_eq!(count_entries(&bytes).await, Ok(2));
    assert_eq!(count_entries(&bytes[..17 << 20]).await, Err(ReadError::Closed));
}

#[test]
fn an_ldap_account_is_active_only_between_its_start_and_end() {
    let now = "2030-06-01T12:00:00Z".parse().unwrap();
    for (attribute, time, expected) in [
        ("pwdEndTime", "20300601120000Z", Some(false)),
        ("pwdEndTime", "20300601120001.5Z", Some(true)),
        ("pwdEndTime", "203006011300+0130", Some(false)),
        ("pwdEndTime", "2030060111-02", Some(true)),
        ("pwdEndTime", "000001010000Z", Some(false)),
        ("pwdEndTime", "20301301120000Z", None),
        ("pwdEndTime", "203é60112Z", None),
        ("pwdStartTime", "20300601120000Z", Some(true)),
        ("pwdStartTime", "20300602120000Z", Some(false)),
        ("krbPrincipalExpiration", "20290101000000Z", Some(false)),
    ] {
        for (lock, expected) in [("FALSE", expected), ("TRUE", Some(false))] {
            let user = entry("", &[(attribute, time), ("nsAccountLock", lock)]);
            assert_eq!(schema::is_active(&user, DirectoryKind::Ldap, now), expected, "{time}");
        }
    }
}

#[test]
fn a_rejected_bind_gives_its_cause() {
    for (code, cause, stops) in
        [("52e", "data 52e", true), ("532", "has expired", false), ("775", "locked out", false)]
    {
        let text = format!("80090308: LdapErr: AcceptSecurityContext error, data {code}, v893");
        let error = ReadError::from_rejected_bind(text);
        assert!(error.to_string().contains(cause), "{error}");
        assert_eq!(matches!(error, ReadError::PasswordRejected(_)), stops);
    }
}

#[tokio::test]
async fn a_bind_with_an_expired_or_temporary_password_is_no_sign_in() {
    use PasswordVerdict::{Expired, Right, Wrong};
    let control = |name: &[u8], value: &[u8]| ber(0x30, &[&ber(4, &[name]), &ber(4, &[value])]);
    let policy = |fields: &[u8]| control(b"1.3.6.1.4.1.42.2.27.8.5.1", &ber(0x30, &[fields]));
    let (past, future) = ("20290101000000Z", "20310101000000Z");
    for (code, control, expiry, expected) in [
        (0, Vec::new(), future, Right(None)),
        (0, policy(&[]), "", Right(None)),
        // The password expires in nine seconds.
        (0, policy(&[0xa0, 3, 0x80, 1, 9]), "", Right(None)),
        (0, policy(&[0xa0, 3, 0x80, 1, 0, 0x81, 1, 2]), "", Expired),
        (0, policy(&[0xa0, 3, 0x81, 1, 9]), "", Expired),
        (0, control(b"2.16.840.1.113730.3.4.4", b"0"), "", Expired),
        (0, Vec::new(), past, Expired),
        (49, policy(&[0x81, 1, 0]), "", Expired),
        (49, policy(&[0x81, 1, 0]), past, Wrong),
        // The account is locked.
        (49, policy(&[0x81, 1, 1]), "", Wrong),
    ] {
        let result = ber(0x61, &[&[10, 1, code, 4, 0, 4, 0]]);
        let bytes = ber(0x30, &[&[2, 1, 1], &result, &ber(0xa0, &[&control])]);
        let mut session = Session::new(tokio::io::join(Cursor::new(bytes), tokio::io::sink()));
        let user = entry("cn=a", &[("krbPasswordExpiration", expiry)]);
        let now = "2030-06-01T12:00:00Z".parse().unwrap();
        let verdict = sign_in::bind_entry(&mut session, &user, "secret", now).await;
        assert_eq!(verdict, Ok(expected), "{code} {control:?} {expiry}");
    }
}

#[tokio::test]
async fn only_a_wrong_password_counts_as_the_previous_one() {
    use recheck::RecheckVerdict::{Current, Previous, Superseded, Unknown};
    let stamp = schema::password_stamp(&entry("", &[("pwdLastSet", "10000")])).unwrap();
    for (code, text, changed, expected) in [
        (0, "", "10000", Some(Current)),
        (49, "data 52e", "10000", Some(Previous)),
        (49, "data 52e", "20000", Some(Superseded)),
        // The password has expired, the account is locked, and the server is unwilling.
        (49, "data 532", "10000", Some(Current)),
        (49, "data 775", "10000", Some(Unknown)),
        (53, "", "10000", None),
    ] {
        let result = ber(0x61, &[&[10, 1, code, 4, 0], &ber(4, &[text.as_bytes()])]);
        let bytes = ber(0x30, &[&[2, 1, 1], &result]);
        let mut session = Session::new(tokio::io::join(Cursor::new(bytes), tokio::io::sink()));
        let user = entry("cn=a", &[("pwdLastSet", changed)]);
        let verdict = recheck::bind_again(&mut session, &user, "secret", stamp).await;
        assert_eq!(verdict.ok(), expected, "{code} {text} {changed}");
    }
}

#[test]
fn the_previous_password_may_work_for_65_minutes() {
    let minute = |number: i64| Timestamp::from_millis(number * 60_000);
    for (changed, is_reset, end) in
        [(35, false, None), (36, false, Some(101)), (900, false, Some(165)), (0, true, Some(165))]
    {
        let stamp = PasswordStamp { changed_at: minute(changed), is_reset };
        assert_eq!(recheck::period_end(stamp, minute(100)), end.map(minute), "{changed}");
    }
}

#[test]
fn a_global_catalog_is_refused() {
    for url in ["ldap://dc.test:3268", "ldaps://dc.test:3269"] {
        assert!(Endpoint::parse(url).is_err_and(|rule| rule.contains("global catalog")));
    }
}

#[test]
fn a_primary_group_is_in_the_domain_of_its_user() {
    let in_domain = |domain| {
        let sid = vec![1, 2, 0, 0, 0, 0, 0, 5, domain, 0, 0, 0, 1, 2, 0, 0];
        entry("", &[("objectSid", sid), ("primaryGroupID", b"513".to_vec())])
    };
    let users = [in_domain(1), in_domain(2), entry("", &[("primaryGroupID", "513")])];
    assert_eq!(flatten(&users, &[in_domain(1), in_domain(2)]).unwrap(), [[0], [1]]);
    assert_eq!(flatten(&users, &[in_domain(1)]).unwrap(), [[0, 2]]);
}

/// Users `a` and `b`, both in group `g`. Each name is also the GUID.
fn linked_entries() -> LinkedEntries {
    let ids = |guid: &str| EntryIds { guid: guid.into(), ..EntryIds::default() };
    let mut linked = LinkedEntries::default();
    for (id, name) in [(1_u128, "a"), (2, "b")] {
        let user = LinkedUser {
            id: id.into(),
            link: UserLink { ids: ids(name), is_suspended_by_sync: false },
            email: format!("{name}@x"),
            name: name.to_owned(),
            is_active: true,
            is_offboarded: false,
        };
        linked.users.insert(name.into(), user);
    }
    let members = linked.users.values().map(|user| user.id).collect();
    let group = LinkedGroup { id: 3_u128.into(), ids: ids("g"), name: "g".to_owned(), members };
    linked.groups.insert("g".into(), group);
    linked
}

#[test]
fn a_skipped_entry_holds_only_the_removals_that_it_could_explain() {
    const B: &str = "cn=b cn:b entryUUID:b";
    const G: &str = "cn=g cn:g entryUUID:g member:cn=a member:cn=b";
    let parse = |line: &&str| {
        let values: Vec<_> = line.split(' ').filter_map(|pair| pair.split_once(':')).collect();
        entry(line.split(' ').next().unwrap(), &values)
    };
    let check = |users: &[&str], groups: &[&str], expected: (&str, usize, usize)| {
        let found = SearchResults {
            users: ["cn=a cn:a entryUUID:a"].iter().chain(users).map(parse).collect(),
            groups: groups.iter().map(parse).collect(),
            selected: None,
            has_references: false,
        };
        let settings = DirectorySettings { kind: DirectoryKind::Ldap, ..Default::default() };
        let linked = linked_entries();
        let source = Snapshot::new(found, &settings, &linked, Timestamp::from_millis(0)).unwrap();
        let relinks = Relinks::find(&source, &linked);
        let plan = plan::entries(&source, &linked, &relinks, &BTreeSet::new());
        let mut skipped = Vec::new();
        for change in &plan.changes {
            if let Change::Skip { name, .. } = change {
                skipped.push(name.as_str());
            }
        }
        let changes = plan.changes.len() - skipped.len();
        let skipped = skipped.join(" ");
        let outcome = (skipped.as_str(), plan.held_removals.len(), changes);
        assert_eq!(outcome, expected, "{users:?} {groups:?}");
    };
    // The linked id stays when another becomes readable.
    check(&["cn=b cn:b entryUUID:b ipaUniqueID:new"], &[G], ("", 0, 0));
    check(&["cn=b cn:b nsUniqueId:new ipaUniqueID:b"], &[G], ("", 0, 0));
    check(&[B, B], &[G, "cn=g,cn=groups,cn=compat,dc=x cn:g"], ("", 0, 0));
    check(&[B, "cn=c ipaUniqueID:c mail:c@x"], &[G], ("", 0, 1));
    check(&[B, "cn=c ipaUniqueID:autogenerate mail:c@x"], &[G], ("cn=c", 0, 0));
    check(&[B, "cn=c mail:c@x", "cn=d entryUUID:d mail:c@x"], &[G], ("cn=c c@x", 0, 0));
    check(&[B, "cn=c entryUUID:b mail:c@x"], &[G], ("cn=b cn=c", 2, 0));
    check(&["cn=c mail:B@x"], &[G], ("cn=c", 2, 0));
    check(&["cn=c"], &[G], ("cn=c", 2, 0));
    check(&["cn=c mail:c@x"], &[G], ("cn=c", 0, 2));
    check(&[B], &["cn=g cn:g"], ("cn=g", 2, 0));
    check(&[B], &["cn=h cn:h"], ("cn=h", 0, 2));
    // One new id may be a newcomer's, so the old account is suspended, and only once.
    check(&["cn=b entryUUID:new mail:b@x"], &[G], ("b@x", 0, 2));
    check(&["cn=b entryUUID:new mail:b@x nsAccountLock:true"], &[G], ("b@x", 0, 2));
    check(&["cn=c entryUUID:c mail:c@x mail:b@x"], &[G], ("", 0, 3));
    check(&["cn=b cn:b entryUUID:b mail:other@x mail:b@x"], &[G], ("", 0, 0));
    let outer = "cn=g cn:g entryUUID:g member:cn=a member:cn=h";
    check(&[B], &[outer, "cn=h cn:h member:cn=b"], ("cn=h", 0, 0));
    check(&[B], &[outer, "cn=h"], ("cn=h", 1, 0));
}

/// P7: emptying a group gives its members what the group is denied.
#[test]
fn the_members_of_a_missing_group_leave_with_its_denials() {
    let recreated = [("cn", "g"), ("entryUUID", "new"), ("member", "cn=a")];
    for is_recreated in [false, true] {
        let user = |name: &str| entry(&format!("cn={name}"), &[("cn", name), ("entryUUID", name)]);
        let found = SearchResults {
            users: vec![user("a"), user("b")],
            groups: is_recreated.then(|| entry("cn=g", &recreated)).into_iter().collect(),
            selected: None,
            has_references: false,
        };
        let settings = DirectorySettings { kind: DirectoryKind::Ldap, ..Default::default() };
        let linked = linked_entries();
        let source = Snapshot::new(found, &settings, &linked, Timestamp::from_millis(0)).unwrap();
        let relinks = Relinks::find(&source, &linked);
        let mut plan = plan::entries(&source, &linked, &relinks, &BTreeSet::new());
        plan.keep_denials(&source, &linked);
        plan.changes.retain(|change| matches!(change, Change::LeaveMissingGroup { .. }));
        assert_eq!((plan.changes.len(), plan.held_removals.len()), (2, 0));
    }
}

#[test]
fn a_dry_run_shows_what_happens_to_the_holder_of_an_address() {
    use ListedAction::{ConvertGuest, LinkUser, SuspendUser};
    let (source, linked) = (Snapshot::default(), LinkedEntries::default());
    for (holder, is_active, expected) in [
        (NameHolder::Guest, true, vec![ConvertGuest]),
        (NameHolder::Local, false, vec![LinkUser, SuspendUser]),
        (NameHolder::Managed, true, vec![]),
    ] {
        let names = TakenNames { users: [("a@x".into(), holder)].into(), ..Default::default() };
        let (ids, email, name) = (EntryIds::default(), "A@x".into(), "a".into());
        let changes = &mut [Change::AddUser { ids, email, name, is_active }];
        let tenant = TenantModel { names, links_existing_groups: false };
        let listed = Describer::new(&source, &linked).dry_run(changes, tenant);
        assert_eq!(listed.iter().map(|line| line.action).collect::<Vec<_>>(), expected);
    }
}

#[test]
fn a_dry_run_links_a_suspended_account_only_to_an_entry_with_its_name() {
    let (source, linked) = (Snapshot::default(), LinkedEntries::default());
    for (name, lines) in [("John Smith", 1), ("Jane Smith", 0)] {
        let names = TakenNames {
            users: [("a@x".into(), NameHolder::Local)].into(),
            leavers: [("a@x".into(), "john smith".into())].into(),
            ..Default::default()
        };
        let (ids, email, name) = (EntryIds::default(), "a@x".into(), name.into());
        let changes = &mut [Change::AddUser { ids, email, name, is_active: true }];
        let tenant = TenantModel { names, links_existing_groups: false };
        assert_eq!(Describer::new(&source, &linked).dry_run(changes, tenant).len(), lines);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..Default::default() })]

    #[test]
    fn an_entry_decodes_and_damage_changes_it_at_most(value: Vec<u8>, at: usize, byte: u8) {
        let mut message = entry_message(1, &value).split_off(6);
        let expected = response::Response::Entry(entry("cn=a", &[("cn", value)]));
        assert_eq!(response::decode(&message), Some((1, expected)));
        let at = at % message.len();
        assert_eq!(response::decode(&message[..at]), None);
        message[at] = byte;
        assert!(response::decode(&message).is_none_or(|(id, _)| id == 1 || at < 3));
    }

    #[test]
    fn spellings_of_a_dn_are_equal_and_other_dns_differ(
        name in r"[aé,+=\\()*]{1,6}", other in r"[aé,+=\\()*]{1,6}",
    ) {
        let hex: String = name.to_uppercase().bytes().map(|byte| format!("\\{byte:02X}")).collect();
        let plain = |name: &str| {
            let name = name.replace('\\', r"\\").replace(',', r"\,").replace('+', r"\+");
            normalize_dn(&format!("cn={name},dc=x"))
        };
        assert_eq!(normalize_dn(&format!("CN = {hex}, DC=X")), plain(&name));
        assert_eq!(plain(&other) == plain(&name), other == name);
        assert_ne!(plain(&format!("{name},dc=x")), plain(&name) + ",dc=x");
    }

    #[test]
    fn an_accepted_filter_can_be_combined(text in r"\([&|!]?\(?a[:~>]?=[a2*()\\]{0,5}\)") {
        assert!(!settings::is_filter(&text) || ldap3::parse_filter(format!("(&{text})")).is_ok());
    }

    #[test]
    fn flattening_equals_the_transitive_closure(
        edges in prop::collection::vec((0..6_usize, 0..6_usize, any::<bool>()), 0..14),
    ) {
        // Group N is the primary group of user N.
        let new = |rdn, at: usize| entry(&format!("{rdn}={at}"), &[("gidNumber", at.to_string())]);
        let users: Vec<Entry> = (0..6).map(|at| new("uid", at)).collect();
        let mut groups: Vec<Entry> = (0..6).map(|at| new("cn", at)).collect();
        let mut expected: Vec<BTreeSet<usize>> = (0..6).map(|at| [at].into()).collect();
        for &(group, member, is_user) in &edges {
            let dn = if is_user { &users } else { &groups }[member].dn.clone();
            groups[group].attributes.entry("member".into()).or_default().push(dn.into());
        }
        for (group, member, is_user) in edges.repeat(7) {
            let added = if is_user { [member].into() } else { expected[member].clone() };
            expected[group].extend(added);
        }
        let expected: Vec<Vec<usize>> = expected.into_iter().map(Vec::from_iter).collect();
        assert_eq!(flatten(&users, &groups).unwrap(), expected);
    }
}
