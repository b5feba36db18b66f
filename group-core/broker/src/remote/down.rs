//! What comes back from another node: what partitions there have for connections here, and answers to this node.

use std::borrow::Cow;

use braid_machine::{Reply, Taken};
use braid_types::{ConnectionId, GroupId, Ticket, Timestamp, Traffic};
use bytes::{BufMut, Bytes, BytesMut};

use super::bytes::{
    Decoded, Reader, Shift, next_record, put_member, put_message, put_piece, put_record, put_refused, put_reply,
};
use crate::memory::Shortage;
use crate::{Figures, GroupDelivery, Inspected, Item, MemberListing};

const ITEMS: u8 = 1;
const ARRIVED: u8 = 2;
const REPLIED: u8 = 3;
const INSPECTED: u8 = 4;
const APPLIED: u8 = 5;
const SHORT: u8 = 6;
const OVERDUE: u8 = 7;

/// What comes from another node.
#[derive(Debug)]
pub(super) enum Down {
    /// Of its partitions, for a connection here.
    Items { connection: ConnectionId, items: Vec<Item> },
    /// Publishes of a connection here are in their partition.
    Arrived { connection: ConnectionId, bytes: usize },
    /// To a command of this node.
    Replied { number: u64, reply: Reply },
    /// What groups look like.
    Inspected { number: u64, groups: Vec<(GroupId, Inspected)> },
    /// All that came before is applied, or nobody knows.
    Applied { number: u64, is_applied: bool },
    /// It has too little of something, or enough again.
    Short(Shortage),
}

pub(super) fn put_items(out: &mut BytesMut, connection: ConnectionId, items: &mut Vec<Item>, now: Timestamp) {
    // These have records of their own, which nodes of earlier versions pass over.
    let overdue: Vec<Item> = items.extract_if(.., |item| matches!(item, Item::Overdue { .. })).collect();
    put_record(out, ITEMS, |out| {
        out.put_u64_le(now.0);
        out.put_u64_le(connection.0);
        out.put_u32_le(u32::try_from(items.len()).unwrap_or(u32::MAX));
        items.drain(..).for_each(|item| put_item(out, &item));
    });
    for item in overdue {
        put_record(out, OVERDUE, |out| {
            out.put_u64_le(connection.0);
            put_item(out, &item);
        });
    }
}

pub(super) fn put_arrived(out: &mut BytesMut, connection: ConnectionId, bytes: usize) {
    put_record(out, ARRIVED, |out| {
        out.put_u64_le(connection.0);
        out.put_u64_le(bytes as u64);
    });
}

pub(super) fn put_replied(out: &mut BytesMut, number: u64, reply: Reply) {
    put_record(out, REPLIED, |out| {
        out.put_u64_le(number);
        put_reply(out, reply);
    });
}

pub(super) fn put_applied(out: &mut BytesMut, number: u64, is_applied: bool) {
    put_record(out, APPLIED, |out| {
        out.put_u64_le(number);
        out.put_u8(u8::from(is_applied));
    });
}

pub(super) fn put_short(out: &mut BytesMut, shortage: Shortage) {
    put_record(out, SHORT, |out| {
        out.put_u8(u8::from(shortage.is_crowded));
        out.put_u8(u8::from(shortage.is_disk_full));
    });
}

pub(super) fn put_inspected(out: &mut BytesMut, number: u64, groups: &[(GroupId, Inspected)]) {
    put_record(out, INSPECTED, |out| {
        out.put_u64_le(number);
        out.put_u32_le(u32::try_from(groups.len()).unwrap_or(u32::MAX));
        for (group, inspected) in groups {
            let Inspected { ready, delayed, unacked, members, .. } = inspected;
            [group.0, *ready, *delayed, *unacked].into_iter().for_each(|number| out.put_u64_le(number));
            out.put_u32_le(u32::try_from(members.len()).unwrap_or(u32::MAX));
            members.iter().for_each(|member| put_listing(out, member));
        }
        // Last, where nodes of earlier versions do not look.
        groups.iter().for_each(|(_, inspected)| put_figures(out, &inspected.figures));
        groups.iter().flat_map(|(_, inspected)| &inspected.members).for_each(|member| out.put_u64_le(member.held_ms));
    });
}

/// Takes the next one out of a parcel; those of a later version are passed over.
pub(super) fn next(input: &mut Bytes, here: Timestamp) -> Decoded<Option<Down>> {
    while let Some((kind, mut reader)) = next_record(input)? {
        return Ok(Some(match kind {
            ITEMS => {
                let shift = Shift { there: Timestamp(reader.u64()?), here };
                let connection = reader.connection()?;
                let count = reader.count()?;
                let mut items = Vec::with_capacity(count);
                for _ in 0..count {
                    items.push(read_item(&mut reader, shift)?);
                }
                Down::Items { connection, items }
            }
            ARRIVED => {
                let connection = reader.connection()?;
                Down::Arrived { connection, bytes: usize::try_from(reader.u64()?).unwrap_or(usize::MAX) }
            }
            REPLIED => Down::Replied { number: reader.u64()?, reply: reader.reply()? },
            INSPECTED => {
                let number = reader.u64()?;
                let mut groups = (0..reader.count()?).map(|_| read_group(&mut reader)).collect::<Decoded<Vec<_>>>()?;
                if !reader.0.is_empty() {
                    for (_, inspected) in &mut groups {
                        inspected.figures = read_figures(&mut reader)?;
                    }
                }
                if !reader.0.is_empty() {
                    for member in groups.iter_mut().flat_map(|(_, inspected)| &mut inspected.members) {
                        member.held_ms = reader.u64()?;
                    }
                }
                Down::Inspected { number, groups }
            }
            OVERDUE => {
                let connection = reader.connection()?;
                Down::Items { connection, items: vec![read_item(&mut reader, Shift { there: here, here })?] }
            }
            APPLIED => Down::Applied { number: reader.u64()?, is_applied: reader.flag()? },
            SHORT => Down::Short(Shortage { is_crowded: reader.flag()?, is_disk_full: reader.flag()? }),
            _ => continue,
        }));
    }
    Ok(None)
}

fn put_item(out: &mut BytesMut, item: &Item) {
    match item {
        Item::Deliver(delivery) => {
            out.put_u8(1);
            out.put_u32_le(delivery.attachment);
            out.put_u64_le(delivery.delivery.0);
            out.put_u8(u8::from(delivery.settled) | u8::from(delivery.redelivered) << 1);
            out.put_u32_le(delivery.delivery_count);
            put_message(out, &delivery.message);
        }
        Item::Confirmed { ticket, refused } => {
            out.put_u8(2);
            out.put_u64_le(ticket.0);
            put_refused(out, *refused);
        }
        Item::ConfirmedPart { join, refused } => {
            out.put_u8(3);
            out.put_u64_le(*join);
            put_refused(out, *refused);
        }
        Item::Attached { attachment, result } => {
            out.put_u8(4);
            out.put_u32_le(*attachment);
            put_refused(out, result.err());
            put_member(out, result.unwrap_or_default());
        }
        Item::Got { ticket, attachment, taken } => {
            out.put_u8(5);
            out.put_u64_le(ticket.0);
            out.put_u32_le(*attachment);
            put_refused(out, taken.as_ref().err().copied());
            let taken = taken.as_ref().ok().and_then(Option::as_ref);
            out.put_u8(u8::from(taken.is_some()));
            if let Some((taken, message)) = taken {
                put_taken(out, taken);
                put_message(out, message);
            }
        }
        Item::WindowSet { attachment } => put_attachment(out, 6, *attachment),
        Item::Detached { attachment } => put_attachment(out, 7, *attachment),
        Item::Cancelled { attachment } => put_attachment(out, 8, *attachment),
        Item::Overdue { attachment } => put_attachment(out, 9, *attachment),
        // Nobody but the connection's own node has these for it.
        Item::Direct { .. }
        | Item::Moved { .. }
        | Item::Done(_)
        | Item::RightsChanged
        | Item::Synced
        | Item::Event(_) => out.put_u8(0),
    }
}

fn read_item(reader: &mut Reader, shift: Shift) -> Decoded<Item> {
    Ok(match reader.u8()? {
        1 => {
            let (attachment, delivery, flags) = (reader.u32()?, reader.delivery()?, reader.u8()?);
            let (settled, redelivered) = (flags & 1 != 0, flags & 2 != 0);
            let (delivery_count, message) = (reader.u32()?, shift.message(reader.message()?));
            Item::Deliver(GroupDelivery {
                attachment,
                delivery,
                settled,
                redelivered,
                delivery_count,
                acquired_count: 0,
                message,
            })
        }
        2 => Item::Confirmed { ticket: Ticket(reader.u64()?), refused: reader.refused()? },
        3 => Item::ConfirmedPart { join: reader.u64()?, refused: reader.refused()? },
        4 => {
            let (attachment, refused, member) = (reader.u32()?, reader.refused()?, reader.member()?);
            Item::Attached { attachment, result: refused.map_or(Ok(member), Err) }
        }
        5 => {
            let (ticket, attachment, refused) = (Ticket(reader.u64()?), reader.u32()?, reader.refused()?);
            let taken =
                if reader.flag()? { Some((read_taken(reader)?, shift.message(reader.message()?))) } else { None };
            Item::Got { ticket, attachment, taken: refused.map_or(Ok(taken), Err) }
        }
        6 => Item::WindowSet { attachment: reader.u32()? },
        7 => Item::Detached { attachment: reader.u32()? },
        8 => Item::Cancelled { attachment: reader.u32()? },
        9 => Item::Overdue { attachment: reader.u32()? },
        _ => return Err(braid_types::CorruptBytes { what: "item of another node" }),
    })
}

fn put_attachment(out: &mut BytesMut, kind: u8, attachment: u32) {
    out.put_u8(kind);
    out.put_u32_le(attachment);
}

fn put_taken(out: &mut BytesMut, taken: &Taken) {
    put_member(out, taken.member);
    out.put_u64_le(taken.delivery.0);
    out.put_u64_le(taken.message.index.0);
    out.put_u32_le(taken.message.position);
    out.put_u8(u8::from(taken.redelivered));
    out.put_u32_le(taken.delivery_count);
    out.put_u64_le(taken.remaining);
}

fn read_taken(reader: &mut Reader) -> Decoded<Taken> {
    Ok(Taken {
        member: reader.member()?,
        delivery: reader.delivery()?,
        message: reader.message_id()?,
        redelivered: reader.flag()?,
        delivery_count: reader.u32()?,
        acquired_count: 0,
        remaining: reader.u64()?,
    })
}

fn put_listing(out: &mut BytesMut, member: &MemberListing) {
    put_piece(out, member.protocol.as_bytes());
    out.put_u64_le(member.node);
    out.put_u64_le(member.connection);
    put_piece(out, member.peer.as_bytes());
    put_piece(out, member.label.as_bytes());
    out.put_u64_le(member.credit_messages.map_or(0, |credit| credit.saturating_add(1)));
    out.put_u64_le(member.unacked);
    out.put_i32_le(member.priority);
    for text in [member.filter.as_deref(), member.skipped.as_deref()] {
        out.put_u8(u8::from(text.is_some()));
        put_piece(out, text.unwrap_or_default().as_bytes());
    }
}

fn read_listing(reader: &mut Reader) -> Decoded<MemberListing> {
    let optional = |reader: &mut Reader| -> Decoded<Option<String>> {
        let (is_some, text) = (reader.flag()?, reader.text()?);
        Ok(is_some.then_some(text))
    };
    Ok(MemberListing {
        protocol: Cow::Owned(reader.text()?),
        node: reader.u64()?,
        connection: reader.u64()?,
        peer: reader.text()?,
        label: reader.text()?,
        credit_messages: reader.u64()?.checked_sub(1),
        unacked: reader.u64()?,
        held_ms: 0,
        priority: reader.u32()?.cast_signed(),
        filter: optional(reader)?,
        skipped: optional(reader)?.map(Cow::Owned),
    })
}

fn read_group(reader: &mut Reader) -> Decoded<(GroupId, Inspected)> {
    let (group, ready, delayed, unacked) = (GroupId(reader.u64()?), reader.u64()?, reader.u64()?, reader.u64()?);
    let members = (0..reader.count()?).map(|_| read_listing(reader)).collect::<Decoded<Vec<_>>>()?;
    let figures = Figures { present_members: members.len() as u64, ..Figures::default() };
    Ok((group, Inspected { ready, delayed, unacked, members, figures }))
}

fn put_figures(out: &mut BytesMut, figures: &Figures) {
    out.put_u64_le(figures.present_members);
    out.put_u64_le(figures.ready_bytes);
    for Traffic { published, delivered, redelivered, accepted } in [figures.total, figures.lately] {
        [published, delivered, redelivered, accepted].into_iter().for_each(|count| out.put_u64_le(count));
    }
}

fn read_figures(reader: &mut Reader) -> Decoded<Figures> {
    let (present_members, ready_bytes) = (reader.u64()?, reader.u64()?);
    let mut traffic = || -> Decoded<Traffic> {
        Ok(Traffic {
            published: reader.u64()?,
            delivered: reader.u64()?,
            redelivered: reader.u64()?,
            accepted: reader.u64()?,
        })
    };
    Ok(Figures { present_members, ready_bytes, total: traffic()?, lately: traffic()? })
}
