//! The `let` step: sets variables to computed values.

use lookback_case_format::bind::{BindError, compute};
use lookback_case_format::case::LetStep;
use lookback_judge::journal::Stop;
use serde_json::Value;

use crate::run::observe::session::Session;

pub async fn run_let(session: &mut Session<'_>, step: &LetStep) -> Result<(), Stop> {
    let expressions: Vec<&Value> = step.values.values().collect();
    session.read_clock(&expressions).await?;
    let mut pending: Vec<(&String, &Value)> = step.values.iter().collect();
    // Values may refer to each other, so those with unresolved names are retried in the next pass.
    while !pending.is_empty() {
        let pending_count = pending.len();
        let mut unresolved = Vec::new();
        let mut cycle_message = None;
        for (name, expression) in pending {
            match compute::value(&session.bindings, expression) {
                Ok(value) => {
                    session.bindings.set(name, value);
                    let checked = session.bindings.check_size();
                    checked.map_err(|exceeded| session.give_up(exceeded))?;
                }
                Err(BindError::Unknown(missing)) if step.values.contains_key(&missing) => {
                    unresolved.push((name, expression));
                    cycle_message = Some(format!("{name} and {missing} wait for each other"));
                }
                Err(error) => return Err(session.fail_to_bind("a value", &error)),
            }
        }
        if unresolved.len() == pending_count {
            return Err(session.fail_with("a value", &cycle_message.unwrap_or_default()));
        }
        pending = unresolved;
    }
    Ok(())
}
