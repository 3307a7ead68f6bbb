//! Declares commands together with their output type, feature level and permitted callers.

use super::{Command, CommandOutput};
use crate::outcome::Answer;

/// A command whose output type is known at compile time.
pub trait TypedCommand {
    type Output: CommandOutput;

    /// Returns the form that the log stores.
    fn into_command(self) -> Command;
}

/// For code that handles commands of any kind, such as tests.
impl TypedCommand for Command {
    type Output = Answer;

    fn into_command(self) -> Command {
        self
    }
}

/// A variant of [`Caller`](crate::Caller), without its data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CallerKind {
    Node,
    User,
    Link,
    System,
}

/// What every command declares besides its fields.
#[derive(Debug, Clone, Copy)]
pub struct CommandSpec {
    /// The feature level that all nodes must support before the command enters the log.
    pub level: u32,
    /// The kinds of caller that may propose it. Apply checks their permissions as well.
    pub callers: &'static [CallerKind],
    /// Returns whether an answer converts to the declared output type.
    pub is_output: fn(Answer) -> bool,
}

/// Declares a family of commands, each as `Name { fields } -> Output, level N, by User | Node;`.
///
/// Generates the enum that the log stores and apply matches on, and a [`TypedCommand`] struct per
/// variant for callers to propose. Nothing has a default, so a new command cannot reach older nodes
/// or the wrong kind of caller by omission.
macro_rules! commands {
    (
        $(#[$family_doc:meta])*
        pub enum $family:ident in Command::$wrapper:ident {$(
            $(#[$doc:meta])*
            $name:ident { $($(#[$field_doc:meta])* $field:ident: $kind:ty),* $(,)? }
                -> $output:ty, level $level:literal, by $($caller:ident)|+;
        )*}
    ) => {
        $(#[$family_doc])*
        #[derive(Debug, Clone, PartialEq, serde::Serialize, serde::Deserialize)]
        pub enum $family {$(
            $(#[$doc])*
            $name { $($(#[$field_doc])* $field: $kind),* },
        )*}

        impl $family {
            pub(crate) fn spec(&self) -> $crate::command::CommandSpec {
                match self {$(
                    Self::$name { .. } => $crate::command::CommandSpec {
                        level: $level,
                        callers: &[$($crate::command::CallerKind::$caller),+],
                        is_output: |answer| {
                            <$output as $crate::command::CommandOutput>::from_answer(answer)
                                .is_some()
                        },
                    },
                )*}
            }
        }

        $(
            $(#[$doc])*
            #[derive(Debug, Clone, PartialEq)]
            pub struct $name { $($(#[$field_doc])* pub $field: $kind),* }

            impl $crate::command::TypedCommand for $name {
                type Output = $output;

                fn into_command(self) -> $crate::command::Command {
                    let Self { $($field),* } = self;
                    $crate::command::Command::$wrapper($family::$name { $($field),* })
                }
            }
        )*
    };
}
pub(crate) use commands;
