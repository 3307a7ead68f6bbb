//! Shards on their way to another node, against the library that carries them.

use serde_json::Value;

use crate::failure::Failure;
use crate::project::{cargo, describe, output};

use super::super::row::{Figure, Row};
use super::Place;

/// The transport belongs to `node-os`, and so does what measures it: an example there.
pub(super) fn measure(place: &Place<'_>) -> Result<Vec<Row>, Failure> {
    let messages = place.sizes.messages.to_string();
    // Built together with the binaries: of one package alone, everything that it is made
    // of would be built once more.
    let mut example =
        cargo(&["run", "--profile", place.profile, "--locked", "--quiet", "--example", "transfer"]);
    example.arg(&messages).current_dir(&place.project.root);
    let said = output(&mut example)?;
    let rates: Value = serde_json::from_str(&said).unwrap_or_default();
    let row = |name, key: &'static str| {
        let rate = |end: &str| {
            rates[key][end].as_f64().map(Figure::PerSecond).ok_or_else(|| Failure::Answer {
                from: describe(&example),
                wanted: "rates of messages",
                got: said.clone(),
            })
        };
        let against = "messages of 1 MiB by bare quinn with the same settings";
        Ok(Row { name, ours: rate("ours")?, baseline: rate("quinn")?, against, bound: 0.8 })
    };
    Ok(vec![row("quic-write", "write")?, row("quic-read", "read")?])
}
