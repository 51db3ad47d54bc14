//! A capability that the target does not offer is told apart from one that is broken.

use lookback_client::Operation;

use super::*;

#[tokio::test(start_paused = true)]
async fn an_always_rejected_capability_fails_with_a_hint_until_it_is_declared_missing() {
    let network = faulty_network(|request| match request.operation {
        Operation::UpdateContinuousBackups => {
            Delivery::RespondWith(error(400, "ContinuousBackupsUnavailableException"))
        }
        _ => Delivery::Delivered,
    });
    let (case, undeclared) = (case_by_id("export-full/starts-in-progress"), options());
    assert_eq!(run_with(&network, case, &undeclared).await.verdict, Verdict::Fail);
    // The runner suggests declaring point-in-time recovery (`pitr`) as not offered.
    assert!(undeclared.shared.lacks().suggestions(1)["pitr"].ends_with("--lacks pitr"));
    // One request that is found invalid says nothing about the feature.
    let picky = options();
    let request = lookback_client::Request::of("UpdateItem", &json!({}));
    let body = br#"{"__type": "ValidationException", "message": "no such attribute"}"#.to_vec();
    let answer = crate::run::Answer::new(lookback_client::RawAnswer { status: 400, body, ..Default::default() });
    picky.shared.lacks().note_rejected(case.program(), &request, &answer);
    assert_eq!(picky.shared.lacks().suggestions(1), Default::default());
    // `--lacks` accepts a feature, an operation, a request field, a group of cases or one case.
    let names = ["pitr", "UpdateContinuousBackups", "UpdateContinuousBackups.TableName", "export-full", &case.id];
    for (number, name) in (1..).zip(names) {
        // Like `--lacks NAME`: declares that the target does not offer this capability.
        let lacks = UnsupportedCapabilities::declare(&[name.to_owned()], &CORPUS.cases).unwrap();
        let options = Options { shared: Arc::new(Shared::with_unsupported(lacks)), ..options() };
        let run = judge_case(&network, case, number, &options).await.unwrap();
        assert_eq!(run.verdict, Verdict::Unsupported, "{name}");
        let unaffected_run = judge_case(&network, case_by_id("restore/all-items"), 10 + number, &options).await;
        assert_eq!(unaffected_run.unwrap().verdict, Verdict::Pass, "{name}");
    }
    assert!(UnsupportedCapabilities::declare(&["pirt".to_owned()], &[]).unwrap_err().contains("pitr"));
}

#[tokio::test(start_paused = true)]
async fn an_error_about_one_resource_does_not_suggest_that_a_capability_is_missing() {
    let network = faulty_network(|request| match request.operation {
        Operation::CreateBackup => Delivery::RespondWith(error(400, "TableNotFoundException")),
        _ => Delivery::Delivered,
    });
    let (case, options) = (case_by_id("restore/all-items"), options());
    let run = run_with(&network, case, &options).await;
    assert_eq!(run.verdict, Verdict::Fail);
    assert_eq!(options.shared.lacks().suggestions(1), Default::default());
}

#[test]
fn a_misspelt_field_is_not_a_capability() {
    let declare = |name: &str| UnsupportedCapabilities::declare(&[name.to_owned()], &[]);
    let error = declare("CreateTable.TableKlass").unwrap_err();
    assert!(error.ends_with("did you mean CreateTable.TableClass?"), "{error}");
    for name in ["CreateTable.", "CreateTable.TAGS"] {
        assert!(declare(name).is_err(), "{name}");
    }
    for name in ["CreateTable.TableClass", "CreateTable.NonKeyAttributes", "PutItem.BS"] {
        assert!(declare(name).is_ok(), "{name}");
    }
}

#[tokio::test(start_paused = true)]
async fn data_cases_omit_the_kind_of_index_that_the_target_does_not_offer() {
    // `kind` is the kind of secondary index that the target does not offer.
    for (kind, id, index_loses_items, verdict) in [
        ("Local", "data-backup/with-overrides-numbers", false, Verdict::Pass),
        ("Local", "data-backup/restores-numbers", true, Verdict::Fail),
        ("Global", "data-backup/restores-history", false, Verdict::Pass),
        ("Global", "data-import/json-numbers", false, Verdict::Pass),
        ("Global", "data-chain/writes-that-differ-from-their-result", false, Verdict::Pass),
        ("Local", "consistency/local-index-agrees-at-once", false, Verdict::Unsupported),
    ] {
        let network = faulty_network(move |request| {
            let body = String::from_utf8_lossy(&request.body);
            assert!(!body.contains(&format!("{kind}SecondaryIndex")), "{body}");
            // The other kind of index is still read.
            match index_loses_items && request.operation == Operation::Scan && body.contains("IndexName") {
                true => Delivery::RespondWith(Ok((200, json!({ "Items": [] })))),
                false => Delivery::Delivered,
            }
        });
        let lacks = UnsupportedCapabilities::declare(&[format!("{}-indexes", kind.to_lowercase())], &[]).unwrap();
        let options = Options { shared: Arc::new(Shared::with_unsupported(lacks)), ..options() };
        let run = run_with(&network, case_by_id(id), &options).await;
        assert_eq!(run.verdict, verdict, "{run:#?}");
    }
}
