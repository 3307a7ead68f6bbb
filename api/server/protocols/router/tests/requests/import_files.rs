//! The forms of CSV files that the import reads, and those that it reports.

use api_manage::import_file::{ROWS_MAX, RowContent, parse};
use api_ops::meta::command::account::ImportRow;
use proptest::prelude::{ProptestConfig, any, prop, prop_assert, prop_assert_eq, proptest};
use proptest::test_runner::RngSeed;

/// Returns one line per row: `LINE address|name|groups`, or why the row or file is not imported.
fn read(content: &[u8]) -> String {
    let file = match parse(content, None) {
        Ok(file) => file,
        Err(message) => return message,
    };
    let rows = file.rows.into_iter().map(|row| match row.content {
        RowContent::Import(it) => {
            let (email, name) = (it.email.unwrap_or_default(), it.name.unwrap_or_default());
            let role = if it.is_administrator { " admin" } else { "" };
            format!("{} {email}|{name}|{}{role}", row.line, it.groups.join("+"))
        }
        RowContent::Merged(line) => format!("{} merged {line}", row.line),
        RowContent::Skipped(reason) => format!("{} skipped: {reason}", row.line),
        RowContent::Invalid(reason) => format!("{} invalid: {reason}", row.line),
    });
    rows.collect::<Vec<_>>().join("\n")
}

#[test]
fn exports_of_other_programs_are_read() {
    let cases: &[(&[u8], &str)] = &[
        (b"email,name,groups\na@x.org,Ann,\"Sales, Legal\"", "2 a@x.org|Ann|Sales+Legal"),
        (b"email,group,groups\na@x.org,-,N/A; #N/A; (none); NA; C#", "2 a@x.org||NA+C#"),
        (b"email,groups\na@x.org,\"E=mc2, Level=2\"", "2 a@x.org||E=mc2+Level=2"),
        (
            b"email, name, groups\rj@x.org, \"Mu\xcc\x88ller, Jo\", \"A, B\"",
            "2 j@x.org|M\u{fc}ller, Jo|A+B",
        ),
        (b"email,name,note\na@x.org,Ann,Lu\x92s", "2 a@x.org|Ann|"),
        (b"email,groups\na@x.org,\"Sales, EMEA; Legal\"", "2 a@x.org||Sales, EMEA+Legal"),
        (
            b"sep=;\r\nName;Vorname;E-Mail-Adresse\r\nM\xfcller;J\xfcrgen;j@x.org\r\n;;\r\n",
            "3 j@x.org|J\u{fc}rgen M\u{fc}ller|",
        ),
        (b"\xef\xbb\xbfGroups\r\rE-mail\tName\r\rAnn <a@x.org>\t Ann  Lee ", "5 a@x.org|Ann Lee|"),
        (
            b"First Name [Required],Last Name [Required],Email Address [Required],\
              Status [READ ONLY],Recovery Email\nAnn,Lee,a@x.org,Active,p@y.org\n\
              Bo,Ek,b@x.org,Suspended,",
            "2 a@x.org|Ann Lee|\n3 skipped: the status is \"Suspended\", not active",
        ),
        (
            b"Block credential,Display name,User principal name\nFALSCH,Ann,a@x.org\n\
              True,Bo,b@x.org\nFalse,Cy,c_y.org#EXT#@x.org",
            "2 a@x.org|Ann|\n3 skipped: the account is disabled\n\
             4 skipped: an external account; share a folder to invite a guest",
        ),
        (
            b"version:v1.0\nName [displayName] Required,User name [userPrincipalName] Required,\
              mail\nAnn,u1@x.org,a@x.org\nBo,u2@x.org,",
            "3 a@x.org|Ann|\n4 u2@x.org|Bo|",
        ),
        (
            b"group,email,role,admin_role\nSales,a@x.org,admin,\nLegal,A@x.org,,\nEmpty,,,\n\
              ,b@x.org,,tenant_admin",
            "2 a@x.org||Sales+Legal\n3 merged 2\n4 ||Empty\n5 b@x.org|| admin",
        ),
    ];
    for (content, expected) in cases {
        assert_eq!(read(content), *expected);
    }
}

#[test]
fn what_is_unclear_is_reported_with_its_line() {
    let long = format!("email\n{}", "a@x.org\n".repeat(ROWS_MAX + 1));
    let wide_header = format!("email{}", ",".repeat(300_000));
    let wide_row = format!("email\na@x.org\n\n{}\nb@x.org", ",".repeat(300_000));
    let open_quote = format!("email\n\"{}", "\u{4e2d}".repeat(100_000));
    let cases: &[(&[u8], &str)] = &[
        (b"", "Nothing was imported: the file has no header row"),
        (b"a@x.org,Ann\nb@x.org,Bo", "Nothing was imported: the file has no header row"),
        (b"email,name\n\n", "The file has no rows below its header on line 1"),
        (b"PK\x03\x04email", "Nothing was imported: the file is no readable Excel workbook"),
        (wide_header.as_bytes(), "Nothing was imported: row 1 is longer than"),
        (wide_row.as_bytes(), "Nothing was imported: row 4 is longer than"),
        (open_quote.as_bytes(), "Nothing was imported: row 2 is longer than"),
        (long.as_bytes(), "The file has more than 20000 rows"),
        (b"email,name\n\n\nann,Ann", "4 invalid: \"ann\" is not an e-mail address"),
        (b"email\na@x.org b@x.org", "2 invalid: \"a@x.org b@x.org\" is not an e-mail address"),
        (b"email,name,groups\n,Ann,Sales", "2 invalid: the e-mail address is missing"),
        (b"email,name\na@x.org,Lee, Ann", "2 invalid: \"Ann\" is beyond the last column"),
        (b"email,note\na@x.org,\"x\nb@x.org,y\n", "2 invalid: a quotation mark is not closed"),
        (b"email,name\na@x.org,Ann\na@x.org,Bo", "3 invalid: line 2 has the same address"),
        (b"email\nb5@example", "2 invalid: \"b5@example\" lacks the end of its domain"),
        (b"email,mail\na@x.org,b@x.org", "2 invalid: two columns of one kind"),
        (b"email,admin_role\na@x.org,super_admin", "2 invalid: admin_role is \"super_admin\""),
        (b"email,name\na@x.org,Ann\x1b[0m", "2 invalid: \"Ann\\u{1b}[0m\" has a damaged"),
        (
            b"email,groups\na@x.org,\"CN=Sales,OU=Groups,DC=x,DC=org\"",
            "2 invalid: \"CN=Sales,OU=Groups,DC=x,DC=org\" is a directory's distinguished name",
        ),
        (b"email,groups\na@x.org,\"Legal; cn=a, o=x\"", "2 invalid: \"Legal; cn=a, o=x\" is a"),
        (b"email,enabled\na@x.org,maybe", "2 invalid: \"maybe\" must be true or false"),
    ];
    for (content, expected) in cases {
        let found = read(content);
        assert!(found.lines().last().is_some_and(|it| it.starts_with(expected)), "{found}");
    }
}

#[test]
fn a_guessed_encoding_is_reported_and_a_named_one_is_used() {
    // The name's bytes, the named encoding, the name that is read, and the reported guess.
    type Case<'a> = (&'a [u8], Option<&'a str>, &'a str, Option<&'a str>);
    let cases: &[Case<'_>] = &[
        (b"Ann", None, "Ann", None),
        ("MUÑOZ".as_bytes(), None, "MUÑOZ", None),
        ("MUÑOZ".as_bytes(), Some("windows-1250"), "MUÑOZ", None),
        (b"M\xfcller", None, "Müller", Some("windows-1252")),
        (b"M\xfcller", Some("utf-8"), "Müller", Some("windows-1252")),
        (b"M\x9fller", Some("macintosh"), "Müller", None),
        (b"MU\xd1OZ", Some("CP1252"), "MUÑOZ", None),
        (b"MU\xd1OZ", Some("windows-1250"), "MUŃOZ", None),
        (b"Lu\x92s", Some("macintosh"), "Luís", None),
    ];
    for (bytes, encoding, name, assumed) in cases {
        let content = [b"email,name\na@x.org,".as_slice(), bytes].concat();
        let file = parse(&content, *encoding).expect("a valid file");
        let RowContent::Import(row) = &file.rows[0].content else { panic!("{file:?}") };
        assert_eq!((row.name.as_deref(), file.assumed_encoding), (Some(*name), *assumed));
    }
    let message = parse(b"email\na@x.org", Some("ansi")).expect_err("an unknown encoding");
    assert!(message.starts_with("The encoding \"ansi\" is not supported"), "{message}");
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Default::default()
    })]

    #[test]
    fn what_a_spreadsheet_writes_is_read_back(
        people in prop::collection::vec(
            ("[A-Zé李]([a-zü,;|\"'.-]{0,6} )?[a-zß]", "[A-Z][a-z,;]{0,5}", 0..3_usize), 1..8),
        separator in prop::sample::select(vec![",", ";", "\t"]),
        end in prop::sample::select(vec!["\n", "\r\n", "\r"]),
        quotes_all in any::<bool>(),
        encoding in 0..4,
    ) {
        let write = |cells: [&str; 4]| {
            let is_special = |text: &str| text.contains(['"', '\n']) || text.contains(separator);
            let cell = |text: &str| match quotes_all || is_special(text) {
                true => format!("\"{}\"", text.replace('"', "\"\"")),
                false => text.to_owned(),
            };
            cells.map(cell).join(separator) + end
        };
        let mut text = write(["Name", "Note", "E-mail", "Group"]);
        let (mut expected, mut line) = (Vec::new(), 2_u64);
        for (at, (name, group, blank)) in people.into_iter().enumerate() {
            let email = format!("user{at}@example.org");
            text += &(end.repeat(blank) + &write([&name, "two\nlines", &email, &group]));
            let (email, name, groups) = (Some(email), Some(name), vec![group]);
            let row = ImportRow { email, name, groups, ..ImportRow::default() };
            expected.push((line + blank as u64, RowContent::Import(row)));
            line += blank as u64 + 2;
        }
        let marked = format!("\u{feff}{text}");
        let content: Vec<u8> = match encoding {
            0 => text.into_bytes(),
            1 => marked.into_bytes(),
            2 => marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            _ => marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        };
        let rows = parse(&content, None).expect("a valid file").rows.into_iter();
        prop_assert_eq!(rows.map(|row| (row.line, row.content)).collect::<Vec<_>>(), expected);
    }

    #[test]
    fn any_rows_get_rising_line_numbers_and_only_addresses_are_imported(
        body in "([a@.,;\"\r\n <>é\u{feff}]|a@b[.]c){0,60}"
    ) {
        let file = parse(format!("email,name,groups\n{body}").as_bytes(), None);
        let rows = file.map(|file| file.rows).unwrap_or_default();
        prop_assert!(rows.is_sorted_by(|first, second| first.line < second.line));
        for row in rows {
            if let RowContent::Import(ImportRow { email: Some(email), .. }) = row.content {
                let is_plain = !email.contains([' ', '\n', ',', '"', '<']);
                prop_assert!(is_plain && email.matches('@').count() == 1, "{}", email);
            }
        }
    }
}
