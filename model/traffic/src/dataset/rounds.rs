//! Generates one round of a dataset's writes.
//!
//! An `Effect` is a key with its new item, or with `None` for a deletion. An *ordinary* key is derived from a number
//! and has no edge-case value.

use std::sync::Arc;

use lookback_protocol::number::Number;
use lookback_protocol::value::AttributeValue::{self, B, Bool, N, Null, S, Ss};
use lookback_protocol::value::{Item, item_size_bytes};

use super::items::{attributes, number, text};
use super::operations::{Operations, STARTING_ITEM_COUNT, expression, put_effect, starting_item, with_condition};
use super::schema::VALUE;
use super::{Activity, Contents, Dataset, Effect, Expected, Key, Kind, Schema, Write, mixed, values};
use crate::rng::SeededRng;

/// The maximum number of items in a batch (ITEM-016).
const BATCH_ITEMS_MAX: usize = 25;
/// The maximum total item size of a batch. It is far below the request limit (ITEM-016), because JSON escapes can
/// multiply the size by six.
const BATCH_BYTES_MAX: usize = 2 << 20;
/// The maximum number of items in a transaction (ITEM-018).
const TRANSACTION_ITEMS_MAX: usize = 100;

// The first key number of each group of items.
const NEAR_EQUAL_VALUE_KEYS_START: usize = 0;
const HISTORY_KEYS_START: usize = 100;
const TRANSACTION_KEYS_START: usize = 200;
pub(super) const EXPIRING_KEYS_START: usize = 300;
const CHURN_KEYS_START: usize = 400;
const REPLAY_KEYS_START: usize = 500;
const PLAIN_KEYS_START: usize = 600;
const STARTING_ITEM_KEYS_START: usize = 1_000;
const SEQUENCE_KEYS_START: usize = 5_000_000;

/// The number of items that expire.
const EXPIRING_COUNT: usize = 30;

/// The writes of round number `round`. `before` holds the table's items at its start, and `initial_items` those that
/// the first round loads.
pub(super) fn writes(
    dataset: &Dataset,
    initial_items: &[(Key, Arc<Item>)],
    before: &Contents,
    round: usize,
    activity: Activity,
) -> Vec<Write> {
    let schema = &dataset.schema();
    match activity {
        Activity::PutExpiring(at_s) => batches(expiring(schema, at_s)),
        Activity::Expire => {
            batches((0..EXPIRING_COUNT).map(|it| (schema.ordinary_key(EXPIRING_KEYS_START + it), None)))
        }
        Activity::Churn(changes) => batches((0..usize::from(changes)).map(|change| {
            let key = schema.ordinary_key(CHURN_KEYS_START + change % BATCH_ITEMS_MAX);
            let (key, item) = put_effect(schema, key, attributes([(VALUE, number(round << 16 | change))]));
            (key, item.filter(|_| change % 7 != 3))
        })),
        Activity::Plain | Activity::ByArn | Activity::Respelled => {
            let mut writes = plain(schema, format!("{} {round}", dataset.seed), round);
            for write in &mut writes {
                write.respells_keys = activity == Activity::Respelled;
            }
            writes
        }
        Activity::Replay(token) => replay(schema, round, token),
        Activity::Write if dataset.kind == Kind::Mixed => mixed::writes(dataset, before, round),
        Activity::Write => {
            let earlier = dataset.rounds.iter().take(round);
            // From here on, `round` counts only the rounds of `Activity::Write`.
            let round = earlier.filter(|it| it.activity == Activity::Write).count();
            let mut writes = Vec::new();
            // The first round of a flat (CSV-compatible) dataset writes only what CSV can hold.
            if let Some(round) = round.checked_sub(usize::from(dataset.flat)) {
                writes.extend(operations(dataset, schema, round));
            }
            // The bulk of the items comes last, because some emulators copy the whole table for each transaction.
            writes.extend(batches(bulk_effects(schema, initial_items, round)));
            writes
        }
    }
}

/// Puts an item that no later round touches. Of six others, it overwrites three, deletes one and leaves two alone.
fn plain(schema: &Schema, value: String, round: usize) -> Vec<Write> {
    let put = |number: usize| {
        let key = schema.ordinary_key(number);
        let mut item = starting_item(schema, &key);
        item.insert(VALUE.to_owned(), text(&value));
        (key, Some(Arc::new(item)))
    };
    let others = [0, 1, 2, 4].map(|it| put(PLAIN_KEYS_START + (round * 2 + it) % 6));
    let [(deleted, _), overwritten @ ..] = others;
    vec![
        Write::single(put(mixed::WRITE_ONCE_KEYS_START + round)),
        Write::batch(overwritten.into()),
        Write::single((deleted, None)),
    ]
}

/// A transaction that puts one item and deletes another, a later write of both, and the transaction again, which its
/// token keeps from having an effect (ITEM-019).
fn replay(schema: &Schema, round: usize, token: u32) -> Vec<Write> {
    let put = |key: usize, attribute: &str| {
        let key = schema.ordinary_key(REPLAY_KEYS_START + key);
        put_effect(schema, key, attributes([(attribute, number(round))]))
    };
    let actions = [put(0, VALUE), (put(1, VALUE).0, None)].map(Write::single);
    let [first, again] = Write::transaction(actions.clone()).sent_twice(token);
    let mut writes = batches((0..4).map(|key| put(key, "written_before")));
    writes.push(first);
    writes.extend([0, 1].map(|key| Write::single(put(key, "written_later"))));
    writes.push(again);
    // These succeed only if the service has applied the transaction again. The dataset then records that, so that the
    // live table's defect is not blamed on a recovery.
    writes.extend(actions.map(|action| {
        with_condition(action, "attribute_not_exists(written_later)").expecting(Expected::ConditionFails)
    }));
    writes
}

/// The first round puts every initial item. Later rounds split them into groups, delete one group, and overwrite
/// another with the attributes of other items.
fn bulk_effects(schema: &Schema, initial_items: &[(Key, Arc<Item>)], round: usize) -> Vec<Effect> {
    let group_count = if initial_items.len() > 3_000 { 9 } else { 3 };
    let others = initial_items.iter().cycle().skip(round);
    let effects = initial_items.iter().zip(others).enumerate();
    let effects = effects.filter_map(|(position, ((key, item), (_, other)))| match (position + round) % group_count {
        _ if round == 0 => Some((key.clone(), Some(Arc::clone(item)))),
        0 => Some((key.clone(), None)),
        1 => Some(put_effect(schema, key.clone(), Item::clone(other))),
        _ => None,
    });
    effects.collect()
}

/// Writes that cover every write operation. Each round changes items that the previous round put for this purpose (see
/// [`starting_item`]), so that a backup or an export between the rounds holds their old state.
fn operations(dataset: &Dataset, schema: &Schema, round: usize) -> Vec<Write> {
    let first_key_number = |round: usize| STARTING_ITEM_KEYS_START + 2 * STARTING_ITEM_COUNT * round;
    let rounds_to_prepare = if round == 0 { 0..=1 } else { round + 1..=round + 1 };
    let starting_items = rounds_to_prepare
        .flat_map(|round| first_key_number(round)..first_key_number(round) + STARTING_ITEM_COUNT)
        .map(|number| {
            let key = schema.ordinary_key(number);
            let item = starting_item(schema, &key);
            (key, Some(Arc::new(item)))
        });
    let mut writes = batches(starting_items.chain(near_equal_value_changes(schema, round)));
    let mut operations = Operations::new(schema, first_key_number(round));
    let rng = &mut SeededRng::new(dataset.seed, round as u64 + 1);
    writes.extend(operations.accepted(&edge_case_value(dataset.kind, rng)));
    writes.extend(operations.conditional_failures());
    if dataset.kind == Kind::History {
        writes.extend(operations.invalid());
        writes.extend(sequences(schema, round));
        writes.extend(history(schema, round, dataset.count()));
    }
    writes
}

fn edge_case_value(kind: Kind, rng: &mut SeededRng) -> AttributeValue {
    let random_number = rng.below(1 << 32);
    match kind {
        Kind::Numbers => N(Number::from(u64::MAX - random_number)),
        Kind::Text => S(format!(" \"e\u{301}\\\r\n😀\0{random_number} ").into()),
        Kind::Bytes => B([&[0, 0xff, 0xfb][..], &random_number.to_le_bytes()].concat().into()),
        Kind::Documents => AttributeValue::map(values::edge_case_attributes(rng)),
        Kind::Large => S(format!("{random_number:010}").repeat(900).into()),
        Kind::Many | Kind::History | Kind::Mixed => S(random_number.to_string().into()),
    }
}

/// Items that alternate between two values which a careless comparison takes for equal.
fn near_equal_value_changes(schema: &Schema, round: usize) -> impl Iterator<Item = Effect> {
    let nested = |value| AttributeValue::map(attributes([("m", AttributeValue::map(attributes([("m", value)])))]));
    let long = |last: char| S(format!("{}{last}", "x".repeat(4_200)).into());
    let pairs = [
        (text("1"), number(1)),
        (number(1), Bool(true)),
        (Null, Bool(false)),
        (text("ab"), text("ba")),
        (text("a"), text("A")),
        (text("a"), text("a ")),
        (text("YQ=="), B(b"a".to_vec().into())),
        (B([0xfe].into()), B([0xff].into())),
        (N(Number::from(u64::MAX)), N(Number::from(u64::MAX - 1))),
        (AttributeValue::list(vec![number(1), number(2)]), AttributeValue::list(vec![number(2), number(1)])),
        (AttributeValue::list(vec![text("a")]), Ss(["a".to_owned()].into())),
        (nested(number(1)), nested(number(2))),
        (long('1'), long('2')),
        (text("same"), text("same")),
    ];
    pairs.into_iter().enumerate().map(move |(position, (even, odd))| {
        let value = if round.is_multiple_of(2) { even } else { odd };
        put_effect(schema, schema.ordinary_key(NEAR_EQUAL_VALUE_KEYS_START + position), attributes([(VALUE, value)]))
    })
}

/// Many versions of one item, an item that is repeatedly put and deleted, and the largest transaction.
fn history(schema: &Schema, round: usize, versions: usize) -> Vec<Write> {
    let version = |key: usize, version: usize| {
        put_effect(schema, schema.ordinary_key(key), attributes([(VALUE, number(version))]))
    };
    let mut writes = Vec::new();
    for next in round * versions..(round + 1) * versions {
        let effect = version(HISTORY_KEYS_START, next);
        writes.push(match next % 3 {
            0 => Write::single(effect),
            1 => Write::with_parameters(effect, expression("SET #a = :v", VALUE, Some(&number(next)))),
            _ => {
                let (key, item) = version(HISTORY_KEYS_START + 1, next);
                Write::batch(vec![effect, (key, item.filter(|_| next % 2 == 0))])
            }
        });
    }
    let puts = (0..TRANSACTION_ITEMS_MAX).map(|it| Write::single(version(TRANSACTION_KEYS_START + it, round)));
    writes.push(Write::transaction(puts));
    writes
}

/// All 27 sequences of three operations out of PutItem, UpdateItem and DeleteItem, each on its own item. In the first
/// round those items do not exist yet. Each round also puts the items that the next round's sequences start from.
fn sequences(schema: &Schema, round: usize) -> Vec<Write> {
    const SEQUENCE_COUNT: usize = 27;
    let key =
        |round: usize, sequence: usize| schema.ordinary_key(SEQUENCE_KEYS_START + round * SEQUENCE_COUNT + sequence);
    let initial = || attributes([("initial", Bool(true))]);
    let mut writes = batches((0..SEQUENCE_COUNT).map(|it| put_effect(schema, key(round + 1, it), initial())));
    for sequence in 0..SEQUENCE_COUNT {
        let key = key(round, sequence);
        let mut body = if round == 0 { Item::new() } else { initial() };
        // Each base-3 digit of `sequence` selects one operation.
        for (name, operation) in [("first", sequence % 3), ("second", sequence / 3 % 3), ("third", sequence / 9)] {
            writes.push(match operation {
                0 => {
                    body = attributes([(name, Null)]);
                    Write::single(put_effect(schema, key.clone(), body.clone()))
                }
                1 => {
                    body.insert(name.to_owned(), number(round));
                    Write::with_parameters(
                        put_effect(schema, key.clone(), body.clone()),
                        expression("SET #a = :v", name, Some(&number(round))),
                    )
                }
                _ => {
                    body.clear();
                    Write::single((key.clone(), None))
                }
            });
        }
    }
    writes
}

/// Items whose time-to-live attribute `expires_s` is `at_s`, then items that must not expire (TTL-005): their time is
/// in the future, more than five years ago, in milliseconds, zero or a string.
fn expiring(schema: &Schema, at_s: u64) -> impl Iterator<Item = Effect> {
    const YEAR_S: u64 = 365 * 86_400;
    let non_expiring_times =
        [at_s.saturating_add(YEAR_S), at_s.saturating_sub(6 * YEAR_S), at_s.saturating_mul(1_000), 0];
    let times = std::iter::repeat_n(at_s, EXPIRING_COUNT).chain(non_expiring_times).map(|time| N(time.into()));
    times.chain([S(at_s.to_string().into())]).enumerate().map(|(position, time)| {
        let key = schema.ordinary_key(EXPIRING_KEYS_START + position);
        let mut item = starting_item(schema, &key);
        item.insert("expires_s".to_owned(), time);
        (key, Some(Arc::new(item)))
    })
}

/// Packs puts and deletes into BatchWriteItem requests.
fn batches(effects: impl IntoIterator<Item = Effect>) -> Vec<Write> {
    let mut writes: Vec<Write> = Vec::new();
    let mut batch_bytes = 0;
    for effect in effects {
        let bytes = effect.1.as_deref().map_or(0, item_size_bytes);
        batch_bytes += bytes;
        match writes.last_mut() {
            Some(last) if last.effects.len() < BATCH_ITEMS_MAX && batch_bytes <= BATCH_BYTES_MAX => {
                last.effects.push(effect)
            }
            _ => {
                batch_bytes = bytes;
                writes.push(Write::batch(vec![effect]));
            }
        }
    }
    writes
}
