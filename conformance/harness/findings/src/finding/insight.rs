//! An *insight* explains many wrong items at once, as when an export lacks them all because it has no data file.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Why many items are wrong at once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Insight {
    /// The export has neither a data file nor an empty file manifest.
    NoDataFile,
    /// The first data file or line of the export that cannot be read, and why.
    UnreadableFile(String),
    /// The first line of the file manifest that names no data file.
    UnreadableManifest(String),
    /// The source of a path, or another table that nothing has written to, has other items than before this operation.
    ChangedSource(String),
    /// The export has no file manifest, so that the files of other exports were read too.
    NoManifest,
    /// An incremental export has the lines of a full one.
    NotIncremental,
    /// The export agrees with its source scan. The expected items come from the read with this label, which was wrong.
    EarlierRead(String),
    /// The import that should have filled the table has ended as FAILED.
    FailedImport {
        code: String,
        message: String,
        /// What the missing items have in common, if others were imported.
        of_items: Option<Box<Insight>>,
    },
    /// The FailureCode and the FailureMessage of an export or an import that should not have failed.
    Failure { code: String, message: String },
    /// What the keys or the notes of a fixed scenario say.
    #[serde(rename = "story")]
    Scenario {
        sentence: String,
        /// Whether the sentence is more than a count.
        #[serde(default)]
        names_cause: bool,
        /// Each write of one wrong key. Only stored reports have them.
        writes: Vec<String>,
    },
    /// What the wrong ones among generated items have in common, and the right ones lack.
    Generated(String),
    /// What the fault of the step has left behind.
    Harm(super::Harm),
}

impl Insight {
    pub fn cause(sentence: String) -> Self {
        Self::Scenario { sentence, names_cause: true, writes: Vec::new() }
    }
}
