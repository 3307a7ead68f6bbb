//! Figures for `cargo xtask bench`, which runs some tests at full size and checks the targets.

/// Whether `cargo xtask bench` runs this test. Baselines are measured only then.
pub fn is_benchmark() -> bool {
    std::env::var_os("SCAIDRIVE_TEST_BENCH").is_some()
}

/// Reports the result of a benchmark row, and its baseline unless that is a fixed budget.
pub fn report_figure(row: &str, ours: f64, baseline: Option<f64>) {
    if is_benchmark() {
        eprintln!("figure {row} {}", serde_json::json!([ours, baseline]));
    }
}
