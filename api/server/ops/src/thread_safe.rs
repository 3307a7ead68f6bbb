//! Proves once that a widely used type is `Send` and `Sync`.
//!
//! The compiler otherwise repeats that proof for every future that holds the type, through all
//! that the type contains. For the REST handlers this takes about half of the time to compile them.

/// Implements `Send` and `Sync` for a struct. It does not compile unless every field is listed and
/// has both traits.
#[macro_export]
macro_rules! declare_thread_safe {
    ($name:ident { $($field:ident),+ $(,)? }) => {
        #[allow(unsafe_code, reason = "the compiler checks each field below")]
        const _: fn(&$name) = {
            unsafe impl Send for $name {}
            unsafe impl Sync for $name {}
            fn check<T: Send + Sync>(_: &T) {}
            |$name { $($field),+ }| {
                $(check($field);)+
            }
        };
    };
}
