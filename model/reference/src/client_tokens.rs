//! Idempotency tokens: a request that is repeated with the same token runs only once (ITEM-019, EXPORT-API-001,
//! IMPORT-036).

use std::collections::{BTreeMap, VecDeque};

use lookback_protocol::time::SECOND_US;

/// The result of looking up a token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum TokenLookup<O> {
    /// The token is unknown or has expired.
    New,
    /// The token was used for an identical request, with this outcome.
    Same(O),
    /// The token was used for a different request.
    Different,
}

/// Maps the tokens of one operation, account and region to their requests (`R`) and outcomes (`O`).
#[derive(Debug, Default)]
pub(crate) struct ClientTokens<R, O, const LIFETIME_S: i64> {
    entries: BTreeMap<String, TokenEntry<R, O>>,
    /// Each token with its expiry time in microseconds, earliest first.
    expiries: VecDeque<(i64, String)>,
}

#[derive(Debug)]
struct TokenEntry<R, O> {
    request: R,
    outcome: O,
    expires_us: i64,
}

impl<R: PartialEq, O: Clone, const LIFETIME_S: i64> ClientTokens<R, O, LIFETIME_S> {
    /// Compares a request with the one that is stored for its token.
    pub fn look_up(&mut self, now_us: i64, token: &str, request: &R) -> TokenLookup<O> {
        self.remove_expired(now_us);
        match self.entries.get(token) {
            None => TokenLookup::New,
            Some(entry) if entry.request == *request => TokenLookup::Same(entry.outcome.clone()),
            Some(_) => TokenLookup::Different,
        }
    }

    /// Stores a request and its outcome under a token.
    pub fn remember(&mut self, now_us: i64, token: String, request: R, outcome: O) {
        let expires_us = now_us + LIFETIME_S * SECOND_US;
        self.expiries.push_back((expires_us, token.clone()));
        let entry = TokenEntry { request, outcome, expires_us };
        self.entries.insert(token, entry);
    }

    /// Removes expired tokens, which frees their stored requests.
    pub fn remove_expired(&mut self, now_us: i64) {
        while let Some((expires_us, _)) = self.expiries.front()
            && *expires_us <= now_us
            && let Some((_, token)) = self.expiries.pop_front()
        {
            // A token that was stored again has a later expiry.
            if self.entries.get(&token).is_some_and(|entry| entry.expires_us <= now_us) {
                self.entries.remove(&token);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    type Tokens = ClientTokens<&'static str, u32, 600>;
    const LIFETIME_US: i64 = 600 * SECOND_US;

    #[test]
    fn a_token_is_remembered_for_its_lifetime() {
        let mut tokens = Tokens::default();
        assert_eq!(tokens.look_up(0, "t", &"a"), TokenLookup::New);
        tokens.remember(0, "t".to_owned(), "a", 7);
        assert_eq!(tokens.look_up(LIFETIME_US - 1, "t", &"a"), TokenLookup::Same(7));
        assert_eq!(tokens.look_up(1, "t", &"b"), TokenLookup::Different);
        assert_eq!(tokens.look_up(LIFETIME_US, "t", &"a"), TokenLookup::New);
    }

    #[test]
    fn storing_a_token_again_restarts_its_lifetime() {
        let mut tokens = Tokens::default();
        tokens.remember(0, "t".to_owned(), "a", 7);
        tokens.remember(9, "t".to_owned(), "a", 8);
        assert_eq!(tokens.look_up(LIFETIME_US, "t", &"a"), TokenLookup::Same(8));
        assert_eq!(tokens.look_up(LIFETIME_US + 9, "t", &"a"), TokenLookup::New);
    }

    #[test]
    fn expired_tokens_are_removed() {
        let mut tokens = Tokens::default();
        for at_us in 0..10 {
            tokens.remember(at_us, format!("{at_us}"), "a", 7);
        }
        tokens.remove_expired(LIFETIME_US + 6);
        assert_eq!((tokens.entries.len(), tokens.expiries.len()), (3, 3));
        tokens.remove_expired(2 * LIFETIME_US);
        assert!(tokens.entries.is_empty() && tokens.expiries.is_empty());
    }
}
