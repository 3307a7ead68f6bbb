//! Short and long texts in legacy encodings.

use encoding_rs::Encoding;
use proptest::prelude::{ProptestConfig, any, proptest};
use proptest::test_runner::RngSeed;

use crate::{decode, decode_names};

const TEXTS: [(&str, &str); 15] = [
    ("windows-1251", "Отчёт|Привет|Счёт № 5|ИТОГО|Звіт за рік|да"),
    ("koi8-r", "Отчёт|Привет, мир"),
    ("ibm866", "Отчёт|Привет, мир"),
    ("gbk", "报告|你好|中文|合同|发票|季度报告|会议记录|姓名,金额"),
    ("big5", "報告|你好|會議記錄|繁體中文"),
    ("shift_jis", "報告|報告書|日本語|請求書|東京|こんにちは|テスト"),
    ("euc-jp", "報告書|日本語|こんにちは"),
    ("iso-2022-jp", "報告書"),
    ("euc-kr", "보고서|안녕하세요"),
    (
        "windows-1252",
        "Grüße|café|Größe|año|5 €|20 °C|it’s|AÇÃO|à Paris|12 m²|en-tête|mise à jour|mãe",
    ),
    ("windows-1250", "Příliš žluťoučký kůň|Zażółć gęślą jaźń"),
    ("windows-1253", "Καλημέρα"),
    ("windows-1254", "Çalışma günü"),
    ("windows-1255", "שלום עולם"),
    ("windows-1256", "تقرير سنوي"),
];

#[test]
fn a_few_words_are_enough() {
    assert_eq!(decode(b"\xce\xf2\xf7\xb8\xf2", None).unwrap(), "Отчёт");
    let (ascii, mut wrong) = ("1,2,3\n".repeat(2_000), Vec::new());
    for (label, texts) in TEXTS {
        let encoding = Encoding::for_label(label.as_bytes()).unwrap();
        for words in texts.split('|') {
            let line = format!("{words}\r\n");
            for text in [words, &line, &line.repeat(40), &format!("{ascii}{line}{ascii}")] {
                if decode(&encoding.encode(text).0, None).as_deref() != Some(text) {
                    wrong.push((label, words, text.len()));
                }
            }
        }
    }
    assert_eq!(wrong, []);
}

/// Returns `None` if the encoding is reported as unclear.
fn read_names(label: &str, names: &str) -> Option<String> {
    let encoding = Encoding::for_label(label.as_bytes()).unwrap();
    let text = format!("name\r\n{names}\r\n");
    let (content, _, is_lossy) = encoding.encode(&text);
    assert!(!is_lossy, "{names}");
    let decoded = decode_names(&content, None).unwrap();
    (!decoded.is_ambiguous).then(|| decoded.text["name".len()..].trim().to_owned())
}

#[test]
fn names_from_a_mac_and_from_windows_are_distinguished() {
    const WESTERN: &str = "Jürgen Müller|José García|Zoë Lee|Björn Ek|Søren Holm|François Côté|\
        Ana Muñoz|Émile Roy|Uwe Strauß|João Gonçalves|Åsa Berg|Léa Petit|Jörg Schäfer|Ramón López";
    let mut wrong = Vec::new();
    for (label, lists) in [
        ("macintosh", WESTERN),
        ("windows-1252", WESTERN),
        ("windows-1252", "Sean O’Brien|Sales – EMEA|Anna “Annie” Lee|MUÑOZ"),
        ("windows-1252", "Miloš Pešek"),
        ("windows-1250", "Jiří Dvořák, Tomáš Černý|Łukasz Wiśniewski, Bożena Dąbrowska"),
        ("windows-1251", "Иван Петров"),
        ("windows-1254", "Ayşe Yılmaz, Çağla Öztürk"),
        ("shift_jis", "田中 太郎, 鈴木 花子"),
        ("utf-8", "MŸller|JosŽ"),
    ] {
        for names in lists.split('|').chain([lists]) {
            let found = read_names(label, names);
            if found.as_deref() != Some(names) {
                wrong.push((label, names, found));
            }
        }
    }
    assert_eq!(wrong, []);
}

#[test]
fn names_that_fit_two_encodings_are_read_correctly_or_reported() {
    let mut wrong = Vec::new();
    for (label, lists) in [
        ("macintosh", "Luís|Díaz|Noël|Schröder|Ángel|Raúl|équipe|Óscar|Benoît|Jérôme|Mårten|Anaïs"),
        ("windows-1252", "Women’s|Hawai‘i|Šimon|Krška|Çelik|équipe|Mª Luz|Acme®|nord–sud|JOSÉ"),
    ] {
        for names in lists.split('|') {
            wrong.extend(read_names(label, names).filter(|found| found != names));
        }
    }
    assert_eq!(wrong, [""; 0]);
    assert_eq!(read_names("macintosh", "Luís"), None);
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
