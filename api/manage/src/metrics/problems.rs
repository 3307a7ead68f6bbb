//! The verdict and its problems as metrics.

use api_ops::problems::ProblemKind;
use api_types::v1::cluster::ClusterHealth;
use api_types::v1::console::HealthReport;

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
