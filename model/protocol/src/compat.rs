//! Former names, kept so that existing users still compile.

use std::collections::BTreeMap;

use crate::error::ServiceError;
use crate::expression::{Placeholders, Update};
use crate::key::{IndexKeySchema, KeyAttributes, KeySchema};
use crate::value::AttributeValue;

impl ServiceError {
    /// The former name of [`Self::with_error_count`].
    #[deprecated(note = "use `with_error_count`")]
    #[must_use]
    pub fn counted(self) -> Self {
        self.with_error_count()
    }
}

impl KeySchema {
    /// The former name of [`Self::as_attributes`].
    #[deprecated(note = "use `as_attributes`")]
    pub fn roles(&self) -> KeyAttributes<'_> {
        self.as_attributes()
    }
}

impl IndexKeySchema {
    /// The former name of [`Self::as_attributes`].
    #[deprecated(note = "use `as_attributes`")]
    pub fn roles(&self) -> KeyAttributes<'_> {
        self.as_attributes()
    }

    /// The former name of [`Self::to_simple_schemas`].
    #[deprecated(note = "use `to_simple_schemas`")]
    pub fn narrowed(&self) -> Vec<KeySchema> {
        self.to_simple_schemas()
    }
}

impl<'a> Update<'a> {
    /// The former name of [`Self::only_removes`].
    #[deprecated(note = "use `only_removes`")]
    pub fn only_takes_away(&self) -> bool {
        self.only_removes()
    }
}

impl<'a> Placeholders<'a> {
    /// The former name of [`Self::refuse_unused`]. `_absent` is ignored.
    ///
    /// # Errors
    /// There are names or values.
    #[deprecated(note = "use `refuse_unused`")]
    pub fn refuse_without_expression(
        names: Option<&BTreeMap<String, String>>,
        values: Option<&BTreeMap<String, AttributeValue>>,
        _absent: &str,
    ) -> Result<(), ServiceError> {
        Self::refuse_unused(names, values)
    }
}
