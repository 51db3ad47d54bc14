//! The pagination tokens of the List operations. A checksum detects made-up tokens (EXPORT-API-014,
//! VALIDATION-025).

use lookback_protocol::error::ServiceError;

use crate::seeded_random::seeded_hash;

/// Tokens are at least this long, in characters: two for each byte (VALIDATION-025).
const TOKEN_CHARS_MIN: usize = 112;
/// The size of the checksum and the unit of padding, in bytes.
const BLOCK_BYTES: usize = 8;

/// Encodes and decodes the tokens of one operation. Tokens of other operations are invalid.
pub(crate) struct NextTokens {
    seed: u64,
}

impl NextTokens {
    pub fn new(seed: u64, operation: &str) -> Self {
        Self { seed: seeded_hash(seed, operation.as_bytes()) }
    }

    /// Encodes a checksum and the zero-padded `arn` in hexadecimal. `arn` marks where the listing resumes;
    /// ListContributorInsights passes a table name and an index name instead of an ARN.
    pub fn encode(&self, arn: &str) -> String {
        let mut bytes = arn.as_bytes().to_vec();
        let bytes_min = TOKEN_CHARS_MIN / 2 - BLOCK_BYTES;
        bytes.resize(bytes.len().max(bytes_min).next_multiple_of(BLOCK_BYTES), 0);
        let checksum = seeded_hash(self.seed, &bytes).to_be_bytes();
        let all = checksum.iter().chain(&bytes);
        all.map(|byte| format!("{byte:02x}")).collect()
    }

    /// Decodes a token to the text that was passed to [`Self::encode`].
    ///
    /// # Errors
    /// The token was not issued by this operation.
    pub fn decode(&self, token: &str) -> Result<String, ServiceError> {
        self.try_decode(token)
            .ok_or_else(|| ServiceError::validation(format!("Invalid Request: Provided nextToken is invalid: {token}")))
    }

    /// Where a listing resumes, if its request has a token.
    pub fn start(&self, token: &Option<String>) -> Result<Option<String>, ServiceError> {
        token.as_ref().map(|token| self.decode(token)).transpose()
    }

    /// The first `limit` entries. A full page has a token, even if no entry follows (EXPORT-API-014).
    pub fn page<'e, E>(
        &self,
        entries: impl Iterator<Item = &'e E>,
        limit: usize,
        arn: fn(&E) -> &str,
    ) -> (Vec<&'e E>, Option<String>) {
        let page = Vec::from_iter(entries.take(limit));
        let last = page.last().filter(|_| page.len() == limit);
        let token = last.map(|last| self.encode(arn(last)));
        (page, token)
    }

    fn try_decode(&self, token: &str) -> Option<String> {
        let bytes = token.as_bytes().chunks(2).map(|digits| {
            let digits = std::str::from_utf8(digits).ok()?;
            u8::from_str_radix(digits, 16).ok()
        });
        let bytes: Vec<u8> = bytes.collect::<Option<_>>()?;
        let arn = bytes.get(BLOCK_BYTES..)?.to_vec();
        let arn = String::from_utf8(arn).ok()?;
        let arn = arn.trim_end_matches('\0');
        (self.encode(arn) == token).then(|| arn.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ARN: &str = "arn:aws:dynamodb:eu-west-1:111122223333:table/Orders/export/01801627506789-0a1b2c3d";

    #[test]
    fn tokens_are_padded_and_round_trip() {
        let tokens = NextTokens::new(7, "ListExports");
        for arn in [ARN, "arn:x", &"a".repeat(400)] {
            let token = tokens.encode(arn);
            assert!((TOKEN_CHARS_MIN..=1_024).contains(&token.len()), "{token}");
            assert!(token.len().is_multiple_of(2 * BLOCK_BYTES), "{token}");
            assert_eq!(tokens.try_decode(&token).as_deref(), Some(arn));
        }
    }

    #[test]
    fn rejects_forged_tokens_and_tokens_of_other_operations() {
        let tokens = NextTokens::new(7, "ListExports");
        let token = tokens.encode(ARN);
        let foreign = NextTokens::new(7, "ListImports").encode(ARN);
        let longer = format!("{token}0000000000000000");
        for token in ["", "x", "zz", "é", &"0".repeat(112), &foreign, &longer, &token[2..]] {
            assert_eq!(tokens.try_decode(token), None, "{token}");
        }
    }
}
