//! Which attributes a write returns.

use crate::error::ServiceError;
use crate::expression::{Projection, Update};
use crate::value::Item;

/// The ReturnValues member of a write.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum ReturnValues {
    /// Nothing.
    #[default]
    None,
    /// The item before the write.
    AllOld,
    /// The updated values before the write.
    UpdatedOld,
    /// The item after the write.
    AllNew,
    /// The updated values after the write.
    UpdatedNew,
}

impl ReturnValues {
    /// Parses the parameter of a request. Unknown values are rejected earlier, by the validation against the API model.
    pub fn of_request(name: &Option<String>) -> Self {
        let name = name.as_deref();
        name.and_then(Self::from_name).unwrap_or_default()
    }

    /// The value with this name on the wire.
    pub fn from_name(name: &str) -> Option<Self> {
        Some(match name {
            "NONE" => Self::None,
            "ALL_OLD" => Self::AllOld,
            "UPDATED_OLD" => Self::UpdatedOld,
            "ALL_NEW" => Self::AllNew,
            "UPDATED_NEW" => Self::UpdatedNew,
            _ => return None,
        })
    }

    /// Checks that PutItem and DeleteItem support this value.
    ///
    /// # Errors
    /// It is neither NONE nor ALL_OLD.
    pub fn check_put_or_delete(self) -> Result<(), ServiceError> {
        match self {
            Self::None | Self::AllOld => Ok(()),
            _ => Err(ServiceError::validation("ReturnValues can only be ALL_OLD or NONE").citing("API-001")),
        }
    }

    /// What a put or a deletion returns: the old item, when asked for and when there was one.
    pub fn of_replaced(self, old: Option<&Item>) -> Option<Item> {
        if self == Self::AllOld { old.cloned() } else { None }
    }

    /// What an update returns. `None` if the response has no Attributes member.
    pub fn of_updated(self, old: Option<&Item>, new: Option<&Item>, update: &Update<'_>) -> Option<Item> {
        let updated_values = |item: &Item| {
            let projected = Projection::of_paths(update.paths()).project(item);
            (!projected.is_empty()).then_some(projected)
        };
        match self {
            Self::None => None,
            Self::AllOld => old.cloned(),
            Self::AllNew => new.cloned(),
            Self::UpdatedOld => old.and_then(updated_values),
            Self::UpdatedNew => new.and_then(updated_values),
        }
    }
}
