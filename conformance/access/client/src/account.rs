//! Identifies the AWS account by `sts:GetCallerIdentity`.

use std::env;

use aws_credential_types::provider::{ProvideCredentials, SharedCredentialsProvider};

use crate::http::HttpClient;
use crate::partition::regional_url;
use crate::sign::Signer;

/// A line that names the account and the caller, or only the access key if STS does not identify them.
///
/// The request goes to AWS_ENDPOINT_URL_STS, else to `url` (a custom DynamoDB endpoint), else to the regional endpoint.
pub async fn describe_account(credentials: &SharedCredentialsProvider, region: &str, url: Option<&str>) -> String {
    let keys = match credentials.provide_credentials().await {
        Ok(keys) => keys,
        Err(error) => return format!("the account is not known: {error}"),
    };
    let configured_url = env::var("AWS_ENDPOINT_URL_STS").ok();
    let url = configured_url.filter(|url| !url.is_empty()).or(url.map(str::to_owned));
    let url = url.unwrap_or_else(|| regional_url("sts", region));
    let url = format!("{}/", url.trim_end_matches('/'));
    let body = b"Action=GetCallerIdentity&Version=2011-06-15".to_vec();
    let content_type = "application/x-www-form-urlencoded; charset=utf-8";
    let mut headers = vec![("content-type".to_owned(), content_type.to_owned())];
    let signer = Signer { service: "sts", region, credentials: &keys };
    let request = async {
        headers.extend(signer.headers("POST", &url, &headers, &body)?);
        HttpClient::default().request("POST", &url, headers, Some(body)).await
    };
    let key = keys.access_key_id();
    match request.await {
        Ok(answer) => {
            let text = String::from_utf8_lossy(&answer.body);
            match (element(&text, "Account"), element(&text, "Arn")) {
                (Some(account), Some(arn)) => format!("account {account} ({arn})"),
                _ => format!("access key {key}; STS does not say whose account that is (HTTP {})", answer.status),
            }
        }
        Err(error) => format!("access key {key}; STS does not say whose account that is ({error})"),
    }
}

/// The text of the first XML element with this name.
pub(crate) fn element<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    let (_, rest) = text.split_once(&format!("<{name}>"))?;
    rest.split_once(&format!("</{name}>")).map(|(value, _)| value)
}
