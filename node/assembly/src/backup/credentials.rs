//! Makes the stored credentials of a restored cluster usable, and lists those that are not.

use std::collections::{BTreeMap, BTreeSet};

use api_ops::secrets::{CredentialKey, unseal_cluster_key};
use node_base::crypto::SecretKey;
use node_world::World;
use raft::RestoreTarget;
use raft_meta::secret::{KeySource, SealedSecret};
use raft_meta::stored_secrets::{self, OMITTED_KEY, StoredSecret};
use raft_meta::table::certificate::Sites;
use raft_meta::table::cluster::{Cluster, Clusters};
use raft_meta::table::keys::{RootKeys, WrappedRoot};
use raft_meta::table::people::Tenants;
use raft_meta::table::restore::SealedClusterKeys;
use raft_meta::{Reader, TableError, Writer, query, table};

use super::source::Source;
use super::{BackupError, RestoreError};

/// Moves the credentials under former root keys to `root`, which may be the only one that the new
/// cluster has.
pub(super) async fn adopt(
    world: &World,
    source: &Source,
    target: &RestoreTarget,
    root: &SecretKey,
) -> Result<(), RestoreError> {
    let known = source.repository(world).await.map_err(BackupError::from)?.credential_keys();
    let (world, new) = (world.clone(), CredentialKey::of_root(root));
    let reseal = move |tables: &mut dyn Writer| {
        let is_former = |source| matches!(source, KeySource::Root(_)) && source != new.source();
        for found in stored_secrets::select(tables, |sealed| is_former(sealed.key_source))? {
            let StoredSecret { row_key, owner, sealed } = found;
            let (tenant, purpose) = (owner.sealing_tenant(), &owner.purpose);
            if let Some(text) = known.iter().find_map(|key| key.unseal(tenant, purpose, &sealed)) {
                let resealed = new.seal(&world, tenant, purpose, &text);
                stored_secrets::replace(tables, &row_key, &sealed, &resealed)?;
            }
        }
        Ok(())
    };
    Ok(target.change(reseal).await?)
}

/// Replaces the keys that an unencrypted backup has left out. The same `seed` gives the same keys.
/// The new cluster creates its signing key and CA when it starts.
pub(super) fn replace_omitted_keys(
    tables: &mut dyn Writer,
    key_file: Option<&[u8]>,
    seed: [u8; 32],
) -> Result<(), TableError> {
    let cluster = raft_meta::backup::cluster_of(tables)?;
    if cluster.cursor_key != OMITTED_KEY {
        return Ok(());
    }
    let sealed = table::get::<SealedClusterKeys>(tables, &())?;
    table::delete::<SealedClusterKeys>(tables, &())?;
    let former = sealed.and_then(|sealed| unseal_cluster_key(key_file, &sealed));
    if former.is_none() {
        // The key file opens nothing without the former key.
        for found in stored_secrets::select(tables, |it| it.key_source == KeySource::KeyFile)? {
            let empty = SealedSecret { ciphertext: Vec::new(), ..found.sealed.clone() };
            stored_secrets::replace(tables, &found.row_key, &found.sealed, &empty)?;
        }
    }
    let cursor_key = former.unwrap_or_else(|| node_base::sha256(&seed).0);
    table::put::<Clusters>(tables, &(), &Cluster { cursor_key, ..cluster })?;
    raft_apply::restore::renew_link_secrets(tables, seed)
}

/// Describes the credentials that the backup lacks, or that no restored key opens.
pub(super) fn missing(tables: &dyn Reader) -> Result<Vec<String>, TableError> {
    let roots = table::all::<RootKeys>(tables, &())?;
    let is_restored = |root| roots.iter().any(|(_, row)| row.fingerprint == root);
    let unusable = stored_secrets::select(tables, |sealed| match sealed.key_source {
        KeySource::Root(root) => !is_restored(root),
        KeySource::Cluster | KeySource::KeyFile => sealed.ciphertext.is_empty(),
    })?;
    let mut lines = BTreeSet::new();
    let mut factors = BTreeMap::<String, u64>::new();
    for StoredSecret { owner, row_key, sealed } in unusable {
        let tenant = owner.tenant.map(|id| table::get::<Tenants>(tables, &(id,))).transpose()?;
        let mut line = match tenant.flatten() {
            Some(tenant) if owner.user.is_some() => {
                *factors.entry(tenant.name).or_default() += 1;
                continue;
            }
            Some(tenant) => format!("{} of tenant {}", owner.description, tenant.name),
            None => owner.description,
        };
        if sealed.key_source == KeySource::KeyFile {
            line.push_str("; or restore again with the former secrets.key_file");
        }
        // One line for each row, which can have several secrets or the name of another.
        lines.insert((line, row_key));
    }
    let factors = factors.into_iter().map(|(tenant, count)| {
        format!(
            "second factors of tenant {tenant} ({count}); their users sign in with a recovery \
             code, or after `scaidrived user reset-second-factor`"
        )
    });
    Ok(lines.into_iter().map(|(line, _)| line).chain(factors).collect())
}

/// Removes what is useless without the keys that the backup has left out. The operator can then set
/// a key for scheduled backups again, and the cluster orders new certificates.
pub(super) fn drop_keyless(tables: &mut dyn Writer) -> Result<(), TableError> {
    for (name, site) in table::all::<Sites>(tables, &())? {
        if site.certificate.is_some_and(|it| it.key.ciphertext.is_empty()) {
            table::delete::<Sites>(tables, &name)?;
        }
    }
    match query::keys::root(tables)?.map(|(_, row)| row.wrapped) {
        Some(WrappedRoot::Cluster(sealed)) if sealed.ciphertext.is_empty() => {
            table::clear::<RootKeys>(tables)
        }
        _ => Ok(()),
    }
}
