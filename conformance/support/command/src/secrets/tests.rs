use super::*;

fn secrets(words: &[&str], environment: &[(&str, &str)]) -> Secrets {
    let words = Vec::from_iter(words.iter().map(ToString::to_string));
    let environment = environment.iter().map(|it| (it.0.into(), it.1.into()));
    Secrets::of(&words, &environment.collect())
}

#[test]
fn the_secrets_of_a_url_are_masked_in_text_and_become_variables_in_commands() {
    for (word, hidden, quoted) in [
        ("http://me:pw@h:1", "http://me:***@h:1", r#"http://me:"$URL_PASSWORD"@h:1"#),
        ("http://me:a/b@c@h", "http://me:***@h", r#"http://me:"$URL_PASSWORD"@h"#),
        ("http://h/?a=1&sig=x", "http://h/?***", r#"'http://h/?'"$URL_QUERY""#),
        ("http://host:8000/a@b", "http://host:8000/a@b", "http://host:8000/a@b"),
    ] {
        let secrets = secrets(&[word], &[]);
        assert_eq!(hide(word, &secrets.masks), hidden);
        assert_eq!(secrets.quote(word), quoted);
    }
}

#[test]
fn a_variable_never_stands_for_two_values() {
    let words = ["http://me:a@h", "http://me:b@h", "http://me:word-1@h"];
    let secrets = secrets(&words, &[("URL_PASSWORD", "real"), ("MINE", "word-1")]);
    assert_eq!(
        words.map(|it| secrets.quote(it)),
        ["URL_PASSWORD_2", "URL_PASSWORD_3", "MINE"].map(|it| format!("http://me:\"${it}\"@h"))
    );
}

#[test]
fn only_the_terminal_has_a_start_command() {
    let words = ["--start-cmd", "a=1 one", "--start-cmd=two -k swordfish-fins", "--baseline-cmd", "old"];
    let secrets = secrets(&words, &[("MINE", "swordfish-fins")]);
    let line = words.map(|it| secrets.quote(it)).join(" ");
    assert_eq!(line, r#"--start-cmd "$START_CMD" --start-cmd="$START_CMD_2" --baseline-cmd "$BASELINE_CMD""#);
    assert_eq!(secrets.for_terminal(&line), r#"--start-cmd 'a=1 one' --start-cmd='two -k '"$MINE" --baseline-cmd old"#);
    let annotation = format!("::error title=a::{line}");
    assert_eq!(secrets.for_terminal(&annotation), annotation);
}

#[test]
fn a_value_is_hidden_where_it_is_repeated_whatever_its_name() {
    let command = r#"k=first-111 C='{"p":"second-222"}' H='X: third-333' run c2VjcmV0/+1= 'a&b<c-4' $MINE"#;
    let secrets = secrets(&["--start-cmd", command], &[("MINE", "hunter2")]);
    let text = "first-111 second-222 third-333 c2VjcmV0/+1= a&amp;b&lt;c-4 hunter2";
    assert_eq!(hide(text, &secrets.masks), "*** *** *** *** *** ***");
}

#[test]
fn a_value_that_could_be_a_word_is_hidden_only_in_the_log() {
    let command = "PIN=1234 python3 --mode test --denies ValidationException";
    let secrets = secrets(&["--start-cmd", command], &[]);
    assert_eq!(hide(command, &secrets.masks), command);
    assert_eq!(hide(command, &secrets.masks_of_log), "PIN=*** python3 --mode *** --denies ***");
}

#[test]
fn a_word_beside_its_name_is_hidden_in_a_list_or_a_map_of_the_log() {
    let command = "PIN=opensesame service --password letmein";
    let secrets = secrets(&["--start-cmd", command], &[]);
    for line in [
        "['service', '--password', 'letmein'] {'PIN': 'opensesame'}",
        r#"["--password", "letmein"] {"PIN": "opensesame"}"#,
        r#"["--password","letmein"] {"PIN":"opensesame"}"#,
        "[--password, letmein] { PIN: 'opensesame' } PIN: opensesame",
    ] {
        let expected = line.replace("letmein", "***").replace("opensesame", "***");
        assert_eq!(hide(line, &secrets.masks_of_log), expected);
    }
}

#[test]
fn what_reports_have_to_name_stays() {
    let command = "emulator-2.1 us-east-1 AES256 127.0.0.1 111122223333 http://127.0.0.1:9000 --name mine-1.2";
    let secrets = secrets(&["--start-cmd", command, "--target", "mine-1.2"], &[]);
    assert_eq!(hide(command, &secrets.masks), command);
}
