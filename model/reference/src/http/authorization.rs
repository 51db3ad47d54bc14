//! Identifies the caller from the Authorization header (WIRE-011).
//!
//! Signatures are **not verified**, so any secret key works. The access key selects the account
//! ([`Caller::account_of`]), and the credential scope selects the region. Accounts and regions are isolated from each
//! other.

use lookback_protocol::error::{ErrorCode, ServiceError};

use crate::caller::Caller;

impl Caller {
    /// Parses an Authorization header. The signature is **not verified**. The access key determines the account
    /// ([`Caller::account_of`]).
    ///
    /// # Errors
    /// MissingAuthenticationTokenException without a header. IncompleteSignatureException if it lacks a parameter, or
    /// the credential scope `<access key>/<date>/<region>/dynamodb/aws4_request` (WIRE-011).
    pub fn of_authorization(header: Option<&str>) -> Result<Self, ServiceError> {
        parse_authorization(header)
    }

    /// Maps an access key to an account id. A key of twelve digits is used as it is. Any other becomes `100000000000 +
    /// FNV-1a-64(key) mod 900000000000`.
    pub fn account_of(access_key: &str) -> String {
        account_id_for_key(access_key)
    }
}

fn parse_authorization(authorization: Option<&str>) -> Result<Caller, ServiceError> {
    // Another authorization scheme is treated as a missing header (AWS record 13.26 in `corpus/records`).
    let header = authorization.map(str::trim);
    let Some(header) = header.filter(|text| text.starts_with("AWS4-")) else {
        return Err(ServiceError::new(
            ErrorCode::MissingAuthenticationTokenException,
            "Request is missing Authentication Token",
        ));
    };
    let mut parameters = ["Credential", "Signature", "SignedHeaders"].map(|name| (name, None));
    for field in header.split(',').flat_map(str::split_ascii_whitespace) {
        for (name, value) in parameters.iter_mut().filter(|(_, value)| value.is_none()) {
            *value = field.strip_prefix(*name).and_then(|it| it.strip_prefix('='));
        }
    }
    let [(_, Some(credential)), (_, Some(_)), (_, Some(_))] = parameters else {
        let missing = parameters.iter().filter(|(_, value)| value.is_none());
        let sentences = missing.map(|(name, _)| format!("Authorization header requires '{name}' parameter."));
        return Err(incomplete_signature_error(&Vec::from_iter(sentences).join(" ")));
    };
    if !header.starts_with("AWS4-HMAC-SHA256") {
        return Err(incomplete_signature_error("the algorithm must be AWS4-HMAC-SHA256"));
    }
    parse_credential(credential).ok_or_else(|| {
        incomplete_signature_error("Credential must have the form <access key>/<date>/<region>/dynamodb/aws4_request")
    })
}

/// Parses from the right, because only the access key may contain slashes.
fn parse_credential(credential: &str) -> Option<Caller> {
    let mut parts = credential.rsplitn(5, '/');
    let (terminator, service) = (parts.next()?, parts.next()?);
    let (region, date) = (parts.next()?, parts.next()?);
    let key = parts.next().filter(|key| !key.is_empty())?;
    let is_dynamodb_scope = terminator == "aws4_request" && service == "dynamodb";
    (is_dynamodb_scope && is_date(date) && is_region(region))
        .then(|| Caller { account: account_id_for_key(key), region: region.to_owned() })
}

fn is_date(text: &str) -> bool {
    text.len() == 8 && text.bytes().all(|byte| byte.is_ascii_digit())
}

fn is_region(text: &str) -> bool {
    (1..=64).contains(&text.len())
        && text.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-')
}

fn account_id_for_key(access_key: &str) -> String {
    if access_key.len() == 12 && access_key.bytes().all(|byte| byte.is_ascii_digit()) {
        return access_key.to_owned();
    }
    let hash = access_key
        .bytes()
        .fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3));
    (100_000_000_000 + hash % 900_000_000_000).to_string()
}

fn incomplete_signature_error(detail: &str) -> ServiceError {
    ServiceError::new(ErrorCode::IncompleteSignatureException, detail)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header(credential: &str) -> String {
        format!("AWS4-HMAC-SHA256 Credential={credential}, SignedHeaders=host;x-amz-date, Signature=00")
    }

    fn error_code(authorization: Option<&str>) -> ErrorCode {
        parse_authorization(authorization).unwrap_err().code
    }

    #[test]
    fn a_key_of_twelve_digits_is_the_account() {
        let caller =
            parse_authorization(Some(&header("012345678901/20260101/eu-west-1/dynamodb/aws4_request"))).unwrap();
        assert_eq!(caller, Caller { account: "012345678901".into(), region: "eu-west-1".into() });
    }

    #[test]
    fn other_keys_map_to_a_stable_account() {
        assert_eq!(account_id_for_key("AKIAIOSFODNN7EXAMPLE"), account_id_for_key("AKIAIOSFODNN7EXAMPLE"));
        assert_ne!(account_id_for_key("AKIAIOSFODNN7EXAMPLE"), account_id_for_key("AKIAIOSFODNN7EXAMPLF"));
        // The mapping must not change between releases, because ARNs contain the account.
        assert_eq!(account_id_for_key("AKIAIOSFODNN7EXAMPLE"), "366863109840");
        for key in ["", "a", "lookback", "1234567890123", "clé"] {
            let account = account_id_for_key(key);
            assert!(account.len() == 12 && !account.starts_with('0'), "{key}: {account}");
        }
    }

    #[test]
    fn parameters_may_be_separated_by_commas_alone() {
        let header =
            "AWS4-HMAC-SHA256 SignedHeaders=host,Credential=k/20260101/us-east-1/dynamodb/aws4_request,Signature=0";
        assert_eq!(parse_authorization(Some(header)).unwrap().region, "us-east-1");
    }

    #[test]
    fn an_access_key_may_hold_slashes() {
        let caller = parse_authorization(Some(&header("a/b/20260101/us-east-1/dynamodb/aws4_request"))).unwrap();
        assert_eq!(caller.account, account_id_for_key("a/b"));
    }

    #[test]
    fn a_missing_or_non_aws4_header_is_a_missing_authentication_token() {
        for text in [None, Some("  "), Some("Basic abc"), Some("Credential=x")] {
            assert_eq!(error_code(text), ErrorCode::MissingAuthenticationTokenException, "{text:?}");
        }
    }

    #[test]
    fn a_malformed_credential_scope_is_an_incomplete_signature() {
        let long = format!("k/20260101/{}/dynamodb/aws4_request", "a".repeat(65));
        for credential in [
            "",
            "k",
            "k/20260101/us-east-1/dynamodb",
            "/20260101/us-east-1/dynamodb/aws4_request",
            "k/2026/us-east-1/dynamodb/aws4_request",
            "k/20260101//dynamodb/aws4_request",
            "k/20260101/US_EAST/dynamodb/aws4_request",
            "k/20260101/us-east-1/s3/aws4_request",
            "k/20260101/us-east-1/dynamodb/aws5_request",
            &long,
        ] {
            assert_eq!(error_code(Some(&header(credential))), ErrorCode::IncompleteSignatureException, "{credential}");
        }
        for text in [
            "AWS4-HMAC-SHA256",
            "AWS4-HMAC-SHA256 Signature=0",
            "AWS4-HMAC-SHA256 Credential=k/20260101/us-east-1/dynamodb/aws4_request",
            "AWS4-ECDSA-P256-SHA256 Credential=x, SignedHeaders=host, Signature=0",
        ] {
            assert_eq!(error_code(Some(text)), ErrorCode::IncompleteSignatureException, "{text}");
        }
    }
}
