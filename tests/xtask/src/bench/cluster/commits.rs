//! Small facts agreed on: folders made in ours, keys put in etcd.

use serde_json::{Value, json};

use crate::failure::Failure;

use super::super::http::Connection;
use super::super::row::{Figure, Row};
use super::etcd::Etcd;
use super::nodes::Cluster;
use super::{CONNECTIONS, Place, ROUNDS, load};

/// Shares that the folders are made in.
const SHARES: usize = 8;

/// A connection, and the folder that it makes folders in.
struct Maker {
    connection: Connection,
    share: Value,
    folder: Value,
}

pub(super) fn measure(place: &Place<'_>) -> Result<Vec<Row>, Failure> {
    let row =
        |ours, yardstick, against| Row { name: "commits", ours, yardstick, against, bound: 1.0 };
    let Some(etcd) = Etcd::start(place.scratch)? else {
        let against = "etcd: there is no `etcd` on the PATH";
        return Ok(vec![row(Figure::Unknown, Figure::Unknown, against)]);
    };
    let cluster = Cluster::form(place)?;
    let mut makers = makers(&cluster)?;
    let mut gateway = etcd.gateway(CONNECTIONS)?;
    let mut channels = etcd.channels(CONNECTIONS)?;
    let count = place.sizes.commits;
    let [mut ours, mut json, mut grpc] = [Figure::PerSecond(0.0); 3];
    for round in 0..ROUNDS {
        json = json.better(load::rate(&mut gateway, count, |one, number| {
            one.put_json(&key(round, number, "json"))
        })?);
        grpc = grpc.better(load::rate(&mut channels, count, |one, number| {
            one.put(&key(round, number, "grpc"))
        })?);
        ours = ours.better(load::rate(&mut makers, count, |maker, number| {
            maker.make(&format!("folder {round}-{number:06}")).map(drop)
        })?);
    }
    println!("etcd: {json} by JSON, {grpc} by gRPC; ours: {ours}");
    Ok(vec![row(ours, json.better(grpc), "puts of 256 bytes to three members of etcd")])
}

fn key(round: u64, number: u64, way: &str) -> String {
    format!("{way}/{round}/{number:06}")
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
    /// Makes a folder; its id.
    fn make(&mut self, name: &str) -> Result<Value, Failure> {
        let body = json!({ "share_id": self.share, "parent_id": self.folder, "name": name });
        Ok(self.connection.post("/api/v1/folders", &body)?["id"].take())
    }
}
