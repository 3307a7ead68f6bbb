//! Commands that only record a read in the audit log.

use super::commands;

/// The longest text in a recorded tool call.
pub const TOOL_CALL_TEXT_MAX: usize = 1_024;

commands! {
    pub enum AccessCommand in Command::Access {
        /// Records a call of an MCP tool. `arguments` is JSON, possibly truncated, and `result` is
        /// `ok` or an error code.
        RecordToolCall {
            tool: String,
            resource: Option<String>,
            arguments: String,
            result: String,
        } -> (), level 2, by User, delegates Nothing, tenant Caller;
    }
}
