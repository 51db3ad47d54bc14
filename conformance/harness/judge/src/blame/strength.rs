//! Determines how strong the evidence for a failure is. A *clause* is one rule of DynamoDB's behaviour, such as
//! ITEM-024, and its *strength* says how well documentation and measurements support it.
//!
//! A case is reported under the first clause that it cites. If that clause is only inferred, a failure counts as
//! weak evidence. But wrong items also violate the documented guarantee of their backup, export or import, and the
//! strength of that guarantee then applies instead.
//!
//! Wrong items stay weak evidence only where the sources disagree on which items are right, as for a write at the very
//! instant of a restore. Lost data is never weak evidence. A call that only prepares a case is reported under its own
//! clause.

use lookback_case_format::case::Case;
use lookback_case_format::corpus::{Corpus, Strength};
use lookback_case_format::knowledge::{self, Weight, rule_of_files, rule_of_loss};
use lookback_case_format::recovery_paths;
use lookback_client::Operation::{
    BatchExecuteStatement, BatchWriteItem, DeleteItem, ExecuteStatement, ExecuteTransaction, PutItem,
    TransactWriteItems, UpdateItem,
};
use lookback_findings::finding::{Blamed, Finding, Findings, Kind, RecoveryPath, StepKind, Tier, Wanted};

use crate::stored::entry::KnownFinding;

/// The clause by which reads return what was written.
const LIVE_READS_CLAUSE: &str = "ITEM-024";

/// The clause by which every request gets a response.
const RESPONSE_CLAUSE: &str = "WIRE-002";

/// The clauses that the failures of one case can rest on, and how well each is supported.
#[derive(Clone, Debug)]
pub struct CaseEvidence {
    /// How well the case's own expectations are supported.
    pub case_strength: Strength,
    /// The id of the clause that the case is about.
    case_clause: String,
    /// The best supported clause that the case cites, with its id.
    strongest_cited: Option<(Strength, String)>,
    /// All clauses that the case cites.
    cited: Vec<(Strength, String)>,
    /// For each kind of backup, export or import, how well its guarantee of right items is supported.
    guarantees: Vec<(RecoveryPath, Strength)>,
    /// How well [`LIVE_READS_CLAUSE`] is supported.
    live_reads: Option<Strength>,
    /// How well [`RESPONSE_CLAUSE`] is supported.
    response: Option<Strength>,
}

impl CaseEvidence {
    pub fn of(corpus: &Corpus, case: &Case) -> Self {
        let case_strength = corpus.strength(case);
        let strength = |id: &str| corpus.clauses.get(id).map(|clause| clause.strength);
        // Where sources disagree on which items are right, a path's guarantee applies only if the case cites it.
        let is_disputed = case_strength == Strength::Ambiguous && strength(case.clause()).is_some();
        let applies = |path: &RecoveryPath| !is_disputed || case.clauses.iter().any(|id| id == path.guarantee_clause());
        let with_strength = |id: &String| Some((strength(id)?, id.clone()));
        let cited = Vec::from_iter(case.clauses.iter().filter_map(with_strength));
        let paths = RecoveryPath::ALL.into_iter().filter(applies);
        Self {
            case_strength,
            case_clause: case.clause().to_owned(),
            live_reads: strength(LIVE_READS_CLAUSE).filter(|_| !is_disputed),
            response: strength(RESPONSE_CLAUSE),
            strongest_cited: cited.iter().min().filter(|_| !is_disputed).cloned(),
            cited,
            guarantees: paths.filter_map(|path| Some((path, strength(path.guarantee_clause())?))).collect(),
        }
    }

    /// The id of the clause that the case is about.
    pub fn clause(&self) -> &str {
        &self.case_clause
    }

    /// Finds a well supported clause that wrong data violates, and returns its strength and id. Returns `None` if there
    /// is none, or if the case's own expectations are already well supported.
    ///
    /// Such a clause says which items are right, and not which requests must be accepted. The guarantee of a recovery
    /// path covers only the table, so a failed read of an index rests on the case's own evidence.
    pub fn stronger_clause(&self, wrong: &KnownFinding) -> Option<(Strength, &str)> {
        let is_of_index = wrong.step.kind == StepKind::Items { reads_index: true };
        if wrong.kind == Kind::NotReturned || (is_of_index && wrong.is_failed_read) {
            return None;
        }
        let mut guarantees = self.guarantees.iter();
        let guarantee = guarantees.find(|(it, _)| Some(*it) == wrong.recovery_path());
        let guarantee = guarantee.map(|(path, strength)| (*strength, path.guarantee_clause()));
        let strongest_cited = self.strongest_cited.iter().map(|(strength, id)| (*strength, id.as_str()));
        let mut clauses = guarantee.into_iter().chain(strongest_cited);
        clauses.find(|(strength, _)| self.case_strength.is_weak() && !strength.is_weak())
    }

    /// Like [`Self::stronger_clause`], for the first data difference of a failure that has such a clause. A difference
    /// that the source table shows too violates `LIVE_READS_CLAUSE`, and a crash violates `RESPONSE_CLAUSE`. A loss
    /// violates the clause that says that tables, backups or items persist.
    pub fn stronger_clause_for_failure(&self, failure: Option<&Findings>) -> Option<(Strength, &str)> {
        if matches!(failure?.first()?.step.kind, StepKind::Crash(_)) {
            return self.response.map(|it| (it, RESPONSE_CLAUSE));
        }
        let mut data = failure?.counted();
        data.retain(|it| it.tier() == Some(Tier::Data));
        // A fault of a recovery path takes precedence over one of the live table.
        if data.iter().any(|it| it.recovery_path().is_some()) {
            data.retain(|it| !it.blamed.is_live_table());
        }
        let of_wrong_items = data.into_iter().find_map(|it| {
            if it.blamed.is_live_table() {
                return self.live_reads.map(|it| (it, LIVE_READS_CLAUSE));
            }
            self.stronger_clause(KnownFinding::all_of(it).first()?)
        });
        of_wrong_items.or_else(|| self.clause_of_loss(failure?))
    }

    /// The clause that a loss breaks, in a case whose own evidence is weak.
    fn clause_of_loss(&self, failure: &Findings) -> Option<(Strength, &str)> {
        if !self.case_strength.is_weak() {
            return None;
        }
        let id = rule_of_loss(&failure.counted(), &self.case_clause)?;
        Some((knowledge::clause(id)?.strength, id))
    }

    /// Whether a failure shows that a table or a backup is gone, although it has no wrong items.
    pub fn is_lost_resource(&self, failure: &Findings) -> bool {
        let findings = failure.counted();
        let has_wrong_data = findings.iter().any(|it| it.tier() == Some(Tier::Data));
        !has_wrong_data && rule_of_loss(&findings, &self.case_clause).is_some()
    }

    /// How much a failure of the case counts against the service.
    pub fn weight(&self, failure: Option<&Findings>) -> Weight {
        let findings = failure.map(Findings::counted).unwrap_or_default();
        Weight::of(&findings, &self.case_clause, self.strength(failure))
    }

    /// The clause that the failed step breaks, which may differ from the one that the case is about. It is the clause
    /// that the finding names, that of a preparing write or of live reads, or that of one of the case's recovery paths.
    pub fn clause_of_failed_step<'c>(&self, case: &'c Case, failure: &'c Findings) -> Option<&'c str> {
        let paths = recovery_paths::all_of(case);
        let findings = failure.counted();
        let judged = findings.into_iter().filter(|it| it.tier().is_some());
        let first = judged
            .min_by_key(|it| (it.tier(), it.recovery_path().is_none()))
            .filter(|_| !self.case_strength.is_weak())?;
        if first.tier() != Some(Tier::Data) {
            let named = first.clause.as_deref();
            return named.or_else(|| clause_of_preparing_write(case, first));
        }
        if let Some(clause) = rule_of_files(first).filter(|_| case.kind().is_data_case()) {
            return Some(clause);
        }
        let unjudged = || recovery_paths::of_comparison(case, &first.step).filter(|_| first.blamed == Blamed::Unjudged);
        let Some(path) = first.recovery_path().or_else(unjudged) else {
            let is_live = case.kind().is_data_case() && first.blamed != Blamed::Unjudged;
            return is_live.then_some(LIVE_READS_CLAUSE);
        };
        // A clause of that path that the case cites is more exact than the path's general guarantee.
        let groups: &[&str] = match path {
            RecoveryPath::Backup => &["BACKUP-", "RESTORE", "CONSISTENCY-001"],
            RecoveryPath::SystemBackup => &["SYSTEM-BACKUP-"],
            RecoveryPath::PointInTime => &["PITR-"],
            RecoveryPath::Export => &["EXPORT-FULL-", "EXPORT-FORMAT-"],
            RecoveryPath::Incremental => &["EXPORT-INCR-"],
            RecoveryPath::Import => &["IMPORT-"],
        };
        let mut cited = case.clauses.iter().map(String::as_str);
        let cited = cited.find(|id| groups.iter().any(|group| id.starts_with(group)));
        (paths != [path].into()).then(|| cited.unwrap_or(path.guarantee_clause()))
    }

    /// How well the clause that this failure violates is supported.
    fn strength(&self, failure: Option<&Findings>) -> Strength {
        // The evidence of a case supports only its steps. A *relation*, a rule that all responses must satisfy, belongs
        // to no step, so it is no stronger than its own clause.
        let of_finding = |finding: &Finding| {
            let is_relation = finding.step.index.is_none();
            let cited = self.cited.iter().find(|(_, id)| Some(id) == finding.clause.as_ref());
            match cited {
                Some((strength, _)) if is_relation => self.case_strength.max(*strength),
                _ => self.case_strength,
            }
        };
        let findings = failure.map(Findings::counted).unwrap_or_default();
        let stronger = self.stronger_clause_for_failure(failure).map(|it| it.0);
        let own = findings.into_iter().map(of_finding).min();
        stronger.or(own).unwrap_or(self.case_strength)
    }
}

/// The clause of a write that got the wrong response, if it only prepares what its case is about.
fn clause_of_preparing_write(case: &Case, finding: &Finding) -> Option<&'static str> {
    let is_generated = finding.step.kind == StepKind::GeneratedWrites;
    if !(is_generated || (case.kind().is_data_case() && finding.is_wrong_rejection())) {
        return None;
    }
    // Several clauses make a write invalid, and the difference does not say which.
    if finding.wanted.is_error_of_malformed_request() {
        return None;
    }
    match finding.operation() {
        _ if matches!(finding.wanted, Wanted::FailedCondition(_)) => Some("ITEM-014"),
        PutItem => Some("ITEM-003"),
        DeleteItem => Some("ITEM-012"),
        UpdateItem => Some("ITEM-015"),
        BatchWriteItem => Some("ITEM-016"),
        TransactWriteItems => Some("ITEM-018"),
        ExecuteStatement | BatchExecuteStatement | ExecuteTransaction => Some("ITEM-045"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrong_items_are_strong_evidence_even_if_the_case_cites_an_unknown_clause() {
        let text = r#"{"title": "t", "clauses": ["OURS-1"], "steps": [{"call": "ListTables"}]}"#;
        let case = lookback_case_format::case::load::parse("own/a", "a.json", text).unwrap();
        let case_evidence = CaseEvidence::of(lookback_case_format::corpus::shared().unwrap(), &case);
        assert_eq!(
            case_evidence
                .stronger_clause(&KnownFinding::read("data | steps/1 items of t (backup) | /Items/missing"))
                .unwrap()
                .1,
            "CONSISTENCY-001"
        );
    }

    #[test]
    fn an_unjudged_comparison_is_reported_under_the_clause_of_its_own_path() {
        let corpus = lookback_case_format::corpus::shared().unwrap();
        let mut cases = corpus.cases.iter();
        let case = cases.find(|it| it.id == "data-pitr/shared-table-many").unwrap();
        let index = case.steps.len() - 1;
        let step = lookback_findings::finding::StepId {
            position: format!("steps/{index}"),
            index: Some(index),
            label: case.steps[index].label(),
            kind: StepKind::Items { reads_index: false },
        };
        let findings = crate::blame::tests::compared("a1", "").findings(&[Blamed::Unjudged]);
        let findings = Findings(findings).in_step(&step);
        let clause = CaseEvidence::of(corpus, case).clause_of_failed_step(case, &findings);
        assert_eq!(clause, Some("SYSTEM-BACKUP-007"));
    }

    #[test]
    fn a_broken_relation_is_no_stronger_than_its_clause() {
        let corpus = lookback_case_format::corpus::shared().unwrap();
        let mut cases = corpus.cases.iter();
        let case = cases.find(|it| it.id == "import/imports-are-listed");
        let evidence = CaseEvidence::of(corpus, case.unwrap());
        let strength_at = |step: &str| {
            let difference = serde_json::json!({"at": "/ImportSummaryList/0/TableArn", "expected": "a value (IMPORT-043)", "got": "nothing"});
            let failure = serde_json::json!({"step": step, "differences": [difference]});
            let failure: crate::stored::Failure = serde_json::from_value(failure).unwrap();
            evidence.strength(Some(&Findings::from(&failure)))
        };
        assert_eq!(strength_at("steps/any ListImports"), Strength::DocumentedAndObserved);
        assert_eq!(strength_at("steps/6 ListImports"), Strength::VerifiedByAws);
    }
}
