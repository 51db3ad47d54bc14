//! A journal by checks and jobs, as the comparison of two builds needs it.

use std::collections::BTreeSet;

use super::{Fact, Journal, Stop, Weight};
use crate::journal::Sender;
use crate::verdict::trail::{CheckId, Ending, Job, Trail};

impl Journal {
    pub(super) fn trail(&self) -> Trail {
        let (mut trail, mut diverged_keys) = (Trail::default(), BTreeSet::new());
        for (step, fact) in &self.0 {
            let position = step.position.clone();
            match fact {
                Fact::Call(it) if it.sender == Sender::Step => {
                    trail.calls.note(&it.operation, position, it.is_ok)
                }
                Fact::Exchange(exchange) => {
                    drop(trail.exchanges.insert(position, exchange.clone()))
                }
                Fact::Checked(subject, wrong_keys) => {
                    let subject = subject.clone();
                    trail.note(CheckId { position, subject }, &diverged_keys | wrong_keys);
                }
                // Another build may break the same relation where no step reports it.
                Fact::Wrong(Weight::Relation | Weight::BesideBaseline, findings) => {
                    trail.further_findings.extend_from_slice(&findings.0)
                }
                Fact::FieldsNotCompared(why) => trail.fields_not_compared.push(*why),
                Fact::UnreadExport => drop(trail.unread_exports.insert(position)),
                Fact::Diverged(keys) => diverged_keys.extend(keys.iter().cloned()),
                Fact::StartedJob(names) => trail.jobs.push(Job {
                    names: names.clone(),
                    steps: vec![position],
                    is_compared: false,
                }),
                Fact::DescribedJob(name) | Fact::Used { name, .. } => {
                    let job = trail.jobs.iter_mut().rfind(|it| it.names.contains(name));
                    // Once its items are compared, its table is a live one.
                    let is_described = matches!(fact, Fact::DescribedJob(_));
                    if let Some(job) = job.filter(|it| is_described || !it.is_compared) {
                        job.steps.push(position);
                        job.is_compared |= matches!(fact, Fact::Used { compares: true, .. });
                    }
                }
                Fact::Omitted(kinds) => trail.omitted_indexes.clone_from(kinds),
                &Fact::NotRejected { can_be_watched } => {
                    trail.ending = Some(Ending::NotRejected {
                        position,
                        can_be_watched,
                    })
                }
                Fact::Ended(Ok(())) => trail.calls.is_complete = true,
                Fact::Ended(Err(stop)) => {
                    trail.ending.get_or_insert(match stop {
                        Stop::StateNotReached(_) => Ending::PreconditionUnmet,
                        Stop::StatusMissed(_) => Ending::StatusMissed,
                        Stop::Indeterminate(_) => Ending::Indeterminate,
                        _ => Ending::At(position),
                    });
                }
                _ => {}
            }
        }
        trail
    }
}
