//! Tests with the real local model, and with fakes of the hosted providers on loopback.

#![expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "loopback servers")]

mod fake;
mod hosted;
mod isolation;
mod local;
mod passages;
mod unigram;
