//! Counts the sequential round trips of everyday operations, by timing them over a slow link:
//! between three nodes, and between a client and one node.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use crate::failure::Failure;

use super::super::client::{Client, Node};
use super::super::data;
use super::super::files::{self, text};
use super::super::http::Connection;
use super::super::proxy::{Link, Proxy};
use super::super::rounds::percentile;
use super::super::row::{Figure, Row};
use super::nodes::Cluster;
use super::{NODES, Setup};

/// The rate is so high that only the delay counts.
const LINK: Link = Link { round_trip: Duration::from_millis(80), bits_per_second: 1e10 };
const FILE_BYTES: u64 = 100_000;
const SAMPLES_VARIABLE: &str = "SCAIDRIVE_TEST_ROUND_TRIP_SAMPLES";
const SAMPLES: u64 = 9;
/// Lets the background work of one sample end, so that the next does not queue behind it.
const PAUSE: Duration = Duration::from_millis(250);
/// The most round trips between nodes.
const SAVE_MAX: f64 = 4.0;
const PUT_MAX: f64 = 6.0;

pub(super) fn measure(setup: &Setup<'_>) -> Result<Vec<Row>, Failure> {
    let samples = data::number_from_env(SAMPLES_VARIABLE, SAMPLES)?;
    let mut rows = Vec::new();
    let mut measure_route = |name, url: &str, token: &str| {
        let home = setup.scratch.join(name);
        let client = Client::new(setup.binaries, home.join("client"), url, token);
        let route = Route { name, client, home: &home, samples };
        let measured = route.measure(&mut Connection::open(url, token)?);
        rows.extend(measured.unwrap_or_else(|failure| vec![Row::failed(name, &failure)]));
        Ok::<_, Failure>(())
    };
    let cluster = Cluster::form_apart(setup, LINK)?;
    cluster.wait_until_scanned()?;
    for (name, after_leader) in [("leader", 0), ("follower", 1)] {
        let leader = cluster.leader()?;
        measure_route(name, &cluster.nodes[(leader + after_leader) % NODES].url, &cluster.token)?;
        if cluster.leader()? != leader {
            let (from, got) = ("the cluster".to_owned(), "an election".to_owned());
            return Err(Failure::Output { from, wanted: "one leader throughout", got });
        }
    }
    drop(cluster);
    let node = Node::start(setup.binaries, setup.scratch)?;
    let proxy = Proxy::start(node.port()?, LINK)?;
    measure_route("client", &format!("http://127.0.0.1:{}", proxy.port), &node.token)?;
    Ok(rows)
}

/// One way to reach the data.
struct Route<'a> {
    name: &'static str,
    client: Client,
    home: &'a Path,
    samples: u64,
}

impl Route<'_> {
    fn measure(&self, connection: &mut Connection) -> Result<Vec<Row>, Failure> {
        let share = text(&self.client.ask(&["share", "create", self.name])?, "/id")?;
        let mut rows = self.measure_api(connection, &share)?;
        rows.extend(self.measure_copies()?);
        rows.extend(self.measure_sync()?);
        Ok(rows)
    }

    /// Returns content that no node has yet.
    fn content(&self, operation: &str, sample: u64) -> Vec<u8> {
        let names = self.name.bytes().chain(operation.bytes());
        let seed = names.fold(sample, |seed, byte| seed.wrapping_mul(257) ^ u64::from(byte));
        data::bytes(FILE_BYTES, seed)
    }

    fn write(&self, path: &Path, operation: &str, sample: u64) -> Result<(), Failure> {
        fs::write(path, self.content(operation, sample)).map_err(Failure::file(path))
    }

    fn measure_api(&self, connection: &mut Connection, share: &str) -> Result<Vec<Row>, Failure> {
        files::create(connection, share, &[("saved.bin".to_owned(), "first".to_owned())])?;
        let children = format!("/api/v1/folders/root/children?share_id={share}");
        let file = text(&connection.get(&children)?, "/items/0/id")?;
        let listing = self.row("listing", f64::NAN, |_| time(|| connection.get(&children)))?;
        let path = format!("/api/v1/files/{file}/content");
        let save = self.row("save", SAVE_MAX, |sample| {
            let content = self.content("save", sample);
            time(|| connection.send("PUT", &path, "", &mut content.as_slice(), FILE_BYTES))
        })?;
        check(&connection.exchange("GET", &path, "")?.body, &self.content("save", self.samples))?;
        Ok(vec![listing, save])
    }

    fn measure_copies(&self) -> Result<Vec<Row>, Failure> {
        let file = self.home.join("file.bin");
        let remote = |sample| format!("{}:/put-{sample}.bin", self.name);
        let put = |operation| {
            self.row(operation, PUT_MAX, |sample| {
                self.write(&file, operation, sample)?;
                time(|| self.client.ask(&["put", &file.to_string_lossy(), &remote(sample)]))
            })
        };
        let (new, changed) = (put("put")?, put("put-changed")?);
        let get = self.row("get", f64::NAN, |sample| {
            let copy = self.home.join(format!("get-{sample}.bin"));
            let took =
                time(|| self.client.ask(&["get", &remote(sample), &copy.to_string_lossy()]))?;
            let got = fs::read(&copy).map_err(Failure::file(&copy))?;
            check(&got, &self.content("put-changed", sample)).map(|()| took)
        })?;
        Ok(vec![new, changed, get])
    }

    fn measure_sync(&self) -> Result<Vec<Row>, Failure> {
        let [folder, mirror] = ["synced", "mirror"].map(|name| self.home.join(name));
        let remote = format!("{}:/", self.name);
        self.client.sync(&folder, &remote)?;
        let changed = self.row("sync-changed", f64::NAN, |sample| {
            self.write(&folder.join("saved.bin"), "sync", sample)?;
            self.client.sync(&folder, &remote)
        })?;
        let idle = self.row("sync-idle", f64::NAN, |_| self.client.sync(&folder, &remote))?;
        self.client.sync(&mirror, &remote)?;
        data::compare_folders(&folder, &mirror)?;
        Ok(vec![changed, idle])
    }

    /// Returns the median of the samples. Sample 0 opens connections, and does not count.
    fn row(
        &self,
        operation: &str,
        between_nodes_max: f64,
        mut sample: impl FnMut(u64) -> Result<Figure, Failure>,
    ) -> Result<Row, Failure> {
        sample(0)?;
        let mut times = Vec::new();
        for number in 1..=self.samples {
            std::thread::sleep(PAUSE);
            times.push(sample(number)?);
        }
        let (name, trip) = (format!("{}-{operation}", self.name), LINK.round_trip.as_secs_f64());
        let trips: Vec<_> = times.iter().map(|it| format!("{:.1}", it.number() / trip)).collect();
        println!("{name}, in round trips: {}", trips.join(" "));
        let (against, bound) = match self.name {
            "client" => ("a round trip to the node", f64::NAN),
            _ => ("a round trip between nodes", between_nodes_max),
        };
        Ok(Row::at_most(name.leak(), percentile(times, 50), Figure::Seconds(trip), against, bound))
    }
}

fn time<T>(work: impl FnOnce() -> Result<T, Failure>) -> Result<Figure, Failure> {
    let start = Instant::now();
    work().map(|_| Figure::Seconds(start.elapsed().as_secs_f64()))
}

fn check(got: &[u8], saved: &[u8]) -> Result<(), Failure> {
    if got == saved {
        return Ok(());
    }
    let (from, got) = ("a download".to_owned(), format!("{} other bytes", got.len()));
    Err(Failure::Output { from, wanted: "the saved content", got })
}
