//! The rules of matching, and what they must not reveal.

use proptest::collection::vec;

use super::{TENANT, check, hits, index_of, marked, plain, runner, suggestion};
use crate::{Key, KeywordIndex};

/// A query, and a text with brackets around what it matches.
const CASES: &[(&str, &str)] = &[
    ("Verträge", "ein [Vertrag], zwei [Kaufverträge], ein [Arbeitsvertrag]"),
    ("Lehrerinnen", "die [Lehrerin]"),
    ("steuer", "die [Umsatzsteuervoranmeldung]"),
    ("Koeln", "[Ko\u{308}ln]"),
    ("poet", "a pot"),
    ("travaux", "le [travail]"),
    ("l'usine", "une [usine]"),
    ("factuur", "twee [facturen]"),
    ("stukken", "een [stuk]"),
    ("lápices", "un [lápiz]"),
    ("الشركات", "[شركة]"),
    ("٢٠٢٥", "[2025]"),
    ("co-operate", "we [cooperated]"),
    ("\"an email now\"", "send [an e-mail now]"),
    ("usa", "the [U.S.A]."),
    ("timesheet", "my [time sheet]"),
    ("\"notable\"", "not able"),
    ("9,870.50", "[9870.50]"),
    ("9870", "98.70"),
    ("1.12.2024", "11.2.2024"),
    ("20250131", "on [2025-01-31]"),
    ("NL91 ABNA 0417 1643 00", "[NL91ABNA0417164300]"),
    ("030/1234-5678", "call [030 123 456 78]"),
    ("AB-77-12*", "[AB-77-1234] AB-78-1234"),
    ("AB-77-12", "AB-77-1234"),
    ("\"green ho*\"", "a [green house], a red house"),
    ("order", "[order]#5"),
    ("\"warehou\"", "warehouse"),
    ("lease -term*", "lease terminated"),
    ("lease -term", "[lease] terminated"),
    ("(cat OR dog) AND food", "[dog] [food]"),
    ("(cat OR dog) AND food", "fish food"),
    ("food AND NOT (cat OR dog)", "dog food"),
    ("\"red fox\" OR \"grey owl\"", "a [grey owl]"),
    ("salt not pepper", "[salt], [pepper]"),
    ("AND", "this [and] that"),
];

#[test]
fn each_rule_marks_what_it_matches() {
    let texts: Vec<_> = CASES.iter().map(|case| case.1.replace(['[', ']'], "")).collect();
    let (index, _dir) = index_of(&texts.iter().map(|it| ("", it.as_str())).collect::<Vec<_>>());
    for (key, (query, expected)) in (0..).zip(CASES) {
        let matches = index.search(TENANT, query, &|it| it == key).unwrap();
        assert_eq!(
            (matches.contains(key), suggestion(&matches)),
            (expected.contains('['), None),
            "{query}"
        );
        let found = marked(&index, query, key).map(|it| it.0);
        assert_eq!(found.as_ref().unwrap_or(&texts[key as usize]), expected, "{query}");
    }
}

#[test]
fn exact_matches_rank_first() {
    let long = format!("AB-40017 li@example.org {}", "filler ".repeat(500));
    let (index, _dir) = index_of(&[
        ("offer AB-400170", "offer offer, mei.li@example.org"),
        ("a", &long),
        ("b", "Transport"),
        ("c", "Port"),
    ]);
    check(&index, "offer AB-40017", &[1, 0]);
    check(&index, "where is the offer with AB-40017?", &[1, 0]);
    check(&index, "li@example.org", &[1, 0]);
    check(&index, "port", &[3, 2]);
}

#[test]
fn a_suggestion_keeps_the_rest_of_the_query() {
    let (index, _dir) = index_of(&[("", "Gebühren house"), ("", "mouse"), ("", "mouse 12345")]);
    for (query, expected) in [
        ("Gebürhen AND huose -mosue", Some("Gebühren AND house -mosue")),
        ("XOUSE", Some("MOUSE")),
        ("house", None),
        ("\"huose\"", None),
        ("12346", None),
    ] {
        let matches = index.search(TENANT, query, &|_| true).unwrap();
        assert_eq!(suggestion(&matches).as_deref(), expected);
        assert_eq!(matches.suggestion(|_| crate::Result::Ok(None)), Ok(None));
    }
}

#[test]
fn any_part_of_a_name_is_found() {
    let result =
        runner(2).run(&vec(("[a-eA-Eü0-3_.-]{12}", 0..9_usize, 3..9_usize), 60), |cases| {
            let (index, _dir) = index_of(&cases.iter().map(|it| (&*it.0, "")).collect::<Vec<_>>());
            for (key, (name, start, length)) in (0..).zip(&cases) {
                let part: String = name.chars().skip(*start).take(*length).collect();
                let matches =
                    index.search(TENANT, part.trim_start_matches('-'), &|it| it == key)?;
                assert_eq!(
                    matches.contains(key),
                    part.contains(char::is_alphanumeric),
                    "{part} {name}"
                );
            }
            Ok(())
        });
    result.unwrap();
}

/// P7: a caller sees what an index of only their own files would show, apart from scores.
#[test]
fn hidden_files_change_no_match_highlight_or_suggestion() {
    const READABLE: Key = 6;
    let word = "([abn]{5,7}|[ab]{4}(en)?|[ab]{14}|[12]{3,6})";
    let (text, query) =
        (format!("{word}([ -]{word}){{0,2}}"), format!(r"{word}\*?( (AND |-)?{word})?"));
    let suggestions = std::cell::Cell::new(0);
    let result =
        runner(4).run(&(vec((&*text, &*text), 60), vec(&*query, 50)), |(items, queries)| {
            let items: Vec<_> = items.iter().map(|(name, text)| (&**name, &**text)).collect();
            let ((all, _all), (own, _own)) =
                (index_of(&items), index_of(&items[..READABLE as usize]));
            // Deleted files and those of another tenant are hidden even if they pass the filter.
            for key in 40..50 {
                all.remove(key)?;
                all.put_name(1, key + 10, items[key as usize].0, b"")?;
                all.put_text(1, key + 10, &plain(items[key as usize].1), b"")?;
            }
            all.commit(b"")?;
            for query in &queries {
                let view = |index: &KeywordIndex| {
                    let matches =
                        index.search(TENANT, query, &|key| !(READABLE..40).contains(&key)).unwrap();
                    let item = |(key, (name, _)): (Key, &(&str, &str))| {
                        (
                            matches.contains(key),
                            matches.highlight(key),
                            matches.highlight_name(key, name),
                        )
                    };
                    (
                        suggestion(&matches),
                        matches.total(),
                        (0..).zip(&items).map(item).collect::<Vec<_>>(),
                    )
                };
                let expected = view(&own);
                assert_eq!(view(&all), expected, "{query}");
                suggestions.set(suggestions.get() + usize::from(expected.0.is_some()));
            }
            Ok(())
        });
    result.unwrap();
    assert!(suggestions.get() > 5);
}

#[test]
fn scores_do_not_spell_out_a_hidden_word() {
    let probes = "secrax secrex xxxtail xxxtoil k7f k7g";
    let (index, _dir) = index_of(&[(probes, probes), ("secret", "secret cocktail k7f2")]);
    for [right, wrong] in [["secre", "secra"], ["tail", "toil"], ["k7f", "k7g"]] {
        let own = |query| index.search(TENANT, query, &|key| key == 0).unwrap().top(1, |it| it)[0];
        assert_eq!((own(right), hits(&index, right).len()), (own(wrong), 2), "{right}");
    }
}
