#![expect(clippy::disallowed_methods, reason = "the tests damage the index's files")]

mod encryption;
mod full_drive;
mod rules;
mod upgrade;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use proptest::collection::vec;
use proptest::test_runner::{Config, RngSeed, TestRunner};
use tantivy::index::SegmentId;
use tempfile::TempDir;

use super::analyzer::Analyzer;
use super::merges::choose_merges;
use super::words::Split;
use super::{KeywordIndex, Matches, QUERY_BYTES_MAX, TextPart};
use crate::{Hit, IndexError, Key, Result, Tenant, key_filter};

const TENANT: Tenant = 7 << 64 | 1;

fn plain(text: &str) -> [TextPart; 1] {
    [TextPart { page: None, text: text.to_owned() }]
}

fn index_of(items: &[(&str, &str)]) -> (KeywordIndex, TempDir) {
    let dir = TempDir::new().unwrap();
    let index = KeywordIndex::open(dir.path(), None).unwrap();
    for (key, (name, text)) in (0..).zip(items) {
        index.put_name(TENANT, key, name, b"").unwrap();
        index.put_text(TENANT, key, &plain(text), b"").unwrap();
    }
    index.commit(b"first").unwrap();
    (index, dir)
}

fn hits(index: &KeywordIndex, query: &str) -> Vec<Hit> {
    index.search(TENANT, query, &|_| true).unwrap().top(1000, |key| key)
}

#[track_caller]
fn check(index: &KeywordIndex, query: &str, expected: &[Key]) {
    let keys: Vec<Key> = hits(index, query).iter().map(|hit| hit.key).collect();
    assert_eq!(keys, expected, "{query}");
}

/// Returns a highlight with brackets around its ranges, and its page.
fn marked(index: &KeywordIndex, query: &str, key: Key) -> Option<(String, Option<u32>)> {
    let mut highlight = index.search(TENANT, query, &|_| true).unwrap().highlight(key).unwrap()?;
    for range in highlight.ranges.iter().rev() {
        highlight.text.insert(range.end, ']');
        highlight.text.insert(range.start, '[');
    }
    Some((highlight.text, highlight.page))
}

fn suggestion(matches: &Matches) -> Option<String> {
    matches.suggestion(|_| Result::Ok(Some(String::new()))).unwrap()
}

fn runner(cases: u32) -> TestRunner {
    let rng_seed = RngSeed::Fixed(39);
    TestRunner::new(Config { cases, rng_seed, failure_persistence: None, ..Config::default() })
}

const SAMPLES: [(&str, &str); 8] = [
    ("notes.txt", "The budget was approved. Running costs are high; the budget is tight."),
    ("Budget 2024.xlsx", "Approved costs for the year"),
    ("AnnualReport2023.pdf", "A high running total of the approved budget"),
    ("Résumé.docx", "Cafe\u{301} in der Straße, Łódź, ﬁnal, hy\u{AD}phen"),
    ("会議.txt", "東京都の天気は晴れです。ｶﾞｲﾄﾞ"),
    ("kyoto.txt", "京都と東の海 서울에서 ภาษาไทย"),
    ("poem.txt", "Красивые книги"),
    ("empty", ""),
];

#[test]
fn queries_find_names_and_texts() {
    let (index, _dir) = index_of(&SAMPLES);
    let cases: &[(&str, &[Key])] = &[
        ("budget", &[1, 0, 2]),
        ("year nonsense", &[1]),
        ("RUNS", &[2, 0]),
        ("\"running costs\"", &[0]),
        ("“approved budget” year", &[2]),
        ("\"costs running\"", &[]),
        ("\"budget 2024\"", &[1]),
        ("budget -tight", &[1, 2]),
        ("budget -xlsx", &[0, 2]),
        ("budget -\"running total\"", &[1, 0]),
        ("-budget", &[]),
        ("\"year", &[1]),
        ("text:year^9 ((", &[1]),
        ("annu", &[2]),
        ("report", &[2]),
        ("2023", &[2]),
        ("appro", &[1, 2, 0]),
        ("resume", &[3]),
        ("CAFÉ", &[3]),
        ("\"strasse lodz final hyphen\"", &[3]),
        ("東京", &[4]),
        ("東京都", &[4, 5]),
        ("海", &[5]),
        ("会議", &[4]),
        ("ガイド", &[4]),
        ("서울", &[5]),
        ("ไทย", &[5]),
        ("красивый", &[6]),
        ("empty", &[7]),
        ("", &[]),
    ];
    for (query, expected) in cases {
        check(&index, query, expected);
    }
    let matches = index.search(TENANT, "budget -tight", &key_filter(&[0, 2, 64].into())).unwrap();
    assert_eq!((matches.total(), matches.top(1, |key| key)[0].key), (1, 2));
    assert!(matches.contains(2) && !matches.contains(1) && matches.excludes(0));
    assert_eq!(matches.highlight(0), Ok(None));
    let long = index.search(TENANT, &"a".repeat(QUERY_BYTES_MAX + 1), &|_| true);
    assert!(matches!(long, Err(IndexError::Invalid(_))));
    check(&index, &format!("\"{}\"", "a ".repeat(2000)), &[]);
}

#[test]
fn highlights_show_the_best_match_and_its_page() {
    let (index, _dir) = index_of(&SAMPLES);
    let filler = "lorem ipsum dolor ".repeat(3000);
    let pages =
        [format!("solar {filler}"), filler.clone(), "<b>Solar</b>\n\npanels!".into(), filler];
    let parts: Vec<_> =
        (1..).zip(pages).map(|(page, text)| TextPart { page: Some(page), text }).collect();
    index.put_text(TENANT, 7, &parts, b"record").unwrap();
    index.commit(b"").unwrap();
    assert_eq!(index.text(7), Ok(Some((parts, b"record".to_vec()))));
    let expected = |text: &str, page: Option<u32>| Some((text.to_owned(), page));
    assert_eq!(marked(&index, "solar panel", 7), expected("<b>[Solar]</b> [panels]!", Some(3)));
    assert_eq!(marked(&index, "東京都", 4), expected("[東京都]の天気は晴れです。ｶﾞｲﾄﾞ", None));
    let phrase = "A high [running total] of the approved budget";
    assert_eq!(marked(&index, "\"run total\"", 2), expected(phrase, None));
    assert_eq!(marked(&index, "budget", 1), None);
    assert!(marked(&index, "ipsum", 7).unwrap().0.len() < 400);
}

#[test]
fn no_text_or_query_fails() {
    let pieces = concat!(
        r#"(["“\-+*:() \n@#.,]| AND | OR | NOT |"#,
        r"C|7|000|ü|ـ|a|ab|é|e\u{301}|東|京|ｶﾞ|½|\u{5b0}|\u{0}|\PC){0,40}"
    );
    let (index, _dir) = index_of(&[]);
    let strategy = (vec(pieces, 20), vec(pieces, 40));
    let result = runner(8).run(&strategy, |(texts, queries)| {
        for (key, text) in (0..).zip(&texts) {
            index.put_name(TENANT, key, &texts[0], b"")?;
            index.put_text(TENANT, key, &plain(text), b"")?;
        }
        index.commit(b"")?;
        for query in queries.iter().chain(&texts) {
            let matches = index.search(TENANT, query, &|_| true)?;
            for hit in matches.top(3, |key| key) {
                assert!(hit.score.is_finite() && hit.score > 0.0);
                let marks = matches.highlight_name(hit.key, &texts[0]).map(|it| it.ranges);
                assert!(marks.into_iter().flatten().all(|range| texts[0].get(range).is_some()));
                let Some(highlight) = matches.highlight(hit.key)? else { continue };
                assert!(!highlight.ranges.is_empty());
                assert!(highlight.ranges.is_sorted_by(|a, b| a.end < b.start));
                assert!(
                    highlight.ranges.into_iter().all(|range| highlight.text.get(range).is_some())
                );
            }
        }
        Ok(())
    });
    result.unwrap();
}

#[test]
fn results_depend_only_on_the_tenants_live_documents() {
    let change = (0..30_u32, 0..8_u8, "[a-d]( [a-d]){0,8}");
    let result = runner(4).run(&vec(change, 120), |changes| {
        let (index, _dir) = index_of(&[]);
        let mut texts = BTreeMap::new();
        for (step, (key, action, text)) in changes.iter().enumerate() {
            match action {
                0 => {
                    index.remove(*key)?;
                    texts.remove(key);
                }
                1 | 2 => index.put_text(1, 100 + key, &plain(text), b"")?,
                _ => {
                    index.put_text(TENANT, *key, &plain(text), b"")?;
                    texts.insert(*key, text.as_str());
                }
            }
            if step % 30 == 29 {
                index.commit(b"")?;
            }
        }
        let (fresh, _dir) = index_of(&[]);
        for (key, text) in &texts {
            fresh.put_text(TENANT, *key, &plain(text), b"")?;
        }
        fresh.commit(b"")?;
        for query in ["a", "b c d", "\"a b\" c", "d -a"] {
            assert_eq!(hits(&index, query), hits(&fresh, query));
        }
        let found: BTreeSet<Key> = hits(&index, "\"a a b\" -d").iter().map(|hit| hit.key).collect();
        texts.retain(|_, text| text.contains("a a b") && !text.contains('d'));
        assert_eq!(found, texts.into_keys().collect());
        Ok(())
    });
    result.unwrap();
}

#[test]
fn a_commit_is_atomic_and_a_rename_keeps_the_text() {
    let (index, dir) = index_of(&[("old", "alpha"), ("gone", "beta"), ("bare", "gamma")]);
    index.put_name(TENANT, 0, "new", b"record").unwrap();
    index.remove(1).unwrap();
    index.remove_text(2).unwrap();
    check(&index, "old", &[0]);
    index.commit(b"second").unwrap();
    index.put_name(TENANT, 3, "uncommitted", b"").unwrap();
    drop(index);
    let index = KeywordIndex::open(dir.path(), None).unwrap();
    assert_eq!(index.cursor(), Ok(Some(b"second".to_vec())));
    let mut records = Vec::new();
    let visited = index.for_each_record(|it| {
        assert_eq!(it.tenant, TENANT);
        records.push((it.key, it.is_text, it.bytes.to_vec()));
        Ok(())
    });
    records.sort();
    let expected = vec![(0, false, b"record".to_vec()), (0, true, vec![]), (2, false, vec![])];
    assert_eq!((visited, records), (Ok(()), expected));
    check(&index, "\"new\" \"alpha\"", &[0]);
    check(&index, "old gone beta gamma uncommitted", &[]);
    index.put_name(TENANT, 0, "newer", b"").unwrap();
    index.commit(b"third").unwrap();
    check(&index, "\"new\"", &[]);
}

#[track_caller]
fn assert_corrupt<T>(result: Result<T>) {
    assert!(matches!(result.as_ref().err(), Some(IndexError::Corrupt(_))), "{:?}", result.err());
}

#[test]
fn damage_is_reported_as_corruption() {
    let (index, dir) = index_of(&SAMPLES);
    drop(index);
    let mut damaged = 0;
    for path in fs::read_dir(dir.path()).unwrap().map(|entry| entry.unwrap().path()) {
        if path.file_name().unwrap().to_string_lossy().starts_with('.') {
            continue;
        }
        let intact = fs::read(&path).unwrap();
        let mut flipped = intact.clone();
        flipped[0] ^= 1;
        for bytes in [&flipped[..], &intact[..intact.len() / 2], &[]] {
            fs::write(&path, bytes).unwrap();
            assert_corrupt(KeywordIndex::open(dir.path(), None));
        }
        fs::write(&path, intact).unwrap();
        damaged += 1;
    }
    assert!(damaged >= 6);
    let index = KeywordIndex::open(dir.path(), None).unwrap();
    KeywordIndex::destroy(dir.path()).unwrap();
    index.put_name(TENANT, 9, "late", b"").unwrap();
    assert_corrupt(index.commit(b""));
    drop(index);
    assert_eq!(KeywordIndex::open(dir.path(), None).unwrap().cursor(), Ok(None));
}

#[test]
fn damage_after_opening_is_reported_by_the_query() {
    use std::os::unix::fs::FileExt;
    let (index, dir) = index_of(&SAMPLES);
    let mut paths = fs::read_dir(dir.path()).unwrap().map(|entry| entry.unwrap().path());
    let store = paths.find(|path| path.extension().is_some_and(|end| end == "store")).unwrap();
    let offset = fs::read(&store).unwrap().windows(5).position(|bytes| bytes == b"tight").unwrap();
    crate::files::open(&store).unwrap().write_all_at(b"loose", offset as u64).unwrap();
    assert_corrupt(index.search(TENANT, "tight", &|_| true).unwrap().highlight(0));
}

#[test]
fn writes_keep_their_order_across_batches_and_a_filter_changes_no_score() {
    let (index, _dir) = index_of(&[]);
    for key in 0..1_200 {
        index.put_name(TENANT, key, "draft", b"").unwrap();
        let name = if key % 200 == 1 { "final" } else { "final copy" };
        index.put_name(TENANT, key / 2, name, b"").unwrap();
    }
    index.commit(b"").unwrap();
    check(&index, "draft", &(600..1_200).collect::<Vec<_>>());
    let mut matches = index.search(TENANT, "final", &|key| key >= 250).unwrap();
    matches.retain(|key| key != 400);
    let top = matches.top(4, std::cmp::Reverse);
    assert_eq!(top.iter().map(|hit| hit.key).collect::<Vec<_>>(), [500, 300, 599, 598]);
    assert_eq!((matches.total(), top[0]), (349, hits(&index, "final")[5]));
}

#[test]
fn large_segments_are_only_rewritten_to_drop_deleted_documents() {
    let (index, _dir) = index_of(&[]);
    // The documents and deletions of each of eight segments, and the segments in each merge.
    let cases = [(50_000, 0, vec![8]), (300_000, 9, vec![]), (300_000, 150_000, vec![1; 8])];
    for (documents, deleted, expected) in cases {
        let segment = || index.index.new_segment_meta(SegmentId::generate_random(), documents);
        let segments = [(); 8].map(|()| segment().with_delete_meta(deleted, 1));
        let merges = choose_merges(&segments.each_ref().map(|segment| (segment, 1 << 20)));
        assert_eq!(merges.iter().map(|merge| merge.0.len()).collect::<Vec<_>>(), expected);
    }
}

#[test]
fn small_commits_do_not_rewrite_a_few_long_texts() {
    let (index, _dir) = index_of(&[]);
    let segments = [(); 9].map(|()| index.index.new_segment_meta(SegmentId::generate_random(), 5));
    // The bytes of the first segment, the number of segments, and the segments in each merge.
    for (first, count, expected) in
        [(9_000, 8, vec![8]), (50 << 20, 8, vec![]), (50 << 20, 9, vec![8])]
    {
        let mut sized: Vec<_> = segments[..count].iter().map(|segment| (segment, 9_000)).collect();
        sized[0].1 = first;
        let merges = choose_merges(&sized);
        assert_eq!(merges.iter().map(|merge| merge.0.len()).collect::<Vec<_>>(), expected);
    }
}

#[test]
fn each_text_lists_a_repeated_word_once() {
    let mut analyzer = Analyzer::new();
    // The cache grows with the text, and then has a slot for each of these words.
    let padding = " ".repeat(1 << 20);
    // The joined spelling puts `email` into the cache without listing it.
    for (text, expected) in [("tax tax e-mail", "tax mail "), ("email tax email", "email tax ")] {
        let terms = analyzer.analyze(&[text, &padding].concat(), Split::Digits);
        assert_eq!(terms.vocabulary, expected);
    }
}

#[test]
fn plain_text_has_no_operators() {
    let (index, _dir) = index_of(&[("a", "freezer at -80 degrees"), ("b", "refunds 123456")]);
    // A query, and the number of its matches as plain text and with operators.
    let cases = [
        ("freezer -80", 1, 0),
        ("freezer NOT degrees", 1, 0),
        ("freezer AND refunds", 2, 0),
        ("\"degrees freezer\"", 1, 0),
        ("refunds „freezer“", 2, 1),
        ("-(freezer)", 1, 0),
        ("123*", 0, 1),
        ("- \" *", 0, 0),
    ];
    for (query, as_plain, with_operators) in cases {
        let found = index.search_plain(TENANT, query, &|_| true).unwrap().total();
        assert_eq!((found, hits(&index, query).len()), (as_plain, with_operators), "{query}");
    }
}
