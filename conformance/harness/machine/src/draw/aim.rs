//! Draws a program that aims at goals, the open ones first.
//!
//! No goal has a scenario of its own. The state that its operation needs is prepared, the operation is drawn as in any program, and
//! the result is read back. If that has reached no goal, it is undone and drawn again.

use std::collections::BTreeSet;

use lookback_cases::case::fault::{Fault, Load};

use super::turns::Aim;
use super::values::{numbered_key, plain};
use super::{Choice, Draw};
use crate::definition::Attribute;
use crate::goal::{Api, Goal, Group};
use crate::object::{Encoding, Format};
use crate::operation::Operation::{self, Await, Configure, Wait};
use crate::operation::{Name, Restart, Setting, Source, Writer};
use crate::refusal::Obstacle;
use crate::state::{BAND_S, DAY_S, EXPIRY_WAIT_S, HOUR_S, PERIOD_S_MIN, RETENTION_DAYS};
use crate::write::Action;

/// How often a goal is drawn before it is left open.
const TRIES_MAX: usize = 24;
/// About as many as a goal takes, without its preparation.
const GOAL_OPERATIONS: usize = 4;
/// Enough that a fast import outlasts the tenths of a second that its service takes to stop.
const IMPORTED_ITEMS: u64 = 12_000;

impl Draw {
    pub(super) fn aim(&mut self, aim: &Aim, length: usize) {
        (self.world.has_table_races, self.world.has_rejections) = (false, false);
        self.world.index_percent = self.world.index_percent.max(45);
        if aim.is_plain() {
            self.world.has_hard_values = false;
            for (schema, keys) in &mut self.world.schemas {
                *keys = (0..8).map(|it| numbered_key(schema, it, 4)).collect();
            }
        }
        let (taken, open) = aim
            .group
            .goals()
            .into_iter()
            .partition(|it| aim.taken.contains(it));
        let count_max = length / GOAL_OPERATIONS;
        let count = self.reach(open, count_max);
        // A later request could be spoilt by the late copy of a disconnect, which then would not be injected.
        let is_delicate = aim.group == Group::During(Fault::Disconnect);
        if !is_delicate || count == 0 {
            self.reach(taken, count_max - count);
        }
        if aim.round == 0 || is_delicate {
            return;
        }
        // What was to happen by itself still has to.
        let wait_s = EXPIRY_WAIT_S + 3 * DAY_S;
        if matches!(aim.group, Group::After(_)) && self.machine.state.would_expire(wait_s) {
            self.apply(Wait(wait_s));
        }
        self.check_invariant(1);
    }

    /// Takes goals in random order, and returns how many draws it has kept.
    pub(super) fn reach(&mut self, mut goals: Vec<Goal>, count_max: usize) -> usize {
        goals.retain(|it| it.needs().all(|it| self.machine.has(it)));
        let (mut open, mut count) = (BTreeSet::from_iter(goals.clone()), 0);
        let mut goals = self.rng.sample(goals, usize::MAX);
        // Any wait would outlast the token of a transaction whose copy is still on its way.
        let last = Goal::During(Fault::Disconnect, "TransactWriteItems");
        // Fields are many, and most of them come with other goals.
        goals.sort_by_key(|it| *it == last || matches!(it, Goal::Field(..)));
        for goal in goals {
            if count == count_max || !open.contains(&goal) {
                continue;
            }
            match (0..TRIES_MAX).any(|number| self.try_for(&goal, number, &mut open)) {
                true => count += 1,
                // The same draws would have reached any other field of the operation.
                false => open.retain(|it| {
                    !matches!(it, Goal::Field(..)) || it.operation() != goal.operation()
                }),
            }
        }
        count
    }

    /// Keeps a draw if it reaches the `goal`, or another `open` one of its operation, and closes all that it reaches.
    fn try_for(&mut self, goal: &Goal, number: usize, open: &mut BTreeSet<Goal>) -> bool {
        let Some(table) = self.table() else {
            return false;
        };
        let (first, saved) = (self.machine.program.steps.len(), self.without_steps());
        self.machine.seed = self.rng.below(u64::MAX);
        // The keys, the indexes or the settings of the table may be what stands in the way.
        let table = match number % 3 {
            2 => self.create_table("").and_then(|()| self.newest_table()),
            _ => Some(table),
        };
        let backup_count = self.machine.state.backups.len();
        table.and_then(|it| self.draw_goal(goal, it));
        (self.machine.disturbance, self.obstacle) = (None, None);
        self.apply(Await);
        let Self { machine, .. } = self;
        let mut unread = machine.state.existing_backups();
        unread.retain(|it| *it >= backup_count && !goal.operation().contains("Restore"));
        if let Some(&number) = unread.last() {
            machine.attempt(&Operation::Restore(
                Source::Backup(number),
                None,
                Default::default(),
            ));
            machine.await_jobs();
        }
        if *goal != Goal::During(Fault::Disconnect, "TransactWriteItems") {
            machine.settle();
        }
        machine.check_settings(false);
        machine.check_tables();
        let steps = &machine.program.steps;
        let new = machine.origins.iter().enumerate().skip(first);
        let reached = Vec::from_iter(
            new.filter_map(|(at, it)| Goal::of_step(steps, at, it))
                .flatten(),
        );
        let is_wanted = |it: &Goal| {
            it == goal
                || (open.contains(it)
                    && it.operation() == goal.operation()
                    && matches!(it, Goal::Field(..)))
        };
        if !reached.iter().any(is_wanted) {
            self.undo(saved, first);
            return false;
        }
        open.retain(|it| !reached.contains(it));
        true
    }

    fn without_steps(&mut self) -> Self {
        Self {
            machine: self.machine.without_steps(),
            rng: self.rng.clone(),
            world: self.world.clone(),
            deck: self.deck.clone(),
            ..*self
        }
    }

    /// Returns to the state that it had after so many steps, but for its random numbers.
    fn undo(&mut self, saved: Self, step_count: usize) {
        let Self { rng, machine, .. } = std::mem::replace(self, saved);
        (self.rng, self.machine.program.steps, self.machine.origins) =
            (rng, machine.program.steps, machine.origins);
        self.machine.program.steps.truncate(step_count);
        self.machine.origins.truncate(step_count);
    }

    fn newest_table(&mut self) -> Option<Name> {
        self.table()?;
        self.focus = Some(self.machine.state.tables.last()?.name);
        self.focus
    }

    fn draw_goal(&mut self, goal: &Goal, table: Name) -> Option<()> {
        let operation = goal.operation();
        match *goal {
            Goal::During(fault, "PutItem") if fault.shutdown().is_some() => {
                self.restart_under_load(fault, Load::PutItem)
            }
            Goal::During(fault, "TransactWriteItems") if fault.shutdown().is_some() => {
                self.restart_under_load(fault, Load::TransactWriteItems)
            }
            Goal::During(fault, _) => {
                self.prepare_for(operation, table);
                // A stop that fails to save shows only in what has changed since the last one.
                if fault.shutdown().is_some() {
                    self.batch(table);
                }
                self.machine.disturbance = Some((fault, operation));
                match operation {
                    "ImportTable"
                        if fault.shutdown().is_some()
                            && !self.world.has_small_data
                            && !self.world.has_hard_values =>
                    {
                        self.large_import()
                    }
                    _ => self.perform(operation, table),
                }
            }
            Goal::After(fault, _) => {
                self.prepare_for(operation, table);
                self.perform(operation, table);
                // A store that saves late loses most right after a write, which leaves no time for descriptions to settle.
                let (compares, token) = (self.chance(50), self.machine.token_count);
                self.apply(Operation::Restart(Restart {
                    fault,
                    compares,
                    load: None,
                }));
                self.apply(Operation::Repeat(token))
            }
            Goal::Refusal(_, obstacle) => {
                self.prepare_obstacle(obstacle, table);
                self.prepare_for(operation, table);
                self.obstacle = Some((table, operation, obstacle));
                match obstacle {
                    Obstacle::Protection => self.apply(Operation::DeleteTable(table)),
                    Obstacle::InvalidWrite => self.rejected_write(table),
                    Obstacle::FalseCondition if operation == "TransactWriteItems" => {
                        self.cancelled_transaction(table)
                    }
                    Obstacle::UsedToken => {
                        self.perform(operation, table);
                        self.apply(Operation::ReuseToken(self.machine.token_count))
                    }
                    _ => self.perform(operation, table),
                }
            }
            Goal::ReportedTime => {
                self.prepare_for(operation, table);
                let key = self.counter(table, 9)?;
                self.apply(Operation::CheckReportedTime(table, key))
            }
            Goal::Order(_) => {
                let table = self.table_to_sort(operation != "UpdateTable")?;
                self.prepare_for(operation, table);
                self.perform(operation, table);
                self.apply(Wait(BAND_S))
            }
            Goal::SecondPage(_) | Goal::Field(..) => {
                self.prepare_for(operation, table);
                self.perform(operation, table)
            }
        }
    }

    /// Gives a table the backups or the history that an operation needs.
    fn prepare_for(&mut self, operation: Api, table: Name) {
        match operation {
            "RestoreTableFromBackup" | "DeleteBackup" | "ListBackups" => {
                if operation != "RestoreTableFromBackup"
                    || self.machine.state.existing_backups().is_empty()
                    || self.chance(50)
                {
                    self.backup(table);
                }
                self.batch(table);
            }
            "RestoreTableToPointInTime" | "ExportTableToPointInTime" | "ListExports" => {
                if self.machine.state.recovery(table).is_none() {
                    self.enable_recovery(table);
                }
                for margin_s in [BAND_S, PERIOD_S_MIN, BAND_S] {
                    self.quiet_instant(margin_s);
                    self.batch(table);
                }
            }
            _ => {}
        }
        self.apply(Await);
    }

    /// Draws what is likely to have a request of this operation.
    fn perform(&mut self, operation: Api, table: Name) -> Option<()> {
        let choices: &[Choice] = match operation {
            "ExportTableToPointInTime" => &[Self::export],
            "ImportTable" => &[Self::import],
            "RestoreTableFromBackup" | "RestoreTableToPointInTime" => &[Self::restore],
            "CreateBackup" => &[Self::backup],
            "DeleteBackup" => &[|it, _| it.delete_backup_of(1)],
            "CreateTable" => &[Self::create_table],
            "DeleteTable" => &[Self::remove_table],
            "UpdateTable" => &[Self::index, Self::setting, Self::setting],
            "UpdateContinuousBackups" => &[Self::enable_recovery, |it, table| {
                it.apply(Configure(table, Setting::NoRecovery))
            }],
            "UpdateTimeToLive" => &[Self::toggle_time_to_live],
            "BatchWriteItem" => &[Self::batch],
            "TransactWriteItems" => &[|it, table| it.count(table, 0, None).map(drop)],
            "ListBackups" => &[|it, table| {
                it.backup(table);
                it.list(table)
            }],
            "ListExports" => &[|it, table| {
                (0..2)
                    .try_for_each(|_| it.start_export(table).map(drop))
                    .and_then(|()| it.list(table))
            }],
            "ListImports" => &[|it, table| {
                (0..2)
                    .try_for_each(|_| it.start_import(None).map(drop))
                    .and_then(|()| it.list(table))
            }],
            "Query" | "Scan" => &[|it, _| it.apply(Wait(BAND_S))],
            _ => &[Self::single_writes],
        };
        self.rng.choose(choices)?(self, table)
    }

    fn list(&mut self, table: Name) -> Option<()> {
        self.apply(Await);
        let page_size = self.rng.pick(None, &[Some(1), Some(1), Some(2)]);
        self.apply(Operation::ListJobs(table, page_size))
    }

    /// Brings about what a request is to stumble over.
    fn prepare_obstacle(&mut self, obstacle: Obstacle, table: Name) -> Option<()> {
        let other = |it: &mut Self| {
            if it.tables().len() < 2 {
                it.create_table("");
            }
            it.tables().into_iter().find(|it| *it != table)
        };
        match obstacle {
            Obstacle::DeletedBackup => {
                self.backup(table);
                self.delete_backup_of(1)?;
                self.apply(Wait(HOUR_S))
            }
            Obstacle::SystemBackup | Obstacle::ExpiredBackup => {
                let other = other(self)?;
                self.enable_recovery(other);
                self.remove_table(other)?;
                (obstacle == Obstacle::ExpiredBackup).then_some(())?;
                self.wait_between_instants((RETENTION_DAYS + 2) * DAY_S)
            }
            Obstacle::NoRecovery => {
                other(self).and_then(|it| self.apply(Configure(it, Setting::NoRecovery)))
            }
            Obstacle::BeforeWindow => {
                self.quiet_instant(BAND_S);
                self.apply(Configure(table, Setting::NoRecovery))
            }
            Obstacle::LongPeriod => self.wait_between_instants(DAY_S + 2 * HOUR_S),
            Obstacle::OtherTimeToLive => self.toggle_time_to_live(table),
            Obstacle::SecondStream => {
                self.apply(Configure(table, Setting::ToggleStream("NEW_IMAGE")))
            }
            Obstacle::Protection => self.apply(Configure(table, Setting::ToggleProtection)),
            _ => None,
        }
    }

    /// A new table with items that share a partition of an index, where they sort in another order than by their keys.
    fn table_to_sort(&mut self, has_indexes: bool) -> Option<Name> {
        let percent = if has_indexes { 100 } else { 0 };
        self.with_indexes(percent, |it| it.create_table(""))?;
        let table = self.newest_table()?;
        let schema = self
            .machine
            .state
            .table(table)?
            .shape
            .definition
            .keys
            .clone();
        let puts = [3, 10, 1, 20, 2]
            .into_iter()
            .zip(200..)
            .map(|(rank, number)| {
                let mut item = numbered_key(&schema, number, 5);
                let values = self.world.index_keys.into_iter().zip([20, rank]);
                item.extend(values.map(|(it, value)| (it.0.to_owned(), plain(it.1, value))));
                Action::Put(item)
            });
        self.send_batches(table, &Vec::from_iter(puts));
        Some(table)
    }

    fn large_import(&mut self) -> Option<()> {
        let schema = [Attribute("pk", "S")];
        let mut items = self.numbered_items(&schema, IMPORTED_ITEMS, 1);
        // Indexes that hold every item make it last longer, and give a restart more to break.
        let [_, Attribute(name, kind)] = self.world.index_keys;
        for item in &mut items {
            item.insert(name.to_owned(), plain(kind, 1));
        }
        let encoding = Encoding::of(Format::Json, None);
        self.with_indexes(100, |it| {
            it.import_items(&schema, encoding, &items, usize::MAX)
        })
    }

    /// Draws with another chance for each index of a new table.
    fn with_indexes<T>(&mut self, percent: u32, draw: impl FnOnce(&mut Self) -> T) -> T {
        let usual = std::mem::replace(&mut self.world.index_percent, percent);
        let drawn = draw(self);
        self.world.index_percent = usual;
        drawn
    }

    fn restart_under_load(&mut self, fault: Fault, writer: Writer) -> Option<()> {
        let (schema, _) = self.rng.choose(&self.world.schemas)?;
        let mut definition = self.with_indexes(100, |it| it.definition(&schema));
        definition.capacity_units = None;
        let load = Some((writer, definition));
        self.apply(Operation::Restart(Restart {
            fault,
            compares: true,
            load,
        }))
    }
}
