//! The limits of everything that Lookback reads. A test ties the table of docs/reference/limits.md to [`ALL`].

use std::fmt;

use crate::grouped;

const MIB: usize = 1 << 20;
const YEAR_S: usize = 365 * 86_400;

/// The largest amount of something that is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limit {
    /// In bytes for a size, and in seconds for a time.
    pub max: usize,
    unit: Unit,
    /// What is limited, as it follows "the limit of 16 MiB for".
    pub subject: &'static str,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Unit {
    Bytes,
    Seconds,
    /// A count, with the plural of what is counted.
    Of(&'static str),
}

/// Declares the limits, so that none can be missing from [`ALL`].
macro_rules! limits {
    ($($(#[$comment:meta])* $name:ident = $max:expr, $unit:expr, $subject:literal;)*) => {
        $(
            $(#[$comment])*
            pub const $name: Limit = Limit { max: $max, unit: $unit, subject: $subject };
        )*
        /// Every limit, in the order of the manual.
        pub const ALL: &[Limit] = &[$($name),*];
    };
}

limits! {
    /// Reports, expectations, state files and whatever else is parsed at once. A manifest of this size lists a million
    /// files.
    FILE = 256 * MIB, Unit::Bytes, "a file that is read whole";
    /// What serde_json parses. An item of DynamoDB's 32 levels takes 64 of them.
    NESTING = 127, Unit::Of("levels"), "nested lists and objects";
    /// Far below [`LINE`], so that a file of another kind is refused early.
    FIRST_LINE = 16 * MIB, Unit::Bytes, "the first line of a history or a recording";
    /// One line has all items of a backup, or all responses of a case.
    LINE = 1024 * MIB, Unit::Bytes, "a later line of a history or a recording";
    /// Allows an item's old and new image of 400 KB each, with every character escaped.
    EXPORT_LINE = 16 * MIB, Unit::Bytes, "a line of an export's data file";
    /// Below [`FILE`], because a case is held in several forms.
    CASE_FILE = 64 * MIB, Unit::Bytes, "a case file";
    /// Nested loops multiply.
    CASE_STEPS = 100_000, Unit::Of("steps"), "a case, with every round of its loops";
    /// Four times the largest request that DynamoDB takes.
    CASE_VALUE = 64 * MIB, Unit::Bytes, "a request or another value that a case makes";
    /// More than a thousand of the largest items.
    CASE_DATA = 512 * MIB, Unit::Bytes, "all repeated text of a case, and all its variables";
    /// Ten times the longest wait of the catalogue.
    CASE_TIME = 100 * YEAR_S, Unit::Seconds, "a time in a case, and the sum of its waits";
    /// Each stands for a round of writes or a table's items.
    CASE_HISTORIES = 200, Unit::Of("uses"), "`$history` in a case";
    /// The kinds without a limit of their own.
    DATASET = 100_000, Unit::Of("values"), "the `count` of a dataset";
    /// Its items are of the largest size.
    DATASET_LARGE = 1_000, Unit::Of("items"), "the `count` of a dataset of the kind large";
    /// Its items are small.
    DATASET_MANY = 1_000_000, Unit::Of("items"), "the `count` of a dataset of the kind many";
    /// As for `soak --clients`.
    LOAD_COUNT = 1_000, Unit::Of("each"), "the clients, nodes, routers and partitions of a plan or a saved run";
    /// Generators keep something for each key.
    LOAD_KEYS = 10_000_000, Unit::Of("keys"), "a table of a profile or a plan";
    /// DynamoDB rejects items of less than half of this.
    LOAD_PADDING = MIB, Unit::Bytes, "the `sizes` of a profile or a plan";
    /// Sums of such times in microseconds cannot overflow.
    LOAD_TIME = 10 * YEAR_S, Unit::Seconds, "a time in a profile, a plan or a saved run";
    /// DynamoDB's responses have at most 16 MB.
    RESPONSE = 64 * MIB, Unit::Bytes, "a response of a service";
    /// The files of a case's export are compared in memory.
    OBJECT = 256 * MIB, Unit::Bytes, "a decompressed S3 object that a case reads";
    /// The longest legal item, a list of numbers with 130 decimal places, takes about 20 MB.
    IMPORT_VALUE = 32 * MIB, Unit::Bytes, "an item of an import from JSON or Ion";
    /// A legal item has fewer of each than it has bytes. Parsed elements take far more memory than their text.
    IMPORT_ELEMENTS = 500_000, Unit::Of("commas or brackets"), "an item of an import from JSON or Ion";
    /// Or [`IMPORT_EXPANSION`] times its compressed size, if that is more.
    IMPORT_OBJECT = 256 * MIB, Unit::Bytes, "a decompressed object of an import";
    /// Tables are held in memory, and a few kilobytes of Zstandard can describe gigabytes of legal items.
    IMPORT_EXPANSION = 200, Unit::Of("times"), "the expansion of a larger object of an import";
    /// A legal item that consists of double quotes takes 800 KB.
    IMPORT_ROW = 4 * MIB, Unit::Bytes, "a row of an import from CSV";
}

impl Limit {
    /// # Errors
    /// The amount is above the limit.
    pub fn check(self, amount: usize) -> Result<(), Exceeded> {
        match amount <= self.max {
            true => Ok(()),
            false => Err(Exceeded::Limit(self)),
        }
    }

    /// Appends to a buffer that has to stay within the limit.
    ///
    /// # Errors
    /// The buffer would exceed the limit, or the memory that the process may have.
    pub fn append(self, buffer: &mut Vec<u8>, more: &[u8]) -> Result<(), Exceeded> {
        let length = buffer.len() + more.len();
        self.check(length)?;
        if length > buffer.capacity() {
            // A vector's own growth could reserve twice the limit.
            let more_capacity = length.next_power_of_two().min(self.max) - buffer.len();
            let reserved = buffer.try_reserve_exact(more_capacity);
            reserved.map_err(|_| Exceeded::Memory(self))?;
        }
        buffer.extend_from_slice(more);
        Ok(())
    }

    /// The limit with its unit, such as `16 MiB`.
    pub fn amount(self) -> String {
        match self.unit {
            Unit::Bytes => format!("{} MiB", grouped(self.max / MIB)),
            Unit::Seconds => format!("{} years", self.max / YEAR_S),
            Unit::Of(things) => format!("{} {things}", grouped(self.max)),
        }
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (amount, subject) = (self.amount(), self.subject);
        write!(formatter, "the limit of {amount} for {subject}")
    }
}

/// Why something is not read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Exceeded {
    /// It is beyond this limit.
    #[error("it exceeds {0}")]
    Limit(Limit),
    /// The memory has ended before this limit was reached.
    #[error("it needs more memory than this process gets, before it reaches {0}")]
    Memory(Limit),
}

impl From<Exceeded> for std::io::Error {
    fn from(error: Exceeded) -> Self {
        Self::new(std::io::ErrorKind::FileTooLarge, error)
    }
}

/// The offset of the first bracket of a JSON text that exceeds [`NESTING`], if there is one.
pub fn too_deep_at(json: &[u8]) -> Option<usize> {
    // Counting brackets is several times as fast as following strings, and settles most lines of a history.
    if json.iter().filter(|it| matches!(it, b'[' | b'{')).count() <= NESTING.max {
        return None;
    }
    let (mut level, mut is_in_string, mut is_escaped) = (0_usize, false, false);
    json.iter().position(|byte| {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'"' => is_in_string = !is_in_string,
            _ if is_in_string => is_escaped = *byte == b'\\',
            b'[' | b'{' => level += 1,
            b']' | b'}' => level = level.saturating_sub(1),
            _ => {}
        }
        level > NESTING.max
    })
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    #[test]
    fn the_table_of_the_manual_has_exactly_these_limits() {
        let page = include_str!("../../../docs/reference/limits.md");
        let rows = page.lines().filter(|it| it.starts_with('|')).skip(2);
        let written = rows.map(|row| Vec::from_iter(row.split('|').skip(1).take(2).map(str::trim)));
        let limits = ALL.iter().map(|it| [it.subject.to_owned(), it.amount()]);
        assert_eq!(Vec::from_iter(written), Vec::from_iter(limits));
    }

    #[test]
    fn the_limit_of_nesting_is_that_of_the_parser() {
        let nested = |levels: usize| "[".repeat(levels) + &"]".repeat(levels);
        let (deepest, too_deep) = (nested(NESTING.max), nested(NESTING.max + 1));
        assert!(deepest.parse::<Value>().is_ok() && too_deep.parse::<Value>().is_err());
        assert_eq!(too_deep_at(deepest.as_bytes()), None);
        assert_eq!(too_deep_at(too_deep.as_bytes()), Some(NESTING.max));
    }

    #[test]
    fn brackets_in_strings_are_no_levels() {
        let brackets = "[".repeat(200);
        let text = format!(r#"["\"{brackets}", "\\", "{brackets}"]"#);
        assert_eq!(too_deep_at(text.as_bytes()), None);
    }

    #[test]
    fn a_buffer_grows_up_to_its_limit() {
        let (limit, mut buffer) = (Limit { max: 100, ..FILE }, Vec::new());
        limit.append(&mut buffer, &[0; 70]).unwrap();
        limit.append(&mut buffer, &[0; 30]).unwrap();
        assert_eq!(limit.append(&mut buffer, &[0]), Err(Exceeded::Limit(limit)));
        assert_eq!((buffer.len(), buffer.capacity()), (100, 100));
    }
}
