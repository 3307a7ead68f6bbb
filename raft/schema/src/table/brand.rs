//! The logos and colours of tenants, and the presets of partners (resellers). Needs feature level
//! 5.

use std::fmt;

use node_base::{PartnerId, TenantId};
use serde::{Deserialize, Serialize};

use super::people::Tenants;
use super::tables;

/// The largest stored logo. Pages and mail embed it.
pub const LOGO_BYTES_MAX: usize = 48 << 10;
/// The longer edge of a stored logo, in pixels.
pub const LOGO_EDGE_MAX: u32 = 320;

tables! {
    /// The rows have no name: that is the tenant's display name.
    TenantBrands(920, "tenant_brands"): (TenantId,) => Brand,
        owner Tenant, tenant_archive Exported, where child_of Tenants[0];
    PartnerBrands(921, "partner_brands"): (PartnerId,) => Brand,
        owner Cluster, tenant_archive Omitted;
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum BrandOwner {
    Tenant(TenantId),
    Partner(PartnerId),
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Brand {
    /// Plain text, which may contain `<` and `&`.
    pub name: Option<String>,
    pub color: Option<Color>,
    pub logo: Option<Logo>,
}

impl Brand {
    /// Returns the name, or else the product's.
    pub fn title(&self) -> &str {
        self.name.as_deref().unwrap_or("ScaiDrive")
    }
}

/// Red, green and blue in sRGB.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Color(pub [u8; 3]);

impl Color {
    /// Parses `#rrggbb` or `#rgb`. The `#` is optional, because a shell takes it for a comment.
    pub fn parse(text: &str) -> Option<Self> {
        let digits = text.strip_prefix('#').unwrap_or(text).chars().take(7);
        let digits: Vec<u8> = digits.map(|c| Some(c.to_digit(16)? as u8)).collect::<Option<_>>()?;
        match digits.len() {
            3 => Some(Self([0, 1, 2].map(|at: usize| digits[at] * 17))),
            6 => Some(Self([0, 2, 4].map(|at: usize| digits[at] * 16 + digits[at + 1]))),
            _ => None,
        }
    }
}

impl fmt::Display for Color {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [red, green, blue] = self.0;
        write!(f, "#{red:02x}{green:02x}{blue:02x}")
    }
}

/// An image that the server has encoded.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Logo {
    /// `image/png` or `image/jpeg`.
    pub media_type: String,
    pub width: u32,
    pub height: u32,
    pub bytes: Vec<u8>,
}

impl Logo {
    pub fn is_valid(&self) -> bool {
        matches!(self.media_type.as_str(), "image/png" | "image/jpeg")
            && self.bytes.len() <= LOGO_BYTES_MAX
            && [self.width, self.height].iter().all(|edge| (1..=LOGO_EDGE_MAX).contains(edge))
    }

    /// A logo that is at least twice as wide as it is high is taken to spell out the name, which
    /// pages and mail then leave out. The web app has the same rule.
    pub const fn is_wordmark(&self) -> bool {
        self.width / 2 >= self.height
    }
}
