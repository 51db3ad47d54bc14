//! The indexes of a restored table must match its items: local ones immediately, global ones eventually
//! (CONSISTENCY-008).

use super::{CheckContext, Findings};
use crate::contract::Grade;
use crate::verdict::{Remark, Rule, Violation, Witness};
use crate::witness::{artefact_fact, artefact_name};

/// Checks the recorded index contents of all restored tables.
pub(super) fn judge(context: &CheckContext<'_>, findings: &mut Findings) {
    for artefact in &context.trace.artefacts {
        for index in &artefact.indexes {
            findings.count_applications(Rule::IndexEntries, 1);
            let Some(difference) = &index.difference else {
                continue;
            };
            let name = artefact_name(artefact);
            let summary =
                format!("An index of {name} does not match its items. {name}: its index {} {difference}.", index.name);
            if index.global && !index.settled {
                findings.remarks.push(Remark {
                    rule: Rule::IndexEntries,
                    subject: name,
                    text: format!("{summary} It may not have settled."),
                });
                continue;
            }
            let call_interval_us = artefact.call_us.unwrap_or_default();
            // The only event of the witness.
            let mut fact = artefact_fact(artefact, call_interval_us, None);
            fact.words.clone_from(&summary);
            let witness = Witness::new(summary, vec![fact]);
            let clauses = vec!["CONSISTENCY-008".to_owned()];
            let violation = Violation::new(Rule::IndexEntries, Grade::Documented, clauses, witness);
            findings.violations.push(violation);
        }
    }
}
