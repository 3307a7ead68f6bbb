//! Checks that a disk which numbers its items again at each mount changes nothing on the server.

use node_base::Duration;

use super::checks::{NO_INVENTION, violation};
use super::{SHARES, SyncFixture, absolute};
use crate::check::Violation;

const MARKER: &str = "team/mounted.txt";

impl SyncFixture {
    /// Mounts the disk of the first two users again, if it has no birth times.
    pub(super) async fn check_remounts(&self) -> Result<(), Violation> {
        let devices = self.users.devices.iter().take(2);
        for device in devices.filter(|it| it.options.lacks_birth_times) {
            self.set_and_sync(1 - device.index, MARKER, Some(&device.index.to_string())).await?;
            self.cluster.sleep(Duration::from_secs(5)).await;
            let before = Box::pin(self.view()).await;
            device.note(format_args!("is mounted again"));
            device.restart();
            for share in SHARES {
                device.machine.renumber(&absolute(share), &device.chance);
            }
            self.set_and_sync(device.index, MARKER, Some("mounted")).await?;
            self.cluster.sleep(Duration::from_secs(5)).await;
            let after = Box::pin(self.view()).await;
            let differs = |path: &&String| {
                before.ids.get(*path) != after.ids.get(*path)
                    || *path != MARKER && before.tree.get(*path) != after.tree.get(*path)
            };
            let changed = before.ids.keys().chain(after.ids.keys()).filter(differs);
            let findings = Vec::from_iter(changed.map(|it| (it.clone(), "has changed".to_owned())));
            violation(NO_INVENTION, "new inode numbers changed the server", &findings)
                .map_or(Ok(()), Err)?;
        }
        Ok(())
    }
}
