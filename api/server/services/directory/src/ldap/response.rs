//! Decodes the responses of RFC 4511.
//!
//! A tenant chooses the server, so its responses are untrusted. The decoder of `ldap3` limits
//! neither their size nor their depth, and panics on a malformed one.

use std::collections::BTreeMap;

const ENTRY: u8 = 0x64;
const REFERENCE: u8 = 0x73;
/// The results of a bind, a search and an extended operation.
const RESULTS: [u8; 3] = [0x61, 0x65, 0x78];
/// RFC 2696.
const PAGED_RESULTS: &[u8] = b"1.2.840.113556.1.4.319";
/// The control of draft-behera-ldap-password-policy.
pub(super) const PASSWORD_POLICY: &[u8] = b"1.3.6.1.4.1.42.2.27.8.5.1";
/// The control of draft-vchu-ldap-pwd-policy, which 389 Directory Server sends unasked.
const PASSWORD_EXPIRED: &[u8] = b"2.16.840.1.113730.3.4.4";
/// Tags in the value of [`PASSWORD_POLICY`]. `GRACE_LOGINS` is inside a warning.
const POLICY_WARNING: u8 = 0xa0;
const POLICY_ERROR: u8 = 0x81;
const GRACE_LOGINS: u8 = 0x81;
/// The errors `passwordExpired` and `changeAfterReset`.
const CHANGE_ERRORS: [u32; 2] = [0, 2];
const ATTRIBUTES_MAX: usize = 64;
const VALUES_MAX: usize = 200_000;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Entry {
    pub(crate) dn: String,
    /// By name in lower case.
    pub(crate) attributes: BTreeMap<String, Vec<Vec<u8>>>,
}

impl Entry {
    pub(crate) fn values(&self, name: &str) -> &[Vec<u8>] {
        self.attributes.get(&name.to_ascii_lowercase()).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn texts(&self, name: &str) -> impl Iterator<Item = &str> + use<'_> {
        self.values(name).iter().filter_map(|value| str::from_utf8(value).ok())
    }

    /// Returns the first value that is not blank.
    pub(crate) fn text(&self, name: &str) -> Option<&str> {
        self.texts(name).map(str::trim).find(|text| !text.is_empty())
    }

    pub(crate) fn number(&self, name: &str) -> Option<i64> {
        self.text(name)?.parse().ok()
    }

    /// Estimates the memory that the entry needs beyond its bytes.
    pub(super) fn overhead(&self) -> usize {
        self.attributes.values().map(|values| 64 + 32 * values.len()).sum()
    }
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Response {
    Entry(Entry),
    /// Part of the tree is on another server.
    Reference,
    Result(Completion),
}

/// The last response to a request.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Completion {
    pub(crate) code: u32,
    pub(crate) text: String,
    /// For the next page of a search.
    pub(crate) cookie: Option<Vec<u8>>,
    /// The password of a bind is expired or temporary. The bind may have succeeded all the same.
    pub(crate) must_change_password: bool,
}

/// A series of BER elements.
struct Elements<'a>(&'a [u8]);

impl<'a> Elements<'a> {
    fn header(&mut self) -> Option<(u8, u32)> {
        let (tag, first) = (*self.0.split_off_first()?, *self.0.split_off_first()?);
        let length = match first.checked_sub(0x80) {
            Some(count) => unsigned(self.0.split_off(..usize::from(count))?)?,
            None => first.into(),
        };
        Some((tag, length))
    }

    fn tagged(&mut self) -> Option<(u8, &'a [u8])> {
        let (tag, length) = self.header()?;
        Some((tag, self.0.split_off(..length as usize)?))
    }

    fn content(&mut self) -> Option<&'a [u8]> {
        Some(self.tagged()?.1)
    }

    fn text(&mut self) -> Option<String> {
        Some(String::from_utf8_lossy(self.content()?).into_owned())
    }

    /// Returns the contents of the elements inside the next one.
    fn list(&mut self, max: usize) -> Option<Vec<&'a [u8]>> {
        let (mut inner, mut list) = (Self(self.content()?), Vec::new());
        while !inner.0.is_empty() && list.len() < max {
            list.push(inner.content()?);
        }
        inner.0.is_empty().then_some(list)
    }
}

pub(super) fn unsigned(bytes: &[u8]) -> Option<u32> {
    let number = bytes.iter().fold(0, |number, byte| number << 8 | u32::from(*byte));
    (1..=4).contains(&bytes.len()).then_some(number)
}

/// Returns the id and the response in the content of a message.
pub(crate) fn decode(message: &[u8]) -> Option<(u32, Response)> {
    let mut message = Elements(message);
    let (id, (tag, body)) = (unsigned(message.content()?)?, message.tagged()?);
    let mut body = Elements(body);
    let response = match tag {
        ENTRY => Response::Entry(entry(body)?),
        REFERENCE => Response::Reference,
        _ if RESULTS.contains(&tag) => {
            let (code, _matched) = (unsigned(body.content()?)?, body.content()?);
            let text = body.text()?.replace(char::is_control, " ");
            let completion = Completion { code, text, ..Completion::default() };
            Response::Result(with_controls(completion, message)?)
        }
        _ => return None,
    };
    Some((id, response))
}

/// Returns an entry without attributes from the start of one that is too large or malformed.
pub(super) fn decode_dn(message: &[u8]) -> Option<(u32, Response)> {
    let mut message = Elements(message);
    let (id, (tag, _)) = (unsigned(message.content()?)?, message.header()?);
    let entry = Entry { dn: message.text()?, ..Entry::default() };
    (tag == ENTRY).then_some((id, Response::Entry(entry)))
}

fn entry(mut body: Elements<'_>) -> Option<Entry> {
    let (mut entry, mut allowed) = (Entry { dn: body.text()?, ..Entry::default() }, VALUES_MAX);
    for mut attribute in body.list(ATTRIBUTES_MAX)?.into_iter().map(Elements) {
        let (name, values) = (attribute.text()?.to_ascii_lowercase(), attribute.list(allowed)?);
        allowed -= values.len();
        entry.attributes.entry(name).or_default().extend(values.into_iter().map(<[u8]>::to_vec));
    }
    Some(entry)
}

/// Returns `None` if the controls are malformed.
fn with_controls(mut completion: Completion, mut rest: Elements<'_>) -> Option<Completion> {
    let controls = if rest.0.is_empty() { Vec::new() } else { rest.list(ATTRIBUTES_MAX)? };
    for mut control in controls.into_iter().map(Elements) {
        let name = control.content()?;
        // The value follows an optional criticality.
        let value = std::iter::from_fn(|| control.content()).last();
        match name {
            PAGED_RESULTS => completion.cookie = Some(Elements(value?).list(2)?.get(1)?.to_vec()),
            PASSWORD_EXPIRED => completion.must_change_password = true,
            PASSWORD_POLICY => {
                completion.must_change_password |= value.is_some_and(demands_change);
            }
            _ => {}
        }
    }
    Some(completion)
}

/// Returns whether a password policy's response says that the password is expired or temporary.
fn demands_change(value: &[u8]) -> bool {
    let mut fields = Elements(Elements(value).content().unwrap_or_default());
    std::iter::from_fn(|| fields.tagged()).any(|(tag, content)| match tag {
        // Grace logins exist so that an expired password can be changed.
        POLICY_WARNING => content.first() == Some(&GRACE_LOGINS),
        POLICY_ERROR => unsigned(content).is_some_and(|error| CHANGE_ERRORS.contains(&error)),
        _ => false,
    })
}
