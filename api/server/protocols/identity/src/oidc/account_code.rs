//! The steps of a sign-in with a mailed code or a link: for guests, new users and a forgotten
//! password. They end like a sign-in with a password, so they serve every client.

use api_http::language::{self, tr, tr_html, tr_with};
use api_http::page::{alert, brand, hidden};
use api_ops::OpError;
use api_ops::accounts::CodeRequest;
use api_ops::meta::command::account::CodeOutcome;
use api_ops::meta::query::account_code::{LinkKey, OpenLink};
use api_ops::meta::table::account_code::{AccountKey, CODE_LIFETIME};
use api_ops::meta::{Refusal, query};
use http::StatusCode;
use maud::{Markup, html};
use node_base::limits;

use super::form::SignInForm;
use super::sign_in::{Progress, Submission, ask_for_factor, describe, password_form};
use crate::issuer::password::{KnownPassword, PASSWORD_MAX, PASSWORD_MIN, PasswordError};
use crate::issuer::second_factor::{CodeError, SecondFactors};

/// The values of the field `purpose`, and of the buttons that start each.
pub(super) const GUEST: &str = "guest";
pub(super) const RESET: &str = "reset";
/// The buttons that ask for another code, and that return to the password.
const SEND: &str = "send";
const PASSWORD: &str = "password";

/// Returns whether a form belongs to these steps.
pub(super) fn is_for(form: &Submission) -> bool {
    !(form.step.is_empty() && form.purpose.is_empty() && form.key.is_empty())
}

pub(super) async fn advance(
    factors: SecondFactors<'_>,
    form: &Submission,
) -> Result<Progress, OpError> {
    let result = match form.step.as_str() {
        PASSWORD => Ok(password_form(StatusCode::OK, &form.email, "")),
        GUEST | RESET => {
            let start = Submission::starting(&form.email, &form.step, "", "");
            show(factors, &start, StatusCode::OK, "").await
        }
        _ if !form.key.is_empty() => Box::pin(set_password(factors, form)).await,
        step if step == SEND || form.code.is_empty() => Box::pin(send(factors, form)).await,
        _ => Box::pin(redeem(factors, form)).await,
    };
    match result {
        Err(OpError::Refused(Refusal::Throttled { until })) => {
            let minutes = until.since(factors.ops.world.wall()).as_secs() / 60 + 1;
            let message = tr_with(
                "Too many requests. Use a code that you already have, or try again in {minutes} \
                 min.",
                &[("minutes", &minutes)],
            );
            Ok(code_form(form, StatusCode::TOO_MANY_REQUESTS, &message))
        }
        result => result,
    }
}

/// Returns the form of the step that a submission is at. It sends nothing and uses nothing up.
pub(super) async fn show(
    factors: SecondFactors<'_>,
    form: &Submission,
    status: StatusCode,
    error: &str,
) -> Result<Progress, OpError> {
    if !form.key.is_empty() {
        return Ok(match open(factors, form).await? {
            Some((key, link)) => new_password_form(key, &link, status, error),
            None => ended_link(),
        });
    }
    let mut progress = if !factors.ops.accounts().can_mail().await? {
        without_mail(form)
    } else if form.code.is_empty() {
        address_form(form, status, error)
    } else {
        code_form(form, status, error)
    };
    // Everyone sees this, so that it reveals no account.
    if form.purpose == RESET
        && factors.ops.read_local(query::directory_sign_in::is_enabled_anywhere).await?
        && let Progress::Form { above, .. } = &mut progress
    {
        let advice = tr("If you sign in with your work password, you cannot reset it here. Ask \
                         your IT department.");
        above.0 += &html! { p { (advice) } }.0;
    }
    Ok(progress)
}

fn request<'a>(factors: SecondFactors<'a>, form: &'a Submission) -> CodeRequest<'a> {
    CodeRequest { tenant: form.tenant.parse().ok(), email: &form.email, client: factors.client }
}

async fn send(factors: SecondFactors<'_>, form: &Submission) -> Result<Progress, OpError> {
    let accounts = factors.ops.accounts();
    if !accounts.can_mail().await? {
        return Ok(without_mail(form));
    }
    if !form.email.contains('@') || form.email.len() > limits::EMAIL_MAX {
        return Ok(address_form(form, StatusCode::BAD_REQUEST, tr("Enter your e-mail address.")));
    }
    accounts.send_code(request(factors, form), language::current().tag()).await?;
    Ok(code_form(form, StatusCode::OK, ""))
}

async fn redeem(factors: SecondFactors<'_>, form: &Submission) -> Result<Progress, OpError> {
    let accounts = factors.ops.accounts();
    let redeemed = accounts.redeem_code(request(factors, form), &form.code, form.purpose == RESET);
    match redeemed.await? {
        (CodeOutcome::Wrong, _) => {
            let message = tr("This code is wrong, has expired or was already used. After 5 wrong \
                              tries, you need a new one.");
            Ok(code_form(form, StatusCode::UNAUTHORIZED, message))
        }
        (CodeOutcome::SignedIn(user), _) => Ok(Progress::SignedIn(current(factors, user).await?)),
        (CodeOutcome::NeedsSecondFactor(user), _) => {
            let status =
                factors.ops.read_linearizable(move |t| query::second_factor::status(t, user));
            let needs_setup = status.await?.factor.is_none();
            ask_for_factor(factors, &current(factors, user).await?, needs_setup).await
        }
        (CodeOutcome::MayChoosePassword(account), secret) => {
            let key = LinkKey { account, secret };
            let link = accounts.open_link(key).await?;
            Ok(link.map_or_else(ended_link, |it| new_password_form(key, &it, StatusCode::OK, "")))
        }
    }
}

/// Returns a guest's present password, or its absence. The sign-in fails if that changes.
async fn current(factors: SecondFactors<'_>, user: AccountKey) -> Result<KnownPassword, OpError> {
    let row = factors.ops.read_linearizable(move |t| query::identity::password(t, user.0, user.1));
    Ok(KnownPassword { user, phc: row.await?.map(|row| row.phc).unwrap_or_default() })
}

async fn open(
    factors: SecondFactors<'_>,
    form: &Submission,
) -> Result<Option<(LinkKey, OpenLink)>, OpError> {
    let Some(key) = LinkKey::parse(&form.key) else { return Ok(None) };
    let Some(link) = factors.ops.accounts().open_link(key).await? else { return Ok(None) };
    brand::show(factors.ops, move |tables| query::brand::of_tenant(tables, key.account.0)).await;
    Ok(Some((key, link)))
}

/// The second factor comes before the new password, so that a mailbox alone changes nothing.
async fn set_password(factors: SecondFactors<'_>, form: &Submission) -> Result<Progress, OpError> {
    let Some((key, link)) = open(factors, form).await? else { return Ok(ended_link()) };
    let again = |status, message: &str| Ok(new_password_form(key, &link, status, message));
    if form.password != form.repeated {
        return again(StatusCode::BAD_REQUEST, tr("The two passwords are different."));
    }
    let phc = match factors.issuer.hash_chosen(factors.ops, &form.password).await {
        Ok(phc) => phc,
        Err(error) => return again(StatusCode::BAD_REQUEST, &describe_refusal(&error)),
    };
    if let Some(factor) = &link.factor.factor {
        match Box::pin(factors.check_code(key.account, factor, &form.code)).await {
            Ok(()) => {}
            Err(CodeError::Op(error)) => return Err(error),
            Err(error) => return again(StatusCode::UNAUTHORIZED, &describe(&error)),
        }
    }
    let revision = link.factor.factor.as_ref().map(|factor| factor.revision);
    let (accounts, client) = (factors.ops.accounts(), factors.client.clone());
    match accounts.redeem_link(key, phc.clone(), revision, client).await {
        Err(OpError::Refused(Refusal::Expired(_))) => return Ok(ended_link()),
        redeemed => redeemed?,
    }
    let known = KnownPassword { user: key.account, phc };
    if link.factor.is_required && revision.is_none() {
        return ask_for_factor(factors, &known, true).await;
    }
    Ok(Progress::SignedIn(known))
}

fn carried(form: &Submission) -> Markup {
    html! {
        (hidden("purpose", if form.purpose == RESET { RESET } else { GUEST }))
        (hidden("tenant", &form.tenant))
    }
}

fn back_button() -> Markup {
    html! {
        button.secondary name="step" value=(PASSWORD) formnovalidate { (tr("Use a password")) }
    }
}

fn address_form(form: &Submission, status: StatusCode, error: &str) -> Progress {
    let purpose = if form.purpose == RESET {
        tr("We will e-mail you a code, with which you can choose a new password.")
    } else {
        tr("Guests need no password. We will e-mail you a code to sign in.")
    };
    let fields = html! {
        (carried(form))
        label for="email" { (tr("E-mail")) }
        input #email name="email" value=(form.email.trim()) type="email"
            autocomplete="username" required autofocus;
        .actions { button { (tr("Send code")) } (back_button()) }
    };
    Progress::Form { status, above: html! { (alert(error)) p { (purpose) } }, fields }
}

fn code_form(form: &Submission, status: StatusCode, error: &str) -> Progress {
    let values = [
        ("email", html! { b { (form.email.trim()) } }),
        ("minutes", html! { (CODE_LIFETIME.as_secs() / 60) }),
    ];
    let above = html! {
        (alert(error))
        p {
            (tr_html("If {email} can sign in this way, a code is on its way. It is valid for \
                      {minutes} minutes.", &values))
        }
    };
    let advice = if form.purpose == RESET {
        tr("No message? Look in your spam folder. If you use single sign-on, reset your password \
            there. Otherwise, ask your administrator.")
    } else {
        tr("No message? Look in your spam folder, and check that this is the address that was \
            invited. If your access has ended, ask for a new invitation.")
    };
    let fields = html! {
        (carried(form))
        (hidden("email", form.email.trim()))
        label for="code" { (tr("Code")) }
        input.code #code name="code" inputmode="numeric" autocomplete="one-time-code" required
            autofocus;
        .actions {
            button { (tr("Verify")) }
            button.secondary name="step" value=(SEND) formnovalidate { (tr("Send a new code")) }
            button.secondary name="step" value=(if form.purpose == RESET { RESET } else { GUEST })
                formnovalidate { (tr("Use another address")) }
        }
        p.muted { (advice) }
    };
    Progress::Form { status, above, fields }
}

fn new_password_form(key: LinkKey, link: &OpenLink, status: StatusCode, error: &str) -> Progress {
    let email = [("email", html! { b { (link.email) } })];
    let above = html! {
        (alert(error))
        p { (tr_html("Choose a password for {email}.", &email)) }
        @if link.factor.has_password {
            p.muted { (tr("This signs you out on your other browsers and devices.")) }
        }
    };
    let fields = html! {
        (hidden("key", &key.text()))
        // Password managers store the new password under this name.
        input name="email" type="email" value=(link.email) autocomplete="username" hidden;
        label for="password" { (tr("New password")) }
        input #password name="password" type="password" autocomplete="new-password"
            minlength=(PASSWORD_MIN) aria-describedby="rule" required autofocus;
        p.muted #rule { (tr_with("At least {min} characters.", &[("min", &PASSWORD_MIN)])) }
        label for="repeated" { (tr("Repeat the password")) }
        input #repeated name="repeated" type="password" autocomplete="new-password" required;
        @if link.factor.factor.is_some() {
            p { (tr("Enter the code from your authenticator app, or a recovery code.")) }
            label for="code" { (tr("Code")) }
            input #code name="code" autocomplete="one-time-code" spellcheck="false" required;
        }
        .actions { button { (tr("Save and sign in")) } }
    };
    Progress::Form { status, above, fields }
}

fn ended_link() -> Progress {
    let message = tr("This link has expired or was already used. If you have chosen a password, \
                      sign in with it. Otherwise, ask the sender for a new link.");
    password_form(StatusCode::GONE, "", message)
}

fn without_mail(form: &Submission) -> Progress {
    let (advice, fields) = if form.purpose == RESET {
        let advice = tr("This server cannot send e-mail. Ask your administrator for a link with \
                         which you can choose a new password.");
        (advice, html! { (hidden("email", form.email.trim())) .actions { (back_button()) } })
    } else {
        let advice = tr("This server cannot send codes by e-mail. Sign in with your password. If \
                         you have none, ask the person who invited you for a sign-in link.");
        (advice, SignInForm { email: &form.email, error: "" }.fields())
    };
    Progress::Form { status: StatusCode::OK, above: html! { p { (advice) } }, fields }
}

fn describe_refusal(error: &PasswordError) -> String {
    match error {
        PasswordError::Length => tr_with(
            "The password must have {min} to {max} characters.",
            &[("min", &PASSWORD_MIN), ("max", &PASSWORD_MAX)],
        ),
        PasswordError::Common => {
            tr("This password is too common. Choose one that is harder to guess.").to_owned()
        }
    }
}
