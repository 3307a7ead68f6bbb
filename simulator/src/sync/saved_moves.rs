//! Checks that a file keeps its id (C4) through any order of saves and moves that a client can
//! follow. It runs late and has its own random stream, so it does not affect the rest of a seed.

use node_base::Duration;
use simulator_world::Chance;

use super::checks::{CONVERGENCE, IDENTITY, violation};
use super::script::DeviceFault;
use super::server::ServerView;
use super::settle::SETTLES_WITHIN;
use super::{QUIET, SyncFixture, absolute, is_within, split};
use crate::check::Violation;

const TOP: &str = "team/reports";
const SERIES: u64 = 4;
const STEPS_MAX: u64 = 6;
/// The number of this check's fault, which no plan uses.
const OUTAGE: usize = usize::MAX;

fn fail(guarantee: &'static str, path: &str, what: &str) -> Result<(), Violation> {
    let finding = (path.to_owned(), what.to_owned());
    violation(guarantee, "a file was saved and moved", &[finding]).map_or(Ok(()), Err)
}

/// A file that is in one of two folders.
struct Document {
    /// The first is the one that holds it.
    folders: [String; 2],
    name: String,
    content: String,
}

impl Document {
    fn path(&self) -> String {
        format!("{}/{}", self.folders[0], self.name)
    }
}

impl SyncFixture {
    /// Where the watcher pairs renames, the steps may come at once or offline. Elsewhere, each one
    /// follows as soon as the server has the one before.
    pub(super) async fn check_saved_moves(&self, seed: u64) -> Result<(), Violation> {
        let (chance, device) = (Chance::new(seed, "saved moves"), &self.users.devices[0]);
        self.cluster.note(format_args!("phase saved moves"));
        let folders = ["one", "two"].map(|name| format!("{TOP}/{name}"));
        let mut file = Document { folders, name: "report.txt".into(), content: "report".into() };
        for folder in &file.folders {
            device.make_folder(folder);
            self.set_file(0, &format!("{folder}/index.txt"), Some(folder));
        }
        self.users.state().ledger.add_content(&file.content);
        self.set_and_sync(0, &file.path(), Some(&file.content)).await?;
        self.cluster.sleep(QUIET + device.options.time_step).await;
        let id = Box::pin(self.require_on_server(&file)).await?.ids[&file.path()];

        let is_followed =
            device.options.event_delay_max.is_zero() && !device.options.splits_renames;
        for series in 0..SERIES {
            if is_followed && chance.happens(0.5) {
                device.set_fault(OUTAGE, Some(DeviceFault::Outage));
            }
            for step in (series * STEPS_MAX..).take(chance.range(2..STEPS_MAX + 1) as usize) {
                self.save_or_move(&mut file, step, &chance);
                if !is_followed {
                    Box::pin(self.require_on_server(&file)).await?;
                } else if chance.happens(0.5) {
                    self.cluster.sleep(Duration::from_millis(chance.range(0..400))).await;
                }
            }
            device.set_fault(OUTAGE, None);
            Box::pin(self.require_on_server(&file)).await?;
            self.cluster.sleep(QUIET).await;
            if Box::pin(self.require_on_server(&file)).await?.ids[&file.path()] != id {
                return fail(IDENTITY, &file.path(), "has another id");
            }
        }
        Ok(())
    }

    fn save_or_move(&self, file: &mut Document, step: u64, chance: &Chance) {
        let (device, mut from) = (&self.users.devices[0], file.path());
        let to = match chance.range(0..5) {
            0 => {
                file.name = format!("report-{step}.txt");
                file.path()
            }
            1 => {
                file.folders.swap(0, 1);
                file.path()
            }
            2 => {
                let folder = &mut file.folders[usize::from(chance.happens(0.3))];
                from = std::mem::replace(folder, format!("{TOP}/folder-{step}"));
                folder.clone()
            }
            _ => {
                file.content = format!("draft {}", "!".repeat(step as usize + 2));
                self.users.state().ledger.add_content(&file.content);
                device.note(format_args!("has its user save {from}"));
                let saved = device.machine.user().save(absolute(&from), file.content.as_bytes());
                return saved.expect("all faults have ended");
            }
        };
        device.note(format_args!("has its user move {from} to {to}"));
        device.machine.user().rename(absolute(&from), absolute(&to)).expect("the path is free");
    }

    /// Waits until the server has both folders, and the file at its path alone.
    async fn require_on_server(&self, file: &Document) -> Result<ServerView, Violation> {
        let (start, path) = (self.cluster.now(), file.path());
        loop {
            let (view, waited) = (Box::pin(self.view()).await, self.cluster.now() - start);
            let is_copy = |at: &&String| is_within(at, TOP) && split(at).1.starts_with("report");
            let copies = Vec::from_iter(view.tree.keys().filter(|it| *it != TOP).filter(is_copy));
            if copies == [&path]
                && view.tree[&path].as_ref() == Some(&file.content)
                && file.folders.iter().all(|folder| view.tree.contains_key(folder))
            {
                return Ok(view);
            }
            if waited > SETTLES_WITHIN {
                fail(CONVERGENCE, &path, &format!("is outdated on the server, at {copies:?}"))?;
            }
            self.cluster.sleep(Duration::from_millis(20) + waited / 2).await;
        }
    }
}
