use proptest::prelude::{ProptestConfig, any, proptest};
use proptest::test_runner::RngSeed;

use super::FolderMap;

const TABLE: &str = "folder,owner,share,contributors,readers\n\
                     homes/jürgen,ann@example.com,,,\n\
                     Sales,,Vertrieb Süd,\"bob@example.com; Sales team\",Auditors\n";
const MEANING: &str = "homes/jürgen > personal:ann@example.com [] | Sales > team:vertrieb süd \
    [bob@example.com contributor, group Auditors reader, group Sales team contributor]";

fn describe(map: &FolderMap) -> String {
    let mappings = map.mappings.iter().map(|mapping| {
        let members: Vec<_> =
            mapping.members.iter().map(|it| format!("{} {}", it.0, it.1)).collect();
        format!("{} > {} [{}]", mapping.shown_folder(), mapping.share_id(), members.join(", "))
    });
    mappings.collect::<Vec<_>>().join(" | ")
}

fn check(table: &[u8], expected: Result<&str, &str>) {
    let shown = String::from_utf8_lossy(table);
    match (FolderMap::parse(table), expected) {
        (Ok(map), Ok(expected)) => assert_eq!(describe(&map), expected, "{shown}"),
        (Err(problem), Err(part)) => assert!(problem.contains(part), "{shown}: {problem}"),
        (other, _) => panic!("{shown}: {other:?}"),
    }
}

#[test]
fn a_table_means_the_same_however_it_is_saved() {
    let texts = [
        TABLE.to_owned(),
        format!("\u{feff}{}", TABLE.replace('\n', "\r\n")),
        format!("sep=;\n{}", TABLE.replace(',', ";")),
        format!("Folders to move,,\n\n{},,,,\n", TABLE.replace('\n', "\r")),
        TABLE.replace(',', "\t").replace("folder", " Folder ").replace("readers", "VIEWERS"),
        TABLE.replace("homes/", ".\\homes\\").replace("ann@example.com", "Ann <ANN@example.com>"),
        TABLE.replace("folder,owner,share", "Ordner,Besitzer,Freigabe").replace("readers", "Leser"),
        TABLE.replace("Auditors\n", "\nSales,,vertrieb süd,,Auditors\n"),
    ];
    for text in texts {
        check(text.as_bytes(), Ok(MEANING));
    }
    let utf16 = "\u{feff}".encode_utf16().chain(TABLE.encode_utf16()).flat_map(u16::to_le_bytes);
    check(&utf16.collect::<Vec<u8>>(), Ok(MEANING));
    let latin: Vec<u8> = TABLE.chars().map(|it| it as u8).collect();
    check(&latin, Ok(MEANING));
    assert_eq!(FolderMap::parse(&latin).unwrap().assumed_encoding, Some("windows-1252"));
}

#[test]
fn a_doubtful_table_is_refused_with_its_row() {
    let cases = [
        ("a,,,,", "row 2: the folder \"a\" has neither"),
        (",,S,,", "row 2: the folder is empty"),
        ("\n../a,,S,,", "row 3: the folder \"../a\" leaves"),
        ("a,ann,,,", "row 2: the owner \"ann\" is not"),
        ("a,ann@x,,bob@x,", "row 2: a personal share has no members"),
        ("a,,S,bob@@x,", "row 2: \"bob@@x\" is not an e-mail"),
        ("a,,S,ann@x,bob@x,", "row 2: it has more cells"),
        ("a,,S,,ann@x,bob@x", "row 2: it has more cells"),
        ("a,,S,\"ann@x,\nb,,T,,", "row 2: a quotation mark"),
        ("a,,S,,\nb,,s,,", "row 3: row 2 has another folder"),
        ("a,ann@x,S,,\na,bob@x,S,,", "row 3: row 2 has another owner"),
        ("a,,S\x1b[0m,,", "row 2: it has an invisible"),
        ("", "no rows"),
    ];
    for (rows, problem) in cases {
        check(format!("folder,owner,share,readers,managers\n{rows}\n").as_bytes(), Err(problem));
    }
    check(b"folder,share,exclude\na,S,*.tmp", Err("row 2: \"*.tmp\" in the column exclude"));
    check(b"a,ann@x\n", Err("no header"));
    check(b"folder,owner,Owner\na,ann@x,bob@x", Err("two columns for the owner"));
    check(b"PK\x03\x04folder,owner", Err("no readable Excel workbook"));
}

#[test]
fn a_folder_may_start_with_the_source() {
    let cases = [
        ("/srv/data", "/srv/data/a", "a"),
        ("/srv/data", "/srv/data", "/"),
        ("/srv/data", "srv/data/a", "srv/data/a"),
        ("/srv/data", "/a", "a"),
        (r"\\?\D:\data", r"D:\data\a\b", "a/b"),
        ("box:", "box:a/b", "a/b"),
        ("box:a", "box:a/b", "b"),
    ];
    for (root, folder, expected) in cases {
        let mut map = FolderMap::parse(format!("folder,share\n{folder},S").as_bytes()).unwrap();
        map.make_relative(&[root]);
        assert_eq!(map.mappings[0].shown_folder(), expected, "{folder}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..Default::default() })]

    #[test]
    fn no_table_maps_a_folder_outside_the_source(
        folder in "(\\.\\.|[a./\\\\]){1,6}",
        rest in "[a.,;\"@<>:é \n]{0,6}",
    ) {
        let table = format!("folder,share,readers\n{folder},S,{rest}").into_bytes();
        for mapping in FolderMap::parse(&table).into_iter().flat_map(|map| map.mappings) {
            assert!(mapping.folder.iter().all(|name| !matches!(name.as_str(), "" | "." | "..")));
        }
    }

    #[test]
    fn a_quoted_folder_arrives_unchanged(
        name in "[a-z][a-z,;|é#\t ]{0,12}[a-z]",
        is_tab in any::<bool>(),
    ) {
        let table = format!("folder~share\n\"{name}\"~S\n");
        let map = FolderMap::parse(table.replace('~', if is_tab { "\t" } else { ";" }).as_bytes());
        assert_eq!(map.unwrap().mappings[0].folder, [name]);
    }
}
