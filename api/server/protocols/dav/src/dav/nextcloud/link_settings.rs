//! Turns the parameters of the sharing API into a link's kind and settings.

use api_ops::meta::query::link::LinkState;
use api_ops::meta::table::link::{LinkChange, LinkKind};
use node_base::Timestamp;

use super::ocs::AppRequest;
use crate::dav::error::DavError;
use crate::dav::properties::{MAY_CREATE, MAY_READ, MAY_SHARE};

/// Stands for a link's password. The iOS app sends it back with every change of another setting.
pub(super) const PASSWORD_PLACEHOLDER: &str = "(password unchanged)";

pub(super) fn permissions(kind: LinkKind) -> u32 {
    if kind == LinkKind::Upload { MAY_CREATE } else { MAY_READ }
}

/// Returns the day of a time in UTC, as `YYYY-MM-DD`.
pub(super) fn date(time: Timestamp) -> String {
    format!("{:.10}", time.to_string())
}

/// Returns the kind that a link has after the request. "Hide download" makes it a view-only link.
pub(super) fn kind(request: &AppRequest, current: Option<LinkKind>) -> Result<LinkKind, DavError> {
    let named = kind_of_permissions(request)?;
    if named.zip(current).is_some_and(|(new, old)| permissions(new) != permissions(old)) {
        let message = "A link's type cannot be changed. Create another link in the web app.";
        return Err(DavError::bad_request(message));
    }
    Ok(match (current.or(named).unwrap_or(LinkKind::Download), request.flag("hideDownload")?) {
        (kind @ LinkKind::Upload, _) | (kind, None) => kind,
        (_, Some(true)) => LinkKind::View,
        (_, Some(false)) => LinkKind::Download,
    })
}

fn kind_of_permissions(request: &AppRequest) -> Result<Option<LinkKind>, DavError> {
    let bits = request.number::<u32>("permissions")?.map(|bits| bits & !MAY_SHARE);
    match (bits, request.flag("publicUpload")?.unwrap_or(false)) {
        (None, false) => Ok(None),
        (Some(MAY_READ), false) => Ok(Some(LinkKind::Download)),
        (Some(MAY_CREATE), _) => Ok(Some(LinkKind::Upload)),
        _ => Err(DavError::bad_request(
            "A link cannot allow editing. To work on files together, add people to the share in \
             the web app.",
        )),
    }
}

/// `latest` is the end of the lifetime that the tenant allows the link.
pub(super) fn change(
    request: &AppRequest,
    current: Option<&LinkState>,
    latest: Option<Timestamp>,
) -> Result<LinkChange, DavError> {
    let filled = |text: &str| (!text.trim().is_empty()).then(|| text.to_owned());
    let password = request.text("password").filter(|text| *text != PASSWORD_PLACEHOLDER);
    let shown_date = current.and_then(|state| state.expires_at).map(date);
    let day = request.text("expireDate").and_then(|text| text.trim().split([' ', 'T']).next());
    let expires_at = match day {
        None => None,
        Some("") => Some(None),
        // The apps send back the day that they were given, without its time.
        Some(_) if day == shown_date.as_deref() => None,
        Some(day) => {
            let invalid = |_| DavError::bad_request("expireDate must have the form YYYY-MM-DD.");
            let end: Timestamp = format!("{day}T23:59:59Z").parse().map_err(invalid)?;
            Some(latest.filter(|latest| date(*latest) == day).or(Some(end)))
        }
    };
    Ok(LinkChange {
        password: password.map(|text| (!text.is_empty()).then(|| text.to_owned())),
        expires_at,
        custom_name: request.text("label").map(filled),
        custom_message: request.text("note").map(filled),
        ..LinkChange::default()
    })
}
