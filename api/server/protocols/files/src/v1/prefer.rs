//! `Prefer: respond-async`, and the `202 Accepted` response that starts a job.

use std::convert::Infallible;

use api_ops::jobs::{Completion, Execution};
use axum::Json;
use axum::extract::FromRequestParts;
use axum::response::{IntoResponse, Response};
use http::request::Parts;
use http::{HeaderMap, StatusCode};
use utoipa::openapi::path::{Parameter, ParameterBuilder, ParameterIn};
use utoipa::{IntoParams, PartialSchema};

use crate::present::job::present;

/// Whether the request has `Prefer: respond-async` (RFC 7240). Other preferences are ignored.
pub struct Prefer(pub Completion);

impl Prefer {
    fn of(headers: &HeaderMap) -> Self {
        let values = headers.get_all("prefer").iter().filter_map(|value| value.to_str().ok());
        let is_async = values
            .flat_map(|value| value.split(','))
            .filter_map(|preference| preference.split([';', '=']).next())
            .any(|name| name.trim().eq_ignore_ascii_case("respond-async"));
        Self(if is_async { Completion::Background } else { Completion::Wait })
    }
}

impl IntoParams for Prefer {
    fn into_params(_: impl Fn() -> Option<ParameterIn>) -> Vec<Parameter> {
        let description = "With `respond-async`, an operation that is large enough to need a job \
                           returns 202 and the job instead of waiting for it.";
        let parameter = ParameterBuilder::new()
            .name("Prefer")
            .parameter_in(ParameterIn::Header)
            .description(Some(description))
            .schema(Some(String::schema()));
        vec![parameter.build()]
    }
}

impl<S: Sync> FromRequestParts<S> for Prefer {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        Ok(Self::of(&parts.headers))
    }
}

/// Returns the operation's own response, or `202 Accepted` with its job.
pub fn respond(execution: Execution<impl IntoResponse>) -> Response {
    match execution {
        Execution::Done(response) => response.into_response(),
        Execution::Started(id, row) => {
            let headers = [
                ("location", format!("/api/v1/jobs/{id}")),
                ("preference-applied", "respond-async".to_owned()),
            ];
            (StatusCode::ACCEPTED, headers, Json(present(id, *row))).into_response()
        }
    }
}

#[cfg(test)]
mod tests {
    use api_ops::jobs::Completion;
    use http::{HeaderMap, HeaderValue};

    use super::Prefer;

    #[test]
    fn respond_async_is_found_among_other_preferences() {
        for (value, expected) in [
            ("respond-async", Completion::Background),
            ("wait=10, Respond-Async; x=y", Completion::Background),
            ("return=respond-async", Completion::Wait),
            ("", Completion::Wait),
        ] {
            let name = http::HeaderName::from_static("prefer");
            let headers = HeaderMap::from_iter([(name, HeaderValue::from_static(value))]);
            assert_eq!(Prefer::of(&headers).0, expected, "{value}");
        }
    }
}
