//! Decides which recovery programs a run takes, and in which order.
//!
//! A *guided* run begins with one plain program for each path, its *opening*, and then has each pair of situation and path as a
//! program of its own, between programs of random steps and programs that take one kind of data through one path.
//! A path that fails its probe or its opening is mostly left out. No other
//! result has a bearing on the programs, so they do not depend on how many run at once, or on which ends first.
//!
//! With `--expectations`, programs depend on the seed alone, and each random one ends with two situations. On a real clock,
//! programs are shorter, the first 32 have small tables, and every third is a single pair that fits into `--max-wait`.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use lookback_traffic::dataset::Kind;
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

/// The kinds of data that are cheap enough to take through every path.
const KINDS: [Kind; 5] = [
    Kind::History,
    Kind::Text,
    Kind::Numbers,
    Kind::Documents,
    Kind::Bytes,
];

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
    /// The kinds of data that have not been through a path.
    kinds: VecDeque<(Kind, Path)>,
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
        let kinds = KINDS
            .into_iter()
            .filter(|_| !settings.programs.has_small_data);
        Self {
            settings,
            kinds: kinds
                .flat_map(|kind| Path::ALL.map(|it| (kind, it)))
                .collect(),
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
        if number >= PROGRAMS_BEFORE_GUIDANCE
            && !number.is_multiple_of(2)
            && let Some((kind, path)) = self.kinds.pop_front()
        {
            let program = generator.draw_data(seed, number, kind, path);
            let is_offered = path == Path::Import || self.offered(&program) == program;
            return (is_offered && self.takes(path, path)).then_some(program);
        }
        let pair = self.next_pair()?;
        // The import of a pair reads an export.
        let first = match pair.path {
            Path::Import => Path::Export,
            path => path,
        };
        self.takes(first, pair.path).then_some(())?;
        let program = self.offered(&generator.draw_pair(seed, number, pair));
        matches!(program.steps().last(), Some(Step::Crossed { .. })).then_some(program)
    }

    /// Whether to run a program that takes items through `first` and then through `path`.
    fn takes(&mut self, first: Path, path: Path) -> bool {
        !(self.wrong.contains(&first) || self.wrong.contains(&path))
            || self.is_turn_of_wrong(Some(path))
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

#[cfg(test)]
mod tests {
    use super::*;

    /// The programs of a run in which the opening of these paths fails. Openings end as late as they can.
    fn programs(settings: &Settings, wrong: &[Path]) -> Vec<Program> {
        let mut itinerary = Itinerary::new(settings, true, BTreeSet::new(), BTreeSet::new());
        let mut programs = Vec::from_iter(std::iter::from_fn(|| itinerary.next()));
        for path in Path::ALL {
            itinerary.note_opening(path, wrong.contains(&path));
        }
        programs.extend(std::iter::from_fn(|| itinerary.next()));
        programs.into_iter().map(|(_, it)| it).collect()
    }

    fn settings(is_guided: bool, steps: u64) -> Settings {
        Settings {
            seed: 7,
            steps,
            is_guided,
            ..Settings::default()
        }
    }

    fn pairs(programs: &[Program]) -> BTreeSet<Pair> {
        let steps = programs.iter().flat_map(Program::steps);
        let pairs = steps.filter_map(|step| match step {
            Step::Crossed { pair, .. } => Some(*pair),
            _ => None,
        });
        pairs.collect()
    }

    #[test]
    fn the_default_steps_reach_every_pair_and_those_of_backups_first() {
        let programs = programs(&settings(true, 10_000), &[]);
        assert_eq!(pairs(&programs), Pair::all().collect());
        let early = pairs(&programs[..PROGRAMS_BEFORE_GUIDANCE as usize]);
        assert!(Pair::all().all(|it| it.path != Path::Backup || early.contains(&it)));
    }

    #[test]
    fn most_later_programs_leave_out_a_wrong_path() {
        let count = |wrong: &[Path]| {
            let programs = programs(&settings(true, 5_000), wrong);
            let later = programs.iter().skip(PROGRAMS_BEFORE_GUIDANCE as usize);
            later
                .filter(|it| it.without_paths(|it| it == Path::PointInTime) != **it)
                .count()
        };
        let (usual, fewer) = (count(&[]), count(&[Path::PointInTime]));
        assert!(0 < fewer && fewer < usual / 2, "{fewer} of {usual}");
    }

    #[test]
    fn the_programs_of_expectations_depend_on_their_seed_alone() {
        let settings = settings(false, 6_000);
        let programs = programs(&settings, &Path::ALL);
        assert!(programs.len() > PROGRAMS_BEFORE_GUIDANCE as usize);
        for (number, program) in (0..).zip(programs) {
            assert_eq!(program, settings.programs.draw(7, number));
        }
    }
}
