//! Commands for embedding providers and policies.
//!
//! An update replaces a row. `base` is the [`mark`](crate::table::mark) of the row that the caller
//! read, so that a concurrent change fails the precondition and is not overwritten.

use node_base::{ProviderId, VectorPolicyId};

use super::commands;
use crate::table::belonging::Belonging;
use crate::table::vectorization::{Policy, Provider};

commands! {
    pub enum VectorizationCommand in Command::Vectorization {
        CreateProvider { row: Box<Provider> } -> ProviderId, level 2, by User,
            delegates ReadContent,
            leaves Created, tenant Caller;
        UpdateProvider { id: ProviderId, base: u64, row: Box<Provider> } -> (), level 2, by User,
            delegates ReadContent,
            leaves Changed(Belonging::EmbeddingProvider(*id)), tenant Caller;
        DeleteProvider { id: ProviderId } -> (), level 2, by User,
            delegates ReadContent,
            leaves Changed(Belonging::EmbeddingProvider(*id)), tenant Caller;
        CreatePolicy { row: Box<Policy> } -> VectorPolicyId, level 2, by User,
            delegates ReadContent,
            leaves Nothing, tenant Caller;
        UpdatePolicy { id: VectorPolicyId, base: u64, row: Box<Policy> } -> (), level 2, by User,
            delegates ReadContent,
            leaves Nothing, tenant Caller;
        DeletePolicy { id: VectorPolicyId } -> (), level 2, by User,
            delegates ReadContent,
            leaves Nothing, tenant Caller;
    }
}
