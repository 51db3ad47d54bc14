//! Tests with random histories: legal ones pass, corrupted ones fail, and on tiny ones the checker agrees with brute
//! force. The histories come from a deliberately simple store that shares no logic with the checker.
#![cfg(test)]

/// Compares the checker with a brute-force oracle.
mod brute;
/// Corrupts legal histories, which the checker must then reject.
mod damage;
mod legal;
mod rng;
mod store;
/// Checks that witnesses are minimal.
mod witness;
