//! Files into a cluster that keeps them on several nodes: ours, and Garage.

use std::fs::{self, File};
use std::path::Path;
use std::process::Command;
use std::time::Instant;

use crate::failure::Failure;
use crate::project::run;

use super::super::data;
use super::super::http::Connection;
use super::super::row::{Figure, Row};
use super::garage::Garage;
use super::nodes::Cluster;
use super::{CONNECTIONS, Place, ROUNDS, load};

/// Stands between the parts of a form, and in none of them.
const BOUNDARY: &str = "a-boundary-that-is-in-no-content";

/// The large file's time, and the rate of small ones.
#[derive(Clone, Copy)]
struct Speed {
    large: Figure,
    small: Figure,
}

impl Speed {
    const UNKNOWN: Self = Self { large: Figure::Unknown, small: Figure::Unknown };

    fn better(self, other: Self) -> Self {
        Self { large: self.large.better(other.large), small: self.small.better(other.small) }
    }
}

/// What two new clusters did, one after the other.
struct Round {
    ours: Speed,
    garage: Option<Speed>,
    /// What the large file took on our drives.
    on_disk: u64,
}

pub(super) fn measure(place: &Place<'_>) -> Result<Vec<Row>, Failure> {
    let file = place.scratch.join("upload.bin");
    data::file(&file, place.sizes.large, 61)?;
    let rounds: Vec<Round> = (0..ROUNDS).map(|_| round(place, &file)).collect::<Result<_, _>>()?;
    let ours = rounds.iter().map(|round| round.ours).reduce(Speed::better);
    let ours = ours.unwrap_or(Speed::UNKNOWN);
    let on_disk = rounds.iter().map(|round| round.on_disk).max();
    let garage = rounds.iter().filter_map(|round| round.garage).reduce(Speed::better);
    let against = match garage {
        Some(_) => "Garage, three nodes that keep three copies",
        None => "Garage: there is no `garage` on the PATH, and --garage names none",
    };
    let Speed { large, small } = garage.unwrap_or(Speed::UNKNOWN);
    Ok(vec![
        Row {
            name: "cluster-upload",
            ours: ours.large,
            yardstick: large,
            against,
            // Three times the throughput.
            bound: 0.333,
        },
        Row {
            name: "cluster-upload-small",
            ours: ours.small,
            yardstick: small,
            against,
            bound: 2.0,
        },
        Row {
            name: "cluster-disk",
            ours: on_disk.map_or(Figure::Unknown, Figure::Bytes),
            yardstick: Figure::Bytes(place.sizes.large),
            against: "bytes of the large file",
            bound: 1.6,
        },
    ])
}

fn round(place: &Place<'_>, file: &Path) -> Result<Round, Failure> {
    let (ours, on_disk) = apart(place, |place| ours(place, file))?;
    let garage = apart(place, |place| garages(place, file))?;
    let Speed { large, small } = garage.unwrap_or(Speed::UNKNOWN);
    println!("Garage: {large}, {small}; ours: {}, {}", ours.large, ours.small);
    Ok(Round { ours, garage, on_disk })
}

/// Measures in a folder that is gone afterwards, on a drive that is done with what came before.
fn apart<T>(
    place: &Place<'_>,
    measure: impl FnOnce(&Place<'_>) -> Result<T, Failure>,
) -> Result<T, Failure> {
    let scratch = place.scratch.join("round");
    fs::create_dir(&scratch).map_err(Failure::file(&scratch))?;
    run(Command::new("sync").arg("--file-system").arg(&scratch))?;
    let measured = measure(&Place { scratch: &scratch, garage: place.garage.clone(), ..*place })?;
    fs::remove_dir_all(&scratch).map_err(Failure::file(&scratch))?;
    Ok(measured)
}

/// How fast ours is, and the bytes that the large file takes on its drives.
fn ours(place: &Place<'_>, file: &Path) -> Result<(Speed, u64), Failure> {
    let cluster = Cluster::form(place)?;
    let client = cluster.client();
    let share = client.share()?;
    let before = cluster.bytes_on_disk()?;
    let path = file.to_str().expect("cargo answered the target folder as JSON text");
    data::warm(file)?;
    let large = client.transfer(&["put", path, &format!("{share}:/upload.bin")])?.took;
    let on_disk = cluster.bytes_on_disk()? - before;
    let mut connections = cluster.connect(CONNECTIONS)?;
    let small = load::rate(&mut connections, place.sizes.small_files, |one, number| {
        upload(one, &share, number, &data::bytes(place.sizes.small, number))
    })?;
    Ok((Speed { large, small }, on_disk))
}

/// A file in one request.
fn upload(one: &mut Connection, share: &str, number: u64, content: &[u8]) -> Result<(), Failure> {
    let part = format!("--{BOUNDARY}\r\ncontent-disposition: form-data; name=");
    let head = format!(
        "{part}\"share_id\"\r\n\r\n{share}\r\n{part}\"file\"; filename=\"{number:06}\"\r\n\r\n"
    );
    let body = [head.as_bytes(), content, format!("\r\n--{BOUNDARY}--\r\n").as_bytes()].concat();
    let kind = format!("Content-Type: multipart/form-data; boundary={BOUNDARY}\r\n");
    one.send("POST", "/api/v1/files", &kind, &mut &body[..], body.len() as u64).map(drop)
}

/// How fast Garage is; nothing where there is none.
fn garages(place: &Place<'_>, file: &Path) -> Result<Option<Speed>, Failure> {
    let Some(garage) = Garage::start(place)? else { return Ok(None) };
    let mut content = File::open(file).map_err(Failure::file(file))?;
    let mut connections = garage.connect(CONNECTIONS)?;
    data::warm(file)?;
    let start = Instant::now();
    garage.put(&mut connections[0], "large", &mut content, place.sizes.large)?;
    let large = Figure::Seconds(start.elapsed().as_secs_f64());
    let small = load::rate(&mut connections, place.sizes.small_files, |one, number| {
        let content = data::bytes(place.sizes.small, number);
        garage.put(one, &format!("{number:06}"), &mut &content[..], content.len() as u64)
    })?;
    Ok(Some(Speed { large, small }))
}
