//! Finds the earlier steps whose responses *feed* the calls of a failure report, through variables. For example, a
//! restore may ask for the time that DescribeContinuousBackups has returned. If that time was wrong, so is the
//! restore's request, which a reader can see only if the report shows the earlier response too.

use std::collections::BTreeSet;

use lookback_case_format::bind::mentions;
use lookback_case_format::program::{Action, Program};
use serde_json::Value;

/// The positions of the steps that have set a variable which the steps at the `shown` positions use, directly or
/// through a `let`.
pub(super) fn feeding_steps(program: &Program, shown: &BTreeSet<usize>) -> BTreeSet<usize> {
    let mut feeding = BTreeSet::new();
    let mut users = Vec::from_iter(shown.iter().copied());
    while let Some(user) = users.pop() {
        let Some(step) = program.steps.get(user) else {
            continue;
        };
        let templates = step.templates();
        let texts = Vec::from_iter(templates.texts.iter().map(|it| Value::from(it.as_str())));
        let uses = |name: &&String| {
            let mut values = templates.values.iter().copied().chain(&texts);
            values.any(|it| mentions(it, name))
        };
        // A variable may be set several times, and then the last time counts.
        let mut found = BTreeSet::new();
        for (position, earlier) in program.steps.iter().enumerate().take(user).rev() {
            let names = earlier.defined_variables().filter(uses);
            let new_count = names.filter(|name| found.insert(*name)).count();
            if new_count > 0 && feeding.insert(position) && matches!(earlier, Action::Let(_)) {
                users.push(position);
            }
        }
    }
    feeding
}

/// Whether the step at `position` uses a variable, itself or through a `let`.
pub(super) fn uses_variable(program: &Program, position: usize, name: &str) -> bool {
    let feeding = feeding_steps(program, &BTreeSet::from([position]));
    let feeding = feeding.iter().filter_map(|it| program.steps.get(*it));
    let lets = feeding.filter(|it| matches!(it, Action::Let(_)));
    let mut steps = lets.chain(program.steps.get(position));
    steps.any(|step| step.templates().values.iter().any(|it| mentions(it, name)))
}
