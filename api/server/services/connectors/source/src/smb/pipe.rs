//! Remote procedure calls over a named pipe (MS-RPCE), and the NDR types that they share.

use std::sync::Arc;

use smb2::msg::create::CreateRequest;
use smb2::msg::ioctl::{FSCTL_PIPE_TRANSCEIVE, IoctlRequest, IoctlResponse, SMB2_0_IOCTL_IS_FSCTL};
use smb2::msg::read::ReadResponse;
use smb2::pack::ReadCursor;
use smb2::types::Command;
use smb2::{Tree, rpc};

use super::attributes::utf16;
use super::handle::{Handle, SHARE_ALL, open_request};
use super::read;
use super::share::{CREDIT_BYTES, Share};
use super::status::from_error;
use crate::error::{ErrorKind, SourceError};

/// Any value but zero marks an NDR pointer as present.
pub(super) const POINTER: u32 = 0x2_0000;
const PIPE_READ_WRITE: u32 = 0x12_019F;
/// The largest response holds two ACLs of 64 KiB, and a fragment has room for over 1 KiB.
const FRAGMENTS_MAX: usize = 128;
const FAULT: u8 = 3;
/// The faults "access denied" and "no such operation".
const REFUSALS: [u32; 2] = [5, 0x1C01_0002];

pub(super) struct Pipe {
    pub(super) handle: Handle,
}

impl Pipe {
    pub(super) async fn open(
        share: &Arc<Share>,
        name: &str,
        bind: Vec<u8>,
    ) -> Result<Self, SourceError> {
        let connect = || async {
            let mut connection = share.connection.clone();
            let tree = Box::pin(Tree::connect(&mut connection, "IPC$")).await;
            tree.map(|tree| tree.tree_id).map_err(from_error)
        };
        let tree = *share.pipes.get_or_try_init(connect).await?;
        let request = CreateRequest {
            create_contexts: Vec::new(),
            ..open_request(name.to_owned(), PIPE_READ_WRITE, SHARE_ALL)
        };
        let pipe = Self { handle: Handle::create(share, tree, request).await? };
        rpc::parse_bind_ack(&pipe.exchange(bind).await?).map_err(from_error)?;
        Ok(pipe)
    }

    pub(super) async fn call(
        &self,
        operation: u16,
        arguments: &[u8],
    ) -> Result<Vec<u8>, SourceError> {
        let mut fragment = self.exchange(rpc::build_request(2, operation, arguments)).await?;
        if is_refusal(&fragment) {
            return Err(SourceError::new(
                ErrorKind::AccessDenied,
                "the server refuses the request",
            ));
        }
        let mut response = Vec::new();
        for _ in 0..FRAGMENTS_MAX {
            let (part, is_last) = rpc::parse_response_fragment(&fragment).map_err(from_error)?;
            response.extend_from_slice(part);
            if is_last {
                return Ok(response);
            }
            let request = read::request(self.handle.id, 0, CREDIT_BYTES);
            let next: ReadResponse = self.handle.call(Command::Read, &request, 0).await?;
            fragment = next.data;
        }
        Err(SourceError::malformed("RPC response"))
    }

    async fn exchange(&self, input_data: Vec<u8>) -> Result<Vec<u8>, SourceError> {
        let request = IoctlRequest {
            ctl_code: FSCTL_PIPE_TRANSCEIVE,
            file_id: self.handle.id,
            max_input_response: 0,
            max_output_response: CREDIT_BYTES,
            flags: SMB2_0_IOCTL_IS_FSCTL,
            input_data,
        };
        let response: IoctlResponse = self.handle.call(Command::Ioctl, &request, 0).await?;
        Ok(response.output_data)
    }
}

fn is_refusal(fragment: &[u8]) -> bool {
    let status = fragment.get(24..).and_then(<[u8]>::first_chunk::<4>);
    fragment.get(2) == Some(&FAULT)
        && status.is_some_and(|status| REFUSALS.contains(&u32::from_le_bytes(*status)))
}

pub(super) fn words(values: &[u32]) -> Vec<u8> {
    values.iter().flat_map(|value| value.to_le_bytes()).collect()
}

pub(super) fn encode_string(text: &str) -> Vec<u8> {
    let units: Vec<u16> = text.encode_utf16().chain([0]).collect();
    let mut bytes = words(&[units.len() as u32, 0, units.len() as u32]);
    bytes.extend(units.into_iter().flat_map(u16::to_le_bytes));
    bytes.resize(bytes.len().next_multiple_of(4), 0);
    bytes
}

pub(super) fn read_string(cursor: &mut ReadCursor<'_>) -> smb2::Result<String> {
    cursor.skip(8)?;
    let length = cursor.read_u32_le()?.min(CREDIT_BYTES) as usize;
    let text = String::from_utf16_lossy(&utf16(cursor.read_bytes(2 * length)?));
    cursor.skip(2 * (length % 2))?;
    Ok(text)
}
