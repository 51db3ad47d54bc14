//! Reads and writes the file of `drill --resume`. With it, a later invocation can continue an interrupted drill, and
//! reuse its restored table (the copy) and its exports instead of paying for them again.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use lookback_command::{CommandError, Lock};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::json::JsonPointerExt;
use crate::record::Report;

const VERSION: u64 = 2;

/// The times of the restore request and of the polls that followed, in seconds since the Unix epoch.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Timing {
    /// Just before the restore was requested, or 0 if it was not. The restore began between this time and `accepted_s`.
    pub requested_s: f64,
    pub accepted_s: Option<f64>,
    pub active_s: Option<f64>,
    /// The last poll that saw the restore unfinished. The restore ended between this time and `ready_s`.
    pub unready_s: f64,
    pub ready_s: Option<f64>,
}

/// How far a drill has come.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct State {
    pub version: u64,
    /// The drill's name.
    pub name: String,
    /// The table's ARN and the options that decide what is created. A resumed drill must have the same.
    pub subject: Value,
    pub instant_us: i64,
    /// The members of the restore request that change the copy's capacity.
    pub overrides: Value,
    pub timing: Timing,
    /// Part of each export's ClientToken. It is incremented when the exports so far are unusable, so that new ones
    /// start.
    pub round: u32,
    /// The ARN of each export, by its ClientToken.
    pub exports: BTreeMap<String, String>,
    /// When the drill chose its instant, in seconds since the Unix epoch. Version 1 lacks it.
    pub began_s: Option<f64>,
    /// What the finished stages have found. Version 1 lacks it.
    pub record: Option<Report>,
    /// The id of the job that restores a recovery point.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub job: Option<String>,
    /// The source table's description just before a point-in-time restore, which inherits its indexes. The files of
    /// 0.5.0 lack it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub source: Option<Value>,
}

/// The state of a drill, and the file that it is kept in, if any.
#[derive(Default)]
pub struct Checkpoint {
    /// The path, and the lock beside it.
    file: Option<(PathBuf, Lock)>,
    state: Mutex<State>,
    /// Whether the drill goes on with the work of an earlier invocation.
    pub is_resumed: bool,
}

impl Checkpoint {
    /// Locks the file, and reads it if it exists.
    pub fn open(path: Option<&Path>) -> Result<Self, CommandError> {
        let Some(path) = path else {
            return Ok(Self::default());
        };
        let unusable = |why: &dyn std::fmt::Display| CommandError(format!("--resume {}: {why}", path.display()));
        let lock = Lock::try_for(path).map_err(|error| match error.kind() {
            ErrorKind::WouldBlock => unusable(&"another drill is using it; wait for its end"),
            _ => unusable(&error),
        })?;
        let state = match lookback_command::read(path) {
            Ok(text) if text.is_empty() => State::default(),
            Ok(text) => parse(&text).map_err(|why| unusable(&why))?,
            Err(error) if error.kind() == ErrorKind::NotFound => State::default(),
            Err(error) => return Err(unusable(&error)),
        };
        Ok(Self { is_resumed: !state.name.is_empty(), file: Some((path.to_owned(), lock)), state: Mutex::new(state) })
    }

    pub fn get(&self) -> State {
        self.state.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Replaces the state, without writing the file.
    pub fn set(&mut self, state: State) {
        self.state = Mutex::new(state);
    }

    /// Changes the state, and writes the file.
    pub fn save(&self, change: impl FnOnce(&mut State)) -> Result<(), CommandError> {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        change(&mut state);
        state.version = VERSION;
        let text = serde_json::to_string_pretty(&*state).unwrap_or_default() + "\n";
        self.file.iter().try_for_each(|(path, _)| lookback_command::write(path, &text))
    }

    /// Deletes the file, so that the next invocation starts a new drill.
    pub fn discard(&self) -> std::io::Result<()> {
        self.file.iter().try_for_each(|(path, _)| lookback_command::discard(path))
    }
}

/// For the drill in this `--resume` file: a phrase that lists the resources it may have left, and the drill's name.
pub fn unfinished(path: &Path) -> Option<(String, String)> {
    let state = parse(&lookback_command::read(path).ok()?).ok()?;
    let (name, bucket) = (state.name, state.subject.text("/bucket"));
    let copy = (state.subject.at("/copy").is_null()).then(|| format!("the table {name}"));
    let files = (!bucket.is_empty()).then(|| format!("the files in s3://{bucket}{name}/"));
    let resources = Vec::from_iter(copy.into_iter().chain(files));
    (!resources.is_empty()).then(|| (resources.join(" and "), name))
}

fn parse(text: &str) -> Result<State, String> {
    let invalid = |why: &dyn std::fmt::Display| format!("this is not the file of a drill ({why}); name a new file");
    let members: Value = lookback_files::json::parse(text.as_bytes()).map_err(|error| invalid(&error))?;
    if members.get("subject").is_some() && members.get("version").and_then(Value::as_u64) > Some(VERSION) {
        return Err("a later release wrote it; upgrade to that".to_owned());
    }
    let state: State = serde_json::from_str(text).map_err(|error| invalid(&error))?;
    // The name decides what the drill deletes.
    match crate::names::started_ms(&state.name).is_some() {
        true => Ok(state),
        false => Err(invalid(&format!("no drill is called {}", state.name))),
    }
}
