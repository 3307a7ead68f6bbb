//! What the users of the two clients do. Each scenario ends with a comparison of both trees.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;

use serde_json::json;

use super::client::{Mode, SETTINGS, STATE, ensure, wait};
use super::pair::Side::{Linux, Windows};
use super::pair::{FOLDERS, Pair};
use crate::bench::data;
use crate::failure::Failure;
use crate::project::run_quietly;

type Scenario = fn(&mut Pair<'_>) -> Result<(), Failure>;

pub(super) const SCENARIOS: [(&str, Scenario); 11] = [
    ("edits", edits),
    ("restored-time", restored_time),
    ("renames", renames),
    ("names", names),
    ("open-file", open_file),
    ("delta", delta),
    ("kills", kills),
    ("moved-folder", moved_folder),
    ("permissions", permissions),
    ("custom-icon", custom_icon),
    ("roaming-sign-in", roaming_sign_in),
];

const LARGE_BYTES: u64 = 40_000_000;
const EDIT_BYTES: u64 = 2_000_000;
const EDIT_SENT_MAX: u64 = 2_500_000;

fn edits(pair: &mut Pair<'_>) -> Result<(), Failure> {
    // Once this has arrived, the scans of the first download are over.
    pair.edit("write", "folder-0/new.txt", "a new file")?;
    pair.settle()?;
    let start = pair.client.log().len();
    for text in ["a second version", "and a third version"] {
        pair.edit("write", "folder-1/file.txt", text)?;
        pair.write(Linux, "folder-2/file.txt", text)?;
        pair.settle()?;
    }
    pair.remove_folder(Windows, "folder-3")?;
    pair.remove_folder(Linux, "folder-4")?;
    pair.settle()?;
    let log = pair.client.log();
    let scans = log[start..].split("listed=").skip(1);
    let most = scans.filter_map(|it| it.split(' ').next()?.parse::<usize>().ok()).max();
    let most = most.unwrap_or(usize::MAX);
    println!("the largest scan listed {most} of {} folders", FOLDERS + 1);
    ensure(most <= 5, "scans of only the changed folders", most)
}

fn restored_time(pair: &mut Pair<'_>) -> Result<(), Failure> {
    pair.edit("backdate", "folder-1/file.txt", "other 1")?;
    pair.settle()?;
    pair.client.kill();
    pair.edit("backdate", "folder-2/file.txt", "other 2")?;
    pair.client.start()
}

fn renames(pair: &mut Pair<'_>) -> Result<(), Failure> {
    for (side, from, to) in [
        (Windows, "folder-1/file.txt", "folder-2/moved.txt"),
        (Windows, "folder-2", "folder-3/inner"),
        (Windows, "folder-4/file.txt", "folder-4/FILE.txt"),
        (Windows, "folder-5", "Folder-5"),
        (Linux, "folder-6/file.txt", "folder-7/moved.txt"),
        (Linux, "folder-7", "folder-8/inner"),
        (Linux, "folder-9/file.txt", "folder-9/FILE.txt"),
        (Linux, "folder-10", "Folder-10"),
    ] {
        pair.rename(side, from, to)?;
    }
    pair.edit("write", "folder-3/inner/moved.txt", "edited after the move")
}

fn names(pair: &mut Pair<'_>) -> Result<(), Failure> {
    pair.linux_only =
        vec!["CON", "aux.txt", "a:b", "what?", "dot.", "..\\out", "folder-1/FILE.txt"];
    for name in pair.linux_only.clone() {
        pair.write(Linux, name, name)?;
    }
    let long = |letter: &str| format!("{0}/{0}/{1}.txt", letter.repeat(120), letter.repeat(251));
    for (side, letter) in [(Linux, "l"), (Windows, "w")] {
        pair.write(side, &long(letter), letter)?;
        pair.write(side, &format!("{letter} Grüße 文書.txt"), letter)?;
    }
    pair.settle()?;
    for name in ["CON", "aux.txt", "a:b", "what?", "dot.", "FILE.txt"] {
        pair.client.wait_for_report(name)?;
    }
    pair.write(Linux, &long("w"), "replaced")?;
    pair.write(Windows, &long("l"), "edited")?;
    pair.settle()?;
    ensure(!pair.client.wine.drive().join("out").exists(), "no file outside its folder", "C:\\out")
}

fn open_file(pair: &mut Pair<'_>) -> Result<(), Failure> {
    for name in ["viewed.txt", "edited.txt"] {
        pair.write(Linux, name, "first")?;
    }
    pair.settle()?;
    let programs = [pair.hold("viewed.txt", "")?, pair.hold("edited.txt", "from Windows")?];
    for name in ["viewed.txt", "edited.txt", "later.txt"] {
        pair.write(Linux, name, "from Linux")?;
    }
    pair.client.wait_for_report("viewed.txt")?;
    pair.client.wait_for_report("edited.txt")?;
    wait(|| ensure(pair.path(Windows, "later.txt").exists(), "other files meanwhile", "none"))?;
    for mut program in programs {
        program.wait().map_err(Failure::io("closing the file"))?;
    }
    pair.expected.insert("edited (conflict)".to_owned(), "from Windows".into());
    Ok(())
}

fn delta(pair: &mut Pair<'_>) -> Result<(), Failure> {
    pair.write(Windows, "large.bin", data::bytes(LARGE_BYTES, 1))?;
    pair.settle()?;
    for (direction, (side, verb)) in
        [(Windows, "sent"), (Linux, "received")].into_iter().enumerate()
    {
        let (file, seed) = (pair.path(side, "large.bin"), seed(pair, direction));
        pair.client.proxy.take_counts();
        data::overwrite(&file, 11_111_111 * (1 + direction as u64), EDIT_BYTES, seed)?;
        pair.expected
            .insert("large.bin".to_owned(), fs::read(&file).map_err(Failure::file(&file))?);
        pair.settle()?;
        let bytes = pair.client.proxy.take_counts()[direction];
        println!("an edit of {EDIT_BYTES} in {LARGE_BYTES} bytes: {verb} {bytes}");
        ensure((EDIT_BYTES..EDIT_SENT_MAX).contains(&bytes), "only the edited part", bytes)?;
    }
    Ok(())
}

/// Both modes use one server, which must not have the content already.
fn seed(pair: &Pair<'_>, number: usize) -> u64 {
    100 * (1 + pair.client.mode as u64) + 2 * number as u64
}

fn kills(pair: &mut Pair<'_>) -> Result<(), Failure> {
    for (direction, side) in [Windows, Linux].into_iter().enumerate() {
        let before = pair.expected.get("large.bin").cloned();
        pair.write(side, "large.bin", data::bytes(LARGE_BYTES, seed(pair, 10 + direction)))?;
        for _ in 0..2 {
            pair.client.proxy.take_counts();
            let mut bytes = 0;
            wait(|| {
                bytes += pair.client.proxy.take_counts()[direction];
                ensure(bytes > LARGE_BYTES / 5, "a transfer", bytes)
            })?;
            pair.client.kill();
            let target = fs::read(pair.path([Linux, Windows][direction], "large.bin")).ok();
            ensure(target == before, "the old content during a transfer", "other content")?;
            pair.client.start()?;
        }
        pair.settle()?;
    }
    Ok(())
}

fn moved_folder(pair: &mut Pair<'_>) -> Result<(), Failure> {
    // Once this has arrived, the first download is recorded.
    pair.edit("write", "folder-0/new.txt", "a new file")?;
    pair.settle()?;
    let mut rename = pair.user("move", "");
    pair.client.folder.push_str(" renamed");
    run_quietly(rename.arg(pair.client.windows_root()))?;
    pair.remove_folder(Linux, "folder-1")?;
    pair.write(Linux, "folder-2/file.txt", "edited by a colleague")?;
    pair.edit("write", "folder-3/file.txt", "edited in the new place")?;
    if pair.client.mode == Mode::Watch {
        pair.client.kill();
        return pair.client.start();
    }
    let (client, path) = (&pair.client, pair.client.windows_root());
    let state = wait(|| {
        let state = client.folder_state()?;
        ensure(state["status"] == "missing" || state["path"] == path, "the move", &state)?;
        Ok(state)
    })?;
    if state["path"] != path {
        let route = format!("/api/folders/{}/locate", state["id"].as_str().unwrap_or_default());
        client.connect()?.exchange("POST", &route, &json!({"path": path}).to_string())?;
    }
    Ok(())
}

/// Wine stores an ACL as a Unix mode, in which the last digit stands for Everyone.
fn permissions(pair: &mut Pair<'_>) -> Result<(), Failure> {
    let check = |path: &Path, expected: u32| {
        let mode = path.metadata().map_err(Failure::file(path))?.mode();
        // It grants execution together with reading.
        ensure(mode & 0o206 == expected & 0o206, "the right ACL", format!("{mode:o} for {path:?}"))
    };
    for (path, mode) in
        [("folder-1/file.txt", 0o600), ("folder-2/file.txt", 0o644), ("folder-3/file.txt", 0o444)]
    {
        let file = pair.path(Windows, path);
        fs::set_permissions(&file, Permissions::from_mode(mode)).map_err(Failure::file(&file))?;
        pair.write(Linux, path, "replaced")?;
        pair.settle()?;
        check(&file, mode)?;
    }
    let [settings, state] = [SETTINGS, STATE].map(|it| pair.client.app_data.join(it));
    let address = (pair.client.mode == Mode::Desktop).then(|| pair.client.address_path());
    [settings.join("session.json"), state]
        .into_iter()
        .chain(address)
        .try_for_each(|it| check(&it, 0o600))
}

/// Explorer marks a folder with a custom icon as read-only, which Wine derives from the Unix mode.
fn custom_icon(pair: &mut Pair<'_>) -> Result<(), Failure> {
    let [linux, windows] = [Linux, Windows].map(|side| pair.path(side, "icon"));
    fs::create_dir(&linux).map_err(Failure::file(&linux))?;
    pair.settle()?;
    fs::set_permissions(&windows, Permissions::from_mode(0o555))
        .map_err(Failure::file(&windows))?;
    pair.remove_folder(Linux, "icon")
}

fn roaming_sign_in(pair: &mut Pair<'_>) -> Result<(), Failure> {
    pair.client.kill();
    let folder = pair.client.app_data.join("Roaming/scaidrive/config");
    let [old, new] =
        [&folder, &pair.client.app_data.join(SETTINGS)].map(|it| it.join("session.json"));
    fs::create_dir_all(&folder)
        .and_then(|()| fs::rename(&new, &old))
        .map_err(Failure::file(&old))?;
    pair.client.start()?;
    pair.edit("write", "folder-0/new.txt", "still signed in")?;
    pair.settle()?;
    ensure(new.exists() && !old.exists(), "a sign-in in the local folder only", old.display())
}
