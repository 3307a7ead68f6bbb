//! A user keeps a document open as LibreOffice or Word does, and saves it after a colleague. Both
//! edits must end in files (C2), and the save must make no second document (C3).

use node_base::Duration;
use simulator_world::Chance;

use super::checks::{NO_INVENTION, NO_LOSS};
use super::false_alarms::{fail, in_folder};
use super::settle::{POLL_INTERVAL, SETTLES_WITHIN};
use super::{CONFLICT_MARK, NAMES, SYNCED, SyncFixture, absolute, split};
use crate::check::Violation;

const DOCUMENT: &str = "Quarterly.docx";
/// The lock file and the temporary file of each editor.
const EDITORS: [[&str; 2]; 2] =
    [[".~lock.Quarterly.docx#", "lu4821x9kq.tmp"], ["~$arterly.docx", "~WRD0001.tmp"]];

impl SyncFixture {
    pub(super) async fn check_open_document(&self, seed: u64) -> Result<(), Violation> {
        let chance = Chance::new(seed, "open document");
        let [colleague, disk] = [0, 1].map(|user| self.users.devices[user].machine.user());
        let [lock, draft] = crate::options::pick(&chance, &EDITORS);
        let [lock, draft, document] =
            [lock, draft, DOCUMENT].map(|it| in_folder(&format!("a/{it}")));
        self.users.devices[0].make_folder(&in_folder("a"));
        self.set_and_sync(0, &document, Some("first")).await?;
        let held = disk.hold(absolute(&document)).expect("it has arrived");
        self.set_file(1, &lock, Some(NAMES[1]));
        self.set_file(0, &document, Some("the colleague's edit"));
        if chance.happens(0.5) {
            self.cluster.sleep(Duration::from_secs(3)).await;
            self.cluster.note(format_args!("user {} renames its folder", NAMES[0]));
            let [from, to] = ["a", "b"].map(|it| absolute(&in_folder(it)));
            colleague.rename(from, to).expect("all faults have ended");
        }
        self.set_and_sync(0, &in_folder("later.txt"), Some("later")).await?;

        // The editor closes the document while it writes, and uses the paths that it knows.
        drop(held);
        self.cluster.sleep(Duration::from_millis(chance.range(0..8_000))).await;
        self.users.devices[1].make_folder(split(&draft).0);
        self.set_file(1, &draft, Some("the user's edit"));
        disk.rename(absolute(&draft), absolute(&document)).expect("all faults have ended");
        let held = disk.hold(absolute(&document)).expect("it was just saved");
        let (summary, start) = ("an open document was saved", self.cluster.now());
        while self.count_edits(0) != (2, 1) && self.cluster.now() - start < SETTLES_WITHIN {
            self.cluster.sleep(POLL_INTERVAL).await;
        }
        if disk.read(absolute(&document)).ok().as_deref() != Some(b"the user's edit") {
            return fail(NO_INVENTION, summary, DOCUMENT, "was changed under its editor");
        }
        drop((held, disk.remove(absolute(&lock))));
        let start = self.cluster.now();
        let tree =
            |user: usize| self.users.devices[user].tree(&format!("{SYNCED}/{}", in_folder("")));
        while tree(0) != tree(1) && self.cluster.now() - start < SETTLES_WITHIN {
            self.cluster.sleep(POLL_INTERVAL).await;
        }
        match [0, 1].map(|user| self.count_edits(user)) {
            [(2, 1), (2, 1)] if tree(0) == tree(1) => Ok(()),
            [(0 | 1, _), _] => fail(NO_LOSS, summary, DOCUMENT, "has an edit that is in no file"),
            _ => fail(NO_INVENTION, summary, DOCUMENT, &format!("ends as {:?}", [0, 1].map(tree))),
        }
    }

    /// Returns how many of a user's files have one of the edits, and how many of those are no
    /// conflict copy.
    fn count_edits(&self, user: usize) -> (usize, usize) {
        let mut tree = self.users.devices[user].tree(SYNCED);
        tree.retain(|_, content| content.as_ref().is_some_and(|it| it.ends_with("'s edit")));
        (tree.len(), tree.keys().filter(|path| !path.contains(CONFLICT_MARK)).count())
    }
}
