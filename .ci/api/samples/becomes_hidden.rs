//! A released crate that the new release hides at its root, which counts as removing all of it.
#![cfg_attr(new, doc(hidden))]

pub fn released() {}
