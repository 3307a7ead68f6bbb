//! The compact tokenizer against the one in `tokenizers`.

use proptest::collection::btree_map;
use proptest::test_runner::{Config, RngSeed};
use proptest::{prop_assert_eq, proptest};
use serde_json::json;

use crate::local::unigram::UnigramTokenizer;

proptest! {
    #![proptest_config(Config { rng_seed: RngSeed::Fixed(1), ..Config::default() })]

    #[test]
    fn tokens_and_offsets_equal_those_of_the_library(
        pieces in btree_map("▁?[afiä日]{1,3}|▁", -20..-1, 1..60),
        text in "[afiä日ﬁ🦀 ]{0,40}",
    ) {
        let vocab: Vec<_> = [("<unk>".to_owned(), 0)].into_iter().chain(pieces).collect();
        let file = json!({
            "normalizer": { "type": "NFKC" },
            "pre_tokenizer": { "type": "Metaspace", "replacement": "▁" },
            "model": { "type": "Unigram", "unk_id": 0, "vocab": vocab },
        });
        let file = file.to_string().into_bytes();
        let library = tokenizers::Tokenizer::from_bytes(&file).unwrap();
        let expected = library.encode(text.as_str(), false).unwrap();
        let found = UnigramTokenizer::parse(&file).unwrap().encode(&text).unwrap();
        prop_assert_eq!(found.get_ids(), expected.get_ids());
        prop_assert_eq!(found.get_offsets(), expected.get_offsets());
    }
}
