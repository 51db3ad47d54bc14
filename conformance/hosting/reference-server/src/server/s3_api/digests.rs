//! Verifies upload checksums: Content-MD5, and `x-amz-checksum-*` in headers or trailers.

use std::io::{Sink, Write as _, sink};
use std::sync::{Arc, OnceLock};

use lookback_formats::{Md5, Md5Writer};
use s3s::checksum::ChecksumHasher;
use s3s::dto::*;
use s3s::{S3Error, S3ErrorCode, S3Result, s3_error};

/// The trailing headers of a chunked body, available once it has been read.
#[derive(Clone, Debug, Default)]
pub struct Trailers(Arc<OnceLock<String>>);

impl Trailers {
    /// Stores the trailer lines.
    pub fn set(&self, lines: String) {
        // Called once per body, so this cannot fail.
        let _ = self.0.set(lines);
    }

    fn get(&self, name: &str) -> Option<String> {
        let lines = self.0.get()?.lines();
        lines
            .filter_map(|line| line.split_once(':'))
            .find(|(trailer_name, _)| trailer_name.eq_ignore_ascii_case(name))
            .map(|(_, value)| value.trim().to_owned())
    }
}

/// The expected checksums and the running hashes.
pub struct Digests {
    md5: Option<(Md5, Md5Writer<Sink>)>,
    hasher: ChecksumHasher,
    expected: Checksum,
    trailers: Option<Trailers>,
}

impl Digests {
    /// Starts hashing. `algorithm` names a checksum that arrives as a trailer or is wanted in the response.
    ///
    /// # Errors
    /// InvalidDigest: Content-MD5 is malformed.
    pub fn new(
        md5: Option<String>,
        algorithm: Option<&ChecksumAlgorithm>,
        expected: Checksum,
        trailers: Option<Trailers>,
    ) -> S3Result<Self> {
        let md5 = md5.map(|text| {
            let expected = Md5::from_base64(&text);
            expected.ok_or_else(|| s3_error!(InvalidDigest, "The Content-MD5 you specified was invalid."))
        });
        let requested_algorithm = algorithm.map_or("", ChecksumAlgorithm::as_str);
        let is_needed = |name: &str, value: &Option<String>| value.is_some() || requested_algorithm == name;
        let hasher = ChecksumHasher {
            crc32: is_needed(ChecksumAlgorithm::CRC32, &expected.checksum_crc32).then(Default::default),
            crc32c: is_needed(ChecksumAlgorithm::CRC32C, &expected.checksum_crc32c).then(Default::default),
            sha1: is_needed(ChecksumAlgorithm::SHA1, &expected.checksum_sha1).then(Default::default),
            sha256: is_needed(ChecksumAlgorithm::SHA256, &expected.checksum_sha256).then(Default::default),
            crc64nvme: is_needed(ChecksumAlgorithm::CRC64NVME, &expected.checksum_crc64nvme).then(Default::default),
            ..ChecksumHasher::default()
        };
        Ok(Self {
            md5: md5.transpose()?.map(|expected| (expected, Md5Writer::new(sink()))),
            hasher,
            expected,
            trailers,
        })
    }

    /// Hashes the next bytes.
    pub fn update(&mut self, bytes: &[u8]) {
        if let Some((_, md5)) = &mut self.md5 {
            // Writing to a sink cannot fail.
            let _ = md5.write_all(bytes);
        }
        self.hasher.update(bytes);
    }

    /// Verifies the checksums and returns them.
    ///
    /// # Errors
    /// BadDigest: a checksum does not match.
    pub fn finish(self) -> S3Result<Checksum> {
        if let Some((expected, md5)) = self.md5
            && md5.finish().1 != expected
        {
            return Err(mismatch("Content-MD5"));
        }
        let actual = self.hasher.finalize();
        let sums = [
            ("crc32", &self.expected.checksum_crc32, &actual.checksum_crc32),
            ("crc32c", &self.expected.checksum_crc32c, &actual.checksum_crc32c),
            ("sha1", &self.expected.checksum_sha1, &actual.checksum_sha1),
            ("sha256", &self.expected.checksum_sha256, &actual.checksum_sha256),
            ("crc64nvme", &self.expected.checksum_crc64nvme, &actual.checksum_crc64nvme),
        ];
        for (name, expected, actual) in sums {
            let from_trailer = || self.trailers.as_ref()?.get(&format!("x-amz-checksum-{name}"));
            let expected = expected.clone().or_else(from_trailer);
            if expected.is_some() && actual.is_some() && expected != *actual {
                return Err(mismatch(&name.to_uppercase()));
            }
        }
        Ok(actual)
    }
}

fn mismatch(checksum_name: &str) -> S3Error {
    let text = format!("The {checksum_name} you specified did not match the calculated checksum.");
    S3Error::with_message(S3ErrorCode::BadDigest, text)
}
