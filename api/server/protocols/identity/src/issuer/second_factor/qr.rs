//! The URI and QR code that carry a key to an authenticator app.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use qrcodegen::{QrCode, QrCodeEcc};

/// The white border that scanners need, in modules.
const BORDER: i32 = 4;
/// Keeps the code coarse enough to scan.
const LABEL_CHARS_MAX: usize = 100;

/// Follows the "Key Uri Format" of Google Authenticator. The label has the server's host, because
/// some apps overwrite an entry with the same label.
pub(super) fn key_uri(public_url: &str, email: &str, secret: &str) -> String {
    let host = public_url.split(['/', ':']).nth(3).unwrap_or_default();
    let label: String = format!("{email} ({host})").chars().take(LABEL_CHARS_MAX).collect();
    let label = utf8_percent_encode(&label, NON_ALPHANUMERIC);
    format!("otpauth://totp/ScaiDrive:{label}?secret={secret}&issuer=ScaiDrive")
}

/// Returns the `data:` URL of an SVG image, for a result of [`key_uri`].
pub(super) fn image(uri: &str) -> String {
    let code = QrCode::encode_text(uri, QrCodeEcc::Low).expect("the label's length is limited");
    let modules = (0..code.size()).flat_map(|y| (0..code.size()).map(move |x| (x, y)));
    let dark = modules.filter(|(x, y)| code.get_module(*x, *y));
    let path: Vec<_> =
        dark.map(|(x, y)| format!("M{} {}h1v1h-1z", x + BORDER, y + BORDER)).collect();
    let (path, size) = (path.concat(), code.size() + 2 * BORDER);
    let svg = format!(
        "<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 {size} {size}' \
         shape-rendering='crispEdges'><rect width='{size}' height='{size}' fill='white'/>\
         <path d='{path}'/></svg>"
    );
    format!("data:image/svg+xml;base64,{}", STANDARD.encode(svg))
}
