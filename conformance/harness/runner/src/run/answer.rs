//! A parsed DynamoDB response.

pub use lookback_client::Answer;
