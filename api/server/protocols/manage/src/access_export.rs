//! Streams access reports as CSV, one page at a time.

use api_ops::OpError;
use api_ops::access_reports::RowPages;
use api_ops::meta::query::access_report::{ItemRow, UserRow};
use api_tables::{LineEnd, encode_rows};
use api_types::v1::access::{AccessDetails, ItemAccessEntry, UserAccessEntry};
use api_types::v1::permissions::PermissionName;
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use futures_util::{StreamExt, TryStreamExt, stream};
use http::header;
use serde::Serialize;

use crate::present;

const ACCESS_COLUMNS: &str =
    "permissions,contents_permissions,own_contents_permissions,expires_at,reasons";

pub(crate) fn of_item(pages: RowPages<ItemRow>) -> Response {
    respond("type,id,name,email,status", pages, |row| {
        let ItemAccessEntry { user, link, access } = present::access::item_entry(row);
        let mut cells = Vec::new();
        if let Some(user) = user {
            let kind = match (user.is_guest, user.is_service_account) {
                (true, _) => "guest",
                (false, true) => "service_account",
                (false, false) => "user",
            };
            let status = match json_name(user.status) {
                status if user.is_blocked && status == "active" => "blocked".to_owned(),
                status => status,
            };
            cells.extend([kind.to_owned(), user.id, user.name, user.email, status]);
        }
        if let Some(link) = link {
            let (name, status) = (link.to_string(), "active".to_owned());
            cells.extend(["link".to_owned(), link.id, name, String::new(), status]);
        }
        (cells, access)
    })
}

pub(crate) fn of_user(pages: RowPages<UserRow>) -> Response {
    respond("share,path,resource_type,resource_id", pages, |row| {
        let UserAccessEntry { place, access } = present::access::user_entry(row);
        let cells = vec![
            place.share_name.unwrap_or_else(|| "…".to_owned()),
            place.path,
            json_name(place.resource_type),
            place.resource_id.unwrap_or_default(),
        ];
        (cells, access)
    })
}

/// An error in a later page aborts the response, so a short export cannot pass for a complete one.
fn respond<Row: Send + 'static>(
    columns: &str,
    pages: RowPages<Row>,
    split: fn(Row) -> (Vec<String>, AccessDetails),
) -> Response {
    // The byte order mark makes spreadsheets read the file as UTF-8.
    let first = format!("\u{feff}{columns},{ACCESS_COLUMNS}\r\n");
    let encoded = pages.map_ok(move |rows| {
        let rows = rows.into_iter().map(split);
        let rows = rows.map(|(cells, access)| cells.into_iter().chain(access_cells(&access)));
        encode_rows(rows, LineEnd::CrLf)
    });
    let body = stream::iter([Ok::<_, OpError>(first.into_bytes())]).chain(encoded);
    let headers = [
        (header::CONTENT_TYPE, "text/csv; charset=utf-8"),
        (header::CONTENT_DISPOSITION, "attachment; filename=\"access.csv\""),
    ];
    (headers, Body::from_stream(body)).into_response()
}

fn access_cells(access: &AccessDetails) -> [String; 5] {
    let list = |names: &[PermissionName]| names.iter().map(json_name).collect::<Vec<_>>().join(" ");
    let reasons = access.reasons.iter().map(|it| format!("{it} ({})", list(&it.permissions)));
    [
        list(&access.permissions),
        list(&access.contents_permissions),
        list(&access.own_contents_permissions),
        access.expires_at.map(|end| end.0.to_string()).unwrap_or_default(),
        reasons.collect::<Vec<_>>().join(" | "),
    ]
}

/// Returns the name that a variant has in JSON.
fn json_name(value: impl Serialize) -> String {
    serde_json::json!(value).as_str().unwrap_or_default().to_owned()
}
