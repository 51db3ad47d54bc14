//! Checks the values of the drill's options. A slip that reached the service would be read as something else, or blamed on it.

use lookback_service::connection::region;

/// September 2001. A smaller number is more likely a date without its hyphens than an instant of any table.
const EPOCH_S_MIN: f64 = 1e9;
const EPOCH_S_MAX: f64 = 1e11;

/// A value as a script passes it when all went well.
pub fn word(text: &str) -> Result<String, String> {
    let problem = match text {
        "" => "the value is empty; check the variable that it comes from",
        _ if text.trim() != text => "the value begins or ends with a blank; remove it",
        _ if text.starts_with(['"', '\'']) => {
            "the value is in quotation marks; remove them, as `--output text` of the AWS CLI does"
        }
        _ => return Ok(text.to_owned()),
    };
    Err(problem.to_owned())
}

/// The service and the resource of an ARN.
fn parts(arn: &str) -> Option<(&str, &str)> {
    match *Vec::from_iter(arn.splitn(6, ':')) {
        ["arn", _, service, _, _, resource] => Some((service, resource)),
        _ => None,
    }
}

pub fn backup(text: &str) -> Result<String, String> {
    let arn = word(text)?;
    let problem = match parts(text) {
        Some(("backup", it)) if it.starts_with("recovery-point:") => return Ok(arn),
        Some(("backup", it)) if it.starts_with("backup-vault:") => {
            "that is a vault; give one of its points, from `aws backup list-recovery-points-by-backup-vault`"
        }
        Some(("dynamodb", it))
            if it
                .strip_prefix("table/")
                .is_some_and(|it| !it.contains('/')) =>
        {
            "that is a table; give it to --table, or give one of its backups, from `aws dynamodb list-backups`"
        }
        Some(("dynamodb", _)) => return Ok(arn),
        _ => {
            "give an ARN from `aws dynamodb list-backups`, or the whole ARN of a recovery point of a table"
        }
    };
    Err(problem.to_owned())
}

pub fn role(text: &str) -> Result<String, String> {
    let arn = word(text)?;
    match parts(text) {
        Some(("iam", resource)) if resource.starts_with("role/") => Ok(arn),
        _ => {
            Err("give the ARN of a role, such as arn:aws:iam::111122223333:role/backup".to_owned())
        }
    }
}

pub fn job(text: &str) -> Result<String, String> {
    match parts(text) {
        Some(_) => Err("give the id of a job, from `aws backup list-restore-jobs`; the ARN of a recovery point belongs to --backup".to_owned()),
        None => word(text),
    }
}

pub fn account(text: &str) -> Result<String, &'static str> {
    match text.len() == 12 && text.bytes().all(|it| it.is_ascii_digit()) {
        true => Ok(text.to_owned()),
        false => Err("give twelve digits, such as 111122223333"),
    }
}

pub fn copy_region(text: &str) -> Result<String, String> {
    region(&word(text)?)
}

/// Parses a timestamp, or seconds since the Unix epoch, into microseconds since the epoch.
pub fn instant_us(text: &str) -> Result<i64, &'static str> {
    let zoned = text.strip_suffix(" UTC").map(|time| format!("{time}Z"));
    let timestamp = zoned.as_deref().unwrap_or(text).parse::<jiff::Timestamp>();
    match (timestamp, text.parse::<f64>()) {
        (Ok(instant), _) => Ok(instant.as_microsecond()),
        (_, Ok(seconds)) if (EPOCH_S_MIN..EPOCH_S_MAX).contains(&seconds) => {
            Ok((seconds * 1e6).round() as i64)
        }
        (_, Ok(seconds)) if (0.0..EPOCH_S_MIN).contains(&seconds) => Err(
            "a number counts the seconds since the Unix epoch in 1970, and this one is too small; write a date as 2027-02-03T04:05:06Z",
        ),
        _ => Err(
            "give a time with its zone, such as 2027-02-03T04:05:06Z, or seconds since the Unix epoch",
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_instant_may_be_written_in_three_ways() {
        for text in [
            "2027-02-03T04:05:06Z",
            "2027-02-03 04:05:06 UTC",
            "1801627506",
        ] {
            assert_eq!(instant_us(text), Ok(1_801_627_506_000_000), "{text}");
        }
    }
}
