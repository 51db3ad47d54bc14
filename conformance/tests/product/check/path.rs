//! `--path` lists the broken rules of one recovery path.

use lookback_reference::{Answer, Settings};
use lookback_reference_server::server::{Config, Server, new_service};
use serde_json::{Value, json};

use crate::hooks::modified_backend::{Call, ModifiedBackend, response};
use crate::program::{program, run_to_end};

struct Listed {
    status: Option<i32>,
    text: String,
    rules: Vec<Value>,
}

impl Listed {
    fn with_answer(&self, answer: &str) -> Vec<&str> {
        let rules = self.rules.iter().filter(|it| it["answer"] == answer);
        rules.map(|it| it["clause"].as_str().unwrap()).collect()
    }
}

async fn list(hook: impl FnMut(Call<'_>) -> Answer + Send + 'static, options: &str) -> Listed {
    let backend = ModifiedBackend::new(new_service(Settings::default()), hook);
    let server = Server::start_with(Config::default(), Box::new(backend));
    let server = server.await.unwrap();
    let (folder, url) = (tempfile::tempdir().unwrap(), server.url());
    let line = format!("check --endpoint {url} --json r.json {options}");
    let run = || run_to_end(program().current_dir(&folder).args(line.split(' ')));
    let output = tokio::task::block_in_place(run);
    server.shutdown().await;
    let report = std::fs::read_to_string(folder.path().join("r.json"));
    let report: Value = report.expect(&output.err).parse().unwrap();
    Listed { status: output.status, text: output.out, rules: report["rules"].as_array().unwrap().clone() }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_correct_service_breaks_no_rule() {
    let listed = list(|call| call.forward(), "--path system-backup").await;
    assert_eq!(listed.status, Some(0), "{}", listed.text);
    assert_eq!(listed.with_answer("holds")[0], "SYSTEM-BACKUP-007");
    assert!(listed.with_answer("broken").is_empty(), "{}", listed.text);
    assert!(listed.with_answer("waits").is_empty(), "{}", listed.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_defect_is_listed_once_and_hides_no_independent_one() {
    let hook = |mut call: Call<'_>| {
        if call.operation == "ListExports" {
            return response(400, &json!({ "__type": "x#ValidationException" }));
        }
        if let Some(fields) = call.input.as_object_mut() {
            fields.remove("S3BucketOwner");
        }
        call.forward_input()
    };
    let listed = list(hook, "--path export --verbose").await;
    let text = &listed.text;
    assert_eq!(listed.status, Some(1), "{text}");
    let is_rejection = |it: &&Value| it["reason"].to_string().contains("ListExports rejects");
    assert_eq!(listed.rules.iter().filter(is_rejection).count(), 1, "{text}");
    assert!(listed.with_answer("waits").len() > 1, "{text}");
    assert!(listed.with_answer("broken").contains(&"VALIDATION-018"), "{text}");
    // Its case has several invalid owners, and the first does not hide the others.
    let failure_reports = text.matches("FAIL  validation/bucket-owner:");
    assert!(failure_reports.count() > 1, "{text}");
}
