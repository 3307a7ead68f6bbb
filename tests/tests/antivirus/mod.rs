//! Virus scanning with a real `clamd`.

mod admin;
mod archives;
mod clients;
mod delivery;
mod relay;
mod scanning;
