//! Writes an ONNX graph in memory, because the runtime has no other way to build one.
//!
//! The field numbers are those of `onnx.proto`.

/// The first operator set with `Attention`.
const OPERATOR_SET: usize = 23;
const IR_VERSION: usize = 11;

/// `TensorProto.DataType`.
#[derive(Clone, Copy)]
pub(super) enum DataType {
    Float = 1,
    Int8 = 3,
    Int32 = 6,
}

#[derive(Clone, Copy)]
pub(super) enum Attribute {
    Float(&'static str, f32),
    Int(&'static str, usize),
}

/// An encoded Protocol Buffers message.
#[derive(Default)]
struct Message(Vec<u8>);

impl Message {
    fn varint(mut self, mut value: usize) -> Self {
        while value >= 0x80 {
            self.0.push(value as u8 | 0x80);
            value >>= 7;
        }
        self.raw(&[value as u8])
    }

    fn raw(mut self, bytes: &[u8]) -> Self {
        self.0.extend_from_slice(bytes);
        self
    }

    fn int(self, field: usize, value: usize) -> Self {
        self.varint(field << 3).varint(value)
    }

    fn float(self, field: usize, value: f32) -> Self {
        self.varint(field << 3 | 5).raw(&value.to_le_bytes())
    }

    fn bytes(self, field: usize, value: impl AsRef<[u8]>) -> Self {
        self.varint(field << 3 | 2).varint(value.as_ref().len()).raw(value.as_ref())
    }
}

/// A `GraphProto`. Its methods take and return the names of values.
#[derive(Default)]
pub(super) struct Graph {
    message: Message,
    values: usize,
}

impl Graph {
    fn add(&mut self, field: usize, part: &Message) {
        self.message = std::mem::take(&mut self.message).bytes(field, &part.0);
    }

    fn new_name(&mut self) -> String {
        self.values += 1;
        self.values.to_string()
    }

    pub(super) fn constant(&mut self, kind: DataType, shape: &[usize], data: &[u8]) -> String {
        let name = self.new_name();
        let tensor = shape.iter().fold(Message::default(), |tensor, size| tensor.int(1, *size));
        self.add(5, &tensor.int(2, kind as usize).bytes(8, &name).bytes(9, data));
        name
    }

    pub(super) fn floats(&mut self, values: &[f32]) -> String {
        let bytes: Vec<u8> = values.iter().flat_map(|value| value.to_le_bytes()).collect();
        self.constant(DataType::Float, &[values.len()], &bytes)
    }

    /// Adds an operator with `N` outputs.
    pub(super) fn apply<const N: usize>(
        &mut self,
        operator: &str,
        inputs: &[&str],
        attributes: &[Attribute],
    ) -> [String; N] {
        let outputs = std::array::from_fn(|_| self.new_name());
        let node = inputs.iter().fold(Message::default(), |node, name| node.bytes(1, name));
        let mut node = outputs.iter().fold(node, |node, name| node.bytes(2, name));
        for attribute in attributes {
            let named = |name| Message::default().bytes(1, name);
            let attribute = match *attribute {
                Attribute::Float(name, value) => named(name).float(2, value).int(20, 1),
                Attribute::Int(name, value) => named(name).int(3, value).int(20, 2),
            };
            node = node.bytes(5, attribute.0);
        }
        self.add(1, &node.bytes(4, operator));
        outputs
    }

    /// Returns a `ModelProto` with one input, and with `result` under the name `output`.
    pub(super) fn finish(mut self, input: &str, result: &str, output: &str) -> Vec<u8> {
        let new = Message::default;
        self.add(1, &new().bytes(1, result).bytes(2, output).bytes(4, "Identity"));
        self.add(11, &new().bytes(1, input));
        self.add(12, &new().bytes(1, output));
        let operator_set = new().bytes(1, "").int(2, OPERATOR_SET);
        new().int(1, IR_VERSION).bytes(8, operator_set.0).bytes(7, self.message.0).0
    }
}
