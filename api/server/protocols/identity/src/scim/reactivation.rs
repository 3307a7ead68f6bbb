//! Decides whether a change of a deactivated account is for its user or for a namesake.
//!
//! Providers find a user by `userName`, so they send a leaver's namesake as an update. They may
//! send the new name and the reactivation as separate requests, in either order. A [`Mark`] among
//! the stored attributes connects those requests.

use api_ops::meta::field::folded;
use api_ops::meta::table::people::User;
use node_base::{Duration, Timestamp};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::users::display_name;

/// The stored attribute that holds the mark. No provider can read or write it.
pub(super) const MARK: &str = "scaidrive:mark";
/// How long a new name can still belong to a reactivation, unless the user signs in.
const FOLLOW_UP_PERIOD: Duration = Duration::from_secs(24 * 3_600);
const EMPLOYEE_NUMBER: &str =
    "/urn:ietf:params:scim:schemas:extension:enterprise:2.0:User/employeeNumber";

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Mark {
    /// The account was created inactive, and has been inactive since.
    Unused,
    /// The provider has described another person, so only an administrator can activate it.
    Contested,
    /// The time is in milliseconds since 1970.
    Reactivated(i64),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    Save(Option<Mark>),
    /// The account must be inactive, with its old attributes and [`Mark::Contested`].
    Refuse,
}

pub(super) fn judge(
    account: &User,
    mark: Option<Mark>,
    (before, wanted): (&Value, &Value),
    now: Timestamp,
) -> Verdict {
    let is_deactivated = account.is_deactivated();
    let will_be_active = wanted["active"].as_bool().unwrap_or(!is_deactivated);
    let is_watched = match mark {
        Some(Mark::Unused) if is_deactivated && account.last_login_at.is_none() => {
            return Verdict::Save(mark.filter(|_| !will_be_active));
        }
        Some(Mark::Reactivated(at)) if !is_deactivated => {
            let at = Timestamp::from_millis(at);
            now.since(at) < FOLLOW_UP_PERIOD && account.last_login_at < Some(at)
        }
        _ => is_deactivated,
    };
    if !is_watched {
        return Verdict::Save(None);
    }
    let (old_id, new_id) = (&before["externalId"], &wanted["externalId"]);
    let has_other_id =
        old_id != new_id && !account.is_awaited() && (is_deactivated || !old_id.is_null());
    let has_same_id = old_id.is_string() && old_id == new_id;
    let is_contested = has_other_id
        || (!has_same_id && (mark == Some(Mark::Contested) || is_renamed(before, wanted)));
    match (is_contested, will_be_active) {
        (true, false) if !has_other_id => Verdict::Save(Some(Mark::Contested)),
        (true, _) => Verdict::Refuse,
        (false, true) if is_deactivated => Verdict::Save(Some(Mark::Reactivated(now.millis()))),
        (false, true) => Verdict::Save(mark),
        (false, false) => Verdict::Save(None),
    }
}

/// Returns whether the person's name or employee number has changed.
fn is_renamed(before: &Value, wanted: &Value) -> bool {
    let differs = |pointer: &str| {
        let values = [before, wanted].map(|user| user.pointer(pointer).and_then(Value::as_str));
        matches!(values, [Some(old), Some(new)] if folded(old) != folded(new))
    };
    // Without a name, the user name stands in for it.
    let had_name = !before["displayName"].is_null() || !before["name"].is_null();
    (had_name && folded(&display_name(before)) != folded(&display_name(wanted)))
        || ["/name/givenName", "/name/familyName", EMPLOYEE_NUMBER].into_iter().any(differs)
}
