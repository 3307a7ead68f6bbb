//! The client's address behind reverse proxies.
//!
//! Each proxy appends its own peer to `X-Forwarded-For`, so the header is read from the right and
//! only as far as trusted proxies wrote it. `Forwarded` and `X-Real-IP` are ignored: a proxy that
//! maintains one header passes a client's forgery of the others through.

use std::convert::Infallible;
use std::net::{IpAddr, SocketAddr};

use axum::extract::FromRequestParts;
use http::request::Parts;
use http::{Extensions, HeaderMap};
use ipnet::IpNet;
use serde::{Deserialize, Serialize};

/// The networks whose `X-Forwarded-For` header is trusted.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Vec<String>")]
pub struct TrustedProxies(Vec<IpNet>);

impl TryFrom<Vec<String>> for TrustedProxies {
    type Error = String;

    fn try_from(entries: Vec<String>) -> Result<Self, String> {
        let parse = |entry: &String| {
            let text = entry.trim();
            let address = text.parse().map(|address: IpAddr| address.to_canonical().into());
            address.or_else(|_| text.parse()).map_err(|_| {
                format!("{entry:?} is not an IP address or a CIDR range such as 10.0.0.0/8")
            })
        };
        entries.iter().map(parse).collect::<Result<_, _>>().map(Self)
    }
}

impl TrustedProxies {
    /// Whether a range covers every address, so that any client can choose its own.
    pub fn trusts_everyone(&self) -> bool {
        self.0.iter().any(|network| network.prefix_len() == 0)
    }

    /// Returns the address of the client whose request arrived from `peer`.
    pub fn client(&self, peer: IpAddr, headers: &HeaderMap) -> IpAddr {
        let lines = headers.get_all("x-forwarded-for").iter().rev();
        // Split as bytes: a client's invalid text must not hide what the proxy appended to it.
        let mut hops = lines.flat_map(|line| line.as_bytes().rsplit(|byte| *byte == b','));
        let mut client = peer.to_canonical();
        while self.0.iter().any(|network| network.contains(&client)) {
            match hops.next().and_then(parse_hop) {
                Some(hop) => client = hop,
                None => break,
            }
        }
        client
    }
}

/// Parses one element of the header. Some load balancers add the port.
fn parse_hop(bytes: &[u8]) -> Option<IpAddr> {
    let text = str::from_utf8(bytes).ok()?.trim();
    let address = text.parse().or_else(|_| text.parse().map(|socket: SocketAddr| socket.ip()));
    address.ok().map(|address: IpAddr| address.to_canonical())
}

/// The client's address for access rules, throttling and audit events. `None` if the request did
/// not arrive over a network connection.
#[derive(Debug, Clone, Copy)]
pub struct ClientAddress(pub Option<IpAddr>);

impl ClientAddress {
    /// Returns the address that the outermost layer determined for a request.
    pub fn of(extensions: &Extensions) -> Option<IpAddr> {
        extensions.get::<Self>().and_then(|address| address.0)
    }
}

impl<S: Sync> FromRequestParts<S> for ClientAddress {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        Ok(Self(Self::of(&parts.extensions)))
    }
}

/// Returns the path of a public URL without a trailing slash: empty, or such as `/drive`.
pub fn path_prefix(public_url: &str) -> &str {
    let rest = public_url.split_once("://").map_or(public_url, |(_, rest)| rest);
    rest.find('/').map_or("", |start| rest[start..].trim_end_matches('/'))
}

#[cfg(test)]
mod tests {
    use std::net::{IpAddr, Ipv4Addr};

    use http::{HeaderMap, HeaderValue};

    use super::{TrustedProxies, path_prefix};

    fn client(peer: &str, lines: &[&[u8]]) -> String {
        let trusted = ["10.0.0.0/8", " ::1 ", "192.0.2.1"].map(str::to_owned).to_vec();
        let trusted = TrustedProxies::try_from(trusted).expect("valid ranges");
        let mut headers = HeaderMap::new();
        for line in lines {
            headers.append("x-forwarded-for", HeaderValue::from_bytes(line).expect("a header"));
        }
        trusted.client(peer.parse().expect("an address"), &headers).to_string()
    }

    #[test]
    fn the_client_is_the_first_untrusted_address_from_the_right() {
        let cases: [(&str, &[&[u8]], &str); 11] = [
            ("198.51.100.7", &[b"203.0.113.9"], "198.51.100.7"),
            ("10.0.0.1", &[], "10.0.0.1"),
            ("10.0.0.1", &[b"203.0.113.9"], "203.0.113.9"),
            ("10.0.0.1", &[b"10.9.9.9, 203.0.113.9,192.0.2.1"], "203.0.113.9"),
            ("10.0.0.1", &[b"198.51.100.7", b"203.0.113.9", b"10.0.0.2"], "203.0.113.9"),
            ("10.0.0.1", &[b"10.0.0.3, 10.0.0.2"], "10.0.0.3"),
            ("10.0.0.1", &[b"203.0.113.9, unknown, 10.0.0.2"], "10.0.0.2"),
            ("10.0.0.1", &[b"\xff\xfe, 203.0.113.9"], "203.0.113.9"),
            ("::ffff:10.0.0.1", &[b"::ffff:203.0.113.9"], "203.0.113.9"),
            ("::1", &[b"[2001:db8::1]:4711"], "2001:db8::1"),
            ("::1", &[b"203.0.113.9:4711"], "203.0.113.9"),
        ];
        for (peer, lines, expected) in cases {
            assert_eq!(client(peer, lines), expected, "{peer} {lines:?}");
        }
    }

    #[test]
    fn nothing_that_a_client_sends_changes_its_address() {
        let pieces: [&[u8]; 8] =
            [b"10.0.0.5", b",", b" ", b"::1", b"\x80", b"[", b"198.51.100.7", b":80"];
        for seed in 0..2_000_u32 {
            let random = node_base::sha256(&seed.to_le_bytes()).0;
            let chosen = random[1..].iter().take(usize::from(random[0] % 16));
            let forged: Vec<u8> =
                chosen.flat_map(|byte| pieces[usize::from(byte % 8)]).copied().collect();
            let real = IpAddr::from(Ipv4Addr::new(203, 0, 113, random[31])).to_string();
            let appended = [&forged[..], b", ", real.as_bytes()].concat();
            assert_eq!(client("10.0.0.1", &[&appended]), real, "seed {seed}");
            assert_eq!(client("10.0.0.1", &[&forged, real.as_bytes()]), real, "seed {seed}");
            assert_eq!(client(&real, &[&forged]), real, "seed {seed}");
        }
    }

    #[test]
    fn the_prefix_is_the_path_of_the_public_url() {
        assert_eq!(path_prefix("http://127.0.0.1:8000"), "");
        assert_eq!(path_prefix("https://example.com/"), "");
        assert_eq!(path_prefix("https://example.com/a/drive/"), "/a/drive");
    }
}
