//! Signature Version 4 for DynamoDB, S3 and STS.

use std::time::SystemTime;

use aws_credential_types::Credentials;
use aws_sigv4::http_request::{
    PayloadChecksumKind, PercentEncodingMode, SignableBody, SignableRequest, SigningSettings, UriPathNormalizationMode,
    sign,
};
use aws_sigv4::sign::v4;

use crate::Unreachable;

/// Names and values of headers.
pub type Headers = Vec<(String, String)>;

/// The scope and the credentials of a signature.
#[derive(Clone, Copy, Debug)]
pub struct Signer<'a> {
    /// The signing name of the service: `dynamodb`, `s3`, `sts` or `backup`.
    pub service: &'a str,
    pub region: &'a str,
    /// The credentials to sign with.
    pub credentials: &'a Credentials,
}

impl Signer<'_> {
    /// Returns the signature headers to add to a request. Presigned URLs are avoided, because some emulators that
    /// accept any key in an Authorization header do verify the signature of a presigned URL.
    ///
    /// # Errors
    /// The URL or a header is invalid.
    pub fn headers(
        &self,
        method: &str,
        url: &str,
        headers: &[(String, String)],
        body: &[u8],
    ) -> Result<Headers, Unreachable> {
        self.headers_at(SystemTime::now(), method, url, headers, body)
    }

    /// Like [`Self::headers`], for a service whose clock shows `time`.
    pub(crate) fn headers_at(
        &self,
        time: SystemTime,
        method: &str,
        url: &str,
        headers: &[(String, String)],
        body: &[u8],
    ) -> Result<Headers, Unreachable> {
        self.try_sign(time, method, url, headers, body)
            .map_err(|error| Unreachable::Broken(format!("the request cannot be signed: {error}")))
    }

    fn try_sign(
        &self,
        time: SystemTime,
        method: &str,
        url: &str,
        headers: &[(String, String)],
        body: &[u8],
    ) -> Result<Headers, Box<dyn std::error::Error + Send + Sync>> {
        let mut settings = SigningSettings::default();
        if self.service == "s3" {
            // S3 signs the path exactly as sent, and requires the body's hash in a header.
            settings.percent_encoding_mode = PercentEncodingMode::Single;
            settings.uri_path_normalization_mode = UriPathNormalizationMode::Disabled;
            settings.payload_checksum_kind = PayloadChecksumKind::XAmzSha256;
        }
        let identity = self.credentials.clone().into();
        let parameters = v4::SigningParams::builder()
            .identity(&identity)
            .region(self.region)
            .name(self.service)
            .time(time)
            .settings(settings)
            .build()?;
        let given = headers.iter();
        let given = given.map(|(name, value)| (name.as_str(), value.as_str()));
        let request = SignableRequest::new(method, url, given, SignableBody::Bytes(body))?;
        let (signature, _) = sign(request, &parameters.into())?.into_parts();
        let (headers, _) = signature.into_parts();
        let headers = headers.iter();
        let pairs = headers.map(|header| (header.name().to_owned(), header.value().to_owned()));
        Ok(pairs.collect())
    }
}
