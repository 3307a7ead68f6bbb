//! Downloads and upload sessions. Their URLs are on another host, and by default hold credentials.

use axum::response::IntoResponse;
use serde_json::{Value, json};

use super::Fault;
use super::http::{Call, Failure, NAME_TAKEN, NOT_FOUND, Outcome, reply, status, with_header};
use super::service::Service;

const FRAGMENT_UNIT: usize = 327_680;
const FRAGMENT_BYTES_MAX: usize = 60 << 20;
const QUOTA_REACHED: Failure = Failure::Error(507, "quotaLimitReached");

pub(super) struct Destination {
    pub(super) parent: String,
    pub(super) name: String,
    pub(super) replaces: bool,
    pub(super) modified: Option<String>,
}

pub(super) struct Session {
    destination: Destination,
    received: Vec<u8>,
    size: Option<usize>,
    fragments: u32,
    /// An empty `POST` completes the upload, instead of the last fragment.
    defers_commit: bool,
}

impl Session {
    fn progress(&self) -> Value {
        let next = format!("{}-", self.received.len());
        json!({ "expirationDateTime": "2099-01-01T00:00:00Z", "nextExpectedRanges": [next] })
    }

    fn append(&mut self, call: &Call) -> Result<(), Failure> {
        let range = numbers(call.header("content-range"), "bytes ");
        let &[first, last, size] = range.as_slice() else {
            return Err(Failure::Violation(400, "a fragment needs Content-Range"));
        };
        let length = call.body.len();
        let rule = if first + length != last + 1 || last >= size {
            "Content-Range must match the body"
        } else if *self.size.get_or_insert(size) != size {
            "the total size must stay the same"
        } else if length >= FRAGMENT_BYTES_MAX {
            "a fragment must be smaller than 60 MiB"
        } else if last + 1 < size && !length.is_multiple_of(FRAGMENT_UNIT) {
            "a fragment must be a multiple of 320 KiB"
        } else if first > self.received.len() {
            "fragments must be sent in order"
        } else if first < self.received.len() {
            return Err(Failure::Error(416, "invalidRange"));
        } else {
            self.received.extend_from_slice(&call.body);
            self.fragments += 1;
            return Ok(());
        };
        Err(Failure::Violation(400, rule))
    }
}

/// Returns the numbers of a `Range` or `Content-Range` header.
fn numbers(header: Option<&str>, prefix: &str) -> Vec<usize> {
    let text = header.and_then(|text| text.strip_prefix(prefix)).unwrap_or_default();
    text.split(['-', '/']).map_while(|number| number.parse().ok()).collect()
}

impl Service {
    /// Returns the key of the download or the session.
    fn authorize_transfer(&self, call: &Call) -> Result<String, Failure> {
        match (call.parameter("tempauth"), call.header("authorization")) {
            (Some(key), None) => Ok(key),
            (None, None) => Err(Failure::Error(401, "unauthenticated")),
            (None, Some(_)) if !self.faults.contains(&Fault::ForeignTransferHost) => {
                self.check_token(call, &self.transfer_url)?;
                if self.faults.contains(&Fault::CertificatesOnly) {
                    return Err(Failure::Error(401, "accessDenied"));
                }
                call.parameter("guid").ok_or(NOT_FOUND)
            }
            _ => Err(Failure::Violation(401, "this URL must not get an access token")),
        }
    }

    pub(super) fn transfer(&mut self, call: &Call) -> Outcome {
        let token = self.authorize_transfer(call)?;
        match (call.method.as_str(), call.path.as_str()) {
            ("GET", "/download") => self.download(call, &token),
            ("PUT", "/upload") => self.receive(call, &token),
            ("POST", "/upload") if call.body.is_empty() => self.commit_deferred(&token),
            ("GET", "/upload") => {
                Ok(reply(200, self.sessions.get(&token).ok_or(NOT_FOUND)?.progress()))
            }
            ("DELETE", "/upload") => {
                self.sessions.remove(&token).ok_or(NOT_FOUND)?;
                Ok(status(204).into_response())
            }
            _ => Err(Failure::Violation(400, "there is no such request")),
        }
    }

    /// Versions are counted from 1. The URL of the current one follows later changes.
    pub(super) fn content(&mut self, call: &Call, id: &str, version: usize) -> Outcome {
        let count = self.drive.items[id].versions.len();
        if !(1..=count).contains(&version) {
            return Err(NOT_FOUND);
        }
        let token = self.new_token();
        let location = format!("{}/download?tempauth={token}", self.transfer_url);
        let index = if version == count { usize::MAX } else { version - 1 };
        self.downloads.insert(token.clone(), (id.to_owned(), index));
        if self.faults.contains(&Fault::NoPreAuthentication) {
            return self.download(call, &token);
        }
        Ok(with_header(status(302).into_response(), "location", &location))
    }

    fn download(&mut self, call: &Call, token: &str) -> Outcome {
        if self.take_fault(Fault::ExpireDownloadUrl { after_ranges: 0 }) {
            self.downloads.clear();
        }
        let ignores_range = self.faults.contains(&Fault::IgnoreRange { after_ranges: 0 });
        for fault in &mut self.faults {
            if let Fault::ExpireDownloadUrl { after_ranges } | Fault::IgnoreRange { after_ranges } =
                fault
            {
                *after_ranges = after_ranges.saturating_sub(1);
            }
        }
        let (id, index) =
            self.downloads.get(token).ok_or(Failure::Error(401, "unauthenticated"))?;
        if !self.drive.exists(id) {
            return Err(NOT_FOUND);
        }
        let versions = &self.drive.items[id].versions;
        let content = &versions[(*index).min(versions.len() - 1)];
        let (first, last) =
            match *numbers(call.header("range").filter(|_| !ignores_range), "bytes=") {
                [first, ..] if first >= content.len() => {
                    return Err(Failure::Error(416, "invalidRange"));
                }
                [first, last] => (first, last.min(content.len() - 1)),
                [first] => (first, content.len() - 1),
                _ => return Ok(content.clone().into_response()),
            };
        let response = (status(206), content[first..=last].to_vec()).into_response();
        let range = format!("bytes {first}-{last}/{}", content.len());
        Ok(with_header(response, "content-range", &range))
    }

    pub(super) fn create_session(
        &mut self,
        destination: Destination,
        defers_commit: bool,
    ) -> Outcome {
        if let Some(barrier) = self.pause.take() {
            barrier.wait();
            barrier.wait();
        }
        if let Some((path, permissions)) = self.pending_grant.take() {
            let id = self.drive.at(&path).expect("the item exists");
            let item = self.drive.touch(&id);
            (item.permissions, item.reshared_at) = (Some(permissions), item.changed_at);
        }
        let token = self.new_token();
        let session =
            Session { destination, received: Vec::new(), size: None, fragments: 0, defers_commit };
        let mut body = session.progress();
        let needs_token = self.faults.contains(&Fault::NoPreAuthentication);
        let parameter = if needs_token { "guid" } else { "tempauth" };
        body["uploadUrl"] = json!(format!("{}/upload?{parameter}={token}", self.transfer_url));
        self.sessions.insert(token, session);
        Ok(reply(200, body))
    }

    fn receive(&mut self, call: &Call, token: &str) -> Outcome {
        let mut session = self.sessions.remove(token).ok_or(NOT_FOUND)?;
        let at_fragment = session.fragments;
        if self.take_fault(Fault::LoseSession { at_fragment }) {
            return Err(NOT_FOUND);
        }
        let appended = session.append(call);
        let is_complete = session.size == Some(session.received.len()) && !session.defers_commit;
        let outcome = appended.and_then(|()| {
            if is_complete {
                self.commit_session(&session)
            } else {
                Ok(reply(202, session.progress()))
            }
        });
        if !is_complete || outcome.is_err() {
            self.sessions.insert(token.to_owned(), session);
        }
        if self.take_fault(Fault::LoseResponse { at_fragment }) {
            return Err(Failure::Error(500, "generalException"));
        }
        outcome
    }

    fn commit_deferred(&mut self, token: &str) -> Outcome {
        let session = self.sessions.remove(token).ok_or(NOT_FOUND)?;
        if !session.defers_commit || session.size != Some(session.received.len()) {
            return Err(Failure::Violation(400, "only a complete, deferred session is committed"));
        }
        self.commit_session(&session)
    }

    fn commit_session(&mut self, session: &Session) -> Outcome {
        let destination = &session.destination;
        if self.take_fault(Fault::EditBeforeCommit) {
            self.drive.save(&destination.parent, &destination.name, b"theirs".to_vec(), None);
        }
        self.commit(destination, session.received.clone())
    }

    pub(super) fn commit(&mut self, destination: &Destination, mut content: Vec<u8>) -> Outcome {
        let Destination { parent, name, replaces, modified } = destination;
        let exists = self.drive.find(parent, name).is_some();
        if !self.drive.exists(parent) {
            return Err(NOT_FOUND);
        } else if exists && !replaces {
            return Err(NAME_TAKEN);
        } else if self.faults.contains(&Fault::Full) {
            return Err(QUOTA_REACHED);
        }
        // SharePoint writes the library's properties into Office files.
        if [".docx", ".xlsx", ".pptx"].iter().any(|extension| name.ends_with(extension)) {
            content.extend(format!("<properties {}>", self.drive.clock).bytes());
        }
        let id = self.drive.save(parent, name, content, modified.clone());
        Ok(reply(if exists { 200 } else { 201 }, self.drive.resource(&id)))
    }
}
