//! Handlers for the name, logo and colour of tenants and partners.

use api_files::present::search::search_error;
use api_http::error::ApiError;
use api_http::extract::path_id;
use api_http::page::brand::logo_url;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_ops::OpError;
use api_ops::meta::command::brand::{BrandChange, UpdateBrand};
use api_ops::meta::field;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::brand::{self as query, Scheme};
use api_ops::meta::query::people;
use api_ops::meta::table::brand::{BrandOwner, Color, LOGO_EDGE_MAX, Logo};
use api_search::{SearchError, Thumbnail};
use api_types::v1::brand::{Brand, BrandPalette, LOGO_FILE_BYTES_MAX, PatchBrand};
use api_types::v1::reason::{LOW_CONTRAST, Reason};
use axum::Json;
use axum::extract::{Path, State};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::requester::{Requester, RequesterJson};
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(routes!(get_brand))
        .routes(routes!(get_tenant_brand, update_tenant_brand))
        .routes(routes!(get_partner_brand, update_partner_brand))
}

/// Get your company's name, logo and colour
///
/// The partner's preset supplies each part that the tenant has not set.
#[route(get, path = "/brand", tag = "tenancy",
    responses((status = 200, description = "The brand.", body = Brand)))]
async fn get_brand(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<Brand>, ApiError> {
    let brand = state.ops.query(&call, |tables, viewer| {
        let mut brand = present(query::of_tenant(tables, viewer.tenant())?);
        let tenant = people::tenant(tables, viewer.tenant())?;
        brand.is_named = tenant.as_ref().is_some_and(query::is_named);
        Ok(brand)
    });
    Ok(Json(brand.await?))
}

/// Get a tenant's brand
///
/// For administrators of the tenant or of its partner. The partner's preset is not included.
#[route(get, path = "/admin/tenants/{id}/brand", tag = "tenancy",
    responses((status = 200, description = "The brand.", body = Brand)))]
async fn get_tenant_brand(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    requester: Requester,
) -> Result<Json<Brand>, ApiError> {
    let owner = BrandOwner::Tenant(path_id(&id, ResourceKind::Tenant)?);
    Ok(Json(read(&state, &requester, owner).await?))
}

/// Change a tenant's brand
///
/// For administrators of the tenant or of its partner.
#[route(patch, path = "/admin/tenants/{id}/brand", tag = "tenancy",
    request_body = PatchBrand,
    responses((status = 200, description = "The updated brand.", body = Brand)))]
async fn update_tenant_brand(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    RequesterJson(requester, patch): RequesterJson<PatchBrand>,
) -> Result<Json<Brand>, ApiError> {
    let owner = BrandOwner::Tenant(path_id(&id, ResourceKind::Tenant)?);
    Ok(Json(Box::pin(update(&state, &requester, owner, patch)).await?))
}

/// Get a partner's brand preset
#[route(get, path = "/admin/partners/{id}/brand", tag = "tenancy",
    responses((status = 200, description = "The preset.", body = Brand)))]
async fn get_partner_brand(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    requester: Requester,
) -> Result<Json<Brand>, ApiError> {
    let owner = BrandOwner::Partner(path_id(&id, ResourceKind::Partner)?);
    Ok(Json(read(&state, &requester, owner).await?))
}

/// Change a partner's brand preset
///
/// Its tenants use each part that they have not set. With several tenants, the sign-in page shows
/// the preset of the cluster's first partner.
#[route(patch, path = "/admin/partners/{id}/brand", tag = "tenancy",
    request_body = PatchBrand,
    responses((status = 200, description = "The updated preset.", body = Brand)))]
async fn update_partner_brand(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    RequesterJson(requester, patch): RequesterJson<PatchBrand>,
) -> Result<Json<Brand>, ApiError> {
    let owner = BrandOwner::Partner(path_id(&id, ResourceKind::Partner)?);
    Ok(Json(Box::pin(update(&state, &requester, owner, patch)).await?))
}

fn present(row: query::Brand) -> Brand {
    let shades = |scheme| {
        let palette = query::palette(row.color?, scheme);
        let mut shades = BrandPalette::default();
        [shades.accent, shades.hover, shades.soft] =
            [palette.accent, palette.hover, palette.soft].map(|color| color.to_string());
        Some(shades)
    };
    let mut brand = Brand::default();
    (brand.light, brand.dark) = (shades(Scheme::Light), shades(Scheme::Dark));
    brand.color = row.color.map(|color| color.to_string());
    brand.logo = row.logo.as_ref().map(logo_url);
    brand.is_named = row.name.is_some();
    brand.name = row.name;
    brand
}

/// Returns what the owner has set, without a preset.
async fn read(
    state: &ApiState,
    requester: &Requester,
    owner: BrandOwner,
) -> Result<Brand, ApiError> {
    let row = requester.query(
        state,
        move |tables, viewer| Ok(query::require_editor(tables, viewer, owner)??),
        move |tables| Ok(query::own(tables, owner)?),
    );
    Ok(present(row.await?))
}

async fn update(
    state: &ApiState,
    requester: &Requester,
    owner: BrandOwner,
    patch: PatchBrand,
) -> Result<Brand, ApiError> {
    // This checks the caller's role before an image is decoded.
    let before = read(state, requester, owner).await?;
    if patch == PatchBrand::default() {
        return Ok(before);
    }
    let name = patch.name.into_option().map(|name| name.map(|name| name.trim().to_owned()));
    if let Some(Some(name)) = &name {
        // Apply checks this too, but a huge name must not reach the log.
        field::display_name("name", name).map_err(OpError::Refused)?;
    }
    let color = patch.color.try_map(|text| parse_color(text.trim()))?.into_option();
    let logo = match patch.logo.try_map(|text| decode_logo(&text))?.into_option() {
        Some(Some(file)) => Some(Some(encode_logo(state, file).await?)),
        Some(None) => Some(None),
        None => None,
    };
    let command = UpdateBrand { owner, change: BrandChange { name, color, logo } };
    state.ops.propose_as(requester.authority(), command).await?;
    read(state, requester, owner).await
}

fn parse_color(text: &str) -> Result<Color, ApiError> {
    let malformed = || ApiError::invalid("body", &["color"], "must be a code such as #1f5bd8");
    let color = Color::parse(text).ok_or_else(malformed)?;
    let readable = query::readable_on_white(color);
    if readable != color {
        let message = format!("is too light to read on white; use {readable} or a darker colour");
        let reason = Reason::new(LOW_CONTRAST).with("suggestion", readable.to_string());
        return Err(ApiError::invalid("body", &["color"], message).because(reason));
    }
    Ok(color)
}

fn invalid_logo(message: &str) -> ApiError {
    ApiError::invalid("body", &["logo"], message)
}

fn decode_logo(text: &str) -> Result<Vec<u8>, ApiError> {
    const SIGNATURES: [&[u8]; 4] = [b"\x89PNG", b"\xff\xd8\xff", b"GIF8", b"RIFF"];
    let encoded = text.split_once(";base64,").map_or(text, |(_, encoded)| encoded);
    let file = STANDARD.decode(encoded).map_err(|_| invalid_logo("must be encoded in Base64"))?;
    if file.len() > LOGO_FILE_BYTES_MAX {
        Err(invalid_logo("is larger than 2 MiB; save it at a smaller size"))
    } else if SIGNATURES.iter().any(|signature| file.starts_with(signature)) {
        Ok(file)
    } else if file.windows(4).any(|part| part == b"<svg") {
        Err(invalid_logo("cannot be an SVG file, which may contain scripts; export it as PNG"))
    } else {
        Err(invalid_logo("must be a PNG, JPEG, GIF or WebP image"))
    }
}

/// A detailed image with transparency fits the limit only at a smaller size.
async fn encode_logo(state: &ApiState, mut file: Vec<u8>) -> Result<Logo, ApiError> {
    for edge in [LOGO_EDGE_MAX, LOGO_EDGE_MAX / 2, LOGO_EDGE_MAX / 4] {
        let Thumbnail { bytes, media_type, width, height, .. } =
            match state.search.scale_image(file, edge).await {
                Err(SearchError::NoThumbnail(_)) => break,
                result => result.map_err(search_error)?,
            };
        let logo = Logo { media_type, width, height, bytes };
        if logo.is_valid() {
            return Ok(logo);
        }
        file = logo.bytes;
    }
    Err(invalid_logo("is damaged or has too many pixels; save it again as a small PNG"))
}
