//! Certificates by ACME, from a real authority.

mod pebble;

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use reqwest::tls::TlsInfo;
use serde_json::Value;
use tests::{Bench, Ran, Server, Start, TIMEOUT, free_port, wait};

use self::pebble::{Balancer, HOST, Pebble, curl};

const NAME: &str = "files.example.com";
const NINETY_DAYS: u64 = 90 * 24 * 3_600;

fn address(server: &Server) -> SocketAddr {
    server.ready["listen"].as_str().expect("an address").parse().expect("an address")
}

/// Makes a request on a new connection, and returns the fingerprint of the certificate. That must
/// be valid for [`NAME`] under `root`, if one is given.
fn request(node: SocketAddr, root: Option<&str>) -> Result<String, reqwest::Error> {
    // Fails only if the same provider is installed already.
    let _ = rustls::crypto::ring::default_provider().install_default();
    let roots = root.map(|pem| reqwest::Certificate::from_pem(pem.as_bytes())).transpose()?;
    let builder = reqwest::Client::builder().no_proxy().resolve(NAME, node).timeout(TIMEOUT);
    let builder = builder.tls_info(true).tls_danger_accept_invalid_certs(root.is_none());
    let http = builder.tls_certs_only(roots).build()?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let url = format!("https://{NAME}:{}/health", node.port());
    let response = runtime.expect("a runtime").block_on(async { http.get(url).send().await })?;
    let response = response.error_for_status()?;
    let der = response.extensions().get::<TlsInfo>().and_then(TlsInfo::peer_certificate);
    let hash = node_base::sha256(der.expect("a certificate"));
    Ok(hash.0.iter().map(|byte| format!("{byte:02x}")).collect())
}

fn status(server: &Server) -> Value {
    server.try_command(&["certificate", "status", "--json"]).json()
}

fn fingerprint(status: &Value) -> Option<String> {
    status["certificate"]["fingerprint"].as_str().map(str::to_owned)
}

fn wait_for_problem(server: &Server, kind: &str, text: &str) {
    wait(&format!("{kind} says '{text}'"), || {
        server.problem(kind).is_some_and(|problem| problem.contains(text))
    });
}

fn metrics(server: &Server) -> String {
    let address = server.ready["metrics_listen"].as_str().expect("an address");
    curl(&[&format!("http://{address}/metrics")])
}

fn wait_until_served(bench: &Bench, pebble: &Pebble, expected: &str) {
    for node in bench.up().into_iter().map(|at| address(bench.server(at))) {
        let is_served = || request(node, Some(&pebble.root)).is_ok_and(|it| it == expected);
        wait("the node serves the certificate", is_served);
    }
}

/// Requests a renewal, and kills the leader while the authority waits for the challenge's response.
/// Returns the killed node and the certificate before this renewal.
fn kill_leader_during_renewal(bench: &mut Bench, balancer: &Balancer) -> (usize, Option<String>) {
    let _closed = balancer.valve.lock().expect("never poisoned");
    let accepted = balancer.accepted();
    // Pebble skips one validation in a hundred, however it is configured.
    loop {
        let mut leader = None;
        wait("there is a leader", || {
            leader = bench.leader();
            leader.is_some()
        });
        let leader = leader.expect("it was found");
        let before = fingerprint(&status(bench.server(leader)));
        let mut renew = std::process::Command::new(tests::binary("scaidrived"));
        renew.args(["certificate", "renew", "--data-dir"]).arg(bench.server(leader).data_dir());
        let renewal = thread::spawn(move || Ran::of(&mut renew));
        wait("the authority calls", || balancer.accepted() > accepted || renewal.is_finished());
        if balancer.accepted() > accepted {
            bench.kill(leader);
            renewal.join().expect("the command ends with its node");
            return (leader, before);
        }
    }
}

#[test]
fn a_renewal_survives_the_leader_and_no_request_fails() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let pebble = Pebble::start(home.path(), NINETY_DAYS);
    let settings = pebble.settings(NAME);
    let settings: Vec<_> = settings.iter().map(|(name, value)| (&**name, &**value)).collect();
    let mut bench = Bench::form_with_settings(home.path(), 3, &settings);
    let nodes: Vec<SocketAddr> = (0..3).map(|at| address(bench.server(at))).collect();

    // The name does not resolve yet. Health checks that verify no certificate pass meanwhile.
    wait_for_problem(bench.any(), "certificate_missing", "resolve URL");
    assert!(request(nodes[0], None).is_ok() && request(nodes[0], Some(&pebble.root)).is_err());
    assert_eq!(status(bench.any())["finished_orders"], 1, "the retry waits");
    pebble.add_name(NAME);
    let balancer = Balancer::start(pebble.http_port, nodes.iter().map(SocketAddr::ip).collect());
    let first = bench.server(2).try_command(&["certificate", "renew", "--json"]).json();
    wait_until_served(&bench, &pebble, &fingerprint(&first).expect("a certificate"));

    let done = Arc::new(AtomicBool::new(false));
    let clients = nodes.iter().map(|&node| {
        let (done, root) = (Arc::clone(&done), pebble.root.clone());
        thread::spawn(move || {
            let mut results = vec![request(node, Some(&root))];
            while !done.load(Ordering::SeqCst) {
                thread::sleep(Duration::from_millis(50));
                results.push(request(node, Some(&root)));
            }
            results
        })
    });
    let clients: Vec<_> = clients.collect();
    let (killed, old) = kill_leader_during_renewal(&mut bench, &balancer);
    let is_new = |found: &Option<String>| ![&old, &fingerprint(&first)].contains(&found);
    wait("the renewal finishes", || is_new(&fingerprint(&status(bench.any()))));
    let new = fingerprint(&status(bench.any())).expect("a certificate");
    wait_until_served(&bench, &pebble, &new);
    done.store(true, Ordering::SeqCst);
    for (at, client) in clients.into_iter().enumerate() {
        let results = client.join().expect("the client does not panic");
        let errors: Vec<_> = results.iter().filter_map(|result| result.as_ref().err()).collect();
        assert!(at == killed || errors.is_empty(), "{errors:?}");
        eprintln!("node {at}: {} requests, {} failed", results.len(), errors.len());
    }
    let has_continued = |at| bench.server(at).log().contains("continuing an interrupted");
    assert!(bench.up().into_iter().any(has_continued));

    bench.start(killed);
    assert_eq!(request(nodes[killed], Some(&pebble.root)).expect("a response"), new);
    wait("no problem is left", || !bench.any().status()["health"].to_string().contains("certif"));
    bench.check_logs();
}

fn restart(server: Server, start: &Start, changed: &[(&str, &str)]) -> Server {
    assert_eq!(server.stop(), Some(0));
    let mut start = start.clone();
    let changed =
        changed.iter().map(|(name, value)| (format!("SCAIDRIVE_{name}"), (*value).into()));
    start.environment.extend(changed);
    start.ready()
}

#[test]
fn a_failed_order_is_explained_and_the_certificate_stays() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let pebble = Pebble::start(home.path(), NINETY_DAYS);
    pebble.add_name(NAME);
    let start = Start { environment: pebble.settings(NAME), ..Start::at(&home.path().join("a")) };
    let mut server = start.ready();
    wait("there is a certificate", || request(address(&server), Some(&pebble.root)).is_ok());
    let first = fingerprint(&status(&server)).expect("a certificate");
    assert!(!metrics(&server).contains("scaidrive_certificate_expiry_timestamp_seconds 0"));
    let plain = format!("http://{HOST}:{}", pebble.http_port);
    let redirect = curl(&["--write-out", "%{redirect_url}", &format!("{plain}/a?b=c")]);
    assert_eq!(redirect, format!("https://{NAME}/a?b=c"));
    for token in ["unknown", &"x".repeat(1_000), "%2e%00"] {
        let url = format!("{plain}/.well-known/acme-challenge/{token}");
        assert!(curl(&["--write-out", "%{http_code}", &url]).ends_with("404"));
    }

    let (closed, root) = (format!("https://{HOST}:{}/dir", free_port(HOST)), home.path().join("r"));
    std::fs::write(&root, &pebble.root).expect("writable");
    let (root, wrong_path) = (root.display().to_string(), format!("{}x", pebble.directory));
    let (renewal, missing) = ("certificate_renewal_failing", "certificate_missing");
    for (setting, value, kind, expected) in [
        ("ACME_DIRECTORY_URL", &*closed, renewal, "cannot be reached: cannot connect"),
        ("ACME_DIRECTORY_URL", &wrong_path, renewal, "not the URL of an ACME directory"),
        ("ACME_CA_FILE", &root, renewal, "a private authority needs acme.ca_file"),
        ("PUBLIC_URL", "https://blocked.example.com", missing, "refused the request: rejectedId"),
    ] {
        server = restart(server, &start, &[(setting, value)]);
        let ran = server.try_command(&["certificate", "renew"]);
        assert!(ran.code == Some(1) && ran.errors.contains(expected), "{ran:?}");
        wait_for_problem(&server, kind, expected);
        let sample = format!("scaidrive_problems{{kind=\"{kind}\"");
        assert!(metrics(&server).lines().any(|it| it.starts_with(&sample) && it.ends_with(" 1")));
        assert_eq!(request(address(&server), Some(&pebble.root)).expect("a response"), first);
    }

    server = restart(server, &start, &[("ACME_ENABLED", "false")]);
    assert!(!server.status()["health"].to_string().contains("certif"));
    assert!(server.try_command(&["certificate", "status"]).errors.contains("acme.enabled"));
    let token = format!("Authorization: Bearer {}", server.token("admin@scaidrive.local"));
    let url = format!("http://{}/api/v1/enterprise/audit/events", address(&server));
    let events = curl(&["--header", &token, &url]);
    for action in ["issued", "renewal_requested", "order_failed"] {
        assert!(events.contains(&format!("certificate.{action}")), "{events}");
    }
    server.stop();

    let mut broken = start.clone();
    let not_pem = home.path().join("pebble.json").display().to_string();
    broken.environment.push(("SCAIDRIVE_ACME_CA_FILE".to_owned(), not_pem));
    let (code, log) = broken.try_ready().err().expect("it does not start");
    assert!(code == Some(2) && log.contains("as acme.ca_file"), "{log}");
    let _taken = std::net::TcpListener::bind((HOST, pebble.http_port)).expect("a free port");
    let (_, log) = start.try_ready().err().expect("it does not start");
    assert!(log.contains("cannot use acme.http_port"), "{log}");
}

#[test]
fn a_short_certificate_is_renewed_unasked_except_after_a_restore() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let pebble = Pebble::start(home.path(), 4);
    pebble.add_name(NAME);
    let start = |folder: &str| Start {
        environment: pebble.settings(NAME),
        cluster_listen: format!("{HOST}:{}", free_port(HOST)),
        ..Start::at(&home.path().join(folder))
    };
    let wait_for_renewal = |server: &Server, old: &str| {
        wait("the certificate is renewed", || {
            let served = request(address(server), None).ok();
            served.as_deref() != Some(old) && served == fingerprint(&status(server))
        });
    };
    let server = start("live").ready();
    wait("there is a certificate", || fingerprint(&status(&server)).is_some());
    wait_for_renewal(&server, &fingerprint(&status(&server)).expect("a certificate"));
    let backup = home.path().join("backup").display().to_string();
    server.back_up(&backup);
    server.stop();

    let restored = start("copy").restore(&backup).json();
    assert!(restored["paused"].to_string().contains("certificates"), "{restored}");
    let copy = start("copy").ready();
    let old = fingerprint(&status(&copy)).expect("a certificate");
    wait_for_problem(&copy, "certificate_missing", "scaidrived resume certificates");
    assert!(copy.try_command(&["certificate", "renew"]).errors.contains("has paused certificates"));
    assert_eq!(request(address(&copy), None).expect("a response"), old);
    copy.command(&["resume", "certificates"]);
    wait_for_renewal(&copy, &old);
}

#[test]
fn an_outage_wastes_no_certificate_and_a_revoked_one_is_replaced() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let mut pebble = Pebble::start(home.path(), 300);
    let (url, trusted) = (pebble.add_front(), pebble.ca_file.display().to_string());
    pebble.add_name(NAME);
    let start = Start { environment: pebble.settings(NAME), ..Start::at(&home.path().join("a")) };
    let server = start.ready();
    wait_for_problem(&server, "certificate_missing", "status 503");
    let ran = server.try_command(&["certificate", "renew"]);
    assert!(ran.errors.contains("cannot be reached"), "{ran:?}");
    server.command(&["certificate", "renew"]);

    wait("the revoked certificate is replaced", || status(&server)["finished_orders"] == 4);
    assert!(server.log().contains("the authority asks for a renewal"));
    server.command(&["certificate", "renew"]);
    let expected = "order download download download replace-0 download replace-1 order download";
    assert_eq!(curl(&["--cacert", &trusted, &url]), expected);
}
