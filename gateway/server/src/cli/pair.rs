//! `NAME=VALUE`, as arguments of groups and keys of policies are given.

use serde_json::Value;

/// A name with its value.
pub(crate) type Pair = (String, Value);

/// A value that reads as JSON is that (`1000`, `true`, `"7"`), and any other a text.
pub(super) fn pair(text: &str) -> Result<Pair, &'static str> {
    let (name, value) = text.split_once('=').ok_or("write it as NAME=VALUE")?;
    Ok((name.to_owned(), serde_json::from_str(value).unwrap_or_else(|_| value.into())))
}
