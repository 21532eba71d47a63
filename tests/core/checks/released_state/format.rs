//! Lists the format of state files as the types of this program define it, whatever a single file happens to contain.
//!
//! A deserializer without input does that: it gives each type a value of the kind that the type asks for, and records the request.

use std::collections::{BTreeMap, BTreeSet};

use rce_analysis::history::SavedState;
use serde::de::value::{Error, StrDeserializer};
use serde::de::{self, DeserializeSeed, Visitor};
use serde::{Deserialize, forward_to_deserialize_any};

/// How often a state is read. Each visit of an enum takes its next variant, so this reaches all variants of nested enums.
const ROUNDS: usize = 400;

/// A text that is a valid node id, and valid Base64.
const TEXT: &str = "0000000000000000000000000000000000000000";

/// Lists the format with one line for each value, such as `.seeds[]: one of tcp, unix` or `.seeds[].tcp.port: u16`.
///
/// With the lines of a released format, it leaves out the fields that this format lacks, as a released file does. It fails if
/// such a field has no default.
pub(super) fn list_format(released: Option<&BTreeSet<String>>) -> BTreeSet<String> {
    let known =
        released.map(|lines| lines.iter().map(|line| line.split_once(':').unwrap().0.to_owned()).collect());
    let mut record = Record { known, lines: BTreeSet::new(), visits: BTreeMap::new() };

    for _ in 0..ROUNDS {
        SavedState::deserialize(Tracer { record: &mut record, path: "state".to_owned() }).unwrap();
    }
    record.lines
}

struct Record {
    /// The paths of the values that are read; `None` for all.
    known: Option<BTreeSet<String>>,
    lines: BTreeSet<String>,
    /// How often each enum was read, by path.
    visits: BTreeMap<String, usize>,
}

/// The deserializer of the value at one path.
struct Tracer<'a> {
    record: &'a mut Record,
    path: String,
}

impl Tracer<'_> {
    fn add_line(&mut self, kind: &str) {
        self.record.lines.insert(format!("{}: {kind}", self.path));
    }

    fn enter(&mut self, step: &str) -> Tracer<'_> {
        Tracer { record: self.record, path: format!("{}{step}", self.path) }
    }

    /// Selects the fields or variants of `names` that are read.
    fn select(&self, names: &[&'static str]) -> Vec<&'static str> {
        let is_known = |name: &&str| {
            self.record.known.as_ref().is_none_or(|known| known.contains(&format!("{}.{name}", self.path)))
        };
        names.iter().copied().filter(is_known).collect()
    }
}

macro_rules! trace_scalars {
    ($($method:ident $kind:literal $visit:ident($($value:expr)?),)*) => {$(
        fn $method<V: Visitor<'de>>(mut self, visitor: V) -> Result<V::Value, Error> {
            self.add_line($kind);
            visitor.$visit($($value)?)
        }
    )*};
}

impl<'de> de::Deserializer<'de> for Tracer<'_> {
    type Error = Error;

    trace_scalars! {
        deserialize_bool "bool" visit_bool(false),
        deserialize_u8 "u8" visit_u8(0),
        deserialize_u16 "u16" visit_u16(0),
        deserialize_u32 "u32" visit_u32(0),
        deserialize_u64 "u64" visit_u64(0),
        deserialize_i32 "i32" visit_i32(0),
        deserialize_i64 "i64" visit_i64(0),
        deserialize_f32 "f32" visit_f32(0.0),
        deserialize_f64 "f64" visit_f64(0.0),
        deserialize_str "text" visit_str(TEXT),
        deserialize_string "text" visit_str(TEXT),
        deserialize_unit "nothing" visit_unit(),
    }

    forward_to_deserialize_any!(i8 i16 char bytes byte_buf unit_struct tuple_struct identifier ignored_any);

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Error> {
        Err(de::Error::custom(format!("{} has a kind of type that this test does not know", self.path)))
    }

    fn deserialize_option<V: Visitor<'de>>(mut self, visitor: V) -> Result<V::Value, Error> {
        self.add_line("optional");
        visitor.visit_some(self.enter("?"))
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(mut self, visitor: V) -> Result<V::Value, Error> {
        self.add_line("list");
        visitor.visit_seq(Parts { parent: self, steps: vec!["[]".to_owned()] })
    }

    fn deserialize_tuple<V: Visitor<'de>>(mut self, length: usize, visitor: V) -> Result<V::Value, Error> {
        self.add_line(&format!("list of {length}"));
        let steps = (0..length).rev().map(|n| format!("[{n}]")).collect();
        visitor.visit_seq(Parts { parent: self, steps })
    }

    fn deserialize_map<V: Visitor<'de>>(mut self, visitor: V) -> Result<V::Value, Error> {
        self.add_line("map");
        visitor.visit_map(Parts { parent: self, steps: vec!["{}".to_owned()] })
    }

    fn deserialize_struct<V: Visitor<'de>>(
        mut self,
        _: &str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.add_line("object");
        let steps = self.select(fields).iter().map(|field| format!(".{field}")).collect();
        visitor.visit_map(Parts { parent: self, steps })
    }

    fn deserialize_enum<V: Visitor<'de>>(
        mut self,
        _: &str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let sorted = Vec::from_iter(BTreeSet::from_iter(variants.iter().copied()));
        self.add_line(&format!("one of {}", sorted.join(", ")));

        let variants = self.select(variants);
        let visits = self.record.visits.entry(self.path.clone()).or_default();
        *visits += 1;
        let name = variants[*visits % variants.len()];
        visitor.visit_enum(Variant { name, content: self.enter(&format!(".{name}")) })
    }
}

/// The items of a list, the fields of an object, or the entry of a map.
struct Parts<'a> {
    parent: Tracer<'a>,
    /// What each part adds to the path. The last is read first.
    steps: Vec<String>,
}

impl<'de> de::SeqAccess<'de> for Parts<'_> {
    type Error = Error;

    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, Error> {
        let Some(step) = self.steps.pop() else { return Ok(None) };
        seed.deserialize(self.parent.enter(&step)).map(Some)
    }
}

impl<'de> de::MapAccess<'de> for Parts<'_> {
    type Error = Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, Error> {
        let Some(step) = self.steps.last() else { return Ok(None) };
        match step.strip_prefix('.') {
            Some(field) => seed.deserialize(StrDeserializer::new(field)).map(Some),
            None => seed.deserialize(self.parent.enter("{key}")).map(Some),
        }
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, Error> {
        let step = self.steps.pop().unwrap();
        seed.deserialize(self.parent.enter(&step))
    }
}

/// One variant of an enum.
struct Variant<'a> {
    name: &'static str,
    content: Tracer<'a>,
}

impl<'de> de::EnumAccess<'de> for Variant<'_> {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<V: DeserializeSeed<'de>>(self, seed: V) -> Result<(V::Value, Self), Error> {
        Ok((seed.deserialize(StrDeserializer::<Error>::new(self.name))?, self))
    }
}

impl<'de> de::VariantAccess<'de> for Variant<'_> {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        <()>::deserialize(self.content)
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, Error> {
        seed.deserialize(self.content)
    }

    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Error> {
        de::Deserializer::deserialize_tuple(self.content, length, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        de::Deserializer::deserialize_struct(self.content, "", fields, visitor)
    }
}
