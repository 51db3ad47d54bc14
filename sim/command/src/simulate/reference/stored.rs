//! Reads the plan of a run of the reference model, in any version of its format.

use lookback_sim::recovery::FaultKind;
use serde_json::{Map, Value, json};

use super::{ReferencePlan, VERSION};

/// The rate of wrong clocks of clients that stands for any `clock_skew_ms_max`.
const CLIENT_CLOCK_PER_MILLE: u64 = 100;

/// Each field of version 1 that gave a rate, with its owner.
const RATES_OF_VERSION_1: [(&str, &str, FaultKind); 5] = [
    ("scenario", "lost_per_mille", FaultKind::AnswerDropped),
    ("scenario", "late_per_mille", FaultKind::Delayed),
    ("scenario", "duplicated_per_mille", FaultKind::Duplicated),
    ("scenario", "clock_skew_ms_max", FaultKind::ClientClock),
    ("reference", "object_failures_per_mille", FaultKind::S3Error),
];

/// `file` is `text`, parsed.
pub fn read(text: &str, file: Value) -> Result<ReferencePlan, String> {
    let plan: ReferencePlan = match file.get("version").and_then(Value::as_u64) {
        None | Some(1) => serde_path_to_error::deserialize(from_version_1(file)?).map_err(|error| error.to_string())?,
        Some(_) => lookback_files::read(text, VERSION).map_err(|error| error.to_string())?,
    };
    plan.scenario.validate()?;
    Ok(plan)
}

fn from_version_1(mut file: Value) -> Result<Value, String> {
    let mut rates = Map::new();
    for (owner, field, kind) in RATES_OF_VERSION_1 {
        let fields = file.get_mut(owner).and_then(Value::as_object_mut);
        let number = fields.and_then(|it| it.remove(field)?.as_u64());
        let rate =
            match number.ok_or_else(|| format!("{owner}.{field} has to be a whole number in version 1 of a plan"))? {
                0 => continue,
                _ if kind == FaultKind::ClientClock => CLIENT_CLOCK_PER_MILLE,
                rate => rate,
            };
        rates.insert(kind.name().to_owned(), rate.into());
    }
    if let Some(Value::Object(scenario)) = file.get_mut("scenario") {
        scenario.insert("faults".to_owned(), json!({ "per_mille": rates }));
    }
    if let Some(fields) = file.as_object_mut() {
        fields.insert("version".to_owned(), VERSION.into());
    }
    Ok(file)
}

#[cfg(test)]
mod tests {
    use lookback_sim::{Finding, RunOptions};

    use super::*;
    use crate::simulate::systems::AnyPlan;

    const STORED: [&str; 2] = [
        include_str!("../../../../../conformance/tests/compatibility/be526b03/plan.json"),
        include_str!("../../../../../conformance/tests/compatibility/dfaa9eaf/plan.json"),
    ];

    #[test]
    fn a_plan_of_version_1_keeps_its_steps_and_its_finding() {
        for text in STORED {
            let (stored, plan) = (text.parse::<Value>().unwrap(), AnyPlan::from_json(text).unwrap());
            let written: Value = plan.to_json().parse().unwrap();
            assert_eq!(written["scenario"]["steps"], stored["scenario"]["steps"]);
            assert_eq!(AnyPlan::from_json(&plan.to_json()).as_ref(), Ok(&plan));
            assert_ne!(Finding::all(&plan.run(RunOptions::default())), []);
        }
    }

    #[test]
    fn the_rates_of_version_1_become_those_of_their_kinds() {
        let mut stored: Value = STORED[1].parse().unwrap();
        for ((owner, field, _), number) in RATES_OF_VERSION_1.into_iter().zip([10, 0, 30, 90_000, 40]) {
            stored[owner][field] = number.into();
        }
        let plan = read("", stored.clone()).unwrap();
        let rates = json!({ "answer-dropped": 10, "duplicated": 30, "client-clock": 100, "s3-error": 40 });
        assert_eq!(json!(plan.scenario.faults), json!({ "per_mille": rates }));
        stored["scenario"]["writers"] = "three".into();
        assert!(read("", stored).unwrap_err().starts_with("scenario.writers: "));
    }
}
