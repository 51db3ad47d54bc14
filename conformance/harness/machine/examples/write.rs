//! Prints what the machine writes (docs/CONTRIBUTING.md).
//!
//! - `story NAME`: the file of a story, for `corpus/stories/`.
//! - `checksums`: a line for each probe, and for the first programs of a few seeds. A refactoring changes none.

use std::process::ExitCode;

use lookback_cases::case::fault::Fault;
use lookback_cases::json::Json;
use lookback_machine::{Feature, Plan, Script, story_scripts};
use serde_json::Value;

fn main() -> ExitCode {
    let arguments = Vec::from_iter(std::env::args().skip(1));
    match Vec::from_iter(arguments.iter().map(String::as_str))[..] {
        ["checksums"] => print_checksums(),
        ["story", name] if let Some((_, story)) = story_scripts().find(|it| it.0 == name) => {
            print_story(&story)
        }
        _ => {
            let names = Vec::from_iter(story_scripts().map(|it| it.0)).join(", ");
            eprintln!("usage: write checksums | write story NAME\nthe stories are {names}");
            return ExitCode::from(2);
        }
    }
    ExitCode::SUCCESS
}

/// Each step has a line.
fn print_story(story: &Script) {
    let file = story.file();
    let fields = file.fields("").map(|(name, value)| match value {
        Value::Array(steps) if name == "steps" => {
            let steps = Vec::from_iter(steps.iter().map(Value::to_string));
            format!("  \"steps\": [\n    {}\n  ]", steps.join(",\n    "))
        }
        value => format!("  \"{name}\": {value}"),
    });
    println!("{{\n{}\n}}", Vec::from_iter(fields).join(",\n"));
}

fn print_checksums() {
    let print = |name: &str, program: Script| {
        let text = program.file().to_string();
        println!("{:08x} {name}", crc32fast::hash(text.as_bytes()));
    };
    for feature in Feature::all() {
        print(feature.name(), feature.script(true));
    }
    for (seed, number) in (0..4).flat_map(|seed| (0..48).map(move |it| (seed, it))) {
        let plan = Plan::new(seed, number, seed > 0);
        print(&format!("seed {seed}, program {number}"), plan.script());
        let faults = [&Fault::OF_NETWORK[..], &[Fault::CleanStop, Fault::Kill]].concat();
        let disturbed = plan.clone().with_one_of(&faults).script();
        print(&format!("seed {seed}, program {number}, faults"), disturbed);
        print(
            &format!("seed {seed}, program {number}, real clock"),
            plan.on_real_clock(75).script(),
        );
    }
}
