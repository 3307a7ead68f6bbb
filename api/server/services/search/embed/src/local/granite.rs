//! IBM's `granite-embedding-107m-multilingual`, an XLM-RoBERTa encoder, from its safetensors file.
//!
//! Nine tenths of the file are the vectors of the vocabulary. They stay on disk, and a text reads
//! only its own. The layers are quantised at load.

use std::io;

use api_search_types::{EmbedError, Embeddings};
use rten_tensor::NdTensor;

use super::files::{ModelFiles, read_all};
use super::graph::{Attribute, DataType, Graph};
use super::model::{Encoder, INPUT_TOKENS_MAX, OUTPUT, Pooling};
use super::no_model;
use super::safetensors::Tensors;
use super::unigram::UnigramTokenizer;

// From the model's `config.json`.
const LAYERS: usize = 6;
const HEADS: usize = 12;
const WIDTH: usize = 384;
const INNER_WIDTH: usize = 1536;
const EPSILON: f32 = 1e-12;
const START_TOKEN: u32 = 0;
const END_TOKEN: u32 = 2;
/// RoBERTa numbers positions from after the id of its padding token.
const FIRST_POSITION: usize = 2;

const INPUT: &str = "embeddings";
/// With all eight bits, sums would saturate on x86 processors without VNNI, and nodes would differ.
const WEIGHT_MAX: f32 = 63.0;

pub(crate) struct Granite {
    tokenizer: UnigramTokenizer,
    tensors: Tensors,
    encoder: Encoder,
}

impl Granite {
    pub(super) fn load(files: ModelFiles) -> Result<Self, EmbedError> {
        let tokenizer = UnigramTokenizer::parse(&read_all(&files.tokenizer)?).map_err(no_model)?;
        let tensors = Tensors::open(files.weights).map_err(no_model)?;
        let onnx = Builder { tensors: &tensors, graph: Graph::default() }.build();
        let encoder = Encoder::load(onnx.map_err(no_model)?, Pooling::First)?;
        Ok(Self { tokenizer, tensors, encoder })
    }

    pub(super) fn token_starts(&self, text: &str) -> tokenizers::Result<Vec<usize>> {
        let encoding = self.tokenizer.encode(text)?;
        // A word's first token includes the space before it, but a passage starts at the word.
        let skip_space = |&(start, _): &(usize, usize)| {
            text.get(start..).map_or(start, |rest| text.len() - rest.trim_start().len())
        };
        Ok(encoding.get_offsets().iter().map(skip_space).collect())
    }

    pub(super) fn embed(&self, text: &str) -> Result<Embeddings, EmbedError> {
        let encoding = self.tokenizer.encode(text).map_err(no_model)?;
        let words = &encoding.get_ids()[..encoding.len().min(INPUT_TOKENS_MAX - 2)];
        let ids = [&[START_TOKEN], words, &[END_TOKEN]].concat();
        let rows = |name, first, count| {
            self.tensors.read(name, first * WIDTH, count * WIDTH).map_err(no_model)
        };
        let mut sums = rows("embeddings.position_embeddings.weight", FIRST_POSITION, ids.len())?;
        for (sum, id) in sums.as_chunks_mut::<WIDTH>().0.iter_mut().zip(&ids) {
            let word = rows("embeddings.word_embeddings.weight", *id as usize, 1)?;
            sum.iter_mut().zip(&word).for_each(|(total, value)| *total += value);
        }
        let input = NdTensor::from_data([1, ids.len(), WIDTH], sums);
        let vector = self.encoder.run(vec![(INPUT, input.into())])?;
        Ok(Embeddings { vectors: vec![vector], tokens: ids.len() as u64 })
    }
}

struct Builder<'a> {
    tensors: &'a Tensors,
    graph: Graph,
}

impl Builder<'_> {
    fn build(mut self) -> io::Result<Vec<u8>> {
        let token_type = self.vector("embeddings.token_type_embeddings.weight", WIDTH)?;
        let mut states = self.add_and_normalize("embeddings", INPUT, &token_type)?;
        for layer in 0..LAYERS - 1 {
            states = self.layer(layer, &states, &states)?;
        }
        // Pooling takes the first token, so the last layer computes no other.
        let zero = self.graph.constant(DataType::Int32, &[1], &[0; 4]);
        let [first] = self.graph.apply("Gather", &[&states, &zero], &[Attribute::Int("axis", 1)]);
        let result = self.layer(LAYERS - 1, &first, &states)?;
        Ok(self.graph.finish(INPUT, &result, OUTPUT))
    }

    /// Returns the next states of `tokens`, which attend to `context`.
    fn layer(&mut self, number: usize, tokens: &str, context: &str) -> io::Result<String> {
        let name = |part| format!("encoder.layer.{number}.{part}");
        let query = self.linear(&name("attention.self.query"), tokens, [WIDTH; 2])?;
        let key = self.linear(&name("attention.self.key"), context, [WIDTH; 2])?;
        let value = self.linear(&name("attention.self.value"), context, [WIDTH; 2])?;
        let heads = ["q_num_heads", "kv_num_heads"].map(|name| Attribute::Int(name, HEADS));
        let [attended] = self.graph.apply("Attention", &[&query, &key, &value], &heads);
        let attended = self.linear(&name("attention.output.dense"), &attended, [WIDTH; 2])?;
        let states = self.add_and_normalize(&name("attention.output"), &attended, tokens)?;
        let inner = self.linear(&name("intermediate.dense"), &states, [WIDTH, INNER_WIDTH])?;
        let [inner] = self.graph.apply("Gelu", &[&inner], &[]);
        let output = self.linear(&name("output.dense"), &inner, [INNER_WIDTH, WIDTH])?;
        self.add_and_normalize(&name("output"), &output, &states)
    }

    fn add_and_normalize(&mut self, name: &str, left: &str, right: &str) -> io::Result<String> {
        let scale = self.vector(&format!("{name}.LayerNorm.weight"), WIDTH)?;
        let bias = self.vector(&format!("{name}.LayerNorm.bias"), WIDTH)?;
        let [sum] = self.graph.apply("Add", &[left, right], &[]);
        let epsilon = [Attribute::Float("epsilon", EPSILON)];
        let [output] = self.graph.apply("LayerNormalization", &[&sum, &scale, &bias], &epsilon);
        Ok(output)
    }

    /// `shape` has the widths of the input and the output.
    fn linear(&mut self, name: &str, input: &str, shape: [usize; 2]) -> io::Result<String> {
        let weights = self.tensors.read(&format!("{name}.weight"), 0, shape[0] * shape[1])?;
        let (weights, steps) = quantize(&weights, shape);
        let bias = self.vector(&format!("{name}.bias"), shape[1])?;
        let graph = &mut self.graph;
        let weights = graph.constant(DataType::Int8, &shape, &weights);
        let (steps, zero) = (graph.floats(&steps), graph.constant(DataType::Int8, &[], &[0]));
        let [input, input_step, input_zero] = graph.apply("DynamicQuantizeLinear", &[input], &[]);
        let [product] = graph.apply("MatMulInteger", &[&input, &weights, &input_zero, &zero], &[]);
        let to_float = [Attribute::Int("to", DataType::Float as usize)];
        let [product] = graph.apply("Cast", &[&product], &to_float);
        let [scale] = graph.apply("Mul", &[&input_step, &steps], &[]);
        let [product] = graph.apply("Mul", &[&product, &scale], &[]);
        let [output] = graph.apply("Add", &[&product, &bias], &[]);
        Ok(output)
    }

    fn vector(&mut self, name: &str, length: usize) -> io::Result<String> {
        Ok(self.graph.floats(&self.tensors.read(name, 0, length)?))
    }
}

/// Takes one row of weights per output. Returns the transposed integers, and each output's step.
fn quantize(weights: &[f32], [inputs, outputs]: [usize; 2]) -> (Vec<u8>, Vec<f32>) {
    let (mut integers, mut steps) = (vec![0; weights.len()], Vec::new());
    for (output, row) in weights.chunks_exact(inputs).enumerate() {
        let step = row.iter().fold(f32::EPSILON, |max, weight| max.max(weight.abs())) / WEIGHT_MAX;
        let (column, mut at) = (&mut integers[output..], 0);
        for weight in row {
            column[at] = ((*weight / step).round() as i8).cast_unsigned();
            at += outputs;
        }
        steps.push(step);
    }
    (integers, steps)
}
