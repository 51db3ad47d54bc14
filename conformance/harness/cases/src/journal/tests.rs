use super::*;
use crate::finding::{Finding, Got, Wanted};
use crate::verdict::Verdict::{Fail, Indeterminate, Pass, Unsupported};

fn wrong(weight: Weight) -> Fact {
    Fact::Wrong(
        weight,
        Findings(vec![Finding::at("/A", Wanted::Absent, Got::Nothing)]),
    )
}

#[test]
fn the_verdict_follows_from_the_facts() {
    use Weight::{BesideBaseline, Fails, Relation};
    let late = || Fact::Resumed(Mismatches::default(), Vec::new(), 60.0);
    let lacks = || Err(Stop::Unsupported(String::new()));
    // The facts, the end, the verdict, and the number of findings.
    for (facts, end, verdict, count) in [
        (vec![wrong(BesideBaseline)], Ok(()), Pass, 0),
        (vec![wrong(Relation)], Ok(()), Fail, 1),
        (vec![wrong(Relation), wrong(Fails)], Ok(()), Fail, 1),
        (vec![wrong(Relation)], lacks(), Unsupported, 0),
        (vec![wrong(Fails)], lacks(), Fail, 2),
        (vec![late()], Ok(()), Pass, 0),
        (vec![late(), wrong(Fails)], Ok(()), Indeterminate, 0),
    ] {
        let facts = facts.into_iter().chain([Fact::Ended(end)]);
        let journal = Journal(facts.map(|it| (StepId::default(), it)).collect());
        let result = journal.result(&crate::baseline::table_probe().unwrap().program());
        let found = (result.verdict, result.failure.map_or(0, |it| it.0.len()));
        assert_eq!(found, (verdict, count), "{journal:?}");
    }
}
