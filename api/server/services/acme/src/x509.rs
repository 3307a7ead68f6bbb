//! Creates keys and signing requests, and checks the certificates that come back.

use node_base::Timestamp;
use rcgen::{CertificateParams, DistinguishedName, KeyPair};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer, ServerName};
use rustls::server::ParsedCertificate;
use rustls::sign::CertifiedKey;

use crate::client::encode;
use crate::error::OrderError;

const SEQUENCE: u8 = 0x30;
const UTC_TIME: u8 = 0x17;
const GENERALIZED_TIME: u8 = 0x18;
const EXTENSIONS: u8 = 0xa3;
const KEY_IDENTIFIER: u8 = 0x80;
/// The object identifier 2.5.29.35 with its tag and length.
const AUTHORITY_KEY_IDENTIFIER: [u8; 5] = [0x06, 0x03, 0x55, 0x1d, 0x23];

/// The first and the last moment of validity.
type Validity = (Timestamp, Timestamp);

/// Returns a P-256 key in PKCS#8 format.
pub(crate) fn new_key() -> Result<Vec<u8>, OrderError> {
    Ok(KeyPair::generate().map_err(|_| OrderError::Key)?.serialize_der())
}

pub(crate) fn signing_request(name: &str, key: &[u8]) -> Result<Vec<u8>, OrderError> {
    let create = || -> Result<_, rcgen::Error> {
        let mut params = CertificateParams::new([name.to_owned()])?;
        // A common name holds only 64 bytes, and authorities do not need one.
        params.distinguished_name = DistinguishedName::new();
        Ok(params.serialize_request(&KeyPair::try_from(key)?)?.der().to_vec())
    };
    create().map_err(|_| OrderError::Key)
}

pub(crate) fn self_signed(name: &str) -> Result<CertifiedKey, String> {
    let pair = rcgen::generate_simple_self_signed([name.to_owned()]);
    let pair = pair.map_err(|error| error.to_string())?;
    certified_key(&[pair.cert.der().to_vec()], &pair.signing_key.serialize_der())
        .map_err(|error| error.to_string())
}

/// Fails if the key is not that of the first certificate.
pub(crate) fn certified_key(chain: &[Vec<u8>], key: &[u8]) -> Result<CertifiedKey, rustls::Error> {
    let chain = chain.iter().cloned().map(CertificateDer::from).collect();
    let key = PrivatePkcs8KeyDer::from(key.to_vec()).into();
    CertifiedKey::from_der(chain, key, &rustls::crypto::ring::default_provider())
}

/// Returns the chain in DER, if it can replace a working certificate.
pub(crate) fn check_issued(
    pem: &[u8],
    name: &str,
    key: &[u8],
) -> Result<(Vec<Vec<u8>>, Validity), &'static str> {
    let malformed = "it is not a certificate chain in PEM format";
    let chain = CertificateDer::pem_slice_iter(pem).collect::<Result<Vec<_>, _>>();
    let chain = chain.map_err(|_| malformed)?;
    let own = chain.first().ok_or(malformed)?;
    let parsed = ParsedCertificate::try_from(own).map_err(|_| malformed)?;
    let is_named = |name| rustls::client::verify_server_name(&parsed, &name).is_ok();
    if !ServerName::try_from(name).is_ok_and(is_named) {
        return Err("the certificate is for another name");
    }
    let validity = validity(own).filter(|(first, last)| first < last);
    let validity = validity.ok_or("the certificate has no period of validity")?;
    let chain: Vec<Vec<u8>> = chain.iter().map(|der| der.to_vec()).collect();
    certified_key(&chain, key).map_err(|_| "the certificate is for another key")?;
    Ok((chain, validity))
}

/// Reads the period of a version 3 certificate (RFC 5280, section 4.1).
pub(crate) fn validity(mut der: &[u8]) -> Option<Validity> {
    let (SEQUENCE, mut certificate) = element(&mut der)? else { return None };
    let (SEQUENCE, mut fields) = element(&mut certificate)? else { return None };
    // The version, the serial number, the signature algorithm and the issuer come first.
    for _ in 0..4 {
        element(&mut fields)?;
    }
    let (SEQUENCE, mut period) = element(&mut fields)? else { return None };
    Some((time(&mut period)?, time(&mut period)?))
}

/// Returns the authority's identifier for the first certificate (RFC 9773, section 4.1).
pub(crate) fn renewal_id(chain: &[Vec<u8>]) -> Option<String> {
    let fields = find(find(chain.first()?, SEQUENCE)?, SEQUENCE)?;
    let (_, serial) = elements(fields).nth(1)?;
    let mut extensions = elements(find(find(fields, EXTENSIONS)?, SEQUENCE)?);
    let (_, extension) = extensions.find(|(_, it)| it.starts_with(&AUTHORITY_KEY_IDENTIFIER))?;
    let (_, value) = elements(extension).last()?;
    let key = find(find(value, SEQUENCE)?, KEY_IDENTIFIER)?;
    Some(format!("{}.{}", encode(key), encode(serial)))
}

fn elements(mut input: &[u8]) -> impl Iterator<Item = (u8, &[u8])> {
    std::iter::from_fn(move || element(&mut input))
}

/// Returns the content of the first element with this tag.
fn find(input: &[u8], tag: u8) -> Option<&[u8]> {
    elements(input).find_map(|(found, content)| (found == tag).then_some(content))
}

/// Takes one DER element from the input, and returns its tag and content.
fn element<'a>(input: &mut &'a [u8]) -> Option<(u8, &'a [u8])> {
    let (&[tag, first], rest) = input.split_first_chunk()?;
    let (length, rest) = match first {
        0..=0x7f => (usize::from(first), rest),
        0x81..=0x83 => {
            let (digits, rest) = rest.split_at_checked(usize::from(first & 0x7f))?;
            (digits.iter().fold(0, |sum, digit| (sum << 8) | usize::from(*digit)), rest)
        }
        _ => return None,
    };
    let (content, rest) = rest.split_at_checked(length)?;
    *input = rest;
    Some((tag, content))
}

fn time(input: &mut &[u8]) -> Option<Timestamp> {
    let (tag, content) = element(input)?;
    let digits = str::from_utf8(content).ok()?.strip_suffix('Z')?;
    let century = match (tag, digits.len()) {
        (UTC_TIME, 12) if digits < "50" => "20",
        (UTC_TIME, 12) => "19",
        (GENERALIZED_TIME, 14) => "",
        _ => return None,
    };
    let text = format!("{century}{digits}");
    let pair = |at: usize| text.get(at..at + 2);
    let date = format!("{}-{}-{}", text.get(..4)?, pair(4)?, pair(6)?);
    format!("{date}T{}:{}:{}Z", pair(8)?, pair(10)?, pair(12)?).parse().ok()
}
