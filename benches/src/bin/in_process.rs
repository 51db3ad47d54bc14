//! The model as `check --in-process` calls it, for `scripts/growth.py`.
//!
//! Each line of the input is a JSON array: an action and its arguments. Each line of the output has the CPU time of one
//! action, and its response or error.

use std::error::Error;
use std::io::{Write as _, stdin, stdout};
use std::time::Duration;

use lookback_allocator as _;
use lookback_benches::process_cpu_ns;
use lookback_client::{Identities, Request, Target};
use lookback_in_process::model::Model;
use lookback_reference::Settings;
use serde_json::json;

/// The account and region of `scripts/tour.py`.
const ACCOUNT: &str = "111122223333";
const REGION: &str = "us-east-1";

async fn act(model: &Model, words: &[&str]) -> Result<String, Box<dyn Error>> {
    let buckets = model.buckets().ok_or("the model has no buckets")?;
    match *words {
        ["call", target, body] => {
            let request = Request { target: Some(target.to_owned()), body: body.into(), ..Request::of("", &json!({})) };
            let answer = model.call(&request).await?;
            let (is_ok, text) = (answer.status == 200, String::from_utf8(answer.body)?);
            return if is_ok { Ok(text) } else { Err(text.into()) };
        }
        ["wait", seconds] => {
            model.wait(Duration::from_secs(seconds.parse()?)).await?;
            return Ok(model.now().await?.to_string());
        }
        ["CreateBucket", bucket, ..] => buckets.create(bucket).await?,
        ["DeleteBucket", bucket, ..] => buckets.remove(bucket).await?,
        ["PutObject", bucket, key, body] => buckets.put(bucket, key, body.into()).await?,
        ["GetObject", bucket, key, _] => drop(buckets.get(bucket, key).await?),
        ["DeleteObject", bucket, key, _] => buckets.delete(bucket, key).await?,
        ["ListObjects", bucket, prefix, _] => drop(buckets.list(bucket, prefix).await?),
        _ => return Err(format!("{words:?} is no action").into()),
    }
    Ok(String::new())
}

fn main() -> Result<(), Box<dyn Error>> {
    let runtime = tokio::runtime::Builder::new_current_thread().build()?;
    let model = Model::new(Settings::default()).with_identities(Identities {
        access_key: ACCOUNT.to_owned(),
        region: REGION.to_owned(),
        ..Identities::default()
    });
    for line in stdin().lines() {
        let words: Vec<String> = serde_json::from_str(&line?)?;
        let words = Vec::from_iter(words.iter().map(String::as_str));
        let started_ns = process_cpu_ns();
        let outcome = runtime.block_on(act(&model, &words));
        let cpu_ns = process_cpu_ns() - started_ns;
        let result = match outcome {
            Ok(response) => json!({ "cpu_ns": cpu_ns, "response": response }),
            Err(error) => json!({ "cpu_ns": cpu_ns, "error": error.to_string() }),
        };
        writeln!(stdout(), "{result}")?;
    }
    Ok(())
}
