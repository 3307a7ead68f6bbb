//! Shows colleagues which documents are open here, and the user who else has them open.

use std::collections::BTreeMap;

use api_language::message;
use api_sync_core::Base;
use node_base::Duration;

use crate::folder::open::SyncedFolder;
use crate::reconcile::outcome::Outcome;
use crate::transfer::engine::{Engine, WarningCause};

/// A mark on the server lasts three times as long.
pub(super) const RENEW_AFTER: Duration = Duration::from_secs(300);

/// Marks are only a courtesy, so a failure is not reported. The next renewal tries again.
pub(super) async fn update(engine: &Engine, folder: &SyncedFolder, outcome: &mut Outcome) {
    let (memory, now) = (&folder.pair.memory, engine.world.now());
    memory.editors().copies.retain(|path, _| outcome.open.contains_key(path));
    let (mut earlier, mut marked) = (memory.editors().marked.clone(), BTreeMap::new());
    for (path, lock_file) in &outcome.open {
        let Ok(Some(Base::File(file))) = folder.state.view().and_then(|it| it.base(path)) else {
            continue;
        };
        let renewed = earlier.remove(&file.id).filter(|at| now.since(*at) < RENEW_AFTER);
        let is_new = !memory.editors().marked.contains_key(&file.id);
        if renewed.is_none()
            && let Ok(others) = engine.client.mark_open(&file.id).await
            && let Some(other) = others.first().filter(|_| is_new)
        {
            let warning = message!(
                "{name} has {path} open too. If you both save it, there will be two versions",
                name = other.holder_name,
                path
            );
            engine.warn_about(WarningCause::WhileExists(lock_file.clone()), warning);
        }
        marked.insert(file.id, renewed.unwrap_or(now));
    }
    memory.editors().marked = marked;
    for id in earlier.into_keys() {
        drop(engine.client.mark_closed(&id).await);
    }
    outcome.warnings.append(&mut engine.take_warnings());
}
