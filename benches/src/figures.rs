//! Reports a binary's results as one printed line and a JSON file.

use std::error::Error;
use std::{env, fs};

use serde_json::{Map, Value};

/// The measurements of one benchmark binary, by name. Units come last in names.
#[derive(Debug)]
pub struct Figures {
    binary_name: String,
    figures: Map<String, Value>,
}

impl Figures {
    /// An empty report. `binary_name` also names the JSON file.
    pub fn of(binary_name: &str) -> Self {
        Self { binary_name: binary_name.to_owned(), figures: Map::new() }
    }

    /// Adds a measurement: a number, or a JSON array of rows.
    pub fn add(&mut self, name: &str, figure: impl Into<Value>) {
        self.figures.insert(name.to_owned(), figure.into());
    }

    /// Prints a summary, and writes the results to `figures/<binary_name>.json` in cargo's target folder.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn report(&self, line: &str) -> Result<(), Box<dyn Error>> {
        println!("{line}");
        let exe = env::current_exe()?;
        // <target>/<profile>/<binary>
        let target = exe.ancestors().nth(2).ok_or("the binary is in no target directory")?;
        let folder = target.join("figures");
        fs::create_dir_all(&folder)?;
        let text = serde_json::to_string_pretty(&self.figures)?;
        fs::write(folder.join(format!("{}.json", self.binary_name)), text + "\n")?;
        Ok(())
    }
}

/// The median; 0 for an empty list.
pub fn median(mut figures: Vec<u64>) -> u64 {
    figures.sort_unstable();
    figures.get(figures.len() / 2).copied().unwrap_or(0)
}

/// Nanoseconds as milliseconds with two decimals.
pub fn milliseconds(ns: u64) -> f64 {
    (ns as f64 / 1e4).round() / 1e2
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_median_is_the_one_in_the_middle() {
        assert_eq!(median(vec![9, 1, 5]), 5);
        assert_eq!(median(Vec::new()), 0);
    }

    #[test]
    fn times_have_two_decimals() {
        assert!((milliseconds(12_345_678) - 12.35).abs() < 1e-9);
    }
}
