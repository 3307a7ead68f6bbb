//! Which names a source can store, and which are never synchronized.

use crate::error::{ErrorKind, SourceError};
use crate::source::split_path;

/// The start of the names that a file has while it is being replaced.
pub(crate) const TEMPORARY_PREFIX: &str = ".scaidrive-smb-";
/// In UTF-16 code units.
const NAME_LENGTH_MAX: usize = 255;
const SMB_PATH_LENGTH_MAX: usize = 32_000;
const SHAREPOINT_PATH_LENGTH_MAX: usize = 400;

/// Returns whether a file has no value once the rest of its folder is deleted.
pub fn is_disposable(name: &str) -> bool {
    name.starts_with(TEMPORARY_PREFIX)
        || is_any(name, &["thumbs.db", "desktop.ini", ".ds_store", "._.ds_store"])
}

/// Returns whether a name belongs to Windows, Office or this program rather than to a user.
pub(crate) fn is_ignored(name: &str) -> bool {
    name.starts_with(TEMPORARY_PREFIX)
        || name.starts_with("~$")
        || is_any(name, &["thumbs.db", "desktop.ini", "$recycle.bin", "system volume information"])
}

/// Returns whether a name from a server is one path component that stays inside its folder.
pub(crate) fn is_component(name: &str) -> bool {
    !matches!(name, "" | "." | "..") && !name.contains(['/', '\\', '\0'])
}

/// Splits a base folder as an administrator types it.
pub(crate) fn base_components(path: &str) -> Result<Vec<&str>, SourceError> {
    let names: Vec<&str> = path.split(['/', '\\']).filter(|name| !name.is_empty()).collect();
    if names.iter().all(|name| is_component(name)) {
        return Ok(names);
    }
    Err(SourceError::new(ErrorKind::Configuration, "the base path cannot contain '.' or '..'"))
}

/// Splits a path below the base folder.
pub(crate) fn components(path: &str) -> Result<Vec<&str>, SourceError> {
    let names: Vec<&str> = if path.is_empty() { Vec::new() } else { path.split('/').collect() };
    if names.iter().all(|name| is_component(name)) {
        return Ok(names);
    }
    Err(invalid("the source", "an empty name, '.', '..' or a backslash in a path"))
}

pub(crate) fn check_smb(path: &str) -> Result<(), SourceError> {
    let too_long = (length(path) > SMB_PATH_LENGTH_MAX).then_some("a path of this length");
    let rule = windows_rule(split_path(path).1).or(too_long);
    rule.map_or(Ok(()), |rule| Err(invalid("SMB", rule)))
}

/// `base` is the base folder's path in the library.
pub(crate) fn check_sharepoint(base: &str, path: &str) -> Result<(), SourceError> {
    let (parent, name) = split_path(path);
    let base = base.trim_matches(['/', '\\']);
    let rule = if name.starts_with(' ') {
        Some("a name that starts with a space")
    } else if name.to_ascii_lowercase().contains("_vti_") {
        Some("'_vti_' in a name")
    } else if is_any(name, &[".lock", "com0", "lpt0"]) {
        Some("this reserved name")
    } else if base.is_empty() && parent.is_empty() && is_any(name, &["forms"]) {
        Some("the name 'Forms' at the top of a library")
    } else if length(base) + 1 + length(path) > SHAREPOINT_PATH_LENGTH_MAX {
        Some("a path of more than 400 characters")
    } else {
        windows_rule(name)
    };
    rule.map_or(Ok(()), |rule| Err(invalid("SharePoint", rule)))
}

fn windows_rule(name: &str) -> Option<&'static str> {
    let stem = name.split('.').next().unwrap_or(name).trim_end().to_ascii_lowercase();
    let port = stem.strip_prefix("com").or_else(|| stem.strip_prefix("lpt"));
    let is_device = is_any(&stem, &["con", "prn", "aux", "nul"])
        || port.is_some_and(|number| matches!(number.as_bytes(), [b'1'..=b'9']));
    if name.contains(|c: char| c < ' ' || r#""*:<>?\|"#.contains(c)) {
        Some(r#"a control character or any of " * : < > ? \ | in a name"#)
    } else if name.is_empty() || name.ends_with(['.', ' ']) {
        Some("a name that ends with a period or a space")
    } else if is_device || is_ignored(name) {
        Some("this reserved name")
    } else if length(name) > NAME_LENGTH_MAX {
        Some("a name of more than 255 characters")
    } else {
        None
    }
}

fn is_any(name: &str, names: &[&str]) -> bool {
    names.iter().any(|other| name.eq_ignore_ascii_case(other))
}

fn length(text: &str) -> usize {
    text.encode_utf16().count()
}

fn invalid(source: &str, rule: &str) -> SourceError {
    let message = format!("{source} does not allow {rule}; rename the item");
    SourceError::new(ErrorKind::InvalidName, message)
}

#[cfg(test)]
mod tests {
    use super::{base_components, check_sharepoint, check_smb, components};

    #[test]
    fn each_source_rejects_the_names_that_it_cannot_store() {
        let deep = format!("{0}/{0}/x", "d".repeat(200));
        let long = "😀".repeat(128);
        // The path, and whether SMB and SharePoint accept it.
        let cases = [
            ("a/Résumé #1 (100%).docx", true, true),
            ("console.txt", true, true),
            ("com10", true, true),
            ("a/forms", true, true),
            ("Forms", true, false),
            (" a", true, false),
            ("a_VTI_b", true, false),
            (".lock", true, false),
            (deep.as_str(), true, false),
            ("a/what?", false, false),
            ("a:stream", false, false),
            ("a\tb", false, false),
            ("a.", false, false),
            ("a ", false, false),
            ("NUL.tar.gz", false, false),
            ("lpt9", false, false),
            ("~$report.docx", false, false),
            ("Thumbs.db", false, false),
            (long.as_str(), false, false),
        ];
        for (path, smb, sharepoint) in cases {
            let accepted = (check_smb(path).is_ok(), check_sharepoint("/", path).is_ok());
            assert_eq!(accepted, (smb, sharepoint), "{path}");
        }
    }

    #[test]
    fn paths_stay_below_the_base_folder() {
        assert_eq!(base_components(r"\a\b/c/").unwrap(), ["a", "b", "c"]);
        assert!(base_components(r"a\..\b").is_err());
        for path in ["../a", "a//b", r"a\b", "/a"] {
            assert!(components(path).is_err(), "{path}");
        }
    }
}
