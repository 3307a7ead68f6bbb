//! The features of this machine's processor that decide how fast it hashes.

use std::fs;

/// The flags in `/proc/cpuinfo` of x86 and Arm that stand for SHA-256 instructions.
const SHA_FLAGS: [&str; 2] = ["sha_ni", "sha2"];
const VECTOR_FLAGS: [(&str, &str); 3] =
    [("avx2", "AVX2"), ("avx512bw", "AVX-512"), ("asimd", "Neon")];

fn cpu_info() -> String {
    fs::read_to_string("/proc/cpuinfo").unwrap_or_default()
}

fn has(info: &str, flag: &str) -> bool {
    info.split_whitespace().any(|word| word == flag)
}

fn has_sha(info: &str) -> bool {
    SHA_FLAGS.iter().any(|flag| has(info, flag))
}

/// Returns the bound for this machine: `with` SHA instructions, or `without`.
pub(super) fn bound_by_sha(with: f64, without: f64) -> f64 {
    if has_sha(&cpu_info()) { with } else { without }
}

/// Names the processor's SHA and vector instructions.
pub(super) fn features() -> String {
    describe(&cpu_info())
}

fn describe(info: &str) -> String {
    let sha = if has_sha(info) { "SHA instructions" } else { "no SHA instructions" };
    let vectors = VECTOR_FLAGS.iter().filter(|(flag, _)| has(info, flag)).map(|(_, name)| *name);
    [sha].into_iter().chain(vectors).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::describe;

    #[test]
    fn the_sha_and_vector_instructions_are_named() {
        assert_eq!(describe("flags : avx2 sha_ni avx512f"), "SHA instructions, AVX2");
        assert_eq!(describe("flags : avx2 avx512bw"), "no SHA instructions, AVX2, AVX-512");
        assert_eq!(describe("Features : asimd sha1 sha2"), "SHA instructions, Neon");
    }
}
