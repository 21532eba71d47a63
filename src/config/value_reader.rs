//! Gives a merged value to serde, with errors that keep their kind. The deserialiser of the `config` crate turns an unknown key
//! and a wrong type into `ConfigError::Message`, which holds only text, and repeats the value in that text.

use std::fmt;

use config::{Value, ValueKind};
use serde::de::value::StrDeserializer;
use serde::de::{DeserializeSeed, Deserializer, Error, Expected, MapAccess, SeqAccess, Unexpected, Visitor};

/// Why a value does not fit its type.
#[derive(Debug, thiserror::Error)]
pub(super) enum Mismatch {
    /// The section has a key that is none of these.
    #[error("has an unknown key")]
    UnknownKey(&'static [&'static str]),
    /// Any other reason, as it is printed.
    #[error("{0}")]
    Invalid(String),
}

#[derive(Debug, thiserror::Error)]
#[error("{mismatch}")]
pub(super) struct ReadError {
    /// The path from the value that was read, such as `tls.ca_file` or `seeds[1]`. For an unknown key, the path of its section.
    pub(super) key: String,
    pub(super) mismatch: Mismatch,
}

impl ReadError {
    /// Puts the key or the index of the enclosing value before the path.
    fn prepend_key(self, key: &str) -> Self {
        let dot = if self.key.is_empty() || self.key.starts_with('[') { "" } else { "." };
        Self { key: format!("{key}{dot}{}", self.key), ..self }
    }
}

impl Error for ReadError {
    fn custom<T: fmt::Display>(message: T) -> Self {
        Self { key: String::new(), mismatch: Mismatch::Invalid(message.to_string()) }
    }
    fn unknown_field(_: &str, known: &'static [&'static str]) -> Self {
        Self { key: String::new(), mismatch: Mismatch::UnknownKey(known) }
    }
    /// Names only the type that was found, because the value may be a secret.
    fn invalid_type(found: Unexpected<'_>, wanted: &dyn Expected) -> Self {
        let found = match found {
            Unexpected::Seq => "a list",
            Unexpected::Map => "a map",
            Unexpected::Unit => "nothing",
            Unexpected::Str(_) => "text",
            Unexpected::Bool(_) => "true or false",
            // A `Value` has no other kinds.
            _ => "a number",
        };
        Self::custom(format_args!("found {found}, wanted {wanted}"))
    }
    fn invalid_value(found: Unexpected<'_>, wanted: &dyn Expected) -> Self {
        Self::invalid_type(found, wanted)
    }
}

/// Deserialises a value as it is. The functions of [`rce_cluster::model::units`] convert text into numbers.
pub(super) struct ValueReader<'a>(pub(super) &'a Value);

impl<'de> Deserializer<'de> for ValueReader<'_> {
    type Error = ReadError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        match &self.0.kind {
            ValueKind::Nil => visitor.visit_unit(),
            ValueKind::Boolean(value) => visitor.visit_bool(*value),
            ValueKind::I64(number) => visitor.visit_i64(*number),
            ValueKind::I128(number) => visitor.visit_i128(*number),
            ValueKind::U64(number) => visitor.visit_u64(*number),
            ValueKind::U128(number) => visitor.visit_u128(*number),
            ValueKind::Float(number) => visitor.visit_f64(*number),
            ValueKind::String(text) => visitor.visit_str(text),
            ValueKind::Array(items) => visitor.visit_seq(Items(items.iter().enumerate())),
            ValueKind::Table(table) => visitor.visit_map(Entries { rest: table.iter(), current: None }),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        if self.0.kind == ValueKind::Nil { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        self.deserialize_any(ListVisitor(visitor))
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf unit unit_struct newtype_struct tuple
        tuple_struct map struct enum identifier ignored_any
    }
}

/// Wraps a visitor so that its error message uses "a list", as the documentation does, instead of serde's "a sequence".
struct ListVisitor<V>(V);

impl<'de, V: Visitor<'de>> Visitor<'de> for ListVisitor<V> {
    type Value = V::Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list")
    }
    fn visit_seq<A: SeqAccess<'de>>(self, items: A) -> Result<V::Value, A::Error> {
        self.0.visit_seq(items)
    }
}

/// The items of a list, with their indices.
struct Items<I>(I);

impl<'de, 'a, I: Iterator<Item = (usize, &'a Value)>> SeqAccess<'de> for Items<I> {
    type Error = ReadError;

    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, ReadError> {
        let Some((index, item)) = self.0.next() else { return Ok(None) };
        seed.deserialize(ValueReader(item))
            .map(Some)
            .map_err(|error| error.prepend_key(&format!("[{index}]")))
    }
}

struct Entries<'a, I> {
    rest: I,
    /// The entry whose key was read last.
    current: Option<(&'a String, &'a Value)>,
}

impl<'de, 'a, I: Iterator<Item = (&'a String, &'a Value)>> MapAccess<'de> for Entries<'a, I> {
    type Error = ReadError;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, ReadError> {
        self.current = self.rest.next();
        self.current.map(|(key, _)| seed.deserialize(StrDeserializer::new(key))).transpose()
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, ReadError> {
        let (key, value) = self.current.ok_or_else(|| ReadError::custom("found a value without a key"))?;
        seed.deserialize(ValueReader(value)).map_err(|error| error.prepend_key(key))
    }
}
