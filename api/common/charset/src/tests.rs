//! Text in legacy encodings, in Unicode, and binary content.

use encoding_rs::Encoding;
use proptest::prelude::{ProptestConfig, any, proptest};
use proptest::test_runner::RngSeed;

use crate::{decode, encoding_of};

#[test]
fn a_sentence_is_decoded_also_among_ascii_lines() {
    let ascii = "1,2,3\n".repeat(20_000);
    for (label, sentence) in [
        ("windows-1252", "Übergrößen für “Café” kosten 5 €"),
        ("windows-1250", "Příliš žluťoučký kůň úpěl ďábelské ódy."),
        ("windows-1251", "Годовой отчёт"),
        ("gbk", "这是一个用于测试的中文文件。"),
        ("shift_jis", "これは日本語の文書です。"),
        ("iso-2022-jp", "これは日本語の文書です。"),
        ("euc-kr", "이것은 한국어 문서입니다."),
    ] {
        let encoding = Encoding::for_label(label.as_bytes()).unwrap();
        for text in [sentence, &format!("{ascii}{sentence}\r\n1,2,3")] {
            assert!(decode(&encoding.encode(text).0, None).as_deref() == Some(text), "{label}");
        }
    }
}

#[test]
fn unicode_precedes_a_declaration_and_a_declaration_precedes_detection() {
    let cases: [(&[u8], Option<&str>); 5] = [
        (b"\xff\xfea\0", Some("UTF-16LE")),
        ("Grüße".as_bytes(), Some("UTF-8")),
        (b"\xc3\xa4\xc3\xb6\xc3\xbc\xe2\x82", Some("UTF-8")),
        (b"M\x9fller", Some("macintosh")),
        (b"a\0b\0c\0", None),
    ];
    for (content, expected) in cases {
        let found = encoding_of(content, Some(encoding_rs::MACINTOSH));
        assert_eq!(found.map(Encoding::name), expected, "{content:?}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..Default::default() })]

    #[test]
    fn utf8_is_never_reinterpreted(text in "\\PC{0,40}") {
        assert_eq!(decode(text.as_bytes(), None).as_deref(), Some(&*text));
    }

    #[test]
    fn an_ascii_line_survives_any_bytes_behind_it(bytes in any::<Vec<u8>>()) {
        let content: Vec<u8> = "name\n".bytes().chain(bytes.iter().map(|it| it | 0x80)).collect();
        assert!(decode(&content, None).unwrap().starts_with("name\n"));
    }
}
