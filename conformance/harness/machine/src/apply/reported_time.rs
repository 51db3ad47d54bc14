//! Holds the items of a restore to the latest restorable time against the time that the service reports.
//!
//! The lag of that time is the choice of the service, so the state leaves open whether the copy has the latest writes. No step can
//! branch on a response. So an item has the time of its write, and the copy's version of it is compared with the reports.

use lookback_cases::program;
use lookback_cases::program::build::PAGES_OF_ITEMS;
use serde_json::{Value, json};

use crate::operation::{Name, Overrides, Source};
use crate::state::{BAND_S, INSTANT_S};
use crate::step::{body, call, define, full_name, pages, variable};
use crate::write::{Action, Write};
use crate::{Item, Machine, Path};

/// No other step has this clause.
pub(crate) const REPORTED_TIME: &str = "PITR-RESTORE-008";
const LATEST: &str =
    "/ContinuousBackupsDescription/PointInTimeRecoveryDescription/LatestRestorableDateTime";

impl Machine {
    fn put_with_time(&mut self, name: Name, key: &Item, time: &str) {
        let mut item = key.clone();
        item.insert("written_s".to_owned(), json!({ "N": time }));
        self.write(&Write::single(name, Action::Put(item)), false);
    }

    pub(super) fn check_reported_time(&mut self, name: Name, key: &Item) {
        let (number, source) = (self.next_number(), full_name(name));
        self.put_with_time(name, key, "0");
        self.await_restorable();
        let written = self.define_seconds("written", number, "${now}", 0);
        self.put_with_time(name, key, &written);
        self.wait(2 * BAND_S);
        let describe = || call("DescribeContinuousBackups", json!({ "TableName": source }));
        self.about("latest restorable time", "PITR-CFG-014");
        self.send(describe().bind(format!("reported{number}"), LATEST));
        let copy = self.target_name(None);
        self.restore(Source::Latest(name), None, &Overrides::default());
        self.await_jobs();

        // The copy has no write from after the time that is reported afterwards.
        let read = call(
            "GetItem",
            json!({ "TableName": copy, "Key": key, "ConsistentRead": true }),
        );
        self.send(read.bind(format!("restored{number}"), "/Item/written_s/N"));
        let restored = json!({ "$number": [variable("restored", number)] });
        self.push(define(
            "least",
            number,
            json!({ "$add": [restored, -INSTANT_S] }),
        ));
        let window =
            json!({ "LatestRestorableDateTime": { "$at_least": variable("least", number) } });
        let window =
            json!({ "ContinuousBackupsDescription": { "PointInTimeRecoveryDescription": window } });
        self.about(
            "restore with a write from after the latest restorable time",
            REPORTED_TIME,
        );
        self.send(describe().expect(body(window)));

        // It has the write if that precedes the time that was reported before.
        let due = self.define_seconds("due", number, &variable("reported", number), -BAND_S);
        let scan = |table: &str, expected: Option<Value>| {
            let input = json!({
                "TableName": table,
                "ConsistentRead": true,
                "FilterExpression": "written_s = :written AND written_s < :reported",
                "ExpressionAttributeValues": { ":written": { "N": written }, ":reported": { "N": due } },
            });
            pages("Scan", input, PAGES_OF_ITEMS, expected)
        };
        let mut of_source = scan(&source, None);
        if let program::Action::Pages(it) = &mut of_source {
            it.bind.insert(format!("items{number}"), String::new());
        }
        self.about("live table", "ITEM-024");
        self.push(of_source);
        self.about(
            "items at the reported latest restorable time",
            REPORTED_TIME,
        );
        self.origin.path = Some(Path::PointInTime);
        self.push(scan(
            &copy,
            Some(json!({ "$contains": variable("items", number) })),
        ));
    }
}
