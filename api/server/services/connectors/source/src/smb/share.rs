//! A signed-in connection to a share.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use api_egress::{EgressError, EgressPolicy};
use smb2::client::connection::{Connection, Frame};
use smb2::crypto::encryption::Cipher;
use smb2::pack::{Pack, ReadCursor, Unpack};
use smb2::transport::TcpTransport;
use smb2::types::flags::Capabilities;
use smb2::types::status::NtStatus;
use smb2::types::{Command, CreditCharge, TreeId};
use smb2::{Session, Tree};
use tokio::sync::OnceCell;

use super::negotiate::negotiate;
use super::status::{from_error, from_status};
use crate::config::SmbConfig;
use crate::error::{ErrorKind, SourceError};
use crate::names;
use crate::sign_in::SignInGate;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// The payload that one credit pays for, and that every server accepts.
pub(super) const CREDIT_BYTES: u32 = 64 << 10;
const PART_BYTES_MAX: u32 = 512 << 10;

pub(super) struct Share {
    pub(super) connection: Connection,
    pub(super) tree: Tree,
    /// The base folder's names.
    pub(super) base: Vec<String>,
    /// The base folder's path in the share without links, found on first use.
    pub(super) real_base: OnceCell<String>,
    /// The `IPC$` share, connected on first use.
    pub(super) pipes: Arc<OnceCell<TreeId>>,
}

impl Share {
    pub(super) async fn connect(
        config: &SmbConfig,
        policy: &EgressPolicy,
    ) -> Result<Arc<Self>, SourceError> {
        let base = names::base_components(&config.base_path)?;
        let base = base.into_iter().map(str::to_owned).collect();
        let gate = gate(config);
        gate.check().await?;
        let mut connection = dial(config, policy).await?;
        let (domain, user) = account(config);
        let setup = Box::pin(Session::setup(&mut connection, user, &config.password.0, domain));
        let session = gate.attempt(async { setup.await.map_err(from_error) }).await?;
        // Traffic is encrypted whenever the server can do that.
        let encrypted = encrypt(&mut connection, &session);
        if config.require_encryption {
            encrypted?;
        }
        let share = config.share.trim_matches(['/', '\\']);
        let tree = Box::pin(Tree::connect(&mut connection, share)).await.map_err(|error| {
            let cause = match error.status() {
                Some(NtStatus::BAD_NETWORK_NAME) => "the server has no share with this name",
                Some(NtStatus::ACCESS_DENIED) => "the account has no access to it",
                _ => return from_error(error),
            };
            let message = format!("cannot open the share '{share}': {cause}");
            SourceError::new(ErrorKind::Configuration, message)
        })?;
        if tree.encrypt_data {
            encrypt(&mut connection, &session)?;
        }
        Ok(Arc::new(Self {
            connection,
            tree,
            base,
            real_base: OnceCell::new(),
            pipes: Arc::default(),
        }))
    }

    /// Returns the same connection with the share's root as its base folder.
    pub(super) fn at_root(&self) -> Arc<Self> {
        let (connection, tree) = (self.connection.clone(), self.tree.clone());
        let (real_base, pipes) = (OnceCell::new(), Arc::clone(&self.pipes));
        Arc::new(Self { connection, tree, base: Vec::new(), real_base, pipes })
    }

    /// Returns the size of one read or write request.
    pub(super) fn part_bytes(&self) -> u32 {
        let params = self.connection.params();
        let server = params.map_or(0, |params| params.max_read_size.min(params.max_write_size));
        let credits = self.connection.credit_ceiling().unwrap_or(u16::MAX) / 4;
        server.min(u32::from(credits) * CREDIT_BYTES).clamp(CREDIT_BYTES, PART_BYTES_MAX)
    }

    /// Returns a path below the base folder as a path in the share.
    pub(super) fn share_path(&self, path: &str) -> Result<String, SourceError> {
        let mut all: Vec<&str> = self.base.iter().map(String::as_str).collect();
        all.extend(names::components(path)?);
        Ok(all.join("\\"))
    }

    /// Returns the name that opens a path below the base folder.
    pub(super) fn open_path(&self, path: &str) -> Result<String, SourceError> {
        Ok(self.open_name(self.share_path(path)?))
    }

    /// Takes a path in the share. In a DFS share, its name starts with the server and the share.
    pub(super) fn open_name(&self, path: String) -> String {
        if !self.tree.is_dfs {
            return path;
        }
        let full = format!("{}\\{}\\{path}", self.tree.server, self.tree.share_name);
        full.trim_end_matches('\\').to_owned()
    }

    /// Sends a request that carries or asks for `payload_bytes`. Any status is a response.
    pub(super) async fn send(
        &self,
        tree: TreeId,
        command: Command,
        request: &dyn Pack,
        payload_bytes: u32,
    ) -> Result<Frame, SourceError> {
        let charge = charge(payload_bytes);
        let sent = self.connection.execute_with_credits(command, request, Some(tree), charge);
        Box::pin(sent).await.map_err(|error| self.failed(from_error(error)))
    }

    /// Returns the body of a successful response.
    pub(super) fn parse<T: Unpack>(&self, frame: &Frame) -> Result<T, SourceError> {
        if frame.header.status != NtStatus::SUCCESS {
            return Err(self.failed(from_status(frame.header.status)));
        }
        T::unpack(&mut ReadCursor::new(&frame.body)).map_err(from_error)
    }

    /// Ends the connection if the error concerns it, so that the next call makes a new one.
    pub(super) fn failed(&self, error: SourceError) -> SourceError {
        if error.kind == ErrorKind::Unreachable {
            self.connection.mark_dead();
        }
        error
    }
}

/// Returns the domain and the user.
pub(super) fn account(config: &SmbConfig) -> (&str, &str) {
    config.username.split_once('\\').unwrap_or((&config.domain, &config.username))
}

pub(super) fn gate(config: &SmbConfig) -> SignInGate {
    let (domain, user) = account(config);
    let [host, domain, user] = [&config.host, domain, user].map(str::to_lowercase);
    SignInGate::of(&[&host, &config.port.to_string(), &domain, &user, &config.password.0])
}

pub(super) fn charge(payload_bytes: u32) -> CreditCharge {
    CreditCharge(payload_bytes.div_ceil(CREDIT_BYTES).max(1) as u16)
}

/// Connects to an address that was checked, so a second name lookup cannot bypass the policy.
async fn dial(config: &SmbConfig, policy: &EgressPolicy) -> Result<Connection, SourceError> {
    let host = config.host.trim().trim_matches(['\\', '[', ']']);
    let unreachable = |cause: String| {
        let message = format!("cannot connect to {host} on port {}: {cause}", config.port);
        SourceError::new(ErrorKind::Unreachable, message)
    };
    let resolved = tokio::net::lookup_host((host, config.port)).await;
    let resolved = resolved.map_err(|_| unreachable("the name does not resolve".to_owned()))?;
    let permitted: Vec<SocketAddr> =
        resolved.filter(|address| policy.permits(address.ip())).collect();
    let mut failure = SourceError::from(EgressError::Forbidden(host.to_owned()));
    for address in permitted {
        let address = address.to_string();
        match Box::pin(TcpTransport::connect(address.as_str(), CONNECT_TIMEOUT)).await {
            Ok(socket) => {
                return Box::pin(negotiate(socket, host)).await.map_err(|error| {
                    unreachable(format!("it does not answer with SMB 2 or 3: {error}"))
                });
            }
            Err(error) => failure = unreachable(error.to_string()),
        }
    }
    Err(failure)
}

fn encrypt(connection: &mut Connection, session: &Session) -> Result<(), SourceError> {
    if connection.should_encrypt() {
        return Ok(());
    }
    // SMB 3.0 has one cipher, so it does not negotiate any.
    let cipher = connection.params().and_then(|params| {
        let is_capable = params.capabilities.contains(Capabilities::ENCRYPTION);
        params.cipher.or(is_capable.then_some(Cipher::Aes128Ccm))
    });
    let keys = session.encryption_key.clone().zip(session.decryption_key.clone());
    // A guest session is not signed, and has no usable keys.
    let Some((cipher, (ours, theirs))) = cipher.zip(keys).filter(|_| session.should_sign) else {
        let message = "encryption is required, but the server does not offer SMB 3 \
                       encryption to this account";
        return Err(SourceError::new(ErrorKind::Configuration, message));
    };
    connection.activate_encryption(ours, theirs, cipher);
    Ok(())
}
