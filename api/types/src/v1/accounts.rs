//! Welcome links, guests' sign-in links, and the import of users from CSV.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::Time;

/// How a link that sets a password reaches its user.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum WelcomeDelivery {
    /// The server mails it.
    Mail,
    /// The response has it, for the caller to pass on.
    Link,
}

/// A request for a link with which a user chooses a password.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct SendWelcome {
    /// The default is `mail` if the server can send mail, and otherwise `link`.
    pub delivery: Option<WelcomeDelivery>,
}

/// A link with which a user chooses a password. It works once.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Welcome {
    pub user_id: String,
    pub delivery: WelcomeDelivery,
    /// Null if the link was queued for mail.
    pub url: Option<String>,
    pub expires_at: Time,
}

/// What became of a user's newest welcome link.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum WelcomeStatus {
    /// The user never had a link, or it has ended.
    #[default]
    NoLink,
    /// The mail is queued, or the mail server has accepted it.
    Mailed,
    /// The link was created to be passed on.
    PassedOn,
    /// The mail server rejected the mail, or did not accept it in time.
    Undelivered,
    /// A value from a later server. No server sends or accepts this variant.
    #[serde(skip_deserializing)]
    Unknown,
}

/// A user who needs a welcome link, or has not used theirs.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct WaitingUser {
    pub user_id: String,
    pub email: String,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub status: WelcomeStatus,
}

/// The users who cannot sign in with a password yet, oldest first.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct WaitingUserList {
    /// At most 20,000.
    pub users: Vec<WaitingUser>,
    pub total: u64,
}

/// A request for the link with which a guest signs in.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CreateGuestSignInLink {
    /// The path in the web app that the guest lands on, of at most 512 bytes.
    pub next: Option<String>,
}

/// How a guest signs in.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum GuestSignInStatus {
    /// With a mailed code. `url` holds no secret.
    ByMail,
    /// By choosing a password at `url`, which is secret and works once.
    Link,
    /// With the password that the guest has. `url` holds no secret.
    HasPassword,
    /// The account is in use or holds what others shared. An administrator must create the link.
    AskAdministrator,
    /// The operator has not enabled `identity.built_in`, so no guest can sign in.
    SignInOff,
}

/// The link to pass on to a guest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GuestSignInLink {
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub status: GuestSignInStatus,
    pub url: Option<String>,
    pub expires_at: Option<Time>,
}

/// The options of an import.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct UserImportQuery {
    /// Reports what the import would do, and changes nothing.
    #[serde(default)]
    pub dry_run: bool,
    /// Gives a welcome link to each listed user who has no way to sign in yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(inline)]
    pub welcome: Option<WelcomeDelivery>,
}

/// How an import reads its file.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[non_exhaustive]
pub struct ImportEncodingQuery {
    /// The encoding of a file that is not Unicode, such as `windows-1252` or `macintosh`. Without
    /// it, the encoding is guessed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub encoding: Option<String>,
}

/// What an import did with a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ImportRowResult {
    Created,
    /// A guest became a full user.
    Converted,
    Updated,
    Unchanged,
    /// An earlier row has the same address, and took this row's groups.
    Merged,
    /// The file marks the account as disabled or external.
    Skipped,
    Failed,
}

/// What became of a row's welcome link.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ImportRowWelcome {
    Mail,
    Link,
    /// An allowance of mail is used up. Importing the file again later sends the message.
    Deferred,
}

/// One row of an imported file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ImportedRow {
    /// The line of the file on which the row starts, counted from 1.
    pub line: u64,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub result: ImportRowResult,
    pub email: Option<String>,
    pub name: Option<String>,
    pub user_id: Option<String>,
    /// Whether the row makes the user a tenant administrator.
    pub makes_administrator: bool,
    /// The groups that the user joins. For a row without a user, the groups that it creates.
    pub groups: Vec<String>,
    #[serde(default, deserialize_with = "crate::unknown::none")]
    pub welcome: Option<ImportRowWelcome>,
    /// The link to pass on.
    pub url: Option<String>,
    /// Why the row failed, or was skipped or merged.
    pub message: Option<String>,
}

/// The result of an import. In a dry run, it is what the import would do.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UserImport {
    pub dry_run: bool,
    /// The numbers of rows by result. `updated` includes converted guests, and `skipped` merged
    /// rows.
    pub created: u64,
    pub updated: u64,
    pub unchanged: u64,
    pub skipped: u64,
    pub failed: u64,
    /// Welcome links that were queued for mail or returned.
    pub welcomed: u64,
    /// Welcome messages that exceeded an allowance of mail.
    pub deferred: u64,
    pub groups_created: Vec<String>,
    /// The headings of the columns that were not read.
    pub ignored_columns: Vec<String>,
    pub rows: Vec<ImportedRow>,
}

/// The result of an import, and how its file was read.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct UserImportReport {
    #[serde(flatten)]
    pub import: UserImport,
    /// The encoding that was guessed. Absent if the file is Unicode or its encoding was named.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub assumed_encoding: Option<String>,
    /// Says that the encoding was guessed, and what to do if names are wrong.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
}
