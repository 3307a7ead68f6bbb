//! Sends passages to a provider and stores their vectors, once per cluster.
//!
//! A node claims a file before it embeds it, and stores the vectors of each request before it sends
//! the next. After a crash, any node continues behind the last stored passage.

use std::collections::{BTreeSet, VecDeque};
use std::sync::atomic::Ordering;

use api_ops::meta::command::derived::{DerivedTarget, PartEnd};
use api_ops::meta::table::budget::BudgetKind;
use api_ops::{NewPart, OpError, ResultState};
use api_search::{Embedder, SearchError};
use api_search_embed::{EmbedError, Passage, Purpose};
use api_search_extract::Document;
use api_search_index::IndexError;
use node_base::{Duration, TenantId, UserId};
use roaring::RoaringBitmap;

use super::Job;
use crate::content::{digest, encode};
use crate::resources::Shared;

/// No more files are claimed together once they have this many passages.
const CLAIM_PASSAGES: usize = 256;
/// The most passages in one request: what a crash can cause to be sent again.
const REQUEST_PASSAGES_MAX: usize = 128;
/// A file fails at this many refused passages, because finding each takes several requests.
const REFUSALS_MAX: usize = 16;
/// The pause before vectors that could not be stored are offered again.
const STORE_PAUSE: Duration = Duration::from_secs(2);

/// A claimed file.
struct Work {
    target: DerivedTarget,
    document: Document,
    passages: Vec<Passage>,
}

/// A passage by the position of its file and its position in that file.
type PassageRef = (usize, usize);

/// Decodes a stored result: a passage and its vector, repeated.
pub(super) fn decode(mut bytes: &[u8]) -> Result<(Vec<Passage>, Vec<Vec<f32>>), IndexError> {
    let mut decoded = (Vec::new(), Vec::new());
    while !bytes.is_empty() {
        let (pair, rest) = postcard::take_from_bytes::<(Passage, Vec<f32>)>(bytes)
            .map_err(|error| IndexError::Invalid(format!("stored vectors are invalid: {error}")))?;
        decoded.extend([pair]);
        bytes = rest;
    }
    Ok(decoded)
}

impl Shared {
    /// Embeds texts and charges their tokens to the budget.
    pub(crate) async fn embed(
        &self,
        (tenant, user): (TenantId, Option<UserId>),
        embedder: &Embedder,
        texts: &[&str],
        estimate: u64,
    ) -> Result<Vec<Vec<f32>>, SearchError> {
        let (ops, kind) = (&self.contents.ops, BudgetKind::EmbeddingTokens);
        let purpose = if user.is_some() { Purpose::Query } else { Purpose::Document };
        let mut charge = ops.limits().charge_budget(tenant, user, kind, estimate).await?;
        let embedded = embedder.embed(purpose, texts).await;
        let tokens = embedded.as_ref().map_or(0, |embedded| embedded.tokens);
        self.embedded_tokens.fetch_add(tokens, Ordering::Relaxed);
        charge.refund(estimate.saturating_sub(tokens));
        if tokens > estimate {
            // The work is paid for. If it exhausts the budget, the next charge is refused.
            let _ = ops.limits().charge_budget(tenant, user, kind, tokens - estimate).await;
        }
        Ok(embedded?.vectors)
    }
}

/// Embeds and stores some of the files. Returns the keys of those that cannot be read now.
pub(super) async fn store_vectors(
    shared: &Shared,
    embedder: &Embedder,
    jobs: &[&Job],
) -> Result<RoaringBitmap, SearchError> {
    let mut skipped = RoaringBitmap::new();
    let Some(tenant) = jobs.first().map(|job| job.content.tenant) else { return Ok(skipped) };
    let (mut files, mut seen, mut passage_count) = (Vec::new(), BTreeSet::new(), 0);
    for job in jobs {
        if passage_count >= CLAIM_PASSAGES || !seen.insert(job.target.clone()) {
            continue;
        }
        match shared.contents.indexed_text(&job.content, job.digest).await {
            Ok(Ok(document)) if digest(&document) == job.digest => {
                let passages = embedder.split(&document).await?;
                passage_count += passages.len();
                files.push((job.key, Work { target: job.target.clone(), document, passages }));
            }
            _ => skipped.extend([job.key]),
        }
    }
    if files.is_empty() {
        return Ok(skipped);
    }
    let derived = shared.contents.ops.derived(tenant);
    let targets: Vec<_> = files.iter().map(|(_, work)| work.target.clone()).collect();
    let (mut claimed, mut missing) = (Vec::new(), Vec::new());
    for ((key, work), state) in files.into_iter().zip(derived.claim(&targets).await?) {
        match state {
            ResultState::Open(Some(row)) => {
                let passages = row.units as usize..work.passages.len();
                missing.extend(passages.map(|passage| (claimed.len(), passage)));
                claimed.push(work);
            }
            ResultState::Finished(_) => {}
            ResultState::Open(None) | ResultState::Busy => skipped.extend([key]),
        }
    }
    let targets: Vec<_> = claimed.iter().map(|work| work.target.clone()).collect();
    let work = Box::pin(embed_claimed(shared, tenant, embedder, &claimed, &missing));
    if let Err(error) = derived.holding(&targets, work).await {
        derived.release(&targets).await;
        return Err(error);
    }
    Ok(skipped)
}

async fn embed_claimed(
    shared: &Shared,
    tenant: TenantId,
    embedder: &Embedder,
    files: &[Work],
    missing: &[PassageRef],
) -> Result<(), SearchError> {
    let passage = |(file, at): &PassageRef| &files[*file].passages[*at];
    let same_file = |one: &PassageRef, other: &PassageRef| one.0 == other.0;
    let empty = files.iter().filter(|work| work.passages.is_empty());
    let empty: Vec<_> = empty.map(|work| part(work, 0, 0, Vec::new())).collect();
    store(shared, tenant, &empty).await?;
    let tokens: Vec<u32> = missing.iter().map(|it| passage(it).tokens).collect();
    let batches = embedder.batches(&tokens).into_iter();
    let mut requests: VecDeque<&[PassageRef]> =
        batches.flat_map(|range| missing[range].chunks(REQUEST_PASSAGES_MAX)).collect();
    let (mut refused, mut refusals) = (BTreeSet::new(), vec![0; files.len()]);
    while let Some(request) = requests.pop_front() {
        let request = &request[request.iter().take_while(|it| refused.contains(&it.0)).count()..];
        let Some(&(first_file, first)) = request.first() else { continue };
        let text = |it: &PassageRef| &files[it.0].document.text[passage(it).start..passage(it).end];
        let texts: Vec<&str> = request.iter().map(text).collect();
        let estimate = request.iter().map(|it| u64::from(passage(it).tokens)).sum();
        let mut vectors = match shared.embed((tenant, None), embedder, &texts, estimate).await {
            Err(SearchError::Provider(error)) if error.is_input_error() => {
                if request.len() > 1 {
                    let halves = request.chunks(request.len().div_ceil(2));
                    halves.rev().for_each(|half| requests.push_front(half));
                    continue;
                }
                // The passage counts as done, without a vector.
                let mut skipped = part(&files[first_file], first, 1, Vec::new());
                refusals[first_file] += 1;
                // Finding each passage that hangs the provider would take minutes.
                if error == EmbedError::InputTimedOut
                    || refusals[first_file] == files[first_file].passages.len().min(REFUSALS_MAX)
                {
                    refused.insert(first_file);
                    skipped.end = PartEnd::Failed(error.to_string());
                }
                store(shared, tenant, &[skipped]).await?;
                continue;
            }
            embedded => embedded?.into_iter(),
        };
        let parts = request.chunk_by(same_file).map(|own| {
            let pairs = own.iter().map(passage).zip(vectors.by_ref());
            let bytes = pairs.flat_map(|pair| encode(&pair)).collect();
            part(&files[own[0].0], own[0].1, own.len(), bytes)
        });
        let parts: Vec<_> = parts.collect();
        store(shared, tenant, &parts).await?;
    }
    Ok(())
}

fn part(work: &Work, first: usize, count: usize, bytes: Vec<u8>) -> NewPart {
    let number = |value: usize| u32::try_from(value).expect("a file has few passages");
    NewPart {
        target: work.target.clone(),
        offset: number(first),
        units: number(count),
        bytes: bytes.into(),
        end: if first + count == work.passages.len() { PartEnd::Complete } else { PartEnd::More },
    }
}

/// Stores vectors, and waits out an outage rather than pay for them again.
async fn store(shared: &Shared, tenant: TenantId, parts: &[NewPart]) -> Result<(), OpError> {
    let ops = &shared.contents.ops;
    while !parts.is_empty()
        && let Err(error) = ops.derived(tenant).append(parts).await
    {
        if matches!(error, OpError::Refused(_) | OpError::TooLarge { .. } | OpError::Failed(_)) {
            return Err(error);
        }
        tracing::debug!(%error, "cannot store vectors yet");
        ops.world.sleep(STORE_PAUSE).await;
    }
    Ok(())
}
