//! The name of a restore drill, also used for its restored table and its S3 folder: `lb-<run id>-drill-<nine random digits>`.
//!
//! The clean-up code of other commands and of earlier releases does not recognise this form, and so never deletes the table
//! of a running drill.

use lookback_runner::aws::names::{Disposition, ResourceFilter};

const INFIX: &str = "-drill-";

/// Generates a unique name. The random digits separate drills that start in the same millisecond.
pub fn generate() -> String {
    format!(
        "{}{INFIX}{:09}",
        lookback_runner::run::Options::new().prefix,
        fastrand::u32(..1_000_000_000)
    )
}

/// Applies a clean-up filter to a table or folder name. A name that no drill generated, or that lacks the filter's
/// prefix, is `Foreign` (never deleted). `Wanted` means that the resource is to be deleted.
pub fn classify(filter: &ResourceFilter, name: &str) -> Disposition {
    let is_suffix =
        |digits: &str| digits.len() == 9 && digits.bytes().all(|byte| byte.is_ascii_digit());
    match name.split_once(INFIX) {
        Some((run, digits))
            if is_suffix(digits)
                && run.matches('-').count() == 1
                && name.starts_with(&filter.prefix) =>
        {
            // The filter only knows names of the form `lb-<run id>-<number>`, so ask it about such a name of the same run.
            // The prefix has already been checked.
            ResourceFilter {
                prefix: String::new(),
                ..filter.clone()
            }
            .classify(&format!("{run}-0"))
        }
        _ => Disposition::Foreign,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_generated_names_are_classified_as_drills() {
        let (name, filter) = (generate(), ResourceFilter::of_run("lb"));
        assert_eq!(classify(&filter, &name), Disposition::Wanted);
        assert_eq!(filter.classify(&name), Disposition::Foreign);
        for other in [
            "lb-orders-drill-123456789",
            &format!("{name}-mine"),
            &format!("x{name}"),
            "orders",
        ] {
            assert_eq!(classify(&filter, other), Disposition::Foreign, "{other}");
        }
    }
}
