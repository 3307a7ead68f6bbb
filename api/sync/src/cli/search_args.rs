//! The arguments of `scaidrive search`.

use api_types::Time;
use api_types::v1::attribute::AttributeValue;
use api_types::v1::search::{AttributeCondition, AttributeOperator, ConditionValue};
use clap::Args;

use crate::cli::input;

#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  scaidrive search quarterly budget
  scaidrive search --in Team:/finance --type pdf -- report -draft
  scaidrive search --attribute tags=signed --attribute 'year>=2024' contract
  scaidrive search --wait-for Team:/minutes.docx budget
  scaidrive search --semantic how do I reset my password
  scaidrive search --enable-semantic

Any word may match. A \"quoted phrase\" and both sides of AND must match; -word and NOT word \
must not. Put a query with quotes or * in single quotes. Parts of names, unfinished words and \
misspelled words also match.")]
pub(crate) struct SearchArguments {
    /// Words to find in names and text
    #[arg(value_name = "QUERY")]
    #[arg(required_unless_present_any = ["status", "enable_semantic", "attributes"])]
    pub(crate) words: Vec<String>,
    /// Find passages by meaning instead of by keyword
    #[arg(long, conflicts_with = "hybrid")]
    #[arg(conflicts_with_all = ["after", "before", "min_size", "max_size", "offset"])]
    pub(crate) semantic: bool,
    /// Rank files by both keywords and meaning
    #[arg(long)]
    pub(crate) hybrid: bool,
    /// Search only this share or folder
    #[arg(long = "in", value_name = "SHARE[:/PATH]")]
    pub(crate) place: Option<String>,
    /// Only files of this extension or media type, such as pdf or 'image/*'; may be repeated
    #[arg(long = "type", value_name = "TYPE", value_delimiter = ',', value_parser = media_types)]
    pub(crate) types: Vec<String>,
    /// Only items modified at or after this date (UTC) or RFC 3339 time
    #[arg(long, value_name = "DATE", value_parser = time)]
    pub(crate) after: Option<Time>,
    /// Only items modified before this date (UTC) or RFC 3339 time
    #[arg(long, value_name = "DATE", value_parser = time)]
    pub(crate) before: Option<Time>,
    /// Only files of at least this size, such as 10MiB
    #[arg(long, value_name = "SIZE", value_parser = input::size)]
    pub(crate) min_size: Option<u64>,
    /// Only files of at most this size
    #[arg(long, value_name = "SIZE", value_parser = input::size)]
    pub(crate) max_size: Option<u64>,
    /// Only items with this attribute: KEY, or KEY followed by one of = != < <= > >= and a value,
    /// or KEY:=JSON; may be repeated
    #[arg(long = "attribute", value_name = "CONDITION", value_parser = condition)]
    pub(crate) attributes: Vec<AttributeCondition>,
    /// Wait until everything that was saved so far is indexed
    #[arg(long)]
    pub(crate) wait: bool,
    /// Wait until this file's latest version is indexed
    #[arg(long, value_name = "SHARE:/PATH")]
    pub(crate) wait_for: Option<String>,
    /// Fail after waiting this long for the index, at most 60 [default: 10]
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u32).range(0..=60))]
    pub(crate) wait_seconds: Option<u32>,
    /// Number of results, up to 100, or 50 with --semantic
    #[arg(long, value_name = "N", default_value_t = 20)]
    pub(crate) limit: u32,
    /// Number of results to skip
    #[arg(long, value_name = "N")]
    pub(crate) offset: Option<u32>,
    /// Show the progress of indexing and the files that could not be indexed
    #[arg(long, conflicts_with_all = ["words", "enable_semantic"])]
    pub(crate) status: bool,
    /// Turn on semantic search with a model that runs on the server (administrators)
    #[arg(long, conflicts_with = "words")]
    pub(crate) enable_semantic: bool,
}

/// Returns a media type unchanged, and an extension as its media types, separated by commas.
fn media_types(text: &str) -> Result<String, String> {
    let text = text.trim();
    if text.contains('/') {
        return Ok(text.to_owned());
    }
    let guess = mime_guess::from_ext(text.trim_start_matches(['*', '.']));
    let types: Vec<&str> = guess.iter_raw().collect();
    if types.is_empty() {
        return Err("expected an extension such as pdf, or a media type such as image/*".into());
    }
    Ok(types.join(","))
}

/// Reads `KEY`, or a key, an operator and a value.
fn condition(text: &str) -> Result<AttributeCondition, String> {
    use AttributeOperator as Op;
    let operators = [
        (":=", Op::Eq),
        ("!=", Op::Ne),
        ("<=", Op::Lte),
        (">=", Op::Gte),
        ("=", Op::Eq),
        ("<", Op::Lt),
        (">", Op::Gt),
    ];
    let found = text.char_indices().find_map(|(at, _)| {
        operators
            .iter()
            .find_map(|&(sign, op)| Some((at, sign, op, text[at..].strip_prefix(sign)?)))
    });
    let Some((at, sign, op, value)) = found else {
        return Ok(AttributeCondition { key: text.to_owned(), op: Op::Exists, value: None });
    };
    let (key, literal) = (&text[..at], AttributeValue::Text(value.to_owned()));
    let (op, value) = match (sign, serde_json::from_str::<ConditionValue>(value)) {
        _ if key.is_empty() => return Err("expected a key first, as in year>=2024".to_owned()),
        (":=", Ok(many @ ConditionValue::Many(_))) => (Op::In, many),
        (":=", Ok(one)) => (op, one),
        (":=", Err(error)) => return Err(format!("the value after := is not valid: {error}")),
        _ if key == "tags" => (op, ConditionValue::One(literal)),
        // `attr set` stores `year=2026` as a string, and `year:=2026` as a number.
        ("=", Ok(ConditionValue::One(typed))) => {
            (Op::In, ConditionValue::Many(vec![literal, typed]))
        }
        (_, Ok(one @ ConditionValue::One(_))) => (op, one),
        _ => (op, ConditionValue::One(literal)),
    };
    Ok(AttributeCondition { key: key.to_owned(), op, value: Some(value) })
}

fn time(text: &str) -> Result<Time, String> {
    let parsed = text.parse().or_else(|_| format!("{text}T00:00:00Z").parse());
    parsed.map(Time).map_err(|_| "expected 2026-01-31 or 2026-01-31T09:00:00+01:00".to_owned())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::condition;

    #[test]
    fn a_condition_has_a_key_an_operator_and_a_typed_value() {
        let cases = [
            ("due", json!({ "key": "due", "op": "exists" })),
            ("year>=2024", json!({ "key": "year", "op": "gte", "value": 2024 })),
            ("year=2024", json!({ "key": "year", "op": "in", "value": ["2024", 2024] })),
            ("year:=2024", json!({ "key": "year", "op": "eq", "value": 2024 })),
            ("tags!=2024", json!({ "key": "tags", "op": "ne", "value": "2024" })),
            ("fällig<2026-01-31", json!({ "key": "fällig", "op": "lt", "value": "2026-01-31" })),
            ("done!=true", json!({ "key": "done", "op": "ne", "value": true })),
            ("url=a<b=c", json!({ "key": "url", "op": "eq", "value": "a<b=c" })),
            ("n:=[1,\"a\"]", json!({ "key": "n", "op": "in", "value": [1, "a"] })),
        ];
        for (text, expected) in cases {
            assert_eq!(json!(condition(text).unwrap()), expected, "{text}");
        }
        assert!(condition("=a").is_err() && condition("a:=b").is_err());
    }
}
