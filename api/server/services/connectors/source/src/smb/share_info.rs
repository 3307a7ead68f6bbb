//! Reads the share's own security descriptor with `NetrShareGetInfo` (MS-SRVS).
//!
//! ```text
//! level u32, pointer, SHARE_INFO_502_I: 10 x u32, its strings, its descriptor, status u32
//! ```

use std::sync::Arc;

use smb2::pack::ReadCursor;
use smb2::rpc;

use super::descriptor::Descriptor;
use super::pipe::{POINTER, Pipe, encode_string, read_string, words};
use super::share::Share;
use super::status::from_error;
use crate::error::{ErrorKind, SourceError};

const GET_INFO: u16 = 16;
const LEVEL: u32 = 502;
/// Marks an administrative share, such as `C$`.
const TYPE_SPECIAL: u32 = 0x8000_0000;

/// Returns `None` if the share has no descriptor, and so limits no user.
pub(super) async fn read(share: &Arc<Share>) -> Result<Option<Descriptor>, SourceError> {
    let opened = Pipe::open(share, "srvsvc", rpc::build_srvsvc_bind(1)).await;
    let pipe = opened.map_err(|error| match error.kind {
        ErrorKind::AccessDenied => refusal("access to the srvsvc pipe is denied"),
        ErrorKind::NotFound => refusal("the server has no srvsvc pipe"),
        _ => error,
    })?;
    let mut arguments = words(&[POINTER]);
    arguments.extend(encode_string(&format!(r"\\{}", share.tree.server)));
    arguments.extend(encode_string(&share.tree.share_name));
    arguments.extend(words(&[LEVEL]));
    let response = pipe.call(GET_INFO, &arguments).await?;
    parse(&response)
}

fn refusal(cause: &str) -> SourceError {
    SourceError::new(ErrorKind::AccessDenied, cause)
}

fn parse(response: &[u8]) -> Result<Option<Descriptor>, SourceError> {
    let Some((body, status)) = response.split_last_chunk::<4>() else {
        return Err(SourceError::malformed("RPC response"));
    };
    // These are Win32 error codes (MS-ERREF 2.2).
    match u32::from_le_bytes(*status) {
        0 => {}
        5 => return Err(refusal("access is denied")),
        50 | 87 | 120 | 124 => return Err(refusal("the server does not support the request")),
        67 | 123 | 2310 => return Err(refusal("the server does not list the share")),
        status => {
            let message = format!("the server reports error {status}");
            return Err(SourceError::new(ErrorKind::Other, message));
        }
    }
    match parse_info(body).map_err(from_error)? {
        (_, Some(bytes)) => Descriptor::parse_for_share(bytes).map(Some),
        (kind, None) if kind & TYPE_SPECIAL == 0 => Ok(None),
        (_, None) => Err(refusal("an administrative share does not show them")),
    }
}

/// Returns the share's type and its descriptor.
fn parse_info(body: &[u8]) -> smb2::Result<(u32, Option<&[u8]>)> {
    let (mut cursor, mut fields) = (ReadCursor::new(body), [0_u32; 12]);
    for field in &mut fields {
        *field = cursor.read_u32_le()?;
    }
    let [level, info, name, kind, remark, _, _, _, path, password, _, descriptor] = fields;
    if level != LEVEL || info == 0 {
        return Err(smb2::Error::invalid_data("the share's details are missing"));
    }
    for pointer in [name, remark, path, password] {
        if pointer != 0 {
            read_string(&mut cursor)?;
        }
    }
    if descriptor == 0 {
        return Ok((kind, None));
    }
    let length = cursor.read_u32_le()? as usize;
    Ok((kind, Some(cursor.read_bytes(length)?)))
}

#[cfg(test)]
mod tests {
    use tests_remote::Ace;

    use super::{LEVEL, POINTER, TYPE_SPECIAL, encode_string, parse, words};
    use crate::ErrorKind;

    #[test]
    fn a_failure_is_not_taken_for_a_refusal_or_an_open_share() {
        let check = |body: &[u8], status: u32, expected: Result<bool, ErrorKind>| {
            let found = parse(&[body, words(&[status]).as_slice()].concat());
            assert_eq!(found.map(|it| it.is_some()).map_err(|error| error.kind), expected);
        };
        let info = |kind: u32, descriptor: u32| {
            let fields = [LEVEL, POINTER, POINTER, kind, 0, 0, 0, 0, 0, 0, 0, descriptor];
            [words(&fields), encode_string("data")].concat()
        };
        check(&words(&[LEVEL, 0]), 5, Err(ErrorKind::AccessDenied));
        check(&words(&[LEVEL, 0]), 8, Err(ErrorKind::Other));
        check(&words(&[0; 12]), 0, Err(ErrorKind::Malformed));
        check(&info(0, 0), 0, Ok(false));
        check(&info(TYPE_SPECIAL, 0), 0, Err(ErrorKind::AccessDenied));
        let descriptor = Ace::descriptor(false, &[Ace::allow("bob", Ace::READ, 0)]);
        let body = [info(0, POINTER), words(&[descriptor.len() as u32]), descriptor].concat();
        check(&body, 0, Ok(true));
        for length in 0..body.len() {
            check(&body[..length], 0, Err(ErrorKind::Malformed));
        }
    }
}
