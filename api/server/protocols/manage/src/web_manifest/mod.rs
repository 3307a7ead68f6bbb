//! The manifest and the icons with which a browser installs the web app.
//!
//! A signed-in user gets their tenant's brand. Every other request gets the brand of the sign-in
//! page, and no URL names a tenant, so these routes cannot be used to discover tenants.

mod icon;

use std::collections::BTreeMap;
use std::sync::Arc;

use api_http::error::ApiError;
use api_identity::caller::{access_token, caller};
use api_ops::meta::query::brand::{self as query, Brand};
use api_ops::meta::table::brand::Color;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Extension, Router};
use bytes::Bytes;
use http::request::Parts;
use http::{StatusCode, header};
use node_base::{Sha256, sha256};
use serde_json::json;
use tokio::sync::Mutex;

use self::icon::{Icon, Shape};
use crate::state::ApiState;

/// `--color-accent` and `--color-bg` in the web app's `tokens.css`.
const DEFAULT_COLOR: Color = Color([0x1f, 0x5b, 0xd8]);
const BACKGROUND_COLOR: Color = Color([0xf6, 0xf7, 0xf9]);
const ICONS: [(&str, Icon); 4] = [
    ("192.png", Icon { edge: 192, shape: Shape::Rounded }),
    ("512.png", Icon { edge: 512, shape: Shape::Rounded }),
    ("maskable-192.png", Icon { edge: 192, shape: Shape::Maskable }),
    ("maskable-512.png", Icon { edge: 512, shape: Shape::Maskable }),
];
const APPLE_ICON: Icon = Icon { edge: 180, shape: Shape::Square };
/// The most icons that a node keeps in memory.
const CACHED_ICONS_MAX: usize = 64;

/// PNG files, by the digest of their brand.
type IconCache = Arc<Mutex<BTreeMap<(Sha256, Icon), Bytes>>>;

pub fn routes() -> Router<ApiState> {
    Router::new()
        .route("/manifest.webmanifest", get(manifest))
        .route("/app-icons/{name}", get(listed_icon))
        .route("/apple-touch-icon.png", get(apple_icon))
        .layer(Extension(IconCache::default()))
}

async fn brand_of(state: &ApiState, request: &Parts) -> Result<Brand, ApiError> {
    let mut tenant = None;
    if let Ok(token) = access_token(request, state) {
        match Box::pin(caller(request, state, &token)).await {
            Ok(user) => tenant = Some(user.tenant),
            // A browser would rename the installed app if it got another brand.
            Err(error) if error.status().is_server_error() => return Err(error),
            Err(_) => {}
        }
    }
    let read = state.ops.read_local(move |tables| match tenant {
        Some(tenant) => query::of_tenant(tables, tenant),
        None => query::public(tables),
    });
    Ok(read.await?)
}

/// Changes whenever the brand's icons do.
fn icon_digest(brand: &Brand) -> Sha256 {
    let logo = brand.logo.as_ref().map_or(&[][..], |logo| &logo.bytes);
    sha256(&[&brand.color.unwrap_or(DEFAULT_COLOR).0[..], logo].concat())
}

async fn manifest(State(state): State<ApiState>, request: Parts) -> Result<Response, ApiError> {
    let brand = brand_of(&state, &request).await?;
    let prefix = state.path_prefix();
    // Browsers fetch an installed app's icon again only if its URL changes.
    let digest = icon_digest(&brand).to_string();
    let icons = ICONS.map(|(name, Icon { edge, shape })| {
        json!({
            "src": format!("{prefix}/app-icons/{name}?v={digest:.16}"),
            "sizes": format!("{edge}x{edge}"),
            "type": "image/png",
            "purpose": if shape == Shape::Maskable { "maskable" } else { "any" },
        })
    });
    let root = format!("{prefix}/");
    let manifest = json!({
        "id": root,
        "name": brand.title(),
        "short_name": brand.title(),
        "start_url": root,
        "scope": root,
        "display": "standalone",
        "theme_color": brand.color.unwrap_or(DEFAULT_COLOR).to_string(),
        "background_color": BACKGROUND_COLOR.to_string(),
        "icons": icons,
        "share_target": {
            "action": format!("{prefix}/receive"),
            "method": "POST",
            "enctype": "multipart/form-data",
            "params": {
                "title": "title",
                "text": "text",
                "url": "url",
                "files": [{ "name": "files", "accept": ["*/*"] }],
            },
        },
    });
    Ok(respond("application/manifest+json", manifest.to_string().into()))
}

async fn listed_icon(
    State(state): State<ApiState>,
    Extension(cache): Extension<IconCache>,
    Path(name): Path<String>,
    request: Parts,
) -> Result<Response, ApiError> {
    match ICONS.into_iter().find(|(known, _)| *known == name) {
        Some((_, icon)) => send_icon(&state, &cache, &request, icon).await,
        None => Ok(StatusCode::NOT_FOUND.into_response()),
    }
}

async fn apple_icon(
    State(state): State<ApiState>,
    Extension(cache): Extension<IconCache>,
    request: Parts,
) -> Result<Response, ApiError> {
    send_icon(&state, &cache, &request, APPLE_ICON).await
}

async fn send_icon(
    state: &ApiState,
    cache: &IconCache,
    request: &Parts,
    icon: Icon,
) -> Result<Response, ApiError> {
    let brand = brand_of(state, request).await?;
    let key = (icon_digest(&brand), icon);
    let cached = cache.lock().await.get(&key).cloned();
    if let Some(file) = cached {
        return Ok(respond("image/png", file));
    }
    let draw = move || icon.draw(brand.color.unwrap_or(DEFAULT_COLOR), brand.logo.as_ref());
    let file = Bytes::from(state.world.blocking(draw).await);
    let mut cache = cache.lock().await;
    if cache.len() >= CACHED_ICONS_MAX {
        cache.pop_first();
    }
    cache.insert(key, file.clone());
    Ok(respond("image/png", file))
}

fn respond(media_type: &str, body: Bytes) -> Response {
    let tag = format!("\"{}\"", sha256(&body));
    ([(header::CONTENT_TYPE, media_type.to_owned()), (header::ETAG, tag)], body).into_response()
}
