//! Checks C8: a file is not left out because its name resembles an ignored one, and not restricted
//! because a restricted file beside it is deleted. It runs last and has its own random stream, so
//! it does not affect the rest of a seed.

use simulator_world::Chance;

use super::checks::{IDENTITY, NO_FALSE_ALARM, NO_INVENTION, violation};
use super::{NAMES, SyncFixture, absolute};
use crate::check::Violation;

const FOLDER: &str = "team/office";
const PATTERNS: &str = "*.s\n*.log\n.env\n";
const IGNORED: [&str; 3] = ["start.s", "sales.log", ".env"];
const LOOKALIKES: [&str; 3] = ["boot.S", "sales.bak", ".env.e2e"];

fn in_folder(name: &str) -> String {
    format!("{FOLDER}/{name}")
}

fn fail(guarantee: &'static str, summary: &str, name: &str, what: &str) -> Result<(), Violation> {
    violation(guarantee, summary, &[(in_folder(name), what.to_owned())]).map_or(Ok(()), Err)
}

impl SyncFixture {
    /// The first user makes the changes. The last user must be a member of the share.
    pub(super) async fn check_false_alarms(&self, seed: u64) -> Result<(), Violation> {
        let (chance, device) = (Chance::new(seed, "false alarms"), &self.users.devices[0]);
        if !chance.happens(0.5) {
            return Ok(());
        }
        self.cluster.note(format_args!("phase false alarms"));
        device.machine.user().create_folders(absolute(FOLDER)).expect("all faults have ended");
        // On such a disk, a new file that gets the inode of a restricted one looks like that file.
        let confuses_files = device.options.reuses_inodes && device.options.lacks_birth_times;
        if confuses_files || chance.happens(0.5) {
            Box::pin(self.check_lookalikes()).await
        } else {
            Box::pin(self.check_neighbours()).await
        }
    }

    async fn check_lookalikes(&self) -> Result<(), Violation> {
        let summary = "patterns do not apply as written";
        self.set_and_sync(0, &in_folder(".scaidriveignore"), Some(PATTERNS)).await?;
        for name in IGNORED.into_iter().chain(LOOKALIKES) {
            self.set_file(0, &in_folder(name), Some(name));
        }
        for name in LOOKALIKES {
            if !self.wait_for_file(1, &in_folder(name), Some(name)).await {
                return fail(NO_FALSE_ALARM, summary, name, "matches none, but is not synced");
            }
        }
        let view = Box::pin(self.view()).await;
        let uploaded = IGNORED.into_iter().find(|name| view.tree.contains_key(&in_folder(name)));
        uploaded.map_or(Ok(()), |name| fail(NO_INVENTION, summary, name, "is uploaded"))
    }

    async fn check_neighbours(&self) -> Result<(), Violation> {
        let [minutes, backup, agenda, lunch] =
            ["minutes.txt", "minutes.txt.bak", "agenda.txt", "lunch.txt"].map(in_folder);
        self.set_and_sync(0, &agenda, Some("Monday")).await?;
        self.set_and_sync(0, &minutes, Some("confidential")).await?;
        self.server.restrict(Box::pin(self.view()).await.ids[&minutes]).await;
        // The first device learns of the restriction no later than of this file.
        self.set_and_sync(1, &in_folder("later.txt"), Some("later")).await?;
        self.set_and_sync(0, &backup, Some("still confidential")).await?;

        // The client sees these three changes in one round.
        self.set_file(0, &lunch, Some("soup"));
        let disk = self.users.devices[0].machine.user();
        disk.save(absolute(&agenda), b"Tuesday").expect("all faults have ended");
        self.set_and_sync(0, &minutes, None).await?;

        let (summary, last) = ("a restricted file was deleted", NAMES.len() - 1);
        for (name, content) in [("agenda.txt", "Tuesday"), ("lunch.txt", "soup")] {
            if !self.wait_for_file(last, &in_folder(name), Some(content)).await {
                return fail(NO_FALSE_ALARM, summary, name, "does not reach its folder's readers");
            }
        }
        if self.server.listing(last).await.contains("minutes.txt") {
            return fail(IDENTITY, summary, "minutes.txt.bak", "is readable by the denied user");
        }
        Ok(())
    }
}
