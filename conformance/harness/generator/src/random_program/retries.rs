//! Generates requests that are resent with the same idempotency token, and retries of failed exports and imports.
//! `Generator::generate_burst` calls [`Generator::every_retry`], and other generators use single parts.
//!
//! Tokens are numbered in the order of sending, and [`Repeat`] resends the request of one. To show whether the service
//! applied it twice, a transaction increments two *counters*: items that no other write uses.

use lookback_machine::attribute::numbered_key;
use lookback_machine::operation::Operation::{
    self, Await, CheckTable, DeleteTable, FailExport, FailImport, ListJobs, Repeat, ReuseToken, Wait,
};
use lookback_machine::operation::{Export, ExportScope, Import, Name, Number};
use lookback_machine::options::Defaults;
use lookback_machine::random::Random;
use lookback_machine::state::tokens::SentKind;
use lookback_machine::time::{BAND_S, HOUR_S};
use lookback_machine::write::{ABSENT, AttributeEdit, ItemAction, ItemWrite, Route, WriteCondition};
use lookback_machine::{Feature, Item};

use super::{AddOperations, Generator};

/// The key number of counter 0. It is above the numbers of the keys that new tables are filled with.
const FIRST_COUNTER_KEY: u64 = 500;

/// Each transaction increments two consecutive counters. These are the numbers of the first counter of each such pair.
const MAIN_COUNTERS: u64 = 0;
const OTHER_COUNTERS: u64 = 2;
const CONDITIONAL_COUNTERS: u64 = 4;

/// Two of these waits end late in the ten minutes for which a service knows the token of a transaction.
const WITHIN_TOKEN_LIFE_S: i64 = 200;
/// After this wait, the service has forgotten such a token.
const BEYOND_TOKEN_LIFE_S: i64 = 11 * BAND_S;
/// How many transactions come between one and its late repetition. A service that remembers only a few tokens then
/// forgets it.
const INTERVENING_TRANSACTION_COUNT: usize = 20;

/// The number of most recent tokens that are preferred when a request is resent.
const RECENT_TOKEN_COUNT: usize = 4;
/// The tables of the imports that are repeated, and tried again after a failure.
const REPEATED_IMPORT: Name = "imported";
const RETRIED_IMPORT: Name = "retried";

impl Generator {
    /// The number of the latest token that was sent.
    pub fn latest_token(&self) -> Number {
        self.machine.token_count
    }

    /// Repeats one request with a token: a recent one if possible, or else an older one.
    pub fn repeat_any(&mut self) {
        let mut older: Vec<Number> = self.state().tokens.keys().copied().collect();
        let recent = older.split_off(older.len().saturating_sub(RECENT_TOKEN_COUNT));
        let mut candidates = self.rng.sample(recent, 2);
        candidates.extend(self.rng.sample(older, 4));
        // Not every request can be repeated at every time, so take the first that can.
        for token in candidates {
            if self.try_apply(Repeat(token)) {
                return;
            }
        }
    }

    /// Writes to the table that a request created or used, and then resends the request. If the service executes it
    /// twice, the result differs.
    pub fn repeat_after_writes(&mut self, token: Number) {
        let Some(table) = self.table_of_token(token) else {
            return;
        };
        self.apply(Await);
        self.send_batch(table);
        self.apply(Repeat(token));
    }

    /// The table that the request with this token has written, exported or imported, if later operations may use it.
    fn table_of_token(&self, token: Number) -> Option<Name> {
        match &self.state().tokens.get(&token)?.kind {
            SentKind::Transaction(write) => Some(write.changes.first()?.table),
            SentKind::Export(sent) => Some(sent.export.table),
            SentKind::Import(sent) => sent.name,
        }
    }

    /// Generates a program with every way to send a request again. It ends by listing the jobs, which shows any that
    /// were started twice.
    pub fn every_retry(&mut self) {
        let Some((table, _)) = self.recoverable_table() else {
            return;
        };
        let repetitions: Vec<AddOperations> =
            vec![Self::repeated_transactions, Self::outdated_transaction, Self::repeated_export, |generator, _| {
                generator.repeated_import()
            }];
        // These come last, because a service that accepts a request which has to fail ends the program.
        let failures: Vec<AddOperations> =
            vec![Self::cancelled_transaction, Self::retried_export, |generator, _| generator.retried_import()];
        for generators in [repetitions, failures] {
            for add_operations in self.rng.shuffled(generators) {
                add_operations(self, table);
                self.apply(Await);
            }
        }
        self.check_invariant(1);
        for table in self.state().table_names() {
            let page_size = self.rng.one_of(&[None, Some(1), Some(2)]);
            self.apply(ListJobs { table, page_size });
        }
    }

    /// Performs an operation that has a token, and returns the token's number. `None` if the operation was not
    /// possible.
    fn apply_with_token(&mut self, operation: Operation) -> Option<Number> {
        self.try_apply(operation).then(|| self.latest_token())
    }

    /// The key of the counter with this number, which no other write uses.
    pub fn counter_key(&self, table: Name, number: u64) -> Option<Item> {
        let schema = self.schema_of(table)?;
        let per_partition = 1;
        let key_number = FIRST_COUNTER_KEY + number;
        Some(numbered_key(&schema, key_number, per_partition))
    }

    /// Sends one transaction that has a token.
    pub fn transaction_with_token(&mut self, table: Name) {
        self.increment_counters(table, MAIN_COUNTERS, None);
    }

    /// Sends a transaction that increments the counter `first` and the next one, with the `condition` on the second.
    /// Returns its token, or `None` if that was not possible.
    fn increment_counters(&mut self, table: Name, first: u64, condition: Option<WriteCondition>) -> Option<Number> {
        if !self.has(Feature::Transactions) || !self.has(Feature::Tokens) {
            return None;
        }
        let increments = [
            ItemAction::increment(self.counter_key(table, first)?),
            ItemAction::increment(self.counter_key(table, first + 1)?),
        ];
        let mut write = ItemWrite::new(Route::TRANSACTION_WITH_TOKEN, table, increments);
        write.condition = condition;
        self.apply_with_token(Operation::Write(write))
    }

    /// Resends transactions immediately, late in the ten-minute lifetime of their tokens, and after the tokens have
    /// expired.
    fn repeated_transactions(&mut self, table: Name) {
        // The first two are equal but for their tokens, and both have to take effect.
        let Some(first) = self.increment_counters(table, MAIN_COUNTERS, None) else {
            return;
        };
        let Some(second) = self.increment_counters(table, MAIN_COUNTERS, None) else {
            return;
        };
        let Some(third) = self.increment_counters(table, OTHER_COUNTERS, None) else {
            return;
        };
        self.apply_all([Repeat(first), Repeat(second), Repeat(third)]);
        // Wait twice, because the runner could mistake one wait of 400 s for a wait for the latest restorable time, and
        // extend it.
        self.apply_all([Wait(WITHIN_TOKEN_LIFE_S), Wait(WITHIN_TOKEN_LIFE_S), Repeat(first)]);
        self.apply_all([Wait(BEYOND_TOKEN_LIFE_S), Repeat(third)]);
        // The token had expired, so that request was a new transaction. The service must now remember the token again.
        self.apply(Repeat(self.latest_token()));
        self.apply(CheckTable(table));
    }

    /// Repeats a transaction after many others, when its condition no longer holds. It still has to succeed.
    fn outdated_transaction(&mut self, table: Name) {
        let condition = Some(WriteCondition::Holds);
        let Some(token) = self.increment_counters(table, CONDITIONAL_COUNTERS, condition) else {
            return;
        };
        for _ in 0..INTERVENING_TRANSACTION_COUNT {
            self.increment_counters(table, OTHER_COUNTERS, None);
        }
        // The condition demands that the second counter lacks the attribute `ABSENT`, so adding that makes it false.
        let Some(key) = self.counter_key(table, CONDITIONAL_COUNTERS + 1) else {
            return;
        };
        let falsify = ItemAction::update(key.clone(), [(ABSENT, AttributeEdit::Add(1))]);
        self.apply(Operation::single_write(table, falsify));
        self.apply(Repeat(token));
        self.apply(Operation::single_write(table, ItemAction::Delete(key)));
        self.apply(CheckTable(table));
    }

    /// Repeats a transaction whose condition fails, and perhaps uses its token for another.
    pub fn cancelled_transaction(&mut self, table: Name) {
        let condition = Some(WriteCondition::Fails);
        if let Some(token) = self.increment_counters(table, MAIN_COUNTERS, condition)
            && self.try_apply(Repeat(token))
            && self.rng.chance(50)
        {
            self.apply(ReuseToken(token));
        }
    }

    /// An export of the current items whose request includes a client token.
    pub fn export_with_token(&mut self, table: Name) -> Option<Export> {
        if !self.has(Feature::Exports) {
            return None;
        }
        let mut export = self.any_export(table, ExportScope::Present);
        // The generated options might leave the token out.
        export.options.defaults = Defaults::Usual;
        Some(export)
    }

    /// Starts an export, and returns its token.
    pub fn start_export(&mut self, export: Export) -> Option<Number> {
        self.apply_with_token(Operation::Export(export))
    }

    /// Repeats an export while it runs, after its end, hours later, and after the eight hours of its token.
    fn repeated_export(&mut self, table: Name) {
        let Some(export) = self.export_with_token(table) else {
            return;
        };
        self.apply(Wait(BAND_S));
        let Some(token) = self.start_export(export) else {
            return;
        };
        self.apply_all([Repeat(token), Wait(BAND_S)]);
        self.repeat_after_writes(token);
        // An equal request with another token is a new export.
        self.apply_all([Wait(BAND_S), Operation::Export(export)]);
        self.apply_all([Wait(4 * HOUR_S), Repeat(token)]);
        if self.try_apply(Wait(9 * HOUR_S)) {
            self.apply_all([Repeat(token), Wait(BAND_S)]);
        }
    }

    /// Uploads objects, and generates an import of them.
    fn import_of_upload(&mut self, name: Option<Name>) -> Option<Import> {
        if !self.has(Feature::Imports) {
            return None;
        }
        let source = self.upload()?;
        Some(self.any_import(source, name))
    }

    /// Uploads objects, starts an import of them, and returns its token. The table of an import without a `name` is
    /// only compared.
    pub fn start_import(&mut self, name: Option<Name>) -> Option<Number> {
        let import = self.import_of_upload(name)?;
        self.apply_with_token(Operation::Import(import))
    }

    /// Repeats an import while it runs, after its end, and after the deletion of its table, which must not come back.
    fn repeated_import(&mut self) {
        let Some(token) = self.start_import(Some(REPEATED_IMPORT)) else {
            return;
        };
        self.apply(Repeat(token));
        self.repeat_after_writes(token);
        self.apply_all([CheckTable(REPEATED_IMPORT), DeleteTable(REPEATED_IMPORT)]);
        self.apply(Repeat(token));
    }

    /// Lets an export fail, repeats that request, and then sends the right one.
    fn retried_export(&mut self, table: Name) {
        let Some(export) = self.export_with_token(table) else {
            return;
        };
        let Some(token) = self.apply_with_token(FailExport(export)) else {
            return;
        };
        self.apply(Repeat(token));
        self.apply(Operation::Export(export));
    }

    /// Lets an import fail, and then sends the right one, for a table of the same name.
    fn retried_import(&mut self) {
        if let Some(import) = self.import_of_upload(Some(RETRIED_IMPORT))
            && self.try_apply(FailImport(import.clone()))
        {
            self.apply(Operation::Import(import));
        }
    }
}
