//! The frame of all server-rendered pages: the document, its style and its security headers.
//!
//! Templates are `maud` macros, which escape every value. The style sheet and a page's script are
//! part of the document and are named by hash in its Content-Security-Policy.

pub mod brand;
mod icon;

use std::sync::LazyLock;

use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::{HeaderValue, StatusCode, header};
pub use icon::Icon;
use maud::{DOCTYPE, Markup, PreEscaped, html};

use crate::language::{self, Language};

const TOKENS: &str = include_str!("../../../../web/src/styles/tokens.css");
const RENDITION: &str = include_str!("../../../../web/src/preview/rendition.css");
const FAVICON: &str = "data:image/svg+xml,%3Csvg xmlns='http://www.w3.org/2000/svg' \
    viewBox='-3 -2 30 30'%3E%3Crect x='-3' y='-2' width='30' height='30' rx='7' \
    fill='%231f5bd8'/%3E\
    %3Cpath d='M12 4l8 4.5-8 4.5-8-4.5zM4 12.5l8 4.5 8-4.5M4 16.5l8 4.5 8-4.5' fill='none' \
    stroke='white' stroke-width='2' stroke-linejoin='round'/%3E%3C/svg%3E";

static STYLE: LazyLock<InlineSource> = LazyLock::new(|| {
    InlineSource::new(
        [TOKENS, include_str!("page/style.css"), include_str!("page/links.css"), RENDITION]
            .concat(),
    )
});

/// Returns the style sheet, for a page that needs another frame.
pub fn style_sheet() -> &'static str {
    &STYLE.text
}

/// A style sheet or script of ours, with the hash that allows it.
pub struct InlineSource {
    text: String,
    hash: String,
}

impl InlineSource {
    pub fn new(text: String) -> Self {
        // Browsers hash the text after normalising line ends.
        let text = text.replace('\r', "");
        let hash = format!("'sha256-{}'", STANDARD.encode(node_base::sha256(text.as_bytes()).0));
        Self { text, hash }
    }
}

/// A page with one card.
#[derive(Default)]
pub struct Page<'a> {
    pub title: &'a str,
    /// A wide card for listings and previews, instead of a narrow one for forms and notices.
    pub is_wide: bool,
    /// Another origin that a form may be redirected to, or empty.
    pub form_origin: &'a str,
    /// With a script, the page may also load images, media, frames and data from this server.
    pub script: Option<&'a InlineSource>,
}

impl Page<'_> {
    /// Returns the page with `content` in its card.
    pub fn respond(&self, status: StatusCode, content: &Markup) -> Response {
        let language = language::current();
        let brand = brand::current();
        let colors = brand.color.map(|color| InlineSource::new(brand::style_sheet(color)));
        let document = html! {
            (DOCTYPE)
            html lang=(language.tag()) {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    title { (self.title) }
                    link rel="icon" href=(FAVICON);
                    style { (PreEscaped(&STYLE.text)) }
                    @if let Some(colors) = &colors { style { (PreEscaped(&colors.text)) } }
                }
                body class=(if self.is_wide { "wide" } else { "narrow" }) {
                    header.brand {
                        @match &brand.logo {
                            Some(logo) if logo.is_wordmark() => {
                                img src=(brand::logo_url(logo)) alt=(brand.title());
                            }
                            Some(logo) => {
                                img src=(brand::logo_url(logo)) alt="";
                                (brand.title())
                            }
                            None => { (Icon::Logo) (brand.title()) }
                        }
                    }
                    main { (content) }
                    @if language != Language::English {
                        footer.muted { (language.tr("Interface translated by a language model.")) }
                    }
                    @if let Some(script) = self.script {
                        script type="module" { (PreEscaped(&script.text)) }
                    }
                }
            }
        };
        let headers = [
            ("content-type", "text/html; charset=utf-8"),
            ("content-language", language.tag()),
            ("cache-control", "no-store"),
            ("referrer-policy", "no-referrer"),
            ("x-frame-options", "DENY"),
            ("x-robots-tag", "noindex, nofollow"),
        ];
        let mut response = (status, headers, document.into_string()).into_response();
        let policy = HeaderValue::from_str(&self.policy(colors.as_ref()))
            .unwrap_or(HeaderValue::from_static("default-src 'none'"));
        response.headers_mut().insert(header::CONTENT_SECURITY_POLICY, policy);
        response
    }

    fn policy(&self, colors: Option<&InlineSource>) -> String {
        let colors = colors.map(|source| format!(" {}", source.hash)).unwrap_or_default();
        let loads = self.script.map_or("img-src data:".to_owned(), |script| {
            format!(
                "script-src {}; img-src 'self' data:; media-src 'self'; frame-src 'self'; \
                 connect-src 'self'",
                script.hash
            )
        });
        format!(
            "default-src 'none'; style-src {}{colors}; {loads}; form-action 'self' {}; \
             frame-ancestors 'none'; base-uri 'none'",
            STYLE.hash, self.form_origin
        )
    }
}

/// Returns a page that reports a success.
pub fn success(heading: &str, message: &str) -> Response {
    let content = html! { .badge.success { (Icon::Check) } h1 { (heading) } p { (message) } };
    Page { title: heading, ..Page::default() }.respond(StatusCode::OK, &content)
}

/// Returns a page that reports a failure.
pub fn failure(status: StatusCode, heading: &str, message: &str) -> Response {
    let content = html! { .badge.warning { (Icon::Alert) } h1 { (heading) } p { (message) } };
    Page { title: heading, ..Page::default() }.respond(status, &content)
}

/// Returns the error box above a form; nothing for an empty message.
pub fn alert(message: &str) -> Markup {
    html! {
        @if !message.is_empty() {
            p.alert role="alert" { (Icon::Alert) span { (message) } }
        }
    }
}

/// Returns a hidden form field.
pub fn hidden(name: &str, value: &str) -> Markup {
    html! { input type="hidden" name=(name) value=(value); }
}
