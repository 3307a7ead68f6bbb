//! A real Garage server on loopback, as an S3 target.

use std::fs;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use tempfile::TempDir;
use tests::{Ran, free_port};

use crate::cluster::wait;

const HOST: &str = "127.0.0.1";
const KEY_ID: &str = "GK0123456789abcdef01234567";
pub(crate) const SECRET: &str = "5ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2";

pub(crate) struct Garage {
    process: Child,
    home: TempDir,
    port: u16,
}

fn command(home: &Path) -> Command {
    let mut command = Command::new("garage");
    command.arg("--config").arg(home.join("garage.toml")).stdin(Stdio::null());
    command
}

impl Garage {
    pub(crate) fn start() -> Self {
        let home = tempfile::tempdir().expect("a temporary folder");
        let (port, rpc, path) = (free_port(HOST), free_port(HOST), home.path().display());
        let settings = format!(
            "metadata_dir = '{path}/meta'\ndata_dir = '{path}/data'\ndb_engine = 'sqlite'\n\
             replication_factor = 1\ncompression_level = 'none'\nrpc_secret = '{SECRET}'\n\
             rpc_bind_addr = '{HOST}:{rpc}'\nrpc_public_addr = '{HOST}:{rpc}'\n\
             [s3_api]\ns3_region = 'garage'\napi_bind_addr = '{HOST}:{port}'\n"
        );
        fs::write(home.path().join("garage.toml"), settings).expect("writable");
        fs::write(home.path().join("secret"), format!("{SECRET}\r\n")).expect("writable");
        let process = command(home.path()).arg("server").stderr(Stdio::null()).spawn();
        let garage = Self { process: process.expect("garage is on PATH"), home, port };
        wait("Garage listens", || std::net::TcpStream::connect((HOST, port)).is_ok());
        wait("Garage responds", || {
            Ran::of(command(garage.home.path()).arg("status")).code == Some(0)
        });
        let node = garage.run(&["node", "id", "--quiet"]);
        garage.run(&["layout", "assign", "--zone", "a", "--capacity", "1G", &node[..16]]);
        garage.run(&["layout", "apply", "--version", "1"]);
        garage.run(&["key", "import", "--yes", KEY_ID, SECRET]);
        garage
    }

    fn run(&self, arguments: &[&str]) -> String {
        let output = command(self.home.path()).args(arguments).output().expect("garage runs");
        assert!(output.status.success(), "garage {arguments:?}: {output:?}");
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    pub(crate) fn bucket(&self, name: &str) {
        self.run(&["bucket", "create", name]);
        self.run(&["bucket", "allow", "--read", "--write", "--key", KEY_ID, name]);
    }

    /// `size` is a number with a unit, or `none`.
    pub(crate) fn set_quota(&self, bucket: &str, size: &str) {
        self.run(&["bucket", "set-quotas", bucket, "--max-size", size]);
    }

    /// Returns the S3 options of `scaidrived`. The last one is the path of the secret.
    pub(crate) fn flags(&self) -> Vec<String> {
        vec![
            format!("--s3-endpoint=http://{HOST}:{}", self.port),
            "--s3-region=garage".to_owned(),
            format!("--s3-access-key-id={KEY_ID}"),
            format!("--s3-secret-key-file={}", self.home.path().join("secret").display()),
        ]
    }

    pub(crate) fn stop(&mut self) {
        // Both fail only if it has already been stopped.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

impl Drop for Garage {
    fn drop(&mut self) {
        self.stop();
    }
}
