//! Decodes the start of a raw LZMA stream, as far as the header of a 7z archive needs it.
//!
//! The format is that of the LZMA SDK's `lzma-specification.txt`.

/// An adaptive probability has 11 bits, and starts at one half.
const HALF: u16 = 1 << 10;
const STATES: usize = 12;
/// The states below this one follow a literal.
const LITERAL_STATES: usize = 7;

/// Reads bits with a range coder. It fails at the end of its input.
struct Bits<'a> {
    input: std::slice::Iter<'a, u8>,
    range: u32,
    code: u32,
}

impl Bits<'_> {
    fn refill(&mut self) -> Option<()> {
        if self.range < 1 << 24 {
            self.range <<= 8;
            self.code = self.code << 8 | u32::from(*self.input.next()?);
        }
        Some(())
    }

    fn bit(&mut self, zero: &mut u16) -> Option<bool> {
        self.refill()?;
        let bound = (self.range >> 11) * u32::from(*zero);
        let is_set = self.code >= bound;
        if is_set {
            self.range -= bound;
            self.code -= bound;
            *zero -= *zero >> 5;
        } else {
            self.range = bound;
            *zero += (2 * HALF - *zero) >> 5;
        }
        Some(is_set)
    }

    /// Reads bits that are as likely to be 0 as 1.
    fn plain(&mut self, count: usize) -> Option<usize> {
        (0..count).try_fold(0, |value, _| {
            self.refill()?;
            self.range >>= 1;
            let is_set = self.code >= self.range;
            self.code -= if is_set { self.range } else { 0 };
            Some(value << 1 | usize::from(is_set))
        })
    }

    /// Reads a number of `count` bits, the highest first.
    fn tree(&mut self, nodes: &mut [u16], count: usize) -> Option<usize> {
        let mut node = 1;
        for _ in 0..count {
            node = node << 1 | usize::from(self.bit(&mut nodes[node])?);
        }
        Some(node - (1 << count))
    }

    fn reversed_tree(&mut self, nodes: &mut [u16], count: usize) -> Option<usize> {
        Some(self.tree(nodes, count)?.reverse_bits() >> (usize::BITS as usize - count))
    }

    /// After a match, the byte at the last distance predicts the literal until one bit differs.
    fn literal(&mut self, nodes: &mut [u16; 0x300], mut predicted: Option<u8>) -> Option<u8> {
        let mut node = 1_usize;
        for shift in (0..8).rev() {
            let expected = predicted.map(|byte| byte >> shift & 1 == 1);
            let table = expected.map_or(0, |bit| 1 + usize::from(bit));
            let bit = self.bit(&mut nodes[table << 8 | node])?;
            predicted = predicted.filter(|_| expected == Some(bit));
            node = node << 1 | usize::from(bit);
        }
        Some(node.to_le_bytes()[0])
    }
}

#[derive(Clone)]
struct Lengths {
    choices: [u16; 2],
    short: [[[u16; 8]; 16]; 2],
    long: [u16; 256],
}

impl Lengths {
    /// Returns the length of a match, less the minimum of 2.
    fn read(&mut self, bits: &mut Bits<'_>, position: usize) -> Option<usize> {
        for class in 0..2 {
            if !bits.bit(&mut self.choices[class])? {
                return Some(8 * class + bits.tree(&mut self.short[class][position], 3)?);
            }
        }
        Some(16 + bits.tree(&mut self.long, 8)?)
    }
}

struct Distances {
    slots: [[u16; 64]; 4],
    near: [[u16; 32]; 14],
    low_bits: [u16; 16],
}

impl Distances {
    /// Returns the distance of a match, less 1.
    fn read(&mut self, bits: &mut Bits<'_>, length: usize) -> Option<usize> {
        let slot = bits.tree(&mut self.slots[length.min(3)], 6)?;
        if slot < 4 {
            return Some(slot);
        }
        let count = slot / 2 - 1;
        let rest = match self.near.get_mut(slot) {
            Some(nodes) => bits.reversed_tree(nodes, count)?,
            None => bits.plain(count - 4)? << 4 | bits.reversed_tree(&mut self.low_bits, 4)?,
        };
        Some((2 | slot & 1) << count | rest)
    }
}

/// Returns at least the first `length` bytes, or `None` if the stream is invalid or shorter.
/// `properties` is the first byte of the coder's properties.
pub(crate) fn decode(input: &[u8], properties: u8, length: usize) -> Option<Vec<u8>> {
    let properties = Some(usize::from(properties)).filter(|it| *it < 9 * 5 * 5)?;
    let (context_bits, literal_bits) = (properties % 9, properties / 9 % 5);
    let ([_, code @ ..], rest) = input.split_first_chunk::<5>()?;
    let mut bits = Bits { input: rest.iter(), range: u32::MAX, code: u32::from_be_bytes(*code) };
    let mut literals = vec![[HALF; 0x300]; 1 << (context_bits + literal_bits)];
    let [mut is_match, mut is_long] = [[[HALF; 16]; STATES]; 2];
    let mut is_older = [[HALF; 4]; STATES];
    let mut new = Lengths { choices: [HALF; 2], short: [[[HALF; 8]; 16]; 2], long: [HALF; 256] };
    let mut repeated = new.clone();
    let mut distances =
        Distances { slots: [[HALF; 64]; 4], near: [[HALF; 32]; 14], low_bits: [HALF; 16] };
    let (mut out, mut state, mut recent) = (Vec::<u8>::new(), 0, [0_usize; 4]);
    let back = |out: &[u8], distance: usize| out.iter().rev().nth(distance).copied();
    while out.len() < length {
        let position = out.len() % (1 << (properties / 45));
        let follows_literal = state < LITERAL_STATES;
        if !bits.bit(&mut is_match[state][position])? {
            let previous = usize::from(out.last().copied().unwrap_or(0)) >> (8 - context_bits);
            let context = (out.len() % (1 << literal_bits)) << context_bits | previous;
            let predicted = back(&out, recent[0]).filter(|_| !follows_literal);
            out.push(bits.literal(&mut literals[context], predicted)?);
            state = if state < 10 { state.saturating_sub(3) } else { state - 6 };
            continue;
        }
        // 0 is a new distance, and 1 to 4 are the recent ones.
        let mut age = 0;
        while age < 4 && bits.bit(&mut is_older[state][age])? {
            age += 1;
        }
        let (count, states) = if age == 0 {
            let count = new.read(&mut bits, position)?;
            recent.rotate_right(1);
            recent[0] = distances.read(&mut bits, count)?;
            (count + 2, [10, 7])
        } else if age == 1 && !bits.bit(&mut is_long[state][position])? {
            (1, [11, 9])
        } else {
            recent[..age].rotate_right(1);
            (repeated.read(&mut bits, position)? + 2, [11, 8])
        };
        state = states[usize::from(follows_literal)];
        for _ in 0..count {
            out.push(back(&out, recent[0])?);
        }
    }
    Some(out)
}
