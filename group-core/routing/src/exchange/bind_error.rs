//! Why a binding is refused.

use braid_types::AddressError;

/// Why a binding is not possible. The client must change it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BindError {
    /// The key of a topic binding is not a filter.
    #[error("invalid topic pattern: {0}")]
    Pattern(#[from] AddressError),
    /// `x-match` of a headers binding is none of `all`, `any`, `all-with-x` and `any-with-x`.
    #[error("invalid x-match, expected all, any, all-with-x or any-with-x")]
    MatchKind,
    /// The key of a binding to an `x-consistent-hash` exchange is no weight.
    #[error("invalid weight, expected a number from 1 to 1000")]
    Weight,
    /// Such a key is a number below 1.
    #[error("The binding key must be greater than 0")]
    NoWeight,
    /// [`crate::limits::EXCHANGE_BINDINGS_MAX`].
    #[error("too many bindings")]
    TooMany,
}
