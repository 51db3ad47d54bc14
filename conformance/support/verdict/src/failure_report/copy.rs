//! Describes the backups, restores and exports in a failure report: their names, the calls that made them, and the rule
//! for their items. All three are called *copies* here, and *artefacts* in the checker.
//!
//! For example, the checker's label "on demand backup 1" becomes "a backup" in a title, and elsewhere "the restored
//! table" with that table's name.

use lookback_checker::contract::{Anchor, Contract};
use lookback_checker::format_duration;
use lookback_checker::history::Call;
use lookback_checker::verdict::{Reading, Source, Verdict, Witness};
use lookback_reporting::failure_report::plain;
use serde_json::Value;

use super::calls::{Calls, Scene, input};
use super::capitalised;

/// The copies that occur in a *witness*, the checker's evidence for one violation.
pub struct Copies<'a> {
    all: Vec<TableCopy<'a>>,
    calls: &'a Calls<'a>,
}

struct TableCopy<'a> {
    id: u64,
    /// What the checker calls it.
    label: &'a str,
    reading: &'a Reading,
}

/// What a user calls a kind of copy that a contract names.
pub fn noun(kind: &str) -> String {
    match kind {
        "on-demand-backup" => "backup".to_owned(),
        "system-backup" => "SYSTEM backup".to_owned(),
        "point-in-time-restore" => "restore to a point in time".to_owned(),
        "export-at" => "export of a past time".to_owned(),
        other => other.replace('-', " "),
    }
}

fn with_article(noun: &str) -> String {
    let article = if noun.starts_with(['a', 'e', 'i', 'o']) { "an" } else { "a" };
    format!("{article} {noun}")
}

impl<'a> Copies<'a> {
    pub fn new(witness: &'a Witness, verdict: &'a Verdict, calls: &'a Calls<'a>) -> Self {
        let mut all: Vec<TableCopy<'a>> = Vec::new();
        for fact in &witness.facts {
            if let Source::Artefact(id) = fact.source
                && let Some(reading) = verdict.readings.get(&id)
                && all.iter().all(|known| known.id != id)
            {
                let label = &fact.lane;
                all.push(TableCopy { id, label, reading });
            }
        }
        // One label may begin with another, so the longer one has to be replaced first.
        all.sort_by_key(|copy| std::cmp::Reverse(copy.label.len()));
        Self { all, calls }
    }

    /// Such as `a backup`, if `source` is a copy.
    pub fn indefinite(&self, source: Source) -> Option<String> {
        let copy = self.all.iter().find(|it| Source::Artefact(it.id) == source)?;
        Some(with_article(&noun(&copy.reading.kind)))
    }

    /// A text of the checker with `a backup` in place of each label, for a title.
    pub fn with_nouns(&self, text: &str) -> String {
        self.reworded(text, |copy| with_article(&noun(&copy.reading.kind)))
    }

    /// A text of the checker with a name in place of each label, by which the reader finds the copy among the calls.
    pub fn with_names(&self, text: &str) -> String {
        self.reworded(text, |copy| {
            let restored = self.restore(copy).and_then(|call| member(call, "TargetTableName"));
            match restored {
                Some(table) => format!("the restored table {}", plain::names(&table)),
                None => format!("the {}", noun(&copy.reading.kind)),
            }
        })
    }

    fn reworded(&self, text: &str, name: impl Fn(&TableCopy<'_>) -> String) -> String {
        let mut text = text.to_owned();
        for copy in &self.all {
            text = text.replace(copy.label, &name(copy));
        }
        text
    }

    /// Adds the calls that have made each copy, and those that have restored it.
    pub fn add_calls(&self, scene: &mut Scene<'_>) {
        for copy in &self.all {
            let restore = self.restore(copy).map(|call| call.id);
            for id in [copy.reading.origin, self.deletion(copy), restore].into_iter().flatten() {
                scene.add(id, None);
            }
        }
    }

    /// The call that has restored the table from which a copy was read.
    fn restore(&self, copy: &TableCopy<'_>) -> Option<&'a Call> {
        let origin = copy.reading.origin?;
        let recorded = self.calls.artefacts.get(&copy.id);
        let arn = recorded.and_then(|artefact| artefact.name.as_ref());
        let mut restores =
            self.calls.successes().filter(|call| call.id >= origin && call.op.starts_with("RestoreTable"));
        restores.find(|call| match &copy.reading.restored_table {
            Some(table) => member(call, "TargetTableName").as_ref() == Some(table),
            None => call.id == origin || arn.is_some() && member(call, "BackupArn").as_ref() == arn,
        })
    }

    /// The deletion of a backup's table, if the backup was restored after it.
    fn deletion(&self, copy: &TableCopy<'_>) -> Option<u64> {
        if !copy.reading.is_restored_after_deletion {
            return None;
        }
        let origin = self.calls.get(copy.reading.origin?)?;
        let table = member(origin, "TableName")?;
        let mut later = self.calls.successes().filter(|call| call.id >= origin.id);
        let deletion =
            later.find(|call| call.op == "DeleteTable" && member(call, "TableName").as_ref() == Some(&table));
        deletion.map(|call| call.id)
    }

    /// What the contract promises about the items of the first copy. `None` if that is not a table at one time.
    pub fn rule(&self, contract: &Contract) -> Option<String> {
        let kind = &self.all.first()?.reading.kind;
        if kind == "incremental-export" {
            return None;
        }
        let promise = contract.promise(kind)?;
        let band_us = promise.band_us;
        let (before, after) = (format_duration(band_us.before), format_duration(band_us.after));
        let when = match promise.anchor {
            Anchor::Position => "at its position in the log".to_owned(),
            Anchor::Call if kind == "system-backup" => "when the table was deleted".to_owned(),
            Anchor::Call => "during the call that makes it".to_owned(),
            Anchor::Time if band_us.before == 0 && band_us.after == 0 => "at exactly its time".to_owned(),
            Anchor::Time if before == after => format!("within {before} of its time"),
            Anchor::Time => format!("between {before} before its time and {after} after it"),
        };
        let subject = capitalised(&with_article(&noun(kind)));
        Some(format!("{subject} holds each item as it was {when}."))
    }
}

fn member(call: &Call, name: &str) -> Option<String> {
    input(call).get(name).and_then(Value::as_str).map(str::to_owned)
}
