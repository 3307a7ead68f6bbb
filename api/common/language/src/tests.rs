use proptest::prelude::{ProptestConfig, prop_assert_eq, proptest};
use proptest::test_runner::RngSeed;

use crate::Language::{self, Dutch, English, French, German, Pseudo, Spanish};
use crate::{Message, message};

#[test]
fn the_best_supported_language_is_chosen() {
    for (header, expected) in [
        ("", English),
        ("*", English),
        ("DE-ch", German),
        ("fr,de", French),
        ("ja, nl;q=0.8, en;q=0.5", Dutch),
        ("en;q=0.1, es ; q=0.2", Spanish),
        ("de;q=0", English),
        ("de;q=NaN,fr;,den", English),
        ("en-XA", Pseudo),
    ] {
        assert_eq!(Language::negotiate(header), expected, "{header}");
    }
}

#[test]
fn messages_have_plurals_and_fall_back_to_english() {
    let items = |language: Language, n| language.tr_count("{count} item", "{count} items", n);
    assert_eq!(items(German, 0), "0 Elemente");
    assert_eq!(items(French, 0), "0 élément");
    assert_eq!(items(Dutch, 1_234_567), "1.234.567 items");
    assert_eq!(items(Spanish, 1_234), "1234 elementos");
    assert_eq!(items(Pseudo, 1), "[1 íítéém]");
    let unknown = "Not in any catalogue";
    assert_eq!(German.tr(unknown), unknown);
}

#[test]
fn sizes_and_dates_follow_the_language() {
    let sizes = [0, 999, 1_536, 34_000, 150_400, 999_999, u64::MAX].map(|it| German.size(it));
    assert_eq!(sizes, ["0 B", "999 B", "1,5 kB", "34 kB", "150 kB", "1 MB", "18.447 PB"]);
    assert_eq!(French.size(2_500_000), "2,5 Mo");
    let december = 334 * 86_400_000 + 3_660_000;
    for (language, expected) in [
        (English, "1 December 1970"),
        (German, "1. Dezember 1970"),
        (French, "1er décembre 1970"),
        (Dutch, "1 december 1970"),
        (Spanish, "1 de diciembre de 1970"),
    ] {
        let (date, time) = language.date_and_time(december).unwrap();
        assert_eq!([date, time], [expected, "01:01"]);
    }
    assert_eq!(French.date_and_time(86_400_000).unwrap().0, "2 janvier 1970");
    assert_eq!(German.date_and_time(i64::MAX), None);
}

#[test]
fn a_message_is_translated_from_its_template_and_its_names_are_kept() {
    let full = || Message::from("the disk is full");
    let writing = Message::join([message!("writing {path}", path = "a: b"), full()]);
    assert_eq!(English.translate(&writing), "writing a: b: the disk is full");
    for (message, german) in [
        (writing, "Fehler beim Schreiben von a: b: der Datenträger ist voll"),
        (full().with_subject("Quit"), "Quit: der Datenträger ist voll"),
        (full().with_subject("a").without_subject("a").unwrap(), "der Datenträger ist voll"),
        (full().with_english("Reworded.".to_owned()), "Der Datenträger ist voll."),
        (
            message!("{path} is already synced", path = "Paused"),
            "Paused wird bereits synchronisiert",
        ),
        ("the name a is taken".into(), "the name a is taken"),
    ] {
        assert_eq!(German.translate(&message), german);
    }
    let nested = message!("cannot sign in: {reason}", reason = full());
    assert!(German.translate(&nested).ends_with("der Datenträger ist voll"));
    assert_eq!(German.try_translate(&Message::from("A new rule.").with_subject("Quit")), None);
}

#[test]
fn a_size_is_decimal_in_the_app_and_binary_on_the_command_line() {
    let [free, limit] = [Message::size(0, "0 B"), Message::size(1_536, "1.5 KiB")];
    let message = message!("{free} of {limit} is free", free, limit).with_subject("a");
    assert_eq!(message.as_str(), "a: 0 B of 1.5 KiB is free");
    assert_eq!(English.translate(&message), "a: 0 B of 1.5 kB is free");
    assert!(French.translate(&message).contains("1,5 ko"));
    let reworded = message!("writing {path}", path = "a").with_english("Reworded.".to_owned());
    assert_eq!(English.try_translate(&reworded), None);
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn values_are_not_templates(a in "(\\{b\\}|[{}ä]){0,5}", b in "(\\{a\\}|[{}ä]){0,5}") {
        let filled = crate::fill("{b}, {a}.", &[("a", &a), ("b", &b)]);
        prop_assert_eq!(filled, [&b, ", ", &a, "."].concat());
    }

    #[test]
    fn a_name_survives_translation(name in "[a-zé{}]([a-zé{}./]|: | ){0,12}[a-z]") {
        let english = message!("the folder {path} is missing", path = name);
        prop_assert_eq!(German.translate(&english), format!("der Ordner {name} fehlt"));
    }

    #[test]
    fn malformed_entries_are_skipped(noise in "[-,;=q0-9. *äx]{0,30}") {
        prop_assert_eq!(Language::negotiate(&(noise + ",nl;q=0.1")), Dutch);
    }
}
