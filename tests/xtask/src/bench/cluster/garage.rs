//! Three Garage nodes with three replicas and otherwise default settings.

use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use sha2::{Digest, Sha256};

use crate::failure::Failure;
use crate::project::{describe, output};

use super::super::baseline::free_port;
use super::super::http::Connection;
use super::{NODES, Setup};

/// How long its nodes may take to find one another.
const TIMEOUT: Duration = Duration::from_secs(60);
const PAUSE: Duration = Duration::from_millis(200);

/// Stands in for the baseline's description when there is no binary.
pub(super) const MISSING: &str = "Garage is missing: run `micromamba create -p DIR -c conda-forge \
                                  garage=2.2`, and add DIR/bin to the PATH or pass --garage";

const BUCKET: &str = "bench";
/// A throwaway key in Garage's format.
const KEY: &str = "GK0123456789abcdef01234567";
const SECRET: &str = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";
const REGION: &str = "garage";

/// Its processes end when dropped.
pub(super) struct Garage {
    program: PathBuf,
    nodes: Vec<Child>,
    urls: Vec<String>,
    /// The signing time, as `20060102T150405Z`. Signatures are valid for 15 minutes.
    date: String,
}

impl Garage {
    /// Starts a cluster. Returns `None` if Garage is not installed or not wanted.
    pub(super) fn start(setup: &Setup<'_>) -> Result<Option<Self>, Failure> {
        if !setup.has_peers {
            return Ok(None);
        }
        let program = setup.garage.unwrap_or(Path::new("garage")).to_owned();
        // This also prints which release is measured.
        match Command::new(&program).arg("--version").status() {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
            version => version.map_err(Failure::file(&program))?,
        };
        let date = output(Command::new("date").args(["-u", "+%Y%m%dT%H%M%SZ"]))?;
        let date = date.trim().to_owned();
        let mut garage = Self { program, nodes: Vec::new(), urls: Vec::new(), date };
        let mut settings = Vec::new();
        for number in 0..NODES {
            let file = setup.scratch.join(format!("garage{number}.toml"));
            let ports = [free_port()?, free_port()?];
            let text = configuration(&setup.scratch.join(format!("garage{number}")), ports);
            std::fs::write(&file, text).map_err(Failure::file(&file))?;
            let mut command = garage.command(&file, &["server"]);
            command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
            garage.nodes.push(command.spawn().map_err(Failure::io(describe(&command)))?);
            garage.urls.push(format!("http://127.0.0.1:{}", ports[1]));
            settings.push(file);
        }
        garage.form(&settings)?;
        Ok(Some(garage))
    }

    fn command(&self, settings: &Path, arguments: &[&str]) -> Command {
        let mut command = Command::new(&self.program);
        command.arg("-c").arg(settings).args(arguments);
        command
    }

    /// Retries a command until the nodes are ready for it, and returns its output.
    fn retry(&self, settings: &Path, arguments: &[&str]) -> Result<String, Failure> {
        let start = Instant::now();
        loop {
            match output(&mut self.command(settings, arguments)) {
                Err(_) if start.elapsed() < TIMEOUT => std::thread::sleep(PAUSE),
                done => return done.map(|printed| printed.trim().to_owned()),
            }
        }
    }

    fn form(&self, settings: &[PathBuf]) -> Result<(), Failure> {
        let first = &settings[0];
        for file in settings {
            let id = self.retry(file, &["node", "id", "-q"])?;
            self.retry(first, &["node", "connect", &id])?;
            let node = id.split('@').next().unwrap_or_default();
            self.retry(first, &["layout", "assign", "-z", "bench", "-c", "100GB", node])?;
        }
        self.retry(first, &["layout", "apply", "--version", "1"])?;
        self.retry(first, &["bucket", "create", BUCKET])?;
        self.retry(first, &["key", "import", "--yes", KEY, SECRET])?;
        let allow = ["bucket", "allow", "--read", "--write", BUCKET, "--key", KEY];
        self.retry(first, &allow).map(drop)
    }

    /// Opens connections, spread over the nodes.
    pub(super) fn connect(&self, count: usize) -> Result<Vec<Connection>, Failure> {
        self.urls.iter().cycle().take(count).map(|url| Connection::open(url, "")).collect()
    }

    pub(super) fn pids(&self) -> Vec<u32> {
        self.nodes.iter().map(Child::id).collect()
    }

    /// Downloads an object of `size` bytes without keeping it.
    pub(super) fn get(
        &self,
        connection: &mut Connection,
        name: &str,
        size: u64,
    ) -> Result<(), Failure> {
        let path = format!("/{BUCKET}/{name}");
        let headers = sign("GET", connection.host(), &path, &self.date);
        connection.discard(&path, &headers, size)
    }

    /// Downloads an object in ranges of 16 MiB, four at a time, as S3 clients do.
    pub(super) fn get_in_ranges(&self, name: &str, size: u64) -> Result<(), Failure> {
        const RANGE: u64 = 16 << 20;
        let path = format!("/{BUCKET}/{name}");
        let get_range = |connection: &mut Connection, number: u64| {
            let (start, end) = (number * RANGE, size.min((number + 1) * RANGE));
            let signed = sign("GET", connection.host(), &path, &self.date);
            let headers = format!("{signed}Range: bytes={start}-{}\r\n", end - 1);
            connection.discard(&path, &headers, end - start)
        };
        let mut connections = vec![];
        for _ in 0..4 {
            connections.extend(self.connect(1)?);
        }
        super::load::rate(&mut connections, size.div_ceil(RANGE), get_range).map(drop)
    }

    pub(super) fn put(
        &self,
        connection: &mut Connection,
        name: &str,
        content: &mut impl Read,
        size: u64,
    ) -> Result<(), Failure> {
        let path = format!("/{BUCKET}/{name}");
        let headers = sign("PUT", connection.host(), &path, &self.date);
        connection.send("PUT", &path, &headers, content, size).map(drop)
    }
}

impl Drop for Garage {
    fn drop(&mut self) {
        for node in &mut self.nodes {
            // It may have exited already.
            let _ = node.kill();
            let _ = node.wait();
        }
    }
}

fn configuration(home: &Path, [nodes, clients]: [u16; 2]) -> String {
    let home = home.display();
    format!(
        "metadata_dir = \"{home}/meta\"\ndata_dir = \"{home}/data\"\nreplication_factor = 3\n\
         rpc_bind_addr = \"127.0.0.1:{nodes}\"\nrpc_public_addr = \"127.0.0.1:{nodes}\"\n\
         rpc_secret = \"{SECRET}\"\n\n[s3_api]\ns3_region = \"{REGION}\"\n\
         api_bind_addr = \"127.0.0.1:{clients}\"\n"
    )
}

/// Returns the headers of AWS Signature Version 4.
fn sign(method: &str, host: &str, path: &str, date: &str) -> String {
    const SIGNED: &str = "host;x-amz-content-sha256;x-amz-date";
    const CONTENT: &str = "UNSIGNED-PAYLOAD";
    let headers = format!("x-amz-content-sha256:{CONTENT}\nx-amz-date:{date}\n");
    let request = format!("{method}\n{path}\n\nhost:{host}\n{headers}\n{SIGNED}\n{CONTENT}");
    let day = date.split('T').next().unwrap_or_default();
    let scope = format!("{day}/{REGION}/s3/aws4_request");
    let digest = hex(&Sha256::digest(request));
    let text = format!("AWS4-HMAC-SHA256\n{date}\n{scope}\n{digest}");
    let signature = hex(&hmac(&signing_key(SECRET, [day, REGION, "s3"]), &text));
    format!(
        "{}Authorization: AWS4-HMAC-SHA256 Credential={KEY}/{scope}, SignedHeaders={SIGNED}, \
         Signature={signature}\r\n",
        headers.replace('\n', "\r\n")
    )
}

fn signing_key(secret: &str, [day, region, service]: [&str; 3]) -> Vec<u8> {
    let words = [day, region, service, "aws4_request"];
    words.iter().fold(format!("AWS4{secret}").into_bytes(), |key, word| hmac(&key, word))
}

/// HMAC with SHA-256 (RFC 2104).
fn hmac(key: &[u8], text: &str) -> Vec<u8> {
    let mut block = if key.len() > 64 { Sha256::digest(key).to_vec() } else { key.to_vec() };
    block.resize(64, 0);
    let padded = |pad: u8| block.iter().map(|byte| byte ^ pad).collect::<Vec<u8>>();
    let inner = Sha256::new().chain_update(padded(0x36)).chain_update(text).finalize();
    Sha256::new().chain_update(padded(0x5c)).chain_update(inner).finalize().to_vec()
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::{hex, hmac, sign, signing_key};

    #[test]
    fn requests_are_signed_as_the_specification_has_it() {
        // RFC 4231, 4.3 and 4.7.
        let short = hmac(b"Jefe", "what do ya want for nothing?");
        let long = hmac(&[0xaa; 131], "Test Using Larger Than Block-Size Key - Hash Key First");
        assert!(hex(&short).starts_with("5bdcc146bf60754e6a042426089575c7"));
        assert!(hex(&long).starts_with("60e431591ee0b67f0d8a26aacbf5b77f"));
        // The example in the documentation of AWS.
        let secret = "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY";
        let key = signing_key(secret, ["20120215", "us-east-1", "iam"]);
        assert!(hex(&key).starts_with("f4780e2d9f65fa895f9c67b32ce1baf0"));
        let headers = sign("PUT", "127.0.0.1:1", "/bench/a", "20120215T010203Z");
        assert!(headers.starts_with("x-amz-content-sha256:UNSIGNED-PAYLOAD\r\nx-amz-date:2012"));
        assert!(headers.ends_with("\r\n") && !headers.contains("\n\n"));
    }
}
