//! Unknown fields of a body or query string: they are accepted, and a `Warning` header names them.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use http::HeaderValue;
use http::request::Parts;
use serde::Deserialize;
use serde::de::{self, DeserializeOwned, Deserializer, Visitor};

use super::adapter::UnknownFields;
use super::{decode, parse_json};
use crate::error::ApiError;
use crate::request::RequestTenant;

/// The most characters of a field name that the header repeats.
const NAME_CHARS_MAX: usize = 64;
/// The most fields of a form or query string that the header names.
const NAMES_MAX: usize = 16;
/// Query parameters that clients may send with any request or list.
const COMMON_PARAMETERS: [&str; 3] = ["consistency", "limit", "offset"];

/// A request extension that carries the header to the outermost layer.
#[derive(Debug, Clone, Default)]
pub(crate) struct FieldWarning(Arc<Mutex<FieldNames>>);

#[derive(Debug, Default)]
struct FieldNames {
    ignored: Vec<String>,
    /// The parameters of each type that decodes the query string. `None` stands for any.
    parameters: Vec<Option<&'static [&'static str]>>,
}

impl FieldWarning {
    fn names(&self) -> MutexGuard<'_, FieldNames> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn ignore(&self, name: &str) {
        let mut names = self.names();
        if names.ignored.len() < NAMES_MAX {
            names.ignored.push(printable(name));
        }
    }

    /// Records that the handler reads the fields of `T` from the query string.
    pub(crate) fn accept_parameters<T: DeserializeOwned>(&self) {
        let mut fields = None;
        // The probe fails once it has seen the names.
        let _ = T::deserialize(FieldProbe(&mut fields));
        self.names().parameters.push(fields);
    }

    /// Adds the parameters that the finished handler has not read.
    pub(crate) fn check_query(&self, query: &str) {
        let lists = std::mem::take(&mut self.names().parameters);
        let pairs: Vec<(String, String)> = serde_urlencoded::from_str(query).unwrap_or_default();
        for name in pairs.iter().map(|(name, _)| name.as_str()) {
            let is_read = lists.iter().any(|list| list.is_none_or(|list| list.contains(&name)));
            if !is_read && !COMMON_PARAMETERS.contains(&name) {
                self.ignore(name);
            }
        }
    }

    pub(crate) fn header(&self) -> Option<HeaderValue> {
        let names = self.names().ignored.join(", ");
        if names.is_empty() {
            return None;
        }
        HeaderValue::try_from(format!("299 - \"Unknown fields were ignored: {names}\"")).ok()
    }
}

/// Receives the field names of a struct.
struct FieldProbe<'a>(&'a mut Option<&'static [&'static str]>);

impl<'de> Deserializer<'de> for FieldProbe<'_> {
    type Error = de::value::Error;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Self::Error> {
        Err(de::Error::custom("the probe has no values"))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Self::Error> {
        *self.0 = Some(fields);
        self.deserialize_any(visitor)
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit
        unit_struct newtype_struct seq tuple tuple_struct map enum identifier ignored_any
    }
}

/// Decodes the body of a request, and reports its unknown fields.
///
/// # Errors
/// Those of [`parse_json`], and 422 if the body names a tenant in which the request does not act.
pub fn parse_body<T: DeserializeOwned>(parts: &Parts, bytes: &[u8]) -> Result<T, ApiError> {
    let unknown = UnknownFields::default();
    let value = decode(bytes, &unknown);
    let names_tenant = report(parts, &unknown);
    if value.is_ok() && names_tenant {
        check_tenant(parts, bytes)?;
    }
    value
}

/// Sets the warning, and returns whether `tenant_id` is among the unknown fields.
fn report(parts: &Parts, unknown: &UnknownFields) -> bool {
    let names = unknown.names.take();
    if let Some(warning) = parts.extensions.get::<FieldWarning>().filter(|_| !names.is_empty()) {
        // A request has one body, which may be decoded twice.
        let mut known = warning.names();
        if known.ignored.is_empty() {
            known.ignored = names.iter().map(|name| printable(name)).collect();
        }
    }
    names.iter().any(|name| name == "tenant_id")
}

fn printable(name: &str) -> String {
    let is_safe = |c: char| c.is_ascii_graphic() && !"\"\\,".contains(c);
    name.chars().take(NAME_CHARS_MAX).map(|c| if is_safe(c) { c } else { '?' }).collect()
}

/// Ignoring `tenant_id` would make the change in another tenant than the caller meant.
fn check_tenant(parts: &Parts, bytes: &[u8]) -> Result<(), ApiError> {
    #[derive(Deserialize)]
    struct Named {
        tenant_id: Option<String>,
    }
    let Some(own) = parts.extensions.get::<RequestTenant>().and_then(RequestTenant::tenant) else {
        return Ok(());
    };
    let Ok(Named { tenant_id: Some(named) }) = parse_json::<Named>(bytes) else { return Ok(()) };
    let is_in_path = parts.uri.path().split('/').any(|segment| segment == named);
    if named.is_empty() || named == own.to_string() || is_in_path {
        return Ok(());
    }
    let message = "is not the tenant of your token, in which this request acts; to set up another \
                   tenant, create a key for it with POST /admin/tenants/{id}/keys";
    Err(ApiError::invalid("body", &["tenant_id"], message))
}
