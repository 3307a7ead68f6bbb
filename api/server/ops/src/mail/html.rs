//! The HTML part of a message.
//!
//! Mail programs support little CSS, so the layout uses tables and inline styles. The style sheet
//! only adds the dark scheme. Nothing is loaded from a server.

use maud::{DOCTYPE, Markup, PreEscaped, html};
use raft_meta::query::brand::{Brand, Scheme, palette};
use raft_meta::table::brand::{Color, Logo};

use super::letter::{Block, Letter, MailContext, line};

/// The web app's accent.
const DEFAULT_COLOR: Color = Color([0x1f, 0x5b, 0xd8]);
/// Pixels.
const LOGO_WIDTH_MAX: f64 = 160.0;
const LOGO_HEIGHT_MAX: f64 = 36.0;

const PAGE: &str = "margin:0;background:#f4f5f7";
const COLUMN: &str = "max-width:560px;table-layout:fixed;text-align:left;color:#1b2230;\
    font-family:-apple-system,'Segoe UI',Roboto,Helvetica,Arial,sans-serif;font-size:16px;\
    line-height:1.5;word-wrap:break-word";
const CARD: &str =
    "padding:28px 28px 12px;background:#ffffff;border:1px solid #dfe2e8;border-radius:12px";
const LOGO: &str = "margin-right:12px;padding:4px;background:#ffffff;color:#1b2230;\
    border-radius:6px;vertical-align:middle";
const NOTE: &str = "margin:0 0 16px;font-size:14px;color:#566072";
const INSET: &str = "margin:0 0 16px;padding:12px 16px;background:#f4f5f7;border-radius:8px";
const CODE: &str = ";font:600 28px Menlo,Consolas,monospace;letter-spacing:4px;text-align:center";
const BUTTON: &str =
    "display:inline-block;padding:12px 24px;color:#ffffff;font-weight:600;text-decoration:none";
/// Classic Outlook ignores `max-width`.
const OUTLOOK_START: &str = "<!--[if mso]><table role='presentation' width='560'><tr><td>\
    <![endif]-->";
const OUTLOOK_END: &str = "<!--[if mso]></td></tr></table><![endif]-->";

fn dark_styles(color: Color) -> String {
    let accent = palette(color, Scheme::Dark).accent;
    format!(
        "@media (prefers-color-scheme:dark){{\
         .page,.inset{{background:#12151b!important}}\
         .column{{color:#e7eaf0!important}}\
         .card{{background:#1b1f27!important;border-color:#323845!important}}\
         .muted{{color:#a6aebd!important}}\
         .fill{{background:{accent}!important}}\
         .button{{color:#0c1526!important}}}}"
    )
}

pub(super) fn render(letter: &Letter, context: &MailContext, brand: &Brand) -> String {
    let color = brand.color.unwrap_or(DEFAULT_COLOR);
    let page = html! {
        (DOCTYPE)
        html lang=(context.language.tag()) {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width,initial-scale=1";
                meta name="color-scheme" content="light dark";
                title { (letter.subject) }
                style { (PreEscaped(dark_styles(color))) }
            }
            body class="page" style=(PAGE) {
                div role="main" {
                    table class="page" role="presentation" width="100%" style=(PAGE) {
                        tr { td align="center" style="padding:24px 12px" {
                            (PreEscaped(OUTLOOK_START))
                            (column(letter, context, brand.logo.as_ref(), color))
                            (PreEscaped(OUTLOOK_END))
                        } }
                    }
                }
            }
        }
    };
    page.into_string()
}

fn column(letter: &Letter, context: &MailContext, logo: Option<&Logo>, color: Color) -> Markup {
    html! {
        table class="column" role="presentation" width="100%" cellspacing="0" style=(COLUMN) {
            tr { td style="padding:0 4px 16px;font-size:18px;font-weight:600" {
                @if let Some(logo) = logo { (render_logo(logo, context.title())) }
                @if !logo.is_some_and(Logo::is_wordmark) {
                    span style="vertical-align:middle" { (context.title()) }
                }
            } }
            tr { td class="card" style=(CARD) {
                h1 style="margin:0 0 16px;font-size:21px;line-height:1.3" { (letter.subject) }
                @for block in &letter.blocks { (render_block(block, color)) }
            } }
            tr { td class="muted" style="padding:16px 4px;font-size:13px;color:#566072" {
                (context.footer().join(" "))
                @if let Some(url) = &context.unsubscribe_url {
                    " "
                    a href=(url) style="color:inherit" { (context.language.tr("Unsubscribe")) }
                }
            } }
        }
    }
}

fn render_logo(logo: &Logo, name: &str) -> Markup {
    let size = [logo.width, logo.height].map(f64::from);
    let scale = (LOGO_WIDTH_MAX / size[0]).min(LOGO_HEIGHT_MAX / size[1]).min(1.0);
    let [width, height] = size.map(|side| (side * scale).round().max(1.0) as u32);
    let alt = if logo.is_wordmark() { name } else { "" };
    html! { img src="cid:logo@scaidrive" alt=(alt) width=(width) height=(height) style=(LOGO); }
}

fn render_block(block: &Block, color: Color) -> Markup {
    match block {
        Block::Text(text) => html! { p style="margin:0 0 16px" { (text) } },
        Block::Note(text) => html! { p class="muted" style=(NOTE) { (text) } },
        Block::Quote(text) => html! {
            blockquote class="inset" dir="auto" style=(INSET) {
                @for part in text.lines() { (line(part)) br; }
            }
        },
        Block::Code(code) => html! { p class="inset" style={ (INSET) (CODE) } { (code) } },
        Block::List(items) => html! {
            ul style="margin:0 0 16px;padding-left:20px" { @for item in items { li { (item) } } }
        },
        Block::Button(label, url) => {
            let fill = format!("background:{color};border-radius:8px;mso-padding-alt:12px 24px");
            html! {
                table role="presentation" cellspacing="0" style="margin:20px 0" {
                    tr { td class="fill" style=(fill) {
                        a class="button" href=(url) style=(BUTTON) { (label) }
                    } }
                }
            }
        }
        Block::Section(title, url) => html! {
            h2 style="margin:0 0 8px;font-size:16px" {
                a href=(url) style="color:inherit" { (title) }
            }
        },
        Block::Address(text, url) => html! {
            p class="muted" style=(NOTE) { (text) " " a href=(url) style="color:inherit" { (url) } }
        },
    }
}
