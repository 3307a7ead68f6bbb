//! Exported cells that a spreadsheet could read as formulas.

use api_files::audit_export::as_text;
use proptest::prelude::{ProptestConfig, prop_assert, prop_assert_eq, proptest};
use proptest::test_runner::RngSeed;

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..Default::default() })]

    #[test]
    fn no_cell_starts_a_formula(cell in "[-=+@ ;\"\t\r\na1]{0,8}") {
        let text = as_text(&cell);
        prop_assert_eq!(text.replace('\'', ""), cell);
        for part in text.split([';', '\t', '\r', '\n']) {
            let part = part.trim_start_matches([' ', '"']);
            prop_assert!(!part.starts_with(['=', '+', '-', '@']));
        }
    }
}
