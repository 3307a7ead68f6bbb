//! Selects the features of the whole workspace for a build of one package.
//!
//! Cargo resolves features for the selected packages only, so `cargo test -p raft` would compile
//! many libraries a second time. This package depends on whatever enables a feature. It has no
//! library and no test, so selecting it adds nothing to `--lib`, `--bin NAME` or `--test NAME`.

fn main() {}
