//! A folder in an SMB share as a [`Source`].

mod accounts;
mod attributes;
mod descriptor;
mod handle;
mod links;
mod negotiate;
mod pipe;
mod read;
mod scan;
mod share;
mod share_info;
mod status;
mod sticky;
mod watch;
mod write;

use std::sync::Arc;
use std::time::Instant;

use api_egress::EgressPolicy;
use futures_util::future::BoxFuture;
use smb2::types::flags::FileAccessMask;
use tokio::sync::Mutex;

use self::accounts::Accounts;
use self::descriptor::Descriptor;
use self::handle::SHARE_ALL;
use self::share::Share;
use crate::acl::{Acl, OwnerGrant};
use crate::config::SmbConfig;
use crate::error::{ErrorKind, SourceError};
use crate::source::{ByteStream, Entry, Hints, Listing, Source, SourceFuture, Upload, Version};
use crate::{names, runtime};

/// The outcome of an attempt to connect, and when it ended.
type Attempt = (Result<Arc<Share>, SourceError>, Instant);

pub struct SmbSource {
    config: SmbConfig,
    policy: EgressPolicy,
    connection: Mutex<Option<Attempt>>,
    accounts: Mutex<Accounts>,
}

impl SmbSource {
    pub fn new(config: SmbConfig, policy: EgressPolicy) -> Self {
        Self { config, policy, connection: Mutex::default(), accounts: Mutex::default() }
    }

    async fn share(&self) -> Result<Arc<Share>, SourceError> {
        let started = runtime::now();
        let mut connection = self.connection.lock().await;
        match &*connection {
            Some((Ok(share), _)) if !share.connection.is_disconnected() => {
                return Ok(Arc::clone(share));
            }
            // Concurrent callers share one failure: each would wait for its own timeout.
            Some((Err(error), ended)) if *ended > started => return Err(error.clone()),
            _ => {}
        }
        let result = Box::pin(Share::connect(&self.config, &self.policy)).await;
        *connection = Some((result.clone(), runtime::now()));
        result
    }

    async fn acl(&self, share: Arc<Share>, path: &str) -> Result<Acl, SourceError> {
        let descriptor = Descriptor::parse(&share.descriptor(path).await?.1)?;
        self.accounts.lock().await.acl(&share, &descriptor).await
    }
}

impl Source for SmbSource {
    fn test(&self) -> SourceFuture<'_, String> {
        Box::pin(async move {
            let share = self.share().await?;
            scan::open_base(&share).await?.close().await?;
            let dialect = share.connection.params().map(|params| params.dialect.to_string());
            let is_signed = share.connection.current_session().is_some_and(|s| s.should_sign);
            let protection = match (share.connection.should_encrypt(), is_signed) {
                (true, _) => "encrypted",
                (false, true) => "signed, not encrypted",
                (false, false) => "as a guest, not signed",
            };
            let (server, name) = (&share.tree.server, &share.tree.share_name);
            let dialect = dialect.unwrap_or_default();
            Ok(format!(r"Connected to \\{server}\{name} ({dialect}, {protection})."))
        })
    }

    fn allow_sign_in(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move { share::gate(&self.config).end_pause().await })
    }

    fn scan<'a>(
        &'a self,
        descend: &'a (dyn Fn(&Entry) -> bool + Send + Sync),
    ) -> SourceFuture<'a, Listing> {
        Box::pin(async move {
            let share = self.share().await?;
            match Box::pin(scan::scan(&share, descend)).await {
                // A connection that was idle since the last scan may have been dropped.
                Err(error) if error.kind == ErrorKind::Unreachable => {
                    Box::pin(scan::scan(&self.share().await?, descend)).await
                }
                result => result,
            }
        })
    }

    fn stat<'a>(&'a self, path: &'a str) -> SourceFuture<'a, Option<Entry>> {
        Box::pin(async move {
            let share = self.share().await?;
            match share.visit(path, FileAccessMask::FILE_READ_ATTRIBUTES, SHARE_ALL, None).await {
                Ok(visit) => Ok(Some(visit.attributes.entry(path.to_owned()))),
                Err(error) if error.kind == ErrorKind::NotFound => Ok(None),
                Err(error) => Err(error),
            }
        })
    }

    fn read<'a>(&'a self, file: &'a Entry) -> SourceFuture<'a, ByteStream> {
        Box::pin(async move { read::read(self.share().await?, file).await })
    }

    fn write<'a>(&'a self, upload: Upload<'a>) -> SourceFuture<'a, Entry> {
        Box::pin(async move {
            if upload.replaces.is_none() {
                self.check_path(upload.path)?;
            }
            let share = self.share().await?;
            Box::pin(write::write(share, upload)).await
        })
    }

    fn create_folder<'a>(&'a self, path: &'a str) -> SourceFuture<'a, Entry> {
        Box::pin(async move {
            self.check_path(path)?;
            write::create_folder(&self.share().await?, path).await
        })
    }

    fn rename<'a>(&'a self, entry: &'a Entry, to: &'a str) -> SourceFuture<'a, Entry> {
        Box::pin(async move {
            self.check_path(to)?;
            write::rename(&self.share().await?, entry, to).await
        })
    }

    fn delete<'a>(&'a self, entry: &'a Entry) -> SourceFuture<'a, ()> {
        Box::pin(async move { write::delete(&self.share().await?, entry).await })
    }

    fn permissions<'a>(&'a self, entry: &'a Entry) -> SourceFuture<'a, Acl> {
        Box::pin(async move { self.acl(self.share().await?, &entry.path).await })
    }

    fn owner_grant<'a>(&'a self, entry: &'a Entry) -> SourceFuture<'a, Option<OwnerGrant>> {
        Box::pin(async move {
            let share = self.share().await?;
            let item = Descriptor::parse(&share.descriptor(&entry.path).await?.1)?;
            if item.unix_owner().is_some() || item.protected {
                return item.owner_grant(None);
            }
            let folder = share.descriptor(crate::source::split_path(&entry.path).0).await?.1;
            item.owner_grant(Some(&Descriptor::parse(&folder)?))
        })
    }

    fn is_sticky<'a>(
        &'a self,
        folder: &'a Entry,
        files: &'a [Entry],
    ) -> SourceFuture<'a, Option<bool>> {
        Box::pin(async move {
            let share = self.share().await?;
            let acl = self.acl(Arc::clone(&share), &folder.path).await?;
            let user = share::account(&self.config).1.split('@').next().unwrap_or_default();
            let is_own = acl.entries.iter().map(|entry| &entry.principal).any(|principal| {
                acl.unix_owner.as_ref() == Some(&principal.id)
                    && principal
                        .display_name
                        .as_ref()
                        .is_some_and(|it| it.eq_ignore_ascii_case(user))
            });
            if is_own { Ok(None) } else { sticky::probe(&share, folder, files).await }
        })
    }

    fn permissions_above(&self) -> SourceFuture<'_, Vec<Acl>> {
        Box::pin(async move {
            let share = self.share().await?;
            let (root, mut acls) = (share.at_root(), Vec::new());
            for depth in 0..share.base.len() {
                acls.push(self.acl(Arc::clone(&root), &share.base[..depth].join("/")).await?);
            }
            Ok(acls)
        })
    }

    fn share_permissions(&self) -> SourceFuture<'_, Option<Acl>> {
        Box::pin(async move {
            let share = self.share().await?;
            let Some(descriptor) = Box::pin(share_info::read(&share)).await? else {
                return Ok(None);
            };
            let acl = self.accounts.lock().await.acl(&share, &descriptor).await?;
            Ok(Some(acl))
        })
    }

    fn versions<'a>(&'a self, _: &'a Entry) -> SourceFuture<'a, Vec<Version>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    fn read_version<'a>(&'a self, _: &'a Entry, _: &'a Version) -> SourceFuture<'a, ByteStream> {
        Box::pin(async { Err(SourceError::new(ErrorKind::NotFound, "SMB keeps no versions")) })
    }

    fn hints(&self) -> Option<Hints> {
        Some(watch::hints(self.config.clone(), self.policy.clone()))
    }

    fn check_path(&self, path: &str) -> Result<(), SourceError> {
        names::check_smb(path)
    }
}
