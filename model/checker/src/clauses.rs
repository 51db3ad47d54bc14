//! How well the corpus supports a clause.

use crate::contract::Grade;

/// The id and the `strength` of each clause that rests on observation or inference.
const UNDOCUMENTED: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/undocumented.rs"));

/// The grade of a violation of the clause with this id.
pub(crate) fn grade(clause: &str) -> Grade {
    match UNDOCUMENTED.iter().any(|it| it.0 == clause) {
        true => Grade::Inference,
        false => Grade::Documented,
    }
}

/// Whether the evidence for a clause is a single source, an inference or ambiguous.
pub(crate) fn is_weak(clause: &str) -> bool {
    UNDOCUMENTED
        .iter()
        .any(|it| it.0 == clause && it.1 != "observed")
}
