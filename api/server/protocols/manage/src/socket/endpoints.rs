//! The endpoints that only the admin socket has, for its router and the command line.

use std::marker::PhantomData;

use api_http::extract::{JsonBody, Query};
use api_identity::auth::{FindingStatus, TrialIdentity};
use api_types::v1::accounts::Welcome;
use api_types::v1::admin::Tenant;
use api_types::v1::backup_restores::{
    BackupEntriesQuery, BackupEntryList, BackupRestore, StartBackupRestore,
};
use api_types::v1::jobs::Job;
use api_types::v1::transfers::TenantTransfer;
use axum::Json;
use axum::body::Body;
use axum::extract::Path;
use axum::response::Response;
use axum::routing::MethodFilter;
use bytes::Bytes;
use http::{Method, Request};
use serde::Serialize;

use super::antivirus::{AntivirusStatus, EnableAntivirus, StartVirusScan};
use super::certificate::CertificateStatus;
use super::clock::{ClockChange, ResetClock};
use super::health::{StopRequest, StopVerdict};
use super::{
    AddUserRequest, BackupRequest, CreatedUser, InTarget, InTenant, KeyCheck, KeyRequest,
    LostBatch, NamedPartner, NamedUser, NewPassword, NewRole, ObjectId, QuotaList, QuotaSelector,
    RoleChange, Rotation, ScrubRequest, ScrubStep, SetPassword, Status, Token, TokenRequest,
    UserLine,
};

macro_rules! endpoints {
    ($($(#[$doc:meta])* $name:ident: $method:ident $path:literal, $input:ty => $output:ty;)*) => {$(
        $(#[$doc])*
        pub const $name: Endpoint<$input, $output> =
            Endpoint { method: Method::$method, path: $path, types: PhantomData };
    )*};
}

endpoints! {
    FIND_TENANT: GET "/lookup/tenant", Query<InTenant> => Json<ObjectId>;
    FIND_PARTNER: GET "/lookup/partner", Query<NamedPartner> => Json<ObjectId>;
    FIND_USER: GET "/lookup/user", Query<NamedUser> => Json<UserLine>;
    CREATE_TOKEN: POST "/token", JsonBody<TokenRequest> => Json<Token>;
    ROTATE_SIGNING_KEY: POST "/keys/rotate", Query<Rotation> => Json<ObjectId>;
    ADD_USER: POST "/users", JsonBody<AddUserRequest> => Json<CreatedUser>;
    INVITE_USER: POST "/users/invite", JsonBody<AddUserRequest> => Json<Welcome>;
    SET_PASSWORD: POST "/users/passwd", JsonBody<NewPassword> => Json<SetPassword>;
    SET_ROLE: POST "/users/role", JsonBody<NewRole> => Json<RoleChange>;
    CHECK_IDENTITY: POST "/identity/check", JsonBody<TrialIdentity> => Json<Findings>;
    SHOW_QUOTAS: POST "/quotas/show", JsonBody<QuotaSelector> => Json<QuotaList>;
    LIST_TENANTS: GET "/tenants", () => Json<Vec<Tenant>>;
    CANCEL_TRANSFER: DELETE "/tenant-transfers/{id}", Path<String> => Json<TenantTransfer>;

    STATUS: GET "/status", () => Json<Status>;
    CONFIRM_CLOCK: POST "/cluster/clock/confirm", () => Json<ClockChange>;
    RESET_CLOCK: POST "/cluster/clock/reset", JsonBody<ResetClock> => Json<ClockChange>;
    CERTIFICATE: GET "/certificate", () => Json<CertificateStatus>;
    /// Responds with the status before the renewal.
    RENEW_CERTIFICATE: POST "/certificate/renew", () => Json<CertificateStatus>;
    ANTIVIRUS: GET "/antivirus", () => Json<AntivirusStatus>;
    ENABLE_ANTIVIRUS: PUT "/antivirus", JsonBody<EnableAntivirus> => Json<AntivirusStatus>;
    DISABLE_ANTIVIRUS: DELETE "/antivirus", () => Json<AntivirusStatus>;
    START_VIRUS_SCAN: POST "/antivirus/scans", JsonBody<StartVirusScan> => Json<AntivirusStatus>;
    DEMOTE_NODE: POST "/cluster/nodes/{id}/demote", Path<String> => Json<()>;
    FORCE_DRAIN: POST "/cluster/nodes/{id}/force-drain", Path<String> => Json<()>;
    MAY_STOP: POST "/cluster/may-stop", JsonBody<StopRequest> => Json<StopVerdict>;
    /// Runs one step. The client repeats it until nothing is left.
    SCRUB: POST "/scrub", JsonBody<ScrubRequest> => Json<ScrubStep>;
    CHECK_KEYS: POST "/encryption/check", JsonBody<KeyRequest> => Json<KeyCheck>;
    ENABLE_ENCRYPTION: POST "/encryption/enable", JsonBody<KeyRequest> => Json<()>;
    ROTATE_ROOT_KEY: POST "/encryption/rotate-root", JsonBody<KeyRequest> => Json<()>;
    REWRAP_ROOT_KEY: POST "/encryption/rewrap", JsonBody<KeyRequest> => Json<()>;

    /// Makes one backup. The response has a line of JSON for each [`super::BackupEvent`].
    BACK_UP: POST "/backup/run", JsonBody<BackupRequest> => Response;
    BROWSE_TARGET: POST "/backup/entries",
        JsonBody<InTarget<BackupEntriesQuery>> => Json<BackupEntryList>;
    START_RESTORE_FROM: POST "/backup/restores",
        JsonBody<InTarget<StartBackupRestore>> => Json<BackupRestore>;
    /// Responds with one sentence for each expired backup that pruning keeps.
    LAST_COPIES: GET "/backups/last-copies", () => Json<Vec<String>>;
    GET_REPAIR: GET "/backups/repairs/{id}", Path<String> => Json<Job>;
    NEXT_LOST_CHUNKS: POST "/backup/lost-chunks", JsonBody<LostBatch> => Json<LostBatch>;
    /// Responds with the number of lost chunks that were replaced.
    REPLACE_CHUNKS: PUT "/backup/lost-chunks", Body => Json<u64>;
}

/// The findings about the user and the role of an identity.
pub type Findings = Vec<(FindingStatus, String)>;

/// An endpoint that takes and returns JSON.
pub type JsonEndpoint<I, O> = Endpoint<JsonBody<I>, Json<O>>;

/// Why a request cannot be encoded.
pub type EncodeError = Box<dyn std::error::Error + Send + Sync>;

/// An endpoint whose handler takes the extractor `I` and returns `O`.
pub struct Endpoint<I, O> {
    method: Method,
    path: &'static str,
    types: PhantomData<fn(I) -> O>,
}

impl<I: Input, O> Endpoint<I, O> {
    pub fn path(&self) -> &'static str {
        self.path
    }

    pub fn method_filter(&self) -> MethodFilter {
        MethodFilter::try_from(self.method.clone()).expect("endpoints use standard methods")
    }

    /// Builds the HTTP request for this endpoint.
    ///
    /// # Errors
    /// If the value cannot be serialized, or is not valid in a URL.
    pub fn request(self, value: &I::Value) -> Result<Request<Bytes>, EncodeError> {
        let (uri, body) = I::encode(self.path, value)?;
        let request = Request::builder().method(self.method).uri(uri);
        Ok(request.header("host", "node").header("content-type", "application/json").body(body)?)
    }
}

impl<I, O> Endpoint<I, Json<O>> {
    /// Reads the response as a JSON document, which keeps the fields of other versions.
    pub fn untyped(self) -> Endpoint<I, Json<serde_json::Value>> {
        Endpoint { method: self.method, path: self.path, types: PhantomData }
    }
}

/// The client's side of an extractor.
pub trait Input {
    type Value: ?Sized;

    /// Returns the URI and the body from which the extractor reads the value.
    ///
    /// # Errors
    /// If the value cannot be serialized.
    fn encode(path: &str, value: &Self::Value) -> Result<(String, Bytes), EncodeError>;
}

impl Input for () {
    type Value = ();

    fn encode(path: &str, _: &()) -> Result<(String, Bytes), EncodeError> {
        Ok((path.to_owned(), Bytes::new()))
    }
}

impl<T: Serialize> Input for JsonBody<T> {
    type Value = T;

    fn encode(path: &str, body: &T) -> Result<(String, Bytes), EncodeError> {
        Ok((path.to_owned(), serde_json::to_vec(body)?.into()))
    }
}

impl<T: Serialize> Input for Query<T> {
    type Value = T;

    fn encode(path: &str, query: &T) -> Result<(String, Bytes), EncodeError> {
        Ok((format!("{path}?{}", serde_urlencoded::to_string(query)?), Bytes::new()))
    }
}

impl Input for Path<String> {
    type Value = str;

    fn encode(path: &str, id: &str) -> Result<(String, Bytes), EncodeError> {
        Ok((path.replace("{id}", id), Bytes::new()))
    }
}
