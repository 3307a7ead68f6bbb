//! Each reason to wait, from both sides.

use super::device::{Device, Round};
use crate::{Action, Hold, Notice, OpenChange, Reason, SharedFile, Transfer, Unsynced};

type Cause<'a> = &'a dyn Fn(&mut Device);

const TEAM: &[&str] = &["0/", "0/board/", "0/board/plan", "0/docs/", "0/docs/menu", "0/pay"];

/// `pay` and `board` are restricted.
pub(super) fn team() -> Device {
    let mut device = Device::with(TEAM);
    ["0/pay", "0/board"].iter().for_each(|path| device.restrict(path));
    device.sync();
    device
}

/// Runs commands such as `mv a b; write a; their-rm b; sync` in the first folder. Returns the round
/// that follows them.
pub(super) fn run(device: &mut Device, script: &str) -> Round {
    for command in script.split("; ").filter(|it| !it.is_empty()) {
        let words = Vec::from_iter(command.split(' '));
        let [a, b] = [1, 2].map(|at| {
            words.get(at).map(|it| format!("0/{it}").replace("0/../", "")).unwrap_or_default()
        });
        let (fresh, model) = (device.model.next(), &mut device.model);
        let old = model.content_here(&a);
        match words[0] {
            "mv" => model.move_here(&a, &b),
            "rm" => model.remove_here(&a),
            "mkdir" => model.mkdir_here(&a),
            "write" => model.write_here(&a, fresh),
            "cp" => model.write_here(&b, old.unwrap()),
            "save" => {
                model.remove_here(&a);
                model.write_here(&a, fresh);
                device.documents.insert(fresh, old.unwrap());
            }
            "save-as" => {
                model.write_here(&b, fresh);
                device.documents.insert(fresh, old.unwrap());
            }
            "their-write" => model.write_there(&a, fresh),
            "their-mv" => model.move_there(&a, &b),
            "their-rm" => model.remove_there(&a),
            "purge" => {
                device.purged.insert(model.there[&a].id().to_owned());
                model.remove_there(&a);
            }
            "lock" => drop(device.disk.locked.insert(a)),
            "hold" => drop(device.disk.written.insert(a)),
            "sync" => drop(device.sync()),
            other => panic!("{other} is no command"),
        }
        device.remember_places();
    }
    device.sync()
}

fn held(round: &Round) -> Vec<(&str, Reason)> {
    round.holds.iter().map(|it| (it.path.as_str(), it.reason.clone())).collect()
}

pub(super) fn is_synced(device: &Device) -> bool {
    device.model.listing_here() == device.model.listing_there()
}

pub(super) fn transfers(round: &Round) -> impl Iterator<Item = &Transfer> {
    round.decisions.iter().filter_map(|it| match &it.action {
        Action::Transfer(plan) => Some(&**plan),
        _ => None,
    })
}

#[test]
fn an_open_document_waits_until_it_is_closed() {
    use OpenChange::{Deletion, Move, Rename, Version};
    for (script, expected) in [
        ("lock docs/menu; their-write docs/menu", Some(Version)),
        ("hold docs/menu; their-write docs/menu", Some(Version)),
        ("lock docs/menu; their-write docs/menu; write docs/menu", Some(Version)),
        ("lock docs/menu; their-rm docs", Some(Deletion)),
        ("lock docs/menu; their-mv docs papers", Some(Rename)),
        ("hold docs/menu; their-mv docs/menu menu", Some(Move)),
        ("lock docs/menu; write docs/menu; their-write pay", None),
    ] {
        let mut device = team();
        let round = run(&mut device, script);
        let expected = Vec::from_iter(expected.map(|it| ("docs/menu", Reason::Open(it))));
        assert_eq!(
            (held(&round), is_synced(&device)),
            (expected.clone(), expected.is_empty()),
            "{script}"
        );
        assert!(device.model.here.contains_key("0/docs/menu"), "{script}");
        let saved = device.model.content_here("0/docs/menu").unwrap();
        assert!(
            !script.contains("; write") || device.model.contents().1.contains(&saved),
            "{script}"
        );
        device.disk = Default::default();
        assert!(device.sync().holds.is_empty() && is_synced(&device), "{script}");
    }
}

#[test]
fn only_a_move_that_changes_access_asks() {
    for (script, asked) in [
        ("mv board/plan plan", Some("plan")),
        ("mv docs/menu board/menu", Some("board/menu")),
        ("write board/plan; their-mv board/plan plan", Some("board/plan")),
        ("mv board/plan board/idea", None),
        ("mv docs/menu menu", None),
        ("their-mv board/plan plan", None),
        ("write docs/menu; their-mv docs/menu board/menu", None),
    ] {
        for allow in [false, true] {
            let mut device = team();
            let id = device.model.there["0/board/plan"].id().to_owned();
            let round = run(&mut device, script);
            let expected = Vec::from_iter(asked.map(|path| (path, Reason::Question)));
            assert_eq!((held(&round), is_synced(&device)), (expected, asked.is_none()), "{script}");
            device.answer(0, &round, allow);
            assert!(device.sync().holds.is_empty() && is_synced(&device), "{script}");
            if asked.is_some_and(|it| it.ends_with("plan")) {
                let stays = device.model.there.get("0/board/plan");
                assert_eq!(stays.is_some(), !allow, "{script}");
                assert_eq!(
                    stays.is_some_and(|it| it.id() == id),
                    !allow && script.starts_with("mv")
                );
            }
        }
    }
    let mut device = team();
    device.disk.has_busy_git = true;
    assert!(run(&mut device, "mv board/plan plan").holds.is_empty() && is_synced(&device));
}

#[test]
fn a_file_that_is_saved_while_its_move_waits_keeps_its_id() {
    let mut device = team();
    let id = device.model.there["0/board/plan"].id().to_owned();
    let round = run(&mut device, "mv board/plan plan; sync; save plan; sync; mv plan idea");
    assert_eq!(held(&round), [("idea", Reason::Question)]);
    device.answer(0, &round, true);
    device.sync();
    assert_eq!(device.model.there["0/idea"].id(), id);
}

/// Sixty files, of which 25 are in `d`.
fn many() -> Device {
    let paths =
        Vec::from_iter((0..60).map(|at| format!("0/{}{at}", if at < 25 { "d/" } else { "" })));
    Device::with(&[vec!["0/", "0/d/"], paths.iter().map(String::as_str).collect()].concat())
}

fn removal(numbers: std::ops::Range<u32>) -> String {
    numbers.map(|at| format!("rm {at}; ")).collect()
}

#[test]
fn a_mass_deletion_waits_for_its_confirmation_unless_nothing_is_lost() {
    let mut device = many();
    let round = run(&mut device, &removal(25..60));
    assert!(round.holds.len() == 35 && round.holds.iter().all(|it| it.reason == Reason::Deletion));
    let ids = transfers(&round).last().unwrap().held.ids.clone();
    let additions: String = (100..200).map(|at| format!("write {at}; ")).collect();
    assert_eq!(run(&mut device, &(additions + "sync")).holds.len(), 35);
    device.pass.confirmed = ids.iter().skip(1).cloned().collect();
    assert_eq!(device.sync().holds.len(), 35);
    device.pass.confirmed = ids;
    assert!(device.sync().holds.is_empty() && is_synced(&device));

    let mut device = many();
    device.disk.regenerated = (25..60).map(|at| at.to_string()).collect();
    assert!(run(&mut device, &removal(25..60)).holds.is_empty() && is_synced(&device));

    let mut device = many();
    let copies: String = (25..60).map(|at| format!("cp {at} d/copy{at}; ")).collect();
    run(&mut device, &copies);
    assert!(run(&mut device, &(removal(25..60) + "rm d/0")).holds.is_empty());
    let mut device = many();
    let copies: String = (25..60).map(|at| format!("cp {at} c{at}; ")).collect();
    let script = format!("{copies}sync; rm d; {}", removal(25..60));
    assert!(run(&mut device, &script).holds.is_empty() && is_synced(&device));
}

#[test]
fn a_series_of_deletions_waits_while_it_grows_and_adds_up() {
    let mut device = many();
    device.pass.is_watched = true;
    assert!(run(&mut device, &removal(25..45)).holds.is_empty());
    assert_eq!(held(&run(&mut device, "rm 45")), [("45", Reason::DelayedDeletion)]);
    device.pass.now_ms += 60_000;
    assert!(device.sync().holds.is_empty() && is_synced(&device));
    let round = run(&mut device, &removal(46..58));
    assert!(round.holds.len() == 12 && round.holds.iter().all(|it| it.reason == Reason::Deletion));
    assert_eq!(round.decisions[0].notices, [Notice::DeletionsSent]);

    let mut device = many();
    device.pass.is_deleting = true;
    assert_eq!(held(&run(&mut device, "rm 25")), [("25", Reason::Busy)]);
    assert!(device.model.there.contains_key("0/25"));
}

#[test]
fn a_mount_point_that_is_gone_is_no_deletion() {
    for is_mounted in [true, false] {
        let mut device = team();
        device.disk.mount_points.extend(is_mounted.then(|| "0/usb".to_owned()));
        let round = run(&mut device, "mkdir usb; write usb/a; sync; rm usb");
        assert_eq!(held(&round), Vec::from_iter(is_mounted.then_some(("usb", Reason::Deletion))));
        assert_eq!(device.model.there.contains_key("0/usb/a"), is_mounted);
    }
}

#[test]
fn a_new_file_waits_for_each_reason_and_its_neighbour_does_not() {
    let (path, place) = (|| "docs/new".to_owned(), || "place".to_owned());
    let unsynced = Reason::Unsynced(Unsynced::Changes(place()));
    let cases: [(Cause<'_>, Reason); 7] = [
        (&|it| it.pass.busy.extend([path()]), Reason::Busy),
        (&|it| it.pass.elsewhere.extend([path()]), Reason::SyncedElsewhere),
        (&|it| it.disk.failed.extend([path()]), Reason::Failed),
        (&|it| it.disk.unread.extend([("docs".into(), place())]), Reason::IgnoreFile(place())),
        (
            &|it| it.disk.unsynced.push(Hold { path: path(), reason: unsynced.clone() }),
            unsynced.clone(),
        ),
        (&|it| it.nominations.nested.extend([(path(), place())]), Reason::Nested(place())),
        (&|it| it.nominations.returned.extend([path()]), Reason::Move),
    ];
    for (cause, reason) in cases {
        let mut device = team();
        cause(&mut device);
        assert_eq!(held(&run(&mut device, "write docs/new; write other")), [("docs/new", reason)]);
        let there = &device.model.there;
        assert!(!there.contains_key("0/docs/new") && there.contains_key("0/other"));
    }
}

#[test]
fn a_name_that_cannot_sync_and_an_item_in_an_unsynced_place_stay_as_they_are() {
    let mut device = team();
    let round = run(&mut device, "write a:b");
    assert!(matches!(&held(&round)[..], [("a:b", Reason::Name(_))]));

    let mut device = team();
    device.nominations.strays.insert("docs/menu".into(), "place".into());
    let round = run(&mut device, "rm docs");
    assert!(matches!(&held(&round)[..], [("docs/menu", Reason::Name(_))]));
    assert!(device.model.there.contains_key("0/docs/menu"));
}

#[test]
fn an_ignore_file_arrives_before_anything_is_sent() {
    for (file, is_first) in [
        (".scaidriveignore", true),
        ("docs/.scaidriveignore", true),
        ("board/.scaidriveignore", false),
    ] {
        let round = run(&mut team(), &format!("their-write {file}; write docs/new"));
        let first = transfers(&round).next().unwrap();
        assert_eq!(
            (first.fetches_patterns, first.steps.len()),
            (is_first, if is_first { 1 } else { 2 })
        );
    }
}

#[test]
fn of_a_shared_file_only_the_content_travels() {
    let mut device = Device::with(&["0/", "0/memo"]);
    device.pass.file = Some(SharedFile { name: "memo".into(), may_be_saving: true });
    let round = run(&mut device, "mv memo other");
    let beside = ("other", Reason::BesideSharedFile("memo".into()));
    assert_eq!(held(&round), [beside, ("memo", Reason::Busy)]);
    device.pass.file = Some(SharedFile { name: "memo".into(), may_be_saving: false });
    run(&mut device, "sync; write memo; their-write memo");
    assert_eq!((device.model.here.len(), device.model.there.len()), (4, 2));
}

#[test]
fn changes_wait_for_the_folder_that_a_colleague_moved_their_item_to() {
    for is_edited in [true, false] {
        let mut device = Device::with(&["0/", "0/a", "0/b", "1/"]);
        device.disk.dormant.insert(1);
        device.model.move_there("0/a", "1/a");
        if is_edited {
            device.model.write_here("0/a", 7);
        }
        let round = device.round(0);
        let reason = Reason::Unsynced(Unsynced::Folder("1".into()));
        assert_eq!(held(&round), Vec::from_iter(is_edited.then_some(("a", reason))));
        assert_eq!(device.model.here.contains_key("0/a"), is_edited);
        assert!(!device.model.here.contains_key("1/a"));
    }
}

#[test]
fn a_joint_plan_says_that_a_move_waits_for_an_open_document() {
    let mut device = Device::with(&["0/", "0/a", "1/"]);
    device.disk.locked.insert("0/a".into());
    device.model.move_there("0/a", "1/a");
    assert_eq!(held(&device.round(0)), [("a", Reason::Open(OpenChange::Move))]);
    assert!(device.model.here.contains_key("0/a"));
}

#[test]
fn after_a_failure_the_moves_that_depend_on_another_are_listed() {
    let mut device = team();
    device.pass.reported.insert("other".into());
    let round =
        run(&mut device, "write board/idea; sync; mv board/plan plan; mv board/idea board/plan");
    assert!(held(&round).contains(&("board/idea", Reason::Move)), "{:?}", held(&round));
}

#[test]
fn a_folder_is_not_deleted_while_an_item_in_it_waits() {
    for script in ["rm docs", "their-rm docs"] {
        let mut device = team();
        device.nominations.returned.insert("docs/menu".into());
        assert!(transfers(&run(&mut device, script)).all(|it| it.steps.is_empty()), "{script}");
    }
}

#[test]
fn a_drag_still_waits_if_its_old_folder_is_deleted_here_and_renamed_there() {
    let mut device = team();
    let script = "their-mv board new; rm docs/menu; mv board/plan docs/menu; rm board";
    let round = run(&mut device, script);
    assert!(held(&round).contains(&("docs/menu", Reason::Question)));
    assert_eq!(device.model.content_there("0/docs/menu"), Some(4));
    device.answer(0, &round, true);
    assert!(device.sync().holds.is_empty() && is_synced(&device));
    assert_eq!(device.model.content_there("0/docs/menu"), Some(2));
}

#[test]
fn a_drag_still_waits_if_a_deleted_file_takes_its_place_in_a_renamed_folder() {
    let mut device = team();
    let swap = "mv board/plan plan; mv pay board/plan; mv board new";
    let round = run(&mut device, &format!("their-rm pay; {swap}"));
    assert!(held(&round).contains(&("plan", Reason::Question)));
    assert!(!device.model.there.contains_key("0/plan"));
}

#[test]
fn a_contested_move_still_waits_if_a_colleague_deletes_its_old_folder() {
    let mut device = team();
    let script = "mv docs/menu menu; write menu; their-mv docs/menu board/menu; their-rm docs";
    assert!(held(&run(&mut device, script)).contains(&("menu", Reason::Question)));
    assert!(!device.model.there.contains_key("0/menu"));
}
