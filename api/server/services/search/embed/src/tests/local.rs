//! The real local models. The first run downloads them into the target folder.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_search_types::{DEFAULT_MODEL, Document, ENGLISH_MODEL, EmbedderFactory};
use axum::response::Redirect;
use axum::routing::get;

use super::fake::serve;
use crate::local::{LocalModels, hub_url};
use crate::{EmbedSettings, Embedder, Embedders, ProviderConfig, ProviderKind, Purpose};

fn cache_dir() -> PathBuf {
    std::env::current_exe().unwrap().ancestors().nth(3).unwrap().join("models")
}

fn with_folder(folder: &Path) -> Embedders {
    Embedders::new(EmbedSettings { model_dir: Some(folder.to_owned()), ..Default::default() })
}

fn in_folder(folder: &Path, model: &str) -> Embedder {
    let config = ProviderConfig { model: model.into(), ..ProviderConfig::new(ProviderKind::Local) };
    with_folder(folder).open(config).unwrap()
}

fn cosine(left: &[f32], right: &[f32]) -> f32 {
    left.iter().zip(right).map(|(a, b)| a * b).sum()
}

/// Bypasses the timeout of queries, which a long text can exceed on a busy machine.
async fn count_tokens(models: &Arc<LocalModels>, model: &str, text: &str) -> u64 {
    models.embed(model, Purpose::Query, vec![text.to_owned()]).await.unwrap().tokens
}

#[tokio::test]
async fn the_model_finds_meaning_and_queries_do_not_wait_for_documents() {
    let settings = EmbedSettings { cache_dir: cache_dir(), threads: Some(1), ..Default::default() };
    let models = Arc::new(LocalModels::new(&settings, hub_url()));
    let priority = || Ok(rustix::process::getpriority_process(None).unwrap());
    assert_eq!(models.background.run(priority).await, Ok(19));
    let _busy = models.background.permits.acquire().await.unwrap();
    assert_eq!(count_tokens(&models, ENGLISH_MODEL, &"word ".repeat(300)).await, 256);

    let embedder = in_folder(&cache_dir(), ENGLISH_MODEL);
    let texts = [
        "How do I reset my password?",
        "Steps to recover account credentials",
        "The quarterly revenue grew by 12 percent",
    ];
    let vectors = embedder.embed(Purpose::Document, &texts).await.unwrap().vectors;
    // The similarities that ONNX Runtime computes with the same files.
    for (other, expected) in [(0, 1.0), (1, 0.602), (2, -0.01)] {
        let cosine = cosine(&vectors[0], &vectors[other]);
        assert!((cosine - expected).abs() < 0.03, "{cosine}");
    }
    // The similarities to the mean that Transformers computes without quantisation.
    for (pooling, expected) in [("cls", 0.360), ("last", 0.852)] {
        let other = in_folder(&cache_dir(), &format!("{ENGLISH_MODEL}@{pooling}"));
        other.test().await.unwrap();
        let pooled = other.embed(Purpose::Query, &texts[..1]).await.unwrap().vectors;
        let cosine = cosine(&vectors[0], &pooled[0]);
        assert!((cosine - expected).abs() < 0.1, "{pooling}: {cosine}");
        assert_ne!(other.space(), embedder.space());
    }
    // Stored vectors of earlier releases are found under this name.
    assert_eq!(embedder.space(), "1e7d2ce8233c9592cfb0afd30c5a4311");
    check_passages(&embedder, &models, ENGLISH_MODEL).await;
}

#[tokio::test]
async fn the_default_model_matches_its_reference_across_languages() {
    let embedders = Embedders::new(EmbedSettings { cache_dir: cache_dir(), ..Default::default() });
    let embedder = embedders.open(ProviderConfig::new(ProviderKind::Local)).unwrap();
    embedder.test().await.unwrap();
    let embed = async |text: &str| embedder.embed(Purpose::Query, &[text]).await.unwrap();
    let query = embed("How do I reset my password?").await.vectors.remove(0);
    // The token counts and similarities of Transformers, with 32-bit floats.
    for (text, tokens, expected) in [
        ("Wie setze ich mein Passwort zurück?", 10, 0.954),
        ("如何重置我的密码？", 9, 0.833),
        ("Étapes pour récupérer un compte", 9, 0.711),
        ("Der Umsatz stieg im Quartal um １２ %.", 12, 0.426),
        ("Ｏﬃce\n\n  Отчёт 🦀𓀀𓀁", 7, 0.539),
    ] {
        let found = embed(text).await;
        let cosine = cosine(&query, &found.vectors[0]);
        assert_eq!(found.tokens, tokens, "{text}");
        assert!((cosine - expected).abs() < 0.02, "{text}: {cosine}");
    }
    assert_eq!(count_tokens(&embedders.models, DEFAULT_MODEL, &"word ".repeat(300)).await, 256);
    assert_eq!(embed("\u{1}").await.tokens, 2);
    check_passages(&embedder, &embedders.models, DEFAULT_MODEL).await;
}

#[test]
fn the_default_is_a_model_that_the_folder_has() {
    let home = tempfile::tempdir().unwrap();
    std::fs::create_dir(home.path().join(DEFAULT_MODEL)).unwrap();
    for (added, expected) in [
        ("unrelated", DEFAULT_MODEL),
        ("model_quantized.onnx", ENGLISH_MODEL),
        (&format!("{DEFAULT_MODEL}/model.safetensors"), DEFAULT_MODEL),
    ] {
        std::fs::write(home.path().join(added), "").unwrap();
        assert_eq!(with_folder(home.path()).default_local_model(), expected);
    }
}

async fn check_passages(embedder: &Embedder, models: &Arc<LocalModels>, model: &str) {
    let text = "Überprüfung of antidisestablishmentarianism in 日本. ".repeat(25);
    let passages = embedder.split(&Document { text: text.clone(), ..Default::default() }).await;
    let passages = passages.unwrap();
    assert!(passages.len() > 1 && passages.last().unwrap().end == text.trim_end().len());
    assert!(passages[1].start < passages[0].end, "passages overlap");
    let tokens = count_tokens(models, model, &text[..passages[0].end]).await;
    assert_eq!(tokens, u64::from(passages[0].tokens) + 2);
}

#[tokio::test]
async fn a_missing_or_altered_model_is_reported() {
    let home = tempfile::tempdir().unwrap();
    let missing = in_folder(home.path(), ENGLISH_MODEL).test().await.unwrap_err().to_string();
    assert!(missing.contains("search.model_dir has no onnx/model_quantized.onnx"), "{missing}");
    std::fs::write(home.path().join("model_quantized.onnx"), "altered").unwrap();
    let altered = in_folder(home.path(), ENGLISH_MODEL).test().await.unwrap_err().to_string();
    assert!(altered.contains("SHA-256"), "{altered}");

    let storage = axum::Router::new().route("/storage", get(async || "altered"));
    let hub = serve(storage.fallback(async || Redirect::temporary("/storage"))).await;
    let settings = EmbedSettings { cache_dir: home.path().join("cache"), ..Default::default() };
    let error =
        Arc::new(LocalModels::new(&settings, hub)).model(ENGLISH_MODEL).await.err().unwrap();
    assert!(error.to_string().contains("SHA-256 does not match"), "{error}");
    assert!(!settings.cache_dir.exists());
}
