//! Reads the options that all searches have: conditions on attributes, and a write to wait for.

use std::cmp::Ordering;

use api_http::error::ApiError;
use api_http::extract::{Query, id, parse_json};
use api_ops::meta::table::attribute::{KEY_CHARS_MAX, TEXT_CHARS_MAX};
use api_search::{Condition, Predicate, Scalar, Wait};
use api_types::v1::attribute::{AttributeValue, AttributesQuery};
use api_types::v1::error::{Detail, Loc};
use api_types::v1::search::{
    AttributeCondition, AttributeOperator, ConditionValue, SearchRequest, WAIT_MS_MAX,
};
use axum::extract::FromRequestParts;
use http::request::Parts;
use node_base::Duration;

const CONDITIONS_MAX: usize = 16;
/// The most values of one `in`.
const VALUES_MAX: usize = 100;
const WAIT_MS_DEFAULT: u32 = 10_000;

/// A keyword search in a query string, where `attributes` is JSON.
pub(super) struct SearchParameters(pub(super) SearchRequest);

impl<S: Sync> FromRequestParts<S> for SearchParameters {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, ApiError> {
        let Query(AttributesQuery { attributes }) = Query::from_request_parts(parts, state).await?;
        let pairs = parts.uri.query().unwrap_or_default().split('&');
        let others: Vec<&str> = pairs.filter(|pair| !pair.starts_with("attributes=")).collect();
        let mut rest = http::Request::new(()).into_parts().0;
        rest.extensions = parts.extensions.clone();
        rest.uri = format!("/?{}", others.join("&")).parse().unwrap_or_default();
        let Query(mut request) =
            Query::<SearchRequest>::from_request_parts(&mut rest, state).await?;
        request.attributes = parse_conditions(attributes.as_deref())?;
        Ok(Self(request))
    }
}

/// Decodes the query parameter `attributes`.
pub(super) fn parse_conditions(json: Option<&str>) -> Result<Vec<AttributeCondition>, ApiError> {
    let Some(json) = json.filter(|json| !json.is_empty()) else { return Ok(Vec::new()) };
    parse_json(json.as_bytes()).map_err(|mut error| {
        let Detail::Fields(fields) = &mut error.detail else {
            let message = r#"must be JSON, such as [{"key":"tags","value":"draft"}]"#;
            return ApiError::invalid("query", &["attributes"], message);
        };
        for field in fields {
            let place = ["query", "attributes"].map(|name| Loc::Field(name.to_owned()));
            field.loc = place.into_iter().chain(field.loc.iter().skip(1).cloned()).collect();
        }
        error
    })
}

/// Validates conditions. `place` is `query` or `body`.
pub(super) fn conditions(
    place: &str,
    conditions: Vec<AttributeCondition>,
) -> Result<Vec<Condition>, ApiError> {
    if conditions.len() > CONDITIONS_MAX {
        let message = format!("must have at most {CONDITIONS_MAX} conditions");
        return Err(ApiError::invalid(place, &["attributes"], message));
    }
    let convert = |(AttributeCondition { key, op, value }, index): (AttributeCondition, u64)| {
        let invalid = |field: &str, message: String| {
            let name = |name: &str| Loc::Field(name.to_owned());
            let loc = vec![name(place), name("attributes"), Loc::Index(index), name(field)];
            ApiError::invalid_at(loc, message)
        };
        if !(1..=KEY_CHARS_MAX).contains(&key.chars().count()) {
            return Err(invalid("key", format!("must have 1 to {KEY_CHARS_MAX} characters")));
        }
        let predicate = predicate(op, value).map_err(|message| invalid("value", message))?;
        Ok(Condition { key, predicate })
    };
    conditions.into_iter().zip(0..).map(convert).collect()
}

/// Fails with what is wrong with the value.
fn predicate(op: AttributeOperator, value: Option<ConditionValue>) -> Result<Predicate, String> {
    use AttributeOperator as Op;
    let value = match (op, value) {
        (Op::Exists, None) => return Ok(Predicate::Exists(true)),
        (Op::Exists, Some(ConditionValue::One(AttributeValue::Boolean(exists)))) => {
            return Ok(Predicate::Exists(exists));
        }
        (Op::Exists, Some(_)) => return Err("must be true or false for exists".to_owned()),
        (Op::In, Some(ConditionValue::Many(values))) if values.len() <= VALUES_MAX => {
            return values.into_iter().map(scalar).collect::<Result<_, _>>().map(Predicate::AnyOf);
        }
        (Op::In, _) => return Err(format!("must be an array of at most {VALUES_MAX} values")),
        (_, None) => return Err("is required, except for exists".to_owned()),
        (_, Some(ConditionValue::Many(_))) => return Err("may be an array only for in".to_owned()),
        (_, Some(ConditionValue::One(value))) => scalar(value)?,
    };
    match (op, value) {
        (Op::Eq, value) => Ok(Predicate::AnyOf(vec![value])),
        (Op::Ne, value) => Ok(Predicate::NoneOf(value)),
        (_, Scalar::Boolean(_)) => Err("must be a string or a number for a comparison".to_owned()),
        (op, bound) => Ok(Predicate::Beyond {
            bound,
            side: if matches!(op, Op::Lt | Op::Lte) { Ordering::Less } else { Ordering::Greater },
            is_inclusive: matches!(op, Op::Lte | Op::Gte),
        }),
    }
}

fn scalar(value: AttributeValue) -> Result<Scalar, String> {
    match value {
        AttributeValue::Text(text) if text.chars().count() > TEXT_CHARS_MAX => {
            Err(format!("must have at most {TEXT_CHARS_MAX} characters"))
        }
        AttributeValue::Text(text) => Ok(Scalar::Text(text)),
        AttributeValue::Number(number) => Ok(Scalar::Number(number)),
        AttributeValue::Boolean(boolean) => Ok(Scalar::Boolean(boolean)),
        AttributeValue::List(_) => Err("must not have an array inside an array".to_owned()),
    }
}

/// Validates `wait_for_file`, `wait_for_cursor` and `wait_ms`.
pub(super) fn wait(
    place: &'static str,
    file: Option<String>,
    cursor: Option<String>,
    millis: Option<u32>,
) -> Result<Option<Wait>, ApiError> {
    let millis = millis.unwrap_or(WAIT_MS_DEFAULT);
    if millis > WAIT_MS_MAX {
        let message = format!("must be between 0 and {WAIT_MS_MAX}");
        return Err(ApiError::invalid(place, &["wait_ms"], message));
    }
    let file = file.map(|file| id(place, "wait_for_file", &file)).transpose()?;
    let limit = Duration::from_millis(millis.into());
    Ok((file.is_some() || cursor.is_some()).then_some(Wait { file, cursor, limit }))
}
