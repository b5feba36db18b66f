//! The headers `CC` and `BCC`: further routing keys that a message goes by, as in RabbitMQ. Who gets it sees `CC`, never
//! `BCC`.

use alloc::{boxed::Box, format, string::String, vec::Vec};

use braid_types::{Copies, HeaderValue};
use bytes::{Bytes, BytesMut};

use crate::{
    Exception, ReplyCode,
    field_table::{decode, split_field},
    properties::without_header,
};

const SHOWN: &[u8] = b"CC";
const HIDDEN: &[u8] = b"BCC";

/// The further keys of a message whose headers are `table`, in `block`; and the block as receivers are to see it.
pub(crate) fn take(table: &[u8], block: &Bytes) -> Result<(Option<Box<Copies>>, Bytes), Exception> {
    let (mut keys, mut is_hidden) = (Vec::new(), false);
    let mut rest = table;
    while !rest.is_empty() {
        let (name, field) = split_field(&mut rest)?;
        if name != SHOWN && name != HIDDEN {
            continue;
        }
        is_hidden |= name == HIDDEN;
        let values = decode(field, block)?.into_iter().next().map(|(_, value)| value);
        let Some(HeaderValue::List(values)) = values else { return Err(unacceptable(name)) };
        for value in values {
            if let HeaderValue::Text(key) = value {
                keys.push(key);
            }
        }
    }
    let keys = (!keys.is_empty()).then(|| Box::new(Copies(keys)));
    if !is_hidden {
        return Ok((keys, block.clone()));
    }
    let mut shown = BytesMut::with_capacity(block.len());
    without_header(block, HIDDEN, &mut shown)?;
    Ok((keys, shown.freeze()))
}

fn unacceptable(name: &[u8]) -> Exception {
    let text = format!("unacceptable type in header '{}': a list of texts is expected", String::from_utf8_lossy(name));
    Exception::new(ReplyCode::PreconditionFailed, text)
}
