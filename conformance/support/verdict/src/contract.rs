//! Finds the *contract*, the set of consistency guarantees that a recorded history is checked against.

use std::path::Path;

use lookback_checker::Contract;
use lookback_checker::history::Header;
use lookback_command::CommandError;

/// The consistency guarantees (contract) named by the option or by the history, or DynamoDB's.
///
/// # Errors
/// The name is neither a built-in contract nor a readable, valid contract file.
pub fn contract(requested: Option<&str>, header: &Header) -> Result<Contract, CommandError> {
    let builtin = Contract::BUILTIN.join(", ");
    let Some(requested) = requested else {
        let name = header.contract.as_deref().unwrap_or("dynamodb");
        return Contract::builtin(name).ok_or_else(|| {
            CommandError(format!(
                "the history names the contract {name:?}, which is not built in; give its file by --contract, or one of {builtin}"
            ))
        });
    };
    if let Some(contract) = Contract::builtin(requested) {
        return Ok(contract);
    }
    let text = lookback_command::read(Path::new(requested))
        .map_err(|error| CommandError(format!("--contract {requested}: {error}; give a file, or one of {builtin}")))?;
    Contract::from_json(&text).map_err(|error| CommandError(format!("--contract {requested}: {error}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header_with_contract(contract: &str) -> Header {
        Header { contract: Some(contract.to_owned()), ..Header::default() }
    }

    #[test]
    fn the_option_overrides_the_header_which_overrides_the_default() {
        let name = |requested, header: Header| contract(requested, &header).unwrap().name;
        assert_eq!(name(None, Header::default()), "dynamodb");
        assert_eq!(name(None, header_with_contract("snapshot")), "snapshot");
        assert_eq!(name(Some("statement"), header_with_contract("snapshot")), "statement");
    }

    #[test]
    fn the_error_for_an_unknown_contract_lists_the_built_in_ones() {
        let from_history = contract(None, &header_with_contract("ours")).unwrap_err().to_string();
        let from_option = contract(Some("no/such/file"), &Header::default());
        for message in [from_history, from_option.unwrap_err().to_string()] {
            assert!(message.contains("log-prefix") && message.contains("--contract"), "{message}");
        }
    }
}
