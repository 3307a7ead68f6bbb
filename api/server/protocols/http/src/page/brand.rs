//! The brand on the page that the current request renders.

use std::cell::RefCell;

use api_ops::Ops;
use api_ops::meta::query::brand::{Brand, Palette, Scheme, palette};
use api_ops::meta::table::brand::{Color, Logo};
use api_ops::meta::{Reader, TableError};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;

tokio::task_local! {
    pub(crate) static CURRENT: RefCell<Option<Box<Brand>>>;
}

/// Puts the brand that `read` returns on this request's page. A tenant's brand is only for
/// visitors who have shown one of its secrets, such as a link. A failure leaves the page unbranded.
pub async fn show(
    ops: &Ops,
    read: impl FnOnce(&dyn Reader) -> Result<Brand, TableError> + Send + 'static,
) {
    let brand = ops.read_local(read).await.ok().map(Box::new);
    // The private listeners render no pages, and have no such variable.
    let _ = CURRENT.try_with(|current| current.replace(brand));
}

pub(super) fn current() -> Box<Brand> {
    CURRENT.try_with(|current| current.borrow().clone()).ok().flatten().unwrap_or_default()
}

/// Returns a `data:` URL. Logos have no public address, which would reveal that a tenant exists.
pub fn logo_url(logo: &Logo) -> String {
    format!("data:{};base64,{}", logo.media_type, STANDARD.encode(&logo.bytes))
}

/// Overrides the same design tokens as the web app's `shell/brand.ts`.
pub(super) fn style_sheet(color: Color) -> String {
    let [light, dark] = [Scheme::Light, Scheme::Dark].map(|scheme| {
        let Palette { accent, hover, soft } = palette(color, scheme);
        format!(
            ":root{{--color-accent:{accent};--color-focus:{accent};--color-accent-hover:{hover};\
             --color-accent-soft:{soft};--color-selected:{soft}}}"
        )
    });
    format!("{light}@media (prefers-color-scheme:dark){{{dark}}}")
}
