//! The kinds of program, which some rules of the runner and of the reports tell apart.

/// The id prefix of the programs that `check` generates to test DynamoDB's promises. No built-in case has it.
pub const GENERATED: &str = "generated/";

/// What a program is for. It follows from the id of its case, so a case has the same kind whenever it is loaded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ProgramKind {
    /// Any program outside the catalogue's `data-*` groups: a case that tests one clause, a user's case, or a generated
    /// program.
    #[default]
    Plain,
    /// A `data-*` case: it writes items, and checks them after a backup, restore, export or import.
    Data,
    /// A data case that is a fixed scenario, with literal steps and items. Its file names them in the field `story`.
    Fixed,
}

impl ProgramKind {
    /// The only place that reads a kind from an id. It serves loaded cases, and stored reports, which have nothing but
    /// ids.
    pub fn of_id(id: &str) -> Self {
        if !id.starts_with("data-") {
            return Self::Plain;
        }
        if id.contains("/story") { Self::Fixed } else { Self::Data }
    }

    /// Whether the program is one of the catalogue's data cases, with generated or with fixed items.
    pub fn is_data_case(self) -> bool {
        matches!(self, Self::Data | Self::Fixed)
    }

    pub fn is_fixed(self) -> bool {
        self == Self::Fixed
    }
}
