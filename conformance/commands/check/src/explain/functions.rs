//! The shell functions that the lines of a script call.

/// The functions, separated by empty lines. Each calls only those above it.
///
/// Their global variables are in upper case, so that they differ from the variables of a case.
const FUNCTIONS: &str = r##"dynamodb() { aws dynamodb "$@" --endpoint-url "$ENDPOINT" --region "$region"; }

s3() { aws s3 "$@" --endpoint-url "${S3_ENDPOINT:-$ENDPOINT}" --region "$region"; }

# Prints what the case expects of the answer above.
expected() { printf 'EXPECTED: %s\n' "$*"; }

# Prints what is needed to compare the answers with what the case expects.
print_note() { printf 'NOTE: %s\n' "$*"; }

# text_at JQ_PATH: a string in the last answer, or "null" if it has none there.
text_at() { jq -r "$1" <<<"$ANSWER"; }

# json_at JQ_PATH: a part of the last answer, as JSON.
json_at() { jq -c "$1" <<<"$ANSWER"; }

# add NUMBER NUMBER
add() { jq -n --argjson a "$1" --argjson b "$2" '($a + $b) * 1e6 | round / 1e6'; }

# replace TEXT OLD NEW
replace() { local text; text=${1//"$2"/"$3"}; printf %s "$text"; }

# after_last TEXT SEPARATOR
after_last() { printf %s "${1##*"$2"}"; }

# before_first TEXT SEPARATOR
before_first() { printf %s "${1%%"$2"*}"; }

# repeated TEXT COUNT
repeated() { jq -jn --arg text "$1" "\$text * $2"; }

# Escapes a text for use inside a JSON string.
escaped() { printf %s "$1" | jq -Rs . | sed 's/^"//; s/"$//'; }

# The time in epoch seconds: that of `lookback serve`, else that of this machine.
now() { curl -sf "$ENDPOINT/_lookback/clock" | jq -en input.now 2>/dev/null || date +%s; }

# let_pass SECONDS: moves the clock of `lookback serve`; on any other service, sleeps.
let_pass() {
  curl -sf "$ENDPOINT/_lookback/clock" -d "{\"advance_s\": $1}" | jq -en input.now >/dev/null 2>&1 || sleep "$1"
}

# http PATH BODY CURL_OPTION...: sends a signed request exactly as written, and sets ANSWER.
http() {
  printf '\n$ curl'
  printf " '%.2000s'" "${@:3}" --data-binary "$2"
  echo
  printf %s "$2" >"$WORK/request"
  : >"$WORK/answer"
  curl -sS --aws-sigv4 "aws:amz:$region:dynamodb" --user "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" \
    ${AWS_SESSION_TOKEN:+-H "X-Amz-Security-Token: $AWS_SESSION_TOKEN"} "${@:3}" \
    --data-binary "@$WORK/request" -o "$WORK/answer" -w 'HTTP %{http_code}\n' "${ENDPOINT%/}$1" || exit 2
  ANSWER=$(<"$WORK/answer")
  jq . <<<"$ANSWER" 2>/dev/null || printf '%s\n' "$ANSWER"
}

# call_with_curl OPERATION JSON CURL_OPTION...: for requests that the AWS CLI would change (it drops fractions
# of a second from times), and for answers of which it hides a part (status, headers, the body of an error).
call_with_curl() {
  http / "$2" -H "X-Amz-Target: DynamoDB_20120810.$1" -H 'Content-Type: application/x-amz-json-1.0' "${@:3}"
}

# call OPERATION JSON: sends a request with the AWS CLI, prints the answer, and sets ANSWER.
# The AWS CLI prints an error as text; ANSWER is then {"__type": NAME, "message": TEXT}.
call() {
  local command error='An error occurred \(([^)]+)\) when calling the [A-Za-z]+ operation( \([^)]*\))?: (.*)'
  command=$(sed 's/[A-Z]/-&/g; s/^-//' <<<"$1" | tr '[:upper:]' '[:lower:]')
  printf "\n$ aws dynamodb %s --cli-input-json '%.2000s'\n" "$command" "$2"
  printf %s "$2" >"$WORK/request"
  if ANSWER=$(dynamodb "$command" --no-paginate --cli-input-json "file://$WORK/request" 2>"$WORK/error"); then
    ANSWER=${ANSWER:-'{}'}
  elif [[ $(<"$WORK/error") =~ $error ]]; then
    ANSWER=$(printf %s "${BASH_REMATCH[3]}" | jq -Rs --arg name "${BASH_REMATCH[1]}" '{__type: $name, message: .}')
  else
    cat "$WORK/error" >&2
    grep -q 'endpoint URL' "$WORK/error" && exit 2
    echo 'The AWS CLI cannot express this request, so curl sends it.'
    call_with_curl "$1" "$2"
    return
  fi
  printf '%s\n' "$ANSWER"
}

# poll SECONDS JQ_CONDITION COMMAND...: repeats the command until its answer fulfils the condition.
poll() {
  local waited_s=0 pause_s=${EVERY_S:-1}
  # Bash would run commands that an arithmetic operand contains.
  [[ $1 =~ ^[0-9]+(\.[0-9]+)?$ ]] || { echo "STOPPED: not a number of seconds: $1" >&2; exit 2; }
  until "${@:3}" >"$WORK/poll"; jq -en "input | $2" <<<"$ANSWER" >/dev/null 2>&1; do
    if ((${waited_s%.*} >= ${1%.*})); then
      cat "$WORK/poll"
      echo "STOPPED: still not true after $1 s: $2" >&2
      exit 1
    fi
    let_pass "$pause_s"
    waited_s=$(add "$waited_s" "$pause_s")
    pause_s=${EVERY_S:-$((pause_s < 8 ? pause_s * 2 : 8))}
  done
  cat "$WORK/poll"
}

# wait_for_table TABLE STATUS SECONDS; the status GONE stands for ResourceNotFoundException.
wait_for_table() {
  local condition=".Table.TableStatus == \"$2\""
  [ "$2" = GONE ] && condition='.__type == "ResourceNotFoundException"'
  poll "$3" "$condition" call DescribeTable "{\"TableName\":\"$1\"}"
}

# show_items TABLE SCAN_OPTION...: prints all items, one on each line.
show_items() {
  printf '\n$ aws dynamodb scan --table-name %s\n' "$*"
  dynamodb scan --table-name "$@" | jq -r '.Items | (.[] | tojson), "number of items: \(length)"'
}

# all_pages LIST CURSOR CURSOR_INPUT COMMAND OPERATION JSON: reads every page, and prints the joined list, which ANSWER then is.
all_pages() {
  local request=$6 list='[]'
  while "$4" "$5" "$request"; do
    [ "$(json_at .__type)" = null ] || return
    list=$(jq -s ".[0] + (.[1] | $1)" <<<"$list $ANSWER")
    [ "$(json_at "$2")" = null ] && break
    request=$(jq -c ".$3 = $(json_at "$2")" <<<"$request")
  done
  ANSWER=$list
  printf '\nThe joined list:\n'
  jq . <<<"$ANSWER"
}

# show_export ARN SECONDS: waits for an export, and prints its manifests and its data.
show_export() {
  local bucket manifest folder key
  poll "$2" '.ExportDescription.ExportStatus != "IN_PROGRESS"' call DescribeExport "{\"ExportArn\":\"$1\"}"
  [ "$(text_at .ExportDescription.ExportStatus)" = COMPLETED ] || { echo 'STOPPED: the export is not COMPLETED' >&2; exit 1; }
  bucket=$(text_at .ExportDescription.S3Bucket) manifest=$(text_at .ExportDescription.ExportManifest)
  folder=${manifest%manifest-summary.json}
  s3 cp "s3://$bucket/$manifest" - >"$WORK/summary"
  s3 cp "s3://$bucket/${folder}manifest-files.json" - >"$WORK/files"
  ANSWER=$(jq --arg folder "$folder" --slurpfile summary "$WORK/summary" --slurpfile files "$WORK/files" \
    '{description: .ExportDescription, $folder, summary: $summary[0], $files}' <<<"$ANSWER")
  jq '{folder, summary, files}' <<<"$ANSWER"
  text_at '.files[].dataFileS3Key' | while read -r key; do s3 cp "s3://$bucket/$key" - | gzip -dc; done
}

# Deletes the backups and tables of this run.
delete_tables() {
  local name
  for name in $(dynamodb list-backups --backup-type USER --output text \
    --query "BackupSummaries[?starts_with(TableName, '$CASE')].BackupArn" 2>/dev/null); do
    dynamodb delete-backup --backup-arn "$name" >/dev/null
  done
  for name in $(dynamodb list-tables --output text --query "TableNames[?starts_with(@, '$CASE')]"); do
    dynamodb delete-table --table-name "$name" >/dev/null
  done
}"##;

/// The definitions of the functions that `lines` call, directly or through other functions.
pub fn used_by(lines: &str) -> String {
    let definitions: Vec<&str> = FUNCTIONS.split("\n\n").collect();
    let mut used: Vec<&str> = Vec::new();
    for definition in definitions.into_iter().rev() {
        let name = words(definition).next();
        let mut callers = used.iter().copied().chain([lines]);
        if callers.any(|caller| words(caller).any(|word| Some(word) == name)) {
            used.push(definition);
        }
    }
    used.reverse();
    used.join("\n\n")
}

/// The identifiers outside comments. An identifier that is not a call at worst includes an unneeded function.
fn words(text: &str) -> impl Iterator<Item = &str> {
    text.lines()
        .filter(|line| !line.starts_with('#'))
        .flat_map(|line| line.split(|letter: char| !letter.is_alphanumeric() && letter != '_'))
}
