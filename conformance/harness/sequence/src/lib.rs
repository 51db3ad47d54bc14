//! A case as a flat list of literal steps, which the shrinker edits and the writer of tests turns into Python.
//!
//! | module | job |
//! | --- | --- |
//! | [`sequence`], [`step`] | that list, and what each of its steps does |
//! | [`literal`] | makes it from a case, by spelling out loops and generated items |
//! | [`items`], [`source`] | the items that a step sends, also in the source file of an import |
//! | [`symptom`], [`subject`] | tell whether a failure is still the same one, and in the same item |
//! | [`json`] | pointers into steps, and their `${name}` variables |

pub mod items;
pub mod json;
pub mod literal;
pub mod sequence;
pub mod source;
pub mod step;
pub mod subject;
pub mod symptom;
