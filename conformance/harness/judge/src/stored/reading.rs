//! Reads findings back from a [`Failure`]: from the report of an earlier release, or from a `--resume` file.
//! It undoes [`super::wording`] as far as tier, identity and blame need, and keeps the rest as it is worded.

use lookback_case_format::pattern::Difference;
use lookback_client::Operation;
use lookback_findings::finding::{
    Blamed, Finding, Findings, Got, Kind, Mismatch, Place, Read, ReadBy, RecoveryPath, Reply, Shown, StepId, StepKind,
    Variant, Verdict, Wanted,
};

use super::Failure;
use super::wording::{CHECKSUMS_START, NO_ITEMS, NO_SECOND_EFFECT, NOT_COMPARED, NOT_RETURNED, SEPARATOR, origin};

impl From<&Failure> for Findings {
    fn from(failure: &Failure) -> Self {
        let differences = failure.differences.iter();
        let mut findings = Vec::from_iter(differences.map(|it| finding_of(&failure.step, it)));
        if let Some(first) = findings.first_mut() {
            first.request = failure.request.clone();
            first.response = failure.answer.clone();
        }
        // Findings that were split by blame share their step and place.
        let all = findings.clone();
        for finding in &mut findings {
            let is_beside = |other: &&Finding| {
                (&other.step, &other.place) == (&finding.step, &finding.place)
                    && other.kind.mismatch() == finding.kind.mismatch()
                    && other.blamed != finding.blamed
            };
            let counts = all.iter().filter(is_beside).map(|it| it.kind.count());
            let sum = counts.fold(0, u64::saturating_add);
            if let Kind::Generated { count_blamed_elsewhere, .. } = &mut finding.kind {
                *count_blamed_elsewhere = sum;
            }
        }
        Self(findings)
    }
}

/// `main_step` is the step of a difference that names none.
pub fn finding_of(main_step: &str, difference: &Difference) -> Finding {
    let named = difference.at.split_once(SEPARATOR);
    let named = named.filter(|(step, _)| step.starts_with("steps/") || step.starts_with(' '));
    let (step, mut at) = named.unwrap_or((main_step, &difference.at));
    let (step, blamed) = origin_of(step);
    let step = step_of(step);
    let mut variants = Vec::new();
    while let Some((variant, rest)) = variant_of(at) {
        variants.push(variant);
        at = rest;
    }
    let (expected, clause) = clause_of(&difference.expected);
    let (kind, place, got) = kind_of(&step, at, &difference.got);
    let finding = match kind {
        Kind::NotReturned | Kind::NotCompared | Kind::EarlyEnd(_) => {
            let why = got.strip_prefix(NO_ITEMS).unwrap_or(got);
            let mut unchecked = Finding::unchecked(step, kind, why);
            super::reason::restore_kind(&mut unchecked);
            unchecked
        }
        kind => {
            let wanted = wanted_of(&step, &place, expected);
            Finding { step, kind, clause: clause.map(str::to_owned), ..Finding::new(place, wanted, got_of(got)) }
        }
    };
    Finding { variants, blamed, ..finding }
}

/// Splits a stored step name into the name itself, and the blame that its suffix states.
pub fn origin_of(step: &str) -> (&str, Blamed) {
    let origins = RecoveryPath::ALL.map(Blamed::Path).into_iter();
    let mut origins = origins.chain([Blamed::LiveTable, Blamed::MisansweredWrite, Blamed::Unjudged]);
    let found = origins.find_map(|it| Some((step.strip_suffix(&origin(it))?, it)));
    found.unwrap_or((step, Blamed::Step))
}

fn step_of(name: &str) -> StepId {
    // The variables of a loop may contain spaces, as in `steps/0/do[e="B", n=2]/0 ListTables`.
    let loops_end = name.rfind("]/").unwrap_or(0);
    let space = name.get(loops_end..).and_then(|it| it.find(' '));
    let (position, label) = match space.and_then(|it| name.split_at_checked(loops_end + it)) {
        Some((position, label)) => (position, label.get(1..).unwrap_or_default()),
        None => ("", name),
    };
    let first_word = |text: &str| text.split(' ').next().unwrap_or_default().to_owned();
    let word = first_word(label);
    let kind = match (word.as_str(), label.strip_prefix("all pages of ")) {
        _ if position == "crash" => StepKind::Crash(word),
        (_, Some(operation)) => StepKind::Pages(Operation::from(&first_word(operation))),
        ("$write", _) => StepKind::GeneratedWrites,
        ("items", _) => StepKind::Items { reads_index: label.contains(" by index ") },
        ("export", _) => StepKind::Export,
        ("table", _) => StepKind::Table,
        _ if !position.starts_with("steps/") => StepKind::Preparation,
        _ if word.starts_with(char::is_uppercase) => StepKind::Call(Operation::from(&word)),
        _ => StepKind::Other(word),
    };
    StepId {
        index: position.split('/').nth(1).and_then(|it| it.parse().ok()),
        position: position.to_owned(),
        label: label.to_owned(),
        kind,
    }
}

fn variant_of(at: &str) -> Option<(Variant, &str)> {
    let (numbers, rest) = at.strip_prefix("(closest of ")?.split_once(") ")?;
    let (of, number) = numbers.split_once(" variants, number ")?;
    let (of, number) = (of.parse().ok()?, number.parse().ok()?);
    Some((Variant { number, of }, rest))
}

/// An expected text may end in the id of a clause, in parentheses.
fn clause_of(expected: &str) -> (&str, Option<&str>) {
    let unclosed = expected.strip_suffix(')').unwrap_or_default();
    match unclosed.rsplit_once(" (") {
        Some((text, id)) if is_clause_id(id) => (text, Some(id)),
        _ => (expected, None),
    }
}

/// Whether a text has the form of `BACKUP-CREATE-003`.
fn is_clause_id(text: &str) -> bool {
    let (group, number) = text.rsplit_once('-').unwrap_or_default();
    let is_group = group.bytes().all(|it| it.is_ascii_uppercase() || it == b'-');
    is_group && number.parse::<u16>().is_ok()
}

/// Also returns `got` without the counts and checksums at its end.
fn kind_of<'g>(step: &StepId, at: &str, got: &'g str) -> (Kind, Place, &'g str) {
    let placeholder = at.strip_prefix('(').and_then(|it| it.strip_suffix(')'));
    let compares_items = matches!(step.kind, StepKind::Items { .. } | StepKind::Export);
    if let Some(generated) = generated_of(at, got).filter(|_| compares_items) {
        return generated;
    }
    let place = match placeholder {
        Some("status") => Place::Status,
        Some("error") => Place::Error,
        Some("message") => Place::Message,
        Some("body") => Place::Body,
        Some("rate") => Place::Rate,
        Some(text) if let Some(name) = text.strip_prefix("header ") => Place::Header(name.to_owned()),
        _ => Place::Member(at.to_owned()),
    };
    // An error message of the service may end like a list of checksums.
    let may_be_listed = compares_items && !got.starts_with("HTTP ");
    let unclosed = got.strip_suffix(']').filter(|_| may_be_listed);
    let listed = unclosed.and_then(|it| it.rsplit_once(CHECKSUMS_START));
    let mut verdicts = Verdict::ALL.into_iter();
    let verdict = verdicts.find(|it| Some(it.word()) == placeholder);
    match at {
        NOT_RETURNED => (Kind::NotReturned, place, got),
        NOT_COMPARED => (Kind::NotCompared, place, got),
        _ if let Some(verdict) = verdict => (Kind::EarlyEnd(verdict), place, got),
        _ if let Some((text, checksums)) = listed => {
            let checksums = checksums.split(' ').map(str::to_owned).collect();
            let counts = None;
            (Kind::Listed { counts, checksums }, place, text)
        }
        _ => (Kind::Differs, place, got),
    }
}

/// Generated items are at `/Items/KIND/INDEX/READ`, and `got` ends like `(2 missing, 30 expected in all)`.
fn generated_of<'g>(at: &str, got: &'g str) -> Option<(Kind, Place, &'g str)> {
    let mut parts = Vec::from_iter(at.strip_prefix("/Items/")?.split('/'));
    let mismatch: Mismatch = serde_json::from_value(parts.remove(0).into()).ok()?;
    let by = match parts.last().copied() {
        Some("segments") => ReadBy::ParallelScan,
        Some("Query") => ReadBy::Query,
        Some("GetItem") => ReadBy::GetItem,
        Some("BatchGetItem") => ReadBy::BatchGetItem,
        _ => ReadBy::Scan,
    };
    parts.truncate(parts.len() - usize::from(by != ReadBy::Scan));
    let index = parts.first().map(|it| (*it).to_owned());
    let (example, numbers) = got.strip_suffix(" expected in all)")?.rsplit_once(" (")?;
    let mut numbers = numbers.split(' ');
    let kind = Kind::Generated {
        mismatch,
        count: numbers.next()?.parse().ok()?,
        count_blamed_elsewhere: 0,
        expected_count: numbers.next_back()?.parse().ok()?,
    };
    Some((kind, Place::Read(Read { by, index }), example))
}

fn wanted_of(step: &StepId, place: &Place, text: &str) -> Wanted {
    let operation = |ending: &str| Some(text.strip_suffix(ending)?.to_owned());
    let succeeding = operation(" to succeed while the case is prepared").or(operation(" to succeed"));
    let invalid = operation(" to be rejected with a ValidationException");
    let failing = operation(" to fail its condition");
    let status = text.strip_prefix("HTTP ").and_then(|it| it.parse().ok());
    match (text, place) {
        (NO_SECOND_EFFECT, _) => Wanted::NoSecondEffect,
        ("nothing", _) => Wanted::Absent,
        ("no such member", _) => Wanted::NoSuchMember,
        ("the items of a Scan", _) => Wanted::ScannedItems,
        ("readable data files", _) => Wanted::ReadableFiles,
        _ if let Some(operation) = succeeding => Wanted::Success(Operation::from(&operation)),
        _ if let Some(operation) = invalid => Wanted::Invalid(Operation::from(&operation)),
        _ if let Some(operation) = failing => Wanted::FailedCondition(Operation::from(&operation)),
        (_, Place::Status) if let Some(status) = status => Wanted::HttpStatus(status),
        (_, Place::Error) => Wanted::Error(text.split(" or ").map(str::to_owned).collect()),
        _ if step.kind == StepKind::Table => Wanted::Status(text.to_owned()),
        _ => Wanted::Pattern(shown(text)),
    }
}

fn got_of(text: &str) -> Got {
    if text == "nothing" {
        return Got::Nothing;
    }
    reply_of(text).map_or_else(|| Got::Value(shown(text)), Got::Reply)
}

/// Reads a text such as `HTTP 400 ValidationException: the message`.
fn reply_of(text: &str) -> Option<Reply> {
    let (outcome, message) = text.split_once(": ").unwrap_or((text, ""));
    let mut words = outcome.strip_prefix("HTTP ")?.split([' ', ',']);
    Some(Reply {
        status: words.next()?.parse().ok()?,
        error: words.next().filter(|it| !it.is_empty()).map(str::to_owned),
        message: Some(message.to_owned()).filter(|it| !it.is_empty()),
    })
}

fn shown(text: &str) -> Shown {
    Shown { json: text.to_owned(), length: None }
}
