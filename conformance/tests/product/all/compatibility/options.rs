//! Command lines that the documentation and the help of the first release gave, and all of its options.

use clap::Parser;
use lookback_conformance::cli::args::Cli;

const LINES: &str = r#"
lookback
lookback --endpoint http://127.0.0.1:5001 --target moto
lookback check --endpoint http://127.0.0.1:5001 --target moto
lookback check --case restore/answer-says-creating --case wire/checksum-is-right
lookback check --explain restore/answer-says-creating
lookback check --endpoint http://127.0.0.1:8000 --profile quick --filter restore* --json report.json --junit report.xml
lookback check --endpoint http://127.0.0.1:8000 --case-file a.case.json --max-wait 5 --jobs 4 --strict --verbose
lookback check -v
lookback check --endpoint http://127.0.0.1:8000 --target yours --update-expectations --target-version yours-1.0
lookback check --endpoint http://127.0.0.1:8000 --clock-url http://127.0.0.1:8001 --s3-endpoint http://127.0.0.1:8002
lookback check --endpoint http://127.0.0.1:8000 --access-key a --secret-key b --region eu-west-1 --resume run.json
lookback check --in-process --choices adversarial --seed 7 --corpus corpus --profile full
lookback check --aws --region eu-west-1 --i-accept-costs --profile-name tests --resume run.json
lookback sweep --aws --region eu-west-1 --dry-run
lookback sweep --aws --region eu-west-1 --i-accept-costs --older-than 12h --max-wait 60 --resume run.json
lookback sweep --endpoint http://127.0.0.1:8000 --older-than 0s --prefix lb-r1-
lookback serve
lookback serve --port 0 --clock manual --start 1790000000 --choices adversarial --seed 7
lookback serve --listen 127.0.0.1:0 --clock auto --choices typical --restore-ms 5 --throttle documented
lookback serve --clock real --choices exact --backup-ms 5 --s3 memory: --throttle observed
lookback serve --s3 file:buckets --throttle off
lookback serve --s3 http://127.0.0.1:9000
lookback soak
lookback soak --choices adversarial --seed 7 --seconds 600 --clients 4 --profile steady --contract snapshot
lookback soak --endpoint http://127.0.0.1:8000 --seconds 300 --history run.jsonl --html run.html --json run.json
lookback soak --endpoint http://127.0.0.1:8000 --faults --regressions soak/ --max-wait 60
lookback soak --endpoint http://127.0.0.1:8000 --restart-cmd restart
lookback explore --seed 7 --steps 20000
lookback explore --endpoint http://127.0.0.1:8000 --against model --seed 7 --steps 100000 --jobs 2 --traces found
lookback explore --endpoint http://127.0.0.1:5004 --target dynamodb-local --keep-going --json found.json --shrink 2
lookback explore --endpoint http://127.0.0.1:5001 --against http://127.0.0.1:5004 --shrink-tries 10
lookback explore --endpoint model --against model --access-key a --secret-key b --region eu-west-1 --corpus corpus
lookback explore --report found.json --target dynamodb-local --update --target-version 2.6
lookback explore --agree moto.json --agree ministack.json --agree dynalite.json
lookback explore --known --into README.md
lookback verify-export ./AWSDynamoDB/01801627506789-0a1b2c3d
lookback verify-export s3://backups/nightly/AWSDynamoDB/01801627506789-0a1b2c3d --key id,sort
lookback verify-export MONDAY --incremental TUESDAY --incremental WEDNESDAY --against THURSDAY --json
lookback verify-export IN_JSON --against IN_ION --key id --differences 100 --findings 5 --threads 2 --temp-dir tmp
lookback verify-export s3://demo-bucket/nightly --s3-endpoint http://127.0.0.1:8000 --region eu-west-1
lookback verify-export s3://demo-bucket/nightly --profile-name tests
lookback history check run.jsonl
lookback history check run.jsonl --contract ours.contract.json --json --html run.html --violations 5 --ascii --threads 2
lookback history show run.jsonl --table music --key {"pk":{"S":"a"}} --wide
lookback history stats run.jsonl --json
lookback cases --filter restore* --corpus corpus
lookback clauses --open --corpus corpus
lookback table report.json --into README.md --corpus corpus
lookback schema
lookback schema case
lookback schema report
lookback schema history
lookback schema contract
lookback simulate --profile swarm --seed 17 --html 17.html --trace
lookback report merge part-0.json part-1.json --json whole.json
"#;

#[test]
fn command_lines_of_the_first_release_are_understood() {
    let lines = LINES.lines().filter(|line| !line.is_empty());
    let refused: Vec<String> = lines
        .filter_map(|line| {
            let error = Cli::try_parse_from(line.split(' ')).err()?;
            Some(format!("{line}\n{error}"))
        })
        .collect();
    assert!(refused.is_empty(), "{}", refused.join("\n"));
}
