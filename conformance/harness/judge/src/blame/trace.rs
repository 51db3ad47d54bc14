//! Finds whose fault a wrong item is, by following it back from each copy to its source for as long as the source had
//! the item wrong too.
//!
//! Suppose that table A is backed up and restored as B, B is exported, and the export lacks an item. If B had the item,
//! the export is blamed. If only A had it, the backup is. If A lacked it too, the *live table* A is: its ordinary
//! writes or reads are broken.
//!
//! What a table had is known from its *source scan*, a scan made before it was backed up or exported. Where there is no
//! such scan, a *twin* serves instead: a new table on which the same writes are replayed.

use std::collections::BTreeMap;

use lookback_findings::equality::{are_equal, differing_names};
use lookback_findings::finding::{Blamed, Got, Mismatch, RecoveryPath};
use serde_json::Value;

use super::{explains, of_live_table, source};
use crate::judge::wrong::{ComparedItems, FoundItem, Wrong, fails_alike};
use crate::tracker::readings::Lack;
use crate::tracker::source_scan::SourceScan;
use crate::tracker::writes::KeyEffect;
use crate::tracker::{CopySource, KnownItems, State, TableTracker};

/// What a step has read.
#[derive(Clone, Copy, Debug)]
pub enum BlamedRead<'a> {
    /// A table, by Scan.
    Table(&'a str),
    /// An export, by its ARN.
    Export(&'a str),
}

/// Whose fault each wrong item is. [`Blamed::Step`] means the subject itself: the recovery path that has produced it,
/// or the subject as a live table.
pub fn blames(
    tracker: &TableTracker,
    subject: BlamedRead<'_>,
    compared: &ComparedItems,
    expected: Option<&KnownItems>,
) -> Result<Vec<Blamed>, Lack> {
    let (state, source) = match subject {
        BlamedRead::Table(name) => {
            let state = tracker.state_of(name);
            (state, state.and_then(|it| tracker.source_of(it)))
        }
        BlamedRead::Export(arn) => (None, tracker.source_of_export(arn)),
    };
    // If an import has brought no item at all, it is to blame as soon as a twin can store a few of the items.
    if let Some((state, source)) = state.zip(source)
        && is_upload(source)
        && tracker.write_count(state) == 0
        && compared.is_all_missing()
        && (tracker.twin(state, true)?).is_some_and(|it| it.items().next().is_some())
    {
        return Ok(vec![Blamed::Step; compared.wrongs.len()]);
    }
    let mut tracer = Tracer { tracker, expected, nearest: BTreeMap::new() };
    let of_subject = source.map_or(Blamed::LiveTable, |it| Blamed::Path(it.path));
    let blames = compared.wrongs.iter().map(|wrong| {
        let blamed = match (subject, state, source) {
            (_, Some(state), _) => tracer.table(state, ItemSymptom::of(wrong))?,
            // No live table explains a file that cannot be read.
            (BlamedRead::Export(_), ..) if wrong.found == FoundItem::Failure => of_subject,
            (_, _, Some(source)) if source.path == RecoveryPath::Incremental => tracer.record(source, wrong)?,
            (_, _, Some(source)) => tracer.source(source, None, ItemSymptom::of(wrong))?,
            _ => Blamed::Unjudged,
        };
        Ok(if blamed == of_subject { Blamed::Step } else { blamed })
    });
    blames.collect()
}

fn is_upload(source: &CopySource) -> bool {
    source.path == RecoveryPath::Import && source.states.is_empty()
}

/// How one item is wrong in a table or an export.
#[derive(Clone, Copy)]
struct ItemSymptom<'a> {
    key: &'a Value,
    expected: Option<&'a Value>,
    /// Empty if it is missing.
    found: &'a [Value],
    is_repeated: bool,
    /// How the whole read has failed.
    failure: Option<&'a Got>,
}

impl<'a> ItemSymptom<'a> {
    fn of(wrong: &'a Wrong) -> Self {
        Self {
            is_repeated: wrong.mismatch == Mismatch::Repeated,
            failure: (wrong.found == FoundItem::Failure).then_some(&wrong.got),
            ..Self::new(&wrong.key, wrong.expected.items().first(), wrong.found.items())
        }
    }

    fn new(key: &'a Value, expected: Option<&'a Value>, found: &'a [Value]) -> Self {
        Self { key, expected, found, is_repeated: false, failure: None }
    }
}

struct Tracer<'t> {
    tracker: &'t TableTracker,
    expected: Option<&'t KnownItems>,
    /// The result of [`Self::nearest`] for each list of states.
    nearest: BTreeMap<&'t [State], Option<(State, &'t SourceScan)>>,
}

impl<'t> Tracer<'t> {
    /// Whose fault it is that a table shows a symptom in a state.
    fn table(&mut self, state: State, symptom: ItemSymptom<'_>) -> Result<Blamed, Lack> {
        let tracker = self.tracker;
        if let Some(blamed) = source::changer(tracker, state, symptom.key)? {
            return Ok(blamed);
        }
        let Some(source) = tracker.source_of(state) else {
            return Ok(of_live_table(tracker, state, symptom.key));
        };
        let own_path = Blamed::Path(source.path);
        let blamed = match is_upload(source) || tracker.is_written(state, symptom.key) {
            true => own_path,
            false => self.source(source, Some(state), symptom)?,
        };
        if blamed != own_path {
            return Ok(blamed);
        }
        if let Some(blamed) = self.expiry(state, symptom)? {
            return Ok(blamed);
        }
        if symptom.found.is_empty() && source::has_hit_live_table(tracker, tracker.deletions_in(state)) {
            return Ok(Blamed::LiveTable);
        }
        // A write to one key may damage another.
        let needs_twin = is_upload(source) || tracker.write_count(state) > 0;
        if !needs_twin {
            return Ok(own_path);
        }
        let twin = tracker.twin(state, false)?;
        Ok(match self.shows(twin, Some(state), symptom)? {
            Some(true) => of_live_table(tracker, state, symptom.key),
            // The write to the copy may have met a fault.
            Some(false) if tracker.has_faults && tracker.is_written(state, symptom.key) => Blamed::Unjudged,
            Some(false) => own_path,
            None if tracker.is_misanswered(state, symptom.key) && !symptom.found.is_empty() => Blamed::MisansweredWrite,
            None => Blamed::Unjudged,
        })
    }

    /// Who is blamed if expiry explains why a copy that was never written to differs from its source.
    fn expiry(&mut self, state: State, symptom: ItemSymptom<'_>) -> Result<Option<Blamed>, Lack> {
        let tracker = self.tracker;
        let name = tracker.table(state).and_then(|it| it.expiry_attribute.as_ref());
        let Some(name) = name.filter(|_| tracker.write_count(state) == 0) else {
            return Ok(None);
        };
        // Which item a Scan repeats may depend on the others, so the twin needs a reading of those that are left.
        if symptom.is_repeated && tracker.source_scan(state)?.is_some() {
            let is_shown = self.shows(tracker.twin(state, false)?, Some(state), symptom)?;
            return Ok((is_shown == Some(true)).then_some(Blamed::LiveTable));
        }
        // If an item has expired because its time to live was wrong, blame whatever made that attribute wrong.
        let is_missing = symptom.found.is_empty() && symptom.expected.is_some();
        if !is_missing {
            return Ok(None);
        }
        let item_in = |state| tracker.source_scan(state).ok()??.item(symptom.key)?;
        let mut earlier = state.and_earlier().skip(1);
        let Some((last_seen, item)) = earlier.find_map(|it| Some((it, item_in(it)?))) else {
            return Ok(None);
        };
        let has_wrong_time = item.get(name).is_some() && differing_names(symptom.expected, item).any(|it| it == name);
        if !has_wrong_time {
            return Ok(None);
        }
        let cause = ItemSymptom::new(symptom.key, symptom.expected, as_list(Some(item)));
        self.table(last_seen, cause).map(Some)
    }

    /// Whose fault a symptom of a full export, or of the table `copy`, is, judging by the scan of its source.
    fn source(
        &mut self,
        source: &'t CopySource,
        copy: Option<State>,
        symptom: ItemSymptom<'_>,
    ) -> Result<Blamed, Lack> {
        if !self.tracker.is_ambiguous(source) {
            return self.nearest_source(source, &source.states, copy, symptom);
        }
        // Several deleted tables may have left this SYSTEM backup. The candidates are those whose writes agree with
        // what the case expects of this key, and all candidates have to lead to the same blame.
        let is_wanted = symptom.expected.is_some() || symptom.found.is_empty();
        let agrees = |state: &State| match self.tracker.effect(*state, symptom.key) {
            KeyEffect::Absent => !is_wanted,
            KeyEffect::Item(_) | KeyEffect::SomeItem => is_wanted,
            KeyEffect::Misanswered | KeyEffect::Unknown => true,
        };
        let tries_all_states = symptom.key.is_null() || !source.states.iter().any(agrees);
        let mut blames = Vec::new();
        for state in Vec::from_iter(source.states.iter().filter(|it| tries_all_states || agrees(it))) {
            blames.push(self.nearest_source(source, std::slice::from_ref(state), copy, symptom)?);
        }
        blames.dedup();
        Ok(match blames[..] {
            [blamed] => blamed,
            _ => Blamed::Unjudged,
        })
    }

    fn nearest_source(
        &mut self,
        source: &CopySource,
        states: &'t [State],
        copy: Option<State>,
        symptom: ItemSymptom<'_>,
    ) -> Result<Blamed, Lack> {
        let Some((state, source_scan)) = self.nearest(states)? else {
            return Ok(Blamed::Unjudged);
        };
        if source.filter.0.is_none() || symptom.is_repeated || symptom.failure.is_some() {
            let is_shown = self.shows(Some(source_scan), copy, symptom)?;
            let later = match is_shown {
                Some(false) => self.later(state, symptom)?,
                _ => None,
            };
            return later.map_or_else(|| self.passed_on(source, is_shown, state, symptom), Ok);
        }
        let Some(live) = source_scan.item(symptom.key) else {
            return Ok(Blamed::Unjudged);
        };
        let [_, image] = source.filter.images([None, live]);
        let is_shown = explains(symptom.expected, symptom.found.first(), image.as_ref());
        let symptom = ItemSymptom::new(symptom.key, symptom.expected, as_list(live));
        self.passed_on(source, Some(is_shown), state, symptom)
    }

    /// Whose fault a wrong record of an incremental export is.
    fn record(&mut self, source: &'t CopySource, wrong: &Wrong) -> Result<Blamed, Lack> {
        let start = self.nearest(source.since.as_slice())?;
        let end = self.nearest(&source.states)?;
        let live = |(state, source_scan): (State, &'t SourceScan)| Some((state, source_scan.item(&wrong.key)?));
        let (Some((start, before)), Some((end, after))) = (start.and_then(live), end.and_then(live)) else {
            return Ok(Blamed::Unjudged);
        };
        let images = source.filter.images([before, after]);
        let [old, new] = images.each_ref().map(Option::as_ref);
        let is_unchanged = are_equal(old, new);
        let old = old.filter(|_| source.has_old_images);
        let [expected_old, expected_new] = wrong.expected.images();
        let [found_old, found_new] = wrong.found.images();
        // A missing or an extra image is no missing or extra record.
        let is_shown = match (&wrong.expected, &wrong.found, wrong.mismatch) {
            (_, FoundItem::Nothing, _) => is_unchanged,
            (.., Mismatch::Repeated) => false,
            (.., Mismatch::Extra) if is_unchanged => false,
            (FoundItem::Nothing, ..) => explains(None, found_old, old) && explains(None, found_new, new),
            _ => {
                let is_old_right = are_equal(expected_old, found_old);
                let is_new_right = are_equal(expected_new, found_new);
                let is_old_explained = is_old_right || explains(expected_old, found_old, old);
                let is_new_explained = is_new_right || explains(expected_new, found_new, new);
                is_old_explained && is_new_explained && !(is_old_right && is_new_right)
            }
        };
        // The source scan is the first reading of its state, and the table may have changed by itself since.
        if !is_shown && let Some(blamed) = source::changer(self.tracker, end, &wrong.key)? {
            return Ok(blamed);
        }
        // The table was wrong at the end of the period, or else at its start.
        let (state, expected, live) = match wrong.expected {
            FoundItem::Nothing => (end, before, after),
            _ if are_equal(expected_new, new) => (start, expected_old, before),
            _ => (end, expected_new, after),
        };
        let symptom = ItemSymptom::new(&wrong.key, expected, as_list(live));
        self.passed_on(source, Some(is_shown), state, symptom)
    }

    /// The blame for a symptom of a copy or an export. `is_shown` says whether the scan of its source `state` has the
    /// symptom too, in which case the search continues at the source.
    fn passed_on(
        &mut self,
        source: &CopySource,
        is_shown: Option<bool>,
        state: State,
        symptom: ItemSymptom<'_>,
    ) -> Result<Blamed, Lack> {
        Ok(match is_shown {
            Some(true) if self.tracker.reads_first => self.table(state, symptom)?,
            // A scan made after the backup or export proves nothing, because that job may have damaged its source.
            Some(true) | None => Blamed::Unjudged,
            Some(false) => Blamed::Path(source.path),
        })
    }

    /// What is blamed if the symptom has appeared in the source table only after its first scan.
    fn later(&self, state: State, symptom: ItemSymptom<'_>) -> Result<Option<Blamed>, Lack> {
        if self.tracker.is_unsettled(state) {
            return Err(Lack::Reading(state));
        }
        let is_steady = self.tracker.is_stable(state);
        for [before, after] in self.tracker.readings(state).array_windows() {
            if is_steady && self.shows(after.source_scan.as_deref(), None, symptom)? == Some(true) {
                return Ok(Some(source::suspect(self.tracker, before)));
            }
        }
        Ok(None)
    }

    /// Whether a source scan shows a symptom of the table `copy` or of an export; `None` if that is not known.
    fn shows(
        &self,
        source_scan: Option<&SourceScan>,
        copy: Option<State>,
        symptom: ItemSymptom<'_>,
    ) -> Result<Option<bool>, Lack> {
        let Some(source_scan) = source_scan else {
            return Ok(None);
        };
        if let Some(got) = symptom.failure {
            let failure = source_scan.failure.as_ref();
            return Ok(Some(failure.is_some_and(|own| fails_alike(own, got))));
        }
        if !symptom.found.is_empty() {
            let is_shown = symptom.found.iter().map(|found| match source_scan.entry(found) {
                Some(entry) if symptom.is_repeated && entry.len() == 1 => Some(false),
                Some(entry) => {
                    let mut items = entry.iter();
                    Some(items.any(|live| explains(symptom.expected, Some(found), Some(live))))
                }
                None => (!source_scan.has_gaps).then_some(false),
            });
            let is_shown: Option<Vec<_>> = is_shown.collect();
            return Ok(is_shown.map(|each| !each.contains(&false)));
        }
        Ok(match (source_scan.find(symptom.key), copy) {
            (None, _) => (!source_scan.has_gaps).then_some(true),
            // Where the Scan of a live table lacks items too, only a lookup says whether the copy has this one.
            (Some(live), Some(copy)) if source_scan.hides_items() => {
                let own = self.tracker.source_scan(copy)?;
                let own = own.and_then(|own| own.item(symptom.key));
                own.map(|own| explains(symptom.expected, own, live.last()))
            }
            (Some(_), _) => Some(false),
        })
    }

    /// Of the states that the service may have captured, the one nearest to the expected items, with its scan.
    fn nearest(&mut self, states: &'t [State]) -> Result<Option<(State, &'t SourceScan)>, Lack> {
        if let Some(known) = self.nearest.get(states) {
            return Ok(*known);
        }
        let mut source_scans = Vec::new();
        for state in states {
            source_scans.push(self.tracker.source_scan(*state)?.map(|it| (*state, it)));
        }
        let expected = self.expected.filter(|_| states.len() > 1).map(KnownItems::to_vec);
        let distance = |source_scan: &SourceScan| expected.as_ref().map(|it| source_scan.distance(it));
        let source_scans: Option<Vec<_>> = source_scans.into_iter().collect();
        let nearest = source_scans.and_then(|it| it.into_iter().min_by_key(|(_, it)| distance(it)));
        Ok(*self.nearest.entry(states).or_insert(nearest))
    }
}

fn as_list(item: Option<&Value>) -> &[Value] {
    item.map_or(&[], std::slice::from_ref)
}
