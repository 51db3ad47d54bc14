//! Lists the public API of crates from rustdoc's JSON, or compares it with the listing of a release.

mod compare;
mod listing;
mod names;

use std::collections::BTreeSet;
use std::error::Error;
use std::process::ExitCode;

use rustdoc_types::{Crate, Id, Impl, ItemEnum, Module};

use names::Names;

const USAGE: &str = "usage: lookback-api list JSON... | lookback-api compare JSON... <RELEASED";

fn main() -> Result<ExitCode, Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let (command, files) = arguments.split_first().ok_or(USAGE)?;
    let crates = files
        .iter()
        .map(|file| read(file).map_err(|error| format!("{file}: {error}")))
        .collect::<Result<Vec<_>, _>>()?;
    let (files, crates): (Vec<_>, Vec<_>) = files
        .iter()
        .zip(crates)
        .filter(|(_, krate)| !listing::is_hidden(&krate.index[&krate.root]))
        .unzip();
    let list = |unabridged| -> Result<BTreeSet<String>, Box<dyn Error>> {
        let mut lines = BTreeSet::new();
        for (file, krate) in files.iter().zip(&crates) {
            lines.extend(listing::api_lines(file, krate, unabridged)?);
        }
        Ok(lines)
    };
    match command.as_str() {
        "list" => println!("{}", Vec::from_iter(list(&BTreeSet::new())?).join("\n")),
        "compare" => {
            let released = std::io::read_to_string(std::io::stdin())?;
            let names = Names::new(&crates);
            let broken = compare::broken_lines(&released, &list(&names.crates)?, &names);
            if !broken.is_empty() {
                println!(
                    "These released items were removed or changed. Braces hold a list of members that must not grow."
                );
                println!("{}", broken.join("\n"));
                return Ok(ExitCode::FAILURE);
            }
            println!(
                "all {} lines of the released API hold",
                released.lines().count()
            );
        }
        _ => return Err(USAGE.into()),
    }
    Ok(ExitCode::SUCCESS)
}

/// Reads a crate, and removes its hidden items, also from the file. Rustdoc has kept them because it would otherwise not tell
/// a hidden field, which `..Default::default()` can fill, from a private one, which it cannot.
fn read(file: &str) -> Result<Crate, Box<dyn Error>> {
    let mut krate: Crate = serde_json::from_str(&std::fs::read_to_string(file)?)?;
    let hidden = krate.index.values().filter(|it| listing::is_hidden(it));
    let hidden: BTreeSet<Id> = hidden.map(|item| item.id).collect();
    for item in krate.index.values_mut() {
        if let ItemEnum::Module(Module { items, .. }) | ItemEnum::Impl(Impl { items, .. }) =
            &mut item.inner
        {
            items.retain(|id| !hidden.contains(id));
        }
    }
    std::fs::write(file, serde_json::to_string(&krate)?)?;
    Ok(krate)
}
