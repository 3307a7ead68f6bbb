//! Prometheus metrics.
//!
//! Labels come from closed sets: a path is the route's pattern, never what a client sent, so that
//! clients cannot fill the memory with series.

use std::sync::OnceLock;
use std::sync::atomic::AtomicU64;

use api_ops::meta::Refusal;
use http::{Method, StatusCode};
use node_base::Duration;
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::Registry;

mod operations;

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct RequestLabels {
    method: &'static str,
    path: String,
    status: u16,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct RouteLabels {
    method: &'static str,
    path: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct TypeLabel {
    r#type: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct DimensionLabel {
    dimension: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ResultLabel {
    result: &'static str,
}

/// The resource use of the node's process.
#[derive(Debug, Clone, Copy, Default)]
pub struct ProcessStats {
    pub cpu_seconds: f64,
    pub resident_bytes: u64,
    pub virtual_bytes: u64,
    pub threads: u64,
    pub open_fds: u64,
    /// `None` if there is no limit.
    pub max_fds: Option<u64>,
    pub start_time_seconds: i64,
}

type ProcessSource = Box<dyn Fn() -> Option<ProcessStats> + Send + Sync>;

/// Counts of one node since its start.
pub struct Metrics {
    registry: Registry,
    requests: Family<RequestLabels, Counter>,
    durations: Family<RouteLabels, Histogram>,
    admin_requests: Family<RequestLabels, Counter>,
    sign_ins: Family<ResultLabel, Counter>,
    process_source: OnceLock<ProcessSource>,
    /// Requests and batch items rejected because of a quota.
    pub quota_rejections: Counter,
    /// Unix time of the cluster's last complete backup, or 0.
    pub last_backup_at: Gauge,
    rate_limited: Family<DimensionLabel, Counter>,
    conflicts: Family<TypeLabel, Counter>,
    pub changes_fetched: Counter,
    pub websockets: Gauge,
    pub cursor_lag_seconds: Gauge<f64, AtomicU64>,
    uploaded_bytes: Counter,
    downloaded_bytes: Counter,
    chunks_deduplicated: Counter,
    operations: operations::OperationMetrics,
}

/// From half a millisecond to half a minute.
fn durations() -> Histogram {
    Histogram::new([
        0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0,
    ])
}

impl Default for Metrics {
    fn default() -> Self {
        Self::new()
    }
}

impl Metrics {
    pub fn new() -> Self {
        let mut metrics = Self {
            registry: Registry::default(),
            requests: Family::default(),
            durations: Family::new_with_constructor(durations),
            admin_requests: Family::default(),
            sign_ins: Family::default(),
            process_source: OnceLock::new(),
            quota_rejections: Counter::default(),
            last_backup_at: Gauge::default(),
            rate_limited: Family::default(),
            conflicts: Family::default(),
            changes_fetched: Counter::default(),
            websockets: Gauge::default(),
            cursor_lag_seconds: Gauge::default(),
            uploaded_bytes: Counter::default(),
            downloaded_bytes: Counter::default(),
            chunks_deduplicated: Counter::default(),
            operations: operations::OperationMetrics::default(),
        };
        metrics.register();
        metrics.register_administration();
        metrics
    }

    /// The library adds `_total` to the names of counters.
    fn register(&mut self) {
        let to = self.registry.sub_registry_with_prefix("scaidrive");
        to.register("requests", "HTTP API requests, by route pattern", self.requests.clone());
        let help = "Time from a request's headers to the response's headers";
        to.register("request_duration_seconds", help, self.durations.clone());
        let help = "Requests rejected by a rate limit";
        to.register("rate_limit_rejections", help, self.rate_limited.clone());
        let help = "Change feed entries sent to clients";
        to.register("sync_changes_fetched", help, self.changes_fetched.clone());
        to.register("sync_conflicts", "Sync conflicts, by type", self.conflicts.clone());
        to.register(
            "sync_websocket_connections",
            "Open WebSocket connections",
            self.websockets.clone(),
        );
        let help = "Age of the oldest entry in the latest change feed response";
        to.register("sync_cursor_lag_seconds", help, self.cursor_lag_seconds.clone());
        to.register("uploads_bytes", "File content uploaded", self.uploaded_bytes.clone());
        let help = "File content downloaded";
        to.register("downloads_bytes", help, self.downloaded_bytes.clone());
        let help = "Uploaded chunks that were already stored";
        to.register("chunks_deduplicated", help, self.chunks_deduplicated.clone());
        self.operations.register(to);
    }

    fn register_administration(&mut self) {
        // A series that starts at 1 has no rate, so the first failure would go unnoticed.
        for result in ["success", "failure", "throttled", "suspended"] {
            self.sign_ins.get_or_create(&ResultLabel { result }).inc_by(0);
        }
        let to = self.registry.sub_registry_with_prefix("scaidrive");
        let help = "Calls of scaidrived commands on the private socket";
        to.register("admin_requests", help, self.admin_requests.clone());
        let help = "Password sign-ins by result: success, failure, throttled or suspended";
        to.register("sign_ins", help, self.sign_ins.clone());
        let help = "Requests and batch items rejected because of a quota";
        to.register("quota_rejections", help, self.quota_rejections.clone());
        let help = "Unix time of the last complete backup made through this node, or 0";
        to.register("last_backup_timestamp_seconds", help, self.last_backup_at.clone());
    }

    /// Sets where the `process_*` metrics come from. Only the first call has an effect.
    pub fn set_process_source(
        &self,
        source: impl Fn() -> Option<ProcessStats> + Send + Sync + 'static,
    ) {
        self.process_source.get_or_init(|| Box::new(source));
    }

    /// Counts the rejection of one item of a batch, whose request succeeds as a whole.
    pub fn item_rejected(&self, refusal: &Refusal) {
        self.quota_rejections.inc_by(u64::from(matches!(refusal, Refusal::QuotaExceeded { .. })));
    }

    /// Counts a call on the private socket.
    pub fn admin_request(&self, method: &Method, path: &str, status: StatusCode) {
        let (method, path, status) = (method_label(method), path.to_owned(), status.as_u16());
        self.admin_requests.get_or_create(&RequestLabels { method, path, status }).inc();
    }

    /// Counts a password sign-in.
    pub fn sign_in(&self, result: &'static str) {
        self.sign_ins.get_or_create(&ResultLabel { result }).inc();
    }

    /// Counts a completed request.
    pub fn request(&self, method: &Method, path: &str, status: StatusCode, took: Duration) {
        let method = method_label(method);
        let path = path.to_owned();
        let route = RouteLabels { method, path: path.clone() };
        self.durations.get_or_create(&route).observe(took.as_secs_f64());
        let labels = RequestLabels { method, path, status: status.as_u16() };
        self.requests.get_or_create(&labels).inc();
    }

    pub fn rate_limited(&self, dimension: &'static str) {
        self.rate_limited.get_or_create(&DimensionLabel { dimension }).inc();
    }

    pub fn conflict(&self, kind: &'static str) {
        self.conflicts.get_or_create(&TypeLabel { r#type: kind }).inc();
    }

    /// Returns the resource use of the process, if a source is set.
    pub fn process(&self) -> Option<ProcessStats> {
        self.process_source.get()?()
    }

    /// Encodes all counters as OpenMetrics.
    pub fn text(&self) -> Result<String, std::fmt::Error> {
        let mut text = String::new();
        encode(&mut text, &self.registry)?;
        Ok(text)
    }
}

fn method_label(method: &Method) -> &'static str {
    match method.as_str() {
        "GET" => "GET",
        "HEAD" => "HEAD",
        "POST" => "POST",
        "PUT" => "PUT",
        "PATCH" => "PATCH",
        "DELETE" => "DELETE",
        "OPTIONS" => "OPTIONS",
        "PROPFIND" => "PROPFIND",
        "PROPPATCH" => "PROPPATCH",
        "MKCOL" => "MKCOL",
        "COPY" => "COPY",
        "MOVE" => "MOVE",
        "LOCK" => "LOCK",
        "UNLOCK" => "UNLOCK",
        _ => "OTHER",
    }
}
