//! Guests: outsiders, who join no group and get only what is shared with them.

use api_client::{Call, CallError};
use api_sync_engine::Failure;
use api_types::v1::admin::User as Account;
use api_types::v1::import::{ImportGuest, ImportedGuest};

use super::user_id;
use crate::Pass;
use crate::manifest::User;

/// The scratch table of the manifest's users whose account is a guest's, each with [`State`].
const TABLE: &str = "guests";

#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(crate) enum State {
    Active,
    /// The server refuses to share anything with such a guest.
    Suspended,
}

/// Returns `None` unless the user's account is a guest's.
pub(crate) fn state(pass: &Pass, user: &str) -> Result<Option<State>, Failure> {
    pass.scratch.get(TABLE, user)
}

pub(super) fn note(pass: &Pass, user: &str, is_suspended: bool) -> Result<(), Failure> {
    pass.scratch.put(TABLE, user, &if is_suspended { State::Suspended } else { State::Active })
}

/// Returns the server's refusal apart from other failures.
pub(super) async fn create(
    pass: &Pass,
    user: &User,
    (email, name): (&str, &str),
) -> Result<Result<Account, CallError>, Failure> {
    let (client, mut new) = (&pass.engine.client, ImportGuest::default());
    (new.email, new.name) = (email.to_owned(), name.to_owned());
    new.sponsor_id = user.sponsor.as_deref().map(|it| user_id(pass, it)).transpose()?.flatten();
    let call = Call::post(&["admin", "import", "guests"]);
    let mut created = client.ask::<ImportedGuest>(call.clone().json(&new)?).await;
    // A sponsor must be active. Otherwise the caller stands in.
    if created.as_ref().is_err_and(|it| it.status() == Some(422)) && new.sponsor_id.take().is_some()
    {
        created = client.ask(call.json(&new)?).await;
    }
    match created {
        Ok(guest) => Ok(Ok(client.ask(Call::get(&["admin", "users", &guest.id])).await?)),
        Err(error) => Ok(Err(error)),
    }
}
