//! Work on the content of files: thumbnails of photos, and indexing of text.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::bench::http::curl;
use crate::bench::{data, files};
use crate::failure::Failure;
use crate::project::output;

use super::cost::{self, Cost};
use super::inputs::Input;
use super::{FILES, Site, Trial, verify};

const PHOTOS_VARIABLE: &str = "SCAIDRIVE_TEST_PHOTOS";
const PHOTOS: u64 = 300;
/// The longest sides in the order of the web app, which shows a list before a grid.
const SIDES: [u32; 2] = [128, 256];
const THUMBNAILS_MAX: f64 = 1.2;
const TEXT_MAX: f64 = 2.0;
/// A word that only the last text file has.
const MARKER: &str = "quokkalantern";

pub(super) fn thumbnails(trial: &mut Trial<'_>) -> Result<(), Failure> {
    let Some(source) = std::env::var_os(PHOTOS_VARIABLE) else {
        let hint = "Set SCAIDRIVE_TEST_PHOTOS to a folder of JPEG photos";
        trial.record("", Cost::UNKNOWN, Cost::UNKNOWN, hint).bound = THUMBNAILS_MAX;
        return Ok(());
    };
    let (folder, count) = (trial.path("photos"), trial.amount(PHOTOS));
    let names = copy_photos(Path::new(&source), &folder, count, count / trial.factor)?;
    let mut vips = Command::new("vipsthumbnail");
    vips.args(["--size", "256", "-o"]).arg(trial.path("vips-%s.jpg[Q=85]"));
    let (_, baseline) = cost::of_program(vips.args(&names).current_dir(&folder))?;

    let site = Site::start(&trial.setup)?;
    site.put(&folder)?;
    files::wait_until_indexed(site.node.url(), &site.node.token, count)?;
    let ids = names.iter().map(|name| site.id(&format!("/photos/{name}")));
    let ids = ids.collect::<Result<Vec<_>, _>>()?;
    let saved = |id: &String, side: u32| trial.path(&format!("{id}-{side}"));
    let ((), ours) = site.measure(|| {
        SIDES.into_iter().try_for_each(|side| {
            let mut curl = curl(&site.node.token);
            curl.args(["--fail-early", "--parallel", "--parallel-max", "4"]);
            for id in &ids {
                let url = format!("{}/api/v1/files/{id}/thumbnail?size={side}", site.node.url());
                curl.arg("--output").arg(saved(id, side)).arg(url);
            }
            output(&mut curl).map(drop)
        })
    })?;
    for side in SIDES {
        let images: Vec<_> = ids.iter().map(|id| saved(id, side)).collect();
        let right = longest_sides(&images)?.into_iter().filter(|it| *it == side);
        verify("thumbnails of the requested size", right.count(), ids.len())?;
    }
    trial.record("", ours, baseline, "vipsthumbnail for one size").bound = THUMBNAILS_MAX;
    Ok(())
}

/// Writes `count` copies of the first `kinds` photos, and returns their names. Each copy ends in
/// its own number, because the server renders equal content only once.
fn copy_photos(source: &Path, to: &Path, count: u64, kinds: u64) -> Result<Vec<String>, Failure> {
    let mut photos = Vec::new();
    data::visit_files(source, &mut |path| {
        let extension = path.extension().unwrap_or_default().to_ascii_lowercase();
        photos.extend((extension == "jpg" || extension == "jpeg").then(|| path.to_owned()));
        Ok(())
    })?;
    if photos.is_empty() {
        return Err(Failure::file(source)(io::Error::other("has no JPEG photos")));
    }
    fs::create_dir_all(to).map_err(Failure::file(to))?;
    let copy = |number: u64| {
        let (photo, name) =
            (&photos[(number % kinds) as usize % photos.len()], format!("{number}.jpg"));
        let mut content = fs::read(photo).map_err(Failure::file(photo))?;
        content.extend(number.to_le_bytes());
        fs::write(to.join(&name), content).map_err(Failure::file(to)).map(|()| name)
    };
    (0..count).map(copy).collect()
}

fn longest_sides(images: &[PathBuf]) -> Result<Vec<u32>, Failure> {
    let [widths, heights] = ["width", "height"]
        .map(|field| output(Command::new("vipsheader").args(["--field", field]).args(images)));
    let (widths, heights) = (widths?, heights?);
    let number = |line: &str| line.parse::<u32>().unwrap_or_default();
    Ok(widths.lines().zip(heights.lines()).map(|(a, b)| number(a).max(number(b))).collect())
}

pub(super) fn text(trial: &mut Trial<'_>) -> Result<(), Failure> {
    let count = trial.files(FILES);
    let tree = trial.inputs.folder(Input::Text(count))?;
    let script = "CREATE VIRTUAL TABLE texts USING fts5(name, body, tokenize = 'porter unicode61');
                  INSERT INTO texts SELECT name, data FROM fsdir('.') WHERE mode & 0x8000;
                  SELECT changes()";
    let mut sqlite = Command::new("sqlite3");
    sqlite.arg(trial.path("texts.db")).arg(script).current_dir(&tree);
    let (inserted, baseline) = cost::of_program(&mut sqlite)?;
    verify("rows in FTS5", inserted.trim(), &count.to_string())?;

    let site = Site::start(&trial.setup)?;
    let (found, ours) = site.measure(|| {
        site.put(&tree)?;
        let last = [("last.txt".to_owned(), MARKER.to_owned())];
        files::create(&mut site.connect()?, &site.share, &last)?;
        files::wait_until_indexed(site.node.url(), &site.node.token, count)?;
        site.connect()?.get(&format!("/api/v1/search?q={MARKER}"))
    })?;
    verify("the search", files::text(&found, "/results/0/path")?.as_str(), "/last.txt")?;
    drop(site);
    trial.record("-found", ours, baseline, "SQLite's FTS5").bound = TEXT_MAX;

    let upload = data::in_empty_folder(&trial.path("plain"), |scratch| {
        let site = Site::without_search(&super::Setup { scratch, ..trial.setup })?;
        site.measure(|| site.put(&tree)).map(|((), cost)| cost)
    })?;
    let indexing = Cost { server: ours.server - upload.server, client: 0.0 };
    trial.record("-indexing", indexing, baseline, "SQLite's FTS5");
    Ok(())
}
