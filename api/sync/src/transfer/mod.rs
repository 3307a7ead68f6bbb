//! Uploads and downloads of file content.

pub(crate) mod conflict_copy;
pub(crate) mod cutting;
pub(crate) mod download;
pub(crate) mod engine;
pub(crate) mod jobs;
pub(crate) mod upload;
