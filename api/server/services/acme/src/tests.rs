use api_egress::header::{HeaderMap, HeaderValue, RETRY_AFTER};
use api_egress::{Response, StatusCode};
use api_ops::certificate::CertificateSubject;
use api_ops::meta::secret::{KeySource, SealedSecret};
use api_ops::meta::table::certificate::{Certificate, Site};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use node_base::Timestamp;
use rcgen::{CertificateParams, KeyPair, date_time_ymd};

use crate::error::OrderError;
use crate::{AcmeSettings, client, order, renewal_info, served, x509};

const NAME: &str = "files.example.com";
const AUTHORITY: &str = "https://ca.example.com/directory";

fn day(number: i64) -> Timestamp {
    Timestamp::from_millis(number * 24 * 3_600_000)
}

fn certificate() -> Certificate {
    Certificate {
        directory: AUTHORITY.to_owned(),
        chain: vec![vec![1]],
        key: SealedSecret { key_source: KeySource::Cluster, nonce: [0; 12], ciphertext: vec![2] },
        not_before: day(0),
        not_after: day(90),
        obtained_at: day(0),
    }
}

fn issue(name: &str, key: &[u8], last_year: i32) -> Vec<u8> {
    let mut params = CertificateParams::new([name.to_owned()]).unwrap();
    params.not_before = date_time_ymd(2026, 2, 3);
    params.not_after = date_time_ymd(last_year, 1, 1);
    params.self_signed(&KeyPair::try_from(key).unwrap()).unwrap().der().to_vec()
}

#[test]
fn the_name_comes_from_the_public_url() {
    let settings = AcmeSettings { enabled: true, ..AcmeSettings::default() };
    for (url, expected) in [
        ("https://Files.Example.com.:8443/", Some(NAME)),
        ("https://b\u{fc}cher.example", Some("xn--bcher-kva.example")),
        ("http://files.example.com", None),
        ("https://192.0.2.1", None),
        ("https://[2001:db8::1]", None),
        ("https://localhost", None),
        ("https://*.example.com", None),
        ("https://files..example.com", None),
    ] {
        let subject = settings.subject(Some(url)).ok().flatten();
        assert_eq!(subject.map(|it| it.name).as_deref(), expected, "{url}");
    }
}

#[test]
fn only_a_certificate_for_the_name_and_key_is_accepted() {
    let (key, other) = (x509::new_key().unwrap(), x509::new_key().unwrap());
    let check = |der: &[u8]| {
        let text = STANDARD.encode(der);
        let pem = format!("-----BEGIN CERTIFICATE-----\n{text}\n-----END CERTIFICATE-----\n");
        let checked = x509::check_issued(pem.as_bytes(), NAME, &key);
        checked.map_or_else(str::to_owned, |(_, (first, last))| format!("{first} {last}"))
    };
    for (der, expected) in [
        (issue(NAME, &key, 2049), "2026-02-03T00:00:00.000Z 2049-01-01T00:00:00.000Z"),
        (issue(NAME, &key, 2050), "2026-02-03T00:00:00.000Z 2050-01-01T00:00:00.000Z"),
        (issue(NAME, &key, 2026), "the certificate has no period of validity"),
        (issue("other.example.com", &key, 2030), "the certificate is for another name"),
        (issue(NAME, &other, 2030), "the certificate is for another key"),
        (b"<html>".to_vec(), "it is not a certificate chain in PEM format"),
    ] {
        assert_eq!(check(&der), expected);
    }
    let der = issue(NAME, &key, 2030);
    assert!((0..der.len()).all(|end| x509::validity(&der[..end]).is_none()));
}

#[test]
fn a_refusal_is_explained_and_its_wait_respected() {
    let limited = r#"{"type": "urn:ietf:params:acme:error:rateLimited", "detail": "too\nmany"}"#;
    for (body, retry_after, message, seconds) in [
        (limited, "3600", "rateLimited: too many", 3_600),
        (limited, "1", "rateLimited: too many", 120),
        (limited, "99999999999", "rateLimited: too many", 7 * 24 * 3_600),
        ("<html>", "soon", "status 429 Too Many Requests", 120),
    ] {
        let headers = HeaderMap::from_iter([(RETRY_AFTER, HeaderValue::from_static(retry_after))]);
        let status = StatusCode::TOO_MANY_REQUESTS;
        let error = client::refusal(&Response { status, headers, body: body.into() });
        let failure = order::failure(&Site::default(), AUTHORITY, &error, day(0));
        assert_eq!(failure.message, format!("the authority refused the request: {message}"));
        assert_eq!(failure.retry_at.since(day(0)).as_secs(), seconds);
    }
}

#[test]
fn a_problem_is_reported_long_before_the_expiry() {
    let subject = CertificateSubject { name: NAME.to_owned(), directory: AUTHORITY.to_owned() };
    let good = Site { certificate: Some(certificate()), ..Site::default() };
    let failure = Some(order::failure(&good, AUTHORITY, &OrderError::Timeout, day(60)));
    let (failed, empty) = (Site { failure, ..good.clone() }, Site::default());
    let (renewal, missing) = ("certificate_renewal_failing", "certificate_missing");
    for (site, is_served, obstacle, now, expected) in [
        (&good, true, None, 60, None),
        (&good, true, Some("paused"), 59, None),
        (&failed, true, None, 60, Some((renewal, "in time"))),
        (&good, true, None, 61, Some((renewal, "the leader"))),
        (&good, true, Some("paused"), 61, Some((renewal, "paused"))),
        (&failed, true, None, 90, Some((missing, "in time"))),
        (&good, false, None, 1, Some((missing, "secrets.key_file"))),
        (&empty, false, None, 1, Some((missing, "no order has finished"))),
    ] {
        let found = served::problem(&subject, site, is_served, obstacle, day(now));
        assert_eq!(found.as_ref().map(|it| it.kind.name()), expected.map(|it| it.0), "{found:?}");
        let cause = found.and_then(|problem| problem.cause).unwrap_or_default();
        assert!(cause.contains(expected.map_or("", |it| it.1)), "{cause}");
    }
}

#[test]
fn a_renewal_is_advised_within_a_valid_window_and_never_right_after_an_order() {
    let advised = |start: i64, end: i64| {
        let [start, end] = [start, end].map(|number| day(number).to_string());
        let body = serde_json::json!({"suggestedWindow": {"start": start, "end": end}});
        let (status, headers) = (StatusCode::OK, HeaderMap::new());
        let response = Response { status, headers, body: body.to_string().into_bytes() };
        let info = client::RenewalInfo::parse(&response)?;
        Some(renewal_info::advised_time(&certificate(), info.window))
    };
    assert!((day(30)..day(32)).contains(&advised(30, 32).unwrap()));
    assert_eq!(advised(-2, -1), Some(Timestamp::from_millis(day(90).millis() / 100)));
    assert_eq!((advised(30, 30), advised(32, 30)), (None, None));
}
