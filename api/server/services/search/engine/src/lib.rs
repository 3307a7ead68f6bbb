//! Keeps a disposable search index current from the change feed, and answers queries.
//!
//! [`start`] returns the implementation of [`api_search::Search`]. It uses files, threads and child
//! processes, so only the server binary depends on it. `../README.md` has the design.
//!
//! Never here: Raft or the chunk store directly, or HTTP.

mod content;
mod context;
mod conversions;
mod engine;
mod failures;
mod file_text;
mod follow;
mod free_space;
mod health;
mod keywords;
mod listing;
mod media;
mod ocr;
mod ocr_lane;
mod pacing;
mod previews;
mod query;
mod query_slots;
mod resources;
mod service;
mod shorten;
mod slow_queue;
mod storage;
mod tasks;
mod tenant;
mod text_record;
mod text_source;
mod text_version;
mod thumbnail;
mod urgent_ocr;
mod vectors;
mod wait;
mod waiters;
mod withheld;
mod worker;

pub use service::start;
