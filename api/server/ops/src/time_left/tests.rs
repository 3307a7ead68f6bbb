use node_base::Duration;
use node_world::Instant;
use proptest::collection::vec;
use proptest::prelude::{ProptestConfig, any, prop_assert, prop_assert_eq, proptest};
use proptest::test_runner::RngSeed;

use super::estimate::Estimate::{Seconds, Stalled};
use super::estimate::{
    Estimate, History, SAMPLE_AGE_MAX, SECONDS_MAX, STALLED_AFTER, Sample, WINDOW, combine, round,
};

fn at(seconds: u64) -> Instant {
    Instant::from_nanos(0).after(Duration::from_secs(seconds))
}

/// Samples `left` and `done` every two seconds from `start` to `end`, and estimates at the end.
fn observe(start: u64, end: u64, backlog: impl Fn(u64) -> (u64, u64)) -> Option<Estimate> {
    let mut history = History::default();
    for second in (start..=end).step_by(2) {
        let (left, done) = backlog(second);
        history.push(Sample { at: at(second), left, done });
    }
    history.estimate(backlog(end).0, at(end))
}

fn is_within(estimate: Option<Estimate>, seconds: u64, percent: u64) -> bool {
    matches!(estimate, Some(Seconds(it)) if it.abs_diff(seconds) <= 10 + seconds * percent / 100)
}

#[test]
fn times_are_rounded_as_people_say_them() {
    let cases = [(0, 10), (24, 20), (56, 60), (89, 60), (250, 240), (1_300, 1_200), (5_300, 5_400)];
    for (seconds, expected) in cases.into_iter().chain([(12_000, 10_800), (250_000, 259_200)]) {
        assert_eq!(round(seconds), expected, "{seconds}");
    }
}

#[test]
fn there_is_no_estimate_without_a_rate() {
    let steady = |second| (1_000 - second, 0);
    assert_eq!(observe(0, 4, steady), None);
    assert_eq!(observe(0, 6, steady), Some(Seconds(900)));
    assert_eq!(observe(0, 200, |second| (1_000 + second, 0)), None, "a scan finds more");
    assert_eq!(observe(0, 200, |second| (1_000, second)), None, "only the counter moves");
    assert_eq!(observe(0, 40, |second| (if second < 10 { 900 } else { 800 }, 0)), None);
}

#[test]
fn old_samples_give_no_estimate() {
    let mut history = History::default();
    (0..10).for_each(|second| history.push(Sample { at: at(second), left: 69 - second, done: 0 }));
    assert_eq!(history.estimate(60, at(9).after(SAMPLE_AGE_MAX)), Some(Seconds(60)));
    assert_eq!(history.estimate(60, at(10).after(SAMPLE_AGE_MAX)), None);
}

#[test]
fn a_trickle_counts_as_stalled() {
    assert_eq!(observe(0, 100, |second| (5_000_000 - second / 20, 0)), Some(Stalled));
    assert_eq!(observe(0, 100, |second| (5_000_000 - second, 0)), Some(Seconds(58 * 86_400)));
}

#[test]
fn the_slowest_backlog_gives_the_time_and_the_largest_the_state() {
    let (fast, slow) = (Some(Seconds(60)), Some(Seconds(600)));
    assert_eq!(combine(&[]), None);
    assert_eq!(combine(&[(900, fast), (500, slow)]), slow);
    assert_eq!(combine(&[(900, fast), (1, None), (2, Some(Stalled))]), fast);
    assert_eq!(combine(&[(900, None), (500, fast)]), None);
    assert_eq!(combine(&[(900, Some(Stalled)), (500, fast)]), Some(Stalled));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..Default::default() })]

    #[test]
    fn rounding_keeps_the_order_and_stays_close(a in 0..SECONDS_MAX, shift in 0..23u32) {
        let seconds = a >> shift;
        prop_assert!(round(seconds) <= round(seconds + 1));
        prop_assert_eq!(round(round(seconds)), round(seconds));
        prop_assert!(round(seconds).abs_diff(seconds) <= 10.max(seconds / 3));
    }

    /// The start of the observation is the moment at which some node began to sample.
    #[test]
    fn a_steady_rate_gives_the_true_time_on_every_node(
        rate in 1..50_000u64, wait in 0..50u64, worked in 10..400u64, rest in 1..1_000_000u64,
        start in 0..400u64,
    ) {
        let end = wait + worked;
        let backlog = |second: u64| (rate * (end + rest - second.max(wait)), 0);
        prop_assert_eq!(observe(start.min(end - 10), end, backlog), Some(Seconds(round(rest))));
    }

    #[test]
    fn batches_give_about_the_true_time(
        batch in 1..5_000u64, period in 1..20u64, end in 120..400u64, rest in 600..100_000u64,
    ) {
        let backlog = |second: u64| (batch * ((end + rest) / period - second / period), 0);
        prop_assert!(is_within(observe(0, end, backlog), rest, 45));
    }

    #[test]
    fn the_estimate_follows_a_new_rate(old in 1..900u64, new in 1..900u64, rest in 1..9_000u64) {
        let end = 300 + WINDOW.as_secs();
        let backlog = |second: u64| {
            (old * 300u64.saturating_sub(second) + new * (end + rest - second.max(300)), 0)
        };
        prop_assert_eq!(observe(0, end, backlog), Some(Seconds(round(rest))));
    }

    #[test]
    fn work_is_stalled_only_after_a_minute_without_progress(
        rate in 1..9_000u64, worked in 5..200u64, paused in 0..200u64,
    ) {
        let (worked, paused) = (2 * worked, 2 * paused);
        let backlog = |second: u64| (rate * (1_000 - second.min(worked)), second.min(worked));
        let estimate = observe(0, worked + paused, backlog);
        prop_assert!(estimate.is_some());
        prop_assert_eq!(estimate == Some(Stalled), paused >= STALLED_AFTER.as_secs());
    }

    #[test]
    fn any_samples_give_a_bounded_time(
        samples in vec((0..30u64, any::<u64>(), 0..64u32, any::<u64>()), 0..80), left: u64,
    ) {
        let (mut history, mut now) = (History::default(), 0);
        for (gap, left, shift, done) in samples {
            now += gap;
            history.push(Sample { at: at(now), left: left >> shift, done });
        }
        if let Some(Seconds(seconds)) = history.estimate(left, at(now)) {
            prop_assert!((10..=SECONDS_MAX).contains(&seconds));
        }
    }
}
