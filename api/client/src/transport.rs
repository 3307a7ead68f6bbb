//! Sends requests to something other than a socket, such as a node in the same process.

use std::io;
use std::pin::Pin;

use bytes::Bytes;
use futures_util::stream;
use reqwest::{Body, Response};

/// Replaces the HTTP connections of a client. Retries, timeouts, token renewal, compression and
/// bandwidth limits work as they do over a socket.
pub trait Transport: Send + Sync {
    /// Sends one request, whose URI is absolute. An error is a failed connection, after which the
    /// client does not know whether the server applied the request.
    fn send(&self, request: http::Request<Bytes>) -> TransportFuture<'_>;
}

/// The pending result of [`Transport::send`]. The client drops it when it times out.
pub type TransportFuture<'a> =
    Pin<Box<dyn Future<Output = io::Result<http::Response<TransportBody>>> + Send + 'a>>;

/// A response body: `TransportBody::from(bytes)` or `TransportBody::wrap_stream(parts)`. An error
/// in the stream is a connection that was lost during the response.
pub type TransportBody = Body;

pub(crate) async fn send(
    transport: &dyn Transport,
    head: http::request::Builder,
    body: Option<Body>,
) -> reqwest::Result<Response> {
    let body = match body {
        Some(body) => collect(body).await?,
        None => Bytes::new(),
    };
    let sent = match head.body(body) {
        Ok(request) => transport.send(request).await,
        Err(error) => Err(io::Error::other(error)),
    };
    match sent {
        Ok(response) => Ok(response.into()),
        // `reqwest::Error` has no constructor, but reading a failing body wraps the cause in one.
        Err(error) => {
            let failing = Body::wrap_stream(stream::iter([Err::<Bytes, _>(error)]));
            collect(failing).await.map(|bytes| http::Response::new(bytes).into())
        }
    }
}

async fn collect(body: Body) -> reqwest::Result<Bytes> {
    Response::from(http::Response::new(body)).bytes().await
}
