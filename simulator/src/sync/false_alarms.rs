//! Checks C8 on ordinary work: a file is not left out or restricted because of its name or its
//! neighbours, and only a real move raises a question. It runs last, so it does not affect the rest
//! of a seed.

use node_base::Duration;

use super::checks::{IDENTITY, NO_FALSE_ALARM, NO_INVENTION, violation};
use super::script::Routine;
use super::{NAMES, SyncFixture, absolute};
use crate::check::Violation;

const FOLDER: &str = "team/office";
const PATTERNS: &str = "*.s\n*.log\n.env\n";
const IGNORED: [&str; 3] = ["start.s", "sales.log", ".env"];
const LOOKALIKES: [&str; 3] = ["boot.S", "sales.bak", ".env.e2e"];

pub(super) fn in_folder(name: &str) -> String {
    format!("{FOLDER}/{name}")
}

pub(super) fn fail(
    guarantee: &'static str,
    summary: &str,
    name: &str,
    what: &str,
) -> Result<(), Violation> {
    violation(guarantee, summary, &[(in_folder(name), what.to_owned())]).map_or(Ok(()), Err)
}

impl SyncFixture {
    /// The first user makes the changes. The last user must be a member of the share.
    pub(super) async fn check_routine(&self, routine: Routine, seed: u64) -> Result<(), Violation> {
        let device = &self.users.devices[0];
        self.cluster.note(format_args!("phase {routine:?}"));
        self.users.devices.iter().for_each(|device| device.state().asked.clear());
        device.machine.user().create_folders(absolute(FOLDER)).expect("all faults have ended");
        // On such a disk, a new file that gets the inode of a restricted one looks like that file.
        let confuses_files = device.options.reuses_inodes && device.options.lacks_birth_times;
        match routine {
            Routine::DeclinedMove => return Box::pin(self.check_declined_move()).await,
            Routine::OpenDocument => Box::pin(self.check_open_document(seed)).await,
            Routine::Neighbours if !confuses_files => Box::pin(self.check_neighbours()).await,
            Routine::Namesakes if !confuses_files => Box::pin(self.check_namesakes()).await,
            _ => Box::pin(self.check_lookalikes()).await,
        }?;
        self.check_no_question()
    }

    pub(super) fn check_no_question(&self) -> Result<(), Violation> {
        let asked = self.users.devices.iter().flat_map(|device| device.state().asked.clone());
        let findings = Vec::from_iter(asked.map(|path| (path, "was not moved".to_owned())));
        violation(NO_FALSE_ALARM, "a client asks about a move", &findings).map_or(Ok(()), Err)
    }

    /// Writes a file, and denies the last user access to `item`, which is the file or its folder.
    async fn write_restricted(&self, file: &str, item: &str) -> Result<(), Violation> {
        let (device, file) = (&self.users.devices[0], in_folder(file));
        device.make_folder(super::split(&file).0);
        self.set_and_sync(0, &file, Some("confidential")).await?;
        self.server.restrict(Box::pin(self.view()).await.ids[&in_folder(item)]).await;
        // The first device learns of the restriction no later than of this file.
        self.set_and_sync(1, &in_folder("later.txt"), Some("later")).await?;
        self.cluster.sleep(device.options.time_step + Duration::from_secs(1)).await;
        Ok(())
    }

    async fn require_arrival(
        &self,
        summary: &str,
        files: &[(&str, &str)],
    ) -> Result<(), Violation> {
        for (name, content) in files {
            if !self.wait_for_file(NAMES.len() - 1, &in_folder(name), Some(content)).await {
                return fail(NO_FALSE_ALARM, summary, name, "does not reach its folder's readers");
            }
        }
        Ok(())
    }

    async fn check_namesakes(&self) -> Result<(), Violation> {
        self.users.devices[0].make_folder(&in_folder("sales"));
        self.write_restricted("notes.txt", "notes.txt").await?;
        self.set_file(0, &in_folder("notes.txt"), None);
        self.set_and_sync(0, &in_folder("sales/notes.txt"), Some("leads")).await?;
        if self.wait_for_file(1, &in_folder("notes.txt"), None).await {
            self.set_file(0, &in_folder("notes.txt"), Some("menu"));
        }
        let files = [("sales/notes.txt", "leads"), ("notes.txt", "menu")];
        self.require_arrival("a namesake was restricted and deleted", &files).await
    }

    async fn check_declined_move(&self) -> Result<(), Violation> {
        let (device, [old, new]) = (&self.users.devices[0], ["hr/pay.txt", "pay.txt"]);
        self.write_restricted(old, "hr").await?;
        device.state().declines = true;
        self.cluster.note(format_args!("user {} moves {old} to {new}", NAMES[0]));
        let [from, to] = [old, new].map(|it| absolute(&in_folder(it)));
        device.machine.user().rename(from, to).expect("all faults have ended");
        let summary = "a user declined a move";
        if !self.wait_for_file(0, &in_folder(old), Some("confidential")).await {
            return fail(NO_INVENTION, summary, old, "is not moved back");
        }
        if self.server.listing(NAMES.len() - 1).await.contains(new) {
            return fail(IDENTITY, summary, new, "is readable by the denied user");
        }
        Ok(())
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
        self.write_restricted("minutes.txt", "minutes.txt").await?;
        self.set_and_sync(0, &in_folder("minutes.bak"), Some("seconds")).await?;
        self.set_and_sync(0, &backup, Some("still confidential")).await?;

        // The client sees these three changes in one round.
        self.set_file(0, &lunch, Some("soup"));
        let disk = self.users.devices[0].machine.user();
        disk.save(absolute(&agenda), b"Tuesday").expect("all faults have ended");
        self.set_and_sync(0, &minutes, None).await?;

        let (summary, last) = ("a restricted file was deleted", NAMES.len() - 1);
        let files = [("agenda.txt", "Tuesday"), ("lunch.txt", "soup"), ("minutes.bak", "seconds")];
        self.require_arrival(summary, &files).await?;
        if self.server.listing(last).await.contains("minutes.txt") {
            return fail(IDENTITY, summary, "minutes.txt.bak", "is readable by the denied user");
        }
        Ok(())
    }
}
