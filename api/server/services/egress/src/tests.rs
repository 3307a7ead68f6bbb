//! Addresses outside this machine are given only to the policy, never to a client.

#![expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "loopback servers")]

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::Router;
use axum::extract::RawQuery;
use axum::response::Redirect;
use axum::routing::any;
use proptest::prelude::{ProptestConfig, prop_assert_eq, proptest};
use proptest::test_runner::RngSeed;

use crate::header::HeaderMap;
use crate::{EgressClient, EgressError, EgressPolicy, Method, Network, Request};

fn policy(allow: &[&str]) -> EgressPolicy {
    EgressPolicy {
        allow: allow.iter().map(|network| network.parse().unwrap()).collect(),
        ..Default::default()
    }
}

#[test]
fn only_public_and_listed_addresses_are_permitted() {
    let special = "0.0.0.0 10.1.2.3 100.64.0.1 127.0.0.1 127.255.0.9 169.254.169.254 172.16.0.1 \
        172.31.255.255 192.168.1.1 198.18.0.1 224.0.0.1 255.255.255.255 168.63.129.16 :: ::1 \
        ::10.0.0.1 ::ffff:127.0.0.1 64:ff9b::a00:1 64:ff9b:1::1 2002:a00:1:: 2001::1 fc00::1 \
        fd00:ec2::254 fe80::1 fec0::1 ff02::1";
    let public = "1.1.1.1 100.128.0.1 172.32.0.1 223.255.255.1 2606:4700::1 64:ff9b::101:101";
    for (addresses, expected) in [(special, false), (public, true)] {
        for address in addresses.split(' ') {
            assert_eq!(policy(&[]).permits(address.parse().unwrap()), expected, "{address}");
        }
    }
    let listed = policy(&["10.1.0.0/16", " 192.168.0.7", "fd00::/8"]);
    for (address, expected) in [
        ("10.1.200.3", true),
        ("::ffff:10.1.0.1", true),
        ("10.2.0.1", false),
        ("192.168.0.7", true),
        ("192.168.0.8", false),
        ("fd12::1", true),
    ] {
        assert_eq!(listed.permits(address.parse().unwrap()), expected, "{address}");
    }
    assert!("10.0.0.0/33".parse::<Network>().unwrap_err().contains("'10.0.0.0/33'"));
}

#[test]
fn every_spelling_of_a_literal_address_is_checked() {
    let check = |url: &str| policy(&[]).check_url(&url.parse().unwrap());
    for host in ["127.1", "2130706433", "0x7f.1", "0177.0.0.1", "[::ffff:7f00:1]", "LOCALHOST."] {
        assert!(matches!(check(&format!("http://{host}/")), Err(EgressError::Forbidden(_))));
    }
    for url in ["ftp://example.com", "file:///a", "https://user:password@example.com"] {
        assert!(matches!(check(url), Err(EgressError::InvalidUrl(_))), "{url}");
    }
    assert_eq!(check("https://example.com:8443/v1"), Ok(()));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..Default::default() })]

    #[test]
    fn an_ipv4_address_inside_ipv6_gets_the_same_decision(bits: u32) {
        let address = Ipv4Addr::from_bits(bits);
        let policy = policy(&["10.0.0.0/9"]);
        let translated = Ipv6Addr::from_bits(0x0064_ff9b << 96 | u128::from(bits));
        for form in [address.to_ipv6_mapped(), translated] {
            prop_assert_eq!(policy.permits(form.into()), policy.permits(address.into()));
        }
    }
}

/// Starts a server, and returns its address and the number of requests that reached `/echo`.
async fn serve(ip: [u8; 4]) -> (SocketAddr, Arc<AtomicUsize>) {
    let hits = Arc::new(AtomicUsize::new(0));
    let counter = Arc::clone(&hits);
    let echo = move |headers: HeaderMap, body: String| async move {
        counter.fetch_add(1, Ordering::SeqCst);
        format!("{body} {}", headers.contains_key("api-key"))
    };
    let redirect = |RawQuery(to): RawQuery| async move { Redirect::temporary(&to.unwrap()) };
    let router = Router::new()
        .route("/echo", any(echo))
        .route("/redirect", any(redirect))
        .route("/loop", any(async || Redirect::temporary("/loop")))
        .route("/large", any(async || "x".repeat(1_001)))
        .route("/hang", any(std::future::pending::<()>));
    let listener = tokio::net::TcpListener::bind(SocketAddr::from((ip, 0))).await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async { axum::serve(listener, router).await });
    (address, hits)
}

fn request(url: &str) -> Request {
    Request {
        method: Method::POST,
        url: url.parse().unwrap(),
        headers: [("api-key".parse().unwrap(), "key".parse().unwrap())].into_iter().collect(),
        body: b"body".to_vec(),
        timeout: Duration::from_secs(60),
        response_bytes_max: 1_000,
    }
}

async fn post(client: &EgressClient, url: &str) -> Result<String, EgressError> {
    Ok(String::from_utf8(client.send(request(url)).await?.body).unwrap())
}

#[tokio::test]
async fn a_forbidden_server_is_not_reached_by_address_name_or_redirect() {
    let (allowed, _) = serve([127, 0, 0, 1]).await;
    let (forbidden, hits) = serve([127, 0, 0, 2]).await;
    let answer = Arc::new(Mutex::new(vec![allowed.ip()]));
    let shared = Arc::clone(&answer);
    let lookup = move |_: &str| {
        Ok(shared.lock().unwrap().iter().map(|ip: &IpAddr| SocketAddr::new(*ip, 0)).collect())
    };
    let client = EgressClient::with_lookup(policy(&["127.0.0.1"]), Arc::new(lookup));
    let named = |server: SocketAddr| format!("http://service.test:{}/echo", server.port());
    assert_eq!(post(&client, &named(allowed)).await.unwrap(), "body true");

    *answer.lock().unwrap() = vec![forbidden.ip()];
    let literal = format!("http://{forbidden}/echo");
    for (url, host) in [(literal.clone(), "127.0.0.2"), (named(forbidden), "service.test")] {
        for url in [format!("http://{allowed}/redirect?{url}"), url] {
            assert_eq!(post(&client, &url).await, Err(EgressError::Forbidden(host.to_owned())));
        }
    }
    let (url, refused) = (named(forbidden), EgressError::Forbidden("service.test".to_owned()));
    assert_eq!(client.send_once(request(&url)).await.unwrap_err(), refused);
    let Request { url, timeout, .. } = request(&url);
    assert_eq!(client.resolve(&url).await.unwrap_err(), refused);
    assert_eq!(client.send_over_tls(&url, None, b"body", timeout).await.unwrap_err(), refused);
    // Of a mixed answer, only the permitted address is used.
    *answer.lock().unwrap() = vec![forbidden.ip(), allowed.ip()];
    let twin = tokio::net::TcpListener::bind((allowed.ip(), forbidden.port())).await.unwrap();
    tokio::spawn(async { axum::serve(twin, Router::new().fallback(async || "twin")).await });
    assert_eq!(post(&client, &named(forbidden)).await.unwrap(), "twin");
    assert_eq!(hits.load(Ordering::SeqCst), 0);

    let open = EgressClient::new(policy(&["127.0.0.0/8"]));
    let same_origin = post(&open, &format!("http://{allowed}/redirect?/echo")).await;
    assert_eq!(same_origin.unwrap(), "body true");
    let other_origin = post(&open, &format!("http://{allowed}/redirect?{literal}")).await;
    assert_eq!((other_origin.unwrap().as_str(), hits.load(Ordering::SeqCst)), ("body false", 1));
}

#[tokio::test]
async fn size_time_and_redirects_are_limited() {
    let (server, _) = serve([127, 0, 0, 1]).await;
    let client = EgressClient::new(policy(&["127.0.0.1"]));
    let large = post(&client, &format!("http://{server}/large")).await;
    assert_eq!(large, Err(EgressError::TooLarge(1_000)));
    assert_eq!(
        post(&client, &format!("http://{server}/loop")).await,
        Err(EgressError::BadRedirect)
    );
    let timeout = Duration::from_millis(50);
    let hanging = Request { timeout, ..request(&format!("http://{server}/hang")) };
    assert_eq!(client.send(hanging).await.unwrap_err(), EgressError::Timeout);
    let downgrade = request("https://a.test/").redirect(307, "http://a.test/".parse().unwrap());
    assert_eq!(downgrade, Err(EgressError::BadRedirect));
}
