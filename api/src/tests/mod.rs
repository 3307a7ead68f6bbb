//! Tests of the surface as a whole: each sends requests to the router of a real node.

mod cluster;
mod connections;
mod expiry;
mod files;
mod following;
mod full;
mod input;
mod issuer;
mod jobs;
mod json;
mod keys;
mod late;
mod media_types;
mod messages;
mod operations;
mod outside;
mod pages;
mod realtime;
mod repeated;
mod slow;
mod specification;
mod tags;
mod tenancy;
mod tokens;
mod wait_limits;
mod waking;
