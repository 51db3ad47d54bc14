//! A single lost item, backup or table, on each clock, in each mode and for each question. No cell ends with status 0.
//!
//! The loss strikes once, so every second run passes. The expectations are the most lenient that a correct service can
//! have: they call every case new.

use std::path::Path;

use lookback_in_process::model::Model;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::command::{assert_each, block_on, endpoint_of, input, status_of, words};
use crate::running_clock;
use crate::service::{self, Defect, Lost, STRUCK};

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum Clock {
    Own,
    Preloaded,
    Traced,
    Real,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum Mode {
    Plain,
    Expectations,
    Baseline,
    Resume,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum Question {
    Case,
    Path,
    /// The loss strikes a case of the promises.
    Promises,
    /// It strikes one of their generated programs.
    GeneratedPromises,
    Explore,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Cell {
    lost: Lost,
    clock: Clock,
    mode: Mode,
    question: Question,
}

const LOSSES: [Lost; 3] = [Lost::Item, Lost::Backup, Lost::Table];

impl Cell {
    fn all() -> Vec<Self> {
        use Question::{Case, Explore, GeneratedPromises, Path, Promises};
        let mut cells = Vec::new();
        for question in [Case, Path, Promises, GeneratedPromises, Explore] {
            for clock in [Clock::Own, Clock::Preloaded, Clock::Traced, Clock::Real] {
                for mode in [Mode::Plain, Mode::Expectations, Mode::Baseline, Mode::Resume] {
                    cells.extend(LOSSES.map(|lost| Self { lost, clock, mode, question }));
                }
            }
        }
        cells.retain(|it| it.can_exist());
        cells
    }

    fn can_exist(self) -> bool {
        let has_clock = match self.clock {
            Clock::Own | Clock::Real => true,
            Clock::Preloaded => cfg!(target_os = "linux"),
            Clock::Traced => cfg!(all(target_os = "linux", target_arch = "x86_64")),
        };
        // Only `check` can be resumed, and only where it has to wait.
        let can_resume = self.clock == Clock::Real && self.question != Question::Explore;
        has_clock && (self.mode != Mode::Resume || can_resume)
    }

    /// The command line without its services. Only backups are lost, so the other paths are left out.
    fn options(self) -> Vec<String> {
        words(match self.question {
            Question::Case => "check --jobs 1 --case survival/restore-after-the-table-is-gone",
            Question::Path => "check --jobs 1 --path backup",
            Question::Promises | Question::GeneratedPromises => {
                "check --jobs 1 --profile promises --lacks pitr,exports,imports"
            }
            Question::Explore => {
                "explore --seed 1 --focus recovery --steps 1 --small-data --shrink 0 --jobs 1 --lacks pitr,exports,imports"
            }
        })
    }

    /// The option and its value for a service. `names` has the option of an endpoint, and that of a command.
    fn service(self, defect: Option<Defect>, names: [&str; 2]) -> Vec<String> {
        let [endpoint, command] = names.map(str::to_owned);
        match self.clock {
            Clock::Real => {
                let service = running_clock::real(Model::with(service::backend(defect)));
                vec![endpoint, endpoint_of(service)]
            }
            Clock::Own => vec![command, service::command(defect, true)],
            Clock::Preloaded => vec![command, service::command(defect, false)],
            Clock::Traced => vec![command, format!("env -u LD_PRELOAD {}", service::command(defect, false))],
        }
    }

    /// Writes the expectations of a correct service, which has to pass.
    async fn write_expectations(self) {
        let update = words("--expectations known.json --update-expectations");
        let line = [self.options(), self.service(None, CHANGE), update].concat();
        assert_eq!(status_of(&line).await, 0, "a correct service");
        let mut file = read_json("known.json");
        assert!(!file.to_string().contains("generated/"), "{file}");
        if self.question != Question::Explore {
            file["ran"] = json!({ "wire/another-case": "pass 00000000 r5" });
            file["not_run"] = json!([]);
            std::fs::write("known.json", file.to_string()).unwrap();
        }
    }

    async fn check(self) {
        let defect = Defect { lost: self.lost, is_in_generated_program: self.question == Question::GeneratedPromises };
        let mode = match self.mode {
            Mode::Plain => Vec::new(),
            Mode::Expectations => {
                self.write_expectations().await;
                words("--expectations known.json")
            }
            Mode::Baseline => self.service(None, ["--baseline-endpoint", "--baseline-cmd"]),
            Mode::Resume => words("--resume state.json"),
        };
        let reports = words("--json report.json --junit report.xml");
        let line = [self.options(), self.service(Some(defect), CHANGE), mode, reports].concat();
        // The second invocation has the loss only from the file.
        let invocation_count = if self.mode == Mode::Resume { 2 } else { 1 };
        for _ in 0..invocation_count {
            let status = status_of(&line).await;
            assert!(Path::new(STRUCK).exists(), "nothing was lost");
            self.assert_reported(status);
        }
    }

    fn assert_reported(self, status: u8) {
        // One loss proves no regression, and a clock that Lookback moves may have caused it.
        let is_certain = self.mode != Mode::Baseline && matches!(self.clock, Clock::Own | Clock::Real);
        assert!(status == 1 || (status == 3 && !is_certain), "status {status}");
        let junit = std::fs::read_to_string("report.xml").unwrap();
        assert!(junit.contains("<failure") || junit.contains("<error"), "{junit}");
        if self.question == Question::Explore {
            return;
        }
        let report = read_json("report.json");
        let losses = report["losses"].as_array().unwrap();
        assert!(losses.iter().any(|it| it["excuse"].is_null()), "{losses:?}");
        if self.question == Question::GeneratedPromises {
            let is_generated = |it: &Value| it["case"].as_str().unwrap().starts_with("generated/");
            assert!(losses.iter().all(is_generated), "{losses:?}");
        }
        if matches!(self.question, Question::Promises | Question::GeneratedPromises) {
            let of_backups = &report["promises"].as_array().unwrap()[..2];
            assert!(of_backups.iter().any(|it| it["answer"] != "kept"), "{of_backups:?}");
        }
    }
}

const CHANGE: [&str; 2] = ["--endpoint", "--start-cmd"];

fn read_json(path: &str) -> Value {
    std::fs::read_to_string(path).unwrap().parse().unwrap()
}

#[test]
#[ignore = "one cell, which the other tests start"]
fn cell() {
    let cell: Cell = input();
    block_on(cell.clock == Clock::Real, move || cell.check());
}

fn assert_cells(jobs: usize, is_chosen: impl Fn(&Cell) -> bool) {
    let cells = Cell::all().into_iter().filter(is_chosen).collect();
    assert_each("matrix::cell", cells, jobs);
}

impl Cell {
    /// A third of the cells, in which each loss meets each clock and each mode.
    fn has_its_turn(self) -> bool {
        let turn = self.clock as usize + self.mode as usize + self.question as usize;
        self.lost == LOSSES[turn % LOSSES.len()]
    }

    fn is_of_quick_tier(self) -> bool {
        self.question == Question::Case && self.clock == Clock::Preloaded && self.has_its_turn()
    }
}

#[test]
fn no_loss_passes_a_case_on_the_preloaded_clock() {
    assert_cells(2, |cell| cell.is_of_quick_tier());
}

#[cfg(feature = "slow")]
#[test]
fn no_loss_passes_in_a_sample_of_the_cells() {
    assert_cells(2, |cell| {
        let is_sampled = match cell.question {
            Question::Case => true,
            Question::Path => (cell.clock, cell.mode) == (Clock::Own, Mode::Plain),
            Question::Promises => (cell.clock, cell.mode) == (Clock::Real, Mode::Baseline),
            Question::GeneratedPromises => (cell.clock, cell.mode) == (Clock::Real, Mode::Expectations),
            Question::Explore => (cell.clock, cell.mode) == (Clock::Preloaded, Mode::Plain),
        };
        is_sampled && cell.has_its_turn() && !cell.is_of_quick_tier()
    });
}

#[test]
#[ignore = "takes half an hour; .ci/run full runs it"]
fn no_loss_passes_in_any_cell() {
    // On a clock that Lookback moves, a cell spends minutes waiting for the service's real timers.
    assert_cells(32, |_| true);
}
