//! Compares the rate of the English model with that of ONNX Runtime in Python, on one thread each.
//!
//! `embedding_rate PYTHON [PASSAGES]`, where `PYTHON` has the packages `onnxruntime`, `numpy` and
//! `tokenizers<1`. Both sides tokenise, run and pool the same passages, in alternating rounds.
//! Use an idle machine, because embedding runs at the lowest priority.

use std::error::Error;
use std::io::Write;
use std::time::Instant;

use api_search_embed::{EmbedSettings, Embedders, ProviderConfig, ProviderKind, Purpose};
use api_search_types::{Document, ENGLISH_MODEL};

const RATIO_MIN: f64 = 0.6;
const ROUNDS: usize = 3;
const BASELINE: &str = include_str!("embedding_rate.py");
const PROSE: &str = include_str!("../../../../../../ARCHITECTURE.md");

#[tokio::main]
#[expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "measures real time")]
async fn main() -> Result<(), Box<dyn Error>> {
    let python = std::env::args().nth(1).ok_or("usage: embedding_rate PYTHON [PASSAGES]")?;
    let count: usize = std::env::args().nth(2).map_or(Ok(100), |count| count.parse())?;
    let program = std::env::current_exe()?;
    let cache_dir = program.ancestors().nth(3).ok_or("no target folder")?.join("models");
    let config =
        ProviderConfig { model: ENGLISH_MODEL.into(), ..ProviderConfig::new(ProviderKind::Local) };
    let model_dir = cache_dir.join(&config.model);
    let settings = EmbedSettings { cache_dir, threads: Some(1), ..EmbedSettings::default() };
    let embedder = Embedders::new(settings).open(config)?;
    let passages = embedder.split(&Document { text: PROSE.into(), ..Document::default() }).await?;
    let texts = passages.iter().map(|passage| &PROSE[passage.start..passage.end]);
    let texts: Vec<&str> = texts.cycle().take(count).collect();
    let input = tempfile::NamedTempFile::new()?;
    serde_json::to_writer(&input, &texts)?;
    embedder.test().await?;

    let (mut ours, mut theirs, mut cosine) = (f64::MAX, f64::MAX, 1.0_f32);
    for _ in 0..ROUNDS {
        let started = Instant::now();
        let vectors = embedder.embed(Purpose::Document, &texts).await?.vectors;
        ours = ours.min(started.elapsed().as_secs_f64());
        let mut command = std::process::Command::new(&python);
        let output = command.args(["-c", BASELINE]).arg(&model_dir).arg(input.path()).output()?;
        if !output.status.success() {
            return Err(String::from_utf8_lossy(&output.stderr).into());
        }
        let (seconds, expected): (f64, Vec<Vec<f32>>) = serde_json::from_slice(&output.stdout)?;
        theirs = theirs.min(seconds);
        for (left, right) in vectors.iter().zip(&expected) {
            cosine = cosine.min(left.iter().zip(right).map(|(a, b)| a * b).sum());
        }
    }
    let (ratio, rate) = (theirs / ours, |seconds: f64| count as f64 / seconds);
    writeln!(
        std::io::stdout(),
        "{count} passages, best of {ROUNDS}: {:.1}/s, onnxruntime {:.1}/s, ratio {ratio:.2}, \
         least cosine {cosine:.4}",
        rate(ours),
        rate(theirs),
    )?;
    if ratio < RATIO_MIN { Err(format!("the ratio is below {RATIO_MIN}").into()) } else { Ok(()) }
}
