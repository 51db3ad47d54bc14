//! Key conditions, on a table and its two indexes, whose sort keys each have another type.

use serde_json::{Value, json};

use super::spelling::{Spelling, value};
use super::{Place, call_for, case, number, with};

/// Where a Query goes.
struct Source {
    place: &'static str,
    /// Its keys.
    hash: &'static str,
    range: &'static str,
    /// The sort keys of its five items, in ascending order. The second is a prefix of the third, unless they are
    /// numbers.
    values: [&'static str; 5],
    /// The member of CreateTable that lists it, if it is an index.
    indexes: Option<&'static str>,
}

const SOURCES: [Source; 3] = [
    Source { place: "table", hash: "pk", range: "sk", values: ["sa", "sb", "sba", "sc", "sd"], indexes: None },
    Source {
        place: "local-index",
        hash: "pk",
        range: "num",
        values: ["n1", "n2", "n10", "n20", "n100"],
        indexes: Some("LocalSecondaryIndexes"),
    },
    Source {
        place: "global-index",
        hash: "grp",
        range: "bin",
        values: ["bAAAA", "bAAAB", "bAAABAAAA", "bgAAA", "bwAAA"],
        indexes: Some("GlobalSecondaryIndexes"),
    },
];

/// Each test of the sort key `$`, with the positions of the items that it selects. `?1` is the value at position 1.
const TESTS: [(&str, &[usize]); 11] = [
    ("$ = :?1", &[1]),
    ("$ < :?3", &[0, 1, 2]),
    ("$ <= :?3", &[0, 1, 2, 3]),
    ("$ > :?1", &[2, 3, 4]),
    ("$ >= :?1", &[1, 2, 3, 4]),
    ("$ BETWEEN :?1 AND :?3", &[1, 2, 3]),
    ("$ BETWEEN :?1 AND :?1", &[1]),
    (":?1 = $", &[1]),
    (":?1 < $", &[2, 3, 4]),
    (":?3 >= $", &[0, 1, 2, 3]),
    ("begins_with($, :?1)", &[1, 2]),
];

impl Source {
    fn forms(&self) -> Vec<(String, &'static [usize])> {
        let ([_, second, _, fourth, _], hash) = (self.values, self.hash);
        let partition = format!("{hash} = :sa");
        let alone = [partition.clone(), format!("({partition})"), format!(":sa = {hash}")];
        let mut forms = Vec::from(alone.map(|it| (it, [0, 1, 2, 3, 4].as_slice())));
        let is_valid = |test: &str| !(test.starts_with("begins_with") && second.starts_with('n'));
        for (test, positions) in TESTS.into_iter().filter(|it| is_valid(it.0)) {
            let test = test.replace('$', self.range).replace("?1", second).replace("?3", fourth);
            let layouts = [
                format!("{partition} AND {test}"),
                format!("{test} AND {partition}"),
                format!("({partition}) AND ({test})"),
                format!("({partition} AND {test})"),
                format!("({test}) AND {partition}"),
            ];
            forms.extend(layouts.map(|it| (it, positions)));
        }
        forms
    }

    /// The items of the partition that is queried, and of another one.
    fn items(&self) -> Vec<Value> {
        let item = |partition: &str, position: usize, sort_key: &str| {
            let key = json!({ "pk": { "S": partition }, "sk": { "S": format!("{}", 9 - position) } });
            let own = json!({ self.hash: { "S": partition }, self.range: value(sort_key), "pos": number(position) });
            with(key, own)
        };
        let partitions = ["a", "b"].into_iter().flat_map(|partition| {
            let values = self.values.into_iter().enumerate();
            values.map(move |(position, it)| item(partition, position, it))
        });
        partitions.collect()
    }

    fn table(&self) -> Value {
        let table = json!({ "range": "sk:S", "settle": false, "items": self.items() });
        let Some(member) = self.indexes else {
            return table;
        };
        let range_type = self.values.first().and_then(|it| it.get(..1)).map(str::to_uppercase);
        let strings = ["pk", "sk"].into_iter().chain(Some(self.hash).filter(|it| *it != "pk"));
        let types = strings.map(|it| (it, Some("S".to_owned()))).chain([(self.range, range_type)]);
        let definitions = types.map(|(name, it)| json!({ "AttributeName": name, "AttributeType": it }));
        let index = json!({
            "IndexName": self.place,
            "KeySchema": [
                { "AttributeName": self.hash, "KeyType": "HASH" },
                { "AttributeName": self.range, "KeyType": "RANGE" },
            ],
            "Projection": { "ProjectionType": "ALL" },
        });
        let more = json!({ "AttributeDefinitions": Vec::from_iter(definitions), member: [index] });
        with(table, json!({ "with": more }))
    }

    fn case(&self, offset: usize) -> Value {
        let (mut steps, mut source) = (Vec::new(), json!({ "TableName": "${t}" }));
        if self.indexes.is_some() {
            source = with(source, json!({ "IndexName": self.place }));
        }
        match self.hash {
            "pk" => source = with(source, json!({ "ConsistentRead": true })),
            // This waits until the global index has caught up.
            _ => steps.push(json!({ "items": "${t}", "index": self.place, "are": self.items() })),
        }
        for ((form, positions), turn) in self.forms().into_iter().zip(offset..) {
            let mut items = Vec::from_iter(positions.iter().map(|it| json!({ "pos": number(*it) })));
            let mut request = Spelling::in_turn(turn).members(&[("KeyConditionExpression", &form)]);
            if turn % 2 == 1 {
                items.reverse();
                request = with(request, json!({ "ScanIndexForward": false }));
            }
            let request = with(request, source.clone());
            steps.push(call_for("Query", request, json!({ "Items": items })));
        }
        case(self.table(), steps)
    }
}

pub(super) fn places() -> Vec<Place> {
    let sources = SOURCES.iter().enumerate();
    sources.map(|(offset, it)| (it.place, it.case(offset))).collect()
}
