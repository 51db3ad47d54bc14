//! Generates requests that are resent with the same idempotency token, and retries of failed exports and imports. They are part of the
//! random programs of `draw`.
//!
//! A *burst* is a scheduled program with much data, or with every variant of one thing.

use super::{Choice, Draw, Drawn};
use crate::attribute::numbered_key;
use crate::operation::Operation::{
    self, Await, CheckTable, DeleteTable, FailExport, FailImport, ListJobs, Repeat, ReuseToken,
    Wait,
};
use crate::operation::{Export, Import, Name, Number, Scope};
use crate::options::Defaults;
use crate::random::Random;
use crate::state::tokens::SentKind;
use crate::time::{BAND_S, HOUR_S};
use crate::write::{ABSENT, Condition, Edit, ItemAction, Route, Write};
use crate::{Feature, Item};

/// The key number of counter 0. It is above the numbers of the keys that new tables are filled with.
const FIRST_COUNTER_KEY: u64 = 500;

/// The number of most recent tokens that are preferred when a request is resent.
const RECENT_TOKEN_COUNT: usize = 4;
/// The tables of the imports that are repeated, and tried again after a failure.
const REPEATED_IMPORT: Name = "imported";
const RETRIED_IMPORT: Name = "retried";

impl Draw {
    /// The number of the latest token that was sent.
    pub fn latest_token(&self) -> Number {
        self.machine.token_count
    }

    /// Repeats one request with a token: a recent one if possible, or else an older one.
    pub fn repeat_any(&mut self) -> Drawn {
        let mut older: Vec<Number> = self.state().tokens.keys().copied().collect();
        let recent = older.split_off(older.len().saturating_sub(RECENT_TOKEN_COUNT));
        let mut candidates = self.rng.sample(recent, 2);
        candidates.extend(self.rng.sample(older, 4));
        candidates.into_iter().find_map(|it| self.apply(Repeat(it)))
    }

    /// Writes to the table that a request created or used, and then resends the request. If the service executes it twice, the result
    /// differs.
    pub fn repeat_after_writes(&mut self, token: Number) -> Drawn {
        let table = match &self.state().tokens.get(&token)?.kind {
            SentKind::Transaction(write) => write.changes.first()?.table,
            SentKind::Export(sent) => sent.export.table,
            SentKind::Import(sent) => sent.name?,
        };
        self.apply(Await);
        self.batch(table);
        self.apply(Repeat(token))
    }

    /// The burst with every way to send a request again.
    pub fn every_retry(&mut self) -> Drawn {
        let (table, _) = self.recoverable_table()?;
        let repetitions: Vec<Choice> = vec![
            Self::repeated_transactions,
            Self::outdated_transaction,
            Self::repeated_export,
            |draw, _| draw.repeated_import(),
        ];
        // These come last, because a service that accepts a request which has to fail ends the program.
        let failures: Vec<Choice> = vec![
            Self::cancelled_transaction,
            Self::retried_export,
            |draw, _| draw.retried_import(),
        ];
        for choices in [repetitions, failures] {
            for choice in self.rng.shuffled(choices) {
                choice(self, table);
                self.apply(Await);
            }
        }
        self.check_invariant(1);
        for table in self.state().table_names() {
            let page_size = self.rng.one_of(&[None, Some(1), Some(2)]);
            self.apply(ListJobs { table, page_size });
        }
        Some(())
    }

    /// Performs an operation that has a token, and returns the token's number.
    fn apply_with_token(&mut self, operation: Operation) -> Option<Number> {
        self.apply(operation)?;
        Some(self.latest_token())
    }

    /// The key of the counter with this number, which no other write uses.
    pub fn counter_key(&self, table: Name, number: u64) -> Option<Item> {
        Some(numbered_key(
            &self.schema_of(table)?,
            FIRST_COUNTER_KEY + number,
            1,
        ))
    }

    /// A transaction that adds to the counter `first` and to the next one, which then show how often it was applied. Returns its token.
    pub fn increment_counters(
        &mut self,
        table: Name,
        first: u64,
        condition: Option<Condition>,
    ) -> Option<Number> {
        self.require(Feature::Transactions)?;
        self.require(Feature::Tokens)?;
        let keys = [
            self.counter_key(table, first)?,
            self.counter_key(table, first + 1)?,
        ];
        let mut write = Write::new(
            Route::TRANSACTION_WITH_TOKEN,
            table,
            keys.map(ItemAction::increment),
        );
        write.condition = condition;
        self.apply_with_token(Operation::Write(write))
    }

    /// Resends transactions immediately, late in the ten-minute lifetime of their tokens, and after the tokens have expired.
    fn repeated_transactions(&mut self, table: Name) -> Drawn {
        // The first two are equal but for their tokens, and both have to take effect.
        let first = self.increment_counters(table, 0, None)?;
        let second = self.increment_counters(table, 0, None)?;
        let third = self.increment_counters(table, 2, None)?;
        self.apply_all([Repeat(first), Repeat(second), Repeat(third)]);
        // Wait twice, because the runner could mistake one wait of 400 s for a wait for the latest restorable time, and extend it.
        self.apply_all([Wait(200), Wait(200), Repeat(first)]);
        self.apply_all([Wait(11 * BAND_S), Repeat(third)]);
        // The token had expired, so that request was a new transaction. The service must now remember the token again.
        self.apply(Repeat(self.latest_token()));
        self.apply(CheckTable(table))
    }

    /// Repeats a transaction after many others, when its condition no longer holds. It still has to succeed.
    fn outdated_transaction(&mut self, table: Name) -> Drawn {
        let token = self.increment_counters(table, 4, Some(Condition::Holds))?;
        for _ in 0..20 {
            self.increment_counters(table, 2, None);
        }
        // The condition is on the second counter, and demands that it lacks this attribute.
        let key = self.counter_key(table, 5)?;
        let falsify = ItemAction::update(key.clone(), [(ABSENT, Edit::Add(1))]);
        self.apply(Operation::single_write(table, falsify));
        self.apply(Repeat(token));
        self.apply(Operation::single_write(table, ItemAction::Delete(key)));
        self.apply(CheckTable(table))
    }

    /// Repeats a transaction whose condition fails, and perhaps uses its token for another.
    pub fn cancelled_transaction(&mut self, table: Name) -> Drawn {
        let token = self.increment_counters(table, 0, Some(Condition::Fails))?;
        self.apply(Repeat(token))?;
        if self.chance(50) {
            self.apply(ReuseToken(token));
        }
        Some(())
    }

    /// An export of the current items whose request includes a client token.
    pub fn export_with_token(&mut self, table: Name) -> Option<Export> {
        self.require(Feature::Exports)?;
        let mut export = self.any_export(table, Scope::Present);
        export.options.defaults = Defaults::Usual;
        Some(export)
    }

    /// Returns the token of the export.
    pub fn start_export(&mut self, export: Export) -> Option<Number> {
        self.apply_with_token(Operation::Export(export))
    }

    /// Repeats an export while it runs, after its end, hours later, and after the eight hours of its token.
    fn repeated_export(&mut self, table: Name) -> Drawn {
        let export = self.export_with_token(table)?;
        self.apply(Wait(BAND_S));
        let token = self.start_export(export)?;
        self.apply_all([Repeat(token), Wait(BAND_S)]);
        self.repeat_after_writes(token);
        // An equal request with another token is a new export.
        self.apply_all([Wait(BAND_S), Operation::Export(export)]);
        self.apply_all([Wait(4 * HOUR_S), Repeat(token)]);
        self.apply(Wait(9 * HOUR_S))?;
        self.apply_all([Repeat(token), Wait(BAND_S)]);
        Some(())
    }

    /// Uploads objects, and draws an import of them.
    fn import_of_upload(&mut self, name: Option<Name>) -> Option<Import> {
        self.require(Feature::Imports)?;
        let source = self.upload()?;
        Some(self.any_import(source, name))
    }

    /// Returns the token of the import.
    pub fn start_import(&mut self, name: Option<Name>) -> Option<Number> {
        let import = self.import_of_upload(name)?;
        self.apply_with_token(Operation::Import(import))
    }

    /// Repeats an import while it runs, after its end, and after the deletion of its table, which must not come back.
    fn repeated_import(&mut self) -> Drawn {
        let token = self.start_import(Some(REPEATED_IMPORT))?;
        self.apply(Repeat(token));
        self.repeat_after_writes(token);
        self.apply_all([CheckTable(REPEATED_IMPORT), DeleteTable(REPEATED_IMPORT)]);
        self.apply(Repeat(token))
    }

    /// Lets an export fail, repeats that request, and then sends the right one.
    fn retried_export(&mut self, table: Name) -> Drawn {
        let export = self.export_with_token(table)?;
        let token = self.apply_with_token(FailExport(export))?;
        self.apply(Repeat(token));
        self.apply(Operation::Export(export))
    }

    /// Lets an import fail, and then sends the right one, for a table of the same name.
    fn retried_import(&mut self) -> Drawn {
        let import = self.import_of_upload(Some(RETRIED_IMPORT))?;
        self.apply(FailImport(import.clone()))?;
        self.apply(Operation::Import(import))
    }
}
