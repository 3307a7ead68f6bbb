//! Checks offline work in a folder that a colleague deletes. Only that work returns (C3), with the
//! folder's restrictions and no others (C4, C8), and a restore merges both. It runs late and has
//! its own random stream, so it does not affect the rest of a seed.

use std::collections::BTreeSet;

use serde_json::json;
use simulator_world::Chance;

use super::checks::{CONVERGENCE, IDENTITY, NO_FALSE_ALARM, NO_INVENTION, violation};
use super::device::StopReason;
use super::settle::{POLL_INTERVAL, SETTLES_WITHIN};
use super::{NAMES, SYNCED, SyncFixture, is_within};
use crate::check::{Violation, id_text};

const FOLDER: &str = "team/bid";
const OFFER: &str = "team/bid/offer.txt";
const DRAFT: &str = "team/bid/plan/draft.txt";
const NOTES: &str = "team/bid/plan/offline-notes.txt";

fn fail(guarantee: &'static str, what: &str) -> Result<(), Violation> {
    let finding = (FOLDER.to_owned(), what.to_owned());
    violation(guarantee, "a user worked in a deleted folder", &[finding]).map_or(Ok(()), Err)
}

impl SyncFixture {
    /// The first user deletes the folder, and the second works in it. The last must be a member.
    pub(super) async fn check_deleted_folder(&self, seed: u64) -> Result<(), Violation> {
        let chance = Chance::new(seed, "deleted folder");
        if !chance.happens(0.4) {
            return Ok(());
        }
        let (is_restricted, edits) = (chance.happens(0.5), chance.happens(0.5));
        let [deleter, worker] = [0, 1].map(|user| &self.users.devices[user]);
        self.cluster.note(format_args!("phase deleted folder"));
        deleter.make_folder(super::split(DRAFT).0);
        self.set_and_sync(0, OFFER, Some("offer")).await?;
        self.set_and_sync(0, DRAFT, Some("draft")).await?;
        self.cluster.sleep(super::QUIET).await;
        worker.close(0, StopReason::Paused);
        while worker.state().folders.contains_key(&0) {
            self.cluster.sleep(POLL_INTERVAL).await;
        }
        let deleted = Box::pin(self.view()).await.ids[FOLDER];
        if is_restricted {
            self.server.restrict(deleted).await;
        }
        self.set_file(0, FOLDER, None);
        self.require_files(&[], &[0]).await?;
        self.set_file(1, NOTES, Some("notes"));
        let mut files = vec![NOTES];
        if edits {
            self.set_file(1, OFFER, Some("a better offer"));
            files.push(OFFER);
        }
        worker.resume(0);
        self.require_files(&files, &[0, 1]).await?;
        if Box::pin(self.view()).await.ids[FOLDER] == deleted {
            return fail(NO_INVENTION, "has left the trash");
        }
        self.check_readers(is_restricted).await?;

        self.cluster.note(format_args!("user {} restores {FOLDER}", NAMES[0]));
        self.server.post(format!("/trash/folder/{}/restore", id_text(&deleted)), &json!({})).await;
        files.extend([DRAFT, if edits { "team/bid/offer (restored).txt" } else { OFFER }]);
        self.require_files(&files, &[0, 1]).await?;
        if Box::pin(self.view()).await.ids[FOLDER] != deleted {
            return fail(IDENTITY, "has another id after its restore");
        }
        self.check_readers(is_restricted).await
    }

    async fn check_readers(&self, is_restricted: bool) -> Result<(), Violation> {
        let is_listed = self.server.listing(NAMES.len() - 1).await.contains(super::split(NOTES).1);
        match (is_restricted, is_listed) {
            (true, true) => fail(IDENTITY, "has a file that the denied user can read"),
            (false, false) => fail(NO_FALSE_ALARM, "has a file that lost a reader"),
            _ => Ok(()),
        }
    }

    /// Waits until the server and these users have exactly these files in the folder, and no
    /// folder at all if there are none.
    async fn require_files(&self, files: &[&str], users: &[usize]) -> Result<(), Violation> {
        let (start, expected) = (self.cluster.now(), BTreeSet::from_iter(files.iter().copied()));
        loop {
            self.cluster.sleep(POLL_INTERVAL * 2 + (self.cluster.now() - start) / 4).await;
            let mut trees = vec![Box::pin(self.view()).await.tree];
            trees.extend(users.iter().map(|user| self.users.devices[*user].tree(SYNCED)));
            let wrong = trees.iter().find_map(|tree| {
                let files = tree.iter().filter(|it| it.1.is_some() && is_within(it.0, FOLDER));
                let found = BTreeSet::from_iter(files.map(|it| it.0.as_str()));
                let is_right = found == expected && tree.contains_key(FOLDER) != found.is_empty();
                (!is_right).then(|| format!("has {found:?} instead of {expected:?}"))
            });
            match wrong {
                None => return Ok(()),
                Some(what) if self.cluster.now() - start > SETTLES_WITHIN => {
                    return fail(CONVERGENCE, &what);
                }
                Some(_) => {}
            }
        }
    }
}
