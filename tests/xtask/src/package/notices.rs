//! Collects the licence notices of the crates and npm packages that a package is built from.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use serde_json::Value;

use super::staging::read;
use crate::failure::Failure;
use crate::project::{cargo, output};

pub(super) const FILE: &str = "THIRD-PARTY.txt";
const PREFIXES: [&str; 5] = ["licen", "unlicense", "copying", "copyright", "notice"];
const NO_TEXT: &str = "No licence file was found. The licence is the standard one named above.";

/// Each text with the libraries that have it.
#[derive(Default)]
struct Notices(BTreeMap<String, BTreeSet<String>>);

/// `selection` holds the arguments that select the packages and the target for Cargo.
pub(super) fn collect(root: &Path, selection: &[&str]) -> Result<String, Failure> {
    let mut tree = cargo(&["tree", "--locked", "--edges=normal,no-proc-macro", "--prefix=none"]);
    let tree = output(tree.args(selection).current_dir(root))?;
    let used: BTreeSet<&str> = tree.lines().collect();
    let mut metadata = cargo(&["metadata", "--locked", "--format-version=1"]);
    let metadata = parse(&output(metadata.current_dir(root))?)?;
    let mut notices = Notices::default();
    for package in metadata["packages"].as_array().into_iter().flatten() {
        let field = |key| package[key].as_str().unwrap_or_default();
        // The line of one of our own crates also has its path.
        let name = format!("{} v{}", field("name"), field("version"));
        if used.contains(name.as_str()) {
            let label = format!("{name} ({}) {}", field("license"), field("repository"));
            notices.add(label.trim(), &Path::new(field("manifest_path")).with_file_name(""));
        }
    }
    let label = "Chinese character variants from ICU 72 (Unicode-3.0)";
    notices.add(label, &root.join("api/server/services/search/index/data"));
    let web = root.join("api/web");
    let lock = parse(&read(&web.join("package-lock.json"))?)?;
    for (path, package) in lock["packages"].as_object().into_iter().flatten() {
        let field = |key| package[key].as_str().unwrap_or_default();
        let is_bundled = package["dev"] != true && package["optional"] != true;
        if let Some((_, name)) = path.rsplit_once("node_modules/").filter(|_| is_bundled) {
            let label = format!("{name} v{} ({})", field("version"), field("license"));
            notices.add(&label, &web.join(path));
        }
    }
    Ok(notices.render())
}

fn parse(json: &str) -> Result<Value, Failure> {
    serde_json::from_str(json).map_err(|error| Failure::io("a list of dependencies")(error.into()))
}

impl Notices {
    fn add(&mut self, label: &str, folder: &Path) {
        let files = fs::read_dir(folder).into_iter().flatten().flatten().filter(|file| {
            let name = file.file_name().to_string_lossy().to_lowercase();
            PREFIXES.iter().any(|prefix| name.starts_with(prefix))
        });
        let mut texts: Vec<_> = files.filter_map(|file| fs::read(file.path()).ok()).collect();
        if texts.is_empty() {
            texts.push(NO_TEXT.into());
        }
        for text in texts {
            let text = String::from_utf8_lossy(&text).trim().to_owned();
            self.0.entry(text).or_default().insert(label.to_owned());
        }
    }

    fn render(self) -> String {
        let mut all = "ScaiDrive is built with the following libraries, unchanged.\n".to_owned();
        for (text, labels) in self.0 {
            let labels = Vec::from_iter(labels).join("\n");
            all += &format!("\n{}\n{labels}\n\n{text}\n", "=".repeat(80));
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::{NO_TEXT, Notices};

    #[test]
    fn every_library_is_listed_and_equal_texts_appear_once() {
        let mut notices = Notices::default();
        for (label, folder) in [("a", "../.."), ("b", "../.."), ("c", ".")] {
            notices.add(label, &Path::new(env!("CARGO_MANIFEST_DIR")).join(folder));
        }
        let text = notices.render();
        assert!(text.contains("=\na\nb\n\nApache License"), "{text}");
        assert!(text.ends_with(&format!("=\nc\n\n{NO_TEXT}\n")), "{text}");
    }
}
