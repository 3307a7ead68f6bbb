//! Finds out whether a Unix folder has the sticky bit, which no security descriptor shows.
//!
//! Samba applies the bit when it says what the account may do with a file. The answer reveals the
//! bit only if the account may write the folder, owns neither of the two, and is not root.

use smb2::msg::create::CreateRequest;
use smb2::types::flags::FileAccessMask as Access;

use super::attributes::QUERY_MAXIMAL_ACCESS;
use super::handle::{SHARE_ALL, open_request};
use super::share::Share;
use crate::error::SourceError;
use crate::source::Entry;

const DELETE_CHILD: u32 = 0x40;

/// The account must not own the folder. Returns `None` if none of its `files` tells.
pub(super) async fn probe(
    share: &Share,
    folder: &Entry,
    files: &[Entry],
) -> Result<Option<bool>, SourceError> {
    let on_folder = maximal_access(share, folder).await?.unwrap_or(0);
    if on_folder & DELETE_CHILD == 0 {
        return Ok(None);
    }
    for file in files {
        let Some(on_file) = maximal_access(share, file).await? else { continue };
        if on_file & Access::DELETE == 0 {
            return Ok((on_folder & Access::DELETE != 0).then_some(true));
        }
        // Root and the file's owner may change its permissions, unless the SMB share forbids that.
        if on_file & Access::WRITE_DAC == 0 && on_folder & Access::WRITE_DAC != 0 {
            return Ok(Some(false));
        }
    }
    Ok(None)
}

async fn maximal_access(share: &Share, item: &Entry) -> Result<Option<u32>, SourceError> {
    let open = CreateRequest {
        create_contexts: QUERY_MAXIMAL_ACCESS.to_vec(),
        ..open_request(share.open_path(&item.path)?, Access::FILE_READ_ATTRIBUTES, SHARE_ALL)
    };
    match share.visit_once(&open, None).await {
        Err(error) if error.ends_run() => Err(error),
        result => Ok(result.ok().and_then(|visit| visit.maximal_access)),
    }
}
