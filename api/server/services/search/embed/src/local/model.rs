//! Runs an encoder's graph, and pools its token vectors into one.

use std::sync::Arc;

use api_search_types::EmbedError;
use rten::{Model, ModelOptions, RunOptions, ThreadPool, Value};
use rten_tensor::NdTensor;
use rten_tensor::prelude::{AsView, Layout};

use super::no_model;

/// The tokens that a model reads, with its two markers. MiniLM was trained on no more.
pub(super) const INPUT_TOKENS_MAX: usize = 256;
/// The graph's output with the token vectors.
pub(super) const OUTPUT: &str = "last_hidden_state";

/// Which token vectors a model was trained to represent a text with.
#[derive(Clone, Copy)]
pub(super) enum Pooling {
    Mean,
    First,
    Last,
}

impl Pooling {
    /// Splits a name such as `bge-small@cls`. Pooling is part of the name, and so of the vector
    /// space: a file in the model's folder could differ between nodes, or from stored vectors.
    pub(super) fn split_name(name: &str) -> (&str, Self) {
        match name.rsplit_once('@') {
            // Only the full name was checked for `..`.
            Some((folder, _)) if folder.ends_with('.') => (name, Self::Mean),
            Some((folder, "cls")) => (folder, Self::First),
            Some((folder, "last")) => (folder, Self::Last),
            _ => (name, Self::Mean),
        }
    }
}

pub(super) struct Encoder {
    model: Model,
    pooling: Pooling,
}

impl Encoder {
    pub(super) fn load(onnx: Vec<u8>, pooling: Pooling) -> Result<Self, EmbedError> {
        let model = ModelOptions::with_all_ops().prepack_weights(true).load(onnx);
        Ok(Self { model: model.map_err(no_model)?, pooling })
    }

    /// Returns a vector that is not normalised. Inputs that the graph lacks are ignored.
    pub(super) fn run(&self, inputs: Vec<(&str, Value)>) -> Result<Vec<f32>, EmbedError> {
        let inputs = inputs
            .into_iter()
            .filter_map(|(name, value)| Some((self.model.find_node(name)?, value.into())));
        let output = self.model.node_id(OUTPUT).map_err(no_model)?;
        // Unlike the runtime's global pool, this one inherits the priority of the calling thread.
        let pool = Arc::new(ThreadPool::with_num_threads(1));
        let options = RunOptions::default().with_thread_pool(Some(pool));
        let [states] =
            self.model.run_n(inputs.collect(), [output], Some(options)).map_err(no_model)?;
        let states: NdTensor<f32, 3> = states.try_into().map_err(no_model)?;
        let (skipped, taken) = match self.pooling {
            Pooling::Mean => (0, states.size(1)),
            Pooling::First => (0, 1),
            Pooling::Last => (states.size(1).saturating_sub(1), 1),
        };
        let mut sum = vec![0.0; states.size(2)];
        for row in states.to_vec().chunks_exact(sum.len().max(1)).skip(skipped).take(taken) {
            sum.iter_mut().zip(row).for_each(|(total, value)| *total += value);
        }
        Ok(sum)
    }
}
