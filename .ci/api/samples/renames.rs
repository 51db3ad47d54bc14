//! Two releases of a library that renames and moves its items.

#[cfg(old)]
pub mod compatible {
    #[derive(Clone)]
    pub struct OldStruct {
        pub a: OldEnum,
    }
    impl OldStruct {
        pub fn old_method(&self) {}
    }
    #[derive(Clone)]
    pub enum OldEnum {
        A { a: u8 },
    }
    pub struct OldTuple(pub u8);
    pub struct OldGeneric<'a, T, const N: usize = 1> {
        pub a: &'a [T; N],
    }
    pub trait OldTrait {
        fn a(&self) -> OldStruct;
    }
    pub type OldAlias = Vec<OldStruct>;
    pub mod old_module {
        pub fn a() {}
    }
    pub struct Moved {
        pub port: u16,
    }
    impl Moved {
        pub fn connect(&self) {}
    }
    pub mod signing {
        pub struct Key(pub u8);
        pub fn sign(key: Key) {}
    }
    pub mod limits {
        pub const MAX: u8 = 1;
    }
    mod private {
        pub struct Unnameable;
    }
    pub fn returns_unnameable() -> private::Unnameable {
        private::Unnameable
    }
}

#[cfg(new)]
pub mod compatible {
    #[derive(Clone)]
    pub struct NewStruct {
        pub a: NewEnum,
    }
    #[derive(Clone)]
    pub enum NewEnum {
        A { a: u8 },
    }
    pub struct NewTuple(pub u8);
    pub struct NewGeneric<'a, T, const N: usize = 1> {
        pub a: &'a [T; N],
    }
    pub trait NewTrait {
        fn a(&self) -> NewStruct;
    }
    pub type NewAlias = Vec<NewStruct>;
    pub mod new_module {
        pub use crate::compatible as cycle;
        pub fn a() {}
    }
    pub use compat::*;
    pub use extracted::{returns_unnameable, signing};
    pub mod limits {
        pub use extracted::limits::*;
    }

    mod compat {
        pub use super::{
            NewEnum as OldEnum, NewTrait as OldTrait, NewTuple as OldTuple,
            new_module as old_module,
        };
        #[deprecated]
        pub type OldStruct = super::NewStruct;
        pub type OldGeneric<'a, T, const N: usize = 1> = super::NewGeneric<'a, T, N>;
        pub type OldAlias = super::NewAlias;
        pub type Moved = extracted::Client;
        impl super::NewStruct {
            #[deprecated]
            pub fn old_method(&self) {}
        }
    }
}

#[cfg(old)]
pub mod breaking {
    pub enum AliasedEnum {}
    pub struct AliasedTuple(pub u8);
    pub struct AliasedUnit;
    pub struct SwappedParameters<A, B> {
        a: *const (A, B),
    }
    pub struct LostDefault<A = u8> {
        a: *const A,
    }
    pub struct AliasElsewhere {
        a: u8,
    }
    pub struct GainsField {
        pub a: u8,
    }
    pub enum GainsVariant {
        A,
    }
    #[derive(Clone)]
    pub struct LosesMembers {
        a: u8,
    }
    impl LosesMembers {
        pub fn method(&self) {}
    }
    pub struct Duplicated;
    pub fn takes_the_duplicate(a: Duplicated) {}
    pub fn not_reexported() {}
    pub fn only_public_elsewhere() {}
    pub mod incomplete {
        pub fn kept() {}
        pub fn changed(a: u8) {}
        pub fn dropped() {}
        pub fn shadowed() {}
    }
}

#[cfg(new)]
pub mod breaking {
    pub type AliasedEnum = new::Enum;
    pub type AliasedTuple = new::Tuple;
    pub type AliasedUnit = new::Unit;
    pub type SwappedParameters<A, B> = new::Pair<B, A>;
    pub type LostDefault<A> = new::WithDefault<A>;
    pub type GainsField = new::TwoFields;
    pub use new::TwoVariants as GainsVariant;
    pub type LosesMembers = new::Opaque;
    pub struct Duplicated;
    pub fn takes_the_duplicate(a: new::Duplicated) {}
    pub mod incomplete {
        pub use extracted::incomplete::*;
        pub fn shadowed(a: u8) {}
    }

    pub mod new {
        pub enum Enum {}
        pub struct Tuple(pub u8);
        pub struct Unit;
        pub struct Pair<A, B> {
            a: *const (A, B),
        }
        pub struct WithDefault<A = u8> {
            a: *const A,
        }
        pub struct Opaque {
            a: u8,
        }
        pub type AliasElsewhere = Opaque;
        pub struct TwoFields {
            pub a: u8,
            pub b: u8,
        }
        pub enum TwoVariants {
            A,
            B,
        }
        pub struct Duplicated;
        pub fn only_public_elsewhere() {}
    }
}
