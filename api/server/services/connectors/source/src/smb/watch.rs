//! Change notifications, on a connection of their own.

use std::time::Duration;

use api_egress::EgressPolicy;
use futures_util::{StreamExt, stream};
use smb2::types::status::NtStatus;
use smb2::{WatchOptions, Watcher};

use super::share::Share;
use super::status::from_error;
use crate::config::SmbConfig;
use crate::error::{ErrorKind, SourceError};
use crate::names::TEMPORARY_PREFIX;
use crate::runtime;
use crate::sign_in::is_sign_in_rejection;
use crate::source::{Hints, split_path};

const RECONNECT_PAUSE: Duration = Duration::from_secs(3);
/// For a server that rejects the share or has no notifications.
const REJECTED_PAUSE: Duration = Duration::from_secs(300);

struct Watch {
    config: SmbConfig,
    policy: EgressPolicy,
    watcher: Option<Watcher>,
    pause: Duration,
    is_rejected: bool,
}

pub(super) fn hints(config: SmbConfig, policy: EgressPolicy) -> Hints {
    let watch = Watch { config, policy, watcher: None, pause: Duration::ZERO, is_rejected: false };
    let next = |mut watch: Watch| async move {
        Box::pin(watch.next()).await;
        Some(((), watch))
    };
    stream::unfold(watch, next).boxed()
}

impl Watch {
    async fn next(&mut self) {
        loop {
            let error = match Box::pin(self.wait()).await {
                Ok(()) => return,
                Err(error) => error,
            };
            self.watcher = None;
            let is_rejected = is_sign_in_rejection(&error.message);
            self.pause = match error.kind {
                ErrorKind::Unreachable | ErrorKind::Locked => RECONNECT_PAUSE,
                // These attempts end at the sign-in gate until it opens.
                _ if is_rejected => RECONNECT_PAUSE,
                _ => REJECTED_PAUSE,
            };
            // The hint starts a run, which shows the rejection to administrators.
            if !std::mem::replace(&mut self.is_rejected, is_rejected) && is_rejected {
                return;
            }
        }
    }

    async fn wait(&mut self) -> Result<(), SourceError> {
        let Some(watcher) = &mut self.watcher else {
            runtime::sleep(self.pause).await;
            self.watcher = Some(Box::pin(subscribe(&self.config, &self.policy)).await?);
            // Changes before this moment were not reported.
            return Ok(());
        };
        loop {
            let events = match Box::pin(watcher.next_events()).await {
                Ok(events) => events,
                // The server's buffer overflowed.
                Err(error) if error.status() == Some(NtStatus::NOTIFY_ENUM_DIR) => return Ok(()),
                Err(error) => return Err(from_error(error)),
            };
            let mut names = events.iter().map(|event| split_path(&event.filename).1);
            if events.is_empty() || names.any(|name| !name.starts_with(TEMPORARY_PREFIX)) {
                return Ok(());
            }
        }
    }
}

async fn subscribe(config: &SmbConfig, policy: &EgressPolicy) -> Result<Watcher, SourceError> {
    let share = Share::connect(config, policy).await?;
    let (mut connection, base) = (share.connection.clone(), share.base.join("/"));
    let options = WatchOptions::new().recursive(true);
    Box::pin(share.tree.watch_with(&mut connection, &base, options)).await.map_err(from_error)
}
