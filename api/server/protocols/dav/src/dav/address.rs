//! The URLs of the tree: parsing request paths and destinations, and writing links.

use api_ops::meta::query::dav::Layout;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use super::error::DavError;

const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// The Android app finds a path in a link by its own encoding of the user's name.
const ENCODED_IN_USER: &AsciiSet =
    &ENCODED.remove(b'@').remove(b'+').remove(b'!').remove(b'(').remove(b')').remove(b'*');

/// What a URL names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Area {
    Files(Layout),
    /// The caller's multipart uploads.
    Uploads,
    Bulk,
}

/// The start of each area's paths, and whether a user name follows it.
const AREAS: [(&str, bool, Area); 5] = [
    ("/dav", false, Area::Files(Layout::Shares)),
    ("/remote.php/webdav", false, Area::Files(Layout::Home)),
    ("/remote.php/dav/files", true, Area::Files(Layout::Home)),
    ("/remote.php/dav/uploads", true, Area::Uploads),
    ("/remote.php/dav/bulk", false, Area::Bulk),
];

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Address {
    pub(super) area: Area,
    /// The path of the area's root as the client wrote it, which is how it looks for it in links.
    base: String,
    pub(super) segments: Vec<String>,
}

impl Address {
    /// Parses a path that a proxy has stripped `prefix` from. A user name in it is not checked: the
    /// tree is always the caller's, so clients keep working when an e-mail address changes.
    pub(super) fn parse(prefix: &str, path: &str) -> Result<Self, DavError> {
        for (start, has_user, area) in AREAS {
            let rest = path.strip_prefix(start).filter(|it| it.is_empty() || it.starts_with('/'));
            let Some(mut rest) = rest else { continue };
            if has_user {
                let named = rest.get(1..).filter(|named| !named.is_empty());
                let named = named.ok_or_else(DavError::not_found)?;
                rest = named.find('/').map_or("", |end| &named[end..]);
            }
            let base = format!("{prefix}{}", &path[..path.len() - rest.len()]);
            let segments = rest.split('/').filter(|segment| !segment.is_empty()).map(decode);
            return Ok(Self { area, base, segments: segments.collect::<Result<_, _>>()? });
        }
        Err(DavError::not_found())
    }

    /// Returns the address of a path below `/remote.php/dav/files/USER`.
    pub(super) fn in_home(prefix: &str, user: &str, segments: Vec<String>) -> Self {
        let user = utf8_percent_encode(user, ENCODED_IN_USER);
        let base = format!("{prefix}/remote.php/dav/files/{user}");
        Self { area: Area::Files(Layout::Home), base, segments }
    }

    /// Returns the last segment, or "" for the root.
    pub(super) fn name(&self) -> &str {
        self.segments.last().map_or("", String::as_str)
    }

    /// Returns the encoded path. That of a folder ends with a slash.
    pub(super) fn href(&self, is_folder: bool) -> String {
        self.href_of(self.segments.iter().map(String::as_str), is_folder)
    }

    /// Returns the encoded path of other segments in the same area.
    pub(super) fn href_of<'a>(
        &self,
        segments: impl Iterator<Item = &'a str>,
        is_folder: bool,
    ) -> String {
        let mut href = super::xml::escaped(&self.base);
        for segment in segments {
            href.push('/');
            push_segment(&mut href, segment);
        }
        if is_folder {
            href.push('/');
        }
        href
    }
}

pub(super) fn push_segment(href: &mut String, name: &str) {
    href.extend(utf8_percent_encode(name, ENCODED));
}

fn decode(segment: &str) -> Result<String, DavError> {
    let name = percent_decode_str(segment).decode_utf8();
    let name = name.map_err(|_| DavError::bad_request("The URL is not valid UTF-8."))?;
    if name.contains(['/', '\0']) || name == "." || name == ".." {
        let message = "A name cannot be '.' or '..', or contain '/' or NUL. Rename the item.";
        return Err(DavError::bad_request(message));
    }
    Ok(name.into_owned())
}

/// Splits a URL or an absolute path into its host, if it has one, and its path.
pub(super) fn split_url(url: &str) -> (Option<&str>, &str) {
    let url = url.split('?').next().unwrap_or_default();
    match url.split_once("://").filter(|_| !url.starts_with('/')) {
        Some((_, rest)) => {
            let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
            (authority.rsplit('@').next(), path)
        }
        None => (None, url),
    }
}

#[cfg(test)]
mod tests {
    use super::{Address, split_url};

    #[test]
    fn every_name_survives_a_link() {
        let characters: Vec<char> = "a %#?&+;<\"\\é\u{1}😀.".chars().collect();
        let root = Address::parse("", "/remote.php/dav/files/ann%40example.com").unwrap();
        for seed in 0..1_000_u32 {
            let random = node_base::sha256(&seed.to_le_bytes()).0;
            let chosen =
                random[..6].iter().map(|it| characters[usize::from(*it) % characters.len()]);
            let address = Address { segments: vec![chosen.collect()], ..root.clone() };
            assert_eq!(Address::parse("", &address.href(seed % 2 == 0)).unwrap(), address);
        }
    }

    #[test]
    fn paths_outside_the_tree_are_rejected() {
        let names = ["/dav/a/..", "/dav/%2e%2e", "/dav/a%2Fb", "/dav/%00", "/dav/%ff"];
        for path in names.into_iter().chain(["/davx", "/remote.php/dav/files/", "/", ""]) {
            assert!(Address::parse("", path).is_err(), "{path}");
        }
        assert_eq!(split_url("https://ann@host:1/dav/a?x"), (Some("host:1"), "/dav/a"));
        assert_eq!(split_url("/dav/a://b"), (None, "/dav/a://b"));
    }
}
