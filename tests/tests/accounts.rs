//! Welcome mail and the import of users, from the command line to a real SMTP server.

use tests::Start;
use tests::smtp::Smtp;

#[test]
fn new_and_imported_users_get_one_welcome_mail_each() {
    let (home, smtp) = (tempfile::tempdir().expect("a directory"), Smtp::start());
    let data = home.path().join("data");
    let start = Start { environment: smtp.environment(), ..Start::at(&data) };
    let server = start.without_search().ready();
    let link = format!("{}/oidc/welcome?key=", server.url);
    let expect_welcome = |to: &str| {
        let message = smtp.wait_for(to);
        assert_eq!(message.subject, "Welcome to ScaiDrive");
        let line = message.body.lines().find(|line| line.starts_with(&link));
        line.unwrap_or_else(|| panic!("no link in {}", message.body)).to_owned()
    };
    server.command(&["user", "add", "ann@example.org", "--welcome"]);
    let first = expect_welcome("ann@example.org");

    let file = home.path().join("users.csv");
    let content =
        b"E-Mail;Name;Groups\r\nann@example.org;;\r\nzoe@example.org;Zo\xeb;Sales\r\nx;;\r\n";
    std::fs::write(&file, content).expect("writable");
    let import = ["user", "import", file.to_str().expect("UTF-8"), "--welcome", "mail"];
    let planned = server.try_command(&[&import[..], &["--dry-run"]].concat());
    assert!(!server.command(&["user", "list"]).contains("zoe@"));
    let done = server.try_command(&import);
    assert_eq!((done.code, &done.output), (Some(1), &planned.output), "{}", done.errors);
    let expected = "3  created  zoe@example.org  Zoë  groups: Sales; welcome mail\n4  failed  x";
    assert!(done.output.contains(expected), "{}", done.output);
    expect_welcome("zoe@example.org");
    assert!(
        server
            .try_command(&import)
            .errors
            .contains("2 unchanged, 0 skipped, 1 failed. Welcome links: 0")
    );

    server.command(&["user", "welcome", "ann@example.org"]);
    assert_ne!(expect_welcome("ann@example.org"), first);
    assert!(server.command(&["user", "welcome", "ann@example.org", "--link"]).starts_with(&link));
    assert!(smtp.messages().is_empty());
}

#[test]
fn an_import_says_which_encoding_it_guessed_and_takes_another() {
    let home = tempfile::tempdir().expect("a directory");
    let server = Start::at(&home.path().join("data")).without_search().ready();
    let file = home.path().join("users.csv");
    std::fs::write(&file, b"email,name\r\nana@example.org,ANA MU\xd1OZ\r\n").expect("writable");
    let import = |options: &[&str]| {
        let import = ["user", "import", file.to_str().expect("UTF-8")];
        server.try_command(&[&import[..], options].concat())
    };
    for options in [&["--dry-run"][..], &[]] {
        let errors = import(options).errors;
        let parts = ["was guessed: windows-125", "--encoding", "UTF-8"];
        assert!(parts.iter().all(|part| errors.contains(part)), "{errors}");
    }
    for (encoding, name) in [("windows-1250", "ANA MUŃOZ"), ("windows-1252", "ANA MUÑOZ")] {
        let named = import(&["--encoding", encoding]);
        assert!(named.output.contains(name), "{}", named.output);
        assert!(!named.errors.contains("guessed"), "{}", named.errors);
    }
}
