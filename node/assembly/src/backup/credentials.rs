//! Makes the stored credentials of a restored cluster usable, and lists those that are not.

use std::collections::{BTreeMap, BTreeSet};

use api_ops::secrets::CredentialKey;
use node_base::crypto::SecretKey;
use node_world::World;
use raft::RestoreTarget;
use raft_meta::secret::KeySource;
use raft_meta::stored_secrets::{self, StoredSecret};
use raft_meta::table::keys::RootKeys;
use raft_meta::table::people::Tenants;
use raft_meta::{Reader, TableError, Writer, table};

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

/// Describes the credentials that no restored key opens.
pub(super) fn missing(tables: &dyn Reader) -> Result<Vec<String>, TableError> {
    let roots = table::all::<RootKeys>(tables, &())?;
    let is_restored = |root| roots.iter().any(|(_, row)| row.fingerprint == root);
    let unusable = stored_secrets::select(tables, |sealed| match sealed.key_source {
        KeySource::Root(root) => !is_restored(root),
        KeySource::Cluster | KeySource::KeyFile => false,
    })?;
    let mut lines = BTreeSet::new();
    let mut factors = BTreeMap::<String, u64>::new();
    for StoredSecret { owner, row_key, .. } in unusable {
        let tenant = owner.tenant.map(|id| table::get::<Tenants>(tables, &(id,))).transpose()?;
        let line = match tenant.flatten() {
            Some(tenant) if owner.user.is_some() => {
                *factors.entry(tenant.name).or_default() += 1;
                continue;
            }
            Some(tenant) => format!("{} of tenant {}", owner.description, tenant.name),
            None => owner.description,
        };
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
