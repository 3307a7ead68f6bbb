//! The cost of a filter on attributes that keeps one file in a hundred.
//!
//! Every file has a `group` that it shares with 1% of the files, and a unique `serial`. The files
//! are one short line each, so that a query without the filter is as fast as it can be.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Instant;

use serde_json::{Value, json};
use tests::{Api, retrieval};

use crate::{ADMIN, Options, TIMEOUT, percentile, report};

const GROUPS: usize = 100;
const BATCH_FILES: usize = 1_000;
/// Each file has one of these words, so that all matches of a word can be paged through. The
/// number is coprime to [`GROUPS`].
const WORDS: [&str; 11] = [
    "antelope", "buffalo", "chamois", "dormouse", "elephant", "flamingo", "giraffe", "hedgehog",
    "iguana", "jackal", "kangaroo",
];
/// Every file has this word.
const COMMON_WORD: &str = "report";
const ROUNDS: usize = 200;
const PAGE: usize = 100;
const RATIO_MAX: f64 = 1.5;

async fn upload(api: &Api, size: usize) {
    let share = api.make_share().await;
    for first in (0..size).step_by(BATCH_FILES) {
        let numbers = first..size.min(first + BATCH_FILES);
        let (mut items, mut contents) = (Vec::new(), Vec::new());
        for number in numbers {
            let path = format!("folder{first}/{number}.txt");
            let attributes = json!({ "group": format!("g{}", number % GROUPS), "serial": number });
            items.push(json!({ "client_ref": path, "path": path, "attributes": attributes }));
            contents.push(format!("{COMMON_WORD} {}", WORDS[number % WORDS.len()]));
        }
        let key = format!("batch{first}");
        let (status, body) =
            api.upload_items(&share, &key, &items, &contents).await.expect("a response");
        assert_eq!(status, 200, "{body}");
    }
}

/// Returns the id and the attributes of every result, in order.
async fn all_results(api: &Api, word: &str, conditions: &Value) -> Vec<(Value, Value)> {
    let mut results = Vec::new();
    loop {
        let body =
            json!({ "q": word, "attributes": conditions, "limit": PAGE, "offset": results.len() });
        let page = retrieval::post(api, "/search", &body).await;
        let hits = page["results"].as_array().expect("a list").iter();
        results.extend(hits.map(|hit| (hit["id"].clone(), hit["attributes"].clone())));
        if page["has_more"] == false {
            assert_eq!(page["total"], results.len());
            return results;
        }
    }
}

/// Returns the median milliseconds of a query without and with a filter. They take turns.
async fn time(api: &Api, word: &str, conditions: &Value) -> [f64; 2] {
    let mut millis = [Vec::new(), Vec::new()];
    for _ in 0..ROUNDS {
        for (conditions, millis) in [&json!([]), conditions].into_iter().zip(&mut millis) {
            let body = json!({ "q": word, "attributes": conditions, "limit": 20 });
            let start = Instant::now();
            retrieval::post(api, "/search", &body).await;
            millis.push(start.elapsed().as_secs_f64() * 1e3);
        }
    }
    millis.map(|mut millis| percentile(&mut millis, 50))
}

pub(crate) async fn measure(options: &Options, home: &Path) -> bool {
    let server = options.node(home).ready();
    let api = Api::new(&server.url, &server.token(ADMIN), TIMEOUT);
    let start = Instant::now();
    upload(&api, options.size).await;
    let health = retrieval::wait_until_indexed(&api).await;
    assert_eq!(health["failed"], 0, "{health}");
    println!("{} files uploaded and indexed in {:.1?}", options.size, start.elapsed());

    let bound = options.size.div_ceil(GROUPS);
    let unfiltered = all_results(&api, WORDS[0], &json!([])).await;
    let ids: BTreeSet<String> = unfiltered.iter().map(|(id, _)| id.to_string()).collect();
    assert_eq!(ids.len(), options.size.div_ceil(WORDS.len()));
    let mut all_hold = true;
    for (name, condition) in [
        ("shared value", json!({ "key": "group", "value": "g0" })),
        ("range of unique values", json!({ "key": "serial", "op": "lt", "value": bound })),
    ] {
        let holds = |attributes: &Value| match condition["key"] == "group" {
            true => attributes["group"] == "g0",
            false => attributes["serial"].as_u64().is_some_and(|serial| serial < bound as u64),
        };
        let afterwards: Vec<_> = unfiltered.iter().filter(|it| holds(&it.1)).cloned().collect();
        let conditions = json!([condition]);
        let is_same = all_results(&api, WORDS[0], &conditions).await == afterwards
            && all_results(&api, COMMON_WORD, &conditions).await.len() == bound;
        let figure = format!("{name}: keeps {bound} files, {} with one word", afterwards.len());
        all_hold &= report(&figure, "the same results as filtering afterwards", is_same);
        for (word, matches) in [(COMMON_WORD, options.size), (WORDS[0], ids.len())] {
            let [without, with] = time(&api, word, &conditions).await;
            let figure = format!(
                "{name}, word in {matches} files: median {with:.2} ms, {without:.2} ms without \
                 the filter, {:.2} x",
                with / without
            );
            all_hold &= report(&figure, "at most 1.5", with <= RATIO_MAX * without);
        }
    }
    all_hold
}
