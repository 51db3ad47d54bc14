//! Determines the caller's partition, region and account from a table's ARN.

use lookback_case_format::case::TableSpec;
use lookback_client::Operation::CreateTable;
use lookback_findings::json::Json;
use lookback_judge::journal::Stop;
use serde_json::json;

use super::session::Session;

/// The owner of a resource, according to its ARN.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Identity {
    pub partition: String,
    pub region: String,
    pub account: String,
}

impl Identity {
    /// Parses `arn:<partition>:dynamodb:<region>:<account>:table/...`.
    pub fn of_arn(arn: &str) -> Option<Self> {
        let parts: Vec<&str> = arn.splitn(6, ':').collect();
        match parts.as_slice() {
            ["arn", partition, _, region, account, _] => Some(Self {
                partition: (*partition).to_owned(),
                region: (*region).to_owned(),
                account: (*account).to_owned(),
            }),
            _ => None,
        }
    }
}

/// Binds `${account}`, `${region}` and `${partition}` from `arn`. If there is no ARN and the case uses these variables,
/// a table is created just to learn its ARN, once per run.
pub async fn bind_identity(session: &mut Session<'_>, arn: Option<&str>) -> Result<(), Stop> {
    let env = session.env;
    let names = ["account", "region", "partition"];
    let identity = match arn.and_then(Identity::of_arn) {
        Some(identity) => identity,
        None if names.iter().any(|it| env.program.mentions(it)) => {
            let known = &env.shared().identity;
            let probe = identity_from_probe_table(session);
            env.journal.shared_input("identity", known, probe).await?
        }
        None => return Ok(()),
    };
    session.bindings.set("account", identity.account);
    session.bindings.set("region", identity.region);
    session.bindings.set("partition", identity.partition);
    Ok(())
}

/// Creates a table and parses its ARN. If no valid ARN is returned, guesses from the configured region and access key.
async fn identity_from_probe_table(session: &mut Session<'_>) -> Result<Identity, Stop> {
    let spec: TableSpec =
        serde_json::from_value(json!({})).map_err(|error| Stop::Indeterminate(error.to_string().into()))?;
    let name = format!("{}-probe", session.resources.prefix);
    let answer = session.call(CreateTable, &spec.create_body(&name)).await?;
    let arn = answer.text("/TableDescription/TableArn").unwrap_or_default();
    let configured = &session.env.target.describe().identities;
    let key = configured.access_key.as_str();
    let is_account = key.len() == 12 && key.bytes().all(|it| it.is_ascii_digit());
    let account = if is_account { key } else { "123456789012" };
    Ok(Identity::of_arn(arn).unwrap_or_else(|| Identity {
        partition: lookback_client::partition::of(&configured.region).name.to_owned(),
        region: configured.region.clone(),
        account: account.to_owned(),
    }))
}

#[cfg(test)]
mod tests {
    use super::Identity;

    #[test]
    fn the_owner_is_parsed_from_an_arn() {
        let identity = Identity::of_arn("arn:aws:dynamodb:ddblocal:000000000000:table/t").unwrap();
        assert_eq!((identity.region.as_str(), identity.account.as_str()), ("ddblocal", "000000000000"));
        assert_eq!(Identity::of_arn("t"), None);
    }
}
