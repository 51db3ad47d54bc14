//! The timeline of a simulated run: a row for each node, one for the faults, and one for each client.

use std::collections::BTreeMap;

use lookback_checker::history::Entry;
use lookback_checker::picture::timeline::{Bar, Style, Timeline};
use lookback_command::counted;
use lookback_sim::{Logged, Report, time};
use maud::Html;

/// The timeline of a run, as SVG.
pub fn render(report: &Report) -> Html {
    let mut timeline = Timeline::default();
    add_nodes(report, &mut timeline);
    for planned in &report.plan.faults {
        let label = format!("{}, for {:.1} s", planned.fault, planned.lasts_us as f64 / 1e6);
        let bar = Bar::new(planned.at_us, planned.at_us + planned.lasts_us, Style::Fault, &label);
        timeline.add("faults", bar.labelled());
    }
    add_history(report, &mut timeline);
    timeline.render("Nodes, faults and the calls of each client")
}

/// Adds the lifetimes and elections of the nodes, from the run's event log.
fn add_nodes(report: &Report, timeline: &mut Timeline) {
    let mut started_us = BTreeMap::new();
    let mut bars = Vec::new();
    for entry in &report.logged.entries {
        let Logged::Event(event) = entry else {
            continue;
        };
        let (at_us, node) = (event.at_us, event.actor.as_str());
        let at = format!("{:.6}", at_us as f64 / 1e6);
        match event.kind.as_str() {
            "start" => {
                started_us.insert(node, at_us);
            }
            "crash" => {
                let from_us = started_us.remove(node).unwrap_or(at_us);
                let tooltip = format!("{node} runs until {at} s");
                bars.push((node, Bar::new(from_us, at_us, Style::Running, &tooltip)));
            }
            "lead" => {
                let tooltip = format!("{node} leads {} at {at} s", event.details);
                bars.push((node, Bar::new(at_us, at_us, Style::Elected, &tooltip)));
            }
            _ => {}
        }
    }
    for (node, from_us) in started_us {
        let tooltip = format!("{node} runs to the end");
        bars.push((node, Bar::new(from_us, report.stats.virtual_us, Style::Running, &tooltip)));
    }
    bars.sort_by_key(|(node, _)| *node);
    for (node, bar) in bars {
        timeline.add(node, bar);
    }
}

/// Adds the calls, and marks the time of each backup, restore and export.
fn add_history(report: &Report, timeline: &mut Timeline) {
    let mut pending = BTreeMap::new();
    let mut bars = Vec::new();
    let elapsed_us = |at_us: i64| (at_us - time::EPOCH_US).max(0);
    for entry in &report.history.entries {
        match entry {
            Entry::Call(call) => {
                pending.insert(call.id, call);
            }
            Entry::Return(returned) => {
                let Some(call) = pending.remove(&returned.id) else {
                    continue;
                };
                let (style, outcome) = match (&returned.error, &returned.uncertain) {
                    (Some(error), _) => (Style::Rejected, error.as_str()),
                    (None, Some(reason)) => (Style::Uncertain, reason.as_str()),
                    (None, None) => (style_of(&call.op), "ok"),
                };
                let tooltip = format!("{} {} {}: {outcome}", call.id, call.op, call.input.get());
                bars.push((call.client, Bar::new(elapsed_us(call.at_us), elapsed_us(returned.at_us), style, &tooltip)));
            }
            Entry::Artefact(backup) => {
                if let Some(anchor_us) = backup.anchor_us {
                    let (kind, table) = (&backup.kind, &backup.table);
                    let tooltip = format!("{kind} {} of {table}: {}", backup.id, counted(backup.items.len(), "item"));
                    timeline.mark(elapsed_us(anchor_us), &tooltip);
                }
            }
            _ => {}
        }
    }
    bars.sort_by_key(|(client, _)| *client);
    for (client, bar) in bars {
        if client < report.plan.profile.clients {
            timeline.add(&format!("client {client}"), bar);
        } else {
            timeline.add("admin", bar);
        }
    }
}

fn style_of(operation: &str) -> Style {
    match operation {
        "PutItem" | "UpdateItem" | "DeleteItem" | "BatchWriteItem" | "TransactWriteItems" => Style::Write,
        "GetItem" | "BatchGetItem" | "TransactGetItems" | "Query" | "Scan" => Style::Read,
        _ => Style::Admin,
    }
}
