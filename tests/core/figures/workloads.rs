//! The applications that write the judge's keys, and the changes that they make.

use super::keyspace::Keyspace;
use super::random::Random;

/// Keys that one application writes.
pub(super) struct Family {
    /// The longest label that the keys may have. A longer one would have an id or a name.
    pub(super) prefix: &'static str,
    /// Writes the name of a key from a random number.
    write_name: fn(u64) -> String,
    /// The mean bytes of a value. Each value has from half to one and a half of them.
    value_bytes: usize,
    /// The share of the keys with a TTL.
    pub(super) expiring: f64,
    /// The most keys that one import writes.
    most_keys: usize,
    /// How many keys come together, because they share a slot that is not large.
    pub(super) keys_per_tag: f64,
}

const fn family(
    prefix: &'static str,
    write_name: fn(u64) -> String,
    value_bytes: usize,
    expiring: f64,
    most_keys: usize,
) -> Family {
    Family { prefix, write_name, value_bytes, expiring, most_keys, keys_per_tag: 1.0 }
}

pub(super) static FAMILIES: [Family; 15] = [
    family("session", |id| format!("session:{id}"), 200, 1.0, 20_000),
    family("prod:reports", |id| format!("prod:reports:{id}"), 9000, 0.0, 4000),
    family("prod:carts", |id| format!("prod:carts:{id}"), 400, 0.5, 15_000),
    family("prod:exports", |id| format!("prod:exports:{{2027}}:{id}"), 20_000, 0.0, 2000),
    family("bull:mail", |id| format!("bull:{{mail}}:{id}"), 900, 0.0, 8000),
    family("bull:sms", |id| format!("bull:{{sms}}:{id}"), 300, 0.0, 8000),
    family("celery-task-meta", |id| format!("celery-task-meta-{id:016x}-41d4"), 600, 1.0, 15_000),
    family(":1:views.cache", |id| format!(":1:views.cache.{id:032x}"), 3000, 1.0, 5000),
    family("lock", |id| format!("lock_{id}"), 1, 1.0, 50_000),
    family("query", |id| format!("query:{id}:{}", "q".repeat(1500)), 100, 1.0, 5000),
    family("video", |id| format!("video:{id}"), 5_000_000, 0.0, 6),
    family("user", |id| format!("user:{}:cart", write_word(id)), 150, 0.0, 10_000),
    family("rate", |id| format!("rate:{}@example.com:{id}", write_word(id % 3)), 10, 1.0, 3000),
    family("", |id| format!("+1555555012{}:{id}", id % 2), 10, 0.0, 3000),
    Family {
        keys_per_tag: 12.0,
        ..family("order", |id| format!("{{order:{}}}:{id}", id % 1000), 250, 0.0, 12_000)
    },
];

/// Writes a name that could be that of a person, such as `bamiko`.
pub(super) fn write_word(mut number: u64) -> String {
    let mut word = String::new();
    for _ in 0..3 {
        word.push(b"ghklmnprst"[(number % 10) as usize].into());
        word.push(b"aeiou"[(number / 10 % 5) as usize].into());
        number /= 50;
    }
    word
}

impl Family {
    fn write(&self, keyspace: &mut Keyspace, count: usize, random: &mut Random) {
        for _ in 0..count {
            let name = (self.write_name)(random.draw_bits() >> 20);
            let value_bytes = random.draw(self.value_bytes / 2..=self.value_bytes * 3 / 2);
            keyspace.insert(self.prefix, name, value_bytes, random.has_chance(self.expiring));
        }
    }
}

pub(super) fn import_keys(keyspace: &mut Keyspace, random: &mut Random) -> String {
    let family = &FAMILIES[random.draw(0..=FAMILIES.len() - 1)];
    let count = random.draw(family.most_keys / 5..=family.most_keys);
    family.write(keyspace, count, random);
    format!("{count} new keys of {:?}", family.prefix)
}

/// Imports keys, deletes most keys of an application, or lets keys expire. Returns what it has done.
pub(super) fn change_keys(keyspace: &mut Keyspace, random: &mut Random) -> String {
    let share = random.choose(&[0.3, 0.9, 1.0]);
    match random.draw(0..=3) {
        0 => {
            let Some(family) = keyspace.iter().next().map(|key| key.family) else { return String::new() };
            keyspace.remove(|key| key.family == family && random.has_chance(share));
            format!("{share} of {family:?} deleted")
        }
        1 => {
            keyspace.remove(|key| key.has_ttl && random.has_chance(share));
            format!("{share} of the keys with a TTL expired")
        }
        _ => import_keys(keyspace, random),
    }
}
