//! A sentence embedding model in ONNX format: MiniLM, or one that the operator supplies.

use api_search_types::{EmbedError, Embeddings};
use rten_tensor::NdTensor;
use tokenizers::Tokenizer;

use super::files::{ModelFiles, read_all};
use super::model::{Encoder, INPUT_TOKENS_MAX, Pooling};
use super::no_model;

pub(crate) struct OnnxModel {
    encoder: Encoder,
    tokenizer: Tokenizer,
}

impl OnnxModel {
    pub(super) fn load(files: &ModelFiles, pooling: Pooling) -> Result<Self, EmbedError> {
        let mut tokenizer = Tokenizer::from_bytes(read_all(&files.tokenizer)?).map_err(no_model)?;
        // MiniLM's file pads and truncates to 128 tokens.
        tokenizer.with_padding(None).with_truncation(None).map_err(no_model)?;
        Ok(Self { encoder: Encoder::load(read_all(&files.weights)?, pooling)?, tokenizer })
    }

    pub(super) fn token_starts(&self, text: &str) -> tokenizers::Result<Vec<usize>> {
        let encoding = self.tokenizer.encode(text, false)?;
        Ok(encoding.get_offsets().iter().map(|(start, _)| *start).collect())
    }

    pub(super) fn embed(&self, text: &str) -> Result<Embeddings, EmbedError> {
        let encoding = self.tokenizer.encode_fast(text, true).map_err(no_model)?;
        let mut ids: Vec<i32> = encoding.get_ids().iter().map(|id| id.cast_signed()).collect();
        if ids.len() > INPUT_TOKENS_MAX {
            // Keeps the end marker.
            ids.drain(INPUT_TOKENS_MAX - 1..ids.len() - 1);
        }
        let count = ids.len();
        let row = |values: Vec<i32>| NdTensor::from_data([1, count], values).into();
        let vector = self.encoder.run(vec![
            ("input_ids", row(ids)),
            ("attention_mask", row(vec![1; count])),
            ("token_type_ids", row(vec![0; count])),
        ])?;
        Ok(Embeddings { vectors: vec![vector], tokens: count as u64 })
    }
}
