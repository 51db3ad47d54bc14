//! A crate that is hidden at its root. It serves the workspace's other crates, so nothing in it is released.
#![doc(hidden)]

pub enum GetsVariant {
    A,
    #[cfg(new)]
    B,
}
#[cfg(old)]
pub fn removed() {}
