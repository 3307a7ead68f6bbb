//! The text form of a sealed value that a client carries.

use api_ops::meta::secret::{KeySource, SealedSecret};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

/// Returns the key source (1 byte), the nonce (12) and the ciphertext, in URL-safe Base64.
pub(crate) fn encode(sealed: &SealedSecret) -> String {
    let source = [u8::from(sealed.key_source == KeySource::KeyFile)];
    URL_SAFE_NO_PAD.encode([&source[..], &sealed.nonce, &sealed.ciphertext].concat())
}

pub(crate) fn decode(text: &str) -> Option<SealedSecret> {
    let bytes = URL_SAFE_NO_PAD.decode(text).ok()?;
    let (source, rest) = bytes.split_first()?;
    let key_source = *[KeySource::Cluster, KeySource::KeyFile].get(usize::from(*source))?;
    let (nonce, ciphertext) = rest.split_first_chunk()?;
    Some(SealedSecret { key_source, nonce: *nonce, ciphertext: ciphertext.to_vec() })
}
