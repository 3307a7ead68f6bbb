//! One run: bursts of work between faults, then the checks.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Write;
use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use serde_json::Value;
use tests::tree::differences;
use tests::{Device, Hold, Running, SyncNode};

use crate::checks::{self, CONVERGENCE, NO_INVENTION, TRUE_STATUS, require};
use crate::work::{AREAS, Random, USERS, Work, owned_by};

const STEPS: usize = 14;
/// A client that is backing off sends no write, so the wait for one is short.
const WRITE_TIMEOUT: Duration = Duration::from_secs(3);

/// How often each kind of fault took effect.
type FaultCounts = BTreeMap<&'static str, usize>;

struct Run<'a> {
    devices: [Device<'a>; 3],
    is_excluding: [bool; 3],
    random: Random,
    work: Work,
    faults: FaultCounts,
    actions: &'a mut Vec<String>,
}

pub(crate) fn run(
    node: &SyncNode,
    seed: u64,
    logs: &Path,
    actions: &mut Vec<String>,
) -> FaultCounts {
    let devices = node.add_team(seed, USERS, logs);
    let (api, share) = (devices[0].api.clone(), devices[0].share.clone());
    let cursor = node.runtime.block_on(api.latest_cursor(&share));
    let changes = || node.runtime.block_on(api.changes_since(&share, &cursor));
    let (work, random) = (Work::new(seed, &devices[0].root()), Random::new(seed));
    let faults = FaultCounts::new();
    let mut run = Run { devices, is_excluding: [false; 3], random, work, faults, actions };
    for device in &mut run.devices {
        assert_eq!(device.sync_once(&[]).code, Some(0), "the first sync of {}", device.name);
        device.start(&[]);
    }
    (0..STEPS).for_each(|_| run.step());
    for user in 0..USERS.len() {
        // Another user may have moved a file with an unsent edit into the excluded folder.
        if run.is_excluding[user] && run.work.expected.is_none() {
            run.change_selection(user);
        }
        run.recover(user);
        run.note(user, "stops working");
    }
    let result = checks::wait_for_convergence(&run.devices, run.is_excluding);
    let history = changes();
    checks::check_result(&run.work, &result);
    checks::check_no_loss(&run.work, &run.devices, &history);
    for user in 0..USERS.len() {
        run.check_alive(user);
        let device = &mut run.devices[user];
        device.kill();
        let ran = device.sync_once(&["--reset-filters"]);
        let sent = changes().split_off(history.len());
        let describe = |change: &Value| {
            let [kind, from, to] = ["change_type", "old_path", "new_path"].map(|it| &change[it]);
            format!("{} was idle, but sent {kind}: {from} to {to}", device.name)
        };
        require(NO_INVENTION, sent.iter().map(describe));
        require(CONVERGENCE, (ran.code != Some(0)).then_some(ran.errors));
        require(TRUE_STATUS, differences([device.name, "server"], &device.local_tree(), &result));
    }
    run.faults
}

impl Run<'_> {
    fn note(&mut self, user: usize, event: &str) {
        let line = format!("{}: {event}", USERS[user]);
        self.devices.iter().for_each(|device| device.note(&line));
        self.actions.push(line);
    }

    fn note_fault(&mut self, user: usize, fault: &'static str) {
        *self.faults.entry(fault).or_default() += 1;
        self.note(user, fault);
    }

    fn step(&mut self) {
        for user in 0..USERS.len() {
            self.check_alive(user);
            if self.random.below(3) > 0 {
                self.recover(user);
            }
            if self.random.below(2) == 0 {
                self.make_changes(user);
            }
        }
        // Short pauses make faults hit clients that are still busy with these changes.
        let pause_max = [300, 2_000][self.random.below(2)];
        sleep(Duration::from_millis(self.random.below(pause_max) as u64));
        let user = self.random.below(USERS.len());
        match self.random.below(12) {
            0 | 1 => self.kill(user),
            2 => self.disconnect(user),
            3 | 4 => self.lose_response(user),
            5 | 6 => self.change_selection(user),
            7 | 8 => self.overflow_watcher(user),
            9 => self.check_single_sync(user),
            _ => {}
        }
    }

    fn make_changes(&mut self, user: usize) {
        let root = self.devices[user].root();
        for _ in 0..=self.random.below(3) {
            let action = self.work.choose(user, &root);
            self.note(user, &format!("{action:?}"));
            if let Err(error) = self.work.apply(&root, &action) {
                let problem = format!("{action:?} failed: {error}");
                self.note(user, &problem);
                require(NO_INVENTION, self.work.expected.is_some().then_some(problem));
            }
        }
    }

    fn check_alive(&mut self, user: usize) {
        let status = self.devices[user].process.as_mut().and_then(Running::exit_status);
        require(CONVERGENCE, status.map(|it| format!("the client of {} ended: {it}", USERS[user])));
    }

    fn filter_flags(&self, user: usize) -> Vec<&'static str> {
        if self.is_excluding[user] {
            vec!["--exclude", AREAS[user]]
        } else {
            vec!["--reset-filters"]
        }
    }

    /// Ends an outage, and restarts a killed client.
    fn recover(&mut self, user: usize) {
        if self.devices[user].proxy.is_offline() {
            self.note(user, "is online");
            self.devices[user].proxy.set_online(true);
        }
        if self.devices[user].process.is_none() {
            let flags = self.filter_flags(user);
            self.note(user, &format!("starts with {}", flags.join(" ")));
            self.devices[user].start(&flags);
        }
    }

    fn kill(&mut self, user: usize) {
        self.check_alive(user);
        if self.devices[user].process.take().is_some() {
            self.note_fault(user, "kill");
        }
    }

    fn disconnect(&mut self, user: usize) {
        self.devices[user].proxy.set_online(false);
        self.note_fault(user, "outage");
    }

    fn change_selection(&mut self, user: usize) {
        self.kill(user);
        self.is_excluding[user] ^= true;
        self.note_fault(user, "changed selection");
    }

    fn lose_response(&mut self, user: usize) {
        self.recover(user);
        self.devices[user].proxy.hold(Hold::WriteResponses);
        self.make_changes(user);
        let start = Instant::now();
        while !self.devices[user].proxy.has_held() && start.elapsed() < WRITE_TIMEOUT {
            sleep(Duration::from_millis(20));
        }
        if self.devices[user].proxy.has_held() {
            self.note_fault(user, "lost response");
        }
        match self.random.below(2) {
            0 => self.kill(user),
            _ => self.disconnect(user),
        }
        self.devices[user].proxy.release();
        self.make_changes(user);
    }

    /// Fills the event queue of a suspended client, so that the kernel drops the events of the
    /// changes that follow.
    fn overflow_watcher(&mut self, user: usize) {
        let device = &self.devices[user];
        device.process.iter().for_each(Running::suspend);
        if device.process.as_ref().is_some_and(has_watches) {
            fill_event_queue(&device.root());
            self.note_fault(user, "watcher overflow");
        }
        self.make_changes(user);
        self.devices[user].process.iter().for_each(Running::resume);
    }

    /// A `sync --once` that succeeds has sent all of its user's changes.
    fn check_single_sync(&mut self, user: usize) {
        self.kill(user);
        self.note(user, "syncs once");
        let device = &self.devices[user];
        device.proxy.set_online(true);
        if device.sync_once(&self.filter_flags(user)).code == Some(0)
            && let Some(expected) = &self.work.expected
        {
            let [expected, stored] = [expected, &device.remote_tree()].map(|it| owned_by(user, it));
            let guarantees = format!("{TRUE_STATUS} or {NO_INVENTION}");
            require(&guarantees, differences(["the user's work", "server"], &expected, &stored));
        }
    }
}

fn has_watches(client: &Running) -> bool {
    let descriptors = fs::read_dir(format!("/proc/{}/fdinfo", client.pid()));
    let mut descriptors = descriptors.into_iter().flatten().flatten();
    descriptors.any(|it| fs::read_to_string(it.path()).is_ok_and(|it| it.contains("inotify wd")))
}

fn fill_event_queue(root: &Path) {
    let capacity = fs::read_to_string("/proc/sys/fs/inotify/max_queued_events").expect("Linux");
    // The kernel merges an event with an equal one before it, so two files take turns.
    let paths = ["one~", "two~"].map(|name| root.join(name));
    let mut files = paths.each_ref().map(|path| File::create(path).expect("writable"));
    for event in 0..=capacity.trim().parse::<usize>().expect("a number") {
        files[event % 2].write_all(b".").expect("writable");
    }
    paths.iter().for_each(|path| fs::remove_file(path).expect("writable"));
}
