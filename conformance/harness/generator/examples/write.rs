//! Prints what the machine writes (docs/maintainers.md).
//!
//! - `fixed NAME`: the file of a fixed scenario, for `corpus/stories/`.
//! - `checksums`: a line for each probe, and for the first programs of a few seeds. A refactoring changes none.

use std::process::ExitCode;

use lookback_case_format::case::fault::Fault;
use lookback_findings::json::Json;
use lookback_generator::{ProgramPlan, fixed_scripts};
use lookback_machine::{Feature, Script};
use serde_json::Value;

const SEED_COUNT: u64 = 4;
const PROGRAMS_PER_SEED: u64 = 48;
/// How long a program on a real clock waits by default.
const REAL_CLOCK_WAIT_S: u64 = 75;

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    match arguments.as_slice() {
        ["checksums"] => print_checksums(),
        ["fixed", name] if let Some(script) = fixed_script(name) => print_file(&script),
        _ => {
            let names: Vec<String> = fixed_scripts().into_iter().map(|(name, _)| name).collect();
            eprintln!("usage: write checksums | write fixed NAME");
            eprintln!("the fixed scenarios are {}", names.join(", "));
            return ExitCode::from(2);
        }
    }
    ExitCode::SUCCESS
}

fn fixed_script(wanted: &str) -> Option<Script> {
    let (_, script) = fixed_scripts().into_iter().find(|(name, _)| name == wanted)?;
    Some(script)
}

/// Prints JSON with a line for each field, and for each step.
fn print_file(script: &Script) {
    let mut lines = Vec::new();
    for (name, value) in script.file().fields("") {
        if name == "steps" {
            let steps: Vec<String> = value.list("").iter().map(Value::to_string).collect();
            lines.push(format!("  \"steps\": [\n    {}\n  ]", steps.join(",\n    ")));
        } else {
            lines.push(format!("  \"{name}\": {value}"));
        }
    }
    println!("{{\n{}\n}}", lines.join(",\n"));
}

fn print_checksums() {
    for feature in Feature::all() {
        print_checksum(feature.name(), &feature.script(true));
    }
    let faults = [Fault::OF_NETWORK.as_slice(), &[Fault::CleanStop, Fault::Kill]].concat();
    for seed in 0..SEED_COUNT {
        for number in 0..PROGRAMS_PER_SEED {
            // Bursts take long to generate, so only the first seed has them.
            let has_small_data = seed > 0;
            let plan = ProgramPlan::new(seed, number, has_small_data);
            let with_fault = plan.clone().with_one_of(&faults);
            let on_real_clock = plan.clone().on_real_clock(REAL_CLOCK_WAIT_S);
            let name = format!("seed {seed}, program {number}");
            print_checksum(&name, &plan.script());
            print_checksum(&format!("{name}, faults"), &with_fault.script());
            print_checksum(&format!("{name}, real clock"), &on_real_clock.script());
        }
    }
}

fn print_checksum(name: &str, script: &Script) {
    let text = script.file().to_string();
    println!("{:08x} {name}", crc32fast::hash(text.as_bytes()));
}
