//! Chunked uploads: MKCOL starts one, each PUT adds a part, and a MOVE of `.file` joins them.

use api_http::etag::is_conditional;
use api_ops::OpError;
use api_ops::meta::Refusal;
use api_ops::meta::query::dav::PartInfo;
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use http::StatusCode;

use crate::dav::checksum::Verifier;
use crate::dav::conditions::Conditions;
use crate::dav::content::{
    Upload, check_length, committed, expected_length, next_bytes, with_parents,
};
use crate::dav::error::DavError;
use crate::dav::properties::{MULTISTATUS_END, MULTISTATUS_START, http_date};
use crate::dav::propfind::lists_children;
use crate::dav::request::DavRequest;
use crate::dav::xml;

pub(in crate::dav) async fn serve(
    request: &DavRequest,
    body: &mut Body,
) -> Result<Response, DavError> {
    match (request.parts.method.as_str(), request.address.segments.as_slice()) {
        // rclone sends the headers of the MOVE with each part too.
        ("MKCOL", _) if is_conditional(&request.parts.headers) => {
            Err(DavError::bad_request("Send conditional headers with the upload's final MOVE."))
        }
        ("MKCOL", [upload]) => Box::pin(start(request, upload)).await,
        ("PUT", [upload, part]) => Box::pin(put_part(request, upload, part, body)).await,
        ("MOVE", [upload, part]) if part == ".file" => Box::pin(assemble(request, upload)).await,
        ("PROPFIND", [upload]) => {
            xml::read(&request.parts.headers, body, "propfind").await?;
            list(request, upload).await
        }
        ("DELETE", [upload, part @ ..]) if part.len() < 2 => {
            request.files().discard_multipart(upload.clone(), part.first().cloned()).await?;
            Ok(StatusCode::NO_CONTENT.into_response())
        }
        _ => Err(DavError::not_allowed("This URL does not support the request's method.")),
    }
}

fn total_length(request: &DavRequest) -> Option<u64> {
    request.header("oc-total-length")?.parse().ok()
}

async fn start(request: &DavRequest, upload: &str) -> Result<Response, DavError> {
    match request.files().list_parts(upload.to_owned()).await {
        // The Android app starts an upload again before it resumes it.
        Ok(_) => return Err(DavError::not_allowed("This upload already exists.")),
        Err(OpError::Refused(Refusal::NotFound(_))) => {}
        Err(error) => return Err(error.into()),
    }
    if request.header("destination").is_some() && total_length(request).is_some() {
        let destination = request.destination().await?;
        let headers = http::HeaderMap::new();
        let conditions = Conditions::check_etags(request, &headers, &destination)?;
        let destination = with_parents(request, destination, &conditions).await?;
        let planned = Upload::plan(request, &headers, &destination, &conditions)?;
        planned.check_space(request, total_length(request)).await?;
    }
    request.files().start_multipart(upload.to_owned()).await?;
    Ok(StatusCode::CREATED.into_response())
}

async fn put_part(
    request: &DavRequest,
    upload: &str,
    part: &str,
    body: &mut Body,
) -> Result<Response, DavError> {
    let expected = expected_length(request);
    let (upload, part) = (upload.to_owned(), part.to_owned());
    let mut write = request.files().write_part(upload, part, expected.unwrap_or(1)).await?;
    let mut received = 0;
    while let Some(bytes) = next_bytes(body).await? {
        received += bytes.len() as u64;
        write.push(&bytes).await?;
    }
    check_length(expected, received)?;
    write.commit().await?;
    Ok(StatusCode::CREATED.into_response())
}

/// Lists the parts that have arrived, with the properties that clients need to resume.
async fn list(request: &DavRequest, upload: &str) -> Result<Response, DavError> {
    let parts = request.files().list_parts(upload.to_owned()).await?;
    let response = |href: String, properties: &str| {
        format!(
            "<d:response><d:href>{href}</d:href><d:propstat><d:prop>{properties}</d:prop>\
             <d:status>HTTP/1.1 200 OK</d:status></d:propstat></d:response>"
        )
    };
    let mut out = MULTISTATUS_START.to_owned();
    out +=
        &response(request.address.href(true), "<d:resourcetype><d:collection/></d:resourcetype>");
    if lists_children(request)? {
        for PartInfo { name, size, received_at, .. } in parts {
            let properties = format!(
                "<d:resourcetype/><d:getcontentlength>{size}</d:getcontentlength>\
                 <oc:size>{size}</oc:size><d:getlastmodified>{}</d:getlastmodified>",
                http_date(received_at)
            );
            let href = request.address.href_of([upload, name.as_str()].into_iter(), false);
            out += &response(href, &properties);
        }
    }
    Ok(xml::response(StatusCode::MULTI_STATUS, out + MULTISTATUS_END))
}

async fn assemble(request: &DavRequest, upload: &str) -> Result<Response, DavError> {
    let destination = request.destination().await?;
    let parts = request.local_files().list_parts(upload.to_owned()).await?;
    let conditions = Conditions::check(request, &destination, None).await?;
    let destination = with_parents(request, destination, &conditions).await?;
    if destination.entry().is_some() && matches!(request.header("overwrite"), Some("F" | "f")) {
        return Err(DavError::changed());
    }
    let planned = Upload::plan(request, &request.parts.headers, &destination, &conditions)?;
    let size = parts.iter().map(|part| part.size).sum();
    check_length(total_length(request), size)?;
    if total_length(request).is_none() && !is_gapless(&parts) {
        return Err(DavError::bad_request("A part of the upload is missing. Upload it again."));
    }
    planned.check_space(request, Some(size)).await?;
    let mut verifier = Verifier::new(request.header("oc-checksum"))?;
    let (to, details) = (planned.destination.clone(), planned.details.clone());
    let source = (upload.to_owned(), parts);
    let mut assembly = request.local_files().assemble(source, to, details).await?;
    while let Some(bytes) = assembly.read().await? {
        verifier.update(&bytes);
    }
    let sha256 = verifier.sha256;
    let checksum = verifier.finish()?;
    let view = committed(request, assembly.commit(sha256).await?)?;
    planned.finish(request, view, checksum).await
}

/// Returns whether the parts are numbered consecutively from 0 or 1, or named by their offsets.
fn is_gapless(parts: &[PartInfo]) -> bool {
    let number = |part: &PartInfo| part.name.split('-').next()?.parse::<u64>().ok();
    let counts_from = |first: u64| parts.iter().zip(first..).all(|(it, n)| number(it) == Some(n));
    let mut offset = 0;
    let has_offsets = parts.iter().all(|part| {
        offset += part.size;
        number(part) == Some(offset - part.size)
    });
    !parts.is_empty() && (counts_from(0) || counts_from(1) || has_offsets)
}
