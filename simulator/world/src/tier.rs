//! Lets a test with many cases run a sample of them in the quick test tier.

/// Returns every `step`-th case under `tests/run`, and all cases in any other run.
pub fn sample_cases<T>(cases: impl Iterator<Item = T>, step: usize) -> impl Iterator<Item = T> {
    let is_quick = std::env::var("SCAIDRIVE_TEST_TIER").is_ok_and(|tier| tier == "quick");
    cases.step_by(if is_quick { step } else { 1 })
}
