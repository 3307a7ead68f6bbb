#![allow(clippy::disallowed_methods, reason = "the tests change real directories")]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;

use api_sync_engine::{Failure, Host};
use api_types::Time;
use node_base::Timestamp;
use proptest::collection::vec;
use proptest::prelude::{ProptestConfig, proptest};
use proptest::test_runner::RngSeed;

use super::listing::{Entry, EntryKind, Lister, Listing, split};
use super::map::FolderMap;
use super::{ExportOptions, remote};
use crate::content::tests::host_at;
use crate::manifest::{ContentSource, File, Record};

const WHOLE: &str = "folder,share\n/,S";

struct Site {
    home: tempfile::TempDir,
    host: Host,
    exports: i64,
    allows_deletions: bool,
}

/// A manifest, with paths that start with the share's id.
#[derive(Debug, Default)]
struct Exported {
    ids: BTreeMap<String, String>,
    files: BTreeMap<String, File>,
    kept: BTreeSet<String>,
    skipped: Vec<String>,
}

impl Exported {
    fn id(&self, path: &str) -> &String {
        &self.ids[&format!("team:s/{path}")]
    }

    fn has_skipped(&self, start: &str) -> bool {
        self.skipped.iter().any(|line| line.starts_with(start))
    }
}

impl Site {
    fn new() -> Self {
        let home = tempfile::tempdir().unwrap();
        Self { host: host_at(home.path()), home, exports: 0, allows_deletions: false }
    }

    fn path(&self, path: &str) -> PathBuf {
        self.home.path().join("source").join(path)
    }

    fn write(&self, paths: &[&str]) {
        for path in paths {
            fs::create_dir_all(self.path(path).parent().unwrap()).unwrap();
            fs::write(self.path(path), path).unwrap();
        }
    }

    fn options(&mut self, map: &str) -> ExportOptions {
        self.exports += 1;
        ExportOptions {
            map: FolderMap::parse(map.as_bytes()).unwrap(),
            output: self.home.path().join("manifest"),
            source_id: None,
            allows_deletions: self.allows_deletions,
            now: Time(Timestamp::from_millis(self.exports)),
        }
    }

    fn export(&mut self, map: &str) -> Result<Exported, Failure> {
        let options = self.options(map);
        super::directory(&self.host, &self.path(""), options).map(|_| self.read())
    }

    fn export_from(&mut self, lister: &dyn Lister) -> Exported {
        let (options, content) =
            (self.options(WHOLE), ContentSource::Rclone { remote: "r:".into() });
        super::export(&self.host, lister, ("r".into(), "r".into(), content), &options).unwrap();
        self.read()
    }

    /// Also checks that ids are unique, and that parents come first.
    fn read(&self) -> Exported {
        let (mut exported, mut paths) = (Exported::default(), BTreeMap::<String, String>::new());
        for line in fs::read_to_string(self.home.path().join("manifest")).unwrap().lines() {
            let (id, path) = match serde_json::from_str(line).unwrap() {
                Record::Share(share) => (share.id.clone(), share.id),
                Record::Folder(it) => (it.id, format!("{}/{}/", paths[&it.parent], it.name)),
                Record::File(it) => {
                    let path = format!("{}/{}", paths[&it.parent], it.name);
                    exported.files.insert(it.name.clone(), it.clone());
                    (it.id, path)
                }
                Record::Skipped(it) => {
                    exported.kept.extend(it.item.filter(|_| it.keep));
                    exported.skipped.push(format!("{}: {}", it.path, it.reason));
                    continue;
                }
                _ => continue,
            };
            assert_eq!(paths.insert(id.clone(), path.trim_end_matches('/').to_owned()), None);
            exported.ids.insert(path, id);
        }
        exported
    }
}

/// Words such as `a/=1` and `a/b=2`: a key and its identity. `!` marks a mount point, and `?` a
/// folder that cannot be listed.
struct Words<'a>(&'a str);

impl Lister for Words<'_> {
    fn list(&self, _: &str, _: bool, listing: &mut Listing) -> Result<(), Failure> {
        for word in self.0.split_whitespace() {
            let (key, identity) = word.trim_end_matches(['!', '?']).split_once('=').unwrap();
            let kind = if key.ends_with('/') {
                EntryKind::Folder { is_mount: word.ends_with('!') }
            } else {
                let stamp = String::new();
                EntryKind::File { size: 1, modified_ms: None, stamp, is_executable: false }
            };
            let identity = Some(identity.to_owned()).filter(|it| !it.is_empty());
            listing.add(key, &Entry { identity, kind })?;
            if word.ends_with('?') {
                listing.gaps.put(key, &"denied".to_owned())?;
            }
        }
        Ok(())
    }
}

/// `origins` has, for each item of `after`, the item of `before` whose id it must have, or `-`.
fn check_ids(before: &str, after: &str, origins: &str) {
    let mut site = Site::new();
    let (old, new) = (site.export_from(&Words(before)), site.export_from(&Words(after)));
    let found = after.split(' ').map(|word| {
        let id = new.id(word.split('=').next().unwrap());
        old.ids.iter().find(|it| it.1 == id).map_or("-", |it| &it.0["team:s/".len()..])
    });
    assert_eq!(found.collect::<Vec<_>>().join(" "), origins, "{before} to {after}");
    assert_eq!(site.export_from(&Words(after)).ids, new.ids);
}

#[test]
fn ids_follow_renames_but_not_saves() {
    check_ids("a=1 d/=2", "d/=2 d/b=1", "d/ a");
    // A save by renaming, with and without a backup that sorts first.
    check_ids("a=1", "a=2", "a");
    check_ids("a=1", "#a=1 a=2", "- a");
    check_ids("a=1 b=2", "a=2 b=1", "a b");
    // A renamed folder takes its saved file along, although a new folder has its name.
    check_ids("d/=1 d/a=2", "d/=3 d/a=4 e/=1 e/a=5", "- - d/ d/a");
    // A restore from a backup changes every identity.
    check_ids("d/=1 d/a=2", "d/=3 d/a=4", "d/ d/a");
    // Hard links.
    check_ids("a=1", "b=1 c=1", "- -");
    check_ids("a=1 b=1", "a=1 b=1", "a b");
    // Without identities, nothing counts as moved.
    check_ids("a= b=", "a= c=", "a -");
    check_ids("a=1", "a/=1", "-");
}

#[test]
fn a_reused_inode_is_another_item() {
    let site = Site::new();
    site.write(&["a"]);
    let mut stat = site.host.files().stat(&site.path("a")).unwrap();
    let mut identity = |born| {
        stat.inode.born = born;
        super::directory::identity(&stat)
    };
    assert_ne!(identity(1), identity(2));
    assert_eq!(identity(0), None);
}

#[test]
fn an_unmounted_or_unreadable_folder_is_kept() {
    let mut site = Site::new();
    let first = site.export_from(&Words("a=1 m/=2! m/b=3 u/=4 u/c=5"));
    assert!(first.kept.is_empty());
    for _ in 0..2 {
        let kept = site.export_from(&Words("a=1 m/=6 m/stray=7 u/=4?")).kept;
        assert_eq!(kept, BTreeSet::from(["m/", "u/"].map(|it| first.id(it).clone())));
    }
    let back = site.export_from(&Words("a=1 m/=2! m/b=3 u/=4 u/c=5"));
    assert_eq!((back.ids, back.kept), (first.ids, first.kept));
    site.allows_deletions = true;
    assert!(site.export_from(&Words("a=1 m/=6")).kept.is_empty());
}

#[test]
fn an_emptied_missing_or_unmapped_share_is_kept() {
    let mut site = Site::new();
    site.write(&["s/d/a", "t/b", "u/c", "v/d"]);
    site.export("folder,share\ns,S\nt,T\nu,U\nv,V").unwrap();
    fs::remove_file(site.path("s/d/a")).unwrap();
    fs::remove_dir_all(site.path("t")).unwrap();
    let map = "folder,share\ns,S\nt,T\nv,V\ntypo,W";
    for _ in 0..2 {
        let exported = site.export(map).unwrap();
        let shares: Vec<_> = exported.kept.iter().filter(|id| id.starts_with("team:")).collect();
        assert_eq!(shares, ["team:s", "team:t", "team:u"]);
        assert!(exported.ids.contains_key("team:t") && !exported.ids.contains_key("team:w"));
        assert!(exported.has_skipped("typo: the source has no such folder (row 5"));
    }
    site.allows_deletions = true;
    assert!(!site.export(map).unwrap().kept.contains("team:s"));
    fs::remove_dir_all(site.path("")).unwrap();
    assert!(site.export(map).is_err());
    assert!(site.read().ids.contains_key("team:v/d"));
}

#[test]
fn the_nearest_row_decides_and_a_wrong_inner_row_stops_the_export() {
    let mut site = Site::new();
    site.write(&["Sales/a", "Sales/Cafe\u{301}/b", "homes/ann/c", "homes/bob/d", "loose"]);
    let map = "folder,share,owner\nsales/café,T,\nSales,S,\nhomes/ann,,ann@x";
    let exported = site.export(map).unwrap();
    let paths: Vec<_> = exported.ids.keys().filter(|path| path.contains('/')).collect();
    assert_eq!(paths, ["personal:ann@x/c", "team:s/a", "team:t/b"]);
    let unmapped = ["homes/bob", "loose"].map(|it| format!("{it}: no row of the map covers it"));
    assert_eq!(exported.skipped, unmapped);
    let failure = site.export(&map.replace("café", "cafe")).unwrap_err();
    assert!(failure.line().contains("could end up in the share S"), "{}", failure.line());
    let failure = site.export(&format!("{map}\nSALES,U,")).unwrap_err();
    assert!(failure.line().contains("rows 3 and 5"), "{}", failure.line());
}

#[test]
fn recycle_bins_snapshots_and_excluded_folders_stay_behind_unless_they_have_a_row() {
    let mut site = Site::new();
    let left = ["#recycle", "$RECYCLE.BIN", ".Trash-1000", ".snapshot", "Old", "d/@eaDir"];
    left.iter().for_each(|folder| site.write(&[&format!("S/{folder}/x/pay")]));
    site.write(&["S/Thumbs.db", "S/d/~$a.docx", "S/.Trash-can/a", "S/recycler", "S/d/Old/b"]);
    let map = "folder,share,exclude\nS,S,\ns/old,,yes";
    let exported = site.export(map).unwrap();
    assert_eq!(Vec::from_iter(exported.files.keys()), ["a", "b", "recycler"]);
    for path in left.iter().chain(&["Thumbs.db", "d/~$a.docx"]) {
        assert!(exported.has_skipped(&format!("S/{path}: ")), "{path}: {exported:?}");
    }
    assert!(exported.skipped.len() == 8 && exported.kept.is_empty(), "{exported:?}");
    let exported = site.export(&format!("{map}\nS/#recycle,Bin,no")).unwrap();
    assert!(exported.ids.contains_key("team:bin/x/pay"));
    let failure = site.export(&map.replace("s/old", "s/odl")).unwrap_err();
    assert!(failure.line().contains("could end up in the share S"), "{}", failure.line());
}

#[test]
fn a_remotes_recycle_bin_and_invalid_names_are_reported_once() {
    let file = |path| format!(r#"{{"Path":"{path}","Size":1,"IsDir":false}}"#);
    let paths = [r"M\ufffdller", r"M\ufffdller", r"V\ufffd/a", "#recycle/a/b", "real \u{fffd}"];
    let exported = Site::new().export_from(&Lines(&paths.map(file).join("\n"), 1));
    assert_eq!(Vec::from_iter(exported.files.keys()), ["real \u{fffd}"]);
    for start in ["M\u{fffd}ller: its name is not", "V\u{fffd}: its name", "#recycle: it is a"] {
        assert!(exported.has_skipped(start) && exported.skipped.len() == 3, "{exported:?}");
    }
}

#[cfg(target_os = "linux")]
#[test]
fn links_sockets_and_invalid_names_are_reported() {
    use std::os::unix::ffi::OsStrExt;
    let mut site = Site::new();
    site.write(&["a", "moved/b"]);
    let first = site.export(WHOLE).unwrap();
    fs::rename(site.path("moved"), site.home.path().join("disk")).unwrap();
    std::os::unix::fs::symlink("../disk", site.path("moved")).unwrap();
    std::os::unix::net::UnixListener::bind(site.path("socket")).unwrap();
    fs::write(site.path("").join(std::ffi::OsStr::from_bytes(b"caf\xe9")), "").unwrap();
    let exported = site.export(WHOLE).unwrap();
    for start in ["moved: it is a symbolic", "socket: it is a device", r"caf\xe9: its name is not"]
    {
        assert!(exported.has_skipped(start), "{exported:?}");
    }
    assert_eq!(exported.kept, BTreeSet::from([first.id("moved/").clone()]));
    assert_eq!(exported.files.len(), 1);
}

/// The output of `rclone lsjson`.
struct Lines<'a>(&'a str, i64);

impl Lister for Lines<'_> {
    fn list(&self, key: &str, _: bool, listing: &mut Listing) -> Result<(), Failure> {
        let now = Time(Timestamp::from_millis(self.1));
        self.0.lines().try_for_each(|line| remote::add_line(key, line.as_bytes(), now, listing))
    }

    fn name(&self, listed: &str) -> String {
        remote::decode_name(listed)
    }
}

#[test]
fn the_oddities_of_remotes_lose_nothing() {
    let lines = r#"[
        {"Path":"d/Plan.docx","Size":-1,"ModTime":"2020-01-01T01:00:00+01:00","IsDir":false},
        {"Path":"d","Size":3,"ModTime":"","IsDir":false,"Hashes":{"md5":"ab"}},
        {"Path":" a␊b‛‛","Size":3,"ModTime":"0001-01-01T00:00:00Z","IsDir":false},
        {"Path":"twin","Size":3,"ModTime":"","IsDir":false,"ID":"1"},
        {"Path":"x//y","Size":3,"ModTime":"","IsDir":false}
    ]"#;
    let mut site = Site::new();
    let first = site.export_from(&Lines(lines, 1));
    let document = &first.files["Plan.docx"];
    assert_eq!((document.size, document.modified_at.0.millis()), (0, 1_577_836_800_000));
    assert!(first.kept.is_empty() && first.has_skipped("x//y: its path"));
    let twin = r#"{"Path":"twin","Size":4,"ModTime":"","IsDir":false,"ID":"2"}"#;
    let second = site.export_from(&Lines(&format!("{twin},\n{lines}"), 2));
    assert!(second.has_skipped("twin: several files") && second.kept.contains(first.id("twin")));
    // A hash shows that nothing changed. Without one or a time, the content is read again.
    assert_eq!(first.files["d"], second.files["d"]);
    assert_ne!(first.files[" a\nb‛"].stamp, second.files[" a\nb‛"].stamp);
    let cut = site.export_from(&Lines(&lines[..lines.find("Hashes").unwrap()], 3));
    assert!(cut.kept.contains("team:s"));
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: RngSeed::Fixed(1),
        cases: 32,
        ..Default::default()
    })]

    #[test]
    fn any_history_gives_unique_ids_that_a_repeat_keeps(
        states in vec(vec(("([ab]/)?[abc]/?", 0..6_u8), 2..7), 4..8),
    ) {
        let mut site = Site::new();
        for state in states {
            let mut items = BTreeMap::new();
            for (key, identity) in &state {
                let keys = std::iter::successors(Some(key.as_str()), |key| Some(split(key).0));
                for (depth, key) in keys.take_while(|key| !key.is_empty()).enumerate() {
                    items.insert(key, format!("{key}={}", usize::from(*identity) + 3 * depth));
                }
            }
            let words = items.values().cloned().collect::<Vec<_>>().join(" ");
            let exported = site.export_from(&Words(&words));
            assert_eq!(exported.ids.len(), items.len() + 1);
            assert_eq!(site.export_from(&Words(&words)).ids, exported.ids);
        }
    }
}
