//! Compares the responses of a service with those that the *reference model* (Lookback's own implementation of
//! DynamoDB) gives to the same requests.
//!
//! | module | job |
//! | --- | --- |
//! | [`fields`] | every field of the responses about tables and recoveries, and of the exported files |
//! | [`stale`] | the earlier states that an eventually consistent read may show |

pub mod fields;
pub mod stale;
