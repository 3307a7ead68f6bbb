//! Finds backups below a location, for an operator who named their parent.

use std::collections::VecDeque;

use crate::repository::Repository;
use crate::target::Target;

const DEPTH_MAX: usize = 3;
const LISTINGS_MAX: usize = 200;
const FOUND_MAX: usize = 20;
/// The folders of a backup, in either format.
const OWN: [&str; 7] = ["owner", "keys", "data", "manifests", "snapshots", "packs", "tables"];

impl Repository {
    /// Returns nearby locations below the target that hold backups. It skips what it cannot list.
    pub async fn find_below(target: &Target) -> Vec<String> {
        let (mut found, mut queue) = (Vec::new(), VecDeque::from([Vec::<String>::new()]));
        for _ in 0..LISTINGS_MAX {
            let Some(path) = queue.pop_front().filter(|_| found.len() < FOUND_MAX) else { break };
            let folder = path.join("/");
            let objects = target.list(&folder).await.unwrap_or_default();
            let mut names: Vec<String> = objects.into_iter().map(|object| object.name).collect();
            let has = |wanted: &str| names.iter().any(|name| name == wanted);
            if (has("snapshots") && has("manifests")) || (has("packs") && has("tables")) {
                names.retain(|name| !OWN.contains(&name.as_str()));
                if !path.is_empty() {
                    found.push(format!("{}/{folder}", target.location().trim_end_matches('/')));
                }
            }
            // File servers keep their own snapshots under such names.
            names.retain(|name| path.len() < DEPTH_MAX && !name.starts_with(['.', '@', '#']));
            names.sort();
            let children = names.into_iter().take(LISTINGS_MAX);
            queue.extend(children.map(|name| [path.clone(), vec![name]].concat()));
        }
        found
    }
}
