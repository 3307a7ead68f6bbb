//! A sentence embedding model in ONNX format, with mean pooling.

use std::sync::Arc;

use api_search_types::{EmbedError, Embeddings};
use rten::{Model, ModelOptions, RunOptions, ThreadPool};
use rten_tensor::NdTensor;
use rten_tensor::prelude::{AsView, Layout};
use tokenizers::Tokenizer;

use super::no_model;
use crate::passage::estimate_token_starts;

/// The tokens that the model reads. MiniLM was trained on no more.
const INPUT_TOKENS_MAX: usize = 256;

pub(crate) struct LocalModel {
    model: Model,
    tokenizer: Tokenizer,
}

impl LocalModel {
    pub(super) fn load(weights: Vec<u8>, tokenizer: &[u8]) -> Result<Self, EmbedError> {
        let mut tokenizer = Tokenizer::from_bytes(tokenizer).map_err(no_model)?;
        // MiniLM's file pads and truncates to 128 tokens.
        tokenizer.with_padding(None).with_truncation(None).map_err(no_model)?;
        let model = ModelOptions::with_all_ops().prepack_weights(true).load(weights);
        Ok(Self { model: model.map_err(no_model)?, tokenizer })
    }

    pub(super) fn token_starts(&self, text: &str) -> Vec<usize> {
        match self.tokenizer.encode(text, false) {
            Ok(encoding) => encoding.get_offsets().iter().map(|(start, _)| *start).collect(),
            Err(_) => estimate_token_starts(text),
        }
    }

    /// Returns the sum of the token vectors, which has the direction of their mean.
    pub(super) fn embed(&self, text: &str) -> Result<Embeddings, EmbedError> {
        let encoding = self.tokenizer.encode_fast(text, true).map_err(no_model)?;
        let mut ids: Vec<i32> = encoding.get_ids().iter().map(|id| id.cast_signed()).collect();
        if ids.len() > INPUT_TOKENS_MAX {
            // Keeps the end marker.
            ids.drain(INPUT_TOKENS_MAX - 1..ids.len() - 1);
        }
        let count = ids.len();
        let columns = [
            ("input_ids", ids),
            ("attention_mask", vec![1; count]),
            ("token_type_ids", vec![0; count]),
        ];
        let inputs = columns.into_iter().filter_map(|(name, values)| {
            Some((self.model.find_node(name)?, NdTensor::from_data([1, count], values).into()))
        });
        let output = self.model.node_id("last_hidden_state").map_err(no_model)?;
        // Unlike the runtime's global pool, this one inherits the priority of the calling thread.
        let pool = Arc::new(ThreadPool::with_num_threads(1));
        let options = RunOptions::default().with_thread_pool(Some(pool));
        let [states] =
            self.model.run_n(inputs.collect(), [output], Some(options)).map_err(no_model)?;
        let states: NdTensor<f32, 3> = states.try_into().map_err(no_model)?;
        let mut sum = vec![0.0; states.size(2)];
        for row in states.to_vec().chunks_exact(sum.len().max(1)) {
            sum.iter_mut().zip(row).for_each(|(total, value)| *total += value);
        }
        Ok(Embeddings { vectors: vec![sum], tokens: count as u64 })
    }
}
