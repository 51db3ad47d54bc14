//! AttributesToGet: a projection on top-level attributes.

use crate::error::ServiceError;
use crate::expression::Projection;
use crate::wire::check_name;

/// Converts AttributesToGet, if present, to a projection.
///
/// # Errors
/// An empty, overlong or duplicate name.
pub fn attributes_to_get(names: Option<&[String]>) -> Result<Option<Projection<'_>>, ServiceError> {
    let Some(names) = names else { return Ok(None) };
    names.iter().try_for_each(|name| check_name(name))?;
    let mut sorted: Vec<&str> = names.iter().map(String::as_str).collect();
    sorted.sort_unstable();
    let duplicate = sorted.windows(2).find_map(|pair| match pair {
        [first, second] if first == second => Some(*first),
        _ => None,
    });
    match duplicate {
        Some(name) => Err(ServiceError::invalid_parameter(format_args!("Duplicate value in attribute name: {name}"))
            .citing("ITEM-062")),
        None => Ok(Some(Projection::of_attributes(sorted))),
    }
}
