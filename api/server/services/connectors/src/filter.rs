//! Decides which paths a connector synchronizes. The same rules apply to both sides.

use api_connectors_source::{Entry, EntryKind};
use api_ops::meta::table::connector::{SkipReason, SyncRules};
use globset::{GlobBuilder, GlobSet, GlobSetBuilder};
use unicode_normalization::UnicodeNormalization;

pub(crate) struct Filter {
    excluded: GlobSet,
    /// In lower case, each with its dot.
    extensions: Vec<String>,
    hidden_files: bool,
    system_files: bool,
}

impl Filter {
    /// Returns a message for the administrator if a pattern is not valid.
    pub(crate) fn new(rules: &SyncRules) -> Result<Self, String> {
        let mut excluded = GlobSetBuilder::new();
        for pattern in &rules.excluded {
            let text: String = pattern.replace('\\', "/").nfc().collect();
            let text = text.trim_end_matches('/');
            // As in `.gitignore`, a pattern without a slash matches a name at any depth.
            let text = match text.contains('/') {
                true => text.trim_start_matches('/').to_owned(),
                false => format!("**/{text}"),
            };
            let glob =
                GlobBuilder::new(&text).case_insensitive(true).literal_separator(true).build();
            excluded.add(glob.map_err(|error| format!("'{pattern}': {}", error.kind()))?);
        }
        Ok(Self {
            excluded: excluded.build().map_err(|error| error.kind().to_string())?,
            extensions: rules
                .extensions
                .iter()
                .map(|end| format!(".{}", end.to_lowercase()).nfc().collect::<String>())
                .collect(),
            hidden_files: rules.hidden_files,
            system_files: rules.system_files,
        })
    }

    /// Looks at this path only. The caller also leaves out what is below an excluded folder.
    pub(crate) fn excludes(&self, path: &str, is_folder: bool) -> bool {
        self.skip_reason(path, is_folder).is_some()
    }

    pub(crate) fn skip_reason(&self, path: &str, is_folder: bool) -> Option<SkipReason> {
        let name = api_sync_core::split(path).1;
        let is_other_type = || {
            let name: String = name.to_lowercase().nfc().collect();
            !self.extensions.iter().any(|end| name.ends_with(end))
        };
        if !self.hidden_files && name.starts_with('.') {
            Some(SkipReason::Hidden)
        } else if !is_folder && !self.extensions.is_empty() && is_other_type() {
            Some(SkipReason::FileType)
        } else {
            self.excluded.is_match(path.nfc().collect::<String>()).then_some(SkipReason::Pattern)
        }
    }

    pub(crate) fn excludes_entry(&self, entry: &Entry) -> bool {
        self.entry_skip_reason(entry).is_some()
    }

    pub(crate) fn entry_skip_reason(&self, entry: &Entry) -> Option<SkipReason> {
        if entry.hidden && !self.hidden_files {
            Some(SkipReason::Hidden)
        } else if entry.system && !self.system_files {
            Some(SkipReason::System)
        } else {
            self.skip_reason(&entry.path, entry.kind == EntryKind::Folder)
        }
    }
}

#[cfg(test)]
mod tests {
    use api_ops::meta::table::connector::SyncRules;

    use super::Filter;
    use crate::settings::default_rules;

    fn filter(extensions: &[&str], excluded: &[&str]) -> Result<Filter, String> {
        let list = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect();
        Filter::new(&SyncRules {
            extensions: list(extensions),
            excluded: list(excluded),
            ..default_rules()
        })
    }

    #[test]
    fn patterns_match_names_at_any_depth_and_paths_from_the_top() {
        let patterns = filter(&[], &["*.tmp", "node_modules/", "/Build", "old\\*.doc"]).unwrap();
        for (path, is_excluded) in [
            ("a/b/X.TMP", true),
            ("x.tmp.txt", false),
            ("a/node_modules", true),
            ("build", true),
            ("a/build", false),
            ("old/a.doc", true),
            ("old/b/a.doc", false),
            ("a/.git", true),
        ] {
            assert_eq!(patterns.excludes(path, false), is_excluded, "{path}");
        }
        let forms = filter(&[], &["a\u{308}", "ö"]).unwrap();
        assert!(forms.excludes("ä", true) && forms.excludes("o\u{308}", true));
        let forms = filter(&["a\u{308}", "ö"], &[]).unwrap();
        assert!(!forms.excludes("x.ä", false) && !forms.excludes("x.o\u{308}", false));
        let types = filter(&["pdf", "tar.gz"], &[]).unwrap();
        assert!(!types.excludes("a/B.PDF", false) && !types.excludes("b.tar.gz", false));
        assert!(types.excludes("pdf", false) && !types.excludes("folder", true));
        assert!(filter(&[], &["[a"]).err().unwrap().starts_with("'[a'"));
    }
}
