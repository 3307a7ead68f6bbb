//! Reloading the HTTPS certificate.

use std::fs;

use reqwest::Certificate;
use rustix::process::{Pid, Signal, kill_process};
use tests::{Server, Start, wait};

/// A self-signed certificate for 127.0.0.1 and its key, for this test only.
struct Pair {
    cert: &'static str,
    key: &'static str,
}

const OLD: Pair = Pair {
    cert: "\
-----BEGIN CERTIFICATE-----\n\
MIIBBTCBuKADAgECAghap8cSwmi33zAFBgMrZXAwDjEMMAoGA1UEAwwDb2xkMCAX\n\
DTI2MDEwMTAwMDAwMFoYDzIxMjYwMTAxMDAwMDAwWjAOMQwwCgYDVQQDDANvbGQw\n\
KjAFBgMrZXADIQDR7eO/O6pgI+zfgt+ad8/2e/JW8ZxUa4qEEMfsXOdSpqMyMDAw\n\
DwYDVR0RBAgwBocEfwAAATAdBgNVHQ4EFgQUofIh4D0+q2EJlJYTvsX+apybssAw\n\
BQYDK2VwA0EAxnHZM1w3BvfAJCNp4efiNC+wP0XZh1ioMbn+0pjUYIJqrOZl8qgT\n\
hzJ59HGC3InRk8SxZn0Fxo0PSa0OSPbmAw==\n\
-----END CERTIFICATE-----\n",
    key: "\
-----BEGIN PRIVATE KEY-----\n\
MC4CAQAwBQYDK2VwBCIEICEeF90KqAQUdOAnBryjiP6lg1rtVk89SWf9MLVRJ0gi\n\
-----END PRIVATE KEY-----\n",
};

const NEW: Pair = Pair {
    cert: "\
-----BEGIN CERTIFICATE-----\n\
MIIBBjCBuaADAgECAgkA9KNJN7MLojowBQYDK2VwMA4xDDAKBgNVBAMMA25ldzAg\n\
Fw0yNjAxMDEwMDAwMDBaGA8yMTI2MDEwMTAwMDAwMFowDjEMMAoGA1UEAwwDbmV3\n\
MCowBQYDK2VwAyEA6EMGnlg4eCOecZQwBn2gFCJRmlQJWSioWITatGmR9KajMjAw\n\
MA8GA1UdEQQIMAaHBH8AAAEwHQYDVR0OBBYEFGLqnHdf4l6JS/c/oZuwYIF6ozpd\n\
MAUGAytlcANBADKqqkh5Og2msOQsFE2yIBk71sGjcI21t8/BuskFrOD5+uhfXyed\n\
l3GefiVCSS59tqCpe8Pwq8ybTm7v1mUNkQc=\n\
-----END CERTIFICATE-----\n",
    key: "\
-----BEGIN PRIVATE KEY-----\n\
MC4CAQAwBQYDK2VwBCIEIF7bZ1T+uAukSSSWLYfUaO+c2M+6y8KMR1S4dK517LPn\n\
-----END PRIVATE KEY-----\n",
};

/// Whether a client that trusts only this certificate can connect.
fn serves(server: &Server, pair: &Pair) -> bool {
    // Fails only if the same provider is installed already.
    let _ = rustls::crypto::ring::default_provider().install_default();
    let trusted = Certificate::from_pem(pair.cert.as_bytes()).expect("a certificate");
    let http = reqwest::Client::builder().tls_certs_only([trusted]).build().expect("a client");
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    runtime.block_on(http.get(format!("{}/health", server.url)).send()).is_ok()
}

/// Sends SIGHUP, and waits for `word` in the log.
fn renew(server: &Server, word: &str) {
    let pid = Pid::from_raw(server.pid().cast_signed()).expect("a process");
    kill_process(pid, Signal::HUP).expect("it is ours");
    wait(&format!("it says '{word}'"), || server.log().contains(word));
}

#[test]
fn a_renewed_certificate_is_served_after_sighup() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let (cert, key) = (home.path().join("tls.crt"), home.path().join("tls.key"));
    fs::write(&cert, OLD.cert).expect("writable");
    fs::write(&key, OLD.key).expect("writable");
    let mut start = Start::at(&home.path().join("data"));
    let (cert_flag, key_flag) = (cert.display().to_string(), key.display().to_string());
    start.flags = vec!["--tls-cert".to_owned(), cert_flag, "--tls-key".to_owned(), key_flag];
    let server = start.ready();
    assert!(serves(&server, &OLD) && !serves(&server, &NEW));

    fs::write(&cert, NEW.cert).expect("writable");
    renew(&server, "keeping the previous one");
    assert!(serves(&server, &OLD), "the new key is not there yet");
    assert!(server.problem("certificate_failing").expect("a problem").contains("does not match"));
    fs::write(&key, NEW.key).expect("writable");
    renew(&server, "reloaded the HTTPS certificate");
    assert!(serves(&server, &NEW) && !serves(&server, &OLD));
    assert_eq!(server.problem("certificate_failing"), None);
    assert_eq!(server.stop(), Some(0));
}

/// The runbook's test of a backup, with the settings of the installation guide and with ACME.
#[test]
fn a_restored_test_copy_serves_plain_http() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let path = |name: &str| home.path().join(name).display().to_string();
    let live = Start::at(&home.path().join("live")).without_search().ready();
    live.back_up(&path("backups"));
    live.kill();
    fs::write(path("tls.crt"), OLD.cert).expect("writable");
    fs::write(path("tls.key"), OLD.key).expect("writable");
    let files = format!("tls_cert = '{}'\ntls_key = '{}'", path("tls.crt"), path("tls.key"));
    let acme = "[acme]\nenabled = true\ndirectory_url = 'https://127.0.0.1:1/directory'";
    for (number, settings) in [(1, files.as_str()), (2, acme)] {
        fs::write(path("settings.toml"), settings).expect("writable");
        let mut start = crate::cluster::node(home.path(), number).without_search();
        start.flags.extend(["--config".to_owned(), path("settings.toml"), "--no-tls".to_owned()]);
        crate::cluster::succeeded(&start.restore(&path("backups")));
        let copy = start.ready();
        assert!(copy.url.starts_with("http://") && serves(&copy, &OLD), "{}", copy.url);
    }
}
