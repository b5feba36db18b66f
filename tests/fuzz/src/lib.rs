//! The fuzz target for AMQP: frames, methods, field tables and properties. `tests/fuzz/run` lets libFuzzer make up inputs; a test
//! plays those that are kept in `corpus/`.
#![forbid(unsafe_code)]

mod stand_in;

use braid_amqp::{field_table, frame::PROTOCOL_HEADER};
use bytes::{Bytes, BytesMut};

use stand_in::StandIn;

/// What a client says until channel 1 is open.
const HANDSHAKE: [(u8, &[u8]); 4] = [
    (0, b"\0\x0a\0\x0b\0\0\0\0\x05PLAIN\0\0\0\x04\0u\0p\0"),
    (0, b"\0\x0a\0\x1f\0\0\0\0\x10\0\0\x01"),
    (0, b"\0\x0a\0\x28\x01/\0\0"),
    (1, b"\0\x14\0\x0a\0"),
];

/// Plays one input; its first byte says what the others are. Returns how many messages were published by it.
#[must_use]
pub fn amqp(input: &[u8]) -> u64 {
    let Some((kind, rest)) = input.split_first() else { return 0 };
    let mut broker = StandIn::new(kind >> 3);
    if kind & 7 > 1 {
        broker.receive(&PROTOCOL_HEADER);
    }
    if kind & 7 > 2 {
        HANDSHAKE.iter().for_each(|(channel, method)| broker.receive(&frame(1, *channel, method)));
    }
    match kind & 7 {
        0 => table(&Bytes::copy_from_slice(rest)),
        1 | 3 => rest.chunks(13).for_each(|piece| broker.receive(piece)),
        4 => {
            // The properties of a message that is published and got again.
            broker.receive(&frame(1, 1, b"\0\x3c\0\x28\0\0\0\x01q\x01"));
            broker.receive(&frame(2, 1, &[b"\0\x3c\0\0\0\0\0\0\0\0\0\0", rest].concat()));
            broker.receive(&frame(1, 1, b"\0\x3c\0\x46\0\0\x01q\0"));
        }
        _ => frames(rest, &mut broker),
    }
    broker.end()
}

/// Whole frames, each from a byte for type and channel, one for the size, and the payload: so that most inputs get past the framing.
fn frames(mut rest: &[u8], broker: &mut StandIn) {
    while let [head, size, behind @ ..] = rest {
        let (payload, next) = behind.split_at(behind.len().min(usize::from(*size)));
        broker.receive(&frame([1, 2, 3, 8][usize::from(head & 3)], ((head >> 2) + 1) % 3, payload));
        rest = next;
    }
}

fn frame(kind: u8, channel: u8, payload: &[u8]) -> Vec<u8> {
    let size = u32::try_from(payload.len()).unwrap_or(u32::MAX).to_be_bytes();
    [&[kind, 0, channel], &size[..], payload, &[0xce]].concat()
}

/// The check and the decoder agree, and what was decoded is written as a table again.
fn table(contents: &Bytes) {
    let decoded = field_table::decode(contents, contents);
    assert_eq!(decoded.is_ok(), field_table::validate(contents).is_ok());
    if let Ok(headers) = decoded {
        let mut written = BytesMut::new();
        field_table::encode(&headers, &mut written);
        assert_eq!(field_table::validate(&written[4..]), Ok(()));
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_corpus_hurts_nobody_and_gets_as_far_as_publishing() {
        let inputs = include_str!("../corpus/amqp.hex").split_ascii_whitespace();
        let published: u64 =
            inputs.map(|digits| super::amqp(&braid_types::from_hexadecimal(digits.as_bytes()).unwrap())).sum();
        assert!(published > 100, "{published}");
    }
}
