//! How the MCP tool that edits a file replaces text.

use api_manage::v1::mcp::write::{edit, replace_once};

#[test]
fn an_edit_keeps_consistent_crlf() {
    for (file, old, new, expected) in [
        ("one\r\ntwo\r\n", "one", "1\n1b", "1\r\n1b\r\ntwo\r\n"),
        ("one\r\ntwo\r\n", "one\ntwo", "1\r\n2\n3", "1\r\n2\r\n3\r\n"),
        ("one\r\ntwo\r\n", "\ntwo", "", "one\r\n"),
        ("one\r\ntwo\n", "one", "1\n1b", "1\n1b\r\ntwo\n"),
        ("one", "one", "1\n1b", "1\n1b"),
    ] {
        assert_eq!(edit(file, old, new).ok().as_deref(), Some(expected), "{file:?} {old:?}");
    }
}

#[test]
fn an_edit_needs_exactly_one_match() {
    for (text, old, expected) in [
        ("a\r\nb\r\n", "b", Some("a\r\n-\r\n")),
        ("", "", Some("-")),
        ("a", "", None),
        ("a", "b", None),
        ("a a", "a", None),
        ("aaa", "aa", None),
    ] {
        assert_eq!(replace_once(text, old, "-").ok().as_deref(), expected, "{text:?} {old:?}");
    }
}
