//! The `OC-Checksum` header, with which Nextcloud clients protect a transfer.

use api_ops::meta::query::dav::Entry;
use api_ops::meta::table::item::Checksum;
use md5::{Digest, Md5};
use node_base::Sha256;
use ring::digest::{Context, SHA1_FOR_LEGACY_USE_ONLY};

use super::error::DavError;

enum Hasher {
    Sha1(Box<Context>),
    Md5(Box<Md5>),
    Adler32(adler2::Adler32),
}

/// Compares content with the checksum that a client declared for it.
#[derive(Default)]
pub(super) struct Verifier {
    /// A declared SHA-256, which the commit compares because it computes one anyway.
    pub(super) sha256: Option<Sha256>,
    /// Any other algorithm, with the declared digest in lower case.
    other: Option<(Hasher, String)>,
}

impl Verifier {
    /// Parses `ALGORITHM:HEX`. An unknown algorithm is ignored.
    pub(super) fn new(declared: Option<&str>) -> Result<Self, DavError> {
        let first = declared.and_then(|declared| declared.split(' ').next()?.split_once(':'));
        let Some((algorithm, digest)) = first else { return Ok(Self::default()) };
        let digest = digest.to_ascii_lowercase();
        let hasher = match algorithm.to_ascii_uppercase().as_str() {
            "SHA256" => {
                let sha256 = digest.parse().map_err(|_| mismatch())?;
                return Ok(Self { sha256: Some(sha256), other: None });
            }
            "SHA1" => Hasher::Sha1(Box::new(Context::new(&SHA1_FOR_LEGACY_USE_ONLY))),
            "MD5" => Hasher::Md5(Box::new(Md5::new())),
            "ADLER32" => Hasher::Adler32(adler2::Adler32::new()),
            _ => return Ok(Self::default()),
        };
        Ok(Self { sha256: None, other: Some((hasher, digest)) })
    }

    pub(super) fn update(&mut self, bytes: &[u8]) {
        match &mut self.other {
            Some((Hasher::Sha1(context), _)) => context.update(bytes),
            Some((Hasher::Md5(hasher), _)) => Digest::update(&mut **hasher, bytes),
            Some((Hasher::Adler32(hasher), _)) => hasher.write_slice(bytes),
            None => {}
        }
    }

    /// Returns the verified checksum, unless it is a SHA-256 or there is none.
    pub(super) fn finish(self) -> Result<Option<String>, DavError> {
        let Some((hasher, declared)) = self.other else { return Ok(None) };
        let hex = |bytes: &[u8]| -> String { bytes.iter().map(|it| format!("{it:02x}")).collect() };
        let (algorithm, digest) = match hasher {
            Hasher::Sha1(context) => ("SHA1", hex((*context).finish().as_ref())),
            Hasher::Md5(hasher) => ("MD5", hex(&(*hasher).finalize()[..])),
            Hasher::Adler32(hasher) => ("ADLER32", format!("{:08x}", hasher.checksum())),
        };
        // Clients write an Adler-32 without leading zeros.
        if digest.trim_start_matches('0') != declared.trim_start_matches('0') {
            return Err(mismatch());
        }
        Ok(Some(format!("{algorithm}:{declared}")))
    }
}

pub(super) fn mismatch() -> DavError {
    DavError::bad_request("The content does not match its checksum. Upload the file again.")
}

/// Returns a file's known checksums, separated by spaces, with the SHA-256 first.
pub(super) fn of_entry(entry: &Entry) -> Option<String> {
    let (Checksum::Verified(sha256) | Checksum::Mismatch(sha256)) = entry.file.as_ref()?.checksum
    else {
        return None;
    };
    Some(match entry.properties.checksum.as_ref().filter(|other| other.content == sha256) {
        Some(other) => format!("SHA256:{sha256} {}", other.text),
        None => format!("SHA256:{sha256}"),
    })
}
