//! Checks the values of the drill's options, because a mistake that reached the service would be blamed on it. A value
//! is rejected if it cannot work anywhere. One that an emulator may accept only gets a warning.

/// September 2001. A smaller value is probably a date without hyphens, unless the service's clock starts at 0.
const USUAL_INSTANT_US_MIN: i64 = 1_000_000_000 * 1_000_000;
const EPOCH_S_MAX: f64 = 1e11;

pub fn filled(text: &str) -> Result<String, String> {
    match text {
        "" => Err("the value is empty; check the variable that it comes from".to_owned()),
        _ => Ok(text.to_owned()),
    }
}

/// Rejects the typical results of a mistake in a script: an empty value, surrounding blanks, or quotation marks.
pub fn word(text: &str) -> Result<String, String> {
    let problem = match text {
        _ if text.trim() != text => "the value begins or ends with a blank; remove it",
        _ if text.starts_with(['"', '\'']) => {
            "the value is in quotation marks; remove them, as `--output text` of the AWS CLI does"
        }
        _ => return filled(text),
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
        Some(("backup", it)) if it.starts_with("backup-vault:") => {
            "that is a vault; give one of its points, from `aws backup list-recovery-points-by-backup-vault`"
        }
        Some(("dynamodb", it)) if it.strip_prefix("table/").is_some_and(|it| !it.contains('/')) => {
            "that is a table; give it to --table, or give one of its backups, from `aws dynamodb list-backups`"
        }
        _ => return Ok(arn),
    };
    Err(problem.to_owned())
}

pub fn backup_warning(text: &str) -> Option<String> {
    match parts(text) {
        Some(("backup", it)) if it.starts_with("recovery-point:") => None,
        Some(("dynamodb", _)) => None,
        _ => Some(
            "--backup: AWS needs an ARN from `aws dynamodb list-backups`, or that of a table's recovery point"
                .to_owned(),
        ),
    }
}

pub fn role_warning(text: &str) -> Option<String> {
    match parts(text) {
        Some(("iam", resource)) if resource.starts_with("role/") => None,
        _ => Some(
            "--restore-role: AWS needs the ARN of a role, such as arn:aws:iam::111122223333:role/backup".to_owned(),
        ),
    }
}

pub fn job(text: &str) -> Result<String, String> {
    match parts(text) {
        Some(_) => Err("give the id of a job, from `aws backup list-restore-jobs`; the ARN of a recovery point belongs to --backup".to_owned()),
        None => word(text),
    }
}

pub fn owner_warning(text: &str) -> Option<String> {
    let is_account = text.len() == 12 && text.bytes().all(|it| it.is_ascii_digit());
    (!is_account).then(|| "--bucket-owner: AWS needs twelve digits, such as 111122223333".to_owned())
}

pub fn instant_warning(instant_us: i64) -> Option<String> {
    let instant = jiff::Timestamp::from_microsecond(instant_us).ok()?;
    (instant_us < USUAL_INSTANT_US_MIN)
        .then(|| format!("--at is {instant}; if you meant a later date, write it as 2027-02-03T04:05:06Z"))
}

/// Parses a timestamp, or seconds since the Unix epoch, into microseconds since the epoch.
pub fn instant_us(text: &str) -> Result<i64, &'static str> {
    let zoned = text.strip_suffix(" UTC").map(|time| format!("{time}Z"));
    let timestamp = zoned.as_deref().unwrap_or(text).parse::<jiff::Timestamp>();
    match (timestamp, text.parse::<f64>()) {
        (Ok(instant), _) => Ok(instant.as_microsecond()),
        (_, Ok(seconds)) if (0.0..EPOCH_S_MAX).contains(&seconds) => Ok((seconds * 1e6).round() as i64),
        _ => Err("give a time with its zone, such as 2027-02-03T04:05:06Z, or seconds since the Unix epoch"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_instant_may_be_written_in_three_ways() {
        for text in ["2027-02-03T04:05:06Z", "2027-02-03 04:05:06 UTC", "1801627506"] {
            assert_eq!(instant_us(text), Ok(1_801_627_506_000_000), "{text}");
        }
    }
}
