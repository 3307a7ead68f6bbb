//! The client with which admin commands call a running node: HTTP over the private Unix socket in
//! its data directory. It calls REST routes by their path, and the socket's own endpoints by their
//! declaration.
//!
//! File permissions are the only authentication. An error response becomes a [`Failure`] whose exit
//! code follows from the HTTP status.

use std::path::{Path, PathBuf};
use std::pin::pin;

use axum::Json;
use bytes::Bytes;
use clap::Args;
use http_body_util::{BodyExt, Full};
use hyper::{Method, Request};
use hyper_util::rt::TokioIo;
use node_assembly::socket::endpoints::{Endpoint, Input};
use node_assembly::socket::{
    InTenant, KeyRequest, NamedPartner, NamedUser, TENANT_HEADER, UserLine, endpoints,
};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::failure::{Exit, Failure};
use crate::input::path_parser;
use crate::output::shell_word;
use crate::runtime::block_on;
use crate::serve::SOCKET;

const DEFAULT_DATA_DIR: &str = "scaidrive-data";

/// The help heading of the options that most commands share.
pub(crate) const GLOBAL_OPTIONS: &str = "Global options";

/// The flag that makes a command reach the node in this data directory; empty for the default one.
pub(crate) fn flag_for(data_dir: &Path) -> String {
    if data_dir == Path::new(DEFAULT_DATA_DIR) {
        String::new()
    } else {
        format!(" --data-dir {}", shell_word(&data_dir.to_string_lossy()))
    }
}

/// The options of every command that talks to a running node.
#[derive(Debug, Clone, Args)]
pub(crate) struct AdminClient {
    /// First data directory of the running node
    #[arg(long = "data-dir", value_name = "DIR", default_value = DEFAULT_DATA_DIR)]
    #[arg(env = "SCAIDRIVE_DATA_DIR")]
    #[arg(hide_env_values = true, value_parser = path_parser(), help_heading = GLOBAL_OPTIONS)]
    data_dir: PathBuf,
    /// Print JSON instead of text
    #[arg(long, help_heading = GLOBAL_OPTIONS)]
    pub(crate) json: bool,
    /// The tenant in which REST routes act.
    #[arg(skip)]
    tenant_id: Option<String>,
}

/// Reads a response into its type. A missing field is an error.
pub(crate) fn parse<T: DeserializeOwned>(response: Value) -> Result<T, Failure> {
    serde_json::from_value(response).map_err(|error| unreadable(&error))
}

fn unreadable(error: &serde_json::Error) -> Failure {
    Failure::because("cannot read the node's response", error)
        .hint("use the same version of scaidrived as the running node")
}

const RESPONSE_MAX: usize = 64 << 20;
/// The query for a whole list in one page, which only the operator may ask for.
pub(crate) const WHOLE_LIST: &str = "limit=4294967295";

impl AdminClient {
    pub(crate) fn new(data_dir: PathBuf) -> Self {
        Self { data_dir, json: false, tenant_id: None }
    }

    /// Returns the flag that makes a suggested command reach the same node.
    pub(crate) fn flags(&self) -> String {
        flag_for(&self.data_dir)
    }

    /// Returns all data directories of the running node.
    pub(crate) fn data_dirs(&self) -> Result<Vec<PathBuf>, Failure> {
        Ok(self.call(endpoints::CHECK_KEYS, &KeyRequest::default())?.data_dirs)
    }

    /// Returns the id of the named tenant, or of the first one.
    pub(crate) fn find_tenant(&self, name: Option<&str>) -> Result<String, Failure> {
        Ok(self.call(endpoints::FIND_TENANT, &InTenant { tenant: name.map(str::to_owned) })?.id)
    }

    /// Returns the id of the named partner, or of the first one.
    pub(crate) fn find_partner(&self, name: Option<&str>) -> Result<String, Failure> {
        let named = NamedPartner { partner: name.map(str::to_owned) };
        Ok(self.call(endpoints::FIND_PARTNER, &named)?.id)
    }

    /// Returns a client that acts in the named tenant, or in the first one.
    pub(crate) fn in_tenant(&self, name: Option<&str>) -> Result<Self, Failure> {
        Ok(Self { tenant_id: Some(self.find_tenant(name)?), ..self.clone() })
    }

    /// Finds a user by address or id. Also returns a client that acts in the user's tenant.
    pub(crate) fn find_user(
        &self,
        tenant: Option<&str>,
        user: &str,
    ) -> Result<(Self, UserLine), Failure> {
        let named = NamedUser { tenant: tenant.map(str::to_owned), user: user.to_owned() };
        let user = self.call(endpoints::FIND_USER, &named)?;
        Ok((Self { tenant_id: Some(user.tenant_id.clone()), ..self.clone() }, user))
    }

    /// Blocks on [`Self::get_async`].
    pub(crate) fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, Failure> {
        wait(self.get_async(path))
    }

    /// Reads a REST route. Its path is relative to `/api/v1`.
    pub(crate) async fn get_async<T: DeserializeOwned>(&self, path: &str) -> Result<T, Failure> {
        self.rest(Method::GET, path, Bytes::new()).await
    }

    /// Posts to a REST route that takes no body.
    pub(crate) async fn post_async<T: DeserializeOwned>(&self, path: &str) -> Result<T, Failure> {
        self.rest(Method::POST, path, Bytes::new()).await
    }

    /// Sends JSON to a REST route, or no body for `()`.
    pub(crate) fn send<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: &impl Serialize,
    ) -> Result<T, Failure> {
        let body = serde_json::to_value(body).map_err(|error| unsendable(&error))?;
        let body = if body.is_null() { Bytes::new() } else { body.to_string().into() };
        wait(self.rest(method, path, body))
    }

    /// Posts the content of a file to a REST route.
    pub(crate) fn upload<T: DeserializeOwned>(
        &self,
        path: &str,
        content: Vec<u8>,
    ) -> Result<T, Failure> {
        wait(self.rest(Method::POST, path, content.into()))
    }

    async fn rest<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: Bytes,
    ) -> Result<T, Failure> {
        let mut request =
            Request::builder().method(method).uri(format!("/api/v1{path}")).header("host", "node");
        if let Some(id) = &self.tenant_id {
            request = request.header(TENANT_HEADER, id);
        }
        self.fetch(request.body(body).map_err(|error| unsendable(&error))?).await
    }

    /// Blocks on [`Self::call_async`].
    pub(crate) fn call<I: Input, T: DeserializeOwned>(
        &self,
        endpoint: Endpoint<I, Json<T>>,
        request: &I::Value,
    ) -> Result<T, Failure> {
        wait(self.call_async(endpoint, request))
    }

    pub(crate) async fn call_async<I: Input, T: DeserializeOwned>(
        &self,
        endpoint: Endpoint<I, Json<T>>,
        request: &I::Value,
    ) -> Result<T, Failure> {
        self.fetch(encode(endpoint, request)?).await
    }

    /// A response without a body is read as `null`.
    async fn fetch<T: DeserializeOwned>(&self, request: Request<Bytes>) -> Result<T, Failure> {
        let mut bytes = Vec::new();
        let sink = |part: Bytes| {
            bytes.extend_from_slice(&part);
            std::future::ready(match bytes.len() > RESPONSE_MAX {
                true => Err(Failure::new(Exit::Failed, "the node's response is too large")),
                false => Ok(()),
            })
        };
        exchange(&self.data_dir.join(SOCKET), request, sink).await?;
        let text = if bytes.is_empty() { b"null".as_slice() } else { bytes.as_slice() };
        serde_json::from_slice(text).map_err(|error| unreadable(&error))
    }

    /// Passes the response body to `sink` as it arrives.
    pub(crate) async fn stream<I: Input, O>(
        &self,
        endpoint: Endpoint<I, O>,
        request: &I::Value,
        sink: BodySink<'_>,
    ) -> Result<(), Failure> {
        let sink = |bytes: Bytes| std::future::ready(sink(&bytes));
        exchange(&self.data_dir.join(SOCKET), encode(endpoint, request)?, sink).await
    }
}

type BodySink<'a> = &'a mut (dyn FnMut(&[u8]) -> Result<(), Failure> + Send);

fn encode<I: Input, O>(
    endpoint: Endpoint<I, O>,
    value: &I::Value,
) -> Result<Request<Bytes>, Failure> {
    endpoint.request(value).map_err(|error| unsendable(&*error))
}

/// Encodes the parameters of a REST route.
pub(crate) fn query_string(query: &impl Serialize) -> Result<String, Failure> {
    serde_urlencoded::to_string(query).map_err(|error| unsendable(&error))
}

fn unsendable(error: &(dyn std::error::Error + 'static)) -> Failure {
    Failure::because("the request to the node failed", error)
}

/// Must not be called inside a runtime.
fn wait<T>(call: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| Failure::because("cannot start the runtime", &error))?;
    block_on(&runtime, call)
}

async fn exchange<F: Future<Output = Result<(), Failure>>>(
    socket: &Path,
    request: Request<Bytes>,
    mut sink: impl FnMut(Bytes) -> F,
) -> Result<(), Failure> {
    let stream = tokio::net::UnixStream::connect(socket).await.map_err(|error| {
        if error.kind() == std::io::ErrorKind::PermissionDenied {
            return Failure::because(&format!("cannot open {}", socket.display()), &error)
                .exit(Exit::NotAllowed)
                .hint("run the command as the node's user, for example with `sudo -u scaidrive`");
        }
        Failure::because(&format!("no node is running at {}", socket.display()), &error)
            .exit(Exit::Unavailable)
            .hint("start one with `scaidrived`, or give its data directory with --data-dir")
    })?;
    let broken = |error: hyper::Error| {
        Failure::because("the request to the node failed", &error).exit(Exit::Unavailable)
    };
    let (mut sender, connection) =
        hyper::client::conn::http1::handshake(TokioIo::new(stream)).await.map_err(broken)?;
    let exchange = async {
        let response = sender.send_request(request.map(Full::new)).await.map_err(broken)?;
        let status = response.status().as_u16();
        let mut body = response.into_body();
        let mut error_body = Vec::new();
        while let Some(frame) = body.frame().await {
            let Ok(bytes) = frame.map_err(broken)?.into_data() else { continue };
            match (200..300).contains(&status) {
                true => sink(bytes).await?,
                false if error_body.len() < RESPONSE_MAX => error_body.extend_from_slice(&bytes),
                false => {}
            }
        }
        Ok((status, error_body))
    };
    let mut exchange = pin!(exchange);
    let (status, body) = tokio::select! {
        response = &mut exchange => response?,
        ended = connection => {
            ended.map_err(broken)?;
            // A stopping node closes the connection after its response, which may still be unread.
            exchange.await?
        }
    };
    if (200..300).contains(&status) {
        return Ok(());
    }
    let response: Value = serde_json::from_slice(&body).unwrap_or(Value::Null);
    let message = match &response["detail"] {
        Value::String(message) => message.clone(),
        Value::Array(fields) => {
            let messages = fields.iter().filter_map(|field| {
                let text = field["msg"].as_str()?;
                let name = field["loc"][1].as_str().filter(|_| field["loc"][0] != "path");
                Some(name.map_or(text.to_owned(), |name| format!("{name}: {text}")))
            });
            messages.collect::<Vec<_>>().join("; ")
        }
        _ => format!("the node responded with HTTP status {status}"),
    };
    Err(Failure::new(Exit::from_http_status(status), message))
}
