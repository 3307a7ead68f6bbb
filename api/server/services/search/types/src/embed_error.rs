//! The ways in which embedding fails.

use api_egress::EgressError;

/// Why there are no vectors. No message contains an API key.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EmbedError {
    #[error("the provider's configuration cannot be used: {0}")]
    Config(String),
    #[error("the local model is not available: {0}")]
    NoModel(String),
    #[error("the provider cannot be reached: {0}")]
    Unreachable(EgressError),
    #[error("the provider did not respond in time")]
    Timeout,
    #[error("the provider responded with status {status}: {message}")]
    Status { status: u16, message: String },
    /// The provider works, but refuses one of the texts.
    #[error("the provider refused the text: {0}")]
    InputRejected(String),
    #[error("the provider responds to other texts, but not to this one")]
    InputTimedOut,
    #[error("the provider's response is not valid: {0}")]
    InvalidResponse(String),
    #[error(
        "the provider returned vectors of dimension {found}, but its configured dimension is \
         {expected}; correct the dimension or the model"
    )]
    WrongDimension { expected: usize, found: usize },
}

impl EmbedError {
    /// Returns a stable name for metrics and health reports.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Config(_) => "configuration",
            Self::NoModel(_) => "no_model",
            Self::Unreachable(EgressError::Forbidden(_)) => "forbidden_address",
            Self::Unreachable(_) => "unreachable",
            Self::Timeout => "timeout",
            Self::Status { status: 401 | 403, .. } => "unauthorized",
            Self::Status { status: 429, .. } => "rate_limited",
            Self::Status { .. } => "provider_error",
            Self::InputRejected(_) | Self::InputTimedOut => "input_rejected",
            Self::InvalidResponse(_) => "invalid_response",
            Self::WrongDimension { .. } => "wrong_dimension",
        }
    }

    pub fn is_timeout(&self) -> bool {
        *self == Self::Timeout
    }

    /// Returns whether the text is the cause, so that other texts can still succeed.
    pub fn is_input_error(&self) -> bool {
        matches!(self, Self::InputRejected(_) | Self::InputTimedOut)
    }
}

impl From<EgressError> for EmbedError {
    fn from(error: EgressError) -> Self {
        if error == EgressError::Timeout { Self::Timeout } else { Self::Unreachable(error) }
    }
}
