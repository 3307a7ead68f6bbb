//! Checks what becomes of an ignored file when its folder is renamed, and when the ignore file
//! vanishes or is replaced. After its user's own change it is uploaded (C8). After a colleague's,
//! it waits for a choice (C3). It runs last and has its own random stream, so it does not affect
//! the rest of a seed.

use api_sync_engine::folder::{Action, KeptChoice, SkipCause};
use simulator_world::Chance;

use super::checks::{CONVERGENCE, NO_FALSE_ALARM, NO_INVENTION, TRUE_STATUS, violation};
use super::settle::{POLL_INTERVAL, SETTLES_WITHIN};
use super::{NAMES, SyncFixture, absolute};
use crate::check::Violation;

const FOLDER: &str = "team/keys";
const RENAMED_FOLDER: &str = "team/renamed keys";
const PRIVATE_NAME: &str = "private.key";

impl SyncFixture {
    /// The first user has the ignored file. That user or the second makes the changes.
    pub(super) async fn check_ignore_file(&self, seed: u64) -> Result<(), Violation> {
        let chance = Chance::new(seed, "ignore file");
        if !chance.happens(0.25) {
            return Ok(());
        }
        let author = usize::from(chance.happens(0.5));
        let replacement = chance.happens(0.5).then_some("*.o");
        self.cluster.note(format_args!("phase ignore file"));
        let is_nested = chance.happens(0.5);
        let ignore_file =
            |folder: &str| format!("{}/.scaidriveignore", if is_nested { folder } else { "team" });
        let pattern = if is_nested { "/*.key" } else { "/keys/*.key" };
        let routes = Chance::new(seed, "ignore file routes");
        let pattern = match (routes.happens(0.5), routes.happens(0.5)) {
            (false, false) | (true, true) => pattern.to_owned(),
            (false, true) => format!(" \".{pattern}\" # private"),
            (true, false) => format!(".{}", pattern.replace('/', "\\")),
        };
        let disk = |user: usize| self.users.devices[user].machine.user();
        disk(0).create_folders(absolute(FOLDER)).expect("all faults have ended");
        self.set_and_sync(0, &ignore_file(FOLDER), Some(pattern.as_str())).await?;
        self.set_file(0, &format!("{FOLDER}/{PRIVATE_NAME}"), Some("private"));
        self.set_and_sync(0, &format!("{FOLDER}/before.txt"), Some("before")).await?;
        let folder = if chance.happens(0.5) { RENAMED_FOLDER } else { FOLDER };
        if folder != FOLDER {
            self.cluster.note(format_args!("user {} renames {FOLDER}", NAMES[author]));
            disk(author).rename(absolute(FOLDER), absolute(folder)).expect("all faults have ended");
            self.set_and_sync(author, &format!("{folder}/after.txt"), Some("after")).await?;
        }
        self.set_and_sync(author, &ignore_file(folder), replacement).await?;
        // The private file would be uploaded no later than this one.
        self.set_and_sync(0, "team/public.txt", Some("public")).await?;
        let private = format!("{folder}/{PRIVATE_NAME}");
        let fail = |guarantee, what: &str| {
            let finding = (private.clone(), what.to_owned());
            violation(guarantee, "the ignore file changed", &[finding]).map_or(Ok(()), Err)
        };
        if author != 0 {
            if Box::pin(self.view()).await.tree.contains_key(&private) {
                return fail(NO_INVENTION, "is uploaded");
            }
            let (cause, synced) = (
                Some(SkipCause::FormerlyIgnored),
                self.users.devices[0].state().folders[&0].clone(),
            );
            let choice = KeptChoice { cause, upload: true, ..KeptChoice::default() };
            if Box::pin(synced.act(Action::DecideKept(choice))).await.is_err() {
                return fail(TRUE_STATUS, "offers no choice");
            }
        }
        if !self.wait_for_file(1, &private, Some("private")).await {
            return fail(NO_FALSE_ALARM, "matches no pattern, but is not synced");
        }
        Ok(())
    }

    /// Writes or deletes a file that the ledger does not know.
    pub(super) fn set_file(&self, user: usize, path: &str, content: Option<&str>) {
        self.cluster.note(format_args!("user {} sets {path} to {content:?}", NAMES[user]));
        let disk = self.users.devices[user].machine.user();
        let result = match content {
            Some(text) => disk.write(absolute(path), text.as_bytes()),
            None => disk.remove(absolute(path)),
        };
        result.expect("all faults have ended");
    }

    /// Also waits until the other user has the change.
    pub(super) async fn set_and_sync(
        &self,
        user: usize,
        path: &str,
        content: Option<&str>,
    ) -> Result<(), Violation> {
        self.set_file(user, path, content);
        if self.wait_for_file(1 - user, path, content).await {
            return Ok(());
        }
        let finding = (path.to_owned(), "differs between two devices".to_owned());
        violation(CONVERGENCE, "a change has not arrived", &[finding]).map_or(Ok(()), Err)
    }

    /// Returns whether the user's file gets this content in time. `None` stands for no file.
    pub(super) async fn wait_for_file(&self, user: usize, path: &str, text: Option<&str>) -> bool {
        let (device, start) = (&self.users.devices[user], self.cluster.now());
        while self.cluster.now() - start < SETTLES_WITHIN {
            self.cluster.sleep(POLL_INTERVAL).await;
            let found = device.machine.user().read(absolute(path)).ok();
            if found.as_deref() == text.map(str::as_bytes) {
                return true;
            }
        }
        false
    }
}
