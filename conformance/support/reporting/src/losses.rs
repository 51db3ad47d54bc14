//! Records *losses*: the items, backups and tables that a service has lost, or has returned wrong.
//!
//! A test's result may later be replaced or excused: by a second run that passes, by a file of known failures, or by a
//! comparison with another build. Lost data must not slip through that way. So the runner first appends each [`Loss`]
//! to the service's [`LossRecord`], which has no way to remove one, and the exit status and every report read that
//! record too.
//!
//! | a loss | exit status |
//! | --- | --- |
//! | has an [`Excuse`] | 0 |
//! | is in doubt, for example because Lookback's jump of the clock may have caused it | 3 |
//! | has neither | 1 |

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use lookback_command::counted;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::junit::{Status, Test};
use crate::lines::{Lines, wrapped};

/// The only reasons why a run may pass beside a loss.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "LossExcuse")]
pub enum Excuse {
    /// The user's expectations list it.
    Expectations,
    /// `--accept` names it.
    Accepted,
    /// The baseline has the same loss.
    Baseline,
}

/// Items that are missing or wrong, or a backup or a table that is gone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Loss {
    /// What is lost and by which path, without names or values, such as `backup: missing items`.
    pub cause: String,
    /// The id of the case or program that has seen it.
    pub case: String,
    /// The step, with what it expected and what it got.
    pub detail: String,
    /// The recovery path that is to blame, if one is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// Why the loss may be Lookback's own doing, or may be no news.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub doubt: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub excuse: Option<Excuse>,
    /// The command that runs its case again.
    #[serde(skip)]
    pub repeat: String,
    /// Whether the report tells it elsewhere, as a failure. That has no effect on the exit status.
    #[serde(skip)]
    pub is_told: bool,
}

/// An entry of the record.
#[derive(Debug, PartialEq, Eq)]
pub struct RecordedLoss {
    loss: Loss,
    doubt: OnceLock<String>,
}

impl RecordedLoss {
    /// Notes why the loss may be Lookback's own doing. The run still does not pass.
    pub fn cast_doubt(&self, why: &str) {
        self.doubt.get_or_init(|| why.to_owned());
    }

    pub fn doubt(&self) -> Option<&str> {
        self.doubt.get().map(String::as_str)
    }

    pub fn cause(&self) -> &str {
        &self.loss.cause
    }

    pub fn to_loss(&self) -> Loss {
        Loss { doubt: self.doubt.get().cloned(), ..self.loss.clone() }
    }
}

/// The losses of one service, which all its processes and cases append to. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct LossRecord(Arc<Mutex<Vec<Arc<RecordedLoss>>>>);

impl LossRecord {
    fn entries(&self) -> MutexGuard<'_, Vec<Arc<RecordedLoss>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn append(&self, loss: Loss) -> Arc<RecordedLoss> {
        let entry = Arc::new(RecordedLoss { loss, doubt: OnceLock::new() });
        self.entries().push(entry.clone());
        entry
    }

    /// All losses so far, in the order in which they were seen.
    pub fn losses(&self) -> Vec<Loss> {
        self.entries().iter().map(|it| it.to_loss()).collect()
    }
}

/// The losses of a run, with their excuses.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
pub struct Losses(Vec<Loss>);

impl Extend<Loss> for Losses {
    /// Of the losses with one case and one cause, only the one with the worst exit status is listed.
    fn extend<I: IntoIterator<Item = Loss>>(&mut self, losses: I) {
        let mut worst = BTreeMap::<(String, String), Loss>::new();
        let mildness = |it: &Loss| (it.excuse.is_some(), it.doubt.is_some());
        for loss in std::mem::take(&mut self.0).into_iter().chain(losses) {
            let key = (loss.case.clone(), loss.cause.clone());
            if worst.get(&key).is_none_or(|it| mildness(&loss) < mildness(it)) {
                worst.insert(key, loss);
            }
        }
        self.0 = worst.into_values().collect();
    }
}

impl FromIterator<Loss> for Losses {
    fn from_iter<I: IntoIterator<Item = Loss>>(losses: I) -> Self {
        let mut all = Self::default();
        all.extend(losses);
        all
    }
}

impl Losses {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn iter(&self) -> impl Iterator<Item = &Loss> {
        self.0.iter()
    }

    pub fn unexcused(&self) -> impl Iterator<Item = &Loss> {
        self.iter().filter(|it| it.excuse.is_none())
    }

    /// Whether one of them gives status 1.
    pub fn fail_run(&self) -> bool {
        self.unexcused().any(|it| it.doubt.is_none())
    }

    /// Marks the losses that the report already describes elsewhere, as failures. The others are *untold*.
    pub fn mark_shown(&mut self, is_told: impl Fn(&Loss) -> bool) {
        for loss in &mut self.0 {
            loss.is_told |= is_told(loss);
        }
    }

    /// One group for each cause that has no excuse, and that the report does not describe elsewhere.
    pub fn unshown(&self) -> Vec<Group<'_>> {
        groups(self.unexcused().filter(|it| !it.is_told))
    }

    /// One group for each cause that has no excuse.
    pub fn unexcused_groups(&self) -> Vec<Group<'_>> {
        groups(self.unexcused())
    }

    /// One group for each cause that has this excuse.
    pub fn excused_by(&self, excuse: Excuse) -> Vec<Group<'_>> {
        groups(self.iter().filter(|it| it.excuse == Some(excuse)))
    }

    /// A paragraph for each of the [`Self::unshown`] groups.
    pub fn text(&self, columns: Option<usize>) -> String {
        let mut text = String::new();
        for group in self.unshown() {
            let label = match group.first.doubt {
                Some(_) => "not judged:",
                None => "FAIL ",
            };
            text += &wrapped(&format!("{label} {}", group.summary()), 6, columns);
            text += &group.details(columns);
        }
        text
    }

    /// A JUnit test for each of the [`Self::unshown`] groups.
    pub fn tests(&self, command: &str) -> Vec<Test> {
        let test = |group: Group<'_>| {
            let (status, kind) = match group.first.doubt {
                Some(_) => (Status::NotJudged, "not judged"),
                None => (Status::Unexpected, "unexpected"),
            };
            Test {
                suite: "losses".to_owned(),
                class: format!("{command}/losses"),
                name: group.first.cause.clone(),
                status,
                kind: kind.to_owned(),
                message: group.summary(),
                details: group.details(None),
                took_s: 0.0,
            }
        };
        self.unshown().into_iter().map(test).collect()
    }
}

/// The losses with one cause.
pub struct Group<'a> {
    /// The example to show. A loss that is not in doubt is preferred.
    pub first: &'a Loss,
    case_count: usize,
}

fn groups<'a>(losses: impl Iterator<Item = &'a Loss>) -> Vec<Group<'a>> {
    let mut by_cause = BTreeMap::<&str, Group<'a>>::new();
    for loss in losses {
        let group = by_cause.entry(&loss.cause).or_insert(Group { first: loss, case_count: 0 });
        group.case_count += 1;
        if group.first.doubt.is_some() && loss.doubt.is_none() {
            group.first = loss;
        }
    }
    by_cause.into_values().collect()
}

impl Group<'_> {
    /// The cause, and in how many cases it has shown.
    pub fn summary(&self) -> String {
        match self.case_count {
            1 => self.first.cause.clone(),
            count => format!("{} (in {})", self.first.cause, counted(count, "case")),
        }
    }

    /// Labels and texts that say what was seen.
    pub fn facts(&self) -> Vec<(&'static str, String)> {
        let mut facts = vec![("seen", self.first.detail.clone())];
        facts.extend(self.first.doubt.clone().map(|why| ("doubt", why)));
        facts
    }

    pub fn details(&self, columns: Option<usize>) -> String {
        let mut lines = Lines::new(2, 9, columns);
        for (label, text) in self.facts() {
            lines.line(label, &text);
        }
        match self.first.repeat.as_str() {
            "" => lines.line("case", &self.first.case),
            command => lines.command("repeat", command),
        }
        lines.text()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_milder_sighting_never_replaces_a_loss() {
        let record = LossRecord::default();
        record.append(Loss::default()).cast_doubt("the clock");
        record.append(Loss::default());
        let excused = Loss { excuse: Some(Excuse::Baseline), ..Loss::default() };
        let mut losses = Losses::from_iter(record.losses());
        losses.extend([excused]);
        assert!(losses.fail_run());
        assert_eq!(losses.iter().count(), 1);
    }
}
