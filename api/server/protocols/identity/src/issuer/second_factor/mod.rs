//! Two-step verification: sets up and checks the codes that follow a password.

mod code;
mod qr;
pub(crate) mod ticket;

use api_http::error::ApiError;
use api_ops::meta::command::audit::ClientInfo;
use api_ops::meta::command::second_factor::{
    CodeAttempt, CodeProof, CodeVerdict, Enroll, NewFactor, ReplaceRecoveryCodes, UseCode,
};
use api_ops::meta::table::second_factor::SecondFactor;
use api_ops::meta::{Refusal, query};
use api_ops::secrets::UnsealError;
use api_ops::{Call, OpError, Ops};
use api_types::v1::error::ErrorCode;
use api_types::v1::reason::{Reason, WRONG_PASSWORD};
use api_types::v1::second_factor::{EnableSecondFactor, SecondFactorProof, SecondFactorSetup};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use node_base::{TenantId, UserId, sha256};

use self::ticket::{PendingFactor, Purpose, Ticket};
use super::password::{KnownPassword, SignInError};
use super::{OwnIssuer, grant};

/// Why a code is not accepted. Users see these messages.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CodeError {
    #[error("This code is wrong or was already used. Try the next one.")]
    Wrong,
    #[error(
        "Too many wrong codes. Try again in {} min, or use a recovery code.",
        seconds.div_ceil(60)
    )]
    Wait { seconds: u64 },
    #[error("This step has expired. Please start again.")]
    Expired,
    #[error(
        "The server cannot decrypt your key. Use a recovery code, or ask an administrator to check \
         secrets.key_file."
    )]
    Unreadable,
    #[error(transparent)]
    Op(#[from] OpError),
}

impl From<CodeError> for ApiError {
    fn from(error: CodeError) -> Self {
        match error {
            CodeError::Op(error) => error.into(),
            CodeError::Wrong => Self::invalid("body", &["code"], "is wrong or was already used"),
            CodeError::Wait { seconds } => {
                let mut error = Self::new(ErrorCode::RateLimited, error.to_string());
                error.more.retry_after = Some(seconds);
                error
            }
            CodeError::Expired | CodeError::Unreadable => {
                Self::new(ErrorCode::Validation, error.to_string())
            }
        }
    }
}

/// The operations on second factors, for one request.
#[derive(Clone, Copy)]
pub struct SecondFactors<'a> {
    pub issuer: &'a OwnIssuer,
    pub ops: &'a Ops,
    pub client: &'a ClientInfo,
}

/// What a user needs to enter a code.
pub(crate) enum Challenge {
    Code { ticket: String },
    Setup(SecondFactorSetup),
}

fn key_purpose(user: UserId) -> String {
    api_ops::meta::secret::second_factor(user)
}

impl SecondFactors<'_> {
    /// Checks a signed-in user's password, and a code if the user has a second factor. Returns the
    /// revision of that factor too. `field` names the password in errors.
    pub async fn confirm(
        self,
        call: &Call,
        field: &str,
        proof: &SecondFactorProof,
    ) -> Result<(KnownPassword, Option<u64>), ApiError> {
        let user = (call.tenant(), call.user());
        let checked = self.issuer.check_password(self.ops, user, &proof.password, self.client);
        let (known, status) = Box::pin(checked).await.map_err(|error| match error {
            SignInError::Op(error) => error.into(),
            SignInError::Wrong => ApiError::invalid("body", &[field], "is not correct")
                .because(Reason::new(WRONG_PASSWORD)),
            error => ApiError::invalid("body", &[field], error.to_string()),
        })?;
        let Some(factor) = status.factor else { return Ok((known, None)) };
        let missing = "is required: enter a one-time code or a recovery code";
        let code =
            proof.code.as_ref().ok_or_else(|| ApiError::invalid("body", &["code"], missing))?;
        Box::pin(self.use_code(self.attempt(user, Purpose::Account), &factor, code)).await?;
        Ok((known, Some(factor.revision)))
    }

    /// Creates a key and recovery codes, which take effect with [`Self::enable`].
    pub async fn start_setup(
        self,
        call: &Call,
        proof: &SecondFactorProof,
    ) -> Result<SecondFactorSetup, ApiError> {
        let (known, replaces) = self.confirm(call, "password", proof).await?;
        let mut ticket = self.new_ticket(&known, true);
        ticket.setup = ticket.setup.map(|setup| PendingFactor { replaces, ..setup });
        match self.challenge(&ticket, Purpose::Account).await? {
            Challenge::Setup(setup) => Ok(setup),
            Challenge::Code { .. } => unreachable!("the ticket has a setup"),
        }
    }

    pub async fn enable(self, call: &Call, request: &EnableSecondFactor) -> Result<(), ApiError> {
        let (ticket, _) = self.open(&request.ticket, Purpose::Account).await?;
        if ticket.user != (call.tenant(), call.user()) {
            return Err(CodeError::Expired.into());
        }
        Ok(self.redeem(&ticket, Purpose::Account, &request.code).await?)
    }

    pub async fn replace_recovery_codes(
        self,
        call: &Call,
        proof: &SecondFactorProof,
    ) -> Result<Vec<String>, ApiError> {
        self.confirm(call, "password", proof).await?;
        let codes = code::new_recovery_codes(&self.ops.world);
        let digests = code::recovery_digests(call.user(), &codes);
        self.ops.propose(call, ReplaceRecoveryCodes { digests }).await?;
        Ok(codes)
    }

    pub(crate) fn new_ticket(self, known: &KnownPassword, needs_setup: bool) -> Ticket {
        let world = &self.ops.world;
        let setup = needs_setup.then(|| {
            let mut key = code::Key::default();
            world.fill_random(&mut key);
            PendingFactor { key, recovery_codes: code::new_recovery_codes(world), replaces: None }
        });
        let expires_at = world.wall().after(ticket::LIFETIME);
        Ticket { user: known.user, password: sha256(known.phc.as_bytes()), expires_at, setup }
    }

    /// Returns the text with which a form chooses this account.
    pub(crate) async fn seal_choice(self, known: &KnownPassword) -> Result<String, OpError> {
        let expires_at = self.ops.world.wall().after(ticket::CHOICE_LIFETIME);
        let ticket = Ticket { expires_at, ..self.new_ticket(known, false) };
        ticket.seal(&self.issuer.secrets, Purpose::Choice).await
    }

    pub(crate) async fn challenge(self, of: &Ticket, to: Purpose) -> Result<Challenge, OpError> {
        let ticket = of.seal(&self.issuer.secrets, to).await?;
        let Some(setup) = &of.setup else { return Ok(Challenge::Code { ticket }) };
        let user = grant::active_user(self.ops, of.user).await?.ok_or(Refusal::Suspended)?;
        let secret = code::base32(&setup.key);
        let uri = qr::key_uri(&self.issuer.public_url, &user.email, &secret);
        let (qr_code, recovery_codes) = (qr::image(&uri), setup.recovery_codes.clone());
        Ok(Challenge::Setup(SecondFactorSetup { secret, uri, qr_code, recovery_codes, ticket }))
    }

    /// Returns a ticket that is still valid, and the password that it was issued for.
    pub(crate) async fn open(
        self,
        text: &str,
        purpose: Purpose,
    ) -> Result<(Ticket, KnownPassword), CodeError> {
        let ticket = Ticket::open(&self.issuer.secrets, purpose, text).await?;
        let now = self.ops.world.wall();
        // A ticket with more time left was issued by a clock that was ahead.
        let latest = now.after(ticket::LIFETIME + node_base::limits::CLOCK_SKEW_MAX);
        let ticket = ticket.filter(|ticket| now < ticket.expires_at && ticket.expires_at <= latest);
        let ticket = ticket.ok_or(CodeError::Expired)?;
        let user = ticket.user;
        let row = self
            .ops
            .read_linearizable(move |tables| query::identity::password(tables, user.0, user.1));
        let row = row.await?.filter(|row| sha256(row.phc.as_bytes()) == ticket.password);
        Ok((ticket, KnownPassword { user, phc: row.ok_or(CodeError::Expired)?.phc }))
    }

    /// Uses up a code. For a ticket with a setup, this enables the new second factor.
    pub(crate) async fn redeem(
        self,
        ticket: &Ticket,
        purpose: Purpose,
        typed: &str,
    ) -> Result<(), CodeError> {
        let (user, attempt) = (ticket.user, self.attempt(ticket.user, purpose));
        let Some(setup) = &ticket.setup else {
            let status = self
                .ops
                .read_linearizable(move |tables| query::second_factor::status(tables, user));
            let factor = status.await?.factor.ok_or(CodeError::Expired)?;
            return Box::pin(self.use_code(attempt, &factor, typed)).await;
        };
        // These guesses need no limit, because the ticket's holder was shown the key.
        let step = code::find_step(&setup.key, typed, self.ops.world.wall());
        let key = STANDARD.encode(setup.key);
        let new = NewFactor {
            step: step.ok_or(CodeError::Wrong)?,
            secret: self.issuer.secrets.seal(user.0, &key_purpose(user.1), &key).await?,
            recovery_codes: code::recovery_digests(user.1, &setup.recovery_codes),
            replaces: setup.replaces,
            password: ticket.password,
        };
        match self.ops.propose_as_node(Enroll { attempt, new }).await {
            Err(OpError::Refused(Refusal::PreconditionFailed)) => Err(CodeError::Expired),
            enrolled => Ok(enrolled?),
        }
    }

    /// Uses up a code without signing the user in.
    pub(crate) async fn check_code(
        self,
        user: (TenantId, UserId),
        factor: &SecondFactor,
        typed: &str,
    ) -> Result<(), CodeError> {
        self.use_code(self.attempt(user, Purpose::Account), factor, typed).await
    }

    fn attempt(self, user: (TenantId, UserId), purpose: Purpose) -> CodeAttempt {
        CodeAttempt { user, client: self.client.clone(), is_sign_in: purpose == Purpose::SignIn }
    }

    /// A wrong code is reported only after it is counted, so parallel guesses gain nothing.
    async fn use_code(
        self,
        attempt: CodeAttempt,
        factor: &SecondFactor,
        typed: &str,
    ) -> Result<(), CodeError> {
        let (now, revision) = (self.ops.world.wall(), factor.revision);
        let proof = match code::recovery_digest(attempt.user.1, typed) {
            Some(digest) => CodeProof::Recovery(digest),
            None => code::find_step(&self.unseal_key(attempt.user, factor).await?, typed, now)
                .map_or(CodeProof::Wrong, |step| CodeProof::TimeStep { revision, step }),
        };
        match self.ops.propose_as_node(UseCode { attempt, proof }).await {
            Ok(CodeVerdict::Accepted) => Ok(()),
            Ok(CodeVerdict::Rejected) => Err(CodeError::Wrong),
            Err(OpError::Refused(Refusal::Throttled { until })) => {
                Err(CodeError::Wait { seconds: until.since(now).as_secs() + 1 })
            }
            Err(error) => Err(error.into()),
        }
    }

    async fn unseal_key(
        self,
        (tenant, user): (TenantId, UserId),
        factor: &SecondFactor,
    ) -> Result<Vec<u8>, CodeError> {
        match self.issuer.secrets.unseal(tenant, &key_purpose(user), &factor.secret).await {
            Ok(text) => STANDARD.decode(text).map_err(|_| CodeError::Unreadable),
            Err(UnsealError::Op(error)) => Err(error.into()),
            Err(UnsealError::WrongKey) => {
                tracing::error!(%user, "cannot decrypt a second factor; check secrets.key_file");
                Err(CodeError::Unreadable)
            }
        }
    }
}
