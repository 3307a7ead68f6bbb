//! The routes that a token with a limit or a delegation can use. All others are refused, so a new
//! route is closed to such tokens until it is listed here.
//!
//! A route belongs here if it reads and changes only what the evaluator allows the token, names
//! nothing else, and creates nothing that gives access after the token has ended.

use api_http::error::ApiError;
use api_ops::meta::UserCaller;
use api_types::v1::error::ErrorCode;
use axum::extract::MatchedPath;
use http::Method;
use http::request::Parts;

/// Methods, or `*` for all, and a route. One without a leading slash is below `/api/v1/`.
type Routes = &'static [(&'static str, &'static str)];

/// For every narrowed token.
const FILE_ROUTES: Routes = &[
    ("GET", "users/me"),
    ("GET", "users/me/quota"),
    // To a token for a folder or file, these show no share, and that item as the only shared one.
    ("GET", "users/me/shared-items"),
    ("GET", "users/me/shared-items/trash"),
    ("GET", "users/me/shares"),
    ("GET", "shares"),
    ("GET", "shares/{id}"),
    ("POST", "files"),
    ("POST", "files/batch"),
    ("POST", "files/batch/download"),
    ("GET PATCH DELETE", "files/{id}"),
    ("GET PATCH", "files/{id}/attributes"),
    ("GET POST", "files/{id}/comments"),
    ("PATCH DELETE", "files/{id}/comments/{comment_id}"),
    ("PUT DELETE", "files/{id}/comments/{comment_id}/resolution"),
    ("GET PUT", "files/{id}/content"),
    ("POST", "files/{id}/copy"),
    ("GET POST", "files/{id}/locks"),
    ("GET", "files/{id}/manifest"),
    ("POST", "files/{id}/move"),
    ("GET", "files/{id}/preview"),
    ("GET", "files/{id}/rendition"),
    ("GET", "files/{id}/rendition/pages"),
    ("GET", "files/{id}/text"),
    ("GET", "files/{id}/thumbnail"),
    ("GET", "files/{id}/versions"),
    ("DELETE", "files/{id}/versions/{number}"),
    ("POST", "files/{id}/versions/{number}/restore"),
    ("POST", "folders"),
    ("GET PATCH DELETE", "folders/{id}"),
    ("GET", "folders/{id}/ancestors"),
    ("GET PATCH", "folders/{id}/attributes"),
    ("GET", "folders/{id}/children"),
    ("GET", "folders/{id}/content"),
    ("POST", "folders/{id}/copy"),
    ("GET POST", "folders/{id}/locks"),
    ("POST", "folders/{id}/move"),
    ("GET", "folder-sizes"),
    ("GET", "connectors/affected-sources"),
    ("GET", "shares/{id}/items"),
    ("GET", "shares/{id}/locks"),
    ("DELETE", "shares/{id}/locks/{lock_id}"),
    ("POST", "uploads"),
    ("GET DELETE", "uploads/{id}"),
    ("POST", "uploads/{id}/chunks"),
    ("POST", "uploads/{id}/chunks/batch"),
    ("PUT", "uploads/{id}/chunks/{index}"),
    ("POST", "uploads/{id}/complete"),
    ("POST", "uploads/{id}/delta"),
    ("POST", "uploads/{id}/delta/chunks"),
    ("GET", "uploads/{id}/delta/signatures"),
    ("GET", "trash"),
    ("DELETE", "trash/{type}/{id}"),
    ("POST", "trash/{type}/{id}/restore"),
    ("GET", "jobs"),
    ("GET", "jobs/{id}"),
    ("POST", "jobs/{id}/cancel"),
    ("GET POST", "permissions/check"),
    ("POST", "permissions/check/batch"),
    ("GET POST", "search"),
    ("POST", "search/context"),
    ("POST", "search/hybrid"),
    ("GET POST", "search/semantic"),
    ("POST", "sync/apply"),
    ("GET", "sync/changes"),
    ("GET", "sync/conflicts"),
    ("GET", "sync/conflicts/{id}/content"),
    ("POST", "sync/conflicts/{id}/resolve"),
    ("GET", "sync/download/{file_id}"),
    ("GET", "sync/events"),
    ("POST", "sync/predecessors"),
    ("GET", "sync/restrictions"),
    ("GET", "sync/snapshot"),
    ("GET", "sync/ws/{device_id}"),
    ("GET", "realtime/ws"),
    ("POST", "/mcp"),
    ("*", "/dav"),
    ("*", "/dav/"),
    ("*", "/dav/{*path}"),
    ("*", "/remote.php/{*path}"),
    ("GET", "/index.php/apps/files/api/v1/thumbnail/{x}/{y}/{*path}"),
    ("GET", "/index.php/core/preview"),
    ("GET", "/index.php/core/preview.png"),
    ("GET", "/ocs/v1.php/cloud/capabilities"),
    ("GET", "/ocs/v1.php/cloud/user"),
    ("GET", "/ocs/v1.php/cloud/users/{id}"),
    ("GET", "/ocs/v2.php/cloud/capabilities"),
    ("GET", "/ocs/v2.php/cloud/user"),
    ("GET", "/ocs/v2.php/cloud/users/{id}"),
    ("GET", "/ocs/v2.php/search/providers"),
    ("GET", "/ocs/v2.php/search/providers/files/search"),
];

/// Also for a token that is not limited to a share, folder or file.
const OVERVIEW_ROUTES: Routes = &[("POST", "names"), ("GET", "users/me/recent")];

fn contains(routes: Routes, method: &Method, route: &str) -> bool {
    let method = if method == Method::HEAD { "GET" } else { method.as_str() };
    routes.iter().any(|(methods, listed)| {
        *listed == route && methods.split(' ').any(|it| it == "*" || it == method)
    })
}

/// Refuses a narrowed token on a route that is not listed for it.
pub(crate) fn require_route(parts: &Parts, caller: &UserCaller) -> Result<(), ApiError> {
    if !caller.is_narrowed() {
        return Ok(());
    }
    let route = parts.extensions.get::<MatchedPath>().map_or("", MatchedPath::as_str);
    let route = route.strip_prefix("/api/v1/").unwrap_or(route);
    let has_root = caller.limit.is_some_and(|limit| limit.root.is_some());
    if contains(FILE_ROUTES, &parts.method, route)
        || !has_root && contains(OVERVIEW_ROUTES, &parts.method, route)
    {
        return Ok(());
    }
    let sentence = "A narrowed token cannot make this request. It only reads, changes and searches \
                    the files within its limit. Use the user's own sign-in instead.";
    Err(ApiError::new(ErrorCode::PermissionDenied, sentence))
}
