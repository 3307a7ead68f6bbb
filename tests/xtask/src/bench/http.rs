//! A minimal HTTP/1.1 client for timing requests on one persistent connection.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::failure::Failure;
use crate::project::output;

use super::row::Figure;

/// A body up to this many bytes is sent in one write with its headers.
const SMALL: u64 = 64 << 10;

/// As long as the product's own client waits for a response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(90);

/// Large enough that reading a download costs few system calls.
const READ_BUFFER: usize = 64 << 10;

pub(crate) struct Connection {
    reader: BufReader<TcpStream>,
    host: String,
    /// The `Authorization` line, or an empty string.
    bearer: String,
}

impl Connection {
    /// Connects to a URL such as `http://127.0.0.1:8000`. An empty token sends no credentials.
    pub(crate) fn open(url: &str, token: &str) -> Result<Self, Failure> {
        let host = url.strip_prefix("http://").unwrap_or(url).trim_end_matches('/').to_owned();
        let connect = || {
            let stream = TcpStream::connect(&host)?;
            stream.set_nodelay(true)?;
            stream.set_read_timeout(Some(RESPONSE_TIMEOUT))?;
            Ok(stream)
        };
        let stream = connect().map_err(Failure::io(format!("connecting to {url}")))?;
        let bearer = match token {
            "" => String::new(),
            token => format!("Authorization: Bearer {token}\r\n"),
        };
        Ok(Self { reader: BufReader::with_capacity(READ_BUFFER, stream), host, bearer })
    }

    pub(crate) fn host(&self) -> &str {
        &self.host
    }

    pub(crate) fn get(&mut self, path: &str) -> Result<Value, Failure> {
        self.request_json("GET", path, "")
    }

    pub(crate) fn post(&mut self, path: &str, body: &Value) -> Result<Value, Failure> {
        self.request_json("POST", path, &body.to_string())
    }

    fn request_json(&mut self, method: &str, path: &str, body: &str) -> Result<Value, Failure> {
        let response = self.exchange(method, path, body)?;
        serde_json::from_slice(&response.body).map_err(|_| response.failure(method, path))
    }

    /// Sends JSON. Fails unless the status is 2xx.
    pub(crate) fn exchange(
        &mut self,
        method: &str,
        path: &str,
        body: &str,
    ) -> Result<Response, Failure> {
        let (kind, length) = ("Content-Type: application/json\r\n", body.len() as u64);
        self.send(method, path, kind, &mut body.as_bytes(), length)
    }

    /// Sends a body of `length` bytes. Each header must end with CRLF.
    pub(crate) fn send(
        &mut self,
        method: &str,
        path: &str,
        headers: &str,
        body: &mut impl Read,
        length: u64,
    ) -> Result<Response, Failure> {
        let (host, bearer) = (&self.host, &self.bearer);
        let head = format!(
            "{method} {path} HTTP/1.1\r\nHost: {host}\r\n{bearer}{headers}Content-Length: \
             {length}\r\n\r\n"
        );
        let write = || {
            let mut start = head.into_bytes();
            body.by_ref().take(SMALL).read_to_end(&mut start)?;
            self.reader.get_mut().write_all(&start)?;
            std::io::copy(body, self.reader.get_mut())
        };
        let response = write()
            .and_then(|_| read_buffered(&mut self.reader))
            .map_err(Failure::io(format!("{method} {path}")))?;
        match response.status {
            200..300 => Ok(response),
            _ => Err(response.failure(method, path)),
        }
    }

    /// Downloads a body of `size` bytes without keeping it. Each of the headers ends its line.
    pub(crate) fn discard(&mut self, path: &str, headers: &str, size: u64) -> Result<(), Failure> {
        let (host, bearer) = (&self.host, &self.bearer);
        let head = format!("GET {path} HTTP/1.1\r\nHost: {host}\r\n{bearer}{headers}\r\n");
        let sent = self.reader.get_mut().write_all(head.as_bytes());
        let (status, received) = sent
            .and_then(|()| read_response(&mut self.reader, &mut std::io::sink()))
            .map_err(Failure::io(format!("GET {path}")))?;
        if matches!(status, 200 | 206) && received == size {
            return Ok(());
        }
        let got = format!("status {status} and {received} bytes of {size}");
        Err(Failure::Output { from: format!("GET {path}"), wanted: "the complete content", got })
    }

    /// Like [`Self::discard`], but by running `curl`.
    pub(crate) fn discard_by_curl(&self, path: &str, size: u64) -> Result<(), Failure> {
        let mut curl = Command::new("curl");
        curl.args(["--silent", "--fail", "--noproxy", "*", "--output", "/dev/null"]);
        curl.args(["--write-out", "%{size_download}", "--header", self.bearer.trim_end()]);
        let got = output(curl.arg(format!("http://{}{path}", self.host)))?;
        if got.trim().parse() == Ok(size) {
            return Ok(());
        }
        Err(Failure::Output { from: format!("curl {path}"), wanted: "the complete content", got })
    }

    /// Returns the p99 time to the last byte of `count` GETs.
    pub(crate) fn p99(&mut self, path: &str, count: usize) -> Result<Figure, Failure> {
        let mut seconds = Vec::with_capacity(count);
        for _ in 0..count {
            let start = Instant::now();
            self.exchange("GET", path, "")?;
            seconds.push(start.elapsed().as_secs_f64());
        }
        seconds.sort_by(f64::total_cmp);
        Ok(Figure::Seconds(seconds[(count * 99 / 100).min(count - 1)]))
    }
}

/// Returns a quiet `curl` that sends a token, and fails on an error status.
pub(super) fn curl(token: &str) -> Command {
    let mut curl = Command::new("curl");
    curl.args(["--disable", "--silent", "--show-error", "--fail", "--noproxy", "*"]);
    curl.args(["--oauth2-bearer", token]);
    curl
}

pub(crate) struct Response {
    status: u16,
    pub(crate) body: Vec<u8>,
}

impl Response {
    fn failure(&self, method: &str, path: &str) -> Failure {
        let body = String::from_utf8_lossy(&self.body);
        Failure::Output {
            from: format!("{method} {path}"),
            wanted: "success and JSON",
            got: format!("{} {}", self.status, body.chars().take(300).collect::<String>()),
        }
    }
}

fn read_buffered(reader: &mut impl BufRead) -> std::io::Result<Response> {
    let mut body = Vec::new();
    let (status, _) = read_response(reader, &mut body)?;
    Ok(Response { status, body })
}

/// Copies a response's body to `body`, and returns the status and the body's size.
fn read_response(reader: &mut impl BufRead, body: &mut impl Write) -> std::io::Result<(u16, u64)> {
    let first = read_line(reader)?;
    let status = first.split(' ').nth(1).and_then(|code| code.parse().ok()).unwrap_or_default();
    let (mut length, mut chunked) = (0, false);
    loop {
        let line = read_line(reader)?.to_ascii_lowercase();
        if line.is_empty() {
            break;
        }
        if let Some(value) = line.strip_prefix("content-length:") {
            length = value.trim().parse().unwrap_or_default();
        }
        chunked |= line.starts_with("transfer-encoding:") && line.contains("chunked");
    }
    if !chunked {
        return Ok((status, std::io::copy(&mut reader.take(length), body)?));
    }
    let mut received = 0;
    loop {
        let size = u64::from_str_radix(&read_line(reader)?, 16).unwrap_or_default();
        received += std::io::copy(&mut reader.take(size), body)?;
        read_line(reader)?;
        if size == 0 {
            return Ok((status, received));
        }
    }
}

fn read_line(reader: &mut impl BufRead) -> std::io::Result<String> {
    let mut line = String::new();
    if reader.read_line(&mut line)? == 0 {
        return Err(std::io::ErrorKind::UnexpectedEof.into());
    }
    Ok(line.trim_end().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn body(text: &str) -> Vec<u8> {
        let response = read_buffered(&mut text.as_bytes()).expect("it is complete");
        assert_eq!(response.status, 200);
        response.body
    }

    #[test]
    fn both_framings_are_read() {
        assert_eq!(body("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}"), b"{}");
        let chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n\
                       1\r\n{\r\n1\r\n}\r\n0\r\n\r\n";
        assert_eq!(body(chunked), b"{}");
    }
}
