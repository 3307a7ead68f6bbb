//! WebDAV, the Nextcloud client protocol and WOPI.
//!
//! Never here: the REST routes; rules about permissions, quotas, names or versions.

pub mod dav;
mod grant;
pub mod wopi;
