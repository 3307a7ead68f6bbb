use node_base::crypto::SecretKey;
use raft_meta::keys::{self, KeyRestoreError};
use raft_meta::query::keys::{encryption, root, write_key};
use raft_schema::command::TypedCommand;
use raft_schema::command::keys::{AddTenantKey, Rewrap, RotateTenantKeys, SetRoot};
use raft_schema::outcome::{Outcome, Refusal};
use raft_schema::secret::{KeySource, SealedSecret};
use raft_schema::table::keys::WrappedRoot;
use raft_schema::table::people::AdminRole;

use crate::fixture::Fixture;

fn key(number: u8) -> SecretKey {
    SecretKey::from_bytes([number; 32])
}

fn by_file(number: u8) -> WrappedRoot {
    WrappedRoot::KeyFile { key: key(number).fingerprint(), sealed: Vec::new() }
}

fn by_cluster() -> WrappedRoot {
    let key_source = KeySource::Cluster;
    WrappedRoot::Cluster(SealedSecret { key_source, nonce: [0; 12], ciphertext: Vec::new() })
}

fn set_root(fixture: &mut Fixture, old: Option<u8>, new: u8, wrapped: WrappedRoot) -> Outcome {
    let previous = old.map(|old| keys::wrap_previous([0; 16], &key(old), &key(new)));
    let command = SetRoot { fingerprint: key(new).fingerprint(), wrapped, previous };
    fixture.run_node(command.into_command())
}

fn add_key(fixture: &Fixture, root: u8, version: u32, new: u8) -> AddTenantKey {
    let (roots, tenant) = (keys::open_roots(&fixture.tables, &key(root)).unwrap(), fixture.tenant);
    let sealed = roots.wrap_tenant_key([new; 16], (tenant, version), &key(new));
    AddTenantKey { tenant, version, root: roots.version, sealed }
}

#[test]
fn a_root_key_is_replaced_only_by_a_new_one_that_wraps_it() {
    let old_cluster = set_root(&mut Fixture::at_first_level(), None, 1, by_file(0));
    assert!(matches!(old_cluster, Err(Refusal::LevelTooLow { .. })));
    let mut fixture = Fixture::new();
    for (old, new, wrapped, is_accepted, version) in [
        (None, 1, by_cluster(), true, 1),
        (Some(1), 1, by_file(0), false, 1),
        (None, 2, by_file(0), false, 1),
        (Some(1), 2, by_file(0), true, 2),
        (Some(1), 2, by_file(0), true, 2),
        (Some(1), 3, by_file(0), false, 2),
        (Some(2), 1, by_file(0), false, 2),
        (Some(2), 3, by_cluster(), false, 2),
        (Some(2), 3, by_file(0), true, 3),
    ] {
        assert_eq!(set_root(&mut fixture, old, new, wrapped).is_ok(), is_accepted, "{old:?} {new}");
        assert_eq!(root(&fixture.tables).unwrap().unwrap().0, version);
        assert_eq!(encryption(&fixture.tables).unwrap().is_some(), version > 1);
    }
    for (number, wrapped, is_accepted) in
        [(2, by_file(9), false), (3, by_cluster(), false), (3, by_file(9), true)]
    {
        let rewrap = Rewrap { fingerprint: key(number).fingerprint(), wrapped };
        assert_eq!(fixture.run_node(rewrap.into_command()).is_ok(), is_accepted);
    }
    let roots = keys::open_roots(&fixture.tables, &key(3)).unwrap();
    assert!(roots.find(key(1).fingerprint()).is_some());
}

#[test]
fn tenant_keys_survive_races_rotations_and_a_restore() {
    let mut fixture = Fixture::new();
    let tenant = fixture.tenant;
    let rotate = RotateTenantKeys { tenant: Some(tenant) }.into_command();
    assert!(fixture.run_node(rotate.clone()).is_err());
    set_root(&mut fixture, None, 1, by_file(0)).unwrap();
    for (version, new) in [(1, 11), (1, 12), (2, 13)] {
        fixture.run_node(add_key(&fixture, 1, version, new).into_command()).unwrap();
    }
    let admin = fixture.user("admin", Some(AdminRole::TenantAdmin));
    assert_eq!(fixture.run(admin, rotate.clone()), Err(Refusal::RoleMissing));
    fixture.run_node(rotate).unwrap();
    fixture.run_node(add_key(&fixture, 1, 2, 14).into_command()).unwrap();
    let under_old_root = add_key(&fixture, 1, 3, 15);
    set_root(&mut fixture, Some(1), 2, by_file(0)).unwrap();
    fixture.run_node(under_old_root.into_command()).unwrap();
    assert_eq!(write_key(&fixture.tables, tenant).unwrap(), (3, None));

    let outdated = keys::restore(&mut fixture.tables, &key(1), by_file(9), &key(7));
    assert!(matches!(outdated, Err(KeyRestoreError::WrongKey { .. })));
    let current = keys::restore(&mut fixture.tables, &key(2), by_file(9), &key(7)).unwrap();
    assert_eq!(root(&fixture.tables).unwrap().unwrap().1.wrapped, by_file(9));
    let all = keys::tenant_keys(&fixture.tables, &key(2)).unwrap();
    let all: Vec<_> = all.values().map(SecretKey::fingerprint).collect();
    assert_eq!(all, [&key(11), &key(14), &current[&tenant].1].map(SecretKey::fingerprint));
}
