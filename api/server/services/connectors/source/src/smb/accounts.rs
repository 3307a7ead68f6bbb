//! Resolves SIDs to account names through the server's `lsarpc` pipe (MS-LSAT).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use smb2::pack::ReadCursor;
use smb2::rpc;

use super::descriptor::{Descriptor, Rule, Sid};
use super::pipe::{POINTER, Pipe, read_string, words};
use super::share::Share;
use super::status::from_error;
use crate::acl::{Acl, AclEntry, Principal, PrincipalKind};
use crate::error::{ErrorKind, SourceError};
use crate::runtime;

/// 12345778-1234-abcd-ef00-0123456789ab, version 0.0.
const INTERFACE: &[u8] = b"\x78\x57\x34\x12\x34\x12\xcd\xab\xef\0\x01\x23\x45\x67\x89\xab\0\0\0\0";
const OPEN_POLICY: u16 = 44;
const LOOKUP_SIDS: u16 = 15;
const POLICY_LOOKUP_NAMES: u32 = 0x800;
const NONE_MAPPED: u32 = 0xC000_0073;
const CACHE_LIFETIME: Duration = Duration::from_secs(600);
const CACHED_MAX: usize = 100_000;

/// A cache of names, and the pipe that fills it.
#[derive(Default)]
pub(super) struct Accounts {
    known: BTreeMap<Sid, (Principal, Instant)>,
    policy: Option<Policy>,
}

impl Accounts {
    /// Translates a descriptor, and names its principals.
    pub(super) async fn acl(
        &mut self,
        share: &Arc<Share>,
        descriptor: &Descriptor,
    ) -> Result<Acl, SourceError> {
        let mut acl = Acl { protected: descriptor.protected, ..Acl::default() };
        for Rule { sid, allow, rights, this, children } in descriptor.rules()? {
            let principal = self.resolve(share, &sid).await?;
            acl.entries.push(AclEntry { principal, allow, rights, this, children });
        }
        if let Some(owner) = descriptor.unix_owner() {
            acl.apply_unix_precedence(&owner.to_string());
            acl.entries.retain(|entry| entry.rights.0 != 0);
            acl.unix_owner = Some(owner.to_string());
        }
        Ok(acl)
    }

    /// A SID that the server does not know, or will not name, is of kind `Unknown`. Any other
    /// failure is an error, so that a passing fault does not change who has access.
    async fn resolve(&mut self, share: &Arc<Share>, sid: &Sid) -> Result<Principal, SourceError> {
        let id = sid.to_string();
        let (kind, account, display_name) = (PrincipalKind::Unknown, None, None);
        let mut principal = Principal { id, kind, account, display_name, email: None };
        if let Some(name) = sid.everyone_name() {
            principal.kind = PrincipalKind::Everyone;
            principal.display_name = Some(name.to_owned());
            return Ok(principal);
        }
        let now = runtime::now();
        if let Some((known, _)) = self.known.get(sid).filter(|(_, expires)| now < *expires) {
            return Ok(known.clone());
        }
        match Box::pin(self.look_up(share, sid)).await {
            Ok(Some(Account { kind, domain, name })) => {
                let account =
                    if domain.is_empty() { name.clone() } else { format!("{domain}\\{name}") };
                (principal.kind, principal.account) = (kind, Some(account));
                principal.display_name = Some(name);
            }
            Ok(None) => {}
            Err(error) if matches!(error.kind, ErrorKind::AccessDenied | ErrorKind::NotFound) => {}
            Err(error) => return Err(error),
        }
        if self.known.len() >= CACHED_MAX {
            self.known.clear();
        }
        self.known.insert(sid.clone(), (principal.clone(), now + CACHE_LIFETIME));
        Ok(principal)
    }

    async fn look_up(
        &mut self,
        share: &Arc<Share>,
        sid: &Sid,
    ) -> Result<Option<Account>, SourceError> {
        // A server closes an idle pipe, so a failure on an old one is not final.
        if let Some(policy) = self.policy.take()
            && Arc::ptr_eq(&policy.pipe.handle.share, share)
            && let Ok(account) = policy.look_up(sid).await
        {
            self.policy = Some(policy);
            return Ok(account);
        }
        self.policy.insert(Policy::open(share).await?).look_up(sid).await
    }
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Account {
    kind: PrincipalKind,
    domain: String,
    name: String,
}

/// An open LSA policy object.
struct Policy {
    pipe: Pipe,
    handle: Vec<u8>,
}

impl Policy {
    async fn open(share: &Arc<Share>) -> Result<Self, SourceError> {
        // Bind requests differ only in the interface.
        let mut bind = rpc::build_srvsvc_bind(1);
        bind[32..52].copy_from_slice(INTERFACE);
        let pipe = Pipe::open(share, "lsarpc", bind).await?;
        // No server name, then empty object attributes of 24 bytes.
        let arguments = words(&[0, 24, 0, 0, 0, 0, 0, POLICY_LOOKUP_NAMES]);
        let response = pipe.call(OPEN_POLICY, &arguments).await?;
        let Some((handle, [0, 0, 0, 0])) = response.split_at_checked(20) else {
            return Err(SourceError::new(ErrorKind::AccessDenied, "names cannot be looked up"));
        };
        Ok(Self { pipe, handle: handle.to_vec() })
    }

    async fn look_up(&self, sid: &Sid) -> Result<Option<Account>, SourceError> {
        let numbers = u32::from(sid.as_bytes()[1]);
        let mut arguments = self.handle.clone();
        arguments.extend(words(&[1, POINTER, 1, POINTER + 4, numbers]));
        arguments.extend(sid.as_bytes());
        // No names yet, the workstation's lookup level, none mapped yet.
        arguments.extend(words(&[0, 0, 1, 0]));
        let response = self.pipe.call(LOOKUP_SIDS, &arguments).await?;
        match response.last_chunk::<4>().map(|status| u32::from_le_bytes(*status)) {
            Some(NONE_MAPPED) => Ok(None),
            Some(status) if status >> 30 == 3 => {
                let message = format!("the server cannot look up {sid} (status {status:#X})");
                Err(SourceError::new(ErrorKind::Other, message))
            }
            _ => parse_account(&response).map_err(from_error),
        }
    }
}

/// Reads the referenced domains and the one translated name of an `LsarLookupSids` response.
pub(super) fn parse_account(bytes: &[u8]) -> smb2::Result<Option<Account>> {
    let mut cursor = ReadCursor::new(bytes);
    let domains = if cursor.read_u32_le()? == 0 { Vec::new() } else { read_domains(&mut cursor)? };
    if cursor.read_u32_le()? != 1 || cursor.read_u32_le()? == 0 {
        return Ok(None);
    }
    cursor.skip(4)?;
    let kind = match cursor.read_u16_le()? {
        1 | 9 => PrincipalKind::User,
        2 | 4 | 5 => PrincipalKind::Group,
        _ => return Ok(None),
    };
    cursor.skip(6)?;
    if cursor.read_u32_le()? == 0 {
        return Ok(None);
    }
    let domain = domains.get(cursor.read_u32_le()? as usize).cloned().unwrap_or_default();
    Ok(Some(Account { kind, domain, name: read_string(&mut cursor)? }))
}

fn read_domains(cursor: &mut ReadCursor<'_>) -> smb2::Result<Vec<String>> {
    cursor.skip(4)?;
    let is_present = cursor.read_u32_le()? != 0;
    cursor.skip(4)?;
    let count = if is_present { cursor.read_u32_le()? } else { 0 };
    let mut pointers = Vec::new();
    for _ in 0..count {
        cursor.skip(4)?;
        pointers.push((cursor.read_u32_le()? != 0, cursor.read_u32_le()? != 0));
    }
    let mut names = Vec::new();
    for (has_name, has_sid) in pointers {
        names.push(if has_name { read_string(cursor)? } else { String::new() });
        if has_sid {
            let numbers = cursor.read_u32_le()?.min(15) as usize;
            cursor.skip(8 + 4 * numbers)?;
        }
    }
    Ok(names)
}
