//! Each case about pages and positions fails with the defect that its title names. That another case of its clause
//! catches the defect would not show this.

use libtest_mimic::Trial;
use lookback_case_format::corpus::Corpus;
use lookback_runner::run::{CaseResult, Verdict};

use crate::mutant::MutantBuilder;
use crate::prelude::*;
use crate::runner;

const LISTINGS: &str = "ListBackups ListExports ListImports ListTables Query Scan";
const LIMITS: &str = "Limit MaxResults PageSize";
const STARTS: &str = "ExclusiveStartBackupArn ExclusiveStartTableName ExclusiveStartKey NextToken";
const CURSORS: &str = "/LastEvaluatedBackupArn /LastEvaluatedTableName /LastEvaluatedKey /NextToken";

fn defect(name: &'static str) -> MutantBuilder {
    mutant(name, "").on(LISTINGS)
}

fn cursor_of(page: &Value) -> Option<Value> {
    split_list(CURSORS).find_map(|it| page.pointer(it).cloned())
}

/// The request that goes on from `cursor`.
fn going_on(call: &Call, cursor: Value) -> Call {
    let start = match call.operation() {
        "ListBackups" => "ExclusiveStartBackupArn",
        "ListTables" => "ExclusiveStartTableName",
        "Query" | "Scan" => "ExclusiveStartKey",
        _ => "NextToken",
    };
    call.with(start, cursor)
}

fn skips_a_page() -> Mutant {
    defect("every other page is left out").edits_response(|model, call, body| {
        if let Some(cursor) = cursor_of(body) {
            let next = model.forward(&going_on(call, cursor)).body;
            for pointer in split_list(CURSORS) {
                body.remove_at(pointer);
                next.pointer(pointer).inspect(|it| body.put(pointer, (*it).clone()));
            }
        }
    })
}

fn repeats_the_first_page() -> Mutant {
    const AGAIN: &str = "0000000000000000";
    defect("the first page comes twice").handles(|model, call| {
        if call.text("NextToken") == AGAIN {
            return model.forward(&call.without("NextToken"));
        }
        let mut reply = model.forward(&call);
        if !call.has("NextToken") && cursor_of(&reply.body).is_some() {
            reply.body.put("/NextToken", AGAIN);
        }
        reply
    })
}

fn has_no_size_limit() -> Mutant {
    let builder = defect("a page has any size").on("Query Scan");
    builder.edits_response(|model, call, body| {
        while let Some(cursor) = cursor_of(body).filter(|_| !call.has("Limit")) {
            let mut next = model.forward(&going_on(call, cursor)).body;
            for count in ["Count", "ScannedCount"] {
                next[count] = (body[count].as_u64().unwrap() + next[count].as_u64().unwrap()).into();
            }
            if body.get("Items").is_some() {
                next.put("/Items", [body.list("/Items"), next.list("/Items")].concat());
            }
            *body = next;
        }
    })
}

fn forgets_a_deleted_cursor() -> Mutant {
    let start = "ExclusiveStartBackupArn";
    defect("a listing begins again if its cursor names no backup")
        .with_members(start)
        .when(move |model, call| model.describe_backup(call.text(start)).is_null())
        .ignores(start)
}

/// Each defect, with the cases whose titles name it.
fn defects(catalogue: &[Mutant]) -> Vec<(Mutant, &'static str)> {
    let named = |name| catalogue.iter().find(|it| it.name == name).unwrap().clone();
    let accepts_anything =
        defect("an invalid position or size is ignored").handles(|model, call| match model.forward(&call) {
            reply if reply.is_ok() => reply,
            _ => model.forward(&call.without(STARTS).without(LIMITS)),
        });
    vec![
        (
            skips_a_page(),
            "export-api/one-on-a-page import/one-on-a-page item/every-kind-of-index-has-further-pages \
             item/pages-hold-1-mb item/query-pages-in-both-directions item/scan-pages-visit-everything-once \
             list-backups/paging-visits-each-backup-once",
        ),
        (repeats_the_first_page(), "export-api/one-on-a-page import/pages-do-not-overlap"),
        (
            defect("the size of a page is ignored").ignores(LIMITS),
            "export-api/one-on-a-page export-api/pages-of-ten import/one-on-a-page \
             item/every-kind-of-index-has-further-pages list-backups/limit-caps-the-page table/list-tables-pages",
        ),
        (
            defect("the position is ignored").ignores(STARTS),
            "item/pages-of-an-index-of-several-attributes list-backups/cursor-resumes-after-its-position \
             list-backups/invented-cursor-is-a-position table/list-tables-pages",
        ),
        (
            accepts_anything,
            "export-api/invented-next-token export-api/next-token-has-a-form export-api/page-sizes-that-are-refused \
             import/page-sizes-that-are-refused item/query-starts-inside-what-it-asks-for \
             item/scan-starts-in-its-own-segment item/start-keys-have-every-key-attribute \
             list-backups/cursor-of-another-account-or-table list-backups/cursor-of-another-region-is-refused \
             list-backups/short-cursor-is-refused validation/next-token-of-imports",
        ),
        (
            has_no_size_limit(),
            "item/index-pages-count-what-the-index-holds item/pages-count-the-names-of-attributes item/pages-hold-1-mb",
        ),
        (
            forgets_a_deleted_cursor(),
            "list-backups/deleted-cursor-keeps-its-position list-backups/invented-cursor-is-a-position",
        ),
        (named("cursor-of-missing-backup-rejected"), "list-backups/deleted-backup-still-works-as-cursor"),
        (named("the-cursor-is-the-next-entry"), "list-backups/cursor-is-the-last-entry"),
        (named("entry-repeated-after-full-page"), "list-backups/exactly-full-page-may-have-a-cursor"),
        (
            named("pages-overlap"),
            "list-backups/cursor-resumes-after-its-position list-backups/paging-visits-each-backup-once",
        ),
        (named("limit-after-filter"), "item/limit-counts-before-the-filter"),
        (
            defect("no page has a cursor").hides(CURSORS),
            "item/a-query-ends-where-nothing-can-follow list-backups/limit-caps-the-page members/cursor-of-tables",
        ),
    ]
}

pub fn trial(catalogue: &'static [Mutant], corpus: &'static Corpus) -> Trial {
    crate::trial("paging-cases-fail-with-the-defects-of-their-titles", || {
        let (defects, mut missed) = (defects(catalogue), Vec::new());
        for (defect, ids) in &defects {
            let case = |id| corpus.cases.iter().find(|it| it.id == id).expect(id);
            let cases = Vec::from_iter(ids.split_whitespace().map(case));
            // What is not promised is reported, but fails nothing.
            let notices = |run: &CaseResult| match run.verdict {
                Verdict::Unspecified => run.id == "item/a-query-ends-where-nothing-can-follow",
                verdict => verdict == Verdict::Fail,
            };
            let runs = runner::run(&defect.layer, &cases).into_iter();
            missed.extend(runs.filter(|it| !notices(it)).map(|it| (it.id, defect.name)));
        }
        assert_eq!(missed, []);
        let mut ids = corpus.cases.iter().map(|it| it.id.as_str());
        let is_left_out = |id: &&str| {
            ["pages", "paging", "a-page", "cursor", "next-token"].iter().any(|it| id.contains(it))
                && !defects.iter().any(|it| it.1.split_whitespace().any(|it| it == *id))
        };
        assert_eq!(ids.find(is_left_out), None, "add it to a defect");
    })
}
