//! Decides which recovery programs a run takes, and in which order.
//!
//! A *guided* run begins with one plain program for each path, its *opening*, and then has each pair of situation and path as a
//! program of its own, between programs of random steps. A path that fails its probe or its opening is mostly left out. No other
//! result has a bearing on the programs, so they do not depend on how many run at once, or on which ends first.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use lookback_traffic::recovery::situation::{Pair, Path};
use lookback_traffic::recovery::{Feature, Program, Step, pairs_from};

use super::Settings;

/// So many programs have small tables: emulators are slow on large ones, and most defects show on small ones.
pub(super) const FIRST_PROGRAMS: u64 = 32;
const OPENING_PROGRAMS: u64 = Path::ALL.len() as u64;
/// So many programs do not depend on the opening, and so can run while it waits for a real timer.
const PROGRAMS_BEFORE_GUIDANCE: u64 = 48;
/// Of so many programs, one has random steps, until every pair has had its turn. Then every second one has.
const RANDOM_PROGRAM_INTERVAL: u64 = 4;
/// Of so many programs, one still takes a path that is known to be wrong, because it may have a second defect.
const WRONG_PATH_INTERVAL: u64 = 4;

pub(super) struct Itinerary<'a> {
    settings: &'a Settings,
    has_movable_clock: bool,
    missing: BTreeSet<Feature>,
    /// The paths that are known to be wrong.
    wrong: BTreeSet<Path>,
    /// The paths whose opening is running, and whether those that have ended were wrong.
    opening: BTreeMap<Path, Option<bool>>,
    /// The pairs that have not had their turn in this round, and the number of rounds before it.
    pairs: VecDeque<Pair>,
    round: u64,
    /// How many programs were to take each wrong path; under `None`, the random programs.
    turns: BTreeMap<Option<Path>, u64>,
    number: u64,
    steps: u64,
}

impl<'a> Itinerary<'a> {
    pub fn new(
        settings: &'a Settings,
        has_movable_clock: bool,
        missing: BTreeSet<Feature>,
        wrong: BTreeSet<Path>,
    ) -> Self {
        // Nearly every service has on-demand backups, so they reach every situation soonest.
        let mut pairs = Vec::from_iter(pairs_from(settings.seed));
        pairs.sort_by_key(|it| it.path != Path::Backup);
        Self {
            settings,
            has_movable_clock,
            missing,
            wrong,
            opening: BTreeMap::new(),
            pairs: pairs.into(),
            round: 0,
            turns: BTreeMap::new(),
            number: 0,
            steps: 0,
        }
    }

    /// Most pairs and openings wait for longer than a real clock allows.
    fn is_guided(&self) -> bool {
        self.settings.is_guided && self.has_movable_clock && self.settings.programs.has_situations
    }

    /// The path of which this program is the opening.
    pub fn opened_path(&self, number: u64) -> Option<Path> {
        let path = Path::ALL.get(usize::try_from(number).ok()?);
        path.copied().filter(|_| self.is_guided())
    }

    pub fn note_opening(&mut self, path: Path, is_wrong: bool) {
        self.opening.insert(path, Some(is_wrong));
    }

    /// The next program of this shard, with its number. `None` if the steps are used up, or it depends on a running program.
    pub fn next(&mut self) -> Option<(u64, Program)> {
        while self.steps < self.settings.steps {
            let number = self.number;
            if number == PROGRAMS_BEFORE_GUIDANCE {
                self.learn_from_opening()?;
            }
            let program = match self.is_guided() {
                true => self.draw_guided(number),
                false => Some(self.draw_fixed(number)),
            };
            self.number += 1;
            let Some(program) = program else { continue };
            self.steps += program.steps().len() as u64;
            if self.settings.shard.contains(number) {
                self.opening
                    .extend(self.opened_path(number).map(|it| (it, None)));
                return Some((number, self.offered(&program)));
            }
        }
        None
    }

    fn learn_from_opening(&mut self) -> Option<()> {
        self.opening.values().all(Option::is_some).then_some(())?;
        for (path, is_wrong) in std::mem::take(&mut self.opening) {
            match is_wrong {
                Some(true) => self.wrong.insert(path),
                _ => self.wrong.remove(&path),
            };
        }
        Some(())
    }

    fn offered(&self, program: &Program) -> Program {
        program.without(|feature| self.missing.contains(&feature))
    }

    /// The programs that expectations have recorded.
    fn draw_fixed(&self, number: u64) -> Program {
        let mut generator = self.settings.programs;
        generator.has_small_data |= !self.has_movable_clock && number < FIRST_PROGRAMS;
        generator.draw(self.settings.seed, number)
    }

    /// `None` if the service has no use for the program of this number.
    fn draw_guided(&mut self, number: u64) -> Option<Program> {
        let (mut generator, seed) = (self.settings.programs, self.settings.seed);
        generator.has_small_data |= number < FIRST_PROGRAMS;
        if let Some(path) = self.opened_path(number) {
            let program = generator.draw_plain(seed, path);
            return (self.offered(&program) == program).then_some(program);
        }
        let interval = match self.round {
            0 => RANDOM_PROGRAM_INTERVAL,
            _ => 2,
        };
        if (number - OPENING_PROGRAMS).is_multiple_of(interval) {
            generator.has_situations = false;
            let program = generator.draw(seed, number);
            return Some(match self.is_turn_of_wrong(None) {
                true => program,
                false => program.without_paths(|it| self.wrong.contains(&it)),
            });
        }
        let pair = self.next_pair()?;
        // The import of a pair reads an export.
        let needs_wrong_export = pair.path == Path::Import && self.wrong.contains(&Path::Export);
        let is_wrong = self.wrong.contains(&pair.path) || needs_wrong_export;
        if is_wrong && !self.is_turn_of_wrong(Some(pair.path)) {
            return None;
        }
        let program = self.offered(&generator.draw_pair(seed, number, pair));
        matches!(program.steps().last(), Some(Step::Crossed { .. })).then_some(program)
    }

    fn next_pair(&mut self) -> Option<Pair> {
        if self.pairs.is_empty() {
            self.round += 1;
            self.pairs.extend(pairs_from(self.settings.seed));
        }
        self.pairs.pop_front()
    }

    fn is_turn_of_wrong(&mut self, path: Option<Path>) -> bool {
        let turns = self.turns.entry(path).or_default();
        *turns += 1;
        turns.is_multiple_of(WRONG_PATH_INTERVAL)
    }
}
