//! The parts that the link's pages share.

use api_http::page::Icon;
use api_http::preview::Preview;
use api_types::Time;
use api_types::v1::links::LinkInfo;
use maud::{Markup, html};
use time::OffsetDateTime;
use time::macros::format_description;

/// Returns the name of what is shared.
pub(super) fn title(info: &LinkInfo) -> &str {
    info.custom_name.as_deref().or(info.name.as_deref()).unwrap_or("Shared files")
}

pub(super) fn size(bytes: u64) -> String {
    bytesize::ByteSize(bytes).display().si().to_string()
}

/// Returns `1 file` or `2 files`.
pub(super) fn count(number: u64, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

/// Returns a time in UTC, which the script replaces with local time.
pub(super) fn date(time: Time, with_time: bool) -> Markup {
    let day = format_description!("[day padding:none] [month repr:short] [year]");
    let utc = OffsetDateTime::from_unix_timestamp(time.0.millis().div_euclid(1_000)).ok();
    html! {
        @if let Some(utc) = utc {
            time datetime=(time.0) data-with-time[with_time] {
                (utc.format(day).unwrap_or_default())
                @if with_time { (format!(", {:02}:{:02} UTC", utc.hour(), utc.minute())) }
            }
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
                            span { "Shared by " bdi { (name) } }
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
                    span { (Icon::Clock) span { "Expires " (date(time, true)) } }
                }
                @if let Some(left) = info.downloads_left {
                    span { (Icon::Download) (count(left, "download")) " left" }
                }
            }
        }
    }
}
