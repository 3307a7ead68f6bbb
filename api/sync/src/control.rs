//! Finds and calls the running desktop app.
//!
//! The app's address file outlives a crash, and another program may then take the port. The secret
//! is therefore sent only on a connection whose other end has proved that it knows it.

mod files;
mod pause;

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;

use api_language::{Message, message};
use node_base::{Duration, sha256};
use node_world::World;
use serde_json::Value;

use crate::failure::{Exit, Failure};
use crate::native::host;

pub use files::{Address, AppFiles, Instance};
pub use pause::PauseLength;

const TIMEOUT: Duration = Duration::from_secs(60);
/// The longest status line and headers of a response.
const HEAD_MAX: u64 = 8 << 10;
const BODY_MAX: usize = 64 << 20;

#[expect(clippy::disallowed_types, reason = "the desktop app is not a node")]
type Stream = std::net::TcpStream;

/// Returns 256 random bits in hexadecimal.
pub fn random_token(world: &World) -> String {
    format!("{:032x}{:032x}", world.random(), world.random())
}

impl Address {
    /// Shows knowledge of the secret without revealing it.
    pub fn proof(&self, nonce: &str) -> String {
        let inner = sha256(format!("{}:{}:{nonce}", self.secret, self.port).as_bytes());
        sha256(format!("{}:{inner}", self.secret).as_bytes()).to_string()
    }
}

/// A connection to the app. Its methods block.
pub struct Connection {
    stream: BufReader<Stream>,
    address: Address,
}

impl Connection {
    /// Returns `None` if the app is not running, or not listening yet.
    pub fn open(world: &World) -> Result<Option<Self>, Failure> {
        let Some(address) = AppFiles::locate()?.address() else { return Ok(None) };
        let socket = SocketAddr::from((Ipv4Addr::LOCALHOST, address.port));
        let Ok(stream) = Stream::connect_timeout(&socket, TIMEOUT) else { return Ok(None) };
        stream.set_read_timeout(Some(TIMEOUT)).map_err(no_response)?;
        let mut connection = Self { stream: BufReader::new(stream), address };
        let nonce = random_token(world);
        let hello = connection.exchange(&format!("GET /api/hello?nonce={nonce}"), "");
        let is_app = hello.is_ok_and(|(_, body)| body["proof"] == connection.address.proof(&nonce));
        Ok(is_app.then_some(connection))
    }

    /// Calls a route that takes no body, such as `GET /api/state`.
    pub fn call(&mut self, route: &str) -> Result<Value, Failure> {
        let header = format!("Authorization: Bearer {}\r\n", self.address.secret);
        let (is_success, body) = self.exchange(route, &header).map_err(no_response)?;
        if is_success {
            return Ok(body);
        }
        let message = body["message"].as_str().unwrap_or("the desktop app rejected the request");
        Err(Failure::new(Exit::Failed, message))
    }

    fn exchange(&mut self, route: &str, headers: &str) -> io::Result<(bool, Value)> {
        let port = self.address.port;
        let request = format!("{route} HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\n{headers}\r\n");
        self.stream.get_mut().write_all(request.as_bytes())?;
        read_response(&mut self.stream)
    }
}

/// Returns whether the status is a success, and the body. The app always sends its length.
fn read_response(stream: &mut impl BufRead) -> io::Result<(bool, Value)> {
    let mut lines = stream.take(HEAD_MAX).lines();
    let mut next = || lines.next().unwrap_or_else(|| Err(io::ErrorKind::UnexpectedEof.into()));
    let is_success = next()?.starts_with("HTTP/1.1 2");
    let mut length = 0;
    while let Some((name, value)) = next()?.split_once(':') {
        if name.eq_ignore_ascii_case("content-length") {
            let parsed = value.trim().parse().ok().filter(|length| *length <= BODY_MAX);
            length = parsed.ok_or(io::ErrorKind::InvalidData)?;
        }
    }
    let mut body = vec![0; length];
    stream.read_exact(&mut body)?;
    Ok((is_success, if length == 0 { Value::Null } else { serde_json::from_slice(&body)? }))
}

fn no_response(error: io::Error) -> Failure {
    Failure::new(
        Exit::Unavailable,
        message!(
            "the desktop app did not respond: {error}",
            error = Message::from(error.to_string())
        ),
    )
}

/// Makes the app leave a folder to this process until the returned lock is dropped. If that fails,
/// the caller finds the folder's database in use.
pub(crate) async fn borrow_folder(world: &World, folder: &Path) -> Option<File> {
    let (root, inner) = (host().absolute(folder).ok()?, world.clone());
    let borrow = move || {
        let lock = AppFiles::locate()?.lock_borrowed(&root)?;
        if let Some(mut app) = Connection::open(&inner)? {
            app.call("POST /api/refresh")?;
        }
        Ok(lock)
    };
    let log = |failure: Failure| tracing::debug!(reason = failure.line(), "cannot borrow a folder");
    world.blocking(borrow).await.map_err(log).ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::read_response;

    #[test]
    fn only_a_complete_response_of_limited_size_is_accepted() {
        let response = b"HTTP/1.1 200 OK\r\nContent-Length: 7\r\n\r\n{\"a\":1}";
        assert_eq!(read_response(&mut &response[..]).unwrap(), (true, json!({"a": 1})));
        for end in 0..response.len() {
            let read = read_response(&mut &response[..end]);
            assert!(read.is_err() || read.is_ok_and(|(_, body)| body.is_null()), "{end}");
        }
        let huge = b"HTTP/1.1 200 OK\r\ncontent-length: 99999999999999\r\n\r\n";
        assert!(read_response(&mut &huge[..]).is_err());
    }
}
