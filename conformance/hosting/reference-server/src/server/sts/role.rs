//! STS AssumeRole. Every role exists and trusts every caller.

use std::collections::BTreeMap;
use std::time::{Duration, UNIX_EPOCH};

use axum::http::StatusCode;
use s3s::dto::{Timestamp, TimestampFormat};

use crate::server::accounts::{Accounts, account_number};
use crate::server::clock::machine_us;

const XML_NAMESPACE: &str = "https://sts.amazonaws.com/doc/2011-06-15/";
const CREDENTIALS_LIFETIME: Duration = Duration::from_secs(3_600);

/// The response to AssumeRole, or `None` for another action. The issued access key is an account number.
pub fn assume(form: &[u8], accounts: &Accounts, now_us: i64) -> Option<(StatusCode, String)> {
    let fields: BTreeMap<_, _> = url::form_urlencoded::parse(form).collect();
    if fields.get("Action")? != "AssumeRole" {
        return None;
    }
    let role = fields.get("RoleArn").and_then(|arn| parse_role(arn));
    let session = fields.get("RoleSessionName").filter(|name| is_iam_name(name));
    let (Some((account, role)), Some(session)) = (role, session) else {
        let error = format!(
            "<ErrorResponse xmlns=\"{XML_NAMESPACE}\"><Error><Type>Sender</Type><Code>ValidationError</Code><Message>\
             Give a RoleArn such as arn:aws:iam::111122223333:role/NAME, and a RoleSessionName of letters, digits \
             and _+=,.@-</Message></Error></ErrorResponse>"
        );
        return Some((StatusCode::BAD_REQUEST, error));
    };
    let account = accounts.of_roles().unwrap_or(&account);
    // SDKs reject expired credentials, and the client may follow either the server's clock or the system clock.
    let issued = UNIX_EPOCH + Duration::from_micros(now_us.max(machine_us()).unsigned_abs());
    let mut expiration = Vec::new();
    Timestamp::from(issued + CREDENTIALS_LIFETIME).format(TimestampFormat::DateTime, &mut expiration).ok()?;
    let expiration = String::from_utf8_lossy(&expiration);
    let response = format!(
        "<AssumeRoleResponse xmlns=\"{XML_NAMESPACE}\"><AssumeRoleResult><Credentials><AccessKeyId>{account}</AccessKeyId>\
         <SecretAccessKey>lookback</SecretAccessKey><SessionToken>lookback</SessionToken>\
         <Expiration>{expiration}</Expiration></Credentials><AssumedRoleUser>\
         <AssumedRoleId>{account}:{session}</AssumedRoleId><Arn>arn:aws:sts::{account}:assumed-role/{role}/{session}</Arn>\
         </AssumedRoleUser></AssumeRoleResult></AssumeRoleResponse>"
    );
    Some((StatusCode::OK, response))
}

/// The account and the name in a role's ARN.
fn parse_role(arn: &str) -> Option<(String, &str)> {
    let (account, path) = arn.split_once(":iam::")?.1.split_once(":role/")?;
    let name = path.rsplit('/').next().filter(|name| is_iam_name(name))?;
    Some((account_number(account).ok()?, name))
}

/// Whether this is a valid IAM name. Such names need no escaping in XML.
fn is_iam_name(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"_+=,.@-".contains(&byte);
    !text.is_empty() && text.bytes().all(is_allowed)
}
