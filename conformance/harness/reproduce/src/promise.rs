//! Chooses the clause that a shrunk failure violates, for the report and the docstring of its test. The choice rests on the operations
//! and options that remain after shrinking.
//!
//! A *clause* is a rule of DynamoDB with an id such as RESTORE-012, and its *group* is that id without the number. The *check* is the
//! last step of the sequence, which fails. A *scenario* is a handwritten case for one rule of DynamoDB.

mod clauses;
mod items;

use lookback_cases::blame::strength::clause_of_files;
use lookback_cases::corpus::{Clause, Corpus};
use lookback_cases::finding::Wanted;
use lookback_protocol::wire::Operation::{CreateBackup, PutItem, RestoreTableFromBackup};

use crate::json::Json;
use crate::reproduction::Reproduction;
use crate::step::Access;
use clauses::{LIVE_GROUPS, REJECTIONS, general_clause, operations_of_group};

/// A clause and its id. The id is borrowed from the failure or from the caller's list, so it can be returned without borrowing the corpus.
#[derive(Clone, Copy)]
struct Cited<'c, 'corpus> {
    id: &'c str,
    clause: &'corpus Clause,
}

/// The clauses among which the broken one is chosen.
struct Candidates<'c, 'corpus> {
    /// The clauses cited by the failure or by its case that concern the failing call, the most likely first.
    related: Vec<Cited<'c, 'corpus>>,
    /// The first related clause, if the case is a scenario. Its author chose the clauses, so they take precedence.
    chosen_by_author: Option<&'c str>,
    /// The clause by which a valid call of the failing operation succeeds.
    general: Option<&'static str>,
    corpus: &'corpus Corpus,
}

/// `EXPORT-FULL` for `EXPORT-FULL-009`.
fn group_of(clause: &Clause) -> &str {
    clause.id.rsplit_once('-').map_or("", |(group, _)| group)
}

impl<'c> Candidates<'c, '_> {
    /// The first related clause, or else the general one, whose prose (statement or facts) contains one of these words. A clause has no
    /// list of the response fields and errors that it governs, so their names are searched for in its text.
    fn mentioning(&self, words: &[&str]) -> Option<&'c str> {
        let has_word = |text: &str| {
            let mut own_words = text.split(|letter: char| !letter.is_ascii_alphanumeric());
            own_words.any(|word| words.contains(&word))
        };
        let mentions_word =
            |it: &Clause| has_word(&it.statement) || it.facts.as_deref().is_some_and(has_word);
        if let Some(cited) = self.related.iter().find(|it| mentions_word(it.clause)) {
            return Some(cited.id);
        }
        self.general
            .filter(|id| self.corpus.clauses.get(*id).is_some_and(mentions_word))
    }

    /// The first related clause whose group meets a condition.
    fn in_group(&self, is_wanted: impl Fn(&str) -> bool) -> Option<&'c str> {
        let mut related = self.related.iter();
        Some(related.find(|it| is_wanted(group_of(it.clause)))?.id)
    }
}

impl Reproduction {
    /// The id of the clause that its failing assertion is about. `cited` are those that the whole case was reported under, the most
    /// likely first. Without any, only the reference model says what is right.
    ///
    /// The first rule that applies decides, so the more specific evidence comes first:
    ///
    /// 1. The failure itself settles the matter: damage after a fault, `ReturnValues`, a check of one field, or unreadable export files.
    /// 2. Items are wrong, in a recovery or else in the live table.
    /// 3. A field of a successful response is wrong.
    /// 4. The request had to be rejected.
    /// 5. Any other failure of a read or write of items, and then of any other operation.
    pub fn clause<'c>(&'c self, corpus: &Corpus, cited: &[&'c str]) -> Option<&'c str> {
        let finding = self.finding();
        let check = self.check();
        if let Some(harm) = finding.harm() {
            return harm.clause();
        }
        // No clause says which attributes `ReturnValues` selects. `ALL_NEW` is exempt, because it simply returns the stored item.
        let selects_attributes = check
            .input()
            .text("ReturnValues")
            .is_some_and(|it| it != "ALL_NEW");
        if selects_attributes && self.has_wrong_returned_attributes() {
            return None;
        }
        let most_likely = cited.iter().find(|id| !id.is_empty())?;
        // The check was generated for one response field that differed from the reference model's. It keeps the reported clause.
        if check.marks.field.is_some() {
            return Some(most_likely);
        }
        if let Some(clause) = clause_of_files(finding) {
            return Some(clause);
        }

        let candidates = self.candidates(corpus, cited);
        let chosen_by_author = candidates.chosen_by_author;
        if let Some(path) = self.path_of_items() {
            if self.sequence.is_scenario
                && let Some(id) = candidates.in_group(|group| !LIVE_GROUPS.contains(&group))
            {
                return Some(id);
            }
            return Some(self.clause_of_path(path));
        }
        if self.has_wrong_live_items() {
            return chosen_by_author.or(Some(self.clause_of_live_items()));
        }
        if !finding.got.is_error()
            && let Some(pointer) = finding.pointer()
        {
            return self.clause_of_field(&candidates, pointer);
        }
        if check.wants_error() {
            return self.clause_of_rejection(&candidates);
        }
        if check.writes_items() || check.reads_items() {
            let specific = chosen_by_author
                .or(self.clause_of_limit())
                .or(self.clause_of_feature());
            // The general clause of a put says what it does, and not which items it accepts.
            if self.known_operation() == Some(PutItem) {
                return specific;
            }
            return specific.or(candidates.general);
        }
        chosen_by_author
            .or(self.clause_of_changed_source())
            .or(candidates.general)
    }

    fn candidates<'c, 'corpus>(
        &'c self,
        corpus: &'corpus Corpus,
        cited: &[&'c str],
    ) -> Candidates<'c, 'corpus> {
        let cited_by_finding = self.finding().clause.as_deref();
        let mut related = Vec::new();
        for id in cited_by_finding.into_iter().chain(cited.iter().copied()) {
            if let Some(clause) = corpus.clauses.get(id)
                && self.is_related(clause)
            {
                related.push(Cited { id, clause });
            }
        }
        let chosen_by_author = match related.first() {
            Some(first) if self.sequence.is_scenario => Some(first.id),
            _ => None,
        };
        Candidates {
            related,
            chosen_by_author,
            general: general_clause(self.operation(), self.check()),
            corpus,
        }
    }

    /// Whether a clause is about the failing call, or about an earlier one whose result that call looks at.
    fn is_related(&self, clause: &Clause) -> bool {
        let check = self.check();
        let group = group_of(clause);
        if group == "ITEM" {
            return check.writes_items() || check.reads_items();
        }
        let Some(operations) = operations_of_group(group) else {
            // The remaining groups apply to any operation. A wrongly rejected call may be mere setup, so it is related only if the clause
            // names its operation.
            return !self.finding().is_wrong_rejection()
                || clause.statement.contains(self.operation());
        };
        let is_of_check = self
            .known_operation()
            .is_some_and(|it| operations.contains(&it));
        is_of_check || (check.is_read() && self.sequence.any(|step| step.calls_any(operations)))
    }

    /// The clause that demands the field at a pointer into the response.
    fn clause_of_field<'c>(
        &self,
        candidates: &Candidates<'c, '_>,
        pointer: &str,
    ) -> Option<&'c str> {
        let finding = self.finding();
        // The runner demands some fields by itself, whatever the case is about.
        let is_demanded_by_runner =
            finding.clause.is_some() || matches!(finding.wanted, Wanted::Binding(_));
        if !is_demanded_by_runner && candidates.chosen_by_author.is_some() {
            return candidates.chosen_by_author;
        }
        let fields = Vec::from_iter(
            pointer
                .split('/')
                .filter(|it| it.starts_with(char::is_uppercase)),
        );
        let is_whole_listing = fields.len() == 1 && self.check().access() == Some(Access::Listing);
        if is_whole_listing && candidates.general.is_some() {
            return candidates.general;
        }
        let innermost = fields.last()?;
        candidates
            .mentioning(&[innermost])
            .or_else(|| candidates.mentioning(&fields))
    }

    /// The clause by which the last request has to be rejected.
    fn clause_of_rejection<'c>(&self, candidates: &Candidates<'c, '_>) -> Option<&'c str> {
        if self.has_mistyped_key() {
            // An item with a key of the wrong type is rejected.
            return Some("ITEM-004");
        }
        let errors = match &self.finding().wanted {
            Wanted::Error(names) => Vec::from_iter(names.iter().map(String::as_str)),
            _ => Vec::new(),
        };
        candidates
            .mentioning(&errors)
            .or(candidates.chosen_by_author)
            .or_else(|| candidates.in_group(|group| matches!(group, "VALIDATION" | "ERRORS")))
            .or_else(|| candidates.mentioning(&REJECTIONS))
    }

    /// The clause by which a restore depends on its backup alone, if the failure needs a later change of the table.
    fn clause_of_changed_source(&self) -> Option<&'static str> {
        if !self.is_minimal || self.known_operation() != Some(RestoreTableFromBackup) {
            return None;
        }
        let mut since_backup = self
            .sequence
            .iter()
            .skip_while(|it| !it.calls(CreateBackup));
        let changes_indexes = since_backup.any(|it| it.input().has("GlobalSecondaryIndexUpdates"));
        // A restored table inherits its indexes.
        changes_indexes.then_some("RESTORED-SETTINGS-002")
    }
}
