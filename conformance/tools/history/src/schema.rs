//! The JSON Schemas of histories and contracts.

use lookback_checker::contract;
use lookback_checker::contract::Contract;
use lookback_checker::history::Entry;
use schemars::{Schema, schema_for};

/// The schema of one history line, checked in at `docs/schemas/history.schema.json`.
pub fn entry_schema() -> String {
    text(&schema_for!(Entry))
}

/// The schema of a contract, checked in at `docs/schemas/contract.schema.json`.
pub fn contract_schema() -> String {
    let mut schema = schema_for!(Contract);
    lookback_files::describe(schema.ensure_object(), contract::VERSION);
    text(&schema)
}

fn text(schema: &Schema) -> String {
    serde_json::to_string_pretty(schema).unwrap_or_default() + "\n"
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_checked_in_schema_of_a_line_is_current() {
        let file = include_str!("../../../../docs/schemas/history.schema.json");
        assert!(file == super::entry_schema(), "run `cargo run -- schema history > docs/schemas/history.schema.json`");
    }

    #[test]
    fn the_checked_in_schema_of_a_contract_is_current() {
        let file = include_str!("../../../../docs/schemas/contract.schema.json");
        assert!(
            file == super::contract_schema(),
            "run `cargo run -- schema contract > docs/schemas/contract.schema.json`"
        );
    }
}
