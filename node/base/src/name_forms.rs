//! The exact names under which programs keep a copy of a document beside it.
//!
//! A file of such a name gets the restrictions of the document, so a mere resemblance must not
//! match. The manual publishes this list, and the server's rules depend on it: a change needs a new
//! feature level.

use crate::save_names::strip_end;

/// Backups and drafts append one of these to the document's full name.
const SUFFIXES: [&str; 12] = [
    "~",
    ".bak",
    ".backup",
    ".old",
    ".orig",
    ".save",
    ".tmp",
    ".temp",
    ".new",
    ".part",
    "___jb_old___",
    "___jb_tmp___",
];
/// What swap, autosave and lock files put before and after that name.
const WRAPPERS: [(&str, &str); 8] = [
    (".", ".swp"),
    (".", ".swo"),
    (".", ".swx"),
    (".", ".tmp"),
    ("#", "#"),
    (".~lock.", "#"),
    ("~$", ""),
    ("._", ""),
];
/// The extension of an Office backup, and those of the documents that it is made from.
const OFFICE_BACKUPS: [(&str, [&str; 3]); 2] =
    [(".wbk", ["docx", "docm", "doc"]), (".xlk", ["xlsx", "xlsm", "xls"])];
/// How the marks of conflict copies start and end. Each mark ends with a time.
const CONFLICT_MARKS: [(&str, &str); 3] =
    [(" (conflict of ", ")"), (" (conflicted copy ", ")"), (" (case clash from ", ")")];
/// The most documents of one name. Each costs the server a lookup.
const DOCUMENTS_MAX: usize = 8;

/// Returns the names of the documents that `name` is a form of, nearest first. Most have none.
pub fn documents(name: &str) -> Vec<String> {
    let (mut found, mut visited) = (Vec::new(), 0);
    let mut next = direct_documents(name);
    loop {
        for document in next {
            if !document.is_empty() && !found.contains(&document) && found.len() < DOCUMENTS_MAX {
                found.push(document);
            }
        }
        let Some(document) = found.get(visited) else { return found };
        next = direct_documents(document);
        visited += 1;
    }
}

/// Returns whether `name` is a backup, a temporary file or a conflict copy of `document`.
pub fn is_form_of(name: &str, document: &str) -> bool {
    documents(name).iter().any(|known| known.eq_ignore_ascii_case(document))
}

fn direct_documents(name: &str) -> Vec<String> {
    let suffixed = SUFFIXES.iter().filter_map(|suffix| strip_end(name, suffix));
    let wrapped = WRAPPERS.iter().filter_map(|it| strip_end(name.strip_prefix(it.0)?, it.1));
    // Vim adds no second dot to the name of a hidden file.
    let hidden = strip_end(name, ".swp").filter(|rest| rest.starts_with('.'));
    let all = suffixed.chain(wrapped).chain(hidden).chain(strip_generated(name));
    let mut found: Vec<String> = all.map(str::to_owned).collect();
    // Vim's swap file is `pay_txt.swp` where it assumes short names, as in an rclone mount.
    let short = strip_end(name, ".swp").and_then(|rest| rest.rsplit_once('_'));
    found.extend(short.map(|(stem, extension)| format!("{stem}.{extension}")));
    for (suffix, extensions) in OFFICE_BACKUPS {
        if let Some(stem) = name.strip_prefix("Backup of ").and_then(|it| strip_end(it, suffix)) {
            found.extend(extensions.map(|extension| format!("{stem}.{extension}")));
        }
    }
    found.extend(strip_conflict_mark(name));
    found
}

/// Handles `x.~2~` of GNU's tools, `x.sb-…` of macOS, and `.x.Xk2p9Q` of rsync.
fn strip_generated(name: &str) -> Option<&str> {
    let (rest, suffix) = name.rsplit_once('.')?;
    let number = suffix.strip_prefix('~').and_then(|it| it.strip_suffix('~'));
    if number.is_some_and(|it| it.parse::<u32>().is_ok()) || suffix.starts_with("sb-") {
        return Some(rest);
    }
    let is_random = suffix.len() == 6 && suffix.bytes().all(|byte| byte.is_ascii_alphanumeric());
    rest.strip_prefix('.').filter(|inner| is_random && inner.contains('.'))
}

/// Handles copies of ScaiDrive and Nextcloud, as in `pay (conflicted copy 2026-05-01 1200).txt`.
fn strip_conflict_mark(name: &str) -> Option<String> {
    CONFLICT_MARKS.iter().find_map(|(opening, closing)| {
        let start = name.rfind(opening)?;
        let end = start + name[start..].rfind(closing)?;
        let has_time = name[start..end].bytes().filter(u8::is_ascii_digit).count() >= 8;
        has_time.then(|| [&name[..start], &name[end + closing.len()..]].concat())
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::proptest;

    use super::{DOCUMENTS_MAX, documents, is_form_of};

    #[test]
    fn only_the_listed_forms_belong_to_a_document() {
        for name in [
            "pay.docx~",
            "PAY.DOCX.BAK",
            "pay.docx.~2~",
            "pay.docx.bak~",
            "pay.docx.sb-1a2b-Xk2p9Q",
            ".pay.docx.swp",
            "pay_docx.swp",
            ".pay.docx.Xk2p9Q",
            "#pay.docx#",
            "Backup of pay.wbk",
            "pay (conflicted copy carol 2026-05-01 120000).docx",
            "pay (conflict of Laptop (2) 2026-05-01 12.00.00).docx",
        ] {
            assert!(is_form_of(name, "pay.docx"), "{name}");
        }
        for (name, document) in [
            ("pay.docx", "pay.docx"),
            ("pay.bak", "pay.docx"),
            ("pay 2.docx", "pay.docx"),
            ("pay.docx.gz", "pay.docx"),
            (".env.example", ".env"),
            (".env.sample", "env"),
            ("example.com.au", "example.com"),
            ("Policy (conflict of interest).docx", "Policy.docx"),
            ("Policy (conflict of interest 2026).docx", "Policy.docx"),
        ] {
            assert!(!is_form_of(name, document), "{name}");
        }
    }

    proptest! {
        #[test]
        fn a_name_has_few_documents_and_keeps_its_own_forms(
            name in r"(\PC|\.|~|#|\)| \(conflict of 20260501|\.old|\.bak|\.swp){1,12}"
        ) {
            let found = documents(&name);
            assert!(found.len() <= DOCUMENTS_MAX && !found.contains(&name));
            assert!(is_form_of(&format!("{name}~"), &name));
            assert!(is_form_of(&format!(".{name}.swp"), &name));
        }
    }
}
