//! Decodes JSON request bodies.
//!
//! Compared with plain `serde_json`, a byte order mark is skipped, a whole number may be written as
//! `1000000.0` or `1e6`, an array never stands in for an object, and errors use the terms of JSON
//! instead of those of Rust.

mod adapter;
mod size;
mod unknown;

use api_types::v1::error::{ErrorCode, Loc};
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_path_to_error::Segment;

use crate::error::ApiError;
use adapter::{Adapter, UnknownFields};

pub use size::{CONTAINERS_MAX, VALUES_MAX, check_size};
pub(crate) use unknown::FieldWarning;
pub use unknown::parse_body;

/// Decodes a body.
///
/// # Errors
/// 400 if it is not JSON; 422 with the path of the field if it is JSON of another shape.
pub fn parse_json<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, ApiError> {
    decode(bytes, &UnknownFields::default())
}

fn decode<T: DeserializeOwned>(bytes: &[u8], unknown: &UnknownFields) -> Result<T, ApiError> {
    let text = utf8(bytes)?;
    check_size(bytes)?;
    let mut deserializer = serde_json::Deserializer::from_str(text);
    match serde_path_to_error::deserialize(Adapter(&mut deserializer, unknown)) {
        Ok(value) => deserializer.end().map(|()| value).map_err(|error| malformed(text, &error)),
        Err(error) => Err(rejection(text, &error)),
    }
}

fn rejection(text: &str, error: &serde_path_to_error::Error<serde_json::Error>) -> ApiError {
    if !error.inner().is_data() {
        return malformed(text, error.inner());
    }
    // Decoding stopped at the first wrong field, so the rest has not been checked for syntax.
    match serde_json::from_str::<IgnoredAny>(text) {
        Ok(_) => invalid_field(error),
        Err(syntax) => malformed(text, &syntax),
    }
}

/// Decodes JSON that is already parsed.
///
/// # Errors
/// 422 with the path of the field.
pub fn from_value<T: DeserializeOwned>(value: serde_json::Value) -> Result<T, ApiError> {
    let unknown = UnknownFields::default();
    serde_path_to_error::deserialize(Adapter(value, &unknown))
        .map_err(|error| invalid_field(&error))
}

/// Returns the body as text, without a byte order mark.
fn utf8(bytes: &[u8]) -> Result<&str, ApiError> {
    let message = match (bytes, std::str::from_utf8(bytes)) {
        ([], _) => "The request body is empty. Send a JSON object.".to_owned(),
        ([0xff, 0xfe, ..] | [0xfe, 0xff, ..] | [b'{', 0, ..] | [0, b'{', ..], _) => {
            "The request body is encoded as UTF-16. Send it as UTF-8.".to_owned()
        }
        (_, Ok(text)) => return Ok(text.trim_start_matches('\u{feff}')),
        (_, Err(error)) => {
            let at = error.valid_up_to();
            format!("The request body is not valid UTF-8 at byte {at}. Send it as UTF-8.")
        }
    };
    Err(ApiError::new(ErrorCode::BadRequest, message))
}

fn malformed(text: &str, error: &serde_json::Error) -> ApiError {
    let cause = error.to_string().replace("EOF while parsing", "it ends in the middle of");
    let line = text.lines().nth(error.line().saturating_sub(1)).unwrap_or_default();
    let rest = line.as_bytes().get(error.column().saturating_sub(1)..).unwrap_or_default();
    let hint = match rest {
        _ if error.is_eof() => "",
        [b'/', b'/' | b'*', ..] | [b'#', ..] => " JSON does not allow comments.",
        [b'\'', ..] => " Strings need double quotes.",
        [b'`', ..] => " Remove the Markdown code fence.",
        [b'N', b'a', b'N', ..] | [b'I', b'n', b'f', ..] => " JSON has no NaN or Infinity.",
        _ => "",
    };
    let message = format!("The request body is not valid JSON: {cause}.{hint}");
    ApiError::new(ErrorCode::BadRequest, message)
}

fn invalid_field(error: &serde_path_to_error::Error<serde_json::Error>) -> ApiError {
    let path = error.path().iter().filter_map(|segment| match segment {
        Segment::Seq { index } => Some(Loc::Index(*index as u64)),
        Segment::Map { key: name } | Segment::Enum { variant: name } => {
            Some(Loc::Field(name.clone()))
        }
        Segment::Unknown => None,
    });
    let text = error.inner().to_string();
    let position = format!(" at line {} column {}", error.inner().line(), error.inner().column());
    decode_error("body", path, text.strip_suffix(&position).unwrap_or(&text))
}

/// Turns a message of serde about the value at `path` of the body or query into a 422.
pub fn decode_error(place: &str, path: impl Iterator<Item = Loc>, text: &str) -> ApiError {
    let mut loc: Vec<Loc> = std::iter::once(Loc::Field(place.to_owned())).chain(path).collect();
    for (prefix, message) in
        [("missing field `", "is required"), ("duplicate field `", "appears more than once")]
    {
        if let Some(name) = text.strip_prefix(prefix).and_then(|rest| rest.strip_suffix('`')) {
            loc.push(Loc::Field(name.to_owned()));
            return ApiError::invalid_at(loc, message);
        }
    }
    ApiError::invalid_at(loc, reword(text))
}

/// Rewords the messages of serde and of the standard library's parsers. The rejected value is left
/// out: it can be long or secret.
fn reword(text: &str) -> String {
    let expected = text.rsplit_once(", expected ").map(|(_, expected)| expected);
    match (text, expected) {
        (_, Some(expected)) if text.starts_with("unknown field") => {
            format!("is not a known field; expected {}", expected.replace('`', ""))
        }
        (_, Some(expected)) if text.starts_with("unknown variant") => {
            format!("must be {}", expected.replace('`', ""))
        }
        (_, Some(expected)) if text.starts_with("invalid type: string") => {
            format!("must be {}, not a string", json_type(expected))
        }
        (_, Some(expected)) if text.starts_with("invalid ") => {
            format!("must be {}", json_type(expected))
        }
        ("invalid digit found in string" | "cannot parse integer from empty string", _) => {
            "must be a whole number, 0 or greater".to_owned()
        }
        ("number too large to fit in target type", _) => "is too large".to_owned(),
        ("provided string was not `true` or `false`", _) => "must be true or false".to_owned(),
        _ => text.to_owned(),
    }
}

/// Returns the JSON term for what a Rust type expects.
fn json_type(expected: &str) -> String {
    match expected {
        "u8" => "a whole number from 0 to 255",
        "u16" => "a whole number from 0 to 65535",
        "u32" => "a whole number from 0 to 4294967295",
        "u64" | "usize" => "a whole number, 0 or greater",
        "i32" | "i64" => "a whole number",
        "f32" | "f64" => "a number",
        "a boolean" => "true or false",
        "a sequence" => "an array",
        "a map" => "an object",
        other if other.starts_with("struct ") => "an object",
        other => other,
    }
    .to_owned()
}

#[cfg(test)]
mod tests;
