//! Encodes the requests of RFC 4511 that a sync needs.

use bytes::BytesMut;
use ldap3::Scope;
use ldap3::asn1::{ASNTag, Boolean, Enumerated, Integer, PL, StructureTag, TagClass, Types, write};
use ldap3::controls::{PagedResults, RawControl};

use super::response::PASSWORD_POLICY;
use crate::error::ReadError;

const START_TLS: &str = "1.3.6.1.4.1.1466.20037";
/// Within the default limits of Active Directory and OpenLDAP.
const PAGE_ENTRIES: i32 = 500;

pub(crate) struct Search<'a> {
    pub(crate) base: &'a str,
    pub(crate) scope: Scope,
    pub(crate) filter: &'a str,
    pub(crate) attributes: &'a [&'a str],
}

/// An operation, followed by its controls if it has any.
pub(super) type Request = Vec<StructureTag>;

fn primitive(class: TagClass, id: u64, bytes: impl Into<Vec<u8>>) -> StructureTag {
    StructureTag { class, id, payload: PL::P(bytes.into()) }
}

fn constructed(class: TagClass, id: u64, parts: Vec<StructureTag>) -> StructureTag {
    StructureTag { class, id, payload: PL::C(parts) }
}

fn octets(bytes: impl Into<Vec<u8>>) -> StructureTag {
    primitive(TagClass::Universal, Types::OctetString as u64, bytes)
}

fn sequence(parts: Vec<StructureTag>) -> StructureTag {
    constructed(TagClass::Universal, Types::Sequence as u64, parts)
}

fn integer(inner: i64) -> StructureTag {
    Integer { inner, ..Integer::default() }.into_structure()
}

pub(super) fn start_tls() -> Request {
    vec![constructed(TagClass::Application, 23, vec![primitive(TagClass::Context, 0, START_TLS)])]
}

pub(super) fn bind(dn: &str, password: &str) -> Request {
    let parts = vec![integer(3), octets(dn), primitive(TagClass::Context, 0, password)];
    vec![constructed(TagClass::Application, 0, parts)]
}

/// Also asks for the state of the password. A server without a password policy ignores that.
pub(super) fn bind_with_policy(dn: &str, password: &str) -> Request {
    let control = sequence(vec![octets(PASSWORD_POLICY)]);
    let mut request = bind(dn, password);
    request.push(constructed(TagClass::Context, 0, vec![control]));
    request
}

/// Asks for one page, without following aliases and without limits of its own.
pub(super) fn search(search: &Search<'_>, cookie: Vec<u8>) -> Result<Request, ReadError> {
    let filter = ldap3::parse_filter(search.filter);
    let choice = |inner| Enumerated { inner, ..Enumerated::default() }.into_structure();
    let parts = vec![
        octets(search.base),
        choice(search.scope as i64),
        choice(0),
        integer(0),
        integer(0),
        Boolean::default().into_structure(),
        filter.map_err(|()| ReadError::Setting("is not a valid filter"))?.into_structure(),
        sequence(search.attributes.iter().copied().map(octets).collect()),
    ];
    let RawControl { ctype, val, .. } = PagedResults { size: PAGE_ENTRIES, cookie }.into();
    let paging = sequence(vec![octets(ctype), octets(val.unwrap_or_default())]);
    let controls = constructed(TagClass::Context, 0, vec![paging]);
    Ok(vec![constructed(TagClass::Application, 3, parts), controls])
}

pub(super) fn encode(id: u32, mut request: Request) -> BytesMut {
    request.insert(0, integer(id.into()));
    let mut bytes = BytesMut::new();
    write::encode_into(&mut bytes, sequence(request)).expect("a write to memory succeeds");
    bytes
}
