//! Raft commit rates: folder creations in ScaiDrive against puts in etcd.

use serde_json::{Value, json};

use crate::failure::Failure;

use super::super::http::Connection;
use super::super::row::{Figure, Row};
use super::etcd::Etcd;
use super::nodes::Cluster;
use super::{CONNECTIONS, NODES, Setup, load};

const SHARES: usize = 8;

/// A single connection makes this fraction of the commits at each member.
const SINGLE_DIVISOR: u64 = 30;

/// A connection, and the parent of the folders that it creates.
struct Maker {
    connection: Connection,
    share: Value,
    folder: Value,
}

pub(super) fn measure(setup: &Setup<'_>) -> Result<Vec<Row>, Failure> {
    let count = setup.sizes.commits;
    let etcd = if setup.has_peers { Etcd::start(setup.scratch)? } else { None };
    let (peer, against) = match etcd {
        Some(etcd) => {
            let mut channels = etcd.channels(CONNECTIONS)?;
            let peer = rates("etcd", &mut channels, count, |channel, key| channel.put(key))?;
            (peer, "puts of 256 bytes to three members of etcd, by gRPC")
        }
        None => ([Figure::Unknown; 2], "`etcd` is not on the PATH: apt install etcd-server"),
    };
    let nested = ours(setup, "nested", |maker, name| maker.make(name).map(drop))?;
    let plain = ours(setup, "plain", Maker::make_plain)?;
    Ok(vec![
        Row::versus("commits-single", nested[0], peer[0], against, 1.0),
        Row::versus("commits", nested[1], peer[1], against, 1.2),
        Row::versus("commits-plain-single", plain[0], peer[0], against, 1.0),
        Row::versus("commits-plain", plain[1], peer[1], against, 1.2),
    ])
}

/// Measures one form of request. Like etcd, each form starts with an empty cluster.
fn ours(
    setup: &Setup<'_>,
    form: &str,
    commit: fn(&mut Maker, &str) -> Result<(), Failure>,
) -> Result<[Figure; 2], Failure> {
    let cluster = Cluster::form_on(setup.binaries, &setup.scratch.join(form), "127.0.0.1")?;
    rates(form, &mut makers(&cluster)?, setup.sizes.commits, commit)
}

/// Returns the commits a second on one connection and on all. The single connection tries each
/// member and the best counts, so that the result does not depend on which one is the leader.
fn rates<C: Send>(
    label: &str,
    connections: &mut [C],
    count: u64,
    commit: impl Fn(&mut C, &str) -> Result<(), Failure> + Sync,
) -> Result<[Figure; 2], Failure> {
    let mut single = Figure::PerSecond(0.0);
    for (member, connection) in connections.chunks_mut(1).take(NODES).enumerate() {
        let rate = load::rate(connection, count.div_ceil(SINGLE_DIVISOR), |one, number| {
            commit(one, &format!("single-{member}-{number:06}"))
        })?;
        println!("{label}: {rate} on one connection to member {member}");
        single = single.better(rate);
    }
    let all = load::rate(connections, count, |one, number| commit(one, &format!("{number:06}")))?;
    Ok([single, all])
}

fn makers(cluster: &Cluster) -> Result<Vec<Maker>, Failure> {
    let mut connections = cluster.connect(CONNECTIONS)?;
    let owner = connections[0].get("/api/v1/users/me")?["id"].take();
    let make = |number| {
        let name = format!("Share {number}");
        let body = json!({ "name": name, "share_type": "project", "owner_id": owner });
        Ok(connections[0].post("/api/v1/shares", &body)?["id"].take())
    };
    let shares: Vec<Value> = (0..SHARES).map(make).collect::<Result<_, Failure>>()?;
    let make = |(number, connection): (usize, Connection)| {
        let share = shares[number % SHARES].clone();
        let mut maker = Maker { connection, share, folder: Value::Null };
        maker.folder = maker.make(&format!("of connection {number}"))?;
        Ok(maker)
    };
    connections.into_iter().enumerate().map(make).collect()
}

impl Maker {
    /// Creates a folder in the share's root. Like the client for etcd, this checks that the request
    /// succeeded and does not decode the response.
    fn make_plain(&mut self, name: &str) -> Result<(), Failure> {
        let body = format!(r#"{{"share_id":{},"name":"{name}"}}"#, self.share);
        self.connection.exchange("POST", "/api/v1/folders", &body).map(drop)
    }

    /// Creates a folder, and returns its id.
    fn make(&mut self, name: &str) -> Result<Value, Failure> {
        let body = json!({ "share_id": self.share, "parent_id": self.folder, "name": name });
        Ok(self.connection.post("/api/v1/folders", &body)?["id"].take())
    }
}
