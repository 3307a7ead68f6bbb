//! Preconditions: `If-Match`, `If-None-Match`, `If-Unmodified-Since`, the `If` header (RFC 4918,
//! section 10.4), and the lock tokens that it submits.

use api_http::download::unmodified_since;
use api_http::etag::EntityTags;
use api_ops::meta::query::lock::{LockSelection, LockView};
use api_ops::meta::table::lock::LockScope;
use http::{HeaderMap, StatusCode};
use node_base::UserId;

use super::error::DavError;
use super::properties::etag;
use super::request::{DavRequest, Resource};

/// Lists in one `If` header. Each may cost a lookup.
const LISTS_MAX: usize = 128;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Term<'a> {
    Token(&'a str),
    Etag(&'a str),
}

/// Conditions that must all hold, each with whether it is negated.
#[derive(Debug, Clone, PartialEq, Eq)]
struct List<'a> {
    /// The URL that they are about. `None` is the request's own.
    url: Option<&'a str>,
    terms: Vec<(bool, Term<'a>)>,
}

fn parse(text: &str) -> Option<Vec<List<'_>>> {
    let (mut lists, mut url, mut rest) = (Vec::new(), None, text.trim_start());
    while !rest.is_empty() && lists.len() < LISTS_MAX {
        if let Some(tagged) = rest.strip_prefix('<') {
            let (tag, after) = tagged.split_once('>')?;
            (url, rest) = (Some(tag), after.trim_start());
        }
        rest = rest.strip_prefix('(')?.trim_start();
        let mut terms = Vec::new();
        while !rest.starts_with(')') {
            let is_negated = rest.get(..3).is_some_and(|word| word.eq_ignore_ascii_case("not"));
            rest = rest[if is_negated { 3 } else { 0 }..].trim_start();
            let (term, after) = match rest.strip_prefix('<') {
                Some(token) => token.split_once('>').map(|(it, after)| (Term::Token(it), after))?,
                None => {
                    let (tag, after) = rest.strip_prefix('[')?.split_once(']')?;
                    (Term::Etag(tag), after)
                }
            };
            terms.push((is_negated, term));
            rest = after.trim_start();
        }
        if terms.is_empty() {
            return None;
        }
        lists.push(List { url, terms });
        rest = rest[1..].trim_start();
    }
    rest.is_empty().then_some(lists)
}

/// How a request changes a resource, which decides the locks that are in its way.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Effect {
    /// Changes its content or properties, or creates it.
    Write,
    /// Takes it, and everything below it, out of its folder.
    Remove,
}

/// The conditions of a request that has met them.
#[derive(Debug)]
pub(super) struct Conditions {
    user: UserId,
    /// The lock tokens that it submitted.
    pub(super) tokens: Vec<String>,
    /// Whether it depends on an entity tag or a date. The commit must then find the same version.
    pub(super) names_etag: bool,
}

impl Conditions {
    /// Evaluates the headers that apply to `resource`. A lock token without a URL may also belong
    /// to `destination`.
    pub(super) async fn check(
        request: &DavRequest,
        resource: &Resource,
        destination: Option<&Resource>,
    ) -> Result<Self, DavError> {
        let mut conditions = Self::check_etags(request, &request.parts.headers, resource)?;
        let Some(text) = request.header("if") else { return Ok(conditions) };
        let invalid = || DavError::bad_request("The If header is malformed or too long.");
        let mut is_met = false;
        for list in parse(text).ok_or_else(invalid)? {
            for (is_negated, term) in &list.terms {
                match term {
                    Term::Token(token) if !is_negated => conditions.tokens.push((*token).into()),
                    Term::Token(_) => {}
                    Term::Etag(_) => conditions.names_etag = true,
                }
            }
            if is_met {
                continue;
            }
            is_met = match list.url.map(|url| request.parse_url(url)) {
                None => list.holds(resource, destination),
                Some(Ok(address)) => {
                    let (files, selection) = (request.local_files(), LockSelection::Covering);
                    list.holds(&request.resolve_with(files, address, selection).await?, None)
                }
                Some(Err(_)) => false,
            };
        }
        if is_met { Ok(conditions) } else { Err(DavError::changed()) }
    }

    /// Evaluates `If-Match`, `If-None-Match` and `If-Unmodified-Since` in `headers`.
    pub(super) fn check_etags(
        request: &DavRequest,
        headers: &HeaderMap,
        resource: &Resource,
    ) -> Result<Self, DavError> {
        let matches = |tags: EntityTags<'_>| {
            tags.is_any() && resource.entry().is_some()
                || tags.tags().any(|tag| has_etag(resource, tag))
        };
        let wanted = EntityTags::if_match(headers);
        let since = unmodified_since(headers);
        if wanted.is_some_and(|tags| !matches(tags))
            || since.zip(resource.entry()).is_some_and(|(since, entry)| entry.modified_at > since)
            || EntityTags::if_none_match(headers).is_some_and(matches)
        {
            return Err(DavError::changed());
        }
        let names_etag = since.is_some() || wanted.is_some_and(|tags| !tags.is_any());
        Ok(Self { user: request.call.user(), tokens: Vec::new(), names_etag })
    }

    /// Refuses a change without the tokens of the caller's own locks, which keep the caller's
    /// programs apart. The commit enforces the locks of other users.
    pub(super) fn require_tokens(
        &self,
        resource: &Resource,
        effect: Effect,
    ) -> Result<(), DavError> {
        let found = &resource.found;
        let locks: Vec<&LockView> = match (effect, resource.entry()) {
            (_, None) => found.parent_locks.iter().collect(),
            (Effect::Write, Some(_)) => resource.covering_locks().collect(),
            (Effect::Remove, Some(_)) => found.locks.iter().chain(&found.parent_locks).collect(),
        };
        let is_submitted = |view: &LockView| self.tokens.contains(&view.lock.token());
        let is_missing = |view: &LockView| {
            let lock = &view.lock;
            let shares = lock.scope == LockScope::Shared
                && locks.iter().any(|it| it.lock.target == lock.target && is_submitted(it));
            lock.is_held_by(self.user) && lock.needs_token() && !is_submitted(view) && !shares
        };
        match locks.iter().find(|view| is_missing(view)) {
            None => Ok(()),
            Some(view) => {
                let message = format!(
                    "Another of your programs has locked this item until {}. Close the file \
                     there, or unlock it in the web app.",
                    view.lock.expires_at
                );
                let error = DavError::new(StatusCode::LOCKED, message);
                Err(error.with_condition("<d:lock-token-submitted/>"))
            }
        }
    }
}

impl List<'_> {
    fn holds(&self, resource: &Resource, destination: Option<&Resource>) -> bool {
        let has_token = |resource: &Resource, token: &str| {
            let mut locks = resource.found.locks.iter().chain(&resource.found.parent_locks);
            locks.any(|view| view.lock.token() == token)
        };
        self.terms.iter().all(|(is_negated, term)| {
            let is_true = match *term {
                Term::Etag(tag) => has_etag(resource, tag),
                Term::Token(token) => {
                    has_token(resource, token) || destination.is_some_and(|it| has_token(it, token))
                }
            };
            is_true != *is_negated
        })
    }
}

impl Resource {
    /// Returns the resource's own locks, and the deep locks above it.
    pub(super) fn covering_locks(&self) -> impl Iterator<Item = &LockView> {
        let target = self.entry().and_then(|entry| entry.target);
        let own = self.found.locks.iter().filter(move |view| Some(view.lock.target) == target);
        own.chain(self.found.parent_locks.iter().filter(|view| view.lock.deep))
    }
}

/// Accepts weak tags, because a proxy that compresses responses makes tags weak.
fn has_etag(resource: &Resource, tag: &str) -> bool {
    let tag = tag.trim().trim_start_matches("W/").trim_matches('"');
    // A Nextcloud listing appends the state of the locks below a folder.
    let of_folder = tag.split_once('-').map_or(tag, |(content, _)| content);
    resource.entry().is_some_and(|it| etag(it) == if it.file.is_some() { tag } else { of_folder })
}

#[cfg(test)]
mod tests {
    use super::{List, Term, parse};

    #[test]
    fn lists_keep_the_last_url() {
        let terms = vec![(false, Term::Token("t")), (true, Term::Etag("\"e\""))];
        let first = List { url: Some("/a"), terms };
        let second = List { url: Some("/a"), terms: vec![(true, Term::Token("u"))] };
        assert_eq!(parse("</a> (<t> Not [\"e\"]) (not<u>)"), Some(vec![first, second]));
        for text in ["()", "(<t>", "</a>", "(<t>) x", "(t)", "(Not)", &"(<t>)".repeat(129)] {
            assert_eq!(parse(text), None, "{text}");
        }
    }

    #[test]
    fn any_header_is_parsed_or_rejected() {
        let pieces = ["(", ")", "<", ">", "[", "]", "Not", " ", "é", "(<t>)"];
        for seed in 0..5_000_u32 {
            let random = node_base::sha256(&seed.to_le_bytes()).0;
            let chosen = random[1..].iter().take(usize::from(random[0] % 10));
            let text: String = chosen.map(|byte| pieces[usize::from(byte % 10)]).collect();
            assert!(parse(&text).iter().flatten().all(|list| !list.terms.is_empty()), "{text}");
        }
    }
}
