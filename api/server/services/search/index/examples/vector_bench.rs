//! Measures the in-process vector index against an exact scan of the same clustered vectors.
//!
//! Usage: `vector_bench [VECTORS]` (default 200000). Exits with 1 if a target is missed.

#![expect(clippy::print_stdout, reason = "a benchmark prints its figures")]

use std::error::Error;
use std::process::ExitCode;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use api_search_index::{Key, KeyFilter, LocalVectorStore, VectorIndex, VectorStore, key_filter};
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use roaring::RoaringBitmap;

const DIMENSION: usize = 384;
const CLUSTERS: usize = 500;
/// The length of a vector's offset from its cluster's centre, which has length 1.
const SPREAD: f32 = 0.8;
const QUERIES: usize = 200;
const RESULTS: usize = 10;

type Outcome<T> = Result<T, Box<dyn Error>>;

/// Generates unit vectors around random centres.
struct Clusters {
    random: ChaCha8Rng,
    centres: Vec<Vec<f32>>,
}

impl Clusters {
    fn new() -> Self {
        let mut clusters = Self { random: ChaCha8Rng::seed_from_u64(39), centres: Vec::new() };
        clusters.centres = (0..CLUSTERS).map(|_| clusters.direction()).collect();
        clusters
    }

    /// Each value is a sum of four random bytes, which is close to normally distributed.
    fn direction(&mut self) -> Vec<f32> {
        let mut value = || self.random.next_u32().to_le_bytes().map(f32::from).iter().sum::<f32>();
        unit((0..DIMENSION).map(|_| value() - 510.0).collect())
    }

    fn vector(&mut self) -> Vec<f32> {
        let offset = self.direction();
        let centre = &self.centres[self.random.next_u32() as usize % CLUSTERS];
        unit(centre.iter().zip(offset).map(|(centre, offset)| centre + SPREAD * offset).collect())
    }
}

fn unit(vector: Vec<f32>) -> Vec<f32> {
    let length = dot(&vector, &vector).sqrt();
    vector.into_iter().map(|value| value / length).collect()
}

/// Sums in lanes, so that the baseline uses SIMD.
fn dot(a: &[f32], b: &[f32]) -> f32 {
    let mut sums = [0.0; 16];
    for (a, b) in a.as_chunks::<16>().0.iter().zip(b.as_chunks::<16>().0) {
        for lane in 0..16 {
            sums[lane] += a[lane] * b[lane];
        }
    }
    sums.iter().sum()
}

fn best(similarities: &[f32], filter: KeyFilter<'_>) -> Vec<Key> {
    let mut best: Vec<(f32, Key)> = Vec::new();
    for (key, &similarity) in (0..).zip(similarities) {
        if (best.len() < RESULTS || similarity > best[RESULTS - 1].0) && filter(key) {
            best.insert(best.partition_point(|kept| kept.0 >= similarity), (similarity, key));
            best.truncate(RESULTS);
        }
    }
    best.into_iter().map(|(_, key)| key).collect()
}

#[expect(clippy::disallowed_methods, reason = "a benchmark reads the clock")]
fn timed<T>(work: impl FnOnce() -> T) -> (T, f64) {
    let start = Instant::now();
    (work(), start.elapsed().as_secs_f64())
}

/// Returns a size in `/proc/self/status`, in bytes.
#[expect(clippy::disallowed_methods, reason = "a benchmark reads its memory use")]
fn memory(field: &str) -> Outcome<usize> {
    let status = std::fs::read_to_string("/proc/self/status")?;
    let line = status.lines().find_map(|line| line.strip_prefix(field)).ok_or("no memory size")?;
    Ok(line.trim_end_matches("kB").trim().parse::<usize>()? * 1024)
}

fn percentile(seconds: &mut [f64], percent: usize) -> f64 {
    seconds.sort_by(f64::total_cmp);
    seconds[(seconds.len() * percent).div_ceil(100) - 1]
}

fn verdict(holds: bool) -> &'static str {
    if holds { "ok" } else { "MISSED" }
}

fn measure_queries(index: &dyn VectorIndex, count: Key) -> Outcome<bool> {
    let mut clusters = Clusters::new();
    let vectors: Vec<f32> = (0..count).flat_map(|_| clusters.vector()).collect();
    let queries: Vec<Vec<f32>> = (0..QUERIES).map(|_| clusters.vector()).collect();
    let filters = [100, 10, 1].map(|percent| {
        let keys = (0..count).filter(|_| clusters.random.next_u32() % 100 < percent);
        (percent, keys.collect::<RoaringBitmap>())
    });
    let (mut scans, mut truths) = (Vec::new(), Vec::new());
    for query in &queries {
        let (similarities, seconds) = timed(|| -> Vec<f32> {
            vectors.chunks_exact(DIMENSION).map(|vector| dot(query, vector)).collect()
        });
        scans.push(seconds);
        truths.push(filters.each_ref().map(|(_, keys)| best(&similarities, &|k| keys.contains(k))));
    }
    let scan = percentile(&mut scans, 50);
    println!("full exact scan: median {:.2} ms", scan * 1e3);
    let mut all_hold = true;
    for (place, (percent, keys)) in filters.iter().enumerate() {
        let (mut times, mut found, mut wanted) = (Vec::new(), 0, 0);
        for (query, truth) in queries.iter().zip(&truths) {
            let (hits, seconds) = timed(|| index.search(query, RESULTS, &key_filter(keys)));
            times.push(seconds);
            found += hits?.iter().filter(|hit| truth[place].contains(&hit.key)).count();
            wanted += truth[place].len();
        }
        let (recall, p99) = (found as f64 / wanted as f64, percentile(&mut times, 99));
        let (is_accurate, is_fast) = (recall >= 0.95, p99 <= scan / 5.0);
        println!(
            "{percent:>3} % allowed: recall@10 {recall:.3} (at least 0.95: {}), median {:.2} ms, \
             p99 {:.2} ms = {:.3} x the scan (at most 0.2: {})",
            verdict(is_accurate),
            percentile(&mut times, 50) * 1e3,
            p99 * 1e3,
            p99 / scan,
            verdict(is_fast),
        );
        all_hold &= is_accurate && is_fast;
    }
    Ok(all_hold)
}

fn main() -> Outcome<ExitCode> {
    let count: Key = std::env::args().nth(1).map_or(Ok(200_000), |count| count.parse())?;
    let dir = tempfile::tempdir()?;
    let store = LocalVectorStore::new(dir.path(), None);
    let (mut clusters, before) = (Clusters::new(), memory("VmRSS:")?);
    let index = store.open("bench", DIMENSION)?;
    let (built, seconds) = timed(|| -> Outcome<()> {
        (0..count).try_for_each(|key| index.put(key, [0; 32], &[clusters.vector()], b""))?;
        while index.maintain(&AtomicBool::new(false))? {}
        Ok(())
    });
    built?;
    let peak = (memory("VmHWM:")? - before) / count.max(1) as usize;
    let is_small = peak <= 4000;
    println!("{count} vectors in {CLUSTERS} clusters: indexed in {seconds:.1} s");
    println!("peak memory: {peak} bytes a vector (at most 4000: {})", verdict(is_small));
    drop(index);
    let (index, seconds) = timed(|| store.open("bench", DIMENSION));
    println!("reopened in {seconds:.2} s");
    let holds = measure_queries(&*index?, count)? && is_small;
    Ok(if holds { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
