//! The filters, the order and the pages of all listings (rules 6, 19 and 24).

use std::cmp::Reverse;
use std::ops::Bound;

use serde_json::{Value, json};

use super::error::Error;
use super::input::Input;
use super::registry::Creation;
use crate::choices::Choices;
use crate::merge::merge_by;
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
    ("ByRestoreTestingPlanArn", "/CreatedBy/RestoreTestingPlanArn"),
    ("BySourceRecoveryPointArn", "/SourceRecoveryPointArn"),
    ("ByState", "/State"),
    ("ByStatus", "/Status"),
    ("ByVaultType", "/VaultType"),
];

/// The parameters that bound a time from below and from above, and the member that has it.
const TIME_FILTERS: [(&str, &str, &str); 2] =
    [("ByCreatedAfter", "ByCreatedBefore", "CreationDate"), ("ByCompleteAfter", "ByCompleteBefore", "CompletionDate")];

/// The filters that take only some values.
const ENUMS: [(&str, &str); 2] = [
    ("ByState", "CREATED PENDING RUNNING ABORTING ABORTED COMPLETED FAILED EXPIRED PARTIAL"),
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
        let has_text = |(pointer, text): &(&str, &str)| entry.pointer(pointer).and_then(Value::as_str) == Some(*text);
        let is_within = |(member, from_us, to_us): &(&str, i64, i64)| {
            let seconds = entry.get(*member).and_then(Value::as_f64);
            let instant_us = seconds.map(|it| (it * 1e3).round() as i64 * 1_000);
            instant_us.is_some_and(|it| (*from_us..=*to_us).contains(&it))
        };
        self.texts.iter().all(has_text) && self.times_us.iter().all(is_within)
    }

    /// No entry that was created later can be on this page.
    pub fn start(&self) -> Bound<Creation> {
        match self.after.filter(|_| !self.choices.shuffles_listings()) {
            Some([_, created_us, serial]) => Bound::Excluded((created_us.wrapping_neg(), serial.wrapping_neg() as u64)),
            None => Bound::Unbounded,
        }
    }

    /// The response, for entries that come with the newest first. Unless listings are shuffled, it reads no further
    /// than the first entry of the next page.
    pub fn of<T>(&self, entries: impl Iterator<Item = (Creation, T)>, describe: impl Fn(&T) -> Value) -> Value {
        let ranked = entries.map(|((created_us, serial), entry)| {
            let place = self.choices.listing_place(serial);
            ([place, -created_us, -(serial as i64)], serial, entry)
        });
        let rest = ranked.filter(|it| Some(it.0) > self.after);
        if !self.choices.shuffles_listings() {
            return self.of_ranked(rest, describe);
        }
        let mut rest = Vec::from_iter(rest);
        rest.sort_unstable_by_key(|it| it.0);
        self.of_ranked(rest.into_iter(), describe)
    }

    /// The same for entries in any order.
    pub fn of_unordered<T>(
        &self,
        entries: impl Iterator<Item = (Creation, T)>,
        describe: impl Fn(&T) -> Value,
    ) -> Value {
        let mut entries = Vec::from_iter(entries);
        entries.sort_unstable_by_key(|it| Reverse(it.0));
        self.of(entries.into_iter(), describe)
    }

    /// Each entry comes with its serial number.
    fn of_ranked<T>(&self, rest: impl Iterator<Item = (Rank, u64, T)>, describe: impl Fn(&T) -> Value) -> Value {
        let mut rest = rest.peekable();
        let drawn = rest.peek().map(|it| self.choices.page_entries_max(it.1));
        let drawn = drawn.and_then(|it| usize::try_from(it).ok());
        let entries_max = self.entries_max.min(drawn.unwrap_or(usize::MAX));
        let described = rest.map(|(rank, _, entry)| (rank, describe(&entry)));
        let mut selected = described.filter(|(_, entry)| self.selects(entry));
        let (ranks, page): (Vec<Rank>, Vec<Value>) = selected.by_ref().take(entries_max).unzip();
        let last = selected.next().and(ranks.last());
        let token = last.map(|rank| self.tokens.encode(&json!(rank).to_string()));
        json!({ (self.member): page, "NextToken": token })
    }
}

/// Joins two sequences that have the newest entry first.
pub(super) fn merge<T>(
    left: impl Iterator<Item = (Creation, T)>,
    right: impl Iterator<Item = (Creation, T)>,
) -> impl Iterator<Item = (Creation, T)> {
    merge_by(left, right, |left, right| left.0 > right.0)
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::super::registry::{Entry, Registry};
    use super::*;

    struct Numbered(u64, String);

    impl Entry for Numbered {
        fn id(&self) -> &str {
            &self.1
        }

        fn creation(&self) -> Creation {
            (self.0 as i64 / 4, self.0)
        }
    }

    #[test]
    fn a_page_reads_its_own_entries_and_one_more() {
        let (service, mut registry) = (Service::default(), Registry::default());
        for number in 0..1_000 {
            registry.insert(Numbered(number, number.to_string()));
        }
        let mut token = Value::Null;
        for expected in [[999, 998], [997, 996], [995, 994]] {
            let body = json!({ "MaxResults": 2, "NextToken": token }).to_string();
            let input = Input::parse(body.as_bytes()).ok().unwrap();
            let page = Page::new(&service, &input, "Entries").ok().unwrap();
            let read_count = Cell::new(0);
            let entries = registry.newest_first(page.start());
            let entries = entries.inspect(|_| read_count.update(|it| it + 1));
            let response = page.of(entries, |it| json!(it.0));
            assert_eq!(response["Entries"], json!(expected));
            assert_eq!(read_count.get(), 3);
            token = response["NextToken"].clone();
        }
    }
}
