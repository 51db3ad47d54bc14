//! Compares a page of ListBackups, ListExports or ListImports with the reference model's listing: the fields of each
//! entry, missing and extra entries, and the size of the page.
//!
//! Other clients and unanswered requests may add entries, so an entry counts only if it can be matched with a backup or
//! job of the model.

use lookback_client::Operation::{self, DescribeBackup, DescribeExport, DescribeImport, ListExports, ListImports};
use lookback_findings::finding::Finding;
use lookback_findings::json::Json;
use lookback_findings::verdict::check_log::NotCompared::{self, UnknownToModel};
use serde_json::{Value, json};

use super::classes::{FieldClass, KnowledgeRow, Section, sections_of};
use super::compare::DescribedCall;
use super::description::{arn_of, description, is_pending, status_of};
use super::position::Part;
use super::report::{How, Wrong};
use super::{Differences, Shadow};

/// For how long a listing may show a job in progress that has ended.
const LAG_S: f64 = 60.0;

/// The fields by which a request limits the size of a page.
const LIMITS: [&str; 3] = ["Limit", "MaxResults", "PageSize"];

/// One page of ListBackups, ListExports or ListImports, as the service has returned it.
struct Page<'p> {
    call: DescribedCall<'p>,
    section: &'static Section,
    /// The row of `corpus/api/fields.txt` for the list of entries.
    row: &'static KnowledgeRow,
    entries: &'p [Value],
    /// The field of an entry that has its ARN.
    arn_field: &'static str,
    /// The field of a response that says where the next page starts, and the field of a request that takes it.
    cursor_field: &'static str,
    start_field: &'static str,
    /// The id of the rule that limits the size of a page.
    size_clause: &'static str,
}

impl<'p> Page<'p> {
    fn of(call: DescribedCall<'p>, response: &'p Value) -> Option<Self> {
        let (section, _) = sections_of(call.operation.name()).next()?;
        let row = section.rows.iter().find(|it| it.class == FieldClass::Entries)?;
        let (arn_field, size_clause) = match section.subject {
            "backup" => ("BackupArn", "LIST-BACKUPS-012"),
            "export" => ("ExportArn", "EXPORT-API-013"),
            _ => ("ImportArn", "IMPORT-043"),
        };
        let (cursor_field, start_field) = match section.subject {
            "backup" => ("LastEvaluatedBackupArn", "ExclusiveStartBackupArn"),
            _ => ("NextToken", "NextToken"),
        };
        let entries = response.list(row.path);
        Some(Self { call, section, row, entries, arn_field, cursor_field, start_field, size_clause })
    }

    /// The operation that describes an entry.
    fn describing_operation(&self) -> Operation {
        match self.call.operation {
            ListExports => DescribeExport,
            ListImports => DescribeImport,
            _ => DescribeBackup,
        }
    }

    /// The model and the service give a backup slightly different times, so a time filter may select different backups.
    fn has_time_filter(&self) -> bool {
        let bounds = ["TimeRangeLowerBound", "TimeRangeUpperBound"];
        bounds.iter().any(|it| self.call.input.get(it).is_some())
    }

    /// What its length should have been, if it is longer than the request allows.
    fn wrong_length(&self) -> Option<Wrong> {
        let limit = LIMITS.iter().find_map(|it| self.call.input.get(it)?.as_u64())?;
        if self.entries.len() as u64 <= limit {
            return None;
        }
        let lengths = Vec::from_iter((0..=limit).map(|it| json!({ "$length": it })));
        let wanted = format!("at most {limit} entries");
        Some(Wrong::new(wanted, json!({ "$one_of": lengths })).by(self.size_clause))
    }
}

impl Shadow {
    /// The entries of all pages that the model returns for the same request.
    async fn entries_of_model(&self, page: &Page<'_>) -> Option<Vec<Value>> {
        let mut input = self.with_model_arns(page.call.input)?;
        let is_paging = |name: &str| LIMITS.contains(&name) || name == page.start_field;
        input.as_object_mut()?.retain(|name, _| !is_paging(name));
        let mut entries = Vec::new();
        loop {
            let response = self.ask_with_model_arns(page.call.operation, &input).await?;
            entries.extend_from_slice(response.list(page.row.path));
            match response.text(page.cursor_field) {
                Some(next) => input.set(page.start_field, next),
                None => return Some(entries),
            }
        }
    }

    /// Matches a new SYSTEM backup of the model with the service's. No earlier response has its ARN, so this works only
    /// if each listing has exactly one that is new.
    fn new_system_backup<'e>(&self, models: &'e [Value], shown: &'e [Value]) -> Option<(&'e Value, &'e Value)> {
        let only = |entries: &'e [Value], is_known: &dyn Fn(&str) -> bool| {
            let is_new = |it: &&Value| it.is("BackupType", "SYSTEM") && arn_of(it).is_some_and(|it| !is_known(it));
            let mut new = entries.iter().filter(is_new);
            new.next().filter(|_| new.next().is_none())
        };
        only(models, &|it| self.memory.arn(it).is_some()).zip(only(shown, &|it| self.memory.arns.contains_key(it)))
    }

    /// The rule to cite for a wrongly listed or missing job, if the listing is for one table and the job belongs to a
    /// deleted table of that name.
    async fn clause_of_earlier_table(&self, page: &Page<'_>, arn: &str) -> Option<&'static str> {
        let clause = match page.call.operation {
            ListExports => "EXPORT-API-016",
            ListImports => "SURVIVAL-010",
            _ => return None,
        };
        let listed_table = page.call.input.text("TableArn")?;
        let input = json!({ page.arn_field: arn });
        let response = self.ask_with_model_arns(page.describing_operation(), &input).await?;
        let job = description(&response);
        let table = self.describe_table(listed_table).await;
        let is_earlier = job.is("TableArn", listed_table) && job.get("TableId") != table.get("TableId");
        is_earlier.then_some(clause)
    }

    pub(super) async fn compare_listing(&mut self, call: DescribedCall<'_>, response: &Value) -> Differences {
        let page = &Page::of(call, response).ok_or(UnknownToModel)?;
        let models = self.entries_of_model(page).await.ok_or(UnknownToModel)?;
        let mut found = Vec::new();
        let extra = self.compare_entries(page, &models, &mut found).await?;
        let mut wrong_entries = Vec::from_iter(extra.into_iter().map(|it| (it, How::ExtraEntry)));

        let is_first = call.input.get(page.start_field).is_none();
        let is_last = response.text(page.cursor_field).is_none_or(str::is_empty);
        if is_first && is_last && !page.has_time_filter() {
            let is_listed = |arn| page.entries.iter().any(|it| it.is(page.arn_field, arn));
            for arn in models.iter().filter_map(|it| it.text(page.arn_field)) {
                let is_missing = self.memory.arn(arn).is_some_and(|(own, _)| !is_listed(own));
                if is_missing && self.memory.is_due(arn, call.now_s) {
                    wrong_entries.push((arn.to_owned(), How::MissingEntry));
                }
            }
        }
        if let Some(wrong) = page.wrong_length() {
            let length = Value::from(page.entries.len());
            self.report_list(page, How::TooManyEntries, wrong, &length, &mut found);
        }
        let listed = Value::from_iter(page.entries.iter().filter_map(|it| it.text(page.arn_field)));
        for (arn, how) in wrong_entries {
            let (own, source) = self.memory.arn(&arn).ok_or(UnknownToModel)?;
            let entry = json!({ page.arn_field: "${listed}" });
            let mut wrong = match how {
                How::ExtraEntry => Wrong::new(format!("no {own}"), json!({ "$lacks": entry })),
                _ => Wrong::new(own, json!({ "$contains": [entry] })),
            };
            wrong.clause = self.clause_of_earlier_table(page, &arn).await;
            let wrong = wrong.with("listed", source.clone());
            self.report_list(page, how, wrong, &listed, &mut found);
        }
        Ok(found)
    }

    /// Compares the fields of each entry that the model lists too. Returns the model's ARNs of the entries that the
    /// service should not have listed.
    async fn compare_entries(
        &mut self,
        page: &Page<'_>,
        models: &[Value],
        found: &mut Vec<Finding>,
    ) -> Result<Vec<String>, NotCompared> {
        let &Page { call, arn_field, .. } = page;
        let new_pair = call.input.get("TableName").and(self.new_system_backup(models, page.entries));
        let mut extra = Vec::new();
        for (index, shown) in page.entries.iter().enumerate() {
            let known_arn = shown.text(arn_field).and_then(|it| self.memory.arns.get(it));
            let known = known_arn.and_then(|arn| models.iter().find(|it| it.is(arn_field, arn)));
            let new = new_pair.filter(|(_, entry)| *entry == shown).map(|(model, _)| model);
            let Some(model) = known.or(new) else {
                if let Some(arn) = known_arn
                    && !page.has_time_filter()
                    && !self.has_expired(page, arn).await
                {
                    extra.push(arn.clone());
                }
                continue;
            };
            let arn = model.text(arn_field).ok_or(UnknownToModel)?;
            let ended = self.memory.ended.get(arn);
            let may_be_pending = ended.is_none_or(|(_, ended_s)| call.now_s < ended_s + LAG_S);
            if may_be_pending && status_of(shown).is_some_and(is_pending) {
                continue;
            }
            if let Some(summary) = new {
                self.system_backups.insert(arn.to_owned());
                self.memory.lifetimes.note_backup(arn, summary);
            }
            let source = self.memory.arn(arn).map(|(_, source)| source.clone());
            let selector = match source {
                Some(_) => json!({ arn_field: "${listed}" }),
                None => json!({ "BackupType": "SYSTEM" }),
            };
            let list = Part::Field(page.row.path.to_owned());
            let mut walk = self.walk(call, page.section, &[], [model, shown], found);
            walk.variables.extend(source.map(|it| ("listed".to_owned(), it)));
            walk.position.parts = vec![list, Part::Element(index, selector)];
            walk.compare(Some(model), Some(shown));
        }
        Ok(extra)
    }

    /// Whether an entry has expired in the model: it is gone, although nobody has deleted it. The service may list it a
    /// little longer.
    async fn has_expired(&self, page: &Page<'_>, arn: &str) -> bool {
        let input = json!({ page.arn_field: arn });
        !self.deleted.contains(arn) && self.ask_with_model_arns(page.describing_operation(), &input).await.is_none()
    }

    /// Adds a finding about the list as a whole.
    fn report_list(&mut self, page: &Page<'_>, how: How, wrong: Wrong, shown: &Value, found: &mut Vec<Finding>) {
        let mut walk = self.walk(page.call, page.section, &[], [&Value::Null; 2], found);
        walk.position.parts = vec![Part::Field(page.row.path.to_owned())];
        walk.report(page.row, how, wrong, Some(shown));
    }
}
