//! The names that programs give to backups, temporary files and conflict copies.
//!
//! The server and the sync client use them to recognize the steps of a save. Markers match
//! regardless of ASCII case. Permissions follow the shorter list in [`crate::name_forms`].

/// What programs append to a document's name when they set its previous content aside.
const BACKUP_SUFFIXES: [&str; 7] =
    ["~", ".bak", ".backup", ".old", ".orig", ".save", "___jb_old___"];
/// What programs append to the name of a file that they are still writing.
const DRAFT_SUFFIXES: [&str; 9] =
    [".tmp", ".temp", ".new", ".part", ".partial", ".swp", ".swo", ".swx", "___jb_tmp___"];
/// Prefix and suffix of lock and autosave files: LibreOffice, Office, Emacs, macOS, Jupyter.
const WRAPPERS: [(&str, &str); 6] =
    [(".~lock.", "#"), ("~$", ""), ("#", "#"), (".#", ""), ("._", ""), (".~", "")];
/// Marks between stem and extension: Syncthing, ownCloud, KeePassXC.
const INFIXES: [&str; 4] = [".sync-conflict-", "_conflict-", ".old.", ".bak."];
/// The most originals of one name. Each costs the server a lookup.
const ORIGINALS_MAX: usize = 8;

/// Returns whether programs use such a name only while they save.
pub fn is_temporary(name: &str) -> bool {
    let lower = name.to_ascii_lowercase();
    // Excel and PowerPoint use eight hexadecimal digits. All decimal digits are more likely a date.
    let is_hex = name.len() == 8
        && name.bytes().all(|byte| byte.is_ascii_hexdigit())
        && !((name.starts_with("19") || name.starts_with("20")) && name.parse::<u32>().is_ok());
    let is_sed = name.strip_prefix("sed").is_some_and(|random| {
        random.len() == 6 && random.bytes().all(|byte| byte.is_ascii_alphanumeric())
    });
    is_hex
        || is_sed
        || is_temporary_folder(name)
        || [".~", ".tmp", ".goutputstream-"].iter().any(|prefix| lower.starts_with(prefix))
        || DRAFT_SUFFIXES.iter().any(|suffix| lower.ends_with(suffix))
}

/// Returns whether this is a folder in which macOS keeps both copies of a document during a save.
pub fn is_temporary_folder(name: &str) -> bool {
    name.contains(".sb-") || name == ".TemporaryItems"
}

/// Returns whether renaming `original` to `name` is how a program begins to save it.
pub fn is_backup_of(name: &str, original: &str) -> bool {
    let is_backup = |name| BACKUP_SUFFIXES.iter().any(|suffix| strip_end(name, suffix).is_some());
    let is_generic =
        |name: &str| is_temporary(name) || name.ends_with('~') || strip_end(name, ".bak").is_some();
    let is_named_after = is_derived_from(name, original) && (is_backup(name) || is_temporary(name));
    is_named_after || (is_generic(name) && !is_temporary(original) && !is_backup(original))
}

/// Returns whether `name` is a backup, temporary or conflict form of `original`.
pub fn is_derived_from(name: &str, original: &str) -> bool {
    let stem = original.rsplit_once('.').map(|(stem, _)| stem);
    let has_stem = original_stem(name).zip(stem).is_some_and(|(a, b)| a.eq_ignore_ascii_case(b));
    (has_stem && original_stem(original).is_none())
        || originals(name).iter().any(|known| known.eq_ignore_ascii_case(original))
}

/// Returns the original's name without its extension, for forms that replace the extension, such
/// as `plan.bak` and `Backup of plan.wbk`.
pub fn original_stem(name: &str) -> Option<&str> {
    let stem = [".bak", ".wbk", ".xlk", ".tmp"].iter().find_map(|end| strip_end(name, end))?;
    Some(stem.strip_prefix("Backup of ").unwrap_or(stem)).filter(|stem| !stem.is_empty())
}

/// Returns the names that `name` may be derived from, nearest first. Most names have none.
pub fn originals(name: &str) -> Vec<String> {
    let mut found: Vec<String> = Vec::new();
    let (mut next, mut visited) = (direct_originals(name), 0);
    loop {
        for original in next {
            if !original.is_empty() && !found.contains(&original) && found.len() < ORIGINALS_MAX {
                found.push(original);
            }
        }
        let Some(original) = found.get(visited) else { return found };
        (next, visited) = (direct_originals(original), visited + 1);
    }
}

fn direct_originals(name: &str) -> Vec<String> {
    let mut found = Vec::new();
    let mut suffixes = BACKUP_SUFFIXES.iter().chain(&DRAFT_SUFFIXES);
    let known = suffixes.find_map(|suffix| strip_end(name, suffix));
    if let Some(rest) = known.or_else(|| strip_random_suffix(name)) {
        // Vim, rsync and many others hide the file with a leading dot.
        found.extend([Some(rest), rest.strip_prefix('.')].into_iter().flatten().map(str::to_owned));
    }
    // Vim's swap file is `pay_txt.swp` where it assumes short names, as in an rclone mount.
    let swapped = [".swp", ".swo"].iter().find_map(|end| strip_end(name, end)?.rsplit_once('_'));
    found.extend(swapped.map(|(stem, extension)| format!("{stem}.{extension}")));
    let mut wrappers = WRAPPERS.iter();
    let inner = wrappers.find_map(|(start, end)| name.strip_prefix(start)?.strip_suffix(end));
    found.extend(inner.map(str::to_owned));
    found.extend(strip_mark(name));
    found
}

/// Strips whatever follows a complete name, as in `pay.txt.Xk2p9Q` and `notes.~1`.
fn strip_random_suffix(name: &str) -> Option<&str> {
    let (rest, suffix) = name.rsplit_once('.')?;
    let has_extension = rest.rsplit_once('.').is_some_and(|(_, extension)| {
        extension.starts_with(|first: char| first.is_ascii_alphabetic()) && !extension.contains(' ')
    });
    (has_extension || suffix.starts_with('~') || suffix.starts_with("sb-")).then_some(rest)
}

/// Strips a mark before the extension, as in `pay (conflicted copy 2026-05-01 120000).txt`.
fn strip_mark(name: &str) -> Option<String> {
    let lower = name.to_ascii_lowercase();
    if let Some(start) = INFIXES.iter().find_map(|infix| lower.rfind(infix)) {
        let end = name[start + 1..].find('.').map_or(name.len(), |dot| start + 1 + dot);
        return Some([&name[..start], &name[end..]].concat());
    }
    let end = name.rfind(')')?;
    let word = ["conflict", "case clash"].iter().find_map(|word| lower[..end].rfind(word))?;
    let start = name[..word].rfind(" (")?;
    Some([&name[..start], &name[end + 1..]].concat())
}

pub(crate) fn strip_end<'a>(name: &'a str, suffix: &str) -> Option<&'a str> {
    let (rest, end) = name.split_at_checked(name.len().checked_sub(suffix.len())?)?;
    end.eq_ignore_ascii_case(suffix).then_some(rest)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::proptest;

    use super::{ORIGINALS_MAX, is_backup_of, is_derived_from, originals};

    #[test]
    fn the_forms_of_a_document_are_recognized() {
        for (name, is_derived, is_backup) in [
            ("pay.txt~", true, true),
            ("PAY.TXT.BAK", true, true),
            ("pay.bak", true, true),
            ("pay.txt.~2~", true, true),
            ("pay.txt.sb-1a2b-Xk2p9Q", true, true),
            ("pay_txt.swp", true, true),
            ("~WRL0001.tmp", false, true),
            ("4F2A1000", false, true),
            (".pay.txt.Xk2p9Q", true, false),
            ("#pay.txt#", true, false),
            ("pay.old.txt", true, false),
            ("Backup of pay.wbk", true, false),
            ("pay (conflicted copy carol 2026-05-01 120000).txt", true, false),
            ("pay (conflict of Laptop (2) 2026-05-01 12.00.00).txt", true, false),
            ("pay.sync-conflict-20260501-120000-ABCDEFG.txt", true, false),
            ("pay.txt", false, false),
            ("pay.pdf", false, false),
            ("pay (2).txt", false, false),
            ("other.old", false, false),
            ("20260501", false, false),
        ] {
            let found = (is_derived_from(name, "pay.txt"), is_backup_of(name, "pay.txt"));
            assert_eq!(found, (is_derived, is_backup), "{name}");
        }
        assert!(!is_backup_of("~WRL0001.tmp", "~WRD0000.tmp"));
        assert!(originals("v1.2.3").is_empty() && originals(".profile").is_empty());
    }

    proptest! {
        #[test]
        fn originals_are_few_and_shorter(
            name in r"(\PC|\.|~|#|\)| \(conflict|\.old\.|\.bak|_conflict-){1,12}"
        ) {
            let found = originals(&name);
            assert!(found.len() <= ORIGINALS_MAX);
            assert!(found.iter().all(|original| (1..name.len()).contains(&original.len())));
            assert!(is_backup_of(&format!("{name}~"), &name));
            assert!(is_derived_from(&format!(".{name}.swp"), &name));
        }
    }
}
