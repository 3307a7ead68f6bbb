//! Tests of guests.
