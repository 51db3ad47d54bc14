//! The highlights and arrows for each kind of contradiction.

use lookback_checker::Violation;
use lookback_checker::picture::{self, Glyphs};
use lookback_checker::verdict::{Fact, Role, Rule};

use crate::samples::{lost_write, torn_transaction};

fn text(violation: &Violation) -> String {
    picture::text(violation, 100, Glyphs::UNICODE)
}

/// The lost-write sample, reduced to the events at `indices`, each modified by `change`. Event 0 is the lost write,
/// and event 3 is the backup's read that misses it.
fn lost_write_subset(rule: Rule, indices: &[usize], change: impl Fn(&mut Fact)) -> Violation {
    let mut violation = lost_write();
    let facts = std::mem::take(&mut violation.witness.facts);
    violation.rule = rule;
    violation.witness.facts = indices.iter().map(|index| facts[*index].clone()).collect();
    violation.witness.facts.iter_mut().for_each(change);
    violation
}

#[test]
fn a_reported_time_outside_its_call_gets_an_arrow_and_no_read_instants() {
    let violation = lost_write_subset(Rule::AnchorInCall, &[3], |fact| {
        fact.anchor_us = Some(fact.shown_us.1 + 2_400_000);
        fact.allowed_us = vec![fact.shown_us];
    });
    let drawn = text(&violation);
    assert!(drawn.contains("2.4 s after the call ended"), "{drawn}");
    assert!(!drawn.contains("possible instants") && !drawn.contains("no instant explains it"), "{drawn}");
}

#[test]
fn a_stale_read_gets_an_arrow_from_the_write_that_it_missed() {
    let violation = lost_write_subset(Rule::ItemOrder, &[0, 3], |fact| {
        if fact.role == Role::ArtefactRead {
            fact.role = Role::Read;
            fact.lane = "client 3".into();
            fact.shown_us.0 = fact.anchor_us.take().unwrap();
            fact.allowed_us = vec![fact.shown_us];
        }
    });
    let drawn = text(&violation);
    assert!(drawn.contains("acknowledged 61.2 s before the read"), "{drawn}");
}

#[test]
fn a_write_after_the_read_interval_gets_a_backward_arrow() {
    let violation = lost_write_subset(Rule::ItemOrder, &[0, 3], |fact| {
        if fact.role == Role::Write {
            fact.shown_us = (fact.shown_us.0 + 125_000_000, fact.shown_us.1 + 125_000_000);
        }
    });
    let drawn = text(&violation);
    assert!(drawn.contains("begun 63.8 s after its time"), "{drawn}");
}

#[test]
fn no_arrow_is_drawn_if_several_reads_contradict_each_other() {
    let mut violation = lost_write();
    let mut read = violation.witness.facts[3].clone();
    read.role = Role::Read;
    read.lane = "client 9".into();
    violation.witness.facts.push(read);
    let drawn = text(&violation);
    assert!(!drawn.contains("before its time ") && !drawn.contains("before the read"), "{drawn}");
}

#[test]
fn a_backups_call_is_not_drawn_if_it_coincides_with_the_permitted_read_interval() {
    let draws_call = |spans_read_interval: bool| {
        let violation = lost_write_subset(Rule::ItemOrder, &[0, 3], |fact| {
            if spans_read_interval && fact.role == Role::ArtefactRead {
                fact.shown_us = fact.allowed_us[0];
            }
        });
        picture::svg(&violation).contains("its call")
    };
    assert_eq!((draws_call(false), draws_call(true)), (true, false));
}

#[test]
fn an_atomic_read_without_a_common_instant_is_labelled() {
    let mut violation = torn_transaction();
    violation.rule = Rule::ReadInstant;
    for fact in &mut violation.witness.facts {
        if fact.role == Role::ArtefactRead {
            fact.role = Role::Read;
            fact.lane = "client 5".into();
        }
    }
    let drawn = text(&violation);
    assert!(drawn.contains("no instant is allowed to all of them"), "{drawn}");
}

#[test]
fn additional_items_with_the_same_violation_are_counted() {
    let mut violation = lost_write();
    violation.also = 41;
    assert!(text(&violation).contains("41 more items break it in the same way"));
}
