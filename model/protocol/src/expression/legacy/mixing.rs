//! A request has expressions or the parameters that they replace, not both.

use crate::error::ServiceError;

/// Checks that a request does not mix legacy and expression parameters. Each list pairs a parameter name with whether
/// it is present, in the order of the error message.
///
/// # Errors
/// A ValidationException that lists the parameters present.
pub fn check_not_mixed(legacy: &[(&str, bool)], expressions: &[(&str, bool)]) -> Result<(), ServiceError> {
    let present_names = |parameters: &[(&str, bool)]| {
        let present = parameters.iter().filter(|(_, is_present)| *is_present);
        present.map(|(name, _)| *name).collect::<Vec<_>>().join(", ")
    };
    let has_any = |parameters: &[(&str, bool)]| parameters.iter().any(|(_, is_present)| *is_present);
    if !(has_any(legacy) && has_any(expressions)) {
        return Ok(());
    }
    Err(ServiceError::validation(format!(
        "Can not use both expression and non-expression parameters in the same request: Non-expression parameters: \
         {{{}}} Expression parameters: {{{}}}",
        present_names(legacy),
        present_names(expressions)
    ))
    .citing("ITEM-050"))
}
