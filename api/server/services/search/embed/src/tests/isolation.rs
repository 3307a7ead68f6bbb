//! Texts that make a provider fail, and outages that must not be blamed on a text.

use std::sync::Mutex;

use api_egress::EgressError;
use futures_util::FutureExt;

use crate::hosted::RequestOptions;
use crate::isolation::{Isolation, PROBE_TEXT, Suspects};
use crate::{EmbedError, Embeddings, Purpose};

#[derive(Debug, PartialEq)]
enum Outcome {
    Embedded,
    Rejected,
    Waiting,
}

fn status(status: u16) -> EmbedError {
    EmbedError::Status { status, message: "failed".to_owned() }
}

fn errors() -> impl Iterator<Item = EmbedError> {
    [400, 403, 408, 413, 424, 500, 502, 503, 504].map(status).into_iter().chain([
        EmbedError::Timeout,
        EmbedError::Unreachable(EgressError::Connection("reset".to_owned())),
        EmbedError::InvalidResponse("not finite".to_owned()),
        EmbedError::WrongDimension { expected: 1, found: 0 },
        EmbedError::NoModel("the model crashed".to_owned()),
    ])
}

/// Embeds a batch, and repeats that during an outage as a node does.
fn run(batch: &[&str], error: &EmbedError, fails: impl FnMut(&str) -> bool + Send) -> Outcome {
    let (fails, suspects) = (Mutex::new(fails), Suspects::default());
    let send = |texts: &[&str], _: RequestOptions| {
        let has_failed = (fails.lock().unwrap())(&texts.concat());
        let embeddings = Embeddings { vectors: vec![vec![1.0]; texts.len()], tokens: 1 };
        std::future::ready(if has_failed { Err(error.clone()) } else { Ok(embeddings) }).boxed()
    };
    for _ in 0..100 {
        let call = Isolation::new(&send, &suspects, Purpose::Document).embed(batch);
        match call.now_or_never().unwrap() {
            Ok(embeddings) => {
                assert_eq!(embeddings.vectors.len(), batch.len());
                return Outcome::Embedded;
            }
            Err(error) if error.is_input_error() => return Outcome::Rejected,
            Err(_) => {}
        }
    }
    Outcome::Waiting
}

#[test]
fn a_bad_text_is_divided_or_rejected_whatever_the_error() {
    let long = format!("§{}", "é ".repeat(300));
    let batch = ["first", long.as_str(), "last"];
    for error in errors() {
        assert_eq!(run(&batch, &error, |text| text.len() > 200), Outcome::Embedded, "{error}");
        assert_eq!(run(&batch, &error, |text| text.contains('§')), Outcome::Rejected, "{error}");
        let mut downtime = 0_u32;
        let crashes = |text: &str| {
            downtime = if text.contains('§') { 4 } else { downtime.saturating_sub(1) };
            downtime > 0
        };
        assert_eq!(run(&batch, &error, crashes), Outcome::Rejected, "{error}");
    }
}

#[test]
fn an_outage_rejects_no_text() {
    let text = "word ".repeat(20);
    let batch = [text.as_str()];
    for error in errors() {
        assert_eq!(run(&batch, &error, |_| true), Outcome::Waiting, "{error}");
        assert_eq!(run(&batch, &error, |text| text.len() > 40), Outcome::Waiting, "{error}");
        // Every pattern of failures that repeats within six requests, except a constant one.
        for period in 2..=6 {
            for pattern in 1..(1_u32 << period) - 1 {
                let mut position = 0;
                let outcome = run(&batch, &error, |_| {
                    position = (position + 1) % period;
                    (pattern >> position) & 1 == 1
                });
                assert_ne!(outcome, Outcome::Rejected, "{error}: {pattern:b} of {period}");
            }
        }
    }
    for error in [402, 429].map(status) {
        assert_eq!(run(&batch, &error, |text| !text.starts_with(PROBE_TEXT)), Outcome::Waiting);
    }
}
