//! Decides which recovery programs a run takes, and in which order.
//!
//! A *guided* run begins with one plain program for each path, its *opening*, and then follows a [tour](super::tour) of short
//! programs, between programs of random steps. A path that fails its opening, or else its probe, is mostly left out. No other
//! result has a bearing on the programs, so they do not depend on how many run at once, or on which ends first.
//!
//! With `--expectations`, programs depend on the seed alone, and each random one ends with two situations. On a real clock,
//! programs are shorter, the first 32 have small tables, and every third is a single pair that fits into `--max-wait`.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use lookback_traffic::recovery::situation::Path;
use lookback_traffic::recovery::{Feature, Program};

use super::Settings;
use super::tour::{Visit, tour};

/// Among so many programs, the random ones have small tables: emulators are slow on large ones, and most defects show on small ones.
pub(super) const FIRST_PROGRAMS: u64 = 32;
const OPENING_PROGRAMS: u64 = Path::ALL.len() as u64;
/// The random programs before this number do not depend on the openings, and so can run while one waits for a real timer.
const PROGRAMS_BEFORE_GUIDANCE: u64 = 48;
/// Of so many programs, one has random steps, until the first tour has ended. Then every second one has.
const RANDOM_PROGRAM_INTERVAL: u64 = 6;
/// Of so many programs, one still takes a path that is known to be wrong, because it may have a second defect.
const WRONG_PATH_INTERVAL: u64 = 4;

pub(super) struct Itinerary<'a> {
    settings: &'a Settings,
    has_movable_clock: bool,
    missing: BTreeSet<Feature>,
    /// The paths that are known to be wrong.
    wrong: BTreeSet<Path>,
    /// The paths whose opening is running.
    opening: BTreeSet<Path>,
    /// What is left of this tour, and the number of tours before it.
    tour: VecDeque<Visit>,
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
        Self {
            settings,
            has_movable_clock,
            missing,
            wrong,
            opening: BTreeSet::new(),
            tour: tour(settings.seed, settings.programs.has_small_data),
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
        self.opening.remove(&path);
        match is_wrong {
            true => self.wrong.insert(path),
            false => self.wrong.remove(&path),
        };
    }

    /// The next program of this shard, with its number. `None` if the steps are used up, or it depends on a running program.
    pub fn next(&mut self) -> Option<(u64, Program)> {
        while self.steps < self.settings.steps {
            let number = self.number;
            if self.awaits_opening(number) {
                return None;
            }
            let program = match self.is_guided() {
                true => self.draw_guided(number),
                false => Some(self.draw_fixed(number)),
            };
            self.number += 1;
            let Some(program) = program else { continue };
            self.steps += program.steps().len() as u64;
            if self.settings.shard.contains(number) {
                self.opening.extend(self.opened_path(number));
                return Some((number, self.offered(&program)));
            }
        }
        None
    }

    fn awaits_opening(&self, number: u64) -> bool {
        match (self.is_random(number), self.tour.front()) {
            _ if number < OPENING_PROGRAMS => false,
            (false, Some(visit)) => visit.paths().any(|it| self.opening.contains(&it)),
            _ => number >= PROGRAMS_BEFORE_GUIDANCE && !self.opening.is_empty(),
        }
    }

    fn is_random(&self, number: u64) -> bool {
        number.is_multiple_of(match self.round {
            0 => RANDOM_PROGRAM_INTERVAL,
            _ => 2,
        })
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
        if let Some(path) = self.opened_path(number) {
            let program = generator.draw_plain(seed, path);
            return (self.offered(&program) == program).then_some(program);
        }
        if self.is_random(number) {
            generator.has_situations = false;
            generator.has_small_data |= number < FIRST_PROGRAMS;
            let program = generator.draw(seed, number);
            let is_whole = number < PROGRAMS_BEFORE_GUIDANCE || self.is_turn_of_wrong(None);
            return Some(program.without_paths(|it| !is_whole && self.wrong.contains(&it)));
        }
        let visit = self.tour.pop_front()?;
        if self.tour.is_empty() {
            self.round += 1;
            self.tour = tour(seed, self.settings.programs.has_small_data);
        }
        let is_wrong = visit.paths().any(|it| self.wrong.contains(&it));
        (!is_wrong || self.is_turn_of_wrong(Some(visit.path()))).then_some(())?;
        let program = visit.draw(&generator, seed, number);
        let offered = self.offered(&program);
        visit.is_served_by(&offered, &program).then_some(offered)
    }

    fn is_turn_of_wrong(&mut self, path: Option<Path>) -> bool {
        let turns = self.turns.entry(path).or_default();
        *turns += 1;
        turns.is_multiple_of(WRONG_PATH_INTERVAL)
    }
}

#[cfg(test)]
mod tests {
    use lookback_traffic::recovery::Step;
    use lookback_traffic::recovery::situation::Pair;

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
    fn the_default_steps_reach_every_pair_and_those_of_backups_and_points_in_time_first() {
        let programs = programs(&settings(true, 10_000), &[]);
        assert_eq!(pairs(&programs), Pair::all().collect());
        let early = pairs(&programs[..85]);
        let is_early = |it: &Pair| [Path::Backup, Path::PointInTime].contains(&it.path);
        assert!(Pair::all().filter(is_early).all(|it| early.contains(&it)));
    }

    #[test]
    fn an_early_program_restores_one_backup_after_its_table_has_got_an_index() {
        use lookback_traffic::recovery::Change::ToggleIndex;
        for seed in 0..20 {
            let settings = Settings {
                seed,
                ..settings(true, 300)
            };
            let has_it = programs(&settings, &[]).iter().take(10).any(|it| {
                matches!(
                    it.steps(),
                    [
                        Step::CreateTable {
                            has_indexes: false,
                            ..
                        },
                        ..,
                        Step::Change {
                            change: ToggleIndex(_),
                            ..
                        },
                        Step::RestoreBackup { .. }
                    ]
                )
            });
            assert!(has_it, "seed {seed}");
        }
    }

    #[test]
    fn programs_do_not_depend_on_when_the_openings_end() {
        let (settings, wrong) = (settings(true, 3_000), [Path::PointInTime, Path::Import]);
        let mut itinerary = Itinerary::new(&settings, true, BTreeSet::new(), BTreeSet::new());
        let at_once = std::iter::from_fn(|| {
            let (number, program) = itinerary.next()?;
            if let Some(path) = itinerary.opened_path(number) {
                itinerary.note_opening(path, wrong.contains(&path));
            }
            Some(program)
        });
        assert_eq!(Vec::from_iter(at_once), programs(&settings, &wrong));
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
