//! Checks C3 for an ignored file: it stays local when the ignore file vanishes or is replaced. It
//! runs last and has its own random stream, so it does not affect the rest of a seed.

use simulator_world::Chance;

use super::checks::{CONVERGENCE, NO_INVENTION, violation};
use super::settle::{POLL_INTERVAL, SETTLES_WITHIN};
use super::{NAMES, SyncFixture, absolute};
use crate::check::Violation;

const IGNORE_FILE: &str = "team/.scaidriveignore";
const PRIVATE_FILE: &str = "team/private.key";

impl SyncFixture {
    /// The first user has the ignored file. That user or the second changes the ignore file.
    pub(super) async fn check_ignore_file(&self, seed: u64) -> Result<(), Violation> {
        let chance = Chance::new(seed, "ignore file");
        if !chance.happens(0.25) {
            return Ok(());
        }
        let author = usize::from(chance.happens(0.5));
        let replacement = chance.happens(0.5).then_some("*.o");
        self.cluster.note(format_args!("phase ignore file"));
        self.set_and_sync(0, IGNORE_FILE, Some("*.key")).await?;
        self.set_file(0, PRIVATE_FILE, Some("private"));
        self.set_and_sync(author, IGNORE_FILE, replacement).await?;
        // The private file would be uploaded no later than this one.
        self.set_and_sync(0, "team/public.txt", Some("public")).await?;
        let is_published = Box::pin(self.view()).await.tree.contains_key(PRIVATE_FILE);
        let found = is_published.then(|| (PRIVATE_FILE.to_owned(), "is uploaded".to_owned()));
        violation(NO_INVENTION, "the ignore file changed", found.as_slice()).map_or(Ok(()), Err)
    }

    /// Writes or deletes a file that the ledger does not know.
    fn set_file(&self, user: usize, path: &str, content: Option<&str>) {
        self.cluster.note(format_args!("user {} sets {path} to {content:?}", NAMES[user]));
        let disk = self.users.devices[user].machine.user();
        let result = match content {
            Some(text) => disk.write(absolute(path), text.as_bytes()),
            None => disk.remove(absolute(path)),
        };
        result.expect("all faults have ended");
    }

    /// Also waits until the other user has the change.
    async fn set_and_sync(
        &self,
        user: usize,
        path: &str,
        content: Option<&str>,
    ) -> Result<(), Violation> {
        self.set_file(user, path, content);
        let (other, start) = (&self.users.devices[1 - user], self.cluster.now());
        while self.cluster.now() - start < SETTLES_WITHIN {
            self.cluster.sleep(POLL_INTERVAL).await;
            let found = other.machine.user().read(absolute(path)).ok();
            if found.as_deref() == content.map(str::as_bytes) {
                return Ok(());
            }
        }
        let finding = (path.to_owned(), "differs between two devices".to_owned());
        violation(CONVERGENCE, "a change has not arrived", &[finding]).map_or(Ok(()), Err)
    }
}
