//! The report of a restore drill as text for the terminal, and the phrases that all formats share.

use lookback_client::shortened;
use lookback_command::counted;
use lookback_export_files::lookup::Difference;
use serde_json::Value;

use crate::layout::{duration, row};
use crate::record::{Authority, Band, Check, Data, Report, Setting, SettingState, Status, kind_label};

const VALUE_CHARACTERS_MAX: usize = 120;
/// The checks that come after the findings.
const CONCLUDING_CHECKS: [&str; 2] = ["clean-up", "validation"];

pub(super) const COMMANDS_HINT: &str = "After a real restore, set TABLE and TABLE_ARN to the new table and run:";

pub(super) fn setting_value(value: &Value) -> String {
    match value {
        Value::Null => "none".to_owned(),
        Value::String(text) => text.clone(),
        other => shortened(&other.to_string(), VALUE_CHARACTERS_MAX),
    }
}

/// One line about a differing item. A null key means that keys and values are hidden.
fn format_difference(difference: &Difference) -> String {
    let value = |value: &Option<Value>| value.as_ref().map_or("nothing".to_owned(), setting_value);
    let attributes = difference.attributes.iter().map(|it| match difference.key {
        Value::Null => it.name.clone(),
        _ => format!("{} is {} instead of {}", it.name, value(&it.found), value(&it.expected)),
    });
    let attributes = attributes.collect::<Vec<_>>().join(", ");
    let key = if difference.key.is_null() { "item".to_owned() } else { difference.key.to_string() };
    format!("{} {key}{}{attributes}", kind_label(difference.kind), if attributes.is_empty() { "" } else { ": " })
}

fn check_row(check: &Check) -> String {
    row(check.status.label(), &format!("{}: {}", check.name, check.detail))
}

impl Report {
    /// The region and the account.
    pub(super) fn location(&self) -> String {
        let account = self.account.as_deref().unwrap_or("unknown");
        format!("region {}, account {account}", self.region)
    }

    /// The verdict with a one-line summary.
    pub(crate) fn headline(&self) -> String {
        let verdict = self.verdict();
        if let Some(summary) = &self.joined {
            return format!("{}: {summary}", verdict.label());
        }
        let names = self.checks.iter().filter(|check| check.status == verdict).map(|check| check.name.as_str());
        let (table, data) = (&self.table, self.data.as_ref());
        // Differing keys that the exports cannot classify (`undecided`), or that later writes may explain (`drifted`).
        let unproved = data.map_or(0, Data::unproved);
        let mut summary = match verdict {
            Status::Passed if let Some(shard) = &self.shard => {
                format!(
                    "shard {shard} of {table} holds {}; the table restores only if every shard passes (--join)",
                    counted(data.map_or(0, Data::keys), "key")
                )
            }
            Status::Passed if unproved > 0 => {
                format!("{table} restores, with {} not judged, within --tolerate", counted(unproved, "key"))
            }
            Status::Passed if let Some(data) = data.filter(|it| it.items == 0) => {
                match data.is_live_comparison() || data.within_band > 0 {
                    true => format!("{table} restores, but the copy is empty"),
                    false => format!("{table} restores, but was empty at that instant"),
                }
            }
            Status::Passed if let Some(data) = data.filter(|it| self.is_copy_given && it.within_band > 0) => {
                let keys = counted(data.within_band, "key");
                format!("{table} restores, with {keys} as of another instant of the band")
            }
            Status::Passed => format!("{table} restores"),
            Status::Unproved if self.check("resume").is_some() && self.check("age").is_none() => {
                format!("the resumed drill cannot go on, and has not proved that {table} restores")
            }
            Status::Unproved if self.check("age").is_some() => {
                format!("the drill was resumed too late to prove that {table} restores; run it again")
            }
            Status::Unproved
                if let Some(shard) = &self.shard
                    && data.is_some_and(Data::is_of_empty_shard) =>
            {
                format!("shard {shard} of {table} holds no key; only --join with the other shards can pass")
            }
            Status::Unproved if names.clone().eq(["time"]) => {
                format!("{table} restores, but is not proved to do so in time")
            }
            Status::Unproved if names.clone().eq(["schema"]) => {
                format!("{table} restores, but is not proved to have all its indexes")
            }
            Status::Unproved if data.is_some_and(|it| it.items == 0 && unproved > 0) => {
                format!("the copy of {table} is empty, and is not proved right")
            }
            Status::Unproved if self.is_complete && names.clone().all(|it| it != "data") => {
                format!("{table} restores, but these checks are not judged: {}", names.collect::<Vec<_>>().join(", "))
            }
            Status::Unproved => {
                format!("{table} restores, but its data is not proved right")
            }
            Status::Error if names.clone().eq(["validation"]) => {
                "the drill has its result, but AWS Backup has not confirmed it".to_owned()
            }
            Status::Error => "the drill did not finish".to_owned(),
            Status::Failed => names.collect::<Vec<_>>().join(", "),
        };
        if verdict == Status::Passed && data.is_some_and(Data::is_live_comparison) {
            summary += " (compared with its present items; only --bucket proves the instant)";
        }
        if verdict == Status::Passed && self.check("schema").is_none() {
            summary += " (its schema was not compared)";
        }
        let differs = |it: &&Setting| matches!(it.state, SettingState::Differs { .. });
        if let count @ 1.. = self.settings.iter().filter(differs).count() {
            summary += &format!("; {} to put back", counted(count, "setting"));
        }
        format!("{}: {summary}", verdict.label())
    }

    /// Formats the example differences: their classification ("wrong", "not judged" or "drift"), a line for each, and a
    /// last line that counts them. Lines that are equal because values are hidden appear once.
    pub(super) fn examples(&self) -> Option<(&'static str, Vec<String>)> {
        let data = self.data.as_ref().filter(|data| !data.examples.is_empty())?;
        let classes = [("wrong", data.violations), ("not judged", data.undecided), ("drift", data.drifted)];
        let (class, count) = classes.into_iter().find(|(_, count)| *count > 0)?;
        let mut lines: Vec<String> = data.examples.iter().map(format_difference).collect();
        lines.sort();
        lines.dedup();
        let hint =
            if data.examples.iter().all(|it| it.key.is_null()) { "; --show-values adds keys and values" } else { "" };
        lines.push(format!("({} of {count} examined{hint})", data.examples.len()));
        Some((class, lines))
    }

    /// The AWS CLI commands that reapply the settings that the restore dropped.
    pub(super) fn commands(&self) -> Vec<&str> {
        let commands = self.settings.iter().flat_map(|setting| match &setting.state {
            SettingState::Differs { commands, .. } => commands.as_slice(),
            _ => &[],
        });
        commands.map(String::as_str).collect()
    }

    /// The comma-separated names of the settings that the restore preserved, if any.
    pub(super) fn same_settings(&self) -> Option<String> {
        let same: Vec<&str> =
            self.settings.iter().filter(|it| it.state == SettingState::Same).map(|it| it.name.as_str()).collect();
        (!same.is_empty()).then(|| same.join(", "))
    }

    /// Describes the band, the time window in which the restore may have read each item: its width, the reason for that
    /// width, and its ends if differences were classified.
    pub(super) fn band_text(&self) -> Option<String> {
        let (width, kind, authority) = match self.band? {
            _ if self.is_system_backup => {
                return Some("the deletion of the table, because a SYSTEM backup holds every earlier write".to_owned());
            }
            Band::PointInTime(authority) => ("a second", "a point in time", Some(authority)),
            Band::Backup(authority) => ("a minute", "a backup", Some(authority)),
            Band::Unknown => ("a second or a minute", "", None),
            Band::RecoveryPoint([from, to]) => {
                return Some(format!(
                    "from a minute before the creation of the recovery point to its completion: {from} to {to}"
                ));
            }
        };
        let reason = match authority {
            Some(Authority::Drill) => format!("the drill restored {kind}"),
            Some(Authority::User) => format!("the options say that the copy is of {kind}"),
            Some(Authority::Service) => format!("the service says that the copy is of {kind}"),
            None => "nothing says how the copy was made".to_owned(),
        };
        let ends = self.data.as_ref().and_then(|data| data.band);
        let ends = ends.map(|[from, to]| format!(": {from} to {to}"));
        Some(format!("{width} around the instant, because {reason}{}", ends.unwrap_or_default()))
    }

    /// The report for the terminal.
    pub fn text(&self) -> String {
        self.findings_text() + &self.conclusion_text()
    }

    /// The end of [`Self::text`]: the clean-up and the verdict.
    pub(crate) fn conclusion_text(&self) -> String {
        let checks = CONCLUDING_CHECKS.into_iter().filter_map(|it| self.check(it));
        let left = self.left.iter().map(|it| row("left", it));
        format!("{}{}\n", String::from_iter(checks.map(check_row).chain(left)), self.headline())
    }

    /// The beginning of [`Self::text`], which is known before the clean-up.
    pub(crate) fn findings_text(&self) -> String {
        let checks = self.checks.iter().filter(|it| !CONCLUDING_CHECKS.contains(&it.name.as_str()));
        let mut checks: String = checks.map(check_row).collect();
        if self.joined.is_some() {
            let subject = format!("{} as of {}; {}", self.table, self.instant, self.location());
            return row("table", &subject) + &checks;
        }
        let newest_age_text = self
            .times
            .latest_restorable_age_s
            .map_or(String::new(), |age_s| format!(", and the newest restorable one {}", duration(age_s)));
        checks += &row("source", &format!("{}, {}", self.table, self.location()));
        checks.extend(self.copy_arn.as_ref().map(|arn| row("copy", arn)));
        checks += &row(
            "age",
            &format!("the restored instant was {} old{newest_age_text}", duration(self.times.restored_age_s)),
        );
        checks.extend(self.band_text().map(|band| row("band", &band)));
        let examples = self.examples().map(|(class, lines)| row(class, &lines.join("\n"))).unwrap_or_default();
        let settings = self.settings.iter().filter_map(|it| match &it.state {
            SettingState::Same => None,
            SettingState::Differs { source, copy, .. } => Some(row(
                "not restored",
                &format!("{}: {} (the copy has {})", it.name, setting_value(source), setting_value(copy)),
            )),
            SettingState::NotCompared { reason } => Some(row("not compared", &format!("{}: {reason}", it.name))),
        });
        let settings = settings.chain(self.same_settings().map(|names| row("same", &names))).collect();
        let commands = match self.commands().as_slice() {
            [] => String::new(),
            commands => format!("{COMMANDS_HINT}\n  {}\n", commands.join("\n  ")),
        };
        let caveats = self.not_proved.iter().map(|it| row("not proved", it)).collect();
        let sections = [checks, examples, settings, commands, caveats];
        sections.into_iter().filter(|section| !section.is_empty()).map(|section| section + "\n").collect()
    }
}
