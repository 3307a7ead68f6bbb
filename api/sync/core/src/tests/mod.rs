//! The planner against a model of a folder and a server.

mod crossings;
mod evidence;
mod existing;
mod folding;
mod guard;
mod model;
mod properties;
mod renames;
mod run;
mod saves;
mod scenarios;
mod slices;
