//! Text for pages, in the language of the current request. The API's messages stay English.

pub use api_language::Language;
use api_language::{Values, fill};
use api_types::v1::error::ErrorCode;
use http::{HeaderMap, header};
use maud::{Markup, PreEscaped, html};

/// The web app copies the user's choice into this cookie, so it also applies before a sign-in.
const COOKIE: &str = "scaidrive_language=";

tokio::task_local! {
    pub(crate) static CURRENT: Language;
}

/// Returns the user's choice, or else the browser's language.
pub(crate) fn requested(headers: &HeaderMap) -> Language {
    let lines = |name| headers.get_all(name).into_iter().filter_map(|line| line.to_str().ok());
    lines(header::COOKIE)
        .flat_map(|line| line.split(';'))
        .find_map(|cookie| Language::from_tag(cookie.trim().strip_prefix(COOKIE)?))
        .or_else(|| lines(header::ACCEPT_LANGUAGE).next().map(Language::negotiate))
        .unwrap_or_default()
}

/// Returns the language of the request that this task handles.
pub fn current() -> Language {
    CURRENT.try_with(|language| *language).unwrap_or_default()
}

/// See [`Language::tr`].
pub fn tr(english: &'static str) -> &'static str {
    current().tr(english)
}

/// See [`Language::tr_with`].
pub fn tr_with(english: &'static str, values: &Values<'_>) -> String {
    current().tr_with(english, values)
}

/// See [`Language::tr_count`].
pub fn tr_count(one: &'static str, many: &'static str, count: u64) -> String {
    current().tr_count(one, many, count)
}

/// Translates and escapes a message, and fills its placeholders with markup.
pub fn tr_html(english: &'static str, values: &[(&str, Markup)]) -> Markup {
    let values: Vec<_> = values.iter().map(|(name, markup)| (*name, &markup.0 as _)).collect();
    PreEscaped(fill(&html! { (tr(english)) }.0, &values))
}

/// Translates an API message if the catalogue has all its sentences, and else describes its code.
pub fn translate_error(code: ErrorCode, english: &str) -> String {
    translate_sentences(english).unwrap_or_else(|| describe_code(code).to_owned())
}

/// Like [`translate_error`], but keeps an untranslated cause, which an administrator will need.
pub fn translate_failure(english: &str) -> String {
    translate_sentences(english)
        .unwrap_or_else(|| tr_with("The server reports: {cause}", &[("cause", &english)]))
}

fn translate_sentences(english: &str) -> Option<String> {
    let language = current();
    if language == Language::English {
        return Some(english.to_owned());
    }
    language.lookup(english).map(str::to_owned).or_else(|| {
        let sentences = english.split_inclusive(". ").map(|it| language.lookup(it.trim_end()));
        Some(sentences.collect::<Option<Vec<_>>>()?.join(" "))
    })
}

/// Returns what an error code means to the visitor of a page.
pub fn describe_code(code: ErrorCode) -> &'static str {
    use ErrorCode as Code;
    match code {
        Code::NotFound => tr("It no longer exists, or you do not have access to it."),
        Code::Trashed => tr("The shared item is in the trash."),
        Code::Expired => tr("This link has expired or has reached its limit."),
        Code::LinkNotAllowed => tr("This link does not allow that."),
        Code::PermissionDenied | Code::ScopeMissing => tr("You do not have permission to do this."),
        Code::AuthTokenInvalid | Code::LinkPasswordRequired => {
            tr("Your session has expired. Reload the page.")
        }
        Code::PayloadTooLarge => tr("The file is too large."),
        Code::QuotaExceeded => tr("There is not enough storage for this file."),
        Code::BudgetExceeded => tr("A usage limit has been reached. Try again later."),
        Code::RateLimited => tr("Too many attempts. Try again in a few minutes."),
        Code::Validation => tr("This entry or file name is not accepted. Check it and try again."),
        Code::Unavailable | Code::KeyUnavailable | Code::UpstreamFailed | Code::UpstreamTimeout => {
            tr("The server is unavailable right now. Try again in a moment.")
        }
        _ => tr("Something went wrong. Reload the page and try again."),
    }
}
