//! The real local model. The first run downloads it into the target folder.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_search_types::{DEFAULT_MODEL, Document};

use super::fake::serve;
use crate::local::{LocalModels, hub_url};
use crate::{EmbedSettings, Embedder, Embedders, ProviderConfig, ProviderKind, Purpose};

fn cache_dir() -> PathBuf {
    std::env::current_exe().unwrap().ancestors().nth(3).unwrap().join("models")
}

fn in_folder(folder: &Path) -> Embedder {
    let settings = EmbedSettings { model_dir: Some(folder.to_owned()), ..EmbedSettings::default() };
    Embedders::new(settings).open(ProviderConfig::new(ProviderKind::Local)).unwrap()
}

#[tokio::test]
async fn the_model_finds_meaning_and_queries_do_not_wait_for_documents() {
    let settings = EmbedSettings { cache_dir: cache_dir(), threads: Some(1), ..Default::default() };
    let models = Arc::new(LocalModels::new(&settings, hub_url()));
    let priority = || Ok(rustix::process::getpriority_process(None).unwrap());
    assert_eq!(models.background.run(priority).await, Ok(19));
    let _busy = models.background.permits.acquire().await.unwrap();
    let query = models.embed(DEFAULT_MODEL, Purpose::Query, vec!["word ".repeat(300)]).await;
    assert_eq!(query.unwrap().tokens, 256);

    let embedder = in_folder(&cache_dir());
    let texts = [
        "How do I reset my password?",
        "Steps to recover account credentials",
        "The quarterly revenue grew by 12 percent",
    ];
    let vectors = embedder.embed(Purpose::Document, &texts).await.unwrap().vectors;
    // The similarities that ONNX Runtime computes with the same files.
    for (other, expected) in [(0, 1.0), (1, 0.602), (2, -0.01)] {
        let cosine: f32 = vectors[0].iter().zip(&vectors[other]).map(|(a, b)| a * b).sum();
        assert!((cosine - expected).abs() < 0.03, "{cosine}");
    }

    let text = "Überprüfung of antidisestablishmentarianism in 日本. ".repeat(25);
    let passages = embedder.split(&Document { text: text.clone(), ..Default::default() }).await;
    let passages = passages.unwrap();
    assert!(passages.len() > 1 && passages.last().unwrap().end == text.trim_end().len());
    let first = embedder.embed(Purpose::Query, &[&text[..passages[0].end]]).await.unwrap();
    assert_eq!(first.tokens, u64::from(passages[0].tokens) + 2);
}

#[tokio::test]
async fn a_missing_or_altered_model_is_reported() {
    let home = tempfile::tempdir().unwrap();
    let missing = in_folder(home.path()).test().await.unwrap_err().to_string();
    assert!(missing.contains("search.model_dir has no onnx/model_quantized.onnx"), "{missing}");
    std::fs::write(home.path().join("model_quantized.onnx"), "altered").unwrap();
    let altered = in_folder(home.path()).test().await.unwrap_err().to_string();
    assert!(altered.contains("SHA-256"), "{altered}");

    let hub = serve(axum::Router::new().fallback(async || "altered")).await;
    let settings = EmbedSettings { cache_dir: home.path().join("cache"), ..Default::default() };
    let error =
        Arc::new(LocalModels::new(&settings, hub)).model(DEFAULT_MODEL).await.err().unwrap();
    assert!(error.to_string().contains("SHA-256 does not match"), "{error}");
    assert!(!settings.cache_dir.exists());
}
