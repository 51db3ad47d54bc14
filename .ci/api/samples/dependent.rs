//! Two releases of a library whose signatures use the types of `renames`.

use renames::compatible::*;

pub mod compatible {
    use super::*;

    pub use renames::compatible::OldEnum;
    #[cfg(old)]
    pub use renames::compatible::OldStruct as Reexported;
    #[cfg(new)]
    pub type Reexported = NewStruct;

    pub fn keeps_old_names(a: OldStruct, b: OldEnum, c: Moved, d: signing::Key) {}
    #[cfg(old)]
    pub fn uses_new_names(a: OldStruct, b: &dyn OldTrait, c: Moved, d: OldAlias) {}
    #[cfg(new)]
    pub fn uses_new_names(a: NewStruct, b: &dyn NewTrait, c: extracted::Client, d: NewAlias) {}

    pub trait Local {}
    impl Local for OldStruct {}
    impl Local for Moved {}
}

pub mod breaking {
    use super::*;

    #[cfg(old)]
    pub use renames::compatible::OldTuple as NoLongerReexported;
    pub fn takes_another_renamed_type(#[cfg(old)] a: OldStruct, #[cfg(new)] a: NewTuple) {}
}
