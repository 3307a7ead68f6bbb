//! Bandwidth limits on virtual time.

use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::join_all;
use node_base::Duration;
use proptest::collection::vec;
use proptest::prelude::{ProptestConfig, proptest};
use proptest::test_runner::RngSeed;
use tokio::sync::watch;

use super::{RATE_MIN, Slot};
use crate::fake::{Fake, answer};
use crate::timeout::IDLE_TIMEOUT;
use crate::{Call, Client, Credentials, Machine, Network, Payload, RetryPolicy, Settings};

/// A clock that only short pauses advance. Timeouts expire when those have added up.
#[derive(Clone, Default)]
struct VirtualTime(Arc<watch::Sender<Duration>>);

impl VirtualTime {
    fn seconds(&self) -> f64 {
        self.0.borrow().as_secs_f64()
    }

    fn network(&self, upload: Option<u64>, download: Option<u64>) -> Network {
        let time = self.clone();
        let network = Network::new(move || *time.0.borrow());
        network.set_limits(upload, download);
        network
    }

    fn client(&self, address: &str, network: &Network) -> Client {
        let settings = Settings {
            addresses: vec![address.to_owned()],
            credentials: Credentials::default(),
            retry_policy: RetryPolicy { attempts: 1, ..RetryPolicy::default() },
            extra_roots_pem: Vec::new(),
            user_agent: "scaidrive-test".to_owned(),
        };
        Client::with_network(settings, self.clone(), network.clone()).unwrap()
    }
}

impl Machine for VirtualTime {
    fn pause(&self, span: Duration) -> Pin<Box<dyn Future<Output = ()> + Send>> {
        let (time, end) = (Arc::clone(&self.0), *self.0.borrow() + span);
        Box::pin(async move {
            if span >= IDLE_TIMEOUT {
                time.subscribe().wait_for(|now| *now >= end).await.unwrap();
            } else {
                tokio::task::yield_now().await;
                time.send_modify(|now| *now = end.max(*now));
            }
        })
    }

    fn random(&self) -> u128 {
        7
    }
}

fn body(len: usize, kind: &str) -> Payload {
    Payload::Whole(vec![7; len].into(), kind.to_owned())
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: RngSeed::Fixed(57),
        ..ProptestConfig::with_cases(24)
    })]

    #[test]
    fn transfers_together_follow_the_rate_and_save_up_little(
        rate in RATE_MIN..2_000_000,
        sizes in vec(1..200_000_usize, 1..12),
    ) {
        let (time, total) = (VirtualTime::default(), Mutex::new(0));
        let network = time.network(Some(rate), None);
        time.0.send_replace(Duration::from_secs(100));
        let transfer = async |mut left: usize| {
            while left > 0 {
                let granted = network.upload().take(&time, left).await;
                left -= granted;
                let mut total = total.lock().unwrap();
                *total += granted;
                let lead = *total as f64 / rate as f64 - (time.seconds() - 100.0);
                assert!((0.0..0.251).contains(&lead) && granted as u64 <= rate / 20, "{lead}");
            }
        };
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        runtime.block_on(join_all(sizes.iter().map(|size| transfer(*size))));
    }
}

#[tokio::test]
async fn at_the_lowest_limit_bodies_keep_the_servers_pace_and_metadata_passes_them() {
    let time = VirtualTime::default();
    let network = time.network(Some(1), None);
    let send = async |payload: Payload| {
        let _slot = network.upload().admit_body(&payload, Slot::default()).await;
        let start = time.seconds();
        network.upload().take_all(&time, &Slot::default(), payload.len()).await;
        assert!(payload.len() as f64 / (time.seconds() - start) > 1_024.0);
        time.seconds()
    };
    let mut bodies = vec![body(30_000, "a/b"); 40];
    bodies.extend([body(500, "application/json"), body(5_000, "application/json")]);
    let ends = join_all(bodies.into_iter().map(&send)).await;
    assert!(ends[39] > 120.0 && ends[40] < 0.5 && ends[41] < 2.0, "{ends:?}");
}

#[tokio::test]
async fn lifting_the_limit_releases_running_and_queued_transfers() {
    let time = VirtualTime::default();
    let network = time.network(None, Some(RATE_MIN));
    let transfers = (0..5).map(|_| async {
        let _slot = network.download().admit_content().await;
        network.download().take_all(&time, &Slot::default(), 1 << 20).await;
    });
    let lift = async {
        network.download().take_all(&time, &Slot::default(), 5_000).await;
        network.set_limits(None, None);
    };
    tokio::join!(join_all(transfers), lift);
    assert!((1.0..2.0).contains(&time.seconds()), "{}", time.seconds());
}

#[tokio::test]
async fn an_upload_from_before_a_low_limit_fails_and_its_retry_queues() {
    let (time, fake) = (VirtualTime::default(), Fake::answering(Vec::new()).await);
    let (network, payload) = (time.network(None, None), body(9_000, "a/b"));
    let slot = network.upload().admit_body(&payload, Slot::default()).await;
    let client = time.client(&fake.address, &network);
    let read = async |slot: &Slot| {
        let body = client.paced_body(payload.parts().unwrap().0, slot, Arc::default());
        axum::body::to_bytes(axum::body::Body::new(body), usize::MAX).await.is_ok()
    };
    assert!(read(&slot).await);
    network.set_limits(Some(RATE_MIN), None);
    assert!(!read(&slot).await);
    let retry = network.upload().admit_body(&payload, slot.clone()).await;
    assert!(read(&retry).await);
    let _second = network.upload().admit_content().await;
    assert!(network.upload().admit_body(&payload, slot).now_or_never().is_none());
}

#[tokio::test]
async fn clients_share_the_limit_which_counts_compressed_bytes() {
    let text = "a".repeat(50_000);
    let mut compressed = answer(200, "");
    *compressed.body_mut() = zstd::bulk::compress(text.as_bytes(), 1).unwrap().into();
    compressed.headers_mut().insert("content-encoding", "zstd".parse().unwrap());
    let fake = Fake::answering(vec![answer(200, &text), compressed, answer(200, &text)]).await;
    let time = VirtualTime::default();
    let network = time.network(None, Some(20_000));
    let download = async |_| {
        let mut download = time.client(&fake.address, &network).content("f", None).await.unwrap();
        while download.next().await.unwrap().is_some() {}
        // It must have given up its slot, or the third would never start.
        download
    };
    join_all((0..3).map(&download)).await;
    assert!((5.0..5.1).contains(&time.seconds()), "{}", time.seconds());
}

#[tokio::test]
async fn a_slow_upload_outlasts_the_timeout_and_arrives_intact() {
    let (time, fake) = (VirtualTime::default(), Fake::answering(vec![answer(200, "")]).await);
    let network = time.network(Some(RATE_MIN), None);
    let client = time.client(&fake.address, &network);
    let bytes: Bytes = (0..9_000_u32).flat_map(u32::to_le_bytes).collect();
    let parts = vec![bytes.slice(..7), Bytes::new(), bytes.slice(7..)];
    let call = Call::put(&["chunk"]).payload(Payload::Parts(parts, "a/b".to_owned()));
    let has_ended = AtomicBool::new(false);
    let upload = client.tell(call).inspect(|_| has_ended.store(true, Ordering::Relaxed));
    let delay = async {
        time.0.subscribe().wait_for(|now| now.as_secs() >= 1).await.unwrap();
        assert!(!has_ended.load(Ordering::Relaxed));
        time.0.send_modify(|now| *now += 2 * IDLE_TIMEOUT);
    };
    tokio::join!(upload, delay).0.unwrap();
    assert!(fake.asked()[0].body == bytes);
    assert_eq!(client.traffic().sent, 36_000);
}

#[tokio::test]
async fn a_new_proxy_applies_to_a_client_with_open_connections() {
    let server = Fake::answering(vec![answer(200, ""), answer(200, "")]).await;
    let (time, proxy) = (VirtualTime::default(), Fake::answering(vec![answer(200, "")]).await);
    let network = time.network(None, None);
    let client = time.client(&server.address, &network);
    for url in [None, proxy.address.replace("//", "//a:b@").parse().ok(), None] {
        network.set_proxy(Arc::new(move |_| url.clone()));
        client.tell(Call::get(&["health"])).await.unwrap();
    }
    let (direct, proxied) = (server.asked(), proxy.asked());
    assert_eq!(proxied[0].line, format!("GET {}/api/v1/health", server.address));
    assert_eq!(proxied[0].header("proxy-authorization"), "Basic YTpi");
    assert_eq!((direct.len(), direct[1].header("proxy-authorization")), (2, ""));
}

#[tokio::test]
async fn a_new_limit_ends_a_large_download_and_lets_a_small_one_finish() {
    for (size, expected) in [(64 << 10, Ok(())), (1 << 20, Err(true))] {
        let fake = Fake::answering(vec![answer(200, &"a".repeat(size))]).await;
        let time = VirtualTime::default();
        let network = time.network(None, None);
        let mut download = time.client(&fake.address, &network).content("f", None).await.unwrap();
        network.set_limits(None, Some(RATE_MIN));
        let result = async {
            while download.next().await.map_err(|error| error.is_transient())?.is_some() {}
            Ok(())
        };
        assert_eq!(result.await, expected);
    }
}

#[tokio::test]
async fn a_queued_range_that_was_sized_for_a_higher_limit_is_not_sent() {
    let (time, fake) = (VirtualTime::default(), Fake::answering(vec![answer(206, "")]).await);
    let network = time.network(None, Some(1_000_000));
    let client = time.client(&fake.address, &network);
    let slots = join_all((0..2).map(|_| network.download().admit_content())).await;
    let mut range = Box::pin(client.content_part("f", None, None, 0..250_000));
    assert!((&mut range).now_or_never().is_none());
    network.set_limits(None, Some(RATE_MIN));
    drop(slots);
    assert!(range.await.is_err_and(|error| error.is_transient()) && fake.asked().is_empty());
}
