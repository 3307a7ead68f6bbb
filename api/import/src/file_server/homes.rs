//! Finds the user of each home folder, and moves its contents into their personal share.
//!
//! Windows and Samba name a home folder after its account. So a folder is a user's home if it has
//! their account's name, and they can write it and read all that is in it.

use std::collections::{BTreeMap, BTreeSet};

use api_sync_engine::Failure;
use api_types::v1::access::AccessReportQuery;
use api_types::v1::connectors::SourcePrincipal;
use api_types::v1::folders::Folder;
use api_types::v1::import::{ATTRIBUTIONS_MAX, Attribution};
use api_types::v1::permissions::PermissionName;
use api_types::v1::shares::{CreateShare, Share, ShareType};
use api_types::v1::sync::{MinimalSnapshotLine, SnapshotQuery};
use api_types::v1::{Item, ResourceType};
use node_base::limits::PAGE_MAX;
use serde::{Deserialize, Serialize};

use super::ending::empty_into;
use crate::Pass;
use crate::access::compare::{is_administrator, visit_report};
use crate::findings::FindingKind::{AccessLost, Changed, Failed, Note, Renamed};
use crate::people::{self, folded, label, shares};

/// The share that takes a home folder, by the folder's id. A repeated last pass uses the same.
const DESTINATIONS: &str = "file_server.homes";

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Home {
    folder_id: String,
    /// At the source.
    path: String,
    user_id: String,
    user_name: String,
}

async fn subfolders(pass: &Pass, folder: &Folder) -> Result<Vec<Folder>, Failure> {
    let items = pass.engine.client.all_children(&folder.share_id, &folder.id).await?;
    let folder = |item| if let Item::Folder(folder) = item { Some(folder) } else { None };
    Ok(items.into_iter().filter_map(folder).collect())
}

/// Returns the homes in the folder at `path` below `top`, and reports what the last pass does.
pub(super) async fn find(
    pass: &Pass,
    (top, path): (&Folder, &str),
    principals: &[SourcePrincipal],
) -> Result<Vec<Home>, Failure> {
    let mut parent = top.clone();
    for name in path.split(['/', '\\']).filter(|name| !matches!(*name, "" | "." | "*")) {
        let mut below = subfolders(pass, &parent).await?.into_iter();
        let Some(next) = below.find(|it| folded(&it.name) == folded(name)) else {
            pass.report(Failed, path, "The source has no such folder for --homes.");
            return Ok(Vec::new());
        };
        parent = next;
    }
    // Accounts of several domains can have one name.
    let mut addresses = BTreeMap::<String, Vec<String>>::new();
    for (name, target) in
        principals.iter().filter_map(|it| it.name.as_ref().zip(it.target.as_ref()))
    {
        let account = name.rsplit('\\').next().unwrap_or_default();
        addresses.entry(folded(account)).or_default().push(folded(target));
    }
    let mut homes = Vec::new();
    for folder in subfolders(pass, &parent).await? {
        let path =
            folder.path.strip_prefix(&top.path).unwrap_or(&folder.path).trim_start_matches('/');
        let named = addresses.get(&folded(&folder.name)).map_or(&[][..], Vec::as_slice);
        match Box::pin(examine(pass, (&folder, path), named)).await? {
            Ok(home) => homes.push(home),
            Err(cause) => {
                pass.report(
                    Changed,
                    path,
                    format!("It stays in the share with its permissions: {cause}."),
                );
            }
        }
    }
    Ok(homes)
}

/// `named` has the addresses of the users whose account has the folder's name. The inner error says
/// why the folder is no home.
async fn examine(
    pass: &Pass,
    (folder, path): (&Folder, &str),
    named: &[String],
) -> Result<Result<Home, String>, Failure> {
    let (mut users, mut others) = (Vec::new(), Vec::new());
    visit_report(pass, ResourceType::Folder, &folder.id, |entry| {
        let (is_admin, held) = (is_administrator(&entry), &entry.access.permissions);
        let writes = held.contains(&PermissionName::Read) && held.contains(&PermissionName::Create);
        match entry.user.filter(|user| !user.is_service_account) {
            Some(user) if writes && !user.is_guest && named.contains(&folded(&user.email)) => {
                users.push(user);
            }
            Some(user) if !is_admin && held.contains(&PermissionName::Read) => {
                others.push(user.email)
            }
            _ => {}
        }
    })
    .await?;
    let [user] = &users[..] else {
        return Ok(Err("no one user has an account of this name and may write it".to_owned()));
    };
    if let Some(closed) = find_closed(pass, folder, &user.id).await? {
        return Ok(Err(format!("{} may not read {closed} in it", user.email)));
    }
    pass.report(
        Note,
        path,
        format!("The last pass moves it into the personal share of {}.", user.email),
    );
    if !others.is_empty() {
        let detail = format!(
            "As a personal share, it is no longer open to: {}. An item in it that has entries of \
             its own keeps them.",
            others.join(", ")
        );
        pass.report(AccessLost, path, detail);
    }
    let (folder_id, path) = (folder.id.clone(), path.to_owned());
    Ok(Ok(Home { folder_id, path, user_id: user.id.clone(), user_name: user.name.clone() }))
}

/// Returns an item in a folder that a user may not read. As its owner, they could open it.
async fn find_closed(pass: &Pass, folder: &Folder, user: &str) -> Result<Option<String>, Failure> {
    let mut query = AccessReportQuery { cursor: None, limit: Some(PAGE_MAX), format: None };
    let (client, inside) = (&pass.engine.client, format!("{}/", folder.path));
    // The report has each item where the user's access changes.
    let (mut open, mut passing_nothing) = (BTreeSet::new(), Vec::new());
    loop {
        let page = client.user_access(user, &query).await?;
        for entry in page.entries {
            let (place, access) = (entry.place, entry.access);
            let path = format!("{}/", place.path).strip_prefix(&inside).map(str::to_owned);
            let is_here = place.share_id.as_ref() == Some(&folder.share_id);
            let Some((path, id)) = path.filter(|_| is_here).zip(place.resource_id) else {
                continue;
            };
            if !access.permissions.contains(&PermissionName::Read) {
                return Ok(Some(path.trim_end_matches('/').to_owned()));
            } else if place.resource_type != Some(ResourceType::File)
                && !access.contents_permissions.contains(&PermissionName::Read)
            {
                passing_nothing.push((path, id.clone()));
            }
            open.insert(id);
        }
        query.cursor = page.next_cursor;
        if query.cursor.is_none() {
            break;
        }
    }
    for (path, id) in passing_nothing {
        let items = client.all_children(&folder.share_id, &id).await?;
        if let Some(item) = items.iter().find(|item| !open.contains(item.id())) {
            return Ok(Some(format!("{path}{}", item.name())));
        }
    }
    Ok(None)
}

impl Home {
    /// Returns whether the folder is gone now. `all` has the tenant's shares.
    pub(super) async fn hand_over(
        &self,
        pass: &Pass,
        share: &str,
        all: &[Share],
    ) -> Result<bool, Failure> {
        let moved = async {
            if !super::ending::exists(pass, &self.folder_id).await? {
                return Ok(true);
            }
            let destination = self.destination(pass, all).await?;
            self.give_to_user(pass, share).await?;
            let is_gone =
                empty_into(pass, (share, &self.folder_id, &self.path), &destination).await?;
            pass.count("homes", u64::from(is_gone));
            Ok::<_, Failure>(is_gone)
        };
        Box::pin(moved).await.or_else(|failure| pass.fail(&self.path, failure).map(|()| false))
    }

    async fn destination(&self, pass: &Pass, all: &[Share]) -> Result<String, Failure> {
        if let Some(id) = pass.journal.get(DESTINATIONS, &self.folder_id)? {
            return Ok(id);
        }
        let mut owned = all.iter().filter(|share| share.owner_id == self.user_id);
        let id = match owned.clone().find(|share| share.share_type == ShareType::Personal) {
            Some(personal) if shares::is_private(pass, personal).await? => personal.id.clone(),
            _ => {
                let name = format!("{} (imported)", label(&[&self.user_name]));
                let detail = format!(
                    "The user's personal share is open to others. These files are in {name}."
                );
                pass.report(Renamed, &self.path, detail);
                let description = Some(people::origin(pass));
                match owned.find(|it| it.name == name && it.description == description) {
                    Some(created) => created.id.clone(),
                    None => {
                        let new = CreateShare {
                            name,
                            share_type: Some(ShareType::Project),
                            owner_id: Some(self.user_id.clone()),
                            description,
                            quota_bytes: None,
                            is_public: false,
                            settings: None,
                        };
                        pass.engine.client.create_share(&new).await?.id
                    }
                }
            }
        };
        pass.journal.put(DESTINATIONS, &self.folder_id, &id)?;
        pass.commit().await.map(|()| id)
    }

    /// Makes the user the owner of what the connector has created in the folder.
    async fn give_to_user(&self, pass: &Pass, share: &str) -> Result<(), Failure> {
        let (client, folder_id) = (&pass.engine.client, Some(self.folder_id.clone()));
        let query = SnapshotQuery { share_id: share.to_owned(), folder_id };
        let (mut lines, mut items) = (client.snapshot_minimal(&query).await?, Vec::new());
        while let Some(line) = lines.next().await? {
            if let MinimalSnapshotLine::Item(item) = line {
                items.push(item.id().to_owned());
            }
        }
        for batch in items.chunks(ATTRIBUTIONS_MAX) {
            let attribution = |id: &String| {
                let mut attribution = Attribution::new(id.clone());
                attribution.owner_id = Some(self.user_id.clone());
                attribution
            };
            client.import_attributions(batch.iter().map(attribution).collect()).await?;
        }
        Ok(())
    }
}
