//! One generic visitor for all generated structures. Deriving one per type takes much longer to compile. So does
//! inlining, by which every enclosing structure is optimised with a copy of its members' code.

use std::fmt;
use std::marker::PhantomData;

use serde::de::{DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, Visitor};

/// A type generated from the API model.
pub(super) trait Structure: Default {
    /// The structure's name, and the names of its members.
    const NAMES: (&'static str, &'static [&'static str]);

    /// Deserializes the member with this index in `NAMES`.
    fn read<'de, A: MapAccess<'de>>(&mut self, index: usize, from: &mut A) -> Result<(), A::Error>;
}

/// Deserializes a structure. Missing members keep their defaults, and unknown ones are ignored.
#[inline(never)]
pub(super) fn read<'de, T: Structure, D: Deserializer<'de>>(from: D) -> Result<T, D::Error> {
    let (name, members) = T::NAMES;
    from.deserialize_struct(name, members, StructureVisitor(PhantomData))
}

struct StructureVisitor<T>(PhantomData<T>);

impl<'de, T: Structure> Visitor<'de> for StructureVisitor<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "struct {}", T::NAMES.0)
    }

    #[inline(never)]
    fn visit_map<A: MapAccess<'de>>(self, mut from: A) -> Result<T, A::Error> {
        let (_, members) = T::NAMES;
        let (mut structure, mut seen_mask) = (T::default(), 0_u64);
        while let Some(found) = from.next_key_seed(MemberLookup(members))? {
            let Some((index, name)) = found else {
                from.next_value::<IgnoredAny>()?;
                continue;
            };
            let bit = 1_u64.wrapping_shl(index as u32);
            if seen_mask & bit != 0 {
                return Err(A::Error::duplicate_field(name));
            }
            seen_mask |= bit;
            structure.read(index, &mut from)?;
        }
        Ok(structure)
    }
}

/// Looks up a member by name.
struct MemberLookup(&'static [&'static str]);

impl<'de> DeserializeSeed<'de> for MemberLookup {
    type Value = Option<(usize, &'static str)>;

    fn deserialize<D: Deserializer<'de>>(self, name: D) -> Result<Self::Value, D::Error> {
        name.deserialize_identifier(self)
    }
}

impl Visitor<'_> for MemberLookup {
    type Value = Option<(usize, &'static str)>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the name of a member")
    }

    fn visit_str<E>(self, text: &str) -> Result<Self::Value, E> {
        let members = self.0.iter().copied().enumerate();
        Ok(members.into_iter().find(|(_, name)| *name == text))
    }
}
