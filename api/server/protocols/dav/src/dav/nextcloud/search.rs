//! SEARCH and the REPORT of favorites, which fill the apps' media, recent and favorites views.
//!
//! The Android app deletes its copy of a photo that a result lacks. A search therefore reads one
//! snapshot of the metadata, not the search index, and fails instead of returning a partial result.

use std::collections::BTreeSet;

use api_identity::state::IdentityState;
use api_ops::meta::query::dav::{self, SearchScope};
use api_ops::meta::query::lock::LockSelection;
use api_ops::meta::query::people;
use api_ops::meta::table::acl::Target;
use api_ops::{Call, OpError, Ops};
use axum::body::Body;
use axum::response::Response;
use futures_util::{StreamExt, stream};
use http::StatusCode;
use http::request::Parts;
use percent_encoding::percent_decode_str;

use super::criteria::{Condition, Criteria, Field, Matches, RESULTS_MAX};
use super::ocs::segments;
use crate::dav::address::Address;
use crate::dav::details::DetailReader;
use crate::dav::error::DavError;
use crate::dav::properties::{
    Live, MULTISTATUS_END, MULTISTATUS_START, OWNCLOUD, Selection, Subject,
};
use crate::dav::request::DavRequest;
use crate::dav::xml::{self, Element};

/// Files and folders that one search examines.
const ENTRIES_MAX: usize = 1_000_000;
/// Results that are read in one query.
const PAGE_ENTRIES: usize = 500;

pub(in crate::dav) async fn search(
    state: IdentityState,
    parts: Parts,
    call: Call,
    body: &mut Body,
) -> Result<Response, DavError> {
    let document = xml::read(&parts.headers, body, "searchrequest").await?;
    let invalid = || DavError::bad_request("A search needs a basicsearch below /files/USER.");
    let search = document.as_ref().and_then(|it| it.child("basicsearch")).ok_or_else(invalid)?;
    let (selection, criteria) =
        (Selection::parse(search.child("select"))?, Criteria::parse(search)?);
    let scope = search.child("from").and_then(|from| from.child("scope")).ok_or_else(invalid)?;
    let children_only = match scope.child("depth").map(Element::text).as_deref().map(str::trim) {
        None | Some("infinity") => false,
        Some("1") => true,
        Some(_) => return Err(DavError::bad_request("The depth must be 1 or infinity.")),
    };
    let href = segments(scope.child("href").ok_or_else(invalid)?.text().trim());
    let [area, user, path @ ..] = href.as_slice() else { return Err(invalid()) };
    if area != "files" {
        return Err(invalid());
    }
    // The apps encode the scope in some requests and not in others.
    let decode = |text: &String| percent_decode_str(text).decode_utf8_lossy().into_owned();
    let address = Address::in_home(state.path_prefix(), &decode(user), path.to_vec());
    let mut request = DavRequest::at(state, parts, call, address);
    if request.resolve(LockSelection::Covering).await?.entry().is_none() {
        request.address.segments = path.iter().map(decode).collect();
    }
    respond(&request, selection, criteria, children_only).await
}

pub(in crate::dav) async fn report(
    request: &DavRequest,
    body: &mut Body,
) -> Result<Response, DavError> {
    let document = xml::read_any(&request.parts.headers, body).await?;
    let is = |it: &Element, local: &str| it.name.namespace == OWNCLOUD && it.name.local == local;
    let root = document.as_ref().filter(|root| is(root, "filter-files"));
    let rules = root.and_then(|root| root.elements().find(|it| is(it, "filter-rules")));
    let rules: Vec<&Element> = rules.into_iter().flat_map(Element::elements).collect();
    if !matches!(rules[..], [rule] if is(rule, "favorite") && rule.text().trim() == "1") {
        let error = DavError::forbidden("The only supported report is that of favorites.");
        return Err(error.with_condition("<d:supported-report/>"));
    }
    let selection = Selection::parse(root.filter(|root| root.child("prop").is_some()))?;
    request.resolve(LockSelection::Covering).await?.existing()?;
    respond(request, selection, Criteria::new(Condition::IS_FAVORITE), false).await
}

/// Returns the matches below a folder of the caller's tree.
pub(super) async fn find(
    ops: &Ops,
    call: &Call,
    (path, children_only): (Vec<String>, bool),
    criteria: Criteria,
) -> Result<Vec<Target>, DavError> {
    let number = criteria.condition.required(Field::Number).map(i64::unsigned_abs);
    let known = ops.query(call, move |tables, viewer| {
        let favorites = people::favorites(tables, viewer)?.into_iter().map(|(target, _)| target);
        let numbered = number.map(|number| dav::numbered_targets(tables, viewer.tenant(), number));
        Ok((favorites.collect::<BTreeSet<_>>(), numbered.transpose()?))
    });
    let (favorites, mut candidates) = known.await?;
    if criteria.condition.required(Field::Favorite) == Some(1) {
        candidates = Some(favorites.iter().copied().collect());
    }
    let scope = SearchScope { path, children_only, candidates, entries_max: ENTRIES_MAX };
    let matches = Matches::new(criteria, favorites);
    let matches = ops.files(call).walk_tree(scope, matches, Matches::visit).await?;
    matches.and_then(Matches::finish).ok_or_else(|| {
        let message = format!(
            "A search can examine {ENTRIES_MAX} items and return {RESULTS_MAX}. Choose a smaller \
             folder, or search in the web app."
        );
        DavError::new(StatusCode::UNPROCESSABLE_ENTITY, message)
    })
}

async fn respond(
    request: &DavRequest,
    selection: Selection,
    criteria: Criteria,
    children_only: bool,
) -> Result<Response, DavError> {
    let reader = DetailReader::new(request, selection.has(Live::Size));
    let scope = (request.address.segments.clone(), children_only);
    let targets = find(&reader.ops, &reader.call, scope, criteria).await?.into_iter();
    let results = Results { reader, selection, address: request.address.clone(), targets };
    let text = |text: &str| stream::iter([Ok(text.to_owned())]);
    let pages = stream::try_unfold(results, Results::next_page);
    let body = text(MULTISTATUS_START).chain(pages).chain(text(MULTISTATUS_END));
    Ok(xml::response(StatusCode::MULTI_STATUS, Body::from_stream(body)))
}

/// The matches that are still to be written.
struct Results {
    reader: DetailReader,
    selection: Selection,
    address: Address,
    targets: std::vec::IntoIter<Target>,
}

impl Results {
    async fn next_page(mut self) -> Result<Option<(String, Self)>, OpError> {
        let targets: Vec<Target> = self.targets.by_ref().take(PAGE_ENTRIES).collect();
        if targets.is_empty() {
            return Ok(None);
        }
        let page = self.reader.ops.files(&self.reader.call).tree_entries(targets).await?;
        let details = self.reader.read(page.iter().map(|it| &it.entry).collect()).await?;
        let mut out = String::new();
        for found in &page {
            let names = found.path.iter().map(String::as_str);
            let href = self.address.href_of(names, found.entry.file.is_none());
            let subject = Subject::new(&found.entry, &details);
            let subject = Subject { is_mounted: found.is_mounted, ..subject };
            self.selection.write(&mut out, &href, &subject);
        }
        Ok(Some((out, self)))
    }
}
