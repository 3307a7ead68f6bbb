//! Virus scanning with a real `clamd`.

mod admin;
mod clients;
mod relay;
mod scanning;
