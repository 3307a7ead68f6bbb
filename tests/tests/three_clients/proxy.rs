//! A TCP proxy between one client and the server. It can go offline, and it searches everything
//! that the server sends for a marker.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;
use tokio::sync::watch;

/// Runs until its runtime is dropped.
pub(super) struct Proxy {
    pub(super) url: String,
    online: watch::Sender<bool>,
    saw_marker: Arc<AtomicBool>,
}

impl Proxy {
    pub(super) fn start(runtime: &Runtime, server_url: &str, marker: &'static str) -> Self {
        let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).expect("a free port");
        let url = format!("http://{}", listener.local_addr().expect("it is bound"));
        let server = server_url.trim_start_matches("http://").to_owned();
        let (online, state) = watch::channel(true);
        let saw_marker = Arc::new(AtomicBool::new(false));
        let seen = Arc::clone(&saw_marker);
        runtime.spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let (server, mut state, seen) = (server.clone(), state.clone(), Arc::clone(&seen));
                tokio::spawn(async move {
                    tokio::select! {
                        biased;
                        _ = state.wait_for(|online| !online) => {}
                        _ = relay(client, &server, marker, &seen) => {}
                    }
                });
            }
        });
        Self { url, online, saw_marker }
    }

    /// Going offline closes the open connections, and new ones as they arrive.
    pub(super) fn set_online(&self, online: bool) {
        self.online.send_replace(online);
    }

    pub(super) fn saw_marker(&self) -> bool {
        self.saw_marker.load(Ordering::Relaxed)
    }
}

async fn relay(
    mut client: TcpStream,
    server: &str,
    marker: &str,
    seen: &AtomicBool,
) -> std::io::Result<()> {
    let mut server = TcpStream::connect(server).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let ((mut requests, to_client), (responses, mut to_server)) = (client.split(), server.split());
    tokio::select! {
        result = tokio::io::copy(&mut requests, &mut to_server) => result.map(drop),
        result = copy_and_search(responses, to_client, marker.as_bytes(), seen) => result,
    }
}

async fn copy_and_search(
    mut from: ReadHalf<'_>,
    mut to: WriteHalf<'_>,
    marker: &[u8],
    seen: &AtomicBool,
) -> std::io::Result<()> {
    let mut buffer = vec![0; 64 << 10];
    let mut window = Vec::new();
    loop {
        let count = from.read(&mut buffer).await?;
        if count == 0 {
            return Ok(());
        }
        window.extend_from_slice(&buffer[..count]);
        if window.windows(marker.len()).any(|bytes| bytes == marker) {
            seen.store(true, Ordering::Relaxed);
        }
        // The marker may straddle two reads.
        window.drain(..window.len().saturating_sub(marker.len()));
        to.write_all(&buffer[..count]).await?;
    }
}
