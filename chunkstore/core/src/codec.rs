//! Reed–Solomon coding of equally long shards. A [`Profile`] is the number of data and parity
//! shards.
//!
//! The code is systematic, over GF(2⁸)/0x11d, with the matrix `V · V_top⁻¹` of a Vandermonde
//! matrix. The SIMD and the reference implementation produce identical bytes, so nodes may use
//! either.

use node_base::Profile;
use node_base::plant::{self, Bug};
use reed_solomon_erasure::galois_8::ReedSolomon;
use rusty_erasure::{Coder, coder, compat};

/// Shards are coded in pieces of this size, which stay in the L2 cache.
const PIECE: usize = 64 << 10;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CodecError {
    #[error("no erasure code has {0} shards")]
    Profile(Profile),
    #[error("the number or length of a stripe's shards does not match its profile")]
    Shape,
    #[error("too few shards remain to decode the chunk")]
    TooFew,
}

/// An erasure code for one profile.
pub trait ErasureCodec: Send + Sync {
    /// Computes `parity` from `data`.
    ///
    /// # Errors
    /// [`CodecError::Shape`] if the shard counts or lengths do not match.
    fn encode(&self, data: &[&[u8]], parity: &mut [&mut [u8]]) -> Result<(), CodecError>;

    /// Rebuilds the shards with the indexes `wanted` into `out`.
    ///
    /// # Errors
    /// [`CodecError::TooFew`] if fewer than `data` shards are present.
    fn reconstruct(
        &self,
        shards: &[Option<&[u8]>],
        wanted: &[usize],
        out: &mut [&mut [u8]],
    ) -> Result<(), CodecError>;
}

/// Returns the SIMD codec if it supports the profile, and otherwise the reference codec.
///
/// # Errors
/// If the profile has no data shards, no parity shards, or more than 255 shards.
pub fn codec(profile: Profile) -> Result<Box<dyn ErasureCodec>, CodecError> {
    match SimdCodec::new(profile) {
        Ok(fast) => Ok(Box::new(fast)),
        Err(_) => Ok(Box::new(ReferenceCodec::new(profile)?)),
    }
}

/// `rusty_erasure`, which selects vector instructions at run time, with the reference matrix.
pub struct SimdCodec(Coder);

impl SimdCodec {
    /// # Errors
    /// If the profile is not supported.
    pub fn new(profile: Profile) -> Result<Self, CodecError> {
        let (data, parity) = (usize::from(profile.data), usize::from(profile.parity));
        compat::reed_solomon_erasure_matrix(data, parity)
            .and_then(coder)
            .map(Self)
            .map_err(|_| CodecError::Profile(profile))
    }
}

impl ErasureCodec for SimdCodec {
    fn encode(&self, data: &[&[u8]], parity: &mut [&mut [u8]]) -> Result<(), CodecError> {
        let len = data.first().map_or(0, |shard| shard.len());
        let same_len = data.iter().all(|s| s.len() == len) && parity.iter().all(|s| s.len() == len);
        if !same_len || (data.len(), parity.len()) != (self.0.k(), self.0.p()) {
            return Err(CodecError::Shape);
        }
        for from in (0..len).step_by(PIECE) {
            let to = (from + PIECE).min(len);
            let data: Vec<&[u8]> = data.iter().map(|shard| &shard[from..to]).collect();
            let mut parity: Vec<&mut [u8]> =
                parity.iter_mut().map(|shard| &mut shard[from..to]).collect();
            self.0.encode(&data, &mut parity).map_err(|_| CodecError::Shape)?;
        }
        Ok(())
    }

    fn reconstruct(
        &self,
        shards: &[Option<&[u8]>],
        wanted: &[usize],
        out: &mut [&mut [u8]],
    ) -> Result<(), CodecError> {
        let len = check_shape(self.0.k() + self.0.p(), self.0.k(), shards, wanted, out)?;
        let present: Vec<bool> = shards.iter().map(Option::is_some).collect();
        let plan = self.0.decode_plan(&present, wanted).map_err(|_| CodecError::TooFew)?;
        for from in (0..len).step_by(PIECE) {
            let to = (from + PIECE).min(len);
            let shards: Vec<Option<&[u8]>> =
                shards.iter().map(|shard| shard.map(|shard| &shard[from..to])).collect();
            let mut out: Vec<&mut [u8]> =
                out.iter_mut().map(|shard| &mut shard[from..to]).collect();
            self.0.recover_with(&plan, &shards, &mut out).map_err(|_| CodecError::Shape)?;
        }
        if plant::on(Bug::WrongDecoding) {
            out.iter_mut().for_each(|shard| shard[len / 2] ^= 1);
        }
        Ok(())
    }
}

/// `reed-solomon-erasure`: portable and slow. Also the test oracle.
pub struct ReferenceCodec(ReedSolomon);

impl ReferenceCodec {
    /// # Errors
    /// If the profile is not supported.
    pub fn new(profile: Profile) -> Result<Self, CodecError> {
        ReedSolomon::new(usize::from(profile.data), usize::from(profile.parity))
            .map(Self)
            .map_err(|_| CodecError::Profile(profile))
    }
}

impl ErasureCodec for ReferenceCodec {
    fn encode(&self, data: &[&[u8]], parity: &mut [&mut [u8]]) -> Result<(), CodecError> {
        self.0.encode_sep(data, parity).map_err(|_| CodecError::Shape)
    }

    fn reconstruct(
        &self,
        shards: &[Option<&[u8]>],
        wanted: &[usize],
        out: &mut [&mut [u8]],
    ) -> Result<(), CodecError> {
        let (total, data) = (self.0.total_shard_count(), self.0.data_shard_count());
        check_shape(total, data, shards, wanted, out)?;
        let mut all: Vec<Option<Vec<u8>>> =
            shards.iter().map(|shard| shard.map(<[u8]>::to_vec)).collect();
        self.0.reconstruct(&mut all).map_err(|_| CodecError::TooFew)?;
        for (index, out) in wanted.iter().zip(out) {
            out.copy_from_slice(all[*index].as_deref().ok_or(CodecError::TooFew)?);
        }
        Ok(())
    }
}

fn check_shape(
    total: usize,
    data: usize,
    shards: &[Option<&[u8]>],
    wanted: &[usize],
    out: &[&mut [u8]],
) -> Result<usize, CodecError> {
    let mut present = shards.iter().flatten();
    if present.clone().count() < data {
        return Err(CodecError::TooFew);
    }
    let len = present.next().map_or(0, |shard| shard.len());
    let same_len = present.all(|shard| shard.len() == len) && out.iter().all(|s| s.len() == len);
    let are_valid = wanted.len() == out.len() && wanted.iter().all(|index| *index < total);
    if same_len && are_valid && shards.len() == total && len > 0 {
        Ok(len)
    } else {
        Err(CodecError::Shape)
    }
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use node_base::Profile;
    use proptest::prelude::{ProptestConfig, any, prop_assert_eq, proptest};
    use proptest::sample::select;

    use super::{CodecError, ErasureCodec, ReferenceCodec, SimdCodec, codec};

    const PROFILES: [(u8, u8); 8] =
        [(1, 1), (2, 1), (2, 2), (3, 2), (4, 2), (6, 3), (10, 4), (17, 3)];

    fn profile((data, parity): (u8, u8)) -> Profile {
        Profile { data, parity }
    }

    fn data(profile: Profile, len: usize, seed: u8) -> Vec<Vec<u8>> {
        let byte = |shard: u8, i: usize| {
            (i as u8).wrapping_mul(31).wrapping_add(shard.wrapping_mul(77)) ^ seed ^ (i >> 8) as u8
        };
        (0..profile.data).map(|shard| (0..len).map(|i| byte(shard, i)).collect()).collect()
    }

    fn parity(codec: &dyn ErasureCodec, profile: Profile, data: &[Vec<u8>]) -> Vec<Vec<u8>> {
        let mut parity = vec![vec![0; data[0].len()]; usize::from(profile.parity)];
        let data: Vec<&[u8]> = data.iter().map(Vec::as_slice).collect();
        let mut out: Vec<&mut [u8]> = parity.iter_mut().map(Vec::as_mut_slice).collect();
        codec.encode(&data, &mut out).expect("the shards match the profile");
        parity
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(96))]

        #[test]
        fn both_codecs_match_and_recover_from_any_tolerated_loss(
            pair in select(&PROFILES[..]),
            len in 1..150_000_usize,
            seed in any::<u8>(),
            losses in any::<u64>(),
        ) {
            let profile = profile(pair);
            let fast = SimdCodec::new(profile).expect("valid");
            let reference = ReferenceCodec::new(profile).expect("valid");
            let data = data(profile, len, seed);
            let parity_fast = parity(&fast, profile, &data);
            prop_assert_eq!(&parity_fast, &parity(&reference, profile, &data));

            let all: Vec<Vec<u8>> = data.into_iter().chain(parity_fast).collect();
            let mut order: Vec<usize> = (0..all.len()).collect();
            let draw = |index: &usize| {
                *blake3::hash(&[losses.to_le_bytes(), index.to_le_bytes()].concat()).as_bytes()
            };
            order.sort_by_key(draw);
            let mut lost = order;
            lost.truncate(usize::from(profile.parity));
            lost.sort_unstable();
            let shards = all.iter().enumerate();
            let left: Vec<Option<&[u8]>> =
                shards.map(|(i, shard)| (!lost.contains(&i)).then_some(&shard[..])).collect();
            for codec in [&fast as &dyn ErasureCodec, &reference] {
                let mut rebuilt = vec![vec![0; len]; lost.len()];
                let mut out: Vec<&mut [u8]> = rebuilt.iter_mut().map(Vec::as_mut_slice).collect();
                codec.reconstruct(&left, &lost, &mut out).expect("enough are left");
                for (index, shard) in lost.iter().zip(&rebuilt) {
                    prop_assert_eq!(shard, &all[*index]);
                }
            }
        }
    }

    #[test]
    fn golden_parity() {
        let mut lines = String::new();
        for profile in PROFILES.map(profile) {
            let codec = codec(profile).expect("valid");
            let bytes = parity(&*codec, profile, &data(profile, 70_000, 9)).concat();
            lines += &format!("{profile} {}\n", &blake3::hash(&bytes).to_hex()[..16]);
        }
        expect![[r#"
            1+1 6c14151108bd4ac6
            2+1 597f223cc125662e
            2+2 0ac8571cc45f4631
            3+2 4b4ef28d40d8984a
            4+2 7554bd39b65f9096
            6+3 a5ac52f92663a896
            10+4 a1b04af0d88e8997
            17+3 d6dde2c56a4dc029
        "#]]
        .assert_eq(&lines);
    }

    #[test]
    fn invalid_profiles_and_shards_are_rejected() {
        for pair in [(0, 1), (1, 0), (0, 0), (200, 100)] {
            assert_eq!(codec(profile(pair)).err(), Some(CodecError::Profile(profile(pair))));
        }
        let (fast, reference) = (
            SimdCodec::new(profile((2, 1))).expect("valid"),
            ReferenceCodec::new(profile((2, 1))).expect("valid"),
        );
        for codec in [&fast as &dyn ErasureCodec, &reference] {
            let (a, mut b, mut c) = ([1; 4], [0; 4], [0; 3]);
            assert_eq!(codec.encode(&[&a], &mut [&mut b]), Err(CodecError::Shape));
            assert_eq!(codec.encode(&[&a, &a], &mut [&mut c]), Err(CodecError::Shape));
            let one_left = [None, None, Some(&a[..])];
            assert_eq!(codec.reconstruct(&one_left, &[0], &mut [&mut b]), Err(CodecError::TooFew));
            let uneven = [None, Some(&a[..]), Some(&a[1..])];
            assert_eq!(codec.reconstruct(&uneven, &[0], &mut [&mut b]), Err(CodecError::Shape));
            let two = [None, Some(&a[..]), Some(&a[..])];
            assert_eq!(codec.reconstruct(&two, &[3], &mut [&mut b]), Err(CodecError::Shape));
        }
    }
}
