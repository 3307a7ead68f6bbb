//! Derives from the replicated history whether a connector waits after a rejected sign-in. The
//! pause therefore outlasts a restart and a change of leader.

use api_connectors_source::{SIGN_IN_PAUSE, is_sign_in_rejection};
use api_ops::meta::query::connector::ConnectorView;
use api_ops::meta::table::connector::ConnectorRuns;
use api_ops::meta::{Reader, TableError, table};
use node_base::Timestamp;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SignIn {
    Allowed,
    Paused,
    /// An administrator has saved the connector since the rejection.
    Edited,
}

pub(crate) fn was_rejected(view: &ConnectorView) -> bool {
    view.state.failure.as_deref().is_some_and(is_sign_in_rejection)
}

pub(crate) fn read(
    tables: &dyn Reader,
    view: &ConnectorView,
    now: Timestamp,
) -> Result<SignIn, TableError> {
    if !was_rejected(view) {
        return Ok(SignIn::Allowed);
    }
    let run = table::get::<ConnectorRuns>(tables, &(view.tenant, view.id, view.state.last_run))?;
    let rejected_at = run
        .filter(|run| run.report.errors.iter().any(|error| is_sign_in_rejection(&error.message)))
        .and_then(|run| run.finished_at);
    Ok(rejected_at.map_or(SignIn::Allowed, |at| after_rejection(at, view.row.updated_at, now)))
}

fn after_rejection(rejected_at: Timestamp, edited_at: Timestamp, now: Timestamp) -> SignIn {
    if edited_at > rejected_at {
        SignIn::Edited
    } else if now < rejected_at.after(SIGN_IN_PAUSE) {
        SignIn::Paused
    } else {
        SignIn::Allowed
    }
}

#[cfg(test)]
mod tests {
    use node_base::Timestamp;

    use super::{SignIn, after_rejection};

    #[test]
    fn the_pause_ends_with_an_edit_or_after_an_hour() {
        let minute = |number: i64| Timestamp::from_millis(number * 60_000);
        for (edited, now, expected) in
            [(-1, 59, SignIn::Paused), (-1, 60, SignIn::Allowed), (1, 2, SignIn::Edited)]
        {
            assert_eq!(after_rejection(minute(0), minute(edited), minute(now)), expected);
        }
    }
}
