//! The crate to which the new release of `renames` moves some of its items.
#![cfg(new)]

mod private {
    pub struct Client {
        pub port: u16,
    }
    impl Client {
        pub fn connect(&self) {}
    }
    pub struct Unnameable;
}
pub use private::Client;
pub fn returns_unnameable() -> private::Unnameable {
    private::Unnameable
}

pub mod signing {
    pub struct Key(pub u8);
    pub fn sign(key: Key) {}
}
pub mod limits {
    pub const MAX: u8 = 1;
}
pub mod incomplete {
    pub fn kept() {}
    pub fn changed(a: u16) {}
    pub fn shadowed() {}
}
pub fn not_reexported() {}
