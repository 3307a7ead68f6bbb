//! Sign-in, throttling, site discovery, and the routing of requests.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Barrier};
use std::time::{Duration, Instant};

use axum::response::Response;
use serde_json::{Value, json};

use super::delta::DeltaPage;
use super::drive::Drive;
use super::http::{Call, Failure, NOT_FOUND, Outcome, error, form_field, reply, with_header};
use super::transfer::Session;
use super::{Fault, Graph};

/// Small, so that every list has several pages.
const PAGE_ITEMS: usize = 3;
const IN_FLIGHT_MAX: usize = 8;

#[derive(Default)]
pub(super) struct Service {
    pub(super) url: String,
    pub(super) transfer_url: String,
    pub(super) drive: Drive,
    pub(super) faults: Vec<Fault>,
    pub(super) requests: Vec<String>,
    pub(super) units: u64,
    pub(super) page_items: usize,
    pub(super) violations: Vec<String>,
    /// A path, and the permissions that it gets when the next upload session is created.
    pub(super) pending_grant: Option<(String, Vec<Value>)>,
    pub(super) pause: Option<Arc<Barrier>>,
    /// The delta tokens from before a rollback.
    pub(super) rolled_back: BTreeSet<String>,
    /// The next three are keyed by opaque tokens.
    pub(super) delta_pages: BTreeMap<String, DeltaPage>,
    pub(super) sessions: BTreeMap<String, Session>,
    /// An item's id and the index of a version.
    pub(super) downloads: BTreeMap<String, (String, usize)>,
    /// The host that each token is for, and whether it is still valid.
    access_tokens: BTreeMap<String, (String, bool)>,
    retry_at: Option<Instant>,
    /// The requests that arrived since `retry_at` was set.
    rejected: BTreeSet<String>,
    tokens_issued: u64,
}

fn throttled(seconds: u64) -> Response {
    with_header(error(429, "activityLimitReached"), "retry-after", &seconds.to_string())
}

/// Returns the resource units that Microsoft's page "Avoid getting throttled or blocked in
/// SharePoint Online" gives for a request. Throttled requests count too.
fn cost(call: &Call) -> u64 {
    match call.path.rsplit('/').next().unwrap_or_default() {
        _ if !call.path.starts_with("/v1.0/") => 0,
        "permissions" => 5,
        _ if call.method != "GET" => 2,
        "delta" if call.parameter("token").is_some() => 1,
        "delta" | "children" | "versions" | "drives" | "sites" => 2,
        _ => 1,
    }
}

impl Service {
    pub(super) fn new(url: String, transfer_url: String) -> Self {
        Self { url, transfer_url, page_items: PAGE_ITEMS, ..Self::default() }
    }

    pub(super) fn respond(&mut self, call: &Call, is_transfer: bool) -> Response {
        let request = format!("{} {}", call.method, call.path);
        self.requests.push(request.clone());
        self.units += cost(call);
        match self.route(call, is_transfer) {
            Ok(response) => response,
            Err(Failure::Error(code, name)) => error(code, name),
            Err(Failure::Violation(code, rule)) => {
                self.violations.push(format!("{request}: {rule}"));
                error(code, rule)
            }
        }
    }

    pub(super) fn new_token(&mut self) -> String {
        self.tokens_issued += 1;
        format!("{:016x}", self.tokens_issued.wrapping_mul(0x9E37_79B9_7F4A_7C15))
    }

    /// Removes a fault that strikes once. Returns whether it was injected.
    pub(super) fn take_fault(&mut self, fault: Fault) -> bool {
        let index = self.faults.iter().position(|other| *other == fault);
        index.map(|index| self.faults.remove(index)).is_some()
    }

    /// Returns the page of a collection that the request names.
    pub(super) fn page(&self, call: &Call, all: &[Value]) -> Response {
        let start = call.parameter("$skiptoken").and_then(|text| text.parse().ok()).unwrap_or(0);
        let end = all.len().min(start + self.page_items);
        let mut page = json!({ "value": all.get(start..end).unwrap_or_default() });
        if end < all.len() {
            let link = format!("{}{}?$skiptoken={end}", self.url, call.raw_path);
            page["@odata.nextLink"] = json!(link);
        }
        reply(200, page)
    }

    fn route(&mut self, call: &Call, is_transfer: bool) -> Outcome {
        if !is_transfer && call.path.ends_with("/oauth2/v2.0/token") {
            return Ok(self.sign_in(call));
        }
        if let Some(wait) = self.retry_at.and_then(|at| at.checked_duration_since(Instant::now())) {
            // Concurrent requests can be on their way already, but a repetition cannot.
            if !self.rejected.insert(call.target()) || self.rejected.len() > IN_FLIGHT_MAX {
                return Err(Failure::Violation(429, "no request may be sent during Retry-After"));
            }
            return Ok(throttled(wait.as_secs() + 1));
        }
        if let Some(response) = self.throttle() {
            self.rejected = BTreeSet::from([call.target()]);
            return Ok(response);
        }
        if self.take_fault(Fault::ExpireTokens) {
            self.access_tokens.values_mut().for_each(|(_, is_valid)| *is_valid = false);
        }
        if is_transfer {
            return self.transfer(call);
        }
        self.check_token(call, &self.url)?;
        let path = call.path.strip_prefix("/v1.0/").ok_or(Failure::Violation(404, "no version"))?;
        match path.strip_prefix(&format!("drives/{}/", Graph::DRIVE_ID)) {
            Some(address) => self.item(call, address),
            None => self.discover(call, path),
        }
    }

    pub(super) fn check_token(&self, call: &Call, host: &str) -> Result<(), Failure> {
        let token = call.header("authorization").and_then(|value| value.strip_prefix("Bearer "));
        let token = token.ok_or(Failure::Violation(401, "the API needs an access token"))?;
        match self.access_tokens.get(token) {
            Some((audience, _)) if audience != host => {
                Err(Failure::Violation(401, "the token is for another host"))
            }
            Some((_, true)) => Ok(()),
            _ => Err(Failure::Error(401, "InvalidAuthenticationToken")),
        }
    }

    fn throttle(&mut self) -> Option<Response> {
        self.faults.iter_mut().find_map(|fault| match fault {
            Fault::Throttle { requests: requests @ 1.., seconds } => {
                *requests -= 1;
                self.retry_at = Some(Instant::now() + Duration::from_secs(*seconds));
                Some(throttled(*seconds))
            }
            Fault::Unavailable { requests: requests @ 1.. } => {
                *requests -= 1;
                Some(error(503, "serviceNotAvailable"))
            }
            _ => None,
        })
    }

    fn sign_in(&mut self, call: &Call) -> Response {
        let has = |name: &str, value: &str| form_field(&call.body, name).as_deref() == Some(value);
        let scope = form_field(&call.body, "scope").unwrap_or_default();
        let host = scope.strip_suffix("/.default").unwrap_or_default();
        let is_known = host == self.url
            || (host == self.transfer_url && !self.faults.contains(&Fault::NoSharePointScope));
        let (code, name, text) = if !call.path.starts_with(&format!("/{}/", Graph::TENANT_ID)) {
            (400, "invalid_request", "AADSTS90002: Tenant not found.")
        } else if call.method != "POST" || !has("grant_type", "client_credentials") {
            (400, "unsupported_grant_type", "AADSTS70003: Unsupported grant type.")
        } else if !has("client_id", Graph::CLIENT_ID) {
            (400, "unauthorized_client", "AADSTS700016: Application not found.")
        } else if !has("client_secret", Graph::SECRET) {
            (401, "invalid_client", "AADSTS7000215: Invalid client secret.\r\nTrace ID: 1")
        } else if !is_known {
            (400, "invalid_scope", "AADSTS70011: Invalid scope.")
        } else {
            let token = self.new_token();
            self.access_tokens.insert(token.clone(), (host.to_owned(), true));
            let body = json!({ "token_type": "Bearer", "expires_in": 3599, "access_token": token });
            return reply(200, body);
        };
        reply(code, json!({ "error": name, "error_description": text }))
    }

    fn discover(&self, call: &Call, path: &str) -> Outcome {
        let (id, url) = (Graph::SITE_ID, Graph::SITE_URL);
        let site = json!({ "id": id, "name": "finance", "displayName": "Finance", "webUrl": url });
        let is_foreign = self.faults.contains(&Fault::ForeignTransferHost);
        let host = if is_foreign { &self.url } else { &self.transfer_url };
        let address = format!("{host}/sites/finance/Shared%20Documents");
        let drive = json!({ "id": Graph::DRIVE_ID, "name": "Documents", "webUrl": address });
        let path = path.replace(id, "SITE").replace(Graph::DRIVE_ID, "DRIVE");
        match path.as_str() {
            "sites" => {
                let word = call.parameter("search").unwrap_or_default().to_lowercase();
                let is_match = word == "*" || "finance".contains(&word);
                Ok(self.page(call, is_match.then_some(site).as_slice()))
            }
            "sites/SITE" | "sites/example.sharepoint.com:/sites/finance" => Ok(reply(200, site)),
            "sites/SITE/drives" => Ok(self.page(call, &[drive])),
            "sites/SITE/drive" | "drives/DRIVE" => Ok(reply(200, drive)),
            _ => Err(NOT_FOUND),
        }
    }
}
