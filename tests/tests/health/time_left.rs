//! The time until redundancy is restored, while a cluster grows and while a node is replaced.

use std::fs;
use std::process::Command;

use serde_json::Value;
use tests::{Api, Client, Ran, Server, Start, TIMEOUT, binary, wait};
use tokio::runtime::Runtime;

use crate::cluster::{node, succeeded};

const ADMIN: &str = "root@example.org";
const SENTENCE: &str = "Time until redundancy is restored: about ";
const METRIC: &str = "\nscaidrive_redundancy_time_left_seconds ";

/// Returns whether the text, the JSON, the API and the metrics of this node have an estimate.
fn estimates(runtime: &Runtime, server: &Server) -> [bool; 4] {
    let api = Api::new(&server.url, &server.token(ADMIN), TIMEOUT);
    let sent = runtime.block_on(api.send("GET", "/cluster/health", "", None));
    let (_, health) = sent.expect("a response");
    let address = server.ready["metrics_listen"].as_str().expect("an address");
    let read = async { reqwest::get(format!("http://{address}/metrics")).await?.text().await };
    let scrape = runtime.block_on(read).expect("the metrics");
    assert!(scrape.contains("\nscaidrive_redundancy_stalled 0\n"), "{scrape}");
    [
        server.command(&["status"]).contains(SENTENCE),
        server.status()["time_left"]["seconds"].is_u64(),
        health["time_left"]["seconds"].is_u64(),
        scrape.contains(METRIC),
    ]
}

/// Returns the status, after checking that it has only these kinds of problem and no doubt about
/// the files.
fn checked_status(server: &Server, kinds: &[&str]) -> Value {
    let status = server.status();
    let health = &status["health"];
    eprintln!("{} {} {}", status["node"], status["time_left"], health["summary"]);
    for problem in health["problems"].as_array().expect("a list") {
        assert!(kinds.iter().any(|kind| problem["kind"] == *kind), "{health}");
    }
    let summary = health["summary"].as_str().expect("a summary");
    assert!(!summary.contains("Some files"), "{health}");
    status
}

/// Follows throttled work until all nodes agree on its time, and then lets it finish.
fn follow_work(runtime: &Runtime, servers: &[Server], kinds: &[&str]) {
    wait("every node reaches the new ones", || {
        servers.iter().all(|server| !server.command(&["status"]).contains("is starting"))
    });
    wait("all nodes give about the same time", || {
        let seconds = |server| checked_status(server, kinds)["time_left"]["seconds"].as_u64();
        let times: Option<Vec<u64>> = servers.iter().map(seconds).collect();
        times.is_some_and(|times| times.iter().all(|a| times.iter().all(|b| *a <= 2 * b)))
    });
    wait("every interface has the time", || estimates(runtime, &servers[1]) == [true; 4]);
    servers[0].command(&["repair-rate", "1GiB"]);
    for server in servers {
        wait("the time is gone", || {
            let status = checked_status(server, kinds);
            status["time_left"].is_null() && status["health"]["tolerated_node_failures"] == 1
        });
    }
    assert_eq!(estimates(runtime, &servers[1]), [false; 4]);
}

fn add(start: &Start, first: &Server) -> Server {
    let token = first.command(&["join-token"]);
    let via = first.ready["cluster_listen"].as_str().expect("an address");
    succeeded(&start.form(&["join", "--via", via, "--token", token.trim()]));
    start.ready()
}

#[test]
fn the_time_left_is_shown_during_growth_and_replacement() {
    let (home, runtime) = (tempfile::tempdir().unwrap(), Runtime::new().unwrap());
    let starts = [1, 2, 3, 4].map(|number| node(home.path(), number).without_search());
    succeeded(&starts[0].form(&["init"]));
    let mut servers = vec![starts[0].ready()];
    servers[0].command(&["user", "add", ADMIN, "--role", "super_admin"]);
    let ann = Client::new(&servers[0], "ann@example.com");
    ann.json(&["share", "create", "Team"]);
    fs::create_dir(ann.path("tree")).unwrap();
    for (number, content) in crate::random_bytes(64 << 20).chunks(64 << 10).enumerate() {
        fs::write(ann.path(&format!("tree/{number}.bin")), content).unwrap();
    }
    ann.json(&["put", "-r", "tree", "Team:/tree"]);
    assert_eq!(estimates(&runtime, &servers[0]), [false; 4]);

    servers[0].command(&["repair-rate", "1MiB"]);
    for start in &starts[1..3] {
        servers.push(add(start, &servers[0]));
    }
    follow_work(&runtime, &servers, &["redundancy_reduced"]);

    servers[0].command(&["status", "--wait", "--timeout", "2m"]);
    servers[0].command(&["repair-rate", "1MiB"]);
    servers.remove(2).kill();
    servers.push(add(&starts[3], &servers[0]));
    let mut drain = Command::new(binary("scaidrived"));
    drain.args(["drain", "3", "--data-dir"]).arg(servers[0].data_dir());
    let drained = std::thread::spawn(move || Ran::of(&mut drain));
    follow_work(&runtime, &servers, &["redundancy_reduced", "node_down"]);
    let drained = drained.join().unwrap();
    assert_eq!(drained.code, Some(0), "{}", drained.errors);
    assert!(!drained.errors.contains("fewer failures"), "{}", drained.errors);
}
