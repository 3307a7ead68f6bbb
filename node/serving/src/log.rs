//! Filters the node's log, and writes it to standard error.

use std::io::IsTerminal;

use tracing_subscriber::filter::{EnvFilter, ParseError};

/// The first three log every request or commit at INFO. `smb2` logs a lost connection at ERROR,
/// although no operator must act and the connector reports the failure itself. The segment manager
/// warns when it discards a merge whose input has been replaced, which is harmless.
const LIBRARY_LEVELS: &str =
    "hnsw_rs=off,rmcp=off,tantivy=warn,smb2=off,tantivy::indexer::segment_manager=error";

/// The responses that a debug build logs for tests contain secrets.
const RESPONSE_LEVEL: &str = "response_log=off";

/// Starts the log of this process. Call it once.
///
/// # Errors
/// If `setting` is not a valid filter.
pub fn start(setting: &str) -> Result<(), ParseError> {
    tracing_subscriber::fmt()
        .with_env_filter(parse(setting)?)
        .with_ansi(std::io::stderr().is_terminal())
        .with_writer(std::io::stderr)
        // Otherwise, logging to a closed pipe panics.
        .log_internal_errors(false)
        .init();
    Ok(())
}

/// Parses the `log` setting. It changes the levels above only if it names them.
fn parse(setting: &str) -> Result<EnvFilter, ParseError> {
    format!("{LIBRARY_LEVELS},{RESPONSE_LEVEL},{setting}").parse()
}

#[cfg(test)]
mod tests {
    use tracing::{Level, enabled};

    #[test]
    fn errors_of_the_smb_library_are_logged_only_if_it_is_named() {
        for (setting, is_logged) in [
            ("error", false),
            ("info,openraft=off", false),
            ("trace", false),
            ("info,smb2=warn", true),
            ("smb2::client=debug,info", true),
        ] {
            let log = tracing_subscriber::fmt().with_env_filter(super::parse(setting).unwrap());
            let _guard = tracing::subscriber::set_default(log.finish());
            let found = enabled!(target: "smb2::client::connection", Level::ERROR);
            assert_eq!(found, is_logged, "{setting}");
            assert!(enabled!(target: "api_connectors_source::smb", Level::ERROR), "{setting}");
        }
    }

    #[test]
    fn responses_are_logged_only_if_their_target_is_named() {
        for (setting, is_logged) in [("trace", false), ("info,response_log=debug", true)] {
            let log = tracing_subscriber::fmt().with_env_filter(super::parse(setting).unwrap());
            let _guard = tracing::subscriber::set_default(log.finish());
            assert_eq!(enabled!(target: "response_log", Level::DEBUG), is_logged, "{setting}");
        }
    }
}
