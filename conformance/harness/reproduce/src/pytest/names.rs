//! Chooses the Python names for the tables and variables of a case. They must not clash with keywords, or with the
//! *helpers*, the Python functions that are copied into the test file. The `TestWriter` of a test owns one
//! [`PythonNames`].

use std::collections::{BTreeMap, BTreeSet};

use super::values::{Python, PythonEncoding};
use super::{helpers, snake_case};

/// Python's own words, and those that the body of a test uses.
const RESERVED: &str = "abs acknowledged after all and any as assert async attempt await before bool break class continue def del dict elif else except expected export \
    finally float for found from global i if import in int is isinstance it l lambda len list nonlocal not o or pass raise range reply \
    response return run sent sorted str time_s try while with yield";

#[derive(Default)]
pub struct PythonNames {
    /// The Python names. The key is the name of a case variable, or the name of a table as the case spells it, such as
    /// `${case}-t`.
    by_key: BTreeMap<String, String>,
    /// The case variables that may be `None`, because they come from a response that may be an error.
    pub optional: BTreeSet<String>,
}

impl PythonNames {
    /// Returns the Python name for `key`. On first use, derives an unused name from `preferred`: `BackupArn` gives
    /// `backup_arn`, or `backup_arn_` if that is taken.
    pub fn define(&mut self, key: &str, preferred: &str) -> String {
        if let Some(name) = self.get(key) {
            return name.to_owned();
        }
        let mut name = snake_case(preferred);
        if !name.starts_with(|it: char| it.is_ascii_alphabetic()) {
            name = format!("value_{name}");
        }
        while self.is_taken(&name) {
            name.push('_');
        }
        self.by_key.insert(key.to_owned(), name.clone());
        name
    }

    fn is_taken(&self, name: &str) -> bool {
        RESERVED.split(' ').any(|word| word == name)
            || helpers::is_defined(name)
            || self.by_key.values().any(|other| other == name)
    }

    pub fn get(&self, key: &str) -> Option<&str> {
        self.by_key.get(key).map(String::as_str)
    }

    /// A translator of values into Python that uses these names.
    pub fn python(&self, encoding: PythonEncoding) -> Python<'_> {
        Python { names: self, encoding, now: "now()" }
    }
}
