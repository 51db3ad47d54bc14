//! A proptest strategy for valid histories.

use lookback_checker::history::{
    Artefact, Call, ClockMove, End, Entry, Estimate, Fault, Header, History, IndexContents, Return, Table, VERSION,
};
use proptest::prelude::*;
use serde_json::value::RawValue;

/// The random inputs for one entry.
#[derive(Clone, Debug)]
struct Step {
    /// Selects the kind of entry; see the `match` in [`HistoryBuilder::push`].
    entry_kind: u8,
    /// How far the clock advances before the entry is written.
    elapsed_us: i64,
    /// How far the entry's timestamp lies behind the clock.
    logging_delay_us: i64,
    client: u32,
    text: String,
    number: u64,
    body: Box<RawValue>,
    /// Decides the entry's boolean fields, and which of its optional fields are set.
    flag: bool,
    /// Selects the earlier call that the entry refers to.
    call_choice: prop::sample::Index,
}

/// An arbitrary JSON body.
fn body() -> impl Strategy<Value = Box<RawValue>> {
    let text = prop_oneof![
        Just("{}".to_owned()),
        Just("null".to_owned()),
        Just("{\"TableName\": \"music\", \"Key\":{\"pk\":{\"S\":\"\\u00e9 \\n\"}}}".to_owned()),
        Just("[1, 2.50e3,\t\"}\\\"{\", true]".to_owned()),
        any::<String>().prop_map(|text| serde_json::to_string(&text).unwrap()),
        any::<i64>().prop_map(|number| number.to_string()),
    ];
    text.prop_map(|text| RawValue::from_string(text).unwrap())
}

fn step() -> impl Strategy<Value = Step> {
    let numbers = (0_u8..12, 0_i64..5_000_000, 0_i64..1_000_000, 0_u32..4);
    let rest = (any::<String>(), any::<u64>(), body(), any::<bool>(), any::<prop::sample::Index>());
    (numbers, rest).prop_map(
        |((entry_kind, elapsed_us, logging_delay_us, client), (text, number, body, flag, call_choice))| Step {
            entry_kind,
            elapsed_us,
            logging_delay_us,
            client,
            text,
            number,
            body,
            flag,
            call_choice,
        },
    )
}

/// Any history that a recorder could have written.
pub fn history() -> impl Strategy<Value = History> {
    (prop::collection::vec(step(), 0..24), any::<bool>()).prop_map(|(steps, has_end_entry)| {
        let mut builder = HistoryBuilder::default();
        for step in steps {
            builder.push(step);
        }
        let mut history = builder.history;
        history.header.version = VERSION;
        if has_end_entry {
            let end = End { at_us: builder.now_us };
            history.entries.push(Entry::End(end));
        }
        history
    })
}

#[derive(Default)]
struct HistoryBuilder {
    history: History,
    now_us: i64,
    /// The id and start time of each call that has not returned.
    pending_calls: Vec<(u64, i64)>,
    call_ids: Vec<u64>,
    /// The number of backups, restores and exports so far.
    artefact_count: u64,
}

impl HistoryBuilder {
    fn push(&mut self, step: Step) {
        self.now_us += step.elapsed_us;
        let at_us = self.now_us - step.logging_delay_us;
        let text_if = |condition: bool| condition.then(|| step.text.clone());
        let referenced_call = (step.flag && !self.call_ids.is_empty()).then(|| *step.call_choice.get(&self.call_ids));
        let entry = match step.entry_kind {
            0 => {
                self.history.header = Header {
                    version: VERSION,
                    lookback: text_if(step.flag),
                    target: text_if(!step.flag),
                    seed: step.flag.then_some(step.number),
                    contract: text_if(step.flag),
                    command: text_if(step.flag),
                };
                return;
            }
            1 => Entry::Table(Table {
                name: step.text,
                at_us,
                key_schema: step.body.clone(),
                attribute_definitions: step.body.clone(),
                items: vec![step.body; usize::from(step.flag)],
            }),
            2..=4 => {
                let id = self.call_ids.iter().max().map_or(step.number % 9, |id| id + 1 + step.number % 2);
                self.call_ids.push(id);
                self.pending_calls.push((id, at_us));
                Entry::Call(Call { id, at_us, client: step.client, op: step.text, input: step.body })
            }
            5..=7 => {
                if self.pending_calls.is_empty() {
                    return;
                }
                let (id, called_us) = self.pending_calls.swap_remove(step.call_choice.index(self.pending_calls.len()));
                Entry::Return(Return {
                    id,
                    at_us: at_us.max(called_us),
                    output: (step.entry_kind != 7).then_some(step.body),
                    error: (step.entry_kind == 6).then(|| step.text.clone()),
                    uncertain: (step.entry_kind == 7).then_some(step.text),
                    position: step.flag.then_some(step.number),
                })
            }
            8 => {
                self.artefact_count += 1;
                let index = IndexContents {
                    name: step.text.clone(),
                    global: step.flag,
                    // Whether the index had caught up with its table.
                    settled: !step.flag,
                    key_schema: step.body.clone(),
                    attribute_definitions: step.body.clone(),
                    projection: step.body.clone(),
                    items: vec![step.body.clone()],
                };
                Entry::Artefact(Artefact {
                    id: self.artefact_count,
                    kind: step.text.clone(),
                    name: step.flag.then(|| step.text.clone()),
                    table: step.text,
                    call: referenced_call,
                    // The time or log position that it represents, and the id of the artefacts that were taken with it.
                    anchor_us: step.flag.then_some(-step.logging_delay_us),
                    position: step.flag.then_some(step.number),
                    group: (!step.flag).then_some(step.number),
                    items: vec![step.body; 2],
                    indexes: vec![index; usize::from(step.flag)],
                })
            }
            9 => Entry::Fault(Fault {
                at_us,
                kind: step.text.clone(),
                call: referenced_call,
                note: step.flag.then_some(step.text),
            }),
            10 => {
                let clock = ClockMove { at_us, moved_us: step.logging_delay_us * 1000 };
                self.now_us += clock.moved_us;
                Entry::Clock(clock)
            }
            _ => Entry::Estimate(Estimate {
                at_us,
                offset_us_min: -step.logging_delay_us,
                offset_us_max: step.elapsed_us,
            }),
        };
        self.history.entries.push(entry);
    }
}
