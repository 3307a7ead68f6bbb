//! The steps of a sign-in with a password, which all of the issuer's pages share.

use api_http::error::ApiError;
use api_http::language::{tr, tr_count, tr_with, translate_failure};
use api_http::page::{alert, hidden};
use api_ops::OpError;
use api_ops::meta::Refusal;
use api_ops::meta::command::audit::ClientInfo;
use api_ops::meta::query::second_factor::FactorStatus;
use http::StatusCode;
use maud::{Markup, html};
use serde::Deserialize;

use super::form::{SignInForm, own};
use super::{account_choice, account_code};
use crate::issuer::OwnIssuer;
use crate::issuer::password::{KnownPassword, PasswordMatch, SignInError};
use crate::issuer::second_factor::ticket::Purpose;
use crate::issuer::second_factor::{Challenge, CodeError, SecondFactors};
use crate::state::IdentityState;

/// The form fields of all steps.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Submission {
    pub(super) email: String,
    pub(super) password: String,
    /// A new password, typed again.
    pub(super) repeated: String,
    /// Not empty if an earlier attempt on this form failed.
    retry: String,
    ticket: String,
    /// The ticket of the account that the user has chosen among several.
    account: String,
    pub(super) code: String,
    /// The button that leads to another step.
    pub(super) step: String,
    /// What a mailed code is for, and the tenant that a guest's link names.
    pub(super) purpose: String,
    pub(super) tenant: String,
    /// The key of a link that sets a password.
    pub(super) key: String,
}

impl Submission {
    /// Returns the state before the user has typed a password or a code.
    pub(super) fn starting(email: &str, purpose: &str, tenant: &str, key: &str) -> Self {
        let [email, purpose, tenant, key] = [email, purpose, tenant, key].map(str::to_owned);
        Self { email, purpose, tenant, key, ..Self::default() }
    }
}

pub(super) enum Progress {
    SignedIn(KnownPassword),
    /// The form to show next, and what stands above it.
    Form {
        status: StatusCode,
        above: Markup,
        fields: Markup,
    },
}

/// Returns the form that a submission came from, without acting on it.
pub(super) async fn show(
    state: &IdentityState,
    form: &Submission,
    status: StatusCode,
    error: &str,
) -> Result<(StatusCode, Markup, Markup), ApiError> {
    let client = ClientInfo::default();
    let factors = SecondFactors { issuer: own(state)?, ops: &state.ops, client: &client };
    if !(form.purpose.is_empty() && form.key.is_empty())
        && let Progress::Form { status, above, fields } =
            Box::pin(account_code::show(factors, form, status, error)).await?
    {
        return Ok((status, above, fields));
    }
    let email = if error.is_empty() { form.email.as_str() } else { "" };
    Ok((status, alert(error), SignInForm { email, error }.fields()))
}

/// Checks a password or a code.
pub(super) async fn advance(
    state: &IdentityState,
    client: &ClientInfo,
    form: &Submission,
) -> Result<Progress, ApiError> {
    let factors = SecondFactors { issuer: own(state)?, ops: &state.ops, client };
    let progress = if account_code::is_for(form) {
        Box::pin(account_code::advance(factors, form)).await?
    } else if !form.account.is_empty() {
        Box::pin(check_choice(factors, form)).await?
    } else if form.ticket.is_empty() {
        Box::pin(check_password(factors, form)).await?
    } else {
        match Box::pin(check_code(factors, form)).await {
            Ok(progress) => progress,
            Err(CodeError::Op(OpError::Refused(Refusal::Suspended))) => {
                reject_password(SignInError::Suspended, form)?
            }
            Err(CodeError::Op(OpError::Refused(Refusal::SourceInactive))) => {
                reject_password(SignInError::SourceInactive, form)?
            }
            Err(CodeError::Op(error)) => return Err(error.into()),
            Err(error) => password_form(StatusCode::UNAUTHORIZED, "", &describe(&error)),
        }
    };
    state.metrics.sign_in(match progress {
        Progress::SignedIn(_) => "success",
        Progress::Form { status: StatusCode::OK, .. } => return Ok(progress),
        Progress::Form { status: StatusCode::TOO_MANY_REQUESTS, .. } => "throttled",
        Progress::Form { status: StatusCode::FORBIDDEN, .. } => "suspended",
        Progress::Form { .. } => "failure",
    });
    Ok(progress)
}

async fn check_password(
    factors: SecondFactors<'_>,
    form: &Submission,
) -> Result<Progress, OpError> {
    let SecondFactors { issuer, ops, client } = factors;
    match issuer.sign_in(ops, &form.email, &form.password, client).await {
        Ok(PasswordMatch::One(known, status)) => finish_password(factors, known, &status).await,
        Ok(PasswordMatch::Several(accounts)) => {
            let fields = Box::pin(account_choice::fields(factors, &form.email, &accounts)).await?;
            Ok(Progress::Form { status: StatusCode::OK, above: alert(""), fields })
        }
        Err(error) => reject_password(error, form),
    }
}

async fn check_choice(factors: SecondFactors<'_>, form: &Submission) -> Result<Progress, OpError> {
    let known = match factors.open(&form.account, Purpose::Choice).await {
        Ok((_, known)) => known,
        Err(CodeError::Op(error)) => return Err(error),
        Err(error) => {
            return Ok(password_form(StatusCode::UNAUTHORIZED, &form.email, &describe(&error)));
        }
    };
    match OwnIssuer::accept_choice(factors.ops, known.user, factors.client).await {
        Ok(status) => finish_password(factors, known, &status).await,
        Err(error) => reject_password(error, form),
    }
}

async fn finish_password(
    factors: SecondFactors<'_>,
    known: KnownPassword,
    status: &FactorStatus,
) -> Result<Progress, OpError> {
    if status.needs_code() {
        ask_for_factor(factors, &known, status.factor.is_none()).await
    } else {
        Ok(Progress::SignedIn(known))
    }
}

pub(super) async fn ask_for_factor(
    factors: SecondFactors<'_>,
    known: &KnownPassword,
    needs_setup: bool,
) -> Result<Progress, OpError> {
    let ticket = factors.new_ticket(known, needs_setup);
    Ok(code_form(StatusCode::OK, &factors.challenge(&ticket, Purpose::SignIn).await?, ""))
}

async fn check_code(factors: SecondFactors<'_>, form: &Submission) -> Result<Progress, CodeError> {
    let (ticket, known) = factors.open(&form.ticket, Purpose::SignIn).await?;
    let Err(error) = factors.redeem(&ticket, Purpose::SignIn, &form.code).await else {
        return Ok(Progress::SignedIn(known));
    };
    let status = match error {
        CodeError::Wrong | CodeError::Unreadable => StatusCode::UNAUTHORIZED,
        CodeError::Wait { .. } => StatusCode::TOO_MANY_REQUESTS,
        CodeError::Expired | CodeError::Op(_) => return Err(error),
    };
    let challenge = factors.challenge(&ticket, Purpose::SignIn).await?;
    Ok(code_form(status, &challenge, &describe(&error)))
}

fn reject_password(error: SignInError, form: &Submission) -> Result<Progress, OpError> {
    let (status, message) = match error {
        SignInError::Op(error) => return Err(error),
        SignInError::Wrong => {
            let mut message = tr("Wrong e-mail or password.").to_owned();
            // A throttled account gets the same response, so that accounts cannot be discovered.
            if !form.retry.is_empty() {
                message.push(' ');
                message += tr("After several failed attempts, sign-in is blocked for up to 15 \
                            minutes, even with the right password.");
            }
            (StatusCode::UNAUTHORIZED, message)
        }
        SignInError::Wait { seconds } => {
            let message = tr_count(
                "Too many failed attempts. Try again in {count} second.",
                "Too many failed attempts. Try again in {count} seconds.",
                seconds,
            );
            (StatusCode::TOO_MANY_REQUESTS, message)
        }
        SignInError::ProviderRequired => {
            let message =
                tr("Your organization requires single sign-on. Go back to the start page \
                              and sign in there.");
            (StatusCode::FORBIDDEN, message.to_owned())
        }
        SignInError::DirectoryUnavailable => {
            let message = tr("Your password cannot be checked, because your organization's \
                              directory is not available. Try again later, or contact your \
                              administrator.");
            (StatusCode::SERVICE_UNAVAILABLE, message.to_owned())
        }
        SignInError::DirectoryPasswordExpired => {
            let message = tr(
                "Your work password is temporary or has expired. Change it, then sign in again.",
            );
            (StatusCode::UNAUTHORIZED, message.to_owned())
        }
        SignInError::SourceInactive => {
            let message =
                tr("This access is paused because the person who set it up is no longer \
                              active. Ask an administrator to adopt it.");
            (StatusCode::FORBIDDEN, message.to_owned())
        }
        SignInError::Suspended => {
            let message = tr("Your account is suspended. Contact your administrator.");
            (StatusCode::FORBIDDEN, message.to_owned())
        }
    };
    Ok(password_form(status, &form.email, &message))
}

pub(super) fn describe(error: &CodeError) -> String {
    match error {
        CodeError::Wait { seconds } => tr_with(
            "Too many wrong codes. Try again in {minutes} min, or use a recovery code.",
            &[("minutes", &seconds.div_ceil(60))],
        ),
        other => translate_failure(&other.to_string()),
    }
}

pub(super) fn password_form(status: StatusCode, email: &str, error: &str) -> Progress {
    Progress::Form { status, above: alert(error), fields: SignInForm { email, error }.fields() }
}

fn code_form(status: StatusCode, challenge: &Challenge, error: &str) -> Progress {
    let fields = html! {
        @match challenge {
            Challenge::Code { ticket } => {
                (hidden("ticket", ticket))
                p { (tr("Enter the code from your authenticator app, or a recovery code.")) }
            }
            Challenge::Setup(setup) => {
                (hidden("ticket", &setup.ticket))
                p { (tr("Your organization requires two-step verification.")) }
                p { (tr("1. Scan this QR code with an authenticator app, or enter the key.")) }
                img.qr src=(setup.qr_code) alt=(tr("QR code of the key"))
                    width="200" height="200";
                pre.copy #key { (setup.secret) }
                p { (tr("2. Save these recovery codes. Each signs you in once without the app.")) }
                pre.copy #recovery { (setup.recovery_codes.join("\n")) }
                p { (tr("3. Enter the code that the app shows.")) }
            }
        }
        label for="code" { (tr("Code")) }
        input #code name="code" autocomplete="one-time-code" spellcheck="false" required
            autofocus[matches!(challenge, Challenge::Code { .. })];
        .actions { button { (tr("Verify")) } }
    };
    Progress::Form { status, above: alert(error), fields }
}
