//! The SHA-256 compression function (FIPS 180-4, 6.2.2) with one message in each lane of a vector.

/// Defines `compress` from the vector operations of the surrounding module.
macro_rules! define_compress {
    ($features:literal) => {
        /// Hashes the blocks of each lane into its state. All lanes have the same number of blocks.
        #[target_feature(enable = $features)]
        pub(in crate::hash) fn compress(states: &mut States<LANES>, blocks: [&[Block]; LANES]) {
            let mut state = [splat(0); 8];
            for (vector, words) in state.iter_mut().zip(&*states) {
                *vector = pack(*words);
            }
            for at in 0..blocks[0].len() {
                let mut w = load(&blocks, at);
                let [mut a, mut b, mut c, mut d, mut e, mut f, mut g, mut h] = state;
                for (group, k) in ROUND.as_chunks::<16>().0.iter().enumerate() {
                    if group == 0 {
                        sixteen!(round, w, k, a b c d e f g h);
                    } else {
                        sixteen!(extend_and_round, w, k, a b c d e f g h);
                    }
                }
                for (word, result) in state.iter_mut().zip([a, b, c, d, e, f, g, h]) {
                    *word = add(*word, result);
                }
            }
            for (words, vector) in states.iter_mut().zip(state) {
                *words = unpack(vector);
            }
        }

        #[inline]
        #[expect(unsafe_code, reason = "the standard library has no safe conversion")]
        fn pack(words: [i32; LANES]) -> Vector {
            // SAFETY: both types have the same size, and every bit pattern is valid for both.
            unsafe { std::mem::transmute::<[i32; LANES], Vector>(words) }
        }

        #[inline]
        #[expect(unsafe_code, reason = "the standard library has no safe conversion")]
        fn unpack(vector: Vector) -> [i32; LANES] {
            // SAFETY: as in `pack`.
            unsafe { std::mem::transmute::<Vector, [i32; LANES]>(vector) }
        }

        #[inline]
        #[expect(unsafe_code, reason = "the standard library has no safe conversion")]
        fn from_bytes(bytes: &[u8; LANES * 4]) -> Vector {
            // SAFETY: as in `pack`.
            unsafe { std::mem::transmute::<[u8; LANES * 4], Vector>(*bytes) }
        }
    };
}

/// Sixteen rounds. The names rotate instead of the values.
macro_rules! sixteen {
    ($step:ident, $w:ident, $k:ident, $($state:ident)*) => {
        sixteen!(@ $step, $w, $k, $($state)*, 0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15);
    };
    (@ $step:ident, $w:ident, $k:ident, $($state:ident)*,) => {};
    (
        @ $step:ident, $w:ident, $k:ident,
        $a:ident $b:ident $c:ident $d:ident $e:ident $f:ident $g:ident $h:ident,
        $t:literal $($rest:literal)*
    ) => {
        $step!($w, $k, $t, $a $b $c $d $e $f $g $h);
        sixteen!(@ $step, $w, $k, $h $a $b $c $d $e $f $g, $($rest)*);
    };
}

macro_rules! round {
    (
        $w:ident, $k:ident, $t:literal,
        $a:ident $b:ident $c:ident $d:ident $e:ident $f:ident $g:ident $h:ident
    ) => {
        let sigma1 = xor3(rotate!($e, 6), rotate!($e, 11), rotate!($e, 25));
        let t1 = add(add(add($h, add($w[$t], splat($k[$t]))), choose($e, $f, $g)), sigma1);
        let sigma0 = xor3(rotate!($a, 2), rotate!($a, 13), rotate!($a, 22));
        $d = add($d, t1);
        $h = add(t1, add(sigma0, majority($a, $b, $c)));
    };
}

/// Replaces the oldest of the sixteen words of the message schedule, and runs its round.
macro_rules! extend_and_round {
    ($w:ident, $k:ident, $t:literal, $($state:ident)*) => {
        let (early, late) = ($w[($t + 1) % 16], $w[($t + 14) % 16]);
        let sigma0 = xor3(rotate!(early, 7), rotate!(early, 18), shift::<3>(early));
        let sigma1 = xor3(rotate!(late, 17), rotate!(late, 19), shift::<10>(late));
        $w[$t] = add(add($w[$t], sigma0), add($w[($t + 9) % 16], sigma1));
        round!($w, $k, $t, $($state)*);
    };
}

/// The byte order that turns four big-endian words into native ones, as two halves.
const BIG_ENDIAN: [i64; 2] = [0x0c0d_0e0f_0809_0a0b, 0x0405_0607_0001_0203];

pub(super) mod avx2 {
    use std::arch::x86_64::{
        __m256i as Vector, _mm_set_epi64x, _mm256_add_epi32 as add, _mm256_and_si256 as and,
        _mm256_broadcastsi128_si256, _mm256_or_si256 as or, _mm256_permute2x128_si256,
        _mm256_set1_epi32 as splat, _mm256_shuffle_epi8, _mm256_slli_epi32,
        _mm256_srli_epi32 as shift, _mm256_unpackhi_epi32, _mm256_unpackhi_epi64,
        _mm256_unpacklo_epi32, _mm256_unpacklo_epi64, _mm256_xor_si256 as xor,
    };

    use super::BIG_ENDIAN;
    use crate::hash::blocks::{Block, ROUND};
    use crate::hash::lanes::States;

    pub(in crate::hash) const LANES: usize = 8;

    macro_rules! rotate {
        ($x:expr, $bits:literal) => {
            or(shift::<$bits>($x), _mm256_slli_epi32::<{ 32 - $bits }>($x))
        };
    }

    define_compress!("avx2");

    #[inline]
    #[target_feature(enable = "avx2")]
    fn xor3(x: Vector, y: Vector, z: Vector) -> Vector {
        xor(xor(x, y), z)
    }

    #[inline]
    #[target_feature(enable = "avx2")]
    fn choose(x: Vector, y: Vector, z: Vector) -> Vector {
        xor(and(x, xor(y, z)), z)
    }

    #[inline]
    #[target_feature(enable = "avx2")]
    fn majority(x: Vector, y: Vector, z: Vector) -> Vector {
        xor(and(xor(x, y), xor(y, z)), y)
    }

    /// Transposes one block of each lane: vector `t` gets word `t` of all lanes.
    #[inline]
    #[target_feature(enable = "avx2")]
    fn load(blocks: &[&[Block]; LANES], at: usize) -> [Vector; 16] {
        let order = _mm256_broadcastsi128_si256(_mm_set_epi64x(BIG_ENDIAN[0], BIG_ENDIAN[1]));
        let mut words = [splat(0); 16];
        for half in 0..2 {
            let row = |lane: usize| {
                _mm256_shuffle_epi8(from_bytes(&blocks[lane][at].as_chunks().0[half]), order)
            };
            let low = transpose_four(row(0), row(1), row(2), row(3));
            let high = transpose_four(row(4), row(5), row(6), row(7));
            for t in 0..4 {
                words[half * 8 + t] = _mm256_permute2x128_si256::<0x20>(low[t], high[t]);
                words[half * 8 + t + 4] = _mm256_permute2x128_si256::<0x31>(low[t], high[t]);
            }
        }
        words
    }

    /// Transposes the four words in each 128 bits of four vectors.
    #[inline]
    #[target_feature(enable = "avx2")]
    fn transpose_four(a: Vector, b: Vector, c: Vector, d: Vector) -> [Vector; 4] {
        let low = [_mm256_unpacklo_epi32(a, b), _mm256_unpacklo_epi32(c, d)];
        let high = [_mm256_unpackhi_epi32(a, b), _mm256_unpackhi_epi32(c, d)];
        [
            _mm256_unpacklo_epi64(low[0], low[1]),
            _mm256_unpackhi_epi64(low[0], low[1]),
            _mm256_unpacklo_epi64(high[0], high[1]),
            _mm256_unpackhi_epi64(high[0], high[1]),
        ]
    }
}

pub(super) mod avx512 {
    use std::arch::x86_64::{
        __m512i as Vector, _mm_set_epi64x, _mm512_add_epi32 as add, _mm512_broadcast_i32x4,
        _mm512_ror_epi32, _mm512_set1_epi32 as splat, _mm512_shuffle_epi8,
        _mm512_shuffle_i32x4 as quarters, _mm512_srli_epi32 as shift,
        _mm512_ternarylogic_epi32 as logic, _mm512_unpackhi_epi32, _mm512_unpackhi_epi64,
        _mm512_unpacklo_epi32, _mm512_unpacklo_epi64,
    };

    use super::BIG_ENDIAN;
    use crate::hash::blocks::{Block, ROUND};
    use crate::hash::lanes::States;

    pub(in crate::hash) const LANES: usize = 16;

    macro_rules! rotate {
        ($x:expr, $bits:literal) => {
            _mm512_ror_epi32::<$bits>($x)
        };
    }

    define_compress!("avx512f,avx512bw");

    // The constant of `logic` is the truth table of the function.

    #[inline]
    #[target_feature(enable = "avx512f")]
    fn xor3(x: Vector, y: Vector, z: Vector) -> Vector {
        logic::<0b1001_0110>(x, y, z)
    }

    #[inline]
    #[target_feature(enable = "avx512f")]
    fn choose(x: Vector, y: Vector, z: Vector) -> Vector {
        logic::<0b1100_1010>(x, y, z)
    }

    #[inline]
    #[target_feature(enable = "avx512f")]
    fn majority(x: Vector, y: Vector, z: Vector) -> Vector {
        logic::<0b1110_1000>(x, y, z)
    }

    /// Transposes one block of each lane: vector `t` gets word `t` of all lanes.
    #[inline]
    #[target_feature(enable = "avx512f,avx512bw")]
    fn load(blocks: &[&[Block]; LANES], at: usize) -> [Vector; 16] {
        let order = _mm512_broadcast_i32x4(_mm_set_epi64x(BIG_ENDIAN[0], BIG_ENDIAN[1]));
        let row = |lane: usize| _mm512_shuffle_epi8(from_bytes(&blocks[lane][at]), order);
        let a = transpose_four(row(0), row(1), row(2), row(3));
        let b = transpose_four(row(4), row(5), row(6), row(7));
        let c = transpose_four(row(8), row(9), row(10), row(11));
        let d = transpose_four(row(12), row(13), row(14), row(15));
        let mut words = [splat(0); 16];
        for t in 0..4 {
            let even = [quarters::<0x88>(a[t], b[t]), quarters::<0x88>(c[t], d[t])];
            let odd = [quarters::<0xDD>(a[t], b[t]), quarters::<0xDD>(c[t], d[t])];
            words[t] = quarters::<0x88>(even[0], even[1]);
            words[t + 4] = quarters::<0x88>(odd[0], odd[1]);
            words[t + 8] = quarters::<0xDD>(even[0], even[1]);
            words[t + 12] = quarters::<0xDD>(odd[0], odd[1]);
        }
        words
    }

    /// Transposes the four words in each 128 bits of four vectors.
    #[inline]
    #[target_feature(enable = "avx512f")]
    fn transpose_four(a: Vector, b: Vector, c: Vector, d: Vector) -> [Vector; 4] {
        let low = [_mm512_unpacklo_epi32(a, b), _mm512_unpacklo_epi32(c, d)];
        let high = [_mm512_unpackhi_epi32(a, b), _mm512_unpackhi_epi32(c, d)];
        [
            _mm512_unpacklo_epi64(low[0], low[1]),
            _mm512_unpackhi_epi64(low[0], low[1]),
            _mm512_unpacklo_epi64(high[0], high[1]),
            _mm512_unpackhi_epi64(high[0], high[1]),
        ]
    }
}
