//! A program that uses every public item of the last release's `api-types` and `api-client`. The
//! check is that it compiles.
//!
//! An error in `items.in` means that a change breaks released programs. That needs a gain for
//! users and an upgrade step: see `deploy/manual/develop/api-compatibility.md`.

#![allow(unused, deprecated, non_snake_case, clippy::all, reason = "generated, and never run")]
#![allow(clippy::wildcard_imports, reason = "each block uses all of one module")]

use std::fmt::Debug;

use serde::Serialize;
use serde::de::DeserializeOwned;
use utoipa::{IntoParams, PartialSchema, ToSchema};

trait Json {}

impl<T: Serialize + DeserializeOwned + ToSchema> Json for T {}

fn any<T>() -> T {
    unreachable!("the program is only compiled")
}

const fn returns<T>(value: T) {
    std::mem::forget(value);
}

fn awaits<T>(_: impl Future<Output = T>) {}

fn spawns<T>(_: impl Future<Output = T> + Send) {}

macro_rules! implements {
    ($type:ty: $($bounds:tt)*) => {
        const _: () = {
            const fn check<T: $($bounds)*>() {}
            check::<$type>();
        };
    };
}

/// Requires a type to have at least these fields or variants.
macro_rules! open {
    (struct $type:ty { $($field:tt: $field_type:ty),* }) => {
        const _: fn($type) = |value| {
            $(returns::<$field_type>(value.$field);)*
        };
    };
    (enum $type:ty {
        $($variant:ident $(($($item:ty),*))? $({ $($field:ident: $field_type:ty),* })?),*
    }) => {
        const _: fn() = || {
            type This = $type;
            $(returns::<This>(
                This::$variant $(($(any::<$item>()),*))? $({ $($field: any::<$field_type>()),* })?
            );)*
        };
    };
}

/// Requires a type to have exactly these fields or variants.
macro_rules! exhaustive {
    (struct $type:ty { $($field:tt: $field_type:ty),* }) => {
        const _: fn() -> $type = || {
            type This = $type;
            This { $($field: any::<$field_type>()),* }
        };
    };
    (enum $type:ty { $($variant:ident $(($($item:tt)*))? $({ $($field:tt)* })?),* }) => {
        open!(enum $type { $($variant $(($($item)*))? $({ $($field)* })?),* });
        const _: fn($type) = |value| {
            type This = $type;
            match value {
                $(This::$variant { .. } => {})*
            }
        };
    };
}

include!("items.in");
