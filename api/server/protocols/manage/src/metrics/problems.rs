//! The verdict, its problems, the failure tolerance and the time left as metrics.

use api_ops::problems::ProblemKind;
use api_types::v1::cluster::ClusterHealth;
use api_types::v1::console::{DetailedHealthReport, HealthReport, TimeLeft};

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

pub(super) fn write_tolerance(page: &mut Page, health: &DetailedHealthReport, zones: usize) {
    page.gauge("zones", "Zones that the nodes are in; cluster-wide", zones);
    let help = "Further zones that can fail, with quorum kept and all files readable; \
                cluster-wide";
    page.gauge("tolerated_zone_failures", help, health.tolerated_zone_failures.unwrap_or(0));
    let help = "Chunks that are stored in only one of several zones, nodes or drives; cluster-wide";
    page.gauge("single_copy_chunks", help, health.single_copy_chunks);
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
