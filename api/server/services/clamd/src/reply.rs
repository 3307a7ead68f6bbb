//! Parses the replies of `clamd`.

use api_ops::antivirus::Signatures;
use node_base::Timestamp;

/// An error quotes at most this much of a reply.
const QUOTE_CHARS_MAX: usize = 200;
const MONTHS: [&str; 12] =
    ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

/// A reply to `INSTREAM`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Reply {
    Clean,
    Found(String),
    /// `AlertExceedsMax` reports a limit such as `MaxFileSize` as a finding.
    LimitExceeded,
    /// `AlertEncrypted` reports an encrypted archive or document as a finding.
    Encrypted,
    /// One of the manual's signatures has found an archive that `clamd` does not unpack. Their
    /// prefix makes `clamd` go on, and report malware instead if it finds some.
    Unread,
    /// The stream is longer than `StreamMaxLength`.
    StreamTooLong,
}

pub(crate) fn unexpected(text: &str) -> String {
    let quote: String = text.chars().take(QUOTE_CHARS_MAX).collect();
    format!("the scanner replied {quote:?}")
}

pub(crate) fn parse_scan(text: &str) -> Result<Reply, String> {
    if text == "stream: OK" {
        return Ok(Reply::Clean);
    }
    if text.starts_with("INSTREAM size limit exceeded") {
        return Ok(Reply::StreamTooLong);
    }
    match text.strip_prefix("stream: ").and_then(|rest| rest.strip_suffix(" FOUND")) {
        Some(name) if name.starts_with("Heuristics.Limits.Exceeded") => Ok(Reply::LimitExceeded),
        Some(name) if name.starts_with("Heuristics.Encrypted.") => Ok(Reply::Encrypted),
        Some(name) if name.starts_with("Heuristics.ScaiDrive.Unread.") => Ok(Reply::Unread),
        Some(name) => Ok(Reply::Found(name.to_owned())),
        None => Err(unexpected(text)),
    }
}

/// Parses `ClamAV 1.4.3/27800/Mon Jan  4 09:25:01 2027`. Without a daily database, the reply ends
/// before the first slash.
pub(crate) fn parse_version(text: &str) -> Result<Signatures, String> {
    if text == "COMMAND UNAVAILABLE" {
        return Err("the scanner does not name its signatures. Set `EnableVersionCommand yes` in \
                    clamd.conf, and restart clamd"
            .to_owned());
    }
    let mut parts = text.strip_prefix("ClamAV ").ok_or_else(|| unexpected(text))?.split('/');
    let version = parts.nth(1).and_then(|number| number.parse().ok()).unwrap_or(0);
    Ok(Signatures { version, built_at: parts.next().and_then(parse_time) })
}

/// Parses the format of ctime(3). It names no time zone, so the result may be some hours off.
fn parse_time(text: &str) -> Option<Timestamp> {
    let words: Vec<&str> = text.split_whitespace().collect();
    let [_weekday, month, day, time, year] = words[..] else { return None };
    let month = MONTHS.iter().position(|name| *name == month)? + 1;
    format!("{year}-{month:02}-{day:0>2}T{time}Z").parse().ok()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{prop_assert, prop_assert_eq, proptest};

    use super::{Reply, Signatures, parse_scan, parse_version};

    #[test]
    fn limits_and_encryption_are_neither_clean_nor_infected() {
        let check = |text: &str, expected| assert_eq!(parse_scan(text).ok(), expected, "{text}");
        let found = |name: &str| Some(Reply::Found(name.to_owned()));
        check("stream: OK", Some(Reply::Clean));
        check("stream: Win.Test.EICAR_HDB-1 FOUND", found("Win.Test.EICAR_HDB-1"));
        check("stream: OK FOUND", found("OK"));
        let overlapping = "Heuristics.Zip.OverlappingFiles";
        check(&format!("stream: {overlapping} FOUND"), found(overlapping));
        check("stream: Heuristics.Limits.Exceeded FOUND", Some(Reply::LimitExceeded));
        check("stream: Heuristics.Limits.Exceeded.MaxFileSize FOUND", Some(Reply::LimitExceeded));
        check("stream: Heuristics.Encrypted.Zip FOUND", Some(Reply::Encrypted));
        check("INSTREAM size limit exceeded. ERROR", Some(Reply::StreamTooLong));
        check("stream: Can't allocate memory ERROR", None);
        check("UNKNOWN COMMAND", None);
        check("", None);
    }

    #[test]
    fn a_version_names_its_signatures_if_it_has_any() {
        let built_at = "2027-01-04T09:25:01Z".parse().ok();
        let parsed = parse_version("ClamAV 1.4.3/27800/Mon Jan  4 09:25:01 2027");
        assert_eq!(parsed, Ok(Signatures { version: 27_800, built_at }));
        assert_eq!(parse_version("ClamAV 1.4.3"), Ok(Signatures::default()));
        assert!(parse_version("COMMAND UNAVAILABLE").unwrap_err().contains("EnableVersionCommand"));
        assert!(parse_version("HTTP/1.1 400 Bad Request").is_err());
    }

    proptest! {
        #[test]
        fn only_the_exact_reply_is_clean(text in "(stream: )?(OK|FOUND|ERROR| |\\PC|\n){0,5}") {
            let reply = parse_scan(&text);
            prop_assert_eq!(reply == Ok(Reply::Clean), text == "stream: OK");
            prop_assert!(reply.err().is_none_or(|error| !error.contains(char::is_control)));
        }

        #[test]
        fn any_date_leaves_the_version_readable(
            version: u32,
            date in "(Mon |Jan |[0-9]{1,5} |[0-9:]{8} |\\PC){0,6}",
        ) {
            let parsed = parse_version(&format!("ClamAV 1.4.3/{version}/{date}"));
            prop_assert_eq!(parsed.map(|signatures| signatures.version), Ok(version));
        }
    }
}
