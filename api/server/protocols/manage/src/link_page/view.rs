//! The parts that the link's pages share.

use api_http::language::{self, tr, tr_count, tr_html};
use api_http::page::Icon;
use api_http::preview::Preview;
use api_types::Time;
use api_types::v1::links::LinkInfo;
use maud::{Markup, html};

/// Returns the name of what is shared.
pub(super) fn title(info: &LinkInfo) -> &str {
    info.custom_name.as_deref().or(info.name.as_deref()).unwrap_or(tr("Shared files"))
}

pub(super) fn size(bytes: u64) -> String {
    language::current().size(bytes)
}

pub(super) fn shared_by(name: &str) -> Markup {
    tr_html("Shared by {name}", &[("name", html! { bdi { (name) } })])
}

/// Returns a time in UTC, which the script replaces with local time.
pub(super) fn date(time: Time, with_time: bool) -> Markup {
    let language = language::current();
    let Some((date, clock)) = language.date_and_time(time.0.millis()) else { return html! {} };
    html! {
        time datetime=(time.0) data-with-time[with_time] {
            (date) @if with_time { ", " (clock) " (UTC)" }
        }
    }
}

/// Returns a file's icon and the class that colours it.
pub(super) fn file_icon(name: &str, media_type: &str) -> (Icon, &'static str) {
    let extension = name.rsplit_once('.').map(|(_, extension)| extension.to_ascii_lowercase());
    match (extension.as_deref().unwrap_or_default(), Preview::of(media_type)) {
        ("xls" | "xlsx" | "ods" | "csv", _) => (Icon::Sheet, "kind-sheet"),
        ("ppt" | "pptx" | "odp", _) => (Icon::Slides, "kind-slides"),
        ("zip" | "tar" | "gz" | "tgz" | "7z" | "rar" | "xz" | "zst", _) => {
            (Icon::Archive, "kind-archive")
        }
        ("doc" | "docx" | "odt" | "rtf", _) | (_, Some(Preview::Text)) => {
            (Icon::Document, "kind-document")
        }
        (_, Some(Preview::Pdf)) => (Icon::Document, "kind-pdf"),
        (_, Some(Preview::Image | Preview::Svg)) => (Icon::Image, "kind-image"),
        (_, Some(Preview::Audio)) => (Icon::Audio, "kind-media"),
        (_, Some(Preview::Video)) => (Icon::Video, "kind-media"),
        (_, None) => (Icon::File, "kind-other"),
    }
}

/// The top of a card: what is shared, by whom, and the main button.
pub(super) struct Summary<'a> {
    pub(super) icon: (Icon, &'static str),
    pub(super) heading: &'a str,
    /// The size of a file, or the number of items in a folder.
    pub(super) extent: String,
    /// The button's label and URL.
    pub(super) download: Option<(&'static str, String)>,
}

impl Summary<'_> {
    pub(super) fn render(&self, info: &LinkInfo) -> Markup {
        html! {
            .summary {
                .badge.(self.icon.1) { (self.icon.0) }
                .text {
                    h1 { bdi { (self.heading) } }
                    p.muted.facts {
                        @if let Some(name) = &info.shared_by {
                            span { (shared_by(name)) }
                        }
                        span { (self.extent) }
                    }
                }
                @if let Some((label, url)) = &self.download {
                    a.button href=(url) rel="nofollow" { (Icon::Download) (label) }
                }
            }
        }
    }
}

/// Returns the creator's message, if there is one.
pub(super) fn note(info: &LinkInfo) -> Markup {
    let message = info.custom_message.as_deref().filter(|message| !message.trim().is_empty());
    html! { @if let Some(message) = message { p.message dir="auto" { (message) } } }
}

/// Returns the line with the link's expiry and what is left of its limit.
pub(super) fn terms(info: &LinkInfo) -> Markup {
    html! {
        @if info.expires_at.is_some() || info.downloads_left.is_some() {
            p.terms.muted {
                @if let Some(time) = info.expires_at {
                    @let expiry = tr_html("Expires {time}", &[("time", date(time, true))]);
                    span { (Icon::Clock) span { (expiry) } }
                }
                @if let Some(left) = info.downloads_left {
                    @let left = tr_count("{count} download left", "{count} downloads left", left);
                    span { (Icon::Download) (left) }
                }
            }
        }
    }
}
