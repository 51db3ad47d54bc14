//! Validating wrappers for serde's `MapAccess` and `SeqAccess`.

use std::fmt;
use std::marker::PhantomData;

use serde::de::{DeserializeSeed, Deserializer, IgnoredAny, IntoDeserializer, MapAccess, SeqAccess, Visitor};

use super::check::{CheckedSeed, Context};
use super::constraint::Constraint;
use super::model::{Member, Shape};
use super::violation::Path;

/// All kinds of map in one type, so that the large request visitors are monomorphised only once.
pub(super) enum Map<'c, A> {
    Structure(StructureMembers<'c, A>),
    Entries(Entries<'c, A>),
    /// An item or the inside of an attribute value. Names are unconstrained, and all values share this context.
    Unconstrained(A, Context<'c>),
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for Map<'_, A> {
    type Error = A::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, A::Error> {
        match self {
            Self::Structure(members) => members.next_key_seed(seed),
            Self::Entries(entries) => entries.next_key_seed(seed),
            Self::Unconstrained(inner, _) => inner.next_key_seed(seed),
        }
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, A::Error> {
        let (inner, context) = match self {
            Self::Structure(members) => {
                let (inner, context) = (&mut members.inner, members.context);
                (inner, members.current.map_or(*context, |member| member_context(context, member)))
            }
            Self::Entries(entries) => {
                let context = Context {
                    shape: entries.value,
                    path: Path::Entry(&entries.context.path, &entries.name),
                    required: true,
                    is_nested: false,
                    log: entries.context.log,
                };
                (&mut entries.inner, context)
            }
            Self::Unconstrained(inner, context) => (inner, *context),
        };
        inner.next_value_seed(CheckedSeed { seed, context })
    }
}

/// The members of a structure: unknown ones are skipped (WIRE-012), missing ones are recorded at the end.
pub(super) struct StructureMembers<'c, A> {
    inner: A,
    members: &'static [Member],
    context: &'c Context<'c>,
    /// One bit for each member that has been read. No structure of the API has more than 64 members.
    seen_mask: u64,
    /// The member whose value is read next.
    current: Option<&'static Member>,
}

impl<'c, A> StructureMembers<'c, A> {
    pub(super) fn new(inner: A, members: &'static [Member], context: &'c Context<'c>) -> Self {
        Self { inner, members, context, seen_mask: 0, current: None }
    }

    fn record_missing_members(&self) {
        if let Path::Element(list, _) = &self.context.path
            && self.seen_mask == 0
            && self.context.shape.name == "TransactWriteItem"
        {
            self.context.log.record_violation(list, self.context.shape, Constraint::MissingAction);
        }
        for (position, member) in self.members.iter().enumerate() {
            if member.required && self.seen_mask & bit(position) == 0 {
                member_context(self.context, member).record_violation(Constraint::NotNull);
            }
        }
    }
}

fn member_context<'c>(context: &'c Context<'c>, member: &'static Member) -> Context<'c> {
    Context {
        shape: &member.shape,
        path: Path::Member(&context.path, member),
        required: member.required,
        is_nested: false,
        log: context.log,
    }
}

fn bit(position: usize) -> u64 {
    1_u64.wrapping_shl(position as u32)
}

impl<'de, A: MapAccess<'de>> StructureMembers<'_, A> {
    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, A::Error> {
        loop {
            match self.inner.next_key_seed(MemberLookup(self.members))? {
                None => {
                    self.record_missing_members();
                    return Ok(None);
                }
                Some(None) => {
                    self.inner.next_value::<IgnoredAny>()?;
                }
                Some(Some((position, member))) => {
                    self.seen_mask |= bit(position);
                    self.current = Some(member);
                    return seed.deserialize(member.name.as_str().into_deserializer()).map(Some);
                }
            }
        }
    }
}

/// Looks up a member by name.
struct MemberLookup(&'static [Member]);

impl<'de> DeserializeSeed<'de> for MemberLookup {
    type Value = Option<(usize, &'static Member)>;

    fn deserialize<D: Deserializer<'de>>(self, name: D) -> Result<Self::Value, D::Error> {
        name.deserialize_str(self)
    }
}

impl Visitor<'_> for MemberLookup {
    type Value = Option<(usize, &'static Member)>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a member name")
    }

    fn visit_str<E>(self, name: &str) -> Result<Self::Value, E> {
        Ok(self.0.iter().enumerate().find(|(_, member)| member.name == name))
    }
}

pub(super) struct Elements<'c, A> {
    pub(super) inner: A,
    pub(super) element: &'static Shape,
    pub(super) context: &'c Context<'c>,
    /// The number of elements read so far.
    pub(super) count: &'c mut usize,
}

impl<'de, A: SeqAccess<'de>> SeqAccess<'de> for Elements<'_, A> {
    type Error = A::Error;

    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, A::Error> {
        let context = Context {
            shape: self.element,
            path: Path::Element(&self.context.path, *self.count),
            required: true,
            is_nested: false,
            log: self.context.log,
        };
        let element = self.inner.next_element_seed(CheckedSeed { seed, context })?;
        *self.count += usize::from(element.is_some());
        Ok(element)
    }
}

pub(super) struct Entries<'c, A> {
    inner: A,
    key: &'static Shape,
    value: &'static Shape,
    context: &'c Context<'c>,
    /// The number of entries read so far.
    count: &'c mut usize,
    /// The key of the current entry.
    name: String,
}

impl<'c, A> Entries<'c, A> {
    pub(super) fn new(
        inner: A,
        key: &'static Shape,
        value: &'static Shape,
        context: &'c Context<'c>,
        count: &'c mut usize,
    ) -> Self {
        Self { inner, key, value, context, count, name: String::new() }
    }
}

impl<'de, A: MapAccess<'de>> Entries<'_, A> {
    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, A::Error> {
        let Some(name) = self.inner.next_key::<String>()? else {
            return Ok(None);
        };
        self.name = name;
        *self.count += 1;
        let context = Context { shape: self.key, path: Path::Key(&self.context.path, &self.name), ..*self.context };
        context.check_text(&self.name);
        seed.deserialize(self.name.as_str().into_deserializer()).map(Some)
    }
}

/// The empty map or list that replaces null. It never calls the seed, which avoids monomorphising it again.
pub(super) struct EmptyAccess<E>(PhantomData<E>);

impl<E> EmptyAccess<E> {
    pub(super) fn new() -> Self {
        Self(PhantomData)
    }
}

impl<'de, E: serde::de::Error> MapAccess<'de> for EmptyAccess<E> {
    type Error = E;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, _: K) -> Result<Option<K::Value>, E> {
        Ok(None)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, _: V) -> Result<V::Value, E> {
        Err(E::custom("a value without a name"))
    }
}

impl<'de, E: serde::de::Error> SeqAccess<'de> for EmptyAccess<E> {
    type Error = E;

    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, _: T) -> Result<Option<T::Value>, E> {
        Ok(None)
    }
}
