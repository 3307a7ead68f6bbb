//! The verdict, its problems and the time left as metrics.

use api_ops::problems::ProblemKind;
use api_types::v1::cluster::ClusterHealth;
use api_types::v1::console::{HealthReport, TimeLeft};

use super::page::Page;

pub(super) fn write(page: &mut Page, health: &HealthReport) {
    let help = "1 while the verdict of `scaidrived status` is healthy; cluster-wide";
    page.gauge("healthy", help, u8::from(health.verdict == ClusterHealth::Healthy));
    let help = "Problems that `scaidrived status` lists, by kind and severity: critical, warning \
                or info; cluster-wide";
    page.metric("gauge", "scaidrive_problems", help);
    for kind in ProblemKind::ALL {
        let count = health.problems.iter().filter(|problem| problem.kind == kind.name()).count();
        page.sample(&[("kind", &kind.name()), ("severity", &kind.severity().name())], count);
    }
}

pub(super) fn write_time_left(page: &mut Page, time_left: Option<TimeLeft>) {
    let help = "Estimated time until re-encoding and rebuilding have restored redundancy; \
                cluster-wide. Absent without an estimate";
    page.metric("gauge", "scaidrive_redundancy_time_left_seconds", help);
    if let Some(seconds) = time_left.and_then(|time_left| time_left.seconds) {
        page.sample(&[], seconds);
    }
    let help = "1 while data waits for its redundancy and that work makes no progress; \
                cluster-wide";
    let is_stalled = time_left.is_some_and(|time_left| time_left.is_stalled);
    page.gauge("redundancy_stalled", help, u8::from(is_stalled));
}
