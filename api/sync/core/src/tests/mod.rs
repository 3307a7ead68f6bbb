//! The planner against a model of a folder and a server.

mod answers;
mod crossings;
mod device;
mod evidence;
mod existing;
mod folding;
mod guard;
mod histories;
mod holds;
mod model;
mod origins;
mod properties;
mod renames;
mod run;
mod saves;
mod scenarios;
mod slices;
