//! P1: a fault in the erasure code makes reads fail, and no client gets its wrong bytes.

use super::{simulator, text};

#[test]
fn a_wrong_decoding_is_found_and_reaches_no_client() {
    let found = text(&simulator(&["plant", "wrong-decoding"]).stdout);
    let seed = found.split_whitespace().skip_while(|word| *word != "replay").nth(1);
    let seed = seed.unwrap_or_else(|| panic!("no seed found the bug: {found}"));
    let output = simulator(&["replay", seed, "--plant", "wrong-decoding"]);
    let report = text(&output.stdout) + &text(&output.stderr);
    assert!(report.contains("its version cannot be read"), "{report}");
    assert!(!report.contains("other bytes"), "{report}");
}
