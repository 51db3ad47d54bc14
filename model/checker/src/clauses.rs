//! What a clause of the corpus says, and how well the corpus supports it.

use crate::contract::Grade;

/// The id and the `strength` of each clause that rests on observation or inference.
const UNDOCUMENTED: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/undocumented.rs"));

/// The id and the `statement` of each clause.
static STATEMENTS: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/statements.rs"));

/// What the clause with this id says.
pub fn clause_statement(clause: &str) -> Option<&'static str> {
    let found = STATEMENTS.iter().find(|(id, _)| *id == clause);
    found.map(|(_, statement)| *statement)
}

/// The grade of a violation of the clause with this id.
pub(crate) fn grade(clause: &str) -> Grade {
    match UNDOCUMENTED.iter().any(|it| it.0 == clause) {
        true => Grade::Inference,
        false => Grade::Documented,
    }
}

/// Whether the evidence for a clause is a single source, an inference or ambiguous.
pub(crate) fn is_weak(clause: &str) -> bool {
    UNDOCUMENTED.iter().any(|it| it.0 == clause && it.1 != "observed")
}
