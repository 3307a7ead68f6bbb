//! Connects to the Unix socket or TCP port that the operator has named.

use std::io;

use tokio::io::{AsyncRead, AsyncWrite};

pub(crate) trait Socket: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Socket for T {}

#[derive(Debug, PartialEq, Eq)]
enum Address<'a> {
    Unix(&'a str),
    Tcp(&'a str, u16),
}

fn parse(text: &str) -> Option<Address<'_>> {
    if text.starts_with('/') {
        return Some(Address::Unix(text));
    }
    let (host, port) = text.rsplit_once(':')?;
    let host = match host.strip_prefix('[') {
        Some(rest) => rest.strip_suffix(']')?,
        None if host.contains(':') => return None,
        None => host,
    };
    let is_host = !host.is_empty() && !host.contains(|it: char| it == '/' || it.is_whitespace());
    let port = port.parse().ok().filter(|port| *port != 0)?;
    is_host.then_some(Address::Tcp(host, port))
}

/// The error is a clause for the operator.
pub(crate) async fn connect(text: &str) -> Result<Box<dyn Socket>, String> {
    let rule = "expected the absolute path of a Unix socket, or HOST:PORT";
    let opened = open(parse(text).ok_or(rule)?).await;
    opened.map_err(|error| format!("cannot connect to {text}: {error}"))
}

#[expect(clippy::disallowed_types, reason = "the simulator uses a fake scanner")]
async fn open(address: Address<'_>) -> io::Result<Box<dyn Socket>> {
    Ok(match address {
        Address::Unix(path) => Box::new(tokio::net::UnixStream::connect(path).await?),
        Address::Tcp(host, port) => {
            let socket = tokio::net::TcpStream::connect((host, port)).await?;
            // The four bytes that end a stream must not wait for an acknowledgement.
            socket.set_nodelay(true)?;
            Box::new(socket)
        }
    })
}

#[cfg(test)]
mod tests {
    use super::{Address, parse};

    #[test]
    fn an_address_is_an_absolute_path_or_a_host_with_a_port() {
        assert_eq!(parse("/run/clamav/a:1"), Some(Address::Unix("/run/clamav/a:1")));
        assert_eq!(parse("clamav:3310"), Some(Address::Tcp("clamav", 3310)));
        assert_eq!(parse("[::1]:3310"), Some(Address::Tcp("::1", 3310)));
        let wrong = ["", "clamd.ctl", "a:", ":1", "a:0", "a:65536", "::1", "[::1:1", "tcp://a:1"];
        for text in wrong {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
