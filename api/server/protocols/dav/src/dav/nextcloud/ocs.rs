//! Requests outside WebDAV: their parameters, and the envelope of OCS responses in JSON or XML.

use std::collections::BTreeMap;
use std::str::FromStr;

use api_http::body_limit::BodyLimit;
use api_identity::state::IdentityState;
use api_ops::Call;
use api_ops::files::Files;
use api_ops::files::Purpose;
use api_ops::meta::query::dav::{Entry, Layout};
use api_ops::meta::query::lock::LockSelection;
use axum::Json;
use axum::extract::{FromRequest, Request};
use axum::response::{IntoResponse, Response};
use http::request::Parts;
use http::{StatusCode, header};
use node_base::FileId;
use serde_json::{Map, Value, json};

use crate::dav::app::App;
use crate::dav::error::DavError;
use crate::dav::{authenticate, request, xml};

pub(super) type OcsResult = Result<Value, DavError>;

/// An authenticated request with the parameters of its query string and its body.
pub(super) struct AppRequest {
    pub(super) state: IdentityState,
    pub(super) call: Call,
    parts: Parts,
    parameters: BTreeMap<String, String>,
}

impl FromRequest<IdentityState> for AppRequest {
    type Rejection = DavError;

    async fn from_request(request: Request, state: &IdentityState) -> Result<Self, DavError> {
        let (parts, body) = request.into_parts();
        let call = authenticate(state, &parts).await.inspect_err(|error| error.count(state))?;
        let body = api_http::extract::read_body(&parts.headers, body, BodyLimit::Ocs).await?;
        let parameters = parse_parameters(parts.uri.query().unwrap_or_default(), &body);
        let invalid = || DavError::bad_request("The body must be a form or a JSON object.");
        Ok(Self { state: state.clone(), call, parts, parameters: parameters.ok_or_else(invalid)? })
    }
}

fn parse_parameters(query: &str, body: &[u8]) -> Option<BTreeMap<String, String>> {
    let mut pairs: Vec<(String, String)> = serde_urlencoded::from_str(query).ok()?;
    if body.trim_ascii_start().starts_with(b"{") {
        for (name, value) in serde_json::from_slice::<Map<String, Value>>(body).ok()? {
            match value {
                Value::Null => {}
                Value::String(text) => pairs.push((name, text)),
                other => pairs.push((name, other.to_string())),
            }
        }
    } else {
        pairs.extend(serde_urlencoded::from_bytes::<Vec<(String, String)>>(body).ok()?);
    }
    Some(pairs.into_iter().collect())
}

impl AppRequest {
    pub(super) fn files(&self) -> Files<'_> {
        self.state.ops.files(&self.call)
    }

    pub(super) fn app(&self) -> App {
        App::of(&self.parts.headers)
    }

    pub(super) fn text(&self, name: &str) -> Option<&str> {
        self.parameters.get(name).map(String::as_str)
    }

    pub(super) fn number<T: FromStr>(&self, name: &str) -> Result<Option<T>, DavError> {
        let invalid = |_| DavError::bad_request(format!("{name} is not a valid number."));
        self.text(name).filter(|it| !it.is_empty()).map(str::parse).transpose().map_err(invalid)
    }

    pub(super) fn flag(&self, name: &str) -> Result<Option<bool>, DavError> {
        match self.text(name) {
            None | Some("") => Ok(None),
            Some("true" | "1") => Ok(Some(true)),
            Some("false" | "0") => Ok(Some(false)),
            Some(_) => Err(DavError::bad_request(format!("{name} must be true or false."))),
        }
    }

    /// Returns the absolute URL of a path on this server.
    pub(super) fn url(&self, path: &str) -> String {
        format!("{}{path}", self.state.public_url.trim_end_matches('/'))
    }

    /// Returns what is at a path of the caller's tree.
    pub(super) async fn entry(&self, path: &str) -> Result<Entry, DavError> {
        let purpose = Purpose::Inspect(LockSelection::Covering);
        let found = self.files().locate(Layout::Home, segments(path), purpose).await?;
        found.location.entry.ok_or_else(DavError::not_found)
    }

    /// Returns the file that the parameter `fileId` names.
    pub(super) async fn numbered_file(&self) -> Result<FileId, DavError> {
        let missing = || DavError::bad_request("The parameter fileId is missing.");
        let number = self.number("fileId")?.ok_or_else(missing)?;
        self.files().numbered_file(number).await?.ok_or_else(DavError::not_found)
    }

    /// Responds in JSON if the request asks for it, and otherwise in XML.
    pub(super) fn respond(&self, result: OcsResult) -> Response {
        let (mut response, document) = match result {
            Ok(data) => (Response::default(), envelope(200, "OK", &data)),
            Err(error) => {
                error.count(&self.state);
                let document = envelope(error.status.as_u16(), &error.message, &json!([]));
                (error.into_response(), document)
            }
        };
        let accept = request::header(&self.parts.headers, "accept").unwrap_or_default();
        let body = if self.text("format").unwrap_or(accept).contains("json") {
            Json(document).into_response()
        } else {
            let mut text = xml::DECLARATION.to_owned();
            write_xml(&mut text, "ocs", &document["ocs"]);
            xml::response(StatusCode::OK, text)
        };
        let (head, body) = body.into_parts();
        response.headers_mut().extend(head.headers);
        response.headers_mut().remove(header::CONTENT_LENGTH);
        response.map(|_| body)
    }
}

pub(super) fn segments(path: &str) -> Vec<String> {
    path.split('/').filter(|name| !name.is_empty()).map(str::to_owned).collect()
}

pub(super) fn envelope(code: u16, message: &str, data: &Value) -> Value {
    let status = if code < 400 { "ok" } else { "failure" };
    let meta = json!({"status": status, "statuscode": code, "message": message});
    json!({"ocs": {"meta": meta, "data": data}})
}

fn write_xml(out: &mut String, name: &str, value: &Value) {
    out.extend(["<", name, ">"]);
    match value {
        Value::Null | Value::Bool(false) => {}
        Value::Bool(true) => out.push('1'),
        Value::Number(number) => out.push_str(&number.to_string()),
        Value::String(text) => xml::push_escaped(out, text),
        Value::Array(items) => items.iter().for_each(|item| write_xml(out, "element", item)),
        Value::Object(fields) => fields.iter().for_each(|(name, it)| write_xml(out, name, it)),
    }
    out.extend(["</", name, ">"]);
}
