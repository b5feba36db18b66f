//! The check of filters: one that matches nothing of what is published, and nearly matches something, has a typing error, or the
//! publisher has one.

use braid_types::{Address, Filter};

use super::checkup::{Checkup, Key};
use super::finding::{Finding, Severity::Warning};

const REMEDY: &str = "One of the two is mistyped. Levels are parted by / in MQTT (wildcards + #), and by . in AMQP (* #) and NATS (* >).";

/// Letters of a word that may be another one mistyped: `cpu` is not `gpu`, and nobody types longer ones.
const MISTYPED_LETTERS: std::ops::RangeInclusive<usize> = 4..=32;

/// A binding or a filter that may be mistyped.
pub(crate) struct Suspect {
    pub(crate) key: Key,
    /// The group that it is for.
    pub(crate) group: Option<String>,
}

/// Compares the filters of the nodes' clients, and `bindings`, with what was published.
pub(crate) fn check(bindings: Vec<Suspect>, checkups: &[Checkup]) -> Vec<Finding> {
    let published = checkups.iter().flat_map(|checkup| &checkup.published);
    let published: Vec<Sample<'_>> = published.filter_map(|(key, is_routed)| Sample::of(key, *is_routed)).collect();
    let plain =
        checkups.iter().flat_map(|checkup| &checkup.filters).map(|key| Suspect { key: key.clone(), group: None });
    let mut found: Vec<Finding> =
        bindings.into_iter().chain(plain).filter_map(|one| mistyped(&one, &published)).collect();
    let dropped: u64 = checkups.iter().map(|checkup| checkup.vitals.lately("drop_unroutable")).sum();
    if let Some(Sample { key, .. }) =
        published.iter().find(|sample| !sample.is_routed && dropped > 0 && found.is_empty())
    {
        let what = format!(
            "{dropped} messages of the last seconds matched nothing, such as '{}' to exchange '{}'",
            key.text, key.exchange
        );
        found.push(Finding::new(
            Warning,
            "filters",
            what,
            "If somebody should get them, compare that key with its bindings and filters.",
        ));
    }
    found
}

/// A key that was published with, ready to be compared.
struct Sample<'a> {
    key: &'a Key,
    address: Address,
    words: Vec<String>,
    is_routed: bool,
}

impl<'a> Sample<'a> {
    fn of(key: &'a Key, is_routed: bool) -> Option<Self> {
        let address = Address::from_notation(key.notation(), key.text.as_bytes())
            .ok()
            .filter(|address| !address.is_reserved())?;
        Some(Self { key, address, words: words(&key.text), is_routed })
    }
}

fn mistyped(Suspect { key, group }: &Suspect, published: &[Sample<'_>]) -> Option<Finding> {
    let (filter, wanted) = (Filter::from_notation(key.notation(), key.text.as_bytes()).ok()?, words(&key.text));
    let mut published =
        published.iter().filter(|sample| sample.key.vhost == key.vhost && sample.key.exchange == key.exchange);
    if published.clone().any(|sample| filter.matches(&sample.address)) {
        return None;
    }
    let near = published.find(|sample| is_near(&wanted, &sample.words))?.key;
    let what = format!(
        "the {} filter '{}' matches nothing, but {} clients publish to '{}'",
        key.protocol, key.text, near.protocol, near.text
    );
    let finding = Finding::new(Warning, "filters", what, REMEDY);
    Some(match group {
        Some(name) => finding.of_group(&key.vhost, name),
        None => finding,
    })
}

/// The levels of a key as people read it: any separator will do, and capitals and spaces do not count.
fn words(text: &str) -> Vec<String> {
    text.split(['.', '/']).map(|word| word.trim().to_lowercase()).filter(|word| !word.is_empty()).collect()
}

/// Whether a filter would match with the wildcards of any protocol, and one slip of the finger.
fn is_near(filter: &[String], key: &[String]) -> bool {
    let (filter, is_long_enough) = match filter {
        [before @ .., last] if last == "#" || last == ">" => (before, key.len() > before.len()),
        all => (all, key.len() == all.len()),
    };
    let mut others = filter.iter().zip(key).filter(|(wanted, word)| wanted != word && *wanted != "+" && *wanted != "*");
    is_long_enough
        && match (others.next(), others.next()) {
            (Some((wanted, word)), None) => is_slip(wanted, word),
            (first, _) => first.is_none(),
        }
}

/// Names that differ in a number, or in a letter that stands alone, are those of two things: `pump-1`, `hall-a`.
fn is_slip(one: &str, other: &str) -> bool {
    let outline = |word: &str| {
        let parts = word.split(|letter: char| !letter.is_alphabetic());
        parts.filter(|part| part.len() > 1).collect::<String>()
    };
    one.len().abs_diff(other.len()) <= 2
        && MISTYPED_LETTERS.contains(&one.len().max(other.len()))
        && one.chars().filter(char::is_ascii_digit).eq(other.chars().filter(char::is_ascii_digit))
        && strsim::osa_distance(one, other) == 1
        && (outline(one) != outline(other) || one.replace(['-', '_'], "") == other.replace(['-', '_'], ""))
}

#[cfg(test)]
mod tests {
    use braid_types::Protocol;

    use super::*;

    fn is_found(filter: &str, topics: &[&str]) -> bool {
        let key = |text: &str| Key::new(b"/", b"amq.topic", text.as_bytes(), Protocol::Mqtt);
        let published = topics.iter().map(|topic| (key(topic), true)).collect();
        !check(Vec::new(), &[Checkup { published, filters: vec![key(filter)], ..Checkup::default() }]).is_empty()
    }

    #[test]
    fn slips_are_found() {
        for filter in [
            "sensros/+/air-flow",
            "sensor/#",
            "Sensors/#",
            "/sensors/#",
            "sensors.7.air-flow",
            "sensors/*/air-flow",
            "+/+/air_flow",
        ] {
            assert!(is_found(filter, &["sensors/7/air-flow"]), "{filter}");
        }
    }

    #[test]
    fn quiet_filters_are_not() {
        for (filter, topic) in
            [("pump-1/#", "pump-2/on"), ("hall-a/+", "hall-b/on"), ("load/cpu", "load/gpu"), ("alarms/#", "orders/1")]
        {
            assert!(!is_found(filter, &[topic]), "{filter}");
        }
        assert!(!is_found("order/+", &["orders/1", "order/1"]));
    }
}
