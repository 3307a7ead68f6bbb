//! Splitting documents into passages.

use api_search_types::{Document, Segment};
use proptest::prelude::{ProptestConfig, prop_assert, prop_assert_eq, proptest};
use proptest::test_runner::RngSeed;

use crate::passage::{
    PASSAGE_BYTES_MAX, PASSAGE_TOKENS_MAX, PASSAGES_MAX, estimate_token_starts, split,
};

#[test]
fn passages_end_at_sentences_overlap_and_are_limited() {
    let text = "One more short line of text. ".repeat(50);
    let passages =
        split(&Document { text: text.clone(), ..Default::default() }, estimate_token_starts);
    assert_eq!(passages.len(), 2);
    assert!(text[..passages[0].end].ends_with('.') && passages[1].start < passages[0].end);

    let segment = |index: usize| Segment { start: 2 * index, page: None, section: None };
    let segments = (0..3_000).map(segment).collect();
    let many = Document { text: "a ".repeat(3_000), segments, ..Document::default() };
    assert_eq!(split(&many, estimate_token_starts).len(), PASSAGES_MAX);
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 32,
        rng_seed: RngSeed::Fixed(1),
        ..Default::default()
    })]

    #[test]
    fn passages_cover_every_letter_and_stay_on_their_page(
        pages in proptest::collection::vec("(word |é|日本|\\. |\n\n|x{99}|-{99}| {99}){1,150}", 1..4),
    ) {
        let mut document = Document::default();
        for (page, text) in (1..).zip(pages) {
            let start = document.text.len();
            document.segments.push(Segment { start, page: Some(page), section: None });
            document.text += &text;
        }
        let passages = split(&document, estimate_token_starts);
        for passage in &passages {
            prop_assert!(document.text[passage.start..passage.end].len() <= PASSAGE_BYTES_MAX);
            prop_assert!(passage.tokens as usize <= PASSAGE_TOKENS_MAX);
            for offset in [passage.start, passage.end - 1] {
                prop_assert_eq!(document.locate(offset).unwrap().page, passage.page);
            }
        }
        for (offset, _) in document.text.char_indices().filter(|(_, c)| c.is_alphanumeric()) {
            prop_assert!(passages.iter().any(|one| (one.start..one.end).contains(&offset)));
        }
    }
}
