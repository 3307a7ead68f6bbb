//! Recognizes symbolic links that the server follows by itself.
//!
//! Samba lists such a link with its target's attributes and id, and without a reparse point.

use smb2::msg::query_info::QueryInfoResponse;
use smb2::types::flags::FileAccessMask;
use smb2::types::{Command, FileId};

use super::attributes::utf16;
use super::handle::{Contents, SHARE_ALL, VisitRequest, information_request, open_request};
use super::share::{CREDIT_BYTES, Share};
use super::status;
use crate::error::SourceError;
use crate::names;

const ALL_INFORMATION: u8 = 18;
/// Where the path starts in MS-FSCC's `FileAllInformation`.
const PATH_OFFSET: usize = 100;
/// The most links to links that are followed to the base folder.
const CHAIN_MAX: usize = 40;

/// Returns whether a folder's `..` is not the folder in which it was listed. Servers that do not
/// track `..` give it no index, or the folder's own.
pub(super) fn has_other_parent(contents: &Contents, parent_index: u64) -> bool {
    ![0, u64::MAX].contains(&parent_index)
        && ![0, u64::MAX, contents.own_index, parent_index].contains(&contents.parent_index)
}

pub(super) async fn is_link(share: &Share, path: &str) -> Result<bool, SourceError> {
    let base = share.real_base.get_or_try_init(|| Box::pin(resolve_base(share))).await?;
    let path = format!(r"{base}\{}", names::components(path)?.join(r"\"));
    Ok(target(share, &path).await?.is_some())
}

/// Samba resolves all names of a path but the last, so `name\.` opens a link under its target's
/// path. For any other item, that request fails or gives the item's own path. It reveals only the
/// first link in a path.
async fn target(share: &Share, path: &str) -> Result<Option<String>, SourceError> {
    let name = share.open_name(path.trim_matches('\\').to_owned());
    let Some(target) = server_path(share, format!(r"{name}\.")).await? else { return Ok(None) };
    Ok(server_path(share, name).await?.is_some_and(|own| own != target).then_some(target))
}

async fn resolve_base(share: &Share) -> Result<String, SourceError> {
    let mut path = String::new();
    for name in &share.base {
        path = format!(r"{path}\{name}");
        for _ in 0..CHAIN_MAX {
            let Some(next) = target(share, &path).await? else { break };
            path = next;
        }
    }
    Ok(path)
}

pub(super) async fn reject_link(share: &Share, path: &str) -> Result<(), SourceError> {
    if Box::pin(is_link(share, path)).await? { Err(status::link()) } else { Ok(()) }
}

async fn server_path(share: &Share, name: String) -> Result<Option<String>, SourceError> {
    let open = open_request(name, FileAccessMask::FILE_READ_ATTRIBUTES, SHARE_ALL);
    let query = information_request(FileId::SENTINEL, ALL_INFORMATION, CREDIT_BYTES);
    let request: VisitRequest<'_> = (Command::QueryInfo, &query, CREDIT_BYTES);
    let response = match share.visit_once(&open, Some(request)).await {
        Err(error) if error.ends_run() => return Err(error),
        result => result.ok().and_then(|visit| visit.response),
    };
    let Some(frame) = response else { return Ok(None) };
    let bytes = share.parse::<QueryInfoResponse>(&frame)?.output_buffer;
    let path = String::from_utf16_lossy(&utf16(bytes.get(PATH_OFFSET..).unwrap_or_default()));
    Ok(Some(path.trim_end_matches(r"\.").to_owned()))
}
