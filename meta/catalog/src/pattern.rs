//! A regular expression for names, from somebody who is not trusted: the work of building it and of each look is bounded.
//!
//! The engine limits only its steps back. So a pattern is weighed first, and what has no weight (references, calls) is refused.

use alloc::string::{String, ToString};

use fancy_regex::{Expr, Regex, RegexBuilder};

use crate::limits::{
    PATTERN_AUTOMATON_BYTES_MAX, PATTERN_BACKTRACKS_MAX, PATTERN_BYTES_MAX, PATTERN_LOOK_WEIGHT, PATTERN_WEIGHT_MAX,
};

/// A pattern that may look ahead and behind.
#[derive(Debug)]
pub struct Pattern(Regex);

impl Pattern {
    /// # Errors
    /// Why the text is no pattern, or not one for here.
    pub fn new(text: &str) -> Result<Self, String> {
        if text.len() > PATTERN_BYTES_MAX {
            return Err(String::from("it is too long"));
        }
        let tree = Expr::parse_tree(text).map_err(|error| error.to_string())?;
        if weight(&tree.expr, false).is_none_or(|weight| weight > PATTERN_WEIGHT_MAX) {
            return Err(String::from("it repeats too much, refers to its own parts, or looks around within a look"));
        }
        RegexBuilder::new(text)
            .backtrack_limit(PATTERN_BACKTRACKS_MAX)
            .delegate_size_limit(PATTERN_AUTOMATON_BYTES_MAX)
            .build()
            .map(Self)
            .map_err(|error| error.to_string())
    }

    /// Whether the pattern is found in the name; `None`: the search was given up.
    #[must_use]
    pub fn is_in(&self, name: &str) -> Option<bool> {
        self.0.is_match(name).ok()
    }
}

/// The number of parts when counted repeats are written out. A look within a look would multiply the work by the length of the name.
#[expect(clippy::wildcard_enum_match_arm, reason = "what the engine learns later is refused too")]
fn weight(part: &Expr, is_in_look: bool) -> Option<usize> {
    match part {
        Expr::Empty | Expr::Any { .. } | Expr::Assertion(_) | Expr::Literal { .. } | Expr::Delegate { .. } => Some(1),
        Expr::Concat(parts) | Expr::Alt(parts) => {
            parts.iter().try_fold(1, |sum, part| weight(part, is_in_look)?.checked_add(sum))
        }
        Expr::Group(inner) => weight(inner, is_in_look),
        Expr::LookAround(inner, _) if !is_in_look => weight(inner, true)?.checked_add(PATTERN_LOOK_WEIGHT),
        Expr::Repeat { child, lo, hi, .. } => {
            let times = if *hi == usize::MAX { lo.checked_add(2)? } else { *hi.max(lo) };
            weight(child, is_in_look)?.checked_mul(times.max(1))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_people_write_is_taken() {
        for text in [
            r"^(?!amq\.).*",
            r"^((?!dead).)*$",
            r".*(?<!\.dead)$",
            r"(?i)^(JOBS|x)\.[0-9a-f]{1,36}$",
            r"^(?<kind>\w+)\.\d+\b",
        ] {
            let pattern = Pattern::new(text).unwrap();
            assert_eq!((pattern.is_in("jobs.1"), pattern.is_in("amq.x.dead")), (Some(true), Some(false)), "{text}");
        }
    }

    #[test]
    fn what_would_never_end_is_refused() {
        for text in
            ["(?:(?:(?=a)()){1000000}){1000000}b", r"(a\g<1>?\g<1>?\g<1>?)", "((?=((?=(.(?=.))*).)*).)*", r"(a*)\1"]
        {
            assert!(Pattern::new(text).unwrap_err().contains("repeats too much"), "{text}");
        }
    }
}
