use api_types::v1::shares::CreateShare;
use api_types::v1::uploads::DeclareChunks;
use serde::de::DeserializeOwned;
use serde_json::json;

use super::{from_value, parse_json};

const REQUIRED: &str = r#""name":"a","share_type":"project","owner_id":"o""#;

/// Returns the status and message of the error.
#[track_caller]
fn rejection<T: DeserializeOwned + std::fmt::Debug>(body: &[u8]) -> (u16, String) {
    let error = parse_json::<T>(body).expect_err("the body is invalid");
    (error.code.status(), error.body("r", None).sentence())
}

fn quota(number: &str) -> Option<u64> {
    let body = format!("{{{REQUIRED},\"quota_bytes\":{number}}}");
    parse_json::<CreateShare>(body.as_bytes()).ok()?.quota_bytes
}

#[test]
fn a_byte_order_mark_is_skipped() {
    let body = format!("\u{feff}{{{REQUIRED}}}\r\n");
    assert_eq!(parse_json::<CreateShare>(body.as_bytes()).expect("valid").name, "a");
}

#[test]
fn a_whole_number_may_have_a_fraction_or_exponent() {
    for number in ["1000000", "1000000.0", "1e6", "1.0E+06"] {
        assert_eq!(quota(number), Some(1_000_000), "{number}");
    }
    for number in ["0.5", "-1.0", "1e30", "9007199254740993.0", "\"7\""] {
        assert_eq!(quota(number), None, "{number}");
    }
    assert_eq!(quota("18446744073709551615"), Some(u64::MAX));
    let nested = json!({"name": "a", "share_type": "project", "owner_id": "o",
        "settings": {"max_versions": 3.0}});
    let settings = from_value::<CreateShare>(nested).expect("valid").settings.expect("given");
    assert_eq!(settings.max_versions.into_option(), Some(Some(3)));
}

#[test]
fn a_float_is_never_read_as_another_integer() {
    for seed in 0..2_000_u32 {
        let digest = node_base::sha256(&seed.to_be_bytes()).0;
        let number = u64::from_be_bytes(*digest.first_chunk().expect("32 bytes")) >> (seed % 64);
        let read = quota(&format!("{number}.0"));
        assert_eq!(read, (number < 1 << 50).then_some(number), "{number}");
    }
}

#[test]
fn broken_syntax_is_400_even_after_a_wrong_field() {
    for body in [r#"{"name":5"#, r#"{"a":1}{"b":2}"#, "[1,2", r#"{"name":5,}"#] {
        let (status, message) = rejection::<CreateShare>(body.as_bytes());
        assert_eq!(status, 400, "{body}");
        assert!(message.starts_with("The request body is not valid JSON: "), "{message}");
    }
}

#[test]
fn common_mistakes_in_syntax_are_named() {
    for (body, cause) in [
        ("{\r\n  // a note\r\n}", "does not allow comments"),
        ("{'name': 'a'}", "double quotes"),
        ("```json\n{}\n```", "code fence"),
        (r#"{"name":"é","quota_bytes":NaN}"#, "no NaN"),
        (r#"{"name":"a",}"#, "trailing comma"),
    ] {
        let (status, message) = rejection::<CreateShare>(body.as_bytes());
        assert!(status == 400 && message.contains(cause), "{message}");
    }
}

#[test]
fn another_encoding_is_named() {
    let utf16: Vec<u8> = "\u{feff}{}".encode_utf16().flat_map(u16::to_le_bytes).collect();
    for (body, cause) in
        [(&utf16[..], "UTF-16"), (&utf16[2..], "UTF-16"), (&b"{\"a\":\"\xe9\"}"[..], "at byte 6")]
    {
        let (status, message) = rejection::<CreateShare>(body);
        assert!(status == 400 && message.contains(cause), "{message}");
    }
}

#[test]
fn an_array_does_not_stand_in_for_an_object() {
    let by_position = br#"["a","project","o"]"#;
    assert_eq!(rejection::<CreateShare>(by_position), (422, "must be an object".to_owned()));
    let nested = json!({"chunks": [[node_base::sha256(b"").to_string(), 1]]}).to_string();
    let expected = (422, "chunks.0: must be an object".to_owned());
    assert_eq!(rejection::<DeclareChunks>(nested.as_bytes()), expected);
}

#[test]
fn field_errors_name_the_field_in_the_terms_of_json() {
    for (fields, expected) in [
        (r#""share_type":"project""#, "name: is required"),
        (r#""name":"a","name":"b""#, "name: appears more than once"),
        (r#""name":5"#, "name: must be a string"),
        (r#""is_public":"yes, expected u64""#, "is_public: must be true or false, not a string"),
        (r#""quota_bytes":-1"#, "quota_bytes: must be a whole number, 0 or greater"),
        (r#""share_type":"team""#, "share_type: must be one of central, personal, project"),
        (r#""share_type":1"#, "share_type: must be one of central, personal, project"),
        (r#""settings":[]"#, "settings: must be an object"),
        (
            r#""settings":{"max_versions":1.5}"#,
            "settings.max_versions: must be a whole number from 0 to 4294967295",
        ),
    ] {
        let body = format!("{{{fields}}}");
        assert_eq!(rejection::<CreateShare>(body.as_bytes()), (422, expected.to_owned()));
    }
    let nested = rejection::<DeclareChunks>(br#"{"chunks":[{"size":1}]}"#);
    assert_eq!(nested.1, "chunks.0.sha256: is required");
}
