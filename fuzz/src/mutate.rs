//! Mutates RESP so that it usually stays valid RESP, which random changes to bytes rarely achieve.

use rce_cluster::model::reply::Reply;

/// Changes bytes at random. Takes the buffer, its used length and the maximum length; returns the new length.
pub type Bytes = fn(&mut [u8], usize, usize) -> usize;

/// Limits and other special values.
const NUMBERS: [i64; 12] =
    [0, 1, -1, 2, 5, 1000, 16383, 16384, u32::MAX as i64, i64::MAX, i64::MIN, 1_760_000_000];

/// Mutates the RESP in the first `size` bytes of `data`, up to a length of `max_size`, and returns the new length. Bytes
/// that are not valid RESP are changed at random.
pub fn resp(data: &mut [u8], size: usize, max_size: usize, seed: u32, bytes: Bytes) -> usize {
    let mut random = Dice(u64::from(seed) << 1 | 1);
    let Some(mut reply) = Reply::from_resp(&data[..size]) else { return bytes(data, size, max_size) };

    for _ in 0..=random.below(3) {
        let leaves = count(&reply);
        let other = nth(&mut reply, &mut random.below(leaves)).clone();
        let chosen = nth(&mut reply, &mut random.below(leaves));
        change(chosen, &other, &mut random, bytes);
    }

    let mut out = Vec::new();
    reply.write_resp(&mut out);
    if out.len() > max_size || Reply::from_resp(&out).is_none() {
        return bytes(data, size, max_size);
    }

    data[..out.len()].copy_from_slice(&out);
    out.len()
}

fn change(reply: &mut Reply, other: &Reply, random: &mut Dice, bytes: Bytes) {
    match random.below(10) {
        0 => *reply = other.clone(),
        1 => *reply = Reply::Nil,
        2 => *reply = Reply::error("ERR unknown command"),
        3 => *reply = Reply::Int(NUMBERS[random.below(NUMBERS.len())]),
        _ => match reply {
            Reply::Bulk(text) => *text = changed(text, bytes),
            Reply::Status(text) => *reply = Reply::Bulk(changed(text.as_bytes(), bytes)),
            Reply::Int(number) => *number = number.wrapping_add(NUMBERS[random.below(NUMBERS.len())]),
            Reply::Array(items) => rearrange(items, other, random),
            Reply::Error { .. } | Reply::Nil => *reply = other.clone(),
        },
    }
}

fn changed(text: &[u8], bytes: Bytes) -> Vec<u8> {
    let mut buffer = text.to_vec();
    buffer.resize(text.len() + 64, 0);
    let max_size = buffer.len();

    let size = bytes(&mut buffer, text.len(), max_size);
    buffer.truncate(size);
    buffer
}

fn rearrange(items: &mut Vec<Reply>, other: &Reply, random: &mut Dice) {
    let index = random.below(items.len() + 1);
    match random.below(4) {
        0 => items.insert(index, other.clone()),
        _ if items.is_empty() => {}
        1 => drop(items.remove(index.min(items.len() - 1))),
        2 => items.truncate(index),
        _ => {
            let other_index = random.below(items.len());
            items.swap(index.min(other_index), other_index);
        }
    }
}

/// Returns the number of replies within this one, including itself.
fn count(reply: &Reply) -> usize {
    1 + reply.array().unwrap_or_default().iter().map(count).sum::<usize>()
}

/// Returns the reply at this index, in the order of the text.
fn nth<'a>(reply: &'a mut Reply, index: &mut usize) -> &'a mut Reply {
    if *index == 0 || !matches!(reply, Reply::Array(_)) {
        return reply;
    }

    *index -= 1;
    let Reply::Array(items) = reply else { unreachable!("checked above") };
    for item in items {
        let within = count(item);
        if *index < within {
            return nth(item, index);
        }
        *index -= within;
    }
    unreachable!("index out of range")
}

/// A pseudo-random number generator.
struct Dice(u64);

impl Dice {
    /// Returns a number below `end`, which must not be 0.
    fn below(&mut self, end: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0.wrapping_mul(0x2545_f491_4f6c_dd1d) >> 33) as usize % end
    }
}
