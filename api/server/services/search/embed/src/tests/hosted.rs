//! The hosted providers: their protocols, retries and failures.

use std::time::{Duration, SystemTime};

use api_egress::header::{HeaderMap, RETRY_AFTER};
use serde_json::json;

use super::fake::{DIMENSION, Fake, KEY, embedders};
use crate::hosted::retry_delay;
use crate::hosted::sigv4::Credentials;
use crate::{ApiKey, EmbedSettings, Embedders, HealthState, ProviderConfig, ProviderKind, Purpose};

#[tokio::test]
async fn every_protocol_batches_and_keeps_the_order() {
    let (fake, embedders) = (Fake::start().await, embedders());
    let texts: Vec<String> = (1..=130).map(|length| "x".repeat(length)).collect();
    let texts: Vec<&str> = texts.iter().map(String::as_str).collect();
    let estimate: u32 = texts.iter().map(|text| crate::estimate_tokens(text)).sum();
    for (kind, model, requests, tokens) in [
        (ProviderKind::OpenAi, "text-embedding-3-small", 2, 910),
        (ProviderKind::OpenAiCompatible, "text-embedding-3-large", 5, 910),
        (ProviderKind::Cohere, "embed-v4.0", 2, 910),
        (ProviderKind::Bedrock, "amazon.titan-embed-text-v2:0", 130, 910),
        (ProviderKind::Bedrock, "cohere.embed-v4:0", 2, estimate),
        (ProviderKind::Bedrock, "amazon.nova-2-multimodal-embeddings-v1:0", 130, estimate),
        (ProviderKind::HuggingFace, "any", 5, estimate),
    ] {
        let embedder = embedders.open(ProviderConfig { model: model.into(), ..fake.config(kind) });
        let embedder = embedder.unwrap();
        let result = embedder.embed(Purpose::Document, &texts).await.unwrap();
        assert_eq!((result.vectors.len(), result.tokens), (130, tokens.into()), "{model}");
        for (text, vector) in texts.iter().zip(&result.vectors) {
            assert_eq!((vector[0] / vector[1]).round() as usize, text.len(), "{model}");
            assert!((vector[0].hypot(vector[1]) - 1.0).abs() < 1e-5);
        }
        embedder.embed(Purpose::Query, &[""]).await.unwrap();
        let sent = fake.take_requests();
        assert_eq!(sent.len(), requests + 1, "{model}");
        assert_eq!(sent[0].0["authorization"], format!("Bearer {KEY}"));
        if model.contains("embed-v4") {
            assert_eq!(sent[0].1["input_type"], "search_document");
            assert_eq!(sent[requests].1["input_type"], "search_query");
        } else if model.contains("nova") {
            let parameters = [0, requests].map(|at| &sent[at].1["singleEmbeddingParams"]);
            assert_eq!(parameters[0]["embeddingPurpose"], "GENERIC_INDEX");
            assert_eq!(parameters[1]["embeddingPurpose"], "TEXT_RETRIEVAL");
        }
    }
    let small =
        ProviderConfig { max_tokens_per_request: Some(300), ..fake.config(ProviderKind::OpenAi) };
    assert_eq!(
        embedders.open(small).unwrap().batches(&[200, 100, 1, 400, 5]),
        [0..2, 2..3, 3..4, 4..5]
    );
}

/// The expected signatures come from botocore.
#[tokio::test]
async fn aws_credentials_sign_the_request() {
    let url = "https://bedrock-runtime.eu-west-1.amazonaws.com/model/\
               amazon.titan-embed-text-v2%3A0/invoke";
    let now = time::macros::datetime!(2026-01-02 03:04:05 UTC).into();
    for (token, signature) in [
        ("", "b06e9747b9cda05fb0565d84fe3e9f8e3aa040006c9d9390e286cd0693634593"),
        (":session/token+1=", "d1dbdc00582a539ee47a10538a335afdf67d1d15170e02b5c9ade189cf46cdaa"),
    ] {
        let key = format!("AKIDEXAMPLE:example-secret{token}");
        let (credentials, url) = (Credentials::parse(&key).unwrap(), url.parse().unwrap());
        let headers = credentials.sign("eu-west-1", &url, br#"{"inputText":"hello"}"#, now);
        assert!(headers.last().unwrap().1.ends_with(signature), "{headers:?}");
    }
    let fake = Fake::start().await;
    let (api_key, region) = (Some(ApiKey("ID:secret".into())), Some("eu-west-1".into()));
    let config = ProviderConfig { api_key, region, ..fake.config(ProviderKind::Bedrock) };
    embedders().open(config).unwrap().test().await.unwrap();
    let sent = fake.take_requests()[0].0["authorization"].to_str().unwrap().to_owned();
    assert!(sent.starts_with("AWS4-HMAC-SHA256 Credential=ID/") && !sent.contains("secret"));
}

#[tokio::test]
async fn failures_are_retried_or_reported() {
    let fake = Fake::start().await;
    let embedder = fake.openai();
    let vector = |values: Vec<f64>| (200, json!({"data": [{"embedding": values}]}));
    let status = |status: u16| (status, json!({"error": {"message": format!("bad key {KEY}")}}));
    for (script, code, requests) in [
        (vec![status(429), status(503)], None, 3),
        (vec![status(500); 3], Some("provider_error"), 3),
        (vec![(429, json!({"error": {"code": "insufficient_quota"}}))], Some("rate_limited"), 1),
        (vec![status(401)], Some("unauthorized"), 1),
        // The probe fails too, so the text is not the cause.
        (vec![status(400); 2], Some("provider_error"), 2),
        (vec![vector(vec![1.0; 3])], Some("wrong_dimension"), 1),
        (vec![vector(vec![0.0; DIMENSION as usize])], Some("invalid_response"), 1),
        (vec![vector(vec![1e300; DIMENSION as usize])], Some("invalid_response"), 1),
        (vec![(200, json!({"data": []}))], Some("invalid_response"), 1),
        (vec![(200, json!("page"))], Some("invalid_response"), 1),
        (vec![], None, 1),
    ] {
        fake.log.lock().unwrap().script = script.into();
        let error = embedder.embed(Purpose::Query, &["text"]).await.err();
        assert_eq!((error.map(|error| error.code()), fake.take_requests().len()), (code, requests));
        let health = embedder.health();
        assert_eq!(health.state == HealthState::Failing, code.is_some());
        assert!(!format!("{health:?}").contains(KEY));
    }

    fake.log.lock().unwrap().texts_max = Some(2);
    let divided = embedder.embed(Purpose::Document, &["a", "bb", "ccc", "dddd", "eeeee"]).await;
    let lengths =
        divided.unwrap().vectors.into_iter().map(|vector| (vector[0] / vector[1]).round());
    assert_eq!(lengths.collect::<Vec<_>>(), [1.0, 2.0, 3.0, 4.0, 5.0]);
    let refused = embedder.embed(Purpose::Document, &["a", "refused"]).await.unwrap_err();
    assert!(refused.is_input_error() && embedder.health().state == HealthState::Healthy);

    let closed = Embedders::new(EmbedSettings::default()).open(fake.config(ProviderKind::OpenAi));
    assert_eq!(closed.unwrap().test().await.unwrap_err().code(), "forbidden_address");
}

#[test]
fn retry_after_sets_the_pause() {
    let now = SystemTime::UNIX_EPOCH + Duration::from_secs(10);
    for (purpose, attempt, header, millis) in [
        (Purpose::Document, 0, "7", Some(7_000)),
        (Purpose::Document, 0, "Thu, 01 Jan 1970 00:00:40 GMT", Some(30_000)),
        (Purpose::Document, 2, "-1", Some(1_000)),
        (Purpose::Document, 0, "3600", None),
        (Purpose::Document, 4, "0", None),
        (Purpose::Query, 0, "7", None),
    ] {
        let headers = HeaderMap::from_iter([(RETRY_AFTER, header.parse().unwrap())]);
        assert_eq!(retry_delay(purpose, attempt, &headers, now), millis.map(Duration::from_millis));
    }
}

#[tokio::test]
async fn the_space_depends_on_the_model_and_not_on_the_key() {
    let (fake, embedders) = (Fake::start().await, embedders());
    let base = fake.config(ProviderKind::OpenAi);
    let space = |config| embedders.open(config).unwrap().space().to_owned();
    for (config, is_same) in [
        (ProviderConfig { api_key: None, ..base.clone() }, true),
        (ProviderConfig { endpoint: Some(format!("{}/v1/", fake.url)), ..base.clone() }, true),
        (ProviderConfig { endpoint: Some(format!("{}/b", fake.url)), ..base.clone() }, false),
        (ProviderConfig { model: "other".into(), ..base.clone() }, false),
        (ProviderConfig { dimension: Some(512), ..base.clone() }, false),
    ] {
        assert_eq!(space(config) == space(base.clone()), is_same);
    }
    let unknown = ProviderConfig { model: "e5-large".into(), dimension: None, ..base };
    assert_eq!(embedders.detect_dimension(&unknown).await, Ok(1_024));
    assert_eq!(fake.take_requests()[0].1["input"][0], "query: connection test");
}
