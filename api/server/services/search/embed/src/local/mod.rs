//! Models that run in this process, and the threads that they run on.

mod files;
mod granite;
mod graph;
mod model;
mod onnx;
mod safetensors;
pub(crate) mod unigram;

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, PoisonError};
use std::time::{Duration, Instant};

use api_search_types::{
    DEFAULT_MODEL, Document, EmbedError, EmbedSettings, Embeddings, Passage, Purpose,
};
use futures_util::future::try_join_all;
use tokio::sync::{Mutex, Semaphore, oneshot};

use crate::passage::{self};

use files::ModelSource;
pub(crate) use files::hub_url;
use granite::Granite;
use model::Pooling;
use onnx::OnnxModel;

/// After a model failed to load, the same error is returned for this long.
const RELOAD_PAUSE: Duration = Duration::from_secs(2);
const THREADS_DEFAULT_MAX: usize = 8;
/// The lowest scheduling priority.
const NICE_BACKGROUND: i32 = 19;

/// The latest attempt to load a model, and when it ended.
type ModelSlot = Mutex<Option<(Instant, Result<Arc<LocalModel>, EmbedError>)>>;

pub(crate) enum LocalModel {
    Granite(Box<Granite>),
    Onnx(Box<OnnxModel>),
}

impl LocalModel {
    fn token_starts(&self, text: &str) -> Vec<usize> {
        let tokenize = || match self {
            Self::Granite(model) => model.token_starts(text),
            Self::Onnx(model) => model.token_starts(text),
        };
        // A text that crashes the tokenizer must not stop the documents behind it.
        let starts = catch_unwind(AssertUnwindSafe(tokenize)).ok().and_then(Result::ok);
        starts.unwrap_or_else(|| passage::estimate_token_starts(text))
    }

    fn embed(&self, text: &str) -> Result<Embeddings, EmbedError> {
        match self {
            Self::Granite(model) => model.embed(text),
            Self::Onnx(model) => model.embed(text),
        }
    }
}

/// The loaded models of a node, which all tenants share.
pub(crate) struct LocalModels {
    pub(crate) source: ModelSource,
    slots: std::sync::Mutex<BTreeMap<String, Arc<ModelSlot>>>,
    threads: usize,
    pub(crate) background: Lane,
    foreground: Lane,
}

impl LocalModels {
    pub(crate) fn new(settings: &EmbedSettings, hub: String) -> Self {
        let processors = || std::thread::available_parallelism().map_or(1, usize::from);
        let threads =
            settings.threads.unwrap_or_else(|| processors().min(THREADS_DEFAULT_MAX)).max(1);
        let lane = |nice| Lane { permits: Arc::new(Semaphore::new(threads)), nice };
        let (model_dir, cache_dir) = (settings.model_dir.clone(), settings.cache_dir.clone());
        Self {
            source: ModelSource { model_dir, cache_dir, hub },
            slots: std::sync::Mutex::default(),
            threads,
            background: lane(Some(NICE_BACKGROUND)),
            foreground: lane(None),
        }
    }

    pub(crate) fn batch_texts_max(&self) -> usize {
        16 * self.threads
    }

    /// Runs each text alone: in a padded batch, quantisation would make a vector depend on the
    /// other texts.
    pub(crate) async fn embed(
        self: &Arc<Self>,
        name: &str,
        purpose: Purpose,
        texts: Vec<String>,
    ) -> Result<Embeddings, EmbedError> {
        let model = self.model(name).await?;
        let lane = if purpose == Purpose::Query { &self.foreground } else { &self.background };
        let mut jobs = Vec::new();
        for text in texts {
            let model = Arc::clone(&model);
            jobs.push(lane.run(move || model.embed(&text)));
        }
        let mut all = Embeddings::default();
        try_join_all(jobs).await?.into_iter().for_each(|one| all.append(one));
        Ok(all)
    }

    pub(crate) async fn split(
        self: &Arc<Self>,
        name: &str,
        document: Document,
    ) -> Result<Vec<Passage>, EmbedError> {
        let model = self.model(name).await?;
        if document.text.is_empty() {
            return Ok(Vec::new());
        }
        let split = move || Ok(passage::split(&document, |text| model.token_starts(text)));
        self.background.run(split).await
    }

    /// Loads in a task of its own, so that a query that times out does not cancel a download.
    #[expect(clippy::disallowed_methods, reason = "models are not used in the simulator")]
    pub(crate) async fn model(self: &Arc<Self>, name: &str) -> Result<Arc<LocalModel>, EmbedError> {
        let slot = {
            let mut slots = self.slots.lock().unwrap_or_else(PoisonError::into_inner);
            Arc::clone(slots.entry(name.to_owned()).or_default())
        };
        let mut slot = slot.lock_owned().await;
        if let Some((at, result)) = &*slot
            && (result.is_ok() || at.elapsed() < RELOAD_PAUSE)
        {
            return result.clone();
        }
        let (models, name) = (Arc::clone(self), name.to_owned());
        let loading = tokio::spawn(async move {
            let result = models.load(name).await;
            *slot = Some((Instant::now(), result.clone()));
            result
        });
        loading.await.map_err(no_model)?
    }

    async fn load(&self, name: String) -> Result<Arc<LocalModel>, EmbedError> {
        let (folder, pooling) = Pooling::split_name(&name);
        let files = self.source.open(folder).await?;
        let is_granite = folder == DEFAULT_MODEL;
        let load = move || {
            Ok(if is_granite {
                LocalModel::Granite(Box::new(Granite::load(files)?))
            } else {
                LocalModel::Onnx(Box::new(OnnxModel::load(&files, pooling)?))
            })
        };
        let model = self.foreground.run(load).await?;
        tracing::info!(model = name, "loaded a local embedding model");
        Ok(Arc::new(model))
    }
}

/// Runs a limited number of jobs at a time, at one priority.
pub(crate) struct Lane {
    pub(crate) permits: Arc<Semaphore>,
    nice: Option<i32>,
}

impl Lane {
    /// Each job gets a new thread, because a thread cannot raise its priority again.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        job: impl FnOnce() -> Result<T, EmbedError> + Send + 'static,
    ) -> Result<T, EmbedError> {
        let permit = Arc::clone(&self.permits).acquire_owned().await.map_err(no_model)?;
        let (sender, result) = oneshot::channel();
        // Only on Linux is the priority a property of the thread and not of the process.
        let nice = self.nice.filter(|_| cfg!(target_os = "linux"));
        let thread = std::thread::Builder::new().name("embed".to_owned()).spawn(move || {
            if let Some(nice) = nice {
                let _ = rustix::process::setpriority_process(None, nice);
            }
            let _ = sender.send(job());
            drop(permit);
        });
        thread.map_err(no_model)?;
        result.await.map_err(|_| no_model("the model crashed"))?
    }
}

fn no_model(cause: impl ToString) -> EmbedError {
    EmbedError::NoModel(cause.to_string())
}
