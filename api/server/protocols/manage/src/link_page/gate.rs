//! The forms before a link's content: password, e-mail address, one-time code, confirmation.

use api_files::external;
use api_http::error::ApiError;
use api_http::extract::read_form;
use api_http::language::{tr, tr_html};
use api_http::page::{Icon, alert, hidden};
use api_types::v1::error::ErrorCode;
use api_types::v1::links::{LinkChallenge, LinkCredentials, LinkInfo};
use axum::body::Body;
use axum::extract::RawQuery;
use axum::response::{IntoResponse, Redirect, Response};
use http::{HeaderMap, StatusCode, header};
use maud::{Markup, html};

use super::{Visit, message, respond, view};

/// One of the forms. They have no `action`, so the visitor ends at the URL that they asked for.
#[derive(Default)]
struct Form<'a> {
    /// The link's custom name, which is public.
    name: Option<&'a str>,
    email: &'a str,
    error: &'a str,
}

impl Form<'_> {
    fn respond(&self, visit: &Visit, status: StatusCode, challenge: LinkChallenge) -> Response {
        let (icon, heading, fields) = match challenge {
            LinkChallenge::Password => (Icon::Lock, tr("Enter the password"), self.password()),
            LinkChallenge::Email => (Icon::Mail, tr("Confirm your e-mail address"), self.email()),
            LinkChallenge::Code => (Icon::Mail, tr("Check your e-mail"), self.code(visit)),
        };
        respond(status, heading, false, &html! { .badge { (icon) } h1 { (heading) } (fields) })
    }

    fn subject(&self) -> [(&'static str, Markup); 1] {
        let named = self.name.map(|name| html! { b { bdi { (name) } } });
        [("link", named.unwrap_or_else(|| html! { (tr("This link")) }))]
    }

    fn password(&self) -> Markup {
        let hint = tr_html(
            "{link} is protected. The person who sent it has the password.",
            &self.subject(),
        );
        html! {
            p.muted { (hint) }
            (alert(self.error))
            form method="post" {
                label for="password" { (tr("Password")) }
                input #password name="password" type="password" autocomplete="off" required
                    autofocus;
                .actions { button { (tr("Continue")) } }
            }
        }
    }

    fn email(&self) -> Markup {
        let hint = tr_html(
            "{link} needs to know who you are. You will get a one-time code.",
            &self.subject(),
        );
        html! {
            p.muted { (hint) }
            (alert(self.error))
            form method="post" {
                label for="email" { (tr("E-mail address")) }
                input #email name="email" value=(self.email) type="email" autocomplete="email"
                    required autofocus;
                .actions { button { (tr("Send code")) } }
            }
        }
    }

    fn code(&self, visit: &Visit) -> Markup {
        let email = [("email", html! { b { (self.email) } })];
        html! {
            p.muted { (tr_html("If {email} may open this link, a code is on its way.", &email)) }
            (alert(self.error))
            form method="post" {
                (hidden("email", self.email))
                label for="code" { (tr("Code")) }
                input.code #code name="code" inputmode="numeric" autocomplete="one-time-code"
                    required autofocus;
                .actions { button { (tr("Continue")) } }
            }
            form.alternatives method="post" {
                (hidden("email", self.email))
                button.text-button { (tr("Send a new code")) }
                a href=(visit.base) { (tr("Use another address")) }
            }
        }
    }
}

/// Returns the form for what the visitor must prove next.
pub(super) fn challenge(visit: &Visit, info: &LinkInfo, challenge: LinkChallenge) -> Response {
    // The code form needs the address that the visitor entered.
    let challenge = if challenge == LinkChallenge::Code { LinkChallenge::Email } else { challenge };
    let form = Form { name: info.custom_name.as_deref(), ..Form::default() };
    form.respond(visit, StatusCode::OK, challenge)
}

/// Returns the page for a link with a view limit. Mail scanners and chat previews fetch links but
/// submit no forms, so they use up nothing.
pub(super) fn confirmation(info: &LinkInfo) -> Response {
    let content = html! {
        .badge { (Icon::Link) }
        h1 { bdi { (view::title(info)) } }
        p.muted {
            @if let Some(name) = &info.shared_by { (view::shared_by(name)) ". " }
            (tr("This link can be opened a limited number of times."))
        }
        form.actions method="post" { button { (tr("Open")) } }
    };
    respond(StatusCode::OK, view::title(info), false, &content)
}

/// Handles any of the forms.
pub(super) async fn submit(
    visit: Visit,
    RawQuery(query): RawQuery,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, ApiError> {
    let Some(mut credentials) = read_form::<LinkCredentials>(&headers, body).await? else {
        let message = "The form is invalid. Open the link again.";
        return Err(ApiError::new(ErrorCode::BadRequest, message));
    };
    // A pasted code often has spaces.
    credentials.code = credentials.code.map(|code| code.split_whitespace().collect());
    let (email, has_code) = (credentials.email.clone(), credentials.code.is_some());
    let email = email.as_deref().unwrap_or_default().trim();
    let Visit { state, visitor, key, .. } = &visit;
    let session = match Box::pin(external::sign_in(state, visitor, key, credentials)).await {
        Ok(session) => session,
        Err(error) => return retry(&visit, email, has_code, error).await,
    };
    let mut response = if session.next == Some(LinkChallenge::Code) {
        Form { email, ..Form::default() }.respond(&visit, StatusCode::OK, LinkChallenge::Code)
    } else {
        let query = query.map(|query| format!("?{query}")).unwrap_or_default();
        Redirect::to(&format!("{}{query}", visit.base)).into_response()
    };
    external::set_session_cookies(state, key, &session, response.headers_mut());
    Ok(response)
}

/// Shows the form again with the reason, unless the link itself is unavailable.
async fn retry(
    visit: &Visit,
    email: &str,
    has_code: bool,
    error: ApiError,
) -> Result<Response, ApiError> {
    let info = visit.info().await?;
    let challenge = match info.next {
        None => return Err(error),
        Some(LinkChallenge::Password) => LinkChallenge::Password,
        Some(_) if has_code => LinkChallenge::Code,
        Some(_) => LinkChallenge::Email,
    };
    let status = StatusCode::from_u16(error.code.status()).unwrap_or(StatusCode::BAD_REQUEST);
    let form = Form { name: info.custom_name.as_deref(), email, error: &message(&error) };
    let mut response = form.respond(visit, status, challenge);
    if let Some(seconds) = error.more.retry_after {
        response.headers_mut().insert(header::RETRY_AFTER, seconds.into());
    }
    Ok(response)
}
