//! Counts the values of a document before it is decoded. An object of 8 bytes can take 600 in
//! memory, so a limit on bytes is not enough.

use api_types::v1::error::ErrorCode;

use crate::error::ApiError;

/// The most array elements and object members in a document.
pub const VALUES_MAX: usize = 1_000_000;
/// The most objects and arrays. A SCIM group that fills a body with members has fewer.
pub const CONTAINERS_MAX: usize = 100_000;

/// Refuses JSON with too many values. The syntax is not checked.
pub fn check_size(json: &[u8]) -> Result<(), ApiError> {
    if json.len() <= CONTAINERS_MAX {
        return Ok(());
    }
    let (mut commas, mut containers, mut is_in_string, mut at) = (0, 0, false, 0);
    while at < json.len() {
        match json[at] {
            b'"' => is_in_string = !is_in_string,
            b'\\' => at += 1,
            b',' if !is_in_string => commas += 1,
            b'[' | b'{' if !is_in_string => containers += 1,
            _ => {}
        }
        at += 1;
    }
    if containers <= CONTAINERS_MAX && commas + containers <= VALUES_MAX {
        return Ok(());
    }
    let message = format!(
        "The JSON body exceeds the limit of {VALUES_MAX} values, or of {CONTAINERS_MAX} objects \
         and arrays. Split it into smaller requests."
    );
    Err(ApiError::new(ErrorCode::PayloadTooLarge, message))
}

#[cfg(test)]
mod tests {
    use super::{CONTAINERS_MAX, VALUES_MAX, check_size};

    #[test]
    fn values_are_counted_outside_strings() {
        for (element, count, is_accepted) in [
            ("0", VALUES_MAX, true),
            ("0", VALUES_MAX + 1, false),
            ("{}", CONTAINERS_MAX - 1, true),
            ("[]", CONTAINERS_MAX, false),
            (r#""\"[{""#, CONTAINERS_MAX, true),
            (r#"["\\"]"#, CONTAINERS_MAX, false),
        ] {
            let json = format!("[{}{element}]", format!("{element},").repeat(count - 1));
            assert_eq!(check_size(json.as_bytes()).is_ok(), is_accepted, "{count} of {element}");
        }
    }
}
