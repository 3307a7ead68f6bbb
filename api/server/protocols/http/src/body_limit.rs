//! The limits of request bodies that are read into memory.
//!
//! A handler that streams its body enforces the limit itself, and names it in a comment that the
//! tidy rule `body_limits` checks. The extractors of axum can read no body at all.

use api_types::v1::delta::DELTA_BYTES_MAX;
use api_types::v1::error::ErrorCode;
use api_types::v1::uploads::COMPRESSED_BODY_MAX;
use node_base::limits;

use crate::error::ApiError;

macro_rules! body_limits {
    ($($variant:ident($name:literal) = $bytes:expr,)*) => {
        /// A kind of request body. A test compares the names and sizes with the manual.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum BodyLimit {
            $($variant,)*
        }

        impl BodyLimit {
            /// In the order of their discriminants.
            pub const ALL: &[Self] = &[$(Self::$variant,)*];

            /// Returns the name in error messages and in the manual.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                }
            }

            pub const fn bytes(self) -> usize {
                match self {
                    $(Self::$variant => $bytes,)*
                }
            }
        }
    };
}

body_limits! {
    Json("JSON") = limits::JSON_MAX,
    JsonList("List of chunks or changes") = limits::JSON_LIST_MAX,
    Settings("CORS or sign-in settings") = 64 << 10,
    SignIn("Sign-in request") = 16 << 10,
    Chunk("Chunk") = limits::CHUNK_MAX,
    Delta("Delta") = DELTA_BYTES_MAX,
    Compressed("Compressed body") = COMPRESSED_BODY_MAX,
    // JSON can spell each byte of an item's attributes with six.
    FormField("Text field of a form") = 128 << 10,
    UserImport("User import") = 16 << 20,
    IdentityMappings("Identity mappings") = 8 << 20,
    ScaiKeyEvent("ScaiKey event") = 256 << 10,
    DavXml("WebDAV XML") = 1 << 20,
    Ocs("Nextcloud API request") = 64 << 10,
    McpRead("MCP without write access") = 64 << 10,
    McpWrite("MCP with write access") = 4 << 20,
}

impl BodyLimit {
    pub(crate) fn exceeded(self) -> ApiError {
        let (bytes, name) = (self.bytes(), self.name());
        let message = format!("The request body exceeds the limit of {bytes} bytes ({name}).");
        ApiError::new(ErrorCode::PayloadTooLarge, message)
    }
}
