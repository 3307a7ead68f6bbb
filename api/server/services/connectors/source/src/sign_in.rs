//! Stops sign-ins with credentials that a server has rejected, as more would lock the account.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use time::OffsetDateTime;

use crate::error::{ErrorKind, SourceError};
use crate::runtime;

/// How long rejected credentials are not sent again.
pub const SIGN_IN_PAUSE: Duration = Duration::from_secs(3600);
/// Stored failures are recognized by this text, so it cannot change.
const PAUSED: &str = "Sign-in is paused";

/// The last rejection, and when its pause ends.
type Rejection = Option<(SourceError, Instant)>;

/// A server counts attempts per account, so all connections of this process that use the same
/// credentials share a gate.
static GATES: Mutex<BTreeMap<[u8; 32], SignInGate>> = Mutex::new(BTreeMap::new());

/// Returns whether an error message reports credentials that the server has rejected.
pub fn is_sign_in_rejection(message: &str) -> bool {
    message.starts_with(PAUSED)
}

#[derive(Clone, Default)]
pub(crate) struct SignInGate(Arc<tokio::sync::Mutex<Rejection>>);

impl SignInGate {
    /// `credentials` names the server, the account and the secret. Only a holder of the secret can
    /// therefore close the gate.
    pub(crate) fn of(credentials: &[&str]) -> Self {
        let key = blake3::hash(format!("{credentials:?}").as_bytes());
        let mut gates = GATES.lock().unwrap_or_else(PoisonError::into_inner);
        gates.retain(|_, Self(gate)| {
            Arc::strong_count(gate) > 1 || gate.try_lock().is_ok_and(|last| check(&last).is_err())
        });
        gates.entry(key.into()).or_default().clone()
    }

    /// Fails during a pause.
    pub(crate) async fn check(&self) -> Result<(), SourceError> {
        check(&*self.0.lock().await)
    }

    /// Signs in, one caller at a time. During a pause, it returns the rejection instead.
    pub(crate) async fn attempt<T>(
        &self,
        sign_in: impl Future<Output = Result<T, SourceError>>,
    ) -> Result<T, SourceError> {
        let mut last = self.0.lock().await;
        check(&last)?;
        match sign_in.await {
            Err(error) if error.kind == ErrorKind::Authentication => {
                Err(last.insert((explain(&error), runtime::now() + SIGN_IN_PAUSE)).0.clone())
            }
            result => result,
        }
    }

    pub(crate) async fn end_pause(&self) {
        *self.0.lock().await = None;
    }
}

fn check(last: &Rejection) -> Result<(), SourceError> {
    match last {
        Some((error, until)) if runtime::now() < *until => Err(error.clone()),
        _ => Ok(()),
    }
}

/// The time also makes each rejection a new error, which the history of runs keeps.
fn explain(error: &SourceError) -> SourceError {
    let (hour, minute, second) = OffsetDateTime::from(runtime::wall_clock()).to_hms();
    let message = format!(
        "{PAUSED} since {hour:02}:{minute:02}:{second:02} UTC to avoid a lockout: {error}. Enter \
         the current credentials, or test the connection. Otherwise the connector tries once an \
         hour."
    );
    SourceError::new(error.kind, message)
}
