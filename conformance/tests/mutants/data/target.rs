//! The reference model with one defect in the data that one recovery mechanism returns, as a target.

pub use lookback_mutants::data::Defect;
use lookback_mutants::data::damaging;
use lookback_mutants::mutant::Layer;

use crate::hooks::modified_target::ModifiedTarget;

/// With `source_origin`, the defect affects only source tables that were created in that way.
pub fn damaged_model(mechanism: &'static str, source_origin: Option<&'static str>, defect: Defect) -> ModifiedTarget {
    crate::model::target(&Layer::Model(damaging(mechanism, source_origin, defect)))
}
