//! Draws requests that are sent again, and second attempts at jobs that have failed.

use super::values::numbered_key;
use super::{Choice, Draw};
use crate::operation::Operation::{self, Await, DeleteTable, Repeat, ReuseToken, Wait};
use crate::operation::{Name, Number, Scope};
use crate::options::Defaults;
use crate::state::tokens::Kind;
use crate::state::{BAND_S, HOUR_S};
use crate::write::{ABSENT, Action, Edit, Route, Write};
use crate::{Feature, Item};

impl Draw {
    /// Any request with a token: one of the latest, or else an older one.
    pub(super) fn repeat(&mut self, _: Name) -> Option<()> {
        let mut tokens = Vec::from_iter(self.machine.state.tokens.keys().copied());
        let latest = tokens.split_off(tokens.len().saturating_sub(4));
        let tokens = [self.rng.sample(latest, 2), self.rng.sample(tokens, 4)].concat();
        let mut tokens = tokens.into_iter();
        tokens.find_map(|it| self.apply(Repeat(it)))
    }

    /// Changes what a request has made or read, so that a second effect would show.
    pub(super) fn repeat_after_writes(&mut self, token: Number) -> Option<()> {
        let table = match self.machine.state.tokens.get(&token)?.kind {
            Kind::Transaction(ref write) => write.changes.first()?.0,
            Kind::Export(export, ..) => export.table,
            Kind::Import(name, ..) => name?,
        };
        self.apply(Await);
        self.batch(table);
        self.apply(Repeat(token))
    }

    /// A service that gets one of the later ones wrong may end the program.
    pub(super) fn every_retry(&mut self) -> Option<()> {
        let (table, _) = self.recoverable_table()?;
        let repetitions: Vec<Choice> = vec![
            Self::repeated_transactions,
            Self::outdated_transaction,
            Self::repeated_export,
            Self::repeated_import,
        ];
        let failures: Vec<Choice> = vec![
            Self::cancelled_transaction,
            Self::failed_export,
            Self::failed_import,
        ];
        for choices in [repetitions, failures] {
            for choice in self.rng.sample(choices, usize::MAX) {
                choice(self, table);
                self.apply(Await);
            }
        }
        self.check_invariant(1);
        for table in self.tables() {
            let page_size = self.rng.pick(None, &[Some(1), Some(2)]);
            self.apply(Operation::ListJobs(table, page_size));
        }
        Some(())
    }

    /// Performs an operation, and returns the number of its token.
    fn with_token(&mut self, operation: Operation) -> Option<Number> {
        self.apply(operation).map(|()| self.machine.token_count)
    }

    pub(super) fn counter(&self, table: Name, number: u64) -> Option<Item> {
        let schema = &self.machine.state.table(table)?.shape.definition.keys;
        Some(numbered_key(schema, 500 + number, 1))
    }

    /// A transaction that adds to two counters, so that it shows how often it was applied.
    pub(super) fn count(
        &mut self,
        table: Name,
        first: u64,
        condition: Option<bool>,
    ) -> Option<Number> {
        self.require(Feature::Transactions)
            .and(self.require(Feature::Tokens))?;
        let keys = [self.counter(table, first)?, self.counter(table, first + 1)?];
        let actions = keys.map(|it| Action::Update(it, [("n", Edit::Add(1))].into()));
        let write = Write::new(Route::Transaction { has_token: true }, table, actions);
        self.with_token(Operation::Write(Write { condition, ..write }))
    }

    /// The first two are equal but for their tokens. Each is repeated after the others, late in its ten minutes, and after them.
    fn repeated_transactions(&mut self, table: Name) -> Option<()> {
        let tokens = Option::<Vec<_>>::from_iter([0, 0, 2].map(|it| self.count(table, it, None)))?;
        self.apply_all(tokens.iter().copied().map(Repeat));
        // The runner may extend one wait of this whole length.
        self.apply_all([Wait(200), Wait(200), Repeat(*tokens.first()?)]);
        self.apply_all([Wait(11 * BAND_S), Repeat(*tokens.last()?)]);
        self.apply(Repeat(self.machine.token_count));
        self.apply(Operation::CheckTable(table))
    }

    /// It is repeated after many others, when its condition no longer holds. It still has to succeed.
    fn outdated_transaction(&mut self, table: Name) -> Option<()> {
        let token = self.count(table, 4, Some(true))?;
        for _ in 0..20 {
            self.count(table, 2, None);
        }
        let key = self.counter(table, 5)?;
        let update = Action::Update(key.clone(), [(ABSENT, Edit::Add(1))].into());
        let [update, deletion] =
            [update, Action::Delete(key)].map(|it| Operation::Write(Write::single(table, it)));
        self.apply_all([update, Repeat(token), deletion]);
        self.apply(Operation::CheckTable(table))
    }

    pub(super) fn cancelled_transaction(&mut self, table: Name) -> Option<()> {
        let token = self.count(table, 0, Some(false))?;
        self.apply(Repeat(token))?;
        self.chance(50).then_some(())?;
        self.apply(ReuseToken(token))
    }

    fn export_with_token(&mut self, table: Name) -> Option<Operation> {
        self.require(Feature::Exports)?;
        let mut export = self
            .machine
            .any_export(&mut self.rng, table, Scope::Present);
        export.options.defaults = Defaults::Usual;
        Some(Operation::Export(export))
    }

    pub(super) fn start_export(&mut self, table: Name) -> Option<Number> {
        let export = self.export_with_token(table)?;
        self.with_token(export)
    }

    /// While it runs, after its end, hours later, and after its eight hours. An equal request with another token is a new export.
    fn repeated_export(&mut self, table: Name) -> Option<()> {
        let export = self.export_with_token(table)?;
        self.apply(Wait(BAND_S));
        let token = self.with_token(export.clone())?;
        self.apply_all([Repeat(token), Wait(BAND_S)]);
        self.repeat_after_writes(token);
        self.apply_all([Wait(BAND_S), export, Wait(4 * HOUR_S), Repeat(token)]);
        self.apply(Wait(9 * HOUR_S))?;
        self.apply_all([Repeat(token), Wait(BAND_S)]);
        Some(())
    }

    fn any_import(&mut self, name: Option<Name>) -> Option<Operation> {
        self.require(Feature::Imports)?;
        let (files, schema) = self.upload()?;
        let definition = self.imported_definition(&schema, &files);
        let options = self
            .machine
            .any_options(&mut self.rng, Feature::ImportOptions);
        Some(Operation::Import(files, definition, name, options))
    }

    pub(super) fn start_import(&mut self, name: Option<Name>) -> Option<Number> {
        let import = self.any_import(name)?;
        self.with_token(import)
    }

    /// While it runs, after its end, and after the deletion of its table, which must not come back.
    fn repeated_import(&mut self, _: Name) -> Option<()> {
        const TABLE: Name = "imported";
        let token = self.start_import(Some(TABLE))?;
        self.apply(Repeat(token));
        self.repeat_after_writes(token);
        self.apply_all([
            Operation::CheckTable(TABLE),
            DeleteTable(TABLE),
            Repeat(token),
        ]);
        Some(())
    }

    fn failed_export(&mut self, table: Name) -> Option<()> {
        let export = self.export_with_token(table)?;
        let token = self.with_token(Operation::Fail(export.clone().into()))?;
        self.apply_all([Repeat(token), export]);
        Some(())
    }

    fn failed_import(&mut self, _: Name) -> Option<()> {
        let import = self.any_import(Some("retried"))?;
        self.apply(Operation::Fail(import.clone().into()))?;
        self.apply(import)
    }
}
