//! Full and incremental exports.

use serde_json::{Value, json};

use super::{call, full_name, variable};
use crate::machine::history::{Contents, canonical};
use crate::machine::operation::{Export, Name, Number, Scope};
use crate::machine::state::{
    BAND_S, DAY_S, Exported, JOB_S_MAX, Job, PERIOD_S_MIN, Snapshot, State, Time,
};
use crate::machine::{Item, Machine};
use crate::recovery::situation::Path;
use crate::recovery::{Format, merged};
use crate::story::BUCKET;

impl Export {
    pub(super) fn format(&self) -> Format {
        if self.is_ion {
            Format::Ion
        } else {
            Format::Json
        }
    }

    fn selects(&self, item: &Item) -> bool {
        self.filter.is_none_or(|it| item.contains_key(it))
    }
}

impl State {
    /// The two times of a period that a table can export (EXPORT-INCR-006, EXPORT-INCR-007).
    pub(in crate::machine) fn period(
        &self,
        name: Name,
        from: Number,
        to: Number,
    ) -> Option<[i64; 2]> {
        let (from, to) = (self.recoverable(name, from)?, self.recoverable(name, to)?);
        let (shortest_s, longest_s) = (to.s_min - from.s_min, to.s_max - from.s_max);
        // Only an instant that is computed from the other one can be right at a limit.
        let margin_s = i64::from(shortest_s != longest_s);
        let is_valid = shortest_s - margin_s >= PERIOD_S_MIN && longest_s + margin_s <= DAY_S;
        is_valid.then_some([from.s_min, to.s_min])
    }

    /// Whether a period has the same records if it lasts until the present (EXPORT-INCR-004).
    fn may_end_now(&self, name: Name, from: Number, to_s: i64) -> bool {
        self.table(name)
            .zip(self.instants.get(from))
            .is_some_and(|(table, from)| {
                table.history.write_count(to_s - BAND_S) == table.history.write_count(i64::MAX)
                    && !table.has_time_to_live
                    && self.now.s_max - from.s_max + JOB_S_MAX < DAY_S
            })
    }

    /// The records of an incremental export, unless they are uncertain.
    pub(in crate::machine) fn records(&self, export: Export) -> Option<Vec<Value>> {
        let Scope::Period {
            from,
            to,
            has_old_images,
        } = export.scope
        else {
            return None;
        };
        let [from_s, to_s] = self.period(export.table, from, to)?;
        let mut records = Vec::new();
        for record in self
            .table(export.table)?
            .history
            .changes(from_s, to_s, BAND_S)?
        {
            let (old, new) = (record.old.as_deref(), record.new.as_deref());
            let is_unchanged = old
                .zip(new)
                .map_or(old == new, |(old, new)| is_same(old, new));
            // An item that ends as it began may have a record, which only its old image tells from a wrong one.
            (has_old_images || !is_unchanged || new.is_none()).then_some(())?;
            // The filter sees the latest image (EXPORT-INCR-027).
            if !is_unchanged && new.or(old).is_some_and(|it| export.selects(it)) {
                let images = json!({ "old": old.filter(|_| has_old_images), "new": new });
                records.push(merged(json!({ "keys": *record.key }), images));
            }
        }
        Some(records)
    }

    pub(super) fn exported_items(&self, export: &Exported) -> Contents {
        self.contents(export.snapshot)
            .view(|it| export.request.selects(it).then(|| it.clone()))
    }
}

fn is_same(one: &Item, other: &Item) -> bool {
    one.keys().eq(other.keys())
        && one
            .values()
            .map(canonical)
            .eq(other.values().map(canonical))
}

impl Machine {
    fn about_export(&mut self, export: Export) {
        let (path, kind, clause) = match (export.scope, export.filter) {
            (Scope::Period { .. }, _) => (Path::Incremental, "incremental", "EXPORT-INCR-011"),
            (_, Some(_)) => (Path::Export, "filtered", "EXPORT-FULL-023"),
            (_, None) => (Path::Export, "full", "EXPORT-FULL-010"),
        };
        self.about_path(
            path,
            &format!("{kind} export as {}", export.format().name()),
            clause,
        );
    }

    pub(in crate::machine) fn export(&mut self, export: Export) -> Option<()> {
        let Export {
            table: name, scope, ..
        } = export;
        if let Scope::Instant(last) | Scope::Period { to: last, .. } = scope {
            self.wait_until_restorable(self.state.recoverable(name, last)?.s_min);
        }
        let (at_s, times) = match scope {
            Scope::Present => {
                self.wait_after(
                    Some(self.state.table(name)?.recovery.as_ref()?.since_s),
                    BAND_S,
                );
                (self.state.now.s_min, json!({}))
            }
            Scope::Instant(it) => (
                self.state.recoverable(name, it)?.s_min,
                json!({ "ExportTime": variable("instant", it) }),
            ),
            Scope::Period {
                from,
                to,
                has_old_images,
            } => {
                let [_, to_s] = self.state.period(name, from, to)?;
                (!export.is_open_ended || self.state.may_end_now(name, from, to_s)).then_some(())?;
                let end = (!export.is_open_ended).then(|| variable("instant", to));
                let period = json!({ "ExportFromTime": variable("instant", from) });
                let period = merged(
                    period,
                    json!({ "ExportToTime": end, "ExportViewType": (!has_old_images).then_some("NEW_IMAGE") }),
                );
                (
                    to_s,
                    json!({ "ExportType": "INCREMENTAL_EXPORT", "IncrementalExportSpecification": period }),
                )
            }
        };
        let number = self.state.exports.len();
        // The same request has the same token. Whether or not that still counts, the same items have to come.
        let first = self.state.exports.iter().position(|it| {
            it.request == export && scope != Scope::Present && !export.is_open_ended
        });
        let filter = export
            .filter
            .map(|it| json!({ "FilterExpression": format!("attribute_exists({it})") }));
        let input = json!({
            "TableArn": self.arn(name)?,
            "S3Bucket": BUCKET,
            "S3Prefix": export.prefix,
            "ExportFormat": export.format().name(),
            "FilterSpecification": filter,
            "ClientToken": full_name(&first.unwrap_or(number).to_string()),
        });
        let bind = json!({ "bind": { format!("export{number}"): "/ExportDescription/ExportArn" } });
        let excuse = export.filter.map(|_| json!({
            "expect": { "body": { "ExportDescription": { "FilterSpecification": { "$any": true } } } },
            "else_unspecified": "the response has no FilterSpecification",
        }));
        self.state.exports.push(Exported {
            request: export,
            snapshot: Snapshot::around(*self.state.names.get(name)?, at_s, BAND_S),
            records: self.state.records(export),
            first_read: None,
            created: self.state.now,
        });
        self.script.has_bucket = true;
        self.about_export(export);
        self.request(merged(
            call("ExportTableToPointInTime", merged(input, times)),
            merged(bind, json!(excuse)),
        ));
        self.state.jobs.push(Job::Export(number));
        if export.is_open_ended {
            self.wait(BAND_S);
        }
        Some(())
    }

    pub(super) fn export_exact_period(
        &mut self,
        name: Name,
        from: Number,
        seconds: i64,
    ) -> Option<()> {
        let (start, to) = (
            self.state.recoverable(name, from)?,
            self.state.instants.len(),
        );
        let end = Time {
            s_min: start.s_min + seconds,
            s_max: start.s_max + seconds,
        };
        // However slow the requests were, every write so far has to lie before the end.
        (self.state.now.s_max + BAND_S < end.s_max).then_some(())?;
        self.wait_after(Some(end.s_min), BAND_S);
        self.push(json!({ "let": { format!("instant{to}"): { "$add": [variable("instant", from), seconds] } } }));
        self.state.instants.push(end);
        self.state
            .table_mut(name)?
            .recovery
            .as_mut()?
            .instants
            .push(to);
        let exported = self.export(Export::plain(
            name,
            Scope::Period {
                from,
                to,
                has_old_images: true,
            },
        ));
        // Nothing else may use the instant, because the waits around a computed one cannot be shrunk.
        self.state
            .table_mut(name)?
            .recovery
            .as_mut()?
            .instants
            .retain(|it| *it != to);
        exported
    }

    /// The catalogue checks how it fails. Here it only has to leave later exports alone.
    pub(super) fn failing_export(&mut self, name: Name) -> Option<()> {
        self.state.table(name)?.recovery.as_ref()?;
        let input = json!({ "TableArn": self.arn(name)?, "S3Bucket": full_name("no-such-bucket") });
        self.about("failing export", "");
        self.push(merged(
            call("ExportTableToPointInTime", input),
            json!({ "observe": true }),
        ));
        self.wait(JOB_S_MAX);
        Some(())
    }

    pub(in crate::machine) fn read_export(&mut self, number: Number) -> Option<()> {
        let export = self.state.exports.get(number)?;
        let (checks, is_empty) = match (export.request.scope, &export.records) {
            (_, Some(records)) => (json!({ "changes": records }), records.is_empty()),
            (Scope::Period { .. }, None) => (
                json!({ "bind": { format!("records{number}"): "/records" } }),
                true,
            ),
            _ => {
                let contents = self.state.exported_items(export);
                (
                    contents.expectation(),
                    contents.certain_items().next().is_none(),
                )
            }
        };
        let first_read = export.first_read;
        self.about_export(export.request);
        self.state
            .exports
            .get_mut(number)?
            .first_read
            .get_or_insert(self.script.origins().len());
        if first_read.is_some() {
            self.origin.first_read = first_read;
            self.origin.subject = "export, read again".to_owned();
            self.origin.clause = "SURVIVAL-011";
        }
        self.compare(
            merged(json!({ "export": variable("export", number) }), checks),
            is_empty,
        );
        Some(())
    }

    /// Exports the period of the latest export again, in two parts. Either may get the writes around the instant at which they
    /// meet, but together they have to equal the whole (CONSISTENCY-007).
    pub(in crate::machine) fn export_in_parts(&mut self, edge: Number) -> Option<()> {
        let number = self.state.exports.len().checked_sub(1)?;
        let whole = self.state.exports.last()?.request;
        let (
            Scope::Period {
                from,
                to,
                has_old_images: true,
            },
            None,
        ) = (whole.scope, whole.filter)
        else {
            return None;
        };
        let parts = [(from, edge), (edge, to)].map(|(from, to)| {
            self.state.period(whole.table, from, to)?;
            let part = Export {
                scope: Scope::Period {
                    from,
                    to,
                    has_old_images: true,
                },
                is_open_ended: false,
                ..whole
            };
            self.state.records(part).is_none().then_some(part)
        });
        for part in Option::<Vec<_>>::from_iter(parts)? {
            self.export(part)?;
        }
        self.await_jobs();
        let parts = [1, 2].map(|it| variable("records", number + it));
        self.about_path(
            Path::Incremental,
            "adjoining incremental exports",
            "CONSISTENCY-007",
        );
        self.origin.first_read = self.state.exports.get(number)?.first_read;
        self.push(json!({ "let": { format!("joined{number}"): { "$compose": parts } } }));
        self.compare(
            json!({ "export": variable("export", number), "changes": variable("joined", number) }),
            false,
        );
        Some(())
    }
}
