//! Entity tags, and the lists of them in `If-Match` and `If-None-Match` (RFC 9110, section 13.1).

use http::{HeaderMap, HeaderValue, header};

/// The value of `If-Match` or `If-None-Match`: `*`, or a list of tags.
#[derive(Debug, Clone, Copy)]
pub struct EntityTags<'a>(&'a str);

impl<'a> EntityTags<'a> {
    /// A value that is not ASCII matches nothing.
    pub fn parse(value: &'a HeaderValue) -> Self {
        Self(value.to_str().unwrap_or_default().trim())
    }

    pub fn if_match(headers: &'a HeaderMap) -> Option<Self> {
        headers.get(header::IF_MATCH).map(Self::parse)
    }

    pub fn if_none_match(headers: &'a HeaderMap) -> Option<Self> {
        headers.get(header::IF_NONE_MATCH).map(Self::parse)
    }

    /// Returns whether the value is `*`.
    pub fn is_any(self) -> bool {
        self.0 == "*"
    }

    /// Returns the tags with their quotes. None of this server's tags contains a comma.
    pub fn tags(self) -> impl Iterator<Item = &'a str> {
        self.0.split(',').map(str::trim)
    }

    /// The comparison of `If-Match`.
    pub fn matches_strongly(self, tag: &str) -> bool {
        self.is_any() || self.tags().any(|other| other == tag)
    }

    /// The comparison of `If-None-Match`, which ignores `W/`.
    pub fn matches_weakly(self, tag: &str) -> bool {
        let tag = tag.trim_start_matches("W/");
        self.is_any() || self.tags().any(|other| other.trim_start_matches("W/") == tag)
    }

    /// Returns the revisions in tags of metadata, or `None` for `*`. Other tags match no revision.
    pub fn revisions(self) -> Option<Vec<u64>> {
        (!self.is_any()).then(|| self.tags().filter_map(revision).collect())
    }
}

/// Returns whether a write has `If-Match`, `If-None-Match` or `If-Unmodified-Since`.
pub fn is_conditional(headers: &HeaderMap) -> bool {
    headers.contains_key(header::IF_MATCH)
        || headers.contains_key(header::IF_NONE_MATCH)
        || headers.contains_key(header::IF_UNMODIFIED_SINCE)
}

/// Parses the revision from `"rREVISION-DIGEST"`. A write ignores the digest, because only the row
/// itself must be unchanged.
fn revision(tag: &str) -> Option<u64> {
    let inner = tag.strip_prefix("\"r")?.strip_suffix('"')?;
    inner.split_once('-').map_or(inner, |(revision, _)| revision).parse().ok()
}

/// Returns the ETag for a row's revision and the body that shows it.
pub fn metadata_tag(revision: u64, body: &[u8]) -> String {
    let digest = node_base::sha256(body).0;
    let digest = u64::from_be_bytes(*digest.first_chunk().expect("a digest has 32 bytes"));
    format!("\"r{revision}-{digest:016x}\"")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{any, proptest};

    use super::*;

    #[test]
    fn only_if_none_match_accepts_a_weak_tag() {
        for (value, strong, weak) in [
            (" * ", true, true),
            (r#""b" , "a""#, true, true),
            (r#"W/"a""#, false, true),
            (r#""b", *"#, false, false),
            (r#""a", "ä""#, false, false),
            ("", false, false),
        ] {
            let header = HeaderValue::from_bytes(value.as_bytes()).unwrap();
            let tags = EntityTags::parse(&header);
            let found = (tags.matches_strongly("\"a\""), tags.matches_weakly("\"a\""));
            assert_eq!(found, (strong, weak), "{value}");
        }
    }

    #[test]
    fn a_tag_has_the_first_sixteen_digits_of_the_digest() {
        for number in 0..=u8::MAX {
            let digest = node_base::sha256(&[number]).to_string();
            assert_eq!(metadata_tag(7, &[number]), format!("\"r7-{}\"", &digest[..16]));
        }
    }

    proptest! {
        #[test]
        fn revisions_are_read_back_from_their_tags(revisions in any::<Vec<u64>>()) {
            let tags: Vec<_> = revisions.iter().map(|it| metadata_tag(*it, b"{}")).collect();
            let header = format!("\"other\", {}", tags.join(" ,")).parse().unwrap();
            assert_eq!(EntityTags::parse(&header).revisions(), Some(revisions));
        }
    }
}
