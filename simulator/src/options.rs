//! The options that a seed determines: cluster size, node settings, fault rates and workloads.
//!
//! Any change to how options are drawn gives old seeds a different meaning, and must raise
//! [`VERSION`]. Seeds are printed with it (`1.42`), so that an outdated seed is rejected.

use std::fmt;
use std::str::FromStr;

use node_base::{Duration, LEVELS, NodeId, SERVING_LEVEL};
use simulator_world::Chance;

use crate::fault::{Plan, victim};
use crate::sync::script::SyncOptions;

pub(crate) const VERSION: u32 = 25;

/// The share of seeds that start below the newest format version.
const OLD_LEVEL_SHARE: f64 = 0.3;
/// Half of the seeds with this many nodes have zones. Some zone has several nodes in each case.
const ZONE_LAYOUTS: [&str; 7] =
    ["abca", "abcab", "aaabc", "abcabc", "aabbcd", "aaaabbc", "abcdabc"];
/// Leaves time for work before, during and after a rolling upgrade.
const OLD_LEVEL_LENGTH_MS_MIN: u64 = 30_000;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Seed(pub(crate) u64);

impl Seed {
    /// Marks the seeds that run sync clients. They are written with an `s`, as in `s42`.
    const SYNC: u64 = 1 << 63;

    /// Returns the sync seed with the same number.
    pub(crate) const fn to_sync(self) -> Self {
        Self(self.0 | Self::SYNC)
    }

    pub(crate) const fn number(self) -> u64 {
        self.0 & !Self::SYNC
    }

    pub(crate) const fn is_sync(self) -> bool {
        self.0 & Self::SYNC != 0
    }
}

impl fmt::Display for Seed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mark = if self.is_sync() { "s" } else { "" };
        write!(f, "{VERSION}.{mark}{}", self.number())
    }
}

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub(crate) enum SeedError {
    #[error("'{0}' is not a seed: expected NUMBER or VERSION.NUMBER")]
    Malformed(String),
    #[error(
        "seed {text} has version {theirs}, but this simulator has version {VERSION} and would \
         run something else; build the commit that printed it"
    )]
    Version { text: String, theirs: u32 },
}

impl FromStr for Seed {
    type Err = SeedError;

    fn from_str(text: &str) -> Result<Self, SeedError> {
        let malformed = || SeedError::Malformed(text.to_owned());
        let (version, number) = text.split_once('.').unzip();
        let number = number.unwrap_or(text);
        let seed = match number.strip_prefix('s') {
            Some(number) => number.parse().map(Self).map(Self::to_sync),
            None => number.parse().map(Self),
        };
        let seed = seed.map_err(|_| malformed())?;
        match version.map(str::parse::<u32>) {
            Some(Err(_)) => Err(malformed()),
            Some(Ok(theirs)) if theirs != VERSION => {
                Err(SeedError::Version { text: text.to_owned(), theirs })
            }
            None | Some(Ok(_)) => Ok(seed),
        }
    }
}

#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Options {
    pub(crate) version: u32,
    pub(crate) seed: u64,
    /// The feature level (the version of commands and formats) at which the cluster starts.
    pub(crate) level: u32,
    /// 1 to 7.
    pub(crate) nodes: u64,
    /// A letter for the zone of each initial node, as in `abca`. `None` if all share one zone.
    pub(crate) zones: Option<&'static str>,
    /// Per node.
    pub(crate) drives: u64,
    pub(crate) members: Members,
    /// The virtual duration of the faults and the workload.
    pub(crate) length_ms: u64,
    pub(crate) tuning: Tuning,
    pub(crate) network: Network,
    pub(crate) faults: Rates,
    pub(crate) damages: DamageLimit,
    pub(crate) workload: Workload,
    /// Whether the clocks finally skip 40 days, so that trash and upload sessions expire.
    pub(crate) expires: bool,
    /// After all other checks, nodes restart without the files that hold their shards.
    pub(crate) loses_packs: bool,
    /// What happens to a drive after the checks of the clients' history.
    pub(crate) drive_trial: Option<DriveTrial>,
    /// Present if sync clients run instead of `workload`.
    pub(crate) sync: Option<SyncOptions>,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct Members {
    /// The number of nodes that join during the run.
    pub(crate) joiners: u64,
    /// How one of the initial nodes leaves.
    pub(crate) leave: Option<Leave>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Leave {
    /// Without moving its shards first.
    Removed,
    /// After its shards have moved to other nodes.
    Drained,
    /// It is destroyed with its drives, and another node joins.
    Replaced,
}

/// Node settings, with values small enough to make rare events happen in a short run.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Tuning {
    pub(crate) snapshot_entries: u64,
    pub(crate) kept_entries: u64,
    pub(crate) log_segment_bytes: u64,
    /// The interval between syncs of the metadata store.
    pub(crate) durable_every_ms: u64,
    /// A node that is unresponsive for this long has its shards rebuilt elsewhere.
    pub(crate) out_after_ms: u64,
    pub(crate) pack_bytes: u64,
    pub(crate) maintenance_seconds: u64,
    pub(crate) round_ms: u64,
    pub(crate) rows_per_command: u32,
    pub(crate) lease_seconds: u64,
    pub(crate) trash_seconds: u64,
    pub(crate) orphan_seconds: u64,
}

/// The network while no fault is active.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Network {
    /// Between nodes.
    pub(crate) delay_us_max: u64,
    /// Between a client and a node, in each direction.
    pub(crate) client_delay_us_max: u64,
    /// The probability that a request's connection breaks.
    pub(crate) client_loss: f64,
}

/// The mean time between two faults of each kind, across the cluster. `None` disables the kind.
#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct Rates {
    pub(crate) crash_ms: Option<u64>,
    pub(crate) pause_ms: Option<u64>,
    pub(crate) partition_ms: Option<u64>,
    pub(crate) bad_network_ms: Option<u64>,
    pub(crate) skew_ms: Option<u64>,
    pub(crate) disk_full_ms: Option<u64>,
    pub(crate) disk_slow_ms: Option<u64>,
    pub(crate) disk_unreadable_ms: Option<u64>,
    pub(crate) disk_unsynced_ms: Option<u64>,
    pub(crate) disk_rot_ms: Option<u64>,
    pub(crate) disk_misdirected_ms: Option<u64>,
    pub(crate) drive_lost_ms: Option<u64>,
    pub(crate) drive_id_corrupt_ms: Option<u64>,
    /// A cluster that starts at an old level has a rolling upgrade instead.
    pub(crate) upgrade_ms: Option<u64>,
    pub(crate) demotion_ms: Option<u64>,
    pub(crate) disk_at_reserve_ms: Option<u64>,
    pub(crate) disk_frozen_ms: Option<u64>,
    pub(crate) drive_unmounted_ms: Option<u64>,
}

/// How much stored data the faults may destroy.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum DamageLimit {
    /// At most one failure domain, which an acknowledged write tolerates.
    Tolerated,
    /// Any amount. Nodes must then report losses, and never return wrong bytes.
    Beyond,
}

/// The number of clients of each kind, and the optional workloads. See [`crate::workload`].
#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct Workload {
    pub(crate) users: u64,
    pub(crate) shares: u64,
    pub(crate) uploaders: u64,
    pub(crate) feed_followers: u64,
    pub(crate) movers: u64,
    pub(crate) deleters: u64,
    /// The number of shares whose access changes. Each uses another way to grant it.
    pub(crate) restricted_shares: u64,
    pub(crate) quota_fillers: u64,
    pub(crate) conflict_clients: u64,
    pub(crate) tenant_admins: u64,
    pub(crate) share_admins: u64,
    pub(crate) settings_clients: u64,
    pub(crate) sign_in_clients: u64,
    pub(crate) backup_clients: u64,
    /// Whether a client copies and moves a folder, and another competes for the leases of jobs.
    pub(crate) jobs: bool,
    /// Whether visitors use external links.
    pub(crate) links: bool,
    /// Whether a client tries to destroy files that are under a legal hold.
    pub(crate) holds: bool,
    /// Whether a client saves and locks files over WebDAV.
    pub(crate) saves: bool,
    /// Whether files are written with attributes.
    pub(crate) attributes: bool,
    /// Whether accounts are linked, enrolled, synced and off-boarded.
    pub(crate) accounts: bool,
    /// Whether two users comment on files.
    pub(crate) comments: bool,
    /// Whether tenants are filled and deleted.
    pub(crate) tenants: bool,
    /// Whether encryption is turned on, keys are rotated, and the key file goes missing.
    pub(crate) encryption: bool,
    /// Whether backups are scheduled.
    pub(crate) backups: bool,
    /// Whether a client uses a token for one folder while items move.
    pub(crate) folder_tokens: bool,
    /// Whether an operator drains a drive and applies drive changes in batches.
    pub(crate) layout: bool,
    /// Whether others remove items from a share, and its owner restores them.
    pub(crate) recovery: bool,
    /// Whether a guest and a link's visitor ask for the past of shared items.
    pub(crate) outsiders: bool,
    /// Whether files are scanned for viruses, and some of them are infected.
    pub(crate) antivirus: bool,
    /// Never drawn. Scenarios and planted bugs set it.
    pub(crate) directed: Option<Directed>,
    /// The longest pause between two operations of a client.
    pub(crate) pause_ms_max: u64,
    pub(crate) file_bytes_max: u64,
}

/// The workloads in `workload/directed`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Directed {
    DropBatches,
    ImportedAccess,
    KeptBack,
    LinkMarks,
    SplitReads,
    TenantFeed,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum DriveTrial {
    /// The only node is started on an older copy of its metadata.
    OldMetadata,
    Drain(DriveDefect),
}

/// Why a drive accepts no writes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum DriveDefect {
    Full,
    ReadOnly,
    Dead,
}

impl DriveDefect {
    pub(crate) const ALL: [Self; 3] = [Self::Full, Self::ReadOnly, Self::Dead];
}

impl DriveTrial {
    fn draw(options: &Options) -> Option<Self> {
        let chance = Chance::new(options.seed, "drive trial");
        if options.nodes == 1 {
            return chance.happens(0.5).then_some(Self::OldMetadata);
        }
        let is_left_alone = !options.loses_packs && !options.workload.layout;
        (options.drives > 1 && is_left_alone).then(|| Self::Drain(pick(&chance, &DriveDefect::ALL)))
    }
}

impl Options {
    pub(crate) fn draw(seed: Seed) -> Self {
        if seed.is_sync() {
            return Self::draw_sync(seed);
        }
        let (mut options, chance) =
            (Self::draw_at_newest_level(seed), Chance::new(seed.0, "level"));
        let zones = Chance::new(seed.0, "zones");
        let mut layouts = ZONE_LAYOUTS.to_vec();
        layouts.retain(|layout| layout.len() as u64 == options.nodes);
        options.zones = (!layouts.is_empty() && zones.happens(0.5)).then(|| pick(&zones, &layouts));
        options.loses_packs = Chance::new(seed.0, "lost packs").happens(0.2);
        let operator = Chance::new(seed.0, "operator");
        options.workload.layout = options.nodes >= 3 && operator.happens(0.3);
        options.drive_trial = DriveTrial::draw(&options);
        options.workload.antivirus = Chance::new(seed.0, "antivirus").happens(0.25);
        if options.workload.backups && operator.happens(0.5) {
            // A loss, a key change, a prune and a repair take several jobs in a row.
            (options.workload.encryption, options.tuning.round_ms) = (true, 200);
            options.length_ms = options.length_ms.max(30_000);
        }
        if chance.happens(OLD_LEVEL_SHARE) {
            options.level = pick(&chance, &Vec::from_iter(SERVING_LEVEL..LEVELS.newest));
            options.length_ms = options.length_ms.max(OLD_LEVEL_LENGTH_MS_MIN);
        }
        options
    }

    /// Draws everything but the level, for scenarios and injected bugs, which need all features.
    pub(crate) fn draw_at_newest_level(Seed(seed): Seed) -> Self {
        let chance = Chance::new(seed, "options");
        let nodes = pick(&chance, &[1, 1, 2, 3, 3, 3, 4, 5, 6, 7]);
        Self {
            version: VERSION,
            seed,
            level: LEVELS.newest,
            nodes,
            zones: None,
            drives: pick(&chance, &[1, 1, 2, 3]),
            members: Members::draw(&Chance::new(seed, "members"), nodes),
            length_ms: chance.range(10_000..45_001),
            tuning: Tuning::draw(&chance),
            network: Network::draw(&chance),
            faults: Rates::draw(&chance, &Chance::new(seed, "drive rates")),
            damages: pick(
                &chance,
                &[DamageLimit::Tolerated, DamageLimit::Tolerated, DamageLimit::Beyond],
            ),
            workload: Workload::draw(&chance, &Chance::new(seed, "jobs")),
            expires: chance.happens(0.3),
            loses_packs: false,
            drive_trial: None,
            sync: None,
        }
    }

    /// A small cluster with little background work, because the clients are under test.
    fn draw_sync(seed: Seed) -> Self {
        let (drawn, chance) =
            (Self::draw_at_newest_level(seed), Chance::new(seed.0, "sync cluster"));
        let Rates { crash_ms, pause_ms, partition_ms, bad_network_ms, disk_slow_ms, .. } =
            drawn.faults;
        let sync = SyncOptions::draw(seed);
        let mut options = Self {
            nodes: if chance.happens(0.1) { 3 } else { 1 },
            drives: 1,
            members: Members::default(),
            length_ms: chance.range(6_000..16_001),
            tuning: Tuning {
                snapshot_entries: 20_000,
                log_segment_bytes: 1 << 16,
                durable_every_ms: 10_000,
                out_after_ms: 600_000,
                pack_bytes: 1 << 16,
                maintenance_seconds: 60,
                round_ms: 2_000,
                rows_per_command: 1_000,
                lease_seconds: 3_600,
                trash_seconds: 60,
                orphan_seconds: 60,
                ..drawn.tuning
            },
            // The devices' own faults lose responses, and those faults end.
            network: Network { client_loss: 0.0, ..drawn.network },
            faults: Rates {
                crash_ms,
                pause_ms,
                partition_ms,
                bad_network_ms,
                disk_slow_ms,
                ..Rates::default()
            },
            damages: DamageLimit::Tolerated,
            workload: Workload::default(),
            expires: false,
            sync: Some(sync),
            ..drawn
        };
        if sync.script.is_some() {
            (options.nodes, options.faults) = (1, Rates::default());
        }
        options
    }

    pub(crate) const fn starts_at_old_level(&self) -> bool {
        self.level < LEVELS.newest
    }

    pub(crate) fn seed(&self) -> Seed {
        Seed(self.seed)
    }

    /// If so, reads may fail, but must still never return wrong bytes.
    pub(crate) fn may_lose_bytes(&self) -> bool {
        self.damages == DamageLimit::Beyond && Plan::draw(self).destroys_data()
    }

    /// Returns the id of the node that replaces a destroyed one.
    pub(crate) fn successor(&self) -> NodeId {
        NodeId(self.nodes + self.members.joiners + 1)
    }

    /// A replacement is in the zone of the node that it replaces. Other new nodes take turns.
    pub(crate) fn zone_of(&self, node: NodeId) -> Option<char> {
        let zones = self.zones?;
        let is_successor = node == self.successor() && self.members.leave == Some(Leave::Replaced);
        let node = if is_successor { victim(self).0 } else { node };
        zones.chars().cycle().nth(usize::try_from(node.0 - 1).ok()?)
    }

    /// Returns the nodes that fail together with this one: those of its zone, or only itself.
    pub(crate) fn domain_of(&self, node: NodeId) -> Vec<NodeId> {
        let is_beside = |other: &NodeId| {
            *other == node || self.zones.is_some() && self.zone_of(*other) == self.zone_of(node)
        };
        (1..=self.node_id_max()).map(NodeId).filter(is_beside).collect()
    }

    /// Returns the highest node id of the run.
    pub(crate) fn node_id_max(&self) -> u64 {
        let is_replaced = self.members.leave == Some(Leave::Replaced);
        self.nodes + self.members.joiners + u64::from(is_replaced)
    }

    pub(crate) fn length(&self) -> Duration {
        Duration::from_millis(self.length_ms)
    }
}

pub(crate) fn pick<T: Copy>(chance: &Chance, from: &[T]) -> T {
    from[chance.range(0..from.len() as u64) as usize]
}

/// Enables a kind of fault in three runs of four.
fn rate(chance: &Chance, often_ms: u64, seldom_ms: u64) -> Option<u64> {
    let mean = chance.range(often_ms..seldom_ms);
    chance.happens(0.75).then_some(mean)
}

impl Members {
    fn draw(chance: &Chance, nodes: u64) -> Self {
        let joiners = pick(chance, &[0, 0, 1, 2]);
        let ways = [Leave::Removed, Leave::Replaced, Leave::Drained].map(Some);
        let leave = pick(chance, &[None, None, None, ways[0], ways[1], ways[2]]);
        // A smaller cluster would lose its quorum or its last copies.
        Self { joiners, leave: leave.filter(|_| nodes >= 3) }
    }
}

impl Tuning {
    fn draw(chance: &Chance) -> Self {
        Self {
            snapshot_entries: pick(chance, &[50, 300, 20_000]),
            kept_entries: pick(chance, &[5, 50, 5_000]),
            log_segment_bytes: pick(chance, &[1 << 16, 1 << 20, 64 << 20]),
            durable_every_ms: pick(chance, &[500, 1_000, 3_000]),
            out_after_ms: pick(chance, &[20_000, 600_000]),
            pack_bytes: pick(chance, &[1 << 16, 1 << 20, 16 << 20]),
            maintenance_seconds: pick(chance, &[1, 5, 20]),
            round_ms: pick(chance, &[200, 500, 1_000]),
            rows_per_command: pick(chance, &[3, 50, 1_000]),
            lease_seconds: pick(chance, &[5, 15, 3_600]),
            trash_seconds: pick(chance, &[1, 10]),
            orphan_seconds: pick(chance, &[3, 10]),
        }
    }
}

impl Network {
    fn draw(chance: &Chance) -> Self {
        Self {
            delay_us_max: pick(chance, &[500, 3_000, 20_000]),
            client_delay_us_max: pick(chance, &[1_000, 20_000, 200_000]),
            client_loss: pick(chance, &[0.0, 0.01, 0.05]),
        }
    }
}

impl Rates {
    fn draw(chance: &Chance, drives: &Chance) -> Self {
        Self {
            crash_ms: rate(chance, 5_000, 40_000),
            pause_ms: rate(chance, 10_000, 60_000),
            partition_ms: rate(chance, 8_000, 60_000),
            bad_network_ms: rate(chance, 10_000, 60_000),
            skew_ms: rate(chance, 10_000, 60_000),
            disk_full_ms: rate(chance, 30_000, 120_000),
            disk_slow_ms: rate(chance, 20_000, 90_000),
            disk_unreadable_ms: rate(chance, 20_000, 90_000),
            disk_unsynced_ms: rate(chance, 30_000, 120_000),
            disk_rot_ms: rate(chance, 20_000, 90_000),
            disk_misdirected_ms: rate(chance, 30_000, 120_000),
            drive_lost_ms: rate(chance, 60_000, 240_000),
            drive_id_corrupt_ms: rate(chance, 60_000, 240_000),
            upgrade_ms: rate(chance, 20_000, 90_000),
            demotion_ms: rate(chance, 30_000, 120_000),
            disk_at_reserve_ms: rate(drives, 15_000, 60_000),
            disk_frozen_ms: rate(drives, 20_000, 90_000),
            drive_unmounted_ms: rate(drives, 20_000, 90_000),
        }
    }
}

impl Workload {
    fn draw(chance: &Chance, jobs: &Chance) -> Self {
        Self {
            users: chance.range(2..5),
            shares: chance.range(1..4),
            uploaders: chance.range(1..4),
            feed_followers: chance.range(1..4),
            movers: chance.range(0..3),
            deleters: chance.range(0..3),
            restricted_shares: chance.range(0..4),
            quota_fillers: chance.range(0..2),
            conflict_clients: chance.range(0..3),
            tenant_admins: u64::from(chance.happens(0.35)),
            share_admins: u64::from(chance.happens(0.35)),
            settings_clients: u64::from(chance.happens(0.35)),
            sign_in_clients: u64::from(chance.happens(0.1)),
            backup_clients: u64::from(chance.happens(0.1)),
            jobs: jobs.happens(0.4),
            links: jobs.happens(0.3),
            holds: jobs.happens(0.3),
            saves: jobs.happens(0.4),
            accounts: jobs.happens(0.3),
            tenants: jobs.happens(0.2),
            encryption: jobs.happens(0.3),
            backups: jobs.happens(0.2),
            comments: jobs.happens(0.3),
            folder_tokens: jobs.happens(0.3),
            attributes: jobs.happens(0.3),
            layout: false,
            recovery: jobs.happens(0.4),
            outsiders: jobs.happens(0.4),
            antivirus: false,
            directed: None,
            pause_ms_max: pick(chance, &[800, 2_000, 4_000]),
            file_bytes_max: pick(chance, &[20_000, 300_000, 1_500_000]),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Options, Seed, SeedError, VERSION};

    #[test]
    fn a_seed_of_another_version_is_rejected() {
        assert_eq!("42".parse(), Ok(Seed(42)));
        assert_eq!(Seed(42).to_string().parse(), Ok(Seed(42)));
        assert_eq!(Seed(42).to_sync().to_string().parse(), Ok(Seed(42).to_sync()));
        let other = format!("{}.42", VERSION + 1);
        let error = SeedError::Version { text: other.clone(), theirs: VERSION + 1 };
        assert_eq!(other.parse::<Seed>(), Err(error));
        for text in ["", "x", "1.", ".4", "-3"] {
            assert_eq!(text.parse::<Seed>(), Err(SeedError::Malformed(text.to_owned())));
        }
    }

    #[test]
    fn the_seed_determines_the_options() {
        let options = Options::draw(Seed(7));
        assert_eq!(Options::draw(Seed(7)), options);
        assert_ne!(Options { seed: 7, ..Options::draw(Seed(8)) }, options);
    }
}
