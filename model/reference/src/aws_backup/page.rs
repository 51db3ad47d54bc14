//! The filters, the order and the pages of all listings (rules 6, 19 and 24).

use serde_json::{Value, json};

use super::error::Error;
use super::input::Input;
use crate::choices::Choices;
use crate::op::NextTokens;
use crate::service::Service;

const RESULTS_MAX: i64 = 1_000;

/// The parameters that select entries by a text, each with the JSON pointer to that text in an entry.
const TEXT_FILTERS: [(&str, &str); 14] = [
    ("ByAccountId", "/AccountId"),
    ("ByBackupPlanId", "/CreatedBy/BackupPlanId"),
    ("ByBackupVaultName", "/BackupVaultName"),
    ("ByDestinationVaultArn", "/DestinationBackupVaultArn"),
    ("ByMessageCategory", "/MessageCategory"),
    ("ByParentJobId", "/ParentJobId"),
    ("ByParentRecoveryPointArn", "/ParentRecoveryPointArn"),
    ("ByResourceArn", "/ResourceArn"),
    ("ByResourceType", "/ResourceType"),
    (
        "ByRestoreTestingPlanArn",
        "/CreatedBy/RestoreTestingPlanArn",
    ),
    ("BySourceRecoveryPointArn", "/SourceRecoveryPointArn"),
    ("ByState", "/State"),
    ("ByStatus", "/Status"),
    ("ByVaultType", "/VaultType"),
];

/// The parameters that bound a time from below and from above, and the member that has it.
const TIME_FILTERS: [(&str, &str, &str); 2] = [
    ("ByCreatedAfter", "ByCreatedBefore", "CreationDate"),
    ("ByCompleteAfter", "ByCompleteBefore", "CompletionDate"),
];

/// The filters that take only some values.
const ENUMS: [(&str, &str); 2] = [
    (
        "ByState",
        "CREATED PENDING RUNNING ABORTING ABORTED COMPLETED FAILED EXPIRED PARTIAL",
    ),
    ("ByStatus", "PENDING RUNNING COMPLETED ABORTED FAILED"),
];

/// Where an entry stands in a listing: its drawn place, and then the newest first. It never changes, so no entry is
/// repeated or skipped when others come and go between two pages.
type Rank = [i64; 3];

/// One request for a page.
pub(super) struct Page<'a> {
    choices: Choices,
    /// The member of the response that has the entries.
    member: &'static str,
    tokens: NextTokens,
    after: Option<Rank>,
    entries_max: usize,
    texts: Vec<(&'static str, &'a str)>,
    times_us: Vec<(&'static str, i64, i64)>,
}

impl<'a> Page<'a> {
    pub fn new(service: &Service, input: &'a Input, member: &'static str) -> Result<Self, Error> {
        let tokens = NextTokens::new(service.choices.seed, member);
        let rank = |token: &str| {
            let rank = serde_json::from_str(&tokens.decode(token).unwrap_or_default());
            rank.map_err(|_| Error::invalid_value("NextToken is not valid"))
        };
        let after = input.optional_text("NextToken")?.map(rank).transpose()?;
        for (parameter, values) in ENUMS {
            let given = input.optional_text(parameter)?;
            if given.is_some_and(|given| values.split(' ').all(|it| it != given)) {
                let message = format!("{parameter} must be one of {values}");
                return Err(Error::invalid_value(message));
            }
        }
        let (mut texts, mut times_us) = (Vec::new(), Vec::new());
        for (parameter, pointer) in TEXT_FILTERS {
            // An account id of `*` stands for the whole organization.
            let text = input.optional_text(parameter)?.filter(|it| *it != "*");
            texts.extend(text.map(|text| (pointer, text)));
        }
        for (after, before, member) in TIME_FILTERS {
            let (from_us, to_us) = (input.instant_us(after)?, input.instant_us(before)?);
            if from_us.or(to_us).is_some() {
                times_us.push((member, from_us.unwrap_or(0), to_us.unwrap_or(i64::MAX)));
            }
        }
        let limit = match service.choices.tolerates_large_pages() {
            true => i32::MAX.into(),
            false => RESULTS_MAX,
        };
        let results_max = input.integer("MaxResults", 1, limit)?;
        Ok(Self {
            choices: service.choices.clone(),
            member,
            tokens,
            after,
            entries_max: service.page_size(results_max.unwrap_or(RESULTS_MAX) as usize),
            texts,
            times_us,
        })
    }

    fn selects(&self, entry: &Value) -> bool {
        let has_text = |(pointer, text): &(&str, &str)| {
            entry.pointer(pointer).and_then(Value::as_str) == Some(*text)
        };
        let is_within = |(member, from_us, to_us): &(&str, i64, i64)| {
            let seconds = entry.get(*member).and_then(Value::as_f64);
            let instant_us = seconds.map(|it| (it * 1e3).round() as i64 * 1_000);
            instant_us.is_some_and(|it| (*from_us..=*to_us).contains(&it))
        };
        self.texts.iter().all(has_text) && self.times_us.iter().all(is_within)
    }

    /// The response. Each entry comes with its creation time and its serial number.
    pub fn of<T>(
        &self,
        entries: impl Iterator<Item = (i64, u64, T)>,
        describe: impl Fn(&T) -> Value,
    ) -> Value {
        let ranked = entries.map(|(created_us, serial, entry)| {
            let place = self.choices.listing_place(serial);
            ([place, -created_us, -(serial as i64)], serial, entry)
        });
        let mut rest = Vec::from_iter(ranked.filter(|it| Some(it.0) > self.after));
        rest.sort_unstable_by_key(|it| it.0);
        let drawn = rest.first().map(|it| self.choices.page_entries_max(it.1));
        let drawn = drawn.and_then(|it| usize::try_from(it).ok());
        let entries_max = self.entries_max.min(drawn.unwrap_or(usize::MAX));
        let described = rest.iter().map(|(rank, _, entry)| (rank, describe(entry)));
        let mut selected = described.filter(|(_, entry)| self.selects(entry));
        let (ranks, page): (Vec<&Rank>, Vec<Value>) = selected.by_ref().take(entries_max).unzip();
        let last = selected.next().and(ranks.last());
        let token = last.map(|rank| self.tokens.encode(&json!(rank).to_string()));
        json!({ (self.member): page, "NextToken": token })
    }
}
