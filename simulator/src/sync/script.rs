//! Draws a simulated run of sync clients from its seed: options, user actions and device faults.
//!
//! An action names no path. It picks one from the device's files when it happens, so it stays
//! possible when `simulator shrink` removes the actions before it.

use std::fmt;

use simulator_world::Chance;

use super::{COLLEAGUE, NAMES};
use crate::fault::Span;
use crate::options::{Options, Seed, pick};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct SyncOptions {
    /// Whether users work on the same items. Otherwise the exact result is known.
    pub(crate) contends: bool,
    /// Whether the last user changes no file.
    pub(crate) has_idle_user: bool,
    /// Whether one folder has enough files that the client asks before it syncs their deletion.
    pub(crate) has_full_folder: bool,
    pub(crate) obstacle: Option<Obstacle>,
    pub(crate) theme: Option<Theme>,
    pub(crate) routine: Option<Routine>,
    /// Whether the second share has one more reader, so that the client asks before a move there.
    pub(crate) has_extra_reader: bool,
    /// Present if one device runs batches of changes, instead of three that work at once.
    pub(crate) script: Option<Script>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Script {
    /// Runs once, with device faults and with shares that come and go.
    Account,
    /// Runs in one share and in several, which must give the same result (C7).
    Comparison,
}

/// Limits a run to a few actions and faults, which rarely coincide in a general mix.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Theme {
    Saves,
    Renames,
    Deletions,
    Exclusions,
    OpenFiles,
    Drags,
    /// Users pause a share, or stop syncing it and add it again.
    Pauses,
    /// The last user is no member, and syncs two folders that are shared, moved and revoked.
    Sharing,
}

impl Theme {
    fn actions(self) -> &'static [ActionKind] {
        use ActionKind as Kind;
        match self {
            Self::Saves => &[Kind::Edit, Kind::Save],
            Self::Renames => &[Kind::Rename, Kind::RenameFolder, Kind::MoveIntoNewFolder],
            Self::Deletions => &[Kind::Edit, Kind::Edit, Kind::Edit, Kind::DeleteFolder],
            Self::Exclusions => &[Kind::Exclude { is_permanent: false }, Kind::Edit, Kind::Rename],
            Self::OpenFiles => &[Kind::HoldAndAppend, Kind::Edit],
            Self::Drags => &[
                Kind::DragToOtherShare,
                Kind::DragToOtherShare,
                Kind::DragSharedFolder,
                Kind::SaveAndDrag,
                Kind::Create,
                Kind::Edit,
                Kind::Edit,
            ],
            // No deletions, because those in a stopped folder are undone.
            Self::Pauses => &[
                Kind::Pause,
                Kind::StopSyncing,
                Kind::DragToOtherShare,
                Kind::Create,
                Kind::Edit,
                Kind::Rename,
            ],
            Self::Sharing => &[
                Kind::Create,
                Kind::Edit,
                Kind::Save,
                Kind::Rename,
                Kind::Move,
                Kind::Delete,
                Kind::MakeFolder,
                Kind::RenameFolder,
            ],
        }
    }

    /// Adapts a fault that was drawn for a general mix.
    fn aim(self, fault: DeviceFault, chance: &Chance) -> DeviceFault {
        let when = match self {
            Self::Saves => Trigger::AfterWrite,
            Self::Renames if chance.happens(0.3) => return DeviceFault::OutageAfterWrite,
            Self::Renames => Trigger::AfterChanges(1),
            // A restart would hide an edit that the client has forgotten.
            Self::Deletions if chance.happens(0.8) => return DeviceFault::SlowTransfers,
            Self::Deletions => Trigger::AfterWrite,
            Self::Exclusions | Self::OpenFiles | Self::Drags | Self::Pauses | Self::Sharing => {
                return fault;
            }
        };
        DeviceFault::Stop { how: Ending::Kill, when, down_ms: chance.range(1_000..5_000) }
    }
}

/// What small changes must overtake at the end of a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Obstacle {
    SlowUpload,
    SlowDownload,
    BusyProgram,
}

/// The ordinary work with which a run ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Routine {
    /// Files have names that resemble ignored ones.
    Patterns,
    /// A restricted file is deleted, and others are written beside it.
    Neighbours,
    /// A restricted file is deleted, and its name is used again.
    Namesakes,
    /// A user declines a move out of a restricted folder.
    DeclinedMove,
    /// A user saves a document that a colleague has changed since it was opened.
    OpenDocument,
}

impl Routine {
    fn draw(seed: Seed) -> Option<Self> {
        use Routine::{DeclinedMove, Namesakes, Neighbours, OpenDocument, Patterns};
        let all = [Patterns, Neighbours, Namesakes, DeclinedMove, OpenDocument, OpenDocument];
        let chance = Chance::new(seed.0, "routine");
        chance.happens(0.75).then(|| pick(&chance, &all))
    }
}

impl SyncOptions {
    pub(crate) fn draw(seed: Seed) -> Self {
        let chance = Chance::new(seed.0, "sync options");
        let obstacles = [Obstacle::SlowUpload, Obstacle::SlowDownload, Obstacle::BusyProgram];
        let contends = seed.number() % 2 == 1;
        let themes: &[Theme] = match contends {
            true => &[
                Theme::Deletions,
                Theme::Deletions,
                Theme::Renames,
                Theme::OpenFiles,
                Theme::Drags,
            ],
            false => {
                &[Theme::Saves, Theme::Renames, Theme::Exclusions, Theme::Drags, Theme::Pauses]
            }
        };
        let drawn = Self {
            contends,
            has_idle_user: chance.happens(0.4),
            has_full_folder: chance.happens(0.05),
            obstacle: chance.happens(0.3).then(|| pick(&chance, &obstacles)),
            theme: chance.happens(0.3).then(|| pick(&chance, themes)),
            has_extra_reader: chance.happens(0.5),
            routine: Routine::draw(seed),
            script: None,
        };
        let scripted = |script| Self { script: Some(script), theme: None, obstacle: None, ..drawn };
        match seed.number() % 12 {
            0 | 3 | 6 | 9 => scripted(Script::Comparison),
            4 | 7 => scripted(Script::Account),
            2 => Self { theme: Some(Theme::Sharing), has_idle_user: false, ..drawn },
            _ => drawn,
        }
    }

    pub(super) fn shares_folders(self) -> bool {
        self.theme == Some(Theme::Sharing) && self.script.is_none()
    }
}

/// An entry of the plan that concerns one device.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Step {
    User { device: usize, action: Action },
    Fault { device: usize, fault: DeviceFault },
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::User { device, action } => {
                write!(f, "user {}: {:?}", NAMES[*device], action.kind)
            }
            Self::Fault { device, fault } => write!(f, "device {}: {fault:?}", NAMES[*device]),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Action {
    pub(super) kind: ActionKind,
    /// Decides which items it picks.
    pub(super) seed: u64,
    pub(super) timing: Timing,
}

/// When an action happens. One that still waits at the end of its time span happens then.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Timing {
    Now,
    /// Just before one of the engine's file operations, after skipping this many.
    BeforeOperation(u64),
    /// Just before the engine renames or removes an item.
    BeforeChange,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ActionKind {
    Create,
    Edit,
    Save,
    Rename,
    Swap,
    Move,
    Delete,
    MakeFolder,
    MoveIntoNewFolder,
    RenameFolder,
    MoveFolder,
    DeleteFolder,
    EmptyFolder,
    DragToOtherShare,
    SaveAndDrag,
    /// The folder in which all users work goes to the other share.
    DragSharedFolder,
    Pause,
    StopSyncing,
    /// Creates a file with a time that some file systems refuse.
    CreateWithExtremeTime,
    /// Turns a file into an unreadable placeholder for a while.
    Evict,
    DragOutAndBack,
    HoldAndAppend,
    RunBusyProgram,
    Exclude {
        is_permanent: bool,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum DeviceFault {
    Stop {
        how: Ending,
        when: Trigger,
        down_ms: u64,
    },
    Outage,
    /// The outage begins between a write and its response.
    OutageAfterWrite,
    LostResponses,
    LateResponses,
    SlowTransfers,
    FullDisk,
    WatcherOverflow,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Ending {
    Kill,
    PowerLoss,
    Graceful,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Trigger {
    Now,
    /// The server has applied a write, and the response has not arrived.
    AfterWrite,
    /// The engine has renamed, removed or made this many local items.
    AfterChanges(u64),
}

pub(crate) fn draw(options: &Options) -> Vec<Span<Step>> {
    let Some(sync) = options.sync else { return Vec::new() };
    let mut spans = match sync.script {
        Some(_) => draw_batches(options),
        None => draw_actions(options, sync),
    };
    if sync.script != Some(Script::Comparison) {
        spans.extend(draw_faults(options, sync));
    }
    spans
}

/// Draws a script's actions. Their times only order them and divide them into batches.
fn draw_batches(options: &Options) -> Vec<Span<Step>> {
    use ActionKind as Kind;
    let chance = Chance::new(options.seed, "batches");
    let frequent = [Kind::Edit, Kind::DragToOtherShare];
    let others = [
        Kind::Create,
        Kind::MakeFolder,
        Kind::Save,
        Kind::SaveAndDrag,
        Kind::SaveAndDrag,
        Kind::Rename,
        Kind::RenameFolder,
        Kind::Swap,
        Kind::Move,
        Kind::MoveFolder,
        Kind::Delete,
        Kind::DeleteFolder,
    ];
    let (mut spans, mut at_ms) = (Vec::new(), 0);
    while at_ms < options.length_ms {
        let kind = pick(&chance, if chance.happens(0.45) { &frequent[..] } else { &others[..] });
        let action = Action { kind, seed: chance.range(0..u64::MAX), timing: Timing::Now };
        let device = if chance.happens(0.4) { COLLEAGUE } else { 0 };
        spans.push(Span { at_ms, for_ms: 1, fault: Step::User { device, action } });
        at_ms += chance.range(1..1_400);
    }
    spans
}

fn draw_actions(options: &Options, sync: SyncOptions) -> Vec<Span<Step>> {
    use ActionKind as Kind;
    let chance = Chance::new(options.seed, "user actions");
    let mut kinds = vec![
        Kind::Create,
        Kind::Save,
        Kind::Rename,
        Kind::Swap,
        Kind::Move,
        Kind::Delete,
        Kind::MakeFolder,
        Kind::MoveIntoNewFolder,
        Kind::RenameFolder,
        Kind::MoveFolder,
        Kind::DeleteFolder,
        Kind::DragToOtherShare,
        Kind::SaveAndDrag,
        Kind::Pause,
        Kind::CreateWithExtremeTime,
        Kind::Evict,
        Kind::DragOutAndBack,
        Kind::HoldAndAppend,
        Kind::Exclude { is_permanent: chance.happens(0.2) },
    ];
    // With few kinds in a run, the same ones meet more often.
    let share = pick(&chance, &[0.25, 0.4, 0.8]);
    kinds.retain(|_| chance.happens(share));
    kinds.extend([Kind::Edit, pick(&chance, &[Kind::Edit, Kind::Create, Kind::Rename])]);
    kinds.extend(chance.happens(0.1).then_some(Kind::RunBusyProgram));
    kinds.extend(sync.has_full_folder.then_some(Kind::EmptyFolder));
    let (mut spans, mut at_ms) = (Vec::new(), 0);
    while at_ms < options.length_ms {
        let kind = pick(&chance, sync.theme.map_or(&kinds[..], |theme| theme.actions()));
        let timings =
            [Timing::BeforeOperation(chance.range(0..20)), Timing::BeforeChange, Timing::Now];
        let (timing, for_ms) = match kind {
            Kind::DragOutAndBack
            | Kind::HoldAndAppend
            | Kind::Evict
            | Kind::Pause
            | Kind::StopSyncing
            | Kind::Exclude { .. } => (Timing::Now, chance.range(100..7_000)),
            Kind::RunBusyProgram => (Timing::Now, chance.range(500..2_000)),
            _ if chance.happens(0.5) => (Timing::Now, 1),
            _ => (pick(&chance, &timings), 3_000),
        };
        let spares_last = sync.has_idle_user
            && !matches!(kind, Kind::Exclude { .. } | Kind::Pause | Kind::StopSyncing);
        let device = chance.range(0..NAMES.len() as u64 - u64::from(spares_last)) as usize;
        let action = Action { kind, seed: chance.range(0..u64::MAX), timing };
        spans.push(Span { at_ms, for_ms, fault: Step::User { device, action } });
        at_ms += chance.range(1..pick(&chance, &[100, 1_200, 2_500]));
    }
    spans
}

fn draw_faults(options: &Options, sync: SyncOptions) -> Vec<Span<Step>> {
    let chance = Chance::new(options.seed, "device faults");
    let mean_ms = pick(&chance, &[1_200, 2_500, 6_000]);
    crate::fault::draw(options, &chance, Some(mean_ms), 6_000, |chance| {
        let changes = Trigger::AfterChanges(chance.range(1..3));
        let stop = DeviceFault::Stop {
            how: pick(chance, &[Ending::Kill, Ending::Kill, Ending::PowerLoss, Ending::Graceful]),
            when: pick(
                chance,
                &[Trigger::Now, Trigger::AfterWrite, Trigger::AfterWrite, changes, changes],
            ),
            down_ms: chance.range(100..5_000),
        };
        let others = [
            DeviceFault::Outage,
            DeviceFault::OutageAfterWrite,
            DeviceFault::LostResponses,
            DeviceFault::LateResponses,
            DeviceFault::SlowTransfers,
            DeviceFault::FullDisk,
            DeviceFault::WatcherOverflow,
        ];
        let fault = if chance.happens(0.45) { stop } else { pick(chance, &others) };
        let fault = sync.theme.map_or(fault, |theme| theme.aim(fault, chance));
        let devices = if sync.script.is_some() { 1 } else { NAMES.len() as u64 };
        Step::Fault { device: chance.range(0..devices) as usize, fault }
    })
}
