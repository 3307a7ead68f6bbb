//! The table that maps a source's users and groups to ours.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// A row of a connector's mapping table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct IdentityMapping {
    /// A SID or other id, an account name, an e-mail address or a display name.
    pub source: String,
    /// A user's e-mail address, a group's name, the id of either, `everyone` or `nobody`.
    pub target: String,
}

/// A user or group that appears in the source's permissions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SourcePrincipal {
    /// Its id at the source, such as a SID.
    pub id: String,
    /// Its name at the source.
    pub name: Option<String>,
    /// What the last run mapped it to. Null if it is unmapped.
    pub target: Option<String>,
    /// The first path at which it has a deny entry.
    pub denied_at: Option<String>,
    /// It is unmapped and has a deny entry, which is therefore applied to everyone.
    pub is_risk: bool,
}

/// A connector's mapping table, and the principals at its source.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct IdentityMappings {
    /// The table.
    pub mappings: Vec<IdentityMapping>,
    /// From the last run or dry run that read all permissions, risks first.
    pub principals: Vec<SourcePrincipal>,
    /// After the upload of a file that is not Unicode: the encoding that was guessed. If a name is
    /// wrong, save the file as UTF-8.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub assumed_encoding: Option<String>,
}

/// A new mapping table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(examples(json!({"mappings": [{"source": "S-1-5-32-545", "target": "everyone"}]})))]
pub struct SetIdentityMappings {
    /// The complete table.
    pub mappings: Vec<IdentityMapping>,
}

/// The format of a mapping table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum IdentityMappingFormat {
    Json,
    Csv,
}

/// Selects the format of a mapping table.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct IdentityMappingQuery {
    /// With `csv`, unmapped principals are included as rows to fill in.
    #[param(inline)]
    pub format: Option<IdentityMappingFormat>,
}
