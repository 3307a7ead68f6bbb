//! Reports how far a tenant is indexed, and what failed.

use std::sync::Arc;

use api_ops::meta::query::vectorization;
use api_ops::meta::table;
use api_ops::meta::table::people::{AccountStatus, Tenants};
use api_ops::problems::{Problem, ProblemKind};
use api_search::{
    Embedder, Health, OcrState, ProviderStatus, SearchError, Unreadable, UnreadableQuery,
};
use roaring::RoaringBitmap;

use crate::query::Scope;
use crate::resources::{Shared, lock};
use crate::tenant::{Tenant, VectorState};

/// The failed files that are listed.
const FAILURES_MAX: usize = 100;

impl Scope<'_> {
    pub(crate) fn health(&self) -> Result<Health, SearchError> {
        let plan = vectorization::plan(self.tables, self.tenant.id)?;
        let state = self.tenant.state.blocking_read();
        let (mut stats, vectors) = (state.stats(&self.engine.shared.ocr), &state.vectors);
        if plan != vectors.plan {
            self.engine.wake_vectors(&self.tenant);
            stats.vector_pending = if plan.is_some() { state.catalog.items().len() } else { 0 };
        }
        // Messages about infrastructure may name addresses and paths.
        let redact = |message: String, instead: &str| {
            if self.viewer.bypasses_acls() { message } else { instead.to_owned() }
        };
        let provider = plan.as_ref().and_then(|plan| {
            let in_use = plan.in_use();
            let mut open = vectors.collections.values().filter(|it| in_use.contains(&it.provider));
            let failing = vectors.provider_errors.iter().map(|(id, it)| (*id, it.clone())).next();
            let failing = failing
                .or_else(|| open.find_map(|it| Some((it.provider, it.embedder.health().error?))));
            let (id, error) = failing.map_or((plan.default, None), |(id, it)| (id, Some(it)));
            let error = error.map(|error| redact(error, "embedding has failed"));
            Some(ProviderStatus { id, name: plan.providers.get(&id)?.name.clone(), error })
        });
        let error = self.engine.shared.error().or_else(|| vectors.error.clone());
        // The tenant's totals would count files that the caller may not see.
        let is_partial =
            !self.viewer.bypasses_acls() && self.keys.len() < state.catalog.items().len();
        if is_partial {
            let (own, open) = (self.keys.len(), vectors.collections.values());
            stats.documents = stats.documents.min(own);
            stats.keyword_pending = stats.keyword_pending.min(own);
            stats.vector_pending = stats.vector_pending.min(own);
            stats.vectors = open.map(|it| it.ready.intersection_len(&self.keys)).sum();
        }
        drop(state);
        let query = UnreadableQuery { cause: None, offset: 0, limit: FAILURES_MAX };
        // Pages poll this report, so it names no file through an administrator's override.
        let (tenant, keys) = (Arc::clone(&self.tenant), Arc::clone(&self.keys));
        let viewer = &self.viewer.without_override();
        let (engine, tables, conditions) = (self.engine, self.tables, Vec::new());
        let superseded = self.superseded.clone();
        let ordinary = Scope { engine, tables, viewer, tenant, keys, superseded, conditions };
        let unreadable = ordinary.unreadable(query)?;
        if is_partial {
            stats.failed = stats.failed.min(unreadable.total);
        }
        let failures = unreadable.files.into_iter();
        Ok(Health {
            keyword_pending: stats.keyword_pending,
            vector_pending: stats.vector_pending,
            failed: stats.failed,
            failures: failures.map(|(found, _, reason)| (found, reason)).collect(),
            documents: stats.documents,
            vectors: stats.vectors,
            provider: provider.filter(|_| !self.viewer.is_guest()),
            error: error.map(|error| redact(error, "the index cannot be written")),
        })
    }

    pub(crate) fn unreadable(&self, query: UnreadableQuery) -> Result<Unreadable, SearchError> {
        let (state, ocr) = (self.tenant.state.blocking_read(), &self.engine.shared.ocr);
        let scans = state.pending_scans(ocr);
        let mut failed = state.failed(&scans);
        failed.values_mut().for_each(|keys| *keys &= &*self.keys);
        let counts = failed.iter().map(|(cause, keys)| (*cause, keys.len())).collect();
        failed.retain(|cause, _| query.cause.is_none_or(|wanted| wanted == *cause));
        let all = failed.iter().flat_map(|(cause, keys)| keys.iter().map(|key| (key, *cause)));
        let page = all.skip(query.offset).take(query.limit).map(|(key, cause)| {
            let refusal = || state.vectors.failures.get(&key).cloned();
            (key, (cause, state.failures.reason(key).or_else(refusal).unwrap_or_default()))
        });
        let (keys, gaps): (Vec<_>, Vec<_>) = page.unzip();
        drop(state);
        let files = self.visible(&keys)?.into_iter().zip(gaps);
        Ok(Unreadable {
            files: files.filter_map(|(found, gap)| Some((found?, gap.0, gap.1))).collect(),
            total: failed.values().map(RoaringBitmap::len).sum(),
            counts,
            ocr: match ocr.state() {
                OcrState::Failing(_) if !self.viewer.bypasses_acls() => OcrState::Failing(None),
                state => state,
            },
            ocr_languages: ocr.settings.languages.clone(),
            ocr_pending: scans.intersection_len(&self.keys),
        })
    }
}

/// Returns the failures of this node's index, of OCR and of the tenants' embedding.
pub(crate) async fn problems(
    shared: &Shared,
    tenants: Vec<Arc<Tenant>>,
) -> Result<Vec<Problem>, SearchError> {
    let failing = |message: &str| Problem::new(ProblemKind::SearchFailing, message);
    let mut found = Vec::new();
    found.extend(shared.error().map(|error| failing("search indexing has stopped").because(error)));
    if let OcrState::Failing(Some(error)) = shared.ocr.state() {
        found.push(failing("OCR is failing").because(error));
    }
    for tenant in tenants {
        let Some(error) = embedding_error(&tenant) else { continue };
        let key = (tenant.id,);
        let row = shared.contents.ops.read_local(move |tables| table::get::<Tenants>(tables, &key));
        if let Some(row) = row.await?.filter(|row| row.account_status == AccountStatus::Active) {
            let message = format!("embedding is failing for tenant {}", row.name);
            found.push(Problem::new(ProblemKind::EmbeddingFailing, message).because(error));
        }
    }
    Ok(found)
}

/// Returns the previous result while the indexer holds the tenant's state.
fn embedding_error(tenant: &Tenant) -> Option<String> {
    let mut last = lock(&tenant.embedding_error);
    if let Ok(state) = tenant.state.try_read() {
        let vectors = &state.vectors;
        // Another node may have embedded the documents that failed here.
        let waiting =
            vectors.provider_errors.values().next().filter(|_| !vectors.pending.is_empty());
        let error = vectors.error.as_ref().or(waiting).cloned();
        *last = error.or_else(|| failed_embedders(vectors).first()?.health().error);
    }
    last.clone()
}

fn failed_embedders(vectors: &VectorState) -> Vec<Embedder> {
    let in_use = vectors.plan.as_ref().map(|plan| plan.in_use()).unwrap_or_default();
    let open = vectors.collections.values().filter(|it| in_use.contains(&it.provider));
    open.map(|it| &it.embedder).filter(|it| it.health().error.is_some()).cloned().collect()
}

pub(crate) async fn recheck_providers(tenants: Vec<Arc<Tenant>>) {
    for tenant in tenants {
        let failed = {
            let vectors = &tenant.state.read().await.vectors;
            if vectors.pending.is_empty() { failed_embedders(vectors) } else { Vec::new() }
        };
        for embedder in failed {
            // The embedder records the result as its health.
            let _ = embedder.test().await;
        }
    }
}
