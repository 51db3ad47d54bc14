//! KeyConditions: what Query looks up (ITEM-020).

use std::collections::BTreeMap;

use super::comparison::Comparison;
use crate::error::ServiceError;
use crate::expression::key_condition::KeyTerms;
use crate::wire::check_name_length;
use crate::wire::legacy::Condition as WireCondition;

/// Comparisons of key attributes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct KeyConditions {
    comparisons: Vec<(String, Comparison)>,
}

impl KeyConditions {
    /// Reads KeyConditions.
    ///
    /// # Errors
    /// An invalid operator or value.
    pub fn new(conditions: BTreeMap<String, WireCondition>) -> Result<Self, ServiceError> {
        let mut comparisons = Vec::with_capacity(conditions.len());
        for (name, wire) in conditions {
            check_name_length(&name)?;
            let values = wire.attribute_value_list.unwrap_or_default();
            comparisons.push((name, Comparison::new(&wire.comparison_operator, values)?));
        }
        Ok(Self { comparisons })
    }

    /// Converts to key condition terms.
    ///
    /// # Errors
    /// KeyConditions is empty.
    pub fn terms(&self) -> Result<KeyTerms<'_>, ServiceError> {
        if self.comparisons.is_empty() {
            return Err(ServiceError::validation("Conditions can be of length 1 or 2 only").citing("ITEM-054"));
        }
        let terms = self.comparisons.iter();
        let terms = terms.map(|(name, comparison)| (name.as_str(), comparison.range_condition()));
        Ok(KeyTerms::from_terms(terms))
    }
}
