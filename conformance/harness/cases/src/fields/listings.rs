//! Compares the entries of a listing. Other clients and unanswered requests add entries, so only the known ones count.

use serde_json::{Value, json};

use super::classes::{Class, sections_of};
use super::compare::Call;
use super::description::{arn_of, description, is_pending, status_of};
use super::position::Part;
use super::report::{How, Wrong};
use super::{Differences, Shadow};
use crate::json::Json;
use crate::verdict::trail::NotCompared::UnknownToModel;

/// For how long a listing may show a job in progress that has ended.
const LAG_S: f64 = 60.0;

impl Shadow {
    /// All that the model lists.
    async fn entries(
        &self,
        call: Call<'_>,
        list: &str,
        [cursor, start]: [&str; 2],
    ) -> Option<Vec<Value>> {
        let (mut input, mut entries) = (call.input.clone(), Vec::new());
        let is_paging = |name: &str| ["Limit", "MaxResults", "PageSize", start].contains(&name);
        input.as_object_mut()?.retain(|name, _| !is_paging(name));
        loop {
            let page = self.ask(call.operation, &input).await?;
            entries.extend_from_slice(page.list(list));
            match page.text(cursor) {
                Some(next) => input.set(start, next),
                None => return Some(entries),
            }
        }
    }

    /// No response announces a SYSTEM backup, so it is paired with the model's if each has just one that is new.
    fn new_system_backup<'e>(
        &self,
        models: &'e [Value],
        shown: &'e [Value],
    ) -> Option<(&'e Value, &'e Value)> {
        let only = |entries: &'e [Value], is_known: &dyn Fn(&str) -> bool| {
            let is_new = |it: &&Value| {
                it.is("BackupType", "SYSTEM") && arn_of(it).is_some_and(|it| !is_known(it))
            };
            let mut new = entries.iter().filter(is_new);
            new.next().filter(|_| new.next().is_none())
        };
        only(models, &|it| self.memory.arn(it).is_some())
            .zip(only(shown, &|it| self.memory.arns.contains_key(it)))
    }

    /// The rule by which the jobs of one table are listed, if this one is of a table that has since been deleted.
    async fn clause_of_earlier_table(&self, call: Call<'_>, arn: &str) -> Option<&'static str> {
        let (describe, input, clause) = match call.operation {
            "ListExports" => (
                "DescribeExport",
                json!({ "ExportArn": arn }),
                "EXPORT-API-016",
            ),
            "ListImports" => (
                "DescribeImport",
                json!({ "ImportArn": arn }),
                "SURVIVAL-010",
            ),
            _ => return None,
        };
        let listed_table = call.input.text("TableArn")?;
        let response = self.ask(describe, &input).await?;
        let job = description(&response);
        let table = self.describe_table(listed_table).await;
        let is_earlier =
            job.is("TableArn", listed_table) && job.get("TableId") != table.get("TableId");
        is_earlier.then_some(clause)
    }

    pub(super) async fn compare_listing(
        &mut self,
        call: Call<'_>,
        response: &Value,
    ) -> Differences {
        let (section, _) = sections_of(call.operation).next().ok_or(UnknownToModel)?;
        let row = section.rows.iter().find(|it| it.class == Class::Entries);
        let row = row.ok_or(UnknownToModel)?;
        let (id, paging, page_clause) = match section.subject {
            "backup" => (
                "BackupArn",
                ["LastEvaluatedBackupArn", "ExclusiveStartBackupArn"],
                "LIST-BACKUPS-012",
            ),
            "export" => ("ExportArn", ["NextToken"; 2], "EXPORT-API-013"),
            _ => ("ImportArn", ["NextToken"; 2], "IMPORT-043"),
        };
        let models = self.entries(call, row.path, paging).await;
        let (models, entries) = (models.ok_or(UnknownToModel)?, response.list(row.path));
        let new = (self.new_system_backup(&models, entries))
            .filter(|_| call.input.get("TableName").is_some());
        // The two do not give a backup quite the same time.
        let has_exact_filter = ["TimeRangeLowerBound", "TimeRangeUpperBound"]
            .iter()
            .all(|it| call.input.get(it).is_none());
        let is_whole = response.text(paging[0]).is_none_or(str::is_empty)
            && call.input.get(paging[1]).is_none();
        let (mut found, mut wrong_entries) = (Vec::new(), Vec::new());
        for (index, shown) in entries.iter().enumerate() {
            let known = shown
                .text(id)
                .and_then(|it| self.memory.arns.get(it))
                .cloned();
            let model = models
                .iter()
                .find(|it| known.is_some() && it.text(id) == known.as_deref());
            let new = new.filter(|it| it.1 == shown).map(|it| it.0);
            let Some(model) = model.or(new) else {
                // An expired one may be listed a little longer.
                let describe = format!("Describe{}", id.trim_end_matches("Arn"));
                if let Some(arn) = known.filter(|_| has_exact_filter)
                    && (self.deleted.contains(&arn)
                        || self.ask(&describe, &json!({ id: arn })).await.is_some())
                {
                    wrong_entries.push((arn, true));
                }
                continue;
            };
            let arn = model.text(id).ok_or(UnknownToModel)?;
            let ended_s = self.memory.ended.get(arn).map(|it| it.1);
            if status_of(shown).is_some_and(is_pending)
                && ended_s.is_none_or(|it| call.now_s < it + LAG_S)
            {
                continue;
            }
            let source = self
                .memory
                .arn(arn)
                .map(|it| ("listed".to_owned(), it.1.clone()));
            if let Some(summary) = new {
                self.system_backups.insert(arn.to_owned());
                self.memory.lifetimes.note_backup(arn, summary);
            }
            let selector = match source {
                Some(_) => json!({ id: "${listed}" }),
                None => json!({ "BackupType": "SYSTEM" }),
            };
            let mut walk = self.walk(call, section, &[], [model, shown], &mut found);
            walk.variables.extend(source);
            walk.position.parts = vec![
                Part::Field(row.path.to_owned()),
                Part::Element(index, selector),
            ];
            walk.compare(Some(model), Some(shown));
        }
        for arn in models
            .iter()
            .filter_map(|it| it.text(id))
            .filter(|_| is_whole && has_exact_filter)
        {
            let is_missing = |(own, _): (&str, _)| entries.iter().all(|it| !it.is(id, own));
            if self.memory.is_due(arn, call.now_s) && self.memory.arn(arn).is_some_and(is_missing) {
                wrong_entries.push((arn.to_owned(), false));
            }
        }
        let mut limits = ["Limit", "MaxResults", "PageSize"].into_iter();
        if let Some(limit) = limits
            .find_map(|it| call.input.get(it)?.as_u64())
            .filter(|it| *it < entries.len() as u64)
        {
            let lengths = Vec::from_iter((0..=limit).map(|it| json!({ "$length": it })));
            let wrong = Wrong::new(
                format!("at most {limit} entries"),
                json!({ "$one_of": lengths }),
            )
            .by(page_clause);
            let mut walk = self.walk(call, section, &[], [&Value::Null; 2], &mut found);
            walk.position.parts = vec![Part::Field(row.path.to_owned())];
            walk.report(row, How::TooManyEntries, wrong, Some(&entries.len().into()));
        }
        let listed = Value::from_iter(entries.iter().filter_map(|it| it.text(id)));
        for (arn, is_extra) in wrong_entries {
            let (own, source) = self.memory.arn(&arn).ok_or(UnknownToModel)?;
            let entry = json!({ id: "${listed}" });
            let (how, wrong) = match is_extra {
                true => (
                    How::ExtraEntry,
                    Wrong::new(format!("no {own}"), json!({ "$lacks": entry })),
                ),
                false => (
                    How::MissingEntry,
                    Wrong::new(own, json!({ "$contains": [entry] })),
                ),
            };
            let wrong = Wrong {
                clause: self.clause_of_earlier_table(call, &arn).await,
                ..wrong.with("listed", source.clone())
            };
            let mut walk = self.walk(call, section, &[], [&Value::Null; 2], &mut found);
            walk.position.parts = vec![Part::Field(row.path.to_owned())];
            walk.report(row, how, wrong, Some(&listed));
        }
        Ok(found)
    }
}
