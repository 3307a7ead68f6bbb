//! What a target's text shows without compiling it. In doubt, each answer is yes.

use std::fs;
use std::path::Path;

use crate::failure::Failure;

/// The text of each Rust file.
pub(crate) struct Sources(pub(crate) Vec<String>);

impl Sources {
    pub(crate) fn read(folder: &Path) -> Result<Self, Failure> {
        let mut files = Vec::new();
        for entry in fs::read_dir(folder).map_err(Failure::file(folder))? {
            let path = entry.map_err(Failure::file(folder))?.path();
            if path.is_dir() && !path.ends_with("src/bin") {
                files.extend(Self::read(&path)?.0);
            } else if path.is_file() && path.extension().is_some_and(|it| it == "rs") {
                files.push(fs::read_to_string(&path).map_err(Failure::file(&path))?);
            }
        }
        Ok(Self(files))
    }

    pub(crate) fn contains(&self, text: &str) -> bool {
        self.0.iter().any(|file| file.contains(text))
    }

    /// Whether the path of a test may contain `filter`.
    pub(crate) fn may_define(&self, filter: &str) -> bool {
        let mut parts = filter.rsplit("::").map(|part| part.trim_matches(':'));
        let has_module = |name: &str| {
            let mut lines = self.0.iter().flat_map(|file| file.lines());
            lines.any(|line| line.contains("mod ") && line.contains(name))
        };
        self.contains("#[path")
            || (parts.next().is_some_and(|name| self.contains(name)) && parts.all(has_module))
    }

    /// Whether tests may read project files outside their package's folder.
    pub(crate) fn may_leave_package(&self) -> bool {
        self.0.iter().any(|file| {
            let has = |marks: &[&str]| marks.iter().any(|mark| file.contains(mark));
            let knows_folder = has(&["CARGO_MANIFEST_", "expect_file", "current_dir()"]);
            (knows_folder && has(&["../", "..\"", "ancestors()", "parent()", "pop()"]))
                || has(&["../deploy", "../tests"])
                || file.lines().any(opens_relative_path)
        })
    }

    /// Whether the documentation has a code block that is not marked as `text`.
    pub(crate) fn may_have_doc_tests(&self) -> bool {
        self.contains("doc = include_str") || self.0.iter().any(|file| has_code_block(file))
    }
}

fn opens_relative_path(line: &str) -> bool {
    let calls = ["fs::read", "fs::copy", "File::", "Path::", "PathBuf::", "Command::"];
    line.contains("\"../") && calls.iter().any(|call| line.contains(call))
}

fn has_code_block(file: &str) -> bool {
    let (mut is_in_text, mut is_in_paragraph) = (false, false);
    for line in file.lines().map(str::trim_start) {
        let doc = line.strip_prefix("///").or_else(|| line.strip_prefix("//!")).unwrap_or_default();
        let is_fence = doc.contains("```") || doc.contains("~~~");
        let is_block = line.starts_with("/**") || line.starts_with("/*!");
        if is_in_text {
            is_in_text = !is_fence;
        } else if doc.trim() == "```text" {
            is_in_text = true;
        } else if is_fence || is_block || (doc.starts_with("    ") && !is_in_paragraph) {
            return true;
        }
        is_in_paragraph = !doc.is_empty() && !is_fence && !doc.starts_with(" #");
    }
    false
}

#[cfg(test)]
mod tests {
    use super::Sources;

    fn sources(text: &str) -> Sources {
        Sources(vec![text.to_owned()])
    }

    #[test]
    fn a_filter_needs_its_modules_and_its_name() {
        let target = sources("mod kills;\n// No failover.\nfn a_node_restarts() {}");
        for (filter, expected) in [
            ("", true),
            ("kills::", true),
            ("ills::a_node", true),
            ("restarts", true),
            ("failover::", false),
            ("kills::a_client", false),
        ] {
            assert_eq!(target.may_define(filter), expected, "{filter}");
        }
    }

    #[test]
    fn only_text_blocks_are_not_doc_tests() {
        for (text, expected) in [
            ("/// ```text\n///\n///     a\n/// ```", false),
            ("/// - a\n///     b", false),
            ("/// ```text\n/// ```\n/// ```\n/// a();\n/// ```", true),
            ("    //! ```compile_fail", true),
            ("/// Example:\n///\n///     a();", true),
            ("#![doc = include_str!(\"a.md\")]", true),
        ] {
            assert_eq!(sources(text).may_have_doc_tests(), expected, "{text}");
        }
    }

    #[test]
    fn a_path_out_of_the_package_is_noticed() {
        for (text, expected) in [
            (r#"concat!(env!("CARGO_MANIFEST_DIR"), "/golden")"#, false),
            (r#"assert!(is_invalid("../a"))"#, false),
            (r#"concat!(env!("CARGO_MANIFEST_DIR"), "/..")"#, true),
            (r#"fs::read("../a")"#, true),
        ] {
            assert_eq!(sources(text).may_leave_package(), expected, "{text}");
        }
    }
}
